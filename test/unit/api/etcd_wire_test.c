/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_wire_test.c - protobuf by tables: vectors made by hand from the encoding's rules, forms that
 * other writers may choose, and what must be refused.
 */
#include "base/buf.h"
#include "failing_allocator.h"
#include "server/api/etcd/etcd_method.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static int setup(void **state)
{
    static struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 26);
    *state = &arena;
    return 0;
}

static int teardown(void **state)
{
    arena_deinit(*state);
    return 0;
}

#define BYTES(literal) STR(literal)

static bool decodes(struct arena *arena, const struct wire_message *message, struct str bytes,
                    void *out)
{
    return is_ok(wire_decode(message, bytes, arena, NULL, out));
}

static struct str encoded(struct arena *arena, const struct wire_message *message, const void *from)
{
    size_t size = wire_size(message, from);
    char *bytes = arena_alloc(arena, size + 1);
    assert_non_null(bytes);
    wire_encode(message, from, bytes + size);
    return (struct str){bytes, size};
}

static void assert_bytes(struct str actual, struct str expected)
{
    assert_int_equal(actual.size, expected.size);
    assert_memory_equal(actual.data, expected.data, expected.size);
}

static void test_put(void **state)
{
    const struct str bytes = BYTES("\x0a\x01k\x12\x02vv\x18\xac\x02\x20\x01");
    struct keyspace_put put;
    assert_true(decodes(*state, &etcd_put_request, bytes, &put));
    assert_true(str_is(put.key, "k") && str_is(put.value, "vv"));
    assert_int_equal(put.lease, 300);
    assert_true(put.prev_kv && !put.ignore_value && !put.ignore_lease);
    assert_bytes(encoded(*state, &etcd_put_request, &put), bytes);
}

static void test_defaults_are_left_out(void **state)
{
    struct keyspace_put put;
    assert_true(decodes(*state, &etcd_put_request, BYTES(""), &put));
    assert_int_equal(put.key.size, 0);
    assert_int_equal(wire_size(&etcd_put_request, &put), 0);
    assert_true(decodes(*state, &etcd_put_request, BYTES("\x0a\x00\x18\x00"), &put));
    assert_int_equal(wire_size(&etcd_put_request, &put), 0);
}

static void test_negative_numbers_take_ten_bytes(void **state)
{
    const struct str bytes = BYTES("\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01");
    struct keyspace_compact compact;
    assert_true(decodes(*state, &etcd_compact_request, bytes, &compact));
    assert_int_equal(compact.revision, -1);
    assert_bytes(encoded(*state, &etcd_compact_request, &compact), bytes);
    struct keyspace_range range;
    const struct str order = BYTES("\x28\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01");
    assert_true(decodes(*state, &etcd_range_request, order, &range));
    assert_int_equal(range.sort_order, -2);
    assert_bytes(encoded(*state, &etcd_range_request, &range), order);
}

/* Unknown fields of every wire type, a group among them, around the one that is known. */
static void test_unknown_fields_are_skipped(void **state)
{
    struct keyspace_compact compact;
    const struct str bytes = BYTES("\x98\x06\x07"                             /* 99: varint */
                                   "\xa1\x06\1\2\3\4\5\6\7\x08"               /* 100: 64 bits */
                                   "\x08\x05"                                 /* revision 5 */
                                   "\xaa\x06\x02zz"                           /* 101: bytes */
                                   "\xb5\x06\1\2\3\4"                         /* 102: 32 bits */
                                   "\xbb\x06\x08\x09\xc3\x06\xc4\x06\xbc\x06" /* groups */
                                   "\x0a\x01x" /* 1, but not as a number */);
    assert_true(decodes(*state, &etcd_compact_request, bytes, &compact));
    assert_int_equal(compact.revision, 5);
}

static void test_last_one_wins(void **state)
{
    struct keyspace_put put;
    assert_true(decodes(*state, &etcd_put_request,
                        BYTES("\x0a\x01"
                              "a\x20\x01\x0a\x01"
                              "b\x20\x00"),
                        &put));
    assert_true(str_is(put.key, "b") && !put.prev_kv);
    /* a number may be written longer than it needs */
    assert_true(decodes(*state, &etcd_put_request, BYTES("\x18\x85\x80\x00"), &put));
    assert_int_equal(put.lease, 5);
}

static void test_transaction(void **state)
{
    /* compare{equal, mod, "k", mod_revision 0}, success{put k v, range k}, failure{txn{}} */
    const struct str bytes = BYTES("\x0a\x07\x10\x02\x1a\x01k\x30\x00"
                                   "\x12\x08\x12\x06\x0a\x01k\x12\x01v"
                                   "\x12\x05\x0a\x03\x0a\x01k"
                                   "\x1a\x02\x22\x00");
    struct keyspace_txn txn;
    assert_true(decodes(*state, &etcd_txn_request, bytes, &txn));
    assert_int_equal(txn.compare.count, 1);
    assert_int_equal(txn.compare.items[0].target, KEYSPACE_COMPARE_MOD);
    assert_int_equal(txn.compare.items[0].given, 1 + KEYSPACE_COMPARE_MOD);
    assert_int_equal(txn.success.count, 2);
    assert_int_equal(txn.success.items[0].kind, KEYSPACE_PUT);
    assert_true(str_is(txn.success.items[0].put.value, "v"));
    assert_int_equal(txn.success.items[1].kind, KEYSPACE_RANGE);
    assert_int_equal(txn.failure.items[0].kind, KEYSPACE_TXN);
    assert_bytes(encoded(*state, &etcd_txn_request, &txn), bytes);
}

/* Of a oneof the last field counts, and nothing of the one before shines through; the same one
 * again is merged. */
static void test_oneof(void **state)
{
    struct keyspace_txn txn;
    assert_true(decodes(*state, &etcd_txn_request,
                        BYTES("\x12\x0f\x12\x08\x0a\x01k\x12\x03"
                              "abc\x0a\x03\x0a\x01r"),
                        &txn));
    assert_int_equal(txn.success.items[0].kind, KEYSPACE_RANGE);
    assert_true(str_is(txn.success.items[0].range.key, "r"));
    assert_int_equal(txn.success.items[0].range.range_end.size, 0);
    assert_true(decodes(*state, &etcd_txn_request,
                        BYTES("\x12\x0a\x12\x03\x0a\x01k\x12\x03\x12\x01v"), &txn));
    assert_int_equal(txn.success.count, 1);
    assert_true(str_is(txn.success.items[0].put.key, "k"));
    assert_true(str_is(txn.success.items[0].put.value, "v"));
    /* merged lists append: one operation, a txn given in two parts */
    assert_true(decodes(*state, &etcd_txn_request,
                        BYTES("\x12\x10\x22\x06\x0a\x04\x1a\x02"
                              "ab\x22\x06\x0a\x04\x1a\x02"
                              "cd"),
                        &txn));
    const struct keyspace_txn *inner = &txn.success.items[0].txn;
    assert_int_equal(inner->compare.count, 2);
    assert_true(str_is(inner->compare.items[0].key, "ab"));
    assert_true(str_is(inner->compare.items[1].key, "cd"));
}

static void test_responses(void **state)
{
    struct keyspace_kv kv = {
        .key = STR("k"), .value = STR("v"), .create_revision = 2, .mod_revision = 3, .version = 2};
    struct keyspace_range_response range = {
        .header = {.cluster_id = 1, .revision = 3}, .kvs = {&kv, 1}, .count = 1};
    assert_bytes(encoded(*state, &etcd_range_response, &range),
                 BYTES("\x0a\x04\x08\x01\x18\x03"
                       "\x12\x0c\x0a\x01k\x10\x02\x18\x03\x20\x02\x2a\x01v"
                       "\x20\x01"));
    struct keyspace_put_response put = {.prev_kv = &kv};
    assert_bytes(encoded(*state, &etcd_put_response, &put),
                 BYTES("\x0a\x00\x12\x0c\x0a\x01k\x10\x02\x18\x03\x20\x02\x2a\x01v"));
    struct str keys[] = {STR("a"), STR("")};
    const struct etcd_method *time =
        etcd_method_find(STR("/etcdserverpb.Lease/LeaseTimeToLive"), NULL);
    struct keyspace_lease_response lease = {.id = 5, .keys = {keys, 2}};
    assert_bytes(encoded(*state, time->response, &lease), BYTES("\x0a\x00\x10\x05\x2a\x01"
                                                                "a\x2a\x00"));
}

static void test_malformed(void **state)
{
    const struct str cases[] = {
        BYTES("\x0a"),                                         /* no length */
        BYTES("\x0a\x05k"),                                    /* too short */
        BYTES("\x00\x00"),                                     /* field 0 */
        BYTES("\x18\xff"),                                     /* an unfinished number */
        BYTES("\x18\xff\xff\xff\xff\xff\xff\xff\xff\xff\x02"), /* more than 64 bits */
        BYTES("\x1e"),                                         /* wire type 6 */
        BYTES("\xbc\x06"),                 /* the end of a group that has no beginning */
        BYTES("\xbb\x06\xc4\x06"),         /* of another group */
        BYTES("\xbb\x06"),                 /* no end */
        BYTES("\x80\x80\x80\x80\x10\x00"), /* a number beyond 2^29 */
    };
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        struct keyspace_put put;
        assert_false(decodes(*state, &etcd_put_request, cases[i], &put));
    }
}

/* txn{success{txn{success{...}}}}, from the inside out. */
static void test_nesting_is_limited(void **state)
{
    static char bytes[8192];
    char *start = bytes + sizeof(bytes);
    for (int depth = 1;; depth++) {
        for (int level = 0; level < 2; level++) {
            size_t size = (size_t)(bytes + sizeof(bytes) - start);
            if (size >= 128)
                *--start = (char)(size >> 7);
            *--start = (char)(unsigned char)((size & 0x7f) | (size >= 128 ? 0x80 : 0));
            *--start = level == 0 ? 0x22 : 0x12;
        }
        struct keyspace_txn txn;
        struct str nested = {start, (size_t)(bytes + sizeof(bytes) - start)};
        bool allowed = decodes(*state, &etcd_txn_request, nested, &txn);
        assert_int_equal(allowed, 2 * depth <= WIRE_DEPTH_MAX);
        if (!allowed)
            break;
        assert_bytes(encoded(*state, &etcd_txn_request, &txn), nested);
    }
}

static void test_out_of_memory(void **state)
{
    (void)state;
    const struct str bytes = BYTES("\x0a\x07\x10\x02\x1a\x01k\x30\x00"
                                   "\x12\x08\x12\x06\x0a\x01k\x12\x01v");
    struct keyspace_txn txn;
    bool done = false;
    for (uint64_t at = 1; !done; at++) {
        struct failing_allocator failing;
        struct arena arena;
        failing_allocator_init(&failing, at);
        arena_init(&arena, &failing.base, 1 << 20);
        status result = wire_decode(&etcd_txn_request, bytes, &arena, NULL, &txn);
        done = is_ok(result);
        assert_true(done || result.code == STATUS_NOMEM);
        arena_deinit(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        CASE(test_put),
        CASE(test_defaults_are_left_out),
        CASE(test_negative_numbers_take_ten_bytes),
        CASE(test_unknown_fields_are_skipped),
        CASE(test_last_one_wins),
        CASE(test_transaction),
        CASE(test_oneof),
        CASE(test_responses),
        CASE(test_malformed),
        CASE(test_nesting_is_limited),
        CASE(test_out_of_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

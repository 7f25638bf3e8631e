/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kv_test.c - range, put, delete and compact by rule and text.
 */
#include "failing_allocator.h"
#include "keyspace_fixture.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static int setup(void **state)
{
    static struct keyspace_fixture fixture; /* one at a time */
    fixture_open(&fixture);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    fixture_close(*state);
    return 0;
}

#define EXPECT(fixture, request, text) assert_string_equal(fixture_text(fixture, &(request)), text)

static void put(struct keyspace_fixture *fixture, const char *key, const char *value)
{
    struct keyspace_request request = put_of(key, value);
    struct keyspace_response response;
    assert_true(is_ok(fixture_run(fixture, &request, &response)));
}

static void test_first_revision_is_two(void **state)
{
    struct keyspace_request get = get_of("a", NULL);
    struct keyspace_request first = put_of("a", "1");
    EXPECT(*state, get, "rev 1 count 0:");
    EXPECT(*state, first, "rev 2");
    EXPECT(*state, get, "rev 2 count 1: a=1@2,2,1");
    EXPECT(*state, first, "rev 3");
    EXPECT(*state, get, "rev 3 count 1: a=1@2,3,2");
}

static void test_delete(void **state)
{
    struct keyspace_request none = delete_of("a", NULL);
    struct keyspace_request all = delete_of("a", "+");
    struct keyspace_request get = get_of("a", NULL);
    EXPECT(*state, none, "rev 1 deleted 0");
    put(*state, "a", "1");
    put(*state, "b", "2");
    EXPECT(*state, none, "rev 4 deleted 1");
    EXPECT(*state, none, "rev 4 deleted 0");
    put(*state, "a", "3");
    EXPECT(*state, get, "rev 5 count 1: a=3@5,5,1");
    all.remove.prev_kv = true;
    EXPECT(*state, all, "rev 6 deleted 2 a=3@5,5,1 b=2@3,3,1");
    EXPECT(*state, get, "rev 6 count 0:");
}

static void test_range_ends(void **state)
{
    put(*state, "a", "1");
    put(*state, "b", "2");
    put(*state, "ba", "3");
    put(*state, "c", "4");
    struct keyspace_request half_open = get_of("b", "c");
    struct keyspace_request above = get_of("ba", "+");
    struct keyspace_request reversed = get_of("c", "a");
    EXPECT(*state, half_open, "rev 5 count 2: b=2@3,3,1 ba=3@4,4,1");
    EXPECT(*state, above, "rev 5 count 2: ba=3@4,4,1 c=4@5,5,1");
    EXPECT(*state, reversed, "rev 5 count 0:");
    above.range.key = STR("\0");
    above.range.count_only = true;
    EXPECT(*state, above, "rev 5 count 4:");
}

static void test_limit_and_count(void **state)
{
    put(*state, "a", "1");
    put(*state, "b", "2");
    put(*state, "c", "3");
    struct keyspace_request get = get_of("a", "+");
    get.range.limit = 2;
    EXPECT(*state, get, "rev 4 count 3: a=1@2,2,1 b=2@3,3,1 more");
    get.range.limit = 3;
    get.range.keys_only = true;
    EXPECT(*state, get, "rev 4 count 3: a=@2,2,1 b=@3,3,1 c=@4,4,1");
    get.range.min_mod_revision = 3;
    get.range.limit = 1;
    EXPECT(*state, get, "rev 4 count 3: b=@3,3,1 more");
    get.range.max_create_revision = 3;
    EXPECT(*state, get, "rev 4 count 3: b=@3,3,1");
}

static void test_sort(void **state)
{
    put(*state, "a", "2");
    put(*state, "b", "1");
    put(*state, "c", "3");
    put(*state, "a", "2");
    struct keyspace_request get = get_of("a", "+");
    get.range.sort_order = KEYSPACE_SORT_DESCEND;
    EXPECT(*state, get, "rev 5 count 3: c=3@4,4,1 b=1@3,3,1 a=2@2,5,2");
    get.range.sort_target = KEYSPACE_SORT_VALUE;
    EXPECT(*state, get, "rev 5 count 3: c=3@4,4,1 a=2@2,5,2 b=1@3,3,1");
    get.range.keys_only = true;
    EXPECT(*state, get, "rev 5 count 3: c=@4,4,1 a=@2,5,2 b=@3,3,1");
    get.range.sort_target = KEYSPACE_SORT_MOD;
    get.range.sort_order = KEYSPACE_SORT_ASCEND;
    get.range.limit = 2;
    EXPECT(*state, get, "rev 5 count 3: b=@3,3,1 c=@4,4,1 more");
    get.range.sort_target = 5;
    EXPECT(*state, get, "etcdserver: invalid sort option");
}

static void test_put_options(void **state)
{
    struct keyspace_request request = put_of("a", "");
    request.put.ignore_value = true;
    EXPECT(*state, request, "etcdserver: key not found");
    put(*state, "a", "1");
    request.put.prev_kv = true;
    EXPECT(*state, request, "rev 3 a=1@2,2,1");
    request.put.value = STR("x");
    EXPECT(*state, request, "etcdserver: value is provided");
    request.put.ignore_value = false;
    request.put.ignore_lease = true;
    EXPECT(*state, request, "rev 4 a=1@2,3,2");
    request.put.lease = 7;
    EXPECT(*state, request, "etcdserver: lease is provided");
    request.put.ignore_lease = false;
    EXPECT(*state, request, "etcdserver: requested lease not found");
    assert_int_equal(keyspace_error_grpc(((struct keyspace_fixture *)*state)->error), 5);
}

static void test_keys_that_are_refused(void **state)
{
    static char name[600];
    struct keyspace_request request = put_of("", "1");
    EXPECT(*state, request, "etcdserver: key is not provided");
    request = get_of("", NULL);
    EXPECT(*state, request, "etcdserver: key is not provided");
    request = delete_of("", "+");
    EXPECT(*state, request, "etcdserver: key is not provided");
    memset(name, 'k', sizeof(name));
    request = put_of("", "1");
    request.put.key = (struct str){name, 488};
    EXPECT(*state, request, "rev 2");
    /* Bounds may be longer than any row's key. */
    request = get_of("", NULL);
    request.range.key = (struct str){name, 600};
    EXPECT(*state, request, "rev 2 count 0:");
    request.range.range_end = STR("\0");
    EXPECT(*state, request, "rev 2 count 0:");
    request.range = (struct keyspace_range){
        .key = STR("a"), .range_end = {name, 489}, .count_only = true, .revision = 2};
    EXPECT(*state, request, "rev 2 count 1:");
    request.range.range_end.size = 488;
    EXPECT(*state, request, "rev 2 count 0:");
}

static void test_old_revisions(void **state)
{
    struct keyspace_request remove = delete_of("a", NULL);
    struct keyspace_response response;
    put(*state, "a", "1");
    put(*state, "b", "2");
    put(*state, "a", "3");
    assert_true(is_ok(fixture_run(*state, &remove, &response)));
    put(*state, "a", "4");
    static const char *const one[] = {
        "rev 6 count 1: a=4@6,6,1", NULL,
        "rev 6 count 1: a=1@2,2,1", "rev 6 count 1: a=1@2,2,1",
        "rev 6 count 1: a=3@2,4,2", "rev 6 count 0:",
        "rev 6 count 1: a=4@6,6,1", "etcdserver: mvcc: required revision is a future revision"};
    for (int64_t revision = 0; revision < 8; revision++) {
        struct keyspace_request get = get_of("a", NULL);
        get.range.revision = revision;
        if (one[revision] != NULL)
            EXPECT(*state, get, one[revision]);
    }
    struct keyspace_request get = get_of("a", "+");
    get.range.revision = 4;
    EXPECT(*state, get, "rev 6 count 2: a=3@2,4,2 b=2@3,3,1");
    get.range.revision = 5;
    EXPECT(*state, get, "rev 6 count 1: b=2@3,3,1");
}

static void test_compact(void **state)
{
    struct keyspace_request get = get_of("a", "+");
    struct keyspace_request compact = compact_of(4);
    struct keyspace_request remove = delete_of("b", NULL);
    put(*state, "a", "1");
    put(*state, "b", "2");
    EXPECT(*state, compact, "etcdserver: mvcc: required revision is a future revision");
    put(*state, "a", "3");
    EXPECT(*state, remove, "rev 5 deleted 1");
    EXPECT(*state, compact, "rev 5");
    EXPECT(*state, compact, "etcdserver: mvcc: required revision has been compacted");
    get.range.revision = 3;
    EXPECT(*state, get, "etcdserver: mvcc: required revision has been compacted");
    fixture_clean(*state, 1);
    get.range.revision = 4;
    EXPECT(*state, get, "rev 5 count 2: a=3@2,4,2 b=2@3,3,1");
    compact = compact_of(5);
    EXPECT(*state, compact, "rev 5");
    fixture_clean(*state, 100);
    get.range.revision = 0;
    EXPECT(*state, get, "rev 5 count 1: a=3@2,4,2");
    assert_int_equal(fixture_rows(*state), 4); /* counters, a live, a's value, b's deletion (C4) */
    put(*state, "a", "4");
    compact = compact_of(6);
    EXPECT(*state, compact, "rev 6");
    fixture_clean(*state, 100);
    assert_int_equal(fixture_rows(*state), 3);
}

static void test_compact_at_zero_works_once(void **state)
{
    struct keyspace_request compact = compact_of(0);
    EXPECT(*state, compact, "rev 1");
    EXPECT(*state, compact, "etcdserver: mvcc: required revision has been compacted");
    compact = compact_of(-3);
    EXPECT(*state, compact, "etcdserver: mvcc: required revision has been compacted");
}

static void test_rows_of_a_put(void **state)
{
    put(*state, "a", "1");
    assert_int_equal(fixture_rows(*state), 3); /* counters, live, change */
    put(*state, "a", "2");
    assert_int_equal(fixture_rows(*state), 5); /* and its past row, and one more change */
}

/* Memory runs out at every point of a put, a read and a deletion: refused, nothing changed. */
static void test_out_of_memory(void **state)
{
    struct keyspace_fixture *fixture = *state;
    put(fixture, "a", "1");
    struct keyspace_request requests[] = {put_of("a", "2"), get_of("a", "+"), delete_of("a", "+")};
    requests[0].put.prev_kv = requests[2].remove.prev_kv = true;
    requests[1].range.sort_target = KEYSPACE_SORT_VALUE;
    for (size_t i = 0; i < COUNTOF(requests); i++) {
        bool done = false;
        for (uint64_t at = 1; !done; at++) {
            struct failing_allocator failing;
            failing_allocator_init(&failing, at);
            struct keyspace_fixture copy = *fixture;
            struct arena batch_arena;
            arena_init(&batch_arena, allocator_heap(), 1 << 20);
            arena_init(&copy.arena, &failing.base, 1 << 20);
            struct kv_snapshot *snapshot = NULL;
            assert_true(is_ok(kv_store_snapshot(fixture->store, NULL, &snapshot)));
            struct keyspace_context context = {.view = &snapshot->reader, .arena = &copy.arena};
            struct keyspace_response response;
            bool writes = keyspace_is_write(&requests[i]);
            if (writes)
                assert_true(
                    is_ok(kv_batch_create(&batch_arena, &snapshot->reader, NULL, &context.batch)));
            status result = writes ? keyspace_mutate(&context, &requests[i], &response)
                                   : keyspace_read(&context, &requests[i], &response);
            done = is_ok(result);
            assert_true(done || result.code == STATUS_NOMEM);
            assert_true(done || !writes || kv_batch_is_empty(context.batch));
            kv_snapshot_close(snapshot);
            arena_deinit(&copy.arena);
            arena_deinit(&batch_arena);
            assert_int_equal(failing.live_bytes, 0);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        CASE(test_first_revision_is_two),
        CASE(test_delete),
        CASE(test_range_ends),
        CASE(test_limit_and_count),
        CASE(test_sort),
        CASE(test_put_options),
        CASE(test_keys_that_are_refused),
        CASE(test_old_revisions),
        CASE(test_compact),
        CASE(test_compact_at_zero_works_once),
        CASE(test_rows_of_a_put),
        CASE(test_out_of_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

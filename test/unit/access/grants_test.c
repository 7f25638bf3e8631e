/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grants_test.c - what the tests over HTTP (test/grants) cannot see: the rows of grants, their
 * bytes, a clock that moves, and memory that runs out.
 */
#include "access_fixture.h"
#include "failing_allocator.h"
#include "state/access/rows.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define ON_TABLE "{'type':'table','namespace':['a'],'name':'t'}"
#define ON_NAMESPACE(name) "{'type':'namespace','namespace':['" name "']}"
#define STATEMENT(action, subject, privilege, on, more)                                            \
    "{'action':'" action "','subject':'" subject "','privileges':['" privilege "'],'on':" on more  \
    "}"
#define CHANGES(list) STR("{'changes':[" list "]}")
#define GRANTS STR("C\0\0\0\1a")
#define INSIDE STR("C\0\0\0\1A")

static int setup(void **state)
{
    struct access_fixture *fixture = mem_alloc(sizeof(*fixture));
    access_fixture_open(fixture);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    access_fixture_close(*state);
    mem_free(*state);
    return 0;
}

static void change(struct access_fixture *fixture, struct str changes)
{
    status result = access_fixture_manage(fixture, "admin", RULE_ACCESS_CHANGE, changes);
    assert_string_equal(diag_message(&fixture->diag, result.code), "success");
}

static int32_t load(struct access_fixture *fixture, const char *name)
{
    return access_fixture_request(fixture, "x~bob", CATALOG_TABLE_LOAD, name, STR("")).code;
}

static void test_no_row_stays_behind(void **state)
{
    struct access_fixture *fixture = *state;
    change(fixture, CHANGES(STATEMENT("grant", "x~bob", "read", ON_TABLE, "") "," STATEMENT(
                        "grant", "x~eve", "read", ON_NAMESPACE("a"),
                        "") ","
                            "{'action':'set-managed','managed':true,'on':" ON_NAMESPACE("a") "}"));
    assert_int_equal(access_fixture_count(fixture, GRANTS), 3);
    assert_int_equal(access_fixture_count(fixture, INSIDE), 3);
    assert_true(
        is_ok(access_fixture_request(fixture, "admin", CATALOG_TABLE_RENAME, "",
                                     STR("{'source':{'namespace':['a'],'name':'t'},"
                                         "'destination':{'namespace':['b'],'name':'u'}}"))));
    assert_int_equal(load(fixture, "b.u"), STATUS_OK);
    assert_true(
        is_ok(access_fixture_request(fixture, "x~bob", CATALOG_NAMESPACE_LIST, "", STR(""))));
    assert_string_equal(fixture->answer, "{\"namespaces\":[[\"b\"]],\"next-page-token\":null}");
    assert_int_equal(access_fixture_count(fixture, INSIDE), 3);
    assert_true(
        is_ok(access_fixture_request(fixture, "admin", CATALOG_TABLE_DROP, "b.u", STR(""))));
    assert_true(
        is_ok(access_fixture_request(fixture, "admin", CATALOG_NAMESPACE_DROP, "a", STR(""))));
    access_fixture_sweep(fixture);
    assert_int_equal(access_fixture_count(fixture, GRANTS), 0);
    assert_int_equal(access_fixture_count(fixture, INSIDE), 0);
}

static void test_a_dropped_role_leaves_nothing(void **state)
{
    struct access_fixture *fixture = *state;
    size_t before = access_fixture_count(fixture, STR("Au"));
    change(fixture, CHANGES("{'action':'create-role','role':'r'},"
                            "{'action':'add-member','role':'r','subject':'x~bob'}," STATEMENT(
                                "grant", "role:r", "read", ON_TABLE,
                                "") "," STATEMENT("forbid", "role:r", "write",
                                                  "{'type':'keys','prefix':'/a'}", "")));
    assert_int_equal(load(fixture, "a.t"), STATUS_OK);
    change(fixture, CHANGES("{'action':'drop-role','role':'r'}"));
    assert_int_equal(load(fixture, "a.t"), STATUS_NO_SUCH_WAREHOUSE);
    assert_int_equal(access_fixture_count(fixture, STR("Au")), before);
    assert_int_equal(access_fixture_count(fixture, STR("Ak")), 0);
    assert_int_equal(access_fixture_count(fixture, GRANTS), 0);
    assert_int_equal(access_fixture_count(fixture, INSIDE), 0);
}

static void test_times_hold_to_the_millisecond(void **state)
{
    struct access_fixture *fixture = *state;
    uint64_t midnight = fixture->now_ms;
    change(fixture,
           CHANGES(STATEMENT(
               "grant", "x~bob", "read", ON_TABLE,
               ",'condition':{'from':'2026-01-01T00:00:01Z','until':'2026-01-01T00:00:02Z'}")));
    const struct {
        uint64_t ms;
        int32_t code;
    } times[] = {{999, STATUS_NO_SUCH_TABLE},
                 {1000, STATUS_OK},
                 {1999, STATUS_OK},
                 {2000, STATUS_NO_SUCH_TABLE}};
    for (size_t i = 0; i < COUNTOF(times); i++) {
        fixture->now_ms = midnight + times[i].ms;
        assert_int_equal(load(fixture, "a.t"), times[i].code);
    }
    fixture->now_ms = midnight + UINT64_C(90) * 86400 * 1000 - 1;
    assert_true(is_ok(access_fixture_manage(fixture, "admin", RULE_ROLE_LIST, STR(""))));
    fixture->now_ms++;
    assert_int_equal(access_fixture_manage(fixture, "admin", RULE_ROLE_LIST, STR("")).code,
                     STATUS_UNAUTHENTICATED);
}

static void test_networks(void **state)
{
    static const struct {
        const char *network;
        const char *address;
        bool is_inside;
    } cases[] = {{"10.0.0.0/8", "10.255.0.1", true},
                 {"10.0.0.0/8", "11.0.0.0", false},
                 {"10.0.0.0/9", "10.127.0.1", true},
                 {"10.0.0.0/9", "10.128.0.1", false},
                 {"10.1.2.3", "::ffff:10.1.2.3", true},
                 {"10.1.2.3", "10.1.2.2", false},
                 {"0.0.0.0/0", "1.2.3.4", true},
                 {"0.0.0.0/0", "fd00::1", false},
                 {"fd00::/8", "fdff::1", true},
                 {"fd00::/8", "fc00::1", false},
                 {"::/0", "", false}};
    (void)state;
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        const struct condition condition = {.network = str_from(cases[i].network)};
        assert_int_equal(condition_admits(&condition, 1, str_from(cases[i].address), false),
                         cases[i].is_inside);
        assert_int_equal(condition_admits(&condition, 1, str_from(cases[i].address), true),
                         cases[i].is_inside || cases[i].address[0] == 0);
    }
}

/* An older node reads the proof and the flags, and knows nothing of unknown groups. */
static void test_unknown_groups_are_no_proof_for_an_older_node(void **state)
{
    const struct access_caller caller = {
        .proof = PROOF_OIDC, .user = STR("corp~ann"), .unknown_groups = STR("too many")};
    struct arena arena;
    struct buf bytes;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 20);
    buf_init(&bytes, &arena, SIZE_MAX);
    access_caller_encode(&caller, &bytes);
    assert_memory_equal(bytes.data, ((const char[]){1, PROOF_NONE, 0}), 3);
    const struct access_caller *copy = access_caller_copy(&caller, &arena);
    assert_true(copy->proof == PROOF_OIDC && str_is(copy->unknown_groups, "too many"));
    assert_true(copy->refusal.size == 0 && copy->token_hash.size == 0);
    arena_deinit(&arena);
}

static void test_recovery_ends_a_lockout(void **state)
{
    struct access_fixture *fixture = *state;
    struct str attempt = CHANGES("{'action':'create-role','role':'r'}");
    /* tarn cannot see that the provider no longer knows the other administrator. */
    change(fixture, CHANGES(STATEMENT("grant", "x~gone", "own", "{'type':'server'}", "")));
    change(fixture, CHANGES("{'action':'create-role','role':'barred'},"
                            "{'action':'add-member','role':'barred','subject':'admin'}"));
    change(fixture, CHANGES(STATEMENT("forbid", "role:barred", "grant", "{'type':'server'}", "")));
    assert_int_equal(access_fixture_manage(fixture, "admin", RULE_ACCESS_CHANGE, attempt).code,
                     STATUS_DENIED);
    assert_true(is_ok(access_fixture_manage(fixture, "admin", RULE_ACCESS_INIT, STR(""))));
    change(fixture, attempt);
}

static void test_the_audit_log_is_bounded(void **state)
{
    struct access_fixture *fixture = *state;
    fixture->audit.records_max = 3;
    for (int i = 0; i < 10; i++)
        assert_false(
            is_ok(access_fixture_request(fixture, "x~bob", CATALOG_TABLE_DROP, "a.t", STR(""))));
    assert_int_equal(access_fixture_count(fixture, STR("Al")), 3);
    assert_true(is_ok(access_fixture_manage(fixture, "admin", RULE_AUDIT_READ, STR(""))));
    assert_non_null(
        strstr(fixture->answer, "{\"first\":9,\"last\":11,\"records\":[{\"sequence\":9,"));
}

/* Without memory a command changes nothing. Above all, a refused one never passes. */
static void starve(struct access_fixture *fixture, const char *user, struct str changes,
                   int32_t expected)
{
    struct failing_allocator allocator;
    status result = {STATUS_NOMEM};
    for (uint64_t n = 1; result.code == STATUS_NOMEM; n++) {
        failing_allocator_init(&allocator, n);
        fixture->allocator = &allocator.base;
        result = access_fixture_manage(fixture, user, RULE_ACCESS_CHANGE, changes);
        fixture->allocator = allocator_heap();
        assert_int_equal(allocator.live_bytes, 0);
        assert_true(result.code != STATUS_NOMEM || fixture->rows == 0);
    }
    assert_int_equal(result.code, expected);
}

static void test_memory_runs_out(void **state)
{
    struct access_fixture *fixture = *state;
    starve(fixture, "admin",
           CHANGES("{'action':'create-role','role':'r'}," STATEMENT(
               "grant", "role:r", "read", ON_TABLE,
               "") ",{'action':'drop-role','role':'r'}," STATEMENT("grant", "x~bob", "read",
                                                                   ON_TABLE, "")),
           STATUS_OK);
    starve(fixture, "x~bob", CHANGES(STATEMENT("grant", "x~bob", "write", ON_TABLE, "")),
           STATUS_DENIED);
}

/* Released versions have written these bytes. */
static void test_the_bytes_of_rows(void **state)
{
    struct access_fixture *fixture = *state;
    struct kv_snapshot *snapshot = NULL;
    const struct str rows[][2] = {
        {STR("Ac"), STR("on")},
        {STR("Arr"), STR("{}")},
        {STR("Auuser:x~bob"), STR("\1\x08\6role:r")},
        {STR("Aguser:admin"), STR("\1\0\0\0\0\x80\x40\0\0\0\0\0")},
        {STR("C\0\0\0\1a\0\0\0\0\0\0\0\3user:x~bob"), STR("\1\3\1\1t\1\2\0\0\3::1\x08"
                                                          "access.k\1v")},
        {STR("At01234567"),
         STR("\1\x20"
             "0123456789abcdef0123456789abcdef"
             "\x80\xd0\xea\xb6\xb7\x33\x80\x80\xdc\xb2\xd4\x33\x0auser:admin\0")}};
    change(fixture,
           CHANGES("{'action':'create-role','role':'r'},"
                   "{'action':'add-member','role':'r','subject':'x~bob'}," STATEMENT(
                       "forbid", "x~bob", "read", ON_TABLE,
                       ",'condition':{'network':'::1','property':'access.k','value':'v'}")));
    assert_true(is_ok(kv_store_snapshot(fixture->store, NULL, &snapshot)));
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        struct str value = {"", 0};
        bool found = false;
        assert_true(is_ok(kv_get(&snapshot->reader, rows[i][0], NULL, &value, &found)) && found);
        assert_int_equal(value.size, rows[i][1].size);
        assert_memory_equal(value.data, rows[i][1].data, value.size);
    }
    kv_snapshot_close(snapshot);
    struct grant_row row;
    for (size_t size = 6; size < rows[4][1].size; size++) /* a cut forbid is not skipped */
        assert_int_equal(access__grant_open(str_slice(rows[4][1], 0, size), NULL, &row).code,
                         STATUS_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_no_row_stays_behind, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_dropped_role_leaves_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_times_hold_to_the_millisecond, setup, teardown),
        cmocka_unit_test(test_networks),
        cmocka_unit_test(test_unknown_groups_are_no_proof_for_an_older_node),
        cmocka_unit_test_setup_teardown(test_recovery_ends_a_lockout, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_audit_log_is_bounded, setup, teardown),
        cmocka_unit_test_setup_teardown(test_memory_runs_out, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_bytes_of_rows, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * txn_test.c - transactions: compares, branches, one revision, nesting, and what is refused.
 */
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
#define OPS(...)                                                                                   \
    {.items = (struct keyspace_request[]){__VA_ARGS__},                                            \
     .count = COUNTOF(((struct keyspace_request[]){__VA_ARGS__}))}
#define THEN(...)                                                                                  \
    {                                                                                              \
        .kind = KEYSPACE_TXN, .txn = {.success = OPS(__VA_ARGS__) }                                \
    }

static struct keyspace_compare number_is(const char *key, int32_t target, int32_t result,
                                         int64_t number)
{
    return (struct keyspace_compare){.result = result,
                                     .target = target,
                                     .key = str_from(key),
                                     .given = 1 + target,
                                     .number = number};
}

static struct keyspace_compare value_is(const char *key, const char *value)
{
    return (struct keyspace_compare){.target = KEYSPACE_COMPARE_VALUE,
                                     .key = str_from(key),
                                     .given = 1 + KEYSPACE_COMPARE_VALUE,
                                     .value = str_from(value)};
}

static const char *decide(struct keyspace_fixture *fixture, struct keyspace_compare compare)
{
    struct keyspace_request request = {.kind = KEYSPACE_TXN,
                                       .txn = {.compare = {.items = &compare, .count = 1}}};
    struct keyspace_response response;
    assert_true(is_ok(fixture_run(fixture, &request, &response)));
    return response.txn.succeeded ? "then" : "else";
}

static void test_compares(void **state)
{
    struct keyspace_fixture *fixture = *state;
    struct keyspace_request put = put_of("a", "5");
    EXPECT(fixture, put, "rev 2");
    EXPECT(fixture, put, "rev 3");
    const struct {
        struct keyspace_compare compare;
        const char *branch;
    } cases[] = {
        {number_is("a", KEYSPACE_COMPARE_VERSION, KEYSPACE_COMPARE_EQUAL, 2), "then"},
        {number_is("a", KEYSPACE_COMPARE_VERSION, KEYSPACE_COMPARE_GREATER, 2), "else"},
        {number_is("a", KEYSPACE_COMPARE_CREATE, KEYSPACE_COMPARE_EQUAL, 2), "then"},
        {number_is("a", KEYSPACE_COMPARE_MOD, KEYSPACE_COMPARE_LESS, 4), "then"},
        {number_is("a", KEYSPACE_COMPARE_MOD, KEYSPACE_COMPARE_NOT_EQUAL, 3), "else"},
        {number_is("a", KEYSPACE_COMPARE_LEASE, KEYSPACE_COMPARE_EQUAL, 0), "then"},
        {number_is("b", KEYSPACE_COMPARE_CREATE, KEYSPACE_COMPARE_EQUAL, 0), "then"},
        {number_is("b", KEYSPACE_COMPARE_VERSION, KEYSPACE_COMPARE_GREATER, 0), "else"},
        {value_is("a", "5"), "then"},
        {value_is("a", "6"), "else"},
        {value_is("b", ""), "else"},
        /* what is given is of another kind: compares with zero */
        {{.target = KEYSPACE_COMPARE_MOD, .key = STR("a"), .given = 1, .number = 3}, "else"},
        {{.target = KEYSPACE_COMPARE_MOD, .key = STR("b"), .given = 0}, "then"},
    };
    for (size_t i = 0; i < COUNTOF(cases); i++)
        assert_string_equal(decide(fixture, cases[i].compare), cases[i].branch);
}

static void test_compare_of_a_range(void **state)
{
    struct keyspace_fixture *fixture = *state;
    struct keyspace_request put = put_of("a", "5");
    struct keyspace_compare compare =
        number_is("a", KEYSPACE_COMPARE_VERSION, KEYSPACE_COMPARE_LESS, 2);
    compare.range_end = STR("c");
    assert_string_equal(decide(fixture, compare), "then");
    EXPECT(fixture, put, "rev 2");
    put = put_of("b", "5");
    EXPECT(fixture, put, "rev 3");
    assert_string_equal(decide(fixture, compare), "then");
    EXPECT(fixture, put, "rev 4");
    assert_string_equal(decide(fixture, compare), "else");
}

static void test_one_revision(void **state)
{
    struct keyspace_request txn =
        THEN(put_of("a", "1"), get_of("a", NULL), put_of("b", "2"), delete_of("c", NULL));
    EXPECT(*state, txn, "rev 2 then [rev 2] [rev 2 count 1: a=1@2,2,1] [rev 2] [rev 2 deleted 0]");
    EXPECT(*state, txn, "rev 3 then [rev 3] [rev 3 count 1: a=1@2,3,2] [rev 3] [rev 3 deleted 0]");
    struct keyspace_request get = get_of("a", "+");
    get.range.revision = 2;
    EXPECT(*state, get, "rev 3 count 2: a=1@2,2,1 b=2@2,2,1");
}

static void test_reading_and_doing_nothing_make_no_revision(void **state)
{
    struct keyspace_request reads = THEN(get_of("a", NULL), get_of("a", "+"));
    struct keyspace_request deletes = THEN(delete_of("a", "+"));
    struct keyspace_request nothing = {.kind = KEYSPACE_TXN};
    assert_false(keyspace_is_write(&reads));
    assert_true(keyspace_is_write(&deletes));
    EXPECT(*state, reads, "rev 1 then [rev 1 count 0:] [rev 1 count 0:]");
    EXPECT(*state, deletes, "rev 1 then [rev 1 deleted 0]");
    EXPECT(*state, nothing, "rev 1 then");
}

static void test_optimistic_put(void **state)
{
    struct keyspace_compare unchanged =
        number_is("k", KEYSPACE_COMPARE_MOD, KEYSPACE_COMPARE_EQUAL, 0);
    struct keyspace_request txn = {.kind = KEYSPACE_TXN,
                                   .txn = {.compare = {.items = &unchanged, .count = 1},
                                           .success = OPS(put_of("k", "v")),
                                           .failure = OPS(get_of("k", NULL))}};
    EXPECT(*state, txn, "rev 2 then [rev 2]");
    EXPECT(*state, txn, "rev 2 else [rev 2 count 1: k=v@2,2,1]");
    unchanged.number = 2;
    EXPECT(*state, txn, "rev 3 then [rev 3]");
}

/* All compares see the state before the transaction. */
static void test_nested(void **state)
{
    struct keyspace_compare absent =
        number_is("a", KEYSPACE_COMPARE_CREATE, KEYSPACE_COMPARE_EQUAL, 0);
    struct keyspace_request inner = {.kind = KEYSPACE_TXN,
                                     .txn = {.compare = {.items = &absent, .count = 1},
                                             .success = OPS(put_of("b", "then")),
                                             .failure = OPS(put_of("b", "else"))}};
    struct keyspace_request outer = THEN(put_of("a", "1"), inner, get_of("a", "+"));
    EXPECT(*state, outer,
           "rev 2 then [rev 2] [rev 0 then [rev 2]] [rev 2 count 2: a=1@2,2,1 b=then@2,2,1]");
    EXPECT(*state, outer,
           "rev 3 then [rev 3] [rev 0 else [rev 3]] [rev 3 count 2: a=1@2,3,2 b=else@2,3,2]");
}

static void test_duplicates_are_refused(void **state)
{
    static const char text[] = "etcdserver: duplicate key given in txn request";
    struct keyspace_request twice = THEN(put_of("a", "1"), put_of("b", "1"), put_of("a", "2"));
    struct keyspace_request deleted = THEN(put_of("b", "1"), delete_of("a", "c"));
    struct keyspace_request inner = THEN(put_of("a", "1"));
    struct keyspace_request nested = THEN(put_of("a", "1"), inner);
    struct keyspace_request siblings = THEN(inner, inner);
    struct keyspace_request kept = THEN(delete_of("a", "c"), inner);
    EXPECT(*state, twice, text);
    EXPECT(*state, deleted, text);
    EXPECT(*state, nested, text);
    EXPECT(*state, siblings, text);
    EXPECT(*state, kept, text);
    /* the branch that would not run is checked too */
    struct keyspace_request failure = {.kind = KEYSPACE_TXN,
                                       .txn = {.failure = OPS(put_of("a", "1"), put_of("a", "2"))}};
    EXPECT(*state, failure, text);
}

static void test_overlaps_that_are_allowed(void **state)
{
    struct keyspace_request branches = {
        .kind = KEYSPACE_TXN,
        .txn = {.success = OPS(put_of("a", "1")), .failure = OPS(put_of("a", "2"))}};
    struct keyspace_request outer = THEN(branches, delete_of("b", "d"), put_of("d", "1"));
    struct keyspace_request deletes = THEN(delete_of("a", "c"), delete_of("b", "d"));
    EXPECT(*state, outer, "rev 2 then [rev 0 then [rev 2]] [rev 2 deleted 0] [rev 2]");
    EXPECT(*state, deletes, "rev 3 then [rev 3 deleted 1] [rev 3 deleted 0]");
    /* put and deleted at one revision, by siblings: no revision sees it */
    struct keyspace_request put = THEN(put_of("x", "1"));
    struct keyspace_request remove = THEN(delete_of("x", NULL));
    struct keyspace_request both = THEN(put, remove, get_of("x", NULL));
    struct keyspace_request get = get_of("x", NULL);
    EXPECT(*state, both,
           "rev 4 then [rev 0 then [rev 4]] [rev 0 then [rev 4 deleted 1]] [rev 4 count 0:]");
    get.range.revision = 4;
    EXPECT(*state, get, "rev 4 count 0:");
    struct keyspace_request compact = compact_of(4);
    EXPECT(*state, compact, "rev 4");
    fixture_clean(*state, 1);
    assert_int_equal(fixture_rows(*state), 6); /* counters, d, and x until the next step (C4) */
    struct keyspace_request later = put_of("d", "2");
    compact = compact_of(5);
    EXPECT(*state, later, "rev 5");
    EXPECT(*state, compact, "rev 5");
    fixture_clean(*state, 1);
    assert_int_equal(fixture_rows(*state), 3); /* counters and d */
}

static void test_refusals_change_nothing(void **state)
{
    struct keyspace_request lease = put_of("b", "1");
    lease.put.lease = 9;
    struct keyspace_request future = get_of("a", NULL);
    future.range.revision = 5;
    struct keyspace_request empty = {.kind = KEYSPACE_NOTHING};
    struct keyspace_request with_lease = THEN(put_of("a", "1"), lease);
    struct keyspace_request with_future = THEN(put_of("a", "1"), future);
    struct keyspace_request with_empty = THEN(put_of("a", "1"), empty);
    EXPECT(*state, with_lease, "etcdserver: requested lease not found");
    EXPECT(*state, with_future, "etcdserver: mvcc: required revision is a future revision");
    EXPECT(*state, with_empty, "etcdserver: key not found");
    assert_int_equal(fixture_rows(*state), 0);
}

static void test_too_many_operations(void **state)
{
    static struct keyspace_request ops[KEYSPACE_TXN_OPS_MAX + 1];
    for (size_t i = 0; i < COUNTOF(ops); i++)
        ops[i] = get_of("a", NULL);
    struct keyspace_request txn = {.kind = KEYSPACE_TXN, .txn = {.success = {ops, COUNTOF(ops)}}};
    EXPECT(*state, txn, "etcdserver: too many operations in txn request");
    txn.txn.success.count--;
    struct keyspace_response response;
    assert_true(is_ok(fixture_run(*state, &txn, &response)));
    /* what is nested has what is left */
    ops[0] = (struct keyspace_request)THEN(get_of("a", NULL));
    EXPECT(*state, txn, "etcdserver: too many operations in txn request");
    txn.txn.success.count--;
    assert_true(is_ok(fixture_run(*state, &txn, &response)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        CASE(test_compares),
        CASE(test_compare_of_a_range),
        CASE(test_one_revision),
        CASE(test_reading_and_doing_nothing_make_no_revision),
        CASE(test_optimistic_put),
        CASE(test_nested),
        CASE(test_duplicates_are_refused),
        CASE(test_overlaps_that_are_allowed),
        CASE(test_refusals_change_nothing),
        CASE(test_too_many_operations),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

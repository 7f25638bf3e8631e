/* SPDX-License-Identifier: Apache-2.0 */
/*
 * contest_test.c - contenders of a lock: who holds, who waits for whom, and with which fence.
 */
#include "state/etcd/contest.h"

#include "keyspace_fixture.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct rig {
    struct keyspace_fixture fixture;
    struct contender contenders[3];
};

static int set_up(void **state)
{
    static const int64_t leases[] = {0xff, -0x1a, 1};
    struct rig *rig = *state = test_malloc(sizeof(*rig));
    fixture_open(&rig->fixture);
    for (size_t i = 0; i < COUNTOF(leases); i++) {
        struct keyspace_request grant = {KEYSPACE_LEASE_GRANT, .lease = {leases[i], 10}};
        assert_string_equal(fixture_text(&rig->fixture, &grant), "rev 1");
        assert_true(contender_init(&rig->contenders[i], STR("m"), leases[i], &rig->fixture.arena));
    }
    return 0;
}

static int tear_down(void **state)
{
    fixture_close(&((struct rig *)*state)->fixture);
    test_free(*state);
    return 0;
}

enum step { ENTER, LOOK, LEAVE };

/* Its place and its fence; for LEAVE, whether the key was its own. */
static const char *take(struct rig *rig, size_t who, enum step step)
{
    static const char *const states[] = {"holds", "waits for ", "returned", "lost"};
    struct contender *contender = &rig->contenders[who];
    struct contest_txn txn;
    struct keyspace_response answer;
    if (step == ENTER)
        contest_enter(contender, STR("v"), &txn);
    else if (step == LOOK)
        contest_look(contender, &txn);
    else
        contest_change(contender, NULL, &txn);
    struct keyspace_request request = {KEYSPACE_TXN, .txn = txn.txn};
    assert_true(is_ok(fixture_run(&rig->fixture, &request, &answer)));
    if (step == LEAVE)
        return answer.txn.succeeded ? "left" : "lost";
    struct contest_place place = contest_place_of(contender, &answer.txn);
    struct str before = place.state == CONTEST_WAITS ? place.before : STR("");
    return arena_printf(&rig->fixture.arena, "%s%.*s @%lld", states[place.state], STR_ARG(before),
                        (long long)contender->revision)
        .data;
}

static void test_each_waits_for_its_neighbour(void **state)
{
    struct rig *rig = *state;
    struct keyspace_request holder = {KEYSPACE_RANGE, .range = contest_holder(&rig->contenders[2])};
    assert_string_equal(take(rig, 0, ENTER), "holds @2");
    assert_string_equal(take(rig, 1, ENTER), "waits for m/ff @3");
    assert_string_equal(take(rig, 2, ENTER), "waits for m/-1a @4");
    assert_string_equal(fixture_text(&rig->fixture, &holder), "rev 4 count 3: m/ff=v@2,2,1 more");
    assert_string_equal(take(rig, 1, LEAVE), "left");
    assert_string_equal(take(rig, 1, LOOK), "lost @3");
    assert_string_equal(take(rig, 2, LOOK), "waits for m/ff @4");
    assert_string_equal(take(rig, 0, LEAVE), "left");
    assert_string_equal(take(rig, 2, LOOK), "holds @4");
}

static void test_entering_may_be_repeated(void **state)
{
    assert_string_equal(take(*state, 0, ENTER), "holds @2");
    assert_string_equal(take(*state, 0, ENTER), "returned @2");
    assert_string_equal(take(*state, 0, LOOK), "holds @2");
    assert_string_equal(take(*state, 0, LEAVE), "left");
    assert_string_equal(take(*state, 0, ENTER), "holds @4"); /* a new key is a new fence */
}

static void test_an_old_fence_changes_nothing(void **state)
{
    struct rig *rig = *state;
    assert_string_equal(take(rig, 0, ENTER), "holds @2");
    rig->contenders[1] = rig->contenders[0];
    assert_string_equal(take(rig, 0, LEAVE), "left");
    assert_string_equal(take(rig, 0, ENTER), "holds @4");
    assert_string_equal(take(rig, 1, LOOK), "lost @2");
    assert_string_equal(take(rig, 1, LEAVE), "lost");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_each_waits_for_its_neighbour),
        TEST(test_entering_may_be_repeated),
        TEST(test_an_old_fence_changes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

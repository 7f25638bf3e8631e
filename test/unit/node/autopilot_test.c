/* SPDX-License-Identifier: Apache-2.0 */
/*
 * autopilot_test.c - the rules of the membership as a table, and who makes a cluster.
 */
#include "replica/node/autopilot.h"

#include "replica/node/form.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

enum { SECOND = 1000000000 };

/* One member a letter: id and name are the letter. V voter, L learner; then + lives, - silent. */
static void add(struct autopilot_view *view, uint64_t id, const char *name, bool voter,
                uint64_t silent_s)
{
    struct autopilot_member *member = &view->members[view->member_count++];
    *member = (struct autopilot_member){.id = id,
                                        .is_voter = voter,
                                        .is_self = id == 1,
                                        .is_connected = silent_s == 0,
                                        .is_caught_up = silent_s == 0,
                                        .silent_ns = silent_s * SECOND};
    (void)snprintf(member->name, sizeof(member->name), "%s", name);
}

static struct autopilot_view three_voters(uint64_t silent_s_of_third)
{
    struct autopilot_view view = {
        .is_settled = true, .silent_after_ns = 2ULL * SECOND, .dead_after_ns = 60ULL * SECOND};
    add(&view, 1, "a", true, 0);
    add(&view, 2, "b", true, 0);
    add(&view, 3, "c", true, silent_s_of_third);
    return view;
}

static void add_fresh(struct autopilot_view *view, uint64_t id, const char *name, bool listed)
{
    struct autopilot_fresh *fresh = &view->fresh[view->fresh_count++];
    fresh->id = id;
    fresh->is_listed = listed;
    (void)snprintf(fresh->name, sizeof(fresh->name), "%s", name);
}

static void expect(const struct autopilot_view *view, enum autopilot_kind kind, uint64_t id)
{
    struct autopilot_step step = autopilot_next(view);
    assert_int_equal(step.kind, kind);
    assert_int_equal(step.id, id);
}

static void an_added_learner_becomes_what_was_wished(void **state)
{
    (void)state;
    struct autopilot_view view = three_voters(0);
    add(&view, 4, "d", false, 0);
    expect(&view, AUTOPILOT_NOTHING, 0);
    view.members[3].wants_vote = true;
    expect(&view, AUTOPILOT_PROMOTE, 4);
    view.members[3].is_caught_up = false;
    expect(&view, AUTOPILOT_NOTHING, 0);
    view.members[3].is_caught_up = true;
    view.members[3].wants_vote = false;
    view.members[3].is_listed = true;
    expect(&view, AUTOPILOT_PROMOTE, 4);
    view.members[3].stays_learner = true;
    expect(&view, AUTOPILOT_NOTHING, 0);
}

static void healthy_group_is_left_alone(void **state)
{
    (void)state;
    struct autopilot_view view = three_voters(0);
    expect(&view, AUTOPILOT_NOTHING, 0);
}

static void nothing_happens_during_a_change(void **state)
{
    (void)state;
    struct autopilot_view view = three_voters(0);
    add_fresh(&view, 9, "d", true);
    view.is_settled = false;
    expect(&view, AUTOPILOT_NOTHING, 0);
    view.is_settled = true;
    expect(&view, AUTOPILOT_ADD, 9);
}

static void strangers_are_not_added(void **state)
{
    (void)state;
    struct autopilot_view view = three_voters(0);
    add_fresh(&view, 9, "d", false);
    expect(&view, AUTOPILOT_NOTHING, 0);
}

static void a_lost_disk_is_replaced_step_by_step(void **state)
{
    (void)state;
    struct autopilot_view view = three_voters(5);
    add_fresh(&view, 9, "c", false);
    expect(&view, AUTOPILOT_ADD, 9);
    add(&view, 9, "c", false, 0);
    expect(&view, AUTOPILOT_PROMOTE, 9);
    view.members[3].is_caught_up = false;
    expect(&view, AUTOPILOT_NOTHING, 0);
    view.members[3].is_caught_up = true;
    view.members[3].is_voter = true;
    expect(&view, AUTOPILOT_REMOVE, 3);
}

static void a_living_name_is_not_taken_over(void **state)
{
    (void)state;
    struct autopilot_view view = three_voters(0);
    add_fresh(&view, 9, "c", true);
    expect(&view, AUTOPILOT_NOTHING, 0);
}

static void the_dead_go_only_if_the_rest_can_spare_them(void **state)
{
    (void)state;
    struct autopilot_view view = three_voters(100);
    expect(&view, AUTOPILOT_NOTHING, 0); /* two would be left: none of them may be lost */
    add(&view, 4, "d", true, 0);
    expect(&view, AUTOPILOT_REMOVE, 3); /* three would be left */
    view.members[3].is_connected = false;
    view.members[3].silent_ns = 10ULL * SECOND;
    expect(&view, AUTOPILOT_NOTHING, 0);
    view.members[3].is_connected = true;
    view.dead_after_ns = 0;
    expect(&view, AUTOPILOT_NOTHING, 0);
}

static void learners_of_an_operator_wait_for_him(void **state)
{
    (void)state;
    struct autopilot_view view = three_voters(0);
    add(&view, 9, "d", false, 0);
    expect(&view, AUTOPILOT_NOTHING, 0);
    view.members[3].is_listed = true;
    expect(&view, AUTOPILOT_PROMOTE, 9);
}

static void the_first_name_makes_the_cluster_when_all_are_fresh(void **state)
{
    (void)state;
    struct form form;
    assert_int_equal(form_init(&form, STR("n1"), STR("n2=h:2,n1=h:1,n3=h:3"), NULL).code,
                     STATUS_OK);
    assert_false(form_should(&form));
    form_observe(&form, "n2", true, true);
    assert_false(form_should(&form));
    form_observe(&form, "n3", true, true);
    assert_true(form_should(&form));
    form_observe(&form, "n2", true, false); /* it belongs to a cluster, or is gone */
    assert_false(form_should(&form));
    assert_int_equal(form_init(&form, STR("n2"), STR("n2=h:2,n1=h:1"), NULL).code, STATUS_OK);
    form_observe(&form, "n1", true, true);
    assert_false(form_should(&form)); /* not the first */
}

static void a_list_is_checked(void **state)
{
    (void)state;
    struct form form;
    assert_int_equal(form_init(&form, STR("n1"), STR(""), NULL).code, STATUS_OK);
    assert_false(form_should(&form));
    assert_int_equal(form_init(&form, STR("n9"), STR("n1=h:1"), NULL).code, STATUS_INVALID);
    assert_int_equal(form_init(&form, STR("n1"), STR("n1=h:1,n1=h:2"), NULL).code, STATUS_INVALID);
    assert_int_equal(form_init(&form, STR("n1"), STR("n1"), NULL).code, STATUS_INVALID);
    assert_int_equal(form_init(&form, STR("n 1"), STR("n 1=h:1"), NULL).code, STATUS_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_added_learner_becomes_what_was_wished),
        cmocka_unit_test(healthy_group_is_left_alone),
        cmocka_unit_test(nothing_happens_during_a_change),
        cmocka_unit_test(strangers_are_not_added),
        cmocka_unit_test(a_lost_disk_is_replaced_step_by_step),
        cmocka_unit_test(a_living_name_is_not_taken_over),
        cmocka_unit_test(the_dead_go_only_if_the_rest_can_spare_them),
        cmocka_unit_test(learners_of_an_operator_wait_for_him),
        cmocka_unit_test(the_first_name_makes_the_cluster_when_all_are_fresh),
        cmocka_unit_test(a_list_is_checked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

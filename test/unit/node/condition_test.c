/* SPDX-License-Identifier: Apache-2.0 */
/*
 * condition_test.c - a disk that fills, a member that falls silent: what the others know of it, and
 * who leads then.
 */
#include "replica/node/outlook.h"
#include "replica_world.h"

static char full_folders[NODES]; /* of which machines the disk is full, as 'x' */

static status space_of(struct env *self, const char *path, struct diag *diag, uint64_t *out_bytes)
{
    (void)self;
    (void)diag;
    const char *number = strstr(path, "/wal");
    bool full = number != NULL && full_folders[number[-1] - '0'] == 'x';
    *out_bytes = full ? 1 << 20 : UINT64_C(1) << 40;
    return OK;
}

static void keep_a_reserve(struct node_options *options)
{
    options->disk_reserve_bytes = 256 << 20;
}

static int setup_disks(void **state)
{
    struct world *world = open_world_with(1 << 20, keep_a_reserve);
    memset(full_folders, 0, sizeof(full_folders));
    world->slow.ops.disk_free = space_of;
    return join_all(world, state);
}

/* What the machine says of the others; valid until the next call. */
static struct node_status *look(const struct machine *machine)
{
    static struct node_status now;
    replica_status(machine->replica, &now);
    return &now;
}

static void a_leader_without_room_hands_over(void **state)
{
    struct world *world = *state;
    struct machine *first = leader_of(world);
    struct machine *second = &world->machines[(first->self + 1) % NODES];
    struct machine *third = &world->machines[(first->self + 2) % NODES];
    full_folders[first->self] = 'x';
    full_folders[second->self] = 'x';
    RUN_UNTIL(world, leader_of(world) == third);
    assert_int_equal(write_key(third, "a"), STATUS_OK);
    run_for(world, 3000);
    assert_ptr_equal(leader_of(world), third); /* and nobody takes it back */
    for (size_t i = 0; i < NODES; i++)
        assert_int_equal(outlook_tolerance(look(&world->machines[i])), 0);
}

static void the_refusal_names_the_leader(void **state)
{
    struct world *world = *state;
    struct put_task put;
    memset(full_folders, 'x', sizeof(full_folders));
    run_for(world, 3000);
    struct machine *leader = leader_of(world);
    for (size_t i = 0; i < NODES; i++)
        assert_int_equal(outlook_tolerance(look(&world->machines[i])), -1);
    submit(leader, &put, "a");
    RUN_UNTIL(world, put.done);
    assert_int_equal(put.result.code, STATUS_NOSPACE);
    const char *why = diag_message(&put.diag, put.result.code);
    if (strstr(why, leader->name) == NULL)
        fail_msg("\"%s\" does not name %s", why, leader->name);
    arena_deinit(&put.arena);
    memset(full_folders, 0, sizeof(full_folders));
    run_for(world, 2000);
    assert_int_equal(write_key(leader_of(world), "a"), STATUS_OK);
}

static void a_silent_member_is_down_for_all(void **state)
{
    struct world *world = *state;
    struct machine *silent = follower_of(world);
    for (size_t i = 0; i < NODES; i++)
        assert_int_equal(outlook_tolerance(look(&world->machines[i])), 1);
    silent->is_cut = true; /* and nobody is told of a lost connection */
    run_for(world, 1800);
    for (size_t i = 0; i < NODES; i++)
        if (&world->machines[i] != silent)
            assert_int_equal(outlook_tolerance(look(&world->machines[i])), 0);
    silent->is_cut = false;
    run_for(world, 1000);
    for (size_t i = 0; i < NODES; i++)
        assert_int_equal(outlook_tolerance(look(&world->machines[i])), 1);
}

static void who_joins_says_so_until_it_votes(void **state)
{
    struct world *world = *state;
    connect_all(world);
    RUN_UNTIL(world, replica_has_cluster(world->machines[1].replica));
    RUN_UNTIL(world, look(&world->machines[1])->member_count > 1);
    while (voters(&world->machines[1]) < 2 || look(&world->machines[1])->is_joint) {
        assert_true(look(&world->machines[1])->is_joining);
        run(world);
    }
    RUN_UNTIL(world, voters(&world->machines[2]) == NODES);
    run_for(world, 100);
    for (size_t i = 0; i < NODES; i++)
        assert_false(look(&world->machines[i])->is_joining);
}

/* They tell how far they are four times a second, and much may be written between two times. */
static void a_burst_leaves_nobody_behind(void **state)
{
    enum { COUNT = 5000 };
    struct world *world = *state;
    struct machine *leader = leader_of(world);
    struct put_task *puts = calloc(COUNT, sizeof(*puts));
    assert_non_null(puts);
    for (size_t i = 0; i < COUNT; i++)
        submit(leader, &puts[i], "a");
    while (!puts[COUNT - 1].done) {
        run(world);
        for (size_t i = 0; i < NODES; i++)
            assert_int_equal(outlook_tolerance(look(&world->machines[i])), 1);
    }
    for (size_t i = 0; i < COUNT; i++) {
        assert_int_equal(puts[i].result.code, STATUS_OK);
        arena_deinit(&puts[i].arena);
    }
    free(puts);
}

/* The log has used up its segment, and there is no room for another one. */
static void a_begun_segment_is_no_room(void **state)
{
    struct world *world = *state;
    struct machine *alone = &world->machines[0];
    struct wal *wal = replica_wal(alone->replica);
    struct diag diag = {0};
    RUN_UNTIL(world, leader_of(world) == alone);
    while (wal_capacity(wal) >= wal_reserve(wal))
        assert_int_equal(write_key(alone, "a"), STATUS_OK);
    replica_set_log_cannot_grow(alone->replica, true);
    replica_set_log_cannot_grow(alone->replica, false); /* the first step of the next try */
    run_for(world, 1100);
    assert_int_equal(write_key(alone, "a"), STATUS_NOSPACE);
    assert_true(is_ok(wal_prepare(wal, &diag)));
    replica_set_log_cannot_grow(alone->replica, false);
    run_for(world, 1100);
    assert_int_equal(write_key(alone, "a"), STATUS_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_leader_without_room_hands_over, setup_disks, teardown),
        cmocka_unit_test_setup_teardown(the_refusal_names_the_leader, setup_disks, teardown),
        cmocka_unit_test_setup_teardown(a_silent_member_is_down_for_all, setup, teardown),
        cmocka_unit_test_setup_teardown(a_burst_leaves_nobody_behind, setup, teardown),
        cmocka_unit_test_setup_teardown(who_joins_says_so_until_it_votes, setup_alone, teardown),
        cmocka_unit_test_setup_teardown(a_begun_segment_is_no_room, setup_alone, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_install_test.c - a snapshot takes the place of a state and a log: what goes on meanwhile,
 * and a kill at every step of it.
 *
 * The states are files of LMDB. A kill leaves what is in the folder: it is copied as it is then,
 * and the member goes on from the copy.
 */
#include "replica/storage/snapshot.h"
#include "replica_world.h"

#include <dirent.h>
#include <stdlib.h>

static void keep_little(struct node_options *options)
{
    options->retain_entries = 8;
    options->map_size_bytes = 64 << 20;
}

static int setup_install(void **state)
{
    return join_all(open_world_on(&state_driver_lmdb, 1 << 20, keep_little), state);
}

static void snapshot_often(struct node_options *options)
{
    keep_little(options);
    options->snapshot_after_bytes = 8 << 10;
}

static int setup_often(void **state)
{
    return join_all(open_world_on(&state_driver_lmdb, 1 << 20, snapshot_often), state);
}

static void write_some(struct world *world, const char *name, int count)
{
    char key[32];
    for (int i = 0; i < count; i++) {
        (void)snprintf(key, sizeof(key), "%s%d", name, i);
        RUN_UNTIL(world, leader_of(world) != NULL);
        while (write_key(leader_of(world), key) != STATUS_OK)
            RUN_UNTIL(world, leader_of(world) != NULL);
    }
}

static uint64_t first_in_log(const struct machine *machine)
{
    return wal_state(replica_wal(machine->replica)).first_index;
}

/* Snapshots of all that can be reached, until their logs do not begin at the beginning. */
static void forget_the_beginning(struct world *world)
{
    for (int i = 0; i < 40; i++) {
        bool over = true;
        write_some(world, "more", 200);
        for (size_t at = 0; at < NODES; at++) {
            struct machine *machine = &world->machines[at];
            if (machine->is_cut)
                continue;
            over = over && first_in_log(machine) > 1;
            replica_snapshot_wanted(machine->replica);
        }
        run_for(world, 5);
        if (over)
            return;
    }
    fail_msg("the logs are never cut");
}

/* A member that has just fetched a snapshot; its restoring is held. */
static struct machine *far_behind(struct world *world)
{
    RUN_UNTIL(world, leader_of(world) != NULL);
    struct machine *member = follower_of(world);
    member->is_cut = true;
    member->holds_restore = true;
    forget_the_beginning(world);
    clear_inbox(member);
    member->is_cut = false;
    RUN_UNTIL(world, member->wants_restore);
    return member;
}

static bool knows(const struct machine *machine, const char *key)
{
    struct kv_snapshot *snapshot;
    assert_true(is_ok(replica_snapshot(machine->replica, NULL, &snapshot)));
    bool found = has_key(snapshot, key);
    kv_snapshot_close(snapshot);
    return found;
}

static size_t count_states(const struct machine *machine)
{
    size_t count = 0;
    DIR *folder = opendir(machine->folder);
    assert_non_null(folder);
    for (struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder))
        count += strncmp(entry->d_name, "state", 5) == 0 ? 1 : 0;
    (void)closedir(folder);
    return count;
}

/* F is the folder in it. */
static void run_shell(const char *script, const char *folder)
{
    char command[512];
    assert_true((size_t)snprintf(command, sizeof(command), "F=%s; %s", folder, script) <
                sizeof(command));
    assert_int_equal(system(command), 0);
}

/* It is as if it was killed here: another life begins with what the folder holds now, less what
 * `unfinish` takes away. */
static void kill_here(struct machine *machine, const char *unfinish)
{
    char copy[sizeof(machine->folder)];
    assert_true((size_t)snprintf(copy, sizeof(copy), "%.*s-k", (int)sizeof(copy) - 3,
                                 machine->folder) < sizeof(copy));
    run_shell("cp -r $F $F-k", machine->folder);
    if (unfinish != NULL)
        run_shell(unfinish, copy);
    close_machine(machine);
    memcpy(machine->folder, copy, sizeof(copy));
    machine->wants_restore = machine->holds_restore = machine->wants_log = false;
    machine->wants_snapshot = false;
    open_machine(machine);
    connect_all(machine->world);
}

static void gets_level(struct world *world, struct machine *member)
{
    write_some(world, "last", 1);
    RUN_UNTIL(world, all_equal(world));
    assert_true(knows(member, "more0") && knows(member, "last0"));
    RUN_UNTIL(world, count_states(member) == 1);
}

/* The steps; each leaves the member where the next one begins. */
static void to_restored(struct machine *member)
{
    assert_true(is_ok(replica_snapshot_restore(member->replica, NULL)));
}

static void to_told(struct machine *member)
{
    to_restored(member);
    replica_snapshot_restored(member->replica, true);
}

static void to_noted(struct machine *member)
{
    struct replica_log_job job;
    uint64_t deadline;
    to_told(member);
    write_log(member);
    replica_round(member->replica, &deadline);
    assert_true(replica_log_take(member->replica, &job));
    assert_true(is_ok(replica_log_write(member->replica, &job, NULL)));
}

static void to_received(struct machine *member)
{
    (void)member;
}

static void a_kill_at_each_step_of_an_installation(void **state)
{
    static const char half[] = "rm $F/state.*/mark && truncate -s 8192 $F/state.*/data.mdb";
    static const struct {
        void (*reach)(struct machine *);
        const char *unfinish;
        bool is_noted;
    } steps[] = {{to_received, NULL, false},
                 {to_restored, half, false},
                 {to_restored, NULL, false},
                 {to_told, NULL, false},
                 {to_noted, NULL, true}};
    (void)state;
    for (size_t i = 0; i < COUNTOF(steps); i++) {
        void *opened = NULL;
        assert_int_equal(setup_install(&opened), 0);
        struct world *world = opened;
        struct machine *member = far_behind(world);
        steps[i].reach(member);
        kill_here(member, steps[i].unfinish);
        assert_int_equal(knows(member, "more0"), steps[i].is_noted);
        assert_int_equal(count_states(member), 1);
        gets_level(world, member);
        (void)teardown(&opened);
    }
}

static void a_member_far_behind_gets_a_snapshot(void **state)
{
    struct world *world = *state;
    struct machine *member = far_behind(world);
    struct node_status status_now;
    member->holds_restore = false;
    gets_level(world, member);
    replica_status(member->replica, &status_now);
    assert_true(status_now.snapshot_index > 200);
    close_machine(member);
    open_machine(member);
    connect_all(world);
    gets_level(world, member);
}

static struct machine *third(struct world *world, const struct machine *a, const struct machine *b)
{
    size_t at = 0;
    while (&world->machines[at] == a || &world->machines[at] == b)
        at++;
    return &world->machines[at];
}

/* A state that takes long to make silences nobody. */
static void a_member_votes_while_it_restores(void **state)
{
    struct world *world = *state;
    struct machine *member = far_behind(world);
    struct machine *before = leader_of(world);
    assert_non_null(before);
    assert_false(knows(member, "more0"));
    run_for(world, 500); /* longer than any election timeout */
    assert_ptr_equal(leader_of(world), before);
    assert_int_equal(raft_leader(replica_raft(member->replica)), replica_id(before->replica));
    before->is_cut = true;
    for (size_t i = 0; i < NODES; i++)
        if (&world->machines[i] != before)
            replica_peer_lost(world->machines[i].replica, replica_id(before->replica));
    struct machine *other = third(world, before, member);
    RUN_UNTIL(world, raft_role(replica_raft(other->replica)) == RAFT_LEADER); /* by its vote */
    clear_inbox(before);
    before->is_cut = false;
    member->holds_restore = false;
    connect_all(world);
    gets_level(world, member);
}

static uint64_t snapshot_of(const struct machine *machine)
{
    struct node_status *seen = calloc(1, sizeof(*seen));
    assert_non_null(seen);
    replica_status(machine->replica, seen);
    uint64_t index = seen->snapshot_index;
    free(seen);
    return index;
}

static uint64_t newer_snapshot(struct world *world)
{
    uint64_t index = 0;
    uint64_t term = 0;
    struct machine *leader = leader_of(world);
    write_some(world, "newer", 20);
    assert_true(is_ok(replica_snapshot_take(leader->replica, NULL, &index, &term)));
    replica_snapshot_taken(leader->replica, index, term);
    run_for(world, 500); /* time enough to offer it, and to fetch it */
    return index;
}

static size_t count_snapshots(const struct machine *machine)
{
    struct snapshot_ref *refs;
    size_t count = 0;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 20);
    assert_true(
        is_ok(snapshot_list(machine->world->env, &arena, replica_snapshots_path(machine->replica),
                            NULL, &refs, &count)));
    arena_deinit(&arena);
    return count;
}

/* Restoring takes longer than until the next snapshot: it counts all the same, and the log goes on
 * from there. */
static void a_newer_snapshot_does_not_end_an_installation(void **state)
{
    struct world *world = *state;
    struct machine *member = far_behind(world);
    uint64_t newer = newer_snapshot(world);
    member->holds_restore = false;
    gets_level(world, member);
    assert_true(snapshot_of(member) > 200 && snapshot_of(member) < newer);
}

/* The one that is restored is gone where it came from, and so is the log behind it: the newest
 * counts, and the other goes. */
static void a_second_newer_snapshot_replaces_the_one_that_is_restored(void **state)
{
    struct world *world = *state;
    struct machine *member = far_behind(world);
    (void)newer_snapshot(world);
    uint64_t newest = newer_snapshot(world);
    assert_false(knows(member, "newer0"));
    assert_int_equal(count_snapshots(member), 2);
    member->holds_restore = false;
    gets_level(world, member);
    assert_true(snapshot_of(member) >= newest);
    assert_int_equal(count_snapshots(member), 1);
}

/* The leader takes its next snapshot later, not never. */
static void the_next_snapshot_waits_for_who_fetches(void **state)
{
    struct world *world = *state;
    struct machine *member = far_behind(world);
    const struct machine *leader = leader_of(world);
    uint64_t before = snapshot_of(leader);
    write_some(world, "a", 250); /* more than the usual log */
    assert_ptr_equal(leader_of(world), leader);
    assert_int_equal(snapshot_of(leader), before);
    write_some(world, "b", 800);
    assert_ptr_equal(leader_of(world), leader);
    assert_true(snapshot_of(leader) > before);
    member->holds_restore = false;
    gets_level(world, member);
}

/* That machine's newest one at or before `index`; 0: none. */
static uint64_t newest_folder(const struct machine *machine, uint64_t index)
{
    struct snapshot_ref *refs;
    size_t count = 0;
    uint64_t found = 0;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 20);
    assert_true(
        is_ok(snapshot_list(machine->world->env, &arena, replica_snapshots_path(machine->replica),
                            NULL, &refs, &count)));
    for (size_t i = 0; i < count; i++)
        found = refs[i].index <= index ? u64_max(found, refs[i].index) : found;
    arena_deinit(&arena);
    return found;
}

/* They are taken, but whoever fetches goes on with what it has begun, and the log behind it. */
static void backups_take_nothing_away_from_who_fetches(void **state)
{
    struct world *world = *state;
    struct machine *member = far_behind(world);
    struct machine *leader = leader_of(world);
    uint64_t newest = snapshot_of(leader);
    uint64_t fetched = newest_folder(member, UINT64_MAX);
    for (int i = 0; i < 4; i++) {
        uint64_t before = newest_folder(leader, UINT64_MAX);
        write_some(world, "b", 20);
        replica_snapshot_wanted(leader->replica);
        run_for(world, 20);
        assert_ptr_equal(leader_of(world), leader);
        assert_true(newest_folder(leader, UINT64_MAX) > before);
        assert_int_equal(newest_folder(leader, newest), newest);
        assert_int_equal(newest_folder(leader, fetched), fetched);
    }
    assert_true(first_in_log(leader) <= fetched + 1);
    member->holds_restore = false;
    gets_level(world, member);
    assert_int_equal(snapshot_of(member), fetched);
    replica_snapshot_wanted(leader->replica);
    RUN_UNTIL(world, snapshot_of(leader) > newest); /* nobody needs the others any more */
}

static void a_failed_restore_is_begun_again(void **state)
{
    struct world *world = *state;
    struct machine *member = far_behind(world);
    run_shell("truncate -s 4096 $F/snapshots/*/data.mdb", member->folder);
    struct diag diag = {0};
    assert_false(is_ok(replica_snapshot_restore(member->replica, &diag)));
    assert_int_equal(count_states(member), 1);
    member->wants_restore = member->holds_restore = false;
    run_shell("rm -r $F/snapshots/*", member->folder);
    replica_snapshot_restored(member->replica, false);
    assert_false(replica_has_failed(member->replica));
    gets_level(world, member);
}

static status hardly_any_space(struct env *self, const char *path, struct diag *diag,
                               uint64_t *out_bytes)
{
    (void)self;
    (void)path;
    (void)diag;
    *out_bytes = 5000; /* less than two pages of a state */
    return OK;
}

/* In two seconds, with an offer at each election timeout. */
static size_t count_attempts(struct world *world, const struct machine *member)
{
    uint64_t end = now_ns(world) + UINT64_C(2000) * MS;
    size_t count = 0;
    bool was_active = false;
    while (now_ns(world) < end) {
        run(world);
        bool is_active = member->fetch != NULL && fetch_is_active(member->fetch);
        count += is_active && !was_active ? 1 : 0;
        was_active = is_active;
        assert_int_equal(count_states(member), 1);
    }
    return count;
}

static void without_space_nothing_is_fetched_again_and_again(void **state)
{
    struct world *world = *state;
    struct machine *member = follower_of(world);
    member->is_cut = true;
    forget_the_beginning(world);
    clear_inbox(member);
    world->slow.ops.disk_free = hardly_any_space;
    member->is_cut = false;
    assert_int_equal(count_attempts(world, member), 1);
    assert_int_equal(count_snapshots(member), 0);
    world->slow.ops.disk_free = env_linux()->ops->disk_free;
    world->slow.now_ns += UINT64_C(30000) * MS;
    gets_level(world, member);
}

static void without_space_nothing_is_restored_again_and_again(void **state)
{
    struct world *world = *state;
    struct machine *member = far_behind(world);
    struct diag diag = {0};
    world->slow.ops.disk_free = hardly_any_space;
    assert_int_equal(replica_snapshot_restore(member->replica, &diag).code, STATUS_NOSPACE);
    member->wants_restore = member->holds_restore = false;
    replica_snapshot_restored(member->replica, false);
    assert_int_equal(count_attempts(world, member), 0);
    assert_false(member->wants_restore);
    world->slow.ops.disk_free = env_linux()->ops->disk_free;
    world->slow.now_ns += UINT64_C(30000) * MS;
    gets_level(world, member);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_install, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_member_far_behind_gets_a_snapshot),
        TEST(a_member_votes_while_it_restores),
        TEST(a_newer_snapshot_does_not_end_an_installation),
        TEST(a_second_newer_snapshot_replaces_the_one_that_is_restored),
        cmocka_unit_test_setup_teardown(the_next_snapshot_waits_for_who_fetches, setup_often,
                                        teardown),
        cmocka_unit_test_setup_teardown(backups_take_nothing_away_from_who_fetches, setup_often,
                                        teardown),
        TEST(a_failed_restore_is_begun_again),
        TEST(without_space_nothing_is_fetched_again_and_again),
        TEST(without_space_nothing_is_restored_again_and_again),
        cmocka_unit_test(a_kill_at_each_step_of_an_installation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

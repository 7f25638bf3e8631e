/* SPDX-License-Identifier: Apache-2.0 */
/*
 * deletion_test.c - no file that a table needs is ever deleted, and what nothing needs goes.
 *
 * First the ways in which others lost data, each by the number under which it was told; then random
 * histories. A failure prints the seed; DELETION_SEED=N runs that one alone.
 */
#include "deletion_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { HISTORIES = 40, STEPS = 120, DAY = 24 };

static int setup(void **state)
{
    *state = world_open();
    return 0;
}

static int teardown(void **state)
{
    world_close(*state);
    return 0;
}

/* Past every grace. */
static void clean(struct world *w)
{
    world_wait(w, 2 * DAY);
    world_tidy(w);
    assert_int_equal(world_lost(w), WORLD_NONE);
}

static int add(struct world *w, enum world_ref ref, int file)
{
    return world_commit(w, 0, ref, file, WORLD_NONE);
}

static int remove_file(struct world *w, enum world_ref ref, int file)
{
    return world_commit(w, 0, ref, WORLD_NONE, file);
}

/* --- told by others --- */

/* Iceberg #13568: a branch goes in the same run as snapshots; only what is left counts one ref. */
static void a_branch_ends_with_its_snapshots(void **state)
{
    struct world *w = *state;
    int a = world_write(w, 0);
    int b = world_write(w, 0);
    int first = add(w, REF_MAIN, a);
    (void)add(w, REF_MAIN, b);
    assert_true(world_set_ref(w, 0, REF_BRANCH, first));
    (void)remove_file(w, REF_BRANCH, a);
    (void)add(w, REF_MAIN, world_write(w, 0));
    assert_true(world_set_ref(w, 0, REF_BRANCH, WORLD_NONE));
    world_expire(w, 0, 1, 0);
    clean(w);
    assert_true(world_exists(w, a) && world_exists(w, b));
}

/* Iceberg #17304, #2131: one commit removes a file and adds it again. */
static void removed_and_added_in_one_commit(void **state)
{
    struct world *w = *state;
    int a = world_write(w, 0);
    (void)add(w, REF_MAIN, a);
    int both = world_commit(w, 0, REF_MAIN, a, a);
    (void)add(w, REF_MAIN, world_write(w, 0));
    world_forget(w, both);
    clean(w);
    assert_true(world_exists(w, a));
    world_expire(w, 0, 1, 0);
    clean(w);
    assert_true(world_exists(w, a));
}

/* Iceberg #8255: deleted, then added again by a later commit. */
static void added_again_later(void **state)
{
    struct world *w = *state;
    int a = world_write(w, 0);
    (void)add(w, REF_MAIN, a);
    int deleted = remove_file(w, REF_MAIN, a);
    (void)add(w, REF_MAIN, a);
    world_forget(w, deleted);
    clean(w);
    assert_true(world_exists(w, a));
}

/* The owner forbids it while the files of expired snapshots have their last day. */
static void forbidden_after_the_expiry(void **state)
{
    struct world *w = *state;
    int a = world_write(w, 0);
    (void)add(w, REF_MAIN, a);
    (void)remove_file(w, REF_MAIN, a);
    (void)add(w, REF_MAIN, world_write(w, 0));
    world_expire(w, 0, 1, 0);
    assert_memory_equal(fixture_runf(&w->catalog, "TABLE_COMMIT db/t0 {'updates':[" FIXTURE_SET(
                                                      "gc.enabled", "no") "]}"),
                        "200", 3);
    clean(w);
    assert_true(world_exists(w, a));
}

/* Iceberg #10982: the snapshot that deleted a file expires before the one that still has it. */
static void an_earlier_snapshot_still_has_it(void **state)
{
    struct world *w = *state;
    int a = world_write(w, 0);
    int first = add(w, REF_MAIN, a);
    int deleted = remove_file(w, REF_MAIN, a);
    (void)add(w, REF_MAIN, world_write(w, 0));
    world_forget(w, deleted);
    clean(w);
    assert_true(world_exists(w, a));
    world_forget(w, first);
    clean(w);
    assert_false(world_exists(w, a)); /* PyIceberg #2604: it never went */
}

/* Amoro #1959, Trino #19965: statistics files are no orphans. */
static void statistics_are_needed(void **state)
{
    struct world *w = *state;
    int first = add(w, REF_MAIN, world_write(w, 0));
    world_statistics(w, first);
    world_wait(w, 5 * DAY);
    assert_true(is_ok(world_orphans(w, 0, 100)));
    assert_int_equal(world_lost(w), WORLD_NONE);
    (void)add(w, REF_MAIN, world_write(w, 0));
    world_expire(w, 0, 1, 0);
    clean(w);
    assert_false(world_exists(w, w->snapshots[first].statistics));
}

/* Iceberg #4194, Amoro #2925, #930: written, but not committed yet. */
static void a_slow_writer_keeps_its_files(void **state)
{
    struct world *w = *state;
    (void)add(w, REF_MAIN, world_write(w, 0));
    int staged = world_write(w, 0);
    world_wait(w, 2 * DAY);
    assert_true(is_ok(world_orphans(w, 0, 100)));
    assert_true(world_exists(w, staged));
    (void)add(w, REF_MAIN, staged);
    world_wait(w, 5 * DAY);
    int never = world_write(w, 0);
    world_wait(w, 4 * DAY);
    assert_true(is_ok(world_orphans(w, 0, 100)));
    assert_true(world_exists(w, staged));
    assert_false(world_exists(w, never));
}

/* ClickHouse #113548: a catalog that is the folder itself reads the hint, and counts on from
 * there. */
static void readers_of_the_folder_find_the_table(void **state)
{
    static const char *const needed[] = {
        "metadata/version-hint.text",         "metadata/.version-hint.text.crc",
        "metadata/v9.metadata.json",          "metadata/v10.metadata.json.gz",
        "metadata/.v10.metadata.json.gz.crc", "data/_SUCCESS",
        "data/_temporary/x.parquet"};
    static const char *const left[] = {
        "metadata/v8.metadata.json", "metadata/.v8.metadata.json.crc", "data/_day=1/x.parquet",
        "data/.x.parquet.crc",       "data/version-hint.text",         "data/.tarn-0.tmp"};
    struct world *w = *state;
    char checksum[64];
    int kept[COUNTOF(needed)];
    int gone[COUNTOF(left)];
    int a = world_write(w, 0);
    (void)add(w, REF_MAIN, a);
    (void)snprintf(checksum, sizeof(checksum), "data/.%s.crc", strrchr(w->files[a].path, '/') + 1);
    int of_a = world_put(w, 0, checksum, "crc");
    for (size_t i = 0; i < COUNTOF(needed); i++)
        kept[i] = world_put(w, 0, needed[i], "9\n");
    for (size_t i = 0; i < COUNTOF(left); i++)
        gone[i] = world_put(w, 0, left[i], "{}");
    world_wait(w, 5 * DAY);
    assert_true(is_ok(world_orphans(w, 0, 100)));
    assert_true(world_exists(w, a) && world_exists(w, of_a));
    for (size_t i = 0; i < COUNTOF(needed); i++)
        if (!world_exists(w, kept[i]))
            fail_msg("%s is gone", needed[i]);
    for (size_t i = 0; i < COUNTOF(left); i++)
        if (world_exists(w, gone[i]))
            fail_msg("%s is left", left[i]);
}

/* Another table at the same place has it too, and is dropped with all its files. */
static void a_neighbour_goes(void **state)
{
    struct world *w = *state;
    int a = world_write(w, 0);
    int b = world_write(w, 1);
    (void)add(w, REF_MAIN, a);
    (void)world_commit(w, 1, REF_MAIN, a, WORLD_NONE);
    (void)world_commit(w, 1, REF_MAIN, b, WORLD_NONE);
    world_drop(w, 1, true);
    world_create(w, 1);
    clean(w);
    assert_true(world_exists(w, a));
    assert_false(world_exists(w, b));
}

/* StarRocks #56385: dropped with its files and made again at the same place, which takes the old
 * files over before they go. */
static void dropped_and_made_again(void **state)
{
    struct world *w = *state;
    int a = world_write(w, 0);
    int b = world_write(w, 0);
    (void)add(w, REF_MAIN, a);
    (void)add(w, REF_MAIN, b);
    world_drop(w, 0, true);
    world_create(w, 0);
    (void)add(w, REF_MAIN, a);
    clean(w);
    assert_true(world_exists(w, a));
    assert_false(world_exists(w, b));
}

/* Unregistered, or dropped without its files: what has expired of a table names most of the files
 * that it still has, wherever it is now. */
static void taken_out_with_its_files(void **state)
{
    struct world *w = *state;
    int a = world_write(w, 0);
    int b = world_write(w, 0);
    (void)add(w, REF_MAIN, a);
    int last = add(w, REF_MAIN, b);
    world_expire(w, 0, 1, 0);
    world_drop(w, 0, false);
    clean(w);
    assert_true(world_exists(w, a) && world_exists(w, b));
    assert_true(world_exists(w, w->snapshots[last].manifests[0]));
}

/* ... and only those: whoever lies there later is tidied as ever. */
static void made_again_after_one_has_left(void **state)
{
    struct world *w = *state;
    int a = world_write(w, 0);
    (void)add(w, REF_MAIN, a);
    (void)remove_file(w, REF_MAIN, a);
    (void)add(w, REF_MAIN, world_write(w, 0));
    world_expire(w, 0, 1, 0);
    world_drop(w, 0, false);
    world_create(w, 0);
    int b = world_write(w, 0);
    (void)add(w, REF_MAIN, b);
    (void)remove_file(w, REF_MAIN, b);
    (void)add(w, REF_MAIN, world_write(w, 0));
    world_wait(w, DAY / 2);
    world_expire(w, 0, 1, 0);
    clean(w);
    clean(w);
    assert_true(world_exists(w, a));
    assert_false(world_exists(w, b));
}

static bool take_out_once(struct world *w)
{
    if (w->tables[0].exists)
        world_drop(w, 0, false);
    return true;
}

/* ... also when its expired snapshots are being purged just then. */
static void taken_out_while_files_go(void **state)
{
    struct world *w = *state;
    int a = world_write(w, 0);
    int b = world_write(w, 0);
    (void)add(w, REF_MAIN, a);
    (void)remove_file(w, REF_MAIN, a);
    (void)add(w, REF_MAIN, b);
    world_expire(w, 0, 1, 0); /* nothing needs `a` any more, but that was known here alone */
    w->meanwhile = take_out_once;
    clean(w);
    w->meanwhile = NULL;
    assert_false(w->tables[0].exists);
    assert_true(world_exists(w, a) && world_exists(w, b));
}

/* Another catalog has it now; here a new table was made in its place. What has not changed for long
 * is no orphan. */
static void another_catalogs_table_lies_there(void **state)
{
    struct world *w = *state;
    int a = world_write(w, 0);
    int last = add(w, REF_MAIN, a);
    world_drop(w, 0, false);
    clean(w);
    world_wait(w, 5 * DAY);
    (void)world_commit(w, 1, REF_MAIN, world_write(w, 1), WORLD_NONE);
    world_write_metadata(w, last);
    assert_int_equal(world_orphans(w, 1, 100).code, STATUS_ILLEGAL_ARGUMENT);
    assert_true(world_exists(w, a));
}

/* A branch's time is over, and just then somebody goes on with it. */
static void a_branch_that_lives_on(void **state)
{
    struct world *w = *state;
    int a = world_write(w, 0);
    assert_true(world_set_ref(w, 0, REF_BRANCH, add(w, REF_MAIN, world_write(w, 0))));
    assert_memory_equal(fixture_runf(&w->catalog, "TABLE_COMMIT db/t0 {'updates':[" FIXTURE_SET(
                                                      "history.expire.max-ref-age-ms", "1") "]}"),
                        "200", 3);
    world_wait(w, DAY);
    assert_false(world_expire_late(w, 0, REF_BRANCH, a));
    clean(w);
    assert_true(world_exists(w, a));
}

/* What was rolled back goes once it expires, and nothing of what it was rolled back to. */
static void rolled_back(void **state)
{
    struct world *w = *state;
    int a = world_write(w, 0);
    int b = world_write(w, 0);
    int first = add(w, REF_MAIN, a);
    (void)remove_file(w, REF_MAIN, a);
    (void)add(w, REF_MAIN, b);
    assert_true(world_set_ref(w, 0, REF_MAIN, first));
    world_wait(w, DAY);
    world_expire(w, 0, 1, 0);
    clean(w);
    assert_true(world_exists(w, a));
    assert_false(world_exists(w, b));
}

/* --- random histories --- */

static bool chance(struct world *w, uint64_t percent)
{
    return prng_chance(&w->catalog.prng, percent, 100);
}

/* A commit of any kind to any table. */
static void client_step(struct world *w)
{
    int table = (int)prng_below(&w->catalog.prng, WORLD_TABLES);
    enum world_ref ref =
        chance(w, 25) && w->tables[table].refs[REF_BRANCH] != WORLD_NONE ? REF_BRANCH : REF_MAIN;
    int head = w->tables[table].refs[ref];
    if (head != WORLD_NONE && w->snapshots[head].count > WORLD_LISTED - 4)
        head = ref == REF_MAIN ? world_rewrite(w, table) : head;
    if (head != WORLD_NONE && w->snapshots[head].count > WORLD_LISTED - 2)
        return;
    int live = world_pick(w, table, ref, true);
    int old = world_pick(w, table, ref, false); /* also another table's, or one about to go */
    switch (prng_below(&w->catalog.prng, 6)) {
    case 0: (void)world_commit(w, table, ref, WORLD_NONE, live); return;
    case 1: (void)world_commit(w, table, ref, live, live); return;
    case 2: (void)world_commit(w, table, ref, old, chance(w, 50) ? live : WORLD_NONE); return;
    case 3:
        (void)world_write(w, table); /* and never commits it, or late */
        return;
    default: (void)world_commit(w, table, ref, world_write(w, table), WORLD_NONE);
    }
}

/* Branches, tags, rollbacks: to any snapshot of the table that is there. */
static void ref_step(struct world *w)
{
    int table = (int)prng_below(&w->catalog.prng, WORLD_TABLES);
    enum world_ref ref = (enum world_ref)prng_below(&w->catalog.prng, REF_COUNT);
    int snapshot =
        w->snapshot_count == 0 ? 0 : (int)prng_below(&w->catalog.prng, (uint64_t)w->snapshot_count);
    if (ref != REF_MAIN && w->tables[table].refs[ref] != WORLD_NONE && chance(w, 50))
        (void)world_set_ref(w, table, ref, WORLD_NONE);
    else if (w->snapshot_count > 0 && !w->snapshots[snapshot].gone &&
             w->snapshots[snapshot].table == table)
        (void)world_set_ref(w, table, ref, snapshot);
}

/* While files are deleted clients go on, and now and then the process dies. */
static bool meanwhile(struct world *w)
{
    if (chance(w, 10))
        client_step(w);
    return !chance(w, 2);
}

static void owner_step(struct world *w)
{
    int table = (int)prng_below(&w->catalog.prng, WORLD_TABLES);
    status result = OK;
    switch (prng_below(&w->catalog.prng, 8)) {
    case 0:
        world_drop(w, table, true);
        world_create(w, table);
        return;
    case 1:
    case 2:
        result = world_orphans(w, table, 100);
        assert_true(is_ok(result) || result.code == STATUS_CANCELLED);
        return;
    case 3:
        if (w->tables[table].refs[REF_MAIN] != WORLD_NONE)
            world_statistics(w, w->tables[table].refs[REF_MAIN]);
        return;
    case 4:
    case 5: world_tidy(w); return;
    default:
        world_expire(w, table, 1 + prng_below(&w->catalog.prng, 3),
                     prng_below(&w->catalog.prng, 3 * DAY));
    }
}

static void check(struct world *w, uint64_t seed, const char *when)
{
    int lost = world_lost(w);
    if (lost != WORLD_NONE)
        fail_msg("DELETION_SEED=%llu: %s is lost after %s", (unsigned long long)seed,
                 w->files[lost].path, when);
}

/* Returns how many commits were refused since files were about to go. */
static unsigned run_history(uint64_t seed)
{
    struct world *w = world_open();
    prng_init(&w->catalog.prng, seed);
    w->meanwhile = meanwhile;
    for (int step = 0; step < STEPS; step++) {
        if (chance(w, 60))
            client_step(w);
        else if (chance(w, 40))
            ref_step(w);
        else
            owner_step(w);
        world_wait(w, prng_below(&w->catalog.prng, 10));
        check(w, seed, "a step");
    }
    w->meanwhile = NULL;
    for (int round = 0; round < 2; round++) {
        for (int table = 0; table < WORLD_TABLES; table++)
            world_expire(w, table, 1, 0);
        world_wait(w, 5 * DAY);
        world_tidy(w);
        for (int table = 0; table < WORLD_TABLES; table++)
            assert_true(is_ok(world_orphans(w, table, 100)));
        check(w, seed, "the end");
    }
    int left = world_left(w);
    if (left != WORLD_NONE)
        fail_msg("DELETION_SEED=%llu: %s is left", (unsigned long long)seed, w->files[left].path);
    unsigned held = w->held;
    world_close(w);
    return held;
}

static void random_histories_lose_nothing(void **state)
{
    const char *one = getenv("DELETION_SEED");
    unsigned held = 0;
    (void)state;
    for (uint64_t seed = 1; seed <= HISTORIES && one == NULL; seed++)
        held += run_history(seed);
    if (one != NULL)
        (void)run_history(strtoull(one, NULL, 10));
    else
        assert_true(held > 0);
}

/* With this `shrink`, the filter of needed files is full at 212 names. */
static void orphans_among_more_files_than_memory_holds(void **state)
{
    struct world *world = *state;
    int orphans[8];
    world->host.shrink = 18;
    for (int i = 0; i < 120; i++) {
        int before = world_pick(world, 0, REF_MAIN, true);
        assert_int_not_equal(world_commit(world, 0, REF_MAIN, world_write(world, 0), before),
                             WORLD_NONE);
        if (i % 8 == 7)
            (void)world_rewrite(world, 0);
    }
    for (size_t i = 0; i < COUNTOF(orphans); i++)
        orphans[i] = world_write(world, 0);
    world_wait(world, 100);
    for (int run = 0; run < 3; run++) /* each run may take another orphan for needed */
        assert_true(is_ok(world_orphans(world, 0, 100)));
    assert_int_equal(world_lost(world), WORLD_NONE);
    for (size_t i = 0; i < COUNTOF(orphans); i++)
        assert_false(world_exists(world, orphans[i]));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_branch_ends_with_its_snapshots),
        TEST(removed_and_added_in_one_commit),
        TEST(added_again_later),
        TEST(forbidden_after_the_expiry),
        TEST(an_earlier_snapshot_still_has_it),
        TEST(statistics_are_needed),
        TEST(a_slow_writer_keeps_its_files),
        TEST(readers_of_the_folder_find_the_table),
        TEST(a_neighbour_goes),
        TEST(dropped_and_made_again),
        TEST(taken_out_with_its_files),
        TEST(made_again_after_one_has_left),
        TEST(taken_out_while_files_go),
        TEST(another_catalogs_table_lies_there),
        TEST(a_branch_that_lives_on),
        TEST(rolled_back),
        TEST(orphans_among_more_files_than_memory_holds),
        cmocka_unit_test(random_histories_lose_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

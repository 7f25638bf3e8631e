/* SPDX-License-Identifier: Apache-2.0 */
/*
 * key_index_test.c - the index of keys against a plain array, and on disks that fail.
 */
#include "worker/ingest/upsert/key_index.h"

#include "env_sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ROWS_MAX = 120000, FILE_ROWS = 1000, ENTRY_BYTES = sizeof(struct key_entry) };

/* Row n is position n % FILE_ROWS of file n / FILE_ROWS. */
struct world {
    struct env_sim *sim;
    struct key_index *index;
    struct diag diag;
    struct hash128 keys[ROWS_MAX];
    bool is_live[ROWS_MAX], is_found[ROWS_MAX];
    size_t row_count, found_count;
};

static bool is_live(void *context, uint32_t file, uint32_t position)
{
    return ((struct world *)context)->is_live[file * FILE_ROWS + position];
}

static struct world *world_open(uint64_t memory_bytes, uint64_t disk_bytes)
{
    struct world *world = test_calloc(1, sizeof *world);
    world->sim = env_sim_create(1);
    const struct key_index_options options = {.env = env_sim_env(world->sim),
                                              .folder = "/keys",
                                              .memory_bytes = memory_bytes,
                                              .disk_bytes = disk_bytes,
                                              .is_live = is_live,
                                              .context = world};
    assert_true(is_ok(key_index_open(&options, &world->diag, &world->index)));
    return world;
}

static void world_close(struct world *world)
{
    key_index_close(world->index);
    env_sim_destroy(world->sim);
    test_free(world);
}

static struct hash128 key_of(uint64_t number)
{
    return hash128((struct str){(const char *)&number, sizeof number}, 0);
}

static status add(struct world *world, struct hash128 key)
{
    size_t row = world->row_count++;
    assert_true(row < ROWS_MAX);
    const struct key_entry entry = {key, (uint32_t)(row / FILE_ROWS), (uint32_t)(row % FILE_ROWS)};
    world->keys[row] = key;
    world->is_live[row] = true;
    return key_index_add(world->index, &entry, &world->diag);
}

static status take(void *context, const struct key_entry *entry, struct diag *diag)
{
    struct world *world = context;
    size_t row = entry->file * FILE_ROWS + entry->position;
    (void)diag;
    assert_memory_equal(&entry->key, &world->keys[row], sizeof entry->key);
    assert_false(world->is_found[row]);
    world->is_found[row] = true;
    world->found_count++;
    return OK;
}

static status find(struct world *world, struct key_entry *wanted, size_t count)
{
    memset(world->is_found, 0, world->row_count);
    world->found_count = 0;
    key_entries_sort(wanted, count);
    return key_index_find(world->index, wanted, count, take, world, &world->diag);
}

static int by_key(const void *left, const void *right)
{
    const struct hash128 *a = left, *b = right;
    if (a->high != b->high)
        return a->high < b->high ? -1 : 1;
    return (a->low > b->low) - (a->low < b->low);
}

/* Exactly the live rows with a wanted key are found. */
static void check(struct world *world, struct key_entry *wanted, size_t count)
{
    assert_true(is_ok(find(world, wanted, count)));
    for (size_t row = 0; row < world->row_count; row++) {
        bool is_due = world->is_live[row] &&
                      bsearch(&world->keys[row], wanted, count, sizeof *wanted, by_key) != NULL;
        if (world->is_found[row] != is_due)
            fail_msg("row %zu is %s", row, is_due ? "not found" : "found");
    }
}

/* Ordinary keys, hot ones, keys that share the upper half, and the ends of shards. */
static struct hash128 draw_key(struct prng *prng, uint64_t range)
{
    uint64_t shard = prng_below(prng, 16) << 60;
    switch (prng_below(prng, 20)) {
    case 0: return key_of(prng_below(prng, 3));
    case 1: return (struct hash128){.high = key_of(0).high, .low = prng_below(prng, 50)};
    case 2: return (struct hash128){.high = shard - prng_below(prng, 2), .low = 7};
    default: return key_of(prng_below(prng, range));
    }
}

static int by_all(const void *left, const void *right)
{
    const struct key_entry *a = left, *b = right;
    uint64_t x = (uint64_t)a->file << 32 | a->position, y = (uint64_t)b->file << 32 | b->position;
    return by_key(a, b) != 0 ? by_key(a, b) : (x > y) - (x < y);
}

static void sorts_as_qsort_does(void **state)
{
    static const size_t counts[] = {0, 1, 2, 40, 41, 1000, 30000};
    struct prng prng;
    (void)state;
    prng_init(&prng, 1);
    for (size_t i = 0; i < COUNTOF(counts); i++) {
        size_t count = counts[i];
        struct key_entry *ours = test_calloc(count * 2 + 1, sizeof *ours), *theirs = ours + count;
        for (size_t j = 0; j < count; j++)
            ours[j] = theirs[j] =
                (struct key_entry){draw_key(&prng, count), (uint32_t)prng_below(&prng, 2) << 20,
                                   (uint32_t)prng_below(&prng, 4)};
        key_entries_sort(ours, count);
        qsort(theirs, count, sizeof *theirs, by_all);
        assert_memory_equal(ours, theirs, count * sizeof *ours);
        test_free(ours);
    }
}

static void play(uint64_t seed)
{
    enum { STEPS = 25, WANTED_MAX = 2000 };
    struct key_entry *wanted = test_calloc(WANTED_MAX, sizeof *wanted);
    struct prng prng;
    prng_init(&prng, seed);
    uint64_t memory = (uint64_t)KEY_INDEX_MEMORY_MIN << prng_below(&prng, 4);
    uint64_t range = UINT64_C(100) << prng_below(&prng, 12);
    struct world *world = world_open(memory, UINT64_MAX);
    for (size_t step = 0; step < STEPS; step++) {
        for (uint64_t n = prng_below(&prng, UINT64_C(2) << prng_below(&prng, 12)); n > 0; n--)
            assert_true(is_ok(add(world, draw_key(&prng, range))));
        size_t count = prng_below(&prng, prng_chance(&prng, 1, 2) ? 10 : WANTED_MAX);
        for (size_t i = 0; i < count; i++)
            wanted[i] = (struct key_entry){.key = draw_key(&prng, range)};
        check(world, wanted, count);
        assert_true(key_index_memory_bytes(world->index) <= memory);
        bool replaces = prng_chance(&prng, 1, 3);
        uint64_t gone_file = prng_below(&prng, 30);
        for (size_t row = 0; row < world->row_count; row++)
            if ((replaces && world->is_found[row]) || row / FILE_ROWS == gone_file)
                world->is_live[row] = false;
    }
    assert_int_equal(env_sim_syncs(world->sim), 0);
    world_close(world);
    test_free(wanted);
}

static void finds_the_live_rows_of_random_histories(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 25; seed++)
        play(seed);
}

/* More runs than a shard can have, and no search between them. */
static void loads_many_keys_in_little_memory(void **state)
{
    struct world *world = world_open(0, UINT64_MAX);
    struct key_entry wanted[100];
    (void)state;
    for (uint64_t i = 0; i < ROWS_MAX; i++)
        assert_true(is_ok(add(world, key_of(i))));
    for (uint64_t i = 0; i < COUNTOF(wanted); i++)
        wanted[i] = (struct key_entry){.key = key_of(i * 1201)};
    check(world, wanted, COUNTOF(wanted));
    assert_int_equal(world->found_count, COUNTOF(wanted));
    assert_int_equal(key_index_disk_bytes(world->index), ROWS_MAX * ENTRY_BYTES);
    assert_true(key_index_memory_bytes(world->index) <= KEY_INDEX_MEMORY_MIN);
    world_close(world);
}

static void many_keys_take_few_reads(void **state)
{
    enum { ROWS = 50000, WANTED = 5000 };
    struct world *world = world_open(64 << 20, UINT64_MAX);
    struct key_entry *wanted = test_calloc(WANTED, sizeof *wanted);
    (void)state;
    for (uint64_t i = 0; i < ROWS; i++)
        assert_true(is_ok(add(world, key_of(i))));
    for (uint64_t i = 0; i < WANTED; i++)
        wanted[i].key = key_of(i);
    check(world, wanted, WANTED);
    assert_in_range(env_sim_reads(world->sim), 16, 32);
    world_close(world);
    test_free(wanted);
}

static void replaced_rows_leave_the_disk(void **state)
{
    enum { KEYS = 500 };
    struct world *world = world_open(0, 3 * KEYS * ENTRY_BYTES);
    struct key_entry wanted[KEYS];
    (void)state;
    for (uint64_t i = 0; i < KEYS; i++)
        wanted[i] = (struct key_entry){.key = key_of(i)};
    for (size_t round = 0; round < 50; round++) {
        assert_true(is_ok(find(world, wanted, KEYS)));
        assert_int_equal(world->found_count, round == 0 ? 0 : KEYS);
        memset(world->is_live, 0, world->row_count);
        for (size_t i = 0; i < KEYS; i++)
            assert_true(is_ok(add(world, wanted[i].key)));
    }
    world_close(world);
}

static status add_and_find(struct world *world, size_t rounds, size_t rows)
{
    for (size_t round = 0; round < rounds; round++) {
        struct key_entry wanted = {.key = key_of(0)};
        for (size_t i = 0; i < rows; i++)
            TRY(add(world, key_of(world->row_count)));
        TRY(find(world, &wanted, 1));
        assert_int_equal(world->found_count, 1);
    }
    return OK;
}

static void a_limit_and_a_full_disk_are_errors(void **state)
{
    struct world *world = world_open(0, 1 << 20);
    (void)state;
    assert_int_equal(add_and_find(world, 1, ROWS_MAX).code, STATUS_NOSPACE);
    assert_non_null(strstr(diag_message(&world->diag, STATUS_NOSPACE), "more than the 1 MiB"));
    assert_true(key_index_disk_bytes(world->index) <= 1 << 20);
    world_close(world);
    world = world_open(0, UINT64_MAX);
    env_sim_set_disk_size(world->sim, 100000);
    assert_int_equal(add_and_find(world, 1, ROWS_MAX).code, STATUS_NOSPACE);
    world_close(world);
}

static void every_failing_read_and_write_is_reported(void **state)
{
    (void)state;
    for (size_t kind = 0; kind < 3; kind++)
        for (uint64_t at = 1, is_done = false; !is_done; at++) {
            struct world *world = world_open(0, UINT64_MAX);
            const struct env_sim_faults faults[] = {
                {.write_error_at = at}, {.read_error_at = at}, {.short_read_at = at}};
            env_sim_set_faults(world->sim, &faults[kind]);
            status result = add_and_find(world, 3, 100);
            is_done = (kind == 0 ? env_sim_writes : env_sim_reads)(world->sim) < at;
            assert_int_equal(result.code, is_done ? STATUS_OK : STATUS_IO);
            world_close(world);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sorts_as_qsort_does),
        cmocka_unit_test(finds_the_live_rows_of_random_histories),
        cmocka_unit_test(loads_many_keys_in_little_memory),
        cmocka_unit_test(many_keys_take_few_reads),
        cmocka_unit_test(replaced_rows_leave_the_disk),
        cmocka_unit_test(a_limit_and_a_full_disk_are_errors),
        cmocka_unit_test(every_failing_read_and_write_is_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_checkpoint_test.c - a log that was closed in order is opened without reading all of it; any
 * other log, and any other checkpoint, is read whole.
 */
#include "base/crc32c.h"
#include "env_sim.h"
#include "replica/storage/wal_format.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { ENTRIES = 38, ENTRY_SIZE = 9000 }; /* eight segments */

static const char superblock_path[] = "data/wal/superblock";
static const char checkpoint_path[] = "data/wal/checkpoint";

struct world {
    struct env_sim *sim;
    struct wal *wal;
    struct diag diag;
    struct wal_options options;
    uint64_t last; /* entries that were acknowledged */
};

static void check_ok(struct world *w, status result, int line)
{
    if (is_ok(result))
        return;
    print_error("line %d: %s: %s\n", line, status_name(result.code),
                diag_message(&w->diag, result.code));
    fail();
}
#define OKAY(w, expr) check_ok((w), (expr), __LINE__)

static status try_open(struct world *w)
{
    diag_reset(&w->diag);
    return wal_open(env_sim_env(w->sim), "data/wal", &w->options, &w->diag, &w->wal);
}

static void close_log(struct world *w)
{
    wal_close(w->wal);
    w->wal = NULL;
}

/* Goes on in another world. */
static void move(struct world *w, struct env_sim *sim)
{
    close_log(w);
    env_sim_destroy(w->sim);
    w->sim = sim;
}

static void kill_process(struct world *w)
{
    env_sim_power_off(w->sim);
    close_log(w);
    struct env_sim *after = env_sim_after_kill(w->sim);
    if (after != w->sim)
        env_sim_destroy(w->sim);
    w->sim = after;
}

static status append(struct world *w)
{
    static char payload[ENTRY_SIZE];
    const uint64_t next = w->last + 1;
    memset(payload, (int)(next % 251), sizeof payload);
    const struct wal_record records[] = {
        {.kind = WAL_HARD_STATE, .term = 1, .vote = 7},
        {.kind = WAL_ENTRY, .index = next, .term = 1, .payload = {payload, sizeof payload}},
        {.kind = WAL_COMMITTED, .index = next}};
    TRY(wal_append(w->wal, records, COUNTOF(records), &w->diag));
    w->last = next;
    return OK;
}

static int setup(void **state)
{
    struct world *w = mem_zalloc(sizeof *w);
    assert_non_null(w);
    w->sim = env_sim_create(1);
    w->options = (struct wal_options){
        .create = true, .segment_size_bytes = WAL_SEGMENT_SIZE_MIN, .node_id = 7};
    struct env *env = env_sim_env(w->sim);
    OKAY(w, env->ops->mkdir(env, "data", &w->diag));
    OKAY(w, env->ops->dir_sync(env, ".", &w->diag));
    OKAY(w, try_open(w));
    for (unsigned i = 0; i < ENTRIES; i++)
        OKAY(w, append(w));
    w->options.create = false;
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;
    wal_close(w->wal);
    env_sim_destroy(w->sim);
    mem_free(w);
    return 0;
}

static status check_entry(void *context, const struct wal_record *record, struct diag *diag)
{
    uint64_t *next = context;
    (void)diag;
    assert_int_equal(record->index, *next);
    assert_int_equal(record->payload.size, ENTRY_SIZE);
    assert_int_equal((unsigned char)record->payload.data[ENTRY_SIZE - 1], *next % 251);
    ++*next;
    return OK;
}

/* Everything acknowledged is there, and the log goes on. */
static void check_whole(struct world *w)
{
    uint64_t next = 1;
    struct wal_state s = wal_state(w->wal);
    assert_int_equal(s.first_index, 1);
    assert_in_range(s.last_index, w->last, w->last + 1); /* one may have been in flight */
    w->last = s.last_index;
    assert_int_equal(s.committed_index, w->last);
    assert_int_equal(s.term, 1);
    assert_int_equal(s.vote, 7);
    OKAY(w, wal_read(w->wal, 0, check_entry, &next, &w->diag));
    assert_int_equal(next, w->last + 1);
    OKAY(w, append(w));
}

static void open_and_check(struct world *w, bool resumed)
{
    OKAY(w, try_open(w));
    assert_int_equal(wal_stats(w->wal).resumed, resumed);
    check_whole(w);
}

/* --- */

static void a_closed_log_is_not_read_again(void **state)
{
    struct world *w = *state;
    close_log(w);
    env_sim_set_faults(w->sim, &(struct env_sim_faults){0});
    OKAY(w, try_open(w));
    uint64_t reads = env_sim_reads(w->sim);
    assert_true(wal_stats(w->wal).resumed);
    assert_int_equal(wal_stats(w->wal).segments, 8);
    /* Superblock, ring and checkpoint; each segment's header; what is behind the end. */
    assert_int_equal(reads, 3 + 8 + 1);
    close_log(w);
    open_and_check(w, true);
    close_log(w);
    w->options.verify = true;
    open_and_check(w, false);
}

static void a_closed_log_is_also_known_after_a_power_cut(void **state)
{
    struct world *w = *state;
    close_log(w);
    move(w, env_sim_after_power_cut(w->sim, 3));
    open_and_check(w, true);
}

/* Truncated, compacted, begun anew by a snapshot. */
static void a_log_that_was_changed_is_known_as_it_is(void **state)
{
    struct world *w = *state;
    const struct wal_record cut[] = {{.kind = WAL_HARD_STATE, .term = 2},
                                     {.kind = WAL_ENTRY, .index = ENTRIES + 1, .term = 2},
                                     {.kind = WAL_ENTRY, .index = ENTRIES + 2, .term = 2},
                                     {.kind = WAL_HARD_STATE, .term = 3},
                                     {.kind = WAL_TRUNCATE, .index = ENTRIES + 2, .term = 2},
                                     {.kind = WAL_ENTRY, .index = ENTRIES + 2, .term = 3},
                                     {.kind = WAL_SNAPSHOT, .index = 30, .term = 1}};
    const struct wal_record anew = {.kind = WAL_INSTALL, .index = 100, .term = 3};
    OKAY(w, wal_append(w->wal, cut, COUNTOF(cut), &w->diag));
    OKAY(w, wal_compact(w->wal, 20, &w->diag));
    for (unsigned round = 0; round < 2; round++) {
        struct wal_state before = wal_state(w->wal);
        struct wal_stats stats = wal_stats(w->wal);
        close_log(w);
        OKAY(w, try_open(w));
        struct wal_state after = wal_state(w->wal);
        assert_true(wal_stats(w->wal).resumed);
        assert_memory_equal(&before, &after, sizeof before);
        assert_int_equal(wal_stats(w->wal).segments, stats.segments);
        assert_int_equal(after.first_index, round == 0 ? 16 : 101);
        OKAY(w, wal_append(w->wal, &anew, 1, &w->diag));
    }
}

/* Also before its first append: the opening itself ends the checkpoint. */
static void a_killed_process_leaves_no_checkpoint(void **state)
{
    struct world *w = *state;
    for (unsigned appends = 0; appends < 3; appends++) {
        close_log(w);
        OKAY(w, try_open(w));
        assert_true(wal_stats(w->wal).resumed);
        for (unsigned i = 0; i < appends; i++)
            OKAY(w, append(w));
        kill_process(w);
        open_and_check(w, false);
    }
}

/* Opening, an append and closing: whatever the disk keeps of it, nothing is lost. */
static void a_power_cut_at_every_change(void **state)
{
    struct world *w = *state;
    close_log(w);
    struct env_sim *closed = w->sim;
    const uint64_t last = w->last;
    unsigned resumed = 0;
    bool was_off = true;
    for (uint64_t step = 1; was_off; step++) {
        for (uint64_t seed = 1; seed <= 5; seed++) {
            w->last = last;
            w->sim = env_sim_after_power_cut(closed, 1);
            env_sim_set_faults(w->sim, &(struct env_sim_faults){.power_off_at = step});
            if (is_ok(try_open(w)))
                (void)is_ok(append(w));
            close_log(w);
            was_off = env_sim_is_off(w->sim);
            move(w, env_sim_after_power_cut(w->sim, seed));
            OKAY(w, try_open(w));
            resumed += wal_stats(w->wal).resumed ? 1 : 0;
            check_whole(w);
            move(w, NULL);
        }
        assert_true(step < 100);
    }
    assert_true(resumed > 5);
    w->sim = closed;
}

static void put(struct world *w, const char *path, const char *data, size_t size)
{
    struct env *env = env_sim_env(w->sim);
    struct env_file *file = NULL;
    OKAY(w, env->ops->file_open(env, path, ENV_OPEN_WRITE, &w->diag, &file));
    OKAY(w, env->ops->file_write(env, file, 0, data, size, &w->diag));
    OKAY(w, env->ops->file_sync(env, file, &w->diag));
    env->ops->file_close(env, file);
}

static char *copy_of(struct world *w, const char *path, size_t *out_size)
{
    *out_size = env_sim_file_size(w->sim, path);
    char *copy = mem_alloc(*out_size);
    assert_non_null(copy);
    memcpy(copy, env_sim_file_data(w->sim, path), *out_size);
    return copy;
}

static void a_damaged_or_missing_checkpoint_is_ignored(void **state)
{
    struct world *w = *state;
    struct env *env = env_sim_env(w->sim);
    close_log(w);
    size_t size = env_sim_file_size(w->sim, checkpoint_path);
    for (size_t at = 0; at < size; at += at < 128 || at >= 4096 ? 1 : 101) {
        assert_true(env_sim_flip_bit(w->sim, checkpoint_path, at * 8 + at % 8));
        OKAY(w, try_open(w));
        assert_false(wal_stats(w->wal).resumed);
        assert_int_equal(wal_state(w->wal).last_index, w->last);
        close_log(w);
    }
    OKAY(w, env->ops->unlink(env, checkpoint_path, &w->diag));
    open_and_check(w, false);
}

static void an_older_checkpoint_is_ignored(void **state)
{
    struct world *w = *state;
    size_t size;
    close_log(w);
    char *older = copy_of(w, checkpoint_path, &size);
    open_and_check(w, true);
    close_log(w);
    put(w, checkpoint_path, older, size);
    open_and_check(w, false);
    mem_free(older);
}

/* With right checksums: appends would go over entries that are there. */
static void a_checkpoint_that_ends_before_its_entries_is_ignored(void **state)
{
    struct world *w = *state;
    struct wal_superblock superblock;
    unsigned damaged = 0;
    size_t size;
    size_t superblock_size;
    close_log(w);
    assert_true(
        wal__decode_superblock(env_sim_file_data(w->sim, superblock_path), &superblock, &damaged));
    char *checkpoint = copy_of(w, checkpoint_path, &size);
    char *copies = copy_of(w, superblock_path, &superblock_size);
    assert_int_equal(superblock_size, WAL_SUPERBLOCK_SIZE);
    assert_int_equal(checkpoint[WAL_BLOCK], 10); /* the end, in blocks: three entries of three */
    checkpoint[WAL_BLOCK] = 2;
    superblock.checkpoint_crc = crc32c(superblock.salt, (struct str){checkpoint, size});
    wal__encode_superblock(&superblock, copies);
    put(w, checkpoint_path, checkpoint, size);
    put(w, superblock_path, copies, superblock_size);
    open_and_check(w, false);
    mem_free(copies);
    mem_free(checkpoint);
}

/* The newest frame is judged by its slot in the ring: without that all is read. */
static void a_checkpoint_without_the_last_slot_is_ignored(void **state)
{
    struct world *w = *state;
    for (unsigned round = 0; round < 2; round++) {
        close_log(w);
        /* Each append is one frame; each slot has 128 bytes. */
        assert_true(env_sim_flip_bit(w->sim, "data/wal/ring", w->last * 128 * 8 + 100));
        open_and_check(w, false);
    }
}

/* The disk forgets that the checkpoint was ended: what lies behind it tells. */
static void a_log_that_went_on_is_read(void **state)
{
    struct world *w = *state;
    size_t size;
    for (unsigned appends = 1; appends < 10; appends += 4) { /* the last ones begin a segment */
        close_log(w);
        char *superblock = copy_of(w, superblock_path, &size);
        OKAY(w, try_open(w));
        for (unsigned i = 0; i < appends; i++)
            OKAY(w, append(w));
        kill_process(w);
        put(w, superblock_path, superblock, size);
        open_and_check(w, false);
        mem_free(superblock);
    }
}

/* Versions that know no checkpoints write the superblock anew when a copy differs. */
static void earlier_versions_end_a_checkpoint(void **state)
{
    struct world *w = *state;
    struct wal_superblock superblock;
    unsigned damaged = 0;
    close_log(w);
    assert_true(
        wal__decode_superblock(env_sim_file_data(w->sim, superblock_path), &superblock, &damaged));
    assert_true(superblock.checkpoint_size > 0);
    assert_int_equal(damaged, 1);
    OKAY(w, try_open(w));
    assert_true(
        wal__decode_superblock(env_sim_file_data(w->sim, superblock_path), &superblock, &damaged));
    assert_int_equal(superblock.checkpoint_size, 0);
    assert_int_equal(damaged, 0);
}

/* Found when the entry is read; from then on as after a crash. */
static void rot_in_front_of_a_checkpoint(void **state)
{
    struct world *w = *state;
    uint64_t next = 30;
    close_log(w);
    assert_true(env_sim_zero_sector(w->sim, "data/wal/0000000000000001.seg", 8 + 3));
    OKAY(w, try_open(w));
    OKAY(w, wal_read(w->wal, next, check_entry, &next, &w->diag));
    next = 1;
    assert_int_equal(wal_read(w->wal, 0, check_entry, &next, &w->diag).code, STATUS_CORRUPT);
    close_log(w);
    assert_int_equal(try_open(w).code, STATUS_CORRUPT);
    w->options.keep_damaged = true;
    OKAY(w, try_open(w));
    assert_true(wal_stats(w->wal).salvaged);
    assert_int_equal(wal_state(w->wal).lost_index, w->last);
}

static void what_was_not_read_is_verified_in_idle_time(void **state)
{
    struct world *w = *state;
    OKAY(w, wal_check(w->wal, &w->diag)); /* nothing was passed over */
    close_log(w);
    OKAY(w, try_open(w));
    env_sim_set_faults(w->sim, &(struct env_sim_faults){0});
    OKAY(w, append(w));
    OKAY(w, wal_check(w->wal, &w->diag));
    assert_int_equal(env_sim_reads(w->sim), 8); /* a segment is less than a piece */
    OKAY(w, wal_check(w->wal, &w->diag));
    assert_int_equal(env_sim_reads(w->sim), 8);
    close_log(w);
    open_and_check(w, true);
}

/* Each frame in turn, in segments that are needed and in others. */
static void rot_is_found_in_idle_time(void **state)
{
    struct world *w = *state;
    const struct wal_record snapshot = {.kind = WAL_SNAPSHOT, .index = 20, .term = 1};
    close_log(w);
    struct env_sim *closed = w->sim;
    for (unsigned frame = 0; frame < ENTRIES; frame++) {
        char path[64];
        bool is_given_up = frame < 20 && frame % 2 == 0;
        (void)snprintf(path, sizeof path, "data/wal/%016x.seg", 1 + frame / 5);
        w->sim = env_sim_after_power_cut(closed, 1);
        assert_true(env_sim_zero_sector(w->sim, path, 8 + frame % 5 * 24 + frame % 17));
        OKAY(w, try_open(w));
        assert_true(wal_stats(w->wal).resumed);
        if (is_given_up) {
            OKAY(w, wal_append(w->wal, &snapshot, 1, &w->diag));
            OKAY(w, wal_compact(w->wal, 21, &w->diag));
        }
        status checked = wal_check(w->wal, &w->diag);
        assert_int_equal(checked.code, is_given_up ? STATUS_OK : STATUS_CORRUPT);
        OKAY(w, wal_check(w->wal, &w->diag));
        close_log(w);
        assert_int_equal(try_open(w).code, checked.code);
        move(w, NULL);
    }
    w->sim = closed;
}

/* Also one in the segment in use: entries go into a new one from then on. */
static void a_snapshot_covers_rot_that_was_found(void **state)
{
    struct world *w = *state;
    close_log(w);
    struct env_sim *closed = w->sim;
    const uint64_t last = w->last;
    for (unsigned frame = 0; frame < ENTRIES; frame++) {
        char path[64];
        (void)snprintf(path, sizeof path, "data/wal/%016x.seg", 1 + frame / 5);
        w->last = last;
        w->sim = env_sim_after_power_cut(closed, 1);
        assert_true(env_sim_zero_sector(w->sim, path, 8 + frame % 5 * 24 + frame % 17));
        OKAY(w, try_open(w));
        OKAY(w, append(w));
        assert_false(wal_is_damaged(w->wal));
        assert_int_equal(wal_check(w->wal, &w->diag).code, STATUS_CORRUPT);
        assert_true(wal_is_damaged(w->wal));
        const struct wal_record older = {.kind = WAL_SNAPSHOT, .index = last, .term = 1};
        const struct wal_record newer = {.kind = WAL_SNAPSHOT, .index = last + 1, .term = 1};
        OKAY(w, append(w));
        OKAY(w, wal_append(w->wal, &older, 1, &w->diag));
        OKAY(w, wal_compact(w->wal, last + 1, &w->diag));
        assert_true(wal_is_damaged(w->wal)); /* an entry there is not covered */
        OKAY(w, wal_append(w->wal, &newer, 1, &w->diag));
        OKAY(w, wal_compact(w->wal, last + 2, &w->diag));
        assert_false(wal_is_damaged(w->wal));
        close_log(w);
        OKAY(w, try_open(w));
        assert_true(wal_stats(w->wal).resumed);
        assert_int_equal(wal_state(w->wal).first_index, last + 2);
        assert_int_equal(wal_state(w->wal).last_index, last + 2);
        move(w, NULL);
    }
    w->sim = closed;
}

/* The damage is told when the log has left the segment. */
static void rot_is_found_again_while_the_disk_is_full(void **state)
{
    struct world *w = *state;
    close_log(w);
    assert_true(env_sim_zero_sector(w->sim, "data/wal/0000000000000008.seg", 8));
    OKAY(w, try_open(w));
    env_sim_set_disk_size(w->sim, 1);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(wal_check(w->wal, &w->diag).code, STATUS_NOSPACE);
    env_sim_set_disk_size(w->sim, 0);
    assert_int_equal(wal_check(w->wal, &w->diag).code, STATUS_CORRUPT);
    OKAY(w, wal_check(w->wal, &w->diag));
    OKAY(w, append(w));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_closed_log_is_not_read_again),
        TEST(a_closed_log_is_also_known_after_a_power_cut),
        TEST(a_log_that_was_changed_is_known_as_it_is),
        TEST(a_killed_process_leaves_no_checkpoint),
        TEST(a_power_cut_at_every_change),
        TEST(a_damaged_or_missing_checkpoint_is_ignored),
        TEST(an_older_checkpoint_is_ignored),
        TEST(a_checkpoint_that_ends_before_its_entries_is_ignored),
        TEST(a_checkpoint_without_the_last_slot_is_ignored),
        TEST(a_log_that_went_on_is_read),
        TEST(earlier_versions_end_a_checkpoint),
        TEST(rot_in_front_of_a_checkpoint),
        TEST(what_was_not_read_is_verified_in_idle_time),
        TEST(rot_is_found_in_idle_time),
        TEST(a_snapshot_covers_rot_that_was_found),
        TEST(rot_is_found_again_while_the_disk_is_full),
    };
    return cmocka_run_group_tests_name("wal checkpoint", tests, NULL, NULL);
}

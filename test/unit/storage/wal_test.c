/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_test.c - the write-ahead log on a virtual disk: appends, rolls, recovery, refusals.
 */
#include "replica/storage/wal.h"

#include "base/crc32c.h"
#include "env_sim.h"
#include "replica/storage/wal_format.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct world {
    struct env_sim *sim;
    struct wal *wal;
    struct diag diag;
    struct wal_options options;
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
#define FAILS(name, expr) assert_int_equal((expr).code, STATUS_##name)

static int setup(void **state)
{
    struct world *w = mem_zalloc(sizeof *w);
    assert_non_null(w);
    w->sim = env_sim_create(1);
    w->options = (struct wal_options){
        .create = true, .segment_size_bytes = WAL_SEGMENT_SIZE_MIN, .node_id = 7};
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

static status try_open(struct world *w)
{
    diag_reset(&w->diag);
    return wal_open(env_sim_env(w->sim), "data/wal", &w->options, &w->diag, &w->wal);
}

static void open_wal(struct world *w)
{
    OKAY(w, env_sim_env(w->sim)->ops->mkdir(env_sim_env(w->sim), "data", &w->diag));
    OKAY(w, env_sim_env(w->sim)->ops->dir_sync(env_sim_env(w->sim), ".", &w->diag));
    OKAY(w, try_open(w));
}

static void reopen(struct world *w)
{
    wal_close(w->wal);
    w->wal = NULL;
    OKAY(w, try_open(w));
}

static void power_cut(struct world *w, uint64_t seed)
{
    struct env_sim *after = env_sim_after_power_cut(w->sim, seed);
    wal_close(w->wal);
    w->wal = NULL;
    env_sim_destroy(w->sim);
    w->sim = after;
}

static struct wal_record hard_state(uint64_t term, uint64_t vote)
{
    return (struct wal_record){.kind = WAL_HARD_STATE, .term = term, .vote = vote};
}

static struct wal_record entry(uint64_t index, uint64_t term, struct str payload)
{
    return (struct wal_record){
        .kind = WAL_ENTRY, .entry_kind = 2, .index = index, .term = term, .payload = payload};
}

static struct wal_record mark(enum wal_kind kind, uint64_t index, uint64_t term)
{
    return (struct wal_record){.kind = kind, .index = index, .term = term};
}

static status append_one(struct world *w, struct wal_record record)
{
    return wal_append(w->wal, &record, 1, &w->diag);
}

struct seen {
    uint64_t count;
    uint64_t first;
    uint64_t last;
    uint64_t bytes;
    char text[256];
    size_t text_size;
};

static status see(void *context, const struct wal_record *record, struct diag *diag)
{
    (void)diag;
    struct seen *seen = context;
    if (seen->count++ == 0)
        seen->first = record->index;
    else
        assert_int_equal(record->index, seen->last + 1);
    seen->last = record->index;
    seen->bytes += record->payload.size;
    for (size_t i = 0; i < record->payload.size && seen->text_size < sizeof seen->text - 1; i++)
        seen->text[seen->text_size++] = record->payload.data[i];
    return OK;
}

static struct seen read_all(struct world *w)
{
    struct seen seen = {0};
    OKAY(w, wal_read(w->wal, 0, see, &seen, &w->diag));
    return seen;
}

/* --- */

static void a_new_log_is_empty(void **state)
{
    struct world *w = *state;
    open_wal(w);
    struct wal_state s = wal_state(w->wal);
    assert_int_equal(s.last_index, 0);
    assert_int_equal(s.first_index, 1);
    assert_int_equal(s.term, 0);
    assert_int_equal(wal_capacity(w->wal), WAL_SEGMENT_SIZE_MIN - 4096);
    reopen(w);
    assert_int_equal(read_all(w).count, 0);
}

static void what_was_appended_is_read_back(void **state)
{
    struct world *w = *state;
    open_wal(w);
    const struct wal_record records[] = {hard_state(3, 7), entry(1, 3, STR("one ")),
                                         entry(2, 3, STR("two ")), entry(3, 3, STR(""))};
    OKAY(w, wal_append(w->wal, records, COUNTOF(records), &w->diag));
    OKAY(w, append_one(w, entry(4, 3, STR("four"))));
    assert_int_equal(wal_stats(w->wal).frames, 2);
    for (int round = 0; round < 2; round++) {
        struct seen seen = read_all(w);
        assert_int_equal(seen.count, 4);
        assert_string_equal(seen.text, "one two four");
        struct wal_state s = wal_state(w->wal);
        assert_int_equal(s.term, 3);
        assert_int_equal(s.vote, 7);
        assert_int_equal(s.first_index, 1);
        assert_int_equal(s.last_index, 4);
        power_cut(w, 5 + (uint64_t)round);
        OKAY(w, try_open(w));
    }
}

static void a_truncation_cuts_also_inside_a_frame(void **state)
{
    struct world *w = *state;
    open_wal(w);
    const struct wal_record records[] = {
        hard_state(1, 0),         entry(1, 1, STR("a")),    entry(2, 1, STR("b")),
        entry(3, 1, STR("c")),    hard_state(2, 0),         mark(WAL_TRUNCATE, 2, 0),
        entry(2, 2, STR("B")),    entry(3, 2, STR("C")),    hard_state(3, 0),
        mark(WAL_TRUNCATE, 3, 0), mark(WAL_TRUNCATE, 3, 0), entry(3, 3, STR("D"))};
    OKAY(w, wal_append(w->wal, records, COUNTOF(records), &w->diag));
    assert_string_equal(read_all(w).text, "aBD");
    FAILS(INVALID, append_one(w, mark(WAL_TRUNCATE, 1, 0))); /* of the current term */
    OKAY(w, append_one(w, hard_state(4, 0)));
    OKAY(w, append_one(w, mark(WAL_TRUNCATE, 1, 0)));
    OKAY(w, append_one(w, entry(1, 2, STR("x"))));
    reopen(w);
    assert_string_equal(read_all(w).text, "x");
}

static void what_breaks_the_rules_is_refused(void **state)
{
    struct world *w = *state;
    open_wal(w);
    FAILS(INVALID, append_one(w, entry(1, 1, STR("term 1 is not durable"))));
    OKAY(w, append_one(w, hard_state(2, 7)));
    FAILS(INVALID, append_one(w, hard_state(1, 7)));
    FAILS(INVALID, append_one(w, hard_state(2, 8)));
    FAILS(INVALID, append_one(w, entry(2, 2, STR("a gap"))));
    FAILS(INVALID, append_one(w, mark(WAL_TRUNCATE, 2, 0)));
    FAILS(INVALID, append_one(w, mark(WAL_SNAPSHOT, 1, 2)));
    OKAY(w, append_one(w, entry(1, 2, STR("fine"))));
    OKAY(w, append_one(w, mark(WAL_SNAPSHOT, 1, 2)));
    FAILS(INVALID, append_one(w, mark(WAL_TRUNCATE, 1, 0)));
    FAILS(INVALID, wal_compact(w->wal, 3, &w->diag));
    OKAY(w, wal_compact(w->wal, 2, &w->diag));
    assert_string_equal(read_all(w).text, "fine");
}

static void what_is_committed_is_told_and_kept(void **state)
{
    struct world *w = *state;
    open_wal(w);
    const struct wal_record records[] = {hard_state(1, 0), entry(1, 1, STR("a")),
                                         entry(2, 1, STR("b")), entry(3, 1, STR("c"))};
    OKAY(w, wal_append(w->wal, records, COUNTOF(records), &w->diag));
    assert_int_equal(wal_state(w->wal).committed_index, 0);
    FAILS(INVALID, append_one(w, mark(WAL_COMMITTED, 4, 0)));
    OKAY(w, append_one(w, mark(WAL_COMMITTED, 2, 0)));
    OKAY(w, append_one(w, mark(WAL_COMMITTED, 1, 0))); /* nothing new */
    reopen(w);
    assert_int_equal(wal_state(w->wal).committed_index, 2);
    OKAY(w, append_one(w, hard_state(2, 0)));
    FAILS(INVALID, append_one(w, mark(WAL_TRUNCATE, 2, 0)));
    OKAY(w, append_one(w, mark(WAL_TRUNCATE, 3, 0)));
    OKAY(w, append_one(w, mark(WAL_INSTALL, 9, 2)));
    assert_int_equal(wal_state(w->wal).committed_index, 9);
}

static struct str filler(size_t size)
{
    static char bytes[WAL_SEGMENT_SIZE_MIN] = {0};
    return (struct str){bytes, size};
}

static void segments_roll_and_are_recycled(void **state)
{
    struct world *w = *state;
    open_wal(w);
    OKAY(w, append_one(w, hard_state(1, 1)));
    for (uint64_t i = 1; i <= 100; i++) {
        OKAY(w, append_one(w, entry(i, 1, filler(5000))));
        if (i % 10 == 0) {
            OKAY(w, append_one(w, mark(WAL_SNAPSHOT, i, 1)));
            OKAY(w, wal_compact(w->wal, i - 4, &w->diag));
            struct seen seen = read_all(w);
            assert_true(seen.first <= i - 4);
            assert_int_equal(seen.last, i);
        }
        if (i % 25 == 0)
            reopen(w);
    }
    assert_true(wal_stats(w->wal).segments <= 3);
    assert_true(wal_stats(w->wal).spares <= 2);
    struct seen seen = read_all(w);
    assert_int_equal(seen.count, 100 - seen.first + 1);
}

static void a_batch_may_span_segments(void **state)
{
    struct world *w = *state;
    open_wal(w);
    struct wal_record records[20];
    records[0] = hard_state(1, 1);
    for (uint64_t i = 1; i < COUNTOF(records); i++)
        records[i] = entry(i, 1, filler(9000));
    OKAY(w, wal_append(w->wal, records, COUNTOF(records), &w->diag));
    assert_int_equal(wal_stats(w->wal).segments, 4);
    reopen(w);
    assert_int_equal(read_all(w).bytes, 19 * 9000);
}

static void an_entry_fills_a_segment_at_most(void **state)
{
    struct world *w = *state;
    open_wal(w);
    OKAY(w, append_one(w, hard_state(1, 1)));
    size_t max = wal_payload_max(w->wal);
    FAILS(TOO_LARGE, append_one(w, entry(1, 1, filler(max + 1))));
    OKAY(w, append_one(w, entry(1, 1, filler(max))));
    OKAY(w, append_one(w, entry(2, 1, filler(max))));
    reopen(w);
    assert_int_equal(read_all(w).bytes, 2 * max);
}

static void an_install_starts_the_log_anew(void **state)
{
    struct world *w = *state;
    open_wal(w);
    OKAY(w, append_one(w, hard_state(1, 1)));
    for (uint64_t i = 1; i <= 20; i++)
        OKAY(w, append_one(w, entry(i, 1, filler(5000))));
    OKAY(w, append_one(w, mark(WAL_INSTALL, 1000, 1)));
    assert_int_equal(wal_state(w->wal).first_index, 1001);
    OKAY(w, wal_compact(w->wal, 1001, &w->diag));
    OKAY(w, append_one(w, entry(1001, 1, STR("next"))));
    reopen(w);
    assert_string_equal(read_all(w).text, "next");
    assert_int_equal(wal_state(w->wal).snapshot_index, 1000);
    assert_int_equal(wal_state(w->wal).first_index, 1001);
}

static void a_full_disk_refuses_and_compaction_helps(void **state)
{
    struct world *w = *state;
    open_wal(w);
    env_sim_set_disk_size(w->sim, 5 * WAL_SEGMENT_SIZE_MIN);
    OKAY(w, append_one(w, hard_state(1, 1)));
    uint64_t index = 0;
    status result = OK;
    while (is_ok(result)) {
        OKAY(w, wal_settle(w->wal, &w->diag));
        result = append_one(w, entry(++index, 1, filler(5000)));
        assert_true(index < 1000);
    }
    assert_int_equal(result.code, STATUS_NOSPACE);
    assert_false(wal_failed(w->wal));
    assert_true(wal_capacity(w->wal) < wal_reserve(w->wal));
    index--;
    assert_int_equal(read_all(w).count, index);
    /* Small records go on, and what they allow frees space. */
    OKAY(w, append_one(w, mark(WAL_SNAPSHOT, index, 1)));
    OKAY(w, wal_compact(w->wal, index + 1, &w->diag));
    OKAY(w, append_one(w, entry(index + 1, 1, filler(5000))));
    reopen(w);
    assert_int_equal(read_all(w).last, index + 1);
}

static void another_owner_is_refused(void **state)
{
    struct world *w = *state;
    w->options.create = false;
    FAILS(NOT_FOUND, try_open(w));
    w->options.create = true;
    open_wal(w);
    struct wal *second = NULL;
    FAILS(UNAVAILABLE, wal_open(env_sim_env(w->sim), "data/wal", &w->options, &w->diag, &second));
    wal_close(w->wal);
    w->wal = NULL;
    w->options.node_id = 8;
    FAILS(INVALID, try_open(w));
    w->options.node_id = 7;
    w->options.cluster_id[0] = 1;
    FAILS(INVALID, try_open(w));
}

/* As another version of tarn would have written the superblock; the log is closed. */
static void set_format(struct world *w, uint32_t format)
{
    struct env *env = env_sim_env(w->sim);
    struct env_file *file = NULL;
    OKAY(w, env->ops->file_open(env, "data/wal/superblock", ENV_OPEN_WRITE, &w->diag, &file));
    for (size_t copy = 0; copy < WAL_SUPERBLOCK_COPIES; copy++) {
        char sector[WAL_SECTOR];
        uint64_t at = copy * WAL_BLOCK;
        memcpy(sector, env_sim_file_data(w->sim, "data/wal/superblock") + at, sizeof sector);
        memset(sector + 4, 0, 4);
        memcpy(sector + 8, &format, 4);
        uint32_t crc = crc32c(0, (struct str){sector, sizeof sector});
        memcpy(sector + 4, &crc, 4);
        OKAY(w, env->ops->file_write(env, file, at, sector, sizeof sector, &w->diag));
    }
    OKAY(w, env->ops->file_sync(env, file, &w->diag));
    env->ops->file_close(env, file);
}

static uint32_t format_of(struct world *w, size_t copy)
{
    uint32_t format;
    memcpy(&format, env_sim_file_data(w->sim, "data/wal/superblock") + copy * WAL_BLOCK + 8, 4);
    return format;
}

/* The version that wrote format 2 takes records of today for damage: it must find another number
 * before there is one, also after a power cut. */
static void a_log_of_the_format_before_becomes_one_of_today(void **state)
{
    struct world *w = *state;
    open_wal(w);
    assert_int_equal(wal_stats(w->wal).converted_from, 0);
    OKAY(w, append_one(w, hard_state(2, 7)));
    OKAY(w, append_one(w, entry(1, 2, STR("x"))));
    wal_close(w->wal);
    w->wal = NULL;
    set_format(w, 2);
    OKAY(w, try_open(w));
    assert_int_equal(wal_stats(w->wal).converted_from, 2);
    power_cut(w, 1);
    for (size_t copy = 0; copy < WAL_SUPERBLOCK_COPIES; copy++)
        assert_int_equal(format_of(w, copy), 3);
    OKAY(w, try_open(w));
    assert_int_equal(wal_stats(w->wal).converted_from, 0);
    assert_int_equal(read_all(w).last, 1);
}

static void a_format_that_is_not_known_is_refused(void **state)
{
    struct world *w = *state;
    const uint32_t formats[] = {1, 4};
    open_wal(w);
    wal_close(w->wal);
    w->wal = NULL;
    w->options.keep_damaged = true;
    for (size_t i = 0; i < COUNTOF(formats); i++) {
        set_format(w, formats[i]);
        uint64_t changes = env_sim_changes(w->sim);
        uint64_t writes = env_sim_writes(w->sim);
        FAILS(INVALID, try_open(w));
        assert_non_null(strstr(diag_message(&w->diag, STATUS_INVALID), "use the version"));
        assert_int_equal(env_sim_writes(w->sim), writes);
        assert_in_range(env_sim_changes(w->sim), changes, changes + 2); /* the folder's fsync */
        assert_int_equal(format_of(w, 3), formats[i]);
    }
}

/* With right checksums: the log adds to these numbers. */
static void numbers_that_no_log_reaches_are_refused(void **state)
{
    (void)state;
    const uint64_t numbers[] = {0, 1, UINT64_MAX / 2, UINT64_MAX / 2 + 1, UINT64_MAX};
    char *bytes = mem_alloc(WAL_SUPERBLOCK_SIZE);
    assert_non_null(bytes);
    for (size_t i = 0; i < COUNTOF(numbers); i++) {
        bool is_possible = i == 1 || i == 2;
        struct wal_superblock superblock = {.segment_size_bytes = WAL_SEGMENT_SIZE_MIN,
                                            .first_epoch = numbers[i],
                                            .last_epoch = numbers[i]};
        struct wal_segment_header header = {.epoch = 1, .first_seq = numbers[i]};
        struct wal_frame frame = {.epoch = numbers[i], .seq = 1};
        unsigned damaged = 0;
        wal__encode_segment_header(&header, 7, bytes);
        assert_int_equal(wal__decode_segment_header(bytes, 7, &header), is_possible);
        wal__encode_frame(&frame, 7, bytes);
        assert_int_equal(wal__decode_frame(bytes, 7, &frame), is_possible);
        wal__encode_slot(&frame, 7, bytes);
        assert_int_equal(wal__decode_slot(bytes, 7, &frame), is_possible);
        wal__encode_superblock(&superblock, bytes);
        bool fits = wal__decode_superblock(bytes, &superblock, &damaged);
        assert_int_equal(fits, i == 1); /* the next epoch must be possible, too */
    }
    mem_free(bytes);
}

static void a_prepared_segment_is_used(void **state)
{
    struct world *w = *state;
    open_wal(w);
    OKAY(w, wal_prepare(w->wal, &w->diag));
    OKAY(w, wal_prepare(w->wal, &w->diag));
    assert_int_equal(wal_stats(w->wal).spares, 1);
    OKAY(w, append_one(w, hard_state(1, 1)));
    struct env_sim_faults none = {0};
    env_sim_set_faults(w->sim, &none);
    for (uint64_t i = 1; i <= 9; i++)
        OKAY(w, append_one(w, entry(i, 1, filler(8000))));
    assert_int_equal(wal_stats(w->wal).segments, 2);
    assert_int_equal(wal_stats(w->wal).spares, 0);
    /* 9 frames, 9 slots, a header and a superblock: no zero-fill in the way. */
    assert_int_equal(env_sim_writes(w->sim), 20);
}

/* Opens a new log of 1 MiB segments; how many writes that took. */
static uint64_t writes_to_open(struct world *w, bool cannot_reserve)
{
    struct env_sim_faults faults = {.cannot_reserve = cannot_reserve};
    w->options.segment_size_bytes = 1 << 20;
    env_sim_set_faults(w->sim, &faults);
    open_wal(w);
    return env_sim_writes(w->sim);
}

static void a_new_log_waits_for_no_zeros(void **state)
{
    struct world *w = *state;
    assert_in_range(writes_to_open(w, false), 4, 6); /* ring, two superblocks, header */
    OKAY(w, append_one(w, hard_state(1, 1)));
    for (uint64_t i = 1; i <= 40; i++) {
        OKAY(w, append_one(w, entry(i, 1, filler(20000))));
        if (i == 3 || i == 20) /* fills what is behind the frames; makes a spare */
            OKAY(w, wal_prepare(w->wal, &w->diag));
        assert_int_equal(wal_stats(w->wal).segments, 1);
    }
    assert_int_equal(wal_stats(w->wal).spares, 1);
    power_cut(w, 3);
    OKAY(w, try_open(w));
    assert_int_equal(wal_state(w->wal).last_index, 40);
}

static void zeros_are_written_where_no_space_can_be_reserved(void **state)
{
    struct world *w = *state;
    assert_in_range(writes_to_open(w, true), 5, 7);
    assert_int_equal(wal_stats(w->wal).segments, 1);
    OKAY(w, append_one(w, hard_state(1, 1)));
    power_cut(w, 3);
    OKAY(w, try_open(w));
    assert_int_equal(wal_state(w->wal).term, 1);
}

/* Nobody needs the next segment yet: new nodes leave the disk to others. */
static void zeros_take_their_time_until_they_are_needed(void **state)
{
    struct world *w = *state;
    w->options.segment_size_bytes = 4 << 20;
    open_wal(w);
    OKAY(w, append_one(w, hard_state(1, 1)));
    uint64_t writes = env_sim_writes(w->sim);
    OKAY(w, wal_prepare(w->wal, &w->diag));
    assert_int_equal(env_sim_writes(w->sim), writes + 1);
    assert_int_equal(wal_stats(w->wal).spares, 0);
    for (uint64_t i = 1; i <= 10; i++) /* more than an eighth of the segment */
        OKAY(w, append_one(w, entry(i, 1, filler(60000))));
    OKAY(w, wal_prepare(w->wal, &w->diag));
    assert_int_equal(wal_stats(w->wal).spares, 1);
}

/* Each write of zeros holds up an append, so a busy log wants few of them. */
static void zeros_come_in_large_pieces_under_load(void **state)
{
    struct world *w = *state;
    w->options.segment_size_bytes = 4 << 20;
    open_wal(w);
    OKAY(w, append_one(w, hard_state(1, 1)));
    for (uint64_t i = 1; i <= 12; i++) {
        OKAY(w, append_one(w, entry(i, 1, filler(100))));
        if (i % 4 == 0)
            OKAY(w, wal_prepare(w->wal, &w->diag));
    }
    assert_int_equal(wal_stats(w->wal).spares, 1);
}

/* Prepares piece by piece until there is a spare or the disk is full. */
static status prepare_all(struct world *w)
{
    status result = OK;
    for (int i = 0; i < 100 && is_ok(result) && wal_stats(w->wal).spares == 0; i++)
        result = wal_prepare(w->wal, &w->diag);
    return result;
}

/* Whoever prepares tries again and again: no zeros that are taken back each time. */
static void half_a_segment_is_not_begun(void **state)
{
    struct world *w = *state;
    const uint64_t half = 2 << 20;
    uint64_t free_bytes = 0;
    w->options.segment_size_bytes = 2 * half;
    open_wal(w);
    env_sim_set_disk_size(w->sim, 64 << 20);
    struct env *env = env_sim_env(w->sim);
    OKAY(w, env->ops->disk_free(env, "/", &w->diag, &free_bytes));
    env_sim_set_disk_size(w->sim, (64 << 20) - free_bytes + half);
    assert_int_equal(prepare_all(w).code, STATUS_NOSPACE); /* fills the first one */
    uint64_t writes = env_sim_writes(w->sim);
    assert_int_equal(wal_prepare(w->wal, &w->diag).code, STATUS_NOSPACE);
    assert_int_equal(env_sim_writes(w->sim), writes);
    env_sim_set_disk_size(w->sim, 64 << 20);
    OKAY(w, prepare_all(w));
    assert_int_equal(wal_stats(w->wal).spares, 1);
}

static status count_entry(void *context, const struct wal_record *record, struct diag *diag)
{
    uint64_t *last = context;
    (void)diag;
    *last = record->index;
    return OK;
}

static void reading_some_ends_behind_the_limit(void **state)
{
    struct world *w = *state;
    open_wal(w);
    const struct wal_record records[] = {hard_state(1, 0), entry(1, 1, STR("12345")),
                                         entry(2, 1, STR("12345")), entry(3, 1, STR("12345")),
                                         entry(4, 1, STR(""))};
    OKAY(w, wal_append(w->wal, records, COUNTOF(records), &w->diag));
    const struct {
        uint64_t from, limit, last;
    } cases[] = {{1, 1, 1}, {1, 5, 1}, {1, 6, 2}, {2, 10, 3}, {3, 6, 4}, {1, 1000, 4}, {5, 5, 0}};
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        uint64_t last = 0;
        OKAY(w, wal_read_some(w->wal, cases[i].from, cases[i].limit, count_entry, &last, &w->diag));
        assert_int_equal(last, cases[i].last);
    }
}

/* Entries 1 to 8 of term 2, in a frame each; entry 4 rots. */
static void open_damaged(struct world *w)
{
    open_wal(w);
    OKAY(w, append_one(w, hard_state(2, 7)));
    for (uint64_t i = 1; i <= 8; i++)
        OKAY(w, append_one(w, entry(i, 2, STR("x"))));
    wal_close(w->wal);
    w->wal = NULL;
    w->options.create = false;
    w->options.verify = true;
    assert_true(env_sim_zero_sector(w->sim, "data/wal/0000000000000001.seg", UINT64_C(5) * 8));
    FAILS(CORRUPT, try_open(w));
    w->options.keep_damaged = true;
    OKAY(w, try_open(w));
    struct wal_state s = wal_state(w->wal);
    assert_int_equal(s.last_index, 3);
    assert_int_equal(s.last_term, 2);
    assert_int_equal(s.lost_index, 8);
    assert_int_equal(s.lost_term, 2);
    assert_int_equal(s.term, 2);
    assert_int_equal(s.vote, 7);
    assert_string_not_equal(wal_damage(w->wal), "");
}

static uint64_t lost_after(struct world *w, struct wal_record record)
{
    OKAY(w, append_one(w, record));
    uint64_t now = wal_state(w->wal).lost_index;
    reopen(w);
    assert_int_equal(wal_state(w->wal).lost_index, now);
    assert_string_equal(wal_damage(w->wal), "");
    return now;
}

static void what_is_lost_stays_known_until_the_same_is_there(void **state)
{
    struct world *w = *state;
    open_damaged(w);
    assert_int_equal(lost_after(w, hard_state(3, 0)), 8);
    assert_int_equal(lost_after(w, mark(WAL_TRUNCATE, 4, 0)),
                     8); /* nothing is cut, nothing known */
    assert_int_equal(lost_after(w, mark(WAL_SNAPSHOT, 3, 2)), 8);
    for (uint64_t i = 4; i < 8; i++)
        assert_int_equal(lost_after(w, entry(i, 2, STR("y"))), 8);
    assert_int_equal(lost_after(w, entry(8, 2, STR("y"))), 0);
}

static void a_later_term_makes_up_for_what_is_lost(void **state)
{
    struct world *w = *state;
    open_damaged(w);
    assert_int_equal(lost_after(w, entry(4, 1, STR("older"))), 8);
    assert_int_equal(lost_after(w, hard_state(5, 0)), 8);
    assert_int_equal(lost_after(w, entry(5, 4, STR("later"))), 0);
}

static void a_truncation_says_that_the_lost_were_never_the_groups(void **state)
{
    struct world *w = *state;
    open_damaged(w);
    assert_int_equal(lost_after(w, hard_state(5, 0)), 8);
    assert_int_equal(lost_after(w, mark(WAL_TRUNCATE, 3, 2)), 0);
    assert_int_equal(wal_state(w->wal).last_term, 2);
}

static void an_installed_snapshot_covers_what_is_lost(void **state)
{
    struct world *w = *state;
    open_damaged(w);
    assert_int_equal(lost_after(w, mark(WAL_INSTALL, 7, 2)), 8);
    assert_int_equal(lost_after(w, mark(WAL_INSTALL, 8, 2)), 0);
}

static void without_its_newest_segment_a_log_knows_nothing(void **state)
{
    struct world *w = *state;
    struct env *env = env_sim_env(w->sim);
    open_wal(w);
    OKAY(w, append_one(w, hard_state(2, 7)));
    wal_close(w->wal);
    w->wal = NULL;
    w->options.keep_damaged = true;
    OKAY(w, env->ops->unlink(env, "data/wal/0000000000000001.seg", &w->diag));
    OKAY(w, try_open(w));
    for (unsigned i = 0; i < 2; i++) {
        struct wal_state s = wal_state(w->wal);
        assert_true(wal_hard_state_is_lost(&s));
        OKAY(w, append_one(w, hard_state(9 + i, 0)));
        OKAY(w, append_one(w, entry(s.last_index + 1, 9 + i, STR("no help"))));
        reopen(w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_new_log_is_empty, setup, teardown),
        cmocka_unit_test_setup_teardown(what_was_appended_is_read_back, setup, teardown),
        cmocka_unit_test_setup_teardown(a_truncation_cuts_also_inside_a_frame, setup, teardown),
        cmocka_unit_test_setup_teardown(what_breaks_the_rules_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(what_is_committed_is_told_and_kept, setup, teardown),
        cmocka_unit_test_setup_teardown(segments_roll_and_are_recycled, setup, teardown),
        cmocka_unit_test_setup_teardown(a_batch_may_span_segments, setup, teardown),
        cmocka_unit_test_setup_teardown(an_entry_fills_a_segment_at_most, setup, teardown),
        cmocka_unit_test_setup_teardown(an_install_starts_the_log_anew, setup, teardown),
        cmocka_unit_test_setup_teardown(a_full_disk_refuses_and_compaction_helps, setup, teardown),
        cmocka_unit_test_setup_teardown(another_owner_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(a_log_of_the_format_before_becomes_one_of_today, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_format_that_is_not_known_is_refused, setup, teardown),
        cmocka_unit_test(numbers_that_no_log_reaches_are_refused),
        cmocka_unit_test_setup_teardown(a_prepared_segment_is_used, setup, teardown),
        cmocka_unit_test_setup_teardown(a_new_log_waits_for_no_zeros, setup, teardown),
        cmocka_unit_test_setup_teardown(half_a_segment_is_not_begun, setup, teardown),
        cmocka_unit_test_setup_teardown(zeros_take_their_time_until_they_are_needed, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(zeros_come_in_large_pieces_under_load, setup, teardown),
        cmocka_unit_test_setup_teardown(zeros_are_written_where_no_space_can_be_reserved, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(reading_some_ends_behind_the_limit, setup, teardown),
        cmocka_unit_test_setup_teardown(what_is_lost_stays_known_until_the_same_is_there, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_later_term_makes_up_for_what_is_lost, setup, teardown),
        cmocka_unit_test_setup_teardown(a_truncation_says_that_the_lost_were_never_the_groups,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(an_installed_snapshot_covers_what_is_lost, setup, teardown),
        cmocka_unit_test_setup_teardown(without_its_newest_segment_a_log_knows_nothing, setup,
                                        teardown),
    };
    return cmocka_run_group_tests_name("wal", tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_salvage_test.c - a damaged log that goes on: nothing wrong is read, nothing is forgotten.
 *
 * Whatever is damaged: term and vote are as they were (or known to be lost), every entry that is
 * read is the right one, and an entry that is not read again is covered by the place up to which
 * entries are known to be lost. That memory survives crashes until the log is as good again.
 */
#include "failing_allocator.h"
#include "replica/storage/wal_format.h"
#include "wal_files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { WALKS = 25, DAMAGES = 100, STEPS = 40 };

struct tally {
    unsigned intact;
    unsigned healed;
    unsigned lost;
    unsigned unsure;
    unsigned refused;
};

static struct wal_walk *settled_walk(uint64_t seed, unsigned steps)
{
    struct wal_walk *walk = wal_settled_walk(seed, steps);
    walk->options.create = false;
    walk->options.keep_damaged = true;
    return walk;
}

static void damage(struct env_sim *sim, const struct wal_files *files, struct prng *prng)
{
    const struct wal_file *file = &files->items[prng_below(prng, files->count)];
    uint64_t sector = prng_below(prng, file->size / 512);
    switch (prng_below(prng, 8)) {
    case 0: wal_file_spoil(sim, file, prng); break;
    case 1: assert_true(env_sim_spoil_sector(sim, file->path, sector)); break;
    case 2: (void)env_sim_damage_any(sim, file->path, ENV_SIM_UNREADABLE, prng); break;
    case 3: assert_true(env_sim_zero_sector(sim, file->path, sector)); break;
    case 4: (void)env_sim_damage_any(sim, file->path, ENV_SIM_ZERO, prng); break;
    case 5:
        assert_true(env_sim_flip_bit(sim, file->path,
                                     sector * SECTOR_BITS + prng_below(prng, SECTOR_BITS)));
        break;
    default: (void)env_sim_damage_any(sim, file->path, ENV_SIM_FLIP, prng);
    }
}

/* --- judging --- */

static uint64_t model_term(const struct wal_model *model, uint64_t index)
{
    return index <= model->base || index <= model->state.snapshot_index
               ? model->state.snapshot_term
               : model->entries[index % WAL_MODEL_ENTRIES].term;
}

struct reading {
    const struct wal_model *model;
    uint64_t next;
    bool wrong;
};

static status read_entry(void *context, const struct wal_record *record, struct diag *diag)
{
    struct reading *r = context;
    const struct wal_model_entry *entry = &r->model->entries[record->index % WAL_MODEL_ENTRIES];
    (void)diag;
    if (record->index != r->next++ || record->index > r->model->state.last_index ||
        record->term != entry->term || record->payload.size != entry->size ||
        !wal_model_payload_is(entry, record->payload))
        r->wrong = true;
    return OK;
}

static const char *judge_state(const struct wal_model *model, const struct wal_state *found)
{
    const struct wal_state *was = &model->state;
    if (wal_hard_state_is_lost(found))
        return NULL;
    if (found->term != was->term || found->vote != was->vote)
        return "term or vote are wrong";
    if (found->snapshot_index != was->snapshot_index || found->snapshot_term != was->snapshot_term)
        return "the snapshot is wrong";
    if (found->last_index > was->last_index)
        return "there are more entries than ever";
    if (found->last_index == was->last_index)
        return found->lost_index == 0 ? NULL : "something is lost though all is there";
    uint64_t term = model_term(model, was->last_index);
    if (found->lost_index != was->last_index || found->lost_term < term ||
        found->lost_term > was->term)
        return "lost entries are forgotten";
    return NULL;
}

static const char *judge(struct wal_walk *walk, struct tally *tally)
{
    const struct wal_model *model = &walk->acked;
    diag_reset(&walk->diag);
    status opened =
        wal_open(env_sim_env(walk->sim), "data/wal", &walk->options, &walk->diag, &walk->wal);
    if (opened.code == STATUS_CORRUPT || opened.code == STATUS_NOT_FOUND) {
        tally->refused++;
        return NULL;
    }
    if (!is_ok(opened))
        return "the log does not open";
    struct wal_state found = wal_state(walk->wal);
    const char *wrong = judge_state(model, &found);
    if (wrong != NULL)
        return wrong;
    struct reading reading = {.model = model, .next = found.first_index};
    if (!is_ok(wal_read(walk->wal, 0, read_entry, &reading, &walk->diag)) || reading.wrong)
        return "an entry is wrong";
    if (reading.next != found.last_index + 1)
        return "entries are missing at the end";
    if (!wal_hard_state_is_lost(&found) && found.first_index > model->first_needed &&
        found.first_index > u64_max(model->base, model->state.snapshot_index) + 1)
        return "needed entries are missing at the beginning";
    bool salvaged = wal_stats(walk->wal).salvaged;
    if (salvaged != (wal_damage(walk->wal)[0] != '\0'))
        return "the damage is not told";
    if (wal_hard_state_is_lost(&found))
        tally->unsure++;
    else if (found.lost_index > 0)
        tally->lost++;
    else
        *(salvaged ? &tally->healed : &tally->intact) += 1;
    return NULL;
}

static void close_log(struct wal_walk *walk)
{
    wal_close(walk->wal);
    walk->wal = NULL;
}

/* Opened a second time it is the same, without damage. */
static void judge_twice(struct wal_walk *walk, struct tally *tally, uint64_t seed, unsigned number)
{
    const char *wrong = judge(walk, tally);
    struct wal_state first = {0};
    if (walk->wal != NULL)
        first = wal_state(walk->wal);
    bool opened = walk->wal != NULL;
    close_log(walk);
    if (opened && wrong == NULL) {
        struct tally ignored = {0};
        wrong = judge(walk, &ignored);
        if (wrong == NULL && walk->wal == NULL)
            wrong = "it does not open again";
        if (wrong == NULL && wal_stats(walk->wal).salvaged)
            wrong = "it is damaged again";
        if (wrong == NULL) {
            struct wal_state second = wal_state(walk->wal);
            if (first.last_index != second.last_index || first.lost_index != second.lost_index ||
                first.lost_term != second.lost_term)
                wrong = "it is another one the second time";
        }
        close_log(walk);
    }
    if (wrong != NULL) {
        print_error("walk %llu, damage %u: %s: %s\n", (unsigned long long)seed, number, wrong,
                    diag_message(&walk->diag, STATUS_OK));
        fail();
    }
}

static void print_tally(const struct tally *t)
{
    print_message("%u intact, %u healed, %u lost entries, %u cannot know, %u refused\n", t->intact,
                  t->healed, t->lost, t->unsure, t->refused);
}

static void nothing_is_wrong_and_nothing_forgotten(void **state)
{
    (void)state;
    struct tally tally = {0};
    for (uint64_t seed = 1; seed <= WALKS; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        struct wal_walk *walk = settled_walk(seed, STEPS);
        struct env_sim *whole = walk->sim;
        for (unsigned i = 0; i < DAMAGES; i++) {
            struct wal_files files;
            walk->sim = env_sim_after_power_cut(whole, seed);
            wal_files_list(walk->sim, &files);
            damage(walk->sim, &files, &prng);
            judge_twice(walk, &tally, seed, i);
            env_sim_destroy(walk->sim);
        }
        walk->sim = whole;
        wal_walk_destroy(walk);
    }
    print_tally(&tally);
    assert_true(tally.intact > 100 && tally.healed > 100 && tally.lost > 100);
    assert_true(tally.unsure > 10 && tally.refused > 10);
}

/* Every sector of a log, in three ways. */
static void every_single_sector(void **state)
{
    (void)state;
    struct tally tally = {0};
    struct wal_walk *walk = settled_walk(5, 60);
    struct env_sim *whole = walk->sim;
    struct wal_files files;
    unsigned number = 0;
    wal_files_list(whole, &files);
    for (size_t f = 0; f < files.count; f++) {
        const struct wal_file *file = &files.items[f];
        for (uint64_t sector = 0; sector < file->size / 512; sector++, number++) {
            walk->sim = env_sim_after_power_cut(whole, 1);
            bool hit = number % 3 == 0   ? env_sim_zero_sector(walk->sim, file->path, sector)
                       : number % 3 == 1 ? env_sim_spoil_sector(walk->sim, file->path, sector)
                                         : env_sim_flip_bit(walk->sim, file->path,
                                                            sector * SECTOR_BITS + number % 4096);
            assert_true(hit);
            judge_twice(walk, &tally, 5, number);
            env_sim_destroy(walk->sim);
        }
    }
    walk->sim = whole;
    wal_walk_destroy(walk);
    print_tally(&tally);
    assert_true(tally.lost > 20);
    assert_int_equal(tally.refused, 0);
}

/*
 * Without the ring nobody says what a frame touched that cannot be read. (The newest frame repeats
 * the hard state: it alone could be damaged and taken for torn.)
 */
static void without_the_ring(void **state)
{
    (void)state;
    struct tally tally = {0};
    for (uint64_t seed = 1; seed <= WALKS; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        struct wal_walk *walk = settled_walk(seed, STEPS);
        struct env_sim *whole = walk->sim;
        const struct wal_state *was = &walk->acked.state;
        const struct wal_record same = {
            .kind = WAL_HARD_STATE, .term = was->term, .vote = was->vote};
        assert_null(judge(walk, &tally));
        assert_true(is_ok(wal_append(walk->wal, &same, 1, &walk->diag)));
        close_log(walk);
        struct env *env = env_sim_env(whole);
        assert_true(is_ok(env->ops->unlink(env, "data/wal/ring", &walk->diag)));
        assert_true(is_ok(env->ops->dir_sync(env, "data/wal", &walk->diag)));
        for (unsigned i = 0; i < DAMAGES; i++) {
            struct wal_files files;
            walk->sim = env_sim_after_power_cut(whole, seed);
            wal_files_list(walk->sim, &files);
            damage(walk->sim, &files, &prng);
            judge_twice(walk, &tally, seed, i);
            env_sim_destroy(walk->sim);
        }
        walk->sim = whole;
        wal_walk_destroy(walk);
    }
    print_tally(&tally);
    assert_true(tally.healed > 100 && tally.lost > 100);
}

/* Writes that the disk acknowledged and lost, or put elsewhere, while the log was in use. */
static void lost_and_misdirected_writes(void **state)
{
    (void)state;
    struct tally tally = {0};
    for (uint64_t seed = 1; seed <= 400; seed++) {
        struct wal_walk *walk = wal_walk_create(seed, NULL);
        assert_true(is_ok(wal_walk_run(walk, 5)));
        struct env_sim_faults faults = {0};
        *(seed % 2 == 0 ? &faults.lost_write_at : &faults.misdirected_write_at) = 1 + seed % 37;
        env_sim_set_faults(walk->sim, &faults);
        walk->options.keep_damaged = walk->options.verify = true;
        (void)wal_walk_run(walk, 30);
        env_sim_set_faults(walk->sim, &(struct env_sim_faults){0});
        bool stopped = walk->wal == NULL || wal_failed(walk->wal);
        if (!stopped && !wal_stats(walk->wal).salvaged && walk->batch_count == 0) {
            close_log(walk);
            judge_twice(walk, &tally, seed, 0);
        }
        wal_walk_destroy(walk);
    }
    print_tally(&tally);
    assert_true(tally.lost > 2 && tally.healed > 20);
}

/* --- going on --- */

static void append_model_entry(struct wal_walk *walk, uint64_t index, char *scratch)
{
    const struct wal_model_entry *entry = &walk->acked.entries[index % WAL_MODEL_ENTRIES];
    wal_model_payload(entry, scratch);
    const struct wal_record record = {.kind = WAL_ENTRY,
                                      .entry_kind = 2,
                                      .index = index,
                                      .term = entry->term,
                                      .payload = {scratch, entry->size}};
    assert_true(is_ok(wal_append(walk->wal, &record, 1, &walk->diag)));
}

/* Damages one log in many ways; repairs, with a power cut before every entry but the last. */
static void the_memory_lasts_until_the_repair_is_done(void **state)
{
    (void)state;
    char *scratch = mem_alloc(65536);
    unsigned repairs = 0;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct wal_walk *walk = settled_walk(seed, STEPS);
        struct tally tally = {0};
        struct prng prng;
        struct wal_files files;
        prng_init(&prng, seed);
        wal_files_list(walk->sim, &files);
        damage(walk->sim, &files, &prng);
        const char *wrong = judge(walk, &tally);
        assert_null(wrong);
        if (tally.lost == 1)
            repairs++;
        while (walk->wal != NULL && tally.lost == 1) {
            struct wal_state before = wal_state(walk->wal);
            if (before.lost_index == 0) {
                assert_int_equal(before.last_index, walk->acked.state.last_index);
                break;
            }
            assert_true(before.last_index < before.lost_index);
            append_model_entry(walk, before.last_index + 1, scratch);
            struct env_sim *world = env_sim_after_power_cut(walk->sim, prng_u64(&prng));
            wal_walk_move(walk, world);
            tally = (struct tally){0};
            wrong = judge(walk, &tally);
            assert_null(wrong);
            if (walk->wal != NULL)
                assert_int_equal(wal_state(walk->wal).last_index, before.last_index + 1);
            tally.lost = 1;
        }
        wal_walk_destroy(walk);
    }
    mem_free(scratch);
    assert_true(repairs > 5);
}

/* A power cut at every step of the salvage leaves a log that salvages to the same. */
static void a_power_cut_during_the_salvage(void **state)
{
    (void)state;
    unsigned cuts = 0;
    for (uint64_t seed = 1; seed <= 12; seed++) {
        struct wal_walk *walk = settled_walk(seed, STEPS);
        struct env_sim *whole = walk->sim;
        for (uint64_t step = 1; step < 200; step++) {
            struct prng prng;
            struct wal_files files;
            struct tally tally = {0};
            prng_init(&prng, seed + 100);
            struct env_sim *world = env_sim_after_power_cut(whole, seed);
            wal_files_list(world, &files);
            damage(world, &files, &prng);
            env_sim_set_faults(world, &(struct env_sim_faults){.power_off_at = step});
            status opened =
                wal_open(env_sim_env(world), "data/wal", &walk->options, &walk->diag, &walk->wal);
            wal_close(walk->wal);
            walk->wal = NULL;
            walk->sim = env_sim_after_power_cut(world, step);
            env_sim_destroy(world);
            judge_twice(walk, &tally, seed, (unsigned)step);
            env_sim_destroy(walk->sim);
            cuts++;
            if (is_ok(opened) || opened.code != STATUS_IO)
                break;
        }
        walk->sim = whole;
        wal_walk_destroy(walk);
    }
    print_message("%u power cuts\n", cuts);
    assert_true(cuts > 50);
}

/* --- a roll that a power cut interrupted --- */

/* A segment has its header, and the superblock does not name it. */
static bool is_roll_unfinished(struct env_sim *sim)
{
    struct wal_files files;
    struct wal_superblock superblock;
    unsigned damaged = 0;
    wal_files_list(sim, &files);
    if (!wal__decode_superblock(env_sim_file_data(sim, "data/wal/superblock"), &superblock,
                                &damaged))
        return false;
    for (size_t i = 0; i < files.count; i++) {
        const struct wal_file *file = &files.items[i];
        struct wal_segment_header header;
        if (file->size == WAL_SEGMENT_SIZE_MIN &&
            wal__decode_segment_header(env_sim_file_data(sim, file->path), superblock.salt,
                                       &header) &&
            header.epoch > superblock.last_epoch)
            return true;
    }
    return false;
}

/* The log goes on in the new segment. Whatever is damaged later: what it holds is not forgotten. */
static void go_on_and_damage(struct wal_walk *walk, struct tally *tally, uint64_t seed)
{
    status opened;
    assert_null(wal_walk_check(walk, &opened));
    assert_true(is_ok(wal_walk_run(walk, 2)));
    close_log(walk);
    walk->options.create = false;
    walk->options.keep_damaged = walk->options.verify = true;
    struct env_sim *whole = walk->sim;
    struct prng prng;
    prng_init(&prng, seed);
    for (unsigned i = 0; i < 20; i++) {
        struct wal_files files;
        walk->sim = env_sim_after_power_cut(whole, seed);
        wal_files_list(walk->sim, &files);
        damage(walk->sim, &files, &prng);
        judge_twice(walk, tally, seed, i);
        env_sim_destroy(walk->sim);
    }
    walk->sim = whole;
}

static void a_power_cut_during_a_roll(void **state)
{
    (void)state;
    struct tally tally = {0};
    unsigned rolls = 0;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        bool was_off = true;
        for (uint64_t step = 1; was_off; step++) {
            struct wal_walk *walk = wal_walk_create(seed, NULL);
            assert_true(is_ok(wal_walk_run(walk, 1)));
            env_sim_set_faults(walk->sim, &(struct env_sim_faults){.power_off_at = step});
            (void)wal_walk_run(walk, STEPS);
            was_off = env_sim_is_off(walk->sim);
            wal_walk_move(walk, env_sim_after_power_cut(walk->sim, step));
            if (was_off && is_roll_unfinished(walk->sim)) {
                go_on_and_damage(walk, &tally, seed);
                rolls++;
            }
            wal_walk_destroy(walk);
        }
    }
    print_message("%u rolls\n", rolls);
    print_tally(&tally);
    assert_true(rolls > 10 && tally.lost > 10 && tally.healed > 10);
}

/* The n-th allocation, write, sync or read fails, for every n: it is told, nothing leaks, and the
 * next opening judges as if it had not been. A read error may be taken for damage. */
static void a_fault_during_the_salvage(void **state)
{
    (void)state;
    unsigned failures = 0;
    for (unsigned kind = 0; kind < 4; kind++) {
        for (uint64_t n = 1; n < (kind == 3 ? 40 : 400); n++) {
            struct wal_walk *walk = settled_walk(5, STEPS);
            struct failing_allocator allocator;
            struct tally tally = {0};
            struct prng prng;
            struct wal_files files;
            prng_init(&prng, 3);
            wal_files_list(walk->sim, &files);
            damage(walk->sim, &files, &prng);
            failing_allocator_init(&allocator, kind == 0 ? n : 0);
            walk->options.allocator = &allocator.base;
            env_sim_set_faults(walk->sim,
                               &(struct env_sim_faults){.write_error_at = kind == 1 ? n : 0,
                                                        .sync_error_at = kind == 2 ? n : 0,
                                                        .read_error_at = kind == 3 ? n : 0});
            status opened = wal_open(env_sim_env(walk->sim), "data/wal", &walk->options,
                                     &walk->diag, &walk->wal);
            close_log(walk);
            assert_int_equal(allocator.live_bytes, 0);
            env_sim_set_faults(walk->sim, &(struct env_sim_faults){0});
            walk->options.allocator = NULL;
            if (!is_ok(opened)) {
                assert_true(opened.code == STATUS_IO || opened.code == STATUS_NOMEM);
                failures++;
                judge_twice(walk, &tally, 5, (unsigned)n);
            }
            wal_walk_destroy(walk);
            if (is_ok(opened) && kind != 3)
                break;
        }
    }
    print_message("%u failures\n", failures);
    assert_true(failures > 20);
}

/* A full disk refuses the salvage, and nothing is changed. */
static void a_full_disk_refuses_the_salvage(void **state)
{
    (void)state;
    struct wal_walk *walk = settled_walk(3, STEPS);
    struct wal_files files;
    struct tally tally = {0};
    uint64_t used = 0;
    wal_files_list(walk->sim, &files);
    for (size_t i = 0; i < files.count; i++)
        used += files.items[i].size;
    for (size_t i = 0; i < files.count; i++) {
        if (files.items[i].size == WAL_SEGMENT_SIZE_MIN)
            assert_true(env_sim_zero_sector(walk->sim, files.items[i].path, 8));
    }
    env_sim_set_disk_size(walk->sim, used);
    status opened =
        wal_open(env_sim_env(walk->sim), "data/wal", &walk->options, &walk->diag, &walk->wal);
    assert_int_equal(opened.code, STATUS_NOSPACE);
    env_sim_set_disk_size(walk->sim, 0);
    judge_twice(walk, &tally, 3, 0);
    assert_int_equal(tally.lost + tally.healed, 1);
    wal_walk_destroy(walk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_is_wrong_and_nothing_forgotten),
        cmocka_unit_test(every_single_sector),
        cmocka_unit_test(without_the_ring),
        cmocka_unit_test(lost_and_misdirected_writes),
        cmocka_unit_test(the_memory_lasts_until_the_repair_is_done),
        cmocka_unit_test(a_power_cut_during_the_salvage),
        cmocka_unit_test(a_power_cut_during_a_roll),
        cmocka_unit_test(a_fault_during_the_salvage),
        cmocka_unit_test(a_full_disk_refuses_the_salvage),
    };
    return cmocka_run_group_tests_name("wal salvage", tests, NULL, NULL);
}

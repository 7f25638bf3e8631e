/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_plan.c - chooses candidates, groups them, and chooses each group's method.
 *
 * P1  A group never mixes partitions or specs, since deletes apply within one partition and outputs
 *     stay in it. But files that move to another spec share groups, unless they have equality
 *     deletes.
 * P2  Every group makes progress: it has fewer outputs than inputs, or its outputs are no
 *     candidates, or they have no deletes, or the table's layout. So repeated planning ends with an
 * empty plan.
 * P3  Files keep the order of their commits, so that data that was written together stays together.
 * P4  If not all groups fit into `max-bytes`, those that save most files per byte come first.
 *
 * Tiers: an automatic compaction leaves a file that is much larger than all later ones together.
 *     Otherwise a stream would have the same rows rewritten every few seconds.
 */
#include "worker/compact/compact_plan.h"

#include "worker/duckdb/engine.h"

#include <stdlib.h>

#define COMPARE(a, b) (((a) > (b)) - ((a) < (b)))

static bool is_heavy(const struct compact_rules *rules, const struct compact_file *file)
{
    return file->delete_files >= rules->delete_files ||
           (file->deleted_rows > 0 &&
            (double)file->deleted_rows >= rules->delete_ratio * (double)file->rows);
}

static bool is_good_size(const struct compact_rules *rules, uint64_t size_bytes)
{
    return size_bytes >= rules->min_bytes && size_bytes <= rules->max_bytes;
}

/* P2: a file that cannot be cut would come out unchanged, however small the target is. */
static bool is_too_large(const struct compact_rules *rules, const struct compact_file *file)
{
    return file->size_bytes > rules->max_bytes && file->rows >= ENGINE_ROWS_MIN &&
           file->size_bytes > ENGINE_TARGET_BYTES_MIN / 5 * 9;
}

static bool is_leaving(const struct compact_rules *rules, const struct compact_file *file)
{
    return rules->changes_spec && file->spec_id != rules->output_spec;
}

bool compact_is_candidate(const struct compact_rules *rules, const struct compact_file *file)
{
    /* Sorted files of a fair size would lose their narrow bounds if they were merged. */
    uint64_t min_bytes =
        u64_min(rules->min_bytes, file->spread > 0 ? rules->target_bytes / 4 : UINT64_MAX);
    return rules->rewrite_all || is_leaving(rules, file) || file->size_bytes < min_bytes ||
           file->cluster != NULL || is_too_large(rules, file) || is_heavy(rules, file) ||
           file->is_unfit;
}

uint64_t compact_outputs(const struct compact_rules *rules, uint64_t size_bytes)
{
    ASSERT(rules->target_bytes > 0);
    uint64_t whole = size_bytes / rules->target_bytes;
    uint64_t rest = size_bytes % rules->target_bytes;
    if (whole == 0)
        return 1;
    if (rest == 0)
        return whole;
    /* A small rest is spread over the others while they grow by a tenth at most. */
    bool spread = rest <= rules->min_bytes && size_bytes / whole <= rules->target_bytes / 10 * 11;
    return spread ? whole : whole + 1;
}

/* --- what a group is worth --- */

/* One partition's run of candidates, or a part of it. */
struct run {
    struct compact_file *files;
    size_t count;
    uint64_t bytes, rows, row_groups, delete_files;
    bool heavy, unfit, must_decode, all_known;
};

static struct run run_of(const struct compact_rules *rules, struct compact_file *files,
                         size_t count)
{
    struct run run = {.files = files, .count = count, .all_known = true};
    ASSERT(count > 0);
    for (size_t i = 0; i < count; i++) {
        run.bytes += files[i].size_bytes;
        run.rows += files[i].rows;
        run.row_groups += files[i].row_groups;
        run.delete_files += files[i].delete_files;
        run.heavy |= is_heavy(rules, &files[i]);
        run.unfit |= files[i].is_unfit;
        run.must_decode |= files[i].must_decode;
        run.all_known &= files[i].row_groups > 0;
    }
    return run;
}

/* A rewrite must give fewer files or files of a good size, or planning would never end (P2). */
static bool makes_progress(const struct compact_rules *rules, const struct run *run)
{
    uint64_t outputs = compact_outputs(rules, run->bytes);
    return outputs < run->count || is_good_size(rules, run->bytes / outputs);
}

/* Whether the run is worth rewriting; if not, *out_why says why. */
static bool is_worth_it(const struct compact_rules *rules, const struct run *run,
                        enum compact_left *out_why)
{
    if (rules->rewrite_all || run->heavy || run->unfit || is_leaving(rules, run->files) ||
        run->files->cluster != NULL)
        return true;
    *out_why = COMPACT_LEFT_FEW;
    if (!(run->count > 1 &&
          (run->count >= rules->min_input_files || run->bytes > rules->target_bytes)) &&
        run->bytes <= rules->max_bytes)
        return false;
    *out_why = COMPACT_LEFT_NO_GAIN;
    return makes_progress(rules, run);
}

bool compact_has_large_groups(const struct compact_rules *rules, uint64_t bytes, uint64_t rows,
                              uint64_t row_groups)
{
    uint64_t count = u64_max(row_groups, 1);
    return bytes / count >= rules->row_group_bytes_min || rows / count >= rules->row_group_rows_min;
}

static enum compact_way way_of(const struct compact_rules *rules, const struct run *run)
{
    if (is_leaving(rules, run->files))
        return COMPACT_PART;
    if (rules->sort || rules->keeps_order)
        return COMPACT_SORT;
    if (rules->is_for_gpu || run->must_decode || run->heavy || !run->all_known || run->count < 2)
        return COMPACT_REWRITE;
    for (size_t i = 0; i < run->count; i++)
        if (is_too_large(rules, &run->files[i]))
            return COMPACT_REWRITE; /* it has to be cut */
    return compact_has_large_groups(rules, run->bytes, run->rows, run->row_groups)
               ? COMPACT_SPLICE
               : COMPACT_REWRITE;
}

/* --- groups --- */

struct planner {
    const struct compact_rules *rules;
    struct compact_plan *plan;
    uint64_t bytes; /* of all groups */
};

static void add_group(struct planner *planner, enum compact_way way, const struct run *run,
                      uint64_t outputs)
{
    struct compact_plan *plan = planner->plan;
    ASSERT(run->count > 0 && outputs > 0);
    /* Only a group that is being repartitioned may mix partitions (P1). */
    ASSERT(way == COMPACT_PART ||
           str_eq(run->files->partition, run->files[run->count - 1].partition));
    ASSERT(way != COMPACT_SPLICE || (run->count > 1 && !run->must_decode));
    planner->bytes += run->bytes;
    plan->groups[plan->group_count++] = (struct compact_group){.way = way,
                                                               .files = run->files,
                                                               .file_count = run->count,
                                                               .size_bytes = run->bytes,
                                                               .outputs = outputs,
                                                               .delete_files = run->delete_files};
}

/* Copied row groups need no rows of other files, so each output is a group of its own. */
static void add_splices(struct planner *planner, const struct run *run)
{
    const struct compact_rules *rules = planner->rules;
    uint64_t share = run->bytes / compact_outputs(rules, run->bytes);
    for (size_t from = 0, to; from < run->count; from = to) {
        uint64_t bytes = run->files[from].size_bytes;
        for (to = from + 1; to < run->count; to++) {
            uint64_t next = run->files[to].size_bytes;
            if (bytes >= share || bytes + next > rules->max_bytes)
                break;
            bytes += next;
        }
        struct run part = run_of(rules, run->files + from, to - from);
        if (part.count > 1)
            add_group(planner, COMPACT_SPLICE, &part, 1);
        else
            planner->plan->left[COMPACT_LEFT_NO_GAIN]++;
    }
}

/* How many of the first files stay for their size. */
static size_t count_upper_tiers(const struct compact_rules *rules, const struct run *run)
{
    enum { TIER_FACTOR = 4, TIER_BYTES_MIN = 1 << 20 };
    uint64_t later = run->bytes;
    size_t count = 0;
    if (!rules->has_limits || rules->rewrite_all || rules->sort || run->files->cluster != NULL)
        return 0;
    for (; count + 1 < run->count; count++) {
        const struct compact_file *file = &run->files[count];
        later -= file->size_bytes;
        if (file->size_bytes < TIER_BYTES_MIN || file->size_bytes / TIER_FACTOR < later ||
            file->size_bytes >= rules->min_bytes || file->delete_files > 0 || file->is_unfit ||
            is_leaving(rules, file))
            break;
    }
    return count;
}

/* `is_cut_short`: the run has no more files because of `max-bytes`. */
static void add_run(struct planner *planner, struct compact_file *files, size_t count,
                    bool is_cut_short)
{
    struct run run = run_of(planner->rules, files, count);
    enum compact_left why = COMPACT_LEFT_FEW;
    size_t kept = count_upper_tiers(planner->rules, &run);
    planner->plan->left[COMPACT_LEFT_NO_GAIN] += kept;
    run = run_of(planner->rules, files + kept, count - kept);
    if (!is_worth_it(planner->rules, &run, &why)) {
        planner->plan->left[is_cut_short ? COMPACT_LEFT_LIMIT : why] += run.count;
        return;
    }
    enum compact_way way = way_of(planner->rules, &run);
    if (way == COMPACT_SPLICE)
        add_splices(planner, &run);
    else
        add_group(planner, way, &run, compact_outputs(planner->rules, run.bytes));
}

static int by_partition(const void *left, const void *right)
{
    const struct compact_file *a = left, *b = right;
    if (a->spec_id != b->spec_id)
        return a->spec_id < b->spec_id ? -1 : 1;
    int order = str_cmp(a->partition, b->partition);
    order = order != 0 ? order : COMPARE(a->cluster == NULL, b->cluster == NULL);
    if (order == 0 && a->cluster != NULL)
        order = COMPARE(a->cluster->number, b->cluster->number);
    order = order != 0 ? order : COMPARE(a->arrival, b->arrival);
    return order != 0 ? order : COMPARE(a->index, b->index);
}

/* Whether a file may go into the group that begins with `first`; `is_keyed`: some file of the group
 * has equality deletes. */
static bool belongs_to(const struct compact_rules *rules, const struct compact_file *first,
                       const struct compact_file *file, bool is_keyed)
{
    bool is_same = first->spec_id == file->spec_id && str_eq(first->partition, file->partition);
    return (is_same && first->cluster == file->cluster) ||
           (is_leaving(rules, first) && is_leaving(rules, file) && !is_keyed && !file->is_keyed);
}

/* A sort needs room on the disk. But a group that could not fill a file would merge too little. */
uint64_t compact_sorted_bytes_max(const struct compact_rules *rules)
{
    return u64_min(rules->group_bytes_max, u64_max(rules->parted_bytes_max, rules->max_bytes));
}

static uint64_t group_bytes_max(const struct compact_rules *rules, const struct compact_file *first)
{
    if (is_leaving(rules, first))
        return rules->parted_bytes_max;
    if (first->cluster != NULL)
        return UINT64_MAX;
    return rules->keeps_order ? compact_sorted_bytes_max(rules) : rules->group_bytes_max;
}

/* Groups neighbouring files by partition, so that data written together stays together (P1, P3). */
static void add_partitions(struct planner *planner, struct compact_file *files, size_t count)
{
    const struct compact_rules *rules = planner->rules;
    for (size_t from = 0, to; from < count; from = to) {
        uint64_t bytes = files[from].size_bytes;
        bool is_keyed = files[from].is_keyed;
        uint64_t bytes_max = u64_min(group_bytes_max(rules, &files[from]), rules->bytes_max);
        for (to = from + 1; to < count && belongs_to(rules, &files[from], &files[to], is_keyed);
             to++) {
            if (to - from >= rules->group_files_max || bytes + files[to].size_bytes > bytes_max)
                break;
            bytes += files[to].size_bytes;
            is_keyed |= files[to].is_keyed;
        }
        add_run(planner, files + from, to - from,
                to < count && belongs_to(rules, &files[from], &files[to], is_keyed) &&
                    bytes + files[to].size_bytes > rules->bytes_max);
    }
}

static int by_bytes(const void *left, const void *right)
{
    const struct compact_group *a = left, *b = right;
    int order = COMPARE(a->size_bytes, b->size_bytes);
    return order != 0 ? order : COMPARE(a->files[0].index, b->files[0].index);
}
static int by_bytes_desc(const void *left, const void *right)
{
    return by_bytes(right, left);
}
static int by_files(const void *left, const void *right)
{
    const struct compact_group *a = left, *b = right;
    int order = COMPARE(a->file_count, b->file_count);
    return order != 0 ? order : COMPARE(a->files[0].index, b->files[0].index);
}
static int by_files_desc(const void *left, const void *right)
{
    return by_files(right, left);
}

/* P4. What a scan no longer opens, for each byte. */
static double worth_of(const struct compact_group *group)
{
    uint64_t fewer = group->file_count - u64_min(group->outputs, group->file_count);
    return (double)(fewer + group->delete_files) / (double)u64_max(group->size_bytes, 1);
}
static int by_worth_desc(const void *left, const void *right)
{
    int order = COMPARE(worth_of(right), worth_of(left));
    return order != 0 ? order : by_bytes(left, right);
}

static void put_in_order(const struct planner *planner)
{
    const struct compact_rules *rules = planner->rules;
    struct compact_plan *plan = planner->plan;
    uint64_t bytes_left = rules->bytes_max;
    static int (*const orders[])(const void *,
                                 const void *) = {[COMPACT_ORDER_BYTES_ASC] = by_bytes,
                                                  [COMPACT_ORDER_BYTES_DESC] = by_bytes_desc,
                                                  [COMPACT_ORDER_FILES_ASC] = by_files,
                                                  [COMPACT_ORDER_FILES_DESC] = by_files_desc};
    uint64_t taken = 0;
    size_t kept = 0;
    if (rules->order != COMPACT_ORDER_NONE && plan->group_count > 1)
        qsort(plan->groups, plan->group_count, sizeof *plan->groups, orders[rules->order]);
    else if (planner->bytes > bytes_left)
        qsort(plan->groups, plan->group_count, sizeof *plan->groups, by_worth_desc);
    for (size_t i = 0; i < plan->group_count; i++) {
        if (taken + plan->groups[i].file_count > rules->files_max ||
            plan->groups[i].size_bytes > bytes_left) {
            plan->left[COMPACT_LEFT_LIMIT] += plan->groups[i].file_count;
            continue;
        }
        bytes_left -= plan->groups[i].size_bytes;
        taken += plan->groups[i].file_count;
        plan->groups[kept++] = plan->groups[i];
    }
    ASSERT(taken <= rules->files_max);
    plan->group_count = kept;
}

static uint64_t count_files(const struct compact_plan *plan)
{
    uint64_t count = 0;
    for (size_t i = 0; i < plan->group_count; i++)
        count += plan->groups[i].file_count;
    for (size_t i = 0; i < COUNTOF(plan->left); i++)
        count += plan->left[i];
    return count;
}

status compact_plan_make(const struct compact_rules *rules, struct compact_file *files,
                         size_t file_count, struct arena *arena, struct diag *diag,
                         struct compact_plan *out)
{
    struct planner planner = {.rules = rules, .plan = out};
    size_t candidates = 0;
    *out = (struct compact_plan){0};
    out->groups = ARENA_ARRAY(arena, struct compact_group, file_count + 1);
    if (out->groups == NULL)
        return FAIL(diag, NOMEM, "no memory to plan the compaction of %zu files", file_count);
    for (size_t i = 0; i < file_count; i++) {
        if (!compact_is_candidate(rules, &files[i])) {
            out->left[COMPACT_LEFT_GOOD]++;
            continue;
        }
        struct compact_file candidate = files[i];
        files[i] = files[candidates];
        files[candidates++] = candidate;
    }
    if (candidates > 0)
        qsort(files, candidates, sizeof *files, by_partition);
    add_partitions(&planner, files, candidates);
    put_in_order(&planner);
    ASSERT(count_files(out) == file_count); /* each is in one group, or left for one reason */
    return OK;
}

const char *compact_left_name(enum compact_left left)
{
    static const char *const names[] = {"good-size", "too-few", "no-gain", "over-limit"};
    ASSERT((size_t)left < COUNTOF(names));
    return names[left];
}

uint64_t compact_plan_bytes(const struct compact_plan *plan)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < plan->group_count; i++)
        bytes += plan->groups[i].size_bytes;
    return bytes;
}

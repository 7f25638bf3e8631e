/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_divide.c - divides much work into pieces of whole partitions.
 *
 * 1. A survey streams all files and counts them by partition. Most partitions need nothing.
 * 2. The others are planned, as many together as memory holds, to learn what each would cost.
 * 3. If the limits do not allow all, the partitions that save most files per byte are taken.
 * 4. They are cut into pieces in the order of the manifests, so that a piece reads few of those.
 * 5. If there is more work than `engine-above-bytes`, the pieces are for the queue of an engine.
 */
#include "table/scan/health.h"
#include "worker/compact/compact_internal.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    FILE_MEMORY_BYTES = 4096, /* of a task's memory, for each file of a plan */
    PLAN_FILES_MAX = 100000,
    PIECE_TEXT_BYTES = 16 << 10, /* a task's input must hold a piece */
    PIECES_WANTED = 128
};

/* What the plans say of one partition. */
struct work {
    const struct scan_partition *partition;
    uint64_t held; /* its data files and delete files */
    uint64_t files, bytes, outputs, groups;
    double saved; /* files that a scan no longer opens */
    bool is_due, is_for_engine;
};

struct divider {
    struct compact_job *job;
    struct diag *diag;
    struct arena arena;
    struct scan_partitions partitions;
    struct work *works; /* in the order of the set */
    size_t capacity;
    bool lacks_row_ids;
};

static uint64_t plan_files_max(const struct compact_job *job)
{
    return u64_min(job->task->memory_bytes / FILE_MEMORY_BYTES, PLAN_FILES_MAX);
}

/* --- 2: the cost of each partition --- */

static status work_of(struct divider *divider, const struct scan_partition *partition,
                      struct work **out)
{
    struct scan_partition *own;
    if (!ARENA_GROW(&divider->arena, divider->works, divider->partitions.count, divider->capacity))
        return NO_MEMORY(divider->diag);
    TRY(scan_partitions_copy(&divider->partitions, partition, divider->diag, &own));
    *out = &divider->works[own->index];
    (*out)->partition = own;
    return OK;
}

static status weigh_group(struct divider *divider, const struct compact_group *group)
{
    uint64_t fewer = group->file_count - u64_min(group->outputs, group->file_count);
    for (size_t i = 0; i < group->file_count; i++) {
        const struct compact_file *file = &group->files[i];
        struct work *work;
        TRY(work_of(divider, divider->job->snapshot.files[file->index].partition, &work));
        work->is_due = true;
        work->files++;
        work->bytes += file->size_bytes;
        work->saved += (double)fewer / (double)group->file_count + (double)file->delete_files;
        work->groups += i == 0;
        work->outputs += i == 0 ? group->outputs : 0;
    }
    return OK;
}

/* `asked`: the partitions of the plan; NULL: all. The snapshot may have the deletes of others,
 * too. */
static status weigh(struct divider *divider, const struct scan_partitions *asked,
                    const struct compact_plan *plan)
{
    const struct compact_snapshot *snapshot = &divider->job->snapshot;
    struct work *work;
    for (size_t i = 0; i < snapshot->file_count; i++) {
        TRY(work_of(divider, snapshot->files[i].partition, &work));
        work->held++;
    }
    for (size_t i = 0; i < snapshot->delete_count; i++) {
        const struct compact_applied *delete = snapshot->deletes[i];
        if (asked != NULL && scan_partitions_find(asked, delete->partition->id) == NULL)
            continue;
        TRY(work_of(divider, delete->partition, &work));
        work->held++;
        work->is_due |= compact_is_idle(delete);
        work->saved += compact_is_idle(delete);
    }
    for (size_t i = 0; i < plan->group_count; i++)
        TRY(weigh_group(divider, &plan->groups[i]));
    for (size_t i = 0; i < COMPACT_LEFT_COUNT; i++)
        divider->job->report.left[i] += plan->left[i];
    divider->lacks_row_ids |= compact_lacks_row_ids(divider->job);
    return OK;
}

/* --- 3: the limits --- */

static int by_worth_desc(const void *left, const void *right)
{
    const struct work *a = left, *b = right;
    double x = a->saved / (double)u64_max(a->bytes, 1), y = b->saved / (double)u64_max(b->bytes, 1);
    if (x < y || x > y)
        return x < y ? 1 : -1;
    return (a->partition->index > b->partition->index) -
           (a->partition->index < b->partition->index);
}

static int by_index(const void *left, const void *right)
{
    const struct work *a = left, *b = right;
    return (a->partition->index > b->partition->index) -
           (a->partition->index < b->partition->index);
}

/* Returns the bytes of the partitions that stay due. */
static uint64_t keep_within_limits(struct divider *divider)
{
    struct compact_job *job = divider->job;
    struct compact_report *report = &job->report;
    size_t count = divider->partitions.count;
    uint64_t bytes = 0, files = 0;
    if (count == 0)
        return 0;
    qsort(divider->works, count, sizeof *divider->works, by_worth_desc);
    for (struct work *work = divider->works; work < divider->works + count; work++) {
        if (work->bytes > job->rules.bytes_max - bytes ||
            work->files > job->rules.files_max - files) {
            report->left[COMPACT_LEFT_LIMIT] += work->files;
            work->is_due = false;
            continue;
        }
        bytes += work->bytes;
        files += work->files;
        report->planned_groups += work->groups;
        report->added_files += job->dry_run ? work->outputs : 0;
    }
    qsort(divider->works, count, sizeof *divider->works, by_index);
    report->removed_files += job->dry_run ? files : 0;
    report->removed_bytes += job->dry_run ? bytes : 0;
    worker_task_log(job->task, LOG_INFO,
                    "planned: %" PRIu64 " files, %" PRIu64 " bytes, in %" PRIu64 " groups", files,
                    bytes, report->planned_groups);
    return bytes;
}

/* --- 4: pieces --- */

/* Takes partitions from *at on, that are for the same workers as the first. */
static status cut_piece(struct divider *divider, uint64_t bytes_wanted, size_t *at,
                        struct compact_piece *out)
{
    struct compact_job *job = divider->job;
    struct json_writer w;
    struct buf text;
    uint64_t held = 0, bytes = 0;
    bool is_for_engine = divider->works[*at].is_for_engine;
    buf_init(&text, &divider->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_array(&w);
    for (; *at < divider->partitions.count && bytes < bytes_wanted && text.size < PIECE_TEXT_BYTES;
         ++*at) {
        const struct work *work = &divider->works[*at];
        if (!work->is_due || work->is_for_engine != is_for_engine)
            continue;
        if (held > 0 && held + work->held > plan_files_max(job))
            break;
        scan_partition_write(work->partition, &divider->arena, &w);
        held += work->held;
        bytes += work->bytes;
    }
    jw_end(&w);
    TRY(buf_finish(&text, "a piece of a compaction", divider->diag));
    ASSERT(held > 0);
    *out =
        (struct compact_piece){arena_copy(job->task->arena, buf_view(&text)), bytes, is_for_engine};
    return out->partitions.data == NULL ? NO_MEMORY(divider->diag) : OK;
}

static bool is_whole(const struct compact_job *job)
{
    return json_get(job->task->input, "part") == NULL && job->listing == NULL &&
           job->sweeps == NULL;
}

/* These ask for one order or one count over all groups, or for groups of many partitions. */
static bool may_share(const struct compact_job *job)
{
    return is_whole(job) && !job->rules.changes_spec && job->rules.files_max == UINT64_MAX &&
           job->rules.order == COMPACT_ORDER_NONE;
}

static bool wants_engine(const struct compact_job *job, uint64_t bytes)
{
    return is_whole(job) && job->rules.has_engine && bytes > job->rules.engine_above_bytes;
}

void compact_tell_if_kept(const struct compact_job *job, uint64_t bytes)
{
    if (wants_engine(job, bytes))
        worker_task_log(job->task, LOG_WARN, "the work does not go to engine-queue, since %s",
                        may_share(job) && job->partial_progress
                            ? "files of the table have no row ids yet"
                            : "its options allow no parts");
}

/* 5. An engine may move the files of an old spec into the current one, which nobody asked for. */
static void choose_for_engine(struct divider *divider)
{
    struct compact_job *job = divider->job;
    const struct spec *current = job->table.metadata->spec;
    for (size_t i = 0; i < divider->partitions.count; i++) {
        struct work *work = &divider->works[i];
        work->is_for_engine = work->is_due && work->files > 0 && current != NULL &&
                              work->partition->spec->id == current->id;
        job->report.engine_bytes += work->is_for_engine ? work->bytes : 0;
    }
}

static status cut_pieces(struct divider *divider, bool for_engine, uint64_t bytes_wanted,
                         size_t *capacity, struct compact_pieces *out)
{
    for (size_t at = 0; at < divider->partitions.count;) {
        if (!divider->works[at].is_due || divider->works[at].is_for_engine != for_engine) {
            at++;
            continue;
        }
        if (!ARENA_GROW(divider->job->task->arena, out->items, out->count, *capacity))
            return NO_MEMORY(divider->diag);
        TRY(cut_piece(divider, bytes_wanted, &at, &out->items[out->count++]));
    }
    return OK;
}

static status make_pieces(struct divider *divider, struct compact_pieces *out)
{
    struct compact_job *job = divider->job;
    uint64_t bytes = keep_within_limits(divider);
    size_t capacity = 0;
    job->is_divided = true;
    *out = (struct compact_pieces){.may_share = may_share(job) && !divider->lacks_row_ids};
    if (!out->may_share)
        compact_tell_if_kept(job, bytes);
    else if (wants_engine(job, bytes))
        choose_for_engine(divider);
    out->may_share &= !job->dry_run;
    if (job->dry_run)
        return OK;
    uint64_t least = out->may_share ? bytes / PIECES_WANTED : UINT64_MAX;
    TRY(cut_pieces(divider, true, u64_max(job->rules.engine_part_bytes, least), &capacity, out));
    TRY(cut_pieces(divider, false, u64_max(job->rules.part_bytes, least), &capacity, out));
    /* Files that come meanwhile may use what is left of the limit. */
    for (size_t i = 0; i < out->count; i++)
        out->items[i].bytes_max += (job->rules.bytes_max - bytes) / out->count;
    return OK;
}

static void begin(struct divider *divider, struct compact_job *job, struct diag *diag)
{
    *divider = (struct divider){.job = job, .diag = diag, .partitions.arena = &divider->arena};
    arena_init(&divider->arena, allocator_heap(), job->task->memory_bytes);
}

static void forget_findings(struct compact_report *report)
{
    memset(report->left, 0, sizeof report->left);
    report->planned_groups = 0;
}

status compact_divide_plan(struct compact_job *job, const struct compact_plan *plan,
                           struct diag *diag, struct compact_pieces *out)
{
    struct divider divider;
    uint64_t bytes = compact_plan_bytes(plan);
    bool has_two = false;
    for (size_t i = 0; i < plan->group_count; i++)
        has_two |= !str_eq(plan->groups[i].files->partition, plan->groups->files->partition);
    bool is_much = has_two && bytes / 2 >= job->rules.part_bytes && !job->dry_run;
    if (!may_share(job) || compact_lacks_row_ids(job))
        return OK;
    if (!job->dry_run && !wants_engine(job, bytes) && compact_has_large_partition(job, plan))
        return compact_share_groups(job, plan, diag, out);
    if (!is_much && !wants_engine(job, bytes))
        return OK;
    begin(&divider, job, diag);
    forget_findings(&job->report);
    job->report.unmatched_files =
        job->view.data_files - u64_min(job->view.data_files, job->snapshot.file_count);
    status result = weigh(&divider, job->snapshot.scan.options.partitions, plan);
    if (is_ok(result))
        result = make_pieces(&divider, out);
    arena_deinit(&divider.arena);
    return result;
}

/* --- 1: the survey --- */

static status count_file(void *context, const struct scan_file *file, struct diag *diag)
{
    return table_health_add(context, file, diag);
}

/* `health` stays empty if the manifests have few files. */
static status survey(struct divider *divider, const struct scan_partitions *partitions,
                     struct table_health *health)
{
    struct compact_job *job = divider->job;
    struct table_scan_options options = compact_scan_options(job, partitions);
    struct table_scan scan;
    options.streams_deletes = true;
    table_scan_init(&scan, &options, &divider->arena, divider->diag);
    status result = table_scan_add_all(&scan, job->view.list_entries, job->view.list_entry_count);
    if (is_ok(result) && scan.streamed.files > plan_files_max(job))
        result = compact_each_file(job, &scan, count_file, health);
    table_scan_deinit(&scan);
    return result;
}

/* Never false where a plan would have a group (compact_plan.c). */
static bool may_have_work(const struct compact_rules *rules, const struct table_health *table,
                          const struct partition_health *own)
{
    bool is_leaving = rules->changes_spec && own->partition->spec->id != rules->output_spec;
    return rules->rewrite_all || rules->is_for_gpu || rules->keys.count > 0 || is_leaving ||
           table->has_global_deletes || own->delete_files > 0 || own->large_files > 0 ||
           (own->small_files > 1 &&
            (own->small_files >= rules->min_input_files || own->small_bytes > rules->target_bytes));
}

/* Plans the partitions from *at on, as many as memory holds. */
static status weigh_some(struct divider *divider, const struct table_health *health, size_t *at,
                         struct arena *arena)
{
    struct compact_job *job = divider->job;
    struct scan_partitions some = {.arena = arena};
    struct compact_plan plan;
    TRY(worker_task_check(job->task, divider->diag));
    worker_task_progress(job->task, "planning", *at, health->partitions.count, "partitions");
    for (uint64_t held = 0; *at < health->partitions.count; ++*at) {
        const struct partition_health *own = &health->items[*at];
        struct scan_partition *added;
        if (!may_have_work(&job->rules, health, own)) {
            job->report.left[COMPACT_LEFT_FEW] += own->small_files;
            job->report.left[COMPACT_LEFT_GOOD] += own->files - own->small_files;
            continue;
        }
        held += own->files + own->delete_files;
        if (some.count > 0 && held > plan_files_max(job))
            break;
        TRY(scan_partitions_copy(&some, own->partition, divider->diag, &added));
    }
    TRY(compact_choose(job, &some, arena, divider->diag, &plan));
    return weigh(divider, &some, &plan);
}

static status divide(struct divider *divider, const struct table_health *health,
                     struct compact_pieces *out)
{
    struct compact_job *job = divider->job;
    uint64_t files = 0, deletes = 0;
    struct arena arena;
    status result = OK;
    for (size_t i = 0; i < health->partitions.count; i++) {
        files += health->items[i].files;
        deletes += health->items[i].delete_files;
    }
    if (files + deletes <= plan_files_max(job) || health->partitions.count == 1)
        return OK;
    forget_findings(&job->report);
    job->report.unmatched_files = job->view.data_files - u64_min(job->view.data_files, files);
    arena_init(&arena, allocator_heap(), job->task->memory_bytes);
    for (size_t at = 0; at < health->partitions.count && is_ok(result); arena_reset(&arena))
        result = weigh_some(divider, health, &at, &arena);
    arena_deinit(&arena);
    TRY(result);
    return make_pieces(divider, out);
}

status compact_divide_table(struct compact_job *job, const struct scan_partitions *partitions,
                            struct diag *diag, struct compact_pieces *out)
{
    struct divider divider;
    struct table_health health = {.small_below = job->rules.min_bytes,
                                  .large_above = job->rules.max_bytes,
                                  .partitions.arena = &divider.arena};
    begin(&divider, job, diag);
    status result = survey(&divider, partitions, &health);
    if (is_ok(result))
        result = divide(&divider, &health, out);
    arena_deinit(&divider.arena);
    return result;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact.c - the task "compact": makes a plan and carries out its groups.
 *
 *   {"warehouse": "lake", "namespace": ["shop"], "table": "orders", "min-input-files": 2}
 *
 * C1  Every commit is under the fence of the task. A worker that was killed, or that lost its lease
 *     while it was suspended, leaves files that no snapshot names. The next attempt makes a new
 *     plan for the table as it is then.
 * C2  Data files are written once. When another writer committed first, only metadata is written
 *     again.
 * C3  Memory follows some partitions, not the table. Much work is divided into pieces
 *     (compact_divide.c), and each piece is planned for the table as it is when its turn comes.
 */
#include "base/property.h"
#include "table/delta/properties.h"
#include "table/hudi/follow.h"
#include "worker/compact/compact_internal.h"
#include "worker/run/task_parts.h"
#include "worker/snapshot_commit.h"

#include <inttypes.h>

enum { ROUNDS_MAX = 5 };

/* What a run is for. */
struct scope {
    const struct json
        *partitions;    /* for scan_partitions_read; NULL: all, or those that have changed */
    uint64_t spent_max; /* it ends when the report's spent_bytes are there */
    struct compact_pieces *pieces; /* gets them if the work is divided; NULL: this is a piece */
};

/* --- one plan --- */

static void log_plan(const struct compact_job *job, const struct compact_plan *plan)
{
    uint64_t files = 0;
    uint64_t bytes = 0;
    for (size_t i = 0; i < plan->group_count; i++) {
        files += plan->groups[i].file_count;
        bytes += plan->groups[i].size_bytes;
    }
    worker_task_log(job->task, LOG_INFO,
                    "planned: %" PRIu64 " of %zu files, %" PRIu64 " bytes, in %zu groups", files,
                    job->snapshot.file_count, bytes, plan->group_count);
}

static void count_planned(struct compact_job *job, const struct compact_plan *plan)
{
    struct compact_report *report = &job->report;
    report->groups = plan->group_count;
    report->groups_done = 0;
    if (job->is_divided) {
        report->left[COMPACT_LEFT_LIMIT] =
            u64_max(report->left[COMPACT_LEFT_LIMIT], plan->left[COMPACT_LEFT_LIMIT]);
        return;
    }
    report->planned_groups = plan->group_count;
    report->unmatched_files =
        job->view.data_files - u64_min(job->view.data_files, job->snapshot.file_count);
    memcpy(report->left, plan->left, sizeof report->left);
    for (size_t i = 0; i < plan->group_count && job->dry_run; i++) {
        report->removed_files += plan->groups[i].file_count;
        report->removed_bytes += plan->groups[i].size_bytes;
        report->added_files += plan->groups[i].outputs;
        report->clustered_bytes +=
            plan->groups[i].files->cluster != NULL ? plan->groups[i].size_bytes : 0;
    }
}

static bool has_idle_deletes(const struct compact_snapshot *snapshot)
{
    for (size_t i = 0; i < snapshot->delete_count; i++)
        if (compact_is_idle(snapshot->deletes[i]))
            return true;
    return false;
}

status compact_refuse_followed(const struct compact_job *job, const char *verb, struct diag *diag)
{
    const struct json *properties = job->table.metadata->properties;
    if (delta_mode_of(properties) == DELTA_BY_PATH || json_get(properties, HUDI_FOLLOWED) != NULL)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "The table is read-only: it follows a log that others write. %s it with "
                    "its own engine, or run: tarn table adopt",
                    verb);
    return OK;
}

static status carry_out(struct compact_job *job, const struct compact_plan *plan, struct diag *diag)
{
    count_planned(job, plan);
    if (job->sweeps == NULL)
        log_plan(job, plan);
    if (job->dry_run)
        return OK;
    if (plan->group_count > 0)
        TRY(compact_refuse_followed(job, "Compact", diag));
    if (job->listing != NULL)
        return compact_list_groups(job, plan, diag);
    job->known_snapshot = job->snapshot.id;
    job->has_committed = false;
    if (job->sweeps == NULL)
        TRY(compact_run_groups(job, plan, diag));
    if (job->has_committed || !has_idle_deletes(&job->snapshot))
        return OK;
    job->is_last_batch = true;
    return compact_commit(job, NULL, 0, diag);
}

/* --- rounds --- */

/* Refuses before the work what the commit would refuse. */
static status check_writable(struct compact_job *job, struct diag *diag)
{
    const struct snapshot_base base = remote_snapshot_base(job->task->env, &job->table);
    struct snapshot_writer writer;
    return snapshot_writer_init(&writer, &base, &job->view.arena, diag);
}

status compact_read_rules(struct compact_job *job, uint64_t spent_max, struct diag *diag)
{
    struct compact_rules *rules = &job->rules;
    bool is_usual = json_is_null(json_get(job->task->input, "strategy"));
    if (job->layout == NULL && is_usual && job->sweeps == NULL)
        TRY(compact_ask_layout(job->task, &job->table, diag, &job->layout));
    const struct clustering_keys keys =
        clustering_keys_get(job->layout, job->table.metadata->schema);
    TRY(compact_rules_read(job->task->input, job->table.metadata->properties, keys.count > 0, diag,
                           rules));
    rules->keys = keys;
    bool is_own = job->listing == NULL && job->sweeps == NULL; /* else an engine does the work */
    rules->is_for_gpu &= is_own;
    rules->keeps_order =
        keys.count > 0 || (is_own && is_usual && job->table.metadata->sort_order != NULL);
    rules->bytes_max = u64_min(rules->bytes_max, spent_max);
    rules->bytes_max -= u64_min(rules->bytes_max, job->report.spent_bytes);
    if (rules->files_max != UINT64_MAX)
        rules->files_max -= u64_min(rules->files_max, job->report.removed_files);
    TRY(file_rules_read(job->table.metadata, &job->view.arena, diag, &job->view.columns));
    job->view.columns.converts_units = rules->rewrite_all;
    return check_writable(job, diag);
}

static status find_partitions(struct compact_job *job, const struct scope *scope, struct diag *diag,
                              const struct scan_partitions **out)
{
    *out = NULL;
    if (scope->partitions == NULL)
        return job->rules.has_limits ? compact_find_changes(job, diag, out) : OK;
    struct scan_partitions *set = ARENA_NEW(&job->view.arena, struct scan_partitions);
    if (set == NULL)
        return NO_MEMORY(diag);
    set->arena = &job->view.arena;
    *out = set;
    return scan_partitions_read(set, scope->partitions, &job->view.specs, diag);
}

static status run_round(struct compact_job *job, const struct scope *scope, struct diag *diag)
{
    const struct scan_partitions *partitions;
    struct compact_plan plan;
    bool may_divide = scope->pieces != NULL && job->partial_progress;
    TRY(compact_view_open(job, json_get(job->task->input, "where"), diag));
    TRY(compact_read_rules(job, scope->spent_max, diag));
    TRY(find_partitions(job, scope, diag, &partitions));
    if (scope->pieces != NULL && job->report.commits == 0) {
        job->report.data_files = job->view.data_files;
        job->report.delete_files = job->view.delete_files;
    }
    if (scope->pieces != NULL && job->listing != NULL)
        compact_list_table(job);
    if (may_divide)
        TRY(compact_divide_table(job, partitions, diag, scope->pieces));
    if (may_divide && job->is_divided)
        return OK;
    TRY(compact_choose(job, partitions, &job->view.arena, diag, &plan));
    if (may_divide)
        TRY(compact_divide_plan(job, &plan, diag, scope->pieces));
    if (may_divide && job->is_divided)
        return OK;
    if (scope->pieces != NULL)
        compact_tell_if_kept(job, compact_plan_bytes(&plan));
    return carry_out(job, &plan, diag);
}

static status run_rounds(struct compact_job *job, const struct scope *scope, struct diag *diag)
{
    status result = OK;
    uint32_t round = 0;
    do {
        job->lost_before = job->report.groups_lost;
        job->plans_anew = job->leaves_others = false;
        result = run_round(job, scope, diag);
        compact_view_close(job);
    } while (is_ok(result) && compact_goes_on(job) && ++round < ROUNDS_MAX);
    ASSERT(!job->task->has_ended || !compact_goes_on(job));
    return result;
}

/* --- the task --- */

static status run_pieces(struct compact_job *job, const struct compact_pieces *pieces,
                         struct diag *diag)
{
    struct arena arena;
    status result = OK;
    arena_init(&arena, allocator_heap(), job->task->memory_bytes);
    for (size_t i = 0; i < pieces->count && is_ok(result); i++, arena_reset(&arena)) {
        uint64_t spent = job->report.spent_bytes;
        struct scope scope = {.spent_max =
                                  spent + u64_min(pieces->items[i].bytes_max, UINT64_MAX - spent)};
        worker_task_log(job->task, LOG_INFO, "piece %zu of %zu", i + 1, pieces->count);
        result = json_parse_document(&arena, pieces->items[i].partitions, diag, &scope.partitions);
        if (is_ok(result))
            result = run_rounds(job, &scope, diag);
    }
    arena_deinit(&arena);
    return result;
}

status compact_job_run(struct compact_job *job, struct diag *diag)
{
    const struct json *part = json_get(job->task->input, "part");
    struct compact_pieces pieces = {.count = 0};
    struct scope scope = {json_get(part, "partitions"), UINT64_MAX, &pieces};
    if (task_parts_are_open(job->task))
        return compact_collect_parts(job, diag);
    (void)json_as_u64(json_get(part, "max-bytes"), &scope.spent_max);
    TRY(run_rounds(job, &scope, diag));
    if (pieces.may_share && (pieces.count > 1 || job->report.engine_bytes > 0))
        TRY(compact_share(job, &pieces, diag));
    job->report.engine_bytes = job->dry_run ? job->report.engine_bytes : 0;
    TRY(run_pieces(job, &pieces, diag));
    if (!job->task->has_ended)
        compact_write_result(job, &job->report);
    return compact_check_reached(job, diag);
}

status compact_job_init(struct compact_job *job, struct worker_task *task, struct diag *diag)
{
    *job = (struct compact_job){.task = task,
                                .fetchers = task->requests,
                                .dry_run = property_flag(task->input, "dry-run", false),
                                .partial_progress =
                                    property_flag(task->input, "partial-progress.enabled", true),
                                .lock = PTHREAD_MUTEX_INITIALIZER};
    (void)json_as_u64(json_get(task->checkpoint, "spent-bytes"), &job->report.spent_bytes);
    TRY(remote_table_named(task->input, diag, &job->table));
    job->table.branch = json_text(task->input, "branch");
    return job->table.branch.size > 0 && json_text(task->input, "engine-queue").size > 0
               ? FAIL(diag, ILLEGAL_ARGUMENT, COMPACT_ONLY_MAIN)
               : OK;
}

status worker_compact(struct worker_task *task, struct diag *diag)
{
    struct compact_job job;
    TRY(compact_job_init(&job, task, diag));
    status result = compact_job_run(&job, diag);
    engine_close(job.engine);
    return result;
}

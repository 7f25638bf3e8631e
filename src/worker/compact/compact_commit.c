/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_commit.c - commits finished groups as a snapshot on top of the table's current one.
 *
 * Data files were written before and do not change here. When another writer commits first, only
 * the metadata is written again, some files of a few KiB. Rows that were deleted meanwhile are
 * deleted in the new files, too. A group is given up only if its inputs have left the table.
 */
#include "io/env/retry_wait.h"
#include "table/iceberg/replace.h"
#include "worker/compact/compact_internal.h"
#include "worker/snapshot_commit.h"

#include <time.h>

enum { ATTEMPTS_MAX = 1000 };

struct commit {
    struct compact_job *job;
    struct compact_made *made;
    size_t made_count;
    struct arena *arena; /* of the attempt */
    struct diag *diag;
    struct remote_table head; /* the table as it is now */
    struct compact_head now;  /* set when the table has changed since the plan */
    bool goes_on; /* the history continues the plan's: only then may delete files be removed */
    struct replace request;
    struct data_entry *added;
    struct replace_file *removed, *idle_deletes;
    struct replaced replaced;
};

/* --- what is asked for --- */

static bool has_moved(const struct commit *commit)
{
    return commit->head.metadata->current->id != commit->job->snapshot.id;
}

/* New data files keep the age of their data, so that equality deletes still apply to them. To files
 * in another spec these deletes never applied (L4). */
static void add_file(struct commit *commit, const struct compact_made *made,
                     const struct data_file *file)
{
    bool is_old = file->content == MANIFEST_FILE_DATA && !made->changes_spec;
    commit->added[commit->request.added_count++] = (struct data_entry){
        .file = *file,
        .status_of = MANIFEST_ADDED,
        .sequence_number = is_old ? commit->job->snapshot.sequence_number : DATA_INHERITS,
        .file_sequence_number = DATA_INHERITS};
}

/* After an upgrade to format version 3 the first commit assigns ids to rows that have none. The
 * plan did not know these ids, and the outputs would get other ones. */
static bool has_new_ids(const struct commit *commit, const struct compact_made *made)
{
    bool lacks_ids = false;
    for (size_t i = 0; i < made->input_count; i++)
        lacks_ids |= made->inputs[i]->first_row_id < 0;
    return lacks_ids && commit->job->table.metadata->format_version >= 3 && has_moved(commit);
}

/* Adds a group's data files and their deletes. */
static status add_group(struct commit *commit, struct compact_made *made)
{
    struct data_file *deletes = NULL;
    size_t count = 0;
    made->now = made->dropped == NULL ? made->deleted : NULL;
    made->is_lost |= (made->changes_spec && commit->now.has_new_keys) || has_new_ids(commit, made);
    if (has_moved(commit) && !made->is_lost)
        TRY(compact_look_late(commit->job, &commit->now, made, commit->arena, commit->diag));
    if (made->is_lost)
        return OK;
    if (made->now != NULL)
        TRY(compact_carry(commit->job, made, made->now, commit->arena, commit->diag, &deletes,
                          &count));
    for (size_t i = 0; i < made->output_count; i++)
        add_file(commit, made, &made->outputs[i]);
    for (size_t i = 0; i < count; i++)
        add_file(commit, made, &deletes[i]);
    for (size_t i = 0; i < made->input_count; i++)
        commit->removed[commit->request.removed_count++] = (struct replace_file){
            made->inputs[i]->path, made->inputs[i]->sequence_number, made->inputs[i]->snapshot_id};
    return OK;
}

/* --- delete files that apply to nothing --- */

/* A delete file is idle when all data files that it may apply to have been replaced. The plan had
 * all of them: later data is newer than the deletes, or was made of files that have left the table,
 * and then the group here is lost. Older data comes back only when somebody sets the table to an
 * earlier snapshot (look_back). */
bool compact_is_idle(const struct compact_applied *delete)
{
    ASSERT(delete->replaced + delete->leaving <= delete->files);
    return delete->knows_all && !delete->entry.file.has_content_offset &&
           delete->replaced + delete->leaving == delete->files;
}

static void count_one(void *context, struct compact_applied *delete)
{
    const bool *is_committed = context;
    delete->replaced += *is_committed;
    delete->leaving += !*is_committed;
}

/* Counts a group's inputs as replaced in the delete files that apply to them. */
static void count_leaving(const struct compact_job *job, const struct compact_made *made,
                          bool is_committed)
{
    for (size_t i = 0; i < made->input_count; i++)
        compact_each_delete(&job->snapshot, made->inputs[i], count_one, &is_committed);
}

/* Checks whether the table's history continues from the plan and this task's commits. */
static status look_back(struct commit *commit)
{
    const struct compact_job *job = commit->job;
    return remote_table_comes_from(job->task->remote, &commit->head, job->known_snapshot,
                                   job->snapshot.sequence_number, commit->arena, commit->diag,
                                   &commit->goes_on);
}

static bool has_delete_files(const struct compact_snapshot *snapshot)
{
    for (size_t i = 0; i < snapshot->delete_count; i++)
        if (!snapshot->deletes[i]->entry.file.has_content_offset)
            return true;
    return false;
}

static status add_idle_deletes(struct commit *commit)
{
    const struct compact_snapshot *snapshot = &commit->job->snapshot;
    commit->request.removed_delete_count = 0;
    TRY(ALLOCATE(commit->arena, commit->idle_deletes, snapshot->delete_count + 1, commit->diag));
    commit->request.removed_deletes = commit->idle_deletes;
    if (commit->now.is_other || !has_delete_files(snapshot))
        return OK;
    TRY(look_back(commit));
    if (!commit->goes_on)
        return OK;
    for (size_t i = 0; i < commit->made_count; i++)
        if (!commit->made[i].is_lost)
            count_leaving(commit->job, &commit->made[i], false);
    for (size_t i = 0; i < snapshot->delete_count; i++) {
        if (compact_is_idle(snapshot->deletes[i]))
            commit->idle_deletes[commit->request.removed_delete_count++] =
                (struct replace_file){.path = snapshot->deletes[i]->entry.file.path};
        snapshot->deletes[i]->leaving = 0;
    }
    return OK;
}

static status add_groups(struct commit *commit)
{
    size_t inputs = 0, outputs = 0;
    for (size_t i = 0; i < commit->made_count; i++) {
        inputs += commit->made[i].input_count;
        outputs += commit->made[i].output_count * 2; /* one delete file for each */
    }
    commit->removed = ARENA_ARRAY(commit->arena, struct replace_file, inputs + 1);
    commit->added = ARENA_ARRAY(commit->arena, struct data_entry, outputs + 1);
    if (commit->removed == NULL || commit->added == NULL)
        return NO_MEMORY(commit->diag);
    commit->request.removed_count = commit->request.added_count = 0;
    if (has_moved(commit))
        TRY(compact_look_head(commit->job, &commit->head, commit->arena, commit->diag,
                              &commit->now));
    for (size_t i = 0; i < commit->made_count; i++)
        commit->made[i].is_lost |= commit->now.is_other;
    for (size_t i = 0; i < commit->made_count; i++)
        if (!commit->made[i].is_lost)
            TRY(add_group(commit, &commit->made[i]));
    commit->request.removed = commit->removed;
    commit->request.added = commit->added;
    return add_idle_deletes(commit);
}

/* Gives up groups with an input that has left the table. */
static void give_up_gone(struct commit *commit)
{
    for (size_t i = 0; i < commit->made_count; i++) {
        struct compact_made *made = &commit->made[i];
        for (size_t j = 0; j < made->input_count; j++)
            for (size_t k = 0; k < commit->replaced.gone_count; k++)
                made->is_lost |= str_eq(made->inputs[j]->path, commit->replaced.gone[k]->path);
    }
}

/* --- one attempt --- */

/* Makes the new files durable before a snapshot names them. */
static status sync_files(struct commit *commit)
{
    struct object_store *store = commit->job->table.store;
    size_t count = commit->request.added_count;
    struct str *locations = ARENA_ARRAY(commit->arena, struct str, count + 1);
    if (locations == NULL)
        return NO_MEMORY(commit->diag);
    for (size_t i = 0; i < count; i++)
        TRY(remote_table_file(&commit->head, commit->arena, commit->added[i].file.path,
                              commit->diag, &locations[i]));
    return count == 0 ? OK : store->ops->sync(store, locations, count, commit->diag);
}

/* Keeps the written manifests for the next commit. */
static void keep_written(struct commit *commit)
{
    const struct snapshot_made *made = &commit->replaced.made;
    for (size_t i = 0; i < made->file_count; i++)
        table_reader_keep(&commit->job->reader, made->files[i].location, made->files[i].bytes);
}

static void add_up(struct compact_report *report, const struct compact_made *made)
{
    report->removed_files += made->input_count;
    report->added_files += made->output_count;
    for (size_t i = 0; i < made->input_count; i++) {
        report->removed_bytes += made->inputs[i]->size_bytes;
        report->clustered_bytes += made->is_for_keys ? made->inputs[i]->size_bytes : 0;
    }
    for (size_t i = 0; i < made->output_count; i++)
        report->added_bytes += (uint64_t)made->outputs[i].size_bytes;
}

/* Whether this commit is the last one of the task. If so, it also ends the task, and the result is
 * final. */
static bool is_last(const struct commit *commit)
{
    const struct compact_job *job = commit->job;
    struct compact_report report = job->report;
    if (job->is_divided || job->sweeps != NULL || !job->is_last_batch || compact_goes_on(job))
        return false;
    for (size_t i = 0; i < commit->made_count; i++) {
        if (commit->made[i].is_lost)
            return false;
        add_up(&report, &commit->made[i]);
    }
    report.commits++;
    report.removed_delete_files += (uint64_t)commit->replaced.removed_delete_files;
    compact_write_result(job, &report);
    return true;
}

static bool may_list(void *context, const struct manifest_file *list_entry)
{
    return table_scan_may_list(context, list_entry);
}

/* Each attempt writes its own delete files, and no snapshot names those of one that was refused. */
static void forget_carried(struct commit *commit)
{
    for (size_t i = 0; i < commit->request.added_count; i++)
        if (commit->added[i].file.content != MANIFEST_FILE_DATA)
            remote_forget_file(&commit->job->table, commit->added[i].file.path, commit->arena);
}

static bool loses_rows(const struct commit *commit)
{
    bool loses = false;
    for (size_t i = 0; i < commit->made_count; i++)
        loses |= commit->made[i].loses_rows && !commit->made[i].is_lost;
    return loses;
}

/* *out_done: nothing is left to be committed. COMMIT_FAILED: another writer was faster. */
static status try_once(struct commit *commit, bool *out_done)
{
    struct compact_job *job = commit->job;
    if (commit->head.metadata->current == NULL)
        return FAIL(commit->diag, CANCELLED, "the table was emptied meanwhile");
    TRY(add_groups(commit));
    *out_done = commit->request.removed_count + commit->request.removed_delete_count == 0;
    if (*out_done)
        return OK;
    commit->request.base = remote_snapshot_base(job->task->env, &commit->head);
    commit->request.operation = loses_rows(commit) ? "overwrite" : "replace";
    commit->request.properties = job->erasing == NULL ? NULL : &job->erasing->label;
    commit->request.property_count = job->erasing != NULL;
    commit->request.may_list = may_list;
    commit->request.context = &job->snapshot.scan;
    TRY(replace_files(&commit->request, &job->reader.base, commit->arena, commit->diag,
                      &commit->replaced));
    if (commit->replaced.gone_count > 0) {
        give_up_gone(commit);
        forget_carried(commit);
        return try_once(commit, out_done);
    }
    TRY(sync_files(commit));
    *out_done = true;
    TRY(remote_snapshot_commit(job->task, &commit->head, &commit->request.base,
                               &commit->replaced.made, is_last(commit), commit->arena,
                               commit->diag));
    keep_written(commit);
    job->known_snapshot = commit->goes_on ? commit->request.base.snapshot_id : -1;
    job->report.removed_delete_files += (uint64_t)commit->replaced.removed_delete_files;
    return OK;
}

/* Removes outputs that no snapshot names and none will. */
static void forget_outputs(struct compact_job *job, const struct compact_made *made)
{
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 20);
    for (size_t i = 0; i < made->output_count; i++, arena_reset(&arena))
        remote_forget_file(&job->table, made->outputs[i].path, &arena);
    arena_deinit(&arena);
}

static void count(struct compact_job *job, const struct compact_made *made, size_t made_count)
{
    struct compact_report *report = &job->report;
    for (size_t i = 0; i < made_count; i++) {
        report->groups_lost += made[i].is_lost;
        if (made[i].is_lost) {
            worker_task_log(job->task, LOG_WARN,
                            "%zu files have left the table: their outputs are removed, "
                            "and a new plan is made",
                            made[i].input_count);
            forget_outputs(job, &made[i]);
            continue;
        }
        count_leaving(job, &made[i], true);
        add_up(report, &made[i]);
    }
}

status compact_commit(struct compact_job *job, struct compact_made *made, size_t made_count,
                      struct diag *diag)
{
    struct arena arena;
    bool done = false;
    status result = OK;
    arena_init(&arena, allocator_heap(), job->task->memory_bytes);
    struct retry retry = {.policy = retry_policy_of_commits(ATTEMPTS_MAX)};
    while (!done) {
        struct commit commit = {.job = job,
                                .made = made,
                                .made_count = made_count,
                                .arena = &arena,
                                .diag = diag,
                                .head = job->table};
        bool is_fresh = retry.failures == 0 && !job->has_committed;
        result = worker_task_check(job->task, diag);
        if (!is_fresh)
            commit.head.store = NULL;
        if (is_ok(result) && !is_fresh)
            result = remote_table_load(job->task->remote, &arena, diag, &commit.head);
        if (is_ok(result))
            result = try_once(&commit, &done);
        if (result.code == STATUS_COMMIT_FAILED)
            forget_carried(&commit);
        if (!is_fresh)
            remote_table_close(&commit.head);
        arena_reset(&arena);
        if (!retry_after_lost_race(&retry, result, diag))
            break;
        done = false;
        job->report.retries++;
    }
    arena_deinit(&arena);
    TRY(result);
    job->report.commits++;
    job->has_committed = true;
    count(job, made, made_count);
    return OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erase_branch.c - removes the rows from one branch.
 *
 * Each round looks at the branch as it is now, and does the first thing that is still needed: data
 * files, then equality delete files, then the entries of deleted files in the manifests.
 */
#include "io/env/retry_wait.h"
#include "table/iceberg/erased.h"
#include "table/iceberg/replace.h"
#include "worker/duckdb/columns.h"
#include "worker/erase/erase_internal.h"
#include "worker/snapshot_commit.h"

enum { COMMITS_MAX = 12, RACES_MAX = 1000 };

status erase_open_view(struct erase *self, struct str branch, struct diag *diag)
{
    struct compact_job *job = &self->job;
    job->table.branch = str_is(branch, "main") ? STR("") : branch;
    job->table.loads_all = branch.size == 0;
    TRY(compact_view_open(job, NULL, diag));
    if (str_eq_nocase(job->table.metadata->uuid, json_text(self->order, "table-uuid")))
        return OK;
    return FAIL(diag, NO_SUCH_TABLE, "Another table has taken the name meanwhile");
}

/* --- data files --- */

status erase_check_types(const struct erase *self, struct diag *diag)
{
    struct diag why = {.count = 0};
    struct column ignored;
    struct buf schema;
    buf_init(&schema, self->task->arena, SIZE_MAX);
    TRY(table_write_stored_schema(self->job.table.metadata, diag, &schema));
    const status result = columns_of_schema(schema.arena, buf_view(&schema), &why, &ignored);
    struct str text = str_from(diag_message(&why, result.code));
    if (result.code != STATUS_UNSUPPORTED)
        return OK;
    text.size = (size_t)i64_max(str_rfind(text, '.'), 0);
    return FAIL(diag, UNSUPPORTED, "%.*s. " ERASE_BY_ENGINE, STR_ARG(text));
}

static status explain(const struct compact_job *job, status failure, struct diag *diag)
{
    if (is_ok(failure) || job->refused_count == 0)
        return failure;
    diag_reset(diag);
    return FAIL(diag, ILLEGAL_ARGUMENT, "A file with the rows cannot be rewritten: %.*s",
                STR_ARG(job->refused->why));
}

/* Each file is a group of its own, so the table keeps its layout. */
static status rewrite_data(struct erase *self, struct diag *diag)
{
    struct compact_job *job = &self->job;
    struct arena *arena = &job->view.arena;
    struct compact_plan plan = {.group_count = 0};
    struct compact_file *files = NULL;
    TRY(erase_check_types(self, diag));
    TRY(compact_snapshot_read(job, NULL, arena, diag));
    TRY(compact_read_tracked(job, arena, diag));
    TRY(ALLOCATE(arena, files, job->snapshot.file_count + 1, diag));
    TRY(ALLOCATE(arena, plan.groups, job->snapshot.file_count + 1, diag));
    for (size_t i = 0; i < job->snapshot.file_count; i++) {
        const struct compact_source *source = &job->snapshot.files[i];
        if (!source->is_parquet)
            return FAIL(diag, UNSUPPORTED, ERASE_NOT_PARQUET);
        if (source->stays)
            continue;
        files[i] = (struct compact_file){
            .index = i, .size_bytes = source->size_bytes, .rows = source->rows};
        plan.groups[plan.group_count++] =
            (struct compact_group){COMPACT_REWRITE, &files[i], 1, source->size_bytes, .outputs = 1};
    }
    job->known_snapshot = job->snapshot.id;
    job->has_committed = job->plans_anew = false;
    job->report.groups = plan.group_count;
    job->report.groups_done = 0;
    return explain(job, compact_run_groups(job, &plan, diag), diag);
}

/* --- delete files and manifests --- */

static bool is_renewed(void *context, const struct manifest_file *list_entry)
{
    const struct erase *self = context;
    const struct erase_sum *sum = hash_table_find(&self->manifests, hash128(list_entry->path, 0));
    return sum != NULL && (sum->has_bounds || sum->may_have_bounds);
}

static bool may_list(void *context, const struct manifest_file *list_entry)
{
    const struct erase *self = context;
    const struct erase_sum *sum = hash_table_find(&self->manifests, hash128(list_entry->path, 0));
    return sum != NULL && sum->has_keys;
}

static status commit_metadata(struct erase *self, bool has_keys, struct diag *diag)
{
    struct compact_job *job = &self->job;
    struct arena *arena = &job->view.arena;
    struct replaced replaced;
    struct erase_keys keys;
    buf_init(&keys.added, arena, SIZE_MAX);
    buf_init(&keys.removed, arena, SIZE_MAX);
    if (has_keys)
        TRY(erase_rewrite_keys(self, diag, &keys));
    struct replace request = {.base = remote_snapshot_base(self->task->env, &job->table),
                              .operation = "replace",
                              .added = BUF_ITEMS(keys.added, struct data_entry),
                              .added_count = BUF_COUNT(keys.added, struct data_entry),
                              .removed_deletes = BUF_ITEMS(keys.removed, struct replace_file),
                              .removed_delete_count = BUF_COUNT(keys.removed, struct replace_file),
                              .may_list = may_list,
                              .is_renewed = is_renewed,
                              .context = self,
                              .properties = &self->erasing.label,
                              .property_count = 1};
    /* In format version 1, the time is what tells this snapshot from its parent. */
    request.base.now_ms =
        i64_max(request.base.now_ms, job->table.metadata->current->timestamp_ms + 1);
    TRY(replace_files(&request, &job->reader.base, arena, diag, &replaced));
    const status result = remote_snapshot_commit(self->task, &job->table, &request.base,
                                                 &replaced.made, false, arena, diag);
    for (size_t i = 0; i < request.added_count && result.code == STATUS_COMMIT_FAILED; i++)
        remote_forget_file(&job->table, request.added[i].file.path, arena);
    return result;
}

/* --- rounds --- */

static status run_round(struct erase *self, struct str branch, struct str ranges, struct diag *diag,
                        bool *out_is_clean)
{
    struct compact_job *job = &self->job;
    struct erase_sum sum = {.rows = 0};
    TRY(erase_open_view(self, branch, diag));
    const struct table_snapshot *head = job->table.metadata->current;
    if (head != NULL)
        TRY(erase_survey(self, head, 1, diag, &sum));
    if (sum.is_lost)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "The branch %.*s has lost a manifest. Run `tarn table repair` first",
                    STR_ARG(branch));
    *out_is_clean = head == NULL || (!erase_sum_holds(&sum) && !sum.may_have_bounds &&
                                     !erased_ranges_have(ranges, erased_position_of(head->json)));
    if (*out_is_clean)
        return OK;
    TRY(compact_read_rules(job, UINT64_MAX, diag));
    job->view.filter = self->filter.bounds;
    return sum.has_data ? rewrite_data(self, diag) : commit_metadata(self, sum.has_keys, diag);
}

status erase_clean_branch(struct erase *self, struct str branch, struct str ranges,
                          struct diag *diag)
{
    struct retry retry = {.policy = retry_policy_of_commits(RACES_MAX)};
    bool is_clean = false;
    for (size_t commits = 0; commits < COMMITS_MAX;) {
        const status result = run_round(self, branch, ranges, diag, &is_clean);
        compact_view_close(&self->job);
        if (retry_after_lost_race(&retry, result, diag))
            continue;
        if (!is_ok(result) || is_clean)
            return result;
        commits++;
    }
    return FAIL(diag, ILLEGAL_ARGUMENT,
                "The branch %.*s still has the rows after %d removals. Stop the writer that adds "
                "them, or run `tarn table verify` if there is none",
                STR_ARG(branch), COMMITS_MAX);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_program.c - plans a compaction that a program carries out, with Spark or Trino.
 *
 * No engine knows `part` and `limits`, and a condition on rows cannot say "these partitions" for
 * all transforms and specs. So this worker plans as for itself, and names the files. The program's
 * input gets the member "plan":
 *
 *   "result"  what a dry run would answer
 *   "table"   its "snapshot-id", "data-files" and "bytes"
 *   "groups"  each with "spec-id" and "outputs" of its new files, the "partitions" of its files
 *             (scan_partition_write), and "files", each {"path": ..., "bytes": ...}. For a
 *             clustered table also the keys, and the "mark" that the new files' paths must have.
 *   "target-file-size-bytes", "max-file-size-bytes", "max-file-group-size-bytes"
 *
 * A program of the user's may need no plan, and know options that this worker refuses. So a failure
 * is left to the program: the plan is then {"error": ..., "is-lasting": ...}.
 */
#include "base/property.h"
#include "worker/compact/compact_internal.h"
#include "worker/run/task_parts.h"

static void write_table(const struct compact_job *job, struct json_writer *w)
{
    jw_put_object(w, "table");
    jw_key(w, "snapshot-id");
    if (job->listing->snapshot_id == -1)
        jw_null(w);
    else
        jw_i64(w, job->listing->snapshot_id);
    jw_put_u64(w, "data-files", job->report.data_files);
    jw_put_u64(w, "bytes", job->listing->table_bytes);
    jw_end(w);
}

static status write_plan(struct worker_task *task, struct compact_listing *listing,
                         struct diag *diag)
{
    struct json_writer *w = &listing->w;
    struct compact_job job;
    TRY(compact_job_init(&job, task, diag));
    job.listing = listing;
    jw_object(w);
    jw_put_array(w, "groups");
    TRY(compact_job_run(&job, diag));
    compact_list_end(listing);
    jw_end(w);
    write_table(&job, w);
    jw_put_u64(w, "target-file-size-bytes", job.rules.target_bytes);
    jw_put_u64(w, "max-file-size-bytes", job.rules.max_bytes);
    jw_put_u64(w, "max-file-group-size-bytes", job.rules.group_bytes_max);
    TRY(buf_finish(&task->result, "the plan of a compaction", diag));
    jw_put_raw(w, "result", buf_view(&task->result));
    jw_end(w);
    return buf_finish(&listing->text, "the plan of a compaction", diag);
}

static status plan_or_error(struct worker_task *task, struct compact_listing *listing,
                            struct diag *diag)
{
    struct json_writer *w = &listing->w;
    struct diag why = {.count = 0};
    json_writer_init(w, &listing->text);
    status planned = write_plan(task, listing, &why);
    enum status_class class = status_class_of(planned.code);
    buf_clear(&task->result);
    TRY(worker_task_check(task, diag));
    if (is_ok(planned))
        return OK;
    listing->delete_count = 0;
    buf_init(&listing->text, task->arena, SIZE_MAX);
    json_writer_init(w, &listing->text);
    jw_object(w);
    jw_put_cstr(w, "error", diag_message(&why, planned.code));
    jw_put_bool(w, "is-lasting",
                class == CLASS_INVALID || class == CLASS_NOT_FOUND || class == CLASS_DENIED);
    jw_end(w);
    return buf_finish(&listing->text, "the plan of a compaction", diag);
}

/* An engine that rewrites some files of a table cannot know which delete files are idle then. Its
 * program asks for their removal by the member "sweep" of its result. */
static status sweep(struct worker_task *task, const struct compact_listing *listing,
                    struct diag *diag)
{
    static const char *const replaced[] = {"sweep", "removed-delete-files", NULL};
    const struct json_limits limits = json_limits_request();
    struct str text = arena_copy(task->arena, buf_view(&task->result));
    const struct json *result = NULL;
    struct diag why = {.count = 0};
    struct compact_job job;
    struct json_writer w;
    if (text.size == 0 || !is_ok(json_parse(task->arena, text, &limits, NULL, &result)) ||
        !property_flag(result, "sweep", false))
        return OK;
    TRY(compact_job_init(&job, task, diag));
    job.sweeps = listing;
    status swept = compact_job_run(&job, &why);
    engine_close(job.engine);
    if (!is_ok(swept)) /* the program's work is done, and a later compaction finds them again */
        worker_task_log(task, LOG_WARN, "could not remove idle delete files: %s",
                        diag_message(&why, swept.code));
    uint64_t removed = json_u64_or(result, "removed-delete-files", 0);
    buf_clear(&task->result);
    json_writer_init(&w, &task->result);
    jw_object(&w);
    (void)jw_members(&w, result, replaced);
    jw_put_u64(&w, "removed-delete-files", removed + job.report.removed_delete_files);
    jw_end(&w);
    return OK;
}

/* With access control, an engine must not choose the files: a manifest may name those of another
 * table, and the engine may have the keys to copy their rows. Nor may it if the table has a name
 * mapping, because it would drop the columns that the mapping lacks. */
static bool needs_plan(struct worker_task *task)
{
    struct remote_table table = {.store = NULL};
    struct diag ignored = {.count = 0};
    if (json_get(task->input, "part") != NULL || json_get(task->input, "limits") != NULL ||
        property_flag(task->input, "dry-run", false) ||
        !is_ok(remote_table_named(task->input, &ignored, &table)) ||
        !is_ok(remote_table_find_root(task->remote, task->arena, &ignored, &table)) ||
        table.is_confined)
        return true;
    /* The engine may have keys that this worker lacks, so only the metadata has to load. */
    (void)is_ok(remote_table_load(task->remote, task->arena, &ignored, &table));
    bool has_mapping =
        table.metadata != NULL && table_property(table.metadata, NAME_MAPPING_PROPERTY).size > 0;
    const struct json *layout = NULL;
    bool is_clustered = !is_ok(compact_ask_layout(task, &table, &ignored, &layout)) ||
                        json_get(layout, CLUSTERING_OPTION) != NULL;
    remote_table_close(&table);
    return has_mapping || is_clustered;
}

status worker_compact_by_program(struct worker_task *task, const char *path, struct diag *diag)
{
    struct compact_listing listing = {.deletes = NULL};
    buf_init(&listing.text, task->arena, SIZE_MAX);
    if (task_parts_are_open(task)) /* a worker without the program has divided it */
        return worker_compact(task, diag);
    if (json_text(task->input, "branch").size > 0)
        return FAIL(diag, ILLEGAL_ARGUMENT, COMPACT_ONLY_MAIN);
    if (needs_plan(task))
        TRY(plan_or_error(task, &listing, diag));
    TRY(worker_run_program(task, path, buf_view(&listing.text), diag));
    return listing.text.size > 0 ? sweep(task, &listing, diag) : OK;
}

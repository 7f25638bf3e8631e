/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_view.c - the table as one plan sees it: its metadata, its manifest list and the
 * condition.
 */
#include "table/scan/where.h"
#include "worker/compact/compact_internal.h"
#include "worker/snapshot_commit.h"

static status read_where(struct compact_job *job, const struct json *where, struct diag *diag)
{
    struct compact_view *view = &job->view;
    struct scan_binder binder = {.arena = &view->arena,
                                 .schema = job->table.metadata->schema,
                                 .is_typed_in = true,
                                 .diag = diag};
    const struct scan_expr *expr;
    struct str text;
    if (json_as_str(where, &text))
        TRY(scan_where_parse(&view->arena, text, diag, &where));
    TRY(scan_expr_parse(&binder, where, &expr));
    return scan_filter_make(&binder, expr, &view->filter);
}

status compact_view_open(struct compact_job *job, const struct json *where, struct diag *diag)
{
    struct compact_view *view = &job->view;
    *view = (struct compact_view){.list_entry_count = 0};
    arena_init(&view->arena, allocator_heap(), job->task->memory_bytes);
    job->reader = remote_reader(&job->table);
    job->reader.memory_bytes = u64_min(job->task->memory_bytes / 4, 2 * (size_t)TABLE_READER_BYTES);
    TRY(remote_table_load(job->task->remote, &view->arena, diag, &job->table));
    TRY(scan_specs_of(job->table.metadata, &view->arena, diag, &view->specs));
    TRY(read_where(job, where, diag));
    TRY(snapshot_read_list(&job->reader.base, job->table.metadata,
                           table_current_json(job->table.metadata), &view->arena, diag,
                           &view->list_entries, &view->list_entry_count));
    for (const struct manifest_file *list_entry = view->list_entries;
         list_entry != NULL && list_entry < view->list_entries + view->list_entry_count;
         list_entry++)
        *(list_entry->content == MANIFEST_DATA ? &view->data_files : &view->delete_files) +=
            (uint64_t)list_entry->added_files + (uint64_t)list_entry->existing_files;
    return OK;
}

void compact_view_close(struct compact_job *job)
{
    table_reader_deinit(&job->reader);
    remote_table_close(&job->table);
    job->table.metadata = NULL;
    arena_deinit(&job->view.arena);
}

struct table_scan_options compact_scan_options(struct compact_job *job,
                                               const struct scan_partitions *partitions)
{
    struct scan_filter *filter = &job->view.filter;
    return (struct table_scan_options){.reader = &job->reader.base,
                                       .schema = job->table.metadata->schema,
                                       .specs = job->view.specs,
                                       .filter = filter->expr->kind == SCAN_TRUE ? NULL : filter,
                                       .partitions = partitions};
}

status compact_each_file(struct compact_job *job, struct table_scan *scan, compact_take_file *take,
                         void *context)
{
    enum { BETWEEN_REPORTS = 4096 };
    status result = OK;
    bool found = true;
    for (uint64_t count = 0; is_ok(result) && found; count++) {
        struct scan_file file;
        if (count % BETWEEN_REPORTS == BETWEEN_REPORTS - 1) {
            worker_task_progress(job->task, "reading manifests", scan->at, scan->streamed.count,
                                 "manifests");
            result = worker_task_check(job->task, scan->diag);
        }
        if (is_ok(result))
            result = table_scan_next(scan, &file, &found);
        if (is_ok(result) && found)
            result = take(context, &file, scan->diag);
    }
    return result;
}

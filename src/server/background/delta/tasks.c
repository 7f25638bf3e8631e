/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tasks.c - the tasks of Delta logs and Hudi timelines, in the queue "catalog".
 *
 * Following brings a table one version ahead, and repeats until the log has no newer version. The
 * adoption of a Hudi table also shuts out Hudi's writers. Tidying writes a checkpoint, and deletes
 * the files that are beyond the log's retention.
 */
#include "base/property.h"
#include "server/background/delta/files.h"
#include "server/background/scheduler/catalog_work.h"
#include "state/catalog/delta/delta.h"
#include "state/catalog/hive/hive.h"
#include "state/catalog/ident.h"
#include "table/delta/tidy.h"
#include "table/delta/to_iceberg/follow.h"
#include "table/hudi/follow.h"

#include <inttypes.h>

struct delta_task {
    struct foreign_table_files files;
    struct catalog_work *work;
    struct catalog_delta_log log;

    struct str metadata, body;
    int64_t version;
    struct str instant;
    bool has_more;
    struct delta_tidied tidied;
    struct gate_outcome outcome;
};

static status prepare(struct catalog_work *work, struct catalog_context *context)
{
    const struct catalog_table_place *place = &work->place;

    TRY(ALLOCATE(work->arena, work->delta, 1, context->diag));
    work->delta->work = work;
    if (property_flag(work->input, "dry-run", false))
        return FAIL(context->diag, ILLEGAL_ARGUMENT, "this task has no dry run");
    (void)json_as_str(json_get(work->input, "warehouse"), &work->warehouse);
    TRY(catalog_ident_read(work->input, "table", "the task", work->arena, context->diag,
                           &work->ident));
    status found = catalog_table_place(context, work->warehouse, &work->ident, &work->place);
    if (found.code == STATUS_NO_SUCH_TABLE && work->task->work.owner.user.size == 0) {
        diag_reset(context->diag); /* it was dropped or renamed, and needs nothing */
        work->delta->log.state.version = work->delta->version = -1;
        return OK;
    }
    TRY(found);
    TRY(catalog_delta_get(context, place->warehouse.id, place->table.object_id, &work->delta->log));
    work->delta->version = work->delta->log.state.version;
    return OK;
}

static status go_on(struct foreign_store *self, uint64_t files, struct diag *diag)
{
    struct purge_host *host = CONTAINER_OF(self, struct delta_task, files.all.base)->work->host;

    (void)files;
    return host->go_on(host) ? OK : FAIL(diag, CANCELLED, "the task was stopped; it will go on");
}

static status with_files(struct delta_task *task, status (*act)(struct delta_task *, struct diag *),
                         struct diag *diag)
{
    struct catalog_work *work = task->work;

    task->files.warehouse = &work->place.warehouse;
    task->files.cache = work->cache;
    TRY(stores_get(work->stores, task->files.warehouse, diag, &task->files.all.store));
    status result = foreign_table_files_open(&task->files, work->env, task->log.location, diag);
    task->files.all.base.progress = go_on;
    return foreign_files_close(&task->files.all, is_ok(result) ? act(task, diag) : result, diag);
}

/* --- following --- */

static status follow_prepare(struct catalog_work *work, struct catalog_context *context)
{
    TRY(prepare(work, context));
    /* The commit that has released the table is not in its folder yet. */
    if (work->delta->log.mode != DELTA_BY_PATH || work->delta->log.commit_count > 0)
        return OK;
    return catalog_delta_metadata(context, work->place.warehouse.id, work->place.table.object_id,
                                  &work->delta->metadata);
}

static status follow(struct delta_task *task, struct diag *diag)
{
    struct foreign_store *store = &task->files.all.base;
    struct arena *arena = task->work->arena;
    const struct table *table;
    const struct json *json;

    TRY(json_parse_document(arena, task->metadata, diag, &json));
    TRY(table_parse(json, arena, diag, &table));
    TRY(delta_follow(store, table, arena, diag, &task->body, &task->version));
    return foreign_exists(store, delta_log_file(store->location, task->version + 1, ".json", arena),
                          diag, &task->has_more);
}

static status follow_act(struct catalog_work *work, struct diag *diag)
{
    return work->delta->metadata.size == 0 ? OK : with_files(work->delta, follow, diag);
}

static status commit(struct catalog_work *work, struct catalog_context *context)
{
    struct catalog_delta delta = {.is_follower = true};
    struct catalog_request request = {.op = CATALOG_TABLE_COMMIT,
                                      .warehouse = work->warehouse,
                                      .ident = work->ident,
                                      .is_last_try = true,
                                      .delta = &delta};
    struct catalog_response response = {0};
    struct catalog_delta_log now;

    TRY(catalog_delta_get(context, work->place.warehouse.id, work->place.table.object_id, &now));
    if (now.mode != work->delta->log.mode || now.state.version != work->delta->log.state.version ||
        !str_eq(now.hudi_state, work->delta->log.hudi_state))
        return FAIL(context->diag, COMMIT_FAILED, "the table has changed meanwhile");
    TRY(json_parse_document(context->arena, work->delta->body, context->diag, &request.body));
    context->is_maintenance = true;
    status result = catalog_mutate(context, &request, &response);
    context->delta = NULL;
    return result;
}

static status commit_news(struct catalog_work *work, struct catalog_context *context,
                          struct jobs_context *jobs)
{
    if (work->delta->body.size == 0)
        return OK;
    TRY(commit(work, context));
    return work->delta->has_more ? jobs_again(jobs, work->task->id, work->task->fence) : OK;
}

static status follow_change(struct catalog_work *work, struct catalog_context *context,
                            struct jobs_context *jobs, struct buf *out)
{
    TRY(commit_news(work, context, jobs));
    buf_printf(out, "{\"version\":%" PRId64 "}", work->delta->version);
    return OK;
}

const struct catalog_work_kind delta_follow_kind = {follow_prepare, follow_act, follow_change};

/* --- following a Hudi timeline --- */

static bool adopts(const struct catalog_work *work)
{
    return str_is(work->task->work.kind, CATALOG_HUDI_ADOPT);
}

static status hudi_prepare(struct catalog_work *work, struct catalog_context *context)
{
    TRY(prepare(work, context));
    /* Hudi's entry would go on showing old rows, and TRUNCATE on it would delete the folder. */
    if (work->delta->log.hudi_state.size > 0 && adopts(work))
        TRY(catalog_hive_check_alone(context, &work->place.warehouse, work->place.table.object_id,
                                     work->delta->log.location));
    if (work->delta->log.hudi_state.size > 0)
        return catalog_delta_metadata(context, work->place.warehouse.id,
                                      work->place.table.object_id, &work->delta->metadata);
    return adopts(work)
               ? FAIL(context->diag, ILLEGAL_ARGUMENT, "the table follows no Hudi timeline")
               : OK;
}

static status follow_hudi(struct delta_task *task, struct diag *diag)
{
    struct arena *arena = task->work->arena;
    struct hudi_followed followed;
    const struct table *table;
    const struct json *json;

    TRY(json_parse_document(arena, task->metadata, diag, &json));
    TRY(table_parse(json, arena, diag, &table));
    TRY(hudi_follow(&task->files.all.base, table, adopts(task->work), arena, diag, &followed));
    task->body = followed.body;
    task->instant = followed.instant;
    task->has_more = followed.has_more;
    return OK;
}

static status hudi_act(struct catalog_work *work, struct diag *diag)
{
    return work->delta->metadata.size == 0 ? OK : with_files(work->delta, follow_hudi, diag);
}

static status hudi_change(struct catalog_work *work, struct catalog_context *context,
                          struct jobs_context *jobs, struct buf *out)
{
    TRY(commit_news(work, context, jobs));
    buf_str(out, STR("{\"instant\":"));
    json_write_string(out, work->delta->instant.size > 0 ? work->delta->instant : STR(""));
    buf_byte(out, '}');
    return OK;
}

const struct catalog_work_kind hudi_follow_kind = {hudi_prepare, hudi_act, hudi_change};
const struct catalog_work_kind hudi_adopt_kind = {hudi_prepare, hudi_act, hudi_change};

/* --- tidying --- */

static status remove_by_gate(struct foreign_store *self, const struct str *locations, size_t count,
                             struct diag *diag)
{
    struct delta_task *task = CONTAINER_OF(self, struct delta_task, files.all.base);
    const struct catalog_drop_job *table = &task->work->place.table;
    const struct gate_order order = {table->warehouse, table->object_id, GATE_DELTA_LOG,
                                     .cause = catalog_work_cause(task->work, DELETION_DELTA_LOG)};
    struct arena arena;

    arena_init(&arena, allocator_heap(), FOREIGN_ARENA_BYTES_MAX);
    struct str *files = ARENA_ARRAY(&arena, struct str, count + 1);
    status result = files != NULL ? OK : NO_MEMORY(diag);
    for (size_t i = 0; i < count && is_ok(result); i++)
        result = task->files.all.find(&task->files.all, locations[i], &arena, diag, &files[i]);
    if (is_ok(result))
        result = gate_delete(task->work->gate, &order, files, count, diag, &task->outcome);
    arena_deinit(&arena);
    return result;
}

static status tidy(struct delta_task *task, struct diag *diag)
{
    const struct catalog_drop_job *table = &task->work->place.table;

    /* Its checkpoints are a part of the log, which only the owner writes. */
    TRY(gate_check(task->work->gate,
                   &(struct gate_order){table->warehouse, table->object_id, GATE_DELTA_LOG}, diag));
    task->files.all.base.remove = remove_by_gate;
    TRY(delta_tidy(&task->files.all.base, task->work->arena, diag, &task->tidied));
    task->version = task->tidied.version;
    return OK;
}

static status tidy_act(struct catalog_work *work, struct diag *diag)
{
    const struct catalog_delta_log *log = &work->delta->log;

    return log->mode == DELTA_BY_PATH || log->state.version < 0
               ? OK
               : with_files(work->delta, tidy, diag);
}

static status tidy_change(struct catalog_work *work, struct catalog_context *context,
                          struct jobs_context *jobs, struct buf *out)
{
    const struct delta_task *task = work->delta;

    (void)context;
    (void)jobs;
    buf_printf(out,
               "{\"version\":%" PRId64 ",\"actions\":%" PRIu64 ",\"removed-files\":%" PRIu64 "}",
               task->version, task->tidied.actions, task->outcome.removed);
    return OK;
}

const struct catalog_work_kind delta_tidy_kind = {prepare, tidy_act, tidy_change};

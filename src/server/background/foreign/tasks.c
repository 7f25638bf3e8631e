/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tasks.c - the tasks of Delta logs and Hudi timelines, in the queue "catalog".
 *
 * Following brings a table one version ahead, and repeats until the log has no newer version. The
 * adoption of a Hudi table also shuts out Hudi's writers. Tidying writes a checkpoint, and deletes
 * the files that are beyond the log's retention.
 */
#include "base/property.h"
#include "io/catalog/table_files.h"
#include "server/background/scheduler/catalog_work.h"
#include "state/catalog/delta/delta.h"
#include "state/catalog/hive/hive.h"
#include "state/catalog/ident.h"
#include "table/delta/tidy.h"

#include <inttypes.h>

struct foreign_task {
    struct foreign_table_files files;
    struct catalog_work *work;
    struct catalog_delta_log log;

    struct str metadata; /* empty: there is nothing to follow */
    format_advance *advance;
    struct format_step step;

    int64_t version;
    struct delta_tidied tidied;
    struct gate_outcome outcome;
};

static status prepare(struct catalog_work *work, struct catalog_context *context)
{
    const struct catalog_table_place *place = &work->place;

    TRY(ALLOCATE(work->arena, work->foreign, 1, context->diag));
    work->foreign->work = work;
    if (property_flag(work->input, "dry-run", false))
        return FAIL(context->diag, ILLEGAL_ARGUMENT, "this task has no dry run");
    (void)json_as_str(json_get(work->input, "warehouse"), &work->warehouse);
    TRY(catalog_ident_read(work->input, "table", "the task", work->arena, context->diag,
                           &work->ident));
    status found = catalog_table_place(context, work->warehouse, &work->ident, &work->place);
    if (found.code == STATUS_NO_SUCH_TABLE && work->task->work.owner.user.size == 0) {
        diag_reset(context->diag); /* it was dropped or renamed, and needs nothing */
        work->foreign->log.state.version = work->foreign->version = -1;
        return OK;
    }
    TRY(found);
    TRY(catalog_delta_get(context, place->warehouse.id, place->table.object_id,
                          &work->foreign->log));
    work->foreign->version = work->foreign->log.state.version;
    return OK;
}

static status go_on(struct foreign_store *self, uint64_t files, struct diag *diag)
{
    struct purge_host *host = CONTAINER_OF(self, struct foreign_task, files.all.base)->work->host;

    (void)files;
    return host->go_on(host) ? OK : FAIL(diag, CANCELLED, "the task was stopped; it will go on");
}

static status with_files(struct foreign_task *task,
                         status (*act)(struct foreign_task *, struct diag *), struct diag *diag)
{
    struct catalog_work *work = task->work;

    task->files.warehouse = &work->place.warehouse;
    task->files.cache = work->cache;
    TRY(stores_get(work->stores, task->files.warehouse, diag, &task->files.all.store));
    status result = foreign_table_files_open(&task->files, work->env, task->log.location, diag);
    task->files.all.base.progress = go_on;
    return foreign_files_close(&task->files.all, is_ok(result) ? act(task, diag) : result, diag);
}

/* --- following and adopting --- */

static status prepare_step(struct catalog_work *work, struct catalog_context *context,
                           const struct followed_format *format)
{
    TRY(prepare(work, context));
    struct foreign_task *task = work->foreign;
    task->advance = format->ops->follow;
    /* The commit that has released a table must be in its folder first. */
    if (task->log.followed != format || task->log.commit_count > 0)
        return OK;
    return catalog_delta_metadata(context, work->place.warehouse.id, work->place.table.object_id,
                                  &task->metadata);
}

static status advance(struct foreign_task *task, struct diag *diag)
{
    struct arena *arena = task->work->arena;
    const struct table *table;
    const struct json *json;

    TRY(json_parse_document(arena, task->metadata, diag, &json));
    TRY(table_parse(json, arena, diag, &table));
    return task->advance(&task->files.all.base, table, arena, diag, &task->step);
}

static status step_act(struct catalog_work *work, struct diag *diag)
{
    return work->foreign->metadata.size == 0 ? OK : with_files(work->foreign, advance, diag);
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
    if (now.mode != work->foreign->log.mode ||
        now.state.version != work->foreign->log.state.version ||
        !str_eq(now.followed_state, work->foreign->log.followed_state))
        return FAIL(context->diag, COMMIT_FAILED, "the table has changed meanwhile");
    TRY(json_parse_document(context->arena, work->foreign->step.body, context->diag,
                            &request.body));
    context->is_maintenance = true;
    status result = catalog_mutate(context, &request, &response);
    context->delta = NULL;
    return result;
}

static status step_change(struct catalog_work *work, struct catalog_context *context,
                          struct jobs_context *jobs, struct buf *out)
{
    const struct format_step *step = &work->foreign->step;

    if (step->body.size > 0)
        TRY(commit(work, context));
    if (step->body.size > 0 && step->has_more)
        TRY(jobs_again(jobs, work->task->id, work->task->fence));
    buf_str(out, step->result);
    return OK;
}

/* A Delta log has a version also when the table does not follow it. */
static status prepare_delta(struct catalog_work *work, struct catalog_context *context)
{
    TRY(prepare_step(work, context, &followed_delta));
    return TEXT_PRINTF(work->arena, work->foreign->step.result, context->diag,
                       "{\"version\":%" PRId64 "}", work->foreign->version);
}

static status prepare_hudi(struct catalog_work *work, struct catalog_context *context)
{
    TRY(prepare_step(work, context, &followed_hudi));
    work->foreign->step.result = STR("{\"instant\":\"\"}");
    return OK;
}

static status prepare_adoption(struct catalog_work *work, struct catalog_context *context)
{
    TRY(prepare_hudi(work, context));
    if (work->foreign->log.followed != &followed_hudi)
        return FAIL(context->diag, ILLEGAL_ARGUMENT, "the table follows no Hudi timeline");
    work->foreign->advance = followed_hudi.ops->adopt;
    /* Hudi's entry would go on showing old rows, and TRUNCATE on it would delete the folder. */
    return catalog_hive_check_alone(context, &work->place.warehouse, work->place.table.object_id,
                                    work->foreign->log.location);
}

const struct catalog_work_kind delta_follow_kind = {prepare_delta, step_act, step_change};
const struct catalog_work_kind hudi_follow_kind = {prepare_hudi, step_act, step_change};
const struct catalog_work_kind hudi_adopt_kind = {prepare_adoption, step_act, step_change};

/* --- tidying --- */

static status remove_by_gate(struct foreign_store *self, const struct str *locations, size_t count,
                             struct diag *diag)
{
    struct foreign_task *task = CONTAINER_OF(self, struct foreign_task, files.all.base);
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

static status tidy(struct foreign_task *task, struct diag *diag)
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
    const struct catalog_delta_log *log = &work->foreign->log;

    return log->mode == DELTA_BY_PATH || log->state.version < 0
               ? OK
               : with_files(work->foreign, tidy, diag);
}

static status tidy_change(struct catalog_work *work, struct catalog_context *context,
                          struct jobs_context *jobs, struct buf *out)
{
    const struct foreign_task *task = work->foreign;

    (void)context;
    (void)jobs;
    buf_printf(out,
               "{\"version\":%" PRId64 ",\"actions\":%" PRIu64 ",\"removed-files\":%" PRIu64 "}",
               task->version, task->tidied.actions, task->outcome.removed);
    return OK;
}

const struct catalog_work_kind delta_tidy_kind = {prepare, tidy_act, tidy_change};

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tasks.c - the tasks of Delta logs and Hudi timelines, in the queue "catalog".
 *
 * Following brings a table one version ahead, and repeats until the log has no newer version. A
 * follower that gives up marks the table as behind (state/catalog/followed/behind.h). The
 * adoption of a Hudi table also shuts out Hudi's writers. Tidying writes a checkpoint, and deletes
 * the files that are beyond the log's retention.
 */
#include "base/property.h"
#include "server/background/foreign/run.h"
#include "server/background/scheduler/catalog_work.h"
#include "state/catalog/delta/delta.h"
#include "state/catalog/hive/hive.h"
#include "state/catalog/ident.h"
#include "state/catalog/removal/owner.h"
#include "state/kv/cluster_version.h"
#include "table/foreign/draft.h"

#include <inttypes.h>

struct foreign_task {
    struct offload_order order;
    struct catalog_work *work;
    struct catalog_delta_log log;

    struct str metadata; /* empty: there is nothing to do */
    struct foreign_plan plan;
    struct foreign_result made;

    int64_t version;
    struct gate_outcome outcome;
};

static status prepare(struct catalog_work *work, struct catalog_context *context)
{
    const struct catalog_table_place *place = &work->place;

    TRY(ALLOCATE(work->arena, work->foreign, 1, context->diag));
    work->foreign->work = work;
    work->foreign->plan.is_dry_run = property_flag(work->input, "dry-run", false);
    if (work->foreign->plan.is_dry_run && !str_is(work->task->work.kind, CATALOG_HUDI_ADOPT))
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
    if (str_is(work->task->work.kind, CATALOG_HUDI_ADOPT))
        TRY(owner_check(context, &place->warehouse, place->table.object_id,
                        "Adopting a Hudi table"));
    TRY(catalog_delta_get(context, place->warehouse.id, place->table.object_id,
                          &work->foreign->log));
    work->foreign->version = work->foreign->log.state.version;
    return OK;
}

static status run(struct foreign_task *task, enum jobs_kind_id kind, struct diag *diag)
{
    struct catalog_work *work = task->work;

    task->order.kind = kind;
    task->order.warehouse = &work->place.warehouse;
    task->order.table = &work->ident;
    task->order.whole = work->task;
    task->plan.location = task->log.location;
    return foreign_run(work->offload, &task->order, task->plan, work->arena, diag, &task->made);
}

/* --- following and adopting --- */

static status prepare_step(struct catalog_work *work, struct catalog_context *context,
                           const struct followed_format *format)
{
    TRY(prepare(work, context));
    struct foreign_task *task = work->foreign;
    task->plan.log_folder = str_from(format->ops->log_folder);
    /* The commit that has released a table must be in its folder first. */
    if (task->log.followed != format || task->log.commit_count > 0)
        return OK;
    return catalog_delta_metadata(context, work->place.warehouse.id, work->place.table.object_id,
                                  &task->metadata);
}

static status step_act(struct catalog_work *work, struct diag *diag)
{
    work->foreign->plan.metadata = work->foreign->metadata;
    return work->foreign->metadata.size == 0 ? OK : run(work->foreign, JOBS_KIND_FOLLOW, diag);
}

static status commit(struct catalog_work *work, struct catalog_context *context, struct str body)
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
        now.choices != work->foreign->log.choices ||
        !str_eq(now.followed_state, work->foreign->log.followed_state))
        return FAIL(context->diag, COMMIT_FAILED, "the table has changed meanwhile");
    TRY(json_parse_document(context->arena, body, context->diag, &request.body));
    context->is_maintenance = true;
    status result = catalog_mutate(context, &request, &response);
    context->delta = NULL;
    return result;
}

/* Adds the removal of the table's mark to a commit, which may be empty. */
static status write_caught_up(struct catalog_context *context, struct str *body)
{
    static const char *const replaced[] = {"updates", NULL};
    const struct json *json = NULL, *update;
    struct json_writer w;
    struct buf text;

    TRY(json_parse_document(context->arena, body->size > 0 ? *body : STR("{}"), context->diag,
                            &json));
    buf_init(&text, context->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    (void)jw_members(&w, json, replaced);
    jw_put_array(&w, "updates");
    for (struct json_iter iter = json_iter(json_get(json, "updates"));
         json_next(&iter, NULL, &update);)
        jw_value(&w, update);
    jw_object(&w);
    jw_put_cstr(&w, "action", "remove-properties");
    jw_put_array(&w, "removals");
    jw_str(&w, STR(FOREIGN_BEHIND));
    for (int open = 4; open > 0; open--)
        jw_end(&w);
    *body = buf_view(&text);
    return buf_finish(&text, "a commit", context->diag);
}

static status give_up(struct catalog_work *work, struct catalog_context *context, status failure,
                      struct str why)
{
    const struct foreign_task *task = work->foreign;
    struct buf updates;
    struct str body;

    /* A user's task may fail for its input or its rights, which says nothing about the table. */
    if (task == NULL || task->metadata.size == 0 || str_eq(why, task->log.behind) ||
        (status_class_of(failure.code) == CLASS_DENIED && work->task->work.owner.user.size > 0))
        return OK;
    /* An older leader would never remove the mark. */
    TRY(cluster_version_need(context->view, CLUSTER_VERSION_0_5_1, "a table that is behind",
                             context->diag));
    buf_init(&updates, context->arena, SIZE_MAX);
    foreign_update_property(FOREIGN_BEHIND,
                            why.size > 0 && str_is_utf8(why) ? why : STR("see `tarn job tasks`"),
                            &updates);
    TRY(buf_finish(&updates, "a commit", context->diag));
    TRY(TEXT_PRINTF(context->arena, body, context->diag, "{\"updates\":[%.*s]}",
                    STR_ARG(str_from_pos(buf_view(&updates), 1))));
    return commit(work, context, body);
}

static status step_change(struct catalog_work *work, struct catalog_context *context,
                          struct jobs_context *jobs, struct buf *out)
{
    const struct format_step *step = &work->foreign->made.step;
    struct str body = step->body;

    if (work->foreign->metadata.size > 0 && work->foreign->log.behind.size > 0 && !step->has_more)
        TRY(write_caught_up(context, &body));
    if (body.size > 0 && !work->foreign->plan.is_dry_run)
        TRY(commit(work, context, body));
    if (step->body.size > 0 && step->has_more)
        TRY(jobs_again(jobs, work->task->id, work->task->fence));
    buf_str(out, step->result);
    return OK;
}

/* A Delta log has a version also when the table does not follow it. */
static status prepare_delta(struct catalog_work *work, struct catalog_context *context)
{
    TRY(prepare_step(work, context, &followed_delta));
    return TEXT_PRINTF(work->arena, work->foreign->made.step.result, context->diag,
                       "{\"version\":%" PRId64 "}", work->foreign->version);
}

static status prepare_hudi(struct catalog_work *work, struct catalog_context *context)
{
    TRY(prepare_step(work, context, &followed_hudi));
    work->foreign->made.step.result = STR("{\"instant\":\"\"}");
    return OK;
}

static status prepare_adoption(struct catalog_work *work, struct catalog_context *context)
{
    TRY(prepare_hudi(work, context));
    if (work->foreign->log.followed != &followed_hudi)
        return FAIL(context->diag, ILLEGAL_ARGUMENT, "the table follows no Hudi timeline");
    work->foreign->plan.adopts = true;
    /* Hudi's entry would go on showing old rows, and TRUNCATE on it would delete the folder. */
    return catalog_hive_check_alone(context, &work->place.warehouse, work->place.table.object_id,
                                    work->foreign->log.location);
}

const struct catalog_work_kind delta_follow_kind = {prepare_delta, step_act, step_change, give_up};
const struct catalog_work_kind hudi_follow_kind = {prepare_hudi, step_act, step_change, give_up};
const struct catalog_work_kind hudi_adopt_kind = {prepare_adoption, step_act, step_change};

/* --- tidying --- */

static status remove_by_gate(struct offload_order *self, struct codec *question, struct diag *diag,
                             struct codec *out)
{
    struct foreign_task *task = CONTAINER_OF(self, struct foreign_task, order);
    const struct catalog_drop_job *table = &task->work->place.table;
    const struct gate_order order = {table->warehouse, table->object_id, GATE_DELTA_LOG,
                                     .cause = catalog_work_cause(task->work, DELETION_DELTA_LOG)};
    struct buf list = {.size = 0};

    (void)out;
    codec_texts(question, &list);
    TRY(codec_finish(question, diag));
    struct str *files = BUF_ITEMS(list, struct str);
    for (size_t i = 0; i < BUF_COUNT(list, struct str); i++) {
        TRY(catalog_file_check(question->arena, self->warehouse, files[i], "The file", diag,
                               &files[i]));
        if (!catalog_location_within(files[i], self->folder))
            return FAIL(diag, DENIED, "the worker has named a file outside the table's folder");
    }
    return gate_delete(task->work->gate, &order, files, BUF_COUNT(list, struct str), diag,
                       &task->outcome);
}

static status prepare_tidy(struct catalog_work *work, struct catalog_context *context)
{
    TRY(prepare(work, context));
    if (work->foreign->log.mode == DELTA_BY_PATH || work->foreign->log.state.version < 0)
        return OK;
    TRY(catalog_delta_check_settled(&work->foreign->log, context->diag));
    return catalog_delta_metadata(context, work->place.warehouse.id, work->place.table.object_id,
                                  &work->foreign->metadata);
}

static status tidy_act(struct catalog_work *work, struct diag *diag)
{
    const struct catalog_drop_job *table = &work->place.table;
    struct foreign_task *task = work->foreign;

    if (task->metadata.size == 0)
        return OK;
    /* Its checkpoints are a part of the log, which only the owner writes. */
    TRY(gate_check(work->gate,
                   &(struct gate_order){table->warehouse, table->object_id, GATE_DELTA_LOG}, diag));
    task->plan.erased_versions = json_i64_or(work->input, "erased-versions", 0);
    task->order.answer = remove_by_gate;
    task->order.weight = foreign_weight_of(task->metadata, work->arena);
    TRY(run(task, JOBS_KIND_CHECKPOINT, diag));
    task->version = task->made.tidied.version;
    return OK;
}

static status tidy_change(struct catalog_work *work, struct catalog_context *context,
                          struct jobs_context *jobs, struct buf *out)
{
    const struct foreign_task *task = work->foreign;

    (void)context;
    (void)jobs;
    buf_printf(out,
               "{\"version\":%" PRId64 ",\"actions\":%" PRIu64 ",\"removed-files\":%" PRIu64 "}",
               task->version, task->made.tidied.actions, task->outcome.removed);
    return OK;
}

const struct catalog_work_kind delta_tidy_kind = {prepare_tidy, tidy_act, tidy_change};

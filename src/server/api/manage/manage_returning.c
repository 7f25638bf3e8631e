/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_returning.c - the path of an undrop that needs kept files of Hive tables.
 *
 *   core: evaluate, which only plans -> pool: copy the files back, and evaluate again
 *
 * All of the second part is one job. Its tables' turns are held throughout, and a job that waited
 * for a thread meanwhile could wait for ever.
 */
#include "server/api/manage/manage_internal.h"
#include "server/background/removal/hive_return.h"
#include "state/catalog/hive/hive.h"

struct manage_returning {
    struct hive_return order;
    struct catalog_hive hive;
    struct manage_call *call;
    manage_respond *respond;
    bool is_waiting; /* Only the missing files have failed the evaluation. */
};

status manage__returning_begin(struct manage_call *call, struct catalog_context *context,
                               const struct catalog_warehouse *warehouse)
{
    struct arena *arena = call->exchange->arena;
    struct manage_returning *self = call->returning;

    if (self == NULL || !self->order.plan.has_copied) {
        TRY(ALLOCATE(arena, self, 1, context->diag));
        *self = (struct manage_returning){
            .order = {.warehouse = *warehouse, .plan = {arena, prng_u64(context->prng) >> 12}},
            .hive.returning = &self->order.plan,
            .call = call};
        buf_init(&self->order.plan.copies, arena, SIZE_MAX);
        buf_init(&self->order.plan.origins, arena, SIZE_MAX);
        call->returning = self;
    }
    context->hive = &self->hive;
    return OK;
}

status manage__returning_end(struct manage_call *call, struct catalog_context *context)
{
    struct manage_returning *self = call->returning;

    context->hive = NULL;
    self->is_waiting = self->order.plan.copies.size > 0 && !self->order.plan.has_copied;
    return !self->is_waiting
               ? OK
               : FAIL(context->diag, UNAVAILABLE, "the files are not yet copied back");
}

static status evaluate_again(struct hive_return *order, struct diag *diag)
{
    struct manage_call *call = CONTAINER_OF(order, struct manage_returning, order)->call;
    struct proposal *proposal = &call->proposal;
    struct kv_snapshot *snapshot = NULL;

    buf_clear(&call->answer);
    proposal->task = writing_task(call->exchange, NULL, diag);
    status result = node_run(call->api->node, proposal_task(proposal), diag, NULL);
    if (is_ok(result) && is_ok(node_read(call->api->node, NULL, &snapshot)))
        call->session = snapshot->meta.applied_index;
    kv_snapshot_close(snapshot);
    call->access = NULL;
    checking_report_write(&call->api->checking, proposal->command.was_refused, result);
    return result;
}

static status run(struct pool_job *job)
{
    struct manage_call *call = CONTAINER_OF(job, struct manage_call, job);
    struct hive_return *order = &call->returning->order;

    order->node = call->api->node;
    order->stores = call->api->stores;
    order->offload = call->api->offload;
    order->leftovers = call->api->hive_leftovers;
    order->commit = evaluate_again;
    return hive_return_run(order, &call->diag);
}

static void done(struct pool_job *job, status result)
{
    struct manage_call *call = CONTAINER_OF(job, struct manage_call, job);

    call->result = result;
    if (is_ok(result))
        event_waits_hint(call->api->waits);
    if (result.code == STATUS_NOT_LEADER) {
        diag_reset(&call->diag);
        call->result = FAIL(&call->diag, COMMIT_FAILED,
                            "Nothing was restored, because the leader has changed. Try again");
    }
    http_exchange_post(call->exchange, call->returning->respond);
}

bool manage__returning_continue(struct manage_call *call, manage_respond *respond)
{
    struct manage_returning *self = call->returning;

    if (self == NULL || !self->is_waiting || call->result.code != STATUS_UNAVAILABLE)
        return false;
    self->respond = respond;
    diag_reset(&call->diag);
    call->job = (struct pool_job){.work = run,
                                  .done = done,
                                  .is_patient = true,
                                  .diag = &call->diag,
                                  .scope = http_exchange_scope(call->exchange)};
    status submitted = pool_job_submit(call->api->pool, call->api->env,
                                       str_hash(call->exchange->path), &call->job);
    if (!is_ok(submitted))
        done(&call->job, submitted);
    return true;
}

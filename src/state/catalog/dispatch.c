/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dispatch.c - takes a request to its operation: finds the warehouse, checks the names in the URL,
 * handles Idempotency-Keys, and undoes what a failed operation has written.
 *
 * D1  After a failure the batch has what it had before. If the request came with an Idempotency-Key
 *     and the failure is deterministic, the batch also has the record of the failure.
 * D2  `out` is written once, at the end, on success. A failure sets only `follows`.
 * D3  The record of a request with a key is in the same batch as its effect.
 */
#include "state/catalog/delta/delta.h"
#include "state/catalog/events/events.h"
#include "state/catalog/hive/hive_internal.h"
#include "state/catalog/idempotency.h"
#include "state/catalog/operations.h"
#include "state/catalog/removal/commit_check.h"
#include "state/catalog/removal/owner.h"
#include "state/catalog/standby/standby_objects.h"

typedef status operation_fn(struct catalog_context *, const struct catalog_request *,
                            const struct catalog_warehouse *, struct catalog_response *);

static operation_fn *const functions[CATALOG_OP_COUNT] = {
    [CATALOG_NAMESPACE_LIST] = operation__namespace_list,
    [CATALOG_NAMESPACE_CREATE] = operation__namespace_create,
    [CATALOG_NAMESPACE_LOAD] = operation__namespace_load,
    [CATALOG_NAMESPACE_EXISTS] = operation__namespace_exists,
    [CATALOG_NAMESPACE_DROP] = operation__namespace_drop,
    [CATALOG_NAMESPACE_PROPERTIES] = operation__namespace_properties,
    [CATALOG_TABLE_LIST] = operation__table_list,
    [CATALOG_TABLE_CREATE] = operation__table_create,
    [CATALOG_TABLE_REGISTER] = operation__table_register,
    [CATALOG_TABLE_LOAD] = operation__table_load,
    [CATALOG_TABLE_COMMIT] = operation__table_commit,
    [CATALOG_TABLE_DROP] = operation__table_drop,
    [CATALOG_TABLE_EXISTS] = operation__table_exists,
    [CATALOG_TABLE_UNREGISTER] = operation__table_unregister,
    [CATALOG_TABLE_METRICS] = operation__table_metrics,
    [CATALOG_TABLE_PLAN] = operation__table_plan,
    [CATALOG_PLAN_FETCH] = operation__plan_fetch,
    [CATALOG_PLAN_CANCEL] = operation__plan_cancel,
    [CATALOG_TABLE_TASKS] = operation__table_plan,
    [CATALOG_TABLE_CREDENTIALS] = operation__table_locate,
    [CATALOG_TABLE_SIGN] = operation__table_locate,
    [CATALOG_TABLE_RENAME] = operation__table_rename,
    [CATALOG_EVENTS] = operation__events,
    [CATALOG_TRANSACTION_COMMIT] = operation__transaction_commit,
    [CATALOG_VIEW_LIST] = operation__view_list,
    [CATALOG_VIEW_CREATE] = operation__view_create,
    [CATALOG_VIEW_LOAD] = operation__view_load,
    [CATALOG_VIEW_REPLACE] = operation__view_replace,
    [CATALOG_VIEW_DROP] = operation__view_drop,
    [CATALOG_VIEW_EXISTS] = operation__view_exists,
    [CATALOG_VIEW_RENAME] = operation__view_rename,
    [CATALOG_VIEW_REGISTER] = operation__view_register,
    [CATALOG_FUNCTION_LIST] = operation__function_list,
    [CATALOG_FUNCTION_LOAD] = operation__function_load,
};

static status warehouse_find(struct catalog_context *context, const struct catalog_request *request,
                             struct catalog_warehouse *out)
{
    return catalog_warehouse_get(context->view, context->arena, request->warehouse,
                                 context->options, context->diag, out);
}

static status run(struct catalog_context *context, const struct catalog_request *request,
                  const struct catalog_warehouse *warehouse, struct catalog_response *out)
{
    ASSERT(functions[request->op] != NULL);
    TRY(names__ident_check(context, &request->ident));
    TRY(names__ident_check(context, &request->parent));
    bool is_hive = request->hive != NULL && request->hive->kind == CATALOG_HIVE_TABLE;
    context->hive = request->hive;
    context->shares_folder =
        (request->op == CATALOG_TABLE_REGISTER || request->op == CATALOG_VIEW_REGISTER) &&
        json_bool_or(request->body, "x-shares-folder", false);
    TRY((is_hive ? hive__operate : functions[request->op])(context, request, warehouse, out));
    ASSERT(out->http != 0);
    return OK;
}

status catalog_read(struct catalog_context *context, const struct catalog_request *request,
                    struct catalog_response *out)
{
    ASSERT(!catalog_op_mutates(request->op));
    struct catalog_response made = {0};
    if (request->op == CATALOG_CONFIG) {
        TRY(operation__config(context, request, &made));
    } else {
        struct catalog_warehouse warehouse;
        TRY(warehouse_find(context, request, &warehouse));
        TRY(standby_need_readable(&warehouse, request, context->diag));
        struct catalog_request own = *request;
        TRY(hive__take_request(context, &warehouse, &own));
        TRY(run(context, &own, &warehouse, &made));
    }
    *out = made;
    return OK;
}

static status run_for_delta(struct catalog_context *context, const struct catalog_request *request,
                            const struct catalog_warehouse *warehouse, struct catalog_response *out)
{
    struct catalog_delta *delta = request->delta;

    context->delta = delta;
    if (delta == NULL)
        return run(context, request, warehouse, out);
    delta->is_waiting = false;
    for (struct catalog_delta_step *step = delta->steps; step != NULL && !delta->is_shared;
         step = step->next)
        step->is_wanted = false;
    status result = run(context, request, warehouse, out);
    delta->is_waiting &= is_ok(result);
    return delta->is_waiting ? FAIL(context->diag, UNAVAILABLE, "the Delta commit is not ready")
                             : result;
}

static status run_checked(struct catalog_context *context, const struct catalog_request *request,
                          const struct catalog_warehouse *warehouse, struct catalog_response *out)
{
    struct commit_check *files_check = context->files_check = request->files_check;
    status result = run_for_delta(context, request, warehouse, out);
    /* One visit to the stage serves both. */
    if (result.code == STATUS_UNAVAILABLE && request->delta != NULL && request->delta->is_waiting)
        return result;
    return files_check == NULL || files_check->is_shared
               ? result
               : commit_check_end(files_check, result, context->diag);
}

/* Runs the operation and, with a key, keeps its outcome in the same batch (D1, D3). */
static status run_and_record(struct catalog_context *context, const struct catalog_request *request,
                             const struct catalog_warehouse *warehouse, bool keyed,
                             struct catalog_response *made)
{
    size_t mark = kv_batch_mark(context->batch);
    struct events_subject subject = {.uuid = {"", 0}};
    bool keeps_events = events__are_kept(context);
    if (keeps_events)
        TRY(events__look(context, request, warehouse, &subject));
    status result = run_checked(context, request, warehouse, made);
    bool is_staged = request->op == CATALOG_TABLE_CREATE && made->body == CATALOG_BODY_JSON;
    if (is_ok(result) && keeps_events && !is_staged && kv_batch_mark(context->batch) != mark)
        result = events__record(context, request, warehouse, &subject, made);
    if (is_ok(result) && keyed)
        result = idempotency__record(context, warehouse, request, made);
    if (is_ok(result))
        return OK;
    kv_batch_rewind(context->batch, mark);
    /* A failed request must leave none of its changes in the batch (D1). */
    ASSERT(kv_batch_mark(context->batch) == mark);
    if (result.code == STATUS_COMMIT_FAILED)
        append__find_race(context, request, warehouse, made);
    if (made->follows != 0 || !keyed || !idempotency__is_final(result))
        return result;
    status recorded = idempotency__record_failure(context, warehouse, request, result);
    if (is_ok(recorded))
        return result;
    kv_batch_rewind(context->batch, mark);
    return recorded;
}

/* The other changes write no file, and an owner may need them before a take-over. */
static bool writes_to_store(enum catalog_op op)
{
    return op == CATALOG_TABLE_CREATE || op == CATALOG_TABLE_COMMIT ||
           op == CATALOG_TRANSACTION_COMMIT || op == CATALOG_VIEW_CREATE ||
           op == CATALOG_VIEW_REPLACE;
}

status catalog_mutate(struct catalog_context *context, const struct catalog_request *request,
                      struct catalog_response *out)
{
    ASSERT(catalog_op_mutates(request->op) && context->batch != NULL);
    context->view = kv_batch_reader(context->batch);
    context->guard = request->guard;
    context->client = request->client;
    context->quirks = request->quirks;
    struct catalog_warehouse warehouse;
    struct catalog_response made = {0};
    bool found = false;
    out->follows = out->lost_table = 0;
    TRY(warehouse_find(context, request, &warehouse));
    bool keyed = request->has_idempotency_key && context->options->idempotency_lifetime_ms > 0;
    if (keyed) {
        status replayed = idempotency__replay(context, &warehouse, request, &made, &found);
        out->replayed = made.replayed; /* also for a recorded failure */
        TRY(replayed);
    }
    if (!found) {
        struct catalog_request own = *request;
        if (writes_to_store(request->op))
            TRY(owner_check_held(&warehouse, "The commit", context->diag));
        TRY(hive__take_request(context, &warehouse, &own));
        status result = run_and_record(context, &own, &warehouse, keyed, &made);
        out->follows = is_ok(result) ? 0 : made.follows;
        out->lost_table = made.lost_table;
        out->lost_warehouse = made.lost_warehouse;
        TRY(result);
    }
    *out = made;
    return OK;
}

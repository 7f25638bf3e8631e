/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dispatch.c - calls the operation of a request, and saves the counters.
 */
#include "state/etcd/coord_internal.h"
#include "state/etcd/restore.h"

static bool any_write(const struct coord_requests *ops)
{
    for (size_t i = 0; i < ops->count; i++)
        if (coord_is_write(&ops->items[i]))
            return true;
    return false;
}

bool coord_is_write(const struct coord_request *request)
{
    switch (request->kind) {
    case COORD_PUT:
    case COORD_DELETE:
    case COORD_COMPACT:
    case COORD_LEASE_GRANT:
    case COORD_LEASE_REVOKE:
    case COORD_LEASE_RENEW:
    case COORD_LEASE_TIME: return true;
    case COORD_TXN: return any_write(&request->txn.success) || any_write(&request->txn.failure);
    default: return false;
    }
}

static status run(struct coord_space *space, const struct coord_request *request,
                  struct coord_response *out)
{
    if (space->revision == 1) /* see I1 in restore.c */
        TRY(coord_check_complete(space->context));
    out->kind = request->kind;
    switch (request->kind) {
    case COORD_RANGE: return range__run(space, &request->range, &out->range);
    case COORD_PUT: return write__put(space, &request->put, &out->put);
    case COORD_DELETE: return write__delete(space, &request->remove, &out->remove);
    case COORD_TXN: return txn__run(space, &request->txn, &out->txn);
    case COORD_COMPACT: return compact__run(space, &request->compact, out);
    case COORD_LEASE_GRANT:
    case COORD_LEASE_REVOKE:
    case COORD_LEASE_RENEW:
    case COORD_LEASE_TIME:
    case COORD_LEASE_LIST: return lease__run(space, request, out);
    default: return FAIL(space->context->diag, INTERNAL, "no such operation");
    }
}

static status run_and_save(struct coord_space *space, const struct coord_request *request,
                           struct coord_response *out)
{
    int64_t compacted = space->compacted;
    if (space->alarms != 0)
        TRY(alarm__check(space, request));
    TRY(run(space, request, out));
    bool changed = space->changes > 0 || space->compacted != compacted;
    return changed ? space__save(space) : OK;
}

status coord_mutate(struct coord_context *context, const struct coord_request *request,
                    struct coord_response *out)
{
    ASSERT(context->batch != NULL && coord_is_write(request));
    struct coord_space space;
    struct coord_response made = {0};
    size_t mark = kv_batch_mark(context->batch);
    context->view = kv_batch_reader(context->batch);
    context->error = COORD_ERROR_NONE;
    TRY(space__open(context, &space));
    status result = run_and_save(&space, request, &made);
    if (is_ok(result))
        *out = made;
    else
        kv_batch_rewind(context->batch, mark);
    return result;
}

status coord_finish(struct coord_context *context, const struct coord_request *request,
                    struct coord_response *response)
{
    ASSERT(context->batch != NULL);
    context->view = kv_batch_reader(context->batch);
    if (request->kind == COORD_COMPACT)
        return compact__finish(context, &request->compact, &response->is_unfinished);
    ASSERT(request->kind == COORD_LEASE_REVOKE);
    return lease__finish(context, request->lease.id, response);
}

status coord_read(struct coord_context *context, const struct coord_request *request,
                  struct coord_response *out)
{
    ASSERT(context->batch == NULL && !coord_is_write(request));
    struct coord_space space;
    struct coord_response made = {0};
    context->error = COORD_ERROR_NONE;
    TRY(space__open(context, &space));
    TRY(run(&space, request, &made));
    *out = made;
    return OK;
}

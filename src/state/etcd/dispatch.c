/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dispatch.c - calls the operation of a request, and saves the counters.
 */
#include "state/etcd/keyspace_internal.h"
#include "state/etcd/restore.h"

static bool any_write(const struct keyspace_requests *ops)
{
    for (size_t i = 0; i < ops->count; i++)
        if (keyspace_is_write(&ops->items[i]))
            return true;
    return false;
}

bool keyspace_is_write(const struct keyspace_request *request)
{
    switch (request->kind) {
    case KEYSPACE_PUT:
    case KEYSPACE_DELETE:
    case KEYSPACE_COMPACT:
    case KEYSPACE_LEASE_GRANT:
    case KEYSPACE_LEASE_REVOKE:
    case KEYSPACE_LEASE_RENEW:
    case KEYSPACE_LEASE_TIME: return true;
    case KEYSPACE_TXN: return any_write(&request->txn.success) || any_write(&request->txn.failure);
    default: return false;
    }
}

static status run(struct keyspace_space *space, const struct keyspace_request *request,
                  struct keyspace_response *out)
{
    if (space->revision == 1) /* see I1 in restore.c */
        TRY(keyspace_check_complete(space->context));
    out->kind = request->kind;
    switch (request->kind) {
    case KEYSPACE_RANGE: return range__run(space, &request->range, &out->range);
    case KEYSPACE_PUT: return write__put(space, &request->put, &out->put);
    case KEYSPACE_DELETE: return write__delete(space, &request->remove, &out->remove);
    case KEYSPACE_TXN: return txn__run(space, &request->txn, &out->txn);
    case KEYSPACE_COMPACT: return compact__run(space, &request->compact, out);
    case KEYSPACE_LEASE_GRANT:
    case KEYSPACE_LEASE_REVOKE:
    case KEYSPACE_LEASE_RENEW:
    case KEYSPACE_LEASE_TIME:
    case KEYSPACE_LEASE_LIST: return lease__run(space, request, out);
    default: return FAIL(space->context->diag, INTERNAL, "no such operation");
    }
}

static status run_and_save(struct keyspace_space *space, const struct keyspace_request *request,
                           struct keyspace_response *out)
{
    int64_t compacted = space->compacted;
    if (space->alarms != 0)
        TRY(alarm__check(space, request));
    TRY(run(space, request, out));
    bool changed = space->changes > 0 || space->compacted != compacted;
    return changed ? space__save(space) : OK;
}

status keyspace_mutate(struct keyspace_context *context, const struct keyspace_request *request,
                       struct keyspace_response *out)
{
    ASSERT(context->batch != NULL && keyspace_is_write(request));
    struct keyspace_space space;
    struct keyspace_response made = {0};
    size_t mark = kv_batch_mark(context->batch);
    context->view = kv_batch_reader(context->batch);
    context->error = KEYSPACE_ERROR_NONE;
    TRY(space__open(context, &space));
    status result = run_and_save(&space, request, &made);
    if (is_ok(result))
        *out = made;
    else
        kv_batch_rewind(context->batch, mark);
    return result;
}

status keyspace_finish(struct keyspace_context *context, const struct keyspace_request *request,
                       struct keyspace_response *response)
{
    ASSERT(context->batch != NULL);
    context->view = kv_batch_reader(context->batch);
    if (request->kind == KEYSPACE_COMPACT)
        return compact__finish(context, &request->compact, &response->is_unfinished);
    ASSERT(request->kind == KEYSPACE_LEASE_REVOKE);
    return lease__finish(context, request->lease.id, response);
}

status keyspace_read(struct keyspace_context *context, const struct keyspace_request *request,
                     struct keyspace_response *out)
{
    ASSERT(context->batch == NULL && !keyspace_is_write(request));
    struct keyspace_space space;
    struct keyspace_response made = {0};
    context->error = KEYSPACE_ERROR_NONE;
    TRY(space__open(context, &space));
    TRY(run(&space, request, &made));
    *out = made;
    return OK;
}

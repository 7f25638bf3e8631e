/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_kv.c - the KV service, and what all methods have in common that state/etcd/ carries out.
 */
#include "server/api/etcd/etcd_call.h"
#include "server/api/etcd/etcd_keeper.h"

enum { ENVELOPE_BYTES = 18 }; /* what etcd adds to a request before it measures it */

static void take_refusal(struct etcd_change *change, enum coord_error error)
{
    change->refusal =
        (struct grpc_error){(enum grpc_code)coord_error_grpc(error), coord_error_text(error)};
}

status etcd__coord_check(struct etcd_call *call, struct str body)
{
    const struct coord_request *request = call->change.request;
    struct coord_context context = {.arena = call->exchange->arena, .diag = &call->diag};
    status result = coord_check(&context, request);
    bool too_large = is_ok(result) && coord_is_write(request) &&
                     body.size + ENVELOPE_BYTES > COORD_REQUEST_MAX_BYTES;
    take_refusal(&call->change, too_large ? COORD_ERROR_REQUEST_TOO_LARGE : context.error);
    if (request->kind == COORD_RANGE && request->range.serializable)
        call->read.read.consistency = NODE_STALE;
    return too_large ? FAIL(&call->diag, TOO_LARGE, "the request is too large") : result;
}

status etcd__coord_read(struct etcd_call *call, struct access_context *access)
{
    struct coord_context context = {
        .view = access->catalog.view, .arena = call->exchange->arena, .diag = &call->diag};
    TRY(access_check_keys(access, call->change.request));
    status result = coord_read(&context, call->change.request, call->change.response);
    take_refusal(&call->change, context.error);
    return result;
}

status etcd__coord_authorize(struct command *command, struct access_context *access)
{
    const struct etcd_change *change = command->user;
    return access_check_keys(access, change->request);
}

status etcd__coord_apply(struct command *command, struct command_context *context)
{
    struct etcd_change *change = command->user;
    const struct coord_request *request = change->request;
    if (request->kind >= COORD_LEASE_GRANT)
        context->coord.time = etcd_keeper_time(change->etcd->keeper);
    status result = coord_mutate(&context->coord, request, change->response);
    take_refusal(change, context->coord.error);
    return result;
}

enum { RANGE = 1, TXN };
static const struct etcd_method methods[] = {
    {ETCD_PATH("/etcdserverpb.KV/Put"),
     {"kv/put"},
     RULE_KEY_PUT,
     &etcd_put_request,
     &etcd_put_response,
     COORD_PUT,
     ETCD_COORD_WRITE("KEY_PUT")},
    [RANGE] = {ETCD_PATH("/etcdserverpb.KV/Range"),
               {"kv/range"},
               RULE_KEY_RANGE,
               &etcd_range_request,
               &etcd_range_response,
               COORD_RANGE},
    [TXN] = {ETCD_PATH("/etcdserverpb.KV/Txn"),
             {"kv/txn"},
             RULE_KEY_TRANSACTION,
             &etcd_txn_request,
             &etcd_txn_response,
             COORD_TXN,
             ETCD_COORD_WRITE("KEY_TRANSACTION")},
    {ETCD_PATH("/etcdserverpb.KV/DeleteRange"),
     {"kv/deleterange"},
     RULE_KEY_DELETE,
     &etcd_delete_request,
     &etcd_delete_response,
     COORD_DELETE,
     ETCD_COORD_WRITE("KEY_DELETE")},
    {ETCD_PATH("/etcdserverpb.KV/Compact"),
     {"kv/compaction"},
     RULE_KEY_COMPACT,
     &etcd_compact_request,
     &etcd_compact_response,
     COORD_COMPACT,
     ETCD_COORD_WRITE("KEY_COMPACT")},
};
const struct etcd_service etcd_kv_service = {methods, COUNTOF(methods)};
const struct etcd_method *const etcd_range = &methods[RANGE];
const struct etcd_method *const etcd_txn = &methods[TXN];

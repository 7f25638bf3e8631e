/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_kv.c - the KV service, and what all methods have in common that state/etcd/ carries out.
 */
#include "server/api/etcd/etcd_call.h"
#include "server/api/etcd/etcd_keeper.h"

enum { ENVELOPE_BYTES = 18 }; /* what etcd adds to a request before it measures it */

static void take_refusal(struct etcd_change *change, enum keyspace_error error)
{
    change->refusal =
        (struct grpc_error){(enum grpc_code)keyspace_error_grpc(error), keyspace_error_text(error)};
}

status etcd__keyspace_check(struct etcd_call *call, struct str body)
{
    const struct keyspace_request *request = call->change.request;
    struct keyspace_context context = {.arena = call->exchange->arena, .diag = &call->diag};
    status result = keyspace_check(&context, request);
    bool too_large = is_ok(result) && keyspace_is_write(request) &&
                     body.size + ENVELOPE_BYTES > KEYSPACE_REQUEST_MAX_BYTES;
    take_refusal(&call->change, too_large ? KEYSPACE_ERROR_REQUEST_TOO_LARGE : context.error);
    if (request->kind == KEYSPACE_RANGE && request->range.serializable)
        call->read.read.consistency = NODE_STALE;
    return too_large ? FAIL(&call->diag, TOO_LARGE, "the request is too large") : result;
}

status etcd__keyspace_read(struct etcd_call *call, struct access_context *access)
{
    struct keyspace_context context = {
        .view = access->catalog.view, .arena = call->exchange->arena, .diag = &call->diag};
    TRY(access_check_keys(access, call->change.request));
    status result = keyspace_read(&context, call->change.request, call->change.response);
    take_refusal(&call->change, context.error);
    return result;
}

status etcd__keyspace_authorize(struct command *command, struct access_context *access)
{
    const struct etcd_change *change = command->user;
    return access_check_keys(access, change->request);
}

status etcd__keyspace_apply(struct command *command, struct command_context *context)
{
    struct etcd_change *change = command->user;
    const struct keyspace_request *request = change->request;
    if (request->kind >= KEYSPACE_LEASE_GRANT)
        context->keyspace.time = etcd_keeper_time(change->etcd->keeper);
    status result = keyspace_mutate(&context->keyspace, request, change->response);
    take_refusal(change, context->keyspace.error);
    return result;
}

enum { RANGE = 1, TXN };
static const struct etcd_method methods[] = {
    {ETCD_PATH("/etcdserverpb.KV/Put"),
     {"kv/put"},
     RULE_KEY_PUT,
     &etcd_put_request,
     &etcd_put_response,
     KEYSPACE_PUT,
     ETCD_KEYSPACE_WRITE("KEY_PUT")},
    [RANGE] = {ETCD_PATH("/etcdserverpb.KV/Range"),
               {"kv/range"},
               RULE_KEY_RANGE,
               &etcd_range_request,
               &etcd_range_response,
               KEYSPACE_RANGE},
    [TXN] = {ETCD_PATH("/etcdserverpb.KV/Txn"),
             {"kv/txn"},
             RULE_KEY_TRANSACTION,
             &etcd_txn_request,
             &etcd_txn_response,
             KEYSPACE_TXN,
             ETCD_KEYSPACE_WRITE("KEY_TRANSACTION")},
    {ETCD_PATH("/etcdserverpb.KV/DeleteRange"),
     {"kv/deleterange"},
     RULE_KEY_DELETE,
     &etcd_delete_request,
     &etcd_delete_response,
     KEYSPACE_DELETE,
     ETCD_KEYSPACE_WRITE("KEY_DELETE")},
    {ETCD_PATH("/etcdserverpb.KV/Compact"),
     {"kv/compaction"},
     RULE_KEY_COMPACT,
     &etcd_compact_request,
     &etcd_compact_response,
     KEYSPACE_COMPACT,
     ETCD_KEYSPACE_WRITE("KEY_COMPACT")},
};
const struct etcd_service etcd_kv_service = {methods, COUNTOF(methods)};
const struct etcd_method *const etcd_range = &methods[RANGE];
const struct etcd_method *const etcd_txn = &methods[TXN];

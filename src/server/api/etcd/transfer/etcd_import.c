/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_import.c - authorizes and applies the steps that `tarn import --from-etcd` sends.
 */
#include "server/api/etcd/transfer/etcd_import.h"

#include "server/api/etcd/etcd_call.h"
#include "server/api/etcd/etcd_keeper.h"

#define WIRE_TYPE struct keyspace_record
static const struct wire_message record = WIRE_TABLE(
    "tarn.ImportRecord", WIRE_FIELD(1, BOOL, is_deletion, "is_deletion"),
    WIRE_SUB(2, MESSAGE, kv, "kv", etcd_key_value), WIRE_FIELD(3, UINT32, kv.sub, "sub"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_lease
static const struct wire_message lease = WIRE_TABLE(
    "tarn.ImportLease", WIRE_FIELD(1, INT64, id, "ID"), WIRE_FIELD(2, INT64, ttl, "TTL"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_import
const struct wire_message etcd_import_request = WIRE_TABLE(
    "tarn.ImportRequest", WIRE_FIELD(1, UINT64, id, "id"), WIRE_FIELD(2, UINT64, step, "step"),
    WIRE_FIELD(3, INT64, revision, "revision"), WIRE_FIELD(4, INT64, compacted, "compacted"),
    WIRE_SUB(5, REPEATED, records, "records", record),
    WIRE_SUB(6, REPEATED, leases, "leases", lease), WIRE_FIELD(7, BOOL, is_last, "is_last"));
#undef WIRE_TYPE

struct response {
    bool again;
};
#define WIRE_TYPE struct response
static const struct wire_message response =
    WIRE_TABLE("tarn.ImportResponse", WIRE_FIELD(2, BOOL, again, "again"));
#undef WIRE_TYPE

static status authorize(struct command *command, struct access_context *access)
{
    const struct keyspace_request all = {KEYSPACE_DELETE,
                                         .remove = {STR(""), STR("\0"), .prev_kv = true}};
    (void)command;
    return access_check_keys(access, &all);
}

static status apply(struct command *command, struct command_context *context)
{
    struct etcd_change *change = command->user;
    struct response *answer = change->response;
    context->keyspace.time = etcd_keeper_time(change->etcd->keeper);
    status result = keyspace_import(&context->keyspace, change->request, &answer->again);
    change->refusal =
        (struct grpc_error){(enum grpc_code)keyspace_error_grpc(context->keyspace.error),
                            keyspace_error_text(context->keyspace.error)};
    return result;
}

static const struct etcd_method methods[] = {
    {ETCD_PATH("/tarn.Import/Step"),
     {ETCD_IMPORT_GATEWAY},
     RULE_KEY_IMPORT,
     &etcd_import_request,
     &response,
     .write = {"KEY_IMPORT", apply, authorize},
     .may_repeat = true},
};
const struct etcd_service etcd_import_service = {methods, COUNTOF(methods)};

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_maintenance.c - the methods Status and Downgrade of the Maintenance service.
 */
#include "server/api/etcd/operations/etcd_operations.h"

#include <inttypes.h>

struct downgrade_info {
    bool enabled;
    struct str target_version;
};
struct etcd_status {
    struct keyspace_header header;
    struct str version;
    int64_t db_size;
    uint64_t leader;
    uint64_t raft_index;
    uint64_t raft_term;
    uint64_t raft_applied_index;
    struct etcd_texts errors;
    int64_t db_size_in_use;
    bool is_learner;
    struct str storage_version;
    int64_t db_size_quota;
    struct downgrade_info downgrade_info;
};

#define WIRE_TYPE struct downgrade_info
static const struct wire_message downgrade_info =
    WIRE_TABLE("etcdserverpb.DowngradeInfo", WIRE_FIELD(1, BOOL, enabled, "enabled"),
               WIRE_FIELD(2, STRING, target_version, "targetVersion"));
#undef WIRE_TYPE

static const struct wire_message status_request = WIRE_EMPTY("etcdserverpb.StatusRequest");

#define WIRE_TYPE struct etcd_status
static const struct wire_message etcd_status_response = WIRE_TABLE(
    "etcdserverpb.StatusResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
    WIRE_FIELD(2, STRING, version, "version"), WIRE_FIELD(3, INT64, db_size, "dbSize"),
    WIRE_FIELD(4, UINT64, leader, "leader"), WIRE_FIELD(5, UINT64, raft_index, "raftIndex"),
    WIRE_FIELD(6, UINT64, raft_term, "raftTerm"),
    WIRE_FIELD(7, UINT64, raft_applied_index, "raftAppliedIndex"),
    WIRE_FIELD(8, TEXTS, errors, "errors"), WIRE_FIELD(9, INT64, db_size_in_use, "dbSizeInUse"),
    WIRE_FIELD(10, BOOL, is_learner, "isLearner"),
    WIRE_FIELD(11, STRING, storage_version, "storageVersion"),
    WIRE_FIELD(12, INT64, db_size_quota, "dbSizeQuota"),
    WIRE_SUB(13, MESSAGE, downgrade_info, "downgradeInfo", downgrade_info));
#undef WIRE_TYPE

static status list_errors(struct keyspace_context *context, const struct node_status *node,
                          struct etcd_texts *out)
{
    struct keyspace_alarms alarms;
    TRY(etcd__alarms(context, node, &alarms));
    TRY(ALLOCATE(context->arena, out->items, alarms.count + 1, context->diag));
    if (node->leader_id == 0)
        out->items[out->count++] = STR("etcdserver: no leader");
    for (size_t i = 0; i < alarms.count; i++)
        out->items[out->count++] =
            arena_printf(context->arena, "memberID:%" PRIu64 " alarm:%s ",
                         alarms.items[i].member_id, etcd__alarm_name(alarms.items[i].type));
    return OK;
}

static status read_status(struct etcd_call *call, struct access_context *access)
{
    uint64_t quota_bytes = call->etcd->options.quota_bytes;
    struct etcd_status *answer = call->change.response;
    struct keyspace_context context = {
        .view = access->catalog.view, .arena = call->exchange->arena, .diag = &call->diag};
    struct keyspace_revisions revisions;
    struct node_status *node = NULL;
    TRY(access_check_rule(access, NULL, NULL));
    TRY(etcd__node_status(call, &node));
    TRY(keyspace_revisions(context.view, context.diag, &revisions));
    *answer = (struct etcd_status){
        .header = {.revision = revisions.newest},
        .version = STR(ETCD_VERSION "+tarn-" TARN_VERSION),
        .db_size = (int64_t)node->state_bytes,
        .leader = etcd__public_id(node, node->leader_id),
        .raft_index = node->commit_index,
        .raft_term = node->term,
        .raft_applied_index = node->applied_index,
        .db_size_in_use = (int64_t)node->state_used_bytes,
        .is_learner = etcd__is_learner(node, node->node_id),
        .storage_version = STR(ETCD_VERSION),
        .db_size_quota = (int64_t)(quota_bytes > 0 ? quota_bytes : node->state_quota_bytes)};
    return list_errors(&context, node, &answer->errors);
}

/* For methods that speak of this node, and so work without a quorum. */
static void read_here(struct etcd_call *call, struct str body)
{
    (void)body;
    call->read.read.consistency = NODE_STALE;
    etcd__read(call);
}

/* --- what tarn has no need for --- */

enum { DOWNGRADE_VALIDATE, DOWNGRADE_ENABLE, DOWNGRADE_CANCEL };
struct downgrade_request {
    int32_t action;
    struct str version;
};
struct downgrade_response {
    struct keyspace_header header;
    struct str version;
};

static const struct wire_enum downgrade_action =
    WIRE_VALUES("etcdserverpb.DowngradeRequest.DowngradeAction", "VALIDATE", "ENABLE", "CANCEL");
#define WIRE_TYPE struct downgrade_request
static const struct wire_message downgrade_request = WIRE_TABLE(
    "etcdserverpb.DowngradeRequest", WIRE_CHOICE(1, ENUM, action, "action", downgrade_action),
    WIRE_FIELD(2, STRING, version, "version"));
#undef WIRE_TYPE

#define WIRE_TYPE struct downgrade_response
static const struct wire_message downgrade_response = WIRE_TABLE(
    "etcdserverpb.DowngradeResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
    WIRE_FIELD(2, STRING, version, "version"));
#undef WIRE_TYPE

/* MAJOR.MINOR or MAJOR.MINOR.PATCH */
static bool is_version(struct str text)
{
    struct str part;
    uint64_t number;
    size_t count = 0;
    for (struct str rest = text; str_split(&rest, '.', &part); count++)
        if (!str_to_u64(part, &number))
            return false;
    return (count == 2 || count == 3) && !str_ends(text, STR("."));
}

/* The state is in no version of etcd's format, so no target is valid. */
static void downgrade(struct etcd_call *call, struct str body)
{
    const struct downgrade_request *request = call->change.request;
    (void)body;
    if (request->action == DOWNGRADE_CANCEL)
        grpc_respond_error(call->exchange, GRPC_FAILED_PRECONDITION,
                           STR("etcdserver: no inflight downgrade job"));
    else
        grpc_respond_error(call->exchange, GRPC_INVALID_ARGUMENT,
                           is_version(request->version)
                               ? STR("etcdserver: invalid downgrade target version")
                               : STR("etcdserver: wrong downgrade target version format"));
}

static const struct etcd_method methods[] = {
    {ETCD_PATH("/etcdserverpb.Maintenance/Status"),
     {"maintenance/status"},
     RULE_ETCD_STATUS,
     &status_request,
     &etcd_status_response,
     .read = read_status,
     .run = read_here},
    {ETCD_PATH("/etcdserverpb.Maintenance/Downgrade"),
     {"maintenance/downgrade"},
     RULE_CLUSTER_CHANGE,
     &downgrade_request,
     &downgrade_response,
     .run = downgrade},
};
const struct etcd_service etcd_maintenance_service = {methods, COUNTOF(methods)};

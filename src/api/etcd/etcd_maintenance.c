/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_maintenance.c - the Maintenance service.
 */
#include "api/etcd/etcd_call.h"

/* The release of etcd's API whose rules hold here; clients check it for features. */
#define ETCD_API_VERSION "3.6.0+tarn-" TARN_VERSION

struct etcd_status {
    struct coord_header header;
    struct str version;
    int64_t db_size;
    uint64_t leader;
    uint64_t raft_index;
    uint64_t raft_term;
    uint64_t raft_applied_index;
    struct etcd_texts errors;
    int64_t db_size_in_use;
    bool is_learner;
};
struct etcd_alarm_request {
    int32_t action; /* 0 get, 1 activate, 2 deactivate */
    uint64_t member_id;
    int32_t alarm;
};
struct etcd_alarm_response {
    struct coord_header header;
};

static const struct wire_message status_request = WIRE_EMPTY("etcdserverpb.StatusRequest");

#define WIRE_TYPE struct etcd_status
static const struct wire_message etcd_status_response = WIRE_TABLE(
    "etcdserverpb.StatusResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
    WIRE_FIELD(2, STRING, version, "version"), WIRE_FIELD(3, INT64, db_size, "dbSize"),
    WIRE_FIELD(4, UINT64, leader, "leader"), WIRE_FIELD(5, UINT64, raft_index, "raftIndex"),
    WIRE_FIELD(6, UINT64, raft_term, "raftTerm"),
    WIRE_FIELD(7, UINT64, raft_applied_index, "raftAppliedIndex"),
    WIRE_FIELD(8, TEXTS, errors, "errors"), WIRE_FIELD(9, INT64, db_size_in_use, "dbSizeInUse"),
    WIRE_FIELD(10, BOOL, is_learner, "isLearner"));
#undef WIRE_TYPE

static const struct wire_enum alarm_action =
    WIRE_VALUES("etcdserverpb.AlarmRequest.AlarmAction", "GET", "ACTIVATE", "DEACTIVATE");
static const struct wire_enum alarm_type =
    WIRE_VALUES("etcdserverpb.AlarmType", "NONE", "NOSPACE", "CORRUPT");
#define WIRE_TYPE struct etcd_alarm_request
static const struct wire_message etcd_alarm_request = WIRE_TABLE(
    "etcdserverpb.AlarmRequest", WIRE_CHOICE(1, ENUM, action, "action", alarm_action),
    WIRE_FIELD(2, UINT64, member_id, "memberID"), WIRE_CHOICE(3, ENUM, alarm, "alarm", alarm_type));
#undef WIRE_TYPE

#define WIRE_TYPE struct etcd_alarm_response
static const struct wire_message etcd_alarm_response =
    WIRE_TABLE("etcdserverpb.AlarmResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header));
#undef WIRE_TYPE

static void show_status(struct etcd_call *call, struct str body)
{
    struct etcd_status answer = {.version = STR(ETCD_API_VERSION)};
    struct node_status *node = NULL;
    (void)body; /* has no fields */
    if (!etcd__looked(call, &answer.header, &node))
        return;
    answer.db_size = (int64_t)node->state_bytes;
    answer.db_size_in_use = (int64_t)node->state_used_bytes;
    answer.leader = node->leader_id;
    answer.raft_index = node->commit_index;
    answer.raft_term = node->term;
    answer.raft_applied_index = node->applied_index;
    etcd__respond(call, &etcd_status_response, &answer);
}

/* There are no alarms here: a full disk refuses writes by itself, and accepts them when it has
 * space again. */
static void show_alarms(struct etcd_call *call, struct str body)
{
    struct etcd_alarm_request request;
    struct etcd_alarm_response answer = {0};
    enum { ACTIVATE = 1 };
    call->result =
        wire_decode(&etcd_alarm_request, body, call->exchange->arena, &call->diag, &request);
    if (!is_ok(call->result)) {
        etcd__answer(call->exchange);
    } else if (request.action == ACTIVATE) {
        grpc_respond_error(call->exchange, GRPC_UNIMPLEMENTED,
                           STR("tarn does not offer to raise alarms"));
    } else {
        etcd__fill_header(call, &answer.header);
        etcd__respond(call, &etcd_alarm_response, &answer);
    }
}

static const struct etcd_method methods[] = {
    {ETCD_PATH("/etcdserverpb.Maintenance/Status"),
     {"maintenance/status"},
     RULE_ETCD_STATUS,
     &status_request,
     &etcd_status_response,
     .run = show_status},
    {ETCD_PATH("/etcdserverpb.Maintenance/Alarm"),
     {"maintenance/alarm"},
     RULE_ETCD_ALARM,
     &etcd_alarm_request,
     &etcd_alarm_response,
     .run = show_alarms},
};
const struct etcd_service etcd_maintenance_service = {methods, COUNTOF(methods)};

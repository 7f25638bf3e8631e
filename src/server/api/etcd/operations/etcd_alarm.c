/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_alarm.c - the method Alarm of the Maintenance service.
 *
 * A full disk is not stored as an alarm: the node refuses writes by itself, and accepts them when
 * it has space again. It is only shown as one.
 */
#include "server/api/etcd/operations/etcd_operations.h"

enum { ACTION_GET, ACTION_ACTIVATE, ACTION_DEACTIVATE };

struct alarm_request {
    int32_t action;
    struct keyspace_alarm alarm;
};
struct alarm_response {
    struct keyspace_header header;
    struct keyspace_alarms alarms;
};

static const struct wire_enum actions =
    WIRE_VALUES("etcdserverpb.AlarmRequest.AlarmAction", "GET", "ACTIVATE", "DEACTIVATE");
static const struct wire_enum types =
    WIRE_VALUES("etcdserverpb.AlarmType", "NONE", "NOSPACE", "CORRUPT");

#define WIRE_TYPE struct alarm_request
static const struct wire_message request_message =
    WIRE_TABLE("etcdserverpb.AlarmRequest", WIRE_CHOICE(1, ENUM, action, "action", actions),
               WIRE_FIELD(2, UINT64, alarm.member_id, "memberID"),
               WIRE_CHOICE(3, ENUM, alarm.type, "alarm", types));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_alarm
static const struct wire_message alarm_message =
    WIRE_TABLE("etcdserverpb.AlarmMember", WIRE_FIELD(1, UINT64, member_id, "memberID"),
               WIRE_CHOICE(2, ENUM, type, "alarm", types));
#undef WIRE_TYPE

#define WIRE_TYPE struct alarm_response
static const struct wire_message response_message =
    WIRE_TABLE("etcdserverpb.AlarmResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
               WIRE_SUB(2, REPEATED, alarms, "alarms", alarm_message));
#undef WIRE_TYPE

const char *etcd__alarm_name(int32_t type)
{
    ASSERT(type >= 0 && (size_t)type < types.count);
    return types.values[type];
}

status etcd__alarms(struct keyspace_context *context, const struct node_status *node,
                    struct keyspace_alarms *out)
{
    TRY(keyspace_alarms_read(context, node->member_count, out));
    for (size_t i = 0; i < node->member_count; i++) {
        const struct node_member_status *member = &node->members[i];
        const struct keyspace_alarm full = {member->public_id, KEYSPACE_ALARM_NOSPACE};
        if ((member->is_self ? node->disk_full : member->disk_full) &&
            keyspace_alarm_find(out, full) == out->count)
            out->items[out->count++] = full;
    }
    return OK;
}

static status set_revision(struct keyspace_context *context, struct alarm_response *response)
{
    struct keyspace_revisions revisions;
    TRY(keyspace_revisions(context->view, context->diag, &revisions));
    response->header.revision = revisions.newest;
    return OK;
}

static status list_alarms(struct etcd_call *call, struct access_context *access)
{
    const struct alarm_request *request = call->change.request;
    struct alarm_response *response = call->change.response;
    struct keyspace_context context = {
        .view = access->catalog.view, .arena = call->exchange->arena, .diag = &call->diag};
    struct node_status *node = NULL;
    struct keyspace_alarms all;
    TRY(access_check_rule(access, NULL, NULL));
    TRY(etcd__node_status(call, &node));
    TRY(etcd__alarms(&context, node, &all));
    response->alarms.items = all.items;
    for (size_t i = 0; i < all.count; i++)
        if (request->alarm.type == KEYSPACE_ALARM_NONE || request->alarm.type == all.items[i].type)
            all.items[response->alarms.count++] = all.items[i];
    return set_revision(&context, response);
}

static status apply(struct command *command, struct command_context *context)
{
    const struct etcd_change *change = command->user;
    struct alarm_request *request = change->request;
    struct alarm_response *response = change->response;
    bool raises = request->action == ACTION_ACTIVATE;
    bool was_raised = false;
    TRY(set_revision(&context->keyspace, response));
    if (request->alarm.type == KEYSPACE_ALARM_NONE)
        return OK;
    TRY(keyspace_alarm_set(&context->keyspace, request->alarm, raises, &was_raised));
    response->alarms = (struct keyspace_alarms){&request->alarm, raises || was_raised ? 1 : 0};
    return OK;
}

static status authorize(struct command *command, struct access_context *access)
{
    (void)command;
    return access_check_rule(access, NULL, NULL);
}

#define ALARM_PATH ETCD_PATH("/etcdserverpb.Maintenance/Alarm")

/* The same method under the rule for changes. */
static const struct etcd_method changing = {
    ALARM_PATH,          {NULL},
    RULE_CLUSTER_CHANGE, &request_message,
    &response_message,   .write = {"ALARM_SET", apply, authorize}};

static void run(struct etcd_call *call, struct str body)
{
    const struct alarm_request *request = call->change.request;
    if ((uint32_t)request->action >= actions.count ||
        (uint32_t)request->alarm.type >= types.count) {
        grpc_respond_error(call->exchange, GRPC_INVALID_ARGUMENT,
                           STR("there is no such action or type of alarm"));
    } else if (request->action == ACTION_GET) {
        etcd__read(call);
    } else {
        call->method = &changing;
        etcd__write(call, body);
    }
}

static const struct etcd_method methods[] = {
    {ALARM_PATH,
     {"maintenance/alarm"},
     RULE_ETCD_ALARM,
     &request_message,
     &response_message,
     .read = list_alarms,
     .run = run},
};
const struct etcd_service etcd_alarm_service = {methods, COUNTOF(methods)};

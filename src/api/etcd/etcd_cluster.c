/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_cluster.c - the members and their state, in the form of etcd's API.
 */
#include "api/etcd/etcd_call.h"
#include "raft/raft_config.h"

/* The release of etcd's API whose rules hold here; clients check it for features. */
#define ETCD_API_VERSION "3.5.0+tarn-" TARN_VERSION

/* The newest revision, and the node's status in the arena. */
static status look(struct etcd_call *call, int64_t *out_revision, struct node_status **out_node)
{
    struct kv_snapshot *snapshot = NULL;
    int64_t compacted = 0;
    *out_node = ARENA_NEW(call->exchange->arena, struct node_status);
    if (*out_node == NULL)
        return FAIL(&call->diag, NOMEM, "out of memory");
    node_status(call->etcd->node, *out_node);
    TRY(node_read(call->etcd->node, &call->diag, &snapshot));
    status result = coord_revisions(&snapshot->reader, &call->diag, out_revision, &compacted);
    kv_snapshot_close(snapshot);
    return result;
}

static bool looked(struct etcd_call *call, struct coord_header *header, struct node_status **out)
{
    call->result = look(call, &header->revision, out);
    if (!is_ok(call->result))
        etcd__answer(call->exchange);
    else
        etcd__fill_header(call, header);
    return is_ok(call->result);
}

/* The URL for clients of a member: its advertised address, or for this node the address that this
 * client has used. */
static struct str client_url(struct http_exchange *exchange,
                             const struct node_member_status *member)
{
    struct str address = str_from(member->api_address);
    if (address.size == 0 && member->is_self)
        address = http_header_get(exchange, "host");
    if (address.data == NULL || address.size == 0)
        return (struct str){NULL, 0};
    return arena_printf(exchange->arena, "%s://%.*s", exchange->channel.has_tls ? "https" : "http",
                        STR_ARG(address));
}

static struct str peer_url(struct arena *arena, const struct node_member_status *member)
{
    if (member->peer_address[0] == '\0')
        return (struct str){NULL, 0};
    return arena_printf(arena, "http://%s", member->peer_address);
}

static void fill_member(struct http_exchange *exchange, const struct node_member_status *from,
                        struct str urls[2], struct etcd_member *out)
{
    urls[0] = client_url(exchange, from);
    urls[1] = peer_url(exchange->arena, from);
    *out = (struct etcd_member){
        .id = from->id,
        .name = str_from(from->name),
        .client_urls = {.items = &urls[0], .count = urls[0].size > 0},
        .peer_urls = {.items = &urls[1], .count = urls[1].size > 0},
        .is_learner = (from->roles & RAFT_LEARNER) != 0,
    };
}

void etcd__member_list(struct etcd_call *call, struct str body)
{
    struct http_exchange *exchange = call->exchange;
    struct etcd_member_list answer = {.members = {.count = 0}};
    struct node_status *node = NULL;
    (void)body; /* whether to answer linearizably; all nodes know the members */
    if (!looked(call, &answer.header, &node))
        return;
    answer.header.revision = 0; /* etcd leaves it out here */
    struct etcd_member *members =
        arena_alloc(exchange->arena, sizeof(*members) * (node->member_count + 1));
    struct str *urls = arena_alloc(exchange->arena, sizeof(*urls) * 2 * (node->member_count + 1));
    if (members == NULL || urls == NULL) {
        etcd_refuse(exchange, STATUS_NOMEM, NULL);
        return;
    }
    for (size_t i = 0; i < node->member_count; i++)
        fill_member(exchange, &node->members[i], urls + 2 * i, &members[i]);
    answer.members.items = members;
    answer.members.count = node->member_count;
    etcd__respond(call, &etcd_member_list_response, &answer);
}

void etcd__status(struct etcd_call *call, struct str body)
{
    struct etcd_status answer = {.version = STR(ETCD_API_VERSION)};
    struct node_status *node = NULL;
    (void)body; /* has no fields */
    if (!looked(call, &answer.header, &node))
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
void etcd__alarm(struct etcd_call *call, struct str body)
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

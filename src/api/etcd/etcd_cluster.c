/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_cluster.c - the members and their state, in the form of etcd's API.
 */
#include "api/etcd/etcd_call.h"
#include "raft/raft_config.h"

struct etcd_member {
    uint64_t id;
    struct str name;
    struct etcd_texts peer_urls;
    struct etcd_texts client_urls;
    bool is_learner;
};
struct etcd_members {
    struct etcd_member *items;
    size_t count;
};
struct etcd_member_list {
    struct coord_header header;
    struct etcd_members members;
};

#define WIRE_TYPE struct etcd_member
static const struct wire_message member_message = WIRE_TABLE(
    "etcdserverpb.Member", WIRE_FIELD(1, UINT64, id, "ID"), WIRE_FIELD(2, STRING, name, "name"),
    WIRE_FIELD(3, TEXTS, peer_urls, "peerURLs"), WIRE_FIELD(4, TEXTS, client_urls, "clientURLs"),
    WIRE_FIELD(5, BOOL, is_learner, "isLearner"));
#undef WIRE_TYPE

#define WIRE_TYPE struct etcd_member_list
static const struct wire_message etcd_member_list_response = WIRE_TABLE(
    "etcdserverpb.MemberListResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
    WIRE_SUB(2, REPEATED, members, "members", member_message));
#undef WIRE_TYPE

static const struct wire_message list_request = WIRE_EMPTY("etcdserverpb.MemberListRequest");

/* The newest revision, and the node's status in the arena. */
static status look(struct etcd_call *call, int64_t *out_revision, struct node_status **out_node)
{
    struct kv_snapshot *snapshot = NULL;
    struct coord_revisions state = {.newest = 0};
    *out_node = ARENA_NEW(call->exchange->arena, struct node_status);
    if (*out_node == NULL)
        return FAIL(&call->diag, NOMEM, "out of memory");
    node_status(call->etcd->node, *out_node);
    TRY(node_read(call->etcd->node, &call->diag, &snapshot));
    status result = coord_revisions(&snapshot->reader, &call->diag, &state);
    *out_revision = state.newest;
    kv_snapshot_close(snapshot);
    return result;
}

bool etcd__looked(struct etcd_call *call, struct coord_header *header, struct node_status **out)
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

static void member_list(struct etcd_call *call, struct str body)
{
    struct http_exchange *exchange = call->exchange;
    struct etcd_member_list answer = {.members = {.count = 0}};
    struct node_status *node = NULL;
    (void)body; /* whether to answer linearizably; all nodes know the members */
    if (!etcd__looked(call, &answer.header, &node))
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

static const struct etcd_method methods[] = {
    {ETCD_PATH("/etcdserverpb.Cluster/MemberList"),
     {"cluster/member/list"},
     RULE_ETCD_MEMBER_LIST,
     &list_request,
     &etcd_member_list_response,
     .run = member_list},
};
const struct etcd_service etcd_cluster_service = {methods, COUNTOF(methods)};

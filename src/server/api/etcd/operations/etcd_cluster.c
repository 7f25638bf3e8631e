/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_cluster.c - the members and their state, in the form of etcd's API.
 */
#include "replica/raft/raft_config.h"
#include "server/api/etcd/operations/etcd_operations.h"

struct etcd_member_list {
    struct keyspace_header header;
    struct etcd_members members;
};

#define WIRE_TYPE struct etcd_member
const struct wire_message etcd_member_message = WIRE_TABLE(
    "etcdserverpb.Member", WIRE_FIELD(1, UINT64, id, "ID"), WIRE_FIELD(2, STRING, name, "name"),
    WIRE_FIELD(3, TEXTS, peer_urls, "peerURLs"), WIRE_FIELD(4, TEXTS, client_urls, "clientURLs"),
    WIRE_FIELD(5, BOOL, is_learner, "isLearner"));
#undef WIRE_TYPE

#define WIRE_TYPE struct etcd_member_list
static const struct wire_message etcd_member_list_response = WIRE_TABLE(
    "etcdserverpb.MemberListResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
    WIRE_SUB(2, REPEATED, members, "members", etcd_member_message));
#undef WIRE_TYPE

struct list_request {
    bool linearizable;
};
#define WIRE_TYPE struct list_request
static const struct wire_message list_request =
    WIRE_TABLE("etcdserverpb.MemberListRequest", WIRE_FIELD(1, BOOL, linearizable, "linearizable"));
#undef WIRE_TYPE

const struct node_member_status *etcd__member(const struct node_status *node, uint64_t id)
{
    for (size_t i = 0; i < node->member_count; i++)
        if (node->members[i].id == id || node->members[i].public_id == id)
            return &node->members[i];
    return NULL;
}

uint64_t etcd__public_id(const struct node_status *node, uint64_t id)
{
    const struct node_member_status *member = etcd__member(node, id);
    return member == NULL ? id : member->public_id;
}

bool etcd__is_learner(const struct node_status *node, uint64_t id)
{
    const struct node_member_status *member = etcd__member(node, id);
    return member != NULL && (member->roles & RAFT_LEARNER) != 0;
}

status etcd__node_status(struct etcd_call *call, struct node_status **out)
{
    TRY(ALLOCATE(call->exchange->arena, *out, 1, &call->diag));
    node_status(call->etcd->node, *out);
    return OK;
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

static struct str peer_url(struct arena *arena, const struct node_member_status *member,
                           bool has_tls)
{
    if (member->peer_address[0] == '\0')
        return (struct str){NULL, 0};
    return arena_printf(arena, "%s://%s", has_tls ? "https" : "http", member->peer_address);
}

static void fill_member(struct http_exchange *exchange, const struct node_member_status *from,
                        bool has_peer_tls, struct str urls[2], struct etcd_member *out)
{
    /* Clients take a member without a name for unstarted. */
    const char *name = from->name[0] == '\0' && !from->is_unstarted ? "default" : from->name;
    urls[0] = client_url(exchange, from);
    urls[1] = peer_url(exchange->arena, from, has_peer_tls);
    *out = (struct etcd_member){
        .id = from->public_id,
        .name = str_from(name),
        .client_urls = {.items = &urls[0], .count = urls[0].size > 0},
        .peer_urls = {.items = &urls[1], .count = urls[1].size > 0},
        .is_learner = (from->roles & RAFT_LEARNER) != 0 && from->wish != NODE_WISH_VOTER,
    };
}

status etcd__members(struct etcd_call *call, struct etcd_members *out)
{
    struct http_exchange *exchange = call->exchange;
    struct node_status *node = NULL;
    TRY(etcd__node_status(call, &node));
    struct str *urls = ARENA_ARRAY(exchange->arena, struct str, 2 * COUNTOF(node->members));
    out->items = ARENA_ARRAY(exchange->arena, struct etcd_member, COUNTOF(node->members));
    if (out->items == NULL || urls == NULL)
        return NO_MEMORY(&call->diag);
    for (size_t i = 0; i < node->member_count; i++)
        fill_member(exchange, &node->members[i], node->has_peer_tls, urls + 2 * i, &out->items[i]);
    out->count = node->member_count;
    return OK;
}

static status list_members(struct etcd_call *call, struct access_context *access)
{
    struct etcd_member_list *response = call->change.response;
    TRY(access_check_rule(access, NULL, NULL));
    return etcd__members(call, &response->members);
}

static void member_list(struct etcd_call *call, struct str body)
{
    const struct list_request *request = call->change.request;
    (void)body;
    call->read.read.consistency = request->linearizable ? NODE_LINEARIZABLE : NODE_STALE;
    etcd__read(call);
}

static const struct etcd_method methods[] = {
    {ETCD_PATH("/etcdserverpb.Cluster/MemberList"),
     {"cluster/member/list"},
     RULE_ETCD_MEMBER_LIST,
     &list_request,
     &etcd_member_list_response,
     .read = list_members,
     .run = member_list},
};
const struct etcd_service etcd_cluster_service = {methods, COUNTOF(methods)};

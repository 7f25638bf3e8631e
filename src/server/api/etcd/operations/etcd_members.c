/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_members.c - changes of the members and of the leader, with etcd's refusals.
 *
 * etcd gives a new member its id before it is started, while a node of tarn makes its own. So an
 * add reserves a place, and clients know the node that takes it by the id of the place. A member
 * that is added as a voter is listed as one, but votes only when it has caught up.
 */
#include "io/net/peer/peer.h"
#include "server/api/etcd/operations/etcd_operations.h"
#include "server/api/forward.h"

/* A refusal must arrive within the 5 s that etcdctl waits. */
static const uint64_t wait_max_ns = UINT64_C(4000000000);
/* etcd's HealthInterval: a voter is healthy when it has been connected for so long. */
enum { STEADY_AFTER_S = 5 };

struct member_request {
    uint64_t id;
    struct etcd_texts peer_urls;
    bool is_learner;
};
struct member_response {
    struct keyspace_header header;
    struct etcd_member member;
    struct etcd_members members;
};

#define WIRE_TYPE struct member_request
static const struct wire_message add_request =
    WIRE_TABLE("etcdserverpb.MemberAddRequest", WIRE_FIELD(1, TEXTS, peer_urls, "peerURLs"),
               WIRE_FIELD(2, BOOL, is_learner, "isLearner"));
static const struct wire_message remove_request =
    WIRE_TABLE("etcdserverpb.MemberRemoveRequest", WIRE_FIELD(1, UINT64, id, "ID"));
static const struct wire_message update_request =
    WIRE_TABLE("etcdserverpb.MemberUpdateRequest", WIRE_FIELD(1, UINT64, id, "ID"),
               WIRE_FIELD(2, TEXTS, peer_urls, "peerURLs"));
static const struct wire_message promote_request =
    WIRE_TABLE("etcdserverpb.MemberPromoteRequest", WIRE_FIELD(1, UINT64, id, "ID"));
static const struct wire_message move_request =
    WIRE_TABLE("etcdserverpb.MoveLeaderRequest", WIRE_FIELD(1, UINT64, id, "targetID"));
#undef WIRE_TYPE

#define WIRE_TYPE struct member_response
#define HEADER WIRE_SUB(1, MESSAGE, header, "header", etcd_header)
#define MEMBERS(number) WIRE_SUB(number, REPEATED, members, "members", etcd_member_message)
static const struct wire_message add_response =
    WIRE_TABLE("etcdserverpb.MemberAddResponse", HEADER,
               WIRE_SUB(2, MESSAGE, member, "member", etcd_member_message), MEMBERS(3));
static const struct wire_message remove_response =
    WIRE_TABLE("etcdserverpb.MemberRemoveResponse", HEADER, MEMBERS(2));
static const struct wire_message update_response =
    WIRE_TABLE("etcdserverpb.MemberUpdateResponse", HEADER, MEMBERS(2));
static const struct wire_message promote_response =
    WIRE_TABLE("etcdserverpb.MemberPromoteResponse", HEADER, MEMBERS(2));
static const struct wire_message move_response =
    WIRE_TABLE("etcdserverpb.MoveLeaderResponse", HEADER);
#undef WIRE_TYPE

static const struct grpc_error accepted = {GRPC_OK, ""};
static const struct grpc_error not_found = {GRPC_NOT_FOUND, "etcdserver: member not found"};
static const struct grpc_error bad_urls = {GRPC_INVALID_ARGUMENT,
                                           "etcdserver: given member URLs are invalid"};
static const struct grpc_error unhealthy = {GRPC_UNAVAILABLE, "etcdserver: unhealthy cluster"};
#define CANNOT(text) ((struct grpc_error){GRPC_FAILED_PRECONDITION, (text)})
#define NOT_LEADER_TEXT "etcdserver: not leader"
#define URL_EXISTS_TEXT "etcdserver: Peer URLs already exists"
#define NOT_LEARNER_TEXT "etcdserver: can only promote a learner member"
#define NOT_IN_SYNC_TEXT NOT_LEARNER_TEXT " which is in sync with leader"

struct changing {
    struct etcd_call *call;
    struct node_status *node; /* before the change */
    struct node_change change;
};

/* --- what is refused before the node is asked --- */

/* HOST:PORT of the first URL; tarn's members have one address. False: it is malformed. */
static bool read_address(struct changing *self, struct str *out)
{
    const struct member_request *request = self->call->change.request;
    struct str url = request->peer_urls.count == 0 ? STR("") : request->peer_urls.items[0];
    ptrdiff_t colon = str_rfind(url, ':');
    size_t begin = str_starts(url, STR("https://")) ? strlen("https://") : strlen("http://");
    uint64_t port = 0;
    if ((!str_starts(url, STR("http://")) && !str_starts(url, STR("https://"))) ||
        colon <= (ptrdiff_t)begin || !str_to_u64(str_from_pos(url, (size_t)colon + 1), &port) ||
        port == 0 || port > UINT16_MAX || url.size - begin > PEER_ADDRESS_MAX)
        return false;
    *out = str_from_pos(url, begin);
    struct str host = str_slice(url, begin, (size_t)colon);
    bool is_v6 = host.size > 2 && str_starts(host, STR("[")) && str_ends(host, STR("]"));
    for (size_t i = is_v6 ? 1 : 0; i < host.size - (is_v6 ? 1 : 0); i++) {
        char c = host.data[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
        if (!is_letter && c != '.' && c != '-' && c != '_' && !(is_v6 && c == ':'))
            return false;
    }
    return true;
}

/* Whether it votes, or will as soon as it has caught up. */
static bool counts(const struct node_member_status *member)
{
    return !member->is_unstarted && member->wish != NODE_WISH_LEARNER;
}

struct health {
    size_t voters;
    size_t steady; /* of them */
};

static struct health health_of(const struct node_status *node)
{
    struct health health = {0, 0};
    for (size_t i = 0; i < node->member_count; i++) {
        const struct node_member_status *member = &node->members[i];
        health.voters += counts(member);
        health.steady +=
            counts(member) && (member->is_self || member->connected_for_s >= STEADY_AFTER_S);
    }
    return health;
}

static struct grpc_error check_address(struct changing *self)
{
    const struct node_member_status *own = etcd__member(self->node, self->node->node_id);
    if (!read_address(self, &self->change.peer_address))
        return bad_urls;
    if (own != NULL && own->peer_address[0] == '\0')
        return CANNOT("this node has no port for other nodes; start it again with --node-name, "
                      "--peer-listen and --peers");
    return accepted;
}

static struct grpc_error check_add(struct changing *self)
{
    const struct member_request *request = self->call->change.request;
    struct health health = health_of(self->node);
    self->change.kind = NODE_RESERVE;
    self->change.wish = request->is_learner ? NODE_WISH_LEARNER : NODE_WISH_VOTER;
    struct grpc_error refusal = check_address(self);
    if (refusal.code != GRPC_OK)
        return refusal;
    return self->call->etcd->options.is_strict && health.steady < health.voters ? unhealthy
                                                                                : accepted;
}

/* Strict or not, the node refuses to leave voters behind that cannot reach a majority now. */
static struct grpc_error check_remove(struct changing *self)
{
    const struct node_member_status *member = etcd__member(self->node, self->change.id);
    struct health health = health_of(self->node);
    self->change.kind = NODE_REMOVE;
    if (member == NULL)
        return not_found;
    if (!self->call->etcd->options.is_strict || !counts(member) || !member->connected ||
        health.voters == 1)
        return accepted;
    return health.steady > (health.voters - 1) / 2 + 1 ? accepted : unhealthy;
}

static struct grpc_error check_update(struct changing *self)
{
    self->change.kind = NODE_MOVE;
    return check_address(self);
}

static struct grpc_error check_promote(struct changing *self)
{
    const struct node_member_status *member = etcd__member(self->node, self->change.id);
    self->change.kind = NODE_PROMOTE;
    if (member == NULL)
        return not_found;
    if (!etcd__is_learner(self->node, member->id))
        return CANNOT(NOT_LEARNER_TEXT);
    return member->connected && !member->is_behind ? accepted : CANNOT(NOT_IN_SYNC_TEXT);
}

static struct grpc_error check_move(struct changing *self)
{
    self->change.kind = NODE_TRANSFER;
    if (!self->node->is_leader)
        return CANNOT(NOT_LEADER_TEXT);
    if (etcd__member(self->node, self->change.id) == NULL ||
        etcd__is_learner(self->node, self->change.id))
        return CANNOT("etcdserver: bad leader transferee");
    return accepted;
}

/* --- the change --- */

/* etcd's words for a failure of the node; without a code, the usual ones. */
static struct grpc_error refusal_of(enum node_change_kind kind, int32_t code)
{
    if (code == STATUS_NOT_FOUND)
        return not_found;
    if ((kind == NODE_RESERVE || kind == NODE_MOVE) && code == STATUS_ALREADY_EXISTS)
        return CANNOT(URL_EXISTS_TEXT);
    if (kind == NODE_PROMOTE && (code == STATUS_ALREADY_EXISTS || code == STATUS_UNAVAILABLE))
        return CANNOT(code == STATUS_UNAVAILABLE ? NOT_IN_SYNC_TEXT : NOT_LEARNER_TEXT);
    if (kind == NODE_REMOVE && code == STATUS_INVALID)
        return CANNOT("etcdserver: re-configuration failed due to not enough started members");
    if (code == STATUS_UNAVAILABLE)
        return kind == NODE_REMOVE
                   ? unhealthy
                   : (struct grpc_error){GRPC_UNAVAILABLE, "etcdserver: request timed out"};
    return accepted;
}

/* Not taken from the list: that is up to half a second old while the node is busy. */
static void describe_added(const struct changing *self, struct member_response *response)
{
    const struct member_request *request = self->call->change.request;
    struct etcd_members *members = &response->members;
    response->member = (struct etcd_member){.id = self->change.id,
                                            .peer_urls = {request->peer_urls.items, 1},
                                            .is_learner = request->is_learner};
    for (size_t i = 0; i < members->count; i++)
        if (members->items[i].id == self->change.id)
            return;
    if (members->count < COUNTOF(self->node->members))
        members->items[members->count++] = response->member;
}

static void answer(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    const struct changing *self = exchange->helper;
    struct member_response *response = call->change.response;
    if (call->result.code == STATUS_NOT_LEADER && self->change.kind == NODE_TRANSFER) {
        grpc_respond_error(exchange, GRPC_FAILED_PRECONDITION, STR(NOT_LEADER_TEXT));
        return;
    }
    if (call->result.code == STATUS_NOT_LEADER && forward_may(exchange)) {
        etcd__forward(exchange);
        return;
    }
    call->change.refusal = refusal_of(self->change.kind, call->result.code);
    if (is_ok(call->result))
        call->result = etcd__members(call, &response->members);
    if (is_ok(call->result) && self->change.kind == NODE_RESERVE)
        describe_added(self, response);
    etcd__answer(exchange);
}

static void changed(struct node_change *change, status result)
{
    struct etcd_call *call = CONTAINER_OF(change, struct changing, change)->call;
    call->result = result;
    http_exchange_post(call->exchange, answer);
}

static void log_operator(struct etcd_call *call)
{
    struct access_context access;
    if (is_ok(checking_locally(call->etcd->checking, call->exchange, call->method->rule, NULL,
                               &access)) &&
        access.is_enforced)
        LOG(call->etcd->log, INFO, "access.operated", "a client asks for a change of the cluster",
            TEXT("user", access.user), CSTR("method", "POST"), TEXT("path", call->method->path),
            TEXT("client", call->exchange->client_address));
}

static void begin(struct etcd_call *call, struct grpc_error (*check)(struct changing *self))
{
    struct http_exchange *exchange = call->exchange;
    const struct member_request *request = call->change.request;
    struct changing *self = ARENA_NEW(exchange->arena, struct changing);
    if (self == NULL || !is_ok(etcd__node_status(call, &self->node))) {
        etcd_refuse(exchange, STATUS_NOMEM, NULL);
        return;
    }
    self->call = call;
    self->change = (struct node_change){.id = request->id,
                                        .deadline_ns = exchange->start_ns + wait_max_ns,
                                        .done = changed,
                                        .diag = &call->diag};
    exchange->helper = self;
    /* A follower may not know the newest members. */
    if (check != check_move && !node_is_leader(call->etcd->node)) {
        call->result = (status){STATUS_NOT_LEADER};
        answer(exchange);
        return;
    }
    log_operator(call);
    struct grpc_error refusal = check(self);
    if (refusal.code != GRPC_OK)
        grpc_respond_error(exchange, refusal.code, str_from(refusal.message));
    else if (check == check_move && etcd__member(self->node, request->id)->is_self)
        answer(exchange);
    else
        node_change_submit(call->etcd->node, &self->change);
}

static void run(struct etcd_call *call, struct str body)
{
    const struct wire_message *request = call->method->request;
    (void)body;
    begin(call, request == &add_request       ? check_add
                : request == &remove_request  ? check_remove
                : request == &update_request  ? check_update
                : request == &promote_request ? check_promote
                                              : check_move);
}

#define CHANGE(path, gateway, name)                                                                \
    {ETCD_PATH(path), {(gateway)},      RULE_CLUSTER_CHANGE,                                       \
     &name##_request, &name##_response, .run = run}
static const struct etcd_method methods[] = {
    CHANGE("/etcdserverpb.Cluster/MemberAdd", "cluster/member/add", add),
    CHANGE("/etcdserverpb.Cluster/MemberRemove", "cluster/member/remove", remove),
    CHANGE("/etcdserverpb.Cluster/MemberUpdate", "cluster/member/update", update),
    CHANGE("/etcdserverpb.Cluster/MemberPromote", "cluster/member/promote", promote),
    CHANGE("/etcdserverpb.Maintenance/MoveLeader", "maintenance/transfer-leadership", move),
};
const struct etcd_service etcd_members_service = {methods, COUNTOF(methods)};

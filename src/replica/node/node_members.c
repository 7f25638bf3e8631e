/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_members.c - tells the transport which nodes to connect to, and at which addresses.
 */
#include "base/hash.h"
#include "replica/node/node_internal.h"

static uint64_t hash_of(const char *address)
{
    return hash128(str_from(address), 0).low | 1;
}

/* The static list, which this node got at its start, is preferred to the membership, which may be
 * from before the cluster moved. An address that the membership has learned since then is preferred
 * to both. */
static const char *address_of(struct node *node, const struct replica_member *member)
{
    for (size_t i = 0; i < node->form.count; i++) {
        struct form_peer *peer = &node->form.peers[i];
        if (strcmp(peer->name, member->name) != 0)
            continue;
        uint64_t stored = hash_of(member->peer_address);
        bool is_news = peer->stored != 0 && peer->stored != stored;
        peer->prefers_stored = peer->prefers_stored || is_news;
        peer->stored = stored;
        peer->id = member->id;
        return peer->prefers_stored ? member->peer_address : peer->address;
    }
    return member->peer_address;
}

/* Whether `all` has the peer already: by its name, or because a member of another name now has its
 * address and would refuse the connection for ever. */
static bool has_peer(const struct peer_member *all, size_t count, const struct form_peer *peer)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(all[i].name, peer->name) == 0 || strcmp(all[i].address, peer->address) == 0)
            return true;
    return false;
}

/* A member with this node's name is this node before it lost its disk: at that address is this node
 * itself. */
static bool is_own_place(const struct node *node, const char *name)
{
    return name[0] != '\0' && strcmp(name, node->form.self) == 0;
}

/* Fills at most two entries. A moved member is dialed at its former address too, so that a move
 * cannot cut it off. An unstarted one is whichever fresh node waits at the address. */
static size_t dials_of(struct node *node, const struct replica_member *member,
                       struct peer_member *out)
{
    uint64_t id = replica_member_is_unstarted(member) ? 0 : member->id;
    if (member->id == replica_id(node->replica) || member->peer_address[0] == '\0' ||
        is_own_place(node, member->name))
        return 0;
    out[0] = (struct peer_member){id, member->name, address_of(node, member)};
    if (member->former_address[0] == '\0' || strcmp(member->former_address, out[0].address) == 0)
        return 1;
    out[1] = (struct peer_member){id, member->name, member->former_address};
    return 2;
}

/* Gives the transport the addresses of all members, and of the nodes of the static list that are no
 * members yet. These have no id, so the transport recognizes them by their names. */
void node__tell_members(struct node *node, const struct replica_member *members, size_t count)
{
    struct peer_member all[PEER_MEMBERS_MAX];
    struct diag diag = {0};
    size_t told = 0;
    struct replica_member *known = NULL;
    if (node->transport == NULL)
        return;
    if (members == NULL) {
        known = mem_zalloc(sizeof(*known) * RAFT_MEMBERS_MAX);
        count = known == NULL ? 0 : replica_members(node->replica, known, RAFT_MEMBERS_MAX);
        members = known;
    }
    for (size_t i = 0; i < count && told + 2 <= COUNTOF(all); i++)
        told += dials_of(node, &members[i], &all[told]);
    for (size_t i = 0; i < node->form.count && told < COUNTOF(all); i++) {
        const struct form_peer *peer = &node->form.peers[i];
        if (strcmp(peer->name, node->form.self) != 0 && !has_peer(all, told, peer))
            all[told++] = (struct peer_member){0, peer->name, peer->address};
    }
    status result = peer_transport_set_members(node->transport, all, told, &diag);
    if (!is_ok(result))
        LOG(node->log, WARN, "peer.members.refused", "the addresses of the members cannot be used",
            CSTR("why", diag_message(&diag, result.code)));
    mem_free(known);
}

/* `is_up` alone is not enough. A greeting sets it, and no loss is reported if this node then ends
 * the connection itself. A fresh node does not have the member's id. */
static bool is_connected(struct node *node, const struct form_peer *peer)
{
    return peer->is_up &&
           (peer->is_fresh || peer_transport_is_connected(node->transport, peer->id, PEER_CONTROL));
}

/* The static list may still be older than the membership. So a member that is not connected is
 * tried at its other address. */
void node__try_other_addresses(struct node *node)
{
    const uint64_t pace_ns = UINT64_C(2000000000);
    uint64_t now_ns = node->env->ops->monotonic_ns(node->env);
    bool has_changed = false;
    if (node->addresses_due_ns == 0) /* the static list is tried first */
        node->addresses_due_ns = now_ns + pace_ns;
    if (now_ns < node->addresses_due_ns || node->transport == NULL)
        return;
    node->addresses_due_ns = now_ns + pace_ns;
    for (size_t i = 0; i < node->form.count; i++) {
        struct form_peer *peer = &node->form.peers[i];
        if (peer->stored == 0 || peer->stored == hash_of(peer->address) ||
            strcmp(peer->name, node->form.self) == 0 || is_connected(node, peer))
            continue;
        peer->prefers_stored = !peer->prefers_stored;
        has_changed = true;
    }
    if (has_changed)
        node__tell_members(node, NULL, 0);
}

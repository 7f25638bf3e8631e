/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_message.c - what all incoming messages have in common: whether they are for this node,
 * whether they are well formed, and what their term means.
 *
 * A higher term is adopted from every node that is allowed to tell it. A node with a living leader
 * does not adopt the term of a (pre-)vote request. Messages of a leader of a lower term are
 * answered with our term, so that a node whose term ran ahead is not excluded for ever (bugs B5,
 * B6).
 */
#include "replica/raft/raft_internal.h"

static bool is_result(enum raft_message_type type)
{
    return type == RAFT_PRE_VOTE_RESULT || type == RAFT_VOTE_RESULT || type == RAFT_APPEND_RESULT ||
           type == RAFT_HEARTBEAT_RESULT || type == RAFT_READ_INDEX_RESULT;
}

static bool is_from_leader(enum raft_message_type type)
{
    return type == RAFT_APPEND || type == RAFT_HEARTBEAT || type == RAFT_INSTALL_SNAPSHOT;
}

static bool is_well_formed_append(const struct raft_message *message)
{
    uint64_t term = message->log_term;
    for (uint32_t i = 0; i < message->entry_count; i++) {
        const struct raft_entry *entry = &message->entries[i];
        struct raft_config config;
        if (entry->index != message->log_index + 1 + i || entry->term < term ||
            entry->term > message->term)
            return false;
        if (entry->kind == RAFT_ENTRY_CONFIG &&
            !is_ok(raft_config_decode(entry->payload, NULL, &config)))
            return false;
        term = entry->term;
    }
    return message->log_index <= UINT64_MAX - UINT32_MAX - 1;
}

static bool is_for_us(struct raft *raft, const struct raft_message *message)
{
    if (message->from == 0 || message->from == raft->id || message->to != raft->id ||
        message->term == 0)
        return false;
    /* Requests and answers count only from members; the term of other nodes means nothing (bug
     * B36). Leaders and candidates count even if they are no members: our configuration may be the
     * older one. */
    bool from_members = message->type == RAFT_READ_INDEX ||
                        (is_result(message->type) && message->type != RAFT_READ_INDEX_RESULT);
    if (from_members && raft__peer(raft, message->from) == NULL)
        return false;
    return message->type != RAFT_APPEND || is_well_formed_append(message);
}

/* False: the message needs no further handling. */
static bool adopt_term(struct raft *raft, const struct raft_message *message)
{
    bool asks = message->type == RAFT_VOTE;
    if (message->type == RAFT_PRE_VOTE ||
        (message->type == RAFT_PRE_VOTE_RESULT && !message->reject))
        return true; /* of a term that no node has entered yet */
    if (message->term <= raft->hard.term)
        return true;
    if (asks && !message->forced && raft__is_sticky(raft))
        return false;
    if (RAFT_BUG == 5 && is_result(message->type))
        return false;
    raft__become_follower(raft, message->term, is_from_leader(message->type) ? message->from : 0);
    return true;
}

/* Answers a message of an old term. */
static void answer_old_term(struct raft *raft, const struct raft_message *message)
{
    if (RAFT_BUG == 6)
        return;
    if (message->type == RAFT_HEARTBEAT)
        raft__reply(raft, RAFT_HEARTBEAT_RESULT, message->from)->reject = true;
    else if (is_from_leader(message->type))
        raft__reply(raft, RAFT_APPEND_RESULT, message->from)->reject = true;
    else if (message->type == RAFT_VOTE)
        raft__send_after(raft, RAFT_VOTE_RESULT, message->from)->reject = true;
}

static bool is_current(const struct raft *raft, const struct raft_message *message)
{
    if (message->type == RAFT_PRE_VOTE || message->type == RAFT_PRE_VOTE_RESULT)
        return true;
    if ((RAFT_BUG == 4 && message->type == RAFT_VOTE_RESULT) ||
        (RAFT_BUG == 18 && message->type == RAFT_APPEND_RESULT))
        return true;
    return message->term == raft->hard.term;
}

/* False: this node leads the term itself, so no other node does. */
static bool follow(struct raft *raft, const struct raft_message *message)
{
    if (raft->role == RAFT_LEADER)
        return false;
    if (raft->role != RAFT_FOLLOWER || raft->leader != message->from)
        raft__become_follower(raft, raft->hard.term, message->from);
    raft->leader_heard_ns = raft->now_ns;
    /* The end of one connection may be noticed before the last messages of another are read. */
    if (message->from == raft->lost_leader && raft->now_ns < raft->late_until_ns)
        return true;
    raft->hurry_until_ns = 0;
    raft__reset_election_timer(raft);
    return true;
}

static void on_result(struct raft *raft, const struct raft_message *message)
{
    struct raft_peer *peer = raft__peer(raft, message->from);
    if (raft->role != RAFT_LEADER || peer == NULL)
        return;
    peer->last_heard_ns = u64_max(raft->now_ns, 1);
    peer->read_ack = u64_max(peer->read_ack, message->read_position);
    if (message->type == RAFT_APPEND_RESULT)
        raft__on_append_result(raft, peer, message);
    else
        raft__on_heartbeat_result(raft, peer, message);
}

static void on_timeout_now(struct raft *raft, const struct raft_message *message)
{
    /* Only the leader of the current term may ask for this; a late message is ignored (bug B8). */
    if (raft->role == RAFT_FOLLOWER && raft->leader == message->from)
        raft__campaign(raft, RAFT_BUG != 8);
}

void raft__receive(struct raft *raft, const struct raft_message *message)
{
    /* Storage is stuck, so nothing that this message asks for could be made durable. Peers ask
     * again. */
    if (raft->append_count == RAFT_APPENDS_MAX || !is_for_us(raft, message) ||
        !adopt_term(raft, message))
        return;
    if (!is_current(raft, message)) {
        answer_old_term(raft, message);
        return;
    }
    if (is_from_leader(message->type) && !follow(raft, message))
        return;
    switch (message->type) {
    case RAFT_PRE_VOTE: raft__on_pre_vote(raft, message); return;
    case RAFT_VOTE: raft__on_vote(raft, message); return;
    case RAFT_PRE_VOTE_RESULT:
    case RAFT_VOTE_RESULT: raft__on_vote_result(raft, message); return;
    case RAFT_APPEND: raft__on_append(raft, message); return;
    case RAFT_HEARTBEAT: raft__on_heartbeat(raft, message); return;
    case RAFT_INSTALL_SNAPSHOT: raft__on_snapshot_offer(raft, message); return;
    case RAFT_APPEND_RESULT:
    case RAFT_HEARTBEAT_RESULT: on_result(raft, message); return;
    case RAFT_TIMEOUT_NOW: on_timeout_now(raft, message); return;
    case RAFT_READ_INDEX: raft__on_read_index(raft, message); return;
    case RAFT_READ_INDEX_RESULT: raft__on_read_result(raft, message); return;
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_send.c - messages out: at once, or when this step's append is durable.
 */
#include "replica/raft/raft_internal.h"

static bool is_of_leader(enum raft_message_type type)
{
    return type == RAFT_APPEND || type == RAFT_HEARTBEAT || type == RAFT_INSTALL_SNAPSHOT ||
           type == RAFT_TIMEOUT_NOW;
}

static struct raft_message *put(struct raft *raft, struct raft_outbox *box,
                                enum raft_message_type type, uint64_t to)
{
    ASSERT(to != 0 && to != raft->id);
    ASSERT(raft->role == RAFT_LEADER || !is_of_leader(type));
    struct raft_message *message =
        box->count < box->max ? &box->messages[box->count++] : &raft->unsent;
    *message =
        (struct raft_message){.type = type, .from = raft->id, .to = to, .term = raft->hard.term};
    return message;
}

struct raft_message *raft__send(struct raft *raft, enum raft_message_type type, uint64_t to)
{
    return put(raft, &raft->now, type, to);
}

struct raft_message *raft__send_after(struct raft *raft, enum raft_message_type type, uint64_t to)
{
    return put(raft, &raft->after, type, to);
}

struct raft_message *raft__reply(struct raft *raft, enum raft_message_type type, uint64_t to)
{
    bool durable = raft->hard_sequence <= raft->written && !raft->term_changed;
    return put(raft, durable ? &raft->now : &raft->after, type, to);
}

void raft__send_heartbeat(struct raft *raft, struct raft_peer *peer)
{
    struct raft_message *message = raft__send(raft, RAFT_HEARTBEAT, peer->id);
    message->commit = RAFT_BUG == 16 ? raft->commit : u64_min(peer->match, raft->commit);
    message->read_position = raft->read_position;
    message->sent_ns = u64_max(raft->now_ns, 1);
    message->lease_ns = raft->timeout_sent ? 0 : raft->options.lease_ns;
    peer->wants_nothing = peer->match >= raft->commit;
}

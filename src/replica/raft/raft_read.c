/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_read.c - linearizable reads without a log write (dissertation §6.4), and leases.
 *
 * A read takes the commit index of the moment it arrives, and a position. Positions grow within a
 * term and are never given twice (bug B28). Every heartbeat and append carries the newest position.
 * An answer proves that its sender still followed this leader after that position was given. Once a
 * majority has answered for a position, all reads up to it are confirmed. They are answered when
 * the leader has also committed an entry of its own term (B26). Only one round is under way at a
 * time; reads that arrive meanwhile share the next.
 *
 * A follower asks the leader; a read that was under way when the leader or the term changed is
 * refused (B27).
 *
 * A lease saves the round. With its answer to a heartbeat sent at time t, a majority has promised
 * not to vote for lease_ns. The members measure that time with their own clocks, whose rates differ
 * from ours by at most drift_ppm. After a TIMEOUT_NOW the promise no longer binds, so no lease
 * holds in that term (B29).
 */
#include "replica/raft/raft_internal.h"

static uint64_t ack_of(const struct raft *raft, const struct raft_peer *peer)
{
    return peer->id == raft->id ? raft->read_position : peer->read_ack;
}

static uint64_t lease_of(const struct raft *raft, const struct raft_peer *peer)
{
    return peer->id == raft->id ? UINT64_MAX : peer->lease_from_ns;
}

bool raft_has_lease(const struct raft *raft, uint64_t now_ns)
{
    uint64_t lease_ns = raft->options.lease_ns;
    if (raft->role != RAFT_LEADER || lease_ns == 0 || raft->commit < raft->term_start ||
        ((raft->timeout_sent || raft->transfer_target != 0) && RAFT_BUG != 29))
        return false;
    uint64_t from = raft__quorum(raft, lease_of);
    if (from == UINT64_MAX)
        return true; /* the only voter */
    uint64_t usable = lease_ns - (lease_ns * raft->options.drift_ppm + 999999) / 1000000;
    return from != 0 && now_ns < from + usable;
}

static void answer(struct raft *raft, const struct raft_pending_read *read, uint64_t index)
{
    if (read->from == 0) {
        ASSERT(raft->ready_count < 2 * raft->options.reads_max);
        raft->ready_reads[raft->ready_count++] = (struct raft_read){read->id, index};
        return;
    }
    struct raft_message *reply = raft__send(raft, RAFT_READ_INDEX_RESULT, read->from);
    reply->read_id = read->id;
    reply->log_index = index == UINT64_MAX ? 0 : index;
    reply->reject = index == UINT64_MAX;
    const struct raft_peer *peer = raft__peer(raft, read->from);
    reply->commit = peer == NULL ? 0 : u64_min(peer->match, raft->commit);
}

static void drop_first_reads(struct raft *raft, uint32_t count)
{
    ASSERT(count <= raft->read_count);
    raft->read_count -= count;
    memmove(raft->reads, raft->reads + count, sizeof(*raft->reads) * raft->read_count);
}

void raft__refuse_reads(struct raft *raft)
{
    for (uint32_t i = 0; i < raft->read_count; i++)
        answer(raft, &raft->reads[i], UINT64_MAX);
    raft->read_count = 0;
}

static void add_as_leader(struct raft *raft, uint64_t id, uint64_t from)
{
    if (!raft_has_lease(raft, raft->now_ns) && RAFT_BUG != 28)
        raft->read_position++;
    ASSERT(raft->read_count < raft->options.reads_max);
    ASSERT(raft->read_count == 0 ||
           raft->reads[raft->read_count - 1].position <= raft->read_position);
    raft->reads[raft->read_count++] = (struct raft_pending_read){.id = id,
                                                                 .from = from,
                                                                 .index = raft->commit,
                                                                 .position = raft->read_position,
                                                                 .deadline_ns = UINT64_MAX};
}

status raft__read_index(struct raft *raft, uint64_t read_id, struct diag *diag)
{
    if (raft->role != RAFT_LEADER && raft->leader == 0)
        return FAIL(diag, NOT_LEADER, "the leader is not known");
    if (raft->read_count == raft->options.reads_max)
        return FAIL(diag, EXHAUSTED, "too many reads are waiting; try again");
    if (raft->role == RAFT_LEADER) {
        add_as_leader(raft, read_id, 0);
        return OK;
    }
    uint64_t deadline_ns = raft->now_ns + raft->options.election_timeout_ns;
    raft__send(raft, RAFT_READ_INDEX, raft->leader)->read_id = read_id;
    /* refuse_expired ends at the first read that has time left */
    ASSERT(raft->read_count == 0 || raft->reads[raft->read_count - 1].deadline_ns <= deadline_ns);
    raft->reads[raft->read_count++] =
        (struct raft_pending_read){.id = read_id, .deadline_ns = deadline_ns};
    return OK;
}

void raft__on_read_index(struct raft *raft, const struct raft_message *message)
{
    bool can = raft->role == RAFT_LEADER && raft->read_count < raft->options.reads_max &&
               raft__peer(raft, message->from) != NULL;
    const struct raft_pending_read asked = {.id = message->read_id, .from = message->from};
    if (can)
        add_as_leader(raft, message->read_id, message->from);
    else
        answer(raft, &asked, UINT64_MAX);
}

void raft__on_read_result(struct raft *raft, const struct raft_message *message)
{
    if (raft->role == RAFT_LEADER || message->from != raft->leader)
        return;
    raft__commit_to(raft, u64_min(message->commit, raft->log.last));
    for (uint32_t i = 0; i < raft->read_count; i++) {
        if (raft->reads[i].id != message->read_id)
            continue;
        answer(raft, &raft->reads[i], message->reject ? UINT64_MAX : message->log_index);
        raft->read_count--;
        memmove(&raft->reads[i], &raft->reads[i + 1],
                sizeof(*raft->reads) * (raft->read_count - i));
        return;
    }
}

static void refuse_expired(struct raft *raft)
{
    uint32_t count = 0;
    while (count < raft->read_count && raft->reads[count].deadline_ns <= raft->now_ns)
        answer(raft, &raft->reads[count++], UINT64_MAX);
    drop_first_reads(raft, count);
}

static void confirm(struct raft *raft)
{
    bool leased = raft_has_lease(raft, raft->now_ns);
    uint64_t confirmed = leased ? raft->read_position : raft__quorum(raft, ack_of);
    uint32_t count = 0;
    if (raft->commit >= raft->term_start || RAFT_BUG == 26)
        for (; count < raft->read_count && raft->reads[count].position <= confirmed; count++) {
            uint64_t floor = RAFT_BUG == 26 ? 0 : raft->term_start;
            uint64_t index = u64_max(raft->reads[count].index, floor);
            ASSERT(index <= raft->commit); /* else the read would wait for what may not happen */
            answer(raft, &raft->reads[count], index);
        }
    drop_first_reads(raft, count);
    if (raft->read_position == raft->read_sent || confirmed < raft->read_sent)
        return;
    raft->read_sent = raft->read_position;
    for (size_t i = 0; i < raft->peer_count; i++)
        if (raft->peers[i].id != raft->id)
            raft__send_heartbeat(raft, &raft->peers[i]);
}

void raft__emit_reads(struct raft *raft)
{
    if (raft->read_count > 0 && raft->role == RAFT_LEADER)
        confirm(raft);
    else if (raft->read_count > 0)
        refuse_expired(raft);
}

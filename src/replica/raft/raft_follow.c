/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_follow.c - what a follower does with a leader's entries, heartbeats and snapshots.
 *
 * - Entries that are committed here match every leader's log, so entries of a message up to there
 *   are skipped.
 * - An entry is removed only when the leader has another term at its index; a shorter or older
 *   message removes nothing (bug B17).
 * - The commit index advances only to an index that this message, or the leader's record of our
 *   answers, has shown to match (B16).
 * - An acknowledgement leaves once everything it claims is durable (messages_after), and carries
 *   the term in which it was made. If the entries are replaced before it leaves, the leader that
 *   replaced them has a higher term and ignores it (B18).
 * - A snapshot without new entries only moves the commit index (B39).
 */
#include "replica/raft/raft_internal.h"

#include <inttypes.h>

static void acknowledge(struct raft *raft, const struct raft_message *message, uint64_t index)
{
    struct raft_message *reply = raft__send_after(raft, RAFT_APPEND_RESULT, message->from);
    reply->log_index = index;
    reply->read_position = message->read_position;
}

static void refuse(struct raft *raft, const struct raft_message *message)
{
    uint64_t hint = u64_min(message->log_index, raft->log.last);
    hint = raft__log_find_term(raft, hint, message->log_term, raft->commit);
    if (RAFT_BUG == 21)
        hint = u64_min(message->log_index - 1, raft->log.last);
    struct raft_message *reply = raft__reply(raft, RAFT_APPEND_RESULT, message->from);
    reply->reject = true;
    reply->log_index = message->log_index;
    reply->hint_index = hint;
    reply->log_term = hint < raft->log.first - 1 ? 0 : raft__log_term(raft, hint);
    reply->read_position = message->read_position;
    reply->forced = raft->ghost_index != 0;
}

/* Appends as many of the `count` entries after `index` as fit; returns the last index that now
 * matches. */
static uint64_t take_entries(struct raft *raft, uint64_t index, const struct raft_entry *entries,
                             uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct raft_entry *mine = raft__log_at(&raft->log, index + 1);
        if (mine == NULL || mine->term != entries[i].term) {
            if (mine != NULL)
                raft__truncate(raft, index + 1);
            if (!raft__log_make_room(raft, 1))
                return index;
            raft__append_entry(raft, &entries[i]);
        }
        index++;
    }
    if (RAFT_BUG == 17 && index < raft->log.last)
        raft__truncate(raft, index + 1);
    return index;
}

/* Once the log reaches the end of the snapshot that is being fetched, it must not be replaced any
 * more, since entries behind that place may have been acknowledged (bug B39). */
static void settle_fetch(struct raft *raft)
{
    uint64_t index = raft->fetch_index;
    if (raft->fetch_from != 0 && index >= raft->log.first && index <= raft->log.last &&
        raft__log_term(raft, index) == raft->fetch_term && RAFT_BUG != 39)
        raft__commit_to(raft, index);
}

void raft__on_append(struct raft *raft, const struct raft_message *message)
{
    uint64_t previous = message->log_index;
    uint32_t skip = 0;
    if (previous < raft->commit) {
        skip = (uint32_t)u64_min(message->entry_count, raft->commit - previous);
        previous += skip;
        if (previous < raft->commit) {
            acknowledge(raft, message, raft->commit);
            return;
        }
    } else if (previous > raft->log.last || raft__log_term(raft, previous) != message->log_term) {
        refuse(raft, message);
        return;
    }
    ASSERT(previous >= raft->commit); /* nothing committed can be replaced below */
    uint32_t count = message->entry_count - skip;
    const struct raft_entry *rest = count == 0 ? NULL : message->entries + skip;
    uint64_t matched = take_entries(raft, previous, rest, count);
    ASSERT(matched >= previous && matched <= raft->log.last);
    raft__commit_to(raft, u64_min(message->commit, matched));
    settle_fetch(raft);
    /* No entry fitted: do not answer, the leader asks again with a heartbeat. */
    if (matched > previous || count == 0)
        acknowledge(raft, message, matched);
}

void raft__on_heartbeat(struct raft *raft, const struct raft_message *message)
{
    raft__commit_to(raft, u64_min(message->commit, raft->log.last));
    if (message->lease_ns != 0)
        raft->lease_until_ns = u64_max(raft->lease_until_ns, raft->now_ns + message->lease_ns);
    if (message->sent_ns == 0)
        return; /* only a new commit index: the leader waits for no answer */
    struct raft_message *reply = raft__reply(raft, RAFT_HEARTBEAT_RESULT, message->from);
    reply->read_position = message->read_position;
    reply->sent_ns = message->sent_ns;
    reply->lease_ns = message->lease_ns;
}

void raft__on_snapshot_offer(struct raft *raft, const struct raft_message *message)
{
    uint64_t index = message->log_index;
    bool known = RAFT_BUG != 39;
    if (known && index > raft->commit && index <= raft->log.last &&
        raft__log_term(raft, index) == message->log_term)
        raft__commit_to(raft, index);
    if (known && index <= raft->commit) {
        acknowledge(raft, message, raft->commit);
        return;
    }
    if (raft->fetch_from == message->from && raft->fetch_index == index)
        return; /* it is being fetched already */
    raft->fetch_from = message->from;
    raft->fetch_index = index;
    raft->fetch_term = message->log_term;
    raft->out->snapshot_from = message->from;
    raft->out->snapshot_index = index;
    raft->out->snapshot_term = message->log_term;
}

bool raft_wants_snapshot(const struct raft *raft, uint64_t index)
{
    return raft->fetch_from != 0 && raft->fetch_index == index;
}

status raft__snapshot_installed(struct raft *raft, const struct raft_event *event,
                                struct diag *diag)
{
    uint64_t index = event->index;
    if (raft->role == RAFT_LEADER || event->term == 0 || event->term > raft->hard.term ||
        event->config == NULL || (index <= raft->commit && RAFT_BUG != 39))
        return FAIL(diag, INVALID,
                    "a snapshot of entry %" PRIu64 " was installed over commit index %" PRIu64,
                    index, raft->commit);
    if (RAFT_BUG != 38)
        raft__clamp_appends(raft, 1);
    raft__log_reset(&raft->log, index, event->term);
    raft->append_first = index + 1;
    raft->truncate_from = 0;
    raft->durable = raft->commit = raft->handed_out = raft->applied = index;
    raft->snapshot_index = index;
    raft->snapshot_term = event->term;
    raft->snapshot_before = raft->snapshot_before_term = 0;
    raft->fetch_from = 0;
    if (raft->ghost_term < event->term ||
        (raft->ghost_term == event->term && raft->ghost_index <= index))
        raft->ghost_index = raft->ghost_term = 0;
    if (RAFT_BUG != 40)
        raft__config_reset(raft, event->config, index);
    if (raft->leader != 0)
        raft__reply(raft, RAFT_APPEND_RESULT, raft->leader)->log_index = index;
    return OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_log.c - the entries that are in memory, a ring addressed by log index.
 *
 * Applied entries stay for followers that are a little behind, up to the retention limits. When the
 * ring is full, they are removed to make room for new ones.
 */
#include "replica/raft/raft_internal.h"

struct raft_entry *raft__log_at(const struct raft_log *log, uint64_t index)
{
    if (index < log->first || index > log->last)
        return NULL;
    struct raft_entry *entry = &log->ring[index % log->capacity];
    ASSERT(entry->index == index);
    return entry;
}

uint64_t raft__log_term(const struct raft *raft, uint64_t index)
{
    const struct raft_entry *entry = raft__log_at(&raft->log, index);
    if (entry != NULL)
        return entry->term;
    ASSERT(index == raft->log.first - 1);
    return raft->log.base_term;
}

static void drop_first(struct raft_log *log)
{
    const struct raft_entry *entry = raft__log_at(log, log->first);
    ASSERT(entry != NULL);
    ASSERT(log->applied_bytes >= entry->payload.size && log->bytes >= log->applied_bytes);
    if (RAFT_BUG != 24)
        log->bytes -= entry->payload.size;
    log->applied_bytes -= entry->payload.size;
    log->base_term = entry->term;
    log->first++;
}

bool raft__log_make_room(struct raft *raft, uint32_t count)
{
    struct raft_log *log = &raft->log;
    while (log->last + 1 - log->first + count > log->capacity && log->first <= raft->applied)
        drop_first(log);
    return log->last + 1 - log->first + count <= log->capacity;
}

void raft__log_push(struct raft_log *log, const struct raft_entry *entry)
{
    ASSERT(entry->index == log->last + 1);
    ASSERT(log->last + 1 - log->first < log->capacity);
    uint64_t slot = entry->index % log->capacity;
    log->ring[slot] = *entry;
    log->ring[slot + log->capacity] = *entry;
    log->last = entry->index;
    log->bytes += entry->payload.size;
}

void raft__log_truncate(struct raft_log *log, uint64_t from)
{
    ASSERT(from >= log->first);
    for (; log->last >= from; log->last--)
        log->bytes -= raft__log_at(log, log->last)->payload.size;
    ASSERT(log->bytes >= log->applied_bytes || RAFT_BUG != 0); /* applied entries are never cut */
}

void raft__log_reset(struct raft_log *log, uint64_t index, uint64_t term)
{
    log->first = index + 1;
    log->last = index;
    log->base_term = term;
    log->bytes = 0;
    log->applied_bytes = 0;
}

/* While a follower fetches a snapshot, the entries that it needs next stay in memory, up to four
 * times the limit, unless the log on disk has them. */
static bool is_awaited(const struct raft *raft, uint64_t index)
{
    if (raft->role != RAFT_LEADER || raft->options.read_entries_max != 0 ||
        raft->log.applied_bytes / 4 > raft->options.retain_bytes)
        return false;
    for (size_t i = 0; i < raft->peer_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        if (peer->state == RAFT_SNAPSHOT && index > peer->pending_snapshot)
            return true;
    }
    return false;
}

void raft__log_applied(struct raft *raft, uint64_t index)
{
    struct raft_log *log = &raft->log;
    /* The applied index never moves back and never passes the commit index (I1). */
    ASSERT(index >= raft->applied && index <= raft->commit);
    for (uint64_t i = u64_max(raft->applied + 1, log->first); i <= index; i++)
        log->applied_bytes += raft__log_at(log, i)->payload.size;
    raft->applied = index;
    while (log->first <= index &&
           (index + 1 - log->first > raft->options.retain_entries ||
            log->applied_bytes > raft->options.retain_bytes) &&
           !is_awaited(raft, log->first))
        drop_first(log);
}

uint64_t raft__log_find_term(const struct raft *raft, uint64_t index, uint64_t term, uint64_t floor)
{
    floor = u64_max(floor, raft->log.first - 1);
    while (index > floor && raft__log_term(raft, index) > term)
        index--;
    return index;
}

const struct raft_entry *raft_entry_at(const struct raft *raft, uint64_t index)
{
    return raft__log_at(&raft->log, index);
}

uint64_t raft_pinned_from(const struct raft *raft)
{
    return raft->log.first;
}

uint32_t raft_room(const struct raft *raft)
{
    uint64_t used = raft->log.last - raft->applied;
    uint32_t max = raft->options.entries_max;
    if (raft->transfer_target != 0)
        return 0;
    return used >= max ? 0 : max - (uint32_t)used;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_wal.c - what a log must give back after a crash, and limits of what a replica keeps.
 *
 * The image of a log is what its durable records make. After a crash the log must be that image
 * and a prefix of the records whose write was interrupted; what memory had beyond is gone. An image
 * is not known after damage; it is taken from the node then.
 */
#include "base/hash.h"
#include "replica/node/replica/replica_internal.h"
#include "sim/world.h"

#include <inttypes.h>

static struct world_record record_of(const struct wal_record *record)
{
    return (struct world_record){.kind = (uint8_t)record->kind,
                                 .index = record->index,
                                 .term = record->term,
                                 .vote = record->vote,
                                 .hash = hash128(record->payload, 1).low | 1};
}

static void put(struct world_wal *wal, const struct world_record *entry)
{
    if (entry->index >= wal->capacity) {
        uint64_t capacity = entry->index * 2 + 64;
        wal->entries = mem_realloc(wal->entries, sizeof(*wal->entries) * capacity);
        ASSERT(wal->entries != NULL);
        memset(wal->entries + wal->capacity, 0, sizeof(*wal->entries) * (capacity - wal->capacity));
        wal->capacity = capacity;
    }
    wal->entries[entry->index] = *entry;
    wal->last = entry->index;
}

static void apply(struct world_wal *wal, const struct world_record *record)
{
    if (record->kind == WAL_HARD_STATE) {
        wal->term = record->term;
        wal->vote = record->vote;
    } else if (record->kind == WAL_TRUNCATE) {
        wal->last = record->index - 1;
    } else if (record->kind == WAL_ENTRY) {
        put(wal, record);
    } else if (record->kind == WAL_INSTALL) {
        wal->last = record->index;
    }
}

void world_wal_written(struct world_node *node)
{
    for (size_t i = 0; i < node->job.count; i++) {
        struct world_record record = record_of(&node->job.records[i]);
        apply(&node->wal, &record);
    }
}

void world_wal_interrupted(struct world_node *node)
{
    struct world_wal *wal = &node->wal;
    mem_free(wal->tail);
    wal->tail_count = 0;
    wal->tail = mem_zalloc(sizeof(*wal->tail) * (node->job.count + 1));
    ASSERT(wal->tail != NULL);
    for (size_t i = 0; i < node->job.count; i++)
        wal->tail[wal->tail_count++] = record_of(&node->job.records[i]);
}

void world_wal_forget(struct world_node *node)
{
    mem_free(node->wal.entries);
    mem_free(node->wal.tail);
    node->wal = (struct world_wal){0};
}

/* NULL: the log is this image. */
static const char *differs(const struct world_wal *wal, const struct replica *replica)
{
    const struct wal_state found = wal_state(replica->wal);
    if (found.term != wal->term || found.vote != wal->vote)
        return "its term or vote";
    if (found.last_index != wal->last)
        return "its last entry";
    for (uint64_t i = 1; i <= wal->last && i < wal->capacity; i++) {
        const struct raft_entry *entry = raft_entry_at(replica->raft, i);
        const struct world_record *wanted = &wal->entries[i];
        if (entry == NULL || wanted->hash == 0)
            continue;
        if (entry->term != wanted->term || (hash128(entry->payload, 1).low | 1) != wanted->hash)
            return "an entry";
    }
    return NULL;
}

static void learn(struct world_wal *wal, const struct replica *replica)
{
    const struct wal_state found = wal_state(replica->wal);
    wal->term = found.term;
    wal->vote = found.vote;
    for (uint64_t i = 1; i <= found.last_index; i++) {
        const struct raft_entry *entry = raft_entry_at(replica->raft, i);
        struct world_record record = {.kind = WAL_ENTRY, .index = i};
        if (entry != NULL) {
            record.term = entry->term;
            record.hash = hash128(entry->payload, 1).low | 1;
        }
        put(wal, &record);
    }
    wal->last = found.last_index;
    wal->is_known = true;
}

void world_wal_check(struct world *world, struct world_node *node)
{
    struct world_wal *wal = &node->wal;
    const struct replica *replica = node->replica;
    if (replica->raft == NULL)
        return;
    if (node->was_damaged || wal_stats(replica->wal).salvaged || !wal->is_known) {
        world_wal_forget(node);
        learn(wal, replica);
        return;
    }
    const char *what = differs(wal, replica);
    for (size_t i = 0; i < wal->tail_count && what != NULL; i++) {
        apply(wal, &wal->tail[i]);
        what = differs(wal, replica);
        if (what == NULL)
            world->result->rare[SIM_RARE_WORLD_WRITE_KEPT]++;
    }
    if (what != NULL)
        world_fail(world, "replay", "node %u: %s is not what was durable", node->slot, what);
    wal->tail_count = 0;
}

void world_check_bounds(struct world *world, struct world_node *node)
{
    struct replica *replica = node->replica;
    const struct node_options *options = &replica->options.node;
    const struct replica_payloads *payloads = &replica->payloads;
    if (atomic_load(&replica->task_count) > options->tasks_max)
        world_fail(world, "bounds", "node %u has too many tasks", node->slot);
    if (atomic_load(&replica->read_count) > options->reads_max)
        world_fail(world, "bounds", "node %u has too many reads", node->slot);
    if (atomic_load(&replica->forward_count) > options->forwards_max ||
        atomic_load(&replica->forward_bytes) > options->forward_bytes_max)
        world_fail(world, "bounds", "node %u has too many forwards", node->slot);
    if (payloads->last + 1 - payloads->first > payloads->capacity)
        world_fail(world, "bounds", "node %u keeps %" PRIu64 " entries in memory", node->slot,
                   payloads->last + 1 - payloads->first);
    uint64_t applied = raft_applied_index(replica->raft);
    if (applied > REPLICA_RETAIN_ENTRIES + 1024 &&
        raft_entry_at(replica->raft, applied - REPLICA_RETAIN_ENTRIES - 1024) != NULL)
        world_fail(world, "bounds", "node %u retains too many applied entries", node->slot);
}

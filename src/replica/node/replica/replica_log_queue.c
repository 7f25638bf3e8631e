/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_log_queue.c - collects records that the core wants written.
 *
 * They gather in `pending` until replica_log.c takes them; buffers that were written are used
 * again.
 */
#include "replica/node/replica/replica_internal.h"

static struct replica_log_buffer *fresh_buffer(struct replica *replica)
{
    struct replica_log_buffer *buffer = replica->spare_buffers;
    if (buffer == NULL)
        return mem_zalloc(sizeof(*buffer));
    replica->spare_buffers = buffer->next;
    buffer->next = NULL;
    buffer->count = 0;
    return buffer;
}

static status put(struct replica *replica, struct replica_log_buffer *buffer,
                  const struct wal_record *record)
{
    if (buffer->count == buffer->capacity) {
        size_t capacity = buffer->capacity * 2 + 64;
        struct wal_record *grown = mem_alloc(sizeof(*grown) * capacity);
        if (grown == NULL)
            return FAIL(&replica->diag, NOMEM, "could not allocate log records");
        if (buffer->count > 0)
            memcpy(grown, buffer->records, sizeof(*grown) * buffer->count);
        mem_free(buffer->records);
        buffer->records = grown;
        buffer->capacity = capacity;
    }
    buffer->records[buffer->count++] = *record;
    return OK;
}

status replica__log_push(struct replica *replica, const struct wal_record *record)
{
    const struct wal_record committed = {.kind = WAL_COMMITTED};
    if (replica->pending == NULL)
        replica->pending = fresh_buffer(replica);
    struct replica_log_buffer *buffer = replica->pending;
    if (buffer == NULL)
        return FAIL(&replica->diag, NOMEM, "could not allocate log records");
    if (buffer->count == 0) {
        TRY(put(replica, buffer, &committed));
        buffer->lowest = UINT64_MAX;
    }
    if (record->kind == WAL_ENTRY || record->kind == WAL_TRUNCATE)
        buffer->lowest = u64_min(buffer->lowest, record->index);
    return put(replica, buffer, record);
}

static status push_truncation(struct replica *replica, uint64_t from)
{
    const struct raft_entry *before = raft_entry_at(replica->raft, from - 1);
    const struct wal_record record = {
        .kind = WAL_TRUNCATE, .index = from, .term = before == NULL ? 0 : before->term};
    return replica__log_push(replica, &record);
}

status replica__log_enqueue(struct replica *replica, const struct raft_update *update)
{
    if (update->hard_state_changed) {
        const struct wal_record hard = {.kind = WAL_HARD_STATE,
                                        .term = update->hard_state.term,
                                        .vote = update->hard_state.vote};
        TRY(replica__log_push(replica, &hard));
    }
    if (update->append.truncate_from != 0)
        TRY(push_truncation(replica, update->append.truncate_from));
    for (uint32_t i = 0; i < update->append.count; i++) {
        const struct raft_entry *entry = raft_entry_at(replica->raft, update->append.first + i);
        const struct wal_record record = {.kind = WAL_ENTRY,
                                          .entry_kind = (uint8_t)entry->kind,
                                          .index = entry->index,
                                          .term = entry->term,
                                          .payload = entry->payload};
        TRY(replica__log_push(replica, &record));
    }
    replica->enqueued_sequence = update->append.sequence;
    return OK;
}

bool replica__log_is_idle(const struct replica *replica)
{
    return (replica->pending == NULL || replica->pending->count == 0) &&
           replica->outstanding == NULL;
}

static void free_buffers(struct replica_log_buffer *buffer)
{
    while (buffer != NULL) {
        struct replica_log_buffer *next = buffer->next;
        mem_free(buffer->records);
        mem_free(buffer);
        buffer = next;
    }
}

void replica__log_deinit(struct replica *replica)
{
    free_buffers(replica->pending);
    free_buffers(replica->outstanding);
    free_buffers(replica->spare_buffers);
    replica->pending = replica->outstanding = replica->spare_buffers = NULL;
}

void replica__log_recycle(struct replica *replica, uint64_t sequence)
{
    while (replica->outstanding != NULL && replica->outstanding->sequence <= sequence) {
        struct replica_log_buffer *buffer = replica->outstanding;
        replica->outstanding = buffer->next;
        buffer->next = replica->spare_buffers;
        replica->spare_buffers = buffer;
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_payload.c - owns the bytes of log entries.
 *
 * Tasks and messages are freed early. But the consensus core points at payloads until they are
 * applied and no follower needs them, and a log write may read them. So each payload is copied once
 * into a block of its own. `ring` holds the block of each entry in memory, by index. A block whose
 * entry was replaced waits in `doomed` until the write that replaced it is durable. Writes are in
 * order, so by then no write that could read the block is left.
 */
#include "replica/node/replica/replica_internal.h"

status replica__payloads_init(struct replica *replica, uint64_t capacity, uint64_t first,
                              struct diag *diag)
{
    struct replica_payloads *payloads = &replica->payloads;
    ASSERT(payloads->ring == NULL && first > 0);
    payloads->ring = mem_zalloc(sizeof(char *) * (size_t)capacity);
    if (payloads->ring == NULL)
        return FAIL(diag, NOMEM, "could not allocate the list of payloads");
    payloads->capacity = capacity;
    payloads->first = first;
    payloads->last = first - 1;
    return OK;
}

bool replica__payload_copy(struct str bytes, struct str *out)
{
    if (bytes.size == 0) {
        *out = (struct str){"", 0};
        return true;
    }
    char *block = mem_alloc(bytes.size);
    if (block == NULL)
        return false;
    memcpy(block, bytes.data, bytes.size);
    *out = (struct str){block, bytes.size};
    return true;
}

void replica__payload_free(struct str copy)
{
    if (copy.size > 0)
        mem_free((char *)(uintptr_t)copy.data);
}

static char **slot(struct replica_payloads *payloads, uint64_t index)
{
    return &payloads->ring[index % payloads->capacity];
}

static void free_doomed(struct replica *replica)
{
    struct replica_payloads *payloads = &replica->payloads;
    size_t kept = 0;
    for (size_t i = 0; i < payloads->doomed_count; i++)
        if (payloads->doomed[i].sequence <= replica->durable_sequence)
            mem_free(payloads->doomed[i].block);
        else
            payloads->doomed[kept++] = payloads->doomed[i];
    payloads->doomed_count = kept;
}

static void doom(struct replica *replica, char *block)
{
    struct replica_payloads *payloads = &replica->payloads;
    if (block == NULL)
        return;
    if (payloads->doomed_count == payloads->doomed_capacity) {
        size_t capacity = payloads->doomed_capacity * 2 + 64;
        struct replica_doomed *grown = mem_alloc(sizeof(*grown) * capacity);
        if (grown == NULL)
            return; /* a leak is better than a use after free */
        if (payloads->doomed_count > 0)
            memcpy(grown, payloads->doomed, sizeof(*grown) * payloads->doomed_count);
        mem_free(payloads->doomed);
        payloads->doomed = grown;
        payloads->doomed_capacity = capacity;
    }
    /* The write that replaces the entry is the next one to be asked for, or an earlier one. */
    payloads->doomed[payloads->doomed_count++] =
        (struct replica_doomed){block, replica->enqueued_sequence + 1};
}

static void follow_end(struct replica *replica)
{
    struct replica_payloads *payloads = &replica->payloads;
    uint64_t last = raft_last_index(replica->raft);
    for (; payloads->last > last; payloads->last--) {
        doom(replica, *slot(payloads, payloads->last));
        *slot(payloads, payloads->last) = NULL;
    }
    while (payloads->last < last)
        *slot(payloads, ++payloads->last) = NULL;
    ASSERT(payloads->last + 1 - payloads->first <= payloads->capacity);
}

void replica__payloads_settle(struct replica *replica, const struct raft_entry *entries,
                              uint32_t count)
{
    struct replica_payloads *payloads = &replica->payloads;
    replica__payloads_release(replica);
    follow_end(replica);
    for (uint32_t i = 0; i < count; i++) {
        struct str copy = entries[i].payload;
        uint64_t index = entries[i].index;
        const struct raft_entry *held = raft_entry_at(replica->raft, index);
        bool keeps = held != NULL && held->payload.data == copy.data && copy.size > 0;
        if (held != NULL && index >= payloads->first) {
            char **at = slot(payloads, index);
            if (*at != NULL && *at != held->payload.data) {
                doom(replica, *at);
                *at = NULL;
            }
            if (keeps)
                *at = (char *)(uintptr_t)copy.data;
        }
        if (!keeps)
            replica__payload_free(copy);
    }
}

void replica__payloads_release(struct replica *replica)
{
    struct replica_payloads *payloads = &replica->payloads;
    uint64_t pinned = u64_min(raft_pinned_from(replica->raft), payloads->last + 1);
    for (; payloads->first < pinned; payloads->first++) {
        char **at = slot(payloads, payloads->first);
        mem_free(*at);
        *at = NULL;
    }
    if (payloads->doomed_count > 0)
        free_doomed(replica);
}

void replica__payloads_reset(struct replica *replica, uint64_t first)
{
    struct replica_payloads *payloads = &replica->payloads;
    for (; payloads->first <= payloads->last; payloads->first++) {
        doom(replica, *slot(payloads, payloads->first));
        *slot(payloads, payloads->first) = NULL;
    }
    payloads->first = first;
    payloads->last = first - 1;
}

void replica__payloads_deinit(struct replica *replica)
{
    struct replica_payloads *payloads = &replica->payloads;
    for (; payloads->ring != NULL && payloads->first <= payloads->last; payloads->first++)
        mem_free(*slot(payloads, payloads->first));
    for (size_t i = 0; i < payloads->doomed_count; i++)
        mem_free(payloads->doomed[i].block);
    mem_free(payloads->doomed);
    mem_free(payloads->ring);
    *payloads = (struct replica_payloads){NULL};
}

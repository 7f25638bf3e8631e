/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * store.h - the applied state: the map that the entries of a log prefix have made. Two
 * implementations: kv/mem_store (tests, simulator) and storage/lmdb_store (product), tested against
 * each other.
 *
 * One writer thread (the core) applies; any thread may hold snapshots. The store also keeps its own
 * meta row, outside the key space and the digest: applied index and term, last stamp, digest.
 *
 * Digest: order-free. The sum modulo 2^128 of XXH3-128(key size u32le, key, value) over all rows; a
 * put adds the new row's hash and subtracts the old one's. Equal digests at equal index mean equal
 * states.
 */
#include "state/kv/kv.h"

struct kv_digest {
    uint64_t low;
    uint64_t high;
};

struct kv_meta {
    uint64_t applied_index; /* 0: nothing applied */
    uint64_t applied_term;
    hlc_stamp stamp; /* of the last applied entry */
    struct kv_digest digest;
    uint64_t row_count;
    uint32_t version; /* the highest kv_payload.version that was applied */
    uint32_t zero;    /* in place of padding, so that equal values have equal bytes */
};

/* One committed entry. An entry without payload (a leader's no-op) moves only the applied index. */
struct kv_entry {
    uint64_t index;
    uint64_t term;
    struct str payload;
};

/* For stores: moves to the next entry; its stamp, if it has one, is in the payload. */
static inline void kv_meta_advance(struct kv_meta *meta, const struct kv_entry *entry)
{
    ASSERT(entry->index == meta->applied_index + 1);
    ASSERT(entry->term >= meta->applied_term);
    meta->applied_index = entry->index;
    meta->applied_term = entry->term;
}

/* For stores: takes what the head of the entry's payload says. */
static inline void kv_meta_take(struct kv_meta *meta, const struct kv_payload *payload)
{
    meta->stamp = payload->stamp;
    if (payload->version > meta->version)
        meta->version = payload->version;
}

/* A consistent view of one applied index. Usable from one thread at a time, any thread. */
struct kv_snapshot {
    struct kv_reader reader; /* first member: a snapshot is a reader */
    struct kv_meta meta;
    void (*close)(struct kv_snapshot *self);
    /* Called when the snapshot has been closed; may be NULL. */
    void (*closed)(void *context);
    void *closed_context;
    /* Set by the thread that applies, for a snapshot of its own: an apply may move the rows in
     * memory. So no value or cursor of this snapshot is kept across one. */
    bool may_move;
};

struct kv_store;
struct kv_store_ops {
    /* Applies entries in order, all in one transaction. Requires entries[0].index == applied + 1
     * and consecutive indexes (asserted). Nothing is applied on failure: CORRUPT for a payload that
     * cannot be read, NOMEM, and from a store on disk NOSPACE and IO. */
    status (*apply)(struct kv_store *self, const struct kv_entry *entries, size_t count,
                    struct diag *diag);
    status (*snapshot)(struct kv_store *self, struct diag *diag, struct kv_snapshot **out);
    struct kv_meta (*meta)(struct kv_store *self);
    void (*close)(struct kv_store *self);
};
struct kv_store {
    const struct kv_store_ops *ops;
};

static inline status kv_store_apply(struct kv_store *store, const struct kv_entry *entries,
                                    size_t count, struct diag *diag)
{
    return store->ops->apply(store, entries, count, diag);
}
static inline status kv_store_snapshot(struct kv_store *store, struct diag *diag,
                                       struct kv_snapshot **out)
{
    TRY(store->ops->snapshot(store, diag, out));
    (*out)->closed = NULL;
    return OK;
}
static inline struct kv_meta kv_store_meta(struct kv_store *store)
{
    return store->ops->meta(store);
}
static inline void kv_store_close(struct kv_store *store)
{
    if (store != NULL)
        store->ops->close(store);
}
static inline void kv_snapshot_close(struct kv_snapshot *snapshot)
{
    if (snapshot == NULL)
        return;
    void (*closed)(void *context) = snapshot->closed;
    void *context = snapshot->closed_context;
    snapshot->close(snapshot);
    if (closed != NULL)
        closed(context);
}

/* The digest's two operations, for stores. */
void kv_digest_add(struct kv_digest *digest, struct str key, struct str value);
void kv_digest_remove(struct kv_digest *digest, struct str key, struct str value);

/* A store in memory. NOMEM. */
status mem_store_open(struct allocator *allocator, struct diag *diag, struct kv_store **out);
/*
 * Fill an empty store in memory with the rows of an earlier one: mem_store_load for each row, in
 * any order, then mem_store_loaded with their meta row (CORRUPT: digest or row count differ). No
 * other thread may use the store meanwhile.
 */
status mem_store_load(struct kv_store *store, struct str key, struct str value, struct diag *diag);
status mem_store_loaded(struct kv_store *store, const struct kv_meta *meta, struct diag *diag);

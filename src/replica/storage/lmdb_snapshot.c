/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lmdb_snapshot.c - snapshots: read transactions with their meta row. Closed ones are kept for
 * reuse.
 *
 * N1  A snapshot's meta row is read in the snapshot's own transaction, so it describes exactly the
 *     rows that the snapshot shows.
 * N2  An idle snapshot's transaction is reset: it holds a reader slot but pins no page. Renewing it
 *     takes no lock of the file; beginning a new one does.
 * N3  Values are borrowed from the map, and are valid while the transaction is open.
 * N4  Single rows are read through one cursor. It finds a row on the page of the last one without
 *     a search from the root, and a request mostly reads neighbours.
 *
 * A bad disk sector below the map causes a SIGBUS, not a status: the process ends, and the store is
 * rebuilt or moved. (LMDB works that way; checked reads would copy every value.)
 */
#include "base/crc32c.h"
#include "replica/storage/lmdb_internal.h"
#include "state/kv/cluster_version.h"

enum { IDLE_MAX = 64, META_SIZE = 1 + 6 * 8 + 4 };
static const char meta_name[] = "meta";

struct lmdb_snapshot {
    struct kv_snapshot snapshot;
    struct lmdb_store *owner;
    MDB_txn *txn;
    uint64_t txn_id;
    /* Lookups share this cursor, which finds nearby rows without a search from the root (N4). */
    MDB_cursor *finder;
    struct lmdb_snapshot *older; /* also links the idle ones */
    struct lmdb_snapshot *newer;
};

struct lmdb_cursor {
    struct kv_cursor cursor;
    MDB_cursor *mdb;
    const char *path;
    struct str to;
    MDB_val key; /* the row to return next, when is_positioned */
    MDB_val value;
    bool is_positioned;
    bool is_ended;
};

static struct lmdb_snapshot *snapshot_of(struct kv_reader *reader)
{
    return CONTAINER_OF(reader, struct lmdb_snapshot, snapshot.reader);
}

/* --- the meta row: {format u8, index, term, stamp, digest low, high, row count u64le, crc32c}
 * --- */

status lmdb__meta_read(MDB_txn *txn, MDB_dbi main, const char *path, struct diag *diag,
                       struct kv_meta *out, bool *out_found)
{
    MDB_val key = {sizeof(meta_name) - 1, (void *)(uintptr_t)meta_name};
    MDB_val value;
    int rc = mdb_get(txn, main, &key, &value);
    *out_found = rc == 0;
    if (rc == MDB_NOTFOUND)
        return OK;
    if (rc != 0)
        return lmdb__fail(diag, rc, "read the meta row of", path);
    struct str bytes = {value.mv_data, value.mv_size};
    struct cursor at = cursor_of(bytes);
    uint8_t format = cursor_u8(&at);
    struct kv_meta meta = {.version = cluster_version_of_format(format)};
    meta.applied_index = cursor_u64le(&at);
    meta.applied_term = cursor_u64le(&at);
    meta.stamp.value = cursor_u64le(&at);
    meta.digest.low = cursor_u64le(&at);
    meta.digest.high = cursor_u64le(&at);
    meta.row_count = cursor_u64le(&at);
    if (bytes.size != META_SIZE || !cluster_version_reads_format(CLUSTER_VERSION_NEWEST, format) ||
        cursor_u32le(&at) != crc32c(0, str_slice(bytes, 0, META_SIZE - 4)))
        return FAIL(diag, CORRUPT, "the meta row of %s is damaged", path);
    *out = meta;
    return OK;
}

static void put_le(unsigned char *to, uint64_t value, unsigned size)
{
    for (unsigned i = 0; i < size; i++)
        to[i] = (unsigned char)(value >> (8 * i));
}

int lmdb__meta_write(MDB_txn *txn, MDB_dbi main, const struct kv_meta *meta)
{
    const uint64_t fields[6] = {meta->applied_index, meta->applied_term, meta->stamp.value,
                                meta->digest.low,    meta->digest.high,  meta->row_count};
    unsigned char row[META_SIZE] = {(unsigned char)cluster_version_format(meta->version)};
    for (unsigned i = 0; i < COUNTOF(fields); i++)
        put_le(row + 1 + 8 * i, fields[i], 8);
    put_le(row + META_SIZE - 4, crc32c(0, (struct str){(const char *)row, META_SIZE - 4}), 4);
    MDB_val key = {sizeof(meta_name) - 1, (void *)(uintptr_t)meta_name};
    MDB_val value = {sizeof(row), row};
    return mdb_put(txn, main, &key, &value, 0);
}

/* --- reading --- */

static status cursor_next(struct kv_cursor *self, struct diag *diag, struct str *out_key,
                          struct str *out_value, bool *out_found)
{
    struct lmdb_cursor *c = CONTAINER_OF(self, struct lmdb_cursor, cursor);
    int rc = 0;
    if (!c->is_positioned && !c->is_ended)
        rc = mdb_cursor_get(c->mdb, &c->key, &c->value, MDB_NEXT);
    if (rc != 0 && rc != MDB_NOTFOUND)
        return lmdb__fail(diag, rc, "scan", c->path);
    c->is_positioned = false;
    struct str key = {c->key.mv_data, c->key.mv_size};
    if (rc != 0 || (!c->is_ended && c->to.size > 0 && str_cmp(key, c->to) >= 0))
        c->is_ended = true;
    *out_found = !c->is_ended;
    if (c->is_ended)
        return OK;
    *out_key = key;
    *out_value = (struct str){c->value.mv_data, c->value.mv_size};
    return OK;
}

static void cursor_close(struct kv_cursor *self)
{
    mdb_cursor_close(CONTAINER_OF(self, struct lmdb_cursor, cursor)->mdb);
}

static const struct kv_cursor_ops cursor_ops = {.next = cursor_next, .close = cursor_close};

static status snapshot_scan(struct kv_reader *self, struct arena *arena, struct str from,
                            struct str to, struct diag *diag, struct kv_cursor **out)
{
    ASSERT(from.size <= KEY_SIZE_MAX);
    struct lmdb_snapshot *snapshot = snapshot_of(self);
    struct lmdb_store *store = snapshot->owner;
    struct lmdb_cursor *c = ARENA_NEW(arena, struct lmdb_cursor);
    struct str bound = arena_copy(arena, to);
    if (c == NULL || bound.data == NULL)
        return NO_MEMORY(diag);
    c->cursor.ops = &cursor_ops;
    c->to = bound;
    c->path = store->path;
    int rc = mdb_cursor_open(snapshot->txn, store->state, &c->mdb);
    if (rc != 0)
        return lmdb__fail(diag, rc, "scan", store->path);
    c->key = (MDB_val){from.size, (void *)(uintptr_t)from.data};
    rc = mdb_cursor_get(c->mdb, &c->key, &c->value, from.size == 0 ? MDB_FIRST : MDB_SET_RANGE);
    if (rc != 0 && rc != MDB_NOTFOUND) {
        mdb_cursor_close(c->mdb);
        return lmdb__fail(diag, rc, "scan", store->path);
    }
    c->is_positioned = rc == 0;
    c->is_ended = rc != 0;
    *out = &c->cursor;
    return OK;
}

static status snapshot_get(struct kv_reader *self, struct str key, struct diag *diag,
                           struct str *out_value, bool *out_found)
{
    struct lmdb_snapshot *snapshot = snapshot_of(self);
    MDB_val name = {key.size, (void *)(uintptr_t)key.data};
    MDB_val value;
    int rc = mdb_cursor_get(snapshot->finder, &name, &value, MDB_SET);
    if (rc != 0 && rc != MDB_NOTFOUND)
        return lmdb__fail(diag, rc, "read", snapshot->owner->path);
    *out_found = rc == 0;
    if (rc == 0)
        *out_value = (struct str){value.mv_data, value.mv_size};
    return OK;
}

static const struct kv_reader_ops reader_ops = {.get = snapshot_get, .scan = snapshot_scan};

/* --- life --- */

static void snapshot_destroy(struct lmdb_snapshot *snapshot)
{
    struct allocator *allocator = snapshot->owner->allocator;
    if (snapshot->finder != NULL)
        mdb_cursor_close(snapshot->finder);
    if (snapshot->txn != NULL)
        mdb_txn_abort(snapshot->txn);
    allocator->release(allocator, snapshot, sizeof(*snapshot));
}

static void unlink_open(struct lmdb_store *store, struct lmdb_snapshot *snapshot)
{
    /* it is open: a snapshot that is closed twice would give its transaction to two readers */
    ASSERT((snapshot->newer == NULL ? store->open : snapshot->newer->older) == snapshot);
    if (snapshot->older != NULL)
        snapshot->older->newer = snapshot->newer;
    *(snapshot->newer == NULL ? &store->open : &snapshot->newer->older) = snapshot->older;
    store->open_count--;
    ASSERT((store->open == NULL) == (store->open_count == 0));
}

static void snapshot_close(struct kv_snapshot *self)
{
    struct lmdb_snapshot *snapshot = snapshot_of(&self->reader);
    struct lmdb_store *store = snapshot->owner;
    mdb_txn_reset(snapshot->txn);
    (void)pthread_mutex_lock(&store->mutex);
    unlink_open(store, snapshot);
    if (store->idle_count < IDLE_MAX) {
        snapshot->older = store->idle;
        store->idle = snapshot;
        store->idle_count++;
    } else {
        snapshot_destroy(snapshot);
    }
    (void)pthread_mutex_unlock(&store->mutex);
}

/* Starts a transaction in a kept snapshot, or in a new one. Needs the mutex. */
static status snapshot_begin(struct lmdb_store *store, struct diag *diag,
                             struct lmdb_snapshot **out)
{
    struct lmdb_snapshot *snapshot = store->idle;
    int rc = 0;
    ASSERT((store->idle == NULL) == (store->idle_count == 0));
    if (snapshot != NULL) {
        store->idle = snapshot->older;
        store->idle_count--;
        rc = mdb_txn_renew(snapshot->txn);
    } else {
        snapshot = store->allocator->alloc(store->allocator, sizeof(*snapshot));
        if (snapshot == NULL)
            return NO_MEMORY(diag);
        *snapshot = (struct lmdb_snapshot){.owner = store};
        snapshot->snapshot.reader.ops = &reader_ops;
        snapshot->snapshot.close = snapshot_close;
        rc = mdb_txn_begin(store->mdb, NULL, MDB_RDONLY, &snapshot->txn);
    }
    if (rc == 0 && snapshot->finder != NULL)
        rc = mdb_cursor_renew(snapshot->txn, snapshot->finder);
    else if (rc == 0)
        rc = mdb_cursor_open(snapshot->txn, store->state, &snapshot->finder);
    if (rc != 0) {
        snapshot_destroy(snapshot);
        return lmdb__fail(diag, rc, "open a snapshot of", store->path);
    }
    *out = snapshot;
    return OK;
}

static status snapshot_take(struct lmdb_store *store, struct diag *diag, struct lmdb_snapshot **out)
{
    struct lmdb_snapshot *snapshot = NULL;
    bool found = false;
    TRY(snapshot_begin(store, diag, &snapshot));
    status result = lmdb__meta_read(snapshot->txn, store->main, store->path, diag,
                                    &snapshot->snapshot.meta, &found);
    if (is_ok(result) && !found)
        result = FAIL(diag, CORRUPT, "%s has lost its meta row", store->path);
    if (!is_ok(result)) {
        snapshot_destroy(snapshot);
        return result;
    }
    snapshot->txn_id = mdb_txn_id(snapshot->txn);
    snapshot->snapshot.may_move = false;
    snapshot->newer = NULL;
    snapshot->older = store->open;
    if (store->open != NULL)
        store->open->newer = snapshot;
    store->open = snapshot;
    store->open_count++;
    *out = snapshot;
    return OK;
}

status lmdb__snapshot_open(struct lmdb_store *store, struct diag *diag, struct kv_snapshot **out)
{
    struct lmdb_snapshot *snapshot = NULL;
    (void)pthread_mutex_lock(&store->mutex);
    while (store->is_growing)
        (void)pthread_cond_wait(&store->grown, &store->mutex);
    status result = snapshot_take(store, diag, &snapshot);
    lmdb__give_back(store);
    (void)pthread_mutex_unlock(&store->mutex);
    if (is_ok(result))
        *out = &snapshot->snapshot;
    return result;
}

uint64_t lmdb__oldest_index(const struct lmdb_store *store)
{
    uint64_t oldest = store->meta.applied_index;
    for (const struct lmdb_snapshot *s = store->open; s != NULL; s = s->older)
        oldest = u64_min(oldest, s->snapshot.meta.applied_index);
    return oldest;
}

uint64_t lmdb__oldest_transaction(const struct lmdb_store *store)
{
    uint64_t oldest = UINT64_MAX;
    for (const struct lmdb_snapshot *s = store->open; s != NULL; s = s->older)
        oldest = u64_min(oldest, s->txn_id);
    return oldest;
}

bool lmdb__snapshots_may_move(const struct lmdb_store *store)
{
    for (const struct lmdb_snapshot *s = store->open; s != NULL; s = s->older)
        if (!s->snapshot.may_move || s->snapshot.meta.applied_index != store->meta.applied_index)
            return false;
    return true;
}

/* The caller has seen that there is address space, and a renewal keeps its reader's slot. If a
 * call fails all the same, the map is gone, and only a new process can go on. */
void lmdb__snapshots_move(struct lmdb_store *store, size_t map_size)
{
    for (struct lmdb_snapshot *s = store->open; s != NULL; s = s->older)
        mdb_txn_reset(s->txn);
    int rc = mdb_env_set_mapsize(store->mdb, map_size);
    for (struct lmdb_snapshot *s = store->open; s != NULL && rc == 0; s = s->older) {
        rc = mdb_txn_renew(s->txn);
        rc = rc == 0 ? mdb_cursor_renew(s->txn, s->finder) : rc;
    }
    ASSERT(rc == 0);
}

void lmdb__snapshots_deinit(struct lmdb_store *store)
{
    ASSERT(store->open_count == 0 && store->open == NULL);
    while (store->idle != NULL) {
        struct lmdb_snapshot *snapshot = store->idle;
        store->idle = snapshot->older;
        snapshot_destroy(snapshot);
    }
}

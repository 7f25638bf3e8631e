/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * lmdb_internal.h - what the files of the LMDB store share.
 */
#include "replica/storage/lmdb_store.h"

#include <lmdb.h>
#include <pthread.h>

struct lmdb_snapshot;
struct lmdb_store {
    struct kv_store store;
    struct env *env;
    struct allocator *allocator;
    char *path; /* of the directory; the boot id follows in the same block, both terminated */
    struct str boot_id;
    size_t block_size;
    MDB_env *mdb;
    MDB_dbi main;
    MDB_dbi state;
    pthread_mutex_t mutex; /* guards all below, and the size of the map */
    struct kv_meta meta;
    struct lmdb_snapshot *open; /* newest first */
    struct lmdb_snapshot *idle; /* their transactions are reset, ready to be renewed */
    size_t open_count;
    size_t idle_count;
    bool is_growing;      /* no snapshot is opened meanwhile */
    pthread_cond_t grown; /* is_growing has ended */
    uint64_t next_growth_ns;
    bool failed; /* after an I/O error the store is never marked clean */
    uint64_t resident_max_bytes;
    uint64_t uses;         /* applies and snapshots, for lmdb__give_back */
    uint64_t next_look_ns; /* when resident memory is measured again */
    size_t slice;          /* the part of the map that is given back next */
};

static inline struct lmdb_store *lmdb__store_of(struct kv_store *store)
{
    return CONTAINER_OF(store, struct lmdb_store, store);
}
/* The status of an LMDB return code that is not success. */
status lmdb__fail(struct diag *diag, int rc, const char *what, const char *path);

/* The meta row, in the main database. CORRUPT when damaged; out_found is false when there is
 * none. */
status lmdb__meta_read(MDB_txn *txn, MDB_dbi main, const char *path, struct diag *diag,
                       struct kv_meta *out, bool *out_found);
int lmdb__meta_write(MDB_txn *txn, MDB_dbi main, const struct kv_meta *meta);

status lmdb__snapshot_open(struct lmdb_store *store, struct diag *diag, struct kv_snapshot **out);
/* The lowest index of the open snapshots; the store's own when none is open. Needs the mutex. */
uint64_t lmdb__oldest_index(const struct lmdb_store *store);
/* The lowest of their transactions' ids, or UINT64_MAX. Needs the mutex. */
uint64_t lmdb__oldest_transaction(const struct lmdb_store *store);
/* Whether each open snapshot `may_move`, and has the newest state. Needs the mutex. */
bool lmdb__snapshots_may_move(const struct lmdb_store *store);
/* Gives the map this size, and keeps those snapshots open. Needs the mutex. */
void lmdb__snapshots_move(struct lmdb_store *store, size_t map_size);
/* Ends the idle transactions; no snapshot may be open. */
void lmdb__snapshots_deinit(struct lmdb_store *store);

/* lmdb_grow.c, between applies and on their thread. The first grows the map if it is getting full;
 * the second returns whether it has grown. */
void lmdb__grow_ahead(struct lmdb_store *store);
bool lmdb__grow_now(struct lmdb_store *store);

/* Gives back mapped memory from time to time (lmdb_memory.c). Call it with every use of the store.
 * Needs the mutex. */
void lmdb__give_back(struct lmdb_store *store);
/* Gives back memory at once, slice by slice, until few enough bytes are resident; at most one round
 * over the map. */
void lmdb__let_go(struct lmdb_store *store);

/* Writes the mark, durable on return. */
status lmdb__mark_write(struct env *env, const char *path, struct str boot_id, bool clean,
                        struct diag *diag);
/* A path below a directory, in the arena. */
status lmdb__path(struct arena *arena, const char *directory, const char *name, struct diag *diag,
                  const char **out);

#define LMDB_STATE_NAME "state"
enum { LMDB_PATH_ARENA = 64 << 10 };

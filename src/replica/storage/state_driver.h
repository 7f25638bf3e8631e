/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * state_driver.h - the applied state as a replica uses it: it is opened, removed, copied into a
 * snapshot, and restored from one. Two drivers: LMDB (the product) and memory (the simulator).
 *
 * A state is a cache of snapshots and log. For a state that cannot be trusted the answer is
 * CORRUPT. The caller then calls `remove`, calls `restore` with the newest snapshot, and applies
 * the log.
 */
#include "io/env/env.h"
#include "state/kv/store.h"

struct state_options {
    struct str boot_id;      /* env's; borrowed until return */
    bool create;             /* an empty state when there is none; else NOT_FOUND */
    uint64_t map_size_bytes; /* 0: the default; LMDB only */
    uint32_t snapshots_max;  /* open at once; 0: the default; LMDB only */
};

struct state_sizes { /* bytes; all 0 where there is no file */
    uint64_t used;
    uint64_t file; /* on the disk; only `trim` makes it less */
    uint64_t quota;
};

struct state_driver {
    const char *name;
    const char *file_name; /* of the data file that `copy` writes and `restore` reads */
    /* Opens the state in folder `path` (its parent must exist). `env` and `allocator` must outlive
     * it. NOT_FOUND, CORRUPT (see above), NOSPACE, NOMEM, IO. */
    status (*open)(struct env *env, const char *path, const struct state_options *options,
                   struct allocator *allocator, struct diag *diag, struct kv_store **out);
    /* Deletes a state that is not open, durably. Success when there is none. */
    status (*remove)(struct env *env, const char *path, struct diag *diag);
    /* Roughly how much disk space `copy` needs; 0: almost none, or not known. Any thread. */
    uint64_t (*copy_size)(struct kv_store *store);
    void (*sizes)(struct kv_store *store, struct state_sizes *out); /* any thread */
    /* As lmdb_store_trim; NULL where there is no file. */
    status (*trim)(struct kv_store *store, uint64_t *position, struct diag *diag, bool *out_more);
    /* Copies one applied state into the new file, durable on return (the folder is not synced). Any
     * thread, while applies continue. ALREADY_EXISTS, NOSPACE, NOMEM, IO. */
    status (*copy)(struct env *env, struct kv_store *store, const char *file_path,
                   struct diag *diag, struct kv_meta *out_meta);
    /* Makes a state in folder `path`, where there is none, from a copied file, and opens it.
     * CORRUPT, ALREADY_EXISTS, NOSPACE, NOMEM, IO. */
    status (*restore)(struct env *env, const char *file_path, const char *path,
                      const struct state_options *options, struct allocator *allocator,
                      struct diag *diag, struct kv_store **out);
};

extern const struct state_driver state_driver_lmdb;
/*
 * A state in memory only: open makes an empty one (with `create`), and closing it loses the rows.
 * So a replica that uses it restores and replays at every start. The copied file is written through
 * env: all rows and meta, with checksums; the same rows make the same bytes.
 */
extern const struct state_driver state_driver_mem;

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * state_lmdb.c - the LMDB store as a state driver.
 *
 * LMDB writes its files itself, so they are always on the real disk. `env` is used only for the
 * mark beside them.
 */
#include "replica/storage/lmdb_store.h"
#include "replica/storage/state_driver.h"

static struct lmdb_store_options options_of(const struct state_options *options)
{
    return (struct lmdb_store_options){
        .boot_id = options->boot_id,
        .create = options->create,
        .map_size_bytes = options->map_size_bytes,
        .readers_max = options->snapshots_max,
    };
}

static status open_store(struct env *env, const char *path, const struct state_options *options,
                         struct allocator *allocator, struct diag *diag, struct kv_store **out)
{
    struct lmdb_store_options wanted = options_of(options);
    return lmdb_store_open(env, path, &wanted, allocator, diag, out);
}

static status copy_store(struct env *env, struct kv_store *store, const char *file_path,
                         struct diag *diag, struct kv_meta *out_meta)
{
    (void)env;
    return lmdb_store_copy(store, file_path, diag, out_meta);
}

static status restore_store(struct env *env, const char *file_path, const char *path,
                            const struct state_options *options, struct allocator *allocator,
                            struct diag *diag, struct kv_store **out)
{
    struct lmdb_store_options wanted = options_of(options);
    return lmdb_store_restore(env, file_path, path, &wanted, allocator, diag, out);
}

static void sizes_of(struct kv_store *store, struct state_sizes *out)
{
    struct lmdb_store_stats stats;
    lmdb_store_stats(store, &stats);
    uint64_t used = lmdb_store_copy_size(store); /* a file system that compresses needs less */
    *out = (struct state_sizes){used, u64_max(used, stats.disk_bytes), stats.map_size_bytes};
}

const struct state_driver state_driver_lmdb = {
    .name = "lmdb",
    .file_name = "data.mdb",
    .open = open_store,
    .remove = lmdb_store_remove,
    .copy_size = lmdb_store_copy_size,
    .sizes = sizes_of,
    .trim = lmdb_store_trim,
    .copy = copy_store,
    .restore = restore_store,
};

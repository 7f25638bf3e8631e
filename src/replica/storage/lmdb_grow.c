/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lmdb_grow.c - doubles the map while the store is in use.
 *
 * LMDB moves the map then, so no reader may be open. A busy node nearly always has one. Therefore
 * the store tries as soon as half of the map is used, and has until the map is full to find a
 * moment without readers. From three quarters on it also makes such a moment: new readers wait
 * briefly, so that the open ones end.
 */
#include "replica/storage/lmdb_internal.h"

#include <sys/mman.h>
#include <time.h>

enum { WAIT_MS = 20 };
static const uint64_t pause_ns = UINT64_C(1000000000);

/* LMDB gives up the old map before it makes the new one, and is useless if that fails. */
static bool has_address_space(size_t size)
{
    void *space = mmap(NULL, size, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    return space != MAP_FAILED && munmap(space, size) == 0;
}

static bool grow(struct lmdb_store *store, size_t size, unsigned wait_ms)
{
    const struct timespec millisecond = {.tv_nsec = 1000000};
    if (size > SIZE_MAX / 4 || !has_address_space(size * 2))
        return false;
    (void)pthread_mutex_lock(&store->mutex);
    store->is_growing = true;
    for (unsigned i = 0; i < wait_ms && !lmdb__snapshots_may_move(store); i++) {
        (void)pthread_mutex_unlock(&store->mutex);
        (void)clock_nanosleep(CLOCK_MONOTONIC, 0, &millisecond, NULL);
        (void)pthread_mutex_lock(&store->mutex);
    }
    bool has_grown = lmdb__snapshots_may_move(store);
    if (has_grown)
        lmdb__snapshots_move(store, size * 2);
    store->is_growing = false;
    (void)pthread_cond_broadcast(&store->grown);
    (void)pthread_mutex_unlock(&store->mutex);
    return has_grown;
}

bool lmdb__grow_now(struct lmdb_store *store)
{
    MDB_envinfo info;
    return mdb_env_info(store->mdb, &info) == 0 && grow(store, info.me_mapsize, WAIT_MS);
}

void lmdb__grow_ahead(struct lmdb_store *store)
{
    MDB_envinfo info;
    MDB_stat stat;
    if (mdb_env_info(store->mdb, &info) != 0 || mdb_env_stat(store->mdb, &stat) != 0)
        return;
    size_t used = (info.me_last_pgno + 1) * stat.ms_psize;
    if (used <= info.me_mapsize / 2)
        return;
    uint64_t now = store->env->ops->monotonic_ns(store->env);
    if (now >= store->next_growth_ns &&
        !grow(store, info.me_mapsize, used > info.me_mapsize / 4 * 3 ? WAIT_MS : 0))
        store->next_growth_ns = now + pause_ns;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lmdb_trim.c - gives the disk space of free pages back to the file system, as holes in the file.
 *
 * LMDB lists the pages that each transaction has freed, in its database 0, under that transaction's
 * id. It uses them again when every reader has a higher id. The same rule makes a hole safe here.
 * A write transaction keeps applies from taking the pages meanwhile, so each step is short.
 */
#include "replica/storage/lmdb_internal.h"

#include <errno.h>
#include <fcntl.h>

enum { FREE_DATABASE = 0, STEP_PAGES = 2048 };
static const uint64_t step_ns = 2000000;

struct step {
    uint64_t first; /* page */
    bool is_free[STEP_PAGES + 1];
};

static size_t number_at(MDB_val list, size_t place)
{
    size_t number;
    memcpy(&number, (const char *)list.mv_data + place * sizeof(number), sizeof(number));
    return number;
}

/* A list has its length in front, and then the pages in descending order. */
static void mark_pages(struct step *step, MDB_val list)
{
    size_t count = u64_min(number_at(list, 0), list.mv_size / sizeof(size_t) - 1);
    size_t low = 1;
    for (size_t high = count + 1; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (number_at(list, middle) >= step->first + STEP_PAGES)
            low = middle + 1;
        else
            high = middle;
    }
    for (; low <= count && number_at(list, low) - step->first < STEP_PAGES; low++)
        step->is_free[number_at(list, low) - step->first] = true;
}

static int find_free(struct lmdb_store *store, struct step *step)
{
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    MDB_val id;
    MDB_val list;
    int rc = mdb_txn_begin(store->mdb, NULL, MDB_RDONLY, &txn);
    if (rc != 0)
        return rc;
    (void)pthread_mutex_lock(&store->mutex);
    uint64_t oldest = u64_min(mdb_txn_id(txn), lmdb__oldest_transaction(store));
    (void)pthread_mutex_unlock(&store->mutex);
    rc = mdb_cursor_open(txn, FREE_DATABASE, &cursor);
    while (rc == 0 && (rc = mdb_cursor_get(cursor, &id, &list, MDB_NEXT)) == 0 &&
           number_at(id, 0) < oldest)
        mark_pages(step, list);
    if (cursor != NULL)
        mdb_cursor_close(cursor);
    mdb_txn_abort(txn);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

/* Moves step->first behind the pages that it has dealt with. */
static int make_holes(struct lmdb_store *store, struct step *step, uint64_t page_size)
{
    struct env *env = store->env;
    uint64_t end_ns = env->ops->monotonic_ns(env) + step_ns;
    uint64_t at = 0;
    int fd = -1;
    int rc = mdb_env_get_fd(store->mdb, &fd);
    while (rc == 0 && at < STEP_PAGES) {
        uint64_t from = at;
        while (step->is_free[at])
            at++;
        if (at == from) {
            at++;
            continue;
        }
        if (fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                      (off_t)((step->first + from) * page_size),
                      (off_t)((at - from) * page_size)) != 0)
            rc = errno;
        if (env->ops->monotonic_ns(env) >= end_ns)
            break;
    }
    step->first += at;
    return rc;
}

static int take_step(struct lmdb_store *store, uint64_t *page, bool *out_more)
{
    struct step step = {.first = *page};
    MDB_txn *writer = NULL;
    MDB_envinfo info;
    MDB_stat stat;
    /* A hole waits for the writes of its pages, so these are done before applies are held up. */
    int rc = *page == 0 ? mdb_env_sync(store->mdb, 1) : 0;
    if (rc == 0)
        rc = mdb_txn_begin(store->mdb, NULL, 0, &writer);
    if (rc != 0)
        return rc;
    (void)mdb_env_info(store->mdb, &info);
    (void)mdb_env_stat(store->mdb, &stat);
    rc = find_free(store, &step);
    if (rc == 0)
        rc = make_holes(store, &step, stat.ms_psize);
    mdb_txn_abort(writer);
    *page = step.first;
    *out_more = step.first <= info.me_last_pgno;
    return rc;
}

status lmdb_store_trim(struct kv_store *self, uint64_t *position, struct diag *diag, bool *out_more)
{
    struct lmdb_store *store = lmdb__store_of(self);
    struct kv_snapshot *pin = NULL; /* so that the map keeps its size */
    TRY(kv_store_snapshot(self, diag, &pin));
    int rc = take_step(store, position, out_more);
    kv_snapshot_close(pin);
    if (rc == EIO) { /* the kernel tells of a failed write only once */
        (void)pthread_mutex_lock(&store->mutex);
        store->failed = true;
        (void)pthread_mutex_unlock(&store->mutex);
    }
    if (rc == EOPNOTSUPP)
        return FAIL(diag, UNSUPPORTED,
                    "the file system of %s cannot free a part of a file; the state uses its free "
                    "pages again, so nothing needs to be done",
                    store->path);
    return rc == 0 ? OK : lmdb__fail(diag, rc, "free the unused pages of", store->path);
}

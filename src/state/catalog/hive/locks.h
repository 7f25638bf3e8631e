/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * locks.h - the Metastore's locks: leases on the name of a table, which need not exist.
 */
#include "state/catalog/catalog.h"

/* Hive's numbers. */
enum {
    CATALOG_LOCK_READ = 1,
    CATALOG_LOCK_SHARED_WRITE,
    CATALOG_LOCK_EXCLUSIVE,
    CATALOG_LOCK_WRITE
};

struct catalog_lock {
    uint64_t id;
    struct str database, table, partition;
    uint64_t type;
    struct str user, host, agent; /* as the client has named them */
    uint64_t request;             /* a request that comes again gets its lock again */
    uint64_t acquired_ms;         /* 0: it waits */
    uint64_t renewed_ms, lease_ms;
};

/* Puts the lock behind those of its name, and sets its id and times. EXHAUSTED, UNSUPPORTED. */
status catalog_lock_ask(struct catalog_context *context, uint32_t warehouse,
                        struct catalog_lock *lock);
/* NOT_FOUND, also for one whose lease has ended. */
status catalog_lock_get(struct catalog_context *context, uint32_t warehouse, uint64_t id,
                        struct catalog_lock *out);
/* Renews the lease, and gives the lock if it is its turn. */
status catalog_lock_renew(struct catalog_context *context, uint32_t warehouse,
                          struct catalog_lock *lock);
status catalog_lock_release(struct catalog_context *context, uint32_t warehouse,
                            struct catalog_lock *lock);
/* Appends the locks whose lease lasts at `now_ms`. */
status catalog_lock_list(struct catalog_context *context, uint32_t warehouse, uint64_t now_ms,
                         struct buf *out);

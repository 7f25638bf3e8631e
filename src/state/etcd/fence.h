/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * fence.h - whether a writer still holds a lock or leads an election.
 *
 * The contenders of the lock NAME are the keys that begin with "NAME/". The one with the lowest
 * create revision holds it. A fence names the holder in one of two ways:
 *
 *   NAME:REVISION  the holder was created at exactly this revision.
 *   KEY@REVISION   this key holds, and was created at this revision or before. This is for clients
 *                  that know only some revision at which they held the lock, as `etcdctl lock`
 *                  tells it. A key that is deleted and made again has a later create revision.
 */
#include "state/etcd/keyspace.h"

enum {
    KEYSPACE_LOCK_NAME_MAX = 256,
    KEYSPACE_FENCE_CONTENDERS_MAX = 10000 /* all are read, while other writes wait */
};

struct keyspace_fence {
    struct str lock; /* its name; empty: no fence */
    struct str key;  /* empty: `revision` is the create revision */
    int64_t revision;
};

/* The text is borrowed. INVALID. */
status keyspace_fence_parse(struct str text, struct diag *diag, struct keyspace_fence *out);
/* The keys of the lock's contenders, in the arena. NOMEM. */
status keyspace_fence_keys(struct keyspace_context *context, const struct keyspace_fence *fence,
                           struct keyspace_range *out);
/* Only reads. LOCK_NOT_HELD; INVALID: the lock has too many contenders. */
status keyspace_fence_check(struct keyspace_context *context, const struct keyspace_fence *fence);

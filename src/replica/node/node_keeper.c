/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_keeper.c - the keeper thread: work on the log that no commit should wait for.
 *
 * It fills new segments with zeros ahead of use. While no thread writes, it settles the log: it
 * makes the proof durable that the newest frame was durable. So a later loss of that frame can be
 * told from a torn tail. It also verifies, piece by piece, a log that was not read when the node
 * started. If a part is damaged, a snapshot replaces the log while the state is still intact.
 *
 * A full disk is not an error here: the log continues with the segments that it has, and the core
 * refuses writes before they run out. Any other failure ends this thread; the next write fails in
 * the same way and reports it.
 */
#include "replica/node/node_internal.h"

static void snapshot_taken(void *context, uint64_t index)
{
    (void)context;
    (void)index; /* the snapshot thread logs a failure */
}

static void replace_damaged_log(struct node *node, const char *what)
{
    LOG(node->log, WARN, "wal.damaged", "the log is damaged; a snapshot is taken in its place",
        CSTR("what", what));
    node_snapshot_now(node, snapshot_taken, NULL);
}

static status settle_when_idle(struct node *node, uint64_t *seen_writes, struct diag *diag)
{
    status result = OK;
    status checked = OK;
    bool is_damaged = false;
    uint64_t writes = replica_log_writes(node->replica);
    if (writes != *seen_writes || pthread_mutex_trylock(&node->wal_lock) != 0) {
        *seen_writes = writes;
        return OK;
    }
    result = wal_settle(replica_wal(node->replica), diag);
    if (is_ok(result))
        checked = wal_check(replica_wal(node->replica), diag);
    is_damaged = checked.code == STATUS_CORRUPT || checked.code == STATUS_IO;
    if (is_damaged)
        replica_set_log_damaged(node->replica);
    pthread_mutex_unlock(&node->wal_lock);
    if (is_damaged)
        replace_damaged_log(node, diag_message(diag, checked.code));
    return result;
}

/* Whether the cause may pass: no disk space, memory or descriptor is free now. */
static bool is_passing(status result)
{
    return result.code == STATUS_NOSPACE || result.code == STATUS_NOMEM ||
           result.code == STATUS_EXHAUSTED;
}

void *node__keeper_main(void *argument)
{
    struct node *node = argument;
    const uint64_t pause_ns = UINT64_C(20000000);
    uint64_t seen_writes = 0;
    struct diag diag;
    for (; !atomic_load(&node->closing); node__pause(node, pause_ns)) {
        if (!atomic_load(&node->has_log))
            continue;
        diag_reset(&diag);
        status result = wal_prepare(replica_wal(node->replica), &diag);
        replica_set_log_cannot_grow(node->replica, is_passing(result));
        if (is_ok(result) || is_passing(result))
            result = settle_when_idle(node, &seen_writes, &diag);
        if (!is_ok(result))
            break;
    }
    return NULL;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_log.c - writes the log in groups (group commit), on the log thread or, under light load, on
 * the core itself.
 *
 * While one write is in progress, the core fills the mailbox; the next write takes all of it. So
 * the group grows with the load. If the log thread is idle and there are only a few records, the
 * core writes them inline: to wake the log thread and be woken by it would cost as much as the
 * write. Requests that arrive meanwhile wait in the core's mailbox and form the next, larger group.
 * The messages to followers are sent before the write, so that all disks work at the same time.
 */
#include "replica/node/node_internal.h"

static bool grow(struct node_log_mailbox *box, size_t more)
{
    if (box->record_count + more <= box->capacity)
        return true;
    size_t capacity = (box->record_count + more) * 2;
    struct wal_record *grown = mem_alloc(sizeof(*grown) * capacity);
    if (grown == NULL)
        return false;
    if (box->record_count > 0)
        memcpy(grown, box->records, sizeof(*grown) * box->record_count);
    mem_free(box->records);
    box->records = grown;
    box->capacity = capacity;
    return true;
}

static bool enqueue(struct node_log_mailbox *box, const struct replica_log_job *job)
{
    pthread_mutex_lock(&box->lock);
    bool has_room = grow(box, job->count);
    if (has_room && job->count > 0) {
        memcpy(box->records + box->record_count, job->records, sizeof(*job->records) * job->count);
        box->record_count += job->count;
    }
    box->sequence = job->sequence;
    if (job->snapshot.index != 0) {
        box->snapshot = job->snapshot;
        box->compact_before = job->compact_before;
    }
    pthread_mutex_unlock(&box->lock);
    return has_room;
}

static bool has_work(const struct node_log_mailbox *box)
{
    return box->record_count > 0 || box->snapshot.index != 0 || box->unfinished.count > 0 ||
           box->stop;
}

/* The job that the disk had no room for, together with the snapshot record, which may free
 * space. */
static struct replica_log_job take_unfinished(struct node_log_mailbox *box)
{
    struct replica_log_job job = box->unfinished;
    job.snapshot = box->snapshot;
    job.compact_before = box->compact_before;
    box->unfinished.count = 0;
    box->snapshot.index = 0;
    return job;
}

/* The caller holds wal_lock and the mailbox's lock. */
static struct replica_log_job take_job(struct node_log_mailbox *box)
{
    if (box->unfinished.count > 0)
        return take_unfinished(box);
    struct replica_log_job job = {.records = box->records,
                                  .count = box->record_count,
                                  .sequence = box->sequence,
                                  .snapshot = box->snapshot,
                                  .compact_before = box->compact_before};
    struct wal_record *taken = box->records;
    size_t capacity = box->capacity;
    box->records = box->spare;
    box->capacity = box->spare_capacity;
    box->spare = taken;
    box->spare_capacity = capacity;
    box->record_count = 0;
    box->snapshot.index = 0;
    return job;
}

static void tell_core(struct node *node, uint64_t sequence, bool failed)
{
    pthread_mutex_lock(&node->box.lock);
    if (failed)
        node->box.log_failed = true;
    else
        node->box.written_sequence = sequence;
    node->box.has_written = node->box.has_written || !failed;
    pthread_mutex_unlock(&node->box.lock);
    pthread_cond_signal(&node->box.wake);
}

static bool is_inline_job(const struct node_log_mailbox *box)
{
    enum { INLINE_RECORDS_MAX = 5 }; /* one of them records the commit index */
    return box->record_count > 0 && box->record_count <= INLINE_RECORDS_MAX &&
           box->snapshot.index == 0 && box->unfinished.count == 0;
}

/* The caller holds wal_lock. True: the disk has no room, and the job is kept for later. */
static bool leave_unfinished(struct node *node, const struct replica_log_job *job, status result)
{
    if (result.code != STATUS_NOSPACE || job->count == 0)
        return false;
    pthread_mutex_lock(&node->logbox.lock);
    node->logbox.unfinished = *job;
    pthread_mutex_unlock(&node->logbox.lock);
    return true;
}

/* The core's own write. False: the log thread must do it. */
static bool write_inline(struct node *node)
{
    struct replica_log_job job = {.count = 0};
    status result = OK;
    if (pthread_mutex_trylock(&node->wal_lock) != 0)
        return false;
    pthread_mutex_lock(&node->logbox.lock);
    if (is_inline_job(&node->logbox))
        job = take_job(&node->logbox);
    pthread_mutex_unlock(&node->logbox.lock);
    if (job.count > 0)
        result = replica_log_write(node->replica, &job, &node->diag);
    bool is_left = leave_unfinished(node, &job, result);
    pthread_mutex_unlock(&node->wal_lock);
    if (job.count > 0 && !is_left)
        replica_log_done(node->replica, job.sequence, !is_ok(result));
    return job.count > 0 && !is_left;
}

bool node__log_flush(struct node *node)
{
    struct replica_log_job job;
    node->log_pending = false;
    if (!replica_log_take(node->replica, &job))
        return false;
    if (!enqueue(&node->logbox, &job)) {
        (void)!is_ok(FAIL(&node->diag, NOMEM, "the log's mailbox cannot grow"));
        replica_log_done(node->replica, 0, true);
        return true;
    }
    if (write_inline(node))
        return true;
    pthread_cond_signal(&node->logbox.wake);
    return false;
}

static void wait_for_work(struct node *node)
{
    pthread_mutex_lock(&node->logbox.lock);
    while (!has_work(&node->logbox))
        pthread_cond_wait(&node->logbox.wake, &node->logbox.lock);
    pthread_mutex_unlock(&node->logbox.lock);
}

void *node__log_main(void *argument)
{
    const uint64_t no_space_pause_ns = UINT64_C(100000000);
    struct node *node = argument;
    struct diag diag;
    bool stop = false;
    while (!stop) {
        diag_reset(&diag);
        wait_for_work(node);
        /* wal_lock is taken before the job, so that jobs are written in the order in which they are
         * taken. */
        pthread_mutex_lock(&node->wal_turn);
        pthread_mutex_lock(&node->wal_lock);
        pthread_mutex_unlock(&node->wal_turn);
        pthread_mutex_lock(&node->logbox.lock);
        stop = node->logbox.stop;
        struct replica_log_job job = take_job(&node->logbox);
        pthread_mutex_unlock(&node->logbox.lock);
        bool has_job = job.count > 0 || job.snapshot.index != 0;
        status result = has_job ? replica_log_write(node->replica, &job, &diag) : OK;
        bool is_left = leave_unfinished(node, &job, result);
        if (has_job && !is_left)
            tell_core(node, job.sequence, !is_ok(result));
        stop = stop || (!is_ok(result) && !is_left);
        pthread_mutex_unlock(&node->wal_lock);
        if (is_left)
            node__pause(node, no_space_pause_ns);
    }
    return NULL;
}

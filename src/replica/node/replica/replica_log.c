/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_log.c - makes jobs of the log's queue for the thread that writes, and continues when a
 * job is durable.
 *
 * A taken buffer does not change until its sequence is durable. Jobs are written in the order in
 * which they were taken, so one number tells how far the log is durable.
 *
 * Each job begins with the index up to which earlier entries are committed. That costs no extra
 * write, and after a power cut no other member has to be asked about those entries. It is more than
 * convenience, since the majority that acknowledged them may not come back: a member that lacks
 * many entries accepts them only while it may apply them.
 */
#include "replica/node/replica/replica_internal.h"

bool replica_log_take(struct replica *replica, struct replica_log_job *out)
{
    struct replica_log_buffer *buffer = replica->pending;
    bool has_records = buffer != NULL && buffer->count > 0;
    if ((!has_records && replica->pending_snapshot.index == 0) || atomic_load(&replica->failed))
        return false;
    *out = (struct replica_log_job){.sequence = replica->enqueued_sequence,
                                    .snapshot = replica->pending_snapshot,
                                    .compact_before = replica->pending_compact_before};
    replica->pending_snapshot.index = 0;
    if (!has_records)
        return true;
    uint64_t committed = u64_min(raft_commit_index(replica->raft), buffer->lowest - 1);
    bool is_news = committed > replica->committed_noted;
    if (is_news)
        replica->committed_noted = buffer->records[0].index = committed;
    out->records = buffer->records + (is_news ? 0 : 1);
    out->count = buffer->count - (is_news ? 0 : 1);
    buffer->sequence = replica->enqueued_sequence;
    buffer->taken_ns = replica__now(replica);
    replica->pending = NULL;
    struct replica_log_buffer **at = &replica->outstanding;
    while (*at != NULL)
        at = &(*at)->next;
    *at = buffer;
    return true;
}

/* --- the writer --- */

/* How many records one append takes. An append may need only a limited number of segments, which
 * are at least half full. On a slow disk more records than that may have gathered in memory. */
static size_t part_of(const struct replica *replica, const struct wal_record *records, size_t count)
{
    const uint64_t overhead = 64;
    const uint64_t room = 3 * (uint64_t)wal_payload_max(replica->wal);
    uint64_t bytes = records[0].payload.size + overhead;
    size_t part = 1;
    while (part < count && bytes + records[part].payload.size + overhead <= room)
        bytes += records[part++].payload.size + overhead;
    return part;
}

static status append(struct replica *replica, struct replica_log_job *job, struct diag *diag)
{
    uint64_t begin = replica->env->ops->monotonic_ns(replica->env);
    uint64_t bytes = 0;
    while (job->written < job->count) {
        const struct wal_record *records = job->records + job->written;
        size_t part = part_of(replica, records, job->count - job->written);
        TRY(wal_append(replica->wal, records, part, diag));
        job->written += part;
        for (size_t i = 0; i < part; i++)
            bytes += records[i].payload.size;
    }
    uint64_t took = replica->env->ops->monotonic_ns(replica->env) - begin;
    struct wal_stats stats = wal_stats(replica->wal);
    atomic_store(&replica->log_segments, stats.segments + stats.spares);
    atomic_fetch_add(&replica->log_writes, 1);
    atomic_fetch_add(&replica->log_bytes_since_snapshot, bytes);
    metric_observe_ns(replica->metrics, METRIC_WAL_FSYNC_DURATION, metric_labels(0, 0, 0), took);
    metric_add(replica->metrics, METRIC_WAL_BYTES, metric_labels(0, 0, 0), bytes);
    return OK;
}

/* If the log cannot record a snapshot, that is harmless, unless the log itself has failed. A
 * snapshot that is recorded already comes again to replace a part that was found damaged since. */
static status note_snapshot(struct replica *replica, const struct replica_log_job *job,
                            struct diag *diag)
{
    uint64_t noted = wal_state(replica->wal).snapshot_index;
    if (job->snapshot.index < noted)
        return OK;
    status result =
        job->snapshot.index == noted ? OK : wal_append(replica->wal, &job->snapshot, 1, diag);
    if (is_ok(result) && job->compact_before != 0)
        result = wal_compact(replica->wal, job->compact_before, diag);
    if (!wal_is_damaged(replica->wal))
        atomic_store(&replica->log_damaged, false);
    if (!is_ok(result))
        LOG(replica->log, WARN, "wal.compact.failed", "old log segments could not be recycled",
            CSTR("why", diag_message(diag, result.code)));
    return wal_failed(replica->wal) ? result : OK;
}

/* The write is tried again and again, but logged only once. */
static void tell_failure(struct replica *replica, status result, const struct diag *diag)
{
    bool is_known = result.code == STATUS_NOSPACE && replica->log_lacks_space;
    replica->log_lacks_space = result.code == STATUS_NOSPACE;
    if (is_ok(result) || is_known)
        return;
    if (result.code == STATUS_NOSPACE)
        LOG(replica->log, WARN, "wal.lacks_space",
            "the log waits for space on the disk; this node acknowledges nothing until then",
            CSTR("why", diag_message(diag, result.code)));
    else
        LOG(replica->log, ERROR, "wal.append.failed",
            "the log cannot be written; the node stops writing",
            CSTR("why", diag_message(diag, result.code)));
}

/* A snapshot lets the log give up segments, so without free space it is recorded before the
 * entries. */
status replica_log_write(struct replica *replica, struct replica_log_job *job, struct diag *diag)
{
    status result = job->count > job->written ? append(replica, job, diag) : OK;
    bool lacks_space = result.code == STATUS_NOSPACE;
    if (job->snapshot.index != 0 && (is_ok(result) || lacks_space)) {
        status noted = note_snapshot(replica, job, diag);
        job->snapshot.index = 0;
        result = is_ok(noted) && lacks_space ? append(replica, job, diag) : noted;
    }
    tell_failure(replica, result, diag);
    return result;
}

void replica_log_done(struct replica *replica, uint64_t sequence, bool failed)
{
    if (failed) {
        struct raft_event event = {.type = RAFT_EVENT_APPEND_FAILED};
        (void)FAIL(&replica->diag, IO, "the write-ahead log cannot be written");
        replica__fail(replica, "the write-ahead log cannot be written");
        (void)!is_ok(replica__step(replica, &event));
        return;
    }
    replica__trace_written(replica, sequence);
    replica__log_recycle(replica, sequence);
    if (replica->install_phase == INSTALL_WRITING && replica->outstanding == NULL) {
        replica__install_written(replica);
        return;
    }
    if (sequence <= replica->durable_sequence)
        return;
    replica->durable_sequence = sequence;
    replica__release_held(replica);
    struct raft_event event = {.type = RAFT_EVENT_APPENDED, .sequence = sequence};
    if (!atomic_load(&replica->failed) && !is_ok(replica__step(replica, &event)))
        replica__fail(replica, "a log completion was refused");
}

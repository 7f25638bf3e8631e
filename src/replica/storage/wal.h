/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * wal.h - the write-ahead log, which makes acknowledged writes durable.
 *
 * A stream of records in zero-filled, recycled segment files, written with O_DIRECT|O_DSYNC in
 * checksummed, chained frames (wal_format.h). wal_append returns when everything is durable. After
 * a crash wal_open distinguishes a torn tail, which it cuts, from corruption, which it refuses:
 * either every acknowledged write is there, or the log does not open.
 *
 * A member of a group of several may continue with a damaged log (`keep_damaged`), because the
 * others have what it lost. But the log must never forget that it once had these entries. So
 * wal_open cuts the log before the first doubtful entry, and records {lost_index, lost_term}, the
 * place up to which entries were durable and may have been acknowledged. Until the log is as
 * up-to-date again, its owner compares votes with that place, and does not campaign
 * (raft_restore_damage). Appending is the only repair. The record is removed by the same durable
 * write as the entry that makes the log at least as up-to-date as it was, or a truncation of
 * existing entries, or an installed snapshot that covers the place. A crash before that write
 * leaves the record.
 *
 * One thread owns a wal and makes all calls, except wal_prepare, wal_capacity and wal_failed, which
 * any thread may call. An I/O error is final: from then on every call answers IO and the node must
 * stop.
 */
#include "io/env/env.h"

/* Numbers reach disk: append only. */
enum wal_kind {
    WAL_HARD_STATE = 1, /* term, vote */
    WAL_ENTRY = 2,      /* index, term, entry_kind, payload; index is always the next one */
    WAL_TRUNCATE = 3,   /* index: removes the entries from there on; term: of the entry before,
                           0: not given */
    WAL_SNAPSHOT = 4,   /* index, term: a durable snapshot exists; the entries stay */
    WAL_INSTALL = 5,    /* index, term: a snapshot replaces the log; the next entry is index + 1 */
    WAL_COMMITTED = 6   /* index: entries up to there, all written before this, are committed */
};

struct wal_record {
    enum wal_kind kind;
    uint8_t entry_kind; /* the caller's, kept as it is */
    uint64_t index;
    uint64_t term;
    uint64_t vote;      /* node id, 0: none */
    struct str payload; /* borrowed */
};

enum { WAL_CLUSTER_ID_SIZE = 16, WAL_SEGMENT_SIZE_MIN = 64 << 10 };

struct wal_options {
    bool create;                 /* start a new log when there is none; else NOT_FOUND */
    uint64_t segment_size_bytes; /* for a new log: a multiple of 4096; 0: 64 MiB */
    uint32_t spare_segments;     /* kept zero-filled ahead of use by wal_prepare; 0: 1 */
    uint8_t cluster_id[WAL_CLUSTER_ID_SIZE];
    uint64_t node_id;
    struct allocator *allocator; /* kept, not owned; NULL: the heap */
    /* Go on with a damaged log, see above: for members of a group of several, never for one. */
    bool keep_damaged;
    /* Read and verify the whole log, also if it was closed in order. */
    bool verify;
};

/* lost_index and lost_term when it is not known what was lost: see wal_state. */
#define WAL_LOST_ALL UINT64_MAX

/* The state of the log after it was opened, kept up to date by appends. */
struct wal_state {
    uint64_t term;
    uint64_t vote;
    uint64_t snapshot_index; /* 0: none */
    uint64_t snapshot_term;
    uint64_t first_index; /* oldest readable entry; last_index + 1 when there is none */
    uint64_t last_index;  /* newest entry, or what it would be after an install; 0: none ever */
    uint64_t last_term;   /* of that entry; 0: not known, after a truncation without a term */
    /* Entries up to here are committed, and perhaps later ones, too. This comes from the segments
     * in use and the newest snapshot. After damage it is not known. */
    uint64_t committed_index;
    /*
     * Entries up to this place were durable once, and those after last_index are lost. They may
     * have been acknowledged. The place is (term, index) in Raft's order. 0, 0: nothing is lost.
     * WAL_LOST_ALL, WAL_LOST_ALL: the newest segment is lost, perhaps with acknowledged entries and
     * votes that left no trace. Such a node must never take part in the group again, not even
     * acknowledge entries; it must come back empty, with a new id.
     */
    uint64_t lost_index;
    uint64_t lost_term;
};

/* Whether term and vote may be older than what was durable. */
static inline bool wal_hard_state_is_lost(const struct wal_state *state)
{
    return state->lost_term == WAL_LOST_ALL;
}

struct wal_stats {
    uint64_t bytes;          /* payload appended since open */
    uint64_t frames;         /* written since open */
    uint64_t segments;       /* that hold needed data, the active one included */
    uint64_t spares;         /* zero-filled or recycled, ready for use */
    uint64_t last_write_ns;  /* duration of the newest frame write */
    bool torn_tail;          /* wal_open cut an unfinished frame */
    bool resumed;            /* wal_open used a checkpoint and did not read the old frames */
    bool salvaged;           /* wal_open found damage and went on: see wal_damage */
    uint32_t converted_from; /* the format that the log had before wal_open; 0: today's */
};

struct wal;

/*
 * Opens the log in the folder `dir` (created if its parent exists), holding a lock until wal_close.
 * The whole log is read and verified, unless it was closed by wal_close and not written to since.
 * `env` and the allocator must outlive the log. NOT_FOUND (no log and !create), CORRUPT (durable
 * data is damaged or missing: nothing was changed), UNAVAILABLE (in use by another process),
 * INVALID (another cluster's or node's log; impossible options), NOMEM, NOSPACE, IO.
 *
 * With keep_damaged: damage of segments and ring, unreadable sectors included, is no failure. The
 * entries that are needed and readable (those after the newest snapshot, up to the first doubtful
 * one) are copied into new segments, which replace the old ones by one write of the superblock.
 * That needs as much free space, else NOSPACE. CORRUPT remains for a superblock without a valid
 * copy.
 */
status wal_open(struct env *env, const char *dir, const struct wal_options *options,
                struct diag *diag, struct wal **out);
/* Writes the proof that the newest frame was durable, and a checkpoint that saves the next wal_open
 * from reading the whole log. Frees `wal`, which may be NULL. */
void wal_close(struct wal *wal);

/*
 * Appends all records in order and returns when they are durable. They usually are one frame and
 * one disk write. Refused before anything is written: INVALID (an index that is not the next one,
 * a term beyond the hard state, a truncation at or below the snapshot), TOO_LARGE (a payload over
 * wal_payload_max), NOSPACE, NOMEM, EXHAUSTED. IO: outcome unknown, the wal has failed for good.
 */
status wal_append(struct wal *wal, const struct wal_record *records, size_t count,
                  struct diag *diag);
/* The longest payload of one record: what a segment holds. */
size_t wal_payload_max(const struct wal *wal);

struct wal_state wal_state(const struct wal *wal);
/* What wal_open found damaged, for the log of the server; "" when nothing was. */
const char *wal_damage(const struct wal *wal);
struct wal_stats wal_stats(const struct wal *wal);

/* Called with each live entry; the payload is borrowed until return. A failure ends the reading. */
typedef status wal_visit(void *context, const struct wal_record *entry, struct diag *diag);
/*
 * Reads the live entries from max(from, first_index) to last_index in index order, one frame in
 * memory at a time. CORRUPT, IO, NOMEM, or what `visit` answered.
 */
status wal_read(struct wal *wal, uint64_t from, wal_visit *visit, void *context, struct diag *diag);
/*
 * As wal_read, but ends after the entry with which the visited payloads reach `max_bytes`. At least
 * one entry is visited, if there is one.
 */
status wal_read_some(struct wal *wal, uint64_t from, uint64_t max_bytes, wal_visit *visit,
                     void *context, struct diag *diag);

/*
 * Gives up the entries below `first_needed`, which a durable snapshot must cover (INVALID
 * otherwise). Only whole segments are recycled. Costs one small durable write if it frees any.
 */
status wal_compact(struct wal *wal, uint64_t first_needed, struct diag *diag);

/*
 * Zero-fills and syncs the next segment if too few are ready, one piece in each call until it is
 * urgent. Call it again and again in idle time or from a helper thread; wal_append makes a segment
 * itself only if none is ready. NOSPACE is harmless (the disk is full; the log continues with the
 * space that it has); IO is final.
 */
status wal_prepare(struct wal *wal, struct diag *diag);
/*
 * Makes the newest frame's slot in the ring durable, which proves that the frame was durable. For
 * idle time: one fsync, or nothing if this was done already.
 */
status wal_settle(struct wal *wal, struct diag *diag);

/*
 * Verifies the next MiB or so of what wal_open did not read, if there is any left. For idle time.
 * CORRUPT, IO: a part that was durable is damaged; this is reported once. The log continues in a
 * new segment, so that after a snapshot of the current state wal_compact can give up the damaged
 * part. If that does not happen, the next wal_open reads and judges the whole log. NOSPACE, NOMEM,
 * EXHAUSTED: the new segment could not be started; the next call finds the damage again.
 */
status wal_check(struct wal *wal, struct diag *diag);
/* Whether damage was found since wal_open, and wal_compact has not yet given up all segments that
 * were in use then. */
bool wal_is_damaged(const struct wal *wal);

/*
 * Bytes that can be appended without taking more disk space. Answer NOSPACE to clients while this
 * is below wal_reserve(): the rest is for votes, truncations and operations that free space.
 */
uint64_t wal_capacity(const struct wal *wal);
uint64_t wal_reserve(const struct wal *wal);
bool wal_failed(const struct wal *wal);

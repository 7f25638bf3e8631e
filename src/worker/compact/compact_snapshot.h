/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * compact_snapshot.h - the live data files of some partitions, each with the deletes that apply to
 * it.
 *
 * Only what planning and rewriting need of a data file is kept, some 100 bytes and its path.
 * Everything else stays in its manifest.
 */
#include "table/scan/table_scan.h"

/* A delete file, and the number of live data files that it may apply to. */
struct compact_applied {
    struct data_entry entry;
    const struct scan_partition *partition;
    size_t index; /* in the snapshot's `deletes` */
    uint64_t files, rows;
    uint64_t replaced; /* of these files, replaced by commits since */
    uint64_t leaving;  /* of these files, replaced by the current commit */
    bool knows_all;    /* the snapshot has all data files that it may apply to */
};
struct compact_source {
    struct str path;
    uint64_t size_bytes;
    uint64_t rows;
    uint64_t row_groups; /* 0: not known */
    int64_t snapshot_id; /* that added the file */
    int64_t sequence_number;
    int64_t first_row_id;      /* -1: none */
    const int64_t *tracked;    /* as in struct engine_input; NULL: none */
    struct scan_range *ranges; /* of each clustering key; NULL: there are no keys */
    const struct scan_partition *partition;
    struct compact_applied **deletes; /* NULL: too many for a list; see compact_each_delete */
    size_t delete_count;
    bool is_keyed; /* it has equality deletes */
    bool is_parquet;
    bool stays; /* compact_refuse.c */
};
struct compact_snapshot {
    int64_t id; /* -1: the table is empty */
    int64_t sequence_number;
    struct table_scan scan; /* at its end */
    struct scan_partitions partitions;
    struct compact_source *files;
    size_t file_count;
    struct compact_applied **deletes;
    size_t delete_count;
    const struct engine_tracked *tracked; /* NULL: Delta does not track the table's rows */
};

struct compact_job;
/* Reads job->snapshot from the job's view; `partitions` NULL: all. Everything lives in the arena.
 * INVALID, NOMEM, and failures of reading. */
status compact_snapshot_read(struct compact_job *job, const struct scan_partitions *partitions,
                             struct arena *arena, struct diag *diag);

typedef void compact_take_delete(void *context, struct compact_applied *delete);
/* Calls `take` for each delete file of a data file. Any thread. */
void compact_each_delete(const struct compact_snapshot *snapshot,
                         const struct compact_source *source, compact_take_delete *take,
                         void *context);

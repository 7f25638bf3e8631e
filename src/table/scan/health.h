/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * health.h - the files of each partition, counted. Memory follows the number of partitions.
 */
#include "table/scan/partitions.h"

struct partition_health {
    const struct scan_partition *partition;
    uint64_t files, bytes, rows;
    uint64_t small_files, small_bytes;
    uint64_t large_files;
    uint64_t delete_files, deleted_rows;
};
struct table_health {
    uint64_t small_below, large_above; /* bytes of a data file */
    struct scan_partitions partitions; /* the caller sets its arena */
    struct partition_health *items;    /* in the order of the set */
    size_t capacity;
    bool has_global_deletes; /* equality deletes for all partitions */
};
/* Counts a data file or delete file. NOMEM. */
status table_health_add(struct table_health *health, const struct scan_file *file,
                        struct diag *diag);
/* The files that a reader would no longer open after a compaction into files of this size. */
uint64_t partition_health_surplus(const struct partition_health *health, uint64_t target_bytes);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * partition_stats.h - statistics of each partition in a snapshot: files, rows, bytes, deletes, and
 * the time of the last change. They are written in Iceberg's format, as an Avro file.
 *
 * Spec: https://iceberg.apache.org/spec/#partition-statistics-file. There is one row for each spec
 * and partition. Rows are sorted by partition, nulls first.
 */
#include "base/json.h"
#include "table/iceberg/data_file.h"
#include "table/iceberg/table.h"

struct partition_stats;
/* `metadata` is the table's metadata, a JSON document that must outlive the result. INVALID;
 * UNSUPPORTED: the table is not partitioned, or a partition column no longer exists; NOMEM. */
status partition_stats_open(struct arena *arena, const struct table *table, struct diag *diag,
                            struct partition_stats **out);
/* Call this for each entry of each manifest of the snapshot. A deleted entry only updates the
 * time of the last change. INVALID, NOMEM. */
status partition_stats_add(struct partition_stats *stats, const struct data_entry *entry,
                           struct diag *diag);
size_t partition_stats_count(const struct partition_stats *stats);
/* Returns the whole file, whose name must end in .avro. `sync`: random bytes, different in each
 * file. NOMEM, TOO_LARGE. */
status partition_stats_write(struct partition_stats *stats, const unsigned char sync[16],
                             struct diag *diag, struct str *out);

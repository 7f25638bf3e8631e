/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * statistics_internal.h - the parts of the task compute-statistics.
 */
#include "table/iceberg/puffin.h"
#include "worker/compact/compact_internal.h"

struct statistics_column {
    int32_t id;
    struct str name;
    const struct json *json; /* the column's field in the schema */
};
struct statistics {
    struct compact_job job;      /* the table, its files and their deletes */
    const struct table *history; /* with all snapshots */
    const struct table_snapshot *snapshot;
    struct statistics_column *columns;
    struct theta *sketches; /* one for each column */
    size_t column_count;
    struct str schema; /* JSON: a schema with only these columns */

    /* An earlier snapshot whose sketches are reused. Only files that were added since then are
     * read. */
    const struct json *earlier; /* an element of metadata.statistics; NULL: none */
    int64_t *newer;             /* ids of these snapshots, ascending */
    size_t newer_count;

    uint64_t read_files, read_bytes, read_rows;
    uint64_t unread_files; /* that cannot be read: then columns get no sketches */
    struct str reason;     /* why not; data == NULL: all can be read */
    uint64_t partitions;
    struct str path, partition_path; /* of the new files; data == NULL: none */
};

/* statistics_columns.c: chooses the task's "columns"; or, with "refresh", those that already have
 * statistics; or all of simple types. */
status statistics_choose_columns(struct statistics *work, struct diag *diag);
/* statistics_earlier.c: reuses earlier sketches as far as they are valid. */
status statistics_find_earlier(struct statistics *work, struct diag *diag);
/* Whether some snapshot has a sketch of this column. */
bool statistics_has_column(const struct statistics *work, int32_t column);
/* Whether the reused sketches include the rows of the files that this snapshot has added. */
bool statistics_is_known(const struct statistics *work, int64_t snapshot_id);
/* statistics_partitions.c: makes the file, in the arena; empty: the table has no partitions. */
status statistics_of_partitions(struct statistics *work, struct arena *arena, struct diag *diag,
                                struct str *out);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * moved_deletes.h - moves deletes along with their rows into other files.
 *
 * While a compaction rewrites rows, other writers may delete rows in the old files. Such a delete
 * names a row by its position in the old file. The functions here compute its position in the new
 * files.
 */
#include "table/iceberg/data_file.h"
#include "table/iceberg/positions.h"

/* A new file that holds moved rows. Row numbers continue from one target file to the next. */
struct moved_deletes_target {
    uint64_t rows;
    struct positions deleted; /* initialised by the caller; receives the moved deletes */
};

/*
 * For rows that kept their order. The rows of a source file became the targets' rows from `first`
 * on, without the `dropped` ones (NULL: none). Deletes of dropped rows are left out. INVALID: a row
 * lies beyond the last target's end. NOMEM.
 */
status moved_deletes_map(const struct positions *deleted, const struct positions *dropped,
                         uint64_t first, struct moved_deletes_target *targets, size_t target_count,
                         struct diag *diag);

/* For rows that were sorted: `count` rows that were neighbours before and after the sort. */
struct moved_deletes_range {
    uint64_t from, to, count;
};
/* `moves` ascend by `from`. A row in none of them was dropped. The moves may be passed in parts,
 * with one call for each part. */
status moved_deletes_map_sorted(const struct positions *deleted,
                                const struct moved_deletes_range *moves, size_t move_count,
                                struct moved_deletes_target *targets, size_t target_count,
                                struct diag *diag);

/* --- written out (format version 3) --- */

struct moved_deletes_vector {
    const struct data_file *file; /* a data file ... */
    const struct positions *rows; /* ... and its deleted rows: all of them, at least one */
};
/*
 * Builds one Puffin file of deletion vectors, and the manifest entry of each vector. The caller
 * stores the file at `path`. The entries borrow `path` and parts of the data files' descriptions.
 * NOMEM, TOO_LARGE.
 */
status moved_deletes_write(const struct moved_deletes_vector *vectors, size_t count,
                           struct str path, struct arena *arena, struct diag *diag,
                           struct str *out_file, struct data_file *out_entries);

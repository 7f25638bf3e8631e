/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * regroup.h - makes one row group of several that have the same schema, column by column.
 *
 * Every page is decoded and checked, and the statistics come from the values. But compressing takes
 * most of a rewrite's time, so a page that fits the new chunk keeps its compressed bytes.
 */
#include "table/parquet/cells.h"
#include "table/parquet/footer.h"

struct regroup_input {
    const struct parquet_file *file;
    size_t row_group;
    struct parquet_source *source;
};
/* None of the limits may be 0. */
struct regroup_limits {
    uint64_t page_bytes; /* before compression */
    uint64_t page_cells; /* values and nulls. A page never ends within a row. */
    uint64_t dictionary_bytes;
    uint64_t memory_bytes;
};
/* Gets the bytes of the new row group, in pieces. */
typedef status regroup_take(void *context, struct str bytes, struct diag *diag);

struct regroup {
    const struct regroup_input *inputs; /* at least one, and each has rows */
    size_t input_count;
    struct regroup_limits limits;
    int level; /* of zstd, which compresses the new row group */
    regroup_take *take;
    void *context;
};
/*
 * `out` is the footer that a file with only the new row group would have, for move.h. It is in the
 * arena. UNSUPPORTED: the schemas differ, or a type, encoding or codec is not handled here.
 * INVALID, TOO_LARGE, NOMEM, and the failures of the sources and of `take`.
 */
status regroup_write(const struct regroup *regroup, struct arena *arena, struct diag *diag,
                     struct parquet_file *out);

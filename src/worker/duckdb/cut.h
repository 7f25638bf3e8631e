/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * cut.h - splits and joins consecutive Parquet files into files of the target size, between row
 * groups.
 */
#include "table/parquet/parquet.h"
#include "worker/duckdb/engine.h"

struct cut {
    const char *const *paths; /* files that were just written; they are used up */
    size_t path_count;        /* at least one */
    const char *folder;
    uint64_t target_size_bytes;
    bool drops_last; /* the outputs lack the last column, which must have a simple type */
};
/* Needs free disk space for one output. */
status cut_files(const struct cut *cut, struct arena *arena, struct diag *diag,
                 struct engine_result *out);
/* Reads the footer of a local file. */
status cut_read_footer(const char *path, struct arena *arena, struct diag *diag,
                       struct parquet_file *out);

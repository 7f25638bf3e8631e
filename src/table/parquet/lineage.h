/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * lineage.h - writes column chunks for the lineage columns of a row group that lacks them. Their
 * numbers rise by a constant step, or are all null.
 *
 * A chunk is one page in delta encoding: five bytes for 128 rows. It has a page index, since
 * readers use the page index of a row group only when all columns that they read have one.
 */
#include "table/parquet/parquet.h"

struct lineage_run {
    struct str name; /* of the column */
    int64_t rows;    /* at most INT32_MAX */
    int64_t first, step;
    bool is_null;
};
/* A ColumnChunk and the data that it points to. */
struct lineage_chunk {
    struct thrift_value self;
    struct thrift_value fields[6], meta[9], statistics[3], encodings[2], path[1];
    char lower[8], upper[8]; /* in Parquet's form of an INT64 */
    int64_t page_bytes;
};
/* Appends the chunk's pages to `tail`, whose first byte will be at tail_offset in the file. A
 * failure is recorded in `tail`. */
void lineage_write(struct buf *tail, int64_t tail_offset, const struct lineage_run *run,
                   struct lineage_chunk *out);

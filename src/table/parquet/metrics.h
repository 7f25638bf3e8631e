/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * metrics.h - the metrics of a Parquet file for its manifest entry, taken from the footer: sizes,
 * counts and bounds of columns, and the offsets where the file can be split.
 *
 * The table's properties decide which columns get which metrics: `write.metadata.metrics.default`,
 * `.column.NAME` and `.max-inferred-column-defaults`
 * (https://iceberg.apache.org/docs/latest/configuration/). Bounds are single values
 * (https://iceberg.apache.org/spec/#binary-single-value-serialization). A bound is left out unless
 * the footer proves it. Readers take a missing count of NaNs for zero, so floats and doubles have
 * bounds only together with that count.
 */
#include "table/iceberg/data_file.h"
#include "table/parquet/parquet.h"
#include "table/schema/schema.h"

enum metrics_mode {
    METRICS_NONE,
    METRICS_COUNTS,
    METRICS_BOUNDS /* strings and binaries cut to `length`, if there is one */
};
struct metrics_column {
    int32_t id;
    enum schema_type type;
    enum metrics_mode mode;
    uint32_t length; /* code points, or bytes; 0: whole values */
};
/* The columns that are not structs, lists or maps, by ascending id. */
struct metrics_plan {
    const struct metrics_column *columns;
    size_t count;
};

/*
 * `properties` are the table's, and `sort_order` is the order of its files. Both may be NULL.
 * Invalid modes are ignored, as in Iceberg's own writers. NOMEM.
 */
status metrics_plan_create(struct arena *arena, const struct schema *schema,
                           const struct json *properties, const struct json *sort_order,
                           struct diag *diag, struct metrics_plan *out);
/* The number of NaNs in a row group's column of floats or doubles; -1: unknown. */
int64_t metrics_nans(const struct parquet_file *file, size_t row_group, size_t column);
/* Sets format, record_count, size_bytes, metrics and split_offsets, and leaves the rest of `out`
 * unchanged. Strings and arrays live in the arena or in the file's footer. NOMEM. */
status parquet_metrics(struct arena *arena, const struct parquet_file *file,
                       const struct metrics_plan *plan, struct diag *diag, struct data_file *out);

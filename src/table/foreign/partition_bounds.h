/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * partition_bounds.h - what a file's bounds say about the Iceberg partitions of its rows.
 *
 * Other formats' writers do not know Iceberg's partition spec. But a job often writes the rows of
 * one day, and then its file belongs to that partition.
 */
#include "table/iceberg/table.h"
#include "table/iceberg/value.h"
#include "table/parquet/metrics.h"

/* The values that one partition field has for the rows of a file. */
struct foreign_span {
    struct lake_type type;
    bool may_have_nulls, may_have_values;
    bool is_bounded;
    struct lake_value lower, upper; /* They borrow from the file. */
};
/* The field may belong to any spec of the table. */
struct foreign_span foreign_span_of(const struct table *table, const struct spec_field *field,
                                    const struct data_file *file);
bool foreign_spans_meet(const struct foreign_span *a, const struct foreign_span *b);

/* Moves the file to the table's default spec if its footer proves that it has one partition. */
status foreign_partition_derive(const struct table *table, const struct parquet_file *footer,
                                struct arena *arena, struct diag *diag, struct data_file *file);

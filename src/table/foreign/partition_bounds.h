/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * partition_bounds.h - what a file's bounds say about the Iceberg partitions of its rows.
 *
 * Other formats' writers do not know Iceberg's partition spec. But a job often writes the rows of
 * one day, and then its file belongs to that partition.
 */
#include "table/foreign/draft.h"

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

/* Moves the file to the table's default spec if its footer proves that it has one partition.
 * Spark's INT96 times have no bounds there, so for times it also takes `stats`, in Delta's JSON. */
status foreign_partition_derive(const struct foreign_draft *draft,
                                const struct parquet_file *footer, struct str stats,
                                struct arena *arena, struct diag *diag, struct data_file *file);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * bound.h - compares the smallest and largest values of column chunks, cuts them, and converts them
 * to Iceberg's single values.
 */
#include "table/parquet/metrics.h"

/* Whether a bound from the footer is valid: it has the type's size and is not NaN. */
bool bound_is_sound(const struct parquet_column *column, struct str bound);
bool bound_is_real(const struct parquet_column *column);
/* Compares in the order of the column's type. Both bounds must be valid. */
int bound_compare(const struct parquet_column *column, struct str a, struct str b);
/* Whether readers disagree on what is between these bounds: Iceberg's Java library compares UUIDs
 * as two signed numbers, and the others as bytes. Such bounds are not written anywhere. */
bool bound_uuids_are_disputed(struct str lower, struct str upper);
/* Returns the single value that covers all values within `bound`. data == NULL: there is none,
 * or no memory for it (then *out_no_memory is set). */
struct str bound_single_value(struct arena *arena, const struct parquet_column *column,
                              const struct metrics_column *as, struct str bound, bool is_upper,
                              bool *out_no_memory);

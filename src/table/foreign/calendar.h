/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * calendar.h - finds dates and times that only Spark reads correctly.
 */
#include "table/parquet/cells.h"

/* Whether Spark wrote the column in its legacy calendar, with a value that other readers would
 * shift. A column of the type INT96 has no bounds, so its values are read. */
status foreign_has_shifted_dates(const struct parquet_file *file, const struct parquet_node *leaf,
                                 struct parquet_source *source, struct allocator *allocator,
                                 struct diag *diag, bool *out);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * relabel.h - gives a file of another writer the field ids and the types of a model file.
 */
#include "table/parquet/move.h"

/* Whether the first `count` leaves of both files have the same names and mean the same by their
 * values. They may be stored differently. */
bool relabel_has_same_leaves(const struct parquet_file *a, const struct parquet_file *b,
                             size_t count);
/* Whether a relabelled file keeps the statistics of this leaf. The caller has to check those. */
bool relabel_keeps_statistics(const struct parquet_column *column);
/*
 * Returns the bytes that replace those from `file->footer_offset` on: a footer with the model's
 * schema, without the writer's own keys and its claims of an order. Floats with bounds are said to
 * have no NaN. *out is empty if the file stores its columns in another way. NOMEM.
 */
status relabel_footer(struct arena *arena, const struct parquet_file *file,
                      const struct parquet_file *model, struct diag *diag, struct str *out);
/* The same bytes for the file's own footer, without the mark INT(32) on its integers. The mark says
 * nothing, but Spark fails on it once the column is a long (apache/iceberg#16341). *out is empty if
 * no column has it. NOMEM. */
status relabel_plain_integers(struct arena *arena, const struct parquet_file *file,
                              struct diag *diag, struct str *out);
/* The same bytes without the bounds of UUIDs whose order is disputed (bound.h). *out is empty if no
 * chunk has such bounds. NOMEM. */
status relabel_disputed_bounds(struct arena *arena, const struct parquet_file *file,
                               struct diag *diag, struct str *out);
/* Takes from a ColumnChunk what would make Spark skip rows that match: such bounds, and a Bloom
 * filter that does not suit the column (bloom.h). */
void relabel_drop_misleading(struct mover *mover, const struct parquet_column *column,
                             struct thrift_value *chunk);

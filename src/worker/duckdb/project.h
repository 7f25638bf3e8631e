/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * project.h - writes the expressions that convert a file's columns to the table's.
 *
 * In statements, a file's top-level columns are named c0, c1, …, by their position in the file.
 * Their own names may differ only in case, or hide the library's columns `file_index` and
 * `file_row_number`.
 */
#include "worker/duckdb/conversion.h"

/* Writes the value of `field`, a top-level column of the table, for files with these columns.
 * `constants`: see struct engine_input. */
status project_field(struct arena *arena, const struct column *field, const struct column *file,
                     struct str constants, struct diag *diag, struct buf *sql);
/* Writes a value of the column that is given in Iceberg's JSON form. */
status project_literal(struct arena *arena, const struct column *to, const struct json *value,
                       struct diag *diag, struct buf *sql);
/* Writes c0,c1,… for the file's columns. */
void project_names(const struct column *file, struct buf *sql);
/* Writes 'id':1,'place':{…}: the table's field-ids for the columns of a new file. */
void project_ids(const struct column *table, struct buf *sql);
/* Returns the position of the top-level column with this id, or -1. */
ptrdiff_t project_place(const struct column *file, int32_t id);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * conversion.h - the one expression by which a value gets the type of a table's column.
 *
 * A value is kept only if converting it back gives the same value. Otherwise the statement fails,
 * and its message names the column. There is one exception: in a file of the table, nanoseconds
 * beyond the column's unit are cut off, as the table's readers do.
 */
#include "worker/duckdb/columns.h"

enum conversion_source {
    CONVERSION_STORED, /* a file of the table */
    CONVERSION_TYPED,  /* a user's Parquet file */
    CONVERSION_JSON    /* a user's JSON, whose numbers the library has read as doubles */
};

struct conversion {
    enum conversion_source source;
    struct str name; /* of the column, for messages */
    struct arena *arena;
    struct diag *diag;
};
/* `value` is an expression of the type of `from`. UNSUPPORTED, NOMEM. */
status conversion_write(const struct conversion *self, const struct column *to,
                        const struct column *from, struct str value, struct buf *sql);
/* Writes an expression that fails. `what` goes on from the column's name, and is SQL after the
 * opening quote of a text. */
void conversion_write_error(struct str name, const char *what, struct buf *sql);
/* Writes the library's type of a column. */
void conversion_write_type(struct buf *sql, const struct column *column);

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql.c - quotes names and texts. A quote inside is doubled, and no other character is special.
 */
#include "worker/duckdb/sql.h"

static void quoted(struct buf *sql, struct str text, char quote)
{
    buf_byte(sql, quote);
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == quote)
            buf_byte(sql, quote);
        buf_byte(sql, text.data[i]);
    }
    buf_byte(sql, quote);
}

void sql_text(struct buf *sql, struct str text)
{
    quoted(sql, text, '\'');
}

void sql_name(struct buf *sql, struct str name)
{
    quoted(sql, name, '"');
}

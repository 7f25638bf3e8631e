/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_rows.c - writes JSON rows as Parquet with DuckDB. The library's reader of JSON is built into
 * it.
 */
#include "worker/duckdb/json_rows.h"

#include "worker/duckdb/columns.h"
#include "worker/duckdb/engine_internal.h"
#include "worker/duckdb/sql.h"

#include <inttypes.h>

/* {"name":'TYPE',…} or {"name":ID,…} */
static void write_columns(const struct column *root, bool with_ids, struct buf *sql)
{
    for (size_t i = 0; i < root->child_count; i++) {
        const struct column *column = &root->children[i];
        ASSERT(column->kind == COLUMN_LEAF);
        buf_byte(sql, i == 0 ? '{' : ',');
        sql_name(sql, column->name);
        buf_byte(sql, ':');
        if (with_ids)
            buf_i64(sql, column->id);
        else
            sql_text(sql, column->type);
    }
    buf_byte(sql, '}');
}

status engine_write_json_rows(struct engine *engine, const struct json_rows *rows, const char *to,
                              struct arena *arena, struct diag *diag)
{
    struct column root;
    struct buf sql;
    TRY(columns_of_schema(arena, rows->schema, diag, &root));
    buf_init(&sql, arena, 1 << 20);
    buf_str(&sql, STR("COPY (FROM read_json("));
    sql_text(&sql, str_from(rows->path));
    buf_printf(&sql,
               ", format='newline_delimited', hive_partitioning=false,"
               " maximum_object_size=%" PRIu64 ", columns=",
               rows->line_bytes_max);
    write_columns(&root, false, &sql);
    buf_str(&sql, STR(")) TO "));
    sql_text(&sql, str_from(to));
    buf_str(&sql, STR(" (FORMAT parquet, COMPRESSION zstd, FIELD_IDS "));
    write_columns(&root, true, &sql);
    buf_byte(&sql, ')');
    return engine__execute(engine, &sql, diag);
}

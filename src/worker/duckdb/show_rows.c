/* SPDX-License-Identifier: Apache-2.0 */
/*
 * show_rows.c - returns the rows of Parquet files as JSON for display.
 */
#include "worker/duckdb/show_rows.h"

#include "worker/duckdb/inputs.h"
#include "worker/duckdb/sql.h"

enum { SQL_BYTES_MAX = 64 << 10, SCAN_BYTES_MAX = 64 << 20 };

status engine_show_rows(struct engine *engine, const char *path, engine_show_row *show,
                        void *context, struct diag *diag)
{
    struct engine_rows rows;
    struct arena arena;
    struct buf sql;
    arena_init(&arena, allocator_heap(), 4 * SQL_BYTES_MAX);
    buf_init(&sql, &arena, SQL_BYTES_MAX);
    buf_str(&sql, STR("SELECT CAST(to_json(struct_pack(*COLUMNS(*))) AS VARCHAR) FROM "
                      "read_parquet("));
    sql_text(&sql, str_from(path));
    buf_str(&sql, STR(", hive_partitioning = false)"));
    status result = engine__query(engine, &sql, diag, &rows);
    arena_deinit(&arena);
    TRY(result);
    bool found = true;
    for (uint64_t position = 0; is_ok(result) && found; position++) {
        result = engine__next(&rows, diag, &found);
        if (is_ok(result) && found)
            result = show(context, position, engine__str(&rows, 0), diag);
    }
    engine__close(&rows);
    return result;
}

static void write_row(const struct engine_rows *rows, const struct column *table,
                      struct json_writer *w)
{
    jw_object(w);
    for (size_t i = 0; i < table->child_count; i++) {
        struct str text = engine__str(rows, i);
        jw_key_str(w, table->children[i].name);
        if (text.data == NULL)
            jw_null(w);
        else
            jw_str(w, text);
    }
    jw_end(w);
}

static status show_scan(struct engine *engine, const struct scan *scan, struct arena *arena,
                        struct diag *diag, uint64_t *left, struct json_writer *w)
{
    struct engine_rows rows;
    struct buf sql;
    bool found = true;
    buf_init(&sql, arena, SCAN_BYTES_MAX);
    buf_printf(&sql,
               "SELECT CASE WHEN length(COLUMNS(*)) > %d THEN left(COLUMNS(*), %d) || '…' ELSE "
               "COLUMNS(*) END "
               "FROM (SELECT CAST(COLUMNS(*) AS VARCHAR) FROM (",
               ENGINE_SHOWN_CHARACTERS, ENGINE_SHOWN_CHARACTERS);
    TRY(scan_write(scan, arena, diag, &sql));
    buf_printf(&sql, ") LIMIT %llu)", (unsigned long long)*left);
    TRY(engine__query(engine, &sql, diag, &rows));
    status result = engine__next(&rows, diag, &found);
    for (; is_ok(result) && found; --*left) {
        write_row(&rows, scan->table, w);
        result = engine__next(&rows, diag, &found);
    }
    engine__close(&rows);
    return result;
}

status engine_show_live(struct engine *engine, const struct engine_rewrite *inputs,
                        struct arena *arena, struct diag *diag, uint64_t *left,
                        struct json_writer *w)
{
    struct inputs all;
    TRY(inputs_open(engine, inputs, arena, diag, &all));
    const struct scan scan = {.table = &all.table, .files = &all.files, .sources = all.sources};
    status result = show_scan(engine, &scan, arena, diag, left, w);
    inputs_close(engine);
    return result;
}

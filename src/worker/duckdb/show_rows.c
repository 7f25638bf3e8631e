/* SPDX-License-Identifier: Apache-2.0 */
/*
 * show_rows.c - see show_rows.h.
 */
#include "worker/duckdb/show_rows.h"

#include "worker/duckdb/engine_internal.h"
#include "worker/duckdb/sql.h"

enum { SQL_BYTES_MAX = 64 << 10 };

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

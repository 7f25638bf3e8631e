/* SPDX-License-Identifier: Apache-2.0 */
/*
 * distinct.c - streams the values of columns into sketches.
 *
 * The library's threads decode the files. One thread reads the rows, column by column. One is
 * enough, since a sketch drops nearly every value after one comparison of its hash. The hash is
 * that of Iceberg's single-value serialization.
 */
#include "worker/duckdb/inputs.h"
#include "worker/duckdb/values.h"

enum { SQL_BYTES_MAX = 64 << 20 };

static void add_chunk(const struct engine_rows *rows, const struct column *table,
                      struct theta *sketches)
{
    char bytes[VALUE_BYTES_MAX];
    for (size_t i = 0; i < table->child_count; i++) {
        const struct values values =
            values_of(&rows->engine->library, rows->chunk, i, table->children[i].type);
        for (uint64_t row = 0; row < rows->size; row++) {
            struct str value = values_at(&values, row, bytes);
            if (value.data != NULL)
                theta_add(&sketches[i], value);
        }
    }
}

static status read_rows(struct engine *engine, const struct scan *scan, struct arena *arena,
                        struct diag *diag, struct theta *sketches, uint64_t *out_rows)
{
    struct engine_rows rows;
    struct buf sql;
    bool found = true;
    buf_init(&sql, arena, SQL_BYTES_MAX);
    TRY(scan_write(scan, arena, diag, &sql));
    TRY(engine__query(engine, &sql, diag, &rows));
    status result = engine__next_chunk(&rows, diag, &found);
    while (is_ok(result) && found) {
        add_chunk(&rows, scan->table, sketches);
        *out_rows += rows.size;
        result = engine__next_chunk(&rows, diag, &found);
    }
    engine__close(&rows);
    return result;
}

status engine_distinct(struct engine *engine, const struct engine_rewrite *inputs,
                       struct arena *arena, struct diag *diag, struct theta *sketches,
                       uint64_t *out_rows)
{
    struct inputs all;
    *out_rows = 0;
    if (inputs->input_count == 0)
        return OK;
    TRY(inputs_open(engine, inputs, arena, diag, &all));
    const struct scan scan = {.table = &all.table, .files = &all.files, .sources = all.sources};
    status result = read_rows(engine, &scan, arena, diag, sketches, out_rows);
    inputs_close(engine);
    return result;
}

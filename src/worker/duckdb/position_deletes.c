/* SPDX-License-Identifier: Apache-2.0 */
/*
 * position_deletes.c - reads files of position deletes (format version 2).
 *
 * Spec: https://iceberg.apache.org/spec/#position-delete-files. They are Parquet files with the
 * path of a data file and a row's position in it, sorted by both.
 */
#include "worker/duckdb/scan.h"
#include "worker/duckdb/sql.h"
#include "worker/duckdb/values.h"

enum { FILE_PATH_ID = 2147483546, POS_ID = 2147483545 };
enum { ARENA_BYTES = 256 << 20, SQL_BYTES_MAX = 64 << 20 };

/* For files without field-ids. */
static const char names[] = "[{\"field-id\":2147483546,\"names\":[\"file_path\"]},"
                            "{\"field-id\":2147483545,\"names\":[\"pos\"]}]";

static const struct column columns[] = {
    {.id = FILE_PATH_ID, .name = {"file_path", 9}, .type = {"VARCHAR", 7}},
    {.id = POS_ID, .name = {"pos", 3}, .type = {"BIGINT", 6}},
};

struct reading {
    const struct engine_input *inputs;
    struct files files;
    engine_take_delete *take;
    void *context;
};

static status take_chunk(const struct reading *reading, const struct engine_rows *rows,
                         struct diag *diag)
{
    const struct library *library = &rows->engine->library;
    const struct values paths = values_of(library, rows->chunk, 0, columns[0].type);
    const struct values positions = values_of(library, rows->chunk, 1, columns[1].type);
    const uint64_t *identities =
        library->vector_get_data(library->data_chunk_get_vector(rows->chunk, 2));
    char unused[VALUE_BYTES_MAX];
    for (uint64_t at = 0; at < rows->size; at++) {
        const struct file *file = &reading->files.files[identities[at] >> SCAN_ROW_BITS];
        struct str path = values_at(&paths, at, unused), bytes = values_at(&positions, at, unused);
        int64_t row = -1;
        if (bytes.data != NULL)
            memcpy(&row, bytes.data, sizeof row);
        /* Impala writes rows without these values. Readers ignore them. */
        if (path.data != NULL && row >= 0)
            TRY(reading->take(reading->context, (size_t)(file->input - reading->inputs), path,
                              (uint64_t)row, diag));
    }
    return OK;
}

static status write_scan(const struct files *files, struct arena *arena, struct diag *diag,
                         struct buf *sql)
{
    struct column both[] = {columns[0], columns[1]};
    const struct column table = {.kind = COLUMN_STRUCT, .children = both, .child_count = 2};
    const struct scan scan = {.table = &table,
                              .files = files,
                              .sources = ARENA_ARRAY(arena, struct engine_source, files->count),
                              .row_bits = SCAN_ROW_BITS};
    if (scan.sources == NULL)
        return NO_MEMORY(diag);
    for (size_t i = 0; i < files->count; i++) {
        const struct column *root = &files->files[i].group->root;
        if (project_place(root, FILE_PATH_ID) < 0 || project_place(root, POS_ID) < 0)
            return FAIL(diag, INVALID, "%.*s is not a file of position deletes",
                        STR_ARG(files->files[i].input->path));
    }
    buf_init(sql, arena, SQL_BYTES_MAX);
    return scan_write(&scan, arena, diag, sql);
}

static status read_deletes(struct engine *engine, const struct reading *reading,
                           struct arena *arena, struct diag *diag)
{
    struct engine_rows rows;
    struct buf sql;
    bool found = true;
    TRY(write_scan(&reading->files, arena, diag, &sql));
    TRY(engine__query(engine, &sql, diag, &rows));
    status result = engine__next_chunk(&rows, diag, &found);
    while (is_ok(result) && found) {
        result = take_chunk(reading, &rows, diag);
        if (is_ok(result))
            result = engine__next_chunk(&rows, diag, &found);
    }
    engine__close(&rows);
    return result;
}

status engine_read_deletes(struct engine *engine, const struct engine_input *files, size_t count,
                           engine_take_delete *take, void *context, struct diag *diag)
{
    struct reading reading = {.inputs = files, .take = take, .context = context};
    struct arena arena;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    status result = files_look(engine, files, count, str_from(names), &arena, diag, &reading.files);
    if (is_ok(result) && count > 0)
        result = read_deletes(engine, &reading, &arena, diag);
    arena_deinit(&arena);
    return result;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * position_file.c - see position_file.h.
 */
#include "table/parquet/position_file.h"

#include "table/iceberg/data_file.h"
#include "table/parquet/footer.h"

enum { POSITION_ID = 2147483545, ZSTD_LEVEL = 1, FILE_BYTES_MAX = 1 << 30 };

static const struct parquet_field fields[] = {
    {.name = {"table", 5}, .type = {.kind = SCHEMA_STRUCT}, .is_required = true, .child_count = 2},
    {{"file_path", 9}, DATA_FILE_PATH_ID, {.kind = SCHEMA_STRING}, .is_required = true},
    {{"pos", 3}, POSITION_ID, {.kind = SCHEMA_LONG}, .is_required = true},
};

static void add_rows(struct parquet_writer *writer, struct parquet_pages *const *chunks,
                     struct str data_file, const struct positions *rows)
{
    const struct parquet_cell path = {.size = (uint32_t)data_file.size, .bytes = data_file.data};
    struct parquet_cell row = {.size = sizeof row.bits};
    struct positions_cursor cursor = positions_from(rows, 0);
    for (uint64_t last; positions_next(&cursor, &row.bits, &last);)
        for (; row.bits <= last; row.bits++) {
            parquet_pages_copy(writer, chunks[0], &path);
            parquet_pages_copy(writer, chunks[1], &row);
        }
    parquet_pages_close(writer, chunks[0]);
    parquet_pages_close(writer, chunks[1]);
}

static status join(const struct parquet_group *group, struct arena *arena, struct diag *diag,
                   struct str *out)
{
    const struct parquet_content content = {.fields = fields,
                                            .field_count = COUNTOF(fields),
                                            .groups = group,
                                            .group_count = 1,
                                            .codec = PARQUET_ZSTD};
    struct parquet_made made;
    struct buf file;
    TRY(parquet_make(arena, &content, diag, &made));
    buf_init(&file, arena, FILE_BYTES_MAX);
    (void)buf_reserve(&file, (size_t)made.size_bytes);
    for (size_t i = 0; i < made.piece_count; i++)
        buf_str(&file, made.pieces[i]);
    *out = buf_view(&file);
    return buf_finish(&file, "a file of position deletes", diag);
}

status position_file_write(struct str data_file, const struct positions *rows, struct arena *arena,
                           struct diag *diag, struct str *out)
{
    struct parquet_writer writer;
    struct parquet_pages *chunks[2];
    parquet_writer_init(&writer, allocator_heap(), PARQUET_ZSTD, ZSTD_LEVEL);
    for (size_t i = 0; i < COUNTOF(chunks); i++) {
        struct parquet_shape shape;
        bool has_shape = parquet_shape_of(fields[i + 1].type, &shape);
        ASSERT(has_shape);
        chunks[i] = parquet_pages_create(&writer, shape);
    }
    if (!writer.failed)
        add_rows(&writer, chunks, data_file, rows);
    const struct parquet_group group = {(int64_t)positions_count(rows), chunks};
    status result = writer.failed ? FAIL(diag, NOMEM, "no memory to write position deletes")
                                  : join(&group, arena, diag, out);
    for (size_t i = 0; i < COUNTOF(chunks); i++)
        parquet_pages_destroy(&writer, chunks[i]);
    parquet_writer_deinit(&writer);
    return result;
}

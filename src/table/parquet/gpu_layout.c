/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gpu_layout.c - judges whether a Parquet file's pages and row groups suit a GPU reader.
 */
#include "table/parquet/gpu_layout.h"

#include "table/parquet/format.h"

/* A header may have the page's bounds, which some writers do not cut. */
enum { HEADERS_MAX = 8, HEADER_BYTES = 16 << 10 };

/* 0: the footer does not say. */
static uint64_t count_pages(const struct parquet_file *file, size_t group, size_t column)
{
    const struct thrift_value *groups = thrift_field(&file->footer, FILE_ROW_GROUPS, THRIFT_LIST);
    const struct thrift_value *chunks =
        thrift_field(&groups->parts[group], GROUP_COLUMNS, THRIFT_LIST);
    const struct thrift_value *counts =
        thrift_field(thrift_field(&chunks->parts[column], CHUNK_META, THRIFT_STRUCT),
                     META_ENCODING_STATS, THRIFT_LIST);
    uint64_t pages = 0;
    for (uint32_t i = 0; counts != NULL && counts->element == THRIFT_STRUCT && i < counts->count;
         i++) {
        int64_t type = thrift_int(&counts->parts[i], COUNT_PAGE_TYPE, -1);
        if (type == PAGE_DATA || type == PAGE_DATA_2)
            pages += (uint64_t)i64_min(i64_max(thrift_int(&counts->parts[i], COUNT_PAGES, 0), 0),
                                       INT32_MAX);
    }
    return pages;
}

static void add_chunk(struct gpu_layout *out, const struct parquet_chunk *chunk, uint64_t pages)
{
    int64_t values = i64_min(i64_max(chunk->values, 0), INT32_MAX);
    out->values += pages == 0 ? 0 : (uint64_t)(values - i64_min(i64_max(chunk->nulls, 0), values));
    out->pages += pages;
}

struct reader {
    offset_index_read *read;
    void *context;
    struct arena *arena;
    struct diag *diag;
};

/* As if all pages were like the first one. */
static status guess_pages(const struct reader *reader, const struct parquet_chunk *chunk,
                          uint64_t *out)
{
    char *bytes = arena_alloc(reader->arena, HEADER_BYTES);
    int64_t at = chunk->offset, end = chunk->offset + chunk->size_bytes;
    if (bytes == NULL)
        return NO_MEMORY(reader->diag);
    *out = 1;
    for (int page = 0; page < 2 && at < end; page++) { /* a dictionary may come first */
        struct str read = {bytes, (size_t)i64_min(HEADER_BYTES, end - at)};
        struct thrift_value header;
        size_t header_bytes = 0;
        TRY(reader->read(reader->context, at, bytes, read.size, reader->diag));
        if (!is_ok(thrift_read(reader->arena, read, NULL, &header, &header_bytes)))
            return OK;
        bool is_old = thrift_int(&header, HEADER_TYPE, -1) == PAGE_DATA;
        int64_t values = thrift_int(
            thrift_field(&header, is_old ? HEADER_DATA_PAGE : HEADER_DATA_PAGE_2, THRIFT_STRUCT),
            DATA_PAGE_VALUES, 0);
        if (values > 0) {
            *out = (uint64_t)((i64_max(chunk->values, 1) - 1) / values) + 1;
            return OK;
        }
        at += (int64_t)header_bytes +
              i64_min(i64_max(thrift_int(&header, HEADER_PACKED_BYTES, 0), 0), end - at);
    }
    return OK;
}

status gpu_layout_judge(const struct parquet_file *file, offset_index_read *read, void *context,
                        struct arena *arena, struct diag *diag, struct gpu_layout *out)
{
    const struct reader reader = {read, context, arena, diag};
    size_t largest = 0;
    *out = (struct gpu_layout){.values = 0};
    for (size_t group = 0; group < file->row_group_count; group++) {
        largest = file->row_groups[group].rows > file->row_groups[largest].rows ? group : largest;
        for (size_t column = 0; column < file->column_count; column++) {
            struct parquet_chunk chunk = parquet_chunk(file, group, column);
            add_chunk(out, &chunk, count_pages(file, group, column));
            out->breaks[GPU_RULE_CODEC] |= chunk.codec == CODEC_GZIP || chunk.codec == CODEC_LZO ||
                                           chunk.codec == CODEC_BROTLI;
        }
    }
    size_t headers =
        out->pages > 0 || file->rows == 0 ? 0 : u64_min(file->column_count, HEADERS_MAX);
    for (size_t i = 0; i < headers; i++) {
        struct parquet_chunk chunk = parquet_chunk(file, largest, i * file->column_count / headers);
        uint64_t pages = 1;
        if (chunk.values > GPU_PAGE_VALUES_MAX / HEADERS_MAX) /* else a request would tell little */
            TRY(guess_pages(&reader, &chunk, &pages));
        add_chunk(out, &chunk, pages);
    }
    out->breaks[GPU_RULE_PAGES] =
        out->values > 0 && (out->values - 1) / GPU_PAGE_VALUES_MAX >= out->pages;
    out->breaks[GPU_RULE_GROUPS] =
        gpu_layout_has_small_groups((uint64_t)file->rows, file->row_group_count);
    return OK;
}

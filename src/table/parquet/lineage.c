/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lineage.c - writes the row lineage columns for a row group that lacks them.
 *
 * Formats: https://github.com/apache/parquet-format (parquet.thrift, Encodings.md, PageIndex.md)
 */
#include "table/parquet/lineage.h"

#include "table/parquet/format.h"

enum { BLOCK_VALUES = 128, BLOCK_PARTS = 4 }; /* as in all other writers */

static uint64_t zigzag(int64_t value)
{
    return ((uint64_t)value << 1) ^ (uint64_t)(value >> 63);
}

/* Writes whether the rows have values: one run of ones or of zeros. */
static void write_levels(struct buf *page, const struct lineage_run *run)
{
    uint64_t header = (uint64_t)run->rows << 1;
    uint32_t size = 2; /* header and value */
    for (uint64_t left = header; left > 127; left >>= 7)
        size++;
    buf_u32le(page, size);
    buf_varint(page, header);
    buf_byte(page, run->is_null ? 0 : 1);
}

/* Writes DELTA_BINARY_PACKED. All differences equal the smallest one, so their remainders take
 * no bits. */
static void write_values(struct buf *page, const struct lineage_run *run)
{
    static const char widths[BLOCK_PARTS] = {0};
    buf_varint(page, BLOCK_VALUES);
    buf_varint(page, BLOCK_PARTS);
    buf_varint(page, (uint64_t)run->rows);
    buf_varint(page, zigzag(run->first));
    for (int64_t done = 1; done < run->rows; done += BLOCK_VALUES) {
        buf_varint(page, zigzag(run->step));
        buf_append(page, widths, sizeof(widths));
    }
}

static void write_page(struct buf *tail, const struct lineage_run *run)
{
    struct buf page;
    buf_init(&page, tail->arena, tail->max);
    write_levels(&page, run);
    if (!run->is_null)
        write_values(&page, run);
    int64_t encoding = run->is_null ? ENCODING_PLAIN : ENCODING_DELTA;
    struct thrift_value data[] = {
        thrift_of_int(1, THRIFT_I32, run->rows), thrift_of_int(2, THRIFT_I32, encoding),
        thrift_of_int(3, THRIFT_I32, ENCODING_RLE), thrift_of_int(4, THRIFT_I32, ENCODING_RLE)};
    struct thrift_value header[] = {thrift_of_int(1, THRIFT_I32, 0), /* a data page */
                                    thrift_of_int(2, THRIFT_I32, (int64_t)page.size),
                                    thrift_of_int(3, THRIFT_I32, (int64_t)page.size),
                                    thrift_of_struct(5, data, COUNTOF(data))};
    struct thrift_value root = thrift_of_struct(0, header, COUNTOF(header));
    thrift_write(tail, &root);
    buf_append(tail, page.data, page.size);
    if (page.failed != STATUS_OK)
        tail->failed = page.failed;
}

static void write_offset_index(struct buf *tail, int64_t page_offset, int64_t page_bytes)
{
    struct thrift_value location[] = {thrift_of_int(1, THRIFT_I64, page_offset),
                                      thrift_of_int(2, THRIFT_I32, page_bytes),
                                      thrift_of_int(3, THRIFT_I64, 0)};
    struct thrift_value page = thrift_of_struct(0, location, COUNTOF(location));
    struct thrift_value pages = thrift_of_list(1, THRIFT_STRUCT, &page, 1);
    struct thrift_value root = thrift_of_struct(0, &pages, 1);
    thrift_write(tail, &root);
}

static void write_column_index(struct buf *tail, const struct lineage_run *run, struct str lower,
                               struct str upper)
{
    struct thrift_value is_null = thrift_of_int(0, THRIFT_BOOL, run->is_null);
    struct thrift_value low = thrift_of_str(0, lower), high = thrift_of_str(0, upper);
    struct thrift_value nulls = thrift_of_int(0, THRIFT_I64, run->is_null ? run->rows : 0);
    struct thrift_value index[] = {
        thrift_of_list(1, THRIFT_BOOL, &is_null, 1), thrift_of_list(2, THRIFT_BINARY, &low, 1),
        thrift_of_list(3, THRIFT_BINARY, &high, 1), thrift_of_int(4, THRIFT_I32, 1), /* ascending */
        thrift_of_list(5, THRIFT_I64, &nulls, 1)};
    struct thrift_value root = thrift_of_struct(0, index, COUNTOF(index));
    thrift_write(tail, &root);
}

static void put_i64(char out[8], int64_t value)
{
    for (int i = 0; i < 8; i++)
        out[i] = (char)((uint64_t)value >> (8 * i));
}

static void fill_meta(struct lineage_chunk *chunk, const struct lineage_run *run, int64_t offset)
{
    size_t size = run->is_null ? 0 : sizeof(chunk->lower);
    size_t statistics = run->is_null ? 1 : COUNTOF(chunk->statistics);
    chunk->path[0] = thrift_of_str(0, run->name);
    chunk->encodings[0] = thrift_of_int(0, THRIFT_I32, ENCODING_RLE);
    chunk->encodings[1] =
        thrift_of_int(0, THRIFT_I32, run->is_null ? ENCODING_PLAIN : ENCODING_DELTA);
    chunk->statistics[0] =
        thrift_of_int(STATISTICS_NULLS, THRIFT_I64, run->is_null ? run->rows : 0);
    chunk->statistics[1] = thrift_of_str(STATISTICS_MAX, (struct str){chunk->upper, size});
    chunk->statistics[2] = thrift_of_str(STATISTICS_MIN, (struct str){chunk->lower, size});
    struct thrift_value meta[] = {
        thrift_of_int(META_TYPE, THRIFT_I32, PARQUET_INT64),
        thrift_of_list(META_ENCODINGS, THRIFT_I32, chunk->encodings, COUNTOF(chunk->encodings)),
        thrift_of_list(META_PATH, THRIFT_BINARY, chunk->path, 1),
        thrift_of_int(META_CODEC, THRIFT_I32, 0), /* not compressed */
        thrift_of_int(META_VALUES, THRIFT_I64, run->rows),
        thrift_of_int(META_UNPACKED_BYTES, THRIFT_I64, chunk->page_bytes),
        thrift_of_int(META_BYTES, THRIFT_I64, chunk->page_bytes),
        thrift_of_int(META_DATA_PAGE, THRIFT_I64, offset),
        thrift_of_struct(META_STATISTICS, chunk->statistics, statistics)};
    _Static_assert(sizeof(meta) == sizeof(chunk->meta), "room for each field");
    memcpy(chunk->meta, meta, sizeof(meta));
}

void lineage_write(struct buf *tail, int64_t tail_offset, const struct lineage_run *run,
                   struct lineage_chunk *out)
{
    ASSERT(run->rows > 0 && run->rows <= INT32_MAX);
    size_t size = run->is_null ? 0 : sizeof(out->lower);
    put_i64(out->lower, run->first);
    put_i64(out->upper, run->first + run->step * (run->rows - 1));
    int64_t offset = tail_offset + (int64_t)tail->size;
    write_page(tail, run);
    int64_t end = tail_offset + (int64_t)tail->size;
    write_column_index(tail, run, (struct str){out->lower, size}, (struct str){out->upper, size});
    int64_t column_index_end = tail_offset + (int64_t)tail->size;
    write_offset_index(tail, offset, end - offset);
    int64_t offset_index_end = tail_offset + (int64_t)tail->size;

    out->page_bytes = end - offset;
    fill_meta(out, run, offset);
    struct thrift_value fields[] = {
        thrift_of_int(CHUNK_OFFSET, THRIFT_I64, 0), /* no separate copy of the metadata */
        thrift_of_struct(CHUNK_META, out->meta, COUNTOF(out->meta)),
        thrift_of_int(CHUNK_OFFSET_INDEX, THRIFT_I64, column_index_end),
        thrift_of_int(CHUNK_OFFSET_INDEX_BYTES, THRIFT_I32, offset_index_end - column_index_end),
        thrift_of_int(CHUNK_COLUMN_INDEX, THRIFT_I64, end),
        thrift_of_int(CHUNK_COLUMN_INDEX_BYTES, THRIFT_I32, column_index_end - end)};
    _Static_assert(sizeof(fields) == sizeof(out->fields), "room for each field");
    memcpy(out->fields, fields, sizeof(fields));
    out->self = thrift_of_struct(0, out->fields, COUNTOF(out->fields));
}

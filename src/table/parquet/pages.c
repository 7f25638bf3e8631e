/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pages.c - encodes the values of one column chunk as compressed pages in memory.
 *
 * A data page (version 1) has repetition levels, definition levels, then values or indexes. Each
 * kind of levels begins with its size, and is absent if its highest level is 0.
 *
 * I1  Pages with indexes come before all pages with values.
 * I2  Bounds leave NaNs out. Those of long byte arrays are prefixes of the true ones.
 */
#include "table/parquet/pages.h"

#include "table/iceberg/manifest_spec.h"
#include "table/parquet/bound.h"
#include "table/parquet/format.h"
#include "table/parquet/rle.h"

#include <math.h>

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "numbers are copied as they are");

enum { HEADER_BYTES_MAX = 64, COPY_BYTES = 256 << 10, COPY_CELLS = 20000 };

static struct parquet_shape shape_of(enum parquet_physical physical, size_t width)
{
    return (struct parquet_shape){.physical = (uint8_t)physical, .width = (uint32_t)width};
}

/* https://iceberg.apache.org/spec/#parquet */
bool parquet_shape_of(struct lake_type type, struct parquet_shape *out)
{
    switch ((int)type.kind) {
    case SCHEMA_BOOLEAN: *out = shape_of(PARQUET_BOOLEAN, 1); return true;
    case SCHEMA_INT:
    case SCHEMA_DATE: *out = shape_of(PARQUET_INT32, 4); return true;
    case SCHEMA_FLOAT: *out = shape_of(PARQUET_FLOAT, 4); return true;
    case SCHEMA_DOUBLE: *out = shape_of(PARQUET_DOUBLE, 8); return true;
    case SCHEMA_STRING:
    case SCHEMA_BINARY: *out = shape_of(PARQUET_BYTE_ARRAY, 0); return true;
    case SCHEMA_UUID: *out = shape_of(PARQUET_FIXED, 16); return true;
    case SCHEMA_FIXED: *out = shape_of(PARQUET_FIXED, type.size); return type.size > 0;
    case SCHEMA_DECIMAL:
        *out = type.precision <= 9 ? shape_of(PARQUET_INT32, 4)
               : type.precision <= 18
                   ? shape_of(PARQUET_INT64, 8)
                   : shape_of(PARQUET_FIXED, manifest__decimal_size(type.precision));
        out->is_decimal = true;
        return type.scale <= type.precision;
    default: *out = shape_of(PARQUET_INT64, 8); return lake_class_of(type.kind) == LAKE_CLASS_I64;
    }
}

struct parquet_pages *parquet_pages_create(struct parquet_writer *writer,
                                           struct parquet_shape shape)
{
    struct parquet_pages *pages = parquet_alloc(writer, sizeof(*pages));
    if (pages == NULL)
        return NULL;
    pages->shape = shape;
    pages->is_plain = shape.physical == PARQUET_BOOLEAN || shape.physical == PARQUET_FIXED;
    return pages;
}

static void free_pages(struct parquet_writer *writer, struct parquet_page *page)
{
    while (page != NULL) {
        struct parquet_page *next = page->next;
        parquet_free(writer, page, sizeof(*page) + page->header_bytes + page->packed_bytes);
        page = next;
    }
}

void parquet_pages_destroy(struct parquet_writer *writer, struct parquet_pages *pages)
{
    if (pages == NULL)
        return;
    free_pages(writer, pages->first);
    free_pages(writer, pages->dictionary_page);
    parquet_bytes_free(writer, &pages->levels);
    parquet_bytes_free(writer, &pages->values);
    parquet_bytes_free(writer, &pages->dictionary.entries);
    parquet_bytes_free(writer, &pages->dictionary.slots);
    parquet_bytes_free(writer, &pages->lower);
    parquet_bytes_free(writer, &pages->upper);
    parquet_free(writer, pages, sizeof(*pages));
}

/* --- bounds --- */

static struct parquet_column column_of(struct parquet_shape shape)
{
    return (struct parquet_column){.physical = shape.physical,
                                   .logical = shape.is_decimal ? PARQUET_DECIMAL : PARQUET_PLAIN};
}

static void widen(struct parquet_writer *writer, struct parquet_pages *pages, struct str lower,
                  struct str upper)
{
    struct parquet_column column = column_of(pages->shape);
    lower.size = u64_min(lower.size, PARQUET_BOUND_BYTES);
    upper.size = u64_min(upper.size, PARQUET_BOUND_BYTES);
    if (!pages->has_bounds ||
        bound_compare(&column, lower, parquet_bytes_view(&pages->lower)) < 0) {
        pages->lower.size = 0;
        parquet_bytes_add(writer, &pages->lower, lower.data, lower.size);
    }
    if (!pages->has_bounds ||
        bound_compare(&column, upper, parquet_bytes_view(&pages->upper)) > 0) {
        pages->upper.size = 0;
        parquet_bytes_add(writer, &pages->upper, upper.data, upper.size);
    }
    pages->has_bounds = true;
}

static void bound_integers(struct parquet_writer *writer, struct parquet_pages *pages,
                           struct str values)
{
    int64_t lower = INT64_MAX, upper = INT64_MIN;
    size_t width = pages->shape.width;
    for (size_t at = 0; at < values.size; at += width) {
        int64_t value;
        memcpy(&value, values.data + at, sizeof(value));
        value = width == 8 ? value : width == 4 ? (int32_t)value : (int8_t)value;
        lower = value < lower ? value : lower;
        upper = value > upper ? value : upper;
    }
    widen(writer, pages, (struct str){(char *)&lower, width}, (struct str){(char *)&upper, width});
}

static void bound_reals(struct parquet_writer *writer, struct parquet_pages *pages,
                        struct str values)
{
    double bounds[2] = {HUGE_VAL, -HUGE_VAL};
    size_t width = pages->shape.width;
    int64_t nans = 0;
    for (size_t at = 0; at < values.size; at += width) {
        double value;
        float single;
        memcpy(&value, values.data + at, sizeof(value));
        memcpy(&single, values.data + at, sizeof(single));
        value = width == 8 ? value : (double)single;
        nans += isnan(value) != 0;
        bounds[0] = value < bounds[0] ? value : bounds[0];
        bounds[1] = value > bounds[1] ? value : bounds[1];
    }
    pages->nans += nans;
    if (bounds[0] > bounds[1])
        return;
    /* The format wants -0.0 for a lower bound of zero, and 0.0 for an upper one. */
    for (int i = 0; i < 2; i++)
        if (fpclassify(bounds[i]) == FP_ZERO)
            bounds[i] = __builtin_copysign(0, i == 0 ? -1 : 1);
    float singles[2] = {(float)bounds[0], (float)bounds[1]};
    const char *at = width == 8 ? (const char *)bounds : (const char *)singles;
    widen(writer, pages, (struct str){at, width}, (struct str){at + width, width});
}

/* Takes one value from plain bytes. */
static inline struct str take_value(const char **at, uint32_t width)
{
    uint32_t size = width;
    if (width == 0) {
        memcpy(&size, *at, sizeof(size));
        *at += sizeof(size);
    }
    *at += size;
    return (struct str){*at - size, size};
}

/* A number that orders values as their first eight bytes do. */
static inline uint64_t start_of(struct str value, bool is_signed)
{
    uint64_t word;
    memcpy(&word, value.data, sizeof(word));
    if (value.size < sizeof(word))
        word &= (UINT64_C(1) << (8 * value.size)) - 1;
    return __builtin_bswap64(word) ^ (uint64_t)is_signed << 63;
}

static void bound_bytes(struct parquet_writer *writer, struct parquet_pages *pages,
                        struct str values)
{
    const char *at = values.data, *end = at + values.size;
    struct parquet_shape shape = pages->shape;
    struct str lower = take_value(&at, shape.width), upper = lower;
    uint64_t lowest = start_of(lower, shape.is_decimal), highest = lowest;
    while (at < end) {
        struct str value = take_value(&at, shape.width);
        uint64_t start = start_of(value, shape.is_decimal);
        if (start < lowest || (start == lowest && str_cmp(value, lower) < 0)) {
            lower = value;
            lowest = start;
        } else if (start > highest || (start == highest && str_cmp(value, upper) > 0)) {
            upper = value;
            highest = start;
        }
    }
    widen(writer, pages, lower, upper);
}

/* Eight more bytes must be readable after the values. */
static void bound_values(struct parquet_writer *writer, struct parquet_pages *pages,
                         struct str values)
{
    if (values.size == 0 || writer->failed)
        return;
    if (pages->shape.physical >= PARQUET_BYTE_ARRAY)
        bound_bytes(writer, pages, values);
    else if (pages->shape.physical >= PARQUET_FLOAT)
        bound_reals(writer, pages, values);
    else
        bound_integers(writer, pages, values);
}

/* --- writing --- */

static struct parquet_page *make_page(struct parquet_writer *writer, struct str packed,
                                      size_t plain_bytes, int kind, size_t count, int encoding)
{
    struct thrift_value about[] = {
        thrift_of_int(1, THRIFT_I32, (int64_t)count), thrift_of_int(2, THRIFT_I32, encoding),
        thrift_of_int(3, THRIFT_I32, ENCODING_RLE), thrift_of_int(4, THRIFT_I32, ENCODING_RLE)};
    struct thrift_value fields[] = {
        thrift_of_int(1, THRIFT_I32, kind), thrift_of_int(2, THRIFT_I32, (int64_t)plain_bytes),
        thrift_of_int(3, THRIFT_I32, (int64_t)packed.size),
        kind == PAGE_DATA ? thrift_of_struct(5, about, 4) : thrift_of_struct(7, about, 2)};
    struct thrift_value root = thrift_of_struct(0, fields, COUNTOF(fields));
    char room[HEADER_BYTES_MAX];
    struct buf header = {.data = room, .capacity = sizeof(room), .max = sizeof(room)};
    thrift_write(&header, &root);
    ASSERT(header.failed == STATUS_OK && plain_bytes < INT32_MAX / 2);
    struct parquet_page *page =
        writer->allocator.alloc(&writer->allocator, sizeof(*page) + header.size + packed.size);
    if (page == NULL)
        return NULL;
    *page = (struct parquet_page){.cell_count = (uint32_t)count,
                                  .header_bytes = (uint32_t)header.size,
                                  .packed_bytes = (uint32_t)packed.size,
                                  .plain_bytes = (uint32_t)plain_bytes,
                                  .has_indexes = encoding == ENCODING_DICTIONARY};
    memcpy(page->data, room, header.size);
    memcpy(page->data + header.size, packed.data, packed.size);
    return page;
}

/* `which` is 0 for definition levels, 1 for repetition levels. */
static char *write_levels(const struct parquet_pages *pages, size_t which, uint8_t max,
                          uint32_t *numbers, char *to)
{
    const uint8_t *levels = (const uint8_t *)pages->levels.data;
    size_t count = pages->levels.size / 2;
    char *end = to + sizeof(uint32_t);
    ASSERT(count > 0 && which < 2);
    if (max == 0)
        return to;
    if (memcmp(levels, levels + 2, 2 * (count - 1)) == 0) {
        end = rle_write_run(levels[which], count, rle_width(max), end);
    } else {
        for (size_t i = 0; i < count; i++)
            numbers[i] = levels[2 * i + which];
        end = rle_write(numbers, count, rle_width(max), end);
    }
    uint32_t size = (uint32_t)((size_t)(end - to) - sizeof(size));
    memcpy(to, &size, sizeof(size));
    return end;
}

static size_t count_values(const struct parquet_pages *pages)
{
    const uint8_t *levels = (const uint8_t *)pages->levels.data;
    size_t count = 0;
    if (pages->shape.width > 0)
        return pages->values.size / pages->shape.width;
    if (memcmp(levels, levels + 2, pages->levels.size - 2) == 0)
        return pages->values.size == 0 ? 0 : pages->levels.size / 2;
    for (size_t i = 0; i < pages->levels.size; i += 2)
        count += levels[i] == pages->shape.definition_max;
    return count;
}

static uint32_t count_rows(const struct parquet_pages *pages)
{
    const uint8_t *levels = (const uint8_t *)pages->levels.data;
    uint32_t rows = 0;
    if (pages->shape.repetition_max == 0)
        return (uint32_t)(pages->levels.size / 2);
    for (size_t i = 1; i < pages->levels.size; i += 2)
        rows += levels[i] == 0;
    return rows;
}

static char *write_values(struct parquet_writer *writer, struct parquet_pages *pages, size_t count,
                          uint32_t *numbers, char *to)
{
    struct str values = parquet_bytes_view(&pages->values);
    struct dictionary *dictionary = &pages->dictionary;
    size_t known = dictionary->entries.size;
    pages->is_plain = pages->is_plain || !dictionary_encode(writer, dictionary, pages->shape.width,
                                                            values.data, count, numbers);
    /* Only new entries can move the bounds, but each NaN is counted. */
    if (pages->is_plain || pages->shape.physical == PARQUET_FLOAT ||
        pages->shape.physical == PARQUET_DOUBLE)
        bound_values(writer, pages, values);
    else if (parquet_bytes_room(writer, &dictionary->entries, sizeof(uint64_t)))
        bound_values(writer, pages, str_from_pos(parquet_bytes_view(&dictionary->entries), known));
    if (!pages->is_plain) {
        uint32_t width = rle_width(dictionary->count - 1);
        *to = (char)width;
        return rle_write(numbers, count, width, to + 1);
    }
    if (pages->shape.physical != PARQUET_BOOLEAN) {
        memcpy(to, values.data, values.size);
        return to + values.size;
    }
    memset(to, 0, (count + 7) / 8);
    for (size_t i = 0; i < count; i++)
        to[i / 8] = (char)(to[i / 8] | values.data[i] << (i % 8));
    return to + (count + 7) / 8;
}

/* The page has the waiting cells. NULL: the writer has failed. */
static void add_page(struct parquet_pages *pages, struct parquet_page *page, size_t value_count)
{
    if (page == NULL)
        return;
    page->row_count = count_rows(pages);
    *(pages->last == NULL ? &pages->first : &pages->last->next) = page;
    pages->last = page;
    pages->size_bytes += page->header_bytes + page->packed_bytes;
    pages->cell_count += page->cell_count;
    pages->nulls += (int64_t)(page->cell_count - value_count);
    pages->levels.size = pages->values.size = 0;
}

void parquet_pages_end(struct parquet_writer *writer, struct parquet_pages *pages)
{
    size_t count = pages->levels.size / 2;
    size_t room = 3 * rle_bytes_max(count, RLE_WIDTH_MAX) + pages->values.size;
    if (count == 0 || writer->failed || !parquet_bytes_room(writer, &writer->plain, room) ||
        !parquet_bytes_room(writer, &writer->numbers, count * sizeof(uint32_t)))
        return;
    uint32_t *numbers = (void *)writer->numbers.data;
    size_t value_count = count_values(pages);
    ASSERT(value_count <= count);
    char *to = write_levels(pages, 1, pages->shape.repetition_max, numbers, writer->plain.data);
    to = write_levels(pages, 0, pages->shape.definition_max, numbers, to);
    to = write_values(writer, pages, value_count, numbers, to);
    struct str plain = {writer->plain.data, (size_t)(to - writer->plain.data)};
    ASSERT(plain.size <= room);
    int encoding = pages->is_plain ? ENCODING_PLAIN : ENCODING_DICTIONARY;
    add_page(pages,
             make_page(writer, parquet_pack(writer, plain), plain.size, PAGE_DATA, count, encoding),
             value_count);
}

void parquet_pages_end_as(struct parquet_writer *writer, struct parquet_pages *pages,
                          struct str packed, size_t plain_bytes)
{
    size_t count = pages->levels.size / 2;
    ASSERT(pages->is_plain);
    if (count == 0 || writer->failed)
        return;
    bound_values(writer, pages, parquet_bytes_view(&pages->values));
    add_page(pages, make_page(writer, packed, plain_bytes, PAGE_DATA, count, ENCODING_PLAIN),
             count_values(pages));
}

void parquet_pages_copy(struct parquet_writer *writer, struct parquet_pages *pages,
                        const struct parquet_cell *cell)
{
    if (cell->repetition == 0 && (pages->values.size >= u64_min(COPY_BYTES, writer->page_bytes) ||
                                  pages->levels.size / 2 >= u64_min(COPY_CELLS, writer->page_rows)))
        parquet_pages_end(writer, pages);
    parquet_pages_add(writer, pages, cell);
}

void parquet_pages_close(struct parquet_writer *writer, struct parquet_pages *pages)
{
    parquet_pages_end(writer, pages);
    parquet_bytes_free(writer, &pages->levels);
    parquet_bytes_free(writer, &pages->values);
    parquet_bytes_free(writer, &pages->dictionary.slots);
    if (pages->dictionary.count == 0 || pages->dictionary_page != NULL || writer->failed)
        return;
    struct str entries = parquet_bytes_view(&pages->dictionary.entries);
    struct parquet_page *page =
        make_page(writer, parquet_pack(writer, entries), entries.size, PAGE_DICTIONARY,
                  pages->dictionary.count, ENCODING_DICTIONARY);
    pages->dictionary_page = page;
    pages->size_bytes += page == NULL ? 0 : page->header_bytes + page->packed_bytes;
}

/* --- reading --- */

static void set_value(struct parquet_shape shape, struct str value, struct parquet_cell *cell)
{
    cell->size = (uint32_t)value.size;
    if (shape.physical >= PARQUET_BYTE_ARRAY)
        cell->bytes = value.data;
    else
        memcpy(&cell->bits, value.data, value.size);
}

static void read_waiting(const struct parquet_pages *pages, struct parquet_cell *cells)
{
    const char *at = pages->values.data;
    for (size_t i = 0; i < pages->levels.size / 2; i++) {
        memcpy(&cells[i], pages->levels.data + 2 * i, 2);
        if (cells[i].definition == pages->shape.definition_max)
            set_value(pages->shape, take_value(&at, pages->shape.width), &cells[i]);
    }
}

static void read_levels(struct cursor *page, uint8_t max, uint32_t *numbers, size_t count)
{
    if (max == 0)
        memset(numbers, 0, count * sizeof(*numbers));
    else
        rle_read(cursor_bytes(page, cursor_u32le(page)), rle_width(max), numbers, count);
}

static bool read_page(struct parquet_writer *writer, const struct parquet_pages *pages,
                      const struct parquet_page *page, struct arena *arena,
                      struct parquet_cell *cells)
{
    struct parquet_shape shape = pages->shape;
    size_t count = page->cell_count, value_count = 0;
    size_t entry_count = page->has_indexes ? pages->dictionary.count : 0;
    char *plain = arena_alloc(arena, page->plain_bytes);
    if (plain == NULL || !parquet_bytes_room(writer, &writer->numbers, count * sizeof(uint32_t)) ||
        !parquet_bytes_room(writer, &writer->plain, entry_count * sizeof(struct str)) ||
        !parquet_unpack(writer, (struct str){page->data + page->header_bytes, page->packed_bytes},
                        plain, page->plain_bytes))
        return false;
    uint32_t *numbers = (void *)writer->numbers.data;
    struct str *entries = (void *)writer->plain.data;
    struct cursor rest = cursor_of((struct str){plain, page->plain_bytes});
    read_levels(&rest, shape.repetition_max, numbers, count);
    for (size_t i = 0; i < count; i++)
        cells[i].repetition = (uint8_t)numbers[i];
    read_levels(&rest, shape.definition_max, numbers, count);
    for (size_t i = 0; i < count; i++) {
        cells[i].definition = (uint8_t)numbers[i];
        value_count += numbers[i] == shape.definition_max;
    }
    const char *at = pages->dictionary.entries.data;
    for (size_t i = 0; i < entry_count; i++)
        entries[i] = take_value(&at, shape.width);
    at = (const char *)rest.at;
    if (page->has_indexes)
        rle_read((struct str){at + 1, cursor_left(&rest) - 1}, (uint32_t)*at, numbers, value_count);
    for (size_t i = 0, k = 0; i < count; i++) {
        if (cells[i].definition < shape.definition_max)
            continue;
        if (shape.physical == PARQUET_BOOLEAN)
            set_value(shape, (at[k / 8] >> (k % 8) & 1) != 0 ? STR("\1") : STR("\0"), &cells[i]);
        else if (page->has_indexes)
            set_value(shape, entries[numbers[k]], &cells[i]);
        else
            set_value(shape, take_value(&at, shape.width), &cells[i]);
        k++;
    }
    return true;
}

bool parquet_pages_read(struct parquet_writer *writer, struct parquet_pages_reader *reader,
                        struct arena *arena)
{
    const struct parquet_pages *pages = reader->pages;
    if (reader->is_done || writer->failed)
        return false;
    reader->page = reader->page == NULL ? pages->first : reader->page->next;
    reader->is_done = reader->page == NULL;
    reader->count = reader->is_done ? pages->levels.size / 2 : reader->page->cell_count;
    reader->cells = ARENA_ARRAY(arena, struct parquet_cell, reader->count);
    if (reader->cells == NULL)
        return false;
    if (!reader->is_done)
        return read_page(writer, pages, reader->page, arena, reader->cells);
    read_waiting(pages, reader->cells);
    return reader->count > 0;
}

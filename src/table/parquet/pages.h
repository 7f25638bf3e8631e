/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * pages.h - writes one column chunk: cells go in, and become compressed pages in memory.
 *
 * Cells wait in the plain encoding until the caller ends the page, which it does between two rows.
 * Pages have no offsets, so a chunk can get any place in any file (footer.h). A chunk can be read
 * again, for writing its cells in another order or with another type.
 */
#include "table/iceberg/value.h"
#include "table/parquet/dictionary.h"
#include "table/parquet/parquet.h"

/* How a leaf column is stored. */
struct parquet_shape {
    uint32_t width;   /* bytes of a value; 0 for byte arrays, 1 for booleans */
    uint8_t physical; /* enum parquet_physical */
    uint8_t definition_max, repetition_max;
    bool is_decimal;
};
/* False: values of this type are not written. The levels are left 0. */
bool parquet_shape_of(struct lake_type type, struct parquet_shape *out);

/* A value, or a null if its definition level is below the column's highest. */
struct parquet_cell {
    uint8_t definition, repetition;
    uint16_t column; /* for the caller's use */
    uint32_t size;   /* of the value; 0 for a null */
    union {
        uint64_t bits;     /* of a boolean or a number, in the low bytes */
        const char *bytes; /* of a PARQUET_BYTE_ARRAY or PARQUET_FIXED */
    };
};

struct parquet_page {
    struct parquet_page *next;
    uint32_t cell_count, row_count;
    uint32_t header_bytes, packed_bytes, plain_bytes;
    bool has_indexes; /* into the dictionary, instead of values */
    char data[];      /* the header, then the packed bytes */
};

/* Bounds of byte arrays are kept up to this size. */
enum { PARQUET_BOUND_BYTES = 2064 };

struct parquet_pages {
    struct parquet_bytes levels, values; /* the waiting cells; two bytes of levels for each */
    struct parquet_shape shape;
    bool is_plain; /* the dictionary has been given up */
    bool has_bounds;
    struct parquet_page *first, *last;
    struct parquet_page *dictionary_page; /* set by parquet_pages_close, if there is one */
    struct dictionary dictionary;
    struct parquet_bytes lower, upper;
    int64_t cell_count, nulls, nans; /* in pages */
    uint64_t size_bytes;             /* of the pages */
};

/* NULL: the writer has failed. */
struct parquet_pages *parquet_pages_create(struct parquet_writer *writer,
                                           struct parquet_shape shape);
void parquet_pages_destroy(struct parquet_writer *writer,
                           struct parquet_pages *pages); /* or NULL */

/* Most texts are so short that a call of memcpy would take longer than the copy. */
static TN_INLINE void parquet_copy_text(char *to, const char *from, size_t size)
{
    if (size > 16) {
        memcpy(to, from, size);
    } else if (size >= 8) {
        memcpy(to, from, 8);
        memcpy(to + size - 8, from + size - 8, 8);
    } else if (size >= 4) {
        memcpy(to, from, 4);
        memcpy(to + size - 4, from + size - 4, 4);
    } else if (size > 0) {
        to[0] = from[0];
        to[size / 2] = from[size / 2];
        to[size - 1] = from[size - 1];
    }
}

static TN_INLINE void parquet_pages_add(struct parquet_writer *writer, struct parquet_pages *pages,
                                        const struct parquet_cell *cell)
{
    enum { SPARE_BYTES = 12 }; /* a length, and what dictionary_encode reads beyond the values */
    size_t size = cell->size;
    if (!parquet_bytes_room(writer, &pages->levels, 2))
        return;
    char *to = pages->levels.data + pages->levels.size;
    pages->levels.size += 2;
    memcpy(to, cell, 2);
    __builtin_prefetch(to + 64, 1); /* the processor does not follow so many streams of writes */
    if (cell->definition < pages->shape.definition_max ||
        !parquet_bytes_room(writer, &pages->values, size + SPARE_BYTES))
        return;
    to = pages->values.data + pages->values.size;
    __builtin_prefetch(to + 128, 1);
    if (pages->shape.physical < PARQUET_BYTE_ARRAY) {
        pages->values.size += size;
        memcpy(to, &cell->bits, sizeof(cell->bits));
        return;
    }
    size_t prefix = pages->shape.physical == PARQUET_BYTE_ARRAY ? sizeof(cell->size) : 0;
    pages->values.size += prefix + size;
    memcpy(to, &cell->size, sizeof(cell->size));
    parquet_copy_text(to + prefix, cell->bytes, size);
}
/* Makes a page of the waiting cells, if there are any. */
void parquet_pages_end(struct parquet_writer *writer, struct parquet_pages *pages);
/* The same for a chunk without a dictionary, if the caller has that page compressed already: of
 * version 1, in the plain encoding, and with the writer's codec. */
void parquet_pages_end_as(struct parquet_writer *writer, struct parquet_pages *pages,
                          struct str packed, size_t plain_bytes);
/* Adds a cell, and before a row's first cell ends a page that is large enough. */
void parquet_pages_copy(struct parquet_writer *writer, struct parquet_pages *pages,
                        const struct parquet_cell *cell);
/* Ends the chunk. It can still be read. */
void parquet_pages_close(struct parquet_writer *writer, struct parquet_pages *pages);

/* Reads a chunk, including its waiting cells, a page at a time. It begins as {.pages = pages}. */
struct parquet_pages_reader {
    const struct parquet_pages *pages;
    const struct parquet_page *page; /* the last one that was read */
    bool is_done;
    struct parquet_cell *cells; /* they and their bytes are in the arena or in the chunk */
    size_t count;
};
/* False: there are no more cells, or the writer has failed. The arena has the writer's
 * allocator. */
bool parquet_pages_read(struct parquet_writer *writer, struct parquet_pages_reader *reader,
                        struct arena *arena);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * dictionary.h - the distinct values of a column chunk, as long as they are few.
 */
#include "table/parquet/writer.h"

enum { DICTIONARY_ENTRIES_MAX = 1 << 22, DICTIONARY_BYTES_MAX = 256 << 20 };

/* It begins as zeros. */
struct dictionary {
    /* A caller that knows the whole chunk may set both. With zeros the dictionary stays small, and
     * each page must pay by itself. */
    uint32_t count_max, bytes_max;
    struct parquet_bytes entries; /* in the plain encoding */
    struct parquet_bytes slots;   /* a hash table */
    uint32_t count;
};

/*
 * Finds or adds `count` plain values, and writes their indexes. `width` is 4 or 8, or 0 for byte
 * arrays. Eight more bytes must be readable after the values. False: a dictionary does not pay for
 * these values. Then it has its earlier entries, and takes no more.
 */
bool dictionary_encode(struct parquet_writer *writer, struct dictionary *dictionary, uint32_t width,
                       const char *values, size_t count, uint32_t *out);

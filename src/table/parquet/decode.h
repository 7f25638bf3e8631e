/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * decode.h - decodes the levels and values of one page, from any writer.
 *
 * Format: https://github.com/apache/parquet-format/blob/master/Encodings.md
 */
#include "table/parquet/parquet.h"

union parquet_value {
    int64_t number;  /* of a boolean, INT32 or INT64 */
    struct str text; /* of a BYTE_ARRAY, or the bytes of any other type */
};
struct parquet_values {
    union parquet_value *items;
    size_t count;
};

/* Reads `count` levels of at most `max`. False: they are damaged. */
bool decode_levels(struct str bytes, uint8_t max, uint8_t *out, size_t count);
/* Fills out->count items. `width` is the size of a PARQUET_FIXED. Texts are borrowed from `bytes`
 * or the dictionary, or are in the arena. INVALID, UNSUPPORTED, NOMEM. */
status decode_values(struct str bytes, int64_t encoding, enum parquet_physical physical,
                     size_t width, const struct parquet_values *dictionary, struct arena *arena,
                     struct diag *diag, struct parquet_values *out);

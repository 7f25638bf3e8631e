/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * values.h - reads a column's values from the current rows, in Iceberg's single-value serialization
 * (Appendix D of its spec). For most types these are the library's own bytes.
 */
#include "worker/duckdb/engine_internal.h"

enum { VALUE_BYTES_MAX = 16 }; /* size of a converted value */
enum value_form { VALUE_PLAIN, VALUE_TEXT, VALUE_UUID, VALUE_DECIMAL };
struct values {
    enum value_form form;
    size_t width; /* size of a value in the library's form */
    const unsigned char *data;
    const uint64_t *validity; /* NULL: no value is null */
};
/* `type` is the library's name for the column's type. */
struct values values_of(const struct library *library, void *chunk, uint64_t column,
                        struct str type);
/* data == NULL: null. The value is borrowed from the chunk, or written to `bytes`. */
struct str values_at(const struct values *values, uint64_t row, char bytes[VALUE_BYTES_MAX]);

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * values.c - converts DuckDB values to Iceberg's single-value serialization.
 */
#include "worker/duckdb/values.h"

#include "table/iceberg/value.h"

/* A DECIMAL(p,s) is stored in 2, 4, 8 or 16 bytes. */
static size_t decimal_width(struct str type)
{
    uint64_t precision = 0;
    struct str digits = str_from_pos(type, sizeof("DECIMAL(") - 1);
    ptrdiff_t comma = str_find(digits, ',');
    bool is_number = comma > 0 && str_to_u64(str_slice(digits, 0, (size_t)comma), &precision);
    ASSERT(is_number);
    return precision <= 4 ? 2 : precision <= 9 ? 4 : precision <= 18 ? 8 : 16;
}

static void set_form(struct values *values, struct str type)
{
    static const char *const of_four[] = {"INTEGER", "DATE", "FLOAT"};
    values->width = str_is(type, "BOOLEAN") ? 1 : 8;
    for (size_t i = 0; i < COUNTOF(of_four); i++)
        values->width = str_is(type, of_four[i]) ? 4 : values->width;
    if (str_is(type, "VARCHAR") || str_is(type, "BLOB")) {
        values->form = VALUE_TEXT;
        values->width = sizeof(union library_text);
    } else if (str_is(type, "UUID")) {
        values->form = VALUE_UUID;
        values->width = 16;
    } else if (str_starts(type, STR("DECIMAL("))) {
        values->form = VALUE_DECIMAL;
        values->width = decimal_width(type);
    }
}

struct values values_of(const struct library *library, void *chunk, uint64_t column,
                        struct str type)
{
    void *vector = library->data_chunk_get_vector(chunk, column);
    struct values values = {.data = library->vector_get_data(vector),
                            .validity = library->vector_get_validity(vector)};
    set_form(&values, type);
    return values;
}

/* The library stores a uuid as a signed number with the first bit inverted, so that it can
 * compare uuids. */
static struct str uuid(const unsigned char *from, char *bytes)
{
    for (size_t i = 0; i < 16; i++)
        bytes[i] = (char)from[15 - i];
    bytes[0] = (char)(bytes[0] ^ -128);
    return (struct str){bytes, 16};
}

/* Converts a little-endian number to the shortest big-endian one. */
static struct str decimal(const unsigned char *from, size_t width, char *bytes)
{
    ASSERT(width >= 2 && width <= sizeof(lake_i128));
    lake_i128 value = (from[width - 1] & 0x80) != 0 ? -1 : 0;
    memcpy(&value, from, width);
    return (struct str){bytes, lake_decimal_bytes(value, (unsigned char *)bytes)};
}

struct str values_at(const struct values *values, uint64_t row, char bytes[VALUE_BYTES_MAX])
{
    const unsigned char *from = values->data + row * values->width;
    if (values->validity != NULL && (values->validity[row / 64] >> (row % 64) & 1) == 0)
        return (struct str){NULL, 0};
    switch (values->form) {
    case VALUE_PLAIN: return (struct str){(const char *)from, values->width};
    case VALUE_TEXT: return library_str((const void *)from);
    case VALUE_UUID: return uuid(from, bytes);
    case VALUE_DECIMAL: return decimal(from, values->width, bytes);
    }
    return (struct str){NULL, 0};
}

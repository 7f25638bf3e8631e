/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bound.c - compares the bounds of Parquet column chunks, and converts them to Iceberg's form.
 *
 * In a footer, numbers are little-endian, and decimals stored as bytes are big-endian. In Iceberg,
 * decimals are the shortest big-endian two's complement, and other values are little-endian numbers
 * or bytes.
 */
#include "table/parquet/bound.h"

enum { CODE_POINT_MAX = 0x10ffff, SURROGATE_FIRST = 0xd800, SURROGATE_LAST = 0xdfff };

/* --- numbers --- */

static uint64_t little_endian(struct str bytes)
{
    uint64_t value = 0;
    for (size_t i = bytes.size; i > 0; i--)
        value = value << 8 | (unsigned char)bytes.data[i - 1];
    return value;
}

static int64_t whole(struct str bytes)
{
    uint64_t value = little_endian(bytes);
    return bytes.size == sizeof(int32_t) ? (int32_t)(uint32_t)value : (int64_t)value;
}

static double real(struct str bytes)
{
    uint64_t bits = little_endian(bytes);
    uint32_t short_bits = (uint32_t)bits;
    float single;
    double value;
    memcpy(&single, &short_bits, sizeof(single));
    memcpy(&value, &bits, sizeof(value));
    return bytes.size == sizeof(single) ? (double)single : value;
}

static struct str keep_number(struct arena *arena, uint64_t value, size_t size)
{
    char bytes[8];
    ASSERT(size <= sizeof(bytes));
    for (size_t i = 0; i < sizeof(bytes); i++)
        bytes[i] = (char)(value >> (8 * i));
    return arena_copy(arena, (struct str){bytes, size});
}

/* --- decimals --- */

/* Drops leading bytes that only repeat the sign. */
static struct str shortest(struct str bytes)
{
    while (bytes.size > 1 && (bytes.data[0] == 0 || bytes.data[0] == -1) &&
           (bytes.data[0] < 0) == (bytes.data[1] < 0))
        bytes = str_from_pos(bytes, 1);
    return bytes;
}

static int compare_decimals(struct str a, struct str b)
{
    a = shortest(a);
    b = shortest(b);
    bool is_negative = a.data[0] < 0;
    if (is_negative != (b.data[0] < 0))
        return is_negative ? -1 : 1;
    if (a.size != b.size)
        return (a.size < b.size) != is_negative ? -1 : 1;
    return str_cmp(a, b);
}

static struct str keep_decimal(struct arena *arena, const struct parquet_column *column,
                               struct str bound)
{
    char bytes[8];
    if (column->physical == PARQUET_BYTE_ARRAY || column->physical == PARQUET_FIXED)
        return shortest(bound);
    uint64_t value = (uint64_t)whole(bound);
    for (size_t i = 0; i < sizeof(bytes); i++)
        bytes[i] = (char)(value >> (8 * (sizeof(bytes) - 1 - i)));
    return arena_copy(arena, shortest((struct str){bytes, sizeof(bytes)}));
}

/* --- strings and binaries --- */

static size_t code_point_size(char first)
{
    unsigned char byte = (unsigned char)first;
    return byte < 0x80 ? 1 : byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4;
}

/* `s` is valid UTF-8. */
static struct str first_code_points(struct str s, uint32_t count)
{
    size_t at = 0;
    for (uint32_t i = 0; i < count && at < s.size; i++)
        at += code_point_size(s.data[at]);
    return str_slice(s, 0, at);
}

static uint32_t decode(struct str s)
{
    uint32_t value = (unsigned char)s.data[0];
    if (s.size > 1)
        value &= 0x7fU >> s.size;
    for (size_t i = 1; i < s.size; i++)
        value = value << 6 | ((unsigned char)s.data[i] & 0x3f);
    return value;
}

static void append_code_point(struct buf *buf, uint32_t value)
{
    if (value < 0x80) {
        buf_byte(buf, (char)value);
        return;
    }
    size_t size = value < 0x800 ? 2 : value < 0x10000 ? 3 : 4;
    buf_byte(buf, (char)((0xf00U >> size & 0xff) | value >> (6 * (size - 1))));
    for (size_t i = size - 1; i > 0; i--)
        buf_byte(buf, (char)(0x80 | (value >> (6 * (i - 1)) & 0x3f)));
}

/* Returns the smallest string above all strings that begin with `s`: the last code point that
 * has a successor is replaced by it. data == NULL: none has a successor. */
static struct str next_string(struct arena *arena, struct str s, bool *out_no_memory)
{
    while (s.size > 0) {
        size_t last = s.size - 1;
        while (last > 0 && ((unsigned char)s.data[last] & 0xc0) == 0x80)
            last--;
        uint32_t value = decode(str_from_pos(s, last));
        s = str_slice(s, 0, last);
        if (value == CODE_POINT_MAX)
            continue;
        struct buf buf;
        buf_init(&buf, arena, s.size + 4);
        buf_str(&buf, s);
        append_code_point(&buf, value + 1 == SURROGATE_FIRST ? SURROGATE_LAST + 1 : value + 1);
        *out_no_memory |= buf.failed != STATUS_OK;
        return buf.failed != STATUS_OK ? (struct str){NULL, 0} : buf_view(&buf);
    }
    return (struct str){NULL, 0};
}

static struct str next_binary(struct arena *arena, struct str s, bool *out_no_memory)
{
    while (s.size > 0 && s.data[s.size - 1] == -1)
        s.size--;
    if (s.size == 0)
        return (struct str){NULL, 0};
    char *bytes = arena_alloc(arena, s.size);
    *out_no_memory |= bytes == NULL;
    if (bytes == NULL)
        return (struct str){NULL, 0};
    memcpy(bytes, s.data, s.size);
    bytes[s.size - 1]++;
    return (struct str){bytes, s.size};
}

static struct str cut(struct arena *arena, const struct metrics_column *as, struct str bound,
                      bool is_upper, bool *out_no_memory)
{
    bool is_string = as->type == SCHEMA_STRING;
    if (is_string && !str_is_utf8(bound))
        return (struct str){NULL, 0};
    if (as->length == 0 || as->length >= bound.size)
        return bound;
    struct str start =
        is_string ? first_code_points(bound, as->length) : str_slice(bound, 0, as->length);
    if (start.size == bound.size || !is_upper)
        return start;
    return is_string ? next_string(arena, start, out_no_memory)
                     : next_binary(arena, start, out_no_memory);
}

/* --- types --- */

bool bound_is_real(const struct parquet_column *column)
{
    return column->physical == PARQUET_FLOAT || column->physical == PARQUET_DOUBLE;
}

bool bound_is_sound(const struct parquet_column *column, struct str bound)
{
    static const size_t sizes[] = {[PARQUET_BOOLEAN] = 1,
                                   [PARQUET_INT32] = 4,
                                   [PARQUET_INT64] = 8,
                                   [PARQUET_FLOAT] = 4,
                                   [PARQUET_DOUBLE] = 8};
    if (bound.data == NULL || column->physical == PARQUET_INT96 ||
        column->logical == PARQUET_UNSIGNED || column->logical == PARQUET_OTHER)
        return false;
    if (column->physical == PARQUET_BYTE_ARRAY || column->physical == PARQUET_FIXED)
        return column->logical != PARQUET_DECIMAL || bound.size > 0;
    ASSERT((size_t)column->physical < COUNTOF(sizes));
    if (bound.size != sizes[column->physical])
        return false;
    return !bound_is_real(column) || !__builtin_isnan(real(bound));
}

int bound_compare(const struct parquet_column *column, struct str a, struct str b)
{
    if (column->physical == PARQUET_BYTE_ARRAY || column->physical == PARQUET_FIXED)
        return column->logical == PARQUET_DECIMAL ? compare_decimals(a, b) : str_cmp(a, b);
    if (bound_is_real(column))
        return (real(a) > real(b)) - (real(a) < real(b));
    return (whole(a) > whole(b)) - (whole(a) < whole(b));
}

/* A zero becomes -0.0 as a lower bound and 0.0 as an upper one, since writers of Parquet may not
 * distinguish them. */
static struct str keep_real(struct arena *arena, enum schema_type type, struct str bound,
                            bool is_upper)
{
    double value = real(bound);
    if (!(value < 0 || value > 0))
        value = __builtin_copysign(0, is_upper ? 1 : -1);
    float single = (float)value;
    uint32_t short_bits;
    uint64_t bits;
    memcpy(&short_bits, &single, sizeof(short_bits));
    memcpy(&bits, &value, sizeof(bits));
    return type == SCHEMA_FLOAT ? keep_number(arena, short_bits, sizeof(short_bits))
                                : keep_number(arena, bits, sizeof(bits));
}

/* Converts a time from the file's unit to the type's. A finer unit in the file gives no bound. */
static bool read_time(const struct parquet_column *column, enum schema_type type, struct str bound,
                      int64_t *out)
{
    bool is_fine = type == SCHEMA_TIMESTAMP_NS || type == SCHEMA_TIMESTAMPTZ_NS;
    int32_t wanted = is_fine ? 1000000000 : 1000000;
    return column->units_per_second >= 1 && column->units_per_second <= wanted &&
           !__builtin_mul_overflow(whole(bound), wanted / column->units_per_second, out);
}

/* Whether the column can have values of that type, directly or by an Iceberg type promotion. */
static bool fits(const struct parquet_column *column, enum schema_type type)
{
    enum parquet_physical physical = column->physical;
    enum parquet_logical logical = column->logical;
    bool is_bytes = physical == PARQUET_BYTE_ARRAY || physical == PARQUET_FIXED;
    switch ((int)type) {
    case SCHEMA_BOOLEAN: return physical == PARQUET_BOOLEAN;
    case SCHEMA_INT: return physical == PARQUET_INT32 && logical == PARQUET_PLAIN;
    case SCHEMA_LONG:
        return (physical == PARQUET_INT32 || physical == PARQUET_INT64) && logical == PARQUET_PLAIN;
    case SCHEMA_FLOAT: return physical == PARQUET_FLOAT;
    case SCHEMA_DOUBLE: return physical == PARQUET_FLOAT || physical == PARQUET_DOUBLE;
    case SCHEMA_DECIMAL: return logical == PARQUET_DECIMAL;
    case SCHEMA_DATE: return physical == PARQUET_INT32 && logical == PARQUET_DATE;
    case SCHEMA_TIME: return logical == PARQUET_TIME;
    case SCHEMA_TIMESTAMP:
    case SCHEMA_TIMESTAMPTZ:
    case SCHEMA_TIMESTAMP_NS:
    case SCHEMA_TIMESTAMPTZ_NS: return physical == PARQUET_INT64 && logical == PARQUET_TIMESTAMP;
    case SCHEMA_STRING: return physical == PARQUET_BYTE_ARRAY;
    case SCHEMA_UUID: return physical == PARQUET_FIXED && column->size_bytes == 16;
    case SCHEMA_FIXED:
    case SCHEMA_BINARY: return is_bytes && logical != PARQUET_DECIMAL;
    default: return false;
    }
}

struct str bound_single_value(struct arena *arena, const struct parquet_column *column,
                              const struct metrics_column *as, struct str bound, bool is_upper,
                              bool *out_no_memory)
{
    struct str value;
    int64_t time;
    if (!fits(column, as->type))
        return (struct str){NULL, 0};
    switch ((int)as->type) {
    case SCHEMA_LONG: value = keep_number(arena, (uint64_t)whole(bound), 8); break;
    case SCHEMA_FLOAT:
    case SCHEMA_DOUBLE: value = keep_real(arena, as->type, bound, is_upper); break;
    case SCHEMA_DECIMAL: value = keep_decimal(arena, column, bound); break;
    case SCHEMA_TIME:
    case SCHEMA_TIMESTAMP:
    case SCHEMA_TIMESTAMPTZ:
    case SCHEMA_TIMESTAMP_NS:
    case SCHEMA_TIMESTAMPTZ_NS:
        if (!read_time(column, as->type, bound, &time))
            return (struct str){NULL, 0};
        value = keep_number(arena, (uint64_t)time, sizeof(time));
        break;
    case SCHEMA_STRING:
    case SCHEMA_BINARY: return cut(arena, as, bound, is_upper, out_no_memory);
    default: return bound;
    }
    *out_no_memory |= value.data == NULL;
    return value;
}

bool bound_uuids_are_disputed(struct str lower, struct str upper)
{
    return lower.size != 16 || upper.size != 16 || ((lower.data[0] ^ upper.data[0]) & 0x80) != 0 ||
           ((lower.data[8] ^ upper.data[8]) & 0x80) != 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * transform.c - partition transforms (see transform.h).
 */
#include "table/iceberg/transform.h"

#include "base/calendar.h"

enum { HOURS_PER_DAY = 24 };

static bool read_width(struct str text, const char *word, uint32_t *out)
{
    struct str name = str_from(word);
    uint64_t width = 0;
    if (text.size < name.size + 3 || !str_eq_nocase(str_slice(text, 0, name.size), name) ||
        text.data[name.size] != '[' || text.data[text.size - 1] != ']')
        return false;
    if (!str_to_u64(str_slice(text, name.size + 1, text.size - 1), &width) || width == 0 ||
        width > INT32_MAX)
        return false;
    *out = (uint32_t)width;
    return true;
}

struct lake_transform lake_transform_parse(struct str text)
{
    static const struct {
        const char *word;
        enum lake_transform_kind kind;
    } words[] = {{"identity", LAKE_IDENTITY}, {"year", LAKE_YEAR}, {"month", LAKE_MONTH},
                 {"day", LAKE_DAY},           {"hour", LAKE_HOUR}, {"void", LAKE_VOID}};
    struct lake_transform transform = {.kind = LAKE_OTHER, .text = text};
    for (size_t i = 0; i < COUNTOF(words); i++)
        if (str_eq_nocase(text, str_from(words[i].word)))
            transform.kind = words[i].kind;
    if (read_width(text, "bucket", &transform.width))
        transform.kind = LAKE_BUCKET;
    else if (read_width(text, "truncate", &transform.width))
        transform.kind = LAKE_TRUNCATE;
    return transform;
}

struct lake_type lake_transform_result(const struct lake_transform *transform,
                                       struct lake_type source)
{
    switch (transform->kind) {
    case LAKE_IDENTITY:
    case LAKE_TRUNCATE:
    case LAKE_VOID: return source;
    case LAKE_BUCKET:
    case LAKE_YEAR:
    case LAKE_MONTH:
    case LAKE_HOUR: return lake_type_simple(SCHEMA_INT);
    case LAKE_DAY: return lake_type_simple(SCHEMA_DATE);
    case LAKE_OTHER: return lake_type_simple(SCHEMA_UNKNOWN);
    }
    return source;
}

static int64_t per_second_of(enum schema_type kind)
{
    bool nanos = kind == SCHEMA_TIMESTAMP_NS || kind == SCHEMA_TIMESTAMPTZ_NS;
    bool micros = kind == SCHEMA_TIMESTAMP || kind == SCHEMA_TIMESTAMPTZ;
    return nanos ? 1000000000 : micros ? 1000000 : 0;
}

bool lake_transform_takes(const struct lake_transform *transform, struct lake_type source)
{
    enum lake_class class_of = lake_class_of(source.kind);
    switch (transform->kind) {
    case LAKE_IDENTITY: return class_of != LAKE_CLASS_NONE;
    case LAKE_BUCKET:
        return class_of != LAKE_CLASS_NONE && class_of != LAKE_CLASS_F64 &&
               source.kind != SCHEMA_BOOLEAN;
    case LAKE_TRUNCATE:
        return source.kind == SCHEMA_INT || source.kind == SCHEMA_LONG ||
               source.kind == SCHEMA_STRING || source.kind == SCHEMA_BINARY ||
               source.kind == SCHEMA_DECIMAL;
    case LAKE_HOUR: return per_second_of(source.kind) != 0;
    case LAKE_YEAR:
    case LAKE_MONTH:
    case LAKE_DAY: return source.kind == SCHEMA_DATE || per_second_of(source.kind) != 0;
    case LAKE_VOID:
    case LAKE_OTHER: return false;
    }
    return false;
}

static uint32_t rotate(uint32_t value, int bits)
{
    return value << bits | value >> (32 - bits);
}

static uint32_t mix(uint32_t block)
{
    return rotate(block * UINT32_C(0xcc9e2d51), 15) * UINT32_C(0x1b873593);
}

/* Murmur3, 32 bits for x86, seed 0. */
uint32_t lake_murmur3(struct str bytes)
{
    const unsigned char *at = (const unsigned char *)bytes.data;
    uint32_t hash = 0;
    uint32_t tail = 0;
    size_t blocks = bytes.size / 4;
    for (size_t i = 0; i < blocks; i++, at += 4) {
        uint32_t block =
            (uint32_t)at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16 | (uint32_t)at[3] << 24;
        hash = rotate(hash ^ mix(block), 13) * 5 + UINT32_C(0xe6546b64);
    }
    for (size_t i = bytes.size % 4; i > 0; i--)
        tail = tail << 8 | at[i - 1];
    hash ^= mix(tail);
    hash ^= (uint32_t)bytes.size;
    hash = (hash ^ hash >> 16) * UINT32_C(0x85ebca6b);
    hash = (hash ^ hash >> 13) * UINT32_C(0xc2b2ae35);
    return hash ^ hash >> 16;
}

static uint32_t hash_value(struct lake_type source, const struct lake_value *value)
{
    unsigned char bytes[16];
    if (lake_class_of(source.kind) == LAKE_CLASS_BYTES)
        return lake_murmur3(value->bytes);
    if (source.kind == SCHEMA_DECIMAL) {
        size_t size = lake_decimal_bytes(value->decimal, bytes);
        return lake_murmur3((struct str){(const char *)bytes, size});
    }
    /* Nanoseconds go to the bucket of their microsecond. So a value keeps its bucket when its
     * column is promoted from microseconds. */
    bool nanos = per_second_of(source.kind) == 1000000000;
    uint64_t number = (uint64_t)(nanos ? i64_floor_div(value->i64, 1000) : value->i64);
    for (size_t i = 0; i < 8; i++)
        bytes[i] = (unsigned char)(number >> (8 * i));
    return lake_murmur3((struct str){(const char *)bytes, 8});
}

size_t lake_utf8_prefix(struct str text, size_t count)
{
    size_t at = 0;
    for (; at < text.size; at++) {
        bool starts = ((unsigned char)text.data[at] & 0xc0) != 0x80;
        if (starts && count-- == 0)
            break;
    }
    return at;
}

size_t lake_utf8_count(struct str text)
{
    size_t count = 0;
    for (size_t i = 0; i < text.size; i++)
        count += ((unsigned char)text.data[i] & 0xc0) != 0x80;
    return count;
}

static bool truncate(struct lake_type source, uint32_t width, const struct lake_value *value,
                     struct lake_value *out)
{
    ASSERT(width > 0);
    int64_t wide = (int64_t)width;
    if (source.kind == SCHEMA_DECIMAL) {
        lake_i128 rest = value->decimal % wide;
        return !__builtin_sub_overflow(value->decimal, rest < 0 ? rest + wide : rest,
                                       &out->decimal);
    }
    if (source.kind == SCHEMA_STRING || source.kind == SCHEMA_BINARY) {
        size_t size = source.kind == SCHEMA_STRING ? lake_utf8_prefix(value->bytes, width)
                                                   : u64_min(value->bytes.size, width);
        out->bytes = str_slice(value->bytes, 0, size);
        return true;
    }
    int64_t rest = value->i64 % wide;
    int64_t down;
    if (__builtin_sub_overflow(value->i64, rest < 0 ? rest + wide : rest, &down))
        return false;
    out->i64 = down;
    return source.kind != SCHEMA_INT || down >= INT32_MIN;
}

static int64_t date_part(enum lake_transform_kind kind, int64_t days)
{
    struct calendar_date civil = calendar_date_of(days);
    if (kind == LAKE_DAY)
        return days;
    return kind == LAKE_YEAR ? civil.year - 1970 : (civil.year - 1970) * 12 + civil.month - 1;
}

static bool apply_time(enum lake_transform_kind kind, struct lake_type source, int64_t value,
                       int64_t *out)
{
    int64_t per_second = per_second_of(source.kind);
    if (source.kind == SCHEMA_DATE) {
        *out = date_part(kind, value);
        return true;
    }
    ASSERT(per_second > 0);
    int64_t hours = i64_floor_div(value, per_second * 3600);
    *out = kind == LAKE_HOUR ? hours : date_part(kind, i64_floor_div(hours, HOURS_PER_DAY));
    return true;
}

bool lake_transform_apply(const struct lake_transform *transform, struct lake_type source,
                          const struct lake_value *value, struct lake_value *out)
{
    if (!lake_transform_takes(transform, source))
        return false;
    switch (transform->kind) {
    case LAKE_IDENTITY: *out = *value; return true;
    case LAKE_BUCKET:
        out->i64 = (int64_t)((hash_value(source, value) & INT32_MAX) % transform->width);
        return true;
    case LAKE_TRUNCATE: return truncate(source, transform->width, value, out);
    case LAKE_YEAR:
    case LAKE_MONTH:
    case LAKE_DAY:
    case LAKE_HOUR: return apply_time(transform->kind, source, value->i64, &out->i64);
    case LAKE_VOID:
    case LAKE_OTHER: return false;
    }
    return false;
}

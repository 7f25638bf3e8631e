/* SPDX-License-Identifier: Apache-2.0 */
/*
 * decode.c - decodes the levels and values of a Parquet page. Every loop ends after the number of
 * values that the page announces.
 */
#include "table/parquet/decode.h"

#include "table/parquet/format.h"

/* The number at `index` among numbers of `width` bits, lowest bit first. The caller has checked
 * that it lies within `bytes`. */
static uint64_t packed_at(struct str bytes, size_t index, uint32_t width)
{
    size_t bit = index * width;
    unsigned char window[16] = {0};
    uint64_t low;
    if (bytes.size - bit / 8 >= sizeof(window))
        memcpy(window, bytes.data + bit / 8, sizeof(window));
    else if (bytes.size > bit / 8)
        memcpy(window, bytes.data + bit / 8, bytes.size - bit / 8);
    memcpy(&low, window, sizeof(low));
    if (bit % 8 != 0)
        low = low >> (bit % 8) | (uint64_t)window[8] << (64 - bit % 8);
    return width == 64 ? low : low & ((UINT64_C(1) << width) - 1);
}

/* --- runs and bit-packed groups --- */

struct run {
    struct str packed; /* data == NULL: all numbers are `number` */
    uint64_t number;
    size_t count;
};

static bool next_run(struct cursor *cursor, uint32_t width, size_t left, struct run *out)
{
    uint64_t header = cursor_varint(cursor);
    if (header > UINT32_MAX || header < 2)
        return false;
    if (header % 2 == 0) {
        struct str bytes = cursor_bytes(cursor, (width + 7) / 8);
        *out =
            (struct run){.number = packed_at(bytes, 0, width), .count = u64_min(header / 2, left)};
        return !cursor->failed;
    }
    /* Some writers leave out the padding of the last group. */
    *out = (struct run){.packed =
                            cursor_bytes(cursor, u64_min(header / 2 * width, cursor_left(cursor))),
                        .count = u64_min(header / 2 * 8, left)};
    return !cursor->failed && out->count * width <= out->packed.size * 8;
}

bool decode_levels(struct str bytes, uint8_t max, uint8_t *out, size_t count)
{
    struct cursor cursor = cursor_of(bytes);
    uint32_t width = 32 - (uint32_t)__builtin_clz((uint32_t)max | 1);
    struct run run;
    for (size_t at = 0; at < count; at += run.count) {
        if (!next_run(&cursor, width, count - at, &run) || run.number > max)
            return false;
        if (run.packed.data == NULL)
            memset(out + at, (int)run.number, run.count);
        for (size_t i = 0; run.packed.data != NULL && i < run.count; i++)
            if ((out[at + i] = (uint8_t)packed_at(run.packed, i, width)) > max)
                return false;
    }
    return true;
}

static bool read_numbers(struct cursor *cursor, uint32_t width, struct parquet_values *out)
{
    struct run run;
    for (size_t at = 0; at < out->count; at += run.count) {
        if (width > 32 || !next_run(cursor, width, out->count - at, &run))
            return false;
        for (size_t i = 0; i < run.count; i++)
            out->items[at + i].number =
                (int64_t)(run.packed.data == NULL ? run.number : packed_at(run.packed, i, width));
    }
    return true;
}

static bool read_indexes(struct cursor *cursor, const struct parquet_values *dictionary,
                         struct parquet_values *out)
{
    uint32_t width = cursor_u8(cursor);
    if (!read_numbers(cursor, width, out))
        return false;
    for (size_t i = 0; i < out->count; i++) {
        if ((uint64_t)out->items[i].number >= dictionary->count)
            return false;
        out->items[i] = dictionary->items[out->items[i].number];
    }
    return true;
}

/* --- plain --- */

static bool read_plain(struct cursor *cursor, enum parquet_physical physical, size_t width,
                       struct parquet_values *out)
{
    if (physical == PARQUET_BOOLEAN) {
        struct str bits = cursor_bytes(cursor, (out->count + 7) / 8);
        for (size_t i = 0; i < out->count && !cursor->failed; i++)
            out->items[i].number = bits.data[i / 8] >> (i % 8) & 1;
        return !cursor->failed;
    }
    for (size_t i = 0; i < out->count; i++) {
        if (physical == PARQUET_BYTE_ARRAY)
            out->items[i].text = cursor_bytes(cursor, cursor_u32le(cursor));
        else if (physical == PARQUET_INT32)
            out->items[i].number = (int32_t)cursor_u32le(cursor);
        else if (physical == PARQUET_INT64)
            out->items[i].number = (int64_t)cursor_u64le(cursor);
        else
            out->items[i].text = cursor_bytes(cursor, width);
    }
    return !cursor->failed;
}

/* --- differences --- */

static uint64_t read_signed(struct cursor *cursor)
{
    uint64_t zigzag = cursor_varint(cursor);
    return zigzag >> 1 ^ (0 - (zigzag & 1));
}

static bool read_differences(struct cursor *cursor, bool is_narrow, struct parquet_values *out)
{
    uint64_t block = cursor_varint(cursor), parts = cursor_varint(cursor);
    uint64_t total = cursor_varint(cursor), value = read_signed(cursor);
    if (total != out->count || parts == 0 || block > 1 << 20 || block / parts == 0 ||
        block / parts % 8 != 0)
        return false;
    size_t at = 0, each = block / parts;
    out->items[at++].number = is_narrow ? (int32_t)value : (int64_t)value;
    while (at < total) {
        uint64_t least = read_signed(cursor);
        struct str widths = cursor_bytes(cursor, parts);
        for (size_t part = 0; part < widths.size && at < total; part++) {
            uint32_t width = (unsigned char)widths.data[part];
            struct str packed = cursor_bytes(cursor, each / 8 * width);
            if (cursor->failed || width > 64)
                return false;
            for (size_t i = 0; i < each && at < total; i++) {
                value += least + packed_at(packed, i, width);
                out->items[at++].number = is_narrow ? (int32_t)value : (int64_t)value;
            }
        }
        if (cursor->failed)
            return false;
    }
    return !cursor->failed;
}

static bool read_lengths_first(struct cursor *cursor, struct parquet_values *out)
{
    if (!read_differences(cursor, true, out))
        return false;
    for (size_t i = 0; i < out->count; i++)
        out->items[i].text = cursor_bytes(cursor, (uint64_t)out->items[i].number);
    return !cursor->failed;
}

static status damaged(struct diag *diag)
{
    return FAIL(diag, INVALID, "a Parquet file is damaged: the values of a page cannot be read");
}

/* Each text begins with some bytes of the one before it. */
static status read_shared_beginnings(struct cursor *cursor, struct arena *arena, struct diag *diag,
                                     struct parquet_values *out)
{
    struct parquet_values shared = {ARENA_ARRAY(arena, union parquet_value, out->count),
                                    out->count};
    struct str last = STR("");
    if (shared.items == NULL)
        return NO_MEMORY(diag);
    if (!read_differences(cursor, true, &shared) || !read_lengths_first(cursor, out))
        return damaged(diag);
    for (size_t i = 0; i < out->count; i++) {
        struct str rest = out->items[i].text;
        size_t size = (size_t)shared.items[i].number;
        if (size > last.size)
            return damaged(diag);
        if (rest.size == 0) { /* the usual case in a file of position deletes */
            last = out->items[i].text = (struct str){last.data, size};
            continue;
        }
        char *text = arena_alloc(arena, size + rest.size);
        if (text == NULL)
            return NO_MEMORY(diag);
        memcpy(text, last.data, size);
        memcpy(text + size, rest.data, rest.size);
        last = out->items[i].text = (struct str){text, size + rest.size};
    }
    return OK;
}

status decode_values(struct str bytes, int64_t encoding, enum parquet_physical physical,
                     size_t width, const struct parquet_values *dictionary, struct arena *arena,
                     struct diag *diag, struct parquet_values *out)
{
    struct cursor cursor = cursor_of(bytes);
    bool is_text = physical == PARQUET_BYTE_ARRAY, is_whole;
    bool is_integer = physical == PARQUET_INT32 || physical == PARQUET_INT64;
    if (physical != PARQUET_FIXED)
        width = physical == PARQUET_FLOAT ? 4 : physical == PARQUET_DOUBLE ? 8 : 12;
    if (out->count == 0)
        return OK;
    if (encoding == ENCODING_PLAIN)
        is_whole = read_plain(&cursor, physical, width, out);
    else if (encoding == ENCODING_DICTIONARY || encoding == ENCODING_INDEXES)
        is_whole = read_indexes(&cursor, dictionary, out);
    else if (encoding == ENCODING_RLE && physical == PARQUET_BOOLEAN)
        is_whole = cursor_u32le(&cursor) > 0 && read_numbers(&cursor, 1, out);
    else if (encoding == ENCODING_DELTA && is_integer)
        is_whole = read_differences(&cursor, physical == PARQUET_INT32, out);
    else if (encoding == ENCODING_LENGTHS && is_text)
        is_whole = read_lengths_first(&cursor, out);
    else if (encoding == ENCODING_BEGINNINGS && (is_text || physical == PARQUET_FIXED))
        return read_shared_beginnings(&cursor, arena, diag, out);
    else
        return FAIL(diag, UNSUPPORTED, "cannot decode Parquet's encoding %lld",
                    (long long)encoding);
    return is_whole ? OK : damaged(diag);
}

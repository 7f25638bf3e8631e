/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rle.c - encodes and decodes Parquet's mix of runs and bit-packed groups.
 *
 * A varint begins each part: count << 1 for a run, groups << 1 | 1 for groups of eight numbers.
 * Only the last group may be filled up with zeros.
 */
#include "table/parquet/rle.h"

enum { GROUP = 8, GROUPS_MAX = 63 /* their header has one byte */ };

uint32_t rle_width(uint32_t max)
{
    return 32 - (uint32_t)__builtin_clz(max | 1);
}

size_t rle_bytes_max(size_t count, uint32_t width)
{
    return (count / GROUP + 1) * (width + 2) + 32;
}

char *rle_write_run(uint32_t number, size_t count, uint32_t width, char *to)
{
    ASSERT(count > 0 && width <= RLE_WIDTH_MAX);
    size_t header = count << 1;
    for (; header > 127; header >>= 7)
        *to++ = (char)(header | 128);
    *to++ = (char)header;
    for (uint32_t shift = 0; shift < width; shift += 8)
        *to++ = (char)(number >> shift);
    return to;
}

/* Writes up to 32 bytes, of which `width` count. Two numbers and the rest of a byte fit a word. */
static void write_group(const uint32_t *numbers, uint32_t width, char *to)
{
    uint64_t word = 0;
    uint32_t held = 0;
    for (uint32_t i = 0; i < GROUP; i += 2) {
        word |= ((uint64_t)numbers[i + 1] << width | numbers[i]) << held;
        held += 2 * width;
        memcpy(to, &word, sizeof(word));
        to += held / 8;
        word >>= held / 8 * 8;
        held %= 8;
    }
}

static bool begins_run(const uint32_t *numbers, size_t left)
{
    return left >= GROUP && memcmp(numbers, numbers + 1, (GROUP - 1) * sizeof(*numbers)) == 0;
}

char *rle_write(const uint32_t *numbers, size_t count, uint32_t width, char *to)
{
    ASSERT(width >= 1 && width <= RLE_WIDTH_MAX);
    for (size_t at = 0; at < count;) {
        if (begins_run(numbers + at, count - at)) {
            size_t end = at + GROUP;
            while (end < count && numbers[end] == numbers[at])
                end++;
            to = rle_write_run(numbers[at], end - at, width, to);
            at = end;
            continue;
        }
        char *header = to++;
        uint32_t groups = 0;
        do {
            uint32_t last[GROUP] = {0};
            if (count - at < GROUP)
                memcpy(last, numbers + at, (count - at) * sizeof(*numbers));
            write_group(count - at < GROUP ? last : numbers + at, width, to);
            to += width;
            at += GROUP;
        } while (++groups < GROUPS_MAX && at < count && !begins_run(numbers + at, count - at));
        *header = (char)(groups << 1 | 1);
    }
    return to;
}

void rle_read(struct str bytes, uint32_t width, uint32_t *out, size_t count)
{
    ASSERT(width >= 1 && width <= RLE_WIDTH_MAX);
    struct cursor cursor = cursor_of(bytes);
    for (size_t at = 0; at < count;) {
        uint64_t header = cursor_varint(&cursor);
        bool is_run = header % 2 == 0;
        size_t end = u64_min(count, at + header / 2 * (is_run ? 1 : GROUP));
        struct str part = cursor_bytes(&cursor, is_run ? (width + 7) / 8 : header / 2 * width);
        uint32_t bits = 0, held = 0;
        ASSERT(!cursor.failed && end > at);
        for (; at < end; at++) {
            for (; held < width; held += 8)
                bits |= (uint32_t)(unsigned char)*part.data++ << held;
            out[at] = bits & ((1U << width) - 1);
            if (!is_run) {
                bits >>= width;
                held -= width;
            }
        }
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * positions_format.c - reads and writes a set of positions as bytes.
 *
 * 64 bits: the count of 32-bit bitmaps (u64), then for each its high half (u32) and itself. All
 * numbers are little-endian. A 32-bit bitmap is
 *
 *   0x303B | containers-1 << 16, one bit for each container: is it runs?   or   0x303A, containers
 *   for each container its key and its count less one (u16, u16)
 *   for each container its offset (u32), unless there are runs and fewer than four containers
 *   the containers: a list (u16 each), 8 KiB of bits when the count is above 4096, or runs: their
 *   count and for each its first position and its length less one (u16 each)
 *
 * Offsets are written but not read, since containers follow each other directly. Other readers
 * ignore them, too.
 *
 * The blob: the size of magic and bitmap (u32, big-endian), D1 D3 39 64, the bitmap, and the CRC-32
 * of magic and bitmap (u32, big-endian).
 */
#include "table/iceberg/positions_internal.h"

#include <isa-l/crc.h>

enum {
    COOKIE_PLAIN = 12346,
    COOKIE_RUNS = 12347,
    OFFSETS_FROM = 4, /* from so many containers on there are offsets, even with runs */
    BITMAP_BYTES = CONTAINER_WORDS * 8,
    CONTAINERS_MAX = 1 << 16, /* of a 32-bit bitmap */
    FRAME_BYTES = 4           /* size of each: the blob's size, its magic and its checksum */
};
static const char blob_magic[FRAME_BYTES] = {'\xD1', '\xD3', '\x39', '\x64'};

static status damaged(struct diag *diag, const char *why)
{
    return FAIL(diag, INVALID, "a bitmap of row positions is damaged: %s", why);
}

/* --- reading --- */

static uint32_t read_u16(struct cursor *at)
{
    uint32_t low = cursor_u8(at);
    return low | (uint32_t)cursor_u8(at) << 8;
}

static status read_list(struct positions *set, struct cursor *at, uint64_t base, uint32_t count,
                        struct diag *diag)
{
    int32_t before = -1;
    ASSERT(count > 0 && count <= CONTAINER_LIST_MAX);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t position = read_u16(at);
        if (at->failed)
            return damaged(diag, "it ends early");
        if ((int32_t)position <= before)
            return damaged(diag, "a list is out of order");
        TRY(positions_add(set, base + position, diag));
        before = (int32_t)position;
    }
    return OK;
}

static status read_bits(struct positions *set, struct cursor *at, uint64_t base, struct diag *diag)
{
    struct cursor bits = cursor_of(cursor_bytes(at, BITMAP_BYTES));
    if (at->failed)
        return damaged(diag, "it ends early");
    return positions__add_bitmap(set, base >> 16, bits) ? OK : NO_MEMORY(diag);
}

static status read_runs(struct positions *set, struct cursor *at, uint64_t base, struct diag *diag)
{
    uint32_t runs = read_u16(at);
    int32_t before = -1;
    for (uint32_t i = 0; i < runs; i++) {
        uint32_t first = read_u16(at);
        uint32_t last = first + read_u16(at);
        if (at->failed)
            return damaged(diag, "it ends early");
        if ((int32_t)first <= before || last >= CONTAINER_POSITIONS)
            return damaged(diag, "its runs are out of order");
        TRY(positions_add_range(set, base + first, base + last, diag));
        before = (int32_t)last;
    }
    return OK;
}

struct bitmap_head {
    uint32_t count;
    struct str runs; /* a bit for each container; empty: no container has runs */
    struct cursor containers;
};

static status read_head(struct cursor *at, struct diag *diag, struct bitmap_head *out)
{
    uint32_t cookie = cursor_u32le(at);
    bool has_runs = (cookie & 0xFFFF) == COOKIE_RUNS;
    *out = (struct bitmap_head){.count = (cookie >> 16) + 1};
    if (has_runs)
        out->runs = cursor_bytes(at, (out->count + 7) / 8);
    else if (cookie == COOKIE_PLAIN)
        out->count = cursor_u32le(at);
    else
        return damaged(diag, "it begins with an unknown number");
    if (out->count > CONTAINERS_MAX)
        return damaged(diag, "it has too many containers");
    out->containers = cursor_of(cursor_bytes(at, (uint64_t)out->count * 4));
    if (!has_runs || out->count >= OFFSETS_FROM)
        (void)cursor_bytes(at, (uint64_t)out->count * 4);
    return at->failed ? damaged(diag, "it ends early") : OK;
}

static bool last_has(const struct positions *set, uint64_t key, uint32_t count)
{
    const struct positions_container *last = set->containers + set->container_count - 1;
    return set->container_count > 0 && last->key == key && last->count == count;
}

/* Reads a 32-bit bitmap of positions whose upper half is `high`. */
static status read_bitmap(struct positions *set, struct cursor *at, uint64_t high,
                          struct diag *diag)
{
    struct bitmap_head head;
    int32_t before = -1;
    TRY(read_head(at, diag, &head));
    for (uint32_t i = 0; i < head.count; i++) {
        uint32_t key = read_u16(&head.containers);
        uint32_t count = read_u16(&head.containers) + 1;
        uint64_t base = high << 32 | (uint64_t)key << 16;
        if ((int32_t)key <= before)
            return damaged(diag, "its containers are out of order");
        if (head.runs.size > 0 && (head.runs.data[i / 8] >> (i % 8) & 1) != 0)
            TRY(read_runs(set, at, base, diag));
        else if (count > CONTAINER_LIST_MAX)
            TRY(read_bits(set, at, base, diag));
        else
            TRY(read_list(set, at, base, count, diag));
        if (!last_has(set, base >> 16, count))
            return damaged(diag, "a container has another count than its header says");
        before = (int32_t)key;
    }
    return OK;
}

status positions_read(struct positions *set, struct str bytes, struct diag *diag)
{
    struct cursor at = cursor_of(bytes);
    uint64_t bitmaps = cursor_u64le(&at);
    int64_t before = -1;
    ASSERT(set->container_count == 0);
    for (uint64_t i = 0; i < bitmaps; i++) {
        uint32_t high = cursor_u32le(&at);
        if (at.failed)
            return damaged(diag, "it ends early");
        if (high <= before || high > POSITION_MAX >> 32)
            return damaged(diag, "its parts are out of order");
        TRY(read_bitmap(set, &at, high, diag));
        before = high;
    }
    if (at.failed)
        return damaged(diag, "it ends early");
    return cursor_left(&at) == 0 ? OK : damaged(diag, "bytes follow its end");
}

/* --- writing --- */

static void put_u16(struct buf *out, uint32_t value)
{
    buf_byte(out, (char)(value & 0xFF));
    buf_byte(out, (char)(value >> 8));
}

/* Counts the positions whose lower neighbour is not in the container. */
static uint32_t count_runs(const struct positions_container *container)
{
    uint32_t runs = 0;
    uint64_t carried = 0;
    if (!container->is_bitmap) {
        for (uint32_t i = 1; i < container->count; i++)
            runs += container->list[i] != container->list[i - 1] + 1;
        return runs + (container->count > 0);
    }
    for (uint32_t i = 0; i < CONTAINER_WORDS; i++) {
        uint64_t word = container->words[i];
        runs += (uint32_t)__builtin_popcountll(word & ~(word << 1 | carried));
        carried = word >> 63;
    }
    return runs;
}

static uint32_t plain_bytes(const struct positions_container *container)
{
    return container->count > CONTAINER_LIST_MAX ? BITMAP_BYTES : container->count * 2;
}

static bool is_runs(const struct positions_container *container)
{
    return 2 + count_runs(container) * 4 < plain_bytes(container);
}

static uint32_t container_bytes(const struct positions_container *container)
{
    return (uint32_t)u64_min(2 + count_runs(container) * 4, plain_bytes(container));
}

static void write_list(const struct positions_container *container, struct buf *out)
{
    ASSERT(!container->is_bitmap && container->count <= CONTAINER_LIST_MAX);
    char *to = buf_reserve(out, container->count * (size_t)2);
    if (to == NULL)
        return;
    for (size_t i = 0; i < container->count; i++) {
        to[i * 2] = (char)(container->list[i] & 0xFF);
        to[i * 2 + 1] = (char)(container->list[i] >> 8);
    }
    out->size += container->count * (size_t)2;
}

static void write_container(const struct positions_container *container, struct buf *out)
{
    uint32_t at = 0;
    uint32_t first = 0;
    uint32_t last = 0;
    size_t start = out->size;
    ASSERT(container->count > 0 && container->count <= CONTAINER_POSITIONS);
    if (is_runs(container)) {
        put_u16(out, count_runs(container));
        while (positions__run(container, &at, &first, &last)) {
            put_u16(out, first);
            put_u16(out, last - first);
        }
    } else if (container->count > CONTAINER_LIST_MAX) {
        for (uint32_t i = 0; i < CONTAINER_WORDS; i++)
            buf_u64le(out, container->words[i]);
    } else if (!container->is_bitmap) {
        write_list(container, out);
    } else {
        while (positions__run(container, &at, &first, &last)) {
            for (uint32_t position = first; position <= last; position++)
                put_u16(out, position);
        }
    }
    ASSERT(out->failed != STATUS_OK || out->size - start == container_bytes(container));
}

/* The containers of a 32-bit bitmap: neighbours in the set, without the empty ones. */
struct bitmap_part {
    const struct positions_container *at, *end;
    uint32_t count;
    bool has_runs;
};

static struct bitmap_part part_from(const struct positions *set, size_t index)
{
    ASSERT(index < set->container_count);
    const struct positions_container *at = set->containers + index;
    const struct positions_container *all = set->containers + set->container_count;
    struct bitmap_part part = {.at = at, .end = at};
    while (part.end < all && part.end->key >> 16 == at->key >> 16) {
        part.count += part.end->count > 0;
        part.has_runs |= part.end->count > 0 && is_runs(part.end);
        part.end++;
    }
    return part;
}

static void write_flags(const struct bitmap_part *part, struct buf *out)
{
    uint32_t index = 0;
    uint32_t flags = 0;
    for (const struct positions_container *at = part->at; at < part->end; at++) {
        if (at->count == 0)
            continue;
        flags |= (uint32_t)is_runs(at) << (index++ % 8);
        if (index % 8 == 0 || index == part->count) {
            buf_byte(out, (char)flags);
            flags = 0;
        }
    }
    ASSERT(index == part->count);
}

static void write_offsets(const struct bitmap_part *part, uint32_t offset, struct buf *out)
{
    for (const struct positions_container *at = part->at; at < part->end; at++) {
        if (at->count == 0)
            continue;
        buf_u32le(out, offset);
        offset += container_bytes(at);
    }
}

static void write_bitmap(const struct bitmap_part *part, struct buf *out)
{
    size_t start = out->size;
    ASSERT(part->count > 0 && part->count <= CONTAINERS_MAX);
    if (part->has_runs) {
        buf_u32le(out, COOKIE_RUNS | (part->count - 1) << 16);
        write_flags(part, out);
    } else {
        buf_u32le(out, COOKIE_PLAIN);
        buf_u32le(out, part->count);
    }
    for (const struct positions_container *at = part->at; at < part->end; at++) {
        if (at->count == 0)
            continue;
        put_u16(out, at->key & 0xFFFF);
        put_u16(out, at->count - 1);
    }
    if (!part->has_runs || part->count >= OFFSETS_FROM)
        write_offsets(part, (uint32_t)(out->size - start) + part->count * 4, out);
    for (const struct positions_container *at = part->at; at < part->end; at++)
        if (at->count > 0)
            write_container(at, out);
}

void positions_write(const struct positions *set, struct buf *out)
{
    uint64_t bitmaps = 0;
    size_t start = out->size;
    buf_u64le(out, 0);
    for (size_t i = 0; i < set->container_count;) {
        struct bitmap_part part = part_from(set, i);
        if (part.count > 0) {
            buf_u32le(out, (uint32_t)(part.at->key >> 16));
            write_bitmap(&part, out);
            bitmaps++;
        }
        i = (size_t)(part.end - set->containers);
    }
    for (size_t i = 0; i < 8 && out->failed == STATUS_OK; i++)
        out->data[start + i] = (char)(bitmaps >> (8 * i) & 0xFF);
}

/* --- the blob --- */

static uint32_t read_be32(struct str bytes)
{
    uint32_t value = 0;
    for (size_t i = 0; i < bytes.size; i++)
        value = value << 8 | (unsigned char)bytes.data[i];
    return value;
}

static void write_be32(char *out, uint32_t value)
{
    for (size_t i = 0; i < FRAME_BYTES; i++)
        out[i] = (char)(value >> (8 * (FRAME_BYTES - 1 - i)) & 0xFF);
}

static uint32_t checksum(struct str bytes)
{
    return crc32_gzip_refl(0, (const unsigned char *)bytes.data, bytes.size);
}

status positions_read_blob(struct positions *set, struct str blob, struct diag *diag)
{
    if (blob.size < 3 * (size_t)FRAME_BYTES)
        return FAIL(diag, INVALID, "a deletion vector of %zu bytes is too short", blob.size);
    struct str body = str_slice(blob, FRAME_BYTES, blob.size - FRAME_BYTES);
    if (read_be32(str_slice(blob, 0, FRAME_BYTES)) != body.size)
        return FAIL(diag, INVALID,
                    "the size of a deletion vector differs from the one in its header");
    if (memcmp(body.data, blob_magic, FRAME_BYTES) != 0)
        return FAIL(diag, INVALID, "a deletion vector begins with unknown bytes");
    if (read_be32(str_from_pos(blob, blob.size - FRAME_BYTES)) != checksum(body))
        return FAIL(diag, INVALID, "a deletion vector is damaged: its checksum is wrong");
    return positions_read(set, str_from_pos(body, FRAME_BYTES), diag);
}

status positions_write_blob(const struct positions *set, struct buf *out, struct diag *diag)
{
    char frame[FRAME_BYTES] = {0};
    size_t start = out->size;
    buf_append(out, frame, FRAME_BYTES);
    buf_append(out, blob_magic, FRAME_BYTES);
    positions_write(set, out);
    TRY(buf_finish(out, "a deletion vector", diag));
    struct str body = str_from_pos(buf_view(out), start + FRAME_BYTES);
    if (body.size > INT32_MAX)
        return FAIL(diag, TOO_LARGE, "cannot write a deletion vector of %zu bytes", body.size);
    write_be32(frame, checksum(body));
    write_be32(out->data + start, (uint32_t)body.size);
    buf_append(out, frame, FRAME_BYTES);
    return buf_finish(out, "a deletion vector", diag);
}

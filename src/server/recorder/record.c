/* SPDX-License-Identifier: Apache-2.0 */
/*
 * record.c - writes records, and finds them again in bytes that may be cut, torn or repeated.
 *
 * The wall clock may jump, so it does not order anything. Records of a run are ordered by their
 * numbers, and runs by the place of their last record in the bytes.
 */
#include "server/recorder/record.h"

#include "base/crc32c.h"

#include <stdlib.h>

/* JSON and the text of metrics have no control bytes, so no payload can hold a record. */
static const char magic[4] = {0x1e, 'T', 'R', 0x01};
enum { FORMAT = 1, CHECKED_FROM = 8 };

static void put(char *out, uint64_t value, size_t size)
{
    for (size_t i = 0; i < size; i++)
        out[i] = (char)(value >> (8 * i));
}

void record_head(const struct record *record, char out[RECORD_HEAD_BYTES])
{
    ASSERT(record->payload.size <= RECORD_PAYLOAD_MAX);
    memcpy(out, magic, sizeof(magic));
    put(out + 8, record->payload.size, 4);
    put(out + 12, FORMAT | (uint64_t)record->kind << 8, 4);
    put(out + 16, record->run, 8);
    put(out + 24, record->number, 8);
    put(out + 32, record->unix_ns, 8);
    put(out + 40, record->age_ns, 8);
    uint32_t crc = crc32c(0, (struct str){out + CHECKED_FROM, RECORD_HEAD_BYTES - CHECKED_FROM});
    put(out + 4, crc32c(crc, record->payload), 4);
}

/* `bytes` begin with the magic. Adds the bytes that it checks in vain to *wasted. */
static bool read_one(struct str bytes, size_t *wasted, struct record *out)
{
    struct cursor cursor = cursor_of(str_from_pos(bytes, sizeof(magic)));
    uint32_t crc = cursor_u32le(&cursor);
    uint32_t size = cursor_u32le(&cursor);
    uint32_t type = cursor_u32le(&cursor);
    out->kind = (uint8_t)(type >> 8);
    out->run = cursor_u64le(&cursor);
    out->number = cursor_u64le(&cursor);
    out->unix_ns = cursor_u64le(&cursor);
    out->age_ns = cursor_u64le(&cursor);
    out->payload = cursor_bytes(&cursor, size);
    if (cursor.failed || size > RECORD_PAYLOAD_MAX || (type & 0xff) != FORMAT)
        return false;
    if (crc32c(0, str_slice(bytes, CHECKED_FROM, RECORD_HEAD_BYTES + size)) == crc)
        return true;
    *wasted += size;
    return false;
}

/* Stores the records in `out`, if it is not NULL, and counts them. */
static size_t scan(struct str bytes, struct record *out)
{
    size_t count = 0;
    size_t wasted = 0; /* bounds the time for a file that is full of false heads */
    for (size_t at = 0; at < bytes.size && wasted / 8 <= bytes.size;) {
        struct record record;
        const char *next = memmem(bytes.data + at, bytes.size - at, magic, sizeof(magic));
        if (next == NULL)
            break;
        at = (size_t)(next - bytes.data);
        if (!read_one(str_from_pos(bytes, at), &wasted, &record)) {
            at++;
            continue;
        }
        record.place = at;
        if (out != NULL)
            out[count] = record;
        count++;
        at += RECORD_HEAD_BYTES + record.payload.size;
    }
    return count;
}

static int order(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int by_run(const void *left, const void *right)
{
    const struct record *a = left;
    const struct record *b = right;
    return a->run != b->run ? order(a->run, b->run) : order(a->place, b->place);
}

static int by_place(const void *left, const void *right)
{
    const struct record *a = left;
    const struct record *b = right;
    return a->place != b->place ? order(a->place, b->place) : order(a->number, b->number);
}

status records_find(struct str bytes, struct arena *arena, struct diag *diag, struct records *out)
{
    size_t count = scan(bytes, NULL);
    size_t kept = 0;
    struct record *items = ARENA_ARRAY(arena, struct record, count + 1);
    if (items == NULL)
        return FAIL(diag, NOMEM, "could not read %zu records: memory is exhausted", count);
    (void)scan(bytes, items);
    qsort(items, count, sizeof(*items), by_run);
    for (size_t i = count; i-- > 1;)
        if (items[i - 1].run == items[i].run)
            items[i - 1].place = items[i].place;
    qsort(items, count, sizeof(*items), by_place);
    for (size_t i = 0; i < count; i++)
        if (kept == 0 || by_place(&items[kept - 1], &items[i]) != 0)
            items[kept++] = items[i];
    *out = (struct records){items, kept};
    return OK;
}

void records_write(struct records records, struct buf *buf)
{
    char head[RECORD_HEAD_BYTES];
    for (size_t i = 0; i < records.count; i++) {
        record_head(&records.items[i], head);
        buf_append(buf, head, sizeof(head));
        buf_str(buf, records.items[i].payload);
    }
}

bool records_take_run(struct records *rest, struct records *out)
{
    size_t from = rest->count;
    if (from == 0)
        return false;
    while (from > 0 && rest->items[from - 1].run == rest->items[rest->count - 1].run)
        from--;
    *out = (struct records){rest->items + from, rest->count - from};
    rest->count = from;
    return true;
}

const struct record *records_last(struct records records, enum record_kind kind)
{
    for (size_t i = records.count; i-- > 0;)
        if (records.items[i].kind == kind)
            return &records.items[i];
    return NULL;
}

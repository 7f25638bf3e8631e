/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * wire.h - the numbers and texts of Kafka's protocol (https://kafka.apache.org/protocol), in the
 * versions without tagged fields. Numbers are big-endian. A size of -1 means null.
 */
#include "base/buf.h"

static TN_INLINE struct str wire_take(struct cursor *at, uint64_t size)
{
    struct str taken = {(const char *)at->at, size};
    if (UNLIKELY(size > cursor_left(at))) {
        at->failed = true;
        at->at = at->end;
        return STR("");
    }
    at->at += size;
    return taken;
}

static TN_INLINE uint64_t wire_number(struct cursor *at, size_t size)
{
    struct str bytes = wire_take(at, size);
    uint64_t value = 0;
    for (size_t i = 0; i < bytes.size; i++)
        value = value << 8 | (unsigned char)bytes.data[i];
    return value;
}

static inline int16_t wire_i16(struct cursor *at)
{
    return (int16_t)wire_number(at, 2);
}

static inline int32_t wire_i32(struct cursor *at)
{
    return (int32_t)wire_number(at, 4);
}

static inline int64_t wire_i64(struct cursor *at)
{
    return (int64_t)wire_number(at, 8);
}

/* In zigzag form, as inside of records. */
static TN_INLINE int64_t wire_varint(struct cursor *at)
{
    uint64_t value = 0;
    for (unsigned shift = 0; LIKELY(at->at < at->end && shift < 64); shift += 7) {
        unsigned char next = *at->at++;
        value |= (uint64_t)(next & 0x7f) << shift;
        if (next < 0x80)
            return (int64_t)(value >> 1 ^ -(value & 1));
    }
    at->failed = true;
    return 0;
}

/* data == NULL: null. */
static TN_INLINE struct str wire_sized(struct cursor *at, int64_t size)
{
    return size == -1 ? (struct str){NULL, 0} : wire_take(at, (uint64_t)size);
}

/* A null is empty. */
static inline struct str wire_text(struct cursor *at)
{
    struct str text = wire_sized(at, wire_i16(at));
    return text.data == NULL ? STR("") : text;
}

static inline struct str wire_bytes(struct cursor *at)
{
    return wire_sized(at, wire_i32(at));
}

/* Of an array whose items have at least `item_bytes`. A null has none. */
static inline size_t wire_count(struct cursor *at, size_t item_bytes)
{
    int32_t count = wire_i32(at);
    if (count < -1 || (count > 0 && (size_t)count > cursor_left(at) / item_bytes))
        (void)wire_take(at, UINT64_MAX);
    return count < 0 || at->failed ? 0 : (size_t)count;
}

/* Overwrites a number that was put at this position. */
static inline void wire_set(struct buf *out, size_t position, size_t size, int64_t value)
{
    for (size_t i = 0; i < size && out->failed == STATUS_OK; i++)
        out->data[position + i] = (char)((uint64_t)value >> 8 * (size - 1 - i));
}

static inline void wire_put(struct buf *out, size_t size, int64_t value)
{
    if (buf_reserve(out, size) == NULL)
        return;
    wire_set(out, out->size, size, value);
    out->size += size;
}

static inline void wire_put_text(struct buf *out, struct str text)
{
    wire_put(out, 2, (int64_t)text.size);
    buf_str(out, text);
}

/* Writes a list of topics, each with a list of partitions. */
struct wire_list {
    struct buf *out;
    size_t topics_at, partitions_at;
    int32_t topic_count, partition_count;
    struct str topic;
};

static inline struct wire_list wire_list_begin(struct buf *out)
{
    struct wire_list list = {.out = out, .topics_at = out->size};
    wire_put(out, 4, 0);
    return list;
}

/* The caller then puts the other fields of the partition. `topic` is kept. */
static inline void wire_list_add(struct wire_list *list, struct str topic, int32_t partition)
{
    if (list->topic_count == 0 || !str_eq(topic, list->topic)) {
        wire_set(list->out, list->topics_at, 4, ++list->topic_count);
        wire_put_text(list->out, topic);
        list->topic = topic;
        list->partitions_at = list->out->size;
        list->partition_count = 0;
        wire_put(list->out, 4, 0);
    }
    wire_set(list->out, list->partitions_at, 4, ++list->partition_count);
    wire_put(list->out, 4, partition);
}

/* Reads such a list. */
struct wire_walk {
    struct cursor *at;
    size_t topics_left, partitions_left;
    struct str topic;
    int32_t partition;
};

static inline struct wire_walk wire_walk_begin(struct cursor *at)
{
    return (struct wire_walk){.at = at, .topics_left = wire_count(at, 6)};
}

/* True: the caller reads the other fields of the partition. */
static inline bool wire_walk_next(struct wire_walk *walk)
{
    while (walk->partitions_left == 0) {
        if (walk->topics_left == 0 || walk->at->failed)
            return false;
        walk->topics_left--;
        walk->topic = wire_text(walk->at);
        walk->partitions_left = wire_count(walk->at, 4);
    }
    walk->partitions_left--;
    walk->partition = wire_i32(walk->at);
    return !walk->at->failed;
}

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * binary.h - Thrift's strict binary protocol, as the Hive Metastore's clients speak it.
 *
 * A value is a view of its bytes, and a field is found by walking over those before it. So a
 * message needs no memory of its own, and fields that tarn does not know are copied as they came.
 * The readers accept any bytes: what is damaged or has another type is absent.
 *
 * Format: https://github.com/apache/thrift/blob/master/doc/specs/thrift-binary-protocol.md
 */
#include "base/buf.h"

enum hive_type {
    HIVE_ABSENT,
    HIVE_BOOL = 2,
    HIVE_BYTE,
    HIVE_DOUBLE,
    HIVE_I16 = 6,
    HIVE_I32 = 8,
    HIVE_I64 = 10,
    HIVE_TEXT,
    HIVE_STRUCT,
    HIVE_MAP,
    HIVE_SET,
    HIVE_LIST
};
enum { HIVE_DEPTH_MAX = 24, HIVE_METHOD_SIZE_MAX = 256 };

struct hive_value {
    uint8_t type;
    struct str bytes;
};

/* --- messages --- */

/* Finds the end of a message while it arrives. It begins as zeros, and reads each byte once. */
struct hive_scan {
    size_t at; /* with HIVE_WHOLE: the size of the message */
    uint32_t depth;
    uint8_t next; /* the type of the value at `at`; 0: its container tells */
    struct {
        uint8_t types[2]; /* of keys and values; zeros: a struct */
        uint32_t left;
    } open[HIVE_DEPTH_MAX];
};
enum hive_progress { HIVE_PARTIAL, HIVE_WHOLE, HIVE_MALFORMED };
/* `received` is all that has come, from the message's first byte on. */
enum hive_progress hive_scan_message(struct hive_scan *scan, struct str received);

enum hive_message_kind { HIVE_CALL = 1, HIVE_REPLY, HIVE_EXCEPTION, HIVE_ONE_WAY };
struct hive_message {
    struct str method;
    int32_t sequence;
    uint8_t kind;
    bool is_framed; /* its size stands before it */
    struct hive_value body;
};
/* False: the bytes are not exactly one message. `out` then has as much of the head as is there. */
bool hive_message_read(struct str bytes, struct hive_message *out);
/* Writes the head into an empty buffer; then the caller writes the fields of the body. */
void hive_message_begin(struct buf *out, const struct hive_message *message);
void hive_message_end(struct buf *out, const struct hive_message *message);

/* --- reading --- */

/* Of a field or key that stands twice the last counts, as in Java. */
struct hive_value hive_field(struct hive_value parent, int id, enum hive_type type);
/* data == NULL: it is no text. */
struct str hive_as_text(struct hive_value value);
int64_t hive_as_number(struct hive_value value, int64_t otherwise); /* also a boolean */
static inline struct str hive_text(struct hive_value parent, int id)
{
    return hive_as_text(hive_field(parent, id, HIVE_TEXT));
}
int64_t hive_number(struct hive_value parent, int id, int64_t otherwise);
/* The value of a key in a map of texts; data == NULL: there is none. */
struct str hive_lookup(struct hive_value map, const char *key);

/* Whether both mean the same: the fields of a struct and the items of a map may have any order. */
bool hive_equal(struct hive_value a, struct hive_value b);

/* Walks over the fields of a struct, or the items of a list, set or map. */
struct hive_iter {
    struct str rest;
    bool is_struct, is_map;
    uint8_t key_type, item_type;
    uint32_t left; /* items */
    int id;        /* of the last field */
    struct hive_value key;
};
struct hive_iter hive_iter(struct hive_value container);
bool hive_next(struct hive_iter *iter, struct hive_value *out);
static inline size_t hive_count(struct hive_value container)
{
    return hive_iter(container).left;
}

/* --- writing. A struct is its fields and hive_put_end. --- */

#define HIVE_BIT(id) (UINT64_C(1) << (id))

void hive_put_head(struct buf *out, enum hive_type type, int id);
void hive_put_end(struct buf *out);
/* An item of a list or map. */
void hive_put_item(struct buf *out, struct str text);
/* These three write nothing for an absent text or value. */
void hive_put_text(struct buf *out, int id, struct str text);
void hive_put_value(struct buf *out, int id, struct hive_value value);
void hive_put_number(struct buf *out, enum hive_type type, int id, int64_t number);
/* Copies the fields of a struct but those whose HIVE_BIT is in `except`, without its end. */
void hive_put_fields(struct buf *out, struct hive_value from, uint64_t except);

/* A list, or a map of texts, that is being written. The caller counts its items. */
struct hive_items {
    size_t at;
    uint32_t count;
};
struct hive_items hive_list_begin(struct buf *out, int id, enum hive_type item);
struct hive_items hive_map_begin(struct buf *out, int id);
void hive_map_put(struct buf *out, struct hive_items *map, struct str key, struct str value);
void hive_items_end(struct buf *out, struct hive_items items);

static inline struct hive_value hive_struct_of(struct str bytes)
{
    return (struct hive_value){HIVE_STRUCT, bytes};
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * binary.c - reads and writes Thrift's strict binary protocol for the Hive Metastore API.
 *
 * Numbers are big-endian. A field is its type, an id of two bytes and its value. A text and a
 * container begin with a count of four bytes. Each value has at least one byte.
 */
#include "table/hive/binary.h"

static uint64_t big_endian(const char *data, size_t size)
{
    uint64_t number = 0;

    ASSERT(size <= sizeof(number));
    for (size_t i = 0; i < size; i++)
        number = number << 8 | (uint8_t)data[i];
    return number;
}

static size_t width_of(uint8_t type)
{
    static const uint8_t widths[] = {[HIVE_BOOL] = 1, [HIVE_BYTE] = 1, [HIVE_DOUBLE] = 8,
                                     [HIVE_I16] = 2,  [HIVE_I32] = 4,  [HIVE_I64] = 8};

    return type < COUNTOF(widths) ? widths[type] : 0;
}

/* --- where a value ends --- */

static enum hive_progress enter(struct hive_scan *scan, struct str rest)
{
    size_t head = scan->next == HIVE_STRUCT ? 0 : scan->next == HIVE_MAP ? 6 : 5;

    if (scan->depth == HIVE_DEPTH_MAX)
        return HIVE_MALFORMED;
    if (rest.size < head)
        return HIVE_PARTIAL;
    uint64_t count = head == 0 ? 0 : big_endian(rest.data + head - 4, 4);
    uint8_t key = head == 0 ? 0 : (uint8_t)rest.data[0];
    uint8_t item = head == 0 ? 0 : (uint8_t)rest.data[head - 5];
    if (count > INT32_MAX || (count > 0 && (key == 0 || item == 0)))
        return HIVE_MALFORMED;
    scan->at += head;
    if (head > 0 && count == 0)
        return HIVE_WHOLE;
    scan->open[scan->depth].types[0] = key;
    scan->open[scan->depth].types[1] = item;
    scan->open[scan->depth++].left = (uint32_t)(head == 6 ? 2 * count : count);
    return HIVE_WHOLE;
}

static enum hive_progress pass_value(struct hive_scan *scan, struct str rest)
{
    uint64_t size = width_of(scan->next);

    if (scan->next >= HIVE_STRUCT && scan->next <= HIVE_LIST)
        return enter(scan, rest);
    if (scan->next == HIVE_TEXT)
        size = 4 + (rest.size < 4 ? 0 : big_endian(rest.data, 4));
    if (size == 0 || size > INT32_MAX)
        return HIVE_MALFORMED;
    if (rest.size < size)
        return HIVE_PARTIAL;
    scan->at += size;
    return HIVE_WHOLE;
}

/* Finds the type of the container's next value, or its end. False: more bytes are needed. */
static bool step(struct hive_scan *scan, struct str rest)
{
    ASSERT(scan->depth > 0 && scan->depth <= HIVE_DEPTH_MAX);
    uint32_t *left = &scan->open[scan->depth - 1].left;
    const uint8_t *types = scan->open[scan->depth - 1].types;

    if (types[0] != 0) {
        scan->next = *left == 0 ? 0 : types[(*left)-- & 1];
    } else {
        size_t head = rest.size > 0 && rest.data[0] == 0 ? 1 : 3;
        if (rest.size < head)
            return false;
        scan->next = (uint8_t)rest.data[0];
        scan->at += head;
    }
    scan->depth -= scan->next == 0;
    return true;
}

static enum hive_progress walk(struct hive_scan *scan, struct str bytes)
{
    while (scan->next != 0 || scan->depth > 0) {
        ASSERT(scan->at <= bytes.size);
        struct str rest = {bytes.data + scan->at, bytes.size - scan->at};
        if (scan->next == 0) {
            if (!step(scan, rest))
                return HIVE_PARTIAL;
            continue;
        }
        enum hive_progress progress = pass_value(scan, rest);
        if (progress != HIVE_WHOLE)
            return progress;
        scan->next = 0;
    }
    return HIVE_WHOLE;
}

static bool take(struct str *rest, uint8_t type, struct hive_value *out)
{
    struct hive_scan scan; /* not zeroed: this runs for each field */

    scan.at = scan.depth = 0;
    scan.next = type;
    if (type == 0 || walk(&scan, *rest) != HIVE_WHOLE)
        return false;
    *out = (struct hive_value){type, {rest->data, scan.at}};
    *rest = (struct str){rest->data + scan.at, rest->size - scan.at};
    return true;
}

/* --- messages --- */

static enum hive_progress read_head(struct str bytes, struct hive_message *out, size_t *out_size)
{
    out->is_framed = bytes.size > 0 && (uint8_t)bytes.data[0] != 0x80;
    size_t at = out->is_framed ? 4 : 0;

    /* SASL begins with a small number, and a page in a browser with the letters of HTTP. */
    if (bytes.size >= at + 2 && big_endian(bytes.data + at, 2) != 0x8001)
        return HIVE_MALFORMED;
    if (bytes.size < at + 8)
        return HIVE_PARTIAL;
    uint64_t size = big_endian(bytes.data + at + 4, 4);
    if (size > HIVE_METHOD_SIZE_MAX)
        return HIVE_MALFORMED;
    if (bytes.size < at + size + 12)
        return HIVE_PARTIAL;
    out->kind = (uint8_t)bytes.data[at + 3];
    out->method = (struct str){bytes.data + at + 8, size};
    out->sequence = (int32_t)(uint32_t)big_endian(bytes.data + at + 8 + size, 4);
    *out_size = at + size + 12;
    return HIVE_WHOLE;
}

enum hive_progress hive_scan_message(struct hive_scan *scan, struct str received)
{
    struct hive_message head;

    if (scan->at == 0) {
        enum hive_progress progress = read_head(received, &head, &scan->at);
        if (progress != HIVE_WHOLE)
            return progress;
        scan->next = HIVE_STRUCT;
    }
    enum hive_progress progress = walk(scan, received);
    if (progress == HIVE_MALFORMED || (uint8_t)received.data[0] == 0x80)
        return progress;
    uint64_t frame = 4 + big_endian(received.data, 4);
    return (progress == HIVE_WHOLE ? scan->at == frame : received.size < frame) ? progress
                                                                                : HIVE_MALFORMED;
}

bool hive_message_read(struct str bytes, struct hive_message *out)
{
    struct hive_scan scan = {.at = 0};
    size_t head = 0;

    *out = (struct hive_message){.method = {"", 0}};
    if (read_head(bytes, out, &head) != HIVE_WHOLE)
        return false;
    out->body = hive_struct_of(str_from_pos(bytes, head));
    return hive_scan_message(&scan, bytes) == HIVE_WHOLE && scan.at == bytes.size;
}

static void set_big_endian(char *data, size_t size, uint64_t number)
{
    for (size_t i = size; i-- > 0; number >>= 8)
        data[i] = (char)(uint8_t)number;
}

static void put_big_endian(struct buf *out, size_t size, uint64_t number)
{
    char bytes[8];

    set_big_endian(bytes, size, number);
    buf_append(out, bytes, size);
}

void hive_message_begin(struct buf *out, const struct hive_message *message)
{
    ASSERT(out->size == 0);
    if (message->is_framed)
        put_big_endian(out, 4, 0);
    put_big_endian(out, 4, 0x80010000U | message->kind);
    hive_put_item(out, message->method);
    put_big_endian(out, 4, (uint32_t)message->sequence);
}

void hive_message_end(struct buf *out, const struct hive_message *message)
{
    hive_put_end(out);
    if (message->is_framed && out->failed == STATUS_OK)
        set_big_endian(out->data, 4, out->size - 4);
}

/* --- reading --- */

struct hive_iter hive_iter(struct hive_value container)
{
    struct hive_iter iter = {.is_struct = container.type == HIVE_STRUCT,
                             .is_map = container.type == HIVE_MAP};
    size_t head = iter.is_map ? 6 : 5;
    struct str bytes = container.bytes;

    if (iter.is_struct)
        iter.rest = bytes;
    if (container.type < HIVE_MAP || container.type > HIVE_LIST || bytes.size < head)
        return iter;
    iter.key_type = (uint8_t)bytes.data[0];
    iter.item_type = (uint8_t)bytes.data[head - 5];
    iter.left = (uint32_t)u64_min(big_endian(bytes.data + head - 4, 4), bytes.size);
    iter.rest = str_from_pos(bytes, head);
    return iter;
}

bool hive_next(struct hive_iter *iter, struct hive_value *out)
{
    if (iter->is_struct) {
        const char *head = iter->rest.data;
        if (iter->rest.size < 3)
            return false;
        iter->id = (int16_t)(uint16_t)big_endian(head + 1, 2);
        iter->rest = (struct str){head + 3, iter->rest.size - 3};
        return take(&iter->rest, (uint8_t)head[0], out);
    }
    if (iter->left == 0)
        return false;
    iter->left--;
    return (!iter->is_map || take(&iter->rest, iter->key_type, &iter->key)) &&
           take(&iter->rest, iter->item_type, out);
}

struct hive_value hive_field(struct hive_value parent, int id, enum hive_type type)
{
    struct hive_value found = {HIVE_ABSENT}, value;

    for (struct hive_iter iter = hive_iter(parent); iter.is_struct && hive_next(&iter, &value);)
        if (iter.id == id && value.type == type)
            found = value;
    return found;
}

struct str hive_as_text(struct hive_value value)
{
    return value.type == HIVE_TEXT ? str_from_pos(value.bytes, 4) : (struct str){NULL, 0};
}

int64_t hive_as_number(struct hive_value value, int64_t otherwise)
{
    size_t width = value.type == HIVE_DOUBLE ? 0 : width_of(value.type);

    if (width == 0)
        return otherwise;
    uint64_t sign = UINT64_C(1) << (8 * width - 1);
    return (int64_t)((big_endian(value.bytes.data, width) ^ sign) - sign);
}

int64_t hive_number(struct hive_value parent, int id, int64_t otherwise)
{
    struct hive_value value;

    for (struct hive_iter iter = hive_iter(parent); iter.is_struct && hive_next(&iter, &value);)
        if (iter.id == id)
            otherwise = hive_as_number(value, otherwise);
    return otherwise;
}

struct str hive_lookup(struct hive_value map, const char *key)
{
    struct str found = {NULL, 0}, wanted = str_from(key);
    struct hive_value value;

    for (struct hive_iter iter = hive_iter(map); iter.is_map && hive_next(&iter, &value);)
        if (str_eq(hive_as_text(iter.key), wanted))
            found = hive_as_text(value);
    return found;
}

/* Whether `b` has each field or item of `a`. */
static bool is_in(struct hive_value a, struct hive_value b)
{
    enum { COMPARED_MAX = 1000 };
    struct hive_value x, y;
    size_t count = 0;

    for (struct hive_iter own = hive_iter(a); hive_next(&own, &x);) {
        struct hive_value match = {HIVE_ABSENT};
        size_t others = 0;
        for (struct hive_iter other = hive_iter(b); others <= COMPARED_MAX && hive_next(&other, &y);
             others++)
            if (own.is_map ? str_eq(own.key.bytes, other.key.bytes) : own.id == other.id)
                match = y;
        if (++count > COMPARED_MAX || others > COMPARED_MAX || !hive_equal(x, match))
            return false;
    }
    return true;
}

bool hive_equal(struct hive_value a, struct hive_value b)
{
    struct hive_iter own = hive_iter(a), other = hive_iter(b);
    struct hive_value x, y;

    if (a.type != b.type || a.bytes.size != b.bytes.size)
        return false;
    if (str_eq(a.bytes, b.bytes))
        return true;
    if (own.is_struct || own.is_map)
        return is_in(a, b) && is_in(b, a);
    while (hive_next(&own, &x))
        if (!hive_next(&other, &y) || !hive_equal(x, y))
            return false;
    return a.type > HIVE_MAP;
}

/* --- writing --- */

void hive_put_head(struct buf *out, enum hive_type type, int id)
{
    put_big_endian(out, 3, (uint64_t)type << 16 | (uint16_t)id);
}

void hive_put_end(struct buf *out)
{
    buf_byte(out, 0);
}

void hive_put_item(struct buf *out, struct str text)
{
    put_big_endian(out, 4, text.size);
    buf_str(out, text);
}

void hive_put_text(struct buf *out, int id, struct str text)
{
    if (text.data == NULL)
        return;
    hive_put_head(out, HIVE_TEXT, id);
    hive_put_item(out, text);
}

void hive_put_value(struct buf *out, int id, struct hive_value value)
{
    if (value.type == HIVE_ABSENT)
        return;
    hive_put_head(out, (enum hive_type)value.type, id);
    buf_str(out, value.bytes);
}

void hive_put_number(struct buf *out, enum hive_type type, int id, int64_t number)
{
    hive_put_head(out, type, id);
    put_big_endian(out, width_of((uint8_t)type), (uint64_t)number);
}

void hive_put_fields(struct buf *out, struct hive_value from, uint64_t except)
{
    struct hive_value value;

    for (struct hive_iter iter = hive_iter(from); iter.is_struct && hive_next(&iter, &value);)
        if (iter.id < 0 || iter.id > 63 || (except & HIVE_BIT(iter.id)) == 0)
            hive_put_value(out, iter.id, value);
}

struct hive_items hive_list_begin(struct buf *out, int id, enum hive_type item)
{
    hive_put_head(out, HIVE_LIST, id);
    put_big_endian(out, 5, (uint64_t)item << 32);
    return (struct hive_items){out->size};
}

struct hive_items hive_map_begin(struct buf *out, int id)
{
    hive_put_head(out, HIVE_MAP, id);
    put_big_endian(out, 6, (uint64_t)(HIVE_TEXT << 8 | HIVE_TEXT) << 32);
    return (struct hive_items){out->size};
}

void hive_map_put(struct buf *out, struct hive_items *map, struct str key, struct str value)
{
    hive_put_item(out, key);
    hive_put_item(out, value);
    map->count++;
}

void hive_items_end(struct buf *out, struct hive_items items)
{
    if (out->failed == STATUS_OK)
        set_big_endian(out->data + items.at - 4, 4, items.count);
}

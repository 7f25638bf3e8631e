/* SPDX-License-Identifier: Apache-2.0 */
/*
 * proto_row.c - a Protobuf message as the text of a row.
 *
 * Fields come in any order and any number of times. So a message is read in two steps: its values
 * are gathered by field, and then the fields are written in the order of the schema. Of a scalar
 * the last value counts, messages are merged, and a member of a oneof clears the others.
 *
 * Format: https://protobuf.dev/programming-guides/encoding/
 */
#include "worker/decode/decoders.h"

#include <stdlib.h>

enum wire { WIRE_VARINT, WIRE_64, WIRE_BYTES, WIRE_GROUP, WIRE_GROUP_END, WIRE_32 };
enum { NANOS = 1000000000 };

/* One value as the message has it. */
struct item {
    struct item *next; /* of the same field */
    enum wire wire;
    uint64_t number;
    struct str bytes;
};
struct slot {
    struct item *first, *last;
};

static status write_message(struct row_text *row, const struct shape *shape,
                            const struct item *pieces);

static int64_t unzigzag(uint64_t raw)
{
    return (int64_t)(raw >> 1) ^ -(int64_t)(raw & 1);
}

/* --- gathering --- */

static void read_item(struct cursor *at, uint64_t tag, int depth, struct item *out);

static struct str read_group(struct cursor *at, uint64_t tag, int depth)
{
    const unsigned char *start = at->at;
    at->failed |= depth > ROW_DEPTH_MAX;
    while (!at->failed) {
        struct str inside = {(const char *)start, (size_t)(at->at - start)};
        struct item skipped;
        uint64_t inner = cursor_varint(at);
        if (inner == tag - WIRE_GROUP + WIRE_GROUP_END)
            return inside;
        read_item(at, inner, depth + 1, &skipped);
    }
    return STR("");
}

static void read_item(struct cursor *at, uint64_t tag, int depth, struct item *out)
{
    *out = (struct item){.wire = (enum wire)(tag & 7), .bytes = STR("")};
    if (out->wire == WIRE_VARINT)
        out->number = cursor_varint(at);
    else if (out->wire == WIRE_64)
        out->number = cursor_u64le(at);
    else if (out->wire == WIRE_32)
        out->number = cursor_u32le(at);
    else if (out->wire == WIRE_BYTES)
        out->bytes = cursor_text(at);
    else if (out->wire == WIRE_GROUP)
        out->bytes = read_group(at, tag, depth);
    else
        at->failed = true;
}

static const struct shape_part *find_part(const struct shape *shape, int64_t number)
{
    size_t low = 0, high = shape->part_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (shape->by_number[middle]->number < number)
            low = middle + 1;
        else
            high = middle;
    }
    bool found = low < shape->part_count && shape->by_number[low]->number == number;
    return found ? shape->by_number[low] : NULL;
}

static enum wire wire_of(const struct shape *shape)
{
    if (shape->coding == CODED_FIXED)
        return shape->kind == SHAPE_INT || shape->kind == SHAPE_FLOAT ? WIRE_32 : WIRE_64;
    return shape->kind == SHAPE_BOOL || shape->kind == SHAPE_INT || shape->kind == SHAPE_LONG ||
                   shape->kind == SHAPE_ENUM
               ? WIRE_VARINT
               : WIRE_BYTES;
}

static bool wire_fits(const struct shape *shape, enum wire wire)
{
    if (shape->kind == SHAPE_LIST)
        return wire == WIRE_BYTES || wire_fits(shape->parts[0].shape, wire);
    return wire == wire_of(shape) || (wire == WIRE_GROUP && shape->kind == SHAPE_STRUCT);
}

static status keep(struct row_text *row, struct slot *slot, const struct item *item)
{
    struct item *kept = arena_alloc(row->out.arena, sizeof(*kept));
    if (kept == NULL)
        return FAIL(row->diag, NOMEM, "could not allocate a row");
    *kept = *item;
    *(slot->last == NULL ? &slot->first : &slot->last->next) = kept;
    slot->last = kept;
    return row_spend(row, 1);
}

/* `chosen` has the slot of each oneof that is set. */
static status gather_piece(struct row_text *row, const struct shape *shape, struct str bytes,
                           struct slot *slots, struct slot **chosen)
{
    for (struct cursor at = cursor_of(bytes); cursor_left(&at) > 0;) {
        struct item item;
        uint64_t tag = cursor_varint(&at);
        read_item(&at, tag, 0, &item);
        if (at.failed || tag >> 3 == 0)
            return row_refuse(row, "it ends too early, or is not Protobuf");
        const struct shape_part *part = find_part(shape, (int64_t)(tag >> 3));
        if (part == NULL)
            continue;
        struct slot *slot = &slots[part - shape->parts];
        if (!wire_fits(part->shape, item.wire)) {
            row->field = shape->kind == SHAPE_MAP ? row->field : part->name;
            return row_refuse(row, "the value is not of the type that the schema names");
        }
        if (part->oneof > 0 && chosen[part->oneof] != NULL && chosen[part->oneof] != slot)
            *chosen[part->oneof] = (struct slot){NULL, NULL};
        chosen[part->oneof] = slot;
        TRY(keep(row, slot, &item));
    }
    return OK;
}

/* Returns a slot for each part of a message or of a map's entry. */
static status gather(struct row_text *row, const struct shape *shape, const struct item *pieces,
                     struct slot **out)
{
    TRY(row_spend(row, shape->part_count));
    struct slot **chosen = ARENA_ARRAY(row->out.arena, struct slot *, shape->oneof_count + 1);
    *out = ARENA_ARRAY(row->out.arena, struct slot, shape->part_count);
    if (*out == NULL || chosen == NULL)
        return FAIL(row->diag, NOMEM, "could not allocate a row");
    for (; pieces != NULL; pieces = pieces->next)
        TRY(gather_piece(row, shape, pieces->bytes, *out, chosen));
    return OK;
}

/* --- scalars --- */

static const struct item *last_of(const struct slot *slot)
{
    static const struct item absent = {.bytes = {"", 0}};
    return slot->last != NULL ? slot->last : &absent;
}

static int64_t integer_of(const struct shape *shape, uint64_t raw)
{
    if (shape->kind != SHAPE_LONG)
        raw = (uint32_t)raw;
    if (shape->coding == CODED_ZIGZAG)
        return unzigzag(raw);
    return shape->kind == SHAPE_LONG || shape->is_unsigned ? (int64_t)raw : (int32_t)raw;
}

static status write_scalar(struct row_text *row, const struct shape *shape, const struct item *item)
{
    int64_t integer = integer_of(shape, item->number);
    const struct shape_part *symbol = shape->kind == SHAPE_ENUM ? find_part(shape, integer) : NULL;
    if (shape->kind == SHAPE_STRING || shape->kind == SHAPE_BYTES)
        return row_bytes(row, shape, item->bytes);
    if (shape->kind == SHAPE_UNDEFINED)
        return row_refuse(row, "the schema does not define its type");
    if (shape->kind == SHAPE_BOOL)
        buf_str(&row->out, item->number != 0 ? STR("true") : STR("false"));
    else if (shape->kind == SHAPE_FLOAT)
        row_real(row, row_float_of((uint32_t)item->number));
    else if (shape->kind == SHAPE_DOUBLE)
        row_real(row, row_double_of(item->number));
    else if (symbol != NULL)
        json_write_string(&row->out, symbol->name);
    else if (shape->kind == SHAPE_ENUM)
        buf_printf(&row->out, "\"%d\"", (int)integer);
    else if (shape->kind == SHAPE_LONG && shape->is_unsigned)
        buf_printf(&row->out, "\"%llu\"", (unsigned long long)item->number);
    else
        buf_i64(&row->out, integer);
    return OK;
}

/* --- fields --- */

/* An absent value is written as the default of its type. */
static status write_single(struct row_text *row, const struct shape *shape, const struct slot *slot)
{
    return shape->kind == SHAPE_STRUCT ? write_message(row, shape, slot->first)
                                       : write_scalar(row, shape, last_of(slot));
}

static status write_packed(struct row_text *row, const struct shape *element, struct str bytes)
{
    for (struct cursor at = cursor_of(bytes); cursor_left(&at) > 0;) {
        struct item item;
        read_item(&at, wire_of(element), 0, &item);
        if (at.failed)
            return row_refuse(row, "a packed value is cut short");
        TRY(row_spend(row, 1));
        row_comma(row);
        TRY(write_scalar(row, element, &item));
    }
    return OK;
}

static status write_list(struct row_text *row, const struct shape *element, const struct slot *slot)
{
    buf_byte(&row->out, '[');
    for (const struct item *item = slot->first; item != NULL; item = item->next) {
        struct item alone = {.number = item->number, .bytes = item->bytes};
        if (item->wire == WIRE_BYTES && wire_of(element) != WIRE_BYTES) {
            TRY(write_packed(row, element, item->bytes));
            continue;
        }
        row_comma(row);
        TRY(write_single(row, element, &(struct slot){&alone, &alone}));
    }
    buf_byte(&row->out, ']');
    return OK;
}

struct entry {
    struct slot *slots;
    int64_t key_number;
    struct str key_bytes;
    size_t place;
};

static int key_order(const struct entry *a, const struct entry *b)
{
    if (a->key_number != b->key_number)
        return a->key_number < b->key_number ? -1 : 1;
    return str_cmp(a->key_bytes, b->key_bytes);
}

static int entry_order(const void *left, const void *right)
{
    const struct entry *a = left, *b = right;
    int order = key_order(a, b);
    return order != 0 ? order : a->place < b->place ? -1 : a->place > b->place;
}

/* The entries are sorted, since of those with one key the last counts. */
static status write_map(struct row_text *row, const struct shape *map, const struct slot *slot)
{
    size_t count = 0;
    for (const struct item *item = slot->first; item != NULL; item = item->next)
        count++;
    struct entry *entries = ARENA_ARRAY(row->out.arena, struct entry, count);
    if (entries == NULL)
        return FAIL(row->diag, NOMEM, "could not allocate a row");
    struct entry *entry = entries;
    for (const struct item *item = slot->first; item != NULL; item = item->next, entry++) {
        TRY(gather(row, map, &(struct item){.bytes = item->bytes}, &entry->slots));
        entry->key_number = integer_of(map->parts[0].shape, last_of(entry->slots)->number);
        entry->key_bytes = last_of(entry->slots)->bytes;
        entry->place = (size_t)(entry - entries);
    }
    qsort(entries, count, sizeof(*entries), entry_order);
    buf_byte(&row->out, '{');
    for (size_t i = 0; i < count; i++) {
        if (i + 1 < count && key_order(&entries[i], &entries[i + 1]) == 0)
            continue;
        row_comma(row);
        size_t start = row->out.size;
        TRY(write_single(row, map->parts[0].shape, &entries[i].slots[0]));
        TRY(row_make_key(row, start));
        TRY(write_single(row, map->parts[1].shape, &entries[i].slots[1]));
    }
    buf_byte(&row->out, '}');
    return OK;
}

static status write_field(struct row_text *row, const struct shape_part *part,
                          const struct slot *slot)
{
    const struct shape *shape = part->shape;
    if (shape->kind == SHAPE_LIST)
        return write_list(row, shape->parts[0].shape, slot);
    if (shape->kind == SHAPE_MAP)
        return write_map(row, shape, slot);
    if (slot->first != NULL || (part->has_default && shape->kind != SHAPE_STRUCT))
        return write_single(row, shape, slot);
    buf_str(&row->out, STR("null"));
    return OK;
}

/* --- messages --- */

static status write_duration(struct row_text *row, int64_t seconds, int64_t nanos)
{
    const int64_t seconds_max = 315576000000; /* 10,000 years, as duration.proto says */
    if (seconds > seconds_max || seconds < -seconds_max || nanos >= NANOS || nanos <= -NANOS ||
        (seconds < 0 && nanos > 0) || (seconds > 0 && nanos < 0))
        return row_refuse(row, "the duration is out of range");
    buf_printf(&row->out, "\"%s%lld.%09lld\"", seconds < 0 || nanos < 0 ? "-" : "", llabs(seconds),
               llabs(nanos));
    return OK;
}

/* A part that is 0 is not known. Such a date has its form of ISO 8601, for a string column. */
static void write_date(struct row_text *row, int year, int month, int day)
{
    if (year == 0 && month == 0 && day == 0)
        buf_str(&row->out, STR("null"));
    else if (year == 0)
        buf_printf(&row->out, "\"--%02d-%02d\"", month, day);
    else if (day == 0)
        buf_printf(&row->out, "\"%04d-%02d\"", year, month);
    else
        buf_printf(&row->out, "\"%04d-%02d-%02d\"", year, month, day);
}

/* The fields are those in proto_known.c. */
static status write_known(struct row_text *row, const struct shape *shape, const struct slot *slots)
{
    int64_t n[4] = {0};
    if (shape->meaning == MEANS_WRAPPER)
        return write_field(row, shape->parts, slots);
    ASSERT(shape->part_count <= COUNTOF(n));
    for (size_t i = 0; i < shape->part_count; i++)
        n[i] = integer_of(shape->parts[i].shape, last_of(&slots[i])->number);
    if (shape->meaning == MEANS_ANY_DECIMAL)
        return row_decimal(row, last_of(slots)->bytes, n[2]);
    if (shape->meaning == MEANS_DURATION)
        return write_duration(row, n[0], n[1]);
    if (shape->meaning == MEANS_DATE) {
        write_date(row, (int)n[0], (int)n[1], (int)n[2]);
        return OK;
    }
    bool is_time = shape->meaning == MEANS_TIME;
    int64_t nanos = n[shape->part_count - 1];
    if (nanos < 0 || nanos >= NANOS ||
        (is_time && (n[0] < 0 || n[0] > 24 || n[1] < 0 || n[1] > 59 || n[2] < 0 || n[2] > 60)))
        return row_refuse(row, "the time is out of range");
    return row_seconds(row, shape, is_time ? (n[0] * 60 + n[1]) * 60 + n[2] : n[0], nanos);
}

/* Struct and ListValue are their only field. Value is the field that is set; its first is null. */
static status write_json(struct row_text *row, const struct shape *shape, const struct slot *slots)
{
    for (size_t i = shape->oneof_count; i < shape->part_count; i++)
        if (shape->oneof_count == 0 || slots[i].first != NULL)
            return write_field(row, &shape->parts[i], &slots[i]);
    buf_str(&row->out, STR("null"));
    return OK;
}

static status write_message(struct row_text *row, const struct shape *shape,
                            const struct item *pieces)
{
    struct slot *slots = NULL;
    struct row_level level;
    TRY(gather(row, shape, pieces, &slots));
    if (shape->meaning != MEANS_ITSELF && shape->meaning != MEANS_JSON)
        return write_known(row, shape, slots);
    TRY(row_enter(row, shape, &level));
    if (shape->meaning == MEANS_JSON) {
        TRY(write_json(row, shape, slots));
        return row_leave(row, &level);
    }
    buf_byte(&row->out, '{');
    for (size_t i = 0; i < shape->part_count; i++) {
        row_field(row, shape->parts[i].name);
        TRY(write_field(row, &shape->parts[i], &slots[i]));
    }
    buf_byte(&row->out, '}');
    return row_leave(row, &level);
}

status proto_row(struct row_text *row, const struct shape *shape, struct str bytes)
{
    return write_message(row, shape, &(struct item){.bytes = bytes});
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_wire.c - decodes and encodes a message by its table.
 *
 * W1  Decoding counts the repeated fields of a message first, so that each array is allocated once.
 * W2  Encoding writes backwards, the last field first. So the length of a sub-message is known when
 *     its prefix is written in front of it.
 */
#include "server/api/etcd/wire/etcd_wire.h"

enum wire_type { TYPE_VARINT, TYPE_FIXED64, TYPE_BYTES, TYPE_GROUP, TYPE_GROUP_END, TYPE_FIXED32 };
enum { FIELD_NUMBER_MAX = (1 << 29) - 1 };

/* One field of the received bytes. */
struct piece {
    uint32_t number;
    enum wire_type type;
    uint64_t varint;
    struct str bytes;
};

static void *member(void *base, size_t offset)
{
    return (char *)base + offset;
}

static const void *member_const(const void *base, size_t offset)
{
    return (const char *)base + offset;
}

/* --- reading --- */

static bool read_tag(struct cursor *at, struct piece *out)
{
    uint64_t tag = cursor_varint(at);
    out->number = (uint32_t)(tag >> 3);
    out->type = (enum wire_type)(tag & 7);
    return !at->failed && tag >> 3 >= 1 && tag >> 3 <= FIELD_NUMBER_MAX;
}

static bool read_piece(struct cursor *at, struct piece *out);

/* Skips a group. proto3 has no groups, but they can arrive as unknown fields. `depth` limits the
 * nesting. */
static bool skip_group(struct cursor *at, uint32_t number)
{
    uint32_t open[32];
    size_t depth = 0;
    open[depth++] = number;
    while (depth > 0) {
        struct piece piece;
        if (!read_tag(at, &piece))
            return false;
        if (piece.type == TYPE_GROUP) {
            if (depth == COUNTOF(open))
                return false;
            open[depth++] = piece.number;
        } else if (piece.type == TYPE_GROUP_END) {
            if (open[--depth] != piece.number)
                return false;
        } else {
            if (piece.type == TYPE_VARINT)
                cursor_varint(at);
            else if (piece.type == TYPE_BYTES)
                cursor_bytes(at, cursor_varint(at));
            else if (piece.type == TYPE_FIXED64 || piece.type == TYPE_FIXED32)
                cursor_bytes(at, piece.type == TYPE_FIXED64 ? 8 : 4);
            else
                return false;
        }
    }
    return !at->failed;
}

static bool read_piece(struct cursor *at, struct piece *out)
{
    if (!read_tag(at, out))
        return false;
    switch (out->type) {
    case TYPE_VARINT: out->varint = cursor_varint(at); break;
    case TYPE_BYTES: out->bytes = cursor_bytes(at, cursor_varint(at)); break;
    case TYPE_FIXED64: cursor_bytes(at, 8); break;
    case TYPE_FIXED32: cursor_bytes(at, 4); break;
    case TYPE_GROUP: return skip_group(at, out->number);
    case TYPE_GROUP_END:
    default: return false;
    }
    return !at->failed;
}

static enum wire_type type_of(enum wire_kind kind)
{
    return kind >= WIRE_INT64 && kind <= WIRE_BOOL ? TYPE_VARINT : TYPE_BYTES;
}

/* Clients send fields in order, so the search starts at `hint`, the place of the last field. */
static const struct wire_field *find_field(const struct wire_message *message,
                                           const struct piece *piece, size_t *hint)
{
    for (size_t tried = 0; tried < message->field_count; tried++) {
        size_t i = *hint + tried;
        i -= i < message->field_count ? 0 : message->field_count;
        const struct wire_field *field = &message->fields[i];
        if (field->number != piece->number)
            continue;
        *hint = i;
        bool is_unpacked = field->kind == WIRE_FLAGS && piece->type == TYPE_VARINT;
        return type_of(field->kind) == piece->type || is_unpacked ? field : NULL;
    }
    return NULL;
}

/* --- decoding --- */

struct decoder {
    struct arena *arena;
    struct diag *diag;
};

static status malformed(const struct decoder *decoder)
{
    return FAIL(decoder->diag, INVALID, "the request is not a valid protobuf message");
}

static size_t count_field(struct str bytes, const struct wire_field *field)
{
    struct cursor at = cursor_of(bytes);
    struct piece piece;
    size_t count = 0;
    while (cursor_left(&at) > 0 && read_piece(&at, &piece))
        count += piece.number == field->number && piece.type == TYPE_BYTES;
    return count;
}

/* Makes room for the items that this message adds to its lists (W1). Their counts do not change. */
static status reserve_lists(const struct decoder *decoder, const struct wire_message *message,
                            struct str bytes, void *out)
{
    for (size_t i = 0; i < message->field_count; i++) {
        const struct wire_field *field = &message->fields[i];
        struct wire_list *list = member(out, field->offset);
        size_t more = wire_is_list(field) ? count_field(bytes, field) : 0;
        if (more == 0)
            continue;
        char *items = arena_alloc(decoder->arena, (list->count + more) * wire_item_size(field));
        if (items == NULL)
            return NO_MEMORY(decoder->diag);
        if (list->count > 0)
            memcpy(items, list->items, list->count * wire_item_size(field));
        list->items = items;
    }
    return OK;
}

static status decode(const struct decoder *decoder, const struct wire_message *message,
                     struct str bytes, unsigned depth, void *out);

static status decode_message(const struct decoder *decoder, const struct wire_field *field,
                             struct str bytes, unsigned depth, void *at)
{
    if (depth == 0)
        return malformed(decoder);
    if (field->kind == WIRE_POINTER) {
        void **pointer = at;
        if (*pointer == NULL)
            *pointer = arena_zalloc(decoder->arena, field->message->size);
        if (*pointer == NULL)
            return NO_MEMORY(decoder->diag);
        return decode(decoder, field->message, bytes, depth - 1, *pointer);
    }
    if (field->kind == WIRE_MESSAGE)
        return decode(decoder, field->message, bytes, depth - 1, at);
    struct wire_list *list = at;
    void *item = (char *)list->items + list->count * field->message->size;
    memset(item, 0, field->message->size);
    list->count++;
    return decode(decoder, field->message, bytes, depth - 1, item);
}

/* Another field may have left data in the shared memory. */
void wire_choose(const struct wire_field *field, void *out)
{
    int32_t *chosen = member(out, field->case_offset);
    if (field->case_value == 0 || *chosen == field->case_value)
        return;
    *chosen = field->case_value;
    if (field->kind == WIRE_MESSAGE)
        memset(member(out, field->offset), 0, field->message->size);
}

/* Values without a bit are unknown to this version, and ignored. */
static bool decode_flags(const struct piece *piece, uint32_t *flags)
{
    struct cursor at = cursor_of(piece->type == TYPE_BYTES ? piece->bytes : STR(""));
    for (bool first = piece->type == TYPE_VARINT; !at.failed && (first || cursor_left(&at) > 0);
         first = false) {
        uint64_t value = first ? piece->varint : cursor_varint(&at);
        *flags |= value < 32 ? UINT32_C(1) << value : 0;
    }
    return !at.failed;
}

static status decode_field(const struct decoder *decoder, const struct wire_field *field,
                           const struct piece *piece, unsigned depth, void *out)
{
    void *at = member(out, field->offset);
    wire_choose(field, out);
    switch (field->kind) {
    case WIRE_STRING:
    case WIRE_BYTES: *(struct str *)at = piece->bytes; return OK;
    case WIRE_UINT64:
    case WIRE_INT64: *(uint64_t *)at = piece->varint; return OK;
    case WIRE_FLAGS: return decode_flags(piece, at) ? OK : malformed(decoder);
    case WIRE_UINT32:
    case WIRE_ENUM:
    case WIRE_INT32: *(int32_t *)at = (int32_t)(uint32_t)piece->varint; return OK;
    case WIRE_BOOL: *(bool *)at = piece->varint != 0; return OK;
    case WIRE_BLOBS:
    case WIRE_TEXTS: {
        struct wire_list *list = at;
        ((struct str *)list->items)[list->count++] = piece->bytes;
        return OK;
    }
    case WIRE_MESSAGE:
    case WIRE_POINTER:
    case WIRE_REPEATED:
    default: return decode_message(decoder, field, piece->bytes, depth, at);
    }
}

static status decode(const struct decoder *decoder, const struct wire_message *message,
                     struct str bytes, unsigned depth, void *out)
{
    struct cursor at = cursor_of(bytes);
    size_t hint = 0;
    TRY(reserve_lists(decoder, message, bytes, out));
    while (cursor_left(&at) > 0) {
        struct piece piece = {0};
        if (!read_piece(&at, &piece))
            return malformed(decoder);
        const struct wire_field *field = find_field(message, &piece, &hint);
        if (field != NULL)
            TRY(decode_field(decoder, field, &piece, depth, out));
    }
    return OK;
}

status wire_decode(const struct wire_message *message, struct str bytes, struct arena *arena,
                   struct diag *diag, void *out)
{
    const struct decoder decoder = {arena, diag};
    memset(out, 0, message->size);
    if (bytes.size == 0)
        return OK;
    return decode(&decoder, message, bytes, WIRE_DEPTH_MAX, out);
}

/* --- encoding --- */

static size_t varint_size(uint64_t value)
{
    size_t bits = 64 - (size_t)__builtin_clzll(value | 1);
    return (bits + 6) / 7;
}

static char *varint_before(char *end, uint64_t value)
{
    char *start = value < 0x80 ? end - 1 : end - varint_size(value);
    for (char *at = start; at + 1 < end; at++, value >>= 7)
        *at = (char)(unsigned char)(value | 0x80);
    end[-1] = (char)value;
    return start;
}

static uint64_t tag_of(const struct wire_field *field)
{
    return (uint64_t)field->number << 3 | (uint64_t)type_of(field->kind);
}

static bool is_chosen(const struct wire_field *field, const void *from)
{
    const int32_t *chosen = member_const(from, field->case_offset);
    return field->case_value == 0 || *chosen == field->case_value;
}

/* The value of a varint field; negative numbers are ten bytes long, also those of 32 bits. */
static uint64_t varint_of(const struct wire_field *field, const void *at)
{
    if (field->kind == WIRE_INT64 || field->kind == WIRE_UINT64)
        return *(const uint64_t *)at;
    if (field->kind == WIRE_UINT32 || field->kind == WIRE_FLAGS)
        return *(const uint32_t *)at;
    if (field->kind == WIRE_BOOL)
        return *(const bool *)at ? 1 : 0;
    return (uint64_t)(int64_t)*(const int32_t *)at;
}

static size_t delimited_size(const struct wire_field *field, size_t size)
{
    return varint_size(tag_of(field)) + varint_size(size) + size;
}

static size_t list_size(const struct wire_field *field, const struct wire_list *list)
{
    size_t total = 0;
    for (size_t i = 0; i < list->count; i++) {
        const void *item = member_const(list->items, i * wire_item_size(field));
        total += delimited_size(field, field->message == NULL ? ((const struct str *)item)->size
                                                              : wire_size(field->message, item));
    }
    return total;
}

/* Default values are left out, except in a oneof, where the field shows which one is set. */
static inline bool is_set(const struct wire_field *field, const void *from)
{
    const void *at = member_const(from, field->offset);
    if (!is_chosen(field, from))
        return false;
    if (field->case_value != 0 || field->kind == WIRE_MESSAGE)
        return true;
    if (wire_is_list(field))
        return ((const struct wire_list *)at)->count > 0;
    if (field->kind <= WIRE_STRING)
        return ((const struct str *)at)->size > 0;
    if (field->kind == WIRE_POINTER)
        return *(void *const *)at != NULL;
    return varint_of(field, at) != 0;
}

bool wire_has(const struct wire_field *field, const void *from)
{
    return is_set(field, from);
}

static size_t field_size(const struct wire_field *field, const void *from)
{
    const void *at = member_const(from, field->offset);
    if (wire_is_list(field))
        return list_size(field, at);
    if (field->kind <= WIRE_STRING)
        return delimited_size(field, ((const struct str *)at)->size);
    if (field->kind == WIRE_MESSAGE)
        return delimited_size(field, wire_size(field->message, at));
    if (field->kind == WIRE_POINTER)
        return delimited_size(field, wire_size(field->message, *(void *const *)at));
    if (field->kind == WIRE_FLAGS)
        return delimited_size(field, (size_t)__builtin_popcountll(varint_of(field, at)));
    return varint_size(tag_of(field)) + varint_size(varint_of(field, at));
}

size_t wire_size(const struct wire_message *message, const void *from)
{
    size_t total = 0;
    for (size_t i = 0; i < message->field_count; i++)
        if (is_set(&message->fields[i], from))
            total += field_size(&message->fields[i], from);
    return total;
}

static char *message_before(char *end, const struct wire_message *message, const void *from);

/* Writes tag and length in front of [start, end). */
static char *prefix_before(char *start, const char *end, const struct wire_field *field)
{
    return varint_before(varint_before(start, (uint64_t)(end - start)), tag_of(field));
}

static char *text_before(char *end, const struct wire_field *field, struct str text)
{
    char *start = end - text.size;
    if (text.size > 0)
        memcpy(start, text.data, text.size);
    return prefix_before(start, end, field);
}

static char *item_before(char *end, const struct wire_field *field, const void *item)
{
    if (field->message == NULL)
        return text_before(end, field, *(const struct str *)item);
    return prefix_before(message_before(end, field->message, item), end, field);
}

static char *list_before(char *end, const struct wire_field *field, const struct wire_list *list)
{
    for (size_t i = list->count; i-- > 0;)
        end = item_before(end, field, member_const(list->items, i * wire_item_size(field)));
    return end;
}

static char *flags_before(char *end, const struct wire_field *field, uint64_t flags)
{
    char *start = end;
    for (unsigned value = 32; value-- > 0;)
        if ((flags >> value & 1) != 0)
            start = varint_before(start, value);
    return prefix_before(start, end, field);
}

static char *field_before(char *end, const struct wire_field *field, const void *from)
{
    const void *at = member_const(from, field->offset);
    if (wire_is_list(field))
        return list_before(end, field, at);
    if (field->kind <= WIRE_STRING)
        return text_before(end, field, *(const struct str *)at);
    if (field->kind == WIRE_MESSAGE)
        return item_before(end, field, at);
    if (field->kind == WIRE_POINTER)
        return item_before(end, field, *(void *const *)at);
    if (field->kind == WIRE_FLAGS)
        return flags_before(end, field, varint_of(field, at));
    return varint_before(varint_before(end, varint_of(field, at)), tag_of(field));
}

static char *message_before(char *end, const struct wire_message *message, const void *from)
{
    for (size_t i = message->field_count; i-- > 0;)
        if (is_set(&message->fields[i], from))
            end = field_before(end, &message->fields[i], from);
    return end;
}

void wire_encode(const struct wire_message *message, const void *from, char *end)
{
    message_before(end, message, from);
}

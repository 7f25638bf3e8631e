/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_json.c - decodes and encodes a message as JSON, by its table (see etcd_wire.h).
 */
#include "base/base64.h"
#include "base/json.h"
#include "server/api/etcd/wire/etcd_wire.h"

/* --- decoding --- */

bool wire_json_take(struct str *input, struct str *out)
{
    size_t at = 0;
    size_t depth = 0;
    bool in_string = false;
    while (at < input->size && (unsigned char)input->data[at] <= ' ')
        at++;
    size_t first = at;
    for (bool is_done = false; at < input->size && !is_done; at++) {
        char c = input->data[at];
        if (in_string && c == '\\' && at + 1 < input->size)
            at++;
        else if (c == '"')
            in_string = !in_string;
        else if (!in_string && c == '{')
            depth++;
        else if (!in_string && c == '}')
            is_done = depth-- <= 1;
    }
    *out = str_slice(*input, first, at);
    *input = str_from_pos(*input, at);
    return out->size > 0;
}

struct decoder {
    struct arena *arena;
    struct diag *diag;
};

/* "range_end" is also written as "rangeEnd". */
static bool is_named(const char *name, struct str key)
{
    size_t at = 0;
    if (str_is(key, name))
        return true;
    for (; *name != '\0' && at < key.size; name++, at++) {
        bool is_capital = name[0] == '_' && name[1] >= 'a' && name[1] <= 'z';
        name += is_capital ? 1 : 0;
        if (key.data[at] != (is_capital ? *name - 'a' + 'A' : *name))
            return false;
    }
    return *name == '\0' && at == key.size;
}

static bool read_bytes(const struct decoder *decoder, const struct json *value, struct str *out)
{
    struct str text;
    return json_as_str(value, &text) && is_ok(base64_decode(decoder->arena, text, NULL, out));
}

static bool read_signed(const struct json *value, int64_t least, int64_t most, int64_t *out)
{
    struct str text;
    bool is_read = json_as_str(value, &text) ? str_to_i64(text, out) : json_as_i64(value, out);
    return is_read && *out >= least && *out <= most;
}

static bool read_small(const struct wire_field *field, const struct json *value, int32_t *out)
{
    struct str text;
    int64_t number = 0;
    bool is_unsigned = field->kind == WIRE_UINT32;
    for (size_t i = 0; field->values != NULL && i < field->values->count; i++)
        if (json_as_str(value, &text) && str_is(text, field->values->values[i])) {
            *out = (int32_t)i;
            return true;
        }
    if (!read_signed(value, is_unsigned ? 0 : INT32_MIN, is_unsigned ? UINT32_MAX : INT32_MAX,
                     &number))
        return false;
    *out = (int32_t)(uint32_t)number;
    return true;
}

static bool read_flags(const struct wire_field *field, const struct json *array, uint32_t *out)
{
    struct json_iter items = json_iter(array);
    const struct json *item;
    int32_t value = 0;
    if (!json_is(array, JSON_ARRAY))
        return false;
    while (json_next(&items, NULL, &item)) {
        if (!read_small(field, item, &value))
            return false;
        *out |= value >= 0 && value < 32 ? UINT32_C(1) << value : 0;
    }
    return true;
}

static bool read_scalar(const struct decoder *decoder, const struct wire_field *field,
                        const struct json *value, void *at)
{
    struct str text;
    if (field->kind == WIRE_BYTES || field->kind == WIRE_BLOBS)
        return read_bytes(decoder, value, at);
    if (field->kind == WIRE_STRING || field->kind == WIRE_TEXTS)
        return json_as_str(value, at);
    if (field->kind == WIRE_INT64)
        return read_signed(value, INT64_MIN, INT64_MAX, at);
    if (field->kind == WIRE_UINT64)
        return json_as_str(value, &text) ? str_to_u64(text, at) : json_as_u64(value, at);
    if (field->kind == WIRE_FLAGS)
        return read_flags(field, value, at);
    return field->kind == WIRE_BOOL ? json_as_bool(value, at) : read_small(field, value, at);
}

static status invalid(const struct decoder *decoder, const char *name)
{
    return FAIL(decoder->diag, INVALID, "the request has an invalid value for %s", name);
}

static status decode(const struct decoder *decoder, const struct wire_message *message,
                     const struct json *object, void *out);

static status decode_item(const struct decoder *decoder, const struct wire_field *field,
                          const struct json *value, void *at)
{
    if (field->message != NULL)
        return decode(decoder, field->message, value, at);
    return read_scalar(decoder, field, value, at) ? OK : invalid(decoder, field->name);
}

static status decode_field(const struct decoder *decoder, const struct wire_field *field,
                           const struct json *value, void *at)
{
    bool is_list = wire_is_list(field);
    if (!is_list && field->kind != WIRE_POINTER)
        return decode_item(decoder, field, value, at);
    if (is_list && !json_is(value, JSON_ARRAY))
        return invalid(decoder, field->name);
    size_t size = is_list ? wire_item_size(field) : field->message->size;
    char *items = arena_zalloc(decoder->arena, size * (is_list ? json_size(value) + 1 : 1));
    if (items == NULL)
        return NO_MEMORY(decoder->diag);
    if (!is_list) {
        *(void **)at = items;
        return decode_item(decoder, field, value, items);
    }
    *(struct wire_list *)at = (struct wire_list){items, json_size(value)};
    struct json_iter iter = json_iter(value);
    for (const struct json *item; json_next(&iter, NULL, &item); items += size)
        TRY(decode_item(decoder, field, item, items));
    return OK;
}

static status decode(const struct decoder *decoder, const struct wire_message *message,
                     const struct json *object, void *out)
{
    struct str key;
    const struct json *value;
    if (!json_is(object, JSON_OBJECT))
        return invalid(decoder, message->name);
    for (struct json_iter members = json_iter(object); json_next(&members, &key, &value);)
        for (size_t i = 0; i < message->field_count && !json_is_null(value); i++) {
            const struct wire_field *field = &message->fields[i];
            if (!is_named(field->name, key))
                continue;
            wire_choose(field, out);
            TRY(decode_field(decoder, field, value, (char *)out + field->offset));
        }
    return OK;
}

status wire_json_decode(const struct wire_message *message, struct str text, struct arena *arena,
                        struct diag *diag, void *out)
{
    const struct json_limits limits = json_limits_request();
    const struct json *object = NULL;
    memset(out, 0, message->size);
    TRY(json_parse(arena, text, &limits, diag, &object));
    return decode(&(const struct decoder){arena, diag}, message, object, out);
}

/* --- encoding --- */

static void write_bytes(struct buf *out, struct str bytes)
{
    struct str text = base64_encode(out->arena, bytes.data, bytes.size);
    if (text.data == NULL)
        out->failed = STATUS_NOMEM;
    buf_byte(out, '"');
    buf_str(out, text);
    buf_byte(out, '"');
}

static void write_small(struct buf *out, const struct wire_field *field, int32_t value)
{
    if (field->values != NULL && value >= 0 && (size_t)value < field->values->count)
        buf_printf(out, "\"%s\"", field->values->values[value]);
    else
        buf_i64(out, field->kind == WIRE_UINT32 ? (int64_t)(uint32_t)value : (int64_t)value);
}

static void write_flags(struct buf *out, const struct wire_field *field, uint32_t flags)
{
    for (int32_t value = 0, count = 0; value < 32; value++)
        if ((flags >> value & 1) != 0) {
            buf_byte(out, count++ == 0 ? '[' : ',');
            write_small(out, field, value);
        }
    buf_byte(out, ']');
}

/* Numbers of 64 bits are strings, since not every reader of JSON can hold them. */
static void write_large(struct buf *out, const struct wire_field *field, const void *at)
{
    buf_byte(out, '"');
    if (field->kind == WIRE_INT64)
        buf_i64(out, *(const int64_t *)at);
    else
        buf_u64(out, *(const uint64_t *)at);
    buf_byte(out, '"');
}

static void write_item(struct buf *out, const struct wire_field *field, const void *at)
{
    switch (field->kind) {
    case WIRE_BYTES:
    case WIRE_BLOBS: write_bytes(out, *(const struct str *)at); break;
    case WIRE_STRING:
    case WIRE_TEXTS: json_write_string(out, *(const struct str *)at); break;
    case WIRE_INT64:
    case WIRE_UINT64: write_large(out, field, at); break;
    case WIRE_INT32:
    case WIRE_UINT32:
    case WIRE_ENUM: write_small(out, field, *(const int32_t *)at); break;
    case WIRE_BOOL: buf_str(out, *(const bool *)at ? STR("true") : STR("false")); break;
    case WIRE_FLAGS: write_flags(out, field, *(const uint32_t *)at); break;
    case WIRE_POINTER: wire_json_encode(field->message, *(void *const *)at, out); break;
    case WIRE_MESSAGE:
    case WIRE_REPEATED: wire_json_encode(field->message, at, out); break;
    }
}

static void write_list(struct buf *out, const struct wire_field *field,
                       const struct wire_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        buf_byte(out, i == 0 ? '[' : ',');
        write_item(out, field, (const char *)list->items + i * wire_item_size(field));
    }
    buf_byte(out, ']');
}

void wire_json_encode(const struct wire_message *message, const void *from, struct buf *out)
{
    size_t count = 0;
    buf_byte(out, '{');
    for (size_t i = 0; i < message->field_count; i++) {
        const struct wire_field *field = &message->fields[i];
        const void *at = (const char *)from + field->offset;
        if (!wire_has(field, from))
            continue;
        buf_str(out, count++ == 0 ? STR("\"") : STR(",\""));
        buf_str(out, str_from(field->name));
        buf_str(out, STR("\":"));
        if (wire_is_list(field))
            write_list(out, field, at);
        else
            write_item(out, field, at);
    }
    buf_byte(out, '}');
}

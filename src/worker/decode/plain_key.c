/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plain_key.c - keys without a schema, in the forms of Kafka's own serializers. Numbers are
 * big-endian.
 */
#include "base/uuid.h"
#include "worker/decode/decoders.h"

static const struct {
    const char *name;
    enum shape_kind kind;
    size_t size; /* 0: any */
} forms[] = {[PIPELINE_KEY_AUTO] = {"auto", SHAPE_STRING, 0},
             [PIPELINE_KEY_STRING] = {"string", SHAPE_STRING, 0},
             [PIPELINE_KEY_BYTES] = {"bytes", SHAPE_BYTES, 0},
             [PIPELINE_KEY_SHORT] = {"short", SHAPE_INT, 2},
             [PIPELINE_KEY_INT] = {"int", SHAPE_INT, 4},
             [PIPELINE_KEY_LONG] = {"long", SHAPE_LONG, 8},
             [PIPELINE_KEY_FLOAT] = {"float", SHAPE_FLOAT, 4},
             [PIPELINE_KEY_DOUBLE] = {"double", SHAPE_DOUBLE, 8},
             [PIPELINE_KEY_UUID] = {"uuid", SHAPE_STRING, 0}};

static int64_t integer_of(struct str key)
{
    ASSERT(key.size > 0 && key.size <= sizeof(int64_t));
    uint64_t bits = (unsigned char)key.data[0] >= 0x80 ? UINT64_MAX : 0;
    for (size_t i = 0; i < key.size; i++)
        bits = bits << 8 | (unsigned char)key.data[i];
    return (int64_t)bits;
}

/* Most binary numbers are valid UTF-8, but few are without a control character. */
static bool is_text(struct str key)
{
    for (size_t i = 0; i < key.size; i++)
        if ((unsigned char)key.data[i] < ' ')
            return false;
    return str_is_utf8(key);
}

bool plain_key_is_number(struct str key, const struct json *value)
{
    int64_t number;
    return (key.size == 2 || key.size == 4 || key.size == 8) && json_as_i64(value, &number) &&
           number == integer_of(key);
}

status plain_key_row(struct row_text *row, enum pipeline_key_format format, struct str key,
                     struct shape *out)
{
    *out = (struct shape){.kind = forms[format].kind};
    if (format == PIPELINE_KEY_AUTO && !is_text(key))
        return FAIL(row->diag, INVALID,
                    "the key of the message is not UTF-8 text without control characters; say in "
                    "\"key-format\" what its %zu bytes are",
                    key.size);
    if (forms[format].size > 0 && key.size != forms[format].size)
        return FAIL(row->diag, INVALID,
                    "the key of the message has %zu bytes, but the \"key-format\" %s has %zu",
                    key.size, forms[format].name, forms[format].size);
    if (format == PIPELINE_KEY_UUID) {
        /* Kafka's serializer writes the text. Others write the bytes. */
        out->meaning = MEANS_UUID;
        out->kind = key.size == sizeof(struct uuid) ? SHAPE_FIXED : SHAPE_STRING;
    }
    if (forms[format].size == 0)
        return row_bytes(row, out, key);
    if (out->kind == SHAPE_INT || out->kind == SHAPE_LONG)
        return row_integer(row, out, integer_of(key));
    row_real(row, out->kind == SHAPE_FLOAT ? row_float_of((uint32_t)integer_of(key))
                                           : row_double_of((uint64_t)integer_of(key)));
    return OK;
}

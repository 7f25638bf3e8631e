/* SPDX-License-Identifier: Apache-2.0 */
/*
 * otlp.c - a span is written in one pass: each length inside it takes two bytes, which are filled
 * in afterwards. Protobuf allows such padded varints. All field numbers but one are below 16, so a
 * tag is one byte.
 */
#include "io/net/tracing/otlp.h"

#include <endian.h>

enum wire { VARINT = 0, FIXED64 = 1, BYTES = 2, FIXED32 = 5 };
enum {
    SCOPE_SPANS_SCOPE = 1,
    SCOPE_SPANS_SPAN = 2,
    FIELD_TRACE_ID = 1, /* of Span and Link */
    FIELD_SPAN_ID = 2,
    FIELD_TRACE_STATE = 3,
    FIELD_PARENT = 4,
    FIELD_NAME = 5,
    FIELD_KIND = 6,
    FIELD_BEGAN = 7,
    FIELD_ENDED = 8,
    FIELD_ATTRIBUTE = 9,
    FIELD_LINK = 13,
    FIELD_STATUS = 15,
    FIELD_FLAGS = 16,
    PAIR_KEY = 1,
    PAIR_VALUE = 2,
    VALUE_TEXT = 1,
    VALUE_NUMBER = 3,
    STATUS_FIELD_CODE = 3,
    CODE_ERROR = 2,
    FLAG_SAMPLED = 1,
    FLAG_KNOWS_REMOTE = 0x100,
    FLAG_REMOTE = 0x200
};
enum { NAME_MAX_BYTES = 200, STATE_MAX_BYTES = 512, ATTRIBUTE_OVERHEAD = 32 };

/* --- a span; each function returns where the next byte goes --- */

static char *put_tag(char *at, int field, enum wire wire)
{
    *at = (char)(field << 3 | (int)wire);
    return at + 1;
}

static char *put_raw(char *at, const void *bytes, size_t size)
{
    memcpy(at, bytes, size);
    return at + size;
}

/* Returns where the content begins. */
static char *begin_field(char *at, int field)
{
    return put_tag(at, field, BYTES) + 2;
}

static char *end_field(char *content, char *end)
{
    size_t size = (size_t)(end - content);
    content[-2] = (char)(size | 0x80);
    content[-1] = (char)(size >> 7);
    return end;
}

static char *put_bytes(char *at, int field, const void *bytes, size_t size)
{
    char *content = begin_field(at, field);
    return end_field(content, put_raw(content, bytes, size));
}

static char *put_varint(char *at, int field, uint64_t value)
{
    at = put_tag(at, field, VARINT);
    for (; value >= 0x80; value >>= 7)
        *at++ = (char)(value | 0x80);
    *at = (char)value;
    return at + 1;
}

static char *put_fixed(char *at, uint64_t value, size_t size)
{
    uint64_t little = htole64(value);
    return put_raw(at, &little, size);
}

static bool is_ascii(struct str text)
{
    uint64_t all = 0;
    size_t i = 0;
    for (uint64_t word; i + sizeof(word) <= text.size; i += sizeof(word)) {
        memcpy(&word, text.data + i, sizeof(word));
        all |= word;
    }
    for (; i < text.size; i++)
        all |= (unsigned char)text.data[i];
    return (all & UINT64_C(0x8080808080808080)) == 0;
}

/* A receiver refuses the whole batch for one text that is not UTF-8. */
static char *put_text(char *at, struct str text, size_t max)
{
    if (text.size == 0)
        return at;
    text = text.size > max ? str_cut(text, max) : text;
    char *end = put_raw(at, text.data, text.size);
    if (!is_ascii(text) && !str_is_utf8(text))
        for (; at < end; at++)
            *at = (unsigned char)*at < 0x80 ? *at : '?';
    return end;
}

static char *put_attribute(char *at, const struct span_attribute *attribute, size_t text_max)
{
    char *pair = begin_field(at, FIELD_ATTRIBUTE);
    at = put_bytes(pair, PAIR_KEY, attribute->key.data, attribute->key.size);
    char *value = begin_field(at, PAIR_VALUE);
    if (attribute->is_number) {
        at = put_varint(value, VALUE_NUMBER, attribute->number);
    } else {
        char *text = begin_field(value, VALUE_TEXT);
        at = end_field(text, put_text(text, attribute->text, text_max));
    }
    return end_field(pair, end_field(value, at));
}

static char *put_ids(char *at, const struct trace_context *context)
{
    at = put_bytes(at, FIELD_TRACE_ID, context->trace_id, sizeof(context->trace_id));
    return put_bytes(at, FIELD_SPAN_ID, context->span_id, sizeof(context->span_id));
}

static char *put_head(char *at, const struct otlp_span *whole)
{
    static const uint8_t nobody[8] = {0};
    const struct span *span = whole->span;
    const struct span_facts *facts = whole->facts;
    at = put_ids(at, &span->scope.context);
    if (memcmp(span->parent_id, nobody, sizeof(nobody)) != 0)
        at = put_bytes(at, FIELD_PARENT, span->parent_id, sizeof(span->parent_id));
    char *name = begin_field(at, FIELD_NAME);
    ASSERT(facts->name.size <= NAME_MAX_BYTES);
    at = put_raw(name, facts->name.data, facts->name.size);
    if (facts->subject.size > 0)
        at = put_text(put_raw(at, " ", 1), facts->subject, NAME_MAX_BYTES);
    at =
        put_varint(end_field(name, at), FIELD_KIND, facts->kind != 0 ? facts->kind : SPAN_INTERNAL);
    at = put_fixed(put_tag(at, FIELD_BEGAN, FIXED64), whole->began_unix_ns, 8);
    at = put_fixed(put_tag(at, FIELD_ENDED, FIXED64), whole->ended_unix_ns, 8);
    at = put_raw(put_tag(at, FIELD_FLAGS, FIXED32), "\1", 1); /* a tag of two bytes */
    return put_fixed(
        at, FLAG_SAMPLED | FLAG_KNOWS_REMOTE | (span->has_remote_parent ? FLAG_REMOTE : 0), 4);
}

static char *put_rare(char *at, const struct span_facts *facts)
{
    if (facts->trace_state.size > 0 && facts->trace_state.size <= STATE_MAX_BYTES) {
        char *state = begin_field(at, FIELD_TRACE_STATE);
        at = end_field(state, put_text(state, facts->trace_state, STATE_MAX_BYTES));
    }
    if (facts->link != NULL) {
        char *link = begin_field(at, FIELD_LINK);
        at = end_field(link, put_ids(link, facts->link));
    }
    if (facts->error.size > 0) {
        at = put_attribute(at, &SPAN_TEXT("error.type", facts->error), TRACING_TEXT_MAX);
        char *outcome = begin_field(at, FIELD_STATUS);
        at = end_field(outcome, put_varint(outcome, STATUS_FIELD_CODE, CODE_ERROR));
    }
    return at;
}

size_t otlp_write_span(const struct otlp_span *span, char out[OTLP_SPAN_BYTES_MAX])
{
    _Static_assert(2 * NAME_MAX_BYTES + STATE_MAX_BYTES + TRACING_TEXT_MAX + 256 <
                       OTLP_SPAN_BYTES_MAX,
                   "all but the attributes always fits");
    char *content = begin_field(out, SCOPE_SPANS_SPAN);
    char *at = put_rare(put_head(content, span), span->facts);
    for (size_t i = 0; i < span->facts->attribute_count; i++) {
        const struct span_attribute *attribute = &span->facts->attributes[i];
        size_t size = attribute->key.size + u64_min(attribute->text.size, span->text_max);
        if ((attribute->is_number || attribute->text.size > 0) &&
            (size_t)(at - out) + size + ATTRIBUTE_OVERHEAD <= OTLP_SPAN_BYTES_MAX)
            at = put_attribute(at, attribute, span->text_max);
    }
    return (size_t)(end_field(content, at) - out);
}

size_t otlp_span_size(const char *spans)
{
    return 3 + ((size_t)spans[1] & 0x7f) + ((size_t)(unsigned char)spans[2] << 7);
}

/* --- a request --- */

static void add_field(struct buf *out, int field, struct str content)
{
    buf_byte(out, (char)(field << 3 | BYTES));
    buf_text(out, content);
}

static struct buf inner(const struct buf *outer)
{
    struct buf buf;
    buf_init(&buf, outer->arena, SIZE_MAX);
    return buf;
}

static void add_message(struct buf *out, int field, const struct buf *message)
{
    add_field(out, field, buf_view(message));
    out->failed = out->failed != STATUS_OK ? out->failed : message->failed;
}

void otlp_write_request(const struct tracing_pairs *resource, struct str spans, struct buf *out)
{
    enum { REQUEST_RESOURCE_SPANS = 1, RESOURCE = 1, SCOPE_SPANS = 2, RESOURCE_ATTRIBUTE = 1 };
    enum { SCOPE_NAME = 1, SCOPE_VERSION = 2 };
    struct buf attributes = inner(out), scope = inner(out), scoped = inner(out), all = inner(out);
    for (size_t i = 0; i < resource->count; i++) {
        struct buf pair = inner(out), value = inner(out);
        if (!str_is_utf8(resource->items[i].value))
            continue;
        add_field(&value, VALUE_TEXT, resource->items[i].value);
        add_field(&pair, PAIR_KEY, resource->items[i].name);
        add_message(&pair, PAIR_VALUE, &value);
        add_message(&attributes, RESOURCE_ATTRIBUTE, &pair);
    }
    add_field(&scope, SCOPE_NAME, STR("tarn"));
    add_field(&scope, SCOPE_VERSION, STR(TARN_VERSION));
    add_message(&scoped, SCOPE_SPANS_SCOPE, &scope);
    buf_str(&scoped, spans);
    add_message(&all, RESOURCE, &attributes);
    add_message(&all, SCOPE_SPANS, &scoped);
    add_message(out, REQUEST_RESOURCE_SPANS, &all);
}

/* --- a response --- */

/* Finds field 1, which is the wanted one at both levels. */
static bool find_first_field(struct str message, enum wire wire, uint64_t *out_number,
                             struct str *out_bytes)
{
    struct cursor at = cursor_of(message);
    while (cursor_left(&at) > 0 && !at.failed) {
        uint64_t tag = cursor_varint(&at);
        switch (tag & 7) {
        case VARINT: *out_number = cursor_varint(&at); break;
        case BYTES: *out_bytes = cursor_text(&at); break;
        case FIXED64: (void)cursor_u64le(&at); break;
        case FIXED32: (void)cursor_u32le(&at); break;
        default: return false;
        }
        if (tag == (1U << 3 | wire))
            return !at.failed;
    }
    return false;
}

uint64_t otlp_read_rejected(struct str response)
{
    struct str partial = STR("");
    struct str other = STR("");
    uint64_t rejected = 0;
    bool found = find_first_field(response, BYTES, &rejected, &partial) &&
                 find_first_field(partial, VARINT, &rejected, &other);
    return found && rejected <= INT64_MAX ? rejected : 0;
}

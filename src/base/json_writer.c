/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_writer.c - JSON text into a buf, with the commas placed by the writer.
 *
 * I1  depth < JSON_WRITER_DEPTH; after_key is set only directly after a key in an object.
 */
#include "base/json.h"

static const char *escape_of(unsigned char c)
{
    switch (c) {
    case '"': return "\\\"";
    case '\\': return "\\\\";
    case '\b': return "\\b";
    case '\f': return "\\f";
    case '\n': return "\\n";
    case '\r': return "\\r";
    case '\t': return "\\t";
    default: return NULL;
    }
}

/* Whether one of eight bytes is a control character, a quote or a backslash. */
static bool has_escape(const char *at)
{
    const uint64_t ones = UINT64_C(0x0101010101010101);
    uint64_t word;
    memcpy(&word, at, sizeof(word));
    return ((((word ^ 2 * ones) - 0x21 * ones) | ((word ^ '\\' * ones) - ones)) & ~word &
            0x80 * ones) != 0;
}

void json_write_string(struct buf *buf, struct str s)
{
    static const char hex[] = "0123456789abcdef";
    char piece[256]; /* a text that holds JSON has an escape every few bytes */
    size_t plain = 0, used = 0;
    buf_byte(buf, '"');
    while (s.size - plain >= sizeof(uint64_t) && !has_escape(s.data + plain))
        plain += sizeof(uint64_t);
    buf_append(buf, s.data, plain);
    for (size_t i = plain; i < s.size; i++) {
        unsigned char c = (unsigned char)s.data[i];
        if (c >= 0x20 && c != '"' && c != '\\') {
            piece[used++] = (char)c;
        } else if (escape_of(c) != NULL) {
            memcpy(piece + used, escape_of(c), 2);
            used += 2;
        } else {
            const char escaped[] = {'\\', 'u', '0', '0', hex[c >> 4], hex[c & 15]};
            memcpy(piece + used, escaped, sizeof(escaped));
            used += sizeof(escaped);
        }
        if (used >= sizeof(piece) - 8) {
            buf_append(buf, piece, used);
            used = 0;
        }
    }
    piece[used++] = '"';
    buf_append(buf, piece, used);
}

void json_writer_init(struct json_writer *w, struct buf *buf)
{
    *w = (struct json_writer){.buf = buf};
}

static void before_value(struct json_writer *w)
{
    if (w->after_key) {
        w->after_key = false;
        return;
    }
    if (w->depth == 0)
        return;
    ASSERT(!w->is_object[w->depth - 1]);
    if (w->has_items[w->depth - 1])
        buf_byte(w->buf, ',');
    w->has_items[w->depth - 1] = true;
}

static void open_level(struct json_writer *w, bool is_object)
{
    before_value(w);
    ASSERT(w->depth < JSON_WRITER_DEPTH);
    w->is_object[w->depth] = is_object;
    w->has_items[w->depth] = false;
    w->depth++;
    buf_byte(w->buf, is_object ? '{' : '[');
}

void jw_object(struct json_writer *w)
{
    open_level(w, true);
}

void jw_array(struct json_writer *w)
{
    open_level(w, false);
}

void jw_end(struct json_writer *w)
{
    ASSERT(w->depth > 0 && !w->after_key);
    w->depth--;
    buf_byte(w->buf, w->is_object[w->depth] ? '}' : ']');
}

void jw_key_str(struct json_writer *w, struct str key)
{
    ASSERT(w->depth > 0 && w->is_object[w->depth - 1] && !w->after_key);
    if (w->has_items[w->depth - 1])
        buf_byte(w->buf, ',');
    w->has_items[w->depth - 1] = true;
    json_write_string(w->buf, key);
    buf_byte(w->buf, ':');
    w->after_key = true;
}

void jw_key(struct json_writer *w, const char *key)
{
    jw_key_str(w, str_from(key));
}

void jw_str(struct json_writer *w, struct str value)
{
    before_value(w);
    json_write_string(w->buf, value);
}

void jw_cstr(struct json_writer *w, const char *value)
{
    jw_str(w, str_from(value));
}

void jw_i64(struct json_writer *w, int64_t value)
{
    before_value(w);
    buf_i64(w->buf, value);
}

void jw_u64(struct json_writer *w, uint64_t value)
{
    before_value(w);
    buf_u64(w->buf, value);
}

void jw_bool(struct json_writer *w, bool value)
{
    before_value(w);
    buf_str(w->buf, value ? STR("true") : STR("false"));
}

void jw_null(struct json_writer *w)
{
    before_value(w);
    buf_str(w->buf, STR("null"));
}

void jw_raw(struct json_writer *w, struct str json)
{
    before_value(w);
    buf_str(w->buf, json);
}

void jw_value(struct json_writer *w, const struct json *value)
{
    before_value(w);
    json_write(w->buf, value);
}

static bool is_named(struct str key, const char *const *names)
{
    for (; names != NULL && *names != NULL; names++)
        if (str_is(key, *names))
            return true;
    return false;
}

size_t jw_members(struct json_writer *w, const struct json *object, const char *const *skip)
{
    struct json_iter iter = json_iter(object);
    const struct json *value;
    struct str key;
    size_t count = 0;
    while (json_next(&iter, &key, &value)) {
        if (is_named(key, skip))
            continue;
        jw_key_str(w, key);
        jw_value(w, value);
        count++;
    }
    return count;
}

void jw_put_str(struct json_writer *w, const char *key, struct str value)
{
    jw_key(w, key);
    jw_str(w, value);
}

void jw_put_cstr(struct json_writer *w, const char *key, const char *value)
{
    jw_key(w, key);
    jw_cstr(w, value);
}

void jw_put_i64(struct json_writer *w, const char *key, int64_t value)
{
    jw_key(w, key);
    jw_i64(w, value);
}

void jw_put_u64(struct json_writer *w, const char *key, uint64_t value)
{
    jw_key(w, key);
    jw_u64(w, value);
}

void jw_put_bool(struct json_writer *w, const char *key, bool value)
{
    jw_key(w, key);
    jw_bool(w, value);
}

void jw_put_raw(struct json_writer *w, const char *key, struct str value)
{
    jw_key(w, key);
    jw_raw(w, value);
}

void jw_put_value(struct json_writer *w, const char *key, const struct json *value)
{
    jw_key(w, key);
    jw_value(w, value);
}

void jw_put_object(struct json_writer *w, const char *key)
{
    jw_key(w, key);
    jw_object(w);
}

void jw_put_array(struct json_writer *w, const char *key)
{
    jw_key(w, key);
    jw_array(w);
}

void jw_put_nonempty(struct json_writer *w, const char *key, struct str value)
{
    if (value.size > 0)
        jw_put_str(w, key, value);
}

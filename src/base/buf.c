/* SPDX-License-Identifier: Apache-2.0 */
/*
 * buf.c - growing buffers and reading cursors.
 *
 * I1  size <= capacity <= max; data holds `size` valid bytes.
 * I2  After its first failure a buffer keeps that failure, and its contents never change again.
 */
#include "base/buf.h"

#include <stdarg.h>
#include <stdio.h>

enum { CAPACITY_MIN = 256 };

void buf_init(struct buf *buf, struct arena *arena, size_t max)
{
    *buf = (struct buf){.arena = arena, .max = max};
}

static bool buf_grow(struct buf *buf, size_t need)
{
    if (need > buf->max) {
        buf->failed = STATUS_TOO_LARGE;
        return false;
    }
    size_t capacity = buf->capacity < CAPACITY_MIN ? CAPACITY_MIN : buf->capacity * 2;
    if (capacity < need)
        capacity = need;
    if (capacity > buf->max)
        capacity = buf->max;
    char *data = arena_alloc(buf->arena, capacity);
    if (data == NULL) {
        buf->failed = STATUS_NOMEM;
        return false;
    }
    if (buf->size > 0)
        memcpy(data, buf->data, buf->size);
    buf->data = data;
    buf->capacity = capacity;
    return true;
}

static inline bool has_room(const struct buf *buf, size_t size)
{
    return LIKELY(buf->failed == STATUS_OK && buf->capacity - buf->size >= size);
}

static bool make_room(struct buf *buf, size_t size)
{
    if (buf->failed == STATUS_OK && size > SIZE_MAX / 4)
        buf->failed = STATUS_TOO_LARGE;
    return buf->failed == STATUS_OK && buf_grow(buf, buf->size + size);
}

char *buf_reserve(struct buf *buf, size_t size)
{
    return has_room(buf, size) || make_room(buf, size) ? buf->data + buf->size : NULL;
}

void buf_append(struct buf *buf, const void *data, size_t size)
{
    if (size == 0 || !(has_room(buf, size) || make_room(buf, size)))
        return;
    buf->size += size;
    memcpy(buf->data + buf->size - size, data, size);
}

void buf_byte(struct buf *buf, char c)
{
    if (has_room(buf, 1) || make_room(buf, 1))
        buf->data[buf->size++] = c;
}

void buf_u64(struct buf *buf, uint64_t value)
{
    size_t size = 1;
    for (uint64_t power = 10; size < 20 && value >= power; power *= 10)
        size++;
    if (!has_room(buf, size) && !make_room(buf, size))
        return;
    char *digits = buf->data + buf->size;
    buf->size += size;
    for (; size > 0; value /= 10)
        digits[--size] = (char)('0' + value % 10);
}

void buf_i64(struct buf *buf, int64_t value)
{
    if (value < 0)
        buf_byte(buf, '-');
    buf_u64(buf, value < 0 ? 0 - (uint64_t)value : (uint64_t)value);
}

void buf_u32le(struct buf *buf, uint32_t value)
{
    unsigned char bytes[4];
    for (unsigned i = 0; i < sizeof(bytes); i++)
        bytes[i] = (unsigned char)(value >> (8 * i));
    buf_append(buf, bytes, sizeof(bytes));
}

void buf_u64le(struct buf *buf, uint64_t value)
{
    unsigned char bytes[8];
    for (unsigned i = 0; i < sizeof(bytes); i++)
        bytes[i] = (unsigned char)(value >> (8 * i));
    buf_append(buf, bytes, sizeof(bytes));
}

void buf_varint(struct buf *buf, uint64_t value)
{
    char spare[10];
    bool fits = has_room(buf, sizeof(spare));
    char *bytes = fits ? buf->data + buf->size : spare;
    size_t size = 0;
    for (; value >= 0x80; value >>= 7)
        bytes[size++] = (char)(unsigned char)((value & 0x7f) | 0x80);
    bytes[size++] = (char)(unsigned char)value;
    if (fits)
        buf->size += size;
    else
        buf_append(buf, spare, size);
}

void buf_shell_word(struct buf *buf, struct str word)
{
    bool is_plain = word.size > 0;
    for (size_t i = 0; i < word.size; i++)
        is_plain &= char_is_alphanumeric(word.data[i]) || str_find(STR("._-/:"), word.data[i]) >= 0;
    buf_str(buf, is_plain ? STR(" ") : STR(" '"));
    for (size_t i = 0; i < word.size; i++)
        buf_str(buf, word.data[i] == '\'' ? STR("'\\''") : str_slice(word, i, i + 1));
    buf_str(buf, is_plain ? STR("") : STR("'"));
}

void buf_printf(struct buf *buf, const char *format, ...)
{
    size_t room = buf->failed == STATUS_OK ? buf->capacity - buf->size : 0;
    va_list args;
    va_start(args, format);
    int size = vsnprintf(room == 0 ? NULL : buf->data + buf->size, room, format, args);
    va_end(args);
    ASSERT(size >= 0);
    if ((size_t)size < room) {
        buf->size += (size_t)size;
        return;
    }
    char *to = buf_reserve(buf, (size_t)size + 1);
    if (to == NULL)
        return;
    va_start(args, format);
    (void)vsnprintf(to, (size_t)size + 1, format, args);
    va_end(args);
    buf->size += (size_t)size;
}

void buf_clear(struct buf *buf)
{
    buf->size = 0;
    buf->failed = STATUS_OK;
}

status buf_finish(const struct buf *buf, const char *what, struct diag *diag)
{
    if (buf->failed == STATUS_TOO_LARGE)
        return FAIL(diag, TOO_LARGE, "%s exceeds the limit of %zu bytes", what, buf->max);
    if (buf->failed != STATUS_OK)
        return FAIL(diag, NOMEM, "could not build %s: memory budget exhausted", what);
    return OK;
}

uint64_t cursor_varint(struct cursor *cursor)
{
    uint64_t value = 0;
    const unsigned char *at = cursor->at;
    for (unsigned shift = 0; shift < 64 && at < cursor->end && !cursor->failed; shift += 7) {
        uint8_t byte = *at++;
        if (shift == 63 && byte > 1)
            break;
        value |= (uint64_t)(byte & 0x7f) << shift;
        if ((byte & 0x80) == 0) {
            cursor->at = at;
            return value;
        }
    }
    cursor->at = at;
    cursor->failed = true;
    return 0;
}

void buf_text(struct buf *buf, struct str s)
{
    buf_varint(buf, s.size);
    buf_str(buf, s);
}

struct str cursor_text(struct cursor *cursor)
{
    return cursor_bytes(cursor, cursor_varint(cursor));
}

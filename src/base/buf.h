/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * buf.h - a growing byte buffer with a maximum, in an arena.
 *
 * Callers need not check each append. After the first failure, later appends do nothing, and
 * buf_finish() returns that failure. (curl's dynbuf works so.)
 */
#include "base/arena.h"

struct buf {
    struct arena *arena;
    char *data;
    size_t size;
    size_t capacity;
    size_t max;
    int32_t failed; /* STATUS_OK, STATUS_NOMEM or STATUS_TOO_LARGE */
};

void buf_init(struct buf *buf, struct arena *arena, size_t max);
void buf_append(struct buf *buf, const void *data, size_t size);
static inline void buf_str(struct buf *buf, struct str s)
{
    buf_append(buf, s.data, s.size);
}
void buf_byte(struct buf *buf, char c);
void buf_u64(struct buf *buf, uint64_t value); /* decimal */
void buf_i64(struct buf *buf, int64_t value);  /* decimal */
void buf_u32le(struct buf *buf, uint32_t value);
void buf_u64le(struct buf *buf, uint64_t value);
void buf_varint(struct buf *buf, uint64_t value); /* LEB128, at most 10 bytes */
void buf_text(struct buf *buf, struct str s);     /* its size as a varint, then its bytes */
/* Appends a space and the word, in quotes if a shell would change it. */
void buf_shell_word(struct buf *buf, struct str word);
TN_PRINTF(2, 3) void buf_printf(struct buf *buf, const char *format, ...);
/* Makes room for `size` more bytes. The caller writes them and adds to buf->size. NULL: it failed,
 * which buf_finish() returns, too. */
char *buf_reserve(struct buf *buf, size_t size);
void buf_clear(struct buf *buf);

static inline struct str buf_view(const struct buf *buf)
{
    return (struct str){buf->data == NULL ? "" : buf->data, buf->size};
}

/* A buffer that holds an array. */
#define BUF_ITEMS(buf, type) ((type *)(void *)(buf).data)
#define BUF_COUNT(buf, type) ((buf).size / sizeof(type))

/* OK, or why the first failing append failed. `what` names the buffer's content in the message. */
status buf_finish(const struct buf *buf, const char *what, struct diag *diag);

/* A reading cursor over bytes from disk or network. After one failed read all reads fail. */
struct cursor {
    const unsigned char *at;
    const unsigned char *end;
    bool failed;
};

static inline struct cursor cursor_of(struct str s)
{
    const unsigned char *at = (const unsigned char *)s.data;
    return (struct cursor){at, at + s.size, false};
}

static inline size_t cursor_left(const struct cursor *cursor)
{
    return (size_t)(cursor->end - cursor->at);
}

/* Borrowed from the input; empty when failed. */
static inline struct str cursor_bytes(struct cursor *cursor, uint64_t size)
{
    if (UNLIKELY(cursor->failed || cursor_left(cursor) < size)) {
        cursor->failed = true;
        return (struct str){"", 0};
    }
    cursor->at += size;
    return (struct str){(const char *)cursor->at - size, (size_t)size};
}

/* A little-endian number of at most 8 bytes; 0 when failed. */
static inline uint64_t cursor_number(struct cursor *cursor, size_t size)
{
    _Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the first byte is the lowest");
    uint64_t value = 0;
    struct str bytes = cursor_bytes(cursor, size);
    if (bytes.size == size)
        memcpy(&value, bytes.data, size);
    return value;
}

static inline uint8_t cursor_u8(struct cursor *cursor)
{
    return (uint8_t)cursor_number(cursor, 1);
}

static inline uint32_t cursor_u32le(struct cursor *cursor)
{
    return (uint32_t)cursor_number(cursor, 4);
}

static inline uint64_t cursor_u64le(struct cursor *cursor)
{
    return cursor_number(cursor, 8);
}

uint64_t cursor_varint(struct cursor *cursor);
struct str cursor_text(struct cursor *cursor); /* as buf_text writes it */

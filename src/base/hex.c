/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hex.c - writes bytes as hexadecimal digits.
 */
#include "base/hex.h"

void hex_write(char *out, const void *data, size_t size)
{
    static const char digits[] = "0123456789abcdef";
    const unsigned char *bytes = data;
    for (size_t i = 0; i < size; i++) {
        out[2 * i] = digits[bytes[i] >> 4];
        out[2 * i + 1] = digits[bytes[i] & 15];
    }
}

void hex_append(struct buf *buf, const void *data, size_t size)
{
    char *room = size == 0 ? NULL : buf_reserve(buf, 2 * size);
    if (room == NULL)
        return;
    hex_write(room, data, size);
    buf->size += 2 * size;
}

struct str hex_encode(struct arena *arena, const void *data, size_t size)
{
    char *text = arena_alloc(arena, 2 * size + 1);
    if (text == NULL)
        return (struct str){NULL, 0};
    hex_write(text, data, size);
    text[2 * size] = '\0';
    return (struct str){text, 2 * size};
}

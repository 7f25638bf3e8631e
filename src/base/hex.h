/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * hex.h - hexadecimal digits.
 */
#include "base/buf.h"

/* The value of a digit, small or capital; -1: not a digit. */
static inline int hex_digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

/* Reads an id of at most 16 small digits. */
static inline bool hex_id_read(struct str text, uint64_t *out)
{
    uint64_t value = 0;
    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];
        if (hex_digit(c) < 0 || (c >= 'A' && c <= 'F'))
            return false;
        value = value << 4 | (uint64_t)hex_digit(c);
    }
    *out = value;
    return text.size > 0 && text.size <= 16;
}

/* Two small digits for each byte. `out` has room for them, and gets no NUL. */
void hex_write(char *out, const void *data, size_t size);
void hex_append(struct buf *buf, const void *data, size_t size);
/* In the arena, with a NUL at the end; data == NULL: no memory. */
struct str hex_encode(struct arena *arena, const void *data, size_t size);

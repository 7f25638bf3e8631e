/* SPDX-License-Identifier: Apache-2.0 */
/*
 * base64.c - encodes and decodes base64 (RFC 4648).
 */
#include "base/base64.h"

#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

static struct str encode(struct arena *arena, const unsigned char *bytes, size_t size,
                         bool for_urls)
{
    const char *digits = for_urls ? LETTERS "-_" : LETTERS "+/";
    char *text = arena_alloc(arena, (size + 2) / 3 * 4 + 1);
    size_t at = 0;
    if (text == NULL)
        return (struct str){NULL, 0};
    for (size_t i = 0; i < size; i += 3) {
        size_t have = u64_min(size - i, 3);
        uint32_t group = (uint32_t)bytes[i] << 16 | (have > 1 ? (uint32_t)bytes[i + 1] << 8 : 0) |
                         (have > 2 ? bytes[i + 2] : 0U);
        for (size_t j = 0; j <= have; j++)
            text[at++] = digits[group >> (18 - 6 * j) & 63];
    }
    while (!for_urls && at % 4 != 0)
        text[at++] = '=';
    text[at] = '\0';
    return (struct str){text, at};
}

struct str base64_encode(struct arena *arena, const void *data, size_t size)
{
    return encode(arena, data, size, false);
}

struct str base64url_encode(struct arena *arena, const void *data, size_t size)
{
    return encode(arena, data, size, true);
}

static int sextet(char c)
{
    if (c >= 'A' && c <= 'Z')
        return c - 'A';
    if (c >= 'a' && c <= 'z')
        return c - 'a' + 26;
    if (c >= '0' && c <= '9')
        return c - '0' + 52;
    return c == '+' || c == '-' ? 62 : c == '/' || c == '_' ? 63 : -1;
}

status base64_decode(struct arena *arena, struct str text, struct diag *diag, struct str *out)
{
    while (text.size > 0 && text.data[text.size - 1] == '=')
        text.size--;
    char *bytes = arena_alloc(arena, text.size + 1);
    size_t size = 0;
    uint32_t bits = 0;
    if (bytes == NULL)
        return NO_MEMORY(diag);
    if (text.size % 4 == 1)
        return FAIL(diag, INVALID, "a base64 text is cut short");
    for (size_t i = 0; i < text.size; i++) {
        int value = sextet(text.data[i]);
        if (value < 0)
            return FAIL(diag, INVALID, "a base64 text has an invalid character");
        bits = bits << 6 | (uint32_t)value;
        if (i % 4 != 0)
            bytes[size++] = (char)(unsigned char)(bits >> (6 - 2 * (i % 4)));
    }
    bytes[size] = '\0';
    *out = (struct str){bytes, size};
    return OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * percent.c - encodes and decodes the percent escapes of URLs and forms.
 */
#include "base/percent.h"

#include "base/hex.h"

static bool is_unreserved(char c)
{
    return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.' || c == '~';
}

void percent_escape(struct buf *buf, char c)
{
    static const char digits[] = "0123456789ABCDEF";
    const char text[] = {'%', digits[(unsigned char)c >> 4], digits[c & 15]};
    buf_append(buf, text, sizeof(text));
}

void percent_encode(struct buf *buf, struct str text, bool path)
{
    for (size_t i = 0; i < text.size; i++) {
        if (is_unreserved(text.data[i]) || (path && text.data[i] == '/'))
            buf_byte(buf, text.data[i]);
        else
            percent_escape(buf, text.data[i]);
    }
}

static bool is_escape(struct str text, size_t at)
{
    return text.data[at] == '%' && text.size - at > 2 && hex_digit(text.data[at + 1]) >= 0 &&
           hex_digit(text.data[at + 2]) >= 0;
}

bool percent_is_whole(struct str text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] == '%' && !is_escape(text, i))
            return false;
    return true;
}

static size_t decode_to(char *out, struct str text, char plus)
{
    size_t size = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (!is_escape(text, i)) {
            out[size++] = text.data[i] == '+' ? plus : text.data[i];
            continue;
        }
        out[size++] =
            (char)(unsigned char)(hex_digit(text.data[i + 1]) * 16 + hex_digit(text.data[i + 2]));
        i += 2;
    }
    return size;
}

size_t percent_decode_in_place(char *data, size_t size)
{
    return decode_to(data, (struct str){data, size}, '+');
}

static struct str decode(struct arena *arena, struct str text, char plus)
{
    char *out = arena_alloc(arena, text.size + 1);
    if (out == NULL)
        return (struct str){NULL, 0};
    size_t size = decode_to(out, text, plus);
    out[size] = '\0';
    return (struct str){out, size};
}

struct str percent_decode(struct arena *arena, struct str text)
{
    return decode(arena, text, '+');
}

struct str percent_decode_form(struct arena *arena, struct str text)
{
    return decode(arena, text, ' ');
}

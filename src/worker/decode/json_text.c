/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_text.c - JSON as programs write it, beyond RFC 8259: with a byte order mark, in UTF-16
 * behind one, and with NaN and Infinity, as Python and Jackson write them.
 *
 * A text is only rewritten after it has failed to parse, so usual messages pay nothing.
 */
#include "worker/decode/decoders.h"

static void write_utf8(uint32_t c, struct buf *out)
{
    static const uint8_t starts[] = {0, 0xc0, 0xe0, 0xf0};
    int more = (c >= 0x80) + (c >= 0x800) + (c >= 0x10000);
    buf_byte(out, (char)(starts[more] | c >> (6 * more)));
    while (more-- > 0)
        buf_byte(out, (char)(0x80 | (c >> (6 * more) & 0x3f)));
}

static uint32_t unit_at(struct str text, size_t at)
{
    const unsigned char *bytes = (const unsigned char *)text.data;
    size_t high = bytes[0] == 0xff;
    return at + 1 < text.size ? (uint32_t)bytes[at + high] << 8 | bytes[at + 1 - high] : 0;
}

/* A lone surrogate or a half unit gives bytes that the parser refuses. */
static void write_from_utf16(struct str text, struct buf *out)
{
    for (size_t at = 2; at < text.size; at += 2) {
        uint32_t c = unit_at(text, at), next = unit_at(text, at + 2);
        if (c >> 10 == 0xd800 >> 10 && next >> 10 == 0xdc00 >> 10) {
            c = 0x10000 + ((c & 0x3ff) << 10 | (next & 0x3ff));
            at += 2;
        }
        write_utf8(c, out);
    }
}

/* The length of the word that begins the text, or 0. */
static size_t word_size(struct str text)
{
    static const char *const words[] = {"NaN", "Infinity", "-Infinity"};
    for (size_t i = 0; i < COUNTOF(words); i++)
        if (str_starts(text, str_from(words[i])))
            return strlen(words[i]);
    return 0;
}

/* Puts the words into quotes where they are values. Returns whether there was one. */
static bool quote_words(struct str text, struct buf *out)
{
    size_t written = 0;
    bool is_in_string = false;
    for (size_t at = 0; at < text.size; at++) {
        size_t size = is_in_string ? 0 : word_size(str_from_pos(text, at));
        if (size > 0 && !str_starts(str_trim(str_from_pos(text, at + size)), STR(":"))) {
            buf_str(out, str_slice(text, written, at));
            json_write_string(out, str_slice(text, at, at + size));
            written = at + size;
            at = written - 1;
        } else if (is_in_string && text.data[at] == '\\') {
            at++;
        } else if (text.data[at] == '"') {
            is_in_string = !is_in_string;
        }
    }
    if (written > 0)
        buf_str(out, str_from_pos(text, written));
    return written > 0;
}

status json_text_parse(struct row_text *row, struct str text, struct arena *arena,
                       const struct json **out)
{
    if (UNLIKELY(text.size > 1 && (unsigned char)text.data[0] >= 0xef)) {
        if (str_starts(text, STR("\xef\xbb\xbf"))) {
            text = str_from_pos(text, 3);
        } else if (str_starts(text, STR("\xff\xfe")) || str_starts(text, STR("\xfe\xff"))) {
            write_from_utf16(text, &row->out);
            TRY(row_spend(row, 0));
            text = buf_view(&row->out);
            row_init(row, row->out.arena, row->diag);
        }
    }
    status result = row_parse(text, arena, row->diag, out);
    if (LIKELY(result.code != STATUS_INVALID) || !quote_words(str_trim(text), &row->out))
        return result;
    if (row->diag != NULL)
        diag_reset(row->diag);
    return row_finish(row, arena, out);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gzip.c - RFC 1952 through zlib, with bounded growth: a small file must not become gigabytes.
 */
#include "base/gzip.h"

#include "base/buf.h"

#include <limits.h>
#include <zlib.h>

/* With 32, zlib also knows its own wrapper (RFC 1950). */
enum { GZIP_WINDOW_BITS = 15 + 32, RATIO_MAX = 1000, PIECE_BYTES = 64 << 10 };

bool gzip_is(struct str bytes)
{
    return bytes.size >= 2 && (unsigned char)bytes.data[0] == 0x1f &&
           (unsigned char)bytes.data[1] == 0x8b;
}

static status inflate_all(z_stream *zlib, struct buf *out, struct diag *diag)
{
    for (int outcome = Z_OK; outcome != Z_STREAM_END;) {
        char *to = buf_reserve(out, PIECE_BYTES);
        if (to == NULL)
            return buf_finish(out, "the decompressed file", diag);
        zlib->next_out = (unsigned char *)to;
        zlib->avail_out = PIECE_BYTES;
        outcome = inflate(zlib, Z_NO_FLUSH);
        if (outcome != Z_OK && outcome != Z_STREAM_END)
            return FAIL(diag, INVALID, "the gzip file is damaged or cut short");
        out->size += PIECE_BYTES - zlib->avail_out;
    }
    return OK;
}

status gzip_inflate(struct str compressed, size_t size_max, struct arena *arena, struct diag *diag,
                    struct str *out)
{
    struct buf text;
    z_stream zlib = {0};
    size_t ratio_max =
        compressed.size > SIZE_MAX / RATIO_MAX ? SIZE_MAX : compressed.size * RATIO_MAX;
    if (compressed.size > INT_MAX)
        return FAIL(diag, TOO_LARGE, "a gzip file of %zu bytes is too large", compressed.size);
    buf_init(&text, arena, (size_max < ratio_max ? size_max : ratio_max) + PIECE_BYTES);
    zlib.next_in = (unsigned char *)(uintptr_t)compressed.data; /* zlib only reads */
    zlib.avail_in = (uInt)compressed.size;
    if (inflateInit2(&zlib, GZIP_WINDOW_BITS) != Z_OK)
        return NO_MEMORY(diag);
    status result = inflate_all(&zlib, &text, diag);
    (void)inflateEnd(&zlib);
    TRY(result);
    *out = buf_view(&text);
    return OK;
}

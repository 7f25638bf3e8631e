/* SPDX-License-Identifier: Apache-2.0 */
/*
 * avro_codec.c - decompresses and compresses a block of an Avro file.
 *
 * Only snappy stores the decompressed size. For the others the output grows up to a limit that
 * depends on the input, so that a small file cannot become gigabytes.
 *
 * deflate is RFC 1951 without a wrapper. Python's writers cut the data out of a zlib stream and
 * leave most of the checksum at its end, so a few surplus bytes are allowed. snappy is one raw
 * block and the CRC-32 of what it holds, big-endian; zstandard is any number of frames.
 */
#include "base/snappy.h"
#include "table/avro/avro_internal.h"
#include "table/avro/avro_write.h"

#include <isa-l/crc.h>
#include <isa-l/igzip_lib.h>
#include <limits.h>
#include <zstd.h>

enum { SMALL_BYTES = 1 << 20, PIECE_BYTES = 64 << 10, CRC_BYTES = 4, ZLIB_TRAILER_BYTES = 4 };

static size_t unpacked_max(size_t packed_size)
{
    uint64_t by_ratio = (uint64_t)packed_size * AVRO_RATIO_MAX + SMALL_BYTES;
    return (size_t)u64_min(by_ratio, AVRO_BLOCK_BYTES_MAX);
}

static status damaged(struct diag *diag, const char *codec, const char *why)
{
    return FAIL(diag, INVALID, "an Avro block cannot be unpacked (%s): %s", codec, why);
}

/* Reaching the size limit is an error in the file. Lack of memory is not. */
static status finish(const struct buf *out, const char *codec, struct diag *diag)
{
    if (out->failed == STATUS_TOO_LARGE)
        return damaged(diag, codec, "it would become too large");
    return buf_finish(out, "an Avro block", diag);
}

/* ISA-L reads some bytes beyond the end of the data. They count as unread. */
static size_t bytes_behind(const struct inflate_state *state)
{
    return state->avail_in + (size_t)state->read_in_length / 8;
}

static status inflate_all(struct inflate_state *state, struct buf *out, struct diag *diag)
{
    while (state->block_state != ISAL_BLOCK_FINISH) {
        /* The output doubles each time, and grows in small steps near the limit. */
        bool is_small = out->size < PIECE_BYTES || out->size * 2 > out->max;
        uint32_t room = (uint32_t)(is_small ? PIECE_BYTES : out->size);
        if (out->capacity > out->size)
            room = (uint32_t)(out->capacity - out->size);
        char *to = buf_reserve(out, room);
        if (to == NULL)
            return finish(out, "deflate", diag);
        state->next_out = (unsigned char *)to;
        state->avail_out = room;
        if (isal_inflate(state) < ISAL_DECOMP_OK)
            return damaged(diag, "deflate", "wrong data");
        out->size += room - state->avail_out;
        if (state->avail_out > 0 && state->block_state != ISAL_BLOCK_FINISH)
            return damaged(diag, "deflate", "it ends early");
    }
    return bytes_behind(state) > ZLIB_TRAILER_BYTES
               ? damaged(diag, "deflate", "bytes follow its end")
               : OK;
}

static status unpack_deflate(struct str packed, struct arena *arena, struct buf *out,
                             struct diag *diag)
{
    union {
        const char *from;
        unsigned char *to;
    } input = {.from = packed.data}; /* ISA-L only reads it, but its type lacks the const */
    /* 90 KB, which need not be zeroed. */
    struct inflate_state *state = arena_alloc(arena, sizeof(*state));
    if (packed.size > INT_MAX)
        return damaged(diag, "deflate", "it is too large");
    if (state == NULL)
        return NO_MEMORY(diag);
    isal_inflate_init(state);
    state->next_in = input.to;
    state->avail_in = (uint32_t)packed.size;
    /* Manifests mostly shrink to a quarter or more. So their output need not move. */
    (void)buf_reserve(out, u64_min(u64_min(4 * packed.size, SMALL_BYTES) + PIECE_BYTES, out->max));
    return inflate_all(state, out, diag);
}

static status decompress_all(ZSTD_DCtx *context, struct str packed, struct buf *out,
                             struct diag *diag)
{
    ZSTD_inBuffer in = {packed.data, packed.size, 0};
    size_t left = 1;   /* of the current frame; 0: the frame is complete */
    bool full = false; /* the last piece was full: zstd may hold more output */
    while (in.pos < in.size || full) {
        char *room = buf_reserve(out, PIECE_BYTES);
        if (room == NULL)
            return finish(out, "zstandard", diag);
        ZSTD_outBuffer piece = {room, PIECE_BYTES, 0};
        left = ZSTD_decompressStream(context, &piece, &in);
        if (ZSTD_isError(left))
            return damaged(diag, "zstandard", ZSTD_getErrorName(left));
        out->size += piece.pos;
        full = left > 0 && piece.pos == piece.size;
    }
    return left == 0 ? OK : damaged(diag, "zstandard", "it ends early");
}

static status unpack_zstandard(struct str packed, struct buf *out, struct diag *diag)
{
    ZSTD_DCtx *context = ZSTD_createDCtx();
    if (context == NULL)
        return NO_MEMORY(diag);
    status result = decompress_all(context, packed, out, diag);
    ZSTD_freeDCtx(context);
    return result;
}

static uint32_t read_be32(const char *at)
{
    uint32_t value = 0;
    for (int i = 0; i < CRC_BYTES; i++)
        value = value << 8 | (unsigned char)at[i];
    return value;
}

static status unpack_snappy(struct str packed, struct buf *out, struct diag *diag)
{
    if (packed.size < CRC_BYTES)
        return damaged(diag, "snappy", "it has no checksum");
    struct str block = str_slice(packed, 0, packed.size - CRC_BYTES);
    size_t size = 0;
    TRY(snappy_size(block, diag, &size));
    if (size > unpacked_max(block.size))
        return damaged(diag, "snappy", "it would become too large");
    char *room = buf_reserve(out, size + 1);
    if (room == NULL)
        return finish(out, "snappy", diag);
    TRY(snappy_unpack(block, room, size, diag));
    out->size = size;
    uint32_t crc = crc32_gzip_refl(0, (const unsigned char *)room, size);
    if (crc != read_be32(packed.data + block.size))
        return damaged(diag, "snappy", "its checksum is wrong");
    return OK;
}

status avro__codec_parse(struct str name, struct diag *diag, enum avro_codec *out)
{
    static const char *const names[] = {[AVRO_CODEC_NULL] = "null",
                                        [AVRO_CODEC_DEFLATE] = "deflate",
                                        [AVRO_CODEC_SNAPPY] = "snappy",
                                        [AVRO_CODEC_ZSTANDARD] = "zstandard"};
    for (size_t i = 0; i < COUNTOF(names); i++) {
        if (str_is(name, names[i])) {
            *out = (enum avro_codec)i;
            return OK;
        }
    }
    return FAIL(diag, INVALID, "an Avro file has the codec %.*s, which this server cannot read",
                (int)u64_min(name.size, 64), name.data);
}

status avro__unpack(enum avro_codec codec, struct arena *arena, struct str packed,
                    struct diag *diag, struct str *out)
{
    struct buf buf;
    buf_init(&buf, arena, unpacked_max(packed.size) + PIECE_BYTES);
    switch (codec) {
    case AVRO_CODEC_NULL: *out = packed; return OK;
    case AVRO_CODEC_DEFLATE: TRY(unpack_deflate(packed, arena, &buf, diag)); break;
    case AVRO_CODEC_SNAPPY: TRY(unpack_snappy(packed, &buf, diag)); break;
    case AVRO_CODEC_ZSTANDARD: TRY(unpack_zstandard(packed, &buf, diag)); break;
    }
    *out = buf_view(&buf);
    return OK;
}

enum { PACK_LEVEL = 2, PACK_WORK_BYTES = ISAL_DEF_LVL2_DEFAULT, SIZE_BYTES_MAX = 10 };

/* The compressed bytes are written behind room for their size, then moved next to it. */
static status deflate_all(struct isal_zstream *stream, struct buf *out, struct diag *diag)
{
    size_t begin = out->size;
    if (buf_reserve(out, SIZE_BYTES_MAX) != NULL)
        out->size += SIZE_BYTES_MAX;
    while (stream->internal_state.state != ZSTATE_END) {
        char *to = buf_reserve(out, PIECE_BYTES);
        if (to == NULL)
            return buf_finish(out, "an Avro file", diag);
        stream->next_out = (unsigned char *)to;
        stream->avail_out = PIECE_BYTES;
        int outcome = isal_deflate(stream);
        ASSERT(outcome == COMP_OK); /* any other result means a wrong call */
        out->size += PIECE_BYTES - stream->avail_out;
    }
    size_t size = out->size - begin - SIZE_BYTES_MAX;
    const char *packed = out->data + begin + SIZE_BYTES_MAX;
    out->size = begin;
    avro_put_long(out, (int64_t)size);
    memmove(out->data + out->size, packed, size);
    out->size += size;
    return OK;
}

static status deflate(struct isal_zstream *stream, unsigned char *work, struct str plain,
                      struct buf *out, struct diag *diag)
{
    union {
        const char *from;
        unsigned char *to;
    } input = {.from = plain.data};
    ASSERT(plain.size <= UINT32_MAX);
    if (stream == NULL || work == NULL)
        return NO_MEMORY(diag);
    isal_deflate_init(stream);
    stream->level = PACK_LEVEL;
    stream->level_buf = work;
    stream->level_buf_size = PACK_WORK_BYTES;
    stream->end_of_stream = 1;
    stream->next_in = input.to;
    stream->avail_in = (uint32_t)plain.size;
    return deflate_all(stream, out, diag);
}

status avro__pack_deflate(struct buf *out, struct str plain, struct diag *diag)
{
    struct isal_zstream *stream = mem_alloc(sizeof(*stream));
    unsigned char *work = mem_alloc(PACK_WORK_BYTES);
    status result = deflate(stream, work, plain, out, diag);
    mem_free(work);
    mem_free(stream);
    return result;
}

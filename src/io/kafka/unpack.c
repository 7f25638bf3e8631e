/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unpack.c - Kafka's four codecs, into one buffer that is used again.
 */
#include "io/kafka/unpack.h"

#include "base/snappy.h"
#include "io/kafka/wire.h"

#include <isa-l/igzip_lib.h>
#include <lz4frame.h>
#include <zstd.h>

enum { ROOM_BYTES = 128 << 10, KEEP_BYTES = 16 << 20, SNAPPY_RATIO_MAX = 32 };

void unpacker_deinit(struct unpacker *u)
{
    mem_free(u->data);
    mem_free(u->gzip);
    (void)LZ4F_freeDecompressionContext(u->lz4);
    (void)ZSTD_freeDCtx(u->zstd);
}

static status no_memory(struct diag *diag)
{
    return FAIL(diag, NOMEM, "there is no memory to decompress it");
}

static status damaged(struct diag *diag, const char *codec, const char *why)
{
    return FAIL(diag, INVALID, "%s cannot decompress it: %s", codec, why);
}

static status make_room(struct unpacker *u, size_t room, struct diag *diag)
{
    if (u->capacity - u->size >= room)
        return OK;
    if (u->size + room > UNPACK_BYTES_MAX)
        return FAIL(diag, TOO_LARGE, "it has more than %d MiB", UNPACK_BYTES_MAX >> 20);
    size_t capacity = u64_min(2 * (u->size + room), UNPACK_BYTES_MAX);
    char *data = mem_realloc(u->data, capacity);
    if (data == NULL)
        return no_memory(diag);
    u->data = data;
    u->capacity = capacity;
    return OK;
}

static status unpack_gzip(struct unpacker *u, struct str packed, struct diag *diag)
{
    union {
        const char *from;
        unsigned char *to;
    } input = {packed.data}; /* ISA-L only reads it, but its type lacks the const */
    if (u->gzip == NULL && (u->gzip = mem_alloc(sizeof(*u->gzip))) == NULL)
        return no_memory(diag);
    isal_inflate_init(u->gzip);
    u->gzip->crc_flag = ISAL_GZIP;
    u->gzip->next_in = input.to;
    u->gzip->avail_in = (uint32_t)packed.size;
    while (u->gzip->block_state != ISAL_BLOCK_FINISH) {
        TRY(make_room(u, ROOM_BYTES, diag));
        u->gzip->next_out = (unsigned char *)u->data + u->size;
        u->gzip->avail_out = (uint32_t)(u->capacity - u->size);
        if (isal_inflate(u->gzip) != ISAL_DECOMP_OK)
            return damaged(diag, "gzip", "wrong data");
        u->size = u->capacity - u->gzip->avail_out;
        if (u->gzip->avail_out > 0 && u->gzip->block_state != ISAL_BLOCK_FINISH)
            return damaged(diag, "gzip", "it ends early");
    }
    return OK;
}

static status unpack_snappy_block(struct unpacker *u, struct str block, struct diag *diag)
{
    size_t size;
    TRY(snappy_size(block, diag, &size));
    if (size / SNAPPY_RATIO_MAX > block.size)
        return damaged(diag, "snappy", "its size is wrong");
    TRY(make_room(u, size + 1, diag));
    TRY(snappy_unpack(block, u->data + u->size, size, diag));
    u->size += size;
    return OK;
}

/* librdkafka writes one block. Java's client writes a header, and blocks with their sizes. */
static status unpack_snappy(struct unpacker *u, struct str packed, struct diag *diag)
{
    struct cursor at = cursor_of(packed);
    if (!str_starts(packed, STR("\x82SNAPPY\0")))
        return unpack_snappy_block(u, packed, diag);
    (void)wire_take(&at, 16);
    while (cursor_left(&at) > 0) {
        struct str block = wire_take(&at, wire_number(&at, 4));
        if (!at.failed)
            TRY(unpack_snappy_block(u, block, diag));
    }
    return at.failed ? damaged(diag, "snappy", "it ends early") : OK;
}

static status unpack_lz4(struct unpacker *u, struct str packed, struct diag *diag)
{
    if (u->lz4 == NULL && LZ4F_isError(LZ4F_createDecompressionContext(&u->lz4, LZ4F_VERSION)))
        return no_memory(diag);
    LZ4F_resetDecompressionContext(u->lz4);
    for (size_t left = 1; left > 0 || packed.size > 0;) {
        TRY(make_room(u, ROOM_BYTES, diag));
        size_t made = u->capacity - u->size, taken = packed.size;
        left = LZ4F_decompress(u->lz4, u->data + u->size, &made, packed.data, &taken, NULL);
        if (LZ4F_isError(left) || (made == 0 && taken == 0))
            return damaged(diag, "lz4",
                           LZ4F_isError(left) ? LZ4F_getErrorName(left) : "it ends early");
        u->size += made;
        packed = str_from_pos(packed, taken);
    }
    return OK;
}

static status unpack_zstd(struct unpacker *u, struct str packed, struct diag *diag)
{
    ZSTD_inBuffer in = {packed.data, packed.size, 0};
    if (u->zstd == NULL && (u->zstd = ZSTD_createDCtx()) == NULL)
        return no_memory(diag);
    (void)ZSTD_DCtx_reset(u->zstd, ZSTD_reset_session_only);
    for (size_t left = 1; left > 0 || in.pos < in.size;) {
        TRY(make_room(u, ROOM_BYTES, diag));
        ZSTD_outBuffer made = {u->data + u->size, u->capacity - u->size, 0};
        left = ZSTD_decompressStream(u->zstd, &made, &in);
        if (ZSTD_isError(left))
            return damaged(diag, "zstd", ZSTD_getErrorName(left));
        if (left > 0 && in.pos == in.size && made.pos < made.size)
            return damaged(diag, "zstd", "it ends early");
        u->size += made.pos;
    }
    return OK;
}

status unpack(struct unpacker *u, unsigned codec, struct str packed, struct diag *diag,
              struct str *out)
{
    if (u->capacity > KEEP_BYTES && u->size < KEEP_BYTES / 2) {
        mem_free(u->data);
        u->data = NULL;
        u->capacity = 0;
    }
    u->size = 0;
    switch (codec) {
    case 0: *out = packed; return OK;
    case 1: TRY(unpack_gzip(u, packed, diag)); break;
    case 2: TRY(unpack_snappy(u, packed, diag)); break;
    case 3: TRY(unpack_lz4(u, packed, diag)); break;
    case 4: TRY(unpack_zstd(u, packed, diag)); break;
    default: return FAIL(diag, INVALID, "it has the unknown compression %u", codec);
    }
    *out = (struct str){u->data == NULL ? "" : u->data, u->size};
    return OK;
}

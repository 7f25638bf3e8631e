/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_coding.c - Accept-Encoding, and units of gzip and zstd (see http_coding.h).
 *
 * A unit ends with the CRC-32 and the size of its text. These 12 bytes are not sent: the checksum
 * of a gzip member is computed from them, without the text. The unit's deflate blocks end at a byte
 * boundary (with an empty stored block). Each unit has its own compression stream, so no block
 * refers to bytes before the unit.
 */
#include "io/net/http/http_coding.h"

#include <isa-l/crc.h>
#include <isa-l/igzip_lib.h>
#include <zlib.h>
#include <zstd.h>

enum {
    WEIGHT_MAX = 1000,
    TRAILER_BYTES = 12,
    PACK_WORK_BYTES = ISAL_DEF_LVL1_DEFAULT,
    PIECE_BYTES = 16 << 10,
    KEEP_BYTES = 256 << 10,
    UNIT_BYTES_MAX = 1 << 30
};

/* --- the choice --- */

/* "0.25" is 250. A text that is no number counts as 0, because the client may not accept that
 * coding. */
static int weight_of(struct str text)
{
    int weight = 0;
    int digit = WEIGHT_MAX;
    for (size_t i = 0; i < text.size && digit > 0; i++) {
        if (i == 1 && text.data[i] == '.')
            continue;
        if (text.data[i] < '0' || text.data[i] > '9')
            return 0;
        weight += (text.data[i] - '0') * digit;
        digit /= 10;
    }
    return weight < WEIGHT_MAX ? weight : WEIGHT_MAX;
}

/* One member of the list: "gzip;q=0.5". */
static struct str read_member(struct str member, int *out_weight)
{
    struct str name = {"", 0};
    struct str parameter;
    *out_weight = WEIGHT_MAX;
    (void)str_split(&member, ';', &name);
    while (str_split(&member, ';', &parameter)) {
        parameter = str_trim(parameter);
        if (str_starts(parameter, STR("q=")) || str_starts(parameter, STR("Q=")))
            *out_weight = weight_of(str_from_pos(parameter, 2));
    }
    return str_trim(name);
}

enum http_coding http_coding_choose(struct str accept_encoding)
{
    enum { UNSAID = -1 };
    int weights[CODING_COUNT] = {UNSAID, UNSAID, UNSAID};
    int others = 0;
    enum http_coding best = CODING_IDENTITY;
    struct str member;
    while (accept_encoding.data != NULL && str_split(&accept_encoding, ',', &member)) {
        int weight = 0;
        struct str name = read_member(member, &weight);
        if (str_is(name, "*"))
            others = weight;
        if (str_eq_nocase(name, STR("x-gzip")))
            name = STR("gzip");
        for (int i = 0; i < CODING_COUNT; i++) {
            struct str known = http_coding_name((enum http_coding)i);
            if (str_eq_nocase(name, i == CODING_IDENTITY ? STR("identity") : known))
                weights[i] = weight;
        }
    }
    if (weights[CODING_IDENTITY] == UNSAID)
        weights[CODING_IDENTITY] = 0;
    /* a client that accepts any coding supports at least gzip */
    if (weights[CODING_GZIP] == UNSAID)
        weights[CODING_GZIP] = others;
    for (int i = CODING_ZSTD; i >= CODING_GZIP; i--)
        if (weights[i] > 0 && weights[i] >= weights[best])
            best = (enum http_coding)i;
    return best;
}

struct str http_coding_name(enum http_coding coding)
{
    static const char *const names[CODING_COUNT] = {"", "gzip", "zstd"};
    return str_from(names[coding]);
}

/* --- packing --- */

struct http_coder {
    enum http_coding coding;
    struct arena arena; /* the last unit */
    uint32_t crc;       /* of the text so far */
    uint64_t text_bytes;
    char end[10];
};

status http_coder_open(enum http_coding coding, struct diag *diag, struct http_coder **out)
{
    ASSERT(coding != CODING_IDENTITY);
    struct http_coder *coder = mem_zalloc(sizeof(*coder));
    if (coder == NULL)
        return NO_MEMORY(diag);
    coder->coding = coding;
    arena_init(&coder->arena, allocator_heap(), UNIT_BYTES_MAX);
    *out = coder;
    return OK;
}

void http_coder_close(struct http_coder *coder)
{
    if (coder == NULL)
        return;
    arena_deinit(&coder->arena);
    mem_free(coder);
}

/* The working memory of isa-l. */
struct deflater {
    struct isal_zstream stream;
    unsigned char work[PACK_WORK_BYTES];
};

static void deflate_unit(struct str text, struct buf *out)
{
    struct deflater *deflater = mem_alloc(sizeof(*deflater));
    union {
        const char *from;
        unsigned char *to;
    } input = {.from = text.data};
    if (deflater == NULL) {
        out->failed = STATUS_NOMEM;
        return;
    }
    struct isal_zstream *stream = &deflater->stream;
    isal_deflate_init(stream);
    stream->level = 1;
    stream->level_buf = deflater->work;
    stream->level_buf_size = PACK_WORK_BYTES;
    stream->flush = SYNC_FLUSH;
    stream->next_in = input.to;
    stream->avail_in = (uint32_t)text.size;
    do {
        stream->next_out = (unsigned char *)buf_reserve(out, PIECE_BYTES);
        stream->avail_out = PIECE_BYTES;
        if (stream->next_out == NULL)
            break;
        int outcome = isal_deflate(stream);
        ASSERT(outcome == COMP_OK); /* other results mean a wrong call */
        out->size += PIECE_BYTES - stream->avail_out;
    } while (stream->avail_out == 0);
    mem_free(deflater);
}

static void zstd_unit(struct str text, struct buf *out)
{
    size_t room = ZSTD_compressBound(text.size);
    char *to = buf_reserve(out, room);
    if (to == NULL)
        return;
    size_t size = ZSTD_compress(to, room, text.data, text.size, 1);
    if (ZSTD_isError(size))
        out->failed = STATUS_NOMEM; /* with enough room there is no other failure */
    else
        out->size += size;
}

status http_coder_pack(struct http_coder *coder, struct str text, struct diag *diag,
                       struct str *out_unit)
{
    struct buf unit;
    ASSERT(text.size <= UINT32_MAX);
    arena_rewind(&coder->arena, KEEP_BYTES);
    buf_init(&unit, &coder->arena, UNIT_BYTES_MAX);
    if (coder->coding == CODING_GZIP)
        deflate_unit(text, &unit);
    else
        zstd_unit(text, &unit);
    buf_u32le(&unit, crc32_gzip_refl(0, (const unsigned char *)text.data, text.size));
    buf_u64le(&unit, text.size);
    TRY(buf_finish(&unit, "a compressed answer", diag));
    *out_unit = buf_view(&unit);
    return OK;
}

struct str http_coder_add(struct http_coder *coder, struct str unit)
{
    ASSERT(unit.size > TRAILER_BYTES);
    unit.size -= TRAILER_BYTES;
    struct cursor trailer = cursor_of((struct str){unit.data + unit.size, TRAILER_BYTES});
    uint32_t crc = cursor_u32le(&trailer);
    uint64_t text_bytes = cursor_u64le(&trailer);
    if (coder->coding == CODING_GZIP)
        coder->crc = (uint32_t)crc32_combine64(coder->crc, crc, (z_off64_t)text_bytes);
    coder->text_bytes += text_bytes;
    return unit;
}

struct str http_coder_begin(struct http_coder *coder)
{
    static const char head[] = {0x1f, (char)0x8b, 8, 0, 0, 0, 0, 0, 0, (char)0xff};
    return coder->coding == CODING_GZIP ? (struct str){head, sizeof(head)} : STR("");
}

/* An empty last block, the checksum, and the size of the text modulo 2^32. */
struct str http_coder_end(struct http_coder *coder)
{
    const uint32_t numbers[] = {coder->crc, (uint32_t)coder->text_bytes};
    if (coder->coding != CODING_GZIP)
        return STR("");
    coder->end[0] = 3;
    coder->end[1] = 0;
    for (size_t i = 0; i < 8; i++)
        coder->end[2 + i] = (char)(numbers[i / 4] >> i % 4 * 8);
    return (struct str){coder->end, sizeof(coder->end)};
}

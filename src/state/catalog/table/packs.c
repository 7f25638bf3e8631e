/* SPDX-License-Identifier: Apache-2.0 */
/*
 * packs.c - encodes and reads packs, the compressed groups of old snapshot and log rows.
 */
#include "state/catalog/table/packs.h"

#include <zstd.h>

enum { LEVEL = 1 }; /* the core waits for it; level 3 saves next to nothing on snapshots */

struct key pack_key(const struct key *prefix, uint64_t ordinal)
{
    struct key key = *prefix;
    key_u64(&key, ordinal - ordinal % PACK_ROWS + (PACK_ROWS - 1));
    return key;
}

/* --- one pack --- */

static status fail_damaged(struct diag *diag)
{
    return FAIL(diag, CORRUPT, "a pack of snapshots or of their log is damaged");
}

static status split_lines(struct str text, struct diag *diag, struct pack *out)
{
    for (size_t i = 0; i < PACK_ROWS; i++) {
        ptrdiff_t end = str_find(text, '\n');
        if (end < 0)
            return fail_damaged(diag);
        out->rows[i] = str_slice(text, 0, (size_t)end);
        text = str_from_pos(text, (size_t)end + 1);
    }
    return text.size == 0 ? OK : fail_damaged(diag);
}

static status decode_with(ZSTD_DCtx *zstd, struct arena *arena, struct str value, struct diag *diag,
                          struct pack *out)
{
    ASSERT(pack_is(value));
    struct str frame = str_from_pos(value, 1);
    unsigned long long size = ZSTD_getFrameContentSize(frame.data, frame.size);
    if (size <= PACK_ROWS || size > PACK_TEXT_BYTES_MAX) /* its errors are huge numbers */
        return fail_damaged(diag);
    char *text = arena_alloc(arena, (size_t)size);
    if (text == NULL || zstd == NULL)
        return NO_MEMORY(diag);
    if (ZSTD_decompressDCtx(zstd, text, (size_t)size, frame.data, frame.size) != size)
        return fail_damaged(diag);
    return split_lines((struct str){text, (size_t)size}, diag, out);
}

status pack_decode(struct arena *arena, struct str value, struct diag *diag, struct pack *out)
{
    ZSTD_DCtx *zstd = ZSTD_createDCtx();
    status result = decode_with(zstd, arena, value, diag, out);
    ZSTD_freeDCtx(zstd);
    return result;
}

static size_t text_bytes(const struct pack *pack)
{
    size_t size = PACK_ROWS;
    for (size_t i = 0; i < PACK_ROWS; i++)
        size += pack->rows[i].size;
    return size;
}

bool pack_fits(const struct pack *pack)
{
    size_t size = text_bytes(pack);
    bool fits = size > PACK_ROWS && size <= PACK_TEXT_BYTES_MAX;
    for (size_t i = 0; i < PACK_ROWS && fits; i++)
        fits = str_find(pack->rows[i], '\n') < 0;
    return fits;
}

/* The size of the frame; 0: there is no memory. */
static size_t compress(struct str text, char *frame, size_t capacity)
{
    ZSTD_CCtx *zstd = ZSTD_createCCtx();
    if (zstd == NULL)
        return 0;
    (void)ZSTD_CCtx_setParameter(zstd, ZSTD_c_compressionLevel, LEVEL);
    (void)ZSTD_CCtx_setParameter(zstd, ZSTD_c_checksumFlag, 1);
    size_t size = ZSTD_compress2(zstd, frame, capacity, text.data, text.size);
    ZSTD_freeCCtx(zstd);
    return ZSTD_isError(size) ? 0 : size;
}

status pack_encode(struct arena *arena, const struct pack *pack, struct diag *diag, struct str *out)
{
    ASSERT(pack_fits(pack));
    size_t size = text_bytes(pack);
    size_t capacity = ZSTD_compressBound(size);
    char *text = arena_alloc(arena, size + 1 + capacity);
    if (text == NULL)
        return NO_MEMORY(diag);
    char *at = text;
    for (size_t i = 0; i < PACK_ROWS; i++) {
        if (pack->rows[i].size > 0)
            memcpy(at, pack->rows[i].data, pack->rows[i].size);
        at += pack->rows[i].size;
        *at++ = '\n';
    }
    ASSERT(at == text + size);
    *at = PACK_FORMAT;
    size_t frame_bytes = compress((struct str){text, size}, at + 1, capacity);
    if (frame_bytes == 0)
        return NO_MEMORY(diag);
    *out = (struct str){at, 1 + frame_bytes};
    return OK;
}

/* --- one row --- */

status packs_get(struct kv_reader *reader, struct arena *arena, struct pack_cache *cache,
                 const struct key *prefix, uint64_t ordinal, struct diag *diag, struct str *out,
                 bool *out_found)
{
    struct key key = *prefix;
    struct str value;
    key_u64(&key, ordinal);
    TRY(kv_get(reader, key_str(&key), diag, &value, out_found));
    if (*out_found && !pack_is(value)) {
        *out = value;
        return OK;
    }
    key = pack_key(prefix, ordinal);
    TRY(kv_get(reader, key_str(&key), diag, &value, out_found));
    *out_found = *out_found && pack_is(value);
    if (!*out_found)
        return OK;
    struct hash128 of = hash128(value, 0);
    if (of.low != cache->of.low || of.high != cache->of.high) {
        struct pack pack;
        TRY(pack_decode(arena, value, diag, &pack));
        *cache = (struct pack_cache){of, pack};
    }
    *out = cache->pack.rows[ordinal % PACK_ROWS];
    *out_found = out->size > 0;
    return OK;
}

/* --- a range --- */

struct packs_cursor {
    struct kv_cursor cursor;
    struct kv_cursor *stored; /* NULL: closed */
    size_t prefix_size;
    uint64_t from;
    uint64_t to;
    ZSTD_DCtx *zstd;
    struct arena text; /* of `pack` */
    struct pack *pack;
    uint64_t next; /* the ordinals of `pack` that are left: next <= ordinal < end */
    uint64_t end;
    struct key *key;
};

static status enter_pack(struct packs_cursor *packs, struct str key, uint64_t last,
                         struct str value, struct diag *diag)
{
    if (last % PACK_ROWS != PACK_ROWS - 1 || last == UINT64_MAX)
        return fail_damaged(diag);
    if (packs->zstd == NULL)
        packs->zstd = ZSTD_createDCtx();
    arena_rewind(&packs->text, PACK_TEXT_BYTES_MAX);
    packs->pack = ARENA_NEW(&packs->text, struct pack);
    packs->key = ARENA_NEW(&packs->text, struct key);
    if (packs->pack == NULL || packs->key == NULL)
        return NO_MEMORY(diag);
    key_bytes(packs->key, key);
    TRY(decode_with(packs->zstd, &packs->text, value, diag, packs->pack));
    packs->next = u64_max(last + 1 - PACK_ROWS, packs->from);
    packs->end = u64_min(last + 1, packs->to);
    return OK;
}

static bool next_in_pack(struct packs_cursor *packs, struct str *out_key, struct str *out_value)
{
    while (packs->next < packs->end) {
        uint64_t ordinal = packs->next++;
        if (packs->pack->rows[ordinal % PACK_ROWS].size == 0)
            continue;
        packs->key->size = packs->prefix_size;
        key_u64(packs->key, ordinal);
        *out_key = key_str(packs->key);
        *out_value = packs->pack->rows[ordinal % PACK_ROWS];
        return true;
    }
    return false;
}

static status packs_next(struct kv_cursor *self, struct diag *diag, struct str *out_key,
                         struct str *out_value, bool *out_found)
{
    struct packs_cursor *packs = (struct packs_cursor *)self;
    while (!next_in_pack(packs, out_key, out_value)) {
        TRY(kv_next(packs->stored, diag, out_key, out_value, out_found));
        if (!*out_found)
            return OK;
        uint64_t ordinal = key_read_u64(*out_key, packs->prefix_size);
        if (!pack_is(*out_value)) {
            *out_found = ordinal < packs->to;
            return OK;
        }
        TRY(enter_pack(packs, *out_key, ordinal, *out_value, diag));
    }
    *out_found = true;
    return OK;
}

static void packs_close(struct kv_cursor *self)
{
    struct packs_cursor *packs = (struct packs_cursor *)self;
    ASSERT(packs->stored != NULL);
    kv_close(packs->stored);
    packs->stored = NULL;
    ZSTD_freeDCtx(packs->zstd);
    arena_deinit(&packs->text);
}

status packs_scan(struct kv_reader *reader, struct arena *arena, const struct key *prefix,
                  uint64_t from, uint64_t to, struct diag *diag, struct kv_cursor **out)
{
    static const struct kv_cursor_ops ops = {packs_next, packs_close};
    struct packs_cursor *packs = ARENA_NEW(arena, struct packs_cursor);
    if (packs == NULL)
        return NO_MEMORY(diag);
    *packs = (struct packs_cursor){
        .cursor = {&ops}, .prefix_size = prefix->size, .from = from, .to = to};
    struct key first = *prefix;
    key_u64(&first, from);
    /* The pack of the last ordinal may have a key behind it. */
    struct key end = pack_key(prefix, u64_max(from + 1, to) - 1);
    key_byte(&end, 0);
    TRY(kv_scan(reader, arena, key_str(&first), key_str(&end), diag, &packs->stored));
    arena_init(&packs->text, arena->allocator, 4 * (size_t)PACK_TEXT_BYTES_MAX);
    *out = &packs->cursor;
    return OK;
}

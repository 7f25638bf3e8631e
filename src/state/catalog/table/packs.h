/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * packs.h - reads the rows <prefix><ordinal:u64> of snapshots and of the snapshot log, where old
 * ones are compressed together. table_packs.c writes them.
 *
 * A pack replaces the rows of PACK_ROWS ordinals in a row, beginning at a multiple of that number.
 * It has the key of the last of these ordinals, whether or not that row is still in it. Its value
 * is the byte PACK_FORMAT and one zstd frame with a checksum. The frame has one line for each
 * ordinal, which is empty where there is no row. A plain row is a JSON object, so it begins
 * otherwise.
 *
 * P1  The ordinals of a pack have no plain rows.
 * P2  No pack is empty.
 */
#include "base/hash.h"
#include "state/kv/keys.h"

enum { PACK_FORMAT = 1, PACK_ROWS = 32, PACK_TEXT_BYTES_MAX = 1 << 20 };

/* The rows of a pack, by ordinal % PACK_ROWS; empty: none. */
struct pack {
    struct str rows[PACK_ROWS];
};

static inline bool pack_is(struct str value)
{
    return value.size > 0 && value.data[0] == PACK_FORMAT;
}
/* The key of the pack that the ordinal would be in. */
struct key pack_key(const struct key *prefix, uint64_t ordinal);
/* The rows are in the arena. CORRUPT, NOMEM. */
status pack_decode(struct arena *arena, struct str value, struct diag *diag, struct pack *out);
/* Whether these rows can be a pack: there is one, and they are not too large. */
bool pack_fits(const struct pack *pack);
/* The rows must fit. NOMEM. */
status pack_encode(struct arena *arena, const struct pack *pack, struct diag *diag,
                   struct str *out);

/* The pack that was read last, so that a walk over ancestors decodes each pack once. It begins as
 * zeros, and all calls with it have one arena. */
struct pack_cache {
    struct hash128 of;
    struct pack pack;
};
/* One row, borrowed from the reader or in the arena. */
status packs_get(struct kv_reader *reader, struct arena *arena, struct pack_cache *cache,
                 const struct key *prefix, uint64_t ordinal, struct diag *diag, struct str *out,
                 bool *out_found);
/* The rows with from <= ordinal < to, as if all were plain. It holds one pack at a time. */
status packs_scan(struct kv_reader *reader, struct arena *arena, const struct key *prefix,
                  uint64_t from, uint64_t to, struct diag *diag, struct kv_cursor **out);

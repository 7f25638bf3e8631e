/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_packs.c - packs the old snapshots and log entries of a table (packs.h), and removes them.
 *
 * K1  Ordinals are packed by the edit after which PLAIN_ROWS newer ones exist, and never later. So
 *     no row says what is packed, and what a release without packs has stored stays plain until
 *     it expires.
 * K2  Every row that is replaced gets an undo row. So an older version has its rows as they were.
 * K3  The pack of the log's first entry may also have older entries. Readers begin at first_log.
 */
#include "state/catalog/table/table.h"

#include <stdlib.h>

/* Commits, pipelines and maintenance look at the newest snapshots. */
enum { PLAIN_ROWS = 8 };

status table__history_get(struct table_edit *edit, enum key_part part, uint64_t ordinal,
                          struct str *out, bool *out_found)
{
    struct catalog_context *context = edit->context;
    struct key prefix = table__key(edit, part);
    return packs_get(context->view, context->arena, &edit->last_pack, &prefix, ordinal,
                     context->diag, out, out_found);
}

status table__snapshot_get(struct table_edit *edit, int64_t id, const struct json **out,
                           uint64_t *out_ordinal)
{
    struct table_snapshot_index index = {.ordinal = 0};
    struct str text;
    bool found = false;
    *out = NULL;
    TRY(table__index_get(edit, id, &index, &found));
    if (found)
        TRY(table__history_get(edit, PART_SNAPSHOT, index.ordinal, &text, &found));
    *out_ordinal = index.ordinal;
    return found ? table__fragment(edit->context, text, out) : OK;
}

/* An arena for one pack at a time. */
static void scratch_init(const struct table_edit *edit, struct arena *scratch)
{
    arena_init(scratch, edit->context->arena->allocator, 16 * (size_t)PACK_TEXT_BYTES_MAX);
}

/* `out_packed`: whether the ordinal is in a pack. */
static status read_pack(struct table_edit *edit, struct arena *arena, const struct key *key,
                        struct pack *out, bool *out_packed)
{
    struct str value;
    TRY(table__get(edit, key, &value, out_packed));
    *out_packed = *out_packed && pack_is(value);
    return *out_packed ? pack_decode(arena, value, edit->context->diag, out) : OK;
}

/* --- packing --- */

static status pack_rows(struct table_edit *edit, struct arena *scratch, enum key_part part,
                        uint64_t first)
{
    struct pack pack;
    struct key key;
    struct str value;
    ASSERT(first % PACK_ROWS == 0);
    for (size_t i = 0; i < PACK_ROWS; i++) {
        bool found = false;
        key = table__key_u64(edit, part, first + i);
        TRY(table__get(edit, &key, &value, &found));
        ASSERT(!found || !pack_is(value)); /* Each range of ordinals is packed only once (K1). */
        pack.rows[i] = found ? value : STR("");
    }
    if (!pack_fits(&pack))
        return OK;
    TRY(pack_encode(scratch, &pack, edit->context->diag, &value));
    TRY(table__put(edit, &key, value));
    for (size_t i = 0; i < PACK_ROWS - 1; i++) {
        key = table__key_u64(edit, part, first + i);
        if (pack.rows[i].size > 0)
            TRY(table__delete(edit, &key));
    }
    return OK;
}

/* The ordinals below this one are old enough. */
static uint64_t packed_end(uint64_t next)
{
    return next < PLAIN_ROWS ? 0 : (next - PLAIN_ROWS) / PACK_ROWS * PACK_ROWS;
}

static status pack_part(struct table_edit *edit, enum key_part part, uint64_t next_before,
                        uint64_t next)
{
    struct arena scratch;
    status result = OK;
    ASSERT(next_before <= next);
    if (packed_end(next_before) == packed_end(next))
        return OK;
    scratch_init(edit, &scratch);
    for (uint64_t at = packed_end(next_before); at < packed_end(next) && is_ok(result);
         at += PACK_ROWS) {
        arena_rewind(&scratch, PACK_TEXT_BYTES_MAX);
        result = pack_rows(edit, &scratch, part, at);
    }
    arena_deinit(&scratch);
    return result;
}

status table__pack_history(struct table_edit *edit)
{
    TRY(pack_part(edit, PART_SNAPSHOT, edit->base.next_snapshot, edit->now.next_snapshot));
    return pack_part(edit, PART_LOG, edit->base.next_log, edit->now.next_log);
}

/* --- the log --- */

status table__log_unpack(struct table_edit *edit, uint64_t ordinal)
{
    struct key prefix = table__key(edit, PART_LOG);
    struct key key = pack_key(&prefix, ordinal);
    uint64_t first = ordinal - ordinal % PACK_ROWS;
    struct pack pack;
    bool packed = false;
    ASSERT(ordinal >= edit->now.first_log);
    TRY(read_pack(edit, edit->context->arena, &key, &pack, &packed));
    if (!packed)
        return OK;
    TRY(table__delete(edit, &key));
    for (uint64_t at = u64_max(first, edit->now.first_log); at < first + PACK_ROWS; at++) {
        key = table__key_u64(edit, PART_LOG, at);
        if (pack.rows[at - first].size > 0)
            TRY(table__put(edit, &key, pack.rows[at - first]));
    }
    return OK;
}

status table__log_delete(struct table_edit *edit, uint64_t end)
{
    for (uint64_t at = edit->now.first_log; at < end; at++) {
        struct key key = table__key_u64(edit, PART_LOG, at);
        struct str row;
        bool found = false;
        TRY(table__get(edit, &key, &row, &found));
        if (found) /* a pack goes with its last entry (K3) */
            TRY(table__delete(edit, &key));
    }
    return OK;
}

/* --- removing snapshots --- */

/* Moves the rows at these ordinals out of their pack. */
static status remove_packed(struct table_edit *edit, struct arena *scratch, const struct key *key,
                            struct pack *stay, const uint64_t *ordinals, size_t count)
{
    struct diag *diag = edit->context->diag;
    struct pack go = {.rows = {{"", 0}}};
    struct str value;
    for (size_t i = 0; i < count; i++) {
        size_t slot = ordinals[i] % PACK_ROWS;
        if (stay->rows[slot].size == 0)
            return FAIL(diag, CORRUPT, "the row of a snapshot is missing in its pack");
        go.rows[slot] = stay->rows[slot];
        stay->rows[slot] = STR("");
    }
    if (edit->removal.keep_files_ms != 0) {
        TRY(pack_encode(scratch, &go, diag, &value));
        TRY(table__keep_expired_row(edit, key, value));
    }
    if (!pack_fits(stay)) /* fewer rows always fit, unless there is none (P2) */
        return table__delete(edit, key);
    TRY(pack_encode(scratch, stay, diag, &value));
    return table__put(edit, key, value);
}

/* The ordinals belong to one pack, if they are packed. */
static status remove_neighbours(struct table_edit *edit, struct arena *scratch,
                                const uint64_t *ordinals, size_t count)
{
    struct key prefix = table__key(edit, PART_SNAPSHOT);
    struct key key = pack_key(&prefix, ordinals[0]);
    struct pack pack;
    bool packed = false;
    ASSERT(count > 0 && count <= PACK_ROWS);
    TRY(read_pack(edit, scratch, &key, &pack, &packed));
    if (packed)
        return remove_packed(edit, scratch, &key, &pack, ordinals, count);
    for (size_t i = 0; i < count; i++) {
        key = table__key_u64(edit, PART_SNAPSHOT, ordinals[i]);
        TRY(table__delete_expired(edit, &key));
    }
    return OK;
}

static int by_value(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

status table__delete_removed(struct table_edit *edit)
{
    const uint64_t *ordinals = edit->removed;
    size_t count = edit->removed_count;
    struct arena scratch;
    status result = OK;
    if (count == 0)
        return OK;
    qsort(edit->removed, count, sizeof(*ordinals), by_value);
    scratch_init(edit, &scratch);
    for (size_t from = 0, to = 0; from < count && is_ok(result); from = to) {
        while (to < count && ordinals[to] / PACK_ROWS == ordinals[from] / PACK_ROWS)
            to++;
        arena_rewind(&scratch, PACK_TEXT_BYTES_MAX);
        result = remove_neighbours(edit, &scratch, ordinals + from, to - from);
    }
    arena_deinit(&scratch);
    return result;
}

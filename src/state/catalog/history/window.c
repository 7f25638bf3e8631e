/* SPDX-License-Identifier: Apache-2.0 */
/*
 * window.c - finds the snapshots that a table showed within the history window.
 *
 * A snapshot was shown if it was added since the window began, was current at that time or later,
 * or was named by a branch or tag. The work grows with the refs, and not with the snapshots.
 */
#include "state/catalog/history/window.h"

#include "state/catalog/history/history_bugs.h"
#include "state/catalog/rows.h"

#include <stdlib.h>

enum { SCRATCH_BYTES = 1 << 20 };

static int by_id(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

/* Reads rows of refs. With `after` they are history rows, and only the later ones count. */
static status read_named(struct catalog_context *context, struct kv_cursor *cursor,
                         const hlc_stamp *after, struct arena *scratch, struct buf *out)
{
    for (;;) {
        struct history_row old = {.was_there = true};
        const struct json *ref = NULL;
        struct str key;
        struct key row;
        bool found = false;
        int64_t id = 0;
        TRY(kv_next(cursor, context->diag, &key, &old.before, &found));
        if (!found)
            return OK;
        if (after != NULL)
            TRY(history__read(key, old.before, context->diag, &row, &old));
        if (!old.was_there || (after != NULL && old.stamp.value <= after->value))
            continue;
        arena_rewind(scratch, SCRATCH_BYTES);
        TRY(json_parse_document(scratch, old.before, context->diag, &ref));
        TRY(json_need_i64(ref, "snapshot-id", "a ref", context->diag, &id));
        buf_append(out, &id, sizeof(id));
    }
}

static status add_named(struct catalog_context *context, const struct key *prefix,
                        const hlc_stamp *after, struct buf *out)
{
    struct kv_cursor *cursor = NULL;
    struct arena scratch;
    TRY(kv_scan_prefix(context->view, context->arena, key_str(prefix), context->diag, &cursor));
    arena_init(&scratch, context->arena->allocator, 4 * (size_t)TABLE_VALUE_MAX);
    status result = read_named(context, cursor, after, &scratch, out);
    arena_deinit(&scratch);
    kv_close(cursor);
    return result;
}

status window_open(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                   uint64_t table, struct window *out)
{
    *out = (struct window){.table = {warehouse->id, table}};
    if (!history_is_kept(warehouse) || context->is_below_window || HISTORY_BUG == 233)
        return OK;
    uint64_t begin_ms = history_earliest_ms(warehouse, (uint64_t)catalog_now_ms(context));
    const hlc_stamp begin = history__end_of(begin_ms - 1);
    struct key refs = key_part(warehouse->id, KEY_TABLE, table, PART_REF);
    struct key past_refs = history__bound(key_str(&refs));
    TRY(history__table_at(context, begin, &out->table));
    out->is_on = !out->table.is_gone;
    out->keeps_all = (uint64_t)out->table.now.arrived_ms >= begin_ms;
    buf_init(&out->named, context->arena, SIZE_MAX);
    /* A ref that is there now counts too, because the same request may drop it. */
    TRY(add_named(context, &refs, NULL, &out->named));
    TRY(add_named(context, &past_refs, &begin, &out->named));
    TRY(buf_finish(&out->named, "the refs of a table", context->diag));
    if (out->named.size > 0)
        qsort(out->named.data, BUF_COUNT(out->named, int64_t), sizeof(int64_t), by_id);
    return OK;
}

bool window_keeps(const struct window *window, int64_t id, struct table_snapshot_index index)
{
    const struct table_header *then = &window->table.then;
    return window->is_on && (window->keeps_all || index.ordinal >= then->next_snapshot ||
                             id == then->current_snapshot_id || index.log_end > then->next_log ||
                             (window->named.size > 0 &&
                              bsearch(&id, window->named.data, BUF_COUNT(window->named, int64_t),
                                      sizeof(id), by_id) != NULL));
}

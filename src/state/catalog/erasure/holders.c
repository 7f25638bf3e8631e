/* SPDX-License-Identifier: Apache-2.0 */
/*
 * holders.c - finds the snapshots, tags and points that have erased rows, and gives them up.
 */
#include "base/hash_table.h"
#include "state/catalog/erasure/erasure_internal.h"
#include "state/catalog/history/history_internal.h"
#include "state/catalog/locations/locations_internal.h"
#include "state/catalog/maintenance/retention.h"
#include "state/catalog/removal/dropped_rows.h"
#include "state/catalog/removal/holdings.h"
#include "state/catalog/removal/left_files.h"
#include "state/catalog/removal/owner.h"
#include "table/iceberg/snapshot_facts.h"

#include <stdlib.h>

enum { SNAPSHOTS_AT_ONCE = 1000, ANCESTORS_MAX = 10000, SCRATCH_BYTES = 1 << 16 };

status erasure_ranges_of(struct catalog_context *context, const struct erasure_item *item,
                         struct str *out)
{
    struct str mark;
    TRY(erasure_mark_get(context, item->place, &mark));
    const struct erased_entry entry = erased_entry_of(mark, item->erasure);
    *out = entry.id != 0 ? entry.ranges : item->ranges;
    return OK;
}

/* --- finding them --- */

static int by_id(const void *left, const void *right)
{
    const int64_t a = *(const int64_t *)left;
    const int64_t b = *(const int64_t *)right;
    return (a > b) - (a < b);
}

static bool holds(const struct erasure_holders *holders, int64_t snapshot)
{
    return holders->snapshots.size > 0 &&
           bsearch(&snapshot, holders->snapshots.data, BUF_COUNT(holders->snapshots, int64_t),
                   sizeof(snapshot), by_id) != NULL;
}

static status read_snapshots(struct kv_cursor *cursor, struct str ranges, struct arena *scratch,
                             struct diag *diag, struct buf *out)
{
    for (;;) {
        const struct json *snapshot = NULL;
        struct erasure_row row;
        bool found = false;
        TRY(kv_next(cursor, diag, &row.key, &row.value, &found));
        if (!found)
            return buf_finish(out, "the snapshots with erased rows", diag);
        arena_rewind(scratch, SCRATCH_BYTES);
        TRY(json_parse_document(scratch, row.value, diag, &snapshot));
        const int64_t id = json_i64_or(snapshot, "snapshot-id", TABLE_NO_SNAPSHOT);
        if (erased_ranges_have(ranges, erased_position_of(snapshot)))
            buf_append(out, &id, sizeof(id));
    }
}

static status find_snapshots(struct catalog_context *context, const struct erasure_item *item,
                             struct buf *out)
{
    const struct key prefix =
        key_part(item->place.warehouse, KEY_TABLE, item->place.table, PART_SNAPSHOT);
    struct kv_cursor *cursor = NULL;
    struct arena scratch;
    struct str ranges;
    TRY(erasure_ranges_of(context, item, &ranges));
    if (ranges.size == 0)
        return OK;
    TRY(packs_scan(context->view, context->arena, &prefix, 0, UINT64_MAX, context->diag, &cursor));
    arena_init(&scratch, context->arena->allocator, 4 * (size_t)TABLE_VALUE_MAX);
    const status result = read_snapshots(cursor, ranges, &scratch, context->diag, out);
    arena_deinit(&scratch);
    kv_close(cursor);
    if (out->size > 0)
        qsort(out->data, BUF_COUNT(*out, int64_t), sizeof(int64_t), by_id);
    return result;
}

/* Appends a struct table_ref for each branch and tag. */
static status list_refs(struct catalog_context *context, struct erasure_place place,
                        struct buf *out)
{
    struct history_table table = {place.warehouse, place.table};
    TRY(history__table_at(context, HISTORY_NOW, &table));
    return table.is_gone ? OK : history__refs(context, &table, HISTORY_NOW, out);
}

static status find_points(struct catalog_context *context, struct point_object table,
                          struct erasure_holders *holders)
{
    struct buf kept = rows__buf(context);
    struct hash_table named = {.arena = context->arena};
    TRY(points_snapshots(context, table, &kept));
    for (size_t i = 0; i < BUF_COUNT(kept, struct point_snapshot); i++) {
        const struct point_snapshot *each = &BUF_ITEMS(kept, struct point_snapshot)[i];
        bool is_new = false;
        if (holds(holders, each->id))
            TRY(hash_table_add_text(&named, each->point->name, context->diag, NULL, &is_new));
        if (is_new)
            buf_append(&holders->points, (const void *)&each->point, sizeof(const struct point *));
    }
    return buf_finish(&holders->points, "the points with erased rows", context->diag);
}

status erasure_holders_find(struct catalog_context *context, const struct erasure_item *item,
                            uint64_t namespace_id, struct erasure_holders *out)
{
    const struct point_object table = {item->place.warehouse, item->place.table, namespace_id};
    const struct buf empty = rows__buf(context);
    struct buf refs = empty;
    *out = (struct erasure_holders){empty, empty, empty, empty};
    if (item->is_dropped)
        return points_covering(context, table, &out->points);
    TRY(find_snapshots(context, item, &out->snapshots));
    if (out->snapshots.size == 0)
        return OK;
    TRY(list_refs(context, item->place, &refs));
    for (size_t i = 0; i < BUF_COUNT(refs, struct table_ref); i++) {
        const struct table_ref *ref = &BUF_ITEMS(refs, struct table_ref)[i];
        const struct catalog_expired_ref named = {ref->name, ref->snapshot_id};
        if (holds(out, ref->snapshot_id))
            buf_append(ref->is_tag ? &out->tags : &out->branches, &named, sizeof(named));
    }
    TRY(buf_finish(&out->tags, "the tags with erased rows", context->diag));
    TRY(buf_finish(&out->branches, "the branches with erased rows", context->diag));
    return find_points(context, table, out);
}

/* The ancestors up to `through` were searched, so the first of them decides. */
static status builds_on_rows(struct table_edit *edit, int64_t id, struct str ranges,
                             uint64_t through, bool *out)
{
    for (size_t i = 0; i < ANCESTORS_MAX; i++) {
        const struct json *snapshot = NULL;
        uint64_t ordinal = 0;
        TRY(table__snapshot_get(edit, id, &snapshot, &ordinal));
        const uint64_t position = erased_position_of(snapshot);
        *out = snapshot != NULL && erased_ranges_have(ranges, position);
        if (snapshot == NULL || *out || position <= through)
            break;
        id = json_i64_or(snapshot, "parent-snapshot-id", TABLE_NO_SNAPSHOT);
    }
    return OK;
}

status erasure_has_returned(struct catalog_context *context, const struct erasure_item *item,
                            uint64_t through, bool *out)
{
    struct catalog__place place = {.dotted = STR("")};
    struct buf refs = rows__buf(context);
    struct table_edit edit;
    *out = false;
    TRY(catalog_warehouse_by_id(context, item->place.warehouse, &place.warehouse));
    TRY(table__edit_open(&edit, context, &place, item->place.table));
    TRY(list_refs(context, item->place, &refs));
    for (size_t i = 0; i < BUF_COUNT(refs, struct table_ref) && !*out; i++) {
        const struct table_ref *ref = &BUF_ITEMS(refs, struct table_ref)[i];
        if (!ref->is_tag)
            TRY(builds_on_rows(&edit, ref->snapshot_id, item->ranges, through, out));
    }
    return OK;
}

/* --- giving them up --- */

status erasure_check_deletion(struct catalog_context *context,
                              const struct catalog_warehouse *warehouse, uint64_t table)
{
    const struct catalog_drop_job job = {warehouse->id, table};
    bool may_delete = false;
    TRY(owner_check_deletion(context, warehouse, table, "An erasure"));
    TRY(catalog_files_may_delete(context->view, context->arena, &job, context->diag, &may_delete));
    if (may_delete)
        return OK;
    return FAIL(context->diag, ILLEGAL_ARGUMENT,
                "The table has the property gc.enabled=false, so tarn deletes none of its files. "
                "Remove the property when no other table uses them");
}

status erasure_give_up(struct catalog_context *context, struct str warehouse,
                       const struct catalog_ident *ident, const struct erasure_holders *holders,
                       size_t *out_left)
{
    const size_t count = BUF_COUNT(holders->snapshots, int64_t);
    const struct catalog_expiry expiry = {
        .snapshots = BUF_ITEMS(holders->snapshots, int64_t),
        .snapshot_count = u64_min(count, SNAPSHOTS_AT_ONCE),
        .refs = BUF_ITEMS(holders->tags, struct catalog_expired_ref),
        .ref_count = BUF_COUNT(holders->tags, struct catalog_expired_ref),
        .is_below_window = true};
    struct catalog_response response = {.http = 0};
    struct catalog_context own = *context;
    struct retention retention;
    ASSERT(count > 0 && holders->branches.size == 0);
    TRY(retention_named(context, warehouse, ident, &retention));
    if (retention.lacks_files)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "Cannot remove the snapshots, since " SNAPSHOT_CUT_ANCESTOR);
    own.is_erasing = own.is_below_points = own.is_maintenance = true;
    *out_left = count - expiry.snapshot_count;
    return catalog_expiry_commit(&own, warehouse, ident, &expiry, 1, &response);
}

status erasure_end_dropped(struct catalog_context *context, const struct catalog_dropped *dropped)
{
    TRY(dropped__forget(context, dropped));
    return drop__put(context, dropped->warehouse, dropped->id, dropped->kind, dropped->purge);
}

status erasure_purge_expired(struct catalog_context *context, struct erasure_item *item,
                             bool *out_is_over)
{
    const uint32_t warehouse = item->place.warehouse;
    const bool is_first = item->purged_through == 0;
    struct location_owner *owners = NULL;
    size_t count = 0;
    *out_is_over = true;
    TRY(locations__purged(context, warehouse, (struct location_owner){.id = item->place.table},
                          &owners, &count));
    for (size_t i = 0; i < count; i++) {
        struct catalog_holding expired;
        struct catalog_dropped dropped;
        TRY(catalog_holding_get(context, warehouse, owners[i].id, &expired));
        /* A busy table always has later ones, which the erasure need not wait for. */
        if (!expired.is_expired || !str_eq(expired.uuid, item->uuid) ||
            (!is_first && expired.id > item->purged_through))
            continue;
        item->purged_through = u64_max(item->purged_through, expired.id);
        *out_is_over = false;
        if (expired.standing != CATALOG_DROPPED)
            continue;
        TRY(dropped__find(context, warehouse, expired.id, &dropped));
        TRY(erasure_end_dropped(context, &dropped));
    }
    return OK;
}

/* --- dropped tables --- */

status erasure_can_purge(struct catalog_context *context, const struct catalog_dropped *dropped,
                         struct str uuid, bool *out)
{
    struct catalog_context quiet = *context;
    struct left_files left;
    quiet.diag = NULL;
    const status found = left_files_get(&quiet, dropped->warehouse, uuid, &left);
    *out = dropped->purge || (is_ok(found) && left.id == dropped->id);
    return found.code == STATUS_NOT_FOUND ? OK : found;
}

status erasure_set_purge(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                         const struct erasure_item *item, bool purge)
{
    struct catalog__place place = {*warehouse, .dotted = STR("")};
    TRY(undrop__set_purge(context, warehouse->id, item->place.table, purge));
    TRY(erasure_item_name(context, item, &place.ident));
    return purge ? left_files__forget(context, warehouse->id, item->place.table)
                 : left_files__note(context, &place, item->place.table);
}

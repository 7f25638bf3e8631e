/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dropped_rows.c - the rows of dropped tables and views that can be restored for some time.
 *
 * Row d <id>: {"view":bool,"purge":bool,"namespace":[..],"name":"..","dropped-ms":n,
 * "expires-ms":n[,"snapshots":true][,"hive":true]}. Row D <expires-ms> <id>: {}.
 *
 * U1  Both rows of an object are written and deleted together. While they exist, the object has all
 *     its rows, but no name and no drop job (row q). So nothing deletes its rows.
 * U2  The name can be used again at once. The namespace is kept by name, not by id, so it may be
 *     dropped and created again meanwhile.
 * U3  An object of expired snapshots (table_expired.c) waits here, too. It never had a name and
 *     gets none.
 * U4  An object that a point keeps waits beyond its time, with the expires-ms POINT_KEPT_UNTIL_MS.
 * U5  No object ends within the history window, even if it was dropped under a shorter one.
 */
#include "state/catalog/removal/dropped_rows.h"

#include "state/catalog/history/window.h"
#include "state/catalog/ident.h"
#include "state/catalog/rows.h"

struct key dropped__key(uint32_t warehouse, uint64_t id)
{
    return key_object(warehouse, KEY_DROPPED, id);
}

static struct key expiry_key(uint32_t warehouse, uint64_t expires_ms, uint64_t id)
{
    struct key key = key_in(warehouse, KEY_DROPPED_EXPIRY);
    key_u64(&key, expires_ms);
    key_u64(&key, id);
    return key;
}

/* --- the row --- */

static void write_levels(struct json_writer *w, const void *at)
{
    const struct catalog_ident *ident = at;
    catalog_levels_write(w, ident->levels, ident->level_count);
}

static status read_levels(const struct fields_reader *reader, const struct json *value, void *at)
{
    struct catalog_context context = {.arena = reader->arena, .diag = reader->diag};
    return catalog__namespace_parse(&context, value, "a dropped object", at);
}

const struct field_form dropped__levels_form = {.write = write_levels, .read = read_levels};

#define ROW(name, kind, member)                                                                    \
    FIELD(struct catalog_dropped, name, kind, member, FIELD_ALWAYS | FIELD_NEEDED)
static const struct field row_items[] = {
    FIELD_FORM(struct catalog_dropped, "view", kind, FIELD_ALWAYS | FIELD_NEEDED,
               &catalog_kind_flag),
    ROW("purge", FIELD_BOOL, purge),
    FIELD_FORM(struct catalog_dropped, "namespace", ident, FIELD_ALWAYS | FIELD_NEEDED,
               &dropped__levels_form),
    ROW("name", FIELD_TEXT, ident.name),
    ROW("dropped-ms", FIELD_U64, dropped_ms),
    ROW("expires-ms", FIELD_U64, expires_ms),
    FIELD(struct catalog_dropped, "forced", FIELD_BOOL, is_forced, 0),
    FIELD(struct catalog_dropped, "hive", FIELD_BOOL, is_hive, 0),
    FIELD(struct catalog_dropped, "of-table", FIELD_U64, hive.table, 0),
    FIELD(struct catalog_dropped, "truncation", FIELD_BOOL, hive.is_truncation, 0),
    FIELD(struct catalog_dropped, "partitions", FIELD_U64, hive.partitions, 0),
    FIELD(struct catalog_dropped, "partition", FIELD_TEXT, hive.partition, 0),
    FIELD(struct catalog_dropped, "kept", FIELD_TEXT, hive.kept, 0),
    FIELD(struct catalog_dropped, "kept-files", FIELD_U64, hive.files, 0),
    FIELD(struct catalog_dropped, "snapshots", FIELD_BOOL, is_snapshots, 0)};
static const struct fields row_fields = {row_items, COUNTOF(row_items), "a dropped object's row",
                                         .row_status = STATUS_CORRUPT};

status dropped__read(struct catalog_context *context, struct str value, struct catalog_dropped *out)
{
    const struct json *row = NULL;
    TRY(rows__parse(context, value, &row));
    return rows__read_struct(context, row, &row_fields, out);
}

/* --- writing and deleting --- */

static status put_rows(struct catalog_context *context, const struct catalog_dropped *dropped)
{
    struct key key = dropped__key(dropped->warehouse, dropped->id);
    struct key expiry = expiry_key(dropped->warehouse, dropped->expires_ms, dropped->id);
    TRY(rows__put_struct(context, &key, &row_fields, dropped));
    return kv_put(context->batch, key_str(&expiry), STR("{}"), context->diag);
}

status dropped__put(struct catalog_context *context, struct catalog_dropped *dropped,
                    uint64_t keep_ms)
{
    dropped->dropped_ms = (uint64_t)catalog_now_ms(context);
    dropped->expires_ms = dropped->dropped_ms + keep_ms;
    return put_rows(context, dropped);
}

status dropped__keep_until(struct catalog_context *context, const struct catalog_dropped *dropped,
                           uint64_t expires_ms)
{
    struct catalog_dropped changed = *dropped;
    changed.expires_ms = expires_ms;
    TRY(dropped__forget(context, dropped));
    return put_rows(context, &changed);
}

status dropped__is_kept(struct catalog_context *context, const struct catalog_dropped *dropped,
                        bool *out)
{
    const struct point *keeper = NULL;
    if (!dropped->is_hive && !dropped->is_snapshots)
        TRY(points__keeper(context, (struct point_object){dropped->warehouse, dropped->id},
                           &keeper));
    *out = keeper != NULL;
    return OK;
}

status undrop__put(struct catalog_context *context, const struct catalog__place *place,
                   struct catalog_drop_job object, enum undrop_way way, bool *out_is_kept)
{
    uint64_t keep_ms = way == UNDROP_USUAL    ? catalog_undrop_ms(&place->warehouse)
                       : way == UNDROP_FORCED ? catalog_window_ms(&place->warehouse)
                                              : 0;
    uint64_t now_ms = (uint64_t)catalog_now_ms(context);
    const struct catalog_dropped dropped = {.warehouse = place->warehouse.id,
                                            .id = object.object_id,
                                            .kind = object.kind,
                                            .purge = object.purge,
                                            .is_forced = way == UNDROP_FORCED,
                                            .ident = place->ident,
                                            .dropped_ms = now_ms,
                                            .expires_ms = keep_ms > 0 ? now_ms + keep_ms
                                                                      : POINT_KEPT_UNTIL_MS};
    const struct point_object named = {dropped.warehouse, dropped.id, place->namespace_id};
    const struct point *keeper = NULL;
    if (keep_ms == 0 && history_is_kept(&place->warehouse))
        TRY(points__keeper(context, named, &keeper));
    *out_is_kept = keep_ms > 0 || keeper != NULL;
    return *out_is_kept ? put_rows(context, &dropped) : OK;
}

status undrop__put_expired(struct catalog_context *context, const struct catalog__place *place,
                           uint64_t id, uint64_t keep_ms)
{
    struct catalog_dropped dropped = {.warehouse = place->warehouse.id,
                                      .id = id,
                                      .purge = true,
                                      .is_snapshots = true,
                                      .ident = place->ident};
    return dropped__put(context, &dropped, keep_ms);
}

status dropped__find(struct catalog_context *context, uint32_t warehouse, uint64_t id,
                     struct catalog_dropped *out)
{
    struct catalog_dropped dropped = {.warehouse = warehouse, .id = id};
    struct key key = dropped__key(warehouse, id);
    struct str value;
    bool found = false;
    TRY(kv_get(context->view, key_str(&key), context->diag, &value, &found));
    if (!found)
        return FAIL(context->diag, NOT_FOUND,
                    "No dropped table or view with this id can be restored");
    TRY(dropped__read(context, value, &dropped));
    *out = dropped;
    return OK;
}

status dropped__forget(struct catalog_context *context, const struct catalog_dropped *dropped)
{
    struct key key = dropped__key(dropped->warehouse, dropped->id);
    struct key expiry = expiry_key(dropped->warehouse, dropped->expires_ms, dropped->id);
    TRY(kv_delete(context->batch, key_str(&key), context->diag));
    return kv_delete(context->batch, key_str(&expiry), context->diag);
}

status undrop__set_purge(struct catalog_context *context, uint32_t warehouse, uint64_t id,
                         bool purge)
{
    struct catalog_dropped dropped = {.warehouse = warehouse, .id = id};
    struct key key = dropped__key(warehouse, id);
    struct str value;
    bool found = false;
    TRY(kv_get(context->view, key_str(&key), context->diag, &value, &found));
    if (!found)
        return OK;
    TRY(dropped__read(context, value, &dropped));
    dropped.purge = purge;
    return rows__put_struct(context, &key, &row_fields, &dropped);
}

static status read_list(struct catalog_context *context, struct kv_cursor *cursor,
                        uint32_t warehouse, size_t max, struct catalog_dropped *list,
                        size_t *out_count)
{
    struct str key;
    struct str value;
    bool found = true;
    size_t count = 0;
    while (count < max) {
        TRY(kv_next(cursor, context->diag, &key, &value, &found));
        if (!found)
            break;
        list[count] =
            (struct catalog_dropped){.warehouse = warehouse, .id = key_read_u64(key, KEY_IN_SIZE)};
        TRY(dropped__read(context, value, &list[count]));
        count++;
    }
    *out_count = count;
    return OK;
}

status catalog_dropped_list(struct kv_reader *view, struct arena *arena, uint32_t warehouse,
                            uint64_t after, size_t max, struct diag *diag,
                            struct catalog_dropped **out, size_t *out_count)
{
    struct catalog_context context = {.view = view, .arena = arena, .diag = diag};
    struct key prefix = key_in(warehouse, KEY_DROPPED);
    struct key from = dropped__key(warehouse, after + 1);
    struct kv_cursor *cursor = NULL;
    struct str end = {"", 0};
    struct catalog_dropped *list = ARENA_ARRAY(arena, struct catalog_dropped, max + 1);
    if (list == NULL)
        return NO_MEMORY(diag);
    TRY(kv_prefix_end(arena, key_str(&prefix), diag, &end));
    TRY(kv_scan(view, arena, key_str(&from), end, diag, &cursor));
    status result = read_list(&context, cursor, warehouse, max, list, out_count);
    kv_close(cursor);
    TRY(result);
    *out = list;
    return OK;
}

uint64_t dropped__window_end(const struct catalog_context *context,
                             const struct catalog_warehouse *warehouse,
                             const struct catalog_dropped *dropped)
{
    uint64_t until_ms = window_keeps_dropped_until(warehouse, dropped->dropped_ms);
    return dropped->is_snapshots || context->is_below_window ||
                   until_ms <= (uint64_t)catalog_now_ms(context)
               ? 0
               : until_ms;
}

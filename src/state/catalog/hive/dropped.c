/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dropped.c - Hive tables that were dropped without their files, and can be restored.
 *
 * Jobs drop a Hive table and create another table in its folder all the time. So a dropped Hive
 * table keeps only its rows. It gives up its folder at once, and holds no files of other tables.
 */
#include "state/catalog/claims/claims.h"
#include "state/catalog/hive/hive_internal.h"
#include "state/catalog/removal/dropped_rows.h"
#include "state/kv/cluster_version.h"

/* *out is empty if the table has no folder in the warehouse. */
static status folder_of(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                        uint64_t id, struct str *out, bool *out_is_taken)
{
    struct key key = key_part(warehouse->id, KEY_TABLE, id, PART_HIVE_TABLE);
    struct catalog_leftover there;
    struct str row = STR("");
    bool found = false;

    *out_is_taken = false;
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, &found));
    *out = catalog_hive_place(context->arena, warehouse, hive_location(hive_struct_of(row)));
    if (out->size == 0)
        return OK;
    TRY(claims__is_shared(context, warehouse, id, *out, false, out_is_taken));
    TRY(catalog_leftover_near(context, warehouse->id, *out, &there));
    *out_is_taken |= there.folder.size > 0;
    return OK;
}

/* The files stay if another table has used the folder since the drop. */
static status purge(struct catalog_context *context, const struct catalog_dropped *dropped)
{
    struct catalog_leftover left = {dropped->warehouse, dropped->id, dropped->id,
                                    CATALOG_LEFTOVER_DROPPED, .newest_ms = dropped->dropped_ms};
    struct catalog_warehouse warehouse;
    uint64_t kept_ms = 0;
    bool is_taken = false;

    TRY(catalog_warehouse_by_id(context, dropped->warehouse, &warehouse));
    TRY(folder_of(context, &warehouse, dropped->id, &left.folder, &is_taken));
    if (left.folder.size == 0 || is_taken)
        return OK;
    TRY(catalog_leftover_kept_ms(context, warehouse.id, left.folder, &kept_ms));
    return kept_ms == dropped->dropped_ms ? leftover__put(context, &left) : OK;
}

status hive__end_dropped(struct catalog_context *context, const struct catalog_dropped *dropped)
{
    if (dropped->purge)
        TRY(purge(context, dropped));
    return drop__put(context, dropped->warehouse, dropped->id, CATALOG_OBJECT_TABLE, false);
}

status hive__put_dropped(struct catalog_context *context, const struct catalog__place *place,
                         uint64_t id, bool purges, bool is_final)
{
    struct catalog_dropped dropped = {
        place->warehouse.id,   id,
        .is_hive = true,       .purge = purges,
        .ident = place->ident, .dropped_ms = (uint64_t)catalog_now_ms(context)};
    bool can_wait = false;

    TRY(drop__keep_all_files(context, dropped.warehouse, id));
    TRY(cluster_version_reached(context->view, CLUSTER_VERSION_0_4_2, context->diag, &can_wait));
    if (is_final || !can_wait || place->warehouse.undrop_ms == 0)
        return hive__end_dropped(context, &dropped);
    TRY(claims__release(context, dropped.warehouse, (struct claims_owner){.id = id}));
    return dropped__put(context, &dropped, place->warehouse.undrop_ms);
}

status hive__restore(struct catalog_context *context, const struct catalog__place *place,
                     uint64_t id)
{
    struct key version = key_part(place->warehouse.id, KEY_TABLE, id, PART_HIVE_VERSION);
    struct str folder;
    uint64_t number = 0;
    bool is_taken = false;

    TRY(hive__check_name(context, &place->ident));
    TRY(folder_of(context, &place->warehouse, id, &folder, &is_taken));
    if (is_taken)
        return FAIL(context->diag, ALREADY_EXISTS,
                    "Another table is stored at %.*s, where this one was. Drop that table first, "
                    "without its files",
                    STR_ARG(str_cut(folder, 200)));
    TRY(claims__return_to_hive(context, place->warehouse.id, id));
    TRY(leftover__mark(context, place->warehouse.id, folder, false));
    /* The new version makes the leader look again for the files that the table borrows. */
    TRY(hive__get_number(context, &version, &number));
    TRY(hive__put_number(context, &version, number + 1));
    return hive__set_name(context, place, id);
}

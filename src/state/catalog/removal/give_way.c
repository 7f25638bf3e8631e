/* SPDX-License-Identifier: Apache-2.0 */
/*
 * give_way.c - a dropped table that lies where a new one is to be.
 *
 * Programs drop a table and create it again at the same location, or register it there. An undrop
 * time that nobody has chosen must not break them, so it ends then. If the new table is refused,
 * the request's batch is given up, and the dropped table stays.
 */
#include "state/catalog/claims_internal.h"
#include "state/catalog/removal/dropped_rows.h"
#include "state/catalog/removal/holdings.h"

/* A purge begins after the new table exists. It then leaves a Delta log, and all files that a Hive
 * table has in its folder. The new table would inherit those. */
static status may_give_way(struct catalog_context *context, uint32_t warehouse, uint64_t id,
                           enum claims_taker taker, bool *out)
{
    struct catalog_holding holding;
    struct catalog_dropped dropped;
    TRY(catalog_holding_get(context, warehouse, id, &holding));
    *out = holding.standing == CATALOG_DROPPED;
    if (!*out)
        return OK;
    TRY(dropped__find(context, warehouse, id, &dropped));
    *out = !dropped.purge || (taker != CLAIMS_AS_HIVE && !holding.has_delta_log);
    return OK;
}

status claims__clear(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                     struct str location, enum claims_taker taker)
{
    bool is_folder = taker == CLAIMS_AS_FOLDER, has_ended = false;
    struct claims_search search = {.context = context,
                                   .warehouse = warehouse->id,
                                   .lists =
                                       is_folder ? CLAIMS_GUESTS : CLAIMS_TABLES | CLAIMS_VIEWS,
                                   .max = 16};
    struct str place;
    /* Tables may share a folder unless access control holds. */
    if (!warehouse->undrop_gives_way || warehouse->shares_locations ||
        (is_folder && context->guard.user.size == 0) ||
        !is_ok(catalog_location_check(context->arena, warehouse, location, "", NULL, &place)))
        return OK;
    struct str path = str_from_pos(place, warehouse->location.size);
    TRY(is_folder ? claims__look_at_guests(&search, path) : claims__look_at(&search, path));
    for (size_t i = 0; i < search.count; i++) {
        bool may = false;
        TRY(may_give_way(context, warehouse->id, search.found[i].id, taker, &may));
        if (may)
            TRY(undrop__give_way(context, warehouse, search.found[i].id, &has_ended));
    }
    return OK;
}

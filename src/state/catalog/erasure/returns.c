/* SPDX-License-Identifier: Apache-2.0 */
/*
 * returns.c - keeps a whole table from coming back with erased rows, by a registration or an
 * undrop.
 */
#include "state/catalog/erasure/erasure_internal.h"
#include "state/catalog/locations/locations_internal.h"
#include "state/catalog/removal/dropped_rows.h"
#include "state/catalog/removal/holdings.h"
#include "state/catalog/removal/owner.h"

#include <inttypes.h>

/* *out is the id of a running erasure that has the table; 0: none. */
static status find_running(struct catalog_context *context, struct erasure_place place,
                           bool only_blind, uint64_t *out)
{
    struct buf ids = rows__buf(context);
    *out = 0;
    TRY(erasure_ids_of(context, place, &ids));
    for (size_t i = 0; i < BUF_COUNT(ids, uint64_t); i++) {
        struct erasure erasure;
        struct erasure_item item;
        TRY(erasure_get(context, BUF_ITEMS(ids, uint64_t)[i], &erasure));
        TRY(erasure_item_get(context, erasure.id, place, &item));
        if (erasure.state == ERASURE_RUNNING &&
            (!only_blind || (item.is_blind && item.is_unmarked)))
            *out = erasure.id;
    }
    return OK;
}

status erasure__check_undrop(struct catalog_context *context, struct erasure_place place)
{
    uint64_t id = 0;
    TRY(find_running(context, place, true, &id));
    if (id == 0)
        return OK;
    return FAIL(context->diag, ILLEGAL_ARGUMENT,
                "Cannot restore the table: it may have rows of the erasure %" PRIu64 ", and this "
                "cluster lacks the filter to remove them again",
                id);
}

static status check_namesake(struct catalog_context *context, struct erasure_place place,
                             const struct json *metadata)
{
    struct catalog_holding table;
    struct str own;
    uint64_t id = 0;
    TRY(catalog_holding_get(context, place.warehouse, place.table, &table));
    if (table.is_expired || !str_eq_nocase(table.uuid, json_text(metadata, "table-uuid")))
        return OK;
    TRY(erasure_mark_get(context, place, &own));
    if (table.standing != CATALOG_NAMED)
        TRY(find_running(context, place, false, &id));
    if (id != 0)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "Cannot register the table: it was dropped here, and the erasure %" PRIu64
                    " has not finished with it. Use `tarn undrop restore`",
                    id);
    id = erased_later(own, json_text(json_get(metadata, "properties"), ERASED_PROPERTY));
    if (id == 0)
        return OK;
    return FAIL(context->diag, ILLEGAL_ARGUMENT,
                "Cannot register this metadata file: it is from before the erasure %" PRIu64
                ", and would bring its rows back. Choose a later one",
                id);
}

status erasure__check_register(struct catalog_context *context,
                               const struct catalog_warehouse *warehouse,
                               const struct json *metadata, uint64_t replaced)
{
    struct locations_search search = {context, warehouse->id, LOCATIONS_TABLES | LOCATIONS_EXPIRED,
                                      .self = replaced, .max = SIZE_MAX};
    struct str folder;
    struct str path;
    /* The registration itself says what is wrong with a location. */
    if (!is_ok(catalog_location_check(context->arena, warehouse, json_text(metadata, "location"),
                                      "", NULL, &folder)))
        return OK;
    TRY(locations__path(context, warehouse, folder, &path));
    TRY(locations__look_at(&search, path));
    for (size_t i = 0; i < search.count; i++)
        TRY(check_namesake(context, (struct erasure_place){warehouse->id, search.found[i].id},
                           metadata));
    return OK;
}

status erasure__join_replaced(struct catalog_context *context,
                              const struct catalog_warehouse *warehouse,
                              const struct json *metadata, uint64_t replaced)
{
    struct erasure_item item = {.place = {warehouse->id, replaced}, .is_unmarked = true};
    struct str mark = json_text(json_get(metadata, "properties"), ERASED_PROPERTY);
    enum owner_doubt doubt = OWNER_SURE;
    struct catalog_dropped dropped;
    struct catalog_holding table;
    struct str own;
    TRY(owner_doubt_of(context, warehouse, &doubt));
    TRY(catalog_holding_get(context, warehouse->id, replaced, &table));
    if (!owner_may_be_outdated(doubt) || table.standing != CATALOG_DROPPED ||
        str_eq_nocase(table.uuid, json_text(metadata, "table-uuid")))
        return OK;
    TRY(erasure_mark_get(context, item.place, &own));
    TRY(dropped__find(context, warehouse->id, replaced, &dropped));
    TRY(erasure_item_describe(context, &dropped.ident, &item));
    item.is_dropped = true;
    for (struct erased_entry entry; erased_next(&mark, &entry);)
        if (erased_entry_of(own, entry.id).id == 0)
            TRY(erasure__join(context, &entry, &item));
    return OK;
}

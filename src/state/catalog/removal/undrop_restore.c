/* SPDX-License-Identifier: Apache-2.0 */
/*
 * undrop_restore.c - gives a dropped table, view or part of a Hive table back to its users.
 */
#include "state/catalog/erasure/erasure.h"
#include "state/catalog/events/events.h"
#include "state/catalog/hive/hive_internal.h"
#include "state/catalog/locations/locations.h"
#include "state/catalog/removal/dropped_rows.h"
#include "state/catalog/removal/left_files.h"
#include "state/catalog/removal/owner.h"
#include "state/catalog/table/table_checks.h"

status catalog_dropped_get(struct catalog_context *context, uint32_t warehouse, uint64_t id,
                           struct catalog_dropped *out)
{
    return dropped__find(context, warehouse, id, out);
}

status catalog_undrop(struct catalog_context *context, struct str warehouse, uint64_t id,
                      const struct catalog_ident *ident, struct catalog_ident *out_ident)
{
    struct catalog_warehouse found;
    struct catalog_dropped dropped;
    struct catalog__place place;
    enum owner_doubt doubt = OWNER_SURE;
    context->view = kv_batch_reader(context->batch);
    TRY(catalog_warehouse_get(context->view, context->arena, warehouse, context->options,
                              context->diag, &found));
    TRY(dropped__find(context, found.id, id, &dropped));
    TRY(owner_doubt_of(context, &found, &doubt));
    bool is_kept = doubt != OWNER_SURE || dropped.expires_ms > (uint64_t)catalog_now_ms(context) ||
                   dropped__window_end(context, &found, &dropped) != 0;
    if (!is_kept)
        TRY(dropped__is_kept(context, &dropped, &is_kept));
    if (!is_kept)
        return FAIL(context->diag, NOT_FOUND, "The time in which this could be restored is over");
    if (dropped.is_snapshots)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "These are expired snapshots of a table, which cannot be restored");
    bool is_part = dropped.hive.table != 0;
    if (is_part && (ident->name.size == 0 || dropped.hive.kept.size == 0)) {
        TRY(hive__restore_part(context, &found, &dropped, ident, out_ident));
        TRY(dropped__forget(context, &dropped));
        return events__undropped(context, &found, out_ident, dropped.kind, 0);
    }
    if (dropped.is_hive &&
        (ident->name.size == 0 ||
         (ident->level_count == 1 && str_eq(ident->levels[0], dropped.ident.levels[0]))))
        TRY(hive__restore_database(context, &found, &dropped));
    struct catalog_ident wanted = ident->name.size > 0 ? *ident : dropped.ident;
    enum catalog_object kind = dropped.kind;
    TRY(names__check(context, wanted.name, "A table or view"));
    TRY(names__ident_check(context, &wanted));
    if (wanted.level_count == 0)
        return FAIL(context->diag, INVALID, "A table or view needs a namespace");
    TRY(catalog__place_find(context, &found, &wanted, &place));
    TRY(catalog__name_must_be_free(context, &place, kind));
    if (kind == CATALOG_OBJECT_TABLE && !dropped.is_hive) {
        TRY(table__check_undrop(context, &place, id));
        TRY(locations__return(context, &found, id));
        TRY(left_files__forget(context, found.id, id));
        if (found.role == ROLE_WRITABLE)
            TRY(erasure__check_undrop(context, (struct erasure_place){found.id, id}));
        TRY(erasure_wake(context, (struct erasure_place){found.id, id}));
    }
    TRY(dropped.is_hive ? hive__restore(context, &place, &dropped)
                        : catalog__name_put(context, &place, kind, id));
    TRY(dropped__forget(context, &dropped));
    TRY(events__undropped(context, &found, &wanted, dropped.kind, dropped.is_hive ? 0 : id));
    *out_ident = wanted;
    return OK;
}

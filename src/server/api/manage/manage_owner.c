/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_owner.c - whether the cluster owns a warehouse, and its take-over
 * (docs/concepts/deletion.md).
 */
#include "server/api/manage/manage_internal.h"
#include "server/background/removal/gate.h"
#include "server/background/removal/newer_metadata.h"
#include "state/catalog/hive/hive.h"
#include "state/catalog/ident.h"
#include "state/catalog/names.h"
#include "state/catalog/removal/holdings.h"
#include "state/catalog/removal/owner.h"

enum { TABLES_A_PAGE = 20, RELEASED_MAX = 1000, IMPORTED_COUNTED = 100000 };

static struct catalog_context context_of(struct manage_call *call)
{
    return (struct catalog_context){
        .view = &call->snapshot->reader, .arena = call->exchange->arena, .diag = &call->diag};
}

status manage__ownership(struct manage_call *call)
{
    struct catalog_context context = context_of(call);
    struct catalog_warehouse warehouse;
    struct diag why = {.count = 0};
    struct json_writer w;
    size_t imported = 0;
    TRY(manage__warehouse(call, context.view, context.arena, &warehouse));
    TRY(catalog_count_imported(&context, warehouse.id, IMPORTED_COUNTED, &imported));
    status proved = gate_prove(call->api->gate, warehouse.id, &why);
    if (!is_ok(proved) && proved.code != STATUS_NOT_OWNER) {
        call->diag = why;
        return proved;
    }
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_bool(&w, "owned", is_ok(proved));
    if (!is_ok(proved))
        jw_put_cstr(&w, "why", diag_message(&why, proved.code));
    jw_put_u64(&w, "imported-tables", imported);
    jw_end(&w);
    return OK;
}

/* --- the tables --- */

/* out->object says whether the name is that of a Hive table. */
static status find_hive(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                        const struct catalog_ident *ident, struct catalog_hive_table *out)
{
    *out = (struct catalog_hive_table){warehouse->id, .name = ident->name};
    if (ident->level_count != 1)
        return OK;
    out->database = ident->levels[0];
    return catalog_hive_find(context, out);
}

static status write_table(struct catalog_context *context, struct object_store *store,
                          const struct catalog_warehouse *warehouse,
                          const struct catalog_named *table, struct json_writer *w)
{
    struct newer_metadata newer;
    struct catalog_hive_table hive;
    bool is_imported = false, is_exported = false;
    TRY(owner_is_exported(context, warehouse->id, table->id, &is_exported));
    TRY(owner_is_imported(context, warehouse->id, table->id, &is_imported));
    TRY(newer_metadata_find(context, store, warehouse, table->id, &newer));
    jw_object(w);
    catalog_ident_write(w, &table->ident, "name");
    jw_put_bool(w, "imported", is_imported);
    jw_put_bool(w, "exported", is_exported);
    TRY(find_hive(context, warehouse, &table->ident, &hive));
    if (catalog_hive_is_unfinished(&hive))
        jw_put_bool(w, "unfinished", true);
    if (newer.location.size > 0) {
        jw_put_str(w, "metadata-location", newer.current);
        jw_put_str(w, "newer-metadata-location", newer.location);
        jw_put_bool(w, "continues", newer.continues);
    }
    jw_end(w);
    return OK;
}

/* A page token is "i" for Iceberg tables or "h" for Hive tables, and a place in their list. */
status manage__ownership_tables(struct manage_call *call)
{
    struct catalog_context context = context_of(call);
    struct catalog_warehouse warehouse;
    struct object_store *store = NULL;
    struct catalog_named *tables = NULL;
    struct json_writer w;
    size_t count = 0;
    bool of_hive = str_starts(call->page_token, STR("h"));
    TRY(manage__warehouse(call, context.view, context.arena, &warehouse));
    TRY(stores_get(call->api->stores, &warehouse, context.diag, &store));
    TRY(catalog_named_after(&context, warehouse.id, of_hive, str_from_pos(call->page_token, 1),
                            TABLES_A_PAGE, &tables, &count));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_array(&w, "tables");
    for (size_t i = 0; i < count; i++)
        TRY(write_table(&context, store, &warehouse, &tables[i], &w));
    jw_end(&w);
    struct str next = count == TABLES_A_PAGE
                          ? arena_printf(context.arena, "%c%.*s", of_hive ? 'h' : 'i',
                                         STR_ARG(tables[count - 1].place))
                          : STR("h");
    if (next.data == NULL)
        return NO_MEMORY(context.diag);
    jw_key(&w, "next-page-token");
    if (of_hive && count < TABLES_A_PAGE)
        jw_null(&w);
    else
        jw_str(&w, next);
    jw_end(&w);
    return OK;
}

/* --- exporting --- */

/* A table that is gone by now needs no mark, and fails when the export loads it. */
static status mark_exported(struct manage_call *call, struct catalog_context *context,
                            const struct catalog_warehouse *warehouse, const struct json *json)
{
    struct catalog_ident ident;
    struct catalog__place place;
    uint64_t id = 0;
    TRY(catalog_ident_read(json, "name", "a table", context->arena, context->diag, &ident));
    status found = manage__need(call, ACCESS_TABLE, &ident, PRIVILEGE_ALTER);
    if (is_ok(found))
        found = names__object_find(context, warehouse, &ident, CATALOG_OBJECT_TABLE, &place, &id);
    if (status_class_of(found.code) != CLASS_NOT_FOUND)
        return is_ok(found) ? owner_set_exported(context, warehouse->id, id) : found;
    diag_reset(context->diag);
    return OK;
}

status manage__export(struct manage_call *call, struct catalog_context *context)
{
    const struct json *tables = json_get(call->body, "tables"), *table = NULL;
    struct catalog_warehouse warehouse;
    context->view = kv_batch_reader(context->batch);
    TRY(manage__warehouse(call, context->view, context->arena, &warehouse));
    if (!json_is(tables, JSON_ARRAY) || json_size(tables) > RELEASED_MAX)
        return FAIL(context->diag, INVALID, "an export has \"tables\" with at most %d names",
                    RELEASED_MAX);
    for (struct json_iter iter = json_iter(tables); json_next(&iter, NULL, &table);)
        TRY(mark_exported(call, context, &warehouse, table));
    return OK;
}

/* --- taking over --- */

static status release(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                      const struct json *json)
{
    struct catalog_hive_table hive;
    struct catalog_ident ident;
    struct catalog__place place;
    TRY(catalog_ident_read(json, "name", "a table", context->arena, context->diag, &ident));
    TRY(find_hive(context, warehouse, &ident, &hive));
    TRY(catalog_hive_check_finished(&hive, context->diag));
    if (hive.object != CATALOG_HIVE_OWN)
        TRY(names__object_find(context, warehouse, &ident, CATALOG_OBJECT_TABLE, &place, &hive.id));
    return owner_set_imported(context, warehouse->id, hive.id, false);
}

status manage__take_over(struct manage_call *call, struct catalog_context *context)
{
    const struct json *tables = json_get(call->body, "tables"), *table = NULL;
    struct json_iter iter = json_iter(tables);
    struct catalog_warehouse warehouse;
    bool takes_warehouse = false, found = false;
    context->view = kv_batch_reader(context->batch);
    TRY(manage__warehouse(call, context->view, context->arena, &warehouse));
    if (call->body != NULL)
        TRY(json_opt_bool(call->body, "warehouse", "a take-over", context->diag, &takes_warehouse,
                          &found));
    if (call->body == NULL || json_size(call->body) != (size_t)found + (tables != NULL) ||
        (tables != NULL && (!json_is(tables, JSON_ARRAY) || json_size(tables) > RELEASED_MAX)))
        return FAIL(context->diag, INVALID,
                    "a take-over has \"warehouse\": true, or \"tables\" with at most %d names, or "
                    "both",
                    RELEASED_MAX);
    while (json_next(&iter, NULL, &table))
        TRY(release(context, &warehouse, table));
    return takes_warehouse ? owner_take_over(context, &warehouse) : OK;
}

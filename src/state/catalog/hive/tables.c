/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tables.c - creates, changes, renames and drops Hive tables.
 *
 * H1  A Hive table claims its folder, so no Iceberg table takes its files for orphans. Hive tables
 *     may share folders with each other, as Hudi's two views of one table do.
 * H2  A table outside the warehouse is only a name: tarn never touches its files.
 * H3  A table that moves gets its new name and its new folder in one log entry.
 */
#include "state/catalog/claims/claims.h"
#include "state/catalog/hive/hive_internal.h"
#include "state/catalog/removal/owner.h"
#include "state/kv/cluster_version.h"

status hive__stale(struct catalog_context *context)
{
    context->hive->is_stale = true;
    return FAIL(context->diag, COMMIT_FAILED, "the table has changed meanwhile");
}

static status next_version(struct catalog_context *context, const struct catalog_hive_table *table)
{
    struct key key = key_part(table->warehouse, KEY_TABLE, table->id, PART_HIVE_VERSION);
    uint64_t version = 0;

    TRY(hive__get_number(context, &key, &version));
    return hive__put_number(context, &key, version + 1);
}

/* Conditions of grants read these. */
static status put_properties(struct catalog_context *context, const struct key *key,
                             struct hive_value table)
{
    struct buf text = rows__buf(context);
    struct hive_value value;
    struct json_writer w;

    json_writer_init(&w, &text);
    jw_object(&w);
    for (struct hive_iter iter = hive_iter(hive_field(table, TABLE_PARAMETERS, HIVE_MAP));
         hive_next(&iter, &value);) {
        if (!str_starts(hive_as_text(iter.key), STR("access.")))
            continue;
        jw_key_str(&w, hive_as_text(iter.key));
        jw_str(&w, hive_as_text(value));
    }
    jw_end(&w);
    const struct json *checked;
    TRY(buf_finish(&text, "the parameters of a table", context->diag));
    struct json_limits limits = json_limits_request();
    TRY(json_parse(context->arena, buf_view(&text), &limits, context->diag, &checked));
    return rows__put(context, key, &text);
}

static status put_table(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                        const struct catalog_hive_table *table)
{
    struct hive_value wanted = context->hive->table;
    struct key key = key_part(warehouse->id, KEY_TABLE, table->id, PART_HIVE_TABLE);
    struct str location = hive_location(wanted);
    bool is_new = !hive_is_view(wanted) && !str_eq(location, hive_location(table->table));

    if (is_new) {
        TRY(claims__clear(context, warehouse, location, CLAIMS_AS_HIVE));
        TRY(hive__need_clear(context, warehouse, location));
        TRY(leftover__mark(context, warehouse->id,
                           catalog_hive_place(context->arena, warehouse, location), false));
    }
    /* A folder in the warehouse is claimed, so its files are not taken for orphans (H1, H2). */
    if (is_new ||
        (!hive_is_view(wanted) && hive_owns_files(wanted) != hive_owns_files(table->table)))
        TRY(claims__take_for_hive(context, warehouse, table->id, location,
                                  hive_owns_files(wanted)));
    TRY(kv_put(context->batch, key_str(&key), wanted.bytes, context->diag));
    key = key_part(warehouse->id, KEY_TABLE, table->id, PART_PROPERTIES);
    return put_properties(context, &key, wanted);
}

static status set_name(struct catalog_context *context, const struct catalog__place *place,
                       uint64_t id)
{
    struct key key =
        key_child(place->warehouse.id, KEY_HIVE_NAME, place->namespace_id, place->ident.name);

    return id == 0 ? kv_delete(context->batch, key_str(&key), context->diag)
                   : names__put(context, &key, place->ident.name, id);
}

static status create(struct catalog_context *context, const struct catalog__place *place)
{
    struct catalog_hive_table table = {place->warehouse.id};

    TRY(cluster_version_need(context->view, CLUSTER_VERSION_0_3_5, "a Hive table", context->diag));
    TRY(catalog__name_must_be_free(context, place, CATALOG_OBJECT_TABLE));
    TRY(catalog__next_id(context, table.warehouse, &table.id));
    TRY(put_table(context, &place->warehouse, &table));
    TRY(owner_set_imported(context, table.warehouse, table.id, context->hive->is_imported));
    return set_name(context, place, table.id);
}

static status find_seen(struct catalog_context *context, const struct catalog__place *place,
                        struct catalog_hive_table *out)
{
    *out = (struct catalog_hive_table){place->warehouse.id, .database = place->ident.levels[0],
                                       .name = place->ident.name};
    TRY(catalog_hive_find(context, out));
    return out->object == CATALOG_HIVE_OWN && out->id == context->hive->id ? OK
                                                                           : hive__stale(context);
}

/* The table leaves its folder. The files there are deleted later, or they stay. */
static status leave(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                    const struct catalog_hive_table *table)
{
    struct catalog_hive *hive = context->hive;
    struct str location = hive_location(table->table);

    if (hive->left != NULL)
        TRY(claims__is_shared(context, warehouse, table->id, location, false, &hive->shares_files));
    if (hive->left != NULL && !hive->shares_files)
        return leftover__put(context, hive->left);
    TRY(claims__leave(context, warehouse, (struct claims_owner){table->id, .is_hive = true}));
    return leftover__mark(context, warehouse->id,
                          catalog_hive_place(context->arena, warehouse, location), true);
}

static status change(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                     struct catalog_hive_table *table)
{
    struct catalog_hive *hive = context->hive;
    bool is_whole = hive->table.type != HIVE_ABSENT;

    if (!str_eq(hive->seen, is_whole ? table->table.bytes : hive_location(table->table)))
        return hive__stale(context);
    TRY(next_version(context, table));
    TRY(hive__take_copies(context));
    if (!is_whole)
        return hive__change_partitions(context, warehouse, table);
    if (hive->moves) {
        TRY(leave(context, warehouse, table));
        TRY(claims__give_up(context, warehouse, table->id, hive_location(table->table)));
    }
    if (hive->moves || hive->cascades)
        TRY(hive__follow_table(context, warehouse, table));
    return put_table(context, warehouse, table);
}

static status drop(struct catalog_context *context, const struct catalog__place *place,
                   const struct catalog_hive_table *table)
{
    struct catalog_hive *hive = context->hive;

    if (!str_eq(hive->seen, table->table.bytes))
        return hive__stale(context);
    TRY(leave(context, &place->warehouse, table));
    TRY(drop__put_without_purge(context, table->warehouse, table->id));
    return set_name(context, place, 0);
}

static status rename_to(struct catalog_context *context, const struct catalog__place *place,
                        const struct json *destination)
{
    struct catalog__place to;
    struct catalog_ident ident;

    TRY(catalog__ident_parse(context, destination, "a rename destination", &ident));
    TRY(catalog__place_find(context, &place->warehouse, &ident, &to));
    TRY(catalog__name_must_be_free(context, &to, CATALOG_OBJECT_TABLE));
    TRY(set_name(context, place, 0));
    return set_name(context, &to, context->hive->id);
}

OPERATION(hive__operate)
{
    struct catalog_hive_table table;
    struct catalog__place place;

    ASSERT(request->ident.level_count == 1);
    out->http = 204;
    TRY(catalog__place_find(context, warehouse, &request->ident, &place));
    if (request->op == CATALOG_TABLE_CREATE)
        return create(context, &place);
    TRY(find_seen(context, &place, &table));
    if (request->op == CATALOG_TABLE_DROP)
        return drop(context, &place, &table);
    if (request->op != CATALOG_TABLE_RENAME)
        return change(context, warehouse, &table);
    TRY(rename_to(context, &place, json_get(request->body, "destination")));
    context->guard.may_locate = context->hive->may_locate;
    /* A table that moves gets its new name and its new folder in one log entry (H3). */
    return context->hive->moves ? change(context, warehouse, &table) : OK;
}

status hive__give_way(struct catalog_context *context, const struct catalog__place *place)
{
    struct catalog_hive_table table;
    uint64_t version = 0;

    TRY(find_seen(context, place, &table));
    TRY(catalog_hive_version(context, &table, &version));
    if (version != context->hive->seen_version)
        return FAIL(context->diag, COMMIT_FAILED,
                    "The Hive table has changed while its files were read: stop its writers, and "
                    "try again");
    TRY(drop__put(context, table.warehouse, table.id, CATALOG_OBJECT_TABLE, false));
    return set_name(context, place, 0);
}

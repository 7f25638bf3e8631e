/* SPDX-License-Identifier: Apache-2.0 */
/*
 * siblings.c - finds the warehouses that share a Metastore, and keeps their names apart.
 */
#include "state/catalog/hive/siblings.h"

#include "state/catalog/hive/hive_internal.h"

static bool is_member(const struct catalog_warehouse *home, struct str name)
{
    bool is_found = str_eq(home->name, name);

    for (struct str names = home->hive_includes, each;
         !is_found && names.size > 0 && str_split(&names, ',', &each);)
        is_found = str_eq(each, name);
    return is_found;
}

/* Most clusters have no such Metastore. They do not pay for parsing all warehouses. */
static status has_includes(struct catalog_context *context, bool *out)
{
    const struct str member = STR("\"hive-includes\"");
    struct kv_cursor *cursor = NULL;
    struct str key, row;
    bool found = true;
    status result = OK;

    *out = false;
    TRY(kv_scan_prefix(context->view, context->arena, STR("W"), context->diag, &cursor));
    while (!*out && is_ok(result = kv_next(cursor, context->diag, &key, &row, &found)) && found)
        *out = memmem(row.data, row.size, member.data, member.size) != NULL;
    kv_close(cursor);
    return result;
}

/* Appends the other warehouses of each Metastore that has this one. A warehouse may come twice. */
static status list(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                   struct buf *out)
{
    struct catalog_warehouse *all = NULL;
    size_t count = 0;
    bool has_some = false;

    *out = rows__buf(context);
    TRY(has_includes(context, &has_some));
    if (has_some)
        TRY(catalog_warehouse_list(context->view, context->arena, context->diag, &all, &count));
    for (size_t home = 0; home < count; home++) {
        if (all[home].hive_includes.size == 0 || !is_member(&all[home], warehouse->name))
            continue;
        for (size_t i = 0; i < count; i++)
            if (all[i].id != warehouse->id && is_member(&all[home], all[i].name))
                buf_append(out, &all[i], sizeof(*all));
    }
    return buf_finish(out, "the warehouses of a Metastore", context->diag);
}

static bool is_extension(const struct json *properties)
{
    return json_get(properties, HIVE_EXTENSION) != NULL;
}

/* The first sibling whose namespace of this name is an extension, or is none. The warehouse that
 * includes others always has `default`, as Hive's clients see it. */
static status find(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                   struct str database, bool wants_extension, const struct catalog_warehouse **out)
{
    struct buf siblings;

    *out = NULL;
    TRY(list(context, warehouse, &siblings));
    for (size_t i = 0; *out == NULL && i < BUF_COUNT(siblings, struct catalog_warehouse); i++) {
        const struct catalog_warehouse *other = &BUF_ITEMS(siblings, struct catalog_warehouse)[i];
        const struct json *properties = NULL;
        TRY(catalog_hive_database(context, other->id, database, &properties));
        bool is_given = str_is(database, HIVE_DEFAULT_DATABASE) && !wants_extension &&
                        warehouse->hive_includes.size == 0 && other->hive_includes.size > 0;
        if (is_given || (properties != NULL && is_extension(properties) == wants_extension))
            *out = other;
    }
    return OK;
}

status catalog_hive_extended(struct catalog_context *context,
                             const struct catalog_warehouse *warehouse, struct str database,
                             const struct json *properties, const struct catalog_warehouse **out)
{
    *out = NULL;
    return is_extension(properties) ? find(context, warehouse, database, false, out) : OK;
}

status siblings__check_name(struct catalog_context *context, const struct catalog__place *place)
{
    struct buf siblings;

    if (place->ident.level_count != 1)
        return OK;
    TRY(list(context, &place->warehouse, &siblings));
    for (size_t i = 0; i < BUF_COUNT(siblings, struct catalog_warehouse); i++) {
        struct catalog_hive_table other = {BUF_ITEMS(siblings, struct catalog_warehouse)[i].id,
                                           .database = place->ident.levels[0],
                                           .name = place->ident.name};
        TRY(catalog_hive_find(context, &other));
        if (other.object != CATALOG_HIVE_NONE)
            return FAIL(context->diag, ALREADY_EXISTS,
                        "Table already exists in another warehouse of this Metastore: %.*s",
                        STR_ARG(place->dotted));
    }
    return OK;
}

status siblings__check_namespace(struct catalog_context *context,
                                 const struct catalog_warehouse *warehouse,
                                 const struct catalog_ident *ident, const struct json *before,
                                 const struct json *after)
{
    const struct catalog_warehouse *other = NULL;

    if (ident->level_count != 1 || is_extension(after) || (before != NULL && !is_extension(before)))
        return OK;
    TRY(find(context, warehouse, ident->levels[0], false, &other));
    /* No ALREADY_EXISTS, because CREATE NAMESPACE IF NOT EXISTS would hide this message. */
    return other == NULL
               ? OK
               : FAIL(context->diag, ILLEGAL_ARGUMENT,
                      "Another warehouse of this Metastore has the database %.*s. A namespace of "
                      "that name needs the property " HIVE_EXTENSION
                      "=true, and is then a part of that database",
                      STR_ARG(str_cut(ident->levels[0], 200)));
}

status siblings__check_drop(struct catalog_context *context,
                            const struct catalog_warehouse *warehouse,
                            const struct catalog_ident *ident, const struct json *properties)
{
    const struct catalog_warehouse *other = NULL;

    if (ident->level_count == 1 && !is_extension(properties))
        TRY(find(context, warehouse, ident->levels[0], true, &other));
    return other == NULL ? OK
                         : FAIL(context->diag, NAMESPACE_NOT_EMPTY,
                                "Namespace %.*s is not empty. Drop its extension in the warehouse "
                                "%.*s first.",
                                STR_ARG(str_cut(ident->levels[0], 200)), STR_ARG(other->name));
}

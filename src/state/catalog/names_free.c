/* SPDX-License-Identifier: Apache-2.0 */
/*
 * names_free.c - checks that no table or view of any kind has a new name already (N1 of names.c).
 */
#include "state/catalog/hive/siblings.h"
#include "state/catalog/names.h"

status names__must_not_be_hive(struct catalog_context *context, const struct catalog__place *place)
{
    struct key key =
        key_child(place->warehouse.id, KEY_HIVE_NAME, place->namespace_id, place->ident.name);
    const struct json *row = NULL;
    uint64_t id = 0;
    TRY(names__row(context, &key, place->ident.name, &row, &id));
    return row == NULL
               ? siblings__check_name(context, place)
               : FAIL(context->diag, ALREADY_EXISTS,
                      "Hive table with same name already exists: %.*s", STR_ARG(place->dotted));
}

status catalog__name_must_be_free(struct catalog_context *context,
                                  const struct catalog__place *place, enum catalog_object wanted)
{
    uint64_t id = 0;
    bool is_table = false;
    bool is_view = false;
    TRY(catalog__name_find(context, place, CATALOG_OBJECT_TABLE, &id, &is_table));
    TRY(catalog__name_find(context, place, CATALOG_OBJECT_VIEW, &id, &is_view));
    if (!is_table && !is_view)
        return names__must_not_be_hive(context, place);
    bool same = is_table == (wanted == CATALOG_OBJECT_TABLE);
    return FAIL(context->diag, ALREADY_EXISTS, "%s%s already exists: %.*s",
                is_table ? "Table" : "View", same ? "" : " with same name", STR_ARG(place->dotted));
}

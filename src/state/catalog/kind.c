/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kind.c - describes the kinds of named objects in the catalog.
 */
#include "state/catalog/kind.h"

const struct catalog_kind *catalog_kind_of(enum catalog_object kind)
{
    static const struct catalog_kind kinds[] = {
        [CATALOG_OBJECT_TABLE] = {"table", "Table", "table-uuid", KEY_TABLE, KEY_TABLE_NAME},
        [CATALOG_OBJECT_VIEW] = {"view", "View", "view-uuid", KEY_VIEW, KEY_VIEW_NAME}};
    ASSERT((size_t)kind < COUNTOF(kinds));
    return &kinds[kind];
}

static void write_flag(struct json_writer *w, const void *at)
{
    jw_bool(w, *(const enum catalog_object *)at == CATALOG_OBJECT_VIEW);
}

static status read_flag(const struct fields_reader *reader, const struct json *value, void *at)
{
    bool is_view = false;
    if (!json_as_bool(value, &is_view))
        return fields_refuse(reader, "true or false");
    *(enum catalog_object *)at = catalog_kind_from_flag(is_view);
    return OK;
}

const struct field_form catalog_kind_flag = {.write = write_flag, .read = read_flag};

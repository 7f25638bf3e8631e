/* SPDX-License-Identifier: Apache-2.0 */
/*
 * copying.c - see copying.h.
 */
#include "state/access/copying.h"

#include "base/property.h"
#include "state/access/requests.h"
#include "state/access/rows.h"
#include "state/catalog/ident.h"

status access_copy_target_read(const struct json *input, struct arena *arena, struct diag *diag,
                               struct access_copy_target *out)
{
    const struct json *levels = json_get(input, "to-namespace");
    bool is_renamed = levels != NULL || json_get(input, "to-table") != NULL;
    *out = (struct access_copy_target){
        json_str_or(input, "to-warehouse", json_text(input, "warehouse")),
        .location = json_text(input, "to-location")};
    if (json_get(input, "table") == NULL && (is_renamed || out->location.size > 0))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "A task for many tables keeps their names, so its input cannot have "
                    "to-namespace, to-table or to-location");
    if (!is_renamed && out->location.size == 0 && json_text(input, "to-warehouse").size == 0)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "The input must say where the table goes: add to-warehouse, to-namespace, "
                    "to-table or to-location");
    TRY(catalog_levels_read(levels != NULL ? levels : json_get(input, "namespace"), "a namespace",
                            arena, diag, &out->ident));
    out->ident.name = json_str_or(input, "to-table", json_text(input, "table"));
    return OK;
}

/* The grants above an object count even if it does not exist yet. */
static status need(struct access_context *access, const struct access_object *object, uint32_t one)
{
    struct access_held held;
    TRY(access_held(access, object, &held));
    return (held.privileges & one) != 0 ? OK : access_need(access, object, one);
}

status access_check_copy_target(struct access_context *access, const struct json *input,
                                const struct access_object *source)
{
    struct access_copy_target target;
    struct access_object warehouse, object;
    TRY(access_copy_target_read(input, access->catalog.arena, access->catalog.diag, &target));
    warehouse = access_warehouse_of(source->warehouse);
    if (property_flag(input, "outside-files", false)) /* They may belong to any table. */
        TRY(need(access, &warehouse, PRIVILEGE_OWN));
    TRY(access_warehouse(access, target.warehouse, &warehouse));
    bool is_table = target.ident.name.size > 0;
    TRY(access_find(access, &warehouse, is_table ? ACCESS_TABLE : ACCESS_NAMESPACE, &target.ident,
                    &object));
    access_note(access, &object);
    if (!is_table)
        return need(access, &object, PRIVILEGE_CREATE);
    bool is_source = object.exists && source->exists &&
                     object.warehouse->id == source->warehouse->id &&
                     object.path[object.depth - 1] == source->path[source->depth - 1];
    if (object.exists && !is_source) {
        TRY(need(access, &object, PRIVILEGE_WRITE));
        return need(access, &object, PRIVILEGE_ALTER);
    }
    struct access_object above = access__above(&object, object.depth - object.exists);
    TRY(need(access, &above, PRIVILEGE_CREATE));
    return access_check_location(access, &object, json_get(input, "to-location"));
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * copying.c - see copying.h.
 */
#include "state/access/copying.h"

#include "base/property.h"
#include "state/access/requests.h"
#include "state/access/restrictions.h"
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

/* 0: none; 1: by the store's own keys; 2: by a key service. */
static int encryption_of(const struct catalog_warehouse *warehouse)
{
    struct str sse = json_str_or(warehouse->storage, "sse", STR("none"));
    return !str_is(sse, "none") + str_starts(sse, STR("aws:kms"));
}

/* Forbids and policies follow a new copy. What cannot follow needs the privilege to give it up. */
static status check_losses(struct access_context *access, const struct access_object *source,
                           const struct access_object *target)
{
    const struct access_object warehouse = access_warehouse_of(source->warehouse);
    const struct access_object there = access_warehouse_of(target->warehouse);
    struct restrictions restrictions;
    struct access_held held;
    bool opens_wider = false;
    if (!access->is_enforced || !source->exists)
        return OK;
    if (encryption_of(target->warehouse) < encryption_of(source->warehouse))
        TRY(access_need_for(access, &warehouse, PRIVILEGE_OWN, "",
                            "gives up the encryption of the table's files"));
    TRY(restrictions_of(access, source, true, &restrictions));
    TRY(access_held(access, &there, &held));
    if (restrictions.forbids.size > 0 && (held.privileges & PRIVILEGE_GRANT) != 0)
        TRY(access_need_for(access, source, PRIVILEGE_GRANT, "",
                            "puts the rows where you could lift their forbids"));
    TRY(restrictions_open_wider(access, source, target, &opens_wider));
    return opens_wider ? access_need_for(access, source, PRIVILEGE_GRANT, "",
                                         "puts the rows where further users may read them")
                       : OK;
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
    TRY(check_losses(access, source, &object));
    return access_check_location(access, &object, json_get(input, "to-location"));
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * object.c - the objects of grants: found by their names, and written as JSON and as text.
 */
#include "state/access/rows.h"
#include "state/catalog/ident.h"

enum { NOTED_MAX = 16 };

static enum catalog_object catalog_kind(enum access_kind kind)
{
    ASSERT(kind == ACCESS_NAMESPACE || kind == ACCESS_TABLE || kind == ACCESS_VIEW);
    return kind == ACCESS_NAMESPACE ? CATALOG_OBJECT_NAMESPACE
           : kind == ACCESS_TABLE   ? CATALOG_OBJECT_TABLE
                                    : CATALOG_OBJECT_VIEW;
}

struct access_object access_warehouse_of(const struct catalog_warehouse *warehouse)
{
    static const uint64_t root = 0;
    return (struct access_object){.kind = ACCESS_WAREHOUSE,
                                  .warehouse = warehouse,
                                  .path = &root,
                                  .depth = 1,
                                  .exists = true};
}

status access_warehouse(struct access_context *access, struct str name, struct access_object *out)
{
    struct catalog_context *context = &access->catalog;
    struct catalog_warehouse *warehouse = ARENA_NEW(context->arena, struct catalog_warehouse);
    if (warehouse == NULL)
        return NO_MEMORY(context->diag);
    /* With the words of access__missing, so that a hidden warehouse looks like an absent one. */
    TRY(access__tell_doubt(access,
                           catalog_warehouse_get(context->view, context->arena, name,
                                                 context->options, context->diag, warehouse)));
    *out = access_warehouse_of(warehouse);
    return OK;
}

status access_find(struct access_context *access, const struct access_object *in,
                   enum access_kind kind, const struct catalog_ident *ident,
                   struct access_object *out)
{
    struct access_object object = {.kind = kind, .warehouse = in->warehouse, .ident = *ident};
    size_t wanted = ident->level_count + (kind == ACCESS_NAMESPACE ? 1 : 2);
    if (wanted == 1) {
        *out = access_warehouse_of(in->warehouse);
        return OK;
    }
    uint64_t *path = ARENA_ARRAY(access->catalog.arena, uint64_t, wanted);
    if (path == NULL)
        return NO_MEMORY(access->catalog.diag);
    if (kind == ACCESS_NAMESPACE)
        object.ident.name = STR("");
    TRY(catalog_lookup(&access->catalog, in->warehouse->id, catalog_kind(kind), &object.ident,
                       path + 1, &object.depth));
    object.path = path;
    object.depth++;
    object.exists = object.depth == wanted;
    ASSERT(object.depth <= wanted && object.depth <= ACCESS_DEPTH_MAX);
    *out = object;
    return OK;
}

struct access_object access__above(const struct access_object *object, size_t depth)
{
    ASSERT(depth <= object->depth);
    if (depth == 0)
        return *ACCESS_THE_SERVER;
    if (depth == object->depth && object->exists)
        return *object;
    return (struct access_object){.kind = depth == 1 ? ACCESS_WAREHOUSE : ACCESS_NAMESPACE,
                                  .warehouse = object->warehouse,
                                  .ident = {object->ident.levels, depth - 1, {"", 0}},
                                  .path = object->path,
                                  .depth = depth,
                                  .exists = true};
}

static status missing(struct access_context *access, const struct access_object *object)
{
    if (object->kind == ACCESS_TENANT)
        return FAIL(access->catalog.diag, NOT_FOUND, "there is no tenant %.*s",
                    STR_ARG(object->ident.name));
    if (object->kind == ACCESS_WAREHOUSE)
        return FAIL(access->catalog.diag, NO_SUCH_WAREHOUSE, "Warehouse does not exist: %.*s",
                    STR_ARG(object->warehouse->name));
    return catalog_missing(&access->catalog, catalog_kind(object->kind), &object->ident);
}

status access__missing(struct access_context *access, const struct access_object *object)
{
    return access__tell_doubt(access, missing(access, object));
}

/* --- JSON and text --- */

status access__object_read(struct access_context *access, const struct json *json,
                           struct access_object *out)
{
    struct diag *diag = access->catalog.diag;
    struct str type = {"", 0};
    struct str name = {"", 0};
    struct catalog_ident ident = {.name = {"", 0}};
    struct access_object warehouse;
    bool found = false;
    enum access_kind kind = ACCESS_SERVER;
    TRY(json_need_str(json, "type", "the object \"on\"", diag, &type));
    if (access__keys_is_type(type))
        return access__keys_read(access, type, json, out);
    while (kind < ACCESS_KINDS && !str_is(type, access_kind_name(kind)))
        kind++;
    if (kind == ACCESS_KINDS)
        return FAIL(diag, INVALID,
                    "the type of an object is server, tenant, warehouse, namespace, table, view, "
                    "keys, key or range");
    if (kind == ACCESS_TENANT) {
        TRY(json_need_str(json, "name", "an object", diag, &name));
        return access__tenant_find(access, name, out);
    }
    if (kind == ACCESS_SERVER) {
        *out = *ACCESS_THE_SERVER;
        return OK;
    }
    TRY(json_opt_str(json, "warehouse", "an object", diag, &name, &found));
    if (kind == ACCESS_WAREHOUSE)
        return access_warehouse(access, name, out);
    TRY(catalog_ident_parse(&access->catalog,
                            kind == ACCESS_NAMESPACE ? json_get(json, "namespace") : json,
                            catalog_kind(kind), "an object", &ident));
    TRY(access_warehouse(access, name, &warehouse));
    return access_find(access, &warehouse, kind, &ident, out);
}

void access__object_write(struct json_writer *w, const struct access_object *object)
{
    if (object->kind == ACCESS_KEYS) {
        access__keys_write(w, object);
        return;
    }
    jw_object(w);
    jw_put_cstr(w, "type", access_kind_name(object->kind));
    if (object->warehouse != NULL)
        jw_put_str(w, "warehouse", object->warehouse->name);
    if (object->kind == ACCESS_NAMESPACE) {
        jw_key(w, "namespace");
        catalog_levels_write(w, object->ident.levels, object->ident.level_count);
    } else if (object->kind == ACCESS_TENANT) {
        jw_put_str(w, "name", object->ident.name);
    } else if (object->kind > ACCESS_NAMESPACE) {
        catalog_ident_write(w, &object->ident, "name");
    }
    jw_end(w);
}

void access__object_text(struct buf *buf, const struct access_object *object)
{
    enum { NAME_SHOWN = 64, LEVELS_SHOWN = 3 }; /* so that a message is never cut */
    const struct catalog_ident *ident = &object->ident;
    if (object->warehouse == NULL) {
        if (object->kind == ACCESS_SERVER)
            buf_str(buf, STR("the server"));
        else if (object->kind == ACCESS_TENANT)
            buf_printf(buf, "tenant %.*s", STR_ARG(ident->name));
        else
            access__keys_text(buf, object);
        return;
    }
    if (object->kind != ACCESS_WAREHOUSE) {
        size_t first = ident->level_count - (size_t)u64_min(ident->level_count, LEVELS_SHOWN);
        buf_printf(buf, "%s %s", access_kind_name(object->kind), first > 0 ? "..." : "");
        for (size_t i = first; i < ident->level_count; i++)
            buf_printf(buf, "%s%.*s", i > first ? "." : "",
                       STR_ARG(str_cut(ident->levels[i], NAME_SHOWN)));
        buf_printf(buf, "%s%.*s in ", ident->name.size > 0 ? "." : "",
                   STR_ARG(str_cut(ident->name, NAME_SHOWN)));
    }
    buf_printf(buf, "warehouse %.*s", STR_ARG(str_cut(object->warehouse->name, NAME_SHOWN)));
}

void access__statement_write(struct json_writer *w, struct str subject,
                             const struct access_object *object, const struct statement *statement)
{
    jw_object(w);
    jw_put_cstr(w, "effect", statement->forbids ? "forbid" : "grant");
    jw_put_str(w, "subject", subject);
    jw_key(w, "privileges");
    privileges_write(w, statement->privileges);
    jw_key(w, "on");
    access__object_write(w, object);
    jw_put_bool(w, "grant-option", statement->has_option);
    if (statement->is_inherited)
        jw_put_bool(w, "inherited", true);
    if (!condition_is_empty(&statement->condition)) {
        jw_key(w, "condition");
        condition_write(w, &statement->condition);
    }
    jw_end(w);
}

void access_note(struct access_context *access, const struct access_object *object)
{
    struct json_writer w;
    struct buf text;
    if (!access->is_enforced || access->catalog.batch == NULL || access->object_count == NOTED_MAX)
        return;
    buf_init(&text, access->catalog.arena, SIZE_MAX);
    json_writer_init(&w, &text);
    access__object_write(&w, object);
    /* Quotes in names are escaped, so one object's text is never a part of another's. */
    if (access->objects.size > 0 && text.size > 0 &&
        memmem(access->objects.data, access->objects.size, text.data, text.size) != NULL)
        return;
    if (access->object_count++ > 0)
        buf_byte(&access->objects, ',');
    json_writer_init(&w, &access->objects);
    access__object_write(&w, object);
}

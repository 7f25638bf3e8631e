/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unity_names.c - catalogs are warehouses, and schemas are the namespaces of the first level. A
 * list of tables has those with a Delta log.
 */
#include "server/api/unity/unity_call.h"
#include "state/catalog/lookup.h"

enum { SCRATCH_BYTES = 256 << 20 };

static status parse_response(struct unity_call *self, const struct json **out)
{
    struct api_call *call = &self->call;

    return json_parse_document(call->exchange->arena, call->response.json, &call->diag, out);
}

static void begin_list(struct unity_call *self, const char *name)
{
    jw_object(unity__begin(self));
    jw_put_array(&self->w, name);
}

static status end_list(struct unity_call *self, const struct json *page)
{
    struct str token = json_text(page, "next-page-token");

    jw_end(&self->w);
    jw_put_nonempty(&self->w, "next_page_token", token);
    jw_end(&self->w);
    return unity__answer(self);
}

/* Clients that name no size get all, since not all of them ask for further pages. */
status unity__parse_list(struct unity_call *self)
{
    struct catalog_request *request = &self->call.request;
    bool is_of_tables = request->op == CATALOG_TABLE_LIST;
    struct str size;

    TRY(unity__parameter(self, "catalog_name", &request->warehouse));
    TRY(unity__parameter(self, "schema_name", &self->schema));
    TRY(unity__parameter(self, "max_results", &size));
    TRY(unity__parameter(self, "page_token", &request->page_token));
    if (request->warehouse.size == 0 || (is_of_tables && self->schema.size == 0) ||
        (size.size > 0 && !str_to_u64(size, &request->page_size)))
        return FAIL(&self->call.diag, INVALID,
                    "a list needs catalog_name%s, and max_results must be a number",
                    is_of_tables ? " and schema_name" : "");
    request->ident.level_count = is_of_tables;
    request->has_page_size = request->page_size > 0;
    request->has_page_token = request->has_page_size || request->page_token.size > 0;
    return OK;
}

/* --- catalogs --- */

static void write_catalog(struct json_writer *w, struct str name)
{
    jw_object(w);
    jw_put_str(w, "name", name);
    jw_put_str(w, "id", name);
    jw_put_i64(w, "created_at", 0);
    jw_put_i64(w, "updated_at", 0);
    jw_put_raw(w, "properties", STR("{}"));
    jw_end(w);
}

status unity__catalog(struct api_call *call)
{
    write_catalog(unity__begin(unity_of(call)), call->request.warehouse);
    return unity__answer(unity_of(call));
}

status unity__catalogs(struct api_call *call)
{
    struct unity_call *self = unity_of(call);
    struct catalog_warehouse *all = NULL;
    struct access_context access;
    size_t count = 0;

    TRY(checking_begin(&call->api->checking, call->exchange, call->snapshot, RULE_CONFIG,
                       &call->diag, &access));
    TRY(catalog_warehouse_list(&call->snapshot->reader, call->exchange->arena, &call->diag, &all,
                               &count));
    begin_list(self, "catalogs");
    for (size_t i = 0; i < count; i++) {
        struct access_object object = access_warehouse_of(&all[i]);
        bool sees = true;
        if (access.is_enforced)
            TRY(access_sees(&access, &object, &sees));
        if (sees)
            write_catalog(&self->w, all[i].name);
    }
    return end_list(self, NULL);
}

/* --- schemas --- */

static status write_schema(struct unity_call *self, struct str name, const struct json *properties)
{
    struct str catalog = self->call.request.warehouse;
    struct str full =
        arena_printf(self->call.exchange->arena, "%.*s.%.*s", STR_ARG(catalog), STR_ARG(name));
    struct json_writer *w = &self->w;

    if (full.data == NULL)
        return NO_MEMORY(&self->call.diag);
    jw_object(w);
    jw_put_str(w, "name", name);
    jw_put_str(w, "catalog_name", catalog);
    jw_put_str(w, "full_name", full);
    jw_put_str(w, "schema_id", full);
    jw_put_i64(w, "created_at", 0);
    jw_put_i64(w, "updated_at", 0);
    if (json_get(properties, "comment") != NULL)
        jw_put_str(w, "comment", json_text(properties, "comment"));
    jw_put_object(w, "properties");
    (void)jw_members(w, properties, NULL);
    jw_end(w);
    jw_end(w);
    return OK;
}

status unity__parse_schema(struct unity_call *self)
{
    static const char *const own[] = {"comment", "location", NULL};
    const struct json *properties = json_get(self->sent, "properties");
    struct json_writer *w = unity__begin(self);

    TRY(unity__names_of_body(self, "name", NULL));
    self->call.request.ident.level_count = 0;
    jw_object(w);
    jw_put_array(w, "namespace");
    jw_str(w, self->schema);
    jw_end(w);
    jw_put_object(w, "properties");
    if (json_is(properties, JSON_OBJECT))
        (void)jw_members(w, properties, own);
    if (json_text(self->sent, "comment").size > 0)
        jw_put_str(w, "comment", json_text(self->sent, "comment"));
    if (json_text(self->sent, "storage_root").size > 0)
        jw_put_str(w, "location", json_text(self->sent, "storage_root"));
    jw_end(w);
    jw_end(w);
    return unity__send(self);
}

status unity__schema(struct api_call *call)
{
    struct unity_call *self = unity_of(call);
    const struct json *namespace;

    TRY(parse_response(self, &namespace));
    (void)unity__begin(self);
    TRY(write_schema(self, self->schema, json_get(namespace, "properties")));
    return unity__answer(self);
}

status unity__schemas(struct api_call *call)
{
    struct unity_call *self = unity_of(call);
    const struct json *page, *levels;
    struct str name;

    TRY(parse_response(self, &page));
    begin_list(self, "schemas");
    for (struct json_iter iter = json_iter(json_get(page, "namespaces"));
         json_next(&iter, NULL, &levels);)
        if (json_as_str(json_at(levels, 0), &name))
            TRY(write_schema(self, name, NULL));
    return end_list(self, page);
}

/* --- tables --- */

/* The list has the columns, so seeing a table is not enough. */
static status write_listed(struct unity_call *self, struct access_context access,
                           const struct access_object *warehouse, struct str name)
{
    struct catalog_ident ident = self->call.request.ident;
    struct access_held held = {.privileges = PRIVILEGE_DESCRIBE};
    struct catalog_delta_log log;
    struct access_object table;

    ident.name = name;
    TRY(access_find(&access, warehouse, ACCESS_TABLE, &ident, &table));
    if (access.is_enforced)
        TRY(access_held(&access, &table, &held));
    if (!table.exists || (held.privileges & PRIVILEGE_DESCRIBE) == 0)
        return OK;
    TRY(catalog_delta_get(&access.catalog, warehouse->warehouse->id, table.path[table.depth - 1],
                          &log));
    return log.state.version < 0 ? OK : unity__write_info(self, name, &log, access.catalog.arena);
}

status unity__tables(struct api_call *call)
{
    struct unity_call *self = unity_of(call);
    struct access_object warehouse;
    struct access_context access;
    const struct json *page, *one;
    struct arena scratch;
    status result = OK;

    TRY(parse_response(self, &page));
    TRY(checking_begin(&call->api->checking, call->exchange, call->snapshot, RULE_TABLE_LIST,
                       &call->diag, &access));
    TRY(access_warehouse(&access, call->request.warehouse, &warehouse));
    begin_list(self, "tables");
    arena_init(&scratch, allocator_heap(), SCRATCH_BYTES);
    access.catalog.arena = &scratch;
    for (struct json_iter iter = json_iter(json_get(page, "identifiers"));
         is_ok(result) && json_next(&iter, NULL, &one); arena_rewind(&scratch, 1 << 16))
        result = write_listed(self, access, &warehouse, json_text(one, "name"));
    arena_deinit(&scratch);
    TRY(result);
    return end_list(self, page);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_polaris.c - warehouses in the format of Apache Polaris, for its benchmark and command
 * line.
 *
 * A catalog of Polaris is a warehouse with the plain layout: <base>/<namespace>/<table>. A request
 * is first translated into tarn's own format, and then handled like one for any other warehouse. Of
 * storageConfigInfo the members below are kept. allowedLocations is not, since tables are always
 * below the base location.
 *
 * Spec: polaris-management-service.yml of Apache Polaris 1.x.
 */
#include "io/object_store/profile.h"
#include "server/api/manage/manage_internal.h"

enum { BODY_BYTES_MAX = 1 << 20 };

static const struct name_pair {
    const char *theirs;
    const char *ours; /* in a storage profile */
} members[] = {
    {"region", "region"},    {"endpoint", "endpoint"},      {"pathStyleAccess", "path-style"},
    {"roleArn", "role-arn"}, {"externalId", "external-id"}, {"stsEndpoint", "sts-endpoint"}};

/* By enum storage_kind. */
static const char *const storage_types[] = {"FILE", "S3", "GCS", "AZURE"};

/* --- out --- */

static void write_storage(struct json_writer *w, const struct catalog_warehouse *warehouse)
{
    enum storage_kind kind = STORAGE_FILE;
    (void)storage_kind_of(warehouse->location, &kind);
    jw_put_object(w, "storageConfigInfo");
    jw_put_cstr(w, "storageType", storage_types[kind]);
    jw_put_array(w, "allowedLocations");
    jw_str(w, warehouse->location);
    jw_end(w);
    for (size_t i = 0; i < COUNTOF(members); i++) {
        const struct json *value = json_get(warehouse->storage, members[i].ours);
        if (json_is_null(value))
            continue;
        jw_put_value(w, members[i].theirs, value);
    }
    jw_end(w);
}

static void write_catalog(struct json_writer *w, const struct catalog_warehouse *warehouse)
{
    jw_object(w);
    jw_put_cstr(w, "type", "INTERNAL");
    jw_put_str(w, "name", warehouse->name);
    jw_put_object(w, "properties");
    jw_put_str(w, "default-base-location", warehouse->location);
    jw_end(w);
    write_storage(w, warehouse);
    jw_end(w);
}

status manage__polaris_list(struct manage_call *call)
{
    return manage__warehouses(call, "catalogs", write_catalog);
}

status manage__polaris_show(struct manage_call *call)
{
    struct catalog_warehouse warehouse;
    struct json_writer w;
    TRY(manage__warehouse(call, &call->snapshot->reader, call->exchange->arena, &warehouse));
    json_writer_init(&w, &call->answer);
    write_catalog(&w, &warehouse);
    return OK;
}

/* --- in --- */

static void translate_storage(struct json_writer *w, const struct json *config)
{
    bool has_role = !json_is_null(json_get(config, "roleArn"));
    jw_put_object(w, "storage");
    for (size_t i = 0; i < COUNTOF(members); i++) {
        const struct json *value = json_get(config, members[i].theirs);
        if (json_is_null(value))
            continue;
        jw_put_value(w, members[i].ours, value);
    }
    if (has_role)
        jw_put_cstr(w, "credentials", "sts");
    jw_end(w);
}

/* Replaces the body by the request in tarn's own format. */
static status translate(struct manage_call *call)
{
    const char *what = "a catalog";
    const struct json *catalog = NULL;
    const struct json *properties = NULL;
    struct json_limits limits = json_limits_request();
    struct str type = STR("INTERNAL");
    struct str name;
    struct str location;
    struct buf text;
    struct json_writer w;
    bool found = false;
    if (call->body == NULL)
        return FAIL(&call->diag, INVALID, "the request needs a JSON object as its body");
    TRY(json_need_object(call->body, "catalog", "the request", &call->diag, &catalog));
    TRY(json_need_object(catalog, "properties", what, &call->diag, &properties));
    TRY(json_need_str(catalog, "name", what, &call->diag, &name));
    TRY(json_need_str(properties, "default-base-location", what, &call->diag, &location));
    TRY(json_opt_str(catalog, "type", what, &call->diag, &type, &found));
    if (!str_is(type, "INTERNAL"))
        return FAIL(&call->diag, UNSUPPORTED, "a catalog can only be of the type INTERNAL");
    buf_init(&text, call->exchange->arena, BODY_BYTES_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    jw_put_str(&w, "name", name);
    jw_put_str(&w, "location", location);
    jw_put_cstr(&w, "layout", "plain");
    translate_storage(&w, json_get(catalog, "storageConfigInfo"));
    jw_end(&w);
    TRY(buf_finish(&text, "a catalog", &call->diag));
    return json_parse(call->exchange->arena, buf_view(&text), &limits, NULL, &call->body);
}

status manage__polaris_prepare(struct manage_call *call)
{
    TRY(translate(call));
    return manage__warehouse_prepare_create(call);
}

status manage__polaris_create(struct manage_call *call, struct catalog_context *context)
{
    struct catalog_warehouse now;
    struct json_writer w;
    TRY(catalog_warehouse_change(context, &call->wanted, &now));
    json_writer_init(&w, &call->answer);
    write_catalog(&w, &now);
    return OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_warehouse.c - warehouses over HTTP: shown, made, changed, dropped.
 *
 * A body has any of: name (create), location, publish ("sync", "async"), storage (members of a
 * storage profile, secrets among them), delete-profile ({"type":"hard"} or {"type":"soft",
 * "expiration-seconds":N}), protected, layout ("unique", "plain"), shared-locations,
 * history-seconds, engines-delete.
 *
 * W1  A warehouse on the servers' disks must be below the warehouse root: clients that may make
 *     warehouses must not reach other files of the servers.
 */
#include "io/object_store/profile.h"
#include "server/api/manage/manage_internal.h"
#include "state/catalog/history/history.h"

#include <inttypes.h>

enum { UNDROP_SECONDS_MAX = 10 * 366 * 86400 };

/* --- showing --- */

static void write_delete_profile(struct json_writer *w, const struct catalog_warehouse *warehouse)
{
    jw_put_object(w, "delete-profile");
    jw_put_cstr(w, "type", warehouse->undrop_ms > 0 ? "soft" : "hard");
    if (warehouse->undrop_ms > 0)
        jw_put_u64(w, "expiration-seconds", warehouse->undrop_ms / 1000);
    jw_end(w);
}

static void write_members(struct json_writer *w, const struct catalog_warehouse *warehouse)
{
    char id[MANAGE_ID_SIZE];
    enum storage_kind kind = STORAGE_FILE;
    (void)storage_kind_of(warehouse->location, &kind);
    manage__id(warehouse->id, 0, id);
    jw_put_cstr(w, "id", id);
    jw_put_str(w, "name", warehouse->name);
    jw_put_str(w, "location", warehouse->location);
    jw_put_cstr(w, "publish", warehouse->publish == PUBLISH_ASYNC ? "async" : "sync");
    jw_put_cstr(w, "status", "active");
    jw_put_cstr(w, "storage-type", storage_kind_name(kind));
    jw_key(w, "storage");
    if (warehouse->storage == NULL)
        jw_null(w);
    else
        jw_value(w, warehouse->storage);
    jw_put_bool(w, "has-secret", warehouse->secret.size > 0);
    jw_put_u64(w, "storage-version", warehouse->storage_version);
    write_delete_profile(w, warehouse);
    jw_put_bool(w, "protected", warehouse->is_protected);
    jw_put_cstr(w, "scan-planning", warehouse->plans_scans ? "server" : "client");
    jw_put_cstr(w, "metadata-compression", warehouse->gzips_metadata ? "gzip" : "none");
    jw_put_bool(w, "delta-log", warehouse->has_delta_logs);
    jw_put_cstr(w, "layout", warehouse->layout == LAYOUT_PLAIN ? "plain" : "unique");
    jw_put_nonempty(w, "hive-includes", warehouse->hive_includes);
    jw_put_bool(w, "shared-locations", warehouse->shares_locations);
    jw_put_u64(w, "history-seconds", warehouse->history_ms / 1000);
    jw_put_bool(w, "engines-delete", warehouse->engines_delete);
}

static void write_warehouse(struct json_writer *w, const struct catalog_warehouse *warehouse)
{
    jw_object(w);
    write_members(w, warehouse);
    jw_end(w);
}

status manage__warehouses(struct manage_call *call, const char *name, manage_warehouse_fn *row)
{
    struct catalog_warehouse *all = NULL;
    struct json_writer w;
    size_t count = 0;
    TRY(catalog_warehouse_list(&call->snapshot->reader, call->exchange->arena, &call->diag, &all,
                               &count));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_array(&w, name);
    for (size_t i = 0; i < count; i++) {
        struct access_object warehouse = access_warehouse_of(&all[i]);
        bool sees = false;
        TRY(access_sees(call->access, &warehouse, &sees));
        if (sees)
            row(&w, &all[i]);
    }
    jw_end(&w);
    jw_end(&w);
    return OK;
}

status manage__warehouse_list(struct manage_call *call)
{
    return manage__warehouses(call, "warehouses", write_warehouse);
}

status manage__warehouse_show(struct manage_call *call)
{
    struct catalog_warehouse warehouse;
    struct json_writer w;
    TRY(manage__warehouse(call, &call->snapshot->reader, call->exchange->arena, &warehouse));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    write_members(&w, &warehouse);
    if (call->access->is_enforced) /* for workers (remote_table.c) */
        jw_put_bool(&w, "access-control", true);
    jw_end(&w);
    return OK;
}

status manage__info(struct manage_call *call)
{
    struct json_writer w;
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_cstr(&w, "server", "tarn");
    jw_put_cstr(&w, "version", TARN_VERSION);
    jw_put_bool(&w, "bootstrapped", true);
    jw_put_str(&w, "default-warehouse", call->api->options->default_warehouse);
    jw_end(&w);
    return OK;
}

/* --- bodies --- */

static status read_publish(struct manage_call *call)
{
    struct catalog_warehouse_change *wanted = &call->wanted;
    struct str publish = {"", 0};
    TRY(json_opt_str(call->body, "publish", "a warehouse", &call->diag, &publish,
                     &wanted->has_publish));
    if (!wanted->has_publish)
        return OK;
    wanted->publish = str_is(publish, "async") ? PUBLISH_ASYNC : PUBLISH_SYNC;
    if (wanted->publish == PUBLISH_SYNC && !str_is(publish, "sync"))
        return FAIL(&call->diag, ILLEGAL_ARGUMENT, "publish must be \"sync\" or \"async\"");
    return OK;
}

static status read_scan_planning(struct manage_call *call)
{
    struct catalog_warehouse_change *wanted = &call->wanted;
    struct str mode = {"", 0};
    TRY(json_opt_str(call->body, "scan-planning", "a warehouse", &call->diag, &mode,
                     &wanted->has_plans_scans));
    wanted->plans_scans = str_is(mode, "server");
    if (wanted->has_plans_scans && !wanted->plans_scans && !str_is(mode, "client"))
        return FAIL(&call->diag, ILLEGAL_ARGUMENT,
                    "scan-planning must be \"client\" or \"server\"");
    return OK;
}

static status read_metadata_compression(struct manage_call *call)
{
    struct catalog_warehouse_change *wanted = &call->wanted;
    struct str codec = {"", 0};
    TRY(json_opt_str(call->body, "metadata-compression", "a warehouse", &call->diag, &codec,
                     &wanted->has_gzips_metadata));
    wanted->gzips_metadata = str_is(codec, "gzip");
    if (wanted->has_gzips_metadata && !wanted->gzips_metadata && !str_is(codec, "none"))
        return FAIL(&call->diag, ILLEGAL_ARGUMENT,
                    "metadata-compression must be \"gzip\" or \"none\"");
    return json_opt_bool(call->body, "delta-log", "a warehouse", &call->diag, &wanted->delta_log,
                         &wanted->has_delta_log);
}

static status read_layout(struct manage_call *call)
{
    struct catalog_warehouse_change *wanted = &call->wanted;
    struct str layout = {"", 0};
    TRY(json_opt_bool(call->body, "shared-locations", "a warehouse", &call->diag,
                      &wanted->shares_locations, &wanted->has_shares_locations));
    TRY(json_opt_str(call->body, "hive-includes", "a warehouse", &call->diag,
                     &wanted->hive_includes, &wanted->has_hive_includes));
    TRY(json_opt_str(call->body, "layout", "a warehouse", &call->diag, &layout,
                     &wanted->has_layout));
    if (!wanted->has_layout)
        return OK;
    wanted->layout = str_is(layout, "plain") ? LAYOUT_PLAIN : LAYOUT_UNIQUE;
    if (wanted->layout == LAYOUT_UNIQUE && !str_is(layout, "unique"))
        return FAIL(&call->diag, ILLEGAL_ARGUMENT, "layout must be \"unique\" or \"plain\"");
    return OK;
}

static status read_delete_profile(struct manage_call *call)
{
    const struct json *profile = json_get(call->body, "delete-profile");
    struct catalog_warehouse_change *wanted = &call->wanted;
    struct str type = {"", 0};
    int64_t seconds = 0;
    if (json_is_null(profile))
        return OK;
    TRY(json_need_str(profile, "type", "a delete profile", &call->diag, &type));
    if (str_is(type, "soft"))
        TRY(json_need_i64(profile, "expiration-seconds", "a soft delete profile", &call->diag,
                          &seconds));
    else if (!str_is(type, "hard"))
        return FAIL(&call->diag, ILLEGAL_ARGUMENT, "a delete profile is \"soft\" or \"hard\"");
    if (seconds < 0 || seconds > UNDROP_SECONDS_MAX)
        return FAIL(&call->diag, ILLEGAL_ARGUMENT, "expiration-seconds must be 0 to %d",
                    UNDROP_SECONDS_MAX);
    wanted->has_undrop = true;
    wanted->undrop_ms = (uint64_t)seconds * 1000;
    return OK;
}

static status read_history(struct manage_call *call)
{
    int64_t seconds = 0;
    TRY(json_opt_i64(call->body, "history-seconds", "a warehouse", &call->diag, &seconds,
                     &call->wanted.has_history));
    if (seconds < 0 || (uint64_t)seconds > HISTORY_MS_MAX / 1000)
        return FAIL(&call->diag, ILLEGAL_ARGUMENT,
                    "history-seconds must be 0 to %" PRIu64 ", which is %" PRIu64 " days",
                    HISTORY_MS_MAX / 1000, HISTORY_MS_MAX / 86400000);
    call->wanted.history_ms = (uint64_t)seconds * 1000;
    return OK;
}

static status read_common(struct manage_call *call)
{
    struct catalog_warehouse_change *wanted = &call->wanted;
    bool found = false;
    if (call->body == NULL)
        return FAIL(&call->diag, INVALID, "the request needs a JSON object as its body");
    TRY(json_opt_str(call->body, "location", "a warehouse", &call->diag, &wanted->location,
                     &found));
    TRY(json_opt_bool(call->body, "protected", "a warehouse", &call->diag, &wanted->is_protected,
                      &wanted->has_protected));
    TRY(json_opt_bool(call->body, "engines-delete", "a warehouse", &call->diag,
                      &wanted->engines_delete, &wanted->has_engines_delete));
    TRY(read_publish(call));
    TRY(read_scan_planning(call));
    TRY(read_metadata_compression(call));
    TRY(read_layout(call));
    TRY(read_history(call));
    return read_delete_profile(call);
}

/* A client must not reach the servers' other files through a warehouse (W1). */
static status check_location(struct manage_call *call)
{
    enum storage_kind kind;
    struct str canonical = {"", 0};
    const struct str root = call->api->warehouse_root;
    const struct catalog_warehouse within = {.name = STR("(root)"), .location = root};
    if (!storage_kind_of(call->wanted.location, &kind))
        return FAIL(&call->diag, ILLEGAL_ARGUMENT,
                    "the location must begin with file://, s3://, gs:// or abfss://");
    if (kind != STORAGE_FILE)
        return OK;
    if (is_ok(catalog_location_check(call->exchange->arena, &within, call->wanted.location,
                                     "location", NULL, &canonical)) &&
        canonical.size > root.size)
        return OK;
    return FAIL(&call->diag, ILLEGAL_ARGUMENT,
                "a warehouse on the servers' disks must be below %.*s; --warehouse-root sets "
                "another folder, and `tarn serve --warehouse` accepts any folder",
                STR_ARG(root));
}

static status read_name(struct manage_call *call)
{
    struct str name = {"", 0};
    bool found = false;
    TRY(json_opt_str(call->body, "name", "a warehouse", &call->diag, &name, &found));
    if (!found)
        TRY(json_need_str(call->body, "warehouse-name", "a warehouse", &call->diag, &name));
    call->wanted.name = name;
    return OK;
}

status manage__warehouse_prepare_create(struct manage_call *call)
{
    struct catalog_warehouse_change *wanted = &call->wanted;
    wanted->location = (struct str){"", 0};
    TRY(read_common(call));
    TRY(read_name(call));
    wanted->create = true;
    if (wanted->location.size == 0)
        wanted->location = arena_printf(call->exchange->arena, "%.*s/%.*s",
                                        STR_ARG(call->api->warehouse_root), STR_ARG(wanted->name));
    if (wanted->location.data == NULL)
        return NO_MEMORY(&call->diag);
    TRY(check_location(call));
    call->http = 201;
    return manage__storage(call, NULL, wanted->location);
}

status manage__warehouse_prepare_update(struct manage_call *call)
{
    struct catalog_warehouse_change *wanted = &call->wanted;
    struct catalog_warehouse present;
    wanted->location = (struct str){"", 0};
    TRY(read_common(call));
    TRY(manage__warehouse(call, &call->snapshot->reader, call->exchange->arena, &present));
    TRY(TEXT_COPY(call->exchange->arena, wanted->name, present.name, &call->diag));
    if (wanted->location.size > 0)
        TRY(check_location(call));
    if (json_is_null(json_get(call->body, "storage")))
        return manage__check_move(call, &present, wanted->location);
    return manage__storage(call, &present,
                           wanted->location.size > 0 ? wanted->location : present.location);
}

/* --- changing --- */

status manage__warehouse_change(struct manage_call *call, struct catalog_context *context)
{
    struct catalog_warehouse now;
    struct json_writer w;
    TRY(catalog_warehouse_change(context, &call->wanted, &now));
    if (call->wanted.has_engines_delete) /* for the audit record */
        TRY(TEXT_PRINTF(context->arena, call->access->detail, context->diag,
                        "%.*s: engines-delete %s in %.*s", STR_ARG(call->exchange->path),
                        now.engines_delete ? "on" : "off", STR_ARG(now.name)));
    if (call->wanted.has_history)
        TRY(TEXT_PRINTF(context->arena, call->access->detail, context->diag,
                        "%.*s: history-seconds %" PRIu64, STR_ARG(call->access->detail),
                        now.history_ms / 1000));
    json_writer_init(&w, &call->answer);
    write_warehouse(&w, &now);
    return OK;
}

/* The rows of its pipelines go with all others, but their tasks would stay. */
status manage__warehouse_drop(struct manage_call *call, struct pipelines_context *context)
{
    bool has_ended = false;
    manage__take_below_window(call, context->catalog);
    if (!call->force)
        TRY(catalog_warehouse_clear(context->catalog, &context->warehouse, &has_ended));
    call->clearing = has_ended ? context->warehouse.id : 0;
    if (has_ended)
        return OK;
    TRY(pipelines_stop_all(context));
    return catalog_warehouse_drop(context->catalog, context->warehouse.name, call->force);
}

status manage__warehouse_protection(struct manage_call *call)
{
    struct catalog_warehouse warehouse;
    TRY(manage__warehouse(call, &call->snapshot->reader, call->exchange->arena, &warehouse));
    buf_printf(&call->answer, "{\"protected\":%s}", warehouse.is_protected ? "true" : "false");
    return OK;
}

status manage__warehouse_protect(struct manage_call *call, struct catalog_context *context)
{
    struct catalog_warehouse warehouse;
    struct catalog_warehouse now;
    bool found = false;
    bool wanted = false;
    TRY(json_opt_bool(call->body, "protected", "a protection", context->diag, &wanted, &found));
    if (!found)
        return FAIL(context->diag, INVALID, "the body needs \"protected\": true or false");
    TRY(manage__warehouse(call, context->view, context->arena, &warehouse));
    const struct catalog_warehouse_change change = {
        .name = warehouse.name, .has_protected = true, .is_protected = wanted};
    TRY(catalog_warehouse_change(context, &change, &now));
    buf_printf(&call->answer, "{\"protected\":%s}", now.is_protected ? "true" : "false");
    return OK;
}

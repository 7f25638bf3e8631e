/* SPDX-License-Identifier: Apache-2.0 */
/*
 * effects.c - properties and flags that make tarn act later, with its own rights. Their effect
 * decides the privilege, and the audit record names it.
 */
#include "base/property.h"
#include "state/access/requests.h"
#include "state/catalog/table/scan_rows.h"
#include "table/schema/schema.h"

static const char below_window[] = "goes below the history window";

static void note(struct access_context *access, const char *effect, const char *deed)
{
    struct str detail = access->detail;
    if (!access->is_enforced || access->catalog.batch == NULL ||
        (detail.size > 0 && memmem(detail.data, detail.size, deed, strlen(deed)) != NULL))
        return;
    if (effect[0] != '\0' && !str_is(access->effect, "remove-rows"))
        access->effect = str_from(effect);
    access->detail = detail.size == 0
                         ? str_from(deed)
                         : arena_printf(access->catalog.arena, "%.*s, %s", STR_ARG(detail), deed);
}

void access_note_below_window(struct access_context *access)
{
    note(access, "", below_window);
}

status access_need_for(struct access_context *access, const struct access_object *object,
                       uint32_t set, const char *effect, const char *deed)
{
    note(access, effect, deed);
    status held = access_need(access, object, set);
    if (held.code != STATUS_DENIED)
        return held;
    struct str reason =
        arena_copy(access->catalog.arena, str_from(diag_message(access->catalog.diag, held.code)));
    diag_reset(access->catalog.diag);
    return FAIL(access->catalog.diag, DENIED, "%.*s. The request %s", STR_ARG(reason), deed);
}

static status properties_of(struct access_context *access, const struct access_object *table,
                            const struct json **out)
{
    return catalog_properties(&access->catalog, table->warehouse->id, CATALOG_OBJECT_TABLE,
                              table->path[table->depth - 1], out);
}

status access_check_property(struct access_context *access, const struct access_object *table,
                             struct str name, const struct json *value)
{
    static const struct {
        const char *prefix;
        uint32_t set;
        const char *effect;
        const char *deed;
    } rules[] = {{"data-expire.", PRIVILEGE_WRITE, "remove-rows", "changes which rows expire"},
                 {"history.expire.max-ref-age-ms", PRIVILEGE_WRITE, "remove-snapshots",
                  "changes which branches and tags expire"},
                 {"history.expire.", PRIVILEGE_WRITE | PRIVILEGE_MAINTAIN, "remove-snapshots",
                  "changes which snapshots expire"},
                 {"gc.enabled", PRIVILEGE_WRITE | PRIVILEGE_MAINTAIN, "delete-files",
                  "lets files be deleted"},
                 {"delta-log.writers", PRIVILEGE_WRITE, "", "changes who writes the Delta log"},
                 {"delta.deletedFileRetentionDuration", PRIVILEGE_WRITE | PRIVILEGE_MAINTAIN,
                  "delete-files", "changes which files Delta's readers keep"},
                 {"delta.logRetentionDuration", PRIVILEGE_WRITE | PRIVILEGE_MAINTAIN,
                  "delete-files", "changes which Delta versions are kept"},
                 {"storage-tier.", PRIVILEGE_WRITE | PRIVILEGE_MAINTAIN, "move-files",
                  "changes where files are stored"}};
    const struct json *properties = NULL;
    struct str text = {"", 0};
    for (size_t i = 0; i < COUNTOF(rules); i++) {
        if (!str_starts(name, str_from(rules[i].prefix)))
            continue;
        TRY(properties_of(access, table, &properties));
        const struct json *before = json_get_str(properties, name);
        /* Engines send all properties again when they replace a table. */
        if (value == NULL ? before == NULL : before != NULL && json_equal(before, value))
            return OK;
        if (str_is(name, "gc.enabled") && (property_flag(properties, "gc.enabled", true) ||
                                           (json_as_str(value, &text) && !property_is_true(text))))
            return OK;
        return access_need_for(access, table, rules[i].set, rules[i].effect, rules[i].deed);
    }
    return OK;
}

/* 0: the schema has no such column, or is not valid. */
static int32_t column_id(struct arena *arena, const struct json *json, struct str name)
{
    struct schema *schema = NULL;
    struct diag ignored = {.count = 0};
    if (json == NULL || !is_ok(schema_parse(arena, json, &ignored, &schema)))
        return 0;
    const struct schema_field *field = schema_field_by_name(schema, name);
    return field == NULL ? 0 : field->id;
}

status access_check_schema(struct access_context *access, const struct access_object *table,
                           const struct json *update)
{
    struct catalog_context *context = &access->catalog;
    struct catalog_scan_table rows;
    const struct json *properties = NULL;
    const struct json *current = NULL;
    const struct json *wanted = json_get(update, "schema");
    struct str name = {"", 0};
    int32_t id = -1;
    TRY(properties_of(access, table, &properties));
    if (!json_as_str(json_get(properties, "data-expire.field"), &name))
        return OK;
    TRY(catalog_scan_open(context->view, context->arena, table->warehouse->id,
                          table->path[table->depth - 1], context->diag, &rows));
    TRY(catalog_scan_schema(&rows, rows.current_schema_id, context->diag, &current));
    int32_t before = column_id(context->arena, current, name);
    int32_t added = column_id(context->arena, wanted, name);
    wanted = NULL;
    if (json_as_i32(json_get(update, "schema-id"), &id) && id >= 0)
        TRY(catalog_scan_schema(&rows, id, context->diag, &wanted));
    int32_t chosen = column_id(context->arena, wanted, name);
    if ((added == 0 || added == before) && (chosen == 0 || chosen == before))
        return OK;
    return access_need_for(access, table, PRIVILEGE_WRITE, "remove-rows",
                           "gives the name in data-expire.field to another column");
}

status access_check_drop(struct access_context *access, const struct access_object *object,
                         const struct catalog_request *request)
{
    const struct access_object warehouse = access_warehouse_of(object->warehouse);
    enum catalog_object kind = object->kind == ACCESS_TABLE  ? CATALOG_OBJECT_TABLE
                               : object->kind == ACCESS_VIEW ? CATALOG_OBJECT_VIEW
                                                             : CATALOG_OBJECT_NAMESPACE;
    bool is_protected = false;
    if (request->op == CATALOG_TABLE_DROP && request->purge)
        note(access, "delete-files", "deletes the files");
    if (!access->is_enforced || object->depth < 2)
        return OK;
    if (request->below_window)
        TRY(access_need_for(access, &warehouse, PRIVILEGE_OWN, "", below_window));
    if (!request->force)
        return OK;
    TRY(catalog_is_protected(&access->catalog, object->warehouse->name, kind, &object->ident,
                             &is_protected));
    if (is_protected)
        TRY(access_need_for(access, object, PRIVILEGE_ALTER, "", "ends a protection"));
    if (object->warehouse->undrop_ms <= catalog_window_ms(object->warehouse) ||
        (request->op != CATALOG_TABLE_DROP && request->op != CATALOG_VIEW_DROP))
        return OK;
    return access_need_for(access, &warehouse, PRIVILEGE_OWN, "", "skips the time for an undrop");
}

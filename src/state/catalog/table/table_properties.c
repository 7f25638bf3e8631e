/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_properties.c - the properties of a table: one row, a string map in the order it was
 * written.
 *
 * Properties that every commit needs are copied into the header (store_settings), so that an append
 * never parses this row.
 */
#include "base/property.h"
#include "state/catalog/locations/locations.h"
#include "state/catalog/property_map.h"
#include "state/catalog/table/table.h"
#include "table/iceberg/erased.h"

struct table_properties {
    struct property_map map;
    bool changed;
    bool has_new_folder;
};

static const char *const reserved_names[] = {
    "format-version",           "uuid",
    "snapshot-count",           "current-snapshot-id",
    "current-snapshot-summary", "current-snapshot-timestamp-ms",
    "current-schema",           "default-partition-spec",
    "default-sort-order"};

static const char *const location_names[] = {"write.metadata.path", "write.data.path",
                                             "write.object-storage.path",
                                             "write.folder-storage.path"};

bool table__property_is_reserved(struct str key)
{
    for (size_t i = 0; i < COUNTOF(reserved_names); i++) {
        if (str_is(key, reserved_names[i]))
            return true;
    }
    return false;
}

bool table__property_is_folder(struct str key)
{
    for (size_t i = 0; i < COUNTOF(location_names); i++) {
        if (str_is(key, location_names[i]))
            return true;
    }
    return false;
}

status table__properties(struct table_edit *edit, struct table_properties **out)
{
    if (edit->properties == NULL) {
        struct catalog_context *context = edit->context;
        struct table_properties *made = ARENA_NEW(context->arena, struct table_properties);
        if (made == NULL)
            return FAIL(context->diag, NOMEM, "could not load the table's properties");
        struct key key = table__key(edit, PART_PROPERTIES);
        struct str row;
        bool found = false;
        const struct json *json = NULL;
        TRY(table__get(edit, &key, &row, &found));
        if (found)
            TRY(table__fragment(context, row, &json));
        TRY(property_map__load(&made->map, json, context->arena, context->diag));
        edit->properties = made;
    }
    *out = edit->properties;
    return OK;
}

status table__property_may_exist(struct table_edit *edit, const char *key, bool *out)
{
    struct key row_key = table__key(edit, PART_PROPERTIES);
    struct str text;
    if (edit->properties != NULL) {
        *out = table__property_get(edit, key, &text);
        return OK;
    }
    TRY(table__get(edit, &row_key, &text, out));
    *out = *out && memmem(text.data, text.size, key, strlen(key)) != NULL;
    return OK;
}

static void touch(struct table_edit *edit)
{
    edit->properties->changed = true;
    edit->changed = true;
}

static status check_codec(struct table_edit *edit, struct str value)
{
    if (str_eq_nocase(value, STR("gzip")) || str_eq_nocase(value, STR("none")))
        return OK;
    return FAIL(edit->context->diag, ILLEGAL_ARGUMENT, "Invalid codec name: %.*s", STR_ARG(value));
}

/* Java's client cannot load a table with a mode that it does not know. */
static status check_scan_planning(struct table_edit *edit, struct str value)
{
    if (str_is(value, "client") || str_is(value, "server"))
        return OK;
    return FAIL(edit->context->diag, ILLEGAL_ARGUMENT,
                "scan-planning-mode must be \"client\" or \"server\", not \"%.*s\"",
                STR_ARG(value));
}

/* Values that would break later requests or lead out of the warehouse are refused here. */
static status check_value(struct table_edit *edit, struct str key, struct str value)
{
    for (size_t i = 0; i < COUNTOF(location_names); i++) {
        struct str ignored;
        if (str_is(key, location_names[i]))
            return table__location_accept(edit, value, location_names[i], &ignored);
    }
    if (str_is(key, "write.metadata.compression-codec"))
        return check_codec(edit, value);
    if (str_is(key, "scan-planning-mode"))
        return check_scan_planning(edit, value);
    if (str_is(key, TABLE_SINKS_PROPERTY))
        return table__sinks_accept(edit->context, value);
    if (str_is(key, CATALOG_LOCK_PROPERTY))
        return table__lock_accept(edit->context, value);
    return OK;
}

/* Without its key, writers would add plain files to the table. Iceberg's docs/encryption.md asks
 * this of a catalog. */
static status keep_key(struct table_edit *edit, struct str key)
{
    if (!str_is(key, PROPERTY_ENCRYPTION_KEY) || edit->creating)
        return OK;
    return FAIL(edit->context->diag, ILLEGAL_ARGUMENT,
                "Cannot change or remove " PROPERTY_ENCRYPTION_KEY ": an encrypted table keeps its "
                "key. Copy the rows into a new table");
}

status table__properties_keep_key(struct table_edit *edit, uint64_t replaced)
{
    const struct json *properties = NULL;
    struct key row = key_part(edit->place->warehouse.id, KEY_TABLE, replaced, PART_PROPERTIES);
    struct str before;
    struct str now;
    TRY(rows__get(edit->context, &row, &properties));
    if (!json_as_str(json_get(properties, PROPERTY_ENCRYPTION_KEY), &before) ||
        (table__property_get(edit, PROPERTY_ENCRYPTION_KEY, &now) && str_eq(now, before)))
        return OK;
    return FAIL(edit->context->diag, ILLEGAL_ARGUMENT,
                "Cannot replace an encrypted table by one with another " PROPERTY_ENCRYPTION_KEY);
}

/* Restores, replacements and Delta's writers send all properties as they once were. */
static bool is_guarded(const struct table_edit *edit, struct str key)
{
    return !edit->sets_erasures && str_is(key, ERASED_PROPERTY);
}

status table__property_set(struct table_edit *edit, struct str key, struct str value)
{
    struct catalog_context *context = edit->context;
    struct table_properties *properties = NULL;
    TRY(table__properties(edit, &properties));
    const struct str *before = property_map__get(&properties->map, key);
    if ((before != NULL && str_eq(*before, value)) || is_guarded(edit, key))
        return OK;
    if (before != NULL)
        TRY(keep_key(edit, key));
    TRY(check_value(edit, key, value));
    TRY(property_map__set(&properties->map, key, value, context->arena, context->diag));
    properties->has_new_folder |= table__property_is_folder(key);
    touch(edit);
    return OK;
}

status table__property_remove(struct table_edit *edit, struct str key)
{
    struct table_properties *properties = NULL;
    TRY(table__properties(edit, &properties));
    if (is_guarded(edit, key) || !property_map__remove(&properties->map, key))
        return OK;
    touch(edit);
    return keep_key(edit, key);
}

bool table__property_get(const struct table_edit *edit, const char *key, struct str *out)
{
    ASSERT(edit->properties != NULL);
    const struct str *value = property_map__get(&edit->properties->map, str_from(key));
    if (value == NULL)
        return false;
    *out = *value;
    return true;
}

status table__properties_set_all(struct table_edit *edit, const struct json *map, const char *what)
{
    struct json_iter iter = json_iter(map);
    struct str key;
    struct str text;
    const struct json *value;
    while (json_next(&iter, &key, &value)) {
        if (!json_as_str(value, &text))
            return FAIL(edit->context->diag, ILLEGAL_ARGUMENT,
                        "%s: the value of property %.*s is no string", what, STR_ARG(key));
        if (!table__property_is_reserved(key))
            TRY(table__property_set(edit, key, text));
    }
    return OK;
}

status table__properties_claim(struct table_edit *edit)
{
    if (edit->properties == NULL || !edit->properties->has_new_folder)
        return OK;
    for (size_t i = 0; i < COUNTOF(location_names); i++) {
        const struct str *folder =
            property_map__get(&edit->properties->map, str_from(location_names[i]));
        if (folder == NULL)
            continue;
        TRY(locations__clear(edit->context, &edit->place->warehouse, *folder, LOCATIONS_AS_FOLDER));
        TRY(locations__take_folder(edit->context, &edit->place->warehouse,
                                   (struct location_owner){.id = edit->id}, *folder,
                                   location_names[i]));
    }
    return OK;
}

/* --- the properties that commits need --- */

/* Reads an int property as Java does. If the value is no number, the client that sets it gets an
 * error. */
static status read_versions_max(struct table_edit *edit, int32_t *out)
{
    static const char name[] = "write.metadata.previous-versions-max";
    struct str text;
    int64_t value = TABLE_VERSIONS_MAX_DEFAULT;
    if (table__property_get(edit, name, &text) && !str_to_i64(text, &value))
        return FAIL(edit->context->diag, ILLEGAL_ARGUMENT, "%s is no number: %.*s", name,
                    STR_ARG(text));
    value = value > INT32_MAX ? INT32_MAX : value;
    *out = (int32_t)i64_max(value, 1);
    return OK;
}

static status store_settings(struct table_edit *edit)
{
    static const char removes_old[] = "write.metadata.delete-after-commit.enabled";
    struct str text;
    TRY(read_versions_max(edit, &edit->now.versions_max));
    edit->now.delete_after_commit =
        table__property_get(edit, removes_old, &text) && property_is_true(text);
    edit->now.gzip = table__property_get(edit, "write.metadata.compression-codec", &text) &&
                     str_eq_nocase(text, STR("gzip"));
    struct str path = STR("");
    if (table__property_get(edit, "write.metadata.path", &path) && path.size > 0 &&
        path.data[path.size - 1] == '/')
        path.size--;
    edit->now.metadata_path = path;
    if (!table__property_get(edit, CATALOG_LOCK_PROPERTY, &edit->now.lock))
        edit->now.lock = STR("");
    return OK;
}

bool table__properties_are_changed(const struct table_edit *edit)
{
    return edit->properties != NULL && edit->properties->changed;
}

void table__properties_write(const struct table_edit *edit, struct buf *out)
{
    property_map__write(&edit->properties->map, out);
}

status table__properties_store(struct table_edit *edit)
{
    if (!table__properties_are_changed(edit))
        return OK;
    TRY(store_settings(edit));
    struct buf text;
    table__buf(edit, &text);
    table__properties_write(edit, &text);
    struct key key = table__key(edit, PART_PROPERTIES);
    return table__put_buf(edit, &key, &text);
}

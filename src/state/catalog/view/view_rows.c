/* SPDX-License-Identifier: Apache-2.0 */
/*
 * view_rows.c - loads a view from its rows, and finds its parts.
 *
 * A row that cannot be read is CORRUPT, since it was checked before it was stored.
 */
#include "state/catalog/view/view_internal.h"

void view__init(struct view *view, struct arena *arena, struct diag *diag)
{
    *view = (struct view){.arena = arena, .diag = diag};
    view->header.format_version = VIEW_FORMAT_VERSION;
}

/* Room for one more element at the end; NULL when memory is exhausted. */
static void *list_push(struct arena *arena, struct view__list *list, size_t item_size)
{
    if (!arena_grow(arena, (void *)&list->items, item_size, list->count, &list->capacity))
        return NULL;
    return (char *)list->items + list->count++ * item_size;
}

status view__add_schema(struct view *view, struct view__schema schema)
{
    struct view__schema *slot = list_push(view->arena, &view->schemas, sizeof(schema));
    if (slot == NULL)
        return NO_MEMORY(view->diag);
    *slot = schema;
    return OK;
}

status view__add_version(struct view *view, struct view__version version)
{
    struct view__version *slot = list_push(view->arena, &view->versions, sizeof(version));
    if (slot == NULL)
        return NO_MEMORY(view->diag);
    *slot = version;
    return OK;
}

status view__add_entry(struct view *view, struct view__entry entry)
{
    struct view__entry *slot = list_push(view->arena, &view->log, sizeof(entry));
    if (slot == NULL)
        return NO_MEMORY(view->diag);
    *slot = entry;
    return OK;
}

/* --- finding --- */

const struct view__schema *view__schema_find(const struct view *view, int32_t id)
{
    for (size_t i = 0; i < view->schemas.count; i++) {
        if (view__schema_at(view, i)->id == id)
            return view__schema_at(view, i);
    }
    return NULL;
}

struct view__version *view__version_find(const struct view *view, int32_t id)
{
    for (size_t i = 0; i < view->versions.count; i++) {
        struct view__version *version = view__version_at(view, i);
        if (version->id == id && version->mark != VIEW_GONE)
            return version;
    }
    return NULL;
}

/* --- loading --- */

static status corrupt(struct diag *diag, const char *what)
{
    return FAIL(diag, CORRUPT, "a view's row is damaged: %s is missing or not valid", what);
}

static status parse_row(struct view *view, struct str value, const struct json **out)
{
    status parsed = json_parse_document(view->arena, value, view->diag, out);
    return parsed.code == STATUS_INVALID ? corrupt(view->diag, "the JSON") : parsed;
}

static status read_header(struct view *view, const struct json *json)
{
    struct view__header *header = &view->header;
    if (!json_as_str(json_get(json, "view-uuid"), &header->uuid) ||
        !json_as_str(json_get(json, "location"), &header->location) ||
        !json_as_str(json_get(json, "metadata-location"), &header->metadata_location))
        return corrupt(view->diag, "view-uuid, location or metadata-location");
    if (!json_as_i32(json_get(json, "format-version"), &header->format_version) ||
        !json_as_i32(json_get(json, "current-version-id"), &header->current_version_id) ||
        !json_as_u64(json_get(json, "version"), &header->version) ||
        !json_as_u64(json_get(json, "next-log"), &header->next_log))
        return corrupt(view->diag, "a number of the header");
    header->has_current = true;
    header->extra = json_get(json, "extra");
    return OK;
}

static status read_schema(struct view *view, int32_t id, const struct json *json)
{
    struct view__schema schema = {.id = id};
    TRY(schema_parse(view->arena, json, view->diag, &schema.schema));
    return view__add_schema(view, schema);
}

static status read_entry(struct view *view, uint64_t ordinal, const struct json *json)
{
    struct view__entry entry = {.ordinal = ordinal, .json = json};
    if (!json_as_i32(json_get(json, "version-id"), &entry.version_id))
        return corrupt(view->diag, "version-id of an entry of the log");
    return view__add_entry(view, entry);
}

static status read_row(struct view *view, struct str key, struct str value, bool *has_header)
{
    char part = key.data[KEY_OBJECT_SIZE];
    const struct json *json;
    if (part == PART_UNDO)
        return OK;
    TRY(parse_row(view, value, &json));
    switch (part) {
    case PART_HEADER: *has_header = true; return read_header(view, json);
    case PART_PROPERTIES:
        return property_map__load(&view->properties, json, view->arena, view->diag);
    case PART_SCHEMA: return read_schema(view, key_read_i32(key, KEY_PART_SIZE), json);
    case PART_LOG: return read_entry(view, key_read_u64(key, KEY_PART_SIZE), json);
    case PART_VIEW_VERSION:
        return view__add_version(
            view, (struct view__version){.id = key_read_i32(key, KEY_PART_SIZE), .json = json});
    default: return FAIL(view->diag, CORRUPT, "a view has a row of an unknown part %d", part);
    }
}

status view__load(struct view *view, struct kv_reader *reader, uint32_t warehouse, uint64_t id)
{
    struct key prefix = key_object(warehouse, KEY_VIEW, id);
    struct kv_cursor *cursor = NULL;
    status result;
    struct str key;
    struct str value;
    bool found = true;
    bool has_header = false;
    TRY_OUT(result, kv_scan_prefix(reader, view->arena, key_str(&prefix), view->diag, &cursor));
    while (found) {
        TRY_OUT(result, kv_next(cursor, view->diag, &key, &value, &found));
        if (found)
            TRY_OUT(result, read_row(view, key, value, &has_header));
    }
    if (!has_header)
        result =
            FAIL(view->diag, NO_SUCH_VIEW, "the view with id %llu is gone", (unsigned long long)id);
out:
    kv_close(cursor);
    return result;
}

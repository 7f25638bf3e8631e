/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expire_unused.c - finds the schemas and partition specs that a snapshot expiry may remove.
 *
 * A writer that has not committed yet may use a schema or spec that no snapshot uses. So one goes
 * only if a later one was in use when the expiring snapshots were made. The highest id therefore
 * stays, and no id is given twice.
 */
#include "state/catalog/removal/expire_unused.h"

#include "state/catalog/table/scan_rows.h"

enum { REMOVED_MAX = 500 }; /* of each kind, in one commit */

status expire_needs_read(const struct json *snapshot, struct arena *arena, struct diag *diag,
                         struct expire_needs *out)
{
    struct str keys = STR(""), list = STR("");
    (void)json_as_str(json_get(json_get(snapshot, "summary"), "total-equality-deletes"), &keys);
    (void)json_as_str(json_get(snapshot, "manifest-list"), &list);
    *out = (struct expire_needs){
        .schema_id = -1, .may_have_keys = !str_is(keys, "0"), .list = arena_copy(arena, list)};
    (void)json_as_i32(json_get(snapshot, "schema-id"), &out->schema_id);
    return out->list.data == NULL ? NO_MEMORY(diag) : OK;
}

/* *out_needs_schemas: some spec has a column that only older schemas have. */
static status find_specs(const struct catalog_scan_table *table, int32_t default_id,
                         struct diag *diag, struct catalog_expiry *out, bool *out_needs_schemas)
{
    const struct json *json, **rows;
    struct schema *current;
    size_t count;
    TRY(catalog_scan_specs(table, diag, &rows, &count));
    if (count < 2)
        return OK;
    TRY(catalog_scan_schema(table, table->current_schema_id, diag, &json));
    TRY(schema_parse(table->arena, json, diag, &current));
    for (size_t i = 0; i < count; i++) {
        struct spec *spec;
        TRY(spec_parse(table->arena, rows[i], diag, &spec));
        if (spec->id < default_id && out->spec_count < REMOVED_MAX)
            out->specs[out->spec_count++] = spec->id;
        for (size_t j = 0; j < spec->field_count; j++)
            *out_needs_schemas |= schema_field_by_id(current, spec->fields[j].source_id) == NULL;
    }
    return OK;
}

static bool is_used(const struct expire_needs *kept, size_t count, int32_t schema_id)
{
    for (size_t i = 0; i < count; i++)
        if (kept[i].schema_id == schema_id)
            return true;
    return false;
}

static status find_schemas(struct catalog_context *context, const struct catalog_scan_table *table,
                           int32_t below, const struct expire_needs *kept, size_t kept_count,
                           struct catalog_expiry *out)
{
    struct key prefix = key_part(table->warehouse, KEY_TABLE, table->object_id, PART_SCHEMA);
    struct kv_cursor *cursor;
    status result = OK;
    TRY(kv_scan_prefix(context->view, context->arena, key_str(&prefix), context->diag, &cursor));
    for (bool found = true; out->schema_count < REMOVED_MAX;) {
        struct str key, row;
        result = kv_next(cursor, context->diag, &key, &row, &found);
        if (!is_ok(result) || !found)
            break;
        int32_t id = key_read_i32(key, KEY_PART_SIZE);
        if (id < below && !is_used(kept, kept_count, id))
            out->schemas[out->schema_count++] = id;
    }
    kv_close(cursor);
    return result;
}

status expire_find_unused(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                          const struct table_header *header, const struct expire_needs *last,
                          const struct expire_needs *kept, size_t kept_count,
                          struct catalog_expiry *out)
{
    struct catalog_scan_table rows;
    bool needs_schemas = false;
    out->schemas = ARENA_ARRAY(context->arena, int32_t, REMOVED_MAX);
    out->specs = ARENA_ARRAY(context->arena, int32_t, REMOVED_MAX);
    out->kept_lists = ARENA_ARRAY(context->arena, struct str, kept_count + 1);
    if (out->schemas == NULL || out->specs == NULL || out->kept_lists == NULL)
        return NO_MEMORY(context->diag);
    out->last_list = last->list;
    for (size_t i = 0; i < kept_count; i++) {
        out->kept_lists[out->kept_list_count++] = kept[i].list;
        needs_schemas |= kept[i].may_have_keys || kept[i].schema_id < 0;
    }
    TRY(catalog_scan_open(context->view, context->arena, warehouse, table, context->diag, &rows));
    TRY(find_specs(&rows, header->default_spec_id, context->diag, out, &needs_schemas));
    return needs_schemas
               ? OK
               : find_schemas(context, &rows,
                              (int32_t)i64_min(last->schema_id, header->current_schema_id), kept,
                              kept_count, out);
}

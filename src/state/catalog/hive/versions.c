/* SPDX-License-Identifier: Apache-2.0 */
/*
 * versions.c - Iceberg tables and views for clients that read and write whole metadata files.
 *
 * V1  The updates have the checks of any commit. Then the table must be what the file says, since
 *     such clients read the file, and all others the rows.
 * V2  The file becomes the version's file. After a lost answer a client looks for its name, and
 *     would commit its rows again if it were missing.
 */
#include "state/catalog/hive/hive_internal.h"
#include "state/catalog/table/table.h"
#include "table/delta/properties.h"

/* --- a commit --- */

status hive__begin(struct table_edit *edit)
{
    const struct catalog_hive *hive = edit->context->hive;

    if (hive == NULL)
        return edit->creating ? OK : hive__wait_for_lock(edit->context, edit->place);
    if (edit->id != hive->id || !str_eq(edit->base.metadata_location, hive->seen))
        return hive__stale(edit->context);
    edit->changed = true;
    return OK;
}

/* Hive's clients read the file and all others read the rows, so the two must agree (V1). */
static status check_numbers(struct table_edit *edit, const struct json *file)
{
    const struct table_header *now = &edit->now;
    const struct {
        const char *name;
        int64_t value;
    } numbers[] = {{"format-version", now->format_version},
                   {"last-sequence-number", now->last_sequence_number},
                   {"last-column-id", now->last_column_id},
                   {"last-partition-id", now->last_partition_id},
                   {"current-schema-id", now->current_schema_id},
                   {"default-spec-id", now->default_spec_id},
                   {"default-sort-order-id", now->default_order_id},
                   {"current-snapshot-id", now->current_snapshot_id},
                   {"next-row-id", now->next_row_id}};

    for (size_t i = 0; i < COUNTOF(numbers); i++) {
        int64_t said = json_i64_or(file, numbers[i].name, numbers[i].value);
        if (said != numbers[i].value)
            return FAIL(edit->context->diag, ILLEGAL_ARGUMENT,
                        "The metadata file has the %s %lld, but its changes lead to %lld",
                        numbers[i].name, (long long)said, (long long)numbers[i].value);
    }
    return OK;
}

/* The catalog numbers new schemas by itself. */
static status check_schemas(struct table_edit *edit, const struct json *file)
{
    struct catalog_context *context = edit->context;
    const struct json *json;

    for (struct json_iter iter = json_iter(json_get(file, "schemas"));
         edit->has_last_schema && json_next(&iter, NULL, &json);) {
        const struct schema *stored = NULL;
        struct schema *said;
        TRY(schema_parse(context->arena, json, context->diag, &said));
        TRY(table__schema_find(edit, schema_id(said), &stored));
        if (stored == NULL || !schema_same(stored, said))
            return FAIL(context->diag, ILLEGAL_ARGUMENT,
                        "The metadata file gives a new schema the id %d, which is not the next one",
                        schema_id(said));
    }
    return OK;
}

static status take_log(struct table_edit *edit, const struct catalog_hive *hive)
{
    if (hive->log_count == 0 && !hive->replaces_log)
        return OK;
    TRY(ALLOCATE(edit->context->arena, edit->log, hive->log_count + 1, edit->context->diag));
    edit->log_count = edit->log_capacity = hive->log_count;
    edit->log_cut = hive->replaces_log ? edit->base.next_log : 0;
    for (size_t i = 0; i < hive->log_count; i++) {
        struct table_snapshot_index index;
        bool found = false;
        edit->log[i] = (struct table_log_entry){json_i64_or(hive->log[i], "timestamp-ms", 0),
                                                json_i64_or(hive->log[i], "snapshot-id", -1)};
        TRY(table__index_get(edit, edit->log[i].snapshot_id, &index, &found));
        if (!found || edit->log[i].timestamp_ms < 0 ||
            edit->log[i].timestamp_ms > catalog_now_ms(edit->context) + 86400000)
            return FAIL(edit->context->diag, ILLEGAL_ARGUMENT,
                        "The snapshot-log of the metadata file has an entry that cannot be right");
    }
    return OK;
}

status hive__take_file(struct table_edit *edit)
{
    const struct catalog_hive *hive = edit->context->hive;

    if (hive == NULL)
        return OK;
    TRY(check_numbers(edit, hive->metadata));
    TRY(check_schemas(edit, hive->metadata));
    /* After a lost answer, the client looks for this name to see if it has committed (V2). */
    edit->client_file = hive->file;
    return edit->removal.spares ? OK : take_log(edit, hive);
}

/* --- reading --- */

static status get_row(struct catalog_context *context, const struct catalog_hive_table *table,
                      enum key_part part, int64_t id, const struct json **out)
{
    struct key key =
        key_part(table->warehouse, table->object == CATALOG_HIVE_VIEW ? KEY_VIEW : KEY_TABLE,
                 table->id, part);

    if (id >= 0)
        key_i32(&key, (int32_t)id);
    return rows__get(context, &key, out);
}

status catalog_hive_summarize(struct catalog_context *context,
                              const struct catalog_hive_table *table,
                              struct catalog_hive_summary *out)
{
    const struct json *header = NULL, *version = NULL;
    struct str row;

    TRY(get_row(context, table, PART_HEADER, -1, &header));
    if (table->object == CATALOG_HIVE_VIEW)
        TRY(get_row(context, table, PART_VIEW_VERSION, json_i64_or(header, "current-version-id", 0),
                    &version));
    int64_t mode = json_i64_or(header, "delta-mode", DELTA_OFF);
    *out = (struct catalog_hive_summary){
        json_text(header, "location"), json_text(header, "metadata-location"),
        json_text(json_at(json_get(version, "representations"), 0), "sql"),
        .has_delta_log = mode == DELTA_BY_PATH || json_i64_or(header, "delta-versions", 0) > 0,
        .is_followed = mode == DELTA_BY_PATH};
    TRY(get_row(context, table, PART_SCHEMA,
                json_i64_or(header, "current-schema-id", json_i64_or(version, "schema-id", 0)),
                &out->schema));
    TRY(get_row(context, table, PART_PROPERTIES, -1, &out->properties));
    struct key key =
        key_outbox(table->warehouse, table->id, (uint64_t)json_i64_or(header, "version", 0));
    return kv_get(context->view, key_str(&key), context->diag, &row, &out->is_in_outbox);
}

status catalog_hive_had_file(struct catalog_context *context,
                             const struct catalog_hive_table *table, struct str file, bool *out)
{
    struct key prefix = key_part(table->warehouse, KEY_TABLE, table->id, PART_METADATA_LOG);
    struct kv_cursor *cursor = NULL;
    status result = OK;

    *out = false;
    TRY(kv_scan_prefix(context->view, context->arena, key_str(&prefix), context->diag, &cursor));
    for (bool found = true; found && !*out;) {
        const struct json *entry = NULL;
        struct str key, row;
        TRY_OUT(result, kv_next(cursor, context->diag, &key, &row, &found));
        if (found)
            TRY_OUT(result, rows__parse(context, row, &entry));
        *out = found && str_eq(json_text(entry, "metadata-file"), file);
    }
out:
    kv_close(cursor);
    return result;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rest.c - Hive tables for the command line and the console.
 *
 * They use Iceberg's routes with the parameter x-hive=true, and so need the same privileges as for
 * an Iceberg table. Without that parameter a client never meets a Hive table.
 */
#include "state/catalog/hive/hive_internal.h"

status hive__take_request(struct catalog_context *context,
                          const struct catalog_warehouse *warehouse,
                          struct catalog_request *request)
{
    struct catalog_ident ident = request->ident;
    enum catalog_op op = request->op;

    if (!request->with_hive || (op != CATALOG_TABLE_LOAD && op != CATALOG_TABLE_EXISTS &&
                                op != CATALOG_TABLE_DROP && op != CATALOG_TABLE_RENAME))
        return OK;
    if (op == CATALOG_TABLE_RENAME)
        TRY(catalog__ident_parse(context, json_get(request->body, "source"), "a rename source",
                                 &ident));
    TRY(names__ident_check(context, &ident));
    if (ident.level_count != 1)
        return OK;
    struct catalog_hive_table table = {warehouse->id, .database = ident.levels[0],
                                       .name = ident.name};
    TRY(catalog_hive_find(context, &table));
    if (table.object != CATALOG_HIVE_OWN)
        return OK;
    TRY(ALLOCATE(context->arena, request->hive, 1, context->diag));
    *request->hive = (struct catalog_hive){.id = table.id, .seen = table.table.bytes};
    request->ident = ident;
    return OK;
}

/* Thrift's texts may have any bytes. */
static struct str readable(struct str text)
{
    return text.data == NULL ? STR("") : str_is_utf8(text) ? text : STR("(not UTF-8)");
}

static void put_text(struct json_writer *w, const char *name, struct hive_value parent, int id)
{
    jw_put_nonempty(w, name, readable(hive_text(parent, id)));
}

static void put_columns(struct json_writer *w, const char *name, struct hive_value columns)
{
    struct hive_value column;

    jw_put_array(w, name);
    for (struct hive_iter iter = hive_iter(columns); hive_next(&iter, &column);) {
        jw_object(w);
        put_text(w, "name", column, COLUMN_NAME);
        put_text(w, "type", column, COLUMN_TYPE);
        put_text(w, "comment", column, COLUMN_COMMENT);
        jw_end(w);
    }
    jw_end(w);
}

/* Adds up the counts of the few storages, and reads no partition. */
static status count_partitions(struct catalog_context *context,
                               const struct catalog_hive_table *table, uint64_t *out)
{
    struct key prefix = key_part(table->warehouse, KEY_TABLE, table->id, PART_HIVE_USERS);
    struct kv_cursor *cursor = NULL;
    struct str key, value;
    bool found = true;
    status result;

    TRY(kv_scan_prefix(context->view, context->arena, key_str(&prefix), context->diag, &cursor));
    for (*out = 0; is_ok(result = kv_next(cursor, context->diag, &key, &value, &found)) && found;) {
        struct cursor in = cursor_of(value);
        *out += cursor_u64le(&in);
    }
    kv_close(cursor);
    return result;
}

status hive__describe(struct catalog_context *context, const struct catalog_hive_table *table,
                      struct catalog_response *out)
{
    struct hive_value row = table->table, value;
    struct hive_value storage = hive_field(row, TABLE_STORAGE, HIVE_STRUCT);
    struct buf text = rows__buf(context);
    struct json_writer w;
    uint64_t partitions = 0;

    TRY(count_partitions(context, table, &partitions));
    json_writer_init(&w, &text);
    jw_object(&w);
    jw_put_object(&w, "hive-table");
    put_text(&w, "type", row, TABLE_TYPE);
    put_text(&w, "owner", row, TABLE_OWNER);
    put_text(&w, "location", storage, STORAGE_LOCATION);
    put_text(&w, "input-format", storage, STORAGE_INPUT_FORMAT);
    put_text(&w, "serde", hive_field(storage, STORAGE_SERDE, HIVE_STRUCT), SERDE_LIBRARY);
    put_text(&w, "sql", row, TABLE_VIEW_TEXT);
    jw_put_u64(&w, "created-ms", (uint64_t)(uint32_t)hive_number(row, TABLE_CREATED, 0) * 1000);
    jw_put_u64(&w, "partitions", partitions);
    put_columns(&w, "columns", hive_field(storage, STORAGE_COLUMNS, HIVE_LIST));
    put_columns(&w, "partition-keys", hive_field(row, TABLE_KEYS, HIVE_LIST));
    jw_put_object(&w, "properties");
    for (struct hive_iter iter = hive_iter(hive_field(row, TABLE_PARAMETERS, HIVE_MAP));
         hive_next(&iter, &value);) {
        if (str_starts(hive_as_text(iter.key), STR(HIVE_SPARK_COLUMN_STATISTICS)))
            continue;
        jw_key_str(&w, readable(hive_as_text(iter.key)));
        jw_str(&w, readable(hive_as_text(value)));
    }
    for (int i = 0; i < 3; i++)
        jw_end(&w);
    return operation__json(context, &text, out);
}

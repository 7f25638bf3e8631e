/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unity_table.c - a table as /delta/v1 has it, and as the older routes have it. Both are made from
 * the protocol and the metaData of its log.
 */
#include "server/api/unity/unity_call.h"

#include <inttypes.h>

static struct str type_of(const struct catalog_delta_log *log)
{
    return log->mode == DELTA_BY_CATALOG ? STR("MANAGED") : STR("EXTERNAL");
}

static status schema_of(const struct catalog_delta_log *log, struct arena *arena, struct diag *diag,
                        const struct json **out)
{
    return json_parse_document(arena, json_text(log->state.metadata, "schemaString"), diag, out);
}

/* The protocol travels as properties. */
static void write_properties(struct unity_call *self, const struct delta_state *state)
{
    static const char *const versions[] = {"minReaderVersion", "minWriterVersion"};
    const struct json *value;
    struct buf *out = &self->text;
    struct str key, name;

    jw_put_raw(&self->w, "properties", STR("{"));
    for (size_t i = 0; i < COUNTOF(versions); i++)
        buf_printf(out, "%s\"delta.%s\":\"%" PRId64 "\"", i > 0 ? "," : "", versions[i],
                   json_i64_or(state->protocol, versions[i], 1));
    for (struct json_iter iter = json_iter(json_get(state->protocol, "writerFeatures"));
         json_next(&iter, NULL, &value);) {
        if (!json_as_str(value, &name))
            continue;
        buf_str(out, STR(",\"delta.feature."));
        size_t quote = out->size;
        json_write_string(out, name);
        if (out->failed == STATUS_OK)
            memmove(out->data + quote, out->data + quote + 1, --out->size - quote);
        buf_str(out, STR(":\"supported\""));
    }
    for (struct json_iter iter = json_iter(delta_configuration(state));
         json_next(&iter, &key, &value);) {
        if (!json_is(value, JSON_STRING) || str_starts(key, STR("delta.feature.")) ||
            str_is(key, "delta.minReaderVersion") || str_is(key, "delta.minWriterVersion"))
            continue;
        buf_byte(out, ',');
        json_write_string(out, key);
        buf_byte(out, ':');
        json_write(out, value);
    }
    buf_byte(out, '}');
}

/* --- /delta/v1 --- */

static struct str key_in_api(struct str key)
{
    static const char *const keys[][2] = {{"elementType", "element-type"},
                                          {"containsNull", "contains-null"},
                                          {"keyType", "key-type"},
                                          {"valueType", "value-type"},
                                          {"valueContainsNull", "value-contains-null"}};

    for (size_t i = 0; i < COUNTOF(keys); i++)
        if (str_is(key, keys[i][0]))
            return str_from(keys[i][1]);
    return key;
}

/* Types nest deeper than a json_writer. */
static void write_type(const struct json *type, struct buf *out)
{
    bool is_object = json_is(type, JSON_OBJECT);
    const struct json *value;
    struct str key;

    if (!is_object && !json_is(type, JSON_ARRAY)) {
        json_write(out, type);
        return;
    }
    buf_byte(out, is_object ? '{' : '[');
    for (struct json_iter iter = json_iter(type); json_next(&iter, &key, &value);) {
        if (is_object) {
            json_write_string(out, key_in_api(key));
            buf_byte(out, ':');
        }
        if (is_object && str_is(key, "metadata"))
            json_write(out, value);
        else
            write_type(value, out);
        buf_str(out, iter.left > 0 ? STR(",") : STR(""));
    }
    buf_byte(out, is_object ? '}' : ']');
}

static void write_commits(struct json_writer *w, const struct catalog_delta_log *log)
{
    jw_put_array(w, "commits");
    for (size_t i = log->commit_count; i-- > 0 && log->mode == DELTA_BY_CATALOG;) {
        const struct catalog_delta_commit *commit = &log->commits[i];
        if (commit->size_bytes == 0) /* It is of a copy. The client finds it in the folder. */
            break;
        jw_object(w);
        jw_put_i64(w, "version", commit->version);
        jw_put_i64(w, "timestamp", commit->timestamp_ms);
        jw_put_str(w, "file-name", commit->file);
        jw_put_i64(w, "file-size", (int64_t)commit->size_bytes);
        jw_put_i64(w, "file-modification-timestamp", commit->timestamp_ms);
        jw_end(w);
    }
    jw_end(w);
}

static status write_loaded(struct unity_call *self, const struct catalog_delta_log *log)
{
    const struct json *metadata = log->state.metadata, *schema;
    const struct json *partitions = json_get(metadata, "partitionColumns");
    struct json_writer *w = &self->w;
    struct str etag;

    TRY(schema_of(log, self->call.exchange->arena, &self->call.diag, &schema));
    TRY(TEXT_PRINTF(self->call.exchange->arena, etag, &self->call.diag, "%" PRId64,
                    log->state.version));
    jw_object(w);
    jw_put_object(w, "metadata");
    jw_put_str(w, "etag", etag);
    jw_put_str(w, "table-type", type_of(log));
    jw_put_str(w, "table-uuid", log->uuid);
    jw_put_str(w, "location", log->location);
    jw_put_i64(w, "created-time", json_i64_or(metadata, "createdTime", 0));
    jw_put_i64(w, "updated-time", log->updated_ms);
    /* The state does not say which version has last changed the definition, so these are upper
     * bounds. */
    jw_put_i64(w, "last-commit-version", log->state.version);
    jw_put_i64(w, "last-commit-timestamp-ms", log->state.timestamp_ms);
    jw_put_raw(w, "columns", STR(" "));
    write_type(schema, &self->text);
    if (json_is(partitions, JSON_ARRAY))
        jw_put_value(w, "partition-columns", partitions);
    write_properties(self, &log->state);
    jw_end(w);
    write_commits(w, log);
    if (log->mode == DELTA_BY_CATALOG)
        jw_put_i64(w, "latest-table-version", log->state.version);
    jw_end(w);
    return OK;
}

/* --- the older routes --- */

/* As Spark's SQL spells it: map<string,array<bigint>> */
static void write_type_text(const struct json *type, struct buf *out)
{
    static const char *const names[][2] = {
        {"long", "bigint"}, {"integer", "int"}, {"short", "smallint"}, {"byte", "tinyint"}};
    struct str name = json_text(type, "type");
    const struct json *field;

    if (json_as_str(type, &name)) {
        for (size_t i = 0; i < COUNTOF(names); i++)
            name = str_is(name, names[i][0]) ? str_from(names[i][1]) : name;
        buf_str(out, name);
        return;
    }
    buf_printf(out, "%.*s<", STR_ARG(name));
    for (struct json_iter iter = json_iter(json_get(type, "fields"));
         json_next(&iter, NULL, &field);) {
        buf_printf(out, "%.*s:", STR_ARG(json_text(field, "name")));
        write_type_text(json_get(field, "type"), out);
        buf_str(out, iter.left > 0 ? STR(",") : STR(""));
    }
    if (str_is(name, "map")) {
        write_type_text(json_get(type, "keyType"), out);
        buf_byte(out, ',');
    }
    if (!str_is(name, "struct"))
        write_type_text(json_get(type, str_is(name, "map") ? "valueType" : "elementType"), out);
    buf_byte(out, '>');
}

static void write_type_name(struct json_writer *w, const struct json *type, struct buf *text)
{
    struct str name = json_text(type, "type"), word = STR(""), precision = STR("0");
    int64_t number = 0;

    (void)json_as_str(type, &name);
    (void)str_split(&name, '(', &word);
    word = str_is(word, "integer") ? STR("int") : str_is(word, "void") ? STR("null") : word;
    buf_clear(text);
    for (size_t i = 0; i < word.size; i++)
        buf_byte(text, word.data[i] >= 'a' ? (char)(word.data[i] - 'a' + 'A') : word.data[i]);
    jw_put_str(w, "type_name", buf_view(text));
    (void)str_split(&name, ',', &precision);
    jw_put_i64(w, "type_precision", str_to_i64(str_trim(precision), &number) ? number : 0);
    name.size -= name.size > 0;
    jw_put_i64(w, "type_scale", name.size > 0 && str_to_i64(str_trim(name), &number) ? number : 0);
}

static void write_column(struct json_writer *w, const struct json *field,
                         const struct json *partitions, struct buf *text)
{
    const struct json *type = json_get(field, "type"), *one;
    struct str comment = json_text(json_get(field, "metadata"), "comment");
    int64_t at = 0;

    jw_put_str(w, "name", json_text(field, "name"));
    buf_clear(text);
    write_type_text(type, text);
    jw_put_str(w, "type_text", buf_view(text));
    buf_clear(text);
    json_write(text, field);
    jw_put_str(w, "type_json", buf_view(text));
    write_type_name(w, type, text);
    bool is_nullable = json_bool_or(field, "nullable", true);
    jw_put_bool(w, "nullable", is_nullable);
    jw_put_nonempty(w, "comment", comment);
    for (struct json_iter iter = json_iter(partitions); json_next(&iter, NULL, &one); at++)
        if (json_equal(one, json_get(field, "name")))
            jw_put_i64(w, "partition_index", at);
}

status unity__write_info(struct unity_call *self, struct str name,
                         const struct catalog_delta_log *log, struct arena *scratch)
{
    const struct json *metadata = log->state.metadata, *schema, *field;
    struct json_writer *w = &self->w;
    int64_t position = 0;
    struct buf text;

    TRY(schema_of(log, scratch, &self->call.diag, &schema));
    buf_init(&text, scratch, SIZE_MAX);
    jw_object(w);
    jw_put_str(w, "name", name);
    jw_put_str(w, "catalog_name", self->call.request.warehouse);
    jw_put_str(w, "schema_name", self->schema);
    jw_put_str(w, "table_type", type_of(log));
    jw_put_str(w, "table_id", log->uuid);
    jw_put_str(w, "data_source_format", STR("DELTA"));
    jw_put_str(w, "storage_location", log->location);
    jw_put_i64(w, "created_at", json_i64_or(metadata, "createdTime", 0));
    jw_put_i64(w, "updated_at", log->updated_ms);
    if (json_text(metadata, "description").size > 0)
        jw_put_str(w, "comment", json_text(metadata, "description"));
    write_properties(self, &log->state);
    jw_put_array(w, "columns");
    for (struct json_iter iter = json_iter(json_get(schema, "fields"));
         json_next(&iter, NULL, &field);) {
        jw_object(w);
        write_column(w, field, json_get(metadata, "partitionColumns"), &text);
        jw_put_i64(w, "position", position++);
        jw_end(w);
    }
    jw_end(w);
    jw_end(w);
    return buf_finish(&text, "the columns of a table", &self->call.diag);
}

status unity__table(struct api_call *call)
{
    struct unity_call *self = unity_of(call);
    struct catalog_context context = unity__context(self);
    struct str name = call->request.ident.name;
    struct catalog_delta_log log;

    TRY(catalog_delta_get(&context, call->response.warehouse, call->response.object_id, &log));
    if (log.state.version < 0)
        return FAIL(&call->diag, UNPROCESSABLE,
                    "%.*s is an Iceberg table without a Delta log. To give it one, set its "
                    "property " DELTA_ENABLED " to true",
                    STR_ARG(str_cut(name, 200)));
    (void)unity__begin(self);
    TRY(self->is_delta_api ? write_loaded(self, &log)
                           : unity__write_info(self, name, &log, context.arena));
    return unity__answer(self);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stored_names.c - the names that new files give their columns (see table.h).
 */
#include "table/iceberg/table.h"

status table_stored_names(const struct table *table, struct arena *arena, struct diag *diag,
                          const struct json **out)
{
    struct str mode = table_property(table, "delta.columnMapping.mode");
    struct str mapping = table_property(table, "schema.name-mapping.default");

    *out = NULL;
    if (mapping.size == 0 || table_property(table, "delta-log.enabled").size == 0 ||
        !(str_eq_nocase(mode, STR("name")) || str_eq_nocase(mode, STR("id"))))
        return OK;
    return json_parse_document(arena, mapping, diag, out);
}

const struct json *table_stored_name(const struct json *level, int32_t id, struct str *in_name)
{
    const struct json *entry;
    int32_t known = 0;

    for (struct json_iter iter = json_iter(level); json_next(&iter, NULL, &entry);) {
        if (!json_as_i32(json_get(entry, "field-id"), &known) || known != id)
            continue;
        (void)json_as_str(json_at(json_get(entry, "names"), 0), in_name);
        return json_get(entry, "fields");
    }
    return NULL;
}

/* `value` is a type, a list of fields, or a field. */
static void write_renamed(const struct json *value, const struct json *level, struct buf *out)
{
    static const char *const parts[][2] = {
        {"type", "id"}, {"element", "element-id"}, {"key", "key-id"}, {"value", "value-id"}};
    bool is_object = json_is(value, JSON_OBJECT);
    const struct json *member;
    struct str key, name;
    int32_t id = 0;

    if (!is_object && !json_is(value, JSON_ARRAY)) {
        json_write(out, value);
        return;
    }
    buf_byte(out, is_object ? '{' : '[');
    for (struct json_iter iter = json_iter(value); json_next(&iter, &key, &member);) {
        const struct json *below = !is_object || str_is(key, "fields") ? level : NULL;
        for (size_t i = 0; is_object && i < COUNTOF(parts); i++)
            if (str_is(key, parts[i][0]) && json_as_i32(json_get(value, parts[i][1]), &id))
                below = table_stored_name(level, id, &name);
        if (is_object) {
            json_write_string(out, key);
            buf_byte(out, ':');
        }
        if (is_object && str_is(key, "name") && json_as_str(member, &name) &&
            json_as_i32(json_get(value, "id"), &id)) {
            (void)table_stored_name(level, id, &name);
            json_write_string(out, name);
        } else {
            write_renamed(member, below, out);
        }
        buf_str(out, iter.left > 0 ? STR(",") : STR(""));
    }
    buf_byte(out, is_object ? '}' : ']');
}

status table_write_stored_schema(const struct table *table, struct diag *diag, struct buf *out)
{
    const struct json *names = NULL;

    TRY(table_stored_names(table, out->arena, diag, &names));
    if (names == NULL)
        json_write(out, table->schema_json);
    else
        write_renamed(table->schema_json, names, out);
    return buf_finish(out, "the schema of a table", diag);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows_sent.c - values as their sender meant them, where JSON alone does not say that.
 *
 * The text "1234" may be a text, a number, or three bytes in base64. A column was made for the
 * schema of an earlier message, and a compatible change turns strings into bytes, or a type into a
 * union. So a value is read by the type of its own row, and not by that of the column.
 *
 * I1  rows_node.sent is set only on leaves, and only where the two types differ in this way.
 */
#include "table/writer/rows_internal.h"

static bool is_set(const struct json *type, const char *name)
{
    bool value = false;
    return json_as_bool(json_get(type, name), &value) && value;
}

bool rows__is_loose(const struct json *type)
{
    return type == NULL || is_set(type, "loose");
}

static bool is_bytes(const struct json *type)
{
    struct str name;
    return json_as_str(type, &name) && (str_is(name, "binary") || str_starts(name, STR("fixed")));
}

static bool is_string(const struct json *type)
{
    struct str name;
    return json_as_str(type, &name) && str_is(name, "string");
}

/* --- the type of a row --- */

/* The row of a tombstone has a nested key under its whole path. */
static struct rows_node *typed_field(const struct field_names *names, struct rows_node *parent,
                                     const struct json *type, struct str name)
{
    struct rows_node *node = rows__match_typed(names, parent, type, name).node;
    if (node != NULL || names == NULL || parent->parent != NULL || str_find(name, '.') < 0)
        return node;
    const struct schema_field *column = field_names_column(names, name);
    return column == NULL ? NULL : rows__node_by_id(parent, column->id);
}

static void note(const struct field_names *names, struct rows_node *node, const struct json *type)
{
    const struct json *field;
    struct str name;
    if (node == NULL || type == NULL)
        return;
    if (!rows__is_nested(node)) {
        if (node->leaf_count > 0 && !node->is_extra &&
            (is_bytes(type) != node->is_binary || is_set(type, "union")))
            rows__node_set_sent(node, type);
        return;
    }
    for (uint32_t i = 0; node->type.kind != SCHEMA_STRUCT && i < node->child_count; i++)
        note(names, node->children[i], json_get_str(type, node->children[i]->name));
    struct json_iter iter = json_iter(json_get(type, "fields"));
    while (node->type.kind == SCHEMA_STRUCT && json_next(&iter, NULL, &field))
        if (json_as_str(json_get(field, "name"), &name))
            note(names, typed_field(names, node, type, name), json_get(field, "type"));
}

void rows__note_type(struct rows_schema *schema, const struct json *type)
{
    for (uint32_t i = 0; i < schema->leaf_count; i++)
        if (schema->leaves[i]->sent != NULL)
            rows__node_set_sent(schema->leaves[i], NULL);
    schema->sent = type;
    if (!rows__is_loose(type))
        note(schema->names, schema->root, type);
}

/* --- values --- */

/* Replaces a union by its branch. */
static void open_union(const struct json **type, struct json_item *item)
{
    const struct json *field;
    struct json_iter fields = json_iter(json_get(*type, "fields"));
    struct json_iter members = json_iter(item->value);
    struct str name;
    if (!is_set(*type, "union") || item->kind != JSON_OBJECT || members.left != 1 ||
        !json_next_item(&members, item))
        return;
    while (json_next(&fields, NULL, &field))
        if (json_as_str(json_get(field, "name"), &name) && str_eq(name, item->key))
            *type = json_get(field, "type");
}

/* Debezium writes the point of a decimal with a scale. Base64 has none. */
static bool may_be_base64(const struct lake_type *type, const struct json_item *item)
{
    return type->scale > 0 && item->kind == JSON_STRING && item->text.size % 4 == 0 &&
           str_find(item->text, '.') < 0;
}

static bool convert(struct rows_batch *batch, const struct lake_type *type,
                    const struct json_item *item, struct lake_value *out)
{
    if (rows__is_time(type->kind))
        return rows__time(type->kind, item, batch->options.time_unit, &batch->scratch, &out->i64) !=
               ROWS_UNFIT;
    if (type->kind == SCHEMA_DECIMAL && batch->options.has_base64_decimals && !batch->has_type &&
        may_be_base64(type, item))
        return false;
    return rows__convert(type, item, &batch->scratch, out);
}

static TN_COLD bool take_sent(struct rows_batch *batch, const struct rows_node *node,
                              const struct lake_type *type, struct json_item item,
                              struct lake_value *out)
{
    const struct lake_type binary = {.kind = SCHEMA_BINARY};
    const struct json *sent = node->sent;
    open_union(&sent, &item);
    if (item.kind == JSON_NULL)
        return false;
    if (is_bytes(sent) == node->is_binary)
        return convert(batch, type, &item, out);
    if (node->is_binary) {
        item.value = NULL; /* as an extra, which has the bytes themselves */
        return is_string(sent) && convert(batch, type, &item, out);
    }
    if (!convert(batch, &binary, &item, out))
        return false;
    return type->kind == SCHEMA_UUID ? out->bytes.size == sizeof(struct uuid)
                                     : type->kind == SCHEMA_STRING && str_is_utf8(out->bytes);
}

bool rows__take(struct rows_batch *batch, const struct rows_node *node,
                const struct lake_type *type, const struct json_item *item, struct lake_value *out)
{
    return LIKELY(node->sent == NULL) ? convert(batch, type, item, out)
                                      : take_sent(batch, node, type, *item, out);
}

const char *rows__advice(const struct rows_node *node, const struct json_item *item)
{
    enum schema_type kind = node->type.kind;
    bool is_number = item->kind == JSON_INT || item->kind == JSON_NUMBER_TEXT;
    if (is_bytes(node->sent))
        return ", which is bytes in base64";
    if (rows__is_time(kind) && kind != SCHEMA_DATE && is_number)
        return "; give the unit of its numbers in \"time-unit\" (--time-unit)";
    if (kind == SCHEMA_TIME && item->kind == JSON_STRING)
        return "; a time that is not within a day needs a string column";
    if (kind == SCHEMA_DATE && item->kind == JSON_STRING && item->text.size == strlen("2024-02"))
        return "; a date without its day or its year needs a string column";
    if ((kind == SCHEMA_DOUBLE || kind == SCHEMA_FLOAT) && is_number)
        return " without losing digits";
    if ((kind == SCHEMA_INT || kind == SCHEMA_LONG) &&
        (item->kind == JSON_REAL ||
         (item->kind == JSON_NUMBER_TEXT && str_find(item->text, '.') >= 0)))
        return "; rename that column, add a double column of its name, and replay";
    return "";
}

/* --- keys --- */

static bool is_plain_integer(struct str text)
{
    return str_find(text, '.') < 0 && str_find(text, 'e') < 0 && str_find(text, 'E') < 0 &&
           !str_is(text, "-0");
}

bool rows__is_own_key(struct rows_batch *batch, const struct rows_node *node,
                      const struct json_item *whole, bool is_strict)
{
    const struct json *sent = node->sent;
    struct json_item item = *whole;
    int64_t time;
    open_union(&sent, &item);
    bool is_text = item.kind == JSON_STRING;
    is_strict |= is_set(node->sent, "union"); /* its branches are different values */
    if (rows__is_time(node->type.kind))
        return rows__time(node->type.kind, &item, batch->options.time_unit, &batch->scratch,
                          &time) == ROWS_EXACT;
    switch ((int)node->type.kind) {
    case SCHEMA_BOOLEAN: return item.kind == JSON_BOOL || !is_strict;
    case SCHEMA_INT:
    case SCHEMA_LONG: return !is_text || (!is_strict && is_plain_integer(item.text));
    case SCHEMA_FLOAT:
    case SCHEMA_DOUBLE: return !is_text || !is_strict;
    case SCHEMA_STRING: return is_text || !is_strict;
    default: return true;
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * schema_write.c - writes a schema as it was parsed, with new ids if there are any.
 *
 * Null members are left out: released Java clients cannot load a table whose schema has a null
 * default (https://github.com/apache/iceberg/issues/15932). A null write-default beside an
 * initial-default stays, for there it says that rows written from now on have no default any more.
 *
 * The code does not use a json_writer, since a schema may nest deeper than a json_writer can.
 */
#include "table/schema/schema_internal.h"

struct writer {
    const struct schema *schema;
    const int32_t *ids; /* for each of schema->fields; NULL: they keep their ids */
    struct buf *out;
};

static void write_type(const struct writer *w, const struct json *type);
static void write_fields(const struct writer *w, const struct json *fields);

/* How a member of a type or field is written. */
enum member { MEMBER_PLAIN, MEMBER_ID, MEMBER_TYPE, MEMBER_FIELDS };

struct member_row {
    const char *owner; /* the "type" of a nested type, "field" for a struct's field */
    const char *key;
    enum member member;
};

static enum member member_of(struct str owner, struct str key)
{
    static const struct member_row rows[] = {
        {"field", "id", MEMBER_ID},          {"field", "type", MEMBER_TYPE},
        {"struct", "fields", MEMBER_FIELDS}, {"list", "element-id", MEMBER_ID},
        {"list", "element", MEMBER_TYPE},    {"map", "key-id", MEMBER_ID},
        {"map", "value-id", MEMBER_ID},      {"map", "key", MEMBER_TYPE},
        {"map", "value", MEMBER_TYPE}};
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        if (str_is(owner, rows[i].owner) && str_is(key, rows[i].key))
            return rows[i].member;
    }
    return MEMBER_PLAIN;
}

size_t schema__position(const struct schema *schema, const struct json *id_json)
{
    int32_t id;
    bool has_id = json_as_i32(id_json, &id);
    ASSERT(has_id);
    const struct schema_field *field = schema_field_by_id(schema, id);
    ASSERT(field != NULL);
    return (size_t)(field - schema->fields);
}

static bool is_left_out(const struct json *object, struct str key, const struct json *value)
{
    return json_is_null(value) &&
           (!str_is(key, "write-default") || json_is_null(json_get(object, "initial-default")));
}

static void write_member(const struct writer *w, enum member member, const struct json *value)
{
    if (member == MEMBER_ID && w->ids != NULL)
        buf_i64(w->out, w->ids[schema__position(w->schema, value)]);
    else if (member == MEMBER_TYPE)
        write_type(w, value);
    else if (member == MEMBER_FIELDS)
        write_fields(w, value);
    else
        json_write(w->out, value);
}

static void write_object(const struct writer *w, const struct json *object, struct str owner)
{
    struct json_iter iter = json_iter(object);
    struct str key;
    const struct json *value;
    bool is_first = true;
    buf_byte(w->out, '{');
    while (json_next(&iter, &key, &value)) {
        if (is_left_out(object, key, value))
            continue;
        if (!is_first)
            buf_byte(w->out, ',');
        is_first = false;
        json_write_string(w->out, key);
        buf_byte(w->out, ':');
        write_member(w, member_of(owner, key), value);
    }
    buf_byte(w->out, '}');
}

static void write_fields(const struct writer *w, const struct json *fields)
{
    struct json_iter iter = json_iter(fields);
    const struct json *field;
    if (!json_is(fields, JSON_ARRAY)) {
        json_write(w->out, fields);
        return;
    }
    buf_byte(w->out, '[');
    for (bool is_first = true; json_next(&iter, NULL, &field); is_first = false) {
        if (!is_first)
            buf_byte(w->out, ',');
        if (json_is(field, JSON_OBJECT))
            write_object(w, field, STR("field"));
        else
            json_write(w->out, field);
    }
    buf_byte(w->out, ']');
}

static void write_type(const struct writer *w, const struct json *type)
{
    struct str word;
    enum schema_type known;
    if (json_as_str(json_get(type, "type"), &word))
        write_object(w, type, word);
    else if (json_as_str(type, &word) && schema__type_parse(word, &known))
        schema__type_write(word, w->out);
    else
        json_write(w->out, type);
}

static void write_identifiers(const struct writer *w)
{
    const struct schema *schema = w->schema;
    buf_byte(w->out, '[');
    for (size_t i = 0; i < schema->identifier_count; i++) {
        const struct schema_field *field = schema_field_by_id(schema, schema->identifiers[i]);
        ASSERT(field != NULL);
        if (i > 0)
            buf_byte(w->out, ',');
        buf_i64(w->out, w->ids[field - schema->fields]);
    }
    buf_byte(w->out, ']');
}

void schema__write(const struct schema *schema, const int32_t *ids, int32_t id, struct buf *out)
{
    const struct writer w = {.schema = schema, .ids = ids, .out = out};
    struct json_iter iter = json_iter(schema->json);
    struct str key;
    const struct json *value;
    buf_printf(out, "{\"type\":\"struct\",\"schema-id\":%d", id);
    while (json_next(&iter, &key, &value)) {
        if (str_is(key, "type") || str_is(key, "schema-id") || json_is_null(value))
            continue;
        buf_byte(out, ',');
        json_write_string(out, key);
        buf_byte(out, ':');
        if (str_is(key, "identifier-field-ids") && ids != NULL)
            write_identifiers(&w);
        else
            write_member(&w, member_of(STR("struct"), key), value);
    }
    buf_byte(out, '}');
}

void schema_write(const struct schema *schema, int32_t id, struct buf *out)
{
    schema__write(schema, NULL, id, out);
}

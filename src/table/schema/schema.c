/* SPDX-License-Identifier: Apache-2.0 */
/*
 * schema.c - reads a schema into a flat list of fields with two indexes.
 *
 * Format:
 * {"type":"struct","schema-id":0,"identifier-field-ids":[..]?,"fields":[{"id","name","required",
 * "type","doc"?,"initial-default"?,"write-default"?}]}; a type is a word or a nested
 * {"type":"struct"|"list"|"map",...} (Iceberg spec, Appendix C, "Schemas").
 *
 * The functions recurse along the nesting of the JSON. The JSON parser has limited its depth.
 */
#include "table/schema/schema_internal.h"

#include <stdlib.h>

struct parser {
    struct arena *arena;
    struct diag *diag;
    struct schema *schema;
};

/* The place of a field in the schema. */
struct place {
    int32_t parent_id;
    bool all_structs;
    struct str prefix; /* full name of the parent */
};

/* One field before it is stored. */
struct field_source {
    int32_t id;
    struct str name;
    bool required;
    const struct json *type;
    const struct json *json;
};

static status parse_children(const struct parser *p, enum schema_type type, const struct json *json,
                             const struct place *place);

static status need_bool(const struct json *object, const char *key, const char *what,
                        struct diag *diag, bool *out)
{
    bool found;
    TRY(json_opt_bool(object, key, what, diag, out, &found));
    if (!found)
        return FAIL(diag, INVALID, "cannot parse %s: missing field %s", what, key);
    return OK;
}

static status parse_type_head(const struct parser *p, const struct json *json,
                              enum schema_type *out_type, struct str *out_text)
{
    struct str text;
    if (json_as_str(json, &text)) {
        if (!schema__type_parse(text, out_type))
            return FAIL(p->diag, ILLEGAL_ARGUMENT, "Cannot parse type string to primitive: %.*s",
                        STR_ARG(text));
        *out_text = text;
        return OK;
    }
    if (!json_is(json, JSON_OBJECT))
        return FAIL(p->diag, INVALID, "cannot parse schema: a type must be a string or an object");
    TRY(json_need_str(json, "type", "type", p->diag, &text));
    if (str_is(text, "struct"))
        *out_type = SCHEMA_STRUCT;
    else if (str_is(text, "list"))
        *out_type = SCHEMA_LIST;
    else if (str_is(text, "map"))
        *out_type = SCHEMA_MAP;
    else
        return FAIL(p->diag, ILLEGAL_ARGUMENT, "Cannot parse type from json: {\"type\":\"%.*s\"}",
                    STR_ARG(text));
    *out_text = text;
    return OK;
}

static status push_field(const struct parser *p, struct schema_field field)
{
    struct schema *schema = p->schema;
    if (!ARENA_GROW(p->arena, schema->fields, schema->count, schema->capacity))
        return FAIL(p->diag, NOMEM, "no memory for more than %zu schema fields", schema->count);
    schema->fields[schema->count++] = field;
    return OK;
}

static status add_field(const struct parser *p, const struct place *place,
                        const struct field_source *source)
{
    struct schema_field field = {.id = source->id,
                                 .parent_id = place->parent_id,
                                 .required = source->required,
                                 .parent_is_struct = place->all_structs,
                                 .name = source->name,
                                 .full_name = source->name,
                                 .json = source->json};
    TRY(parse_type_head(p, source->type, &field.type, &field.type_text));
    field.is_primitive = schema__type_is_primitive(field.type);
    if (place->prefix.size > 0) {
        struct buf full;
        buf_init(&full, p->arena, SIZE_MAX / 8);
        buf_str(&full, place->prefix);
        buf_byte(&full, '.');
        buf_str(&full, source->name);
        TRY(buf_finish(&full, "a field name", p->diag));
        field.full_name = buf_view(&full);
    }
    TRY(push_field(p, field));
    struct place inside = {.parent_id = field.id,
                           .all_structs = place->all_structs && field.type == SCHEMA_STRUCT,
                           .prefix = field.full_name};
    return parse_children(p, field.type, source->type, &inside);
}

static status parse_struct(const struct parser *p, const struct json *json,
                           const struct place *place)
{
    const struct json *fields;
    TRY(json_need_array(json, "fields", "struct", p->diag, &fields));
    struct json_iter iter = json_iter(fields);
    const struct json *item;
    while (json_next(&iter, NULL, &item)) {
        struct field_source source = {.json = item, .type = json_get(item, "type")};
        TRY(json_need_i32(item, "id", "schema field", p->diag, &source.id));
        TRY(json_need_str(item, "name", "schema field", p->diag, &source.name));
        TRY(need_bool(item, "required", "schema field", p->diag, &source.required));
        TRY(add_field(p, place, &source));
    }
    return OK;
}

static status parse_list(const struct parser *p, const struct json *json, const struct place *place)
{
    struct field_source element = {.name = STR("element"), .type = json_get(json, "element")};
    TRY(json_need_i32(json, "element-id", "list", p->diag, &element.id));
    TRY(need_bool(json, "element-required", "list", p->diag, &element.required));
    return add_field(p, place, &element);
}

static status parse_map(const struct parser *p, const struct json *json, const struct place *place)
{
    struct field_source key = {.name = STR("key"), .required = true, .type = json_get(json, "key")};
    struct field_source value = {.name = STR("value"), .type = json_get(json, "value")};
    TRY(json_need_i32(json, "key-id", "map", p->diag, &key.id));
    TRY(json_need_i32(json, "value-id", "map", p->diag, &value.id));
    TRY(need_bool(json, "value-required", "map", p->diag, &value.required));
    TRY(add_field(p, place, &key));
    return add_field(p, place, &value);
}

static status parse_children(const struct parser *p, enum schema_type type, const struct json *json,
                             const struct place *place)
{
    if (type == SCHEMA_STRUCT)
        return parse_struct(p, json, place);
    if (type == SCHEMA_LIST)
        return parse_list(p, json, place);
    if (type == SCHEMA_MAP)
        return parse_map(p, json, place);
    return OK;
}

/* --- indexes; equal ones stay in the order of the fields --- */

static int by_id(const void *left, const void *right)
{
    const struct schema_field *a = *(const struct schema_field *const *)left;
    const struct schema_field *b = *(const struct schema_field *const *)right;
    int order = (a->id > b->id) - (a->id < b->id);
    return order != 0 ? order : (a > b) - (a < b);
}

static int by_name(const void *left, const void *right)
{
    const struct schema_field *a = *(const struct schema_field *const *)left;
    const struct schema_field *b = *(const struct schema_field *const *)right;
    int order = str_cmp(a->full_name, b->full_name);
    return order != 0 ? order : (a > b) - (a < b);
}

static const struct schema_field **sorted(const struct parser *p,
                                          int (*order)(const void *, const void *))
{
    const struct schema *schema = p->schema;
    const struct schema_field **index =
        ARENA_ARRAY(p->arena, const struct schema_field *, schema->count + 1);
    if (index == NULL)
        return NULL;
    for (size_t i = 0; i < schema->count; i++)
        index[i] = &schema->fields[i];
    if (schema->count > 1)
        qsort(index, schema->count, sizeof(const struct schema_field *), order);
    return index;
}

static status build_indexes(const struct parser *p)
{
    struct schema *schema = p->schema;
    schema->by_id = sorted(p, by_id);
    schema->by_name = sorted(p, by_name);
    if (schema->by_id == NULL || schema->by_name == NULL)
        return FAIL(p->diag, NOMEM, "could not index %zu schema fields", schema->count);
    for (size_t i = 1; i < schema->count; i++) {
        const struct schema_field *a = schema->by_id[i - 1];
        const struct schema_field *b = schema->by_id[i];
        if (a->id == b->id)
            return FAIL(p->diag, ILLEGAL_ARGUMENT,
                        "Invalid schema: field id %d is used twice: %.*s and %.*s", b->id,
                        STR_ARG(a->full_name), STR_ARG(b->full_name));
    }
    for (size_t i = 1; i < schema->count; i++) {
        const struct schema_field *a = schema->by_name[i - 1];
        const struct schema_field *b = schema->by_name[i];
        if (str_eq(a->full_name, b->full_name))
            return FAIL(p->diag, ILLEGAL_ARGUMENT,
                        "Invalid schema: multiple fields for name %.*s: %d and %d",
                        STR_ARG(b->full_name), a->id, b->id);
    }
    return OK;
}

static int by_number(const void *left, const void *right)
{
    int32_t a = *(const int32_t *)left;
    int32_t b = *(const int32_t *)right;
    return (a > b) - (a < b);
}

static void sort_identifiers(struct schema *schema)
{
    int32_t *set = schema->identifier_set;
    size_t count = schema->identifier_count;
    if (count == 0)
        return;
    memcpy(set, schema->identifiers, count * sizeof(*set));
    qsort(set, count, sizeof(*set), by_number);
    for (size_t i = 0; i < count; i++)
        if (i == 0 || set[i] != set[schema->identifier_set_count - 1])
            set[schema->identifier_set_count++] = set[i];
}

static status parse_identifiers(const struct parser *p)
{
    struct schema *schema = p->schema;
    const struct json *ids = json_get(schema->json, "identifier-field-ids");
    if (json_is_null(ids))
        return OK;
    if (!json_is(ids, JSON_ARRAY))
        return FAIL(p->diag, INVALID, "cannot parse schema: identifier-field-ids must be an array");
    schema->identifiers = ARENA_ARRAY(p->arena, int32_t, json_size(ids));
    schema->identifier_set = ARENA_ARRAY(p->arena, int32_t, json_size(ids));
    if (schema->identifiers == NULL || schema->identifier_set == NULL)
        return FAIL(p->diag, NOMEM, "no memory for %zu identifier field ids", json_size(ids));
    struct json_iter iter = json_iter(ids);
    const struct json *item;
    while (json_next(&iter, NULL, &item)) {
        if (!json_as_i32(item, &schema->identifiers[schema->identifier_count]))
            return FAIL(p->diag, INVALID,
                        "cannot parse schema: identifier-field-ids must contain 32-bit integers");
        schema->identifier_count++;
    }
    sort_identifiers(schema);
    return OK;
}

static status parse_root(const struct parser *p)
{
    struct schema *schema = p->schema;
    struct str type = STR("struct");
    bool found;
    TRY(json_opt_str(schema->json, "type", "schema", p->diag, &type, &found));
    if (!str_is(type, "struct"))
        return FAIL(p->diag, ILLEGAL_ARGUMENT, "Cannot create schema, not a struct type: %.*s",
                    STR_ARG(type));
    if (!json_is_null(json_get(schema->json, "schema-id")))
        TRY(json_need_i32(schema->json, "schema-id", "schema", p->diag, &schema->id));
    const struct place root = {.parent_id = -1, .all_structs = true, .prefix = STR("")};
    TRY(parse_struct(p, schema->json, &root));
    schema->fields_json = json_get(schema->json, "fields");
    TRY(build_indexes(p));
    return parse_identifiers(p);
}

status schema_parse(struct arena *arena, const struct json *json, struct diag *diag,
                    struct schema **out)
{
    if (!json_is(json, JSON_OBJECT))
        return FAIL(diag, INVALID, "cannot parse schema: it must be an object");
    struct schema *schema = ARENA_NEW(arena, struct schema);
    if (schema == NULL)
        return FAIL(diag, NOMEM, "no memory for a schema");
    schema->json = json;
    const struct parser parser = {.arena = arena, .diag = diag, .schema = schema};
    TRY(parse_root(&parser));
    *out = schema;
    return OK;
}

int32_t schema_id(const struct schema *schema)
{
    return schema->id;
}

int32_t schema_highest_field_id(const struct schema *schema)
{
    int32_t highest = 0;
    for (size_t i = 0; i < schema->count; i++) {
        if (schema->fields[i].id > highest)
            highest = schema->fields[i].id;
    }
    return highest;
}

const struct schema_field *schema_field_by_id(const struct schema *schema, int32_t id)
{
    size_t from = 0;
    size_t to = schema->count;
    while (from < to) {
        size_t middle = from + (to - from) / 2;
        if (schema->by_id[middle]->id < id)
            from = middle + 1;
        else
            to = middle;
    }
    bool found = from < schema->count && schema->by_id[from]->id == id;
    return found ? schema->by_id[from] : NULL;
}

const struct schema_field *schema_field_by_name(const struct schema *schema, struct str full_name)
{
    size_t from = 0;
    size_t to = schema->count;
    while (from < to) {
        size_t middle = from + (to - from) / 2;
        if (str_cmp(schema->by_name[middle]->full_name, full_name) < 0)
            from = middle + 1;
        else
            to = middle;
    }
    bool found = from < schema->count && str_eq(schema->by_name[from]->full_name, full_name);
    return found ? schema->by_name[from] : NULL;
}

size_t schema_field_count(const struct schema *schema)
{
    return schema->count;
}

const struct schema_field *schema_field_at(const struct schema *schema, size_t position)
{
    ASSERT(position < schema->count);
    return &schema->fields[position];
}

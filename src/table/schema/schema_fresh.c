/* SPDX-License-Identifier: Apache-2.0 */
/*
 * schema_fresh.c - new field ids for the schema of a new table.
 *
 * Order (as Java's TypeUtil.assignFreshIds, which tests of clients rely on): all fields of a struct
 * get their ids first, then the types of those fields are numbered one after the other; a list
 * numbers its element, a map its key and its value, before what is inside them. The first id is 1.
 *
 * I1  fresh[i] is the new id of schema->fields[i]; it is set before anything is written.
 */
#include "table/schema/schema_internal.h"

struct fresh {
    const struct schema *schema;
    int32_t *ids;
    int32_t next;
};

static void number_type(struct fresh *f, const struct json *type);

static void number_fields(struct fresh *f, const struct json *fields)
{
    struct json_iter iter = json_iter(fields);
    const struct json *field;
    while (json_next(&iter, NULL, &field))
        f->ids[schema__position(f->schema, json_get(field, "id"))] = f->next++;
    iter = json_iter(fields);
    while (json_next(&iter, NULL, &field))
        number_type(f, json_get(field, "type"));
}

static void number_type(struct fresh *f, const struct json *type)
{
    struct str word;
    if (!json_as_str(json_get(type, "type"), &word))
        return;
    if (str_is(word, "struct")) {
        number_fields(f, json_get(type, "fields"));
    } else if (str_is(word, "list")) {
        f->ids[schema__position(f->schema, json_get(type, "element-id"))] = f->next++;
        number_type(f, json_get(type, "element"));
    } else {
        f->ids[schema__position(f->schema, json_get(type, "key-id"))] = f->next++;
        f->ids[schema__position(f->schema, json_get(type, "value-id"))] = f->next++;
        number_type(f, json_get(type, "key"));
        number_type(f, json_get(type, "value"));
    }
}

static status check_identifiers(const struct schema *schema, struct diag *diag)
{
    for (size_t i = 0; i < schema->identifier_count; i++) {
        if (schema_field_by_id(schema, schema->identifiers[i]) == NULL)
            return FAIL(diag, ILLEGAL_ARGUMENT,
                        "Cannot add fieldId %d as an identifier field: field does not exist",
                        schema->identifiers[i]);
    }
    return OK;
}

status schema_assign_fresh_ids(struct arena *arena, const struct schema *schema, struct diag *diag,
                               struct schema **out)
{
    TRY(check_identifiers(schema, diag));
    struct fresh f = {.schema = schema, .next = 1};
    f.ids = ARENA_ARRAY(arena, int32_t, schema->count);
    if (f.ids == NULL)
        return FAIL(diag, NOMEM, "could not number %zu schema fields", schema->count);
    number_fields(&f, schema->fields_json);
    struct buf text;
    buf_init(&text, arena, SIZE_MAX / 8);
    schema__write(schema, f.ids, 0, &text);
    TRY(buf_finish(&text, "a schema", diag));
    const struct json *json;
    TRY(json_parse_document(arena, buf_view(&text), diag, &json));
    return schema_parse(arena, json, diag, out);
}

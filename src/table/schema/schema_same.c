/* SPDX-License-Identifier: Apache-2.0 */
/*
 * schema_same.c - whether two schemas are equal, so that a schema that was added before keeps its
 * id.
 *
 * As in Java: same fields in the same order (id, name, type, required, doc, defaults) and the same
 * set of identifier fields. The schema-id does not matter. Members that this version does not know
 * are compared, too: two schemas that differ only in them are different, since dropping such
 * members would lose what a newer client has written. An absent member and a null one are equal.
 */
#include "table/schema/schema_internal.h"

static bool same_type(const struct json *a, const struct json *b);

static bool same_fields(const struct json *a, const struct json *b)
{
    static const char *const skip[] = {"type", NULL};
    if (json_size(a) != json_size(b))
        return false;
    struct json_iter iter_a = json_iter(a);
    struct json_iter iter_b = json_iter(b);
    const struct json *field_a;
    const struct json *field_b;
    while (json_next(&iter_a, NULL, &field_a) && json_next(&iter_b, NULL, &field_b)) {
        if (!json_equal_but(field_a, field_b, skip) ||
            !same_type(json_get(field_a, "type"), json_get(field_b, "type")))
            return false;
    }
    return true;
}

/* Each kind of nested type has its own parts. All other members are compared as plain JSON. */
static bool same_nested(const struct json *a, const struct json *b, struct str word)
{
    static const char *const struct_parts[] = {"fields", NULL};
    static const char *const list_parts[] = {"element", NULL};
    static const char *const map_parts[] = {"key", "value", NULL};
    if (str_is(word, "struct"))
        return json_equal_but(a, b, struct_parts) &&
               same_fields(json_get(a, "fields"), json_get(b, "fields"));
    if (str_is(word, "list"))
        return json_equal_but(a, b, list_parts) &&
               same_type(json_get(a, "element"), json_get(b, "element"));
    return json_equal_but(a, b, map_parts) && same_type(json_get(a, "key"), json_get(b, "key")) &&
           same_type(json_get(a, "value"), json_get(b, "value"));
}

static bool same_type(const struct json *a, const struct json *b)
{
    struct str text_a;
    struct str text_b;
    if (json_as_str(a, &text_a) && json_as_str(b, &text_b))
        return schema__type_same(text_a, text_b);
    return json_as_str(json_get(a, "type"), &text_a) && json_as_str(json_get(b, "type"), &text_b) &&
           str_eq(text_a, text_b) && same_nested(a, b, text_a);
}

static bool same_identifiers(const struct schema *a, const struct schema *b)
{
    size_t bytes = a->identifier_set_count * sizeof(int32_t);
    return a->identifier_set_count == b->identifier_set_count &&
           (bytes == 0 || memcmp(a->identifier_set, b->identifier_set, bytes) == 0);
}

bool schema_same(const struct schema *a, const struct schema *b)
{
    static const char *const skip[] = {"type", "schema-id", "identifier-field-ids", "fields", NULL};
    return a->count == b->count && json_equal_but(a->json, b->json, skip) &&
           same_fields(a->fields_json, b->fields_json) && same_identifiers(a, b);
}

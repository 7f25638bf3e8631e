/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows_names.c - finds the field for a member of a row, by the rules of table/schema/field_names.h.
 *
 * I1  A name that is not the field's own never displaces the field's own name. If a row has both,
 *     the other one must be null or have the same value.
 * I2  A struct with a map for further names matches exactly, because its names are data.
 */
#include "table/writer/rows_internal.h"

static struct rows_node *child_by_id(const struct rows_node *parent, int32_t id)
{
    for (uint32_t i = 0; i < parent->child_count; i++)
        if (parent->children[i]->id == id)
            return parent->children[i];
    return NULL;
}

struct rows_match rows__match(const struct field_names *names, const struct rows_node *parent,
                              struct str name)
{
    struct rows_match match = {.node = rows__node_child(parent, name)};
    if (match.node != NULL || names == NULL || parent->type.kind != SCHEMA_STRUCT)
        return match;
    const struct former_name *former = field_names_former(names, parent->id, name);
    if ((former == NULL || !str_eq(former->name, name)) &&
        (parent->others != NULL || rows__node_alike(parent, name, &match.node) > 0 ||
         former == NULL))
        return match;
    match.node = child_by_id(parent, former->id);
    match.dropped = match.node == NULL ? former : NULL;
    return match;
}

bool rows__is_spare(const struct rows_node *field, const struct json *object,
                    const struct json_item *member)
{
    if (str_eq(field->name, member->key))
        return false;
    const struct json *own = json_get_str(object, field->name);
    return own != NULL && (member->kind == JSON_NULL || json_equal(own, member->value));
}

const struct json *rows__member(const struct field_names *names, const struct rows_node *field,
                                const struct json *object)
{
    const struct json *value = json_get_str(object, field->name);
    struct str name;
    if (value != NULL || names == NULL || !json_is(object, JSON_OBJECT))
        return value;
    for (struct json_iter iter = json_iter(object); json_next(&iter, &name, &value);)
        if (rows__match(names, field->parent, name).node == field)
            return value;
    return NULL;
}

const struct json *rows__value(const struct field_names *names, const struct rows_node *field,
                               const struct json *row)
{
    return field->parent == NULL
               ? row
               : rows__member(names, field, rows__value(names, field->parent, row));
}

struct rows_match rows__match_typed(const struct field_names *names, const struct rows_node *parent,
                                    const struct json *type, struct str name)
{
    struct rows_match match = rows__match(names, parent, name);
    const struct json *field;
    if (match.node == NULL || str_eq(match.node->name, name))
        return match;
    for (struct json_iter iter = json_iter(json_get(type, "fields"));
         json_next(&iter, NULL, &field);)
        if (str_eq(json_text(field, "name"), match.node->name))
            return (struct rows_match){.is_spare = true};
    return match;
}

void rows__note_dropped(struct rows_batch *batch, const struct former_name *dropped)
{
    ASSERT(dropped >= batch->names.former && dropped < batch->names.former + batch->names.count);
    batch->has_met[dropped - batch->names.former] = true;
}

bool rows_next_left_out(const struct rows_batch *batch, size_t *cursor, struct arena *arena,
                        struct str *out)
{
    while (*cursor < batch->names.count && !batch->has_met[*cursor])
        ++*cursor;
    if (*cursor >= batch->names.count)
        return false;
    const struct former_name *former = &batch->names.former[(*cursor)++];
    const struct schema_field *parent = schema_field_by_id(batch->names.current, former->parent_id);
    *out = parent == NULL ? former->name
                          : arena_printf(arena, "%.*s.%.*s", STR_ARG(parent->full_name),
                                         STR_ARG(former->name));
    return out->data != NULL;
}

const struct field_names *rows_field_names(const struct rows_batch *batch)
{
    return &batch->names;
}

enum rows_column rows_column_of(const struct rows_batch *batch, struct str name)
{
    const struct rows_match match = rows__match(batch->schema.names, batch->schema.root, name);
    return match.node != NULL ? ROWS_STORED : match.dropped != NULL ? ROWS_DROPPED : ROWS_UNKNOWN;
}

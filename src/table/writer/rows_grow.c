/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows_grow.c - changes a copy of a schema so that a row may fit.
 *
 * Whether the row then fits is not decided here, but by rows_shred.c.
 *
 * I1  A field that the table has changes only as Iceberg allows: it is promoted or made optional.
 * I2  No two fields have full names that differ only by case. Spark could not tell them apart.
 * I3  A new struct, list or map has a primitive field below it.
 */
#include "table/writer/rows_internal.h"

enum {
    FIELD_ID_MAX = INT32_MAX - 1000, /* the last ids are reserved */
    OPEN_COLUMNS_MAX = 100,          /* of a struct whose objects have ever new names */
    OPEN_FIELDS_MIN = 16
};

struct grower {
    struct rows_schema *schema;
    struct arena *scratch;
    struct diag *diag;
};

/* --- names --- */

/* Finds a field with this full name in any case, other than `but`. */
static const struct rows_node *find_alike(const struct rows_node *node, struct str full_name,
                                          const struct rows_node *but)
{
    if (node != but && node->parent != NULL && field_names_alike(node->full_name, full_name))
        return node;
    const struct rows_node *found = NULL;
    for (uint32_t i = 0; i < node->child_count && found == NULL; i++)
        found = find_alike(node->children[i], full_name, but);
    return found;
}

bool rows__has_name(const struct rows_node *node, struct str full_name)
{
    return find_alike(node, full_name, NULL) != NULL;
}

/* Engines cannot read a table with a column that is named like a metadata column of Iceberg, or
 * like a partition field. */
static bool is_reserved(const struct rows_schema *schema, struct str full_name)
{
    static const char *const names[] = {"_file",     "_pos",    "_deleted",
                                        "_spec_id",  "_row_id", "_last_updated_sequence_number",
                                        "_partition"};
    for (size_t i = 0; i < COUNTOF(names); i++)
        if (str_is(full_name, names[i]))
            return true;
    for (size_t i = 0; schema->table != NULL && i < schema->table->spec_count; i++) {
        const struct spec *spec = &schema->table->specs[i];
        for (size_t j = 0; j < spec->field_count; j++)
            if (str_eq(spec->fields[j].name, full_name))
                return true;
    }
    return false;
}

static status check_new(const struct grower *g, const struct rows_node *node)
{
    struct str name = str_cut(node->full_name, ROWS_NAME_MAX);
    if (node->name.size == 0 || node->name.size > ROWS_NAME_MAX)
        return FAIL(g->diag, INVALID, "cannot add the field \"%.*s\": a name has 1 to %d bytes",
                    STR_ARG(name), ROWS_NAME_MAX);
    if (g->schema->column_count > ROWS_COLUMNS_MAX || node->id > FIELD_ID_MAX)
        return FAIL(
            g->diag, INVALID,
            "cannot add the field %.*s: a table grows to %d columns; create a wider table yourself",
            STR_ARG(name), ROWS_COLUMNS_MAX);
    if (node->depth > ROWS_DEPTH_MAX)
        return FAIL(g->diag, INVALID, "cannot add the field %.*s: it is more than %d levels deep",
                    STR_ARG(name), ROWS_DEPTH_MAX);
    const struct rows_node *other = find_alike(g->schema->root, node->full_name, node);
    if (other != NULL)
        return FAIL(g->diag, INVALID,
                    "cannot add the field %.*s: engines could not tell it from the field %.*s",
                    STR_ARG(name), STR_ARG(str_cut(other->full_name, ROWS_NAME_MAX)));
    if (is_reserved(g->schema, node->full_name))
        return FAIL(g->diag, INVALID,
                    "cannot add the field %.*s: a partition field or a metadata column of Iceberg "
                    "has this name",
                    STR_ARG(name));
    return OK;
}

/* After INVALID the caller cuts the node off, or gives the whole copy up. */
static status add(const struct grower *g, struct rows_node *parent, struct str name,
                  struct lake_type type, struct rows_node **out)
{
    *out = rows__node_add(g->schema, parent, name, type);
    return *out == NULL ? NO_MEMORY(g->diag) : check_new(g, *out);
}

static void set_type(const struct grower *g, struct rows_node *node, struct lake_type type)
{
    node->type = type;
    node->type_text = STR("");
    g->schema->is_changed = true;
}

/* --- by a type --- */

static bool read_type(const struct grower *g, const struct json *json, struct lake_type *out)
{
    struct str text = STR("");
    if (!json_as_str(json, &text)) {
        (void)json_as_str(json_get(json, "type"), &text);
        *out = lake_type_simple(str_is(text, "list")  ? SCHEMA_LIST
                                : str_is(text, "map") ? SCHEMA_MAP
                                                      : SCHEMA_STRUCT);
        return true;
    }
    if (!rows__type_read(text, out))
        return false;
    if (g->schema->format_version < 3 && out->kind == SCHEMA_TIMESTAMP_NS)
        out->kind = SCHEMA_TIMESTAMP;
    if (g->schema->format_version < 3 && out->kind == SCHEMA_TIMESTAMPTZ_NS)
        out->kind = SCHEMA_TIMESTAMPTZ;
    return true;
}

static bool is_promotion(struct lake_type from, struct lake_type to)
{
    if (from.kind == SCHEMA_DECIMAL)
        return to.kind == SCHEMA_DECIMAL && to.scale == from.scale && to.precision > from.precision;
    return (from.kind == SCHEMA_INT && to.kind == SCHEMA_LONG) ||
           (from.kind == SCHEMA_FLOAT && to.kind == SCHEMA_DOUBLE);
}

static bool is_whole(const struct rows_node *node)
{
    if (node->type.kind == SCHEMA_MAP)
        return node->child_count == 2 && !rows__is_nested(node->children[0]);
    return !rows__is_nested(node) || node->child_count > 0;
}

static bool merge_children(const struct grower *g, struct rows_node *node, const struct json *json);

/* False: there is no memory. */
static bool merge(const struct grower *g, struct rows_node *parent, const struct json *of_parent,
                  struct str name, const struct json *json)
{
    const struct rows_match match = rows__match_typed(g->schema->names, parent, of_parent, name);
    struct rows_node *node = match.node;
    struct lake_type type;
    if (match.dropped != NULL || match.is_spare || !read_type(g, json, &type))
        return true;
    if (node != NULL) {
        if (is_promotion(node->type, type) && !node->keeps_type)
            set_type(g, node, type);
        return node->type.kind != type.kind || merge_children(g, node, json);
    }
    status added = add(g, parent, name, type, &node);
    if (node == NULL || (is_ok(added) && !merge_children(g, node, json)))
        return false;
    node->is_required = parent->type.kind == SCHEMA_MAP && node->position == 0;
    if (is_ok(added) && is_whole(node))
        g->schema->is_changed = true;
    else
        rows__node_cut(g->schema, parent, node->position);
    return true;
}

static bool merge_children(const struct grower *g, struct rows_node *node, const struct json *json)
{
    struct json_iter fields = json_iter(json_get(json, "fields"));
    const struct json *field;
    struct str name;
    if (node->type.kind == SCHEMA_LIST)
        return merge(g, node, json, STR("element"), json_get(json, "element"));
    /* The key of a map never changes. */
    if (node->type.kind == SCHEMA_MAP)
        return (node->child_count > 0 || merge(g, node, json, STR("key"), json_get(json, "key"))) &&
               merge(g, node, json, STR("value"), json_get(json, "value"));
    while (node->type.kind == SCHEMA_STRUCT && json_next(&fields, NULL, &field))
        if (json_as_str(json_get(field, "name"), &name) &&
            !merge(g, node, json, name, json_get(field, "type")))
            return false;
    return true;
}

status rows__grow_by_type(struct rows_schema *schema, const struct json *type, struct diag *diag)
{
    const struct grower g = {.schema = schema};
    return merge_children(&g, schema->root, type) ? OK : NO_MEMORY(diag);
}

/* --- by values --- */

static void make_optional(const struct grower *g, struct rows_node *node)
{
    if (!node->is_required || node->stays_required)
        return;
    node->is_required = false;
    g->schema->is_changed = true;
}

static status grow(const struct grower *g, struct rows_node *node, const struct json_item *item);

static bool has_data_names(const struct json_item *item)
{
    struct json_iter iter = json_iter(item->value);
    struct str name;
    const struct json *value;
    while (item->kind == JSON_OBJECT && json_next(&iter, &name, &value))
        if (!rows__is_data_name(name))
            return false;
    return item->kind == JSON_OBJECT;
}

/* Adds a map with its key. */
static status add_map(const struct grower *g, struct rows_node *parent, struct str name,
                      struct rows_node **out)
{
    struct rows_node *key;
    TRY(add(g, parent, name, lake_type_simple(SCHEMA_MAP), out));
    TRY(add(g, *out, STR("key"), lake_type_simple(SCHEMA_STRING), &key));
    key->is_required = g->schema->is_changed = true;
    return OK;
}

/* Whether the struct is wide, and the object has a new name but few of the old ones. */
static bool has_ever_new_names(const struct grower *g, const struct rows_node *node,
                               const struct json *object)
{
    struct json_item member;
    size_t known = 0;
    bool has_new = false;
    if (node->parent == NULL || node->before == NULL || node->child_count < OPEN_FIELDS_MIN ||
        node->before->leaf_count < OPEN_COLUMNS_MAX)
        return false;
    for (struct json_iter iter = json_iter(object); json_next_item(&iter, &member);) {
        const struct rows_match match = rows__match(g->schema->names, node, member.key);
        bool is_known = match.node != NULL || match.dropped != NULL;
        known += is_known;
        has_new |= !is_known && rows__has_type(&member);
    }
    return has_new && 2 * known < node->child_count;
}

/* Iceberg cannot turn a struct into a map. So the struct gets a map for all further names. */
static status add_others(const struct grower *g, struct rows_node *node, const struct json *object)
{
    struct rows_node *value;
    if (node->others != NULL || rows__node_child(node, ROWS_OTHERS) != NULL ||
        rows__match(g->schema->names, node, ROWS_OTHERS).dropped != NULL ||
        !has_ever_new_names(g, node, object))
        return OK;
    TRY(add_map(g, node, ROWS_OTHERS, &node->others));
    return add(g, node->others, STR("value"), lake_type_simple(SCHEMA_STRING), &value);
}

static status grow_child(const struct grower *g, struct rows_node *parent,
                         const struct json *object, struct str name, const struct json_item *item)
{
    const struct rows_match match = rows__match(g->schema->names, parent, name);
    struct rows_node *node = match.node;
    if (match.dropped != NULL ||
        (node != NULL && parent->type.kind == SCHEMA_STRUCT && rows__is_spare(node, object, item)))
        return OK;
    if (node == NULL) {
        if (parent->others != NULL || !rows__has_type(item))
            return OK;
        TRY(has_data_names(item) ? add_map(g, parent, name, &node)
                                 : add(g, parent, name, rows__guess(item), &node));
        node->is_guessed = g->schema->is_changed = true;
    }
    return node->is_extra ? OK : grow(g, node, item);
}

static status grow_parts(const struct grower *g, struct rows_node *node,
                         const struct json_item *item)
{
    struct json_iter iter = json_iter(item->value);
    struct json_item part;
    for (uint32_t i = 0; node->type.kind == SCHEMA_STRUCT && i < node->child_count; i++) {
        struct rows_node *child = node->children[i];
        if (child->is_required && !child->has_default && !child->is_extra &&
            rows__member(g->schema->names, child, item->value) == NULL)
            make_optional(g, child);
    }
    if (node->type.kind == SCHEMA_STRUCT)
        TRY(add_others(g, node, item->value));
    while (json_next_item(&iter, &part))
        TRY(grow_child(g, node, item->value,
                       node->type.kind == SCHEMA_STRUCT ? part.key
                       : node->type.kind == SCHEMA_LIST ? STR("element")
                                                        : STR("value"),
                       &part));
    return OK;
}

static bool fits(const struct grower *g, struct lake_type type, const struct json_item *item)
{
    struct lake_value value;
    if (type.kind >= SCHEMA_STRUCT)
        return item->kind == (type.kind == SCHEMA_LIST ? JSON_ARRAY : JSON_OBJECT);
    return rows__convert(&type, item, g->scratch, &value);
}

static status grow(const struct grower *g, struct rows_node *node, const struct json_item *item)
{
    struct lake_type wider;
    if (item->kind == JSON_NULL) {
        make_optional(g, node);
    } else if (fits(g, node->type, item)) {
        if (node->is_guessed && node->before == NULL && item->kind == JSON_INT)
            node->is_inexact |= !rows__fits_double(item->i64);
        return rows__is_nested(node) ? grow_parts(g, node, item) : OK;
    } else if (!node->keeps_type && rows__widen(node->type, item, g->scratch, &wider)) {
        set_type(g, node, wider);
    } else if (node->is_guessed && node->type.kind == SCHEMA_LONG &&
               rows__guess(item).kind == SCHEMA_DECIMAL) {
        set_type(g, node, rows__guess(item));
    } else if (node->is_guessed && node->type.kind == SCHEMA_LONG && !node->is_inexact &&
               fits(g, lake_type_simple(SCHEMA_DOUBLE), item)) {
        set_type(g, node, lake_type_simple(SCHEMA_DOUBLE));
    } else if (node->is_guessed && node->before == NULL) {
        /* This row's own values contradict each other, as in [1, "a"]. A string takes them all. */
        rows__node_cut(g->schema, node, 0);
        g->schema->column_count += rows__is_nested(node);
        set_type(g, node, lake_type_simple(SCHEMA_STRING));
        return check_new(g, node);
    }
    return OK;
}

status rows__grow_by_extras(struct rows_schema *schema, const struct rows_input *input,
                            struct diag *diag)
{
    const struct grower g = {.schema = schema, .diag = diag};
    for (size_t i = 0; i < input->extra_count; i++) {
        struct rows_match match = rows__match(schema->names, schema->root, input->extras[i].name);
        struct rows_node *node;
        if (match.node != NULL || match.dropped != NULL)
            continue;
        TRY(add(&g, schema->root, input->extras[i].name, input->extras[i].type, &node));
        schema->is_changed = true;
    }
    return OK;
}

status rows__grow_by_row(struct rows_schema *schema, const struct rows_input *input,
                         struct arena *scratch, struct diag *diag)
{
    const struct grower g = {.schema = schema, .scratch = scratch, .diag = diag};
    struct json_item row = json_item_of(input->row);
    for (size_t i = 0; i < input->extra_count; i++) {
        struct rows_node *node =
            rows__match(schema->names, schema->root, input->extras[i].name).node;
        if (node == NULL) /* its column was dropped */
            continue;
        struct json_item item = rows__extra_item(&input->extras[i], node->type, scratch);
        node->is_extra = true;
        TRY(grow(&g, node, &item));
    }
    return grow_parts(&g, schema->root, &row);
}

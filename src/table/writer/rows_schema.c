/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows_schema.c - a schema as a tree that can be copied and changed.
 *
 * I1  `by_name` has the same nodes as `children`, ordered by name.
 * I2  The leaves of a node are neighbours, in the order of the file's columns.
 * I3  A node without a column in the file has no leaves, and neither has anything below it.
 */
#include "table/writer/rows_internal.h"

enum { NODES_MAX = 20000 }; /* of a table; with the growth, leaves still fit parquet_cell.column */

static const char *const type_names[] = {
#define SCHEMA_TYPE(name, text, min_version) [SCHEMA_##name] = text,
#include "table/schema/schema_types.def"
#undef SCHEMA_TYPE
    [SCHEMA_STRUCT] = "struct", [SCHEMA_LIST] = "list", [SCHEMA_MAP] = "map"};

bool rows__schema_init(struct rows_schema *schema, struct allocator *allocator)
{
    *schema = (struct rows_schema){.format_version = 2};
    arena_init(&schema->arena, allocator, SIZE_MAX / 2);
    schema->root = ARENA_NEW(&schema->arena, struct rows_node);
    if (schema->root == NULL)
        return false;
    *schema->root = (struct rows_node){
        .name = STR("table"), .type = {.kind = SCHEMA_STRUCT}, .is_required = true, .id = -1};
    return true;
}

/* --- nodes --- */

/* The place in by_name where the name is, or would be. */
static uint32_t place_of(const struct rows_node *parent, struct str name)
{
    uint32_t from = 0, to = parent->child_count;
    while (from < to) {
        uint32_t middle = from + (to - from) / 2;
        struct str other = parent->by_name[middle]->name;
        if (other.size != name.size ? other.size < name.size : str_cmp(other, name) < 0)
            from = middle + 1;
        else
            to = middle;
    }
    return from;
}

struct rows_node *rows__node_child(const struct rows_node *parent, struct str name)
{
    uint32_t place = place_of(parent, name);
    bool is_found = place < parent->child_count && str_eq(parent->by_name[place]->name, name);
    return is_found ? parent->by_name[place] : NULL;
}

uint32_t rows__node_alike(const struct rows_node *parent, struct str name, struct rows_node **out)
{
    uint32_t count = 0, at = place_of(parent, name);
    while (at > 0 && parent->by_name[at - 1]->name.size == name.size)
        at--;
    *out = NULL;
    for (; at < parent->child_count && parent->by_name[at]->name.size == name.size; at++)
        if (field_names_alike(parent->by_name[at]->name, name))
            *out = count++ == 0 ? parent->by_name[at] : NULL;
    return count;
}

struct rows_node *rows__node_by_id(struct rows_node *node, int32_t id)
{
    struct rows_node *found = node->parent != NULL && node->id == id ? node : NULL;
    for (uint32_t i = 0; i < node->child_count && found == NULL; i++)
        found = rows__node_by_id(node->children[i], id);
    return found;
}

static bool make_room(struct arena *arena, struct rows_node *parent)
{
    const size_t size = sizeof(struct rows_node *);
    if (parent->child_count < parent->child_capacity)
        return true;
    uint32_t capacity = parent->child_capacity * 2 + 2;
    struct rows_node **both = arena_alloc(arena, 2 * size * capacity);
    if (both == NULL)
        return false;
    if (parent->child_count > 0) {
        memcpy(both, parent->children, parent->child_count * size);
        memcpy(both + capacity, parent->by_name, parent->child_count * size);
    }
    parent->children = both;
    parent->by_name = both + capacity;
    parent->child_capacity = capacity;
    return true;
}

/* Adds a copy of `model`, without its children. */
static struct rows_node *attach(struct rows_schema *schema, struct rows_node *parent,
                                const struct rows_node *model)
{
    size_t above = parent->parent == NULL ? 0 : parent->full_name.size + 1;
    struct rows_node *node = arena_alloc(&schema->arena, sizeof(*node) + above + model->name.size);
    if (node == NULL || !make_room(&schema->arena, parent))
        return NULL;
    char *full_name = (char *)(node + 1);
    if (above > 0) {
        memcpy(full_name, parent->full_name.data, above - 1);
        full_name[above - 1] = '.';
    }
    memcpy(full_name + above, model->name.data, model->name.size);
    *node = *model;
    node->name.data = full_name + above;
    node->full_name = (struct str){full_name, above + model->name.size};
    node->parent = parent;
    node->depth = parent->depth + 1;
    node->position = parent->child_count;
    node->child_count = node->child_capacity = 0;
    ASSERT(parent->child_count < parent->child_capacity);
    uint32_t place = place_of(parent, node->name);
    for (uint32_t i = parent->child_count; i > place; i--)
        parent->by_name[i] = parent->by_name[i - 1];
    parent->by_name[place] = parent->children[parent->child_count++] = node;
    schema->node_count++;
    schema->column_count += !rows__is_nested(node);
    return node;
}

struct rows_node *rows__node_add(struct rows_schema *schema, struct rows_node *parent,
                                 struct str name, struct lake_type type)
{
    struct rows_node model = {
        .name = name, .type = type, .id = ++schema->last_id, .source = ROWS_NONE};
    return attach(schema, parent, &model);
}

void rows__node_cut(struct rows_schema *schema, struct rows_node *parent, uint32_t position)
{
    ASSERT(position <= parent->child_count);
    while (parent->child_count > position) {
        struct rows_node *node = parent->children[parent->child_count - 1];
        rows__node_cut(schema, node, 0);
        for (uint32_t i = place_of(parent, node->name); i + 1 < parent->child_count; i++)
            parent->by_name[i] = parent->by_name[i + 1];
        parent->child_count--;
        schema->node_count--;
        schema->column_count -= !rows__is_nested(node);
        schema->last_id -= node->id == schema->last_id;
    }
}

/* --- whole schemas --- */

static void read_default(struct rows_node *node, struct arena *arena)
{
    const struct json *value = json_get(node->json, "write-default");
    enum lake_fit fit = LAKE_FITS;
    node->has_default =
        !json_is_null(value) && lake_class_of(node->type.kind) != LAKE_CLASS_NONE &&
        is_ok(lake_value_parse(arena, node->type, value, NULL, &node->write_default, &fit)) &&
        fit == LAKE_FITS &&
        (node->type.kind != SCHEMA_DECIMAL ||
         rows__fits_digits(node->write_default.decimal, node->type.precision));
}

static uint32_t depth_in_file(const struct rows_node *node)
{
    uint32_t depth = 0;
    for (; node->parent != NULL; node = node->parent)
        depth += node->parent->type.kind == SCHEMA_STRUCT ? 1 : 2;
    return depth;
}

status rows__schema_read(struct rows_schema *schema, const struct schema *table,
                         struct arena *arena, struct diag *diag)
{
    struct rows_node *node = schema->root;
    if (schema_field_count(table) > NODES_MAX)
        return FAIL(diag, UNSUPPORTED, "cannot write a table with more than %d fields", NODES_MAX);
    for (size_t i = 0; i < schema_field_count(table); i++) {
        const struct schema_field *field = schema_field_at(table, i);
        struct rows_node model = {.name = field->name,
                                  .type = lake_type_of(field),
                                  .is_required = field->required,
                                  .source = ROWS_NONE,
                                  .id = field->id,
                                  .json = field->json,
                                  .type_text = field->type_text};
        while (node->parent != NULL && node->id != field->parent_id)
            node = node->parent;
        node = attach(schema, node, &model);
        if (node == NULL)
            return FAIL(diag, NOMEM, "no memory for the schema of a table");
        if (depth_in_file(node) >= PARQUET_DEPTH_MAX - 1)
            return FAIL(diag, UNSUPPORTED, "cannot write the field %.*s: it is nested too deep",
                        STR_ARG(field->full_name));
        read_default(node, arena);
    }
    return OK;
}

static bool copy_children(struct rows_schema *schema, struct rows_node *parent)
{
    for (uint32_t i = 0; i < parent->before->child_count; i++) {
        struct rows_node *node = attach(schema, parent, parent->before->children[i]);
        if (node == NULL)
            return false;
        node->before = parent->before->children[i];
        if (!copy_children(schema, node))
            return false;
    }
    return true;
}

bool rows__schema_copy(const struct rows_schema *schema, struct rows_schema *out)
{
    if (!rows__schema_init(out, schema->arena.allocator))
        return false;
    out->last_id = schema->last_id;
    out->format_version = schema->format_version;
    out->table = schema->table;
    out->names = schema->names;
    out->root->before = schema->root;
    return copy_children(out, out->root);
}

/* Parquet has no empty groups, and no columns for some types. */
static bool is_written(const struct rows_node *node)
{
    struct parquet_shape shape;
    if (!rows__is_nested(node))
        return parquet_shape_of(node->type, &shape);
    bool needs_all = node->type.kind != SCHEMA_STRUCT;
    for (uint32_t i = 0; i < node->child_count; i++)
        if (is_written(node->children[i]) != needs_all)
            return !needs_all;
    return needs_all;
}

static int plain_kind_of(struct lake_type type)
{
    switch ((int)type.kind) {
    case SCHEMA_BOOLEAN: return JSON_BOOL;
    case SCHEMA_LONG: return JSON_INT;
    case SCHEMA_STRING: return JSON_STRING;
    default: return ROWS_NONE;
    }
}

void rows__node_set_sent(struct rows_node *node, const struct json *sent)
{
    ASSERT(node->leaf_count == 1);
    node->sent = sent;
    node->plain_kind =
        sent == NULL && node->source == ROWS_NONE ? plain_kind_of(node->type) : ROWS_NONE;
}

static struct rows_node *find_others(const struct rows_node *node)
{
    struct rows_node *map = node->parent == NULL ? NULL : rows__node_child(node, ROWS_OTHERS);
    bool fits = map != NULL && map->type.kind == SCHEMA_MAP && map->child_count == 2 &&
                map->children[0]->type.kind == SCHEMA_STRING &&
                map->children[1]->type.kind == SCHEMA_STRING;
    return fits ? map : NULL;
}

static bool is_plain_name(struct str name)
{
    for (size_t i = 0; i < name.size; i++)
        if ((unsigned char)name.data[i] < ' ' || name.data[i] == '"' || name.data[i] == '\\')
            return false;
    return true;
}

static void lay_out(struct rows_schema *schema, struct rows_node *node, bool has_leaves)
{
    uint32_t repeats = node->type.kind != SCHEMA_STRUCT;
    has_leaves = has_leaves && is_written(node);
    node->first_leaf = schema->leaf_count;
    node->is_binary = node->type.kind == SCHEMA_BINARY || node->type.kind == SCHEMA_FIXED;
    node->sent = NULL;
    node->others = find_others(node);
    node->has_plain_name = is_plain_name(node->name);
    node->plain_kind =
        has_leaves && node->source == ROWS_NONE ? plain_kind_of(node->type) : ROWS_NONE;
    if (has_leaves && parquet_shape_of(node->type, &node->shape)) {
        node->shape.definition_max = node->definition;
        node->shape.repetition_max = node->repetition;
        ASSERT(schema->leaf_count < schema->node_count);
        schema->leaves[schema->leaf_count++] = node;
        schema->has_guesses |= node->is_guessed;
    }
    for (uint32_t i = 0; i < node->child_count; i++) {
        struct rows_node *child = node->children[i];
        child->definition = (uint8_t)(node->definition + repeats + !child->is_required);
        child->repetition = (uint8_t)(node->repetition + repeats);
        child->follower = node->children[(i + 1) % node->child_count];
        lay_out(schema, child, has_leaves);
    }
    node->leaf_count = schema->leaf_count - node->first_leaf;
}

bool rows__schema_lay_out(struct rows_schema *schema)
{
    schema->leaves = ARENA_ARRAY(&schema->arena, struct rows_node *, schema->node_count);
    schema->leaf_count = 0;
    schema->sent = NULL;
    if (schema->leaves != NULL)
        lay_out(schema, schema->root, true);
    ASSERT(schema->leaf_count <= UINT16_MAX);
    return schema->leaves != NULL;
}

/* --- JSON --- */

void rows__type_write(struct lake_type type, struct buf *out)
{
    buf_str(out, str_from(type_names[type.kind]));
    if (type.kind == SCHEMA_DECIMAL)
        buf_printf(out, "(%u, %u)", type.precision, type.scale);
    if (type.kind == SCHEMA_FIXED)
        buf_printf(out, "[%u]", type.size);
}

bool rows__type_read(struct str text, struct lake_type *out)
{
    struct parquet_shape shape;
    for (enum schema_type kind = 0; kind < SCHEMA_STRUCT; kind++) {
        struct str word = str_from(type_names[kind]);
        if (kind == SCHEMA_DECIMAL || kind == SCHEMA_FIXED ? !str_starts(text, word)
                                                           : !str_eq(text, word))
            continue;
        *out = lake_type_of(&(struct schema_field){.type = kind, .type_text = text});
        return (kind != SCHEMA_DECIMAL || (out->precision >= 1 && out->precision <= 38)) &&
               parquet_shape_of(*out, &shape);
    }
    return false;
}

static void write_type(const struct rows_node *node, struct buf *out)
{
    if (!rows__is_nested(node) && node->type_text.size > 0) {
        json_write_string(out, node->type_text);
        return;
    }
    buf_str(out, rows__is_nested(node) ? STR("{\"type\":\"") : STR("\""));
    rows__type_write(node->type, out);
    buf_byte(out, '"');
    if (node->type.kind == SCHEMA_STRUCT) {
        buf_byte(out, ',');
        rows__fields_write(node, out);
    }
    for (uint32_t i = 0; node->type.kind != SCHEMA_STRUCT && i < node->child_count; i++) {
        const struct rows_node *part = node->children[i]; /* "element", "key" or "value" */
        buf_printf(out, ",\"%.*s-id\":%d,\"%.*s\":", STR_ARG(part->name), part->id,
                   STR_ARG(part->name));
        write_type(part, out);
        if (i + 1 == node->child_count)
            buf_printf(out, ",\"%.*s-required\":%s", STR_ARG(part->name),
                       part->is_required ? "true" : "false");
    }
    if (rows__is_nested(node))
        buf_byte(out, '}');
}

static void write_field(const struct rows_node *node, struct buf *out)
{
    struct json_iter iter = json_iter(node->json);
    struct json_item member;
    buf_printf(out, "{\"id\":%d,\"name\":", node->id);
    json_write_string(out, node->name);
    buf_printf(out, ",\"required\":%s,\"type\":", node->is_required ? "true" : "false");
    write_type(node, out);
    while (json_next_item(&iter, &member)) {
        if (str_is(member.key, "id") || str_is(member.key, "name") ||
            str_is(member.key, "required") || str_is(member.key, "type"))
            continue;
        buf_byte(out, ',');
        json_write_string(out, member.key);
        buf_byte(out, ':');
        json_write(out, member.value);
    }
    buf_byte(out, '}');
}

void rows__fields_write(const struct rows_node *node, struct buf *out)
{
    buf_str(out, STR("\"fields\":["));
    for (uint32_t i = 0; i < node->child_count; i++) {
        if (i > 0)
            buf_byte(out, ',');
        write_field(node->children[i], out);
    }
    buf_byte(out, ']');
}

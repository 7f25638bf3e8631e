/* SPDX-License-Identifier: Apache-2.0 */
/*
 * avro_schema.c - an Avro schema as a shape.
 *
 * lake/avro reads only the layout of a schema. Rows also need its names, symbols and logical types.
 * Defaults and aliases are ignored, because each message is read with the schema that wrote it. A
 * logical type that is unknown or does not fit is ignored, as the specification demands.
 *
 * I1  A union has a branch, no union as a branch, and null at most once.
 *
 * Format: https://avro.apache.org/docs/1.12.0/specification/
 */
#include "worker/decode/decoders.h"

static const struct {
    const char *name;
    enum shape_kind kind;
} kinds[] = {{"null", SHAPE_NULL},   {"boolean", SHAPE_BOOL},  {"int", SHAPE_INT},
             {"long", SHAPE_LONG},   {"float", SHAPE_FLOAT},   {"double", SHAPE_DOUBLE},
             {"bytes", SHAPE_BYTES}, {"string", SHAPE_STRING}, {"fixed", SHAPE_FIXED},
             {"enum", SHAPE_ENUM},   {"record", SHAPE_STRUCT}, {"error", SHAPE_STRUCT},
             {"array", SHAPE_LIST},  {"map", SHAPE_MAP}};

static const struct {
    const char *name;
    enum shape_kind kind;
    enum shape_meaning meaning;
    int64_t per_second;
} logical_types[] = {{"decimal", SHAPE_BYTES, MEANS_DECIMAL, 0},
                     {"decimal", SHAPE_FIXED, MEANS_DECIMAL, 0},
                     {"uuid", SHAPE_STRING, MEANS_UUID, 0},
                     {"uuid", SHAPE_FIXED, MEANS_UUID, 0},
                     {"date", SHAPE_INT, MEANS_DATE, 0},
                     {"time-millis", SHAPE_INT, MEANS_TIME, 1000},
                     {"time-micros", SHAPE_LONG, MEANS_TIME, 1000000},
                     {"timestamp-millis", SHAPE_LONG, MEANS_TIMESTAMPTZ, 1000},
                     {"timestamp-micros", SHAPE_LONG, MEANS_TIMESTAMPTZ, 1000000},
                     {"timestamp-nanos", SHAPE_LONG, MEANS_TIMESTAMPTZ, 1000000000},
                     {"local-timestamp-millis", SHAPE_LONG, MEANS_TIMESTAMP, 1000},
                     {"local-timestamp-micros", SHAPE_LONG, MEANS_TIMESTAMP, 1000000},
                     {"local-timestamp-nanos", SHAPE_LONG, MEANS_TIMESTAMP, 1000000000}};

static status read_type(struct shape_maker *maker, const struct json *schema, struct str space,
                        struct shape **out);

static bool fits(struct shape *shape, enum shape_meaning meaning, const struct json *schema)
{
    if (meaning == MEANS_UUID)
        return shape->kind == SHAPE_STRING || shape->size == 16;
    if (meaning != MEANS_DECIMAL)
        return true;
    (void)json_as_i32(json_get(schema, "precision"), &shape->precision);
    (void)json_as_i32(json_get(schema, "scale"), &shape->scale);
    return shape->precision > 0 && shape->scale >= 0 && shape->scale <= shape->precision;
}

static void set_meaning(struct shape *shape, const struct json *schema)
{
    struct str name = json_text(schema, "logicalType");
    for (size_t i = 0; i < COUNTOF(logical_types); i++) {
        if (logical_types[i].kind == shape->kind && str_is(name, logical_types[i].name) &&
            fits(shape, logical_types[i].meaning, schema)) {
            shape->meaning = logical_types[i].meaning;
            shape->per_second = logical_types[i].per_second;
        }
    }
    shape->is_character =
        json_as_str(json_get(schema, "java-class"), &name) && str_is(name, "java.lang.Character");
    connect_set_meaning(shape, json_get(schema, "connect.name"),
                        json_get(schema, "connect.parameters"));
}

static struct str space_of(struct str name)
{
    return str_slice(name, 0, (size_t)i64_max(str_rfind(name, '.'), 0));
}

static status read_name(struct shape_maker *maker, const struct json *schema, struct str space,
                        struct shape *shape)
{
    struct str name;
    TRY(json_need_str(schema, "name", "an Avro type", maker->diag, &name));
    (void)json_as_str(json_get(schema, "namespace"), &space);
    return shape_define(maker, shape, str_find(name, '.') >= 0 ? STR("") : space, name);
}

static status read_members(struct shape_maker *maker, const struct json *schema,
                           struct shape *shape)
{
    const struct json *members, *member;
    bool is_enum = shape->kind == SHAPE_ENUM;
    TRY(json_need_array(schema, is_enum ? "symbols" : "fields", "an Avro type", maker->diag,
                        &members));
    for (struct json_iter iter = json_iter(members); json_next(&iter, NULL, &member);) {
        struct shape_part part = {0};
        if (!json_as_str(is_enum ? member : json_get(member, "name"), &part.name))
            return FAIL(maker->diag, INVALID, "a field or symbol of %.*s has no name",
                        STR_ARG(shape->name));
        if (!is_enum)
            TRY(read_type(maker, json_get(member, "type"), space_of(shape->name), &part.shape));
        TRY(shape_add(maker, shape, part));
    }
    return OK;
}

static status read_parts(struct shape_maker *maker, const struct json *schema, struct str space,
                         struct shape *shape)
{
    struct shape_part part = {0};
    int32_t size = 0;
    if (shape->kind == SHAPE_MAP) {
        TRY(shape_new(maker, SHAPE_STRING, &part.shape));
        TRY(shape_add(maker, shape, part));
    }
    if (shape->kind == SHAPE_MAP || shape->kind == SHAPE_LIST) {
        TRY(read_type(maker, json_get(schema, shape->kind == SHAPE_MAP ? "values" : "items"), space,
                      &part.shape));
        return shape_add(maker, shape, part);
    }
    TRY(read_name(maker, schema, space, shape));
    if (shape->kind != SHAPE_FIXED)
        return read_members(maker, schema, shape);
    if (!json_as_i32(json_get(schema, "size"), &size) || size < 0)
        return FAIL(maker->diag, INVALID, "%.*s has no size", STR_ARG(shape->name));
    shape->size = (uint32_t)size;
    return OK;
}

/* The name of a branch's field: that of its type, without the namespace. */
static struct str branch_name(const struct shape *branch)
{
    size_t i = 0;
    if (branch->name.size > 0)
        return str_from_pos(branch->name, (size_t)(str_rfind(branch->name, '.') + 1));
    while (kinds[i].kind != branch->kind)
        i++;
    return str_from(kinds[i].name);
}

static bool has_branch(const struct shape *shape, struct str name)
{
    for (size_t i = 0; i < shape->part_count; i++)
        if (str_eq(shape->parts[i].name, name))
            return true;
    return false;
}

static status add_branch(struct shape_maker *maker, struct shape *shape, struct shape *branch)
{
    struct str name = branch_name(branch);
    if (has_branch(shape, name) && branch->name.size > 0) {
        /* The same name in another namespace. A dot would read as a path to a column. */
        char *full = arena_alloc(maker->arena, branch->name.size);
        if (full == NULL)
            return FAIL(maker->diag, NOMEM, "could not allocate a schema");
        for (size_t i = 0; i < branch->name.size; i++)
            full[i] = branch->name.data[i] == '.' ? '_' : branch->name.data[i];
        name = (struct str){full, branch->name.size};
    }
    if (has_branch(shape, name))
        return FAIL(maker->diag, INVALID, "a union has %.*s twice", STR_ARG(name));
    return shape_add(maker, shape, (struct shape_part){.name = name, .shape = branch});
}

static status read_union(struct shape_maker *maker, const struct json *schema, struct str space,
                         struct shape **out)
{
    enum { BRANCHES_MAX = 1000 };
    const struct json *member;
    if (json_size(schema) == 0 || json_size(schema) > BRANCHES_MAX)
        return FAIL(maker->diag, INVALID, "a union must have 1 to %d branches", BRANCHES_MAX);
    TRY(shape_new(maker, SHAPE_UNION, out));
    for (struct json_iter iter = json_iter(schema); json_next(&iter, NULL, &member);) {
        struct shape *branch = NULL;
        TRY(read_type(maker, member, space, &branch));
        if (branch->kind == SHAPE_UNION)
            return FAIL(maker->diag, INVALID, "a union has a union as a branch");
        TRY(add_branch(maker, *out, branch));
    }
    return OK;
}

/* The depth of the JSON limits the recursion. */
static status read_type(struct shape_maker *maker, const struct json *schema, struct str space,
                        struct shape **out)
{
    const struct json *type = json_is(schema, JSON_OBJECT) ? json_get(schema, "type") : schema;
    struct str name;
    if (json_is(type, JSON_ARRAY))
        return read_union(maker, type, space, out);
    if (json_is(type, JSON_OBJECT))
        return read_type(maker, type, space, out);
    if (!json_as_str(type, &name))
        return FAIL(maker->diag, INVALID, "a type is missing");
    for (size_t i = 0; i < COUNTOF(kinds); i++) {
        bool has_parts = kinds[i].kind >= SHAPE_FIXED;
        if (!str_is(name, kinds[i].name) || (has_parts && type == schema))
            continue;
        TRY(shape_new(maker, kinds[i].kind, out));
        if (has_parts)
            TRY(read_parts(maker, schema, space, *out));
        set_meaning(*out, schema);
        return OK;
    }
    *out = str_find(name, '.') < 0 ? shape_find(maker, space, name) : NULL;
    if (*out == NULL)
        *out = shape_find(maker, STR(""), name);
    if (*out == NULL)
        return FAIL(maker->diag, INVALID, "neither it nor its references define %.*s",
                    STR_ARG(str_cut(name, 200)));
    return OK;
}

status avro_shape(struct shape_maker *maker, const struct json *schema, struct shape **out)
{
    return read_type(maker, schema, STR(""), out);
}

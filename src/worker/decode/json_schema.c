/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_schema.c - a JSON Schema as a shape.
 *
 * The shape only gives the types of new columns. Messages stay the JSON that they are, and are not
 * validated. Where the schema allows anything there is no shape, so the values decide.
 *
 * Format: https://json-schema.org/draft-07/json-schema-validation
 */
#include "worker/decode/decoders.h"

enum { DEPTH_MAX = 2 * SHAPE_DEPTH_MAX };

struct reading {
    struct shape_maker *maker;
    const struct json **files; /* the last is the schema */
    const struct str *names;
    size_t file_count, steps;
};
/* A part of a file, and those that have led to it. */
struct place {
    const struct json *schema, *file;
    const struct place *outer;
    int depth;
};

/* Joins what the schema allows with *shape, which is NULL at first. */
static status read_type(struct reading *r, struct place at, struct shape **shape);

static struct place inside(const struct place *at, const struct json *schema)
{
    return (struct place){schema, at->file, at, at->depth + 1};
}

static bool has_text(const struct json *schema, const char *name, const char *wanted)
{
    struct str text;
    return json_as_str(json_get(schema, name), &text) && str_is(text, wanted);
}

/* Two alternatives that differ are a double if both are numbers. Else only a string takes both. */
static status join(struct reading *r, struct shape **shape, const struct shape *other)
{
    if (*shape == NULL) {
        TRY(shape_new(r->maker, other->kind, shape));
        **shape = *other;
    } else if ((*shape)->kind != other->kind || (*shape)->meaning != other->meaning ||
               (*shape)->scale != other->scale) {
        bool is_real = ((*shape)->kind == SHAPE_LONG && other->kind == SHAPE_DOUBLE) ||
                       ((*shape)->kind == SHAPE_DOUBLE && other->kind == SHAPE_LONG);
        **shape = (struct shape){.kind = is_real ? SHAPE_DOUBLE : SHAPE_STRING};
    }
    return OK;
}

/* Reads a field, an element or the values of a map. A part may stay without a shape. */
static status read_part(struct reading *r, struct place at, struct shape *outer, struct str name)
{
    size_t i = 0;
    while (i < outer->part_count && !str_eq(outer->parts[i].name, name))
        i++;
    r->steps += i / 64;
    if (i == outer->part_count)
        TRY(shape_add(r->maker, outer, (struct shape_part){.name = name}));
    return read_type(r, at, &outer->parts[i].shape);
}

static status read_object(struct reading *r, const struct place *at, struct shape **shape)
{
    const struct json *properties = json_get(at->schema, "properties"), *part;
    const struct json *patterns = json_get(at->schema, "patternProperties");
    const struct json *others = json_get(at->schema, "additionalProperties");
    bool is_map = json_size(properties) == 0 && json_size(others) + json_size(patterns) > 0;
    struct shape model = {.kind = is_map ? SHAPE_MAP : SHAPE_STRUCT, .is_loose = true};
    struct str name;
    TRY(join(r, shape, &model));
    if ((*shape)->kind != model.kind)
        return OK;
    for (struct json_iter iter = json_iter(is_map ? patterns : properties);
         json_next(&iter, &name, &part);)
        TRY(read_part(r, inside(at, part), *shape, is_map ? STR("") : name));
    return is_map ? read_part(r, inside(at, others), *shape, STR("")) : OK;
}

static struct shape scalar_of(const struct json *schema, struct str type)
{
    struct shape shape = {.kind = SHAPE_BYTES};
    /* Kafka Connect's converter writes a decimal as a number. */
    connect_set_meaning(&shape, json_get(schema, "title"), json_get(schema, "connect.parameters"));
    if (str_is(type, "number") && shape.meaning == MEANS_DECIMAL)
        return shape;
    shape = (struct shape){.kind = str_is(type, "boolean")   ? SHAPE_BOOL
                                   : str_is(type, "integer") ? SHAPE_LONG
                                   : str_is(type, "number")  ? SHAPE_DOUBLE
                                                             : SHAPE_STRING};
    if (shape.kind != SHAPE_STRING)
        return shape;
    if (has_text(schema, "contentEncoding", "base64") || has_text(schema, "connect.type", "bytes"))
        shape.kind = SHAPE_BYTES;
    else if (has_text(schema, "format", "date-time"))
        shape.meaning = MEANS_TIMESTAMPTZ;
    else if (has_text(schema, "format", "date"))
        shape.meaning = MEANS_DATE;
    else if (has_text(schema, "format", "uuid"))
        shape.meaning = MEANS_UUID;
    return shape;
}

static status read_named(struct reading *r, const struct place *at, struct str type,
                         struct shape **shape)
{
    if (str_is(type, "null"))
        return OK;
    if (str_is(type, "object"))
        return read_object(r, at, shape);
    if (!str_is(type, "array")) {
        struct shape scalar = scalar_of(at->schema, type);
        return join(r, shape, &scalar);
    }
    TRY(join(r, shape, &(struct shape){.kind = SHAPE_LIST}));
    if ((*shape)->kind != SHAPE_LIST || json_get(at->schema, "prefixItems") != NULL)
        return OK;
    return read_part(r, inside(at, json_get(at->schema, "items")), *shape, STR(""));
}

/* "file#/definitions/name". What is not found allows anything. */
static struct place follow(const struct reading *r, const struct place *at, struct str reference)
{
    struct place found = inside(at, NULL);
    struct str name = STR(""), step;
    (void)str_split(&reference, '#', &name);
    for (size_t i = 0; name.size > 0 && i < r->file_count; i++)
        if (str_eq(r->names[i], name))
            found.schema = found.file = r->files[i];
    if (name.size == 0)
        found.schema = at->file;
    if (reference.size > 0 && reference.data[0] != '/')
        found.schema = NULL;
    while (reference.size > 0 && str_split(&reference, '/', &step))
        found.schema = step.size == 0 ? found.schema : json_get_str(found.schema, step);
    return found;
}

static status read_types(struct reading *r, const struct place *at, struct shape **shape)
{
    const struct json *types = json_get(at->schema, "type"), *one;
    struct str type;
    if (json_as_str(types, &type))
        return read_named(r, at, type, shape);
    for (struct json_iter iter = json_iter(types); json_next(&iter, NULL, &one);)
        if (json_as_str(one, &type))
            TRY(read_named(r, at, type, shape));
    if (types == NULL && json_get(at->schema, "properties") != NULL)
        return read_object(r, at, shape);
    if (types == NULL && json_is(json_at(json_get(at->schema, "enum"), 0), JSON_STRING))
        return read_named(r, at, STR("string"), shape);
    return OK;
}

static status read_type(struct reading *r, struct place at, struct shape **shape)
{
    static const char *const lists[] = {"allOf", "anyOf", "oneOf"};
    const struct json *one;
    struct str reference;
    if (++r->steps > SHAPE_PARTS_MAX || at.depth > DEPTH_MAX)
        return FAIL(r->maker->diag, INVALID, "it is too large or too deep");
    if (!json_is(at.schema, JSON_OBJECT))
        return OK;
    for (const struct place *outer = at.outer; outer != NULL; outer = outer->outer)
        if (outer->schema == at.schema) /* it is inside itself, so it is JSON text */
            return join(r, shape, &(struct shape){.kind = SHAPE_STRING});
    TRY(read_types(r, &at, shape));
    if (json_as_str(json_get(at.schema, "$ref"), &reference))
        TRY(read_type(r, follow(r, &at, reference), shape));
    for (size_t i = 0; i < COUNTOF(lists); i++) {
        struct json_iter iter = json_iter(json_get(at.schema, lists[i]));
        while (json_next(&iter, NULL, &one))
            TRY(read_type(r, inside(&at, one), shape));
    }
    return OK;
}

/* Drops what has no type, and gives maps their keys. */
static status complete(struct reading *r, struct shape **place)
{
    struct shape *shape = *place;
    size_t count = 0;
    if (shape == NULL || shape->kind < SHAPE_STRUCT)
        return OK;
    for (size_t i = 0; i < shape->part_count; i++) {
        TRY(complete(r, &shape->parts[i].shape));
        if (shape->parts[i].shape != NULL)
            shape->parts[count++] = shape->parts[i];
    }
    shape->part_count = count;
    if (count == 0)
        *place = NULL;
    if (count == 0 || shape->kind != SHAPE_MAP)
        return OK;
    TRY(shape_add(r->maker, shape, shape->parts[0]));
    return shape_new(r->maker, SHAPE_STRING, &shape->parts[0].shape);
}

status json_schema_shape(struct shape_maker *maker, const struct str *texts,
                         const struct str *names, size_t count, struct shape **out)
{
    struct reading r = {maker, ARENA_ARRAY(maker->arena, const struct json *, count), names, count};
    struct shape *shape = NULL;
    ASSERT(count > 0);
    if (r.files == NULL)
        return FAIL(maker->diag, NOMEM, "could not allocate a schema");
    for (size_t i = 0; i < count; i++)
        TRY(json_parse_document(maker->arena, texts[i], maker->diag, &r.files[i]));
    TRY(read_type(&r, (struct place){r.files[count - 1], r.files[count - 1]}, &shape));
    TRY(complete(&r, &shape));
    *out = shape != NULL && shape->kind == SHAPE_STRUCT ? shape : NULL;
    if (*out != NULL)
        (void)json_as_str(json_get(r.files[count - 1], "title"), &shape->name);
    return OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * schema.c - converts the Avro schema of a Hudi table to a Spark schema.
 */
#include "table/hudi/schema.h"

#include "table/foreign/columns.h"

enum { TEXT_BYTES_MAX = 64 << 20, NAMED_MAX = 4096 };

static const char *const simple_types[][2] = {
    {"boolean", "boolean"}, {"int", "integer"},   {"long", "long"},
    {"float", "float"},     {"double", "double"}, {"string", "string"},
    {"enum", "string"},     {"bytes", "binary"},  {"fixed", "binary"}};
/* Those without a second name are refused. Avro's specification says to ignore unknown ones. */
static const char *const logical_types[][2] = {
    {"uuid", "string"},
    {"date", "date"},
    {"timestamp-millis", "timestamp" FOREIGN_IN_MILLIS},
    {"timestamp-micros", "timestamp"},
    {"local-timestamp-millis", "timestamp_ntz" FOREIGN_IN_MILLIS},
    {"local-timestamp-micros", "timestamp_ntz"},
    {"timestamp-nanos"},
    {"local-timestamp-nanos"},
    {"time-millis"},
    {"time-micros"},
    {"duration"},
    {"big-decimal"},
    {"variant"},
    {"vector"},
    {"blob"}};

struct converter {
    struct arena *arena;
    struct diag *diag;
    struct buf out;
    struct str column;
    size_t count;
    struct named {
        struct str name; /* full */
        const struct json *type;
    } *named;
    size_t named_count, named_capacity;
};

static status refuse(const struct converter *self, struct str type)
{
    return FAIL(self->diag, ILLEGAL_ARGUMENT, "the column %.*s has a type that Iceberg lacks: %.*s",
                STR_ARG(str_cut(self->column, 100)), STR_ARG(str_cut(type, 100)));
}

static struct str full_name(struct converter *self, struct str name, struct str space)
{
    return str_find(name, '.') >= 0 || space.size == 0
               ? name
               : arena_printf(self->arena, "%.*s.%.*s", STR_ARG(space), STR_ARG(name));
}

/* Remembers a type that has a name. *space becomes that of the names inside. */
static status define(struct converter *self, const struct json *type, struct str *space)
{
    struct str name = json_text(type, "name");

    if (name.size == 0)
        return OK;
    (void)json_as_str(json_get(type, "namespace"), space);
    name = full_name(self, name, *space);
    if (name.data == NULL ||
        !ARENA_GROW(self->arena, self->named, self->named_count, self->named_capacity))
        return NO_MEMORY(self->diag);
    if (self->named_count < NAMED_MAX)
        self->named[self->named_count++] = (struct named){name, type};
    *space = str_slice(name, 0, (size_t)i64_max(str_rfind(name, '.'), 0));
    return OK;
}

static status convert(struct converter *self, const struct json *type, struct str space,
                      unsigned depth);

static status convert_name(struct converter *self, struct str name, struct str space,
                           unsigned depth)
{
    struct str full = full_name(self, name, space);

    for (size_t i = 0; i < COUNTOF(simple_types); i++) {
        if (!str_is(name, simple_types[i][0]))
            continue;
        buf_printf(&self->out, "\"%s\"", simple_types[i][1]);
        return OK;
    }
    for (size_t i = 0; i < self->named_count; i++)
        if (str_eq(self->named[i].name, full) || str_eq(self->named[i].name, name))
            return convert(self, self->named[i].type, space, depth);
    return refuse(self, name);
}

static status convert_union(struct converter *self, const struct json *branches, struct str space,
                            unsigned depth)
{
    const struct json *branch, *only = NULL;
    struct str name;

    for (struct json_iter iter = json_iter(branches); json_next(&iter, NULL, &branch);) {
        if (json_as_str(branch, &name) && str_is(name, "null"))
            continue;
        if (only != NULL)
            return refuse(self, STR("a union"));
        only = branch;
    }
    return only != NULL ? convert(self, only, space, depth) : refuse(self, STR("null"));
}

static status convert_record(struct converter *self, const struct json *type, struct str space,
                             unsigned depth)
{
    const struct json *field;
    const char *comma = "";

    buf_str(&self->out, STR("{\"type\":\"struct\",\"fields\":["));
    for (struct json_iter iter = json_iter(json_get(type, "fields"));
         json_next(&iter, NULL, &field);) {
        self->column = json_text(field, "name");
        if (depth == 1 && str_starts(self->column, STR("_hoodie_")) &&
            !str_is(self->column, "_hoodie_is_deleted"))
            continue;
        buf_printf(&self->out, "%s{\"nullable\":true,\"name\":", comma);
        json_write_string(&self->out, self->column);
        buf_str(&self->out, STR(",\"metadata\":{\"comment\":"));
        json_write_string(&self->out, json_text(field, "doc"));
        buf_str(&self->out, STR("},\"type\":"));
        TRY(convert(self, json_get(field, "type"), space, depth));
        buf_byte(&self->out, '}');
        comma = ",";
    }
    buf_str(&self->out, STR("]}"));
    return OK;
}

static status convert(struct converter *self, const struct json *type, struct str space,
                      unsigned depth)
{
    struct str kind = json_text(type, "type"), logical = json_text(type, "logicalType");

    if (++depth > 3 * FOREIGN_DEPTH_MAX || ++self->count > 3 * FOREIGN_COLUMNS_MAX)
        return refuse(self, STR("a type that is nested too deeply, or contains itself"));
    if (json_as_str(type, &kind))
        return convert_name(self, kind, space, depth);
    if (json_is(type, JSON_ARRAY))
        return convert_union(self, type, space, depth);
    TRY(define(self, type, &space));
    if (str_is(logical, "decimal")) {
        buf_printf(&self->out, "\"decimal(%lld,%lld)\"",
                   (long long)json_i64_or(type, "precision", 0),
                   (long long)json_i64_or(type, "scale", 0));
        return OK;
    }
    for (size_t i = 0; i < COUNTOF(logical_types); i++) {
        if (!str_is(logical, logical_types[i][0]))
            continue;
        if (logical_types[i][1] == NULL)
            return refuse(self, logical);
        buf_printf(&self->out, "\"%s\"", logical_types[i][1]);
        return OK;
    }
    if (str_is(kind, "record"))
        return convert_record(self, type, space, depth);
    if (!str_is(kind, "array") && !str_is(kind, "map"))
        return convert(self, json_get(type, "type"), space, depth);
    bool is_map = str_is(kind, "map");
    buf_str(&self->out, is_map ? STR("{\"type\":\"map\",\"keyType\":\"string\",\"valueType\":")
                               : STR("{\"type\":\"array\",\"elementType\":"));
    TRY(convert(self, json_get(type, is_map ? "values" : "items"), space, depth));
    buf_byte(&self->out, '}');
    return OK;
}

status hudi_schema_convert(struct str avro, struct arena *arena, struct diag *diag, struct str *out)
{
    struct converter self = {arena, diag, .column = STR("(all)")};
    const struct json *schema;

    TRY(foreign_blame(json_parse_document(arena, avro, diag, &schema), STR("the table's schema"),
                      diag));
    buf_init(&self.out, arena, TEXT_BYTES_MAX);
    TRY(convert(&self, schema, STR(""), 0));
    *out = buf_view(&self.out);
    return buf_finish(&self.out, "the schema of a Hudi table", diag);
}

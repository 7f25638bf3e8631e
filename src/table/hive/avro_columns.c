/* SPDX-License-Identifier: Apache-2.0 */
/*
 * avro_columns.c - gives Avro's types the names that they have in Hive.
 */
#include "table/hive/avro_columns.h"

#include "table/hive/structs.h"

enum { DEPTH_MAX = 100, NAMED_MAX = 10000, TYPES_BYTES_MAX = 16 << 20 };

struct named {
    struct str name;
    const struct json *type;
};

struct writer {
    struct buf types;
    struct buf named; /* records, enums and fixed types, which a later field may name */
};

static struct str short_name(struct str name)
{
    return str_from_pos(name, (size_t)(str_rfind(name, '.') + 1));
}

static const char *plain_type(struct str name)
{
    static const char *const pairs[][2] = {
        {"null", "void"},    {"boolean", "boolean"}, {"int", "int"},
        {"long", "bigint"},  {"float", "float"},     {"double", "double"},
        {"bytes", "binary"}, {"fixed", "binary"},    {"string", "string"},
        {"enum", "string"},  {"date", "date"},       {"timestamp-millis", "timestamp"}};

    for (size_t i = 0; i < COUNTOF(pairs); i++)
        if (str_is(name, pairs[i][0]))
            return pairs[i][1];
    return NULL;
}

static bool is_null(const struct json *type)
{
    struct str name;

    return json_as_str(type, &name) && str_is(name, "null");
}

static bool write_type(struct writer *writer, const struct json *type, int depth);

/* The fields of a record, or the branches of a union. */
static bool write_members(struct writer *writer, const struct json *members, bool is_record,
                          int depth)
{
    const struct json *member;
    size_t count = 0, written = 0;

    for (struct json_iter iter = json_iter(members); json_next(&iter, NULL, &member);)
        count += !is_null(member);
    buf_str(&writer->types, is_record ? STR("struct<") : count > 1 ? STR("uniontype<") : STR(""));
    for (struct json_iter iter = json_iter(members); json_next(&iter, NULL, &member);) {
        if (is_null(member))
            continue;
        buf_str(&writer->types, written++ > 0 ? STR(",") : STR(""));
        if (is_record)
            buf_printf(&writer->types, "%.*s:", STR_ARG(json_text(member, "name")));
        if (!write_type(writer, is_record ? json_get(member, "type") : member, depth + 1))
            return false;
    }
    buf_str(&writer->types, is_record || count > 1 ? STR(">") : count == 0 ? STR("void") : STR(""));
    return true;
}

static bool write_named(struct writer *writer, struct str name, int depth)
{
    const struct json *found = NULL;

    for (size_t i = 0; i < BUF_COUNT(writer->named, struct named); i++) {
        const struct named *each = &BUF_ITEMS(writer->named, struct named)[i];
        if (!str_eq(each->name, short_name(name)))
            continue;
        if (found != NULL && found != each->type)
            return false;
        found = each->type;
    }
    return found != NULL && write_type(writer, found, depth + 1);
}

static bool write_type(struct writer *writer, const struct json *type, int depth)
{
    struct str kind = json_text(type, "type"), logical = json_text(type, "logicalType");
    const struct named named = {short_name(json_text(type, "name")), type};
    struct buf *out = &writer->types;

    if (named.name.size > 0)
        buf_append(&writer->named, &named, sizeof(named));
    if (depth > DEPTH_MAX || out->failed != STATUS_OK || writer->named.failed != STATUS_OK)
        return false;
    (void)json_as_str(type, &kind);
    if (json_is(type, JSON_ARRAY))
        return write_members(writer, type, false, depth);
    if (str_is(kind, "record"))
        return write_members(writer, json_get(type, "fields"), true, depth);
    if (str_is(kind, "array") || str_is(kind, "map")) {
        buf_str(out, str_is(kind, "map") ? STR("map<string,") : STR("array<"));
        bool is_known =
            write_type(writer, json_get(type, str_is(kind, "map") ? "values" : "items"), depth + 1);
        buf_byte(out, '>');
        return is_known;
    }
    if (plain_type(kind) == NULL)
        return write_named(writer, kind, depth);
    if (str_is(logical, "decimal") && str_is(kind, "bytes"))
        buf_printf(out, "decimal(%d,%d)", (int)json_i64_or(type, "precision", 0),
                   (int)json_i64_or(type, "scale", 0));
    else if (str_is(logical, "char") || str_is(logical, "varchar"))
        buf_printf(out, "%.*s(%d)", STR_ARG(logical), (int)json_i64_or(type, "maxLength", 0));
    else
        buf_str(out, str_from(plain_type(plain_type(logical) != NULL ? logical : kind)));
    return true;
}

status hive_put_avro_columns(struct buf *out, int id, const struct json *schema,
                             struct arena *arena, struct diag *diag)
{
    struct hive_items list = hive_list_begin(out, id, HIVE_STRUCT);
    const struct json *field;
    struct writer writer;

    buf_init(&writer.types, arena, TYPES_BYTES_MAX);
    buf_init(&writer.named, arena, NAMED_MAX * sizeof(struct named));
    for (struct json_iter iter = json_iter(json_get(schema, "fields"));
         json_next(&iter, NULL, &field); list.count++) {
        size_t from = writer.types.size;
        if (!write_type(&writer, json_get(field, "type"), 0))
            return FAIL(diag, INVALID,
                        "The field %.*s of the table's Avro schema has an unknown, ambiguous or "
                        "recursive type",
                        STR_ARG(str_cut(json_text(field, "name"), 128)));
        hive_put_text(out, COLUMN_NAME, json_text(field, "name"));
        hive_put_text(out, COLUMN_TYPE, str_from_pos(buf_view(&writer.types), from));
        hive_put_text(out, COLUMN_COMMENT, json_text(field, "doc"));
        hive_put_end(out);
    }
    hive_items_end(out, list);
    TRY(buf_finish(&writer.types, "the types of an Avro schema", diag));
    return list.count > 0 ? OK : FAIL(diag, INVALID, "The table's Avro schema has no fields");
}

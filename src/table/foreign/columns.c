/* SPDX-License-Identifier: Apache-2.0 */
/*
 * columns.c - reads a schema in Spark's JSON, which Delta stores and Hudi and Hive convert to.
 *
 * Spec: https://github.com/delta-io/delta/blob/master/PROTOCOL.md ("Schema Serialization Format",
 * "Column Mapping")
 */
#include "table/foreign/columns.h"

enum { DECIMAL_DIGITS_MAX = 38, NAME_SHOWN = 100 };

static const struct {
    const char *spark, *iceberg;
    enum schema_type kind;
} types[] = {{"boolean", "boolean", SCHEMA_BOOLEAN},
             {"integer", "int", SCHEMA_INT},
             {"short", "int", SCHEMA_INT},
             {"byte", "int", SCHEMA_INT},
             {"long", "long", SCHEMA_LONG},
             {"float", "float", SCHEMA_FLOAT},
             {"double", "double", SCHEMA_DOUBLE},
             {"date", "date", SCHEMA_DATE},
             {"timestamp", "timestamptz", SCHEMA_TIMESTAMPTZ},
             {"timestamp_ntz", "timestamp", SCHEMA_TIMESTAMP},
             {"string", "string", SCHEMA_STRING},
             {"binary", "binary", SCHEMA_BINARY},
             {"variant", "variant", SCHEMA_VARIANT},

             /* where it cannot be left out, as in a list */
             {"void", "int", SCHEMA_INT}};

void foreign_write_iceberg_type(struct lake_type type, struct buf *out)
{
    size_t i = 0;
    if (type.kind == SCHEMA_DECIMAL) {
        buf_printf(out, "\"decimal(%u, %u)\"", type.precision, type.scale);
        return;
    }
    while (i < COUNTOF(types) - 1 && types[i].kind != type.kind)
        i++;
    buf_printf(out, "\"%s\"", types[i].iceberg);
}

struct parser {
    struct foreign_columns *columns;
    struct arena *arena;
    struct diag *diag;
    size_t count;
    const struct json *nested_ids; /* of the nearest field above */
};

static status refuse(const struct parser *parser, const struct foreign_column *column,
                     const char *why)
{
    return FAIL(parser->diag, ILLEGAL_ARGUMENT, "the column %.*s %s",
                STR_ARG(str_cut(column->name, NAME_SHOWN)), why);
}

static bool parse_decimal(struct str text, struct lake_type *out)
{
    uint64_t precision = 0, scale = 0;
    struct str first;
    if (!str_starts(text, STR("decimal(")) || !str_ends(text, STR(")")))
        return false;
    text = str_slice(text, STR("decimal(").size, text.size - 1);
    if (!str_split(&text, ',', &first) || !str_to_u64(str_trim(first), &precision) ||
        !str_to_u64(str_trim(text), &scale) || precision < 1 || precision > DECIMAL_DIGITS_MAX ||
        scale > precision)
        return false;
    *out = (struct lake_type){SCHEMA_DECIMAL, (uint32_t)scale, (uint32_t)precision};
    return true;
}

static bool parse_length(struct str type, struct foreign_column *column)
{
    struct str word = STR("");
    uint64_t length = 0;
    if (!str_split(&type, '(', &word) || !(str_is(word, "char") || str_is(word, "varchar")) ||
        !str_ends(type, STR(")")) || !str_to_u64(str_slice(type, 0, type.size - 1), &length))
        return false;
    column->max_length = (uint32_t)u64_min(length, UINT32_MAX);
    column->is_padded = str_is(word, "char");
    return length > 0;
}

static status parse_leaf(struct parser *parser, struct str text, struct foreign_column *column)
{
    if (parser->columns->is_hive_style && parse_length(text, column))
        text = STR("string");
    if (parser->columns->is_hive_style && str_ends(text, STR(FOREIGN_IN_MILLIS))) {
        text.size -= STR(FOREIGN_IN_MILLIS).size;
        parser->columns->has_millis = column->is_in_millis = true;
    }
    column->spark_type = text;
    parser->columns->has_void |= str_is(text, "void");
    for (size_t i = 0; i < COUNTOF(types); i++) {
        if (!str_is(text, types[i].spark))
            continue;
        column->type.kind = types[i].kind;
        parser->columns->has_variant |= types[i].kind == SCHEMA_VARIANT;
        return OK;
    }
    if (parse_decimal(text, &column->type))
        return OK;
    return FAIL(parser->diag, ILLEGAL_ARGUMENT,
                "the column %.*s has the type %.*s, which Iceberg lacks",
                STR_ARG(str_cut(column->name, NAME_SHOWN)), STR_ARG(str_cut(text, NAME_SHOWN)));
}

static status note_rule(struct parser *parser, const struct foreign_column *column)
{
    static const char *const rules[][2] = {{"delta.invariants", "has an invariant"},
                                           {"delta.generationExpression", "is generated"},
                                           {"delta.identity.start", "is an identity column"}};
    for (size_t i = 0; i < COUNTOF(rules) && parser->columns->rule.size == 0; i++) {
        if (json_is_null(json_get(column->metadata, rules[i][0])))
            continue;
        TRY(TEXT_PRINTF(parser->arena, parser->columns->rule, parser->diag, "the column %.*s %s",
                        STR_ARG(str_cut(column->name, NAME_SHOWN)), rules[i][1]));
    }
    return OK;
}

/* Finds the next text type in a type of Spark's SQL, such as struct<a:string,b:varchar(5)>. */
static bool next_length(struct str *type, struct foreign_column *column)
{
    while (type->size > 0) {
        size_t end = 0;
        while (end < type->size && str_find(STR("<>,:"), type->data[end]) < 0)
            end++;
        struct str word = str_trim(str_slice(*type, 0, end));
        bool is_name = end < type->size && type->data[end] == ':';
        *type = str_from_pos(*type, end + 1);
        if (!is_name && str_starts(word, STR("string")))
            return true;
        if (!is_name && (str_starts(word, STR("char(")) || str_starts(word, STR("varchar("))))
            return parse_length(word, column);
    }
    return false;
}

static bool take_lengths(struct str *type, struct foreign_column *column)
{
    for (size_t i = 0; i < column->child_count; i++)
        if (!take_lengths(type, &column->children[i]))
            return false;
    return column->type.kind != SCHEMA_STRING || next_length(type, column);
}

static status note_limits(struct parser *parser, struct foreign_column *column)
{
    struct str type = json_text(column->metadata, FOREIGN_LENGTHS);
    struct str value = str_trim(json_text(column->metadata, "CURRENT_DEFAULT"));
    struct foreign_column more;
    column->has_default = value.size > 0 && !str_eq_nocase(value, STR("null"));
    parser->columns->has_defaults |= column->has_default;
    parser->columns->has_lengths |= type.size > 0;
    if (type.size == 0 || (take_lengths(&type, column) && !next_length(&type, &more)))
        return OK;
    return TEXT_PRINTF(parser->arena, parser->columns->rule, parser->diag,
                       "the column %.*s has a limit on its length that tarn cannot read",
                       STR_ARG(str_cut(column->name, NAME_SHOWN)));
}

static status parse_type(struct parser *parser, const struct json *type, struct str path,
                         unsigned depth, struct foreign_column *column);

static status parse_field(struct parser *parser, const struct json *field, unsigned depth,
                          struct foreign_column *column)
{
    const struct json *above = parser->nested_ids;
    *column = (struct foreign_column){.name = json_text(field, "name"),
                                      .is_nullable = true,
                                      .metadata = json_get(field, "metadata")};
    column->physical = column->name;
    (void)json_as_bool(json_get(field, "nullable"), &column->is_nullable);
    if (column->name.size == 0)
        return FAIL(parser->diag, ILLEGAL_ARGUMENT, "a column has no name");
    if (parser->columns->is_mapped) {
        column->physical = json_text(column->metadata, "delta.columnMapping.physicalName");
        (void)json_as_i32(json_get(column->metadata, "delta.columnMapping.id"), &column->given_id);
        if (column->physical.size == 0 || column->given_id <= 0)
            return refuse(parser, column, "lacks its physical name or a positive id");
        parser->nested_ids = json_get(column->metadata, "delta.columnMapping.nested.ids");
    }
    TRY(note_rule(parser, column));
    TRY(parse_type(parser, json_get(field, "type"), column->physical, depth, column));
    parser->nested_ids = above;
    return note_limits(parser, column);
}

/* An element, key or value. Only tables with icebergCompat give them ids. */
static status parse_inner(struct parser *parser, const struct json *type, struct str path,
                          unsigned depth, struct foreign_column *column)
{
    column->physical = column->name;
    TRY(TEXT_PRINTF(parser->arena, path, parser->diag, "%.*s.%.*s", STR_ARG(path),
                    STR_ARG(column->name)));
    (void)json_as_i32(json_get_str(parser->nested_ids, path), &column->given_id);
    if (column->given_id < 0)
        return refuse(parser, column, "has a negative id");
    return parse_type(parser, type, path, depth, column);
}

static status parse_type(struct parser *parser, const struct json *type, struct str path,
                         unsigned depth, struct foreign_column *column)
{
    const struct json *fields = json_get(type, "fields"), *field;
    struct str kind = json_text(type, "type"), text;
    if (++parser->count > FOREIGN_COLUMNS_MAX || depth++ > FOREIGN_DEPTH_MAX)
        return refuse(parser, column, "is beyond 100,000 columns, or nested deeper than 30");
    if (json_as_str(type, &text))
        return parse_leaf(parser, text, column);
    if (str_is(kind, "udt"))
        return parse_type(parser, json_get(type, "sqlType"), path, depth, column);
    column->type.kind = str_is(kind, "array") ? SCHEMA_LIST
                        : str_is(kind, "map") ? SCHEMA_MAP
                                              : SCHEMA_STRUCT;
    if (column->type.kind == SCHEMA_STRUCT &&
        (!json_is(fields, JSON_ARRAY) || json_size(fields) == 0))
        return refuse(parser, column, "has no known type, or no fields");
    struct foreign_column *children =
        ARENA_ARRAY(parser->arena, struct foreign_column, json_size(fields) + 2);
    if ((column->children = children) == NULL)
        return NO_MEMORY(parser->diag);
    if (column->type.kind == SCHEMA_LIST) {
        column->child_count = 1;
        children[0] = (struct foreign_column){.name = STR("element"), .is_nullable = true};
        (void)json_as_bool(json_get(type, "containsNull"), &children[0].is_nullable);
        return parse_inner(parser, json_get(type, "elementType"), path, depth, &children[0]);
    }
    if (column->type.kind == SCHEMA_MAP) {
        column->child_count = 2;
        children[0] = (struct foreign_column){.name = STR("key")};
        children[1] = (struct foreign_column){.name = STR("value"), .is_nullable = true};
        (void)json_as_bool(json_get(type, "valueContainsNull"), &children[1].is_nullable);
        TRY(parse_inner(parser, json_get(type, "keyType"), path, depth, &children[0]));
        return parse_inner(parser, json_get(type, "valueType"), path, depth, &children[1]);
    }
    column->fields = fields;
    for (struct json_iter iter = json_iter(fields); json_next(&iter, NULL, &field);) {
        parser->columns->has_void |= foreign_is_void(field);
        if (!foreign_is_void(field) || (iter.left == 0 && column->child_count == 0))
            TRY(parse_field(parser, field, depth, &children[column->child_count++]));
    }
    return OK;
}

static status parse_partitions(struct parser *parser, const struct json *names)
{
    struct foreign_columns *columns = parser->columns;
    const struct json *item;
    if (json_size(names) > PARTITION_FIELDS_MAX)
        return FAIL(parser->diag, ILLEGAL_ARGUMENT, "the table has too many partition columns");
    TRY(ALLOCATE(parser->arena, columns->partitions, json_size(names) + 1, parser->diag));
    for (struct json_iter iter = json_iter(names); json_next(&iter, NULL, &item);) {
        struct foreign_column *column = columns->root.children;
        struct foreign_column *end = column + columns->root.child_count;
        struct str name = STR("");
        (void)json_as_str(item, &name);
        while (column < end && !str_eq_nocase(column->name, name))
            column++;
        if (column == end || column->is_partition ||
            lake_class_of(column->type.kind) == LAKE_CLASS_NONE)
            return FAIL(parser->diag, ILLEGAL_ARGUMENT,
                        "the partition column %.*s is no column of a simple type",
                        STR_ARG(str_cut(name, NAME_SHOWN)));
        column->is_partition = true;
        columns->partitions[columns->partition_count++] = column;
    }
    return OK;
}

status foreign_columns_parse(struct foreign_columns *columns, struct str schema,
                             const struct json *partitions, struct arena *arena, struct diag *diag)
{
    struct parser parser = {columns, arena, diag};
    const struct json *json;
    ASSERT(columns->root.child_count == 0 && columns->partition_count == 0);
    ASSERT(columns->is_mapped || !columns->is_mapped_by_id);
    columns->root.name = STR("(all)");
    columns->rule = STR("");
    columns->schema = schema;
    columns->partition_names = partitions;
    TRY(foreign_blame(json_parse_document(arena, schema, diag, &json), STR("the table's schema"),
                      diag));
    TRY(parse_type(&parser, json, STR(""), 0, &columns->root));
    if (columns->root.type.kind != SCHEMA_STRUCT)
        return FAIL(diag, ILLEGAL_ARGUMENT, "the table's schema is not a struct");
    return parse_partitions(&parser, partitions);
}

const struct foreign_column *foreign_child_named(const struct foreign_column *parent,
                                                 struct str physical, size_t hint)
{
    for (size_t i = 0; i < parent->child_count; i++) {
        const struct foreign_column *child = &parent->children[(hint + i) % parent->child_count];
        if (str_eq_nocase(child->physical, physical))
            return child;
    }
    return NULL;
}

const struct foreign_column *foreign_child_with_id(const struct foreign_column *parent, int32_t id,
                                                   size_t hint)
{
    for (size_t i = 0; i < parent->child_count; i++) {
        const struct foreign_column *child = &parent->children[(hint + i) % parent->child_count];
        if (child->id == id)
            return child;
    }
    return NULL;
}

size_t foreign_missing_blanks(const struct foreign_column *column, struct str value)
{
    size_t missing = column->is_padded ? column->max_length : 0;
    for (size_t i = 0; i < value.size && missing > 0; i++)
        missing -= (value.data[i] & 0xc0) != 0x80;
    return missing;
}

bool foreign_is_lower_case(struct str name)
{
    for (size_t i = 0; i < name.size; i++)
        if (name.data[i] >= 'A' && name.data[i] <= 'Z')
            return false;
    return true;
}

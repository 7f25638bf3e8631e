/* SPDX-License-Identifier: Apache-2.0 */
/*
 * types.c - checks Hive's column types, and converts them from Iceberg's and to Spark's.
 */
#include "table/hive/types.h"

#include "table/hive/names.h"
#include "table/hive/structs.h"

enum { NESTING_MAX = 32 };

/* The first row of a name counts. */
static const struct {
    const char *hive, *spark, *iceberg;
} types[] = {{"boolean", "boolean", "boolean"},
             {"tinyint", "integer"},
             {"smallint", "integer"},
             {"int", "integer", "int"},
             {"integer", "integer"},
             {"bigint", "long", "long"},
             {"float", "float", "float"},
             {"double", "double", "double"},
             {"string", "string", "string"},
             {"varchar", "string"},
             {"char"},
             {"binary", "binary", "binary"},
             {"binary", NULL, "fixed"},
             {"date", "date", "date"},
             {"timestamp", "timestamp", "timestamp"},
             {"timestamp", NULL, "timestamptz"},
             {"timestamp", NULL, "timestamp_ns"},
             {"timestamp", NULL, "timestamptz_ns"},
             {"timestamp_ntz", "timestamp_ntz"},
             {"decimal"},
             {"array"},
             {"map"},
             {"struct"},
             {"uniontype"},
             {"variant"},
             {"void"},
             {"datetime"},
             {"interval_year_month"},
             {"interval_day_time"}};

static struct str first_word(struct str text)
{
    size_t size = 0;

    while (size < text.size && str_find(STR("<>(),:[ "), text.data[size]) < 0)
        size++;
    return str_slice(text, 0, size);
}

static size_t find_type(struct str word)
{
    size_t i = 0;

    while (i < COUNTOF(types) && !str_eq_nocase(word, str_from(types[i].hive)))
        i++;
    return i;
}

bool hive_is_type(struct str type)
{
    return find_type(first_word(type)) < COUNTOF(types) ||
           str_is(type, "<derived from deserializer>");
}

/* --- from Iceberg --- */

static struct str text_of(const struct json *object, const char *key)
{
    struct str text = {NULL, 0};

    (void)json_as_str(json_get(object, key), &text);
    return text;
}

static void write_primitive(struct buf *out, struct str name)
{
    const char *hive = "string";

    if (str_starts(name, STR("decimal"))) {
        for (size_t i = 0; i < name.size; i++)
            buf_append(out, name.data + i, name.data[i] != ' ');
        return;
    }
    for (size_t i = 0; i < COUNTOF(types); i++)
        if (types[i].iceberg != NULL && str_is(first_word(name), types[i].iceberg))
            hive = types[i].hive;
    buf_str(out, str_from(hive));
}

static void write_type(struct buf *out, const struct json *type)
{
    struct str name = text_of(type, "type");
    const struct json *field;
    const char *comma = "";

    if (json_as_str(type, &name)) {
        write_primitive(out, name);
        return;
    }
    if (str_is(name, "list")) {
        buf_str(out, STR("array<"));
        write_type(out, json_get(type, "element"));
    } else if (str_is(name, "map")) {
        buf_str(out, STR("map<"));
        write_type(out, json_get(type, "key"));
        buf_byte(out, ',');
        write_type(out, json_get(type, "value"));
    } else {
        buf_str(out, STR("struct<"));
    }
    for (struct json_iter iter = json_iter(json_get(type, "fields"));
         json_next(&iter, NULL, &field); comma = ",") {
        buf_printf(out, "%s%.*s:", comma, STR_ARG(text_of(field, "name")));
        write_type(out, json_get(field, "type"));
    }
    buf_byte(out, '>');
}

void hive_put_iceberg_columns(struct buf *out, int id, const struct json *schema)
{
    struct hive_items list = hive_list_begin(out, id, HIVE_STRUCT);
    const struct json *field;

    for (struct json_iter iter = json_iter(json_get(schema, "fields"));
         json_next(&iter, NULL, &field); list.count++) {
        struct str name = text_of(field, "name");
        hive_put_text(out, COLUMN_NAME, name);
        if (out->failed == STATUS_OK)
            hive_make_lower(out->data + out->size - name.size, name.size);
        hive_put_text(out, COLUMN_TYPE, STR(""));
        size_t at = out->size;
        write_type(out, json_get(field, "type"));
        hive_items_end(out, (struct hive_items){at, (uint32_t)(out->size - at)});
        hive_put_text(out, COLUMN_COMMENT, text_of(field, "doc"));
        hive_put_end(out);
    }
    hive_items_end(out, list);
}

/* --- to Spark --- */

static bool eat(struct str *rest, char c)
{
    *rest = str_trim(*rest);
    bool is_it = rest->size > 0 && rest->data[0] == c;

    *rest = str_from_pos(*rest, is_it);
    return is_it;
}

static struct str take_word(struct str *rest)
{
    *rest = str_trim(*rest);
    struct str word = first_word(*rest);

    if (eat(rest, '`')) {
        (void)str_split(rest, '`', &word);
        return word;
    }
    *rest = str_from_pos(*rest, word.size);
    return word;
}

static bool convert(struct str *rest, unsigned depth, struct buf *out);

static bool convert_field(struct str name, struct str *rest, unsigned depth, struct str comment,
                          struct buf *out)
{
    buf_str(out, STR("{\"name\":"));
    json_write_string(out, name);
    buf_str(out, STR(",\"nullable\":true,\"metadata\":{"));
    if (comment.size > 0) {
        buf_str(out, STR("\"comment\":"));
        json_write_string(out, comment);
    }
    buf_str(out, STR("},\"type\":"));
    bool is_good = name.size > 0 && convert(rest, depth, out);
    buf_byte(out, '}');
    return is_good;
}

static bool convert_nested(struct str word, struct str *rest, unsigned depth, struct buf *out)
{
    bool is_good = false;

    if (str_eq_nocase(word, STR("array"))) {
        buf_str(out, STR("{\"type\":\"array\",\"containsNull\":true,\"elementType\":"));
        is_good = convert(rest, depth, out);
    } else if (str_eq_nocase(word, STR("map"))) {
        buf_str(out, STR("{\"type\":\"map\",\"valueContainsNull\":true,\"keyType\":"));
        is_good = convert(rest, depth, out) && eat(rest, ',');
        buf_str(out, STR(",\"valueType\":"));
        is_good = is_good && convert(rest, depth, out);
    } else if (str_eq_nocase(word, STR("struct"))) {
        buf_str(out, STR("{\"type\":\"struct\",\"fields\":["));
        for (bool has_more = true; has_more;) {
            struct str name = take_word(rest);
            is_good = eat(rest, ':') && convert_field(name, rest, depth, STR(""), out);
            has_more = is_good && eat(rest, ',');
            buf_byte(out, has_more ? ',' : ']');
        }
    }
    buf_byte(out, '}');
    return is_good && eat(rest, '>');
}

static bool convert(struct str *rest, unsigned depth, struct buf *out)
{
    struct str word = take_word(rest);
    uint64_t precision = 10, scale = 0;

    if (eat(rest, '<'))
        return depth < NESTING_MAX && convert_nested(word, rest, depth + 1, out);
    if (eat(rest, '(') &&
        !(str_to_u64(take_word(rest), &precision) &&
          (!eat(rest, ',') || str_to_u64(take_word(rest), &scale)) && eat(rest, ')')))
        return false;
    size_t type = find_type(word);
    if (str_eq_nocase(word, STR("decimal")))
        buf_printf(out, "\"decimal(%llu,%llu)\"", (unsigned long long)precision,
                   (unsigned long long)scale);
    else if (str_eq_nocase(word, STR("char")))
        buf_printf(out, "\"char(%llu)\"", (unsigned long long)precision);
    else if (type < COUNTOF(types) && types[type].spark != NULL)
        buf_printf(out, "\"%s\"", types[type].spark);
    else
        return false;
    return true;
}

status hive_write_spark_field(struct hive_value column, struct buf *out, struct diag *diag)
{
    struct str name = hive_text(column, COLUMN_NAME), type = hive_text(column, COLUMN_TYPE);
    struct str rest = type;

    if (convert_field(name, &rest, 0, hive_text(column, COLUMN_COMMENT), out) &&
        str_trim(rest).size == 0)
        return OK;
    return FAIL(diag, ILLEGAL_ARGUMENT, "the column %.*s has the type %.*s, which Iceberg lacks",
                STR_ARG(str_cut(name, 128)), STR_ARG(str_cut(type, 200)));
}

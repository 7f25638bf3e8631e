/* SPDX-License-Identifier: Apache-2.0 */
/*
 * connect.c - what Kafka Connect's JsonConverter writes with schemas.enable, and the logical types
 * of Connect and Debezium.
 *
 * The payload is JSON already, but its dates are numbers and its decimals are base64. It is written
 * anew with these values in the forms of rows.
 *
 * Types: https://debezium.io/documentation/reference/stable/connectors/postgresql.html
 */
#include "base/base64.h"
#include "worker/decode/decoders.h"

static const struct {
    const char *name;
    enum shape_kind kind;
} kinds[] = {{"int8", SHAPE_INT},     {"int16", SHAPE_INT},     {"int32", SHAPE_INT},
             {"int64", SHAPE_LONG},   {"float", SHAPE_FLOAT},   {"double", SHAPE_DOUBLE},
             {"boolean", SHAPE_BOOL}, {"string", SHAPE_STRING}, {"bytes", SHAPE_BYTES},
             {"array", SHAPE_LIST},   {"map", SHAPE_MAP},       {"struct", SHAPE_STRUCT}};

static const struct {
    const char *name;
    enum shape_kind kind;
    enum shape_meaning meaning;
    int64_t per_second;
} logical_types[] = {
    {"org.apache.kafka.connect.data.Decimal", SHAPE_BYTES, MEANS_DECIMAL, 0},
    {"org.apache.kafka.connect.data.Date", SHAPE_INT, MEANS_DATE, 0},
    {"org.apache.kafka.connect.data.Time", SHAPE_INT, MEANS_TIME, 1000},
    {"org.apache.kafka.connect.data.Timestamp", SHAPE_LONG, MEANS_TIMESTAMPTZ, 1000},
    {"io.debezium.time.Date", SHAPE_INT, MEANS_DATE, 0},
    {"io.debezium.time.Time", SHAPE_INT, MEANS_TIME, 1000},
    {"io.debezium.time.MicroTime", SHAPE_LONG, MEANS_TIME, 1000000},
    {"io.debezium.time.NanoTime", SHAPE_LONG, MEANS_TIME, 1000000000},
    {"io.debezium.time.Timestamp", SHAPE_LONG, MEANS_TIMESTAMP, 1000},
    {"io.debezium.time.MicroTimestamp", SHAPE_LONG, MEANS_TIMESTAMP, 1000000},
    {"io.debezium.time.NanoTimestamp", SHAPE_LONG, MEANS_TIMESTAMP, 1000000000},
    {"io.debezium.time.ZonedTimestamp", SHAPE_STRING, MEANS_TIMESTAMPTZ, 1000000},
    {"io.debezium.data.Uuid", SHAPE_STRING, MEANS_UUID, 0},
    {"io.debezium.data.VariableScaleDecimal", SHAPE_STRUCT, MEANS_ANY_DECIMAL, 0}};

/* --- the schema --- */

/* Parameters are numbers in strings. */
static bool read_parameter(const struct json *parameters, const char *name, int32_t *out)
{
    struct str text;
    int64_t value;
    if (!json_as_str(json_get(parameters, name), &text) || !str_to_i64(text, &value) ||
        value < INT32_MIN || value > INT32_MAX)
        return false;
    *out = (int32_t)value;
    return true;
}

static bool fits(struct shape *shape, enum shape_meaning meaning, const struct json *parameters)
{
    if (meaning == MEANS_ANY_DECIMAL)
        return shape->part_count == 2 && shape->parts[0].shape->kind == SHAPE_INT &&
               shape->parts[1].shape->kind == SHAPE_BYTES;
    if (meaning != MEANS_DECIMAL)
        return true;
    if (!read_parameter(parameters, "scale", &shape->scale))
        return false;
    if (!read_parameter(parameters, "connect.decimal.precision", &shape->precision) ||
        shape->precision < 1)
        shape->precision = SHAPE_PRECISION_MAX;
    return true;
}

void connect_set_meaning(struct shape *shape, const struct json *name,
                         const struct json *parameters)
{
    struct str text;
    if (!json_as_str(name, &text))
        return;
    shape->is_mysql = str_is(text, "io.debezium.connector.mysql.Source") ||
                      str_is(text, "io.debezium.connector.mariadb.Source");
    for (size_t i = 0; i < COUNTOF(logical_types); i++) {
        if (logical_types[i].kind == shape->kind && str_is(text, logical_types[i].name) &&
            fits(shape, logical_types[i].meaning, parameters)) {
            shape->meaning = logical_types[i].meaning;
            shape->per_second = logical_types[i].per_second;
            shape->has_infinities = true;
        }
    }
}

void connect_note_source(struct shape *event)
{
    bool is_mysql = false;
    for (size_t i = 0; event->kind == SHAPE_STRUCT && i < event->part_count; i++)
        is_mysql |= shape_core(event->parts[i].shape)->is_mysql;
    for (size_t i = 0; is_mysql && i < event->part_count; i++) {
        const struct shape *row = shape_core(event->parts[i].shape);
        bool is_row =
            str_is(event->parts[i].name, "before") || str_is(event->parts[i].name, "after");
        for (size_t k = 0; is_row && row->kind == SHAPE_STRUCT && k < row->part_count; k++) {
            struct shape *column = shape_core(row->parts[k].shape);
            column->is_mysql = column->meaning == MEANS_TIME;
        }
    }
}

static status add_part(struct shape_maker *maker, struct shape *shape, const struct json *schema)
{
    struct shape_part part = {0};
    if (shape->kind == SHAPE_STRUCT)
        TRY(json_need_str(schema, "field", "a field", maker->diag, &part.name));
    TRY(connect_shape(maker, schema, &part.shape));
    return shape_add(maker, shape, part);
}

/* The depth of the JSON limits the recursion. */
status connect_shape(struct shape_maker *maker, const struct json *schema, struct shape **out)
{
    const struct json *fields = NULL, *field;
    size_t i = 0;
    struct str type = json_text(schema, "type");
    while (i < COUNTOF(kinds) && !str_is(type, kinds[i].name))
        i++;
    if (i == COUNTOF(kinds))
        return FAIL(maker->diag, INVALID, "Kafka Connect has no type \"%.*s\"",
                    STR_ARG(str_cut(type, 100)));
    TRY(shape_new(maker, kinds[i].kind, out));
    if (kinds[i].kind == SHAPE_LIST)
        TRY(add_part(maker, *out, json_get(schema, "items")));
    if (kinds[i].kind == SHAPE_MAP) {
        TRY(add_part(maker, *out, json_get(schema, "keys")));
        TRY(add_part(maker, *out, json_get(schema, "values")));
    }
    if (kinds[i].kind == SHAPE_STRUCT)
        TRY(json_need_array(schema, "fields", "a struct", maker->diag, &fields));
    for (struct json_iter iter = json_iter(fields); json_next(&iter, NULL, &field);)
        TRY(add_part(maker, *out, field));
    if (kinds[i].kind == SHAPE_STRUCT)
        (void)json_as_str(json_get(schema, "name"), &(*out)->name);
    connect_set_meaning(*out, json_get(schema, "name"), json_get(schema, "parameters"));
    return OK;
}

/* --- the payload --- */

static status refuse_kind(struct row_text *row)
{
    return row_refuse(row, "the value is not of the type that the schema names");
}

static status write_unscaled(struct row_text *row, const struct json *value, int64_t scale)
{
    struct str text, bytes;
    if (!json_as_str(value, &text))
        return refuse_kind(row);
    status result = base64_decode(row->out.arena, text, NULL, &bytes);
    if (result.code == STATUS_NOMEM)
        return FAIL(row->diag, NOMEM, "could not allocate a row");
    return is_ok(result) ? row_decimal(row, bytes, scale)
                         : row_refuse(row, "the decimal is not base64");
}

static bool is_number(const struct json *value)
{
    return json_is(value, JSON_INT) || json_is(value, JSON_NUMBER_TEXT); /* see row_parse */
}

/* With decimal.format=NUMERIC a decimal is a number. */
static status write_decimal(struct row_text *row, const struct shape *shape,
                            const struct json *value)
{
    size_t start = row->out.size;
    if (!is_number(value))
        return write_unscaled(row, value, shape->scale);
    json_write(&row->out, value);
    return row_quote(row, start);
}

/* The converter writes the fields in the order of the schema, so `expected` is tried first. */
static status find_field(struct row_text *row, const struct shape *shape, struct str name,
                         size_t *expected)
{
    if (*expected < shape->part_count && str_eq(shape->parts[*expected].name, name))
        return OK;
    TRY(row_spend(row, shape->part_count / 16));
    for (*expected = 0; *expected < shape->part_count; ++*expected)
        if (str_eq(shape->parts[*expected].name, name))
            return OK;
    return row_refuse(row, "the schema has no such field");
}

static status write_struct(struct row_text *row, const struct shape *shape,
                           const struct json *object)
{
    const struct json *value;
    struct row_level level;
    struct str name;
    size_t index = 0;
    TRY(row_enter(row, shape, &level));
    buf_byte(&row->out, '{');
    for (struct json_iter iter = json_iter(object); json_next(&iter, &name, &value); index++) {
        row_field(row, name);
        TRY(find_field(row, shape, name, &index));
        TRY(connect_row(row, shape->parts[index].shape, value));
    }
    buf_byte(&row->out, '}');
    return row_leave(row, &level);
}

/* A map whose keys are not strings is an array of pairs. */
static status write_collection(struct row_text *row, const struct shape *shape,
                               const struct json *items)
{
    bool is_map = shape->kind == SHAPE_MAP;
    const struct json *item;
    struct str name;
    buf_byte(&row->out, is_map ? '{' : '[');
    for (struct json_iter iter = json_iter(items); json_next(&iter, &name, &item);) {
        row_comma(row);
        size_t start = row->out.size;
        if (iter.is_object) {
            json_write_string(&row->out, name);
        } else if (is_map) {
            if (json_size(item) != 2 || json_is_null(json_at(item, 0)))
                return row_refuse(row, "an entry of the map is not a key and a value");
            TRY(connect_row(row, shape->parts[0].shape, json_at(item, 0)));
            item = json_at(item, 1);
        }
        if (is_map)
            TRY(row_make_key(row, start));
        TRY(connect_row(row, shape->parts[shape->part_count - 1].shape, item));
    }
    buf_byte(&row->out, is_map ? '}' : ']');
    return OK;
}

static status write_scalar(struct row_text *row, const struct shape *shape,
                           const struct json *value)
{
    bool is_real = shape->kind == SHAPE_FLOAT || shape->kind == SHAPE_DOUBLE;
    int64_t integer;
    struct str text;
    bool truth;
    if ((shape->kind == SHAPE_INT || shape->kind == SHAPE_LONG) && json_as_i64(value, &integer))
        return row_integer(row, shape, integer);
    if (shape->kind == SHAPE_BOOL && json_as_bool(value, &truth))
        buf_str(&row->out, truth ? STR("true") : STR("false"));
    else if (is_real && is_number(value))
        json_write(&row->out, value);
    else if ((is_real || shape->kind == SHAPE_STRING || shape->kind == SHAPE_BYTES) &&
             json_as_str(value, &text))
        json_write_string(&row->out, text); /* a real that is text: "NaN" */
    else
        return refuse_kind(row);
    return OK;
}

status connect_row(struct row_text *row, const struct shape *shape, const struct json *payload)
{
    bool is_object = json_is(payload, JSON_OBJECT), is_array = json_is(payload, JSON_ARRAY);
    int64_t scale;
    TRY(row_spend(row, 1));
    if (json_is_null(payload)) {
        buf_str(&row->out, STR("null"));
        return OK;
    }
    if (shape->meaning == MEANS_DECIMAL)
        return write_decimal(row, shape, payload);
    if (shape->meaning == MEANS_ANY_DECIMAL)
        return json_as_i64(json_get(payload, "scale"), &scale)
                   ? write_unscaled(row, json_get(payload, "value"), scale)
                   : refuse_kind(row);
    if (shape->kind == SHAPE_STRUCT && is_object)
        return write_struct(row, shape, payload);
    if ((shape->kind == SHAPE_LIST && is_array) ||
        (shape->kind == SHAPE_MAP && (is_array || is_object)))
        return write_collection(row, shape, payload);
    return write_scalar(row, shape, payload);
}

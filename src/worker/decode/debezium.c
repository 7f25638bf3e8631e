/* SPDX-License-Identifier: Apache-2.0 */
/*
 * debezium.c - reads a change event that is decoded already.
 *
 * Format: https://debezium.io/documentation/reference/stable/connectors/postgresql.html
 */
#include "worker/decode/debezium.h"

#include "table/schema/field_names.h"

/* PostgreSQL does not log a large value that an update leaves as it is. Debezium puts this in its
 * place: as text, as bytes, as an array of its bytes, or as the UUID that is named by it. */
#define PLACEHOLDER "__debezium_unavailable_value"
static const char *const placeholders[] = {
    PLACEHOLDER, "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==",
    "5f5f646562657a69756d5f756e617661696c61626c655f76616c7565",
    "{\"" PLACEHOLDER "\":\"" PLACEHOLDER "\"}", "b68a35a7-17ad-35b3-af2a-ae46edb4545a"};

static const struct json *object_or_null(const struct json *value)
{
    return json_is(value, JSON_OBJECT) ? value : NULL;
}

status debezium_read(const struct json *event, struct diag *diag, struct debezium_change *out)
{
    struct str op;
    if (!json_as_str(json_get(event, "op"), &op))
        return FAIL(diag, INVALID,
                    "the message has no \"op\", so it is not a change event of Debezium");
    if (str_is(op, "t")) {
        *out = (struct debezium_change){.op = 't'};
        return OK;
    }
    if (str_is(op, "m"))
        return FAIL(diag, INVALID, "the event is a message in the database's log, and has no row");
    if (!str_is(op, "c") && !str_is(op, "r") && !str_is(op, "u") && !str_is(op, "d"))
        return FAIL(diag, INVALID, "the event has the unknown \"op\" \"%.*s\"",
                    STR_ARG(str_cut(op, 20)));
    const struct json *after = str_is(op, "d") ? NULL : object_or_null(json_get(event, "after"));
    if (after == NULL && !str_is(op, "d"))
        return FAIL(diag, INVALID, "\"after\" of the event is not a row");
    *out = (struct debezium_change){op.data[0], object_or_null(json_get(event, "before")), after};
    return OK;
}

status debezium_check_key(const struct debezium_change *change, const struct json *key,
                          struct diag *diag)
{
    const struct json *column;
    for (struct json_iter iter = json_iter(key); json_next(&iter, NULL, &column);) {
        struct str name = STR("");
        (void)json_as_str(column, &name);
        const struct json *before = field_names_value(change->before, name);
        if (!json_is_null(before) && !json_equal(before, field_names_value(change->after, name)))
            return FAIL(diag, INVALID,
                        "the update changes \"%.*s\", a column of the key, so the old row would "
                        "stay; use the primary key of the source table as the key",
                        STR_ARG(str_cut(name, 200)));
    }
    return OK;
}

status debezium_check_route(const struct debezium_change *change, struct str field,
                            struct diag *diag)
{
    const struct json *before = field_names_value(change->before, field);
    if (json_is_null(before) || json_equal(before, field_names_value(change->after, field)))
        return OK;
    return FAIL(diag, INVALID,
                "the update changes \"%.*s\", which chooses the table, so the old row would stay; "
                "route by a column that never changes",
                STR_ARG(str_cut(field, 200)));
}

bool debezium_names_row(struct str schema_name)
{
    size_t dots = 0;
    if (!str_ends(schema_name, STR(".Value")))
        return false;
    for (size_t i = 0; i < schema_name.size; i++)
        dots += schema_name.data[i] == '.';
    return dots >= 3;
}

static bool is_placeholder_text(const struct json *value)
{
    struct str text;
    if (!json_as_str(value, &text) || text.size < sizeof(PLACEHOLDER) - 1)
        return false;
    for (size_t i = 0; i < COUNTOF(placeholders); i++)
        if (str_is(text, placeholders[i]))
            return true;
    return false;
}

/* An array has one item for each byte, converted to its own type: a number, a date. Whatever the
 * conversion is, two items are equal exactly if their bytes are. */
static bool spells_placeholder(struct json_iter iter)
{
    const struct json *items[sizeof(PLACEHOLDER) - 1];
    for (size_t i = 0; i < COUNTOF(items) && json_next(&iter, NULL, &items[i]); i++)
        for (size_t k = 0; k < i; k++)
            if (json_kind_of(items[i]) > JSON_STRING ||
                json_equal(items[k], items[i]) != (PLACEHOLDER[k] == PLACEHOLDER[i]))
                return false;
    return true;
}

bool debezium_is_placeholder(const struct json *value)
{
    struct json_iter iter = json_iter(value);
    const struct json *item = value;
    if (iter.left <= 1) {
        (void)json_next(&iter, NULL, &item); /* of an array or a map */
        return is_placeholder_text(item);
    }
    return iter.left == sizeof(PLACEHOLDER) - 1 && spells_placeholder(iter);
}

bool debezium_has_placeholder(const struct json *row)
{
    const struct json *value;
    for (struct json_iter iter = json_iter(row); json_next(&iter, NULL, &value);)
        if (debezium_is_placeholder(value))
            return true;
    return false;
}

status debezium_row(const struct debezium_change *change, struct row_text *text,
                    struct arena *arena, const struct json **out)
{
    const struct json *value;
    struct str name;
    if (change->before == NULL || !debezium_has_placeholder(change->after)) {
        *out = change->after;
        return OK;
    }
    buf_byte(&text->out, '{');
    for (struct json_iter iter = json_iter(change->after); json_next(&iter, &name, &value);) {
        if (debezium_is_placeholder(value)) {
            TRY(row_spend(text, json_size(change->before) / 16));
            const struct json *before = json_get_str(change->before, name);
            value = json_is_null(before) ? value : before;
        }
        row_field(text, name);
        json_write(&text->out, value);
    }
    buf_byte(&text->out, '}');
    return row_finish(text, arena, out);
}

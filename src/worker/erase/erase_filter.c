/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erase_filter.c - binds an erasure's filter, and evaluates it on rows, messages and bounds.
 */
#include "worker/erase/erase_filter.h"

#include "table/scan/where.h"
#include "table/schema/name_mapping.h"

enum {
    BOUND_BYTES = 16,   /* Writers cut the bounds of text to so many characters. */
    DISTINCT_BYTES = 6, /* A shorter text is found in a message only after its field's name. */
    NAME_GAP_BYTES = 8  /* between that name and its value */
};

/* --- binding --- */

/* The filter has the names that its columns had in the plan. Their types may have grown since. */
static status read_schema(const struct json *fields, const struct table *table, struct arena *arena,
                          struct diag *diag, struct schema **out)
{
    static const char *const replaced[] = {"name", NULL};
    const struct json *json = NULL;
    struct json_writer w;
    struct buf text;
    buf_init(&text, arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    jw_put_cstr(&w, "type", "struct");
    jw_put_array(&w, "fields");
    for (struct json_iter iter = json_iter(json_get(fields, "fields"));
         json_next(&iter, NULL, &json);) {
        const struct schema_field *now =
            table == NULL ? NULL
                          : schema_field_by_id(table->schema, (int32_t)json_i64_or(json, "id", -1));
        jw_object(&w);
        jw_put_str(&w, "name", json_text(json, "name"));
        (void)jw_members(&w,
                         now != NULL && now->is_primitive && now->parent_id < 0 ? now->json : json,
                         replaced);
        jw_end(&w);
    }
    jw_end(&w);
    jw_end(&w);
    TRY(json_parse_buf(&text, diag, &json));
    return schema_parse(arena, json, diag, out);
}

static size_t column_of(const struct erase_filter *filter, int32_t id)
{
    size_t at = 0;
    while (at < filter->column_count && filter->columns[at]->id != id)
        at++;
    return at;
}

static void add_column(struct erase_filter *filter, const struct schema_field *field)
{
    if (column_of(filter, field->id) == filter->column_count &&
        filter->column_count < COUNTOF(filter->columns))
        filter->columns[filter->column_count++] = field;
}

static void write_mapping(const struct schema *schema, int32_t parent, struct json_writer *w)
{
    jw_array(w);
    for (size_t i = 0; i < schema_field_count(schema); i++) {
        const struct schema_field *field = schema_field_at(schema, i);
        if (field->parent_id != parent)
            continue;
        jw_object(w);
        jw_put_i64(w, "field-id", field->id);
        jw_put_array(w, "names");
        jw_str(w, field->name);
        jw_end(w);
        if (field->type == SCHEMA_STRUCT) {
            jw_key(w, "fields");
            write_mapping(schema, field->id, w);
        }
        jw_end(w);
    }
    jw_end(w);
}

/* Delta's change files and the files of failed writers may lack field ids. */
static status find_mapping(const struct table *table, struct arena *arena, struct diag *diag,
                           struct erase_filter *filter)
{
    struct json_writer w;
    struct buf text;
    filter->name_mapping = table_property(table, NAME_MAPPING_PROPERTY);
    if (filter->name_mapping.size > 0)
        return OK;
    buf_init(&text, arena, SIZE_MAX);
    json_writer_init(&w, &text);
    write_mapping(filter->schema, -1, &w);
    filter->name_mapping = buf_view(&text);
    return buf_finish(&text, "a name mapping", diag);
}

static status write_literal(const struct scan_test *test, size_t index, struct arena *arena,
                            struct diag *diag, struct str *out)
{
    const struct json *json = NULL;
    struct buf text;
    buf_init(&text, arena, SIZE_MAX);
    lake_value_write(test->type, &test->values[index], &text);
    TRY(json_parse_buf(&text, diag, &json));
    if (!json_as_str(json, out))
        *out = buf_view(&text);
    return OK;
}

static status open_messages(const struct scan_binder *binder, const struct table *table,
                            struct erase_filter *filter)
{
    size_t *first = NULL;
    struct buf literals;
    buf_init(&literals, binder->arena, SIZE_MAX);
    TRY(ALLOCATE(binder->arena, first, binder->predicate_count + 1, binder->diag));
    for (size_t i = 0; i < binder->predicate_count; i++) {
        const struct scan_test *test = &binder->predicates[i]->test;
        first[i] = BUF_COUNT(literals, struct str);
        for (size_t k = 0; k < test->count; k++) {
            struct str literal;
            TRY(write_literal(test, k, binder->arena, binder->diag, &literal));
            buf_append(&literals, &literal, sizeof(literal));
        }
    }
    filter->first_literal = first;
    filter->literals = BUF_ITEMS(literals, struct str);
    filter->schema = table->schema;
    for (size_t i = 0; i < schema_field_count(table->schema); i++) {
        const struct schema_field *field = schema_field_at(table->schema, i);
        if (field->parent_id < 0 &&
            (field->type == SCHEMA_STRING || field->type == SCHEMA_BINARY) &&
            (str_ends(field->name, STR("_value")) || str_ends(field->name, STR("_key")) ||
             str_is(field->name, "reason")))
            add_column(filter, field);
    }
    filter->bounds = (struct scan_filter){binder->arena, &scan_expr_true};
    return buf_finish(&literals, "the values of a filter", binder->diag);
}

/* A dropped column may have the name of a present one, but the engine needs different names. */
static status add_bound(struct scan_binder *binder, const struct schema_field *field,
                        struct erase_filter *filter)
{
    struct schema_field *renamed = NULL;
    if (schema_field_by_id(filter->schema, field->id) == NULL) {
        TRY(ALLOCATE(binder->arena, renamed, 1, binder->diag));
        *renamed = *field;
        TRY(TEXT_PRINTF(binder->arena, renamed->name, binder->diag, "%.*s with the id %d",
                        STR_ARG(field->name), field->id));
    }
    add_column(filter, renamed != NULL ? renamed : field);
    return OK;
}

static status bind_all(struct scan_binder *binder, const struct json *order,
                       struct erase_filter *filter)
{
    const struct json *json = NULL;
    for (struct json_iter iter = json_iter(json_get(json_get(order, "fields"), "dropped"));
         filter->dropped.count < SCAN_DROPPED_MAX && json_next(&iter, NULL, &json);) {
        struct schema *schema = NULL;
        TRY(schema_parse(binder->arena, json, binder->diag, &schema));
        filter->dropped.schemas[filter->dropped.count++] = schema;
    }
    TRY(scan_where_parse(binder->arena, json_text(order, "where"), binder->diag, &json));
    TRY(scan_dropped_bind(binder, json, &filter->dropped, &filter->expr));
    for (size_t i = 0; i < binder->predicate_count && !filter->has_messages; i++)
        TRY(add_bound(binder, binder->predicates[i]->field, filter));
    return OK;
}

status erase_filter_open(const struct json *order, const struct table *table, struct arena *arena,
                         struct diag *diag, struct erase_filter *out)
{
    /* The binder's messages quote the values. */
    struct diag unquoted = {.count = 0};
    struct scan_binder binder = {.arena = arena, .is_typed_in = true, .diag = &unquoted};
    struct schema *schema = NULL;
    *out = (struct erase_filter){.has_messages = json_bool_or(order, "has-messages", false)};
    TRY(read_schema(json_get(order, "fields"), out->has_messages ? NULL : table, arena, diag,
                    &schema));
    binder.schema = out->schema = schema;
    if (!is_ok(bind_all(&binder, order, out)))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "The filter does not fit the table's columns any more. Cancel the erasure, and "
                    "begin a new one");
    binder.diag = diag;
    TRY(out->has_messages ? open_messages(&binder, table, out)
                          : scan_filter_make(&binder, out->expr, &out->bounds));
    if (out->column_count == 0)
        return FAIL(diag, ILLEGAL_ARGUMENT, "The table has no column that could be searched");
    return find_mapping(table, arena, diag, out);
}

/* --- rows --- */

static bool is_key(const struct erase_view *view, int32_t id)
{
    size_t at = 0;
    while (at < view->key_count && view->keys[at] != id)
        at++;
    return view->keys == NULL || at < view->key_count;
}

static bool row_matches(const struct erase_filter *filter, const struct erase_view *view,
                        const struct scan_expr *expr, const struct engine_cell *cells)
{
    if (expr->kind == SCAN_AND)
        return row_matches(filter, view, expr->left, cells) &&
               row_matches(filter, view, expr->right, cells);
    if (expr->kind == SCAN_OR)
        return row_matches(filter, view, expr->left, cells) ||
               row_matches(filter, view, expr->right, cells);
    if (expr->kind != SCAN_PREDICATE)
        return expr->kind == SCAN_TRUE;
    const struct scan_predicate *predicate = expr->predicate;
    const struct engine_cell *cell = &cells[column_of(filter, predicate->field->id)];
    if (!is_key(view, predicate->field->id))
        return false;
    return cell->is_null ? predicate->test.op == SCAN_IS_NULL && !view->lacks_columns
                         : scan_test_value(&predicate->test, &cell->value);
}

/* --- messages and bounds, where only equality can be judged --- */

/* In this order, AND is nearly the lower answer of two, and OR the higher one. */
enum answer { NO, UNKNOWN, YES };

struct search {
    const struct erase_filter *filter;
    bool (*finds)(const struct search *self, const struct scan_predicate *predicate, size_t value);
    const struct engine_cell *cells;
    const struct manifest_entry *entry;
};

/* A value that is found decides, although the other side of an AND cannot be judged. */
static enum answer answer_of(const struct search *search, const struct scan_expr *expr)
{
    if (expr->kind == SCAN_AND || expr->kind == SCAN_OR) {
        const enum answer left = answer_of(search, expr->left);
        const enum answer right = answer_of(search, expr->right);
        if (expr->kind == SCAN_AND && (left == NO || right == NO))
            return NO;
        return left > right ? left : right;
    }
    if (expr->kind != SCAN_PREDICATE)
        return expr->kind == SCAN_FALSE ? NO : UNKNOWN;
    const struct scan_test *test = &expr->predicate->test;
    if (test->op != SCAN_EQ && test->op != SCAN_IN)
        return UNKNOWN;
    for (size_t i = 0; i < test->count; i++)
        if (search->finds(search, expr->predicate, i))
            return YES;
    return NO;
}

static bool is_in_word(char c)
{
    return char_is_alphanumeric(c) || c == '_' || c == '-' || c == '.' || c == '@';
}

/* Binary formats put a length before a text, and that byte may look like a letter. */
static bool is_binary(struct str message)
{
    for (size_t i = 0; i < message.size; i++)
        if ((unsigned char)message.data[i] < '\t')
            return true;
    return !str_is_utf8(message);
}

static bool follows_name(struct str before, struct str name)
{
    for (size_t gap = 0; gap < NAME_GAP_BYTES && before.size > 0; gap++) {
        if (strchr("\"\\: =", before.data[before.size - 1]) == NULL)
            break;
        before.size--;
    }
    return before.size >= name.size &&
           str_eq_nocase(str_from_pos(before, before.size - name.size), name) &&
           (before.size == name.size || !is_in_word(before.data[before.size - name.size - 1]));
}

static bool message_has(struct str message, const struct schema_field *field, struct str literal)
{
    const bool is_distinct = (field->type == SCHEMA_STRING || field->type == SCHEMA_UUID) &&
                             literal.size >= DISTINCT_BYTES;
    for (size_t from = 0; literal.size > 0 && from < message.size;) {
        const char *found =
            memmem(message.data + from, message.size - from, literal.data, literal.size);
        if (found == NULL)
            break;
        const size_t at = (size_t)(found - message.data);
        const size_t end = at + literal.size;
        const bool is_whole = (at == 0 || !is_in_word(message.data[at - 1])) &&
                              (end == message.size || !is_in_word(message.data[end]));
        if (is_distinct ? is_whole || is_binary(message)
                        : is_whole && follows_name(str_slice(message, 0, at), field->name))
            return true;
        from = at + 1;
    }
    return false;
}

static bool finds_in_message(const struct search *self, const struct scan_predicate *predicate,
                             size_t value)
{
    const struct erase_filter *filter = self->filter;
    const struct str literal = filter->literals[filter->first_literal[predicate->index] + value];
    for (size_t i = 0; i < filter->column_count; i++)
        if (!self->cells[i].is_null &&
            message_has(self->cells[i].value.bytes, predicate->field, literal))
            return true;
    return false;
}

bool erase_filter_matches(const struct erase_filter *filter, const struct erase_view *view,
                          const struct engine_cell *cells)
{
    if (!filter->has_messages)
        return row_matches(filter, view, filter->expr, cells);
    return view->keys == NULL &&
           answer_of(&(struct search){filter, finds_in_message, cells}, filter->expr) == YES;
}

/* An upper bound that was cut has its last character raised. */
static bool is_bound(const struct scan_test *test, const struct lake_value *wanted,
                     struct str bound)
{
    struct lake_value value;
    if (test->type.kind == SCHEMA_STRING && bound.size >= BOUND_BYTES)
        return str_starts(wanted->bytes, str_slice(bound, 0, bound.size - 1));
    return lake_value_from_bound(test->type, bound, &value) &&
           lake_value_compare(test->type, &value, wanted) == 0;
}

static bool finds_in_bounds(const struct search *self, const struct scan_predicate *predicate,
                            size_t value)
{
    const struct scan_test *test = &predicate->test;
    struct scan_metric metric = {.id = predicate->field->id};
    scan_metrics_read(self->entry, &metric, 1);
    return (metric.has_lower && is_bound(test, &test->values[value], metric.lower)) ||
           (metric.has_upper && is_bound(test, &test->values[value], metric.upper));
}

bool erase_filter_is_in_bounds(const struct erase_filter *filter,
                               const struct manifest_entry *entry)
{
    const struct search search = {filter, finds_in_bounds, .entry = entry};
    return !filter->has_messages && answer_of(&search, filter->expr) == YES;
}

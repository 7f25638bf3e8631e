/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expr.c - makes bound expressions from JSON filters (see expr.h).
 *
 * New form: {"type":"eq","left":{"type":"reference","name":"a"},"right":1}, "child" of is-null,
 * "child":...}, bare booleans, {"type":"apply","function":...}. Deprecated form: "term" and
 * "value", {"type":"true"}, {"type":"transform",...}. Both may be mixed.
 */
#include "table/scan/expr.h"

static const struct {
    const char *name;
    enum scan_op negated;
    enum scan_op flipped; /* the operator after exchanging both sides */
} ops[SCAN_OP_COUNT] = {
    [SCAN_IS_NULL] = {"is-null", SCAN_NOT_NULL, SCAN_IS_NULL},
    [SCAN_NOT_NULL] = {"not-null", SCAN_IS_NULL, SCAN_NOT_NULL},
    [SCAN_IS_NAN] = {"is-nan", SCAN_NOT_NAN, SCAN_IS_NAN},
    [SCAN_NOT_NAN] = {"not-nan", SCAN_IS_NAN, SCAN_NOT_NAN},
    [SCAN_LT] = {"lt", SCAN_GT_EQ, SCAN_GT},
    [SCAN_LT_EQ] = {"lt-eq", SCAN_GT, SCAN_GT_EQ},
    [SCAN_GT] = {"gt", SCAN_LT_EQ, SCAN_LT},
    [SCAN_GT_EQ] = {"gt-eq", SCAN_LT, SCAN_LT_EQ},
    [SCAN_EQ] = {"eq", SCAN_NOT_EQ, SCAN_EQ},
    [SCAN_NOT_EQ] = {"not-eq", SCAN_EQ, SCAN_NOT_EQ},
    [SCAN_STARTS_WITH] = {"starts-with", SCAN_NOT_STARTS_WITH, SCAN_STARTS_WITH},
    [SCAN_NOT_STARTS_WITH] = {"not-starts-with", SCAN_STARTS_WITH, SCAN_NOT_STARTS_WITH},
    [SCAN_IN] = {"in", SCAN_NOT_IN, SCAN_IN},
    [SCAN_NOT_IN] = {"not-in", SCAN_IN, SCAN_NOT_IN},
};

const struct scan_expr scan_expr_true = {.kind = SCAN_TRUE};
const struct scan_expr scan_expr_false = {.kind = SCAN_FALSE};

const struct scan_expr *scan_expr_join(struct arena *arena, enum scan_expr_kind kind,
                                       const struct scan_expr *left, const struct scan_expr *right)
{
    ASSERT(kind == SCAN_AND || kind == SCAN_OR);
    enum scan_expr_kind neutral = kind == SCAN_AND ? SCAN_TRUE : SCAN_FALSE;
    enum scan_expr_kind final = kind == SCAN_AND ? SCAN_FALSE : SCAN_TRUE;
    if (left->kind == neutral || right->kind == final)
        return right;
    if (right->kind == neutral || left->kind == final)
        return left;
    struct scan_expr *joined = ARENA_NEW(arena, struct scan_expr);
    if (joined != NULL)
        *joined = (struct scan_expr){.kind = kind, .left = left, .right = right};
    return joined;
}

/* --- values --- */

static void swap_values(struct lake_value *a, struct lake_value *b)
{
    struct lake_value kept = *a;
    *a = *b;
    *b = kept;
}

static void sift_down(struct lake_type type, struct lake_value *values, size_t at, size_t count)
{
    for (size_t child = 2 * at + 1; child < count; at = child, child = 2 * at + 1) {
        if (child + 1 < count && lake_value_compare(type, &values[child], &values[child + 1]) < 0)
            child++;
        if (lake_value_compare(type, &values[at], &values[child]) >= 0)
            return;
        swap_values(&values[at], &values[child]);
    }
}

/* A heap sort. The comparison needs the type, and untrusted input must not make the sort slow. */
size_t scan_values_sort(struct lake_type type, struct lake_value *values, size_t count)
{
    size_t kept = 0;
    for (size_t i = count / 2; i > 0; i--)
        sift_down(type, values, i - 1, count);
    for (size_t end = count; end > 1; end--) {
        swap_values(&values[0], &values[end - 1]);
        sift_down(type, values, 0, end - 1);
    }
    for (size_t i = 0; i < count; i++)
        if (kept == 0 || lake_value_compare(type, &values[kept - 1], &values[i]) != 0)
            values[kept++] = values[i];
    return kept;
}

/* --- terms --- */

struct term {
    const struct schema_field *field;
    struct lake_transform transform;
};

static status find_field(struct scan_binder *binder, struct str name,
                         const struct schema_field **out)
{
    const struct schema_field *found = schema_field_by_name(binder->schema, name);
    for (size_t i = 0; !binder->case_sensitive && i < schema_field_count(binder->schema); i++) {
        const struct schema_field *field = schema_field_at(binder->schema, i);
        if (!str_eq_nocase(field->full_name, name) || field == found)
            continue;
        if (found != NULL)
            return FAIL(binder->diag, ILLEGAL_ARGUMENT,
                        "Cannot bind a filter: more than one field is called '%.*s'",
                        STR_ARG(name));
        found = field;
    }
    if (found == NULL)
        return FAIL(binder->diag, ILLEGAL_ARGUMENT, "Cannot find field '%.*s' in the schema",
                    (int)(name.size > 200 ? 200 : name.size), name.data);
    *out = found;
    return OK;
}

static status read_reference(struct scan_binder *binder, const struct json *json,
                             const struct schema_field **out)
{
    struct str name;
    int32_t id;
    if (json_as_str(json, &name) || json_as_str(json_get(json, "name"), &name))
        return find_field(binder, name, out);
    if (json_as_i32(json_get(json, "id"), &id)) {
        *out = schema_field_by_id(binder->schema, id);
        if (*out == NULL)
            return FAIL(binder->diag, ILLEGAL_ARGUMENT, "Cannot find field %d in the schema", id);
        return OK;
    }
    return FAIL(binder->diag, INVALID, "A reference in a filter needs a name or an id");
}

static struct str type_of(const struct json *json)
{
    struct str type = STR("");
    if (json_is(json, JSON_OBJECT))
        (void)json_as_str(json_get(json, "type"), &type);
    return type;
}

/* Accepts "years" for "year", and so on. The width is a separate argument. */
static status name_transform(struct scan_binder *binder, struct str function, int64_t width,
                             struct lake_transform *out)
{
    static const char *const plurals[] = {"years", "months", "days", "hours"};
    struct str text = function;
    for (size_t i = 0; i < COUNTOF(plurals); i++)
        if (str_eq_nocase(function, str_from(plurals[i])))
            text = str_slice(function, 0, function.size - 1);
    if (width > 0)
        text = arena_printf(binder->arena, "%.*s[%lld]", STR_ARG(function), (long long)width);
    if (text.data == NULL)
        return NO_MEMORY(binder->diag);
    *out = lake_transform_parse(text);
    if (out->kind == LAKE_OTHER || out->kind == LAKE_VOID)
        return FAIL(binder->diag, UNSUPPORTED,
                    "A filter applies '%.*s', which is not a partition transform",
                    (int)(function.size > 100 ? 100 : function.size), function.data);
    return OK;
}

static status read_apply(struct scan_binder *binder, const struct json *json, struct term *out)
{
    const struct json *function = json_get(json, "function");
    const struct json *argument;
    struct json_iter iter = json_iter(json_get(json, "arguments"));
    struct str name;
    int64_t width = 0;
    if (!json_as_str(function, &name))
        return FAIL(binder->diag, UNSUPPORTED,
                    "A filter applies a function of a catalog, which is not a partition transform");
    while (json_next(&iter, NULL, &argument)) {
        const struct json *literal =
            str_is(type_of(argument), "literal") ? json_get(argument, "value") : argument;
        if (!json_as_i64(literal, &width))
            TRY(read_reference(binder, argument, &out->field));
    }
    if (out->field == NULL)
        return FAIL(binder->diag, INVALID, "A function in a filter needs a reference");
    return name_transform(binder, name, width, &out->transform);
}

static status read_term(struct scan_binder *binder, const struct json *json, struct term *out)
{
    struct str type = type_of(json);
    struct str text;
    *out = (struct term){.transform = lake_transform_parse(STR("identity"))};
    if (str_is(type, "apply"))
        return read_apply(binder, json, out);
    if (!str_is(type, "transform"))
        return read_reference(binder, json, &out->field);
    TRY(json_need_str(json, "transform", "transform term", binder->diag, &text));
    TRY(name_transform(binder, text, 0, &out->transform));
    return read_reference(binder, json_get(json, "term"), &out->field);
}

/* --- predicates --- */

static status add_predicate(struct scan_binder *binder, const struct scan_predicate *made,
                            const struct scan_expr **out)
{
    ASSERT((made->test.op <= SCAN_NOT_NAN) == (made->test.count == 0));
    if (binder->predicate_count == SCAN_PREDICATES_MAX)
        return FAIL(binder->diag, ILLEGAL_ARGUMENT,
                    "A filter has more than %d predicates; \"in\" takes any number of values",
                    SCAN_PREDICATES_MAX);
    if (!ARENA_GROW(binder->arena, binder->predicates, binder->predicate_count,
                    binder->predicate_capacity))
        return NO_MEMORY(binder->diag);
    struct scan_predicate *predicate = ARENA_NEW(binder->arena, struct scan_predicate);
    struct scan_expr *expr = ARENA_NEW(binder->arena, struct scan_expr);
    if (predicate == NULL || expr == NULL)
        return NO_MEMORY(binder->diag);
    *predicate = *made;
    predicate->index = binder->predicate_count;
    binder->predicates[binder->predicate_count++] = predicate;
    *expr = (struct scan_expr){.kind = SCAN_PREDICATE, .predicate = predicate};
    *out = expr;
    return OK;
}

/* Handles a comparison with a number outside the range of the column's type. */
static status out_of_range(struct scan_binder *binder, struct scan_predicate *made,
                           enum lake_fit fit, const struct scan_expr **out)
{
    ASSERT(fit != LAKE_FITS);
    enum scan_op op = made->test.op;
    bool less = op == SCAN_LT || op == SCAN_LT_EQ;
    bool greater = op == SCAN_GT || op == SCAN_GT_EQ;
    bool all = fit == LAKE_ABOVE ? less : greater;
    made->test = (struct scan_test){.op = SCAN_NOT_NULL, .type = made->test.type};
    if (all)
        return add_predicate(binder, made, out);
    *out = op == SCAN_NOT_EQ ? &scan_expr_true : &scan_expr_false;
    return OK;
}

static const struct json *literal_of(const struct json *json)
{
    return str_is(type_of(json), "literal") ? json_get(json, "value") : json;
}

/* Completes a date to a timestamp at the start of that day. */
static status complete_time(struct scan_binder *binder, struct lake_type type,
                            const struct json **literal)
{
    struct json_limits limits = json_limits_request();
    bool is_time = type.kind == SCHEMA_TIMESTAMPTZ || type.kind == SCHEMA_TIMESTAMPTZ_NS ||
                   type.kind == SCHEMA_TIMESTAMP || type.kind == SCHEMA_TIMESTAMP_NS;
    struct str text;
    int64_t days;
    if (!binder->is_typed_in || !is_time || !json_as_str(*literal, &text) ||
        !lake_date_parse(text, &days))
        return OK;
    text = arena_printf(binder->arena, "\"%.*sT00:00:00\"", STR_ARG(text));
    return text.data == NULL ? NO_MEMORY(binder->diag)
                             : json_parse(binder->arena, text, &limits, binder->diag, literal);
}

static status unquote_number(struct scan_binder *binder, struct lake_type type,
                             const struct json **literal)
{
    struct str text;
    int64_t number = 0;
    if (!binder->is_typed_in || (type.kind != SCHEMA_INT && type.kind != SCHEMA_LONG) ||
        !json_as_str(*literal, &text) || !str_to_i64(text, &number))
        return OK;
    TRY(TEXT_PRINTF(binder->arena, text, binder->diag, "%lld", (long long)number));
    return json_parse_exactly(binder->arena, text, binder->diag, literal);
}

static status parse_literal(struct scan_binder *binder, struct lake_type type,
                            const struct json *json, struct lake_value *out, enum lake_fit *out_fit)
{
    const struct json *literal = literal_of(json);
    TRY(complete_time(binder, type, &literal));
    TRY(unquote_number(binder, type, &literal));
    return lake_value_parse(binder->arena, type, literal, binder->diag, out, out_fit);
}

static status make_comparison(struct scan_binder *binder, struct scan_predicate *made,
                              const struct json *literal, const struct scan_expr **out)
{
    struct lake_value *value = ARENA_NEW(binder->arena, struct lake_value);
    enum lake_fit fit;
    if (value == NULL)
        return NO_MEMORY(binder->diag);
    bool prefix = made->test.op == SCAN_STARTS_WITH || made->test.op == SCAN_NOT_STARTS_WITH;
    if (prefix && made->test.type.kind != SCHEMA_STRING)
        return FAIL(binder->diag, ILLEGAL_ARGUMENT,
                    "Cannot filter by a prefix: field '%.*s' is no string",
                    STR_ARG(made->field->full_name));
    if (json_is_null(literal))
        return FAIL(binder->diag, INVALID, "A comparison in a filter needs a value");
    TRY(parse_literal(binder, made->test.type, literal, value, &fit));
    if (fit != LAKE_FITS)
        return out_of_range(binder, made, fit, out);
    made->test.values = value;
    made->test.count = 1;
    return add_predicate(binder, made, out);
}

static status make_set(struct scan_binder *binder, struct scan_predicate *made,
                       const struct json *json, const struct scan_expr **out)
{
    const struct json *list = json_get(json, "values");
    if (str_is(type_of(list), "literals"))
        list = json_get(list, "values");
    if (!json_is(list, JSON_ARRAY))
        return FAIL(binder->diag, INVALID, "A set in a filter needs an array of values");
    struct lake_value *values = ARENA_ARRAY(binder->arena, struct lake_value, json_size(list) + 1);
    struct json_iter iter = json_iter(list);
    const struct json *item;
    size_t count = 0;
    if (values == NULL)
        return NO_MEMORY(binder->diag);
    while (json_next(&iter, NULL, &item)) {
        enum lake_fit fit;
        TRY(parse_literal(binder, made->test.type, item, &values[count], &fit));
        count += fit == LAKE_FITS;
    }
    count = scan_values_sort(made->test.type, values, count);
    bool positive = made->test.op == SCAN_IN;
    if (count == 0) {
        *out = positive ? &scan_expr_false : &scan_expr_true;
        return OK;
    }
    if (count == 1)
        made->test.op = positive ? SCAN_EQ : SCAN_NOT_EQ;
    made->test.values = values;
    made->test.count = count;
    return add_predicate(binder, made, out);
}

static status make_unary(struct scan_binder *binder, struct scan_predicate *made,
                         const struct scan_expr **out)
{
    bool nan = made->test.op == SCAN_IS_NAN || made->test.op == SCAN_NOT_NAN;
    if (nan && lake_class_of(made->test.type.kind) != LAKE_CLASS_F64)
        return FAIL(binder->diag, ILLEGAL_ARGUMENT,
                    "%s cannot be used with a non-floating-point column: '%.*s'",
                    made->test.op == SCAN_IS_NAN ? "isNaN" : "notNaN",
                    STR_ARG(made->field->full_name));
    return add_predicate(binder, made, out);
}

static status check_term(struct scan_binder *binder, const struct scan_predicate *made)
{
    const struct schema_field *field = made->field;
    bool unary = made->test.op <= SCAN_NOT_NULL;
    if (field->parent_id != -1 && !field->parent_is_struct)
        return FAIL(binder->diag, ILLEGAL_ARGUMENT,
                    "Cannot filter by '%.*s', which is in a list or map",
                    STR_ARG(field->full_name));
    if (!unary && lake_class_of(made->source.kind) == LAKE_CLASS_NONE)
        return FAIL(binder->diag, ILLEGAL_ARGUMENT, "Cannot compare '%.*s' of type %.*s",
                    STR_ARG(field->full_name), STR_ARG(field->type_text));
    if (made->term.kind != LAKE_IDENTITY && !lake_transform_takes(&made->term, made->source))
        return FAIL(binder->diag, ILLEGAL_ARGUMENT, "Cannot apply %.*s to '%.*s' of type %.*s",
                    STR_ARG(made->term.text), STR_ARG(field->full_name), STR_ARG(field->type_text));
    return OK;
}

static bool is_reference(const struct json *json)
{
    struct str type = type_of(json);
    return str_is(type, "reference") || str_is(type, "apply") || str_is(type, "transform");
}

static status parse_predicate(struct scan_binder *binder, const struct json *json, enum scan_op op,
                              bool negated, const struct scan_expr **out)
{
    const struct json *operand = json_get(json, "term");
    const struct json *literal = json_get(json, "value");
    bool compares = op >= SCAN_LT && op <= SCAN_NOT_STARTS_WITH;
    struct term term;
    if (operand == NULL)
        operand = json_get(json, compares ? "left" : "child");
    if (literal == NULL)
        literal = json_get(json, "right");
    if (compares && !is_reference(operand) && is_reference(literal)) {
        const struct json *kept = operand;
        operand = literal;
        literal = kept;
        op = ops[op].flipped;
    }
    if (operand == NULL)
        return FAIL(binder->diag, INVALID, "A predicate in a filter needs a term");
    TRY(read_term(binder, operand, &term));
    struct scan_predicate made = {.field = term.field, .term = term.transform};
    made.source = lake_type_of(term.field);
    made.test.op = negated ? ops[op].negated : op;
    made.test.type = lake_transform_result(&term.transform, made.source);
    TRY(check_term(binder, &made));
    if (made.test.op <= SCAN_NOT_NAN)
        return make_unary(binder, &made, out);
    if (made.test.op == SCAN_IN || made.test.op == SCAN_NOT_IN)
        return make_set(binder, &made, json, out);
    return make_comparison(binder, &made, literal, out);
}

/* --- expressions; nesting is bounded by the JSON's --- */

static status parse(struct scan_binder *binder, const struct json *json, bool negated,
                    const struct scan_expr **out);

static status parse_pair(struct scan_binder *binder, const struct json *json,
                         enum scan_expr_kind kind, bool negated, const struct scan_expr **out)
{
    const struct scan_expr *left;
    const struct scan_expr *right;
    enum scan_expr_kind other = kind == SCAN_AND ? SCAN_OR : SCAN_AND;
    TRY(parse(binder, json_get(json, "left"), negated, &left));
    TRY(parse(binder, json_get(json, "right"), negated, &right));
    *out = scan_expr_join(binder->arena, negated ? other : kind, left, right);
    return *out == NULL ? NO_MEMORY(binder->diag) : OK;
}

static status parse(struct scan_binder *binder, const struct json *json, bool negated,
                    const struct scan_expr **out)
{
    struct str type = type_of(json);
    bool truth = str_is(type, "true");
    if (json_as_bool(json, &truth) || truth || str_is(type, "false")) {
        *out = truth != negated ? &scan_expr_true : &scan_expr_false;
        return OK;
    }
    if (str_is(type, "literal"))
        return parse(binder, json_get(json, "value"), negated, out);
    if (str_is(type, "not"))
        return parse(binder, json_get(json, "child"), !negated, out);
    if (str_is(type, "and") || str_is(type, "or"))
        return parse_pair(binder, json, str_is(type, "and") ? SCAN_AND : SCAN_OR, negated, out);
    for (size_t op = 0; op < SCAN_OP_COUNT; op++)
        if (str_is(type, ops[op].name))
            return parse_predicate(binder, json, (enum scan_op)op, negated, out);
    return FAIL(binder->diag, INVALID, "Cannot parse an expression of type \"%.*s\"",
                (int)(type.size > 100 ? 100 : type.size), type.data);
}

status scan_expr_parse(struct scan_binder *binder, const struct json *json,
                       const struct scan_expr **out)
{
    if (!json_is_null(json))
        return parse(binder, json, false, out);
    *out = &scan_expr_true;
    return OK;
}

/* --- writing --- */

static void write_term(const struct scan_predicate *predicate, struct buf *out)
{
    if (predicate->term.kind == LAKE_IDENTITY) {
        json_write_string(out, predicate->field->full_name);
        return;
    }
    buf_str(out, STR("{\"type\":\"transform\",\"transform\":"));
    json_write_string(out, predicate->term.text);
    buf_str(out, STR(",\"term\":"));
    json_write_string(out, predicate->field->full_name);
    buf_byte(out, '}');
}

static void write_predicate(const struct scan_predicate *predicate, struct buf *out)
{
    const struct scan_test *test = &predicate->test;
    bool is_set = test->op == SCAN_IN || test->op == SCAN_NOT_IN;
    buf_printf(out, "{\"type\":\"%s\",\"term\":", ops[test->op].name);
    write_term(predicate, out);
    if (test->count > 0)
        buf_str(out, is_set ? STR(",\"values\":[") : STR(",\"value\":"));
    for (size_t i = 0; i < test->count; i++) {
        if (i > 0)
            buf_byte(out, ',');
        lake_value_write(test->type, &test->values[i], out);
    }
    buf_str(out, is_set ? STR("]}") : STR("}"));
}

void scan_expr_write(const struct scan_expr *expr, struct buf *out)
{
    switch (expr->kind) {
    case SCAN_TRUE: buf_str(out, STR("true")); return;
    case SCAN_FALSE: buf_str(out, STR("false")); return;
    case SCAN_AND:
    case SCAN_OR:
        buf_str(out, expr->kind == SCAN_AND ? STR("{\"type\":\"and\",\"left\":")
                                            : STR("{\"type\":\"or\",\"left\":"));
        scan_expr_write(expr->left, out);
        buf_str(out, STR(",\"right\":"));
        scan_expr_write(expr->right, out);
        buf_byte(out, '}');
        return;
    case SCAN_PREDICATE: write_predicate(expr->predicate, out); return;
    }
}

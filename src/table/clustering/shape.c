/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shape.c - reduces a filter to its shape.
 *
 * table/scan/expr.h cannot read the filter of a scan report, because engines replace each literal
 * by a text such as "(3-digit-int)", which does not have the column's type.
 */
#include "table/clustering/shape.h"

#include "base/words.h"
#include "table/clustering/keys.h"

enum { MILLION = 1000000 };
static const char *const test_names[CLUSTERING_TESTS] = {"equal", "between", "below", "above"};

static const struct {
    const char *name, *negation;
    enum clustering_test test;
} operators[] = {{"eq", "not-eq", CLUSTERING_EQUAL},
                 {"in", "not-in", CLUSTERING_EQUAL},
                 {"starts-with", "not-starts-with", CLUSTERING_BETWEEN},
                 {"lt", "gt-eq", CLUSTERING_BELOW},
                 {"lt-eq", "gt", CLUSTERING_BELOW},
                 {"gt", "lt-eq", CLUSTERING_ABOVE},
                 {"gt-eq", "lt", CLUSTERING_ABOVE}};

/* A long list of values is nearly as wide as a range. */
static struct clustering_term term_of(int32_t field_id, enum clustering_test test, size_t values)
{
    if (test == CLUSTERING_EQUAL && values <= CLUSTERING_VALUES_MAX)
        return (struct clustering_term){field_id, CLUSTERING_EQUAL, (uint16_t)u64_max(values, 1)};
    return (struct clustering_term){
        field_id, (uint16_t)(test == CLUSTERING_EQUAL ? CLUSTERING_BETWEEN : test), 0};
}

static struct clustering_term both_terms(struct clustering_term a, struct clustering_term b)
{
    if (a.test == CLUSTERING_EQUAL || b.test == CLUSTERING_EQUAL)
        return a.test == CLUSTERING_EQUAL ? a : b;
    return a.test == b.test ? a : term_of(a.field_id, CLUSTERING_BETWEEN, 0);
}

static void add_term(struct clustering_shape *shape, struct clustering_term term)
{
    size_t at = 0;
    while (at < shape->count && shape->terms[at].field_id < term.field_id)
        at++;
    if (at < shape->count && shape->terms[at].field_id == term.field_id) {
        shape->terms[at] = both_terms(shape->terms[at], term);
    } else if (shape->count < CLUSTERING_TERMS_MAX) {
        memmove(&shape->terms[at + 1], &shape->terms[at], (shape->count - at) * sizeof(term));
        shape->terms[at] = term;
        shape->count++;
    }
}

/* A file can be skipped only by a column that both alternatives test. */
static struct clustering_shape either(const struct clustering_shape *left,
                                      const struct clustering_shape *right)
{
    struct clustering_shape shape = {.count = 0};
    for (const struct clustering_term *a = left->terms; a < left->terms + left->count; a++)
        for (const struct clustering_term *b = right->terms; b < right->terms + right->count; b++) {
            unsigned wider = (unsigned)u64_max(a->test, b->test);
            bool is_all = u64_min(a->test, b->test) == CLUSTERING_BELOW && a->test != b->test;
            if (a->field_id == b->field_id && !is_all)
                add_term(&shape, term_of(a->field_id, (enum clustering_test)wider,
                                         (size_t)a->values + b->values));
        }
    return shape;
}

static const struct schema_field *field_of(const struct json *term, const struct schema *schema)
{
    struct str name = json_text(term, "name");
    int32_t id = -1;
    if (json_as_i32(json_get(term, "id"), &id))
        return schema_field_by_id(schema, id);
    (void)json_as_str(term, &name);
    const struct schema_field *field = schema_field_by_name(schema, name);
    for (size_t i = 0; field == NULL && name.size > 0 && i < schema_field_count(schema); i++)
        if (str_eq_nocase(schema_field_at(schema, i)->full_name, name))
            field = schema_field_at(schema, i);
    return field;
}

struct reading {
    const struct schema *schema;
    size_t predicates_left; /* A name that the schema lacks costs a search. */
};

/* Readers compare only a column itself with a file's bounds, and no transform of it. */
static struct clustering_shape predicate_of(struct reading *reading, const struct json *json,
                                            bool is_negated)
{
    struct clustering_shape shape = {.count = 0};
    const struct json *term = json_get(json, "term");
    const struct json *values = json_get(json, "values");
    if (reading->predicates_left == 0)
        return shape;
    reading->predicates_left--;
    term = term != NULL ? term : json_get(json, values != NULL ? "child" : "left");
    values = json_is(values, JSON_OBJECT) ? json_get(values, "values") : values;
    for (size_t i = 0; i < COUNTOF(operators); i++) {
        if (!str_is(json_text(json, "type"),
                    is_negated ? operators[i].negation : operators[i].name))
            continue;
        const struct schema_field *field = field_of(term, reading->schema);
        if (clustering_takes(field))
            add_term(&shape, term_of(field->id, operators[i].test, json_size(values)));
    }
    return shape;
}

/* The JSON's limit on nesting bounds the recursion. */
static struct clustering_shape read_shape(struct reading *reading, const struct json *json,
                                          bool is_negated)
{
    struct str type = json_text(json, "type");
    if (str_is(type, "not"))
        return read_shape(reading, json_get(json, "child"), !is_negated);
    if (!str_is(type, "and") && !str_is(type, "or"))
        return predicate_of(reading, json, is_negated);
    struct clustering_shape left = read_shape(reading, json_get(json, "left"), is_negated);
    struct clustering_shape right = read_shape(reading, json_get(json, "right"), is_negated);
    if (str_is(type, "or") != is_negated)
        return either(&left, &right);
    for (size_t i = 0; i < right.count; i++)
        add_term(&left, right.terms[i]);
    return left;
}

struct clustering_shape clustering_shape_of(const struct json *filter, const struct schema *schema)
{
    enum { PREDICATES_MAX = 200 };
    struct reading reading = {schema, PREDICATES_MAX};
    struct clustering_shape shape = read_shape(&reading, filter, false);
    /* Otherwise each length of a list would be a shape of its own. */
    for (struct clustering_term *term = shape.terms; term < shape.terms + shape.count; term++)
        while ((term->values & (term->values - 1)) != 0)
            term->values++;
    return shape;
}

bool clustering_shape_equal(const struct clustering_shape *a, const struct clustering_shape *b)
{
    return a->count == b->count && memcmp(a->terms, b->terms, a->count * sizeof(*a->terms)) == 0;
}

void clustering_shape_describe(const struct clustering_shape *shape, const struct schema *schema,
                               struct buf *out)
{
    static const char *const texts[CLUSTERING_TESTS] = {" = ?", " BETWEEN ? AND ?", " < ?", " > ?"};
    buf_str(out, shape->count == 0 ? STR("(no filter)") : STR(""));
    for (size_t i = 0; i < shape->count; i++) {
        const struct clustering_term *term = &shape->terms[i];
        const struct schema_field *field = schema_field_by_id(schema, term->field_id);
        buf_str(out, i > 0 ? STR(" AND ") : STR(""));
        buf_str(out, field != NULL ? field->full_name : STR("(dropped column)"));
        if (term->values > 1)
            buf_printf(out, " IN (up to %u values)", term->values);
        else
            buf_str(out, str_from(texts[term->test]));
    }
}

/* --- stored forms --- */

void clustering_shape_encode(const struct clustering_shape *shape, struct buf *out)
{
    buf_varint(out, shape->count);
    for (size_t i = 0; i < shape->count; i++) {
        buf_varint(out, (uint32_t)shape->terms[i].field_id);
        buf_varint(out, shape->terms[i].test);
        buf_varint(out, shape->terms[i].values);
    }
}

struct clustering_shape clustering_shape_decode(struct cursor *in)
{
    struct clustering_shape shape = {.count = 0};
    uint64_t count = cursor_varint(in);
    in->failed |= count > CLUSTERING_TERMS_MAX;
    for (uint64_t i = 0; i < count && !in->failed; i++) {
        uint64_t id = cursor_varint(in);
        uint64_t test = cursor_varint(in);
        uint64_t values = cursor_varint(in);
        in->failed |= id > INT32_MAX || test >= CLUSTERING_TESTS;
        if (!in->failed)
            add_term(&shape, term_of((int32_t)id, (enum clustering_test)test, values));
    }
    return shape;
}

void clustering_shape_put(const struct clustering_shape *shape, const struct schema *schema,
                          struct json_writer *w)
{
    enum { FILTER_SHOWN_MAX = 400 };
    struct buf text;
    buf_init(&text, w->buf->arena, SIZE_MAX);
    clustering_shape_describe(shape, schema, &text);
    jw_put_str(w, "filter", str_cut(buf_view(&text), FILTER_SHOWN_MAX));
    jw_put_array(w, "terms");
    for (size_t i = 0; i < shape->count; i++) {
        jw_object(w);
        jw_put_i64(w, "field-id", shape->terms[i].field_id);
        jw_put_cstr(w, "test", test_names[shape->terms[i].test]);
        if (shape->terms[i].values > 1)
            jw_put_u64(w, "values", shape->terms[i].values);
        jw_end(w);
    }
    jw_end(w);
}

struct clustering_shape clustering_shape_get(const struct json *object)
{
    struct clustering_shape shape = {.count = 0};
    const struct json *term = NULL;
    for (struct json_iter iter = json_iter(json_get(object, "terms"));
         json_next(&iter, NULL, &term);)
        for (unsigned test = 0; test < CLUSTERING_TESTS; test++) {
            int32_t id = -1;
            if (str_is(json_text(term, "test"), test_names[test]) &&
                json_as_i32(json_get(term, "field-id"), &id) && id >= 0)
                add_term(&shape,
                         term_of(id, (enum clustering_test)test, json_u64_or(term, "values", 1)));
        }
    return shape;
}

void clustering_put_number(struct json_writer *w, const char *key, double number)
{
    const double most = (double)MILLION * MILLION;
    double bounded = number < most ? number : most;
    double rounded =
        number > 0 ? (double)(uint64_t)(bounded * MILLION + (double)1 / 2) / MILLION : 0;
    jw_put_raw(w, key, str_from(words_of_decimal(rounded).text));
}

double clustering_get_number(const struct json *object, const char *key)
{
    double number = 0;
    return json_as_double(json_get(object, key), &number) && number > 0 ? number : 0;
}

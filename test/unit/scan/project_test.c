/* SPDX-License-Identifier: Apache-2.0 */
/*
 * project_test.c - no row is lost: conditions, their projections and ranges against brute force.
 *
 * For random values, conditions and transforms: a row that meets a condition has a partition value
 * that meets the inclusive projection, a partition value that meets the strict one has no row that
 * does not, and a range over values that hold a match is never refused. Partition values of times
 * before 1970 are also tried as old writers rounded them.
 */
#include "base/prng.h"
#include "table/scan/filter.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

enum { ROUNDS = 400, ROWS = 24, SEED = 7 };

static const char schema_text[] =
    "{\"type\":\"struct\",\"schema-id\":0,\"fields\":["
    "{\"id\":1,\"name\":\"i\",\"type\":\"int\",\"required\":false},"
    "{\"id\":2,\"name\":\"l\",\"type\":\"long\",\"required\":false},"
    "{\"id\":3,\"name\":\"s\",\"type\":\"string\",\"required\":false},"
    "{\"id\":4,\"name\":\"d\",\"type\":\"date\",\"required\":false},"
    "{\"id\":5,\"name\":\"t\",\"type\":\"timestamp\",\"required\":false},"
    "{\"id\":6,\"name\":\"n\",\"type\":\"decimal(9, 2)\",\"required\":false},"
    "{\"id\":7,\"name\":\"f\",\"type\":\"double\",\"required\":false},"
    "{\"id\":8,\"name\":\"b\",\"type\":\"binary\",\"required\":false},"
    "{\"id\":9,\"name\":\"x\",\"type\":\"fixed[2]\",\"required\":false},"
    "{\"id\":10,\"name\":\"u\",\"type\":\"uuid\",\"required\":false},"
    "{\"id\":11,\"name\":\"z\",\"type\":\"timestamptz\",\"required\":false},"
    "{\"id\":12,\"name\":\"h\",\"type\":\"time\",\"required\":false},"
    "{\"id\":13,\"name\":\"o\",\"type\":\"boolean\",\"required\":false},"
    "{\"id\":14,\"name\":\"p\",\"type\":\"float\",\"required\":false}]}";
enum { FIELDS = 14, FIELD_STRING = 3, FIELD_DATE = 4, FIELD_TIMESTAMP = 5, FIELD_ZONED = 11 };

static const char *const transforms[] = {"identity",    "bucket[3]", "truncate[1]", "truncate[2]",
                                         "truncate[7]", "year",      "month",       "day",
                                         "hour",        "void",      "unknown[1]"};
static const char *const hexes[] = {"",       "61", "6161", "6162",
                                    "616263", "FF", "FFFF", "6161616161616161"};
static const char *const texts[] = {"", "a", "aa", "ab", "abc", "b", "\xc3\xa9", "\xc3\xa9t"};

struct world {
    struct arena arena;
    struct schema *schema;
    struct prng prng;
};

static uint64_t below(struct world *world, uint64_t bound)
{
    return prng_below(&world->prng, bound);
}

static const struct json *json_of(struct world *world, struct str text)
{
    struct json_limits limits = json_limits_document();
    const struct json *json = NULL;
    struct diag diag = {.count = 0};
    status result = json_parse(&world->arena, text, &limits, &diag, &json);
    if (!is_ok(result))
        fail_msg("%s: %.*s", diag_message(&diag, result.code), STR_ARG(text));
    return json;
}

/* A value as JSON text; small ranges, so that equal ones are common. */
static struct str literal(struct world *world, int field)
{
    int64_t number = (int64_t)below(world, 41) - 20;
    switch (field) {
    case 1:
    case 2: return arena_printf(&world->arena, "%lld", (long long)number);
    case 3: return arena_printf(&world->arena, "\"%s\"", texts[below(world, COUNTOF(texts))]);
    case 4: return arena_printf(&world->arena, "%lld", (long long)(number * 17));
    case 5: return arena_printf(&world->arena, "%lld", (long long)(number * 31000000000 + number));
    case 6: return arena_printf(&world->arena, "\"%lld.%02d\"", (long long)number, 25);
    case 8: return arena_printf(&world->arena, "\"%s\"", hexes[below(world, COUNTOF(hexes))]);
    case 9:
        return arena_printf(&world->arena, "\"0%d0%d\"", (int)below(world, 3),
                            (int)below(world, 3));
    case 10:
        return arena_printf(&world->arena, "\"%d0000000-0000-0000-0000-00000000000%d\"",
                            (int)below(world, 10), (int)below(world, 3));
    case 11: return arena_printf(&world->arena, "%lld", (long long)(number * 31000000000 + number));
    case 12: return arena_printf(&world->arena, "%lld", (long long)(number + 20) * 3600000000);
    case 13: return number < 0 ? STR("false") : STR("true");
    default: return arena_printf(&world->arena, "%lld.5", (long long)(number % 3));
    }
}

/* The column, or now and then a part of its time: {year(d) < -1}. */
static struct str term_of(struct world *world, int field, const char *name, struct str values[3])
{
    static const char *const parts[] = {"year", "month", "day", "hour"};
    bool has_parts = field == FIELD_DATE || field == FIELD_TIMESTAMP || field == FIELD_ZONED;
    if (!has_parts || below(world, 3) != 0)
        return arena_printf(&world->arena, "\"%s\"", name);
    for (size_t i = 0; i < 3; i++)
        values[i] = arena_printf(&world->arena, "%d", (int)below(world, 7) - 3);
    return arena_printf(&world->arena,
                        "{\"type\":\"transform\",\"transform\":\"%s\",\"term\":\"%s\"}",
                        parts[below(world, field == FIELD_DATE ? 3 : 4)], name);
}

static const struct scan_expr *predicate(struct world *world, int field)
{
    static const char *const names[FIELDS] = {"i", "l", "s", "d", "t", "n", "f",
                                              "b", "x", "u", "z", "h", "o", "p"};
    static const char *const ops[] = {"lt", "lt-eq",  "gt",          "gt-eq",
                                      "eq", "not-eq", "starts-with", "not-starts-with"};
    struct arena *arena = &world->arena;
    uint64_t kind = below(world, 10);
    struct str values[3];
    struct str text;
    for (size_t i = 0; i < COUNTOF(values); i++)
        values[i] = literal(world, field);
    struct str term = term_of(world, field, names[field - 1], values);
    if (kind == 0)
        text = arena_printf(arena, "{\"type\":\"%s\",\"term\":%.*s}",
                            below(world, 2) == 0 ? "is-null" : "not-null", STR_ARG(term));
    else if (kind < 3)
        text = arena_printf(arena, "{\"type\":\"%s\",\"term\":%.*s,\"values\":[%.*s,%.*s,%.*s]}",
                            kind == 1 ? "in" : "not-in", STR_ARG(term), STR_ARG(values[0]),
                            STR_ARG(values[1]), STR_ARG(values[2]));
    else
        text = arena_printf(arena, "{\"type\":\"%s\",\"term\":%.*s,\"value\":%.*s}",
                            ops[below(world, field == FIELD_STRING ? 8 : 6)], STR_ARG(term),
                            STR_ARG(values[0]));
    struct diag diag = {.count = 0};
    struct scan_binder binder = {
        .arena = arena, .schema = world->schema, .case_sensitive = true, .diag = &diag};
    const struct scan_expr *expr = NULL;
    status result = scan_expr_parse(&binder, json_of(world, text), &expr);
    if (!is_ok(result))
        fail_msg("%s: %.*s", diag_message(&diag, result.code), STR_ARG(text));
    return expr;
}

struct row {
    bool is_null;
    struct lake_value value;
};

static void make_rows(struct world *world, int field, struct lake_type type, struct row *rows)
{
    for (size_t i = 0; i < ROWS; i++) {
        enum lake_fit fit;
        rows[i].is_null = below(world, 8) == 0;
        const struct json *json = json_of(world, literal(world, field));
        assert_true(is_ok(lake_value_parse(&world->arena, type, json, NULL, &rows[i].value, &fit)));
    }
}

static bool meets_condition(const struct scan_predicate *condition, const struct row *row)
{
    struct lake_value value;
    if (!row->is_null)
        assert_true(lake_transform_apply(&condition->term, condition->source, &row->value, &value));
    return scan_test_value(&condition->test, row->is_null ? NULL : &value);
}

/* Iceberg up to 0.10 rounded towards 1970: 10 o'clock of 1969-12-31 was on day 0. */
static bool may_be_stored_higher(const struct lake_transform *transform, struct lake_type source,
                                 const struct lake_value *value)
{
    bool is_part = transform->kind >= LAKE_YEAR && transform->kind <= LAKE_HOUR;
    bool is_rounded = transform->kind != LAKE_DAY || source.kind != SCHEMA_DATE;
    return value != NULL && is_part && is_rounded && value->i64 < 0;
}

static void check_projections(struct world *world, const struct scan_predicate *condition,
                              const struct row *rows)
{
    struct lake_transform transform =
        lake_transform_parse(str_from(transforms[below(world, COUNTOF(transforms))]));
    struct scan_test inclusive;
    struct scan_test strict;
    bool has_inclusive = scan_project_inclusive(&world->arena, &transform, condition, &inclusive);
    bool has_strict = scan_project_strict(&world->arena, &transform, condition, &strict);
    for (size_t i = 0; i < ROWS; i++) {
        struct lake_value moved;
        const struct lake_value *value = rows[i].is_null ? NULL : &rows[i].value;
        bool meets = meets_condition(condition, &rows[i]);
        if (value != NULL && !lake_transform_apply(&transform, condition->source, value, &moved))
            continue;
        const struct lake_value *partition = value == NULL ? NULL : &moved;
        int stored = may_be_stored_higher(&transform, condition->source, partition) ? 2 : 1;
        for (; stored > 0; stored--, moved.i64++) {
            if (meets && has_inclusive)
                assert_true(scan_test_value(&inclusive, partition));
            if (has_strict && scan_test_value(&strict, partition))
                assert_true(meets);
        }
    }
}

static void check_range(const struct scan_predicate *condition, const struct row *rows)
{
    struct scan_range range = {.may_null = false};
    bool any = false;
    for (size_t i = 0; i < ROWS / 8; i++) {
        const struct lake_value *value = &rows[i].value;
        any |= scan_test_value(&condition->test, rows[i].is_null ? NULL : value);
        range.may_null |= rows[i].is_null;
        if (rows[i].is_null)
            continue;
        range.may_value = true;
        if (!range.has_lower || lake_value_compare(condition->test.type, value, &range.lower) < 0)
            range.lower = *value;
        if (!range.has_upper || lake_value_compare(condition->test.type, value, &range.upper) > 0)
            range.upper = *value;
        range.has_lower = range.has_upper = true;
    }
    if (any)
        assert_true(scan_test_range(&condition->test, &range));
}

static void no_row_is_lost(void **state)
{
    (void)state;
    struct world world;
    size_t conditions = 0;
    prng_init(&world.prng, SEED);
    for (int round = 0; round < ROUNDS; round++) {
        arena_init(&world.arena, allocator_heap(), 64 << 20);
        struct row rows[ROWS] = {0};
        assert_true(is_ok(schema_parse(&world.arena, json_of(&world, str_from(schema_text)), NULL,
                                       &world.schema)));
        for (int field = 1; field <= FIELDS; field++) {
            const struct scan_expr *expr = predicate(&world, field);
            if (expr->kind != SCAN_PREDICATE)
                continue;
            conditions++;
            make_rows(&world, field, expr->predicate->source, rows);
            for (int i = 0; i < 8; i++)
                check_projections(&world, expr->predicate, rows);
            if (expr->predicate->term.kind == LAKE_IDENTITY)
                check_range(expr->predicate, rows);
        }
        arena_deinit(&world.arena);
    }
    assert_true(conditions > ROUNDS);
}

/* A file with the numbers 1 to 3, and as many NaNs as it says, if it says that. */
static void nans_are_above_all_numbers(void **state)
{
    static const struct {
        enum scan_op op;
        double value;
        bool without, with; /* NaNs */
    } rows[] = {{SCAN_GT, 5, false, true},     {SCAN_GT_EQ, 5, false, true},
                {SCAN_GT, 2, true, true},      {SCAN_LT, 0, false, false},
                {SCAN_LT_EQ, 0, false, false}, {SCAN_EQ, 5, false, false},
                {SCAN_IS_NAN, 0, false, true}};
    static const double bounds[] = {1, 3};
    struct lake_type type = lake_type_simple(SCHEMA_DOUBLE);
    struct scan_metric metric = {.has_values = true,
                                 .values = 10,
                                 .has_nulls = true,
                                 .has_lower = true,
                                 .has_upper = true,
                                 .lower = {(const char *)&bounds[0], sizeof(double)},
                                 .upper = {(const char *)&bounds[1], sizeof(double)}};
    (void)state;
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        struct lake_value value = {.f64 = rows[i].value};
        struct scan_test test = {.op = rows[i].op, .type = type, .values = &value, .count = 1};
        struct scan_range range;
        for (int64_t nans = -1; nans <= 1; nans++) {
            metric.has_nans = nans >= 0;
            metric.nans = nans;
            scan_metric_range(&metric, type, &range);
            assert_int_equal(scan_test_range(&test, &range),
                             nans == 0 ? rows[i].without : rows[i].with);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(no_row_is_lost),
                                       cmocka_unit_test(nans_are_above_all_numbers)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * project.c - projects and evaluates conditions (see project.h).
 *
 * Truncation and the date transforms keep the order: a <= b implies T(a) <= T(b). So comparisons
 * have both projections. Buckets keep only equality. For discrete values, x < v is the same as x <=
 * v - 1, which gives a tighter projection.
 *
 * Engines do not agree whether -0.0 is below 0.0. So a projected comparison with a zero float must
 * hold in both cases.
 *
 * Times before 1970: Iceberg up to 0.10 rounded years, months, days and hours towards 1970. So a
 * negative value may be stored correctly or as the next higher one, and a stored 0 may mean -1. The
 * files do not tell which writer made a partition, so both cases must match (see widen). Days of
 * date columns are not rounded and were always right.
 */
#include "table/scan/project.h"

#include <math.h>

static bool keeps_order(enum lake_transform_kind kind)
{
    return kind == LAKE_TRUNCATE || kind == LAKE_YEAR || kind == LAKE_MONTH || kind == LAKE_DAY ||
           kind == LAKE_HOUR;
}

static bool is_discrete(struct lake_type type)
{
    enum lake_class class_of = lake_class_of(type.kind);
    return class_of == LAKE_CLASS_I64 || class_of == LAKE_CLASS_DECIMAL;
}

/* *out = value + by, which is 1 or -1. False: the result is out of range. */
static bool neighbour(struct lake_type type, const struct lake_value *value, int by,
                      struct lake_value *out)
{
    ASSERT((by == 1 || by == -1) && is_discrete(type));
    if (type.kind == SCHEMA_DECIMAL)
        return !__builtin_add_overflow(value->decimal, (lake_i128)by, &out->decimal);
    return !__builtin_add_overflow(value->i64, (int64_t)by, &out->i64);
}

static bool is_zero_float(const struct scan_test *test)
{
    for (size_t i = 0; i < test->count && lake_class_of(test->type.kind) == LAKE_CLASS_F64; i++)
        if (fpclassify(test->values[i].f64) == FP_ZERO)
            return true;
    return false;
}

/* Whether the partition field has exactly the values of the predicate's term. */
static bool is_exact(const struct lake_transform *transform, const struct scan_predicate *predicate)
{
    return transform->kind == predicate->term.kind && transform->width == predicate->term.width &&
           transform->kind != LAKE_VOID && transform->kind != LAKE_OTHER;
}

static bool exact_inclusive(const struct scan_test *test, struct scan_test *out)
{
    *out = *test;
    if (!is_zero_float(test))
        return true;
    if (test->op == SCAN_LT)
        out->op = SCAN_LT_EQ;
    else if (test->op == SCAN_GT)
        out->op = SCAN_GT_EQ;
    return test->op != SCAN_NOT_EQ && test->op != SCAN_NOT_IN;
}

/* Applies the transform to all values. Sorts them again, since several may become equal. */
static bool transform_values(struct arena *arena, const struct lake_transform *transform,
                             const struct scan_predicate *predicate, enum scan_op op,
                             struct scan_test *out)
{
    const struct scan_test *test = &predicate->test;
    struct lake_value *values = ARENA_ARRAY(arena, struct lake_value, test->count + 1);
    if (values == NULL)
        return false;
    for (size_t i = 0; i < test->count; i++)
        if (!lake_transform_apply(transform, predicate->source, &test->values[i], &values[i]))
            return false;
    *out = (struct scan_test){
        .op = op, .type = lake_transform_result(transform, predicate->source), .values = values};
    out->count = scan_values_sort(out->type, values, test->count);
    if (out->count == 1 && op == SCAN_IN)
        out->op = SCAN_EQ;
    else if (out->count == 1 && op == SCAN_NOT_IN)
        out->op = SCAN_NOT_EQ;
    return true;
}

/* Applies the transform to the predicate's only value, after moving it by `by`. */
static bool transform_moved(struct arena *arena, const struct lake_transform *transform,
                            const struct scan_predicate *predicate, int by, enum scan_op op,
                            struct scan_test *out)
{
    struct scan_predicate moved = *predicate;
    struct lake_value value;
    ASSERT(predicate->test.count == 1);
    if (by != 0 && !neighbour(predicate->source, &predicate->test.values[0], by, &value))
        return false;
    if (by != 0)
        moved.test.values = &value;
    return transform_values(arena, transform, &moved, op, out);
}

/* Exact unless the prefix is longer than the truncated values. */
static bool project_prefix(struct arena *arena, const struct lake_transform *transform,
                           const struct scan_predicate *predicate, struct scan_test *out)
{
    ASSERT(predicate->test.count == 1 && predicate->test.type.kind == SCHEMA_STRING);
    bool positive = predicate->test.op == SCAN_STARTS_WITH;
    size_t length = lake_utf8_count(predicate->test.values[0].bytes);
    if (transform->kind != LAKE_TRUNCATE)
        return false;
    if (length < transform->width) {
        *out = predicate->test;
        return true;
    }
    return transform_values(arena, transform, predicate, positive ? SCAN_EQ : SCAN_NOT_EQ, out);
}

/* Adds to each negative value the next higher one, which old writers may have stored for it. */
static bool add_stored(struct arena *arena, struct scan_test *test)
{
    struct lake_value *values = ARENA_ARRAY(arena, struct lake_value, test->count * 2);
    size_t count = 0;
    if (values == NULL)
        return false;
    for (size_t i = 0; i < test->count; i++) {
        values[count++] = test->values[i];
        if (test->values[i].i64 < 0)
            values[count++].i64 = test->values[i].i64 + 1;
    }
    test->values = values;
    test->count = scan_values_sort(test->type, values, count);
    if (test->count > 1 && test->op == SCAN_EQ)
        test->op = SCAN_IN;
    else if (test->count > 1 && test->op == SCAN_NOT_EQ)
        test->op = SCAN_NOT_IN;
    return true;
}

static bool raise_value(struct arena *arena, struct scan_test *test)
{
    ASSERT(test->count == 1);
    struct lake_value *value = ARENA_NEW(arena, struct lake_value);
    if (value == NULL)
        return false;
    value->i64 = test->values[0].i64 + 1;
    test->values = value;
    return true;
}

/* Widens a condition on a date transform, so that it also matches the values of old writers. A
 * strict projection is the opposite of the inclusive projection of the opposite condition. */
static bool widen(struct arena *arena, const struct lake_transform *transform,
                  struct lake_type source, bool strict, struct scan_test *test)
{
    bool rounds = transform->kind == LAKE_YEAR || transform->kind == LAKE_MONTH ||
                  transform->kind == LAKE_HOUR ||
                  (transform->kind == LAKE_DAY && source.kind != SCHEMA_DATE);
    if (!rounds || test->count == 0)
        return true;
    int64_t first = test->values[0].i64; /* the lowest */
    switch ((int)test->op) {
    case SCAN_LT: return strict || first > 0 || raise_value(arena, test);
    case SCAN_LT_EQ: return strict || first >= 0 || raise_value(arena, test);
    case SCAN_GT: return !strict || first >= 0 || raise_value(arena, test);
    case SCAN_GT_EQ: return !strict || first > 0 || raise_value(arena, test);
    case SCAN_EQ:
    case SCAN_IN: return strict ? first > 0 : add_stored(arena, test);
    case SCAN_NOT_EQ:
    case SCAN_NOT_IN: return strict ? add_stored(arena, test) : first > 0;
    default: return true;
    }
}

static bool project_inclusive(struct arena *arena, const struct lake_transform *transform,
                              const struct scan_predicate *predicate, struct scan_test *out)
{
    const struct scan_test *test = &predicate->test;
    bool ordered = keeps_order(transform->kind);
    bool discrete = is_discrete(predicate->source);
    if (is_exact(transform, predicate))
        return exact_inclusive(test, out);
    if (predicate->term.kind != LAKE_IDENTITY || (!ordered && transform->kind != LAKE_BUCKET))
        return false;
    switch (test->op) {
    case SCAN_IS_NULL:
    case SCAN_NOT_NULL:
        *out = (struct scan_test){.op = test->op,
                                  .type = lake_transform_result(transform, predicate->source)};
        return true;
    case SCAN_EQ:
    case SCAN_IN: return transform_values(arena, transform, predicate, test->op, out);
    case SCAN_LT:
        return ordered &&
               transform_moved(arena, transform, predicate, discrete ? -1 : 0, SCAN_LT_EQ, out);
    case SCAN_GT:
        return ordered &&
               transform_moved(arena, transform, predicate, discrete ? 1 : 0, SCAN_GT_EQ, out);
    case SCAN_LT_EQ:
    case SCAN_GT_EQ: return ordered && transform_values(arena, transform, predicate, test->op, out);
    case SCAN_STARTS_WITH: return project_prefix(arena, transform, predicate, out);
    case SCAN_NOT_STARTS_WITH:
        return lake_utf8_count(test->values[0].bytes) <= transform->width &&
               project_prefix(arena, transform, predicate, out);
    case SCAN_IS_NAN:
    case SCAN_NOT_NAN:
    case SCAN_NOT_EQ:
    case SCAN_NOT_IN: return false;
    }
    return false;
}

static bool project_strict(struct arena *arena, const struct lake_transform *transform,
                           const struct scan_predicate *predicate, struct scan_test *out)
{
    const struct scan_test *test = &predicate->test;
    bool ordered = keeps_order(transform->kind);
    bool discrete = is_discrete(predicate->source);
    if (is_exact(transform, predicate)) {
        *out = *test;
        return !is_zero_float(test);
    }
    if (predicate->term.kind != LAKE_IDENTITY || (!ordered && transform->kind != LAKE_BUCKET))
        return false;
    switch (test->op) {
    case SCAN_IS_NULL:
    case SCAN_NOT_NULL:
        *out = (struct scan_test){.op = test->op,
                                  .type = lake_transform_result(transform, predicate->source)};
        return true;
    case SCAN_NOT_EQ:
    case SCAN_NOT_IN: return transform_values(arena, transform, predicate, test->op, out);
    case SCAN_LT: return ordered && transform_values(arena, transform, predicate, SCAN_LT, out);
    case SCAN_GT: return ordered && transform_values(arena, transform, predicate, SCAN_GT, out);
    case SCAN_LT_EQ:
        return ordered &&
               transform_moved(arena, transform, predicate, discrete ? 1 : 0, SCAN_LT, out);
    case SCAN_GT_EQ:
        return ordered &&
               transform_moved(arena, transform, predicate, discrete ? -1 : 0, SCAN_GT, out);
    case SCAN_STARTS_WITH:
        return lake_utf8_count(test->values[0].bytes) <= transform->width &&
               project_prefix(arena, transform, predicate, out);
    case SCAN_NOT_STARTS_WITH: return project_prefix(arena, transform, predicate, out);
    case SCAN_IS_NAN:
    case SCAN_NOT_NAN:
    case SCAN_EQ:
    case SCAN_IN: return false;
    }
    return false;
}

bool scan_project_inclusive(struct arena *arena, const struct lake_transform *transform,
                            const struct scan_predicate *predicate, struct scan_test *out)
{
    return project_inclusive(arena, transform, predicate, out) &&
           widen(arena, transform, predicate->source, false, out);
}

bool scan_project_strict(struct arena *arena, const struct lake_transform *transform,
                         const struct scan_predicate *predicate, struct scan_test *out)
{
    return project_strict(arena, transform, predicate, out) &&
           widen(arena, transform, predicate->source, true, out);
}

/* --- evaluation --- */

/* Returns the index of the first value that is not below `value`. */
static size_t first_not_below(const struct scan_test *test, const struct lake_value *value)
{
    size_t low = 0;
    size_t high = test->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (lake_value_compare(test->type, &test->values[middle], value) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool is_member(const struct scan_test *test, const struct lake_value *value)
{
    size_t at = first_not_below(test, value);
    return at < test->count && lake_value_compare(test->type, &test->values[at], value) == 0;
}

static bool has_prefix(const struct scan_test *test, const struct lake_value *value)
{
    return str_starts(value->bytes, test->values[0].bytes);
}

/* Evaluates a condition without a value, or on null or NaN. */
static bool test_special(const struct scan_test *test, bool is_null, bool is_nan)
{
    switch ((int)test->op) {
    case SCAN_IS_NULL: return is_null;
    case SCAN_NOT_NULL: return !is_null;
    case SCAN_IS_NAN: return is_nan;
    case SCAN_NOT_NAN: return !is_nan;
    default:
        return test->op == SCAN_NOT_EQ || test->op == SCAN_NOT_IN ||
               test->op == SCAN_NOT_STARTS_WITH;
    }
}

bool scan_test_value(const struct scan_test *test, const struct lake_value *value)
{
    bool is_nan = value != NULL && lake_value_is_nan(test->type, value);
    if (value == NULL || test->op <= SCAN_NOT_NAN)
        return test_special(test, value == NULL, is_nan);
    /* Engines order NaN differently. So a NaN partition may match any comparison by order. */
    if (is_nan)
        return test->op != SCAN_EQ && test->op != SCAN_IN;
    ASSERT(test->count == 1 || test->op == SCAN_IN || test->op == SCAN_NOT_IN);
    int order = test->count == 1 ? lake_value_compare(test->type, value, &test->values[0]) : 0;
    switch ((int)test->op) {
    case SCAN_LT: return order < 0;
    case SCAN_LT_EQ: return order <= 0;
    case SCAN_GT: return order > 0;
    case SCAN_GT_EQ: return order >= 0;
    case SCAN_EQ: return order == 0;
    case SCAN_NOT_EQ: return order != 0;
    case SCAN_STARTS_WITH: return has_prefix(test, value);
    case SCAN_NOT_STARTS_WITH: return !has_prefix(test, value);
    case SCAN_IN: return is_member(test, value);
    case SCAN_NOT_IN: return !is_member(test, value);
    default: return true;
    }
}

void scan_range_bounds(struct lake_type type, struct str lower, bool has_lower, struct str upper,
                       bool has_upper, struct scan_range *range)
{
    range->has_lower = has_lower && lake_value_from_bound(type, lower, &range->lower) &&
                       !lake_value_is_nan(type, &range->lower);
    range->has_upper = has_upper && lake_value_from_bound(type, upper, &range->upper) &&
                       !lake_value_is_nan(type, &range->upper);
    /* Writers order uuids by signed or by unsigned halves. So the bounds are only certain when
     * they are equal. */
    bool alone = range->has_lower && range->has_upper &&
                 lake_value_compare(type, &range->lower, &range->upper) == 0;
    if (type.kind == SCHEMA_UUID && !alone)
        range->has_lower = range->has_upper = false;
}

static bool in_range(const struct scan_test *test, const struct scan_range *range)
{
    size_t at = range->has_lower ? first_not_below(test, &range->lower) : 0;
    return at < test->count &&
           (!range->has_upper ||
            lake_value_compare(test->type, &test->values[at], &range->upper) <= 0);
}

/* Whether some text between the bounds begins with the prefix. */
static bool range_has_prefix(const struct scan_test *test, const struct scan_range *range)
{
    struct str prefix = test->values[0].bytes;
    if (range->has_upper && str_cmp(range->upper.bytes, prefix) < 0)
        return false;
    struct str lower = range->has_lower ? range->lower.bytes : STR("");
    return str_cmp(str_slice(lower, 0, prefix.size < lower.size ? prefix.size : lower.size),
                   prefix) <= 0;
}

static bool range_compare(const struct scan_test *test, const struct scan_range *range)
{
    ASSERT(test->count == 1);
    bool zero = is_zero_float(test);
    bool below = test->op == SCAN_LT || test->op == SCAN_LT_EQ;
    bool strict = (test->op == SCAN_LT || test->op == SCAN_GT) && !zero;
    if (below ? !range->has_lower : !range->has_upper)
        return true;
    int order = below ? lake_value_compare(test->type, &range->lower, &test->values[0])
                      : lake_value_compare(test->type, &test->values[0], &range->upper);
    return strict ? order < 0 : order <= 0;
}

bool scan_test_range(const struct scan_test *test, const struct scan_range *range)
{
    bool some = range->may_value && !range->only_nan;
    /* Spark, DuckDB and PostgreSQL order NaN above all numbers. No bounds include NaN. */
    bool some_nan = range->may_value && range->may_nan;
    switch (test->op) {
    case SCAN_IS_NULL: return range->may_null;
    case SCAN_NOT_NULL: return range->may_value;
    case SCAN_IS_NAN: return some_nan;
    case SCAN_NOT_NAN: return range->may_null || some;
    case SCAN_LT:
    case SCAN_LT_EQ: return some && range_compare(test, range);
    case SCAN_GT:
    case SCAN_GT_EQ: return some_nan || (some && range_compare(test, range));
    case SCAN_EQ:
    case SCAN_IN: return some && in_range(test, range);
    case SCAN_STARTS_WITH: return some && range_has_prefix(test, range);
    case SCAN_NOT_STARTS_WITH:
        return range->may_null || !range->has_lower || !range->has_upper ||
               !has_prefix(test, &range->lower) || !has_prefix(test, &range->upper);
    case SCAN_NOT_EQ:
    case SCAN_NOT_IN: return true;
    }
    return true;
}

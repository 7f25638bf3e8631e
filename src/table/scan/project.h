/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * project.h - projects conditions on a column to conditions on its partition values, and evaluates
 * conditions on exact values and on ranges.
 *
 * Inclusive projection: if a row meets the condition, its partition value meets the projected one.
 * So a partition value that fails the projected condition rules out all its rows. Strict
 * projection: if a partition value meets the projected condition, all its rows meet the condition.
 * A null has the partition value null, and NaN has NaN.
 */
#include "table/scan/expr.h"

/* False: there is no projection, or the arena is exhausted. Values live in the arena. */
bool scan_project_inclusive(struct arena *arena, const struct lake_transform *transform,
                            const struct scan_predicate *predicate, struct scan_test *out);
bool scan_project_strict(struct arena *arena, const struct lake_transform *transform,
                         const struct scan_predicate *predicate, struct scan_test *out);

/* `value` is NULL for null. */
bool scan_test_value(const struct scan_test *test, const struct lake_value *value);

/* The known facts about a set of values. A missing bound means that any value is possible. */
struct scan_range {
    bool may_null;  /* null may be in the set */
    bool may_value; /* another value may be in the set */
    bool may_nan;
    bool only_nan; /* no values but NaN and null */
    bool has_lower, has_upper;
    struct lake_value lower, upper;
};
/* Reads bounds of the test's type from binary single values. An unreadable bound is left out. */
void scan_range_bounds(struct lake_type type, struct str lower, bool has_lower, struct str upper,
                       bool has_upper, struct scan_range *range);
/* False only when no value in the range can meet the condition. */
bool scan_test_range(const struct scan_test *test, const struct scan_range *range);

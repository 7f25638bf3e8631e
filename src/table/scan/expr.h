/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * expr.h - parses filters from both JSON forms, binds them to a schema, and writes them.
 *
 * A bound expression has no NOT: each negated predicate is replaced by its opposite. Columns are
 * identified by field-id. A predicate on null is false, except for not-eq, not-in, not-starts-with
 * and not-nan, as in Iceberg's evaluators.
 *
 * Spec: REST OpenAPI, "Expression" and "Predicate".
 */
#include "table/iceberg/transform.h"

enum scan_op {
    SCAN_IS_NULL,
    SCAN_NOT_NULL,
    SCAN_IS_NAN,
    SCAN_NOT_NAN,
    SCAN_LT,
    SCAN_LT_EQ,
    SCAN_GT,
    SCAN_GT_EQ,
    SCAN_EQ,
    SCAN_NOT_EQ,
    SCAN_STARTS_WITH,
    SCAN_NOT_STARTS_WITH,
    SCAN_IN,
    SCAN_NOT_IN
};
enum { SCAN_OP_COUNT = SCAN_NOT_IN + 1 };
enum { SCAN_PREDICATES_MAX = 10000 }; /* in one filter: each predicate is evaluated for each file */

/* One condition on one value. The values of IN and NOT_IN are sorted and distinct. */
struct scan_test {
    enum scan_op op;
    struct lake_type type;
    const struct lake_value *values;
    size_t count;
};
/* A condition on a column, or on the result of a transform of it. */
struct scan_predicate {
    size_t index; /* index in the filter's list of predicates */
    const struct schema_field *field;
    struct lake_type source;    /* of the column */
    struct lake_transform term; /* identity: the column itself */
    struct scan_test test;      /* of the term's type */
};

enum scan_expr_kind { SCAN_TRUE, SCAN_FALSE, SCAN_AND, SCAN_OR, SCAN_PREDICATE };
struct scan_expr {
    enum scan_expr_kind kind;
    const struct scan_expr *left;
    const struct scan_expr *right;
    const struct scan_predicate *predicate;
};

struct scan_binder {
    struct arena *arena;
    const struct schema *schema;
    bool case_sensitive;
    /* A person has written it: a date stands for a timestamp, and a number may be in quotes. */
    bool is_typed_in;
    struct diag *diag;
    size_t predicate_count;
    struct scan_predicate **predicates; /* by index */
    size_t predicate_capacity;
};
/*
 * Binds a filter to binder->schema. NULL or JSON null is TRUE. INVALID: not an expression;
 * ILLEGAL_ARGUMENT: an unknown column, or a literal of another type; UNSUPPORTED: a function that
 * is not a partition transform. The result lives in the arena and borrows the JSON.
 */
status scan_expr_parse(struct scan_binder *binder, const struct json *json,
                       const struct scan_expr **out);
/* Writes the deprecated form, which clients of all versions can read. true and false are bare. */
void scan_expr_write(const struct scan_expr *expr, struct buf *out);

extern const struct scan_expr scan_expr_true;
extern const struct scan_expr scan_expr_false;
/* Joins two expressions and simplifies the result. NULL: the arena is exhausted. */
const struct scan_expr *scan_expr_join(struct arena *arena, enum scan_expr_kind kind,
                                       const struct scan_expr *left, const struct scan_expr *right);

/* Sorts the values and removes duplicates. Returns how many are left. */
size_t scan_values_sort(struct lake_type type, struct lake_value *values, size_t count);

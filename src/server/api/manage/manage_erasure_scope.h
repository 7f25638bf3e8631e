/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * manage_erasure_scope.h - finds the tables of a new erasure.
 */
#include "state/catalog/erasure/erasure.h"

struct erasure_scope {
    /* The caller sets these. */
    struct catalog_warehouse warehouse;
    const struct catalog_ident *names; /* of tables, and of namespaces */
    size_t name_count;
    const struct json *filter; /* as Iceberg's expression */

    struct buf items;   /* of struct erasure_item */
    struct buf notes;   /* of struct str: sentences about tables that it cannot reach */
    struct buf columns; /* of struct str */
};

/*
 * Finds the named tables, those of the namespaces that have the filter's columns, their copies and
 * rejected tables, and the dropped ones among all these. It reads a row of every table of the
 * cluster, so it needs a pool thread. ILLEGAL_ARGUMENT: the filter does not fit a named table, or
 * no table at all.
 */
status erasure_scope_find(struct catalog_context *context, struct erasure_scope *scope);

/* How the filter fits one table. */
struct erasure_fit {
    struct str fields;    /* as in struct erasure_item; empty: the filter does not fit */
    struct str misfit;    /* why not; it may quote the filter */
    bool has_other_types; /* The table has all the columns, though. */
    bool has_other_names; /* Only an earlier schema has them. */
    bool skips_dropped;   /* A dropped column has one of the names, and cannot be searched. */
};
/* manage_erasure_fit.c. The texts are in the context's arena. */
status erasure_fit_filter(struct catalog_context *context, const struct erasure_scope *scope,
                          struct erasure_place place, struct erasure_fit *out);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * dropped.h - binds a condition so that it also tests the dropped columns that had its names.
 *
 * A dropped column counts only in rows where the present column of that name is null, because a
 * row with both values belongs to the present one. IS NULL never tests a dropped column, which all
 * later rows lack.
 */
#include "table/scan/expr.h"

enum { SCAN_DROPPED_MAX = 64 };

struct scan_dropped {
    /* Each has one dropped column, and the structs above it. */
    const struct schema *schemas[SCAN_DROPPED_MAX];
    size_t count;
    bool has_misfit; /* The binding sets it if a value does not fit such a column's type. */
};
/* `where` comes from scan_where_parse. It fails as scan_expr_parse does. */
status scan_dropped_bind(struct scan_binder *binder, const struct json *where,
                         struct scan_dropped *dropped, const struct scan_expr **out);
/* NULL: there is none. Letter case does not matter. */
const struct schema_field *scan_field_named(const struct schema *schema, struct str name);

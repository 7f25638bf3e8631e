/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * erase_filter.h - decides which rows an erasure means.
 *
 * A comparison with null is not true, as in SQL. A pipeline's rejected table has whole messages in
 * place of the columns, so there the filter's values are searched in the text of each message.
 */
#include "table/iceberg/table.h"
#include "table/scan/dropped.h"
#include "table/scan/filter.h"
#include "worker/duckdb/read_rows.h"

struct erase_filter {
    const struct scan_expr *expr;
    struct scan_filter bounds; /* rules out files; for messages it rules out none */
    bool has_messages;
    const struct str *literals;  /* for messages: the values of each predicate in turn, as text */
    const size_t *first_literal; /* by predicate */

    /* What to read of a file. */
    const struct schema *schema;
    struct scan_dropped dropped;
    const struct schema_field *columns[ENGINE_READ_COLUMNS_MAX];
    size_t column_count;
    struct str name_mapping;
};

/* `order` is the management API's object ErasureOrder. All lives in the arena, and borrows from the
 * table. ILLEGAL_ARGUMENT. */
status erase_filter_open(const struct json *order, const struct table *table, struct arena *arena,
                         struct diag *diag, struct erase_filter *out);

/* How the rows of a file are judged. */
struct erase_view {
    bool lacks_columns;  /* In a delete file, null may mean that the column is not there. */
    const int32_t *keys; /* Conditions on other columns are false. NULL: all count. */
    size_t key_count;
};
/* `cells` has the filter's columns. Any thread. */
bool erase_filter_matches(const struct erase_filter *filter, const struct erase_view *view,
                          const struct engine_cell *cells);
/* Whether the bounds of a manifest's entry are values that the filter asks for. */
bool erase_filter_is_in_bounds(const struct erase_filter *filter,
                               const struct manifest_entry *entry);

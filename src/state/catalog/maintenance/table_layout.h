/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * table_layout.h - a table's clustering keys, and what tarn has learned about better ones.
 *
 * The keys come from the table's property, or else from its compaction policy. With "auto" they are
 * those that tarn has chosen from the results of the task advise-layout.
 */
#include "state/catalog/maintenance/workload.h"
#include "table/clustering/keys.h"

struct table_layout {
    enum clustering_mode mode;
    struct clustering_keys keys;
    struct str problem;          /* why the declared keys cannot be used; empty: they can */
    const struct schema *schema; /* NULL if the table has neither keys nor a workload */
    struct workload *workload;   /* NULL: none */
    const struct json *advice;   /* the last result of advise-layout; NULL: none */
    const struct json *forecast; /* the result that has proposed the present keys; NULL: none */
    const struct json *row;      /* all that is stored; NULL: nothing */
};

/* The last advice, if it proposes keys that the table does not have; else NULL. It costs one lookup
 * for most tables, and so suits a report on all of them. */
status table_layout_proposal(struct catalog_context *context, uint32_t warehouse,
                             struct str warehouse_name, uint64_t table,
                             const struct catalog_ident *ident, const struct json **out);
/* Writes the members of the management API's object Layout that the catalog knows. */
status table_layout_write(const struct table_layout *layout, struct arena *arena, struct diag *diag,
                          struct json_writer *w);
/*
 * Keeps the result of a task advise-layout, and with "auto" decides on the keys. `is_asked`: a user
 * has made the task, so tarn does not wait for a week of queries. The table may be gone.
 */
status table_layout_advised(struct catalog_context *context, const struct json *input,
                            const struct json *result, bool is_asked);

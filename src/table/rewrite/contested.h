/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * contested.h - names that a column has now, but that the name mapping gives to a renamed or
 * dropped column. A new file without field ids would be read into the wrong column.
 */
#include "table/parquet/tree.h"
#include "table/schema/schema.h"

struct contested_name {
    struct contested_name *next;
    struct str name, full_name;
    struct str holder; /* today's name of the column that readers choose; empty: it was dropped */
    bool is_settled;   /* the table's owner has said that files mean that column */
};

/* The texts of the table's properties. Each may be empty. */
struct contested_properties {
    struct str mapping, converted, discarded;
};
/* The list lives in the arena, and borrows nothing. It is NULL for a mapping that no reader can
 * use. NOMEM. */
status contested_list(const struct schema *schema, const struct contested_properties *properties,
                      struct arena *arena, struct diag *diag, const struct contested_name **out);

/* The first name that the file may mean otherwise than readers take it, or NULL. `root` is NULL for
 * a file whose columns are unknown. */
const struct contested_name *contested_in_file(const struct contested_name *list,
                                               const struct parquet_node *root);

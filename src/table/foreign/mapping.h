/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * mapping.h - Iceberg's name mapping, by which its readers find the columns of a file without ids.
 *
 * It must name every column that such a file has. If one is missing, PyIceberg fails, and DuckDB
 * takes it for another column. So the mapping learns from the footers, and never forgets a name.
 */
#include "table/foreign/columns.h"
#include "table/parquet/tree.h"

/* Columns outside the table's schema that a compaction must write. A name may be empty. */
struct foreign_hidden {
    struct str names[2];
};
/* Writes the name mapping of bound columns. */
void foreign_write_mapping(const struct foreign_columns *columns,
                           const struct foreign_hidden *hidden, struct buf *out);
/* The id that a list of a name mapping gives to a name; 0: none. */
int32_t foreign_mapped_id(const struct json *names, struct str name);
/* Whether a bound column that the schema `before` lacks has a name that older files may have. */
bool foreign_revives_a_name(const struct foreign_column *parent, const struct schema *before);

/* Writes the names that a file has beyond the table's columns, as a mapping without ids. */
void foreign_write_extra_names(const struct foreign_column *root, const struct parquet_node *file,
                               struct buf *out);
/* Writes `mapping` with the names of another one. TOO_LARGE: it has too many names. */
status foreign_merge_mappings(const struct json *mapping, const struct json *more,
                              struct diag *diag, struct buf *out);

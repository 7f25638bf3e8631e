/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * read_rows.h - streams some columns of the live rows of data files, as typed values.
 */
#include "table/iceberg/value.h"
#include "worker/duckdb/engine.h"

enum { ENGINE_READ_COLUMNS_MAX = 64 };

struct engine_cell {
    bool is_null;
    struct lake_value value; /* of the column's type; bytes are borrowed during the call */
};
struct engine_row {
    size_t input;                    /* the file's index among the inputs */
    uint64_t position;               /* in the file; deleted rows count */
    const struct engine_cell *cells; /* one for each column that was asked for */
};
typedef status engine_take_row(void *context, const struct engine_row *row, struct diag *diag);

struct engine_read {
    const struct schema *schema; /* the table's current one; needed for fields inside structs */
    /* Fields of that schema; at least one. They have simple types, or are lists and maps, which
     * come as the library's JSON text. */
    const struct schema_field *const *columns;
    size_t column_count;
    struct str name_mapping; /* as in struct engine_rewrite */
    const struct engine_input *inputs;
    size_t input_count;
    engine_take_row *take;
    void *context;
    const struct schema *const *earlier; /* They have the structs above dropped columns. */
    size_t earlier_count;
};
/*
 * Calls `take` for each live row until it fails. The rows of a file come together and in their
 * order; files with equal columns come in the order of the inputs. The types of the table's other
 * columns do not matter. Fails like engine_rewrite.
 */
status engine_read_rows(struct engine *engine, const struct engine_read *read, struct diag *diag);

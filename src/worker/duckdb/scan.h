/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * scan.h - writes one SELECT for the live rows of all inputs, with the table's columns.
 */
#include "worker/duckdb/files.h"
#include "worker/duckdb/project.h"

/* Field-ids of the lineage columns in format version 3. */
enum { SCAN_LAST_UPDATED = 2147483539, SCAN_ROW_ID = 2147483540 };

struct scan {
    const struct column *table;
    const struct files *files;
    const struct engine_source *sources; /* of these files */
    size_t first_number; /* of the first file among all sources of the engine; 0 for data files */
    bool lineage;        /* adds the two lineage columns at the end */
    const struct engine_tracked *tracked; /* adds these columns after them; may be NULL */
    unsigned row_bits;                    /* not 0: adds the identity column, see below */
};
/*
 * The identity column has a file's number and, in the lower `row_bits`, a row's position in the
 * file. Its values sort rows in the order of the inputs. It is a BIGINT with SCAN_ROW_BITS, and
 * an INTEGER with fewer bits. An INTEGER makes sorting a third cheaper, but is valid only for
 * these files (scan_row_bits).
 */
enum { SCAN_ROW_BITS = 40, SCAN_SMALL_BITS = 31 };
unsigned scan_row_bits(const struct files *files);

/* Writes SELECT … with the columns o0, o1, …: the inputs' rows in their order. */
status scan_write(const struct scan *scan, struct arena *arena, struct diag *diag, struct buf *sql);
/* The index of the first tracked column. */
static inline size_t scan_tracked(const struct scan *scan)
{
    return scan->table->child_count + (scan->lineage ? 2 : 0);
}
/* The index of the identity column. */
static inline size_t scan_identity(const struct scan *scan)
{
    return scan_tracked(scan) + (scan->tracked != NULL ? ENGINE_TRACKED_COUNT : 0);
}

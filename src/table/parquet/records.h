/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * records.h - reads the values of one top-level struct column as JSON objects, row by row.
 */
#include "table/parquet/cells.h"

enum { PARQUET_RECORD_BYTES_MAX = 64 << 20 };

struct parquet_records {
    const struct parquet_file *file;
    struct parquet_source *source;
    const struct parquet_node *column;
    /* The fields to read, such as "path" or "stats.rows"; NULL ends the list. The first one is a
     * leaf that no record lacks. Nulls are left out of objects, but not of maps and lists. */
    const char *const *fields;
    /* Whether the record with this text in its first field is wanted. NULL: all are. */
    bool (*wants)(void *context, struct str first);
    /* `json` is borrowed during the call. CANCELLED ends the reading, as every failure does. */
    status (*take)(void *context, struct str json, struct diag *diag);
    void *context;
    /* A further struct to read, or NULL. It becomes a text with JSON, in which dates, times and
     * numbers have their usual forms, and values without such a form are left out. */
    const struct parquet_node *typed;
};
/* Fails as parquet_cells_next does. */
status parquet_records_read(const struct parquet_records *records, struct allocator *allocator,
                            struct diag *diag);

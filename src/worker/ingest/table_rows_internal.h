/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * table_rows_internal.h - what table_rows.c (manifests) and table_rows_read.c (files) share.
 */
#include "worker/ingest/table_rows.h"

struct kept_manifest;
struct table_rows {
    struct worker_task *task;
    struct allocator allocator;
    uint64_t used_bytes, memory_bytes; /* of the allocator */
    struct kept_manifest **kept;       /* sorted by id */
    size_t kept_count;
    struct arena arena;               /* of the last list */
    const struct remote_table *table; /* ... and its table */
    struct scan_specs specs;
    struct engine *engine; /* NULL: not started */
};

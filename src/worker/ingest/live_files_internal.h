/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * live_files_internal.h - what live_files.c (manifests) and live_files_read.c (files) share.
 */
#include "worker/ingest/live_files.h"

struct kept_manifest;
struct live_files {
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

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * layout_sample.h - a sample of some columns of a table, for the search for clustering keys.
 */
#include "table/clustering/search.h"
#include "worker/compact/compact_internal.h"

struct layout_sampling {
    struct compact_job *job; /* Its view is open. */
    uint64_t target_bytes;   /* of new files */
    uint64_t fetched_bytes_max;
    /* The caller names the columns. The rest are results. */
    struct clustering_sample sample;
    const struct lake_value **values[CLUSTERING_COLUMNS_MAX]; /* of each row; NULL: null */
    uint64_t partition_bytes; /* of the largest partition that was sampled */
};
/* The results live in the task's arena. The sample has no rows if the table has none in Parquet. */
status layout_sample(struct layout_sampling *sampling, struct diag *diag);

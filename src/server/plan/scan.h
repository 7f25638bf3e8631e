/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * scan.h - plans table scans: the answers of planTableScan and fetchScanTasks.
 *
 * A plan is answered at once. Plan-tasks refer to the part that does not fit into one answer. They
 * are tokens that hold the request, the snapshot and the next position, so any node can serve them
 * and the server stores nothing. Memory use is that of one answer, one manifest and the delete
 * files of the answer's partitions.
 *
 * Spec: REST OpenAPI, planTableScan and fetchScanTasks.
 */
#include "state/catalog/table/scan_rows.h"
#include "table/iceberg/snapshot_write.h"

struct plan_limits {
    size_t page_files;   /* files in one answer */
    size_t page_entries; /* entries read for one answer */
    size_t page_bytes;   /* an answer ends after the file that makes it this large */
};
static inline struct plan_limits plan_limits_default(void)
{
    return (struct plan_limits){.page_files = 10000, .page_entries = 250000, .page_bytes = 8 << 20};
}

struct plan_input {
    const struct catalog_scan_table *table;
    struct lake_reader *reader;
    struct plan_limits limits;
    struct arena *arena; /* for the answer and everything that lives as long */
    struct diag *diag;
};

/*
 * Appends the answer to a PlanTableScanRequest to `out`. INVALID, ILLEGAL_ARGUMENT, UNSUPPORTED,
 * NOMEM, and the failures of reading a file.
 */
status plan_scan_start(const struct plan_input *input, const struct json *request, struct buf *out);
/* Appends the answer to a FetchScanTasksRequest. NO_SUCH_PLAN_TASK: the token does not belong to
 * this table. */
status plan_scan_tasks(const struct plan_input *input, const struct json *request, struct buf *out);

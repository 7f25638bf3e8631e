/* SPDX-License-Identifier: Apache-2.0 */
/*
 * maintenance_clustering.c - when a clustered table gets a compaction for its keys.
 *
 * New keys, and once a day new rows, get a look at all partitions, which leaves no file unsorted.
 * In between, a look is due after a few new files, and rewrites only for a large gain. A task makes
 * one pass, so another follows as long as the last one has sorted something.
 */
#include "state/catalog/maintenance/maintenance_rules_internal.h"
#include "state/kv/cluster_version.h"

enum { NEW_FILES = 2, PASSES_MAX = 8, QUIET_MS = 10 * 60 * 1000 };
static const uint64_t day_ms = UINT64_C(24) * 3600 * 1000;

status maintenance__is_appending(struct check *check, size_t snapshots, uint64_t since_ms,
                                 bool *out)
{
    const struct json *snapshot = check->snapshot;
    *out = true;
    for (size_t i = 0; i < snapshots && *out && snapshot != NULL &&
                       json_u64_or(snapshot, "timestamp-ms", 0) >= since_ms;
         i++) {
        struct str operation = json_text(json_get(snapshot, "summary"), "operation");
        *out = str_is(operation, "append") || str_is(operation, "replace");
        TRY(catalog_scan_snapshot(&check->rows,
                                  json_i64_or(snapshot, "parent-snapshot-id", TABLE_NO_SNAPSHOT),
                                  check->context->diag, &snapshot));
    }
    return OK;
}

bool maintenance__settle_pass(struct maintenance_marks *marks, const struct json *result,
                              uint64_t ended_ms)
{
    bool goes_on = marks->cluster_keys != 0 && json_u64_or(result, "clustered-bytes", 0) > 0 &&
                   marks->passes < PASSES_MAX;
    marks->passes = goes_on ? marks->passes + 1 : 0;
    if (goes_on || marks->is_behind != 0 || marks->cluster_keys == 0)
        return goes_on;
    marks->is_reshaping = 0;
    if (marks->since.ms == 0)
        marks->swept_ms = ended_ms;
    return false;
}

status maintenance__check_clustering(struct check *check, uint64_t target_bytes, bool *out_is_due)
{
    enum { LOOKED_AT = 20 };
    struct catalog_context *context = check->context;
    struct maintenance_marks *marks = &check->out->marks;
    uint64_t now = (uint64_t)catalog_now_ms(context);
    uint64_t keys = clustering_keys_hash(&check->out->layout.keys);
    uint64_t bytes = maintenance__total(check->totals.bytes);
    bool is_new = keys != marks->cluster_keys;
    bool is_quiet = false;
    TRY(cluster_version_reached(context->view, CLUSTER_VERSION_0_5_1, context->diag, out_is_due));
    if (keys == 0 || !*out_is_due) {
        marks->cluster_keys = marks->is_reshaping = marks->passes = 0;
        *out_is_due = false;
        return OK;
    }
    /* A rewrite makes a concurrent MERGE or DELETE fail, so it waits for a pause of those. */
    TRY(maintenance__is_appending(check, LOOKED_AT, now - QUIET_MS, &is_quiet));
    uint64_t waited_ms = now - u64_min(now, marks->swept_ms);
    bool sweeps = is_new || (check->out->moment.ms > marks->swept_ms &&
                             waited_ms > (is_quiet ? day_ms : 2 * day_ms));
    marks->clustered_bytes = u64_min(marks->clustered_bytes, bytes);
    *out_is_due = sweeps || marks->passes > 0 ||
                  (is_quiet && (bytes - marks->clustered_bytes) / NEW_FILES >= target_bytes);
    if (*out_is_due)
        marks->clustered_bytes = bytes;
    if (sweeps) {
        marks->since = (struct maintenance_moment){0, 0};
        marks->swept_ms = now;
    }
    if (is_new) {
        marks->cluster_keys = keys;
        marks->is_reshaping = 1;
        marks->passes = 0;
    }
    return OK;
}

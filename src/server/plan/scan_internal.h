/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * scan_internal.h - the state of a scan that is being planned.
 */
#include "server/plan/scan.h"
#include "table/scan/table_scan.h"

/* The columns with requested statistics, sorted by id, without duplicates. */
struct plan_stat {
    int32_t id;
    struct lake_type type;
};
struct plan_stats {
    struct plan_stat *items;
    size_t count;
};

/* The part of a scan that one page covers. */
struct plan_window {
    const struct json *request;
    bool is_first; /* true: a new scan; false: a plan-task */
    bool has_snapshot;
    int64_t snapshot_id; /* of a point-in-time scan */
    int32_t schema_id;
    struct scan_position from;
    uint64_t to_manifest; /* exclusive */
};

struct plan_scan {
    const struct plan_input *input;
    struct plan_window window;
    struct arena work; /* for data that lives as long as the page */
    struct schema *schema;
    struct scan_specs specs;
    struct scan_filter filter;
    struct plan_stats stats;
    int64_t rows_enough; /* the page may end after so many certain rows; 0: no such limit */
    bool incremental;
    int64_t *snapshots; /* to be read, oldest first */
    size_t snapshot_count;
    struct table_scan files; /* manifests have their ordinals as numbers */
};

/* What a page keeps of a delete file. */
struct plan_delete {
    struct str json;     /* as the answer has it */
    uint32_t page_index; /* its position in the answer + 1; 0: not there */
};

/* request.c: reads schema, filter, snapshots and statistics from the window's request. */
status plan__request_read(struct plan_scan *scan);
/* specs.c: reads all specs of the table, with the types of their source columns. */
status plan__specs_read(struct plan_scan *scan);
/* lists.c: begins scan->files with the manifests of the window. */
status plan__lists_read(struct plan_scan *scan);
/* page.c: writes the tasks from window.from on. *out_more: there are more, from *out_next on. */
status plan__page_write(struct plan_scan *scan, struct buf *out, struct scan_position *out_next,
                        bool *out_more);
/* token.c */
status plan__token_write(const struct plan_scan *scan, const struct scan_position *from,
                         uint64_t to_manifest, struct buf *out);
status plan__token_read(const struct plan_input *input, struct str token, struct plan_window *out);

/* write.c: writes the requested statistics as JSON members; nothing when none are requested. */
void plan_stats_write(const struct manifest_entry *entry, const struct plan_stats *stats,
                      struct buf *out);

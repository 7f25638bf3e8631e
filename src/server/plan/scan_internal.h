/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * scan_internal.h - the state of a scan that is being planned.
 */
#include "server/plan/scan.h"
#include "table/scan/deletes.h"

/* The columns with requested statistics, sorted by id, without duplicates. */
struct plan_stat {
    int32_t id;
    struct lake_type type;
};
struct plan_stats {
    struct plan_stat *items;
    size_t count;
};

/* A manifest to be read. */
struct plan_manifest {
    struct plan_manifest *next;
    struct str path;
    uint64_t ordinal; /* among all data manifests of the scan */
    int64_t files;    /* -1: unknown */
    int64_t sequence_number;
    int64_t snapshot_id;
    bool has_first_row_id;
    int64_t first_row_id;
    struct scan_spec *spec; /* NULL: unknown until the manifest is open, whose header names it */
};
struct plan_manifests {
    struct plan_manifest *first;
    struct plan_manifest **end; /* where the next one goes */
};

/* Where a page begins. */
struct plan_position {
    uint64_t manifest; /* ordinal */
    struct avro_position entry;
    int64_t next_row_id; /* relative to the manifest's first row id */
};

/* The part of a scan that one page covers. */
struct plan_window {
    const struct json *request;
    bool is_first; /* true: a new scan; false: a plan-task */
    bool has_snapshot;
    int64_t snapshot_id; /* of a point-in-time scan */
    int32_t schema_id;
    struct plan_position from;
    uint64_t to_manifest; /* exclusive */
};

struct plan_scan {
    const struct plan_input *input;
    struct plan_window window;
    struct arena work; /* for data that lives as long as the page */
    struct arena file; /* for the current manifest */
    struct schema *schema;
    struct scan_spec *specs;
    size_t spec_count;
    struct scan_filter filter;
    struct plan_stats stats;
    int64_t rows_enough; /* the page may end after so many certain rows; 0: no such limit */
    bool incremental;
    int64_t *snapshots; /* to be read, oldest first */
    size_t snapshot_count;
    uint64_t manifest_count; /* data manifests so far */
    struct plan_manifests data;
    struct plan_manifests deletes;
    struct scan_deletes *index;
    struct scan_delete **marked; /* delete files of this answer, by page_index - 1 */
    size_t marked_count, marked_capacity;
};

/* request.c: reads schema, filter, snapshots and statistics from the window's request. */
status plan__request_read(struct plan_scan *scan);
/* specs.c: reads all specs of the table, with the types of their source columns. */
status plan__specs_read(struct plan_scan *scan);
status plan__spec_need(struct plan_scan *scan, int32_t id, struct scan_spec **out);
/* lists.c: finds the manifests that may have matching files, and reads the delete files. */
status plan__lists_read(struct plan_scan *scan);
status plan__deletes_read(struct plan_scan *scan);
/* page.c: writes the tasks from window.from on. *out_more: there are more, from *out_next on. */
status plan__page_write(struct plan_scan *scan, struct buf *out, struct plan_position *out_next,
                        bool *out_more);
/* token.c */
status plan__token_write(const struct plan_scan *scan, const struct plan_position *from,
                         uint64_t to_manifest, struct buf *out);
status plan__token_read(const struct plan_input *input, struct str token, struct plan_window *out);

/* write.c: writes the requested statistics as JSON members; nothing when none are requested. */
void plan_stats_write(const struct manifest_entry *entry, const struct plan_stats *stats,
                      struct buf *out);

/* Reads a manifest or manifest list into scan->file. Earlier contents of scan->file are freed. */
status plan__file_read(struct plan_scan *scan, struct str location, struct str *out);
status plan__exhausted(const struct plan_scan *scan);

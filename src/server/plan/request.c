/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request.c - finds the snapshots, the schema and the filter of a PlanTableScanRequest.
 *
 * A point-in-time scan reads one snapshot. As the specification says, an incremental scan reads the
 * files that appends added between two snapshots, without the first snapshot itself.
 */
#include "server/plan/scan_internal.h"

#include <stdlib.h>

enum { STATS_FIELDS_MAX = 10000 };

static status need_snapshot(struct plan_scan *scan, int64_t id, const struct json **out)
{
    TRY(catalog_scan_snapshot(scan->input->table, id, scan->input->diag, out));
    if (*out == NULL)
        return FAIL(scan->input->diag, ILLEGAL_ARGUMENT, "Cannot find snapshot with ID %lld",
                    (long long)id);
    return OK;
}

static status add_snapshot(struct plan_scan *scan, int64_t id, size_t *capacity)
{
    if (!ARENA_GROW(&scan->work, scan->snapshots, scan->snapshot_count, *capacity))
        return NO_MEMORY(scan->input->diag);
    scan->snapshots[scan->snapshot_count++] = id;
    return OK;
}

static bool is_append(const struct json *snapshot)
{
    struct str operation = json_text(json_get(snapshot, "summary"), "operation");
    return str_is(operation, "append");
}

/* Finds the appends from `end` back to `start`, then sorts the oldest first. */
static status read_range(struct plan_scan *scan, int64_t start, int64_t end)
{
    size_t capacity = 0;
    int64_t id = end;
    ASSERT(scan->incremental && scan->snapshot_count == 0);
    while (id != start) {
        const struct json *snapshot;
        TRY(need_snapshot(scan, id, &snapshot));
        if (is_append(snapshot))
            TRY(add_snapshot(scan, id, &capacity));
        if (!json_as_i64(json_get(snapshot, "parent-snapshot-id"), &id) || id == -1)
            return FAIL(scan->input->diag, ILLEGAL_ARGUMENT,
                        "Starting snapshot (exclusive) %lld is not a parent ancestor of end "
                        "snapshot %lld",
                        (long long)start, (long long)end);
    }
    for (size_t i = 0; i < scan->snapshot_count / 2; i++) {
        int64_t kept = scan->snapshots[i];
        scan->snapshots[i] = scan->snapshots[scan->snapshot_count - 1 - i];
        scan->snapshots[scan->snapshot_count - 1 - i] = kept;
    }
    return OK;
}

static status read_snapshots(struct plan_scan *scan, int64_t *out_last, bool *out_has_last)
{
    const struct json *request = scan->window.request;
    struct diag *diag = scan->input->diag;
    int64_t start = 0;
    int64_t end = 0;
    int64_t id = scan->window.snapshot_id;
    bool has_start = false;
    bool has_end = false;
    bool has_id = false;
    size_t capacity = 0;
    TRY(json_opt_i64(request, "start-snapshot-id", "scan", diag, &start, &has_start));
    TRY(json_opt_i64(request, "end-snapshot-id", "scan", diag, &end, &has_end));
    if (!scan->window.has_snapshot)
        TRY(json_opt_i64(request, "snapshot-id", "scan", diag, &id, &has_id));
    if (has_start != has_end || (has_id && has_start))
        return FAIL(diag, INVALID,
                    "A scan has either snapshot-id, or start-snapshot-id and end-snapshot-id");
    if (has_start) {
        scan->incremental = true;
        *out_last = end;
        *out_has_last = true;
        return read_range(scan, start, end);
    }
    if (!has_id && !scan->window.has_snapshot)
        id = scan->input->table->current_snapshot_id;
    *out_has_last = id != -1;
    if (id == -1)
        return OK;
    *out_last = id;
    scan->window.has_snapshot = true;
    scan->window.snapshot_id = id;
    return add_snapshot(scan, id, &capacity);
}

static status read_schema(struct plan_scan *scan, int64_t last, bool has_last)
{
    struct diag *diag = scan->input->diag;
    const struct json *json;
    const struct json *snapshot;
    bool of_snapshot = false;
    bool found = false;
    int32_t id = scan->input->table->current_schema_id;
    TRY(json_opt_bool(scan->window.request, "use-snapshot-schema", "scan", diag, &of_snapshot,
                      &found));
    if (of_snapshot && has_last) {
        TRY(need_snapshot(scan, last, &snapshot));
        (void)json_as_i32(json_get(snapshot, "schema-id"), &id);
    }
    if (scan->window.schema_id >= 0)
        id = scan->window.schema_id;
    TRY(catalog_scan_schema(scan->input->table, id, diag, &json));
    if (json == NULL)
        return FAIL(diag, ILLEGAL_ARGUMENT, "Cannot find schema with ID %d", id);
    scan->window.schema_id = id;
    return schema_parse(&scan->work, json, diag, &scan->schema);
}

static const struct schema_field *find_named(const struct schema *schema, struct str name,
                                             bool case_sensitive)
{
    const struct schema_field *found = schema_field_by_name(schema, name);
    for (size_t i = 0; found == NULL && !case_sensitive && i < schema_field_count(schema); i++)
        if (str_eq_nocase(schema_field_at(schema, i)->full_name, name))
            found = schema_field_at(schema, i);
    return found;
}

static int by_id(const void *left, const void *right)
{
    const struct plan_stat *a = left;
    const struct plan_stat *b = right;
    return (a->id > b->id) - (a->id < b->id);
}

/* Sorted, since they are looked up for each column of each file. */
static void sort_stats(struct plan_stats *stats)
{
    size_t kept = 0;
    if (stats->count > 0)
        qsort(stats->items, stats->count, sizeof(*stats->items), by_id);
    for (size_t i = 0; i < stats->count; i++)
        if (kept == 0 || stats->items[kept - 1].id != stats->items[i].id)
            stats->items[kept++] = stats->items[i];
    stats->count = kept;
}

/* Unknown column names are ignored. */
static status read_stats(struct plan_scan *scan, bool case_sensitive)
{
    const struct json *list = json_get(scan->window.request, "stats-fields");
    struct json_iter iter = json_iter(list);
    const struct json *item;
    if (!json_is_null(list) && !json_is(list, JSON_ARRAY))
        return FAIL(scan->input->diag, INVALID, "stats-fields of a scan is not an array");
    if (json_size(list) > STATS_FIELDS_MAX)
        return FAIL(scan->input->diag, INVALID,
                    "stats-fields of a scan has %zu names; the limit is %d", json_size(list),
                    STATS_FIELDS_MAX);
    TRY(ALLOCATE(&scan->work, scan->stats.items, json_size(list) + 1, scan->input->diag));
    while (json_next(&iter, NULL, &item)) {
        struct str name;
        if (!json_as_str(item, &name))
            return FAIL(scan->input->diag, INVALID, "stats-fields of a scan contains no names");
        const struct schema_field *field = find_named(scan->schema, name, case_sensitive);
        if (field != NULL)
            scan->stats.items[scan->stats.count++] =
                (struct plan_stat){.id = field->id, .type = lake_type_of(field)};
    }
    ASSERT(scan->stats.count <= json_size(list));
    sort_stats(&scan->stats);
    return OK;
}

/* A client may ask for a minimum number of rows. The first answer ends once it has them, and
 * plan-tasks give the rest. */
static status read_rows_enough(struct plan_scan *scan)
{
    int64_t rows = 0;
    bool found = false;
    TRY(json_opt_i64(scan->window.request, "min-rows-requested", "scan", scan->input->diag, &rows,
                     &found));
    if (found && rows < 0)
        return FAIL(scan->input->diag, INVALID, "min-rows-requested of a scan is negative");
    if (found && scan->window.is_first)
        scan->rows_enough = rows > 0 ? rows : 1;
    return OK;
}

status plan__request_read(struct plan_scan *scan)
{
    struct diag *diag = scan->input->diag;
    const struct scan_expr *expr;
    bool case_sensitive = true;
    bool found = false;
    int64_t last = 0;
    bool has_last = false;
    TRY(read_snapshots(scan, &last, &has_last));
    TRY(read_schema(scan, last, has_last));
    TRY(json_opt_bool(scan->window.request, "case-sensitive", "scan", diag, &case_sensitive,
                      &found));
    TRY(read_stats(scan, case_sensitive));
    TRY(read_rows_enough(scan));
    struct scan_binder binder = {.arena = &scan->work,
                                 .schema = scan->schema,
                                 .case_sensitive = case_sensitive,
                                 .diag = diag};
    TRY(scan_expr_parse(&binder, json_get(scan->window.request, "filter"), &expr));
    return scan_filter_make(&binder, expr, &scan->filter);
}

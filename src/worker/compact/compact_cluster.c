/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_cluster.c - chooses the groups of a clustered table (table/clustering/groups.h).
 *
 * A partition with few files gains nothing by its files' bounds, but much by those of their row
 * groups. Only footers show these. They are read for each unsorted file that most lookups meet, or
 * for all files of a partition that would fit into one.
 */
#include "io/net/parallel.h"
#include "table/parquet/bound.h"
#include "table/parquet/layout.h"
#include "worker/compact/compact_internal.h"

#include <stdlib.h>

enum { ROW_GROUPS_MIN = 3, WIDE_ONE_IN = 16, JOINED_MAX = 16, FILE_MEMORY_BYTES = 256 << 20 };

status compact_ask_layout(struct worker_task *task, const struct remote_table *table,
                          struct diag *diag, const struct json **out)
{
    struct remote_reply reply;
    TRY(remote_table_advice(task->remote, table, task->arena, diag, &reply));
    if (reply.http != 200)
        return remote_refused(&reply, "GET", STR("the table's advice"), diag);
    *out = json_get(reply.json, "layout");
    return OK;
}

static struct clustering_rules rules_of(const struct compact_job *job)
{
    const struct compact_rules *rules = &job->rules;
    struct clustering_rules made = {
        .keys = rules->keys,
        .target_bytes = u64_max(rules->target_bytes, ENGINE_TARGET_BYTES_MIN),
        .output_rows_min = ENGINE_ROWS_MIN / 2,
        .group_bytes_max = u64_min(compact_sorted_bytes_max(rules), rules->bytes_max),
        .is_patient = rules->has_limits,
        .is_thorough = rules->since_sequence_number == 0 && rules->since_ms == 0};
    for (size_t i = 0; i < made.keys.count; i++)
        made.types[i] =
            lake_type_of(schema_field_by_id(job->table.metadata->schema, made.keys.ids[i]));
    return made;
}

status compact_keep_ranges(const struct compact_job *job, const struct manifest_entry *entry,
                           struct arena *arena, struct diag *diag, struct scan_range **out)
{
    const struct clustering_keys *keys = &job->rules.keys;
    TRY(ALLOCATE(arena, *out, keys->count, diag));
    for (size_t i = 0; i < keys->count; i++) {
        struct scan_metric metric = {.id = keys->ids[i]};
        scan_metrics_read(entry, &metric, 1);
        if (metric.has_lower)
            TRY(TEXT_COPY(arena, metric.lower, metric.lower, diag));
        if (metric.has_upper)
            TRY(TEXT_COPY(arena, metric.upper, metric.upper, diag));
        scan_metric_range(&metric,
                          lake_type_of(schema_field_by_id(job->table.metadata->schema, metric.id)),
                          &(*out)[i]);
    }
    return OK;
}

/* --- row groups --- */

/* Files that may be sorted together for the sake of their row groups. */
struct suspect {
    struct compact_file *files;
    size_t count;
    uint64_t rows, bytes;
    struct clustering_group group;
};

struct inspection {
    const struct compact_job *job;
    struct clustering_rules rules;
    struct suspect *suspects;
    size_t count;
};

static uint64_t new_row_groups(const struct compact_job *job, const struct suspect *suspect)
{
    const struct parquet_layout layout = parquet_layout_of(job->table.metadata->properties);
    return layout.skipped_rows > 0 ? suspect->rows / layout.skipped_rows
                                   : suspect->bytes / layout.row_group_bytes;
}

static status read_range(const struct parquet_file *file, size_t group, int32_t id,
                         struct lake_type type, struct arena *arena, struct scan_range *out)
{
    const struct metrics_column as = {id, type.kind, METRICS_BOUNDS, 0};
    bool no_memory = false;
    *out = (struct scan_range){.may_value = true};
    for (size_t i = 0; i < file->column_count; i++) {
        const struct parquet_column *column = &file->columns[i];
        if (column->field_id != id)
            continue;
        struct parquet_chunk chunk = parquet_chunk(file, group, i);
        out->may_value = chunk.nulls != chunk.values;
        if (!bound_is_sound(column, chunk.lower) || !bound_is_sound(column, chunk.upper))
            continue;
        struct str lower = bound_single_value(arena, column, &as, chunk.lower, false, &no_memory);
        struct str upper = bound_single_value(arena, column, &as, chunk.upper, true, &no_memory);
        scan_range_bounds(type, lower, lower.data != NULL, upper, upper.data != NULL, out);
    }
    return no_memory ? (status){STATUS_NOMEM} : OK;
}

/* Adds a struct clustering_file to `parts` for each row group. */
static status read_parts(const struct inspection *inspection, const struct compact_file *file,
                         struct diag *diag, struct buf *parts)
{
    const struct clustering_rules *rules = &inspection->rules;
    const struct compact_source *source = &inspection->job->snapshot.files[file->index];
    struct arena *arena = parts->arena;
    struct parquet_file footer;
    TRY(compact_read_footer(inspection->job, source->path, NULL, (int64_t)source->size_bytes, arena,
                            diag, &footer));
    for (size_t i = 0; i < footer.row_group_count; i++) {
        struct scan_range *ranges = NULL;
        TRY(ALLOCATE(arena, ranges, rules->keys.count, diag));
        for (size_t key = 0; key < rules->keys.count; key++)
            TRY(read_range(&footer, i, rules->keys.ids[key], rules->types[key], arena,
                           &ranges[key]));
        const struct clustering_file part = {ranges, (uint64_t)footer.row_groups[i].size_bytes};
        buf_str(parts, (struct str){(const char *)&part, sizeof(part)});
    }
    return buf_finish(parts, "the row groups of a file", diag);
}

static status gains_inside(const struct inspection *inspection, const struct suspect *suspect,
                           struct arena *arena, struct diag *diag, bool *out)
{
    struct buf parts;
    buf_init(&parts, arena, SIZE_MAX);
    for (size_t i = 0; i < suspect->count; i++)
        TRY(read_parts(inspection, &suspect->files[i], diag, &parts));
    if (parts.size == 0)
        return OK;
    return clustering_gains(&inspection->rules, BUF_ITEMS(parts, struct clustering_file),
                            BUF_COUNT(parts, struct clustering_file),
                            new_row_groups(inspection->job, suspect), arena, diag, out);
}

/* A file that cannot be read stays. Verification reports it. */
static status inspect(void *context, size_t index, struct diag *diag)
{
    const struct inspection *inspection = context;
    struct suspect *suspect = &inspection->suspects[index];
    struct arena arena;
    bool gains = false;
    TRY(worker_task_check(inspection->job->task, diag));
    arena_init(&arena, allocator_heap(), FILE_MEMORY_BYTES);
    status result = gains_inside(inspection, suspect, &arena, diag, &gains);
    arena_deinit(&arena);
    for (size_t i = 0; gains && i < suspect->count; i++)
        suspect->files[i].cluster = &suspect->group;
    if (result.code != STATUS_INVALID && result.code != STATUS_UNSUPPORTED &&
        result.code != STATUS_NOT_FOUND)
        return result;
    diag_reset(diag);
    return OK;
}

static void add_suspect(struct inspection *inspection, struct compact_file *files, size_t count)
{
    struct suspect made = {files, count};
    bool has_unsorted = false;
    for (size_t i = 0; i < count; i++) {
        made.rows += files[i].rows;
        made.bytes += files[i].size_bytes;
        has_unsorted |= files[i].spread == 0;
    }
    made.group = (struct clustering_group){SIZE_MAX - inspection->count,
                                           compact_outputs(&inspection->job->rules, made.bytes)};
    if (has_unsorted && made.bytes <= inspection->rules.group_bytes_max &&
        new_row_groups(inspection->job, &made) >= ROW_GROUPS_MIN)
        inspection->suspects[inspection->count++] = made;
}

/* --- partitions --- */

static int by_partition(const void *left, const void *right)
{
    const struct compact_file *a = left;
    const struct compact_file *b = right;
    int order = str_cmp(a->partition, b->partition);
    return order != 0 ? order : (a->index > b->index) - (a->index < b->index);
}

static status choose_in(struct inspection *inspection, struct compact_file *files, size_t count,
                        struct arena *arena, struct diag *diag)
{
    const struct compact_job *job = inspection->job;
    struct clustering_file *known = NULL;
    TRY(ALLOCATE(arena, known, count, diag));
    for (size_t i = 0; i < count; i++)
        known[i] = (struct clustering_file){job->snapshot.files[files[i].index].ranges,
                                            files[i].size_bytes, files[i].rows, files[i].spread};
    TRY(clustering_choose(&inspection->rules, known, count, arena, diag));
    uint64_t bytes = 0;
    bool has_groups = false;
    for (size_t i = 0; i < count; i++) {
        files[i].cluster = known[i].group;
        has_groups |= known[i].group != NULL;
        bytes += files[i].size_bytes;
    }
    if (!inspection->rules.is_thorough)
        return OK;
    if (!has_groups && count <= JOINED_MAX && bytes / 2 < inspection->rules.target_bytes) {
        add_suspect(inspection, files, count);
        return OK;
    }
    for (size_t i = 0; i < count; i++)
        if (known[i].group == NULL && known[i].reach * WIDE_ONE_IN >= 1)
            add_suspect(inspection, &files[i], 1);
    return OK;
}

status compact_cluster(struct compact_job *job, struct compact_file *files, size_t *in_count,
                       struct arena *arena, struct diag *diag)
{
    struct inspection inspection = {job, rules_of(job)};
    size_t count = *in_count;
    const struct json *groups = json_get(json_get(job->task->input, "part"), "groups");
    for (size_t i = 0; i < count; i++)
        files[i].spread =
            clustering_spread_of(&job->rules.keys, job->snapshot.files[files[i].index].path);
    if (groups != NULL)
        return compact_take_groups(job, groups, files, in_count, arena, diag);
    if (job->rules.rewrite_all || job->rules.changes_spec)
        return OK;
    TRY(ALLOCATE(arena, inspection.suspects, count + 1, diag));
    qsort(files, count, sizeof(*files), by_partition);
    for (size_t from = 0; from < count;) {
        size_t to = from + 1;
        while (to < count && str_eq(files[to].partition, files[from].partition))
            to++;
        TRY(choose_in(&inspection, files + from, to - from, arena, diag));
        from = to;
    }
    return parallel_run(compact_fetchers(job, 0), inspection.count, inspect, &inspection, diag);
}

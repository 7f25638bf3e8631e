/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metrics.c - derives the metrics of a manifest entry from a Parquet file's footer.
 *
 * I1  A column has a bound only when each of its row groups has one or has only nulls. A row group
 *     without a bound could have any value.
 * I2  Columns below lists and maps have only sizes, as in files of Iceberg's own writers.
 */
#include "table/parquet/metrics.h"

#include "table/parquet/bound.h"

#include <stdlib.h>

enum { NOT_KNOWN = -1, LENGTH_DEFAULT = 16, COLUMNS_DEFAULT = 100 };

/* --- which columns get which metrics --- */

struct mode {
    enum metrics_mode mode;
    uint32_t length;
};
static const struct mode none = {METRICS_NONE, 0};
static const struct mode usual = {METRICS_BOUNDS, LENGTH_DEFAULT};

static struct str property(const struct json *properties, struct str name)
{
    struct str value = {NULL, 0};
    (void)json_as_str(json_get_str(properties, name), &value);
    return value;
}

/* Parses "none", "counts", "full" or "truncate(16)". False for any other text. */
static bool read_mode(struct str text, struct mode *out)
{
    struct str truncate = STR("truncate(");
    uint64_t length;
    if (text.data == NULL)
        return false;
    if (str_eq_nocase(text, STR("none"))) {
        *out = none;
    } else if (str_eq_nocase(text, STR("counts"))) {
        *out = (struct mode){METRICS_COUNTS, 0};
    } else if (str_eq_nocase(text, STR("full"))) {
        *out = (struct mode){METRICS_BOUNDS, 0};
    } else {
        if (text.size <= truncate.size || text.data[text.size - 1] != ')' ||
            !str_eq_nocase(str_slice(text, 0, truncate.size), truncate) ||
            !str_to_u64(str_slice(text, truncate.size, text.size - 1), &length) || length == 0 ||
            length > INT32_MAX)
            return false;
        *out = (struct mode){METRICS_BOUNDS, (uint32_t)length};
    }
    return true;
}

static int by_id(const void *a, const void *b)
{
    const struct metrics_column *left = a, *right = b;
    return (left->id > right->id) - (left->id < right->id);
}

static struct metrics_column *find(struct metrics_column *columns, size_t count, int64_t id)
{
    struct metrics_column key = {.id = (int32_t)id};
    return count == 0 ? NULL : bsearch(&key, columns, count, sizeof(key), by_id);
}

static void set_mode(struct metrics_column *column, struct mode mode)
{
    column->mode = mode.mode;
    column->length = mode.length;
}

struct planner {
    const struct schema *schema;
    struct metrics_column *columns;
    size_t count;
    uint64_t left; /* columns that may still get the default metrics */
};

static bool is_leaf(const struct schema_field *field)
{
    return field->is_primitive || field->type == SCHEMA_VARIANT;
}

/* Gives metrics to the columns of a struct, list or map, then to those of its children. So with
 * many columns, the upper levels have metrics. */
static void give_usual(struct planner *planner, int32_t parent_id)
{
    size_t fields = schema_field_count(planner->schema);
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < fields && planner->left > 0; i++) {
            const struct schema_field *field = schema_field_at(planner->schema, i);
            if (field->parent_id != parent_id || is_leaf(field) != (pass == 0))
                continue;
            if (pass == 1) {
                give_usual(planner, field->id);
                continue;
            }
            set_mode(find(planner->columns, planner->count, field->id), usual);
            planner->left--;
        }
    }
}

/* Sort columns always have bounds, since their bounds are the most useful ones. */
static void give_sorted(struct planner *planner, const struct json *sort_order, struct mode mode)
{
    const struct json *field;
    struct json_iter fields = json_iter(json_get(sort_order, "fields"));
    while (json_next(&fields, NULL, &field)) {
        struct str transform = {NULL, 0};
        int64_t id = json_i64_or(field, "source-id", 0);
        (void)json_as_str(json_get(field, "transform"), &transform);
        struct metrics_column *column = find(planner->columns, planner->count, id);
        if (column != NULL && !str_starts(transform, STR("bucket")) && !str_is(transform, "void"))
            set_mode(column, mode);
    }
}

static void give_chosen(struct planner *planner, const struct json *properties)
{
    struct str prefix = STR("write.metadata.metrics.column.");
    struct json_iter all = json_iter(properties);
    const struct json *value;
    struct str key;
    while (json_next(&all, &key, &value)) {
        struct mode mode;
        struct str text = {NULL, 0};
        if (!str_starts(key, prefix) || !json_as_str(value, &text) || !read_mode(text, &mode))
            continue;
        const struct schema_field *field =
            schema_field_by_name(planner->schema, str_from_pos(key, prefix.size));
        struct metrics_column *column =
            field == NULL ? NULL : find(planner->columns, planner->count, field->id);
        if (column != NULL)
            set_mode(column, mode);
    }
}

static uint64_t columns_max(const struct json *properties)
{
    uint64_t count = COLUMNS_DEFAULT;
    (void)str_to_u64(
        property(properties, STR("write.metadata.metrics.max-inferred-column-defaults")), &count);
    return count;
}

status metrics_plan_create(struct arena *arena, const struct schema *schema,
                           const struct json *properties, const struct json *sort_order,
                           struct diag *diag, struct metrics_plan *out)
{
    size_t fields = schema_field_count(schema);
    struct planner planner = {.schema = schema,
                              .columns = ARENA_ARRAY(arena, struct metrics_column, fields),
                              .left = columns_max(properties)};
    if (planner.columns == NULL)
        return FAIL(diag, NOMEM, "could not plan the metrics of %zu columns", fields);
    for (size_t i = 0; i < fields; i++) {
        const struct schema_field *field = schema_field_at(schema, i);
        if (is_leaf(field))
            planner.columns[planner.count++] =
                (struct metrics_column){.id = field->id, .type = field->type};
    }
    qsort(planner.columns, planner.count, sizeof(*planner.columns), by_id);
    struct mode chosen;
    bool is_chosen =
        read_mode(property(properties, STR("write.metadata.metrics.default")), &chosen);
    for (size_t i = 0; is_chosen && i < planner.count; i++)
        set_mode(&planner.columns[i], chosen);
    if (!is_chosen)
        give_usual(&planner, -1);
    give_sorted(&planner, sort_order, is_chosen && chosen.mode == METRICS_BOUNDS ? chosen : usual);
    give_chosen(&planner, properties);
    *out = (struct metrics_plan){planner.columns, planner.count};
    return OK;
}

/* --- a file's metrics --- */

/* The bounds of a column so far. data == NULL: none yet. */
struct range {
    struct str lower, upper;
    bool has_no_lower, has_no_upper; /* some row group has no bound */
};

static void extend(const struct parquet_column *column, struct str bound, int sign,
                   struct str *extreme, bool *has_none)
{
    if (!bound_is_sound(column, bound))
        *has_none = true;
    else if (extreme->data == NULL || sign * bound_compare(column, bound, *extreme) > 0)
        *extreme = bound;
}

static int64_t add(int64_t total, int64_t more)
{
    bool is_known = total >= 0 && more >= 0 && !__builtin_add_overflow(total, more, &total);
    return is_known ? total : NOT_KNOWN;
}

/* Whether the writer leaves bounds out, or writes NaN as a bound, when a column has NaNs. Other
 * writers ignore NaNs in bounds. */
static bool shows_nans(struct str created_by)
{
    static const char *const writers[] = {"DuckDB version v1.5.", "parquet-mr version 1.",
                                          "Trino version "};
    for (size_t i = 0; i < COUNTOF(writers); i++)
        if (str_starts(created_by, str_from(writers[i])))
            return !parquet_is_by_old_java(created_by);
    return false;
}

int64_t metrics_nans(const struct parquet_file *file, size_t row_group, size_t column)
{
    ASSERT(column < file->column_count);
    const struct parquet_column *about = &file->columns[column];
    struct parquet_chunk chunk = parquet_chunk(file, row_group, column);
    if (chunk.nans >= 0)
        return chunk.nans;
    bool has_bounds = bound_is_sound(about, chunk.lower) && bound_is_sound(about, chunk.upper);
    bool has_none = chunk.nulls == chunk.values || (has_bounds && shows_nans(file->created_by));
    return has_none ? 0 : NOT_KNOWN;
}

/* Combines the row groups' metrics of a column. */
static struct range add_chunks(const struct parquet_file *file, size_t column,
                               struct data_metric *metric)
{
    struct range range = {.has_no_lower = false};
    const struct parquet_column *about = &file->columns[column];
    for (size_t i = 0; i < file->row_group_count; i++) {
        struct parquet_chunk chunk = parquet_chunk(file, i, column);
        if (chunk.nulls < 0 && about->is_top_level && !about->is_optional)
            chunk.nulls = 0;
        metric->size_bytes = add(metric->size_bytes, chunk.size_bytes);
        metric->values = add(metric->values, chunk.values);
        metric->nulls = add(metric->nulls, chunk.nulls);
        if (bound_is_real(about))
            metric->nans = add(metric->nans, metrics_nans(file, i, column));
        if (chunk.nulls == chunk.values)
            continue;
        /* If one bound is NaN, the other may be wrong, too. */
        if (bound_is_real(about) &&
            !(bound_is_sound(about, chunk.lower) && bound_is_sound(about, chunk.upper)))
            range.has_no_lower = range.has_no_upper = true;
        extend(about, chunk.lower, -1, &range.lower, &range.has_no_lower);
        extend(about, chunk.upper, 1, &range.upper, &range.has_no_upper);
    }
    return range;
}

static bool describe_column(struct arena *arena, const struct parquet_file *file, size_t column,
                            const struct metrics_column *as, struct data_metric *out)
{
    const struct parquet_column *about = &file->columns[column];
    bool no_memory = false;
    *out = (struct data_metric){.id = as->id, .nans = bound_is_real(about) ? 0 : NOT_KNOWN};
    struct range range = add_chunks(file, column, out);
    if (about->is_repeated || about->physical == PARQUET_INT96) {
        out->values = out->nulls = out->nans = NOT_KNOWN;
        return true;
    }
    /* Some readers take a missing count of NaNs for zero. They would assume that all rows are
     * within the bounds. */
    bool may_hide_nans = bound_is_real(about) && out->nans == NOT_KNOWN;
    if (as->mode != METRICS_BOUNDS || out->nulls == NOT_KNOWN || may_hide_nans)
        return true;
    if (range.lower.data != NULL && !range.has_no_lower)
        out->lower = bound_single_value(arena, about, as, range.lower, false, &no_memory);
    if (range.upper.data != NULL && !range.has_no_upper)
        out->upper = bound_single_value(arena, about, as, range.upper, true, &no_memory);
    if (as->type == SCHEMA_UUID && bound_uuids_are_disputed(out->lower, out->upper))
        out->lower = out->upper = (struct str){NULL, 0};
    return !no_memory;
}

static int by_metric_id(const void *a, const void *b)
{
    const struct data_metric *left = a, *right = b;
    return (left->id > right->id) - (left->id < right->id);
}

/* A manifest has each column id once. If a file has an id twice, that column gets no metrics. */
static size_t drop_doubles(struct data_metric *metrics, size_t count)
{
    size_t kept = 0;
    for (size_t i = 0; i < count;) {
        size_t next = i + 1;
        while (next < count && metrics[next].id == metrics[i].id)
            next++;
        ASSERT(next == count || metrics[next].id > metrics[i].id);
        if (next == i + 1)
            metrics[kept++] = metrics[i];
        i = next;
    }
    return kept;
}

static int by_offset(const void *a, const void *b)
{
    const int64_t *left = a, *right = b;
    return (*left > *right) - (*left < *right);
}

status parquet_metrics(struct arena *arena, const struct parquet_file *file,
                       const struct metrics_plan *plan, struct diag *diag, struct data_file *out)
{
    struct data_metric *metrics = ARENA_ARRAY(arena, struct data_metric, file->column_count);
    int64_t *offsets = ARENA_ARRAY(arena, int64_t, file->row_group_count);
    size_t count = 0, splits = 0;
    bool ok = metrics != NULL && offsets != NULL;
    for (size_t i = 0; ok && i < file->column_count; i++) {
        struct metrics_column key = {.id = file->columns[i].field_id};
        const struct metrics_column *as =
            plan->count == 0 ? NULL : bsearch(&key, plan->columns, plan->count, sizeof(key), by_id);
        if (as != NULL && as->mode != METRICS_NONE)
            ok = describe_column(arena, file, i, as, &metrics[count++]);
    }
    if (!ok)
        return FAIL(diag, NOMEM, "could not describe %zu columns", file->column_count);
    for (size_t i = 0; i < file->row_group_count; i++)
        if (file->row_groups[i].rows > 0)
            offsets[splits++] = file->row_groups[i].offset;
    qsort(metrics, count, sizeof(*metrics), by_metric_id);
    qsort(offsets, splits, sizeof(*offsets), by_offset);
    out->format = STR("PARQUET");
    out->record_count = file->rows;
    out->size_bytes = file->size_bytes;
    out->metrics = metrics;
    out->metric_count = drop_doubles(metrics, count);
    out->split_offsets = offsets;
    out->split_count = splits;
    return OK;
}

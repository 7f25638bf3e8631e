/* SPDX-License-Identifier: Apache-2.0 */
/*
 * layout_sample.c - picks row groups evenly over a table, and some rows of each.
 *
 * Only the wanted columns of the picked row groups are fetched. They go to their own offsets in a
 * local file with holes, whose footer has only those row groups. Deletes are ignored, because
 * readers fetch deleted rows too.
 */
#include "worker/layout/layout_sample.h"

#include "base/prng.h"
#include "io/net/parallel.h"
#include "table/parquet/layout.h"
#include "table/parquet/move.h"
#include "worker/duckdb/read_rows.h"

#include <stdlib.h>

enum {
    FILES_MAX = 100000, /* Of a larger table, only some manifests are read. */
    PARTITIONS = 8,
    PICKS_MAX = 256,
    PICKS_MIN = 16,
    PART_ROWS_MIN = 64, /* Fewer rows would understate a part's bounds. */
    CHUNK_BYTES = 4 << 20,
    GAP_BYTES = 256 << 10, /* A shorter gap is cheaper to read than a further request. */
    TEXT_BOUND_BYTES = 16,
    FILE_MEMORY_BYTES = 512 << 20
};

struct picked_group {
    size_t number;
    uint64_t rows, picks;
    size_t first; /* its first row in the sample */
};
struct picked_file {
    const struct compact_source *source;
    uint64_t picks;
    size_t first;
    struct picked_group *groups; /* It has room for `picks`. */
    size_t group_count;
    uint64_t *rows; /* of the local file, ascending */
    size_t row_count, taken;
};
struct sampler {
    struct layout_sampling *sampling;
    struct compact_job *job;
    struct arena *arena;
    struct diag *diag;
    struct picked_file *files; /* by partition */
    size_t count;
    uint64_t picks, rows_each;
    struct engine_input *inputs;
    struct lake_type types[CLUSTERING_COLUMNS_MAX];
};

/* --- files --- */

static void thin_manifests(struct compact_view *view)
{
    uint64_t stride = view->data_files / FILES_MAX + 1;
    size_t kept = 0;
    for (size_t i = 0, seen = 0; i < view->list_entry_count; i++)
        if (view->list_entries[i].content == MANIFEST_DATA && seen++ % stride == 0)
            view->list_entries[kept++] = view->list_entries[i];
    view->list_entry_count = kept;
    view->delete_files = 0;
}

static int by_partition(const void *left, const void *right)
{
    const struct compact_source *a = left;
    const struct compact_source *b = right;
    if (a->partition->index != b->partition->index)
        return a->partition->index < b->partition->index ? -1 : 1;
    return str_cmp(a->path, b->path);
}

/* How many of `picks` even steps over `total` fall between `from` and `from + size`. */
static uint64_t picks_in(double from, double size, double total, uint64_t picks)
{
    double half = (double)1 / 2;
    return u64_min((uint64_t)((from + size) / total * (double)picks + half), picks) -
           u64_min((uint64_t)(from / total * (double)picks + half), picks);
}

static double bytes_of(const struct compact_source *files, size_t count)
{
    double bytes = 0;
    for (size_t i = 0; i < count; i++)
        bytes += files[i].is_parquet && files[i].rows > 0 ? (double)files[i].size_bytes : 0;
    return bytes;
}

static uint64_t count_picks(const struct sampler *sampler, double bytes)
{
    const struct compact_snapshot *snapshot = &sampler->job->snapshot;
    double limit = (double)sampler->sampling->fetched_bytes_max;
    double groups = 0;
    for (size_t i = 0; i < snapshot->file_count; i++)
        groups += (double)u64_max(snapshot->files[i].row_groups, 1);
    double wanted = bytes * (double)sampler->sampling->sample.column_count /
                    (double)schema_field_count(sampler->job->table.metadata->schema);
    return wanted <= limit || groups * limit / wanted >= PICKS_MAX
               ? PICKS_MAX
               : u64_max((uint64_t)(groups * limit / wanted), PICKS_MIN);
}

static void pick_files(struct sampler *sampler, const struct compact_source *files, size_t count,
                       uint64_t picks)
{
    double total = bytes_of(files, count);
    double passed = 0;
    sampler->sampling->partition_bytes =
        u64_max(sampler->sampling->partition_bytes, (uint64_t)total);
    for (size_t i = 0; i < count; i++) {
        uint64_t own = picks_in(passed, bytes_of(&files[i], 1), total, picks);
        passed += bytes_of(&files[i], 1);
        if (own > 0)
            sampler->files[sampler->count++] = (struct picked_file){&files[i], own};
    }
}

/* A layout is within a partition, so a few of those get all the picks. */
static status pick(struct sampler *sampler)
{
    struct compact_snapshot *snapshot = &sampler->job->snapshot;
    double total = bytes_of(snapshot->files, snapshot->file_count);
    double passed = 0;
    if (!(total > 0))
        return OK;
    qsort(snapshot->files, snapshot->file_count, sizeof(*snapshot->files), by_partition);
    sampler->picks = count_picks(sampler, total) / PARTITIONS * PARTITIONS;
    sampler->rows_each = CLUSTERING_SAMPLE_ROWS / sampler->picks;
    TRY(ALLOCATE(sampler->arena, sampler->files, sampler->picks, sampler->diag));
    for (size_t from = 0; from < snapshot->file_count;) {
        size_t to = from + 1;
        while (to < snapshot->file_count &&
               snapshot->files[to].partition == snapshot->files[from].partition)
            to++;
        double bytes = bytes_of(snapshot->files + from, to - from);
        uint64_t hits = picks_in(passed, bytes, total, PARTITIONS);
        if (hits > 0)
            pick_files(sampler, snapshot->files + from, to - from,
                       hits * sampler->picks / PARTITIONS);
        passed += bytes;
        from = to;
    }
    return OK;
}

/* --- row groups and rows of one file --- */

static void pick_rows(const struct sampler *sampler, const struct parquet_file *footer,
                      size_t index)
{
    struct picked_file *file = &sampler->files[index];
    struct prng prng;
    uint64_t local_rows = 0;
    prng_init(&prng, index);
    /* Without an offset, each file would give its middle, which is one value if it is sorted. */
    double step = (double)footer->rows / (double)file->picks;
    double next = step * (double)prng_below(&prng, UINT32_MAX) / UINT32_MAX;
    uint64_t left = file->picks;
    for (size_t i = 0; i < footer->row_group_count; i++) {
        const struct parquet_row_group *group = &footer->row_groups[i];
        struct picked_group picked = {i, (uint64_t)group->rows, 0, file->row_count};
        for (; left > 0 && next < (double)(group->first_row + group->rows); left--) {
            picked.picks++;
            next += step;
        }
        uint64_t count = u64_min(picked.picks * sampler->rows_each, picked.rows);
        if (count == 0)
            continue;
        uint64_t stride = picked.rows / count;
        for (uint64_t k = 0; k < count; k++)
            file->rows[file->row_count++] = local_rows + k * stride +
                                            k * (picked.rows % count) / count +
                                            prng_below(&prng, stride);
        file->groups[file->group_count++] = picked;
        local_rows += picked.rows;
    }
}

struct copy {
    const struct sampler *sampler;
    const struct compact_source *source;
    struct env_file *to;
    int64_t from, end; /* of the bytes that are wanted and not yet copied */
};

static status flush(struct copy *copy, struct diag *diag)
{
    struct compact_job *job = copy->sampler->job;
    struct env *env = job->task->env;
    struct arena arena;
    status result = OK;
    arena_init(&arena, allocator_heap(), FILE_MEMORY_BYTES);
    for (; copy->from < copy->end && is_ok(result); copy->from += CHUNK_BYTES) {
        struct str bytes = STR("");
        arena_reset(&arena);
        result =
            compact_read_range(job, copy->source->path, NULL, copy->from,
                               i64_min(copy->end - copy->from, CHUNK_BYTES), &arena, diag, &bytes);
        if (is_ok(result))
            result = env->ops->file_write(env, copy->to, (uint64_t)copy->from, bytes.data,
                                          bytes.size, diag);
    }
    arena_deinit(&arena);
    return result;
}

static bool is_wanted(const struct clustering_sample *sample, const struct parquet_column *column)
{
    bool wanted = column->field_id < 0; /* The name mapping decides what it is. */
    for (size_t i = 0; i < sample->column_count; i++)
        wanted |= sample->columns[i].id == column->field_id;
    return wanted;
}

static status copy_groups(struct copy *copy, const struct picked_file *file,
                          const struct parquet_file *footer, struct arena *arena, struct diag *diag)
{
    static const int64_t unmoved = 0;
    struct env *env = copy->sampler->job->task->env;
    struct move_part *parts = NULL;
    struct str tail;
    TRY(ALLOCATE(arena, parts, file->group_count, diag));
    for (size_t i = 0; i < file->group_count; i++) {
        parts[i] = (struct move_part){footer, file->groups[i].number, 1, &unmoved};
        for (size_t column = 0; column < footer->column_count; column++) {
            if (!is_wanted(&copy->sampler->sampling->sample, &footer->columns[column]))
                continue;
            struct parquet_chunk chunk = parquet_chunk(footer, file->groups[i].number, column);
            if (chunk.offset < copy->end || chunk.offset > copy->end + GAP_BYTES ||
                copy->end == 0) {
                TRY(flush(copy, diag));
                copy->from = chunk.offset;
            }
            copy->end = chunk.offset + chunk.size_bytes;
        }
    }
    TRY(flush(copy, diag));
    TRY(move_footer(arena, parts, file->group_count, diag, &tail));
    TRY(env->ops->file_write(env, copy->to, 0, "PAR1", strlen("PAR1"), diag));
    return env->ops->file_write(env, copy->to, (uint64_t)footer->footer_offset, tail.data,
                                tail.size, diag);
}

static status copy_file(const struct sampler *sampler, size_t index, struct arena *arena,
                        struct diag *diag)
{
    const struct picked_file *file = &sampler->files[index];
    struct env *env = sampler->job->task->env;
    struct copy copy = {sampler, file->source};
    struct parquet_file footer;
    TRY(worker_task_check(sampler->job->task, diag));
    TRY(compact_read_footer(sampler->job, file->source->path, NULL,
                            (int64_t)file->source->size_bytes, arena, diag, &footer));
    pick_rows(sampler, &footer, index);
    if (file->group_count == 0)
        return FAIL(diag, INVALID, "%.*s has no rows, although its manifest counts some",
                    STR_ARG(file->source->path));
    TRY(env->ops->file_open(env, sampler->inputs[index].path.data, ENV_OPEN_CREATE | ENV_OPEN_WRITE,
                            diag, &copy.to));
    status result = copy_groups(&copy, file, &footer, arena, diag);
    env->ops->file_close(env, copy.to);
    return result;
}

static status fetch_file(void *context, size_t index, struct diag *diag)
{
    const struct sampler *sampler = context;
    struct arena arena;
    worker_task_progress(sampler->job->task, "sampling", index, sampler->count, "files");
    arena_init(&arena, allocator_heap(), FILE_MEMORY_BYTES);
    status result = copy_file(sampler, index, &arena, diag);
    arena_deinit(&arena);
    return result;
}

static status fetch(struct sampler *sampler)
{
    TRY(ALLOCATE(sampler->arena, sampler->inputs, sampler->count, sampler->diag));
    for (size_t i = 0; i < sampler->count; i++) {
        struct picked_file *file = &sampler->files[i];
        TRY(ALLOCATE(sampler->arena, file->groups, file->picks, sampler->diag));
        TRY(ALLOCATE(sampler->arena, file->rows, file->picks * sampler->rows_each, sampler->diag));
        sampler->inputs[i].path = compact_scratch(sampler->job, "sample", sampler->arena);
        if (sampler->inputs[i].path.data == NULL)
            return NO_MEMORY(sampler->diag);
        TRY(compact_write_constants(file->source->partition, sampler->arena, sampler->diag,
                                    &sampler->inputs[i].constants));
    }
    return parallel_run(compact_fetchers(sampler->job, CHUNK_BYTES / 4), sampler->count, fetch_file,
                        sampler, sampler->diag);
}

/* --- values --- */

/* The engine reads the rows that are not deleted, so all others count as deleted. */
static status leave_out_others(struct sampler *sampler, size_t index)
{
    struct picked_file *file = &sampler->files[index];
    struct positions *others = NULL;
    uint64_t next = 0;
    uint64_t end = 0;
    TRY(ALLOCATE(sampler->arena, others, 1, sampler->diag));
    positions_init(others, sampler->arena);
    for (size_t i = 0; i < file->group_count; i++)
        end += file->groups[i].rows;
    for (size_t i = 0; i <= file->row_count; i++) {
        uint64_t row = i < file->row_count ? file->rows[i] : end;
        if (row > next)
            TRY(positions_add_range(others, next, row - 1, sampler->diag));
        next = row + 1;
    }
    sampler->inputs[index].deleted = others;
    file->first = sampler->sampling->sample.rows;
    sampler->sampling->sample.rows += file->row_count;
    return OK;
}

static status take_row(void *context, const struct engine_row *read, struct diag *diag)
{
    struct sampler *sampler = context;
    struct picked_file *file = &sampler->files[read->input];
    if (file->taken == file->row_count)
        return FAIL(diag, INVALID, "%.*s has more rows than its footer says",
                    STR_ARG(file->source->path));
    size_t row = file->first + file->taken++;
    for (size_t i = 0; i < sampler->sampling->sample.column_count; i++) {
        struct lake_value *value = NULL;
        if (read->cells[i].is_null)
            continue;
        TRY(ALLOCATE(sampler->arena, value, 1, diag));
        *value = read->cells[i].value;
        /* Bounds have only the beginning of a text. */
        if (lake_class_of(sampler->types[i].kind) == LAKE_CLASS_BYTES)
            TRY(TEXT_COPY(sampler->arena, value->bytes,
                          str_slice(value->bytes, 0, u64_min(value->bytes.size, TEXT_BOUND_BYTES)),
                          diag));
        sampler->sampling->values[i][row] = value;
    }
    return OK;
}

static status read_values(struct sampler *sampler)
{
    struct layout_sampling *sampling = sampler->sampling;
    struct clustering_sample *sample = &sampling->sample;
    const struct table *table = sampler->job->table.metadata;
    const struct schema_field *fields[CLUSTERING_COLUMNS_MAX];
    for (size_t i = 0; i < sampler->count; i++)
        TRY(leave_out_others(sampler, i));
    for (size_t i = 0; i < sample->column_count; i++) {
        fields[i] = schema_field_by_id(table->schema, sample->columns[i].id);
        sampler->types[i] = lake_type_of(fields[i]);
        sampling->values[i] = ARENA_ARRAY(sampler->arena, const struct lake_value *, sample->rows);
        if (sampling->values[i] == NULL)
            return NO_MEMORY(sampler->diag);
    }
    const struct engine_read read = {.schema = table->schema,
                                     .columns = fields,
                                     .column_count = sample->column_count,
                                     .name_mapping = table_property(table, NAME_MAPPING_PROPERTY),
                                     .inputs = sampler->inputs,
                                     .input_count = sampler->count,
                                     .take = take_row,
                                     .context = sampler};
    TRY(compact_take_engine(sampler->job, sampler->diag));
    status result = engine_read_rows(sampler->job->engine, &read, sampler->diag);
    compact_give_engine(sampler->job);
    for (size_t i = 0; i < sample->column_count && is_ok(result); i++)
        result = clustering_rank(sampler->types[i], sampling->values[i], sample->rows,
                                 sampler->arena, sampler->diag, &sample->columns[i].ranks);
    return result;
}

/* --- the parts of the sample --- */

static void add_part(struct clustering_parts *parts, size_t end, double weight)
{
    parts->items[parts->count++] = (struct clustering_part){(uint32_t)end, weight};
}

static void add_even_parts(struct clustering_parts *parts, size_t first, size_t end, double wanted,
                           double weight)
{
    size_t count =
        u64_max(u64_min((uint64_t)(wanted + (double)1 / 2), (end - first) / PART_ROWS_MIN), 1);
    for (size_t i = 1; i <= count; i++)
        add_part(parts, first + (end - first) * i / count, weight / (double)count);
}

/* The picked row groups stand for the partition. If the new ones were finer than those, sorting
 * would seem to gain where the order of arrival is as good. */
static void add_partition(const struct sampler *sampler, const struct picked_file *files,
                          size_t count)
{
    struct clustering_sample *sample = &sampler->sampling->sample;
    const struct parquet_layout layout =
        parquet_layout_of(sampler->job->table.metadata->properties);
    double target = (double)sampler->sampling->target_bytes;
    double group_bytes = (double)u64_min(layout.row_group_bytes, sampler->sampling->target_bytes);
    double weight = 0;
    double new_files = 0;
    double by_rows = 0;
    double by_bytes = 0;
    for (const struct picked_file *file = files; file < files + count; file++) {
        for (size_t i = 0; i < file->group_count; i++) {
            const struct picked_group *group = &file->groups[i];
            size_t end = i + 1 < file->group_count ? group[1].first : file->row_count;
            add_part(&sample->row_groups, file->first + end,
                     (double)group->picks / (double)sampler->picks);
            by_rows +=
                layout.skipped_rows > 0 ? (double)group->rows / (double)layout.skipped_rows : 0;
            by_bytes += (double)file->source->size_bytes * (double)group->rows /
                        (double)file->source->rows / group_bytes;
        }
        add_part(&sample->files, file->first + file->row_count,
                 (double)file->picks / (double)sampler->picks);
        weight += (double)file->picks / (double)sampler->picks;
        new_files += (double)file->source->size_bytes / target;
    }
    size_t end = files[count - 1].first + files[count - 1].row_count;
    add_part(&sample->partitions, end, weight);
    add_even_parts(&sample->new_files, files->first, end, new_files, weight);
    add_even_parts(&sample->new_row_groups, files->first, end,
                   by_rows > by_bytes ? by_rows : by_bytes, weight);
}

static status describe_parts(struct sampler *sampler)
{
    struct clustering_sample *sample = &sampler->sampling->sample;
    struct clustering_parts *lists[] = {&sample->partitions, &sample->files, &sample->row_groups,
                                        &sample->new_files, &sample->new_row_groups};
    for (size_t i = 0; i < COUNTOF(lists); i++)
        TRY(ALLOCATE(sampler->arena, lists[i]->items,
                     PICKS_MAX + CLUSTERING_SAMPLE_ROWS / PART_ROWS_MIN, sampler->diag));
    for (size_t from = 0; from < sampler->count;) {
        size_t to = from + 1;
        while (to < sampler->count &&
               sampler->files[to].source->partition == sampler->files[from].source->partition)
            to++;
        add_partition(sampler, sampler->files + from, to - from);
        from = to;
    }
    return OK;
}

status layout_sample(struct layout_sampling *sampling, struct diag *diag)
{
    struct compact_job *job = sampling->job;
    struct sampler sampler = {sampling, job, job->task->arena, diag};
    ASSERT(sampling->sample.column_count > 0);
    thin_manifests(&job->view);
    TRY(compact_snapshot_read(job, NULL, &job->view.arena, diag));
    TRY(pick(&sampler));
    if (sampler.count == 0)
        return OK;
    TRY(compact_take_engine(job, diag)); /* Without an engine, fetching would be useless. */
    compact_give_engine(job);
    TRY(fetch(&sampler));
    TRY(read_values(&sampler));
    return describe_parts(&sampler);
}

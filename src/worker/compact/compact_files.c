/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_files.c - names, fetches and describes files of the table.
 */
#include "io/net/parallel.h"
#include "io/object_store/transfer.h"
#include "table/parquet/bloom.h"
#include "table/parquet/offset_index.h"
#include "table/parquet/relabel.h"
#include "table/parquet/splice.h"
#include "worker/compact/compact_internal.h"
#include "worker/run/worker_internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { TAIL_BYTES = 64 << 10 };

status compact_name_file(struct compact_job *job, const char *ending, struct arena *arena,
                         struct diag *diag, struct str *out)
{
    const struct remote_fence *fence = &job->task->fence;
    uint32_t chance;
    /* The name tells the task and its fence; the random part keeps clusters apart. */
    job->task->env->ops->random(job->task->env, &chance, sizeof chance);
    struct str name = arena_printf(
        arena, "compact-%" PRIu64 "-%" PRIu64 "-%05" PRIu64 "-%08x.%s", fence->task, fence->fence,
        (uint64_t)atomic_fetch_add(&job->files_named, 1), chance, ending);
    *out = table_new_file(job->table.metadata, STR(""), name, arena);
    return out->data == NULL ? NO_MEMORY(diag) : OK;
}

bool compact_has_written(const struct compact_job *job, struct str path)
{
    char start[48];
    (void)snprintf(start, sizeof(start), "compact-%" PRIu64 "-", job->task->fence.task);
    return str_starts(str_from_pos(path, (size_t)(str_rfind(path, '/') + 1)), str_from(start));
}

static status read_local_range(struct env *env, const char *path, int64_t offset, int64_t wanted,
                               struct arena *arena, struct diag *diag, struct str *out)
{
    struct env_file *file;
    char *tail = arena_alloc(arena, (size_t)wanted);
    size_t got = 0;
    if (tail == NULL)
        return NO_MEMORY(diag);
    TRY(env->ops->file_open(env, path, 0, diag, &file));
    status result =
        env->ops->file_read(env, file, (uint64_t)offset, tail, (size_t)wanted, diag, &got);
    env->ops->file_close(env, file);
    *out = (struct str){tail, got};
    return is_ok(result) && got < (size_t)wanted ? FAIL(diag, IO, "%s has become shorter", path)
                                                 : result;
}

status compact_read_range(const struct compact_job *job, struct str path, const char *local,
                          int64_t offset, int64_t size, struct arena *arena, struct diag *diag,
                          struct str *out)
{
    struct object_store *store = job->table.store;
    struct str location;
    if (local != NULL)
        return read_local_range(job->task->env, local, offset, size, arena, diag, out);
    TRY(remote_table_file(&job->table, arena, path, diag, &location));
    return store->ops->read_range(store, location, (uint64_t)offset, (size_t)size, arena, diag,
                                  out);
}

static status read_tail(const struct compact_job *job, struct str path, const char *local,
                        int64_t size_bytes, int64_t wanted, struct arena *arena, struct diag *diag,
                        struct str *out)
{
    ASSERT(wanted >= PARQUET_END_BYTES && wanted <= size_bytes);
    return compact_read_range(job, path, local, size_bytes - wanted, wanted, arena, diag, out);
}

status compact_read_footer(const struct compact_job *job, struct str path, const char *local,
                           int64_t size_bytes, struct arena *arena, struct diag *diag,
                           struct parquet_file *out)
{
    int64_t wanted = size_bytes < TAIL_BYTES ? size_bytes : TAIL_BYTES;
    struct str tail;
    int64_t needed;
    if (size_bytes < PARQUET_END_BYTES)
        return FAIL(diag, INVALID, "%.*s is too short for a Parquet file", STR_ARG(path));
    TRY(read_tail(job, path, local, size_bytes, wanted, arena, diag, &tail));
    TRY(parquet_tail_size(str_from_pos(tail, tail.size - PARQUET_END_BYTES), size_bytes, diag,
                          &needed));
    if (needed > wanted)
        TRY(read_tail(job, path, local, size_bytes, needed, arena, diag, &tail));
    return parquet_open(arena, tail, size_bytes, diag, out);
}

status compact_read_page_index(const struct compact_job *job, struct str path, struct arena *arena,
                               struct diag *diag, struct parquet_file *file)
{
    int64_t wanted = splice_tail_size(file);
    if (wanted <= (int64_t)file->tail.size)
        return OK;
    return read_tail(job, path, NULL, file->size_bytes, wanted, arena, diag, &file->tail);
}

struct local_file {
    struct parquet_source source;
    struct env *env;
    struct env_file *file;
};

static status read_local(void *context, int64_t offset, char *out, size_t size, struct diag *diag)
{
    const struct local_file *local = context;
    size_t got = 0;
    TRY(local->env->ops->file_read(local->env, local->file, (uint64_t)offset, out, size, diag,
                                   &got));
    return got == size ? OK : FAIL(diag, IO, "a file that was just written has become shorter");
}

static status read_source(struct parquet_source *self, uint64_t offset, size_t size,
                          struct arena *arena, struct diag *diag, struct str *out)
{
    char *bytes = arena_alloc(arena, size + 1);
    *out = (struct str){bytes, size};
    return bytes == NULL ? NO_MEMORY(diag)
                         : read_local(CONTAINER_OF(self, struct local_file, source),
                                      (int64_t)offset, bytes, size, diag);
}

/* An empty tail leaves the file as it is. */
static status replace_footer(const struct local_file *local, struct str tail, struct arena *arena,
                             struct diag *diag, struct parquet_file *file)
{
    uint64_t offset = (uint64_t)file->footer_offset;
    if (tail.size == 0)
        return OK;
    TRY(local->env->ops->file_write(local->env, local->file, offset, tail.data, tail.size, diag));
    TRY(local->env->ops->file_truncate(local->env, local->file, offset + tail.size, diag));
    return parquet_open(arena, tail, (int64_t)(offset + tail.size), diag, file);
}

status compact_finish_footer(const struct compact_job *job, const char *path, struct arena *arena,
                             struct diag *diag, struct parquet_file *file)
{
    struct local_file local = {{read_source, (uint64_t)file->size_bytes}, job->task->env};
    const struct table *table = job->table.metadata;
    struct str tail = STR("");
    status result = OK;
    TRY(local.env->ops->file_open(local.env, path, ENV_OPEN_WRITE, diag, &local.file));
    TRY_OUT(result, relabel_plain_integers(arena, file, diag, &tail));
    TRY_OUT(result, replace_footer(&local, tail, arena, diag, file));
    TRY_OUT(result, relabel_disputed_bounds(arena, file, diag, &tail));
    TRY_OUT(result, replace_footer(&local, tail, arena, diag, file));
    TRY_OUT(result,
            bloom_add(arena, file, &local.source, table->schema, table->properties, diag, &tail));
    TRY_OUT(result, replace_footer(&local, tail, arena, diag, file));
    TRY_OUT(result, offset_index_add(arena, file, read_local, &local, diag, &tail));
    result = replace_footer(&local, tail, arena, diag, file);
out:
    local.env->ops->file_close(local.env, local.file);
    return result;
}

void compact_write_order(const struct clustering_keys *keys, struct buf *out)
{
    buf_str(out, STR("{\"fields\":["));
    for (size_t i = 0; i < keys->count; i++)
        buf_printf(out,
                   "%s{\"source-id\":%d,\"transform\":\"identity\",\"direction\":\"asc\","
                   "\"null-order\":\"nulls-first\"}",
                   i > 0 ? "," : "", keys->ids[i]);
    buf_str(out, STR("]}"));
}

status compact_plan_metrics(const struct table *table, const struct clustering_keys *keys,
                            struct arena *arena, struct diag *diag, struct metrics_plan *out)
{
    const struct json *order = table->sort_order;
    struct buf text;
    if (keys->count > 0) {
        buf_init(&text, arena, SIZE_MAX);
        compact_write_order(keys, &text);
        TRY(json_parse_buf(&text, diag, &order));
    }
    return metrics_plan_create(arena, table->schema, table->properties, order, diag, out);
}

status compact_describe(const struct compact_job *job, const struct parquet_file *file,
                        struct str path, const struct scan_partition *partition,
                        struct arena *arena, struct diag *diag, struct data_file *out)
{
    ASSERT(partition->count == partition->spec->part_count);
    *out = (struct data_file){.content = MANIFEST_FILE_DATA,
                              .spec_id = partition->spec->id,
                              .path = path,
                              .partition = partition->values,
                              .partition_count = partition->count};
    struct metrics_plan plan;
    TRY(compact_plan_metrics(job->table.metadata, &job->rules.keys, arena, diag, &plan));
    return parquet_metrics(arena, file, &plan, diag, out);
}

static int compare_paths(const void *left, const void *right, void *context)
{
    const struct compact_made *made = context;
    return str_cmp(made->inputs[*(const size_t *)left]->path,
                   made->inputs[*(const size_t *)right]->path);
}

status compact_made_init(const struct compact_job *job, const struct compact_group *group,
                         struct arena *arena, struct diag *diag, struct compact_made *out)
{
    size_t count = group->file_count;
    ASSERT(count > 0);
    *out = (struct compact_made){.way = group->way,
                                 .is_for_keys = group->files->cluster != NULL,
                                 .input_count = count,
                                 .arena = arena};
    out->inputs = ARENA_ARRAY(arena, const struct compact_source *, count);
    out->first_rows = ARENA_ARRAY(arena, int64_t, count);
    out->deleted = ARENA_ARRAY(arena, struct positions, count);
    out->by_path = ARENA_ARRAY(arena, size_t, count);
    if (out->inputs == NULL || out->first_rows == NULL || out->deleted == NULL ||
        out->by_path == NULL)
        return FAIL(diag, NOMEM, "no memory to compact %zu files", count);
    for (size_t i = 0; i < count; i++) {
        ASSERT(group->files[i].index < job->snapshot.file_count);
        out->inputs[i] = &job->snapshot.files[group->files[i].index];
        positions_init(&out->deleted[i], arena);
        out->by_path[i] = i;
    }
    qsort_r(out->by_path, count, sizeof *out->by_path, compare_paths, out);
    return OK;
}

uint32_t compact_fetchers(const struct compact_job *job, uint64_t largest_bytes)
{
    uint64_t share = PARALLEL_REQUESTS / u64_max(job->groups_at_once, 1);
    return (uint32_t)u64_min(transfer_threads(job->table.store, job->fetchers, largest_bytes),
                             share);
}

uint64_t compact_largest(const struct compact_group *group)
{
    uint64_t largest = 0;
    for (size_t i = 0; i < group->file_count; i++)
        largest = u64_max(largest, group->files[i].size_bytes);
    return largest;
}

status compact_fetch(const struct compact_job *job, struct str path, uint64_t size_bytes,
                     struct str to, struct diag *diag)
{
    struct object_store *store = job->table.store;
    struct arena arena;
    struct str location;
    if (to.data == NULL)
        return NO_MEMORY(diag);
    TRY(worker_task_check(job->task, diag));
    arena_init(&arena, allocator_heap(), 1 << 20);
    status result = remote_table_file(&job->table, &arena, path, diag, &location);
    if (is_ok(result))
        result = store->ops->fetch(store, location, size_bytes, to.data, diag);
    arena_deinit(&arena);
    return result;
}

struct str compact_scratch(struct compact_job *job, const char *what, struct arena *arena)
{
    return arena_printf(arena, "%s/%s-%" PRIu64, job->task->scratch, what,
                        (uint64_t)atomic_fetch_add(&job->files_named, 1));
}

/* The task's own threads, and the worker's idle ones. */
static uint32_t count_threads(const struct worker_task *task)
{
    struct worker *worker = task->worker;
    if (worker == NULL)
        return task->threads;
    size_t busy = 0;
    pthread_mutex_lock(&worker->lock);
    for (size_t i = 0; i < worker->slot_count; i++)
        busy += worker->slots[i].task != 0;
    pthread_mutex_unlock(&worker->lock);
    return (uint32_t)u64_max(task->threads * worker->options.parallel / u64_max(busy, 1),
                             task->threads);
}

static status open_engine(struct compact_job *job, struct diag *diag)
{
    const struct worker_task *task = job->task;
    if (job->engine != NULL)
        return OK;
    struct str spill = arena_printf(task->arena, "%s/spill", task->scratch);
    if (spill.data == NULL)
        return NO_MEMORY(diag);
    struct engine_options options = {.threads = count_threads(task),
                                     .memory_bytes = task->memory_bytes,
                                     .scratch = spill.data,
                                     .scratch_bytes = task->scratch_bytes};
    return engine_open(&options, diag, &job->engine);
}

status compact_take_engine(struct compact_job *job, struct diag *diag)
{
    pthread_mutex_lock(&job->lock);
    status result = open_engine(job, diag);
    if (!is_ok(result))
        pthread_mutex_unlock(&job->lock);
    return result;
}

void compact_give_engine(struct compact_job *job)
{
    pthread_mutex_unlock(&job->lock);
}

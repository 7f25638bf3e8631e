/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sample_rows.c - reads a sample of a table's rows. It reads files as a compaction does, so
 * deletes, field ids and defaults hold.
 */
#include "worker/sample_rows.h"

#include "io/net/parallel.h"
#include "state/catalog/followed/behind.h"
#include "table/scan/where.h"
#include "worker/compact/compact_internal.h"
#include "worker/duckdb/columns.h"
#include "worker/duckdb/show_rows.h"
#include "worker/run/scratch.h"
#include "worker/suspicion.h"

enum { FILES_MAX = 64, MEMORY_BYTES = 512 << 20, FETCHED_BYTES_MAX = 1 << 30, REQUESTS = 4 };
enum { BATCH_MAX = 32, BATCH_BYTES = 16 << 20 };

/* One file on this machine, with its deletes. */
struct brought {
    size_t index;
    struct arena arena;
    struct compact_made made;
    struct engine_rewrite read;
    struct str folder;
};
/* The files that are fetched together. */
struct batch {
    struct compact_job *job;
    size_t count;
    struct brought files[BATCH_MAX];
};

static status bring_file(void *context, size_t index, struct diag *diag)
{
    struct batch *batch = context;
    struct brought *file = &batch->files[index];
    struct env *env = batch->job->task->env;
    const struct compact_group group = {.files = &(struct compact_file){.index = file->index},
                                        .file_count = 1};
    file->folder = compact_scratch(batch->job, "rows", &file->arena);
    if (file->folder.data == NULL)
        return NO_MEMORY(diag);
    TRY(env->ops->mkdir(env, file->folder.data, diag));
    TRY(compact_made_init(batch->job, &group, &file->arena, diag, &file->made));
    return compact_bring(batch->job, &file->made, file->folder.data, &file->arena, diag,
                         &file->read);
}

static status show_file(struct compact_job *job, struct brought *file, struct str columns,
                        struct diag *diag, uint64_t *left, struct json_writer *w)
{
    TRY(compact_take_engine(job, diag));
    const struct engine_choice choice = {job->view.filter.expr, columns};
    status result = engine_show_live(job->engine, &file->read, choice, &file->arena, diag, left, w);
    compact_give_engine(job);
    TRY(result);
    return scratch_remove(job->task->env, file->folder.data, diag);
}

static status show_batch(struct batch *batch, struct str schema, struct str columns,
                         struct diag *diag, uint64_t *left, struct json_writer *w)
{
    for (size_t i = 0; i < batch->count; i++) {
        arena_init(&batch->files[i].arena, allocator_heap(), MEMORY_BYTES);
        batch->files[i].read = (struct engine_rewrite){.schema = schema};
    }
    status result = parallel_run(BATCH_MAX, batch->count, bring_file, batch, diag);
    for (size_t i = 0; i < batch->count; i++) {
        if (is_ok(result) && *left > 0)
            result = show_file(batch->job, &batch->files[i], columns, diag, left, w);
        arena_deinit(&batch->files[i].arena);
    }
    return result;
}

/* The smallest Parquet file that was not taken yet; the number of files if there is none. */
static size_t take_smallest(struct compact_snapshot *snapshot)
{
    size_t best = snapshot->file_count;
    for (size_t i = 0; i < snapshot->file_count; i++)
        if (!snapshot->files[i].stays && snapshot->files[i].is_parquet &&
            (best == snapshot->file_count ||
             snapshot->files[i].size_bytes < snapshot->files[best].size_bytes))
            best = i;
    if (best < snapshot->file_count)
        snapshot->files[best].stays = true;
    return best;
}

/* Takes at least `files` small files, and more until they have the rows. */
static void choose_batch(struct batch *batch, uint64_t rows, uint64_t files, uint64_t *in_bytes)
{
    struct compact_snapshot *snapshot = &batch->job->snapshot;
    const uint64_t bytes_end = *in_bytes + BATCH_BYTES;
    batch->count = 0;
    while (batch->count < BATCH_MAX && *in_bytes < bytes_end &&
           (rows > 0 || batch->count < files)) {
        const size_t at = take_smallest(snapshot);
        if (at == snapshot->file_count)
            return;
        *in_bytes += u64_min(snapshot->files[at].size_bytes, FETCHED_BYTES_MAX + 1);
        if (*in_bytes > FETCHED_BYTES_MAX)
            return;
        rows -= u64_min(rows, snapshot->files[at].rows);
        batch->files[batch->count++].index = at;
    }
}

static bool is_readable(const struct json *field, struct arena *arena)
{
    struct column ignored;
    struct buf alone;
    buf_init(&alone, arena, SIZE_MAX);
    buf_str(&alone, STR("{\"type\":\"struct\",\"fields\":["));
    json_write(&alone, field);
    buf_str(&alone, STR("]}"));
    return is_ok(columns_of_schema(arena, buf_view(&alone), &(struct diag){.count = 0}, &ignored));
}

status sample_schema(const struct table *table, struct arena *arena, struct diag *diag,
                     struct json_writer *w, struct str *out)
{
    const struct json *whole = table->schema_json, *field;
    struct buf schema;
    size_t kept = 0;
    struct str *names = ARENA_ARRAY(arena, struct str, json_size(json_get(whole, "fields")) + 1);
    if (names == NULL)
        return NO_MEMORY(diag);
    buf_init(&schema, arena, SIZE_MAX);
    buf_str(&schema, STR("{\"type\":\"struct\",\"fields\":["));
    jw_put_array(w, "left-out");
    for (struct json_iter iter = json_iter(json_get(whole, "fields"));
         json_next(&iter, NULL, &field);) {
        size_t same = 0;
        TRY(json_need_str(field, "name", "a column", diag, &names[kept]));
        while (!str_eq_nocase(names[same], names[kept]))
            same++;
        if (same < kept || !is_readable(field, arena)) {
            jw_str(w, names[kept]);
            continue;
        }
        buf_str(&schema, kept++ > 0 ? STR(",") : STR(""));
        json_write(&schema, field);
    }
    jw_end(w);
    buf_str(&schema, STR("]}"));
    *out = buf_view(&schema);
    return buf_finish(&schema, "a schema", diag);
}

static status show_files(struct compact_job *job, const struct sample_rows *sample,
                         struct diag *diag, struct json_writer *w)
{
    struct compact_snapshot *snapshot = &job->snapshot;
    uint64_t bytes = 0, read = 0, left = sample->count;
    const struct json *where = NULL;
    struct batch *batch = NULL;
    struct str schema;
    if (sample->where.size > 0)
        TRY(scan_where_parse(job->task->arena, sample->where, diag, &where));
    TRY(compact_view_open(job, where, diag));
    if (job->table.snapshot_id == NULL)
        TRY(followed_check_current(job->table.metadata->properties, diag));
    TRY(compact_snapshot_read(job, NULL, job->task->arena, diag));
    TRY(sample_schema(job->table.metadata, job->task->arena, diag, w, &schema));
    jw_put_str(w, "table-uuid", job->table.metadata->uuid);
    jw_put_array(w, "rows");
    TRY(ALLOCATE(job->task->arena, batch, 1, diag));
    batch->job = job;
    for (batch->count = 1; left > 0 && batch->count > 0; read += batch->count) {
        /* Earlier files had too few rows that match, so more are taken at once. */
        choose_batch(batch, left, read, &bytes);
        TRY(show_batch(batch, schema, sample->columns, diag, &left, w));
    }
    jw_end(w);
    if (read == 0 && snapshot->file_count > 0)
        return FAIL(diag, UNSUPPORTED,
                    "none of the table's first %d files is a Parquet file of at most 1 GiB",
                    FILES_MAX);
    bool has_unread = read < snapshot->file_count || read == FILES_MAX;
    jw_put_bool(w, "more", left == 0 || has_unread);
    jw_put_bool(w, "is-cut-short", left > 0 && has_unread);
    return OK;
}

status remote_sample_rows(struct env *env, struct remote *remote, const struct sample_rows *sample,
                          struct arena *arena, struct diag *diag, struct buf *out)
{
    struct scratch scratch;
    struct json_writer w;
    TRY(scratch_open(env, sample->scratch, arena, diag, &scratch));
    struct worker_task task = {.env = env,
                               .arena = arena,
                               .remote = remote,
                               .scratch = scratch.path,
                               .scratch_bytes = FETCHED_BYTES_MAX,
                               .memory_bytes = MEMORY_BYTES,
                               .threads = 1,
                               .requests = REQUESTS};
    struct compact_job job = {.task = &task,
                              .table = sample->table,
                              .files_max = FILES_MAX,
                              .fetchers = REQUESTS,
                              .lock = PTHREAD_MUTEX_INITIALIZER};
    job.table.is_preview = true;
    json_writer_init(&w, out);
    jw_object(&w);
    status result = show_files(&job, sample, diag, &w);
    if (suspicion_is_raised_by(result))
        suspicion_ask(remote, &job.table, STR("tables"), false);
    engine_close(job.engine);
    if (job.view.arena.allocator != NULL)
        compact_view_close(&job);
    scratch_close(&scratch);
    TRY(result);
    jw_end(&w);
    return buf_finish(out, "some rows", diag);
}

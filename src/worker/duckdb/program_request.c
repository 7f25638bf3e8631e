/* SPDX-License-Identifier: Apache-2.0 */
/*
 * program_request.c - what a rewriting program gets (docs/reference/rewriters.md).
 *
 * The program knows nothing of Iceberg. So each input has exactly the columns of the result. A file
 * that differs is written anew with all its rows, so that positions stay what they were.
 */
#include "io/env/env.h"
#include "table/parquet/relabel.h"
#include "worker/duckdb/cut.h"
#include "worker/duckdb/rewrite.h"
#include "worker/duckdb/sql.h"

#define KEY_COLUMN "_tarn_key"
enum { PIECE_ROWS = 32 << 10 };

struct request {
    struct program_work *work;
    struct rewrite_job *job;
    struct env *env;
    uint64_t *piece;
    struct json_writer w;
};

/* --- data files --- */

static status is_ready(const struct request *request, const struct file *file, struct arena *arena,
                       bool *out)
{
    const struct rewrite_job *job = request->job;
    const struct parquet_file *model = &request->work->model;
    struct str path = arena_copy(arena, file->input->path);
    struct parquet_file footer;
    *out = !request->work->has_key_column && !job->scan.lineage && job->scan.tracked == NULL &&
           column_same(&job->inputs.table, &file->group->root);
    if (!*out)
        return OK;
    if (path.data == NULL)
        return NO_MEMORY(job->diag);
    TRY(cut_read_footer(path.data, arena, job->diag, &footer));
    *out = relabel_has_same_leaves(&footer, model, model->column_count - 1);
    return OK;
}

/* An input may be a hard link to the table's own file, which a program must not be able to harm. */
static status copy_file(const struct request *request, const char *from, const char *to)
{
    const struct env_ops *ops = request->env->ops;
    struct diag *diag = request->job->diag;
    struct env_file *source = NULL, *target = NULL;
    size_t got = 1;
    TRY(ops->file_open(request->env, from, 0, diag, &source));
    status result =
        ops->file_open(request->env, to, ENV_OPEN_CREATE | ENV_OPEN_WRITE, diag, &target);
    for (uint64_t at = 0; is_ok(result) && got > 0; at += got) {
        result = ops->file_read(request->env, source, at, request->piece,
                                PIECE_ROWS * sizeof(uint64_t), diag, &got);
        if (is_ok(result) && got > 0)
            result = ops->file_write(request->env, target, at, request->piece, got, diag);
    }
    ops->file_close(request->env, target);
    ops->file_close(request->env, source);
    return result;
}

static status convert_file(const struct request *request, size_t number, struct str to,
                           struct arena *arena)
{
    const struct rewrite_job *job = request->job;
    const struct files one = {&job->inputs.files.files[number], 1};
    const struct engine_source whole = {.dropped = NULL};
    struct scan scan = job->scan;
    struct buf sql;
    scan.files = &one;
    scan.sources = &whole;
    scan.first_number = number;
    buf_init(&sql, arena, REWRITE_SQL_BYTES_MAX);
    buf_str(&sql, STR("COPY (SELECT "));
    rewrite__names(job, false, &sql);
    if (request->work->has_key_column) { /* as text, since engines on GPUs sort no bytes */
        buf_str(&sql, STR(",hex("));
        order_write_bytes(request->work->keys, request->work->key_count, &sql);
        buf_str(&sql, STR(") AS " KEY_COLUMN));
    }
    buf_str(&sql, STR(" FROM ("));
    TRY(scan_write(&scan, arena, job->diag, &sql));
    buf_str(&sql, STR(") AS scan) TO "));
    sql_text(&sql, to);
    buf_str(&sql, STR(" (FORMAT parquet, COMPRESSION snappy, WRITE_BLOOM_FILTER false)"));
    return engine__execute(job->engine, &sql, job->diag);
}

/* --- positions --- */

static status write_positions(const struct request *request, const struct positions *dropped,
                              uint64_t rows, struct env_file *file)
{
    struct positions_cursor cursor = positions_from(dropped, 0);
    uint64_t row = 1, last = 0, at = 0;
    for (bool has_more = true; has_more;) {
        size_t count = 0;
        while (count < PIECE_ROWS &&
               (has_more = (row <= last || positions_next(&cursor, &row, &last)) && row < rows))
            request->piece[count++] = row++;
        if (count > 0)
            TRY(request->env->ops->file_write(request->env, file, at, request->piece,
                                              count * sizeof(uint64_t), request->job->diag));
        at += count * sizeof(uint64_t);
    }
    return OK;
}

static status add_positions(struct request *request, size_t number, struct arena *arena)
{
    const struct rewrite_job *job = request->job;
    struct str path = arena_printf(arena, "%s/drop-%zu", job->rewrite->folder, number);
    struct env_file *file = NULL;
    if (path.data == NULL)
        return NO_MEMORY(job->diag);
    jw_put_str(&request->w, "drop", path);
    TRY(request->env->ops->file_open(request->env, path.data, ENV_OPEN_CREATE | ENV_OPEN_WRITE,
                                     job->diag, &file));
    status result = write_positions(request, job->inputs.sources[number].dropped,
                                    job->inputs.files.files[number].rows, file);
    request->env->ops->file_close(request->env, file);
    return result;
}

/* --- the request --- */

static status add_input(struct request *request, size_t number, struct arena *arena)
{
    const struct rewrite_job *job = request->job;
    const struct file *file = &job->inputs.files.files[number];
    struct str own = arena_copy(arena, file->input->path);
    struct str path = arena_printf(arena, "%s/input-%zu.parquet", job->rewrite->folder, number);
    bool ready = false;
    if (own.data == NULL || path.data == NULL)
        return NO_MEMORY(job->diag);
    TRY(is_ready(request, file, arena, &ready));
    TRY(ready ? copy_file(request, own.data, path.data)
              : convert_file(request, number, path, arena));
    jw_object(&request->w);
    jw_put_str(&request->w, "path", path);
    jw_put_u64(&request->w, "rows", file->rows);
    if (job->inputs.sources[number].dropped != NULL)
        TRY(add_positions(request, number, arena));
    jw_end(&request->w);
    return OK;
}

static void write_order(struct request *request)
{
    const struct program_work *work = request->work;
    const struct order_key own = {.column = (ptrdiff_t)scan_identity(&request->job->scan)};
    jw_put_array(&request->w, "order");
    for (size_t i = 0; i < (work->has_key_column ? 1 : work->key_count); i++) {
        const struct order_key *key = work->has_key_column ? &own : &work->keys[i];
        jw_object(&request->w);
        jw_put_u64(&request->w, "column", (uint64_t)key->column);
        jw_put_bool(&request->w, "descending", key->is_descending);
        jw_put_bool(&request->w, "nulls-last", key->has_nulls_last);
        jw_end(&request->w);
    }
    jw_end(&request->w);
}

static void write_options(struct request *request)
{
    const struct rewrite_job *job = request->job;
    jw_put_u64(&request->w, "columns", scan_identity(&job->scan));
    jw_put_str(&request->w, "folder", request->work->folder);
    jw_put_str(&request->w, "codec", job->codec);
    if (job->rewrite->codec_level > 0)
        jw_put_u64(&request->w, "codec-level", (uint64_t)job->rewrite->codec_level);
    jw_put_u64(&request->w, "row-group-rows", job->row_group_rows);
    if (job->page_bytes > 0)
        jw_put_u64(&request->w, "page-bytes", job->page_bytes);
}

status program_request_make(struct program_work *work, struct str *out)
{
    struct rewrite_job *job = work->job;
    struct request request = {
        work, job, env_linux(), ARENA_ARRAY(job->arena, uint64_t, PIECE_ROWS), {0}};
    struct arena arena;
    struct buf text;
    status result = OK;
    if (request.piece == NULL)
        return NO_MEMORY(job->diag);
    for (size_t i = 0; i < work->key_count; i++)
        work->has_key_column |= work->keys[i].column < 0;
    buf_init(&text, job->arena, SIZE_MAX);
    json_writer_init(&request.w, &text);
    jw_object(&request.w);
    jw_put_array(&request.w, "inputs");
    arena_init(&arena, allocator_heap(), job->engine->memory_bytes);
    for (size_t i = 0; i < job->inputs.files.count && is_ok(result); i++, arena_reset(&arena))
        result = add_input(&request, i, &arena);
    arena_deinit(&arena);
    TRY(result);
    jw_end(&request.w);
    write_order(&request);
    write_options(&request);
    jw_end(&request.w);
    *out = buf_view(&text);
    return buf_finish(&text, "the input of a program", job->diag);
}

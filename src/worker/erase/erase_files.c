/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erase_files.c - reads the filter's columns of files, and counts the rows that match.
 *
 * Of a large file only the footer and these columns are fetched. They go to their own offsets in a
 * sparse local file, which the engine then reads like the whole one.
 */
#include "io/net/parallel.h"
#include "worker/erase/erase_internal.h"
#include "worker/run/scratch.h"

enum {
    WHOLE_BYTES = 1 << 20, /* Up to this size, one request is faster than several. */
    GAP_BYTES = 256 << 10, /* Pieces that lie so close together take one request. */
    PIECE_BYTES = 8 << 20,
    BATCH_BYTES = 1 << 30,
    FETCHERS = 16
};

/* --- some columns of a file --- */

struct sparse {
    struct erase *self;
    const struct erase_candidate *file;
    struct env_file *local;
    struct arena footer, piece;
    int64_t from, to; /* the bytes that wait to be fetched */
};

static status flush_range(struct sparse *sparse, struct diag *diag)
{
    struct env *env = sparse->self->task->env;
    while (sparse->from < sparse->to) {
        const int64_t size = i64_min(sparse->to - sparse->from, PIECE_BYTES);
        struct str bytes;
        arena_reset(&sparse->piece);
        TRY(compact_read_range(&sparse->self->job, sparse->file->path, NULL, sparse->from, size,
                               &sparse->piece, diag, &bytes));
        TRY(env->ops->file_write(env, sparse->local, (uint64_t)sparse->from, bytes.data, bytes.size,
                                 diag));
        sparse->from += size;
    }
    return OK;
}

static status add_range(struct sparse *sparse, struct parquet_chunk chunk, struct diag *diag)
{
    const int64_t size = (int64_t)sparse->file->bytes;
    if (chunk.offset < 0 || chunk.offset > size || chunk.size_bytes < 0 ||
        chunk.size_bytes > size - chunk.offset)
        return FAIL(diag, INVALID, "A column reaches beyond the end of its file");
    if (chunk.offset < sparse->from || chunk.offset > sparse->to + GAP_BYTES) {
        TRY(flush_range(sparse, diag));
        sparse->from = chunk.offset;
        sparse->to = chunk.offset;
    }
    sparse->to = i64_max(sparse->to, chunk.offset + chunk.size_bytes);
    return OK;
}

/* The engine may read the neighbours of a field in a struct, and finds columns without an id by
 * their names. */
static bool is_needed(const struct erase_filter *filter, const struct parquet_column *column)
{
    for (size_t i = 0; i < filter->column_count; i++)
        if (filter->columns[i]->id == column->field_id ||
            (filter->columns[i]->parent_id >= 0 && !column->is_top_level))
            return true;
    return column->field_id < 0;
}

static status fill_sparse(struct sparse *sparse, struct diag *diag)
{
    struct env *env = sparse->self->task->env;
    struct parquet_file file;
    TRY(compact_read_footer(&sparse->self->job, sparse->file->path, NULL,
                            (int64_t)sparse->file->bytes, &sparse->footer, diag, &file));
    TRY(env->ops->file_write(env, sparse->local, 0, "PAR1", 4, diag));
    TRY(env->ops->file_write(env, sparse->local, sparse->file->bytes - file.tail.size,
                             file.tail.data, file.tail.size, diag));
    for (size_t group = 0; group < file.row_group_count; group++)
        for (size_t column = 0; column < file.column_count; column++)
            if (is_needed(&sparse->self->filter, &file.columns[column]))
                TRY(add_range(sparse, parquet_chunk(&file, group, column), diag));
    return flush_range(sparse, diag);
}

static status fetch_columns(struct erase *self, const struct erase_candidate *file, struct str to,
                            struct diag *diag)
{
    struct env *env = self->task->env;
    struct sparse sparse = {self, file};
    if (file->bytes <= WHOLE_BYTES)
        return compact_fetch(&self->job, file->path, file->bytes, to, diag);
    TRY(worker_task_check(self->task, diag));
    TRY(env->ops->file_open(env, to.data, ENV_OPEN_CREATE | ENV_OPEN_WRITE, diag, &sparse.local));
    arena_init(&sparse.footer, allocator_heap(), self->task->memory_bytes);
    arena_init(&sparse.piece, allocator_heap(), self->task->memory_bytes);
    const status result = fill_sparse(&sparse, diag);
    arena_deinit(&sparse.piece);
    arena_deinit(&sparse.footer);
    env->ops->file_close(env, sparse.local);
    return result;
}

/* --- rows --- */

static status read_rows(struct erase *self, struct engine_read read, struct diag *diag)
{
    const struct erase_filter *filter = &self->filter;
    read.schema = filter->schema;
    read.earlier = filter->dropped.schemas;
    read.earlier_count = filter->dropped.count;
    read.columns = filter->columns;
    read.column_count = filter->column_count;
    read.name_mapping = filter->name_mapping;
    TRY(compact_take_engine(&self->job, diag));
    const status result = engine_read_rows(self->job.engine, &read, diag);
    compact_give_engine(&self->job);
    return result;
}

struct finding {
    const struct erase_filter *filter;
    const struct erase_view *view;
    struct positions *out;
};

static status take_position(void *context, const struct engine_row *row, struct diag *diag)
{
    const struct finding *finding = context;
    return erase_filter_matches(finding->filter, finding->view, row->cells)
               ? positions_add(finding->out, row->position, diag)
               : OK;
}

status erase_find_rows(struct erase *self, const struct engine_input *file,
                       const struct erase_view *view, struct diag *diag, struct positions *out)
{
    struct finding finding = {&self->filter, view, out};
    return read_rows(
        self,
        (struct engine_read){
            .inputs = file, .input_count = 1, .take = take_position, .context = &finding},
        diag);
}

/* --- a batch --- */

struct batch {
    struct erase *self;
    struct erase_candidate *files[ERASE_BATCH_FILES];
    struct engine_input inputs[ERASE_BATCH_FILES];
    size_t count;
    size_t first; /* of those that the engine is reading */
};

static bool blames_file(status failure)
{
    return failure.code == STATUS_INVALID || failure.code == STATUS_UNSUPPORTED ||
           failure.code == STATUS_NOT_IMPLEMENTED || failure.code == STATUS_DISPUTED ||
           failure.code == STATUS_TOO_LARGE;
}

static status fetch_one(void *context, size_t index, struct diag *diag)
{
    struct batch *batch = context;
    struct erase_candidate *file = batch->files[index];
    const status result = fetch_columns(batch->self, file, batch->inputs[index].path, diag);
    file->verdict = (struct erase_verdict){.is_unread = blames_file(result),
                                           .is_gone = result.code == STATUS_NOT_FOUND};
    if (!file->verdict.is_unread && !file->verdict.is_gone)
        return result;
    diag_reset(diag);
    return OK;
}

static status count_row(void *context, const struct engine_row *row, struct diag *diag)
{
    const struct batch *batch = context;
    struct erase_candidate *file = batch->files[batch->first + row->input];
    const struct erase_view view = {.lacks_columns = file->is_delete_file};
    (void)diag;
    file->verdict.rows += erase_filter_matches(&batch->self->filter, &view, row->cells);
    return OK;
}

/* One statement reads them all. If a file spoils it, the halves are read in turn. */
static status count_rows(struct batch *batch, size_t first, size_t count, struct diag *diag)
{
    batch->first = first;
    for (size_t i = 0; i < count; i++)
        batch->files[first + i]->verdict.rows = 0;
    const status result = read_rows(batch->self,
                                    (struct engine_read){.inputs = &batch->inputs[first],
                                                         .input_count = count,
                                                         .take = count_row,
                                                         .context = batch},
                                    diag);
    if (!blames_file(result))
        return result;
    diag_reset(diag);
    if (count == 1) {
        batch->files[first]->verdict.is_unread = true;
        return OK;
    }
    TRY(count_rows(batch, first, count / 2, diag));
    return count_rows(batch, first + count / 2, count - count / 2, diag);
}

static status read_batch(struct batch *batch, struct str folder, struct arena *arena,
                         struct diag *diag)
{
    struct env *env = batch->self->task->env;
    size_t kept = 0;
    TRY(env->ops->mkdir(env, folder.data, diag));
    for (size_t i = 0; i < batch->count; i++) {
        batch->inputs[i] =
            (struct engine_input){.first_row_id = -1, .constants = batch->files[i]->constants};
        TRY(TEXT_PRINTF(arena, batch->inputs[i].path, diag, "%s/%zu.parquet", folder.data, i));
    }
    TRY(parallel_run(FETCHERS, batch->count, fetch_one, batch, diag));
    for (size_t i = 0; i < batch->count; i++) {
        if (batch->files[i]->verdict.is_unread || batch->files[i]->verdict.is_gone)
            continue;
        batch->files[kept] = batch->files[i];
        batch->inputs[kept++] = batch->inputs[i];
    }
    batch->self->read_files += kept;
    return kept == 0 ? OK : count_rows(batch, 0, kept, diag);
}

status erase_read_files(struct erase *self, struct erase_candidate *files, size_t count,
                        struct diag *diag)
{
    const uint64_t bytes_max = u64_min(BATCH_BYTES, self->task->scratch_bytes / 2);
    struct arena arena;
    status result = OK;
    ASSERT(count <= ERASE_BATCH_FILES);
    arena_init(&arena, allocator_heap(), PIECE_BYTES);
    for (size_t next = 0; next < count && is_ok(result); arena_reset(&arena)) {
        const struct str folder = compact_scratch(&self->job, "search", &arena);
        struct batch batch = {.self = self};
        for (uint64_t bytes = 0; next < count && (batch.count == 0 || bytes < bytes_max); next++) {
            bytes += u64_min(files[next].bytes, bytes_max);
            batch.files[batch.count++] = &files[next];
        }
        TRY_OUT(result, folder.data == NULL ? NO_MEMORY(diag) : OK);
        result = read_batch(&batch, folder, &arena, diag);
        const status removed =
            scratch_remove(self->task->env, folder.data, is_ok(result) ? diag : NULL);
        result = is_ok(result) ? removed : result;
    }
out:
    arena_deinit(&arena);
    return result;
}

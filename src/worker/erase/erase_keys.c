/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erase_keys.c - writes equality delete files again without the erased values.
 *
 * A new file has only the key columns, because some writers store the whole deleted row. It loses a
 * key only if the filter matches on the keys alone. Every row with such a key matches too, and has
 * left the data files, so no row comes back. The file keeps its sequence number.
 */
#include "table/iceberg/replace.h"
#include "worker/erase/erase_internal.h"
#include "worker/run/scratch.h"

struct rewriting {
    struct erase *self;
    const struct compact_applied *old;
    struct arena *arena;
    struct str folder;
    struct erase_keys *out;
};

static status write_schema(const struct rewriting *work, struct diag *diag, struct str *out)
{
    const struct data_file *file = &work->old->entry.file;
    struct buf text;
    buf_init(&text, work->arena, SIZE_MAX);
    buf_str(&text, STR("{\"type\":\"struct\",\"fields\":["));
    for (size_t i = 0; i < file->equality_count; i++) {
        const struct schema_field *field = NULL;
        TRY(table_find_column(work->self->job.table.metadata, file->equality_ids[i], work->arena,
                              diag, &field));
        if (field == NULL || field->parent_id >= 0)
            return FAIL(diag, UNSUPPORTED,
                        "An equality delete file has the rows, and its key is nested or unknown. "
                        "Apply the deletes with `tarn table compact -p delete-file-threshold=1`");
        buf_str(&text, i > 0 ? STR(",") : STR(""));
        json_write(&text, field->json);
    }
    buf_str(&text, STR("]}"));
    *out = buf_view(&text);
    return buf_finish(&text, "the keys of deletes", diag);
}

static status keep_output(const struct rewriting *work, const struct engine_output *output,
                          struct diag *diag)
{
    struct compact_job *job = &work->self->job;
    const struct data_entry *old = &work->old->entry;
    struct data_entry entry = {.status_of = MANIFEST_ADDED,
                               .sequence_number = old->sequence_number,
                               .file_sequence_number = DATA_INHERITS};
    struct object_store *store = job->table.store;
    struct parquet_file file;
    struct str path;
    struct str location;
    TRY(compact_name_file(job, "parquet", work->arena, diag, &path));
    TRY(compact_read_footer(job, path, output->path.data, (int64_t)output->size_bytes, work->arena,
                            diag, &file));
    TRY(compact_finish_footer(job, output->path.data, work->arena, diag, &file));
    TRY(compact_describe(job, &file, path, work->old->partition, work->arena, diag, &entry.file));
    entry.file.content = MANIFEST_FILE_EQUALITY_DELETES;
    entry.file.equality_ids = old->file.equality_ids;
    entry.file.equality_count = old->file.equality_count;
    TRY(remote_table_file(&job->table, work->arena, path, diag, &location));
    TRY(store->ops->take(store, location, output->path.data, diag));
    TRY(store->ops->sync(store, &location, 1, diag));
    buf_append(&work->out->added, &entry, sizeof(entry));
    return OK;
}

static status rewrite_file(const struct rewriting *work, struct diag *diag)
{
    struct compact_job *job = &work->self->job;
    const struct data_file *file = &work->old->entry.file;
    const struct erase_view view = {true, file->equality_ids, file->equality_count};
    struct env *env = job->task->env;
    struct positions rows;
    struct engine_input input = {.first_row_id = -1};
    struct engine_rewrite rewrite = {.inputs = &input,
                                     .input_count = 1,
                                     .folder = work->folder.data,
                                     .target_size_bytes = job->rules.target_bytes};
    struct engine_result result;
    positions_init(&rows, work->arena);
    TRY(env->ops->mkdir(env, work->folder.data, diag));
    TRY(TEXT_PRINTF(work->arena, input.path, diag, "%s/keys.parquet", work->folder.data));
    TRY(write_schema(work, diag, &rewrite.schema));
    TRY(compact_fetch_deletes(job, &work->old->entry, input.path, diag));
    TRY(erase_find_rows(work->self, &input, &view, diag, &rows));
    input.deleted = positions_count(&rows) > 0 ? &rows : NULL;
    TRY(compact_take_engine(job, diag));
    const status written = engine_rewrite(job->engine, &rewrite, work->arena, diag, &result);
    compact_give_engine(job);
    TRY(written);
    for (size_t i = 0; i < result.output_count; i++)
        TRY(keep_output(work, &result.outputs[i], diag));
    buf_append(&work->out->removed, &(struct replace_file){.path = file->path},
               sizeof(struct replace_file));
    return scratch_remove(env, work->folder.data, diag);
}

status erase_rewrite_keys(struct erase *self, struct diag *diag, struct erase_keys *out)
{
    struct compact_job *job = &self->job;
    struct arena *arena = &job->view.arena;
    TRY(compact_snapshot_read(job, NULL, arena, diag));
    for (size_t i = 0; i < job->snapshot.delete_count; i++) {
        const struct rewriting work = {self, job->snapshot.deletes[i], arena,
                                       compact_scratch(job, "keys", arena), out};
        if (work.folder.data == NULL)
            return NO_MEMORY(diag);
        if (self->erasing.takes(&self->erasing, work.old->entry.file.path))
            TRY(rewrite_file(&work, diag));
    }
    TRY(buf_finish(&out->added, "new delete files", diag));
    return buf_finish(&out->removed, "old delete files", diag);
}

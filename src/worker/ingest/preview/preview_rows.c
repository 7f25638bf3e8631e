/* SPDX-License-Identifier: Apache-2.0 */
/*
 * preview_rows.c - reads rows back from the files that a commit would have, so they show each
 * value as a reader would get it.
 */
#include "worker/duckdb/show_rows.h"
#include "worker/ingest/preview/preview_internal.h"
#include "worker/run/scratch.h"

enum { ENGINE_BYTES = 512 << 20 };

struct showing {
    const struct rows_file *file;
    struct arena *arena;
    struct str *rows;
};

static status show(void *context, uint64_t position, struct str row, struct diag *diag)
{
    const struct showing *s = context;
    ASSERT(position < (uint64_t)s->file->entry.record_count);
    uint32_t number = s->file->numbers[position];
    if (number < PREVIEW_ROWS && (s->rows[number] = arena_copy(s->arena, row)).data == NULL)
        return ingest__no_memory(diag);
    return OK;
}

static bool has_first_rows(const struct rows_file *file)
{
    for (int64_t i = 0; i < file->entry.record_count; i++)
        if (file->numbers[i] < PREVIEW_ROWS)
            return true;
    return false;
}

static status write_file(struct env *env, const char *path, const struct rows_file *file,
                         struct diag *diag)
{
    struct env_file *handle;
    uint64_t offset = 0;
    status result = OK;
    TRY(env->ops->file_open(env, path, ENV_OPEN_CREATE | ENV_OPEN_EXCLUSIVE | ENV_OPEN_WRITE, diag,
                            &handle));
    for (size_t i = 0; i < file->piece_count && is_ok(result); offset += file->pieces[i++].size)
        result = env->ops->file_write(env, handle, offset, file->pieces[i].data,
                                      file->pieces[i].size, diag);
    env->ops->file_close(env, handle);
    return result;
}

static status show_all(struct engine *engine, const struct scratch *scratch,
                       const struct rows_made *made, struct showing *s, struct diag *diag)
{
    for (size_t i = 0; i < made->file_count; i++) {
        s->file = &made->files[i];
        if (!has_first_rows(s->file))
            continue;
        const char *path = arena_printf(s->arena, "%s/%zu.parquet", scratch->path, i).data;
        if (path == NULL)
            return ingest__no_memory(diag);
        TRY(write_file(scratch->env, path, s->file, diag));
        TRY(engine_show_rows(engine, path, show, s, diag));
    }
    return OK;
}

status preview__rows(const struct rows_made *made, const char *scratch_root, struct arena *arena,
                     struct diag *diag, struct str out[PREVIEW_ROWS])
{
    struct showing showing = {.arena = arena, .rows = out};
    struct engine *engine = NULL;
    struct scratch scratch;
    TRY(scratch_open(env_linux(), scratch_root, arena, diag, &scratch));
    const struct engine_options options = {.memory_bytes = ENGINE_BYTES, .scratch = scratch.path};
    status result = engine_open(&options, diag, &engine);
    if (is_ok(result))
        result = show_all(engine, &scratch, made, &showing, diag);
    engine_close(engine);
    scratch_close(&scratch);
    return result;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_carry.c - carries deletes over to the new files.
 *
 * A spliced file still has the rows that were deleted in its inputs. And while files are rewritten,
 * other writers may delete more rows of the old files. Both become deletes of the new files, by row
 * position there: deletion vectors in version 3, one delete file for each data file in version 2.
 */
#include "table/iceberg/moved_deletes.h"
#include "table/parquet/position_file.h"
#include "worker/compact/compact_internal.h"

/* For outputs whose rows were sorted. */
static status carry_moved(struct compact_made *made, const struct positions *deleted,
                          struct moved_deletes_target *targets, struct arena *arena,
                          struct diag *diag)
{
    ASSERT(!made->in_order && made->moves != NULL);
    const struct positions **sets = ARENA_ARRAY(arena, const struct positions *, made->input_count);
    struct positions rows;
    if (sets == NULL)
        return NO_MEMORY(diag);
    for (size_t i = 0; i < made->input_count; i++)
        sets[i] = &deleted[i];
    positions_init(&rows, arena);
    TRY(engine_carry(made->moves, sets, made->input_count, &rows, diag));
    return moved_deletes_map(&rows, NULL, 0, targets, made->output_count, diag);
}

/* Finds the new positions of all deleted rows of the group. */
static status find_targets(struct compact_made *made, const struct positions *deleted,
                           struct arena *arena, struct diag *diag,
                           struct moved_deletes_target **out)
{
    struct moved_deletes_target *targets =
        ARENA_ARRAY(arena, struct moved_deletes_target, made->output_count);
    if (targets == NULL)
        return NO_MEMORY(diag);
    *out = targets;
    for (size_t i = 0; i < made->output_count; i++) {
        targets[i].rows = (uint64_t)made->outputs[i].record_count;
        positions_init(&targets[i].deleted, arena);
    }
    if (!made->in_order)
        return carry_moved(made, deleted, targets, arena, diag);
    for (size_t i = 0; i < made->input_count; i++)
        TRY(moved_deletes_map(&deleted[i], made->dropped == NULL ? NULL : made->dropped[i],
                              (uint64_t)made->first_rows[i], targets, made->output_count, diag));
    return OK;
}

static status put(struct compact_job *job, struct str path, struct str bytes, struct arena *arena,
                  struct diag *diag)
{
    struct object_text text = object_text(bytes);
    struct str location;
    TRY(remote_table_file(&job->table, arena, path, diag, &location));
    return job->table.store->ops->put_new(job->table.store, location, &text.base, diag);
}

/* Version 3. One Puffin file may have the vectors of many data files. But DuckDB 1.5 removes all
 * vectors of a file when it replaces one of them. So each vector gets its own. */
static status write_vector(struct compact_job *job, const struct data_file *data,
                           const struct positions *rows, struct arena *arena, struct diag *diag,
                           struct data_file *out)
{
    const struct moved_deletes_vector vector = {.file = data, .rows = rows};
    struct str path, bytes;
    ASSERT(positions_count(rows) <= (uint64_t)data->record_count);
    TRY(compact_name_file(job, "puffin", arena, diag, &path));
    TRY(moved_deletes_write(&vector, 1, path, arena, diag, &bytes, out));
    return put(job, path, bytes, arena, diag);
}

/* The manifest entry of a file of position deletes for one data file. */
static status describe(const struct data_file *data, struct str path, uint64_t size_bytes,
                       uint64_t rows, struct arena *arena, struct diag *diag, struct data_file *out)
{
    ASSERT(rows > 0 && rows <= (uint64_t)data->record_count);
    struct data_metric *metric = ARENA_NEW(arena, struct data_metric);
    if (metric == NULL)
        return NO_MEMORY(diag);
    *metric = (struct data_metric){.id = DATA_FILE_PATH_ID,
                                   .size_bytes = -1,
                                   .values = (int64_t)rows,
                                   .nulls = 0,
                                   .nans = -1,
                                   .lower = data->path,
                                   .upper = data->path};
    *out = (struct data_file){.content = MANIFEST_FILE_POSITION_DELETES,
                              .spec_id = data->spec_id,
                              .path = path,
                              .format = STR("PARQUET"),
                              .partition = data->partition,
                              .partition_count = data->partition_count,
                              .record_count = (int64_t)rows,
                              .size_bytes = (int64_t)size_bytes,
                              .metrics = metric,
                              .metric_count = 1,
                              .referenced_data_file = data->path};
    return OK;
}

/* Version 2. */
static status write_file(struct compact_job *job, const struct data_file *data,
                         const struct positions *rows, struct arena *arena, struct diag *diag,
                         struct data_file *out)
{
    struct str path, bytes;
    TRY(compact_name_file(job, "parquet", arena, diag, &path));
    TRY(position_file_write(data->path, rows, arena, diag, &bytes));
    TRY(put(job, path, bytes, arena, diag));
    return describe(data, path, bytes.size, positions_count(rows), arena, diag, out);
}

status compact_carry(struct compact_job *job, struct compact_made *made,
                     const struct positions *deleted, struct arena *arena, struct diag *diag,
                     struct data_file **out, size_t *out_count)
{
    struct moved_deletes_target *targets;
    uint64_t rows = 0;
    size_t count = 0;
    ASSERT(!made->is_lost && deleted != NULL);
    for (size_t i = 0; i < made->input_count; i++)
        rows += positions_count(&deleted[i]);
    *out_count = 0;
    if (rows == 0)
        return OK;
    TRY(ALLOCATE(arena, *out, made->output_count + 1, diag));
    TRY(find_targets(made, deleted, arena, diag, &targets));
    bool has_vectors = job->table.metadata->format_version >= 3;
    for (size_t i = 0; i < made->output_count; i++)
        if (positions_count(&targets[i].deleted) > 0)
            TRY((has_vectors ? write_vector : write_file)(
                job, &made->outputs[i], &targets[i].deleted, arena, diag, &(*out)[count++]));
    *out_count = count;
    return OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * live_files_read.c - reads the delete files and the data files of a list; see live_files.h.
 *
 * The data engine reads local files. Each call copies them into a folder of its own, and removes
 * it afterwards.
 */
#include "io/net/parallel.h"
#include "worker/ingest/live_files_internal.h"
#include "worker/run/scratch.h"

#include <stdlib.h>

enum { GROUP_FILES = 64, GROUP_BYTES = 256 << 20, CHECK_ROWS = 1 << 16, TEXT_BYTES_MAX = 1 << 20 };

/* Streaming a few columns takes little of the memory that the engine may use. */
static status start_engine(struct live_files *rows, struct arena *arena, struct diag *diag)
{
    if (rows->engine != NULL)
        return OK;
    struct str spill = arena_printf(arena, "%s/spill", rows->task->scratch);
    const struct engine_options options = {.memory_bytes = rows->task->memory_bytes / 2,
                                           .scratch = spill.data,
                                           .scratch_bytes = rows->task->scratch_bytes};
    return spill.data == NULL ? NO_MEMORY(diag) : engine_open(&options, diag, &rows->engine);
}

static status make_folder(const struct worker_task *task, struct arena *arena, struct diag *diag,
                          const char **out)
{
    uint64_t chance;
    task->env->ops->random(task->env, &chance, sizeof chance);
    *out = arena_printf(arena, "%s/read-%016llx", task->scratch, (unsigned long long)chance).data;
    return *out == NULL ? NO_MEMORY(diag) : task->env->ops->mkdir(task->env, *out, diag);
}

static status remove_folder(const struct worker_task *task, const char *folder, status result,
                            struct diag *diag)
{
    struct diag ignored = {.count = 0};
    status removed = scratch_remove(task->env, folder, is_ok(result) ? diag : &ignored);
    return is_ok(result) ? removed : result;
}

static uint64_t group_bytes(const struct live_files *rows)
{
    return u64_min(GROUP_BYTES, rows->task->scratch_bytes / 8);
}

/* Any thread. */
static status fetch(const struct live_files *rows, const struct data_file *file, const char *to,
                    struct diag *diag)
{
    struct object_store *store = rows->table->store;
    struct arena arena;
    struct str location;
    if (to == NULL)
        return NO_MEMORY(diag);
    if (!str_eq_nocase(file->format, STR("parquet")))
        return FAIL(diag, UNSUPPORTED, "cannot read %.*s: files of the format %.*s are not read",
                    STR_ARG(file->path), STR_ARG(file->format));
    TRY(worker_task_check(rows->task, diag));
    arena_init(&arena, allocator_heap(), TEXT_BYTES_MAX);
    status result = remote_table_file(rows->table, &arena, file->path, diag, &location);
    if (is_ok(result))
        result = store->ops->fetch(store, location, (uint64_t)file->size_bytes, to, diag);
    arena_deinit(&arena);
    return result;
}

/* --- deletes --- */

/* Files of position deletes that are read by one statement. */
struct sink {
    struct live_files *rows;
    struct engine_input files[GROUP_FILES];
    const struct table_deleted *wanted[GROUP_FILES]; /* of each, sorted by the data files' paths */
    size_t wanted_counts[GROUP_FILES];
    size_t count;
    uint64_t bytes;
};

/* Positions after the file's end are no rows, and readers ignore them. */
static status add_rows(const struct table_deleted *wanted, uint64_t first, uint64_t last,
                       struct diag *diag)
{
    uint64_t end = (uint64_t)wanted->data->entry.file.record_count;
    return first >= end ? OK
                        : positions_add_range(wanted->set, first, u64_min(last, end - 1), diag);
}

static int by_path(const void *path, const void *wanted)
{
    return str_cmp(*(const struct str *)path,
                   ((const struct table_deleted *)wanted)->data->entry.file.path);
}

static status take_delete(void *context, size_t file, struct str path, uint64_t row,
                          struct diag *diag)
{
    const struct sink *sink = context;
    const struct table_deleted *wanted =
        bsearch(&path, sink->wanted[file], sink->wanted_counts[file], sizeof *wanted, by_path);
    return wanted == NULL ? OK : add_rows(wanted, row, row, diag);
}

static status fetch_deletes(void *context, size_t index, struct diag *diag)
{
    const struct sink *sink = context;
    return fetch(sink->rows, &sink->wanted[index]->deletes->entry.file,
                 sink->files[index].path.data, diag);
}

static status read_positions(struct sink *sink, struct arena *arena, struct diag *diag)
{
    struct live_files *rows = sink->rows;
    const char *folder;
    TRY(start_engine(rows, arena, diag));
    TRY(make_folder(rows->task, arena, diag, &folder));
    for (size_t i = 0; i < sink->count; i++)
        sink->files[i].path = arena_printf(arena, "%s/%zu.parquet", folder, i);
    status result = parallel_run(rows->task->requests, sink->count, fetch_deletes, sink, diag);
    if (is_ok(result))
        result =
            engine_read_deletes(rows->engine, sink->files, sink->count, take_delete, sink, diag);
    sink->count = sink->bytes = 0;
    return remove_folder(rows->task, folder, result, diag);
}

static status read_vector(struct live_files *rows, const struct table_deleted *wanted,
                          struct arena *arena, struct diag *diag)
{
    const struct data_file *file = &wanted->deletes->entry.file;
    struct object_store *store = rows->table->store;
    struct positions set;
    struct str location, blob;
    uint64_t first, last;
    if (file->content_offset < 0 || file->content_size_bytes < 0)
        return FAIL(diag, INVALID, "a deletion vector has no place in %.*s", STR_ARG(file->path));
    TRY(worker_task_check(rows->task, diag));
    TRY(remote_table_file(rows->table, arena, file->path, diag, &location));
    TRY(store->ops->read_range(store, location, (uint64_t)file->content_offset,
                               (size_t)file->content_size_bytes, arena, diag, &blob));
    positions_init(&set, arena);
    TRY(positions_read_blob(&set, blob, diag));
    struct positions_cursor cursor = positions_from(&set, 0);
    while (positions_next(&cursor, &first, &last))
        TRY(add_rows(wanted, first, last, diag));
    return OK;
}

static int by_deletes(const void *left, const void *right)
{
    const struct table_deleted *a = left, *b = right;
    if (a->deletes != b->deletes)
        return (uintptr_t)a->deletes < (uintptr_t)b->deletes ? -1 : 1;
    return by_path(&a->data->entry.file.path, b);
}

status live_files_read_deletes(struct live_files *rows, struct table_deleted *wanted, size_t count,
                               struct diag *diag)
{
    struct sink sink = {.rows = rows};
    struct arena arena;
    status result = OK;
    if (count > 0)
        qsort(wanted, count, sizeof *wanted, by_deletes);
    arena_init(&arena, allocator_heap(), rows->task->memory_bytes);
    for (size_t at = 0; at < count && is_ok(result); arena_reset(&arena)) {
        const struct table_deleted *first = &wanted[at++];
        if (first->deletes->entry.file.has_content_offset) {
            result = read_vector(rows, first, &arena, diag);
            continue;
        }
        while (at < count && wanted[at].deletes == first->deletes)
            at++;
        sink.wanted[sink.count] = first;
        sink.wanted_counts[sink.count++] = (size_t)(&wanted[at] - first);
        sink.bytes += (uint64_t)first->deletes->entry.file.size_bytes;
        if (sink.count == GROUP_FILES || sink.bytes >= group_bytes(rows))
            result = read_positions(&sink, &arena, diag);
    }
    if (is_ok(result) && sink.count > 0)
        result = read_positions(&sink, &arena, diag);
    arena_deinit(&arena);
    return result;
}

/* --- data files --- */

/* Files that are read by one statement. */
struct group {
    struct live_files *rows;
    const struct table_read *read;
    size_t first, count;
    struct engine_input inputs[GROUP_FILES];
    uint64_t taken;
};

/* The value of a column that the file's partition has as it is, or NULL. */
static const struct avro_datum *find_constant(const struct spec *spec, const struct data_file *file,
                                              int32_t column_id)
{
    for (size_t i = 0; spec != NULL && i < file->partition_count && i < spec->field_count; i++)
        if (spec->fields[i].source_id == column_id && str_is(spec->fields[i].transform, "identity"))
            return &file->partition[i];
    return NULL;
}

/* Files that were written into folders like day=1 may lack their partition's columns. */
static status write_constants(const struct group *group, const struct data_file *file,
                              struct arena *arena, struct diag *diag, struct str *out)
{
    const struct spec *spec = table_find_spec(group->rows->table->metadata, file->spec_id);
    struct buf json;
    buf_init(&json, arena, TEXT_BYTES_MAX);
    buf_byte(&json, '{');
    for (size_t i = 0; i < group->read->column_count; i++) {
        const struct schema_field *column = group->read->columns[i];
        const struct avro_datum *datum = find_constant(spec, file, column->id);
        struct lake_value value;
        if (datum == NULL)
            continue;
        buf_printf(&json, "%s\"%d\":", json.size > 1 ? "," : "", column->id);
        if (datum->kind != AVRO_DATUM_NULL &&
            lake_value_from_datum(lake_type_of(column), datum, &value))
            lake_value_write(lake_type_of(column), &value, &json);
        else
            buf_str(&json, STR("null"));
    }
    buf_byte(&json, '}');
    *out = buf_view(&json);
    return buf_finish(&json, "a partition's values", diag);
}

static status read_deleted(struct group *group, struct arena *arena, struct diag *diag)
{
    const struct table_file *files = group->read->files + group->first;
    size_t count = 0;
    for (size_t i = 0; i < group->count; i++)
        count += files[i].delete_count;
    struct positions *sets = ARENA_ARRAY(arena, struct positions, group->count);
    struct table_deleted *wanted = ARENA_ARRAY(arena, struct table_deleted, count + 1);
    if (sets == NULL || wanted == NULL)
        return NO_MEMORY(diag);
    count = 0;
    for (size_t i = 0; i < group->count; i++) {
        positions_init(&sets[i], arena);
        group->inputs[i].deleted = files[i].delete_count > 0 ? &sets[i] : NULL;
        for (size_t j = 0; j < files[i].delete_count; j++)
            wanted[count++] = (struct table_deleted){files[i].data, files[i].deletes[j], &sets[i]};
    }
    return live_files_read_deletes(group->rows, wanted, count, diag);
}

static status fetch_input(void *context, size_t index, struct diag *diag)
{
    const struct group *group = context;
    return fetch(group->rows, &group->read->files[group->first + index].data->entry.file,
                 group->inputs[index].path.data, diag);
}

static status take_row(void *context, const struct engine_row *row, struct diag *diag)
{
    struct group *group = context;
    struct engine_row moved = *row;
    moved.input += group->first;
    if (++group->taken % CHECK_ROWS == 0)
        TRY(worker_task_check(group->rows->task, diag));
    return group->read->take(group->read->context, &moved, diag);
}

static status read_group(struct group *group, const char *folder, struct arena *arena,
                         struct diag *diag)
{
    const struct table_read *read = group->read;
    struct live_files *rows = group->rows;
    for (size_t i = 0; i < group->count; i++) {
        const struct positions *set =
            read->deleted == NULL ? NULL : read->deleted[group->first + i];
        group->inputs[i] =
            (struct engine_input){.path = arena_printf(arena, "%s/%zu.parquet", folder, i),
                                  .deleted = set != NULL && positions_count(set) > 0 ? set : NULL,
                                  .first_row_id = -1};
        TRY(write_constants(group, &read->files[group->first + i].data->entry.file, arena, diag,
                            &group->inputs[i].constants));
    }
    TRY(start_engine(rows, arena, diag));
    if (read->deleted == NULL)
        TRY(read_deleted(group, arena, diag));
    TRY(parallel_run(rows->task->requests, group->count, fetch_input, group, diag));
    struct engine_read local = {.schema = rows->table->metadata->schema,
                                .columns = read->columns,
                                .column_count = read->column_count,
                                .inputs = group->inputs,
                                .input_count = group->count,
                                .take = take_row,
                                .context = group};
    (void)json_as_str(json_get(rows->table->metadata->properties, "schema.name-mapping.default"),
                      &local.name_mapping);
    return engine_read_rows(rows->engine, &local, diag);
}

/* At least one file, and as many more as fit. */
static size_t count_group(const struct group *group)
{
    const struct table_read *read = group->read;
    uint64_t room = group_bytes(group->rows), bytes = 0;
    size_t count = 0;
    for (; count < GROUP_FILES && group->first + count < read->file_count; count++) {
        bytes += (uint64_t)read->files[group->first + count].data->entry.file.size_bytes;
        if (count > 0 && bytes > room)
            break;
    }
    return count;
}

status live_files_visit(struct live_files *rows, const struct table_read *read, struct diag *diag)
{
    struct group group = {.rows = rows, .read = read};
    struct arena arena;
    status result = OK;
    arena_init(&arena, allocator_heap(), rows->task->memory_bytes);
    for (; group.first < read->file_count && is_ok(result); group.first += group.count) {
        const char *folder;
        group.count = count_group(&group);
        result = make_folder(rows->task, &arena, diag, &folder);
        if (is_ok(result))
            result =
                remove_folder(rows->task, folder, read_group(&group, folder, &arena, diag), diag);
        arena_reset(&arena);
    }
    arena_deinit(&arena);
    return result;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_snapshot.c - reads the manifest list, then delete manifests, then data manifests.
 *
 * Delete files come first, because each data file is matched with its deletes when it is read.
 * Manifests are fetched in parallel, in batches, and handled in their order, so that the result is
 * the same every time.
 *
 * With `changes`, a look at the new manifests comes before that, and finds the partitions.
 */
#include "worker/compact/compact_snapshot.h"

#include "table/scan/where.h"
#include "table/schema/partition.h"
#include "worker/compact/compact_internal.h"
#include "worker/parallel.h"

enum { MANIFEST_BYTES_MAX = 512 << 20, BATCH = 32, FIRST_FILES = 256, KEY_BYTES_MAX = 1 << 20 };

struct reader {
    const struct remote_table *table;
    uint32_t threads;
    struct compact_cache *cache;
    struct arena *arena;
    struct diag *diag;
    struct compact_snapshot *out;
    struct manifest_file *manifests;
    size_t manifest_count, manifest_capacity;
    struct scan_spec *specs;
    size_t spec_count;
    struct scan_filter filter; /* of the files that are asked for */
    struct compact_changes *changes;
    bool is_looking; /* for changes */
    struct scan_deletes *index;
    size_t file_capacity, delete_capacity;
    struct scan_slot *slots;
    const struct compact_partition *partition; /* of the previous file */
    struct buf key;
    struct scan_delete **found;
    size_t found_capacity;
};

static status exhausted(const struct reader *reader)
{
    return FAIL(reader->diag, NOMEM,
                "the table has more files than the memory of this task can hold; give the worker "
                "more");
}

/* --- schemas and specs --- */

static status read_schemas(struct reader *reader, const struct schema ***out, size_t *out_count)
{
    const struct json *metadata = reader->table->metadata;
    const struct json *rows = json_get(metadata, "schemas");
    const struct json *row;
    struct json_iter iter = json_iter(rows);
    int32_t current = 0;
    size_t count = 1;
    *out = ARENA_ARRAY(reader->arena, const struct schema *, json_size(rows) + 1);
    if (*out == NULL)
        return exhausted(reader);
    TRY(json_need_i32(metadata, "current-schema-id", "table metadata", reader->diag, &current));
    while (json_next(&iter, NULL, &row)) {
        struct schema *schema;
        TRY(schema_parse(reader->arena, row, reader->diag, &schema));
        (*out)[count++] = schema;
        if (schema_id(schema) == current)
            reader->out->schema = schema;
    }
    if (reader->out->schema == NULL)
        return FAIL(reader->diag, INVALID, "the table's metadata lacks its current schema");
    (*out)[0] = reader->out->schema;
    *out_count = count;
    return OK;
}

static status read_specs(struct reader *reader)
{
    const struct json *rows = json_get(reader->table->metadata, "partition-specs");
    struct json_iter iter = json_iter(rows);
    const struct schema **schemas;
    const struct json *row;
    size_t count;
    TRY(read_schemas(reader, &schemas, &count));
    reader->specs = ARENA_ARRAY(reader->arena, struct scan_spec, json_size(rows) + 1);
    if (reader->specs == NULL)
        return exhausted(reader);
    while (json_next(&iter, NULL, &row)) {
        struct scan_schemas all = {schemas, count};
        bool missing;
        TRY(scan_spec_read(row, &all, reader->arena, reader->diag,
                           &reader->specs[reader->spec_count++], &missing));
    }
    reader->out->specs = reader->specs;
    reader->out->spec_count = reader->spec_count;
    return OK;
}

static struct scan_spec *find_spec(struct reader *reader, int32_t id)
{
    for (size_t i = 0; i < reader->spec_count; i++)
        if (reader->specs[i].id == id)
            return &reader->specs[i];
    return NULL;
}

/* --- what is asked for --- */

static status read_where(struct reader *reader, const struct json *where)
{
    struct scan_binder binder = {.arena = reader->arena,
                                 .schema = reader->out->schema,
                                 .plain_times = true,
                                 .diag = reader->diag};
    const struct scan_expr *expr;
    struct str text;
    if (json_as_str(where, &text))
        TRY(scan_where_parse(reader->arena, text, reader->diag, &where));
    TRY(scan_expr_parse(&binder, where, &expr));
    return scan_filter_make(&binder, expr, &reader->filter);
}

/* Whether the file may have rows that are asked for, by its partition and the bounds of its
 * columns. */
static status is_wanted(struct reader *reader, const struct manifest_entry *entry,
                        struct scan_spec *spec, struct arena *scratch, bool *out)
{
    const struct scan_expr *residual =
        scan_filter_residual(&reader->filter, spec, reader->slots, scratch);
    if (residual == NULL)
        return exhausted(reader);
    *out = scan_filter_file(&reader->filter, residual, entry);
    return OK;
}

/* --- the manifest list --- */

/* A commit compares all delete files with those of its plan, so none is left out. */
static bool is_unchanged(const struct reader *reader, const struct manifest_file *file,
                         const struct scan_spec *spec)
{
    const struct compact_changes *changes = reader->changes;
    if (changes == NULL)
        return false;
    if (reader->is_looking)
        return !compact_changes_is_new(changes, file->snapshot_id, file->sequence_number);
    return file->content == MANIFEST_DELETES
               ? compact_changes_are_none(changes)
               : !compact_changes_may_list(changes, spec, &file->partitions);
}

static status keep_manifest(struct reader *reader, const struct manifest_file *file)
{
    if (file->added_files == 0 && file->existing_files == 0)
        return OK;
    struct scan_spec *spec = find_spec(reader, file->spec_id);
    bool may = true;
    if (spec == NULL)
        return FAIL(reader->diag, INVALID, "A manifest refers to the unknown partition spec %d",
                    file->spec_id);
    uint64_t files =
        (uint64_t)i64_max(i64_max(file->added_files, 0) + i64_max(file->existing_files, 0), 1);
    if (is_unchanged(reader, file, spec)) {
        reader->out->unchanged_files += file->content == MANIFEST_DATA ? files : 0;
        return OK;
    }
    if (file->content == MANIFEST_DATA)
        TRY(scan_filter_manifest(&reader->filter, spec, &file->partitions, reader->diag, &may));
    if (!may) {
        reader->out->other_files += files;
        return OK;
    }
    struct str path = arena_copy(reader->arena, file->path);
    if (path.data == NULL ||
        !arena_grow(reader->arena, (void **)&reader->manifests, sizeof(*reader->manifests),
                    reader->manifest_count, &reader->manifest_capacity))
        return exhausted(reader);
    struct manifest_file *kept = &reader->manifests[reader->manifest_count++];
    *kept = *file;
    kept->path = path;
    kept->partitions = (struct avro_value){.found = false};
    return OK;
}

static status read_list(struct reader *reader)
{
    struct manifest_file *lines = NULL;
    struct arena scratch;
    size_t count = 0;
    arena_init(&scratch, allocator_heap(), (size_t)MANIFEST_BYTES_MAX * 2);
    status result = snapshot_read_lines(&reader->cache->reader, reader->out->json, &scratch,
                                        reader->diag, &lines, &count);
    for (size_t i = 0; i < count && is_ok(result); i++)
        result = keep_manifest(reader, &lines[i]);
    arena_deinit(&scratch);
    return result;
}

/* --- delete files --- */

/* A writer may have put a delete file into another partition than the data file that it names. */
bool compact_knows_all(const struct compact_snapshot *snapshot, const struct data_entry *delete)
{
    const struct compact_applied *applied = compact_applied_of(delete);
    if (snapshot->other_files > 0 || snapshot->unchanged_files == 0)
        return snapshot->other_files == 0;
    return data_path_named(&delete->file).data != NULL ? applied->files > 0
                                                       : applied->is_in_changed_partition;
}

static status take_delete(struct reader *reader, const struct scan_spec *spec,
                          const struct manifest_entry *entry, const struct data_entry *kept)
{
    struct compact_snapshot *out = reader->out;
    struct compact_applied *slot = ARENA_NEW(reader->arena, struct compact_applied);
    if (slot == NULL || !arena_grow(reader->arena, (void **)&out->deletes, sizeof(*out->deletes),
                                    out->delete_count, &reader->delete_capacity))
        return exhausted(reader);
    slot->entry = *kept;
    slot->is_in_changed_partition =
        reader->changes != NULL && compact_changes_have(reader->changes, buf_view(&reader->key)) &&
        (spec->is_partitioned || entry->content != MANIFEST_FILE_EQUALITY_DELETES);
    out->deletes[out->delete_count++] = &slot->entry;
    return scan_deletes_add(reader->index, entry, spec, reader->slots, out->schema, reader->diag);
}

/* --- data files --- */

static status find_partition(struct reader *reader, const struct scan_spec *spec)
{
    const struct compact_partition *last = reader->partition;
    if (last != NULL && str_eq(last->key, buf_view(&reader->key)))
        return OK;
    struct compact_partition *made = ARENA_NEW(reader->arena, struct compact_partition);
    struct str key = arena_copy(reader->arena, buf_view(&reader->key));
    if (made == NULL || key.data == NULL)
        return exhausted(reader);
    *made = (struct compact_partition){.spec = spec, .key = key, .count = spec->part_count};
    made->values = ARENA_ARRAY(reader->arena, struct avro_datum, spec->part_count + 1);
    if (made->values == NULL)
        return exhausted(reader);
    for (size_t i = 0; i < made->count; i++) {
        made->values[i] = reader->slots[i].datum;
        if (made->values[i].kind == AVRO_DATUM_BYTES)
            made->values[i].bytes = arena_copy(reader->arena, made->values[i].bytes);
    }
    reader->partition = made;
    return OK;
}

static status find_deletes(struct reader *reader, const struct scan_spec *spec,
                           const struct manifest_entry *entry, struct compact_source *source)
{
    if (scan_deletes_is_empty(reader->index))
        return OK;
    size_t count = scan_deletes_find(reader->index, entry, entry->sequence_number, spec,
                                     reader->slots, reader->found, reader->found_capacity);
    if (count > reader->found_capacity) {
        reader->found = ARENA_ARRAY(reader->arena, struct scan_delete *, count * 2);
        reader->found_capacity = reader->found == NULL ? 0 : count * 2;
        if (reader->found == NULL)
            return exhausted(reader);
        return find_deletes(reader, spec, entry, source);
    }
    source->delete_count = count;
    source->deletes = ARENA_ARRAY(reader->arena, const struct data_entry *, count + 1);
    if (source->deletes == NULL)
        return exhausted(reader);
    for (size_t i = 0; i < count; i++) {
        source->deletes[i] = reader->out->deletes[reader->found[i]->index];
        struct compact_applied *applied = compact_applied_of(source->deletes[i]);
        applied->files++;
        applied->rows += source->rows;
    }
    return OK;
}

static uint64_t count_row_groups(const struct manifest_entry *entry)
{
    struct avro_flat flat;
    struct avro_datum offset;
    size_t width;
    uint64_t count = 0;
    avro_flat_open(&flat, &entry->split_offsets);
    while (avro_flat_next(&flat, &offset, 1, &width))
        count++;
    return count;
}

static status take_data(struct reader *reader, const struct scan_spec *spec,
                        const struct manifest_entry *entry)
{
    struct compact_snapshot *out = reader->out;
    if (entry->size_bytes < 0 || entry->record_count < 0)
        return FAIL(reader->diag, INVALID, "A manifest has a file of a negative size: %.*s",
                    STR_ARG(entry->path));
    TRY(find_partition(reader, spec));
    struct compact_source source = {.path = arena_copy(reader->arena, entry->path),
                                    .size_bytes = (uint64_t)entry->size_bytes,
                                    .rows = (uint64_t)entry->record_count,
                                    .row_groups = count_row_groups(entry),
                                    .snapshot_id = entry->snapshot_id,
                                    .sequence_number = entry->sequence_number,
                                    .first_row_id =
                                        entry->has_first_row_id ? entry->first_row_id : -1,
                                    .partition = reader->partition,
                                    .is_parquet = str_eq_nocase(entry->format, STR("parquet"))};
    TRY(find_deletes(reader, spec, entry, &source));
    if (source.path.data == NULL ||
        !arena_grow(reader->arena, (void **)&out->files, sizeof(*out->files), out->file_count,
                    &reader->file_capacity))
        return exhausted(reader);
    out->files[out->file_count++] = source;
    out->total_bytes += entry->size_bytes;
    return OK;
}

/* --- manifests --- */

static status take_entry(struct reader *reader, struct scan_spec *spec,
                         struct manifest_entry *entry, const struct data_entry *kept,
                         struct arena *scratch)
{
    bool wanted;
    if (entry->status_of == MANIFEST_DELETED)
        return OK;
    entry->snapshot_id = kept->snapshot_id;
    entry->sequence_number = kept->sequence_number;
    entry->has_first_row_id = kept->file.has_first_row_id;
    entry->first_row_id = kept->file.first_row_id;
    TRY(scan_tuple_read(spec, &entry->partition, reader->diag, reader->slots));
    buf_clear(&reader->key);
    scan_tuple_key(spec, reader->slots, &reader->key);
    struct str key = buf_view(&reader->key);
    if (reader->key.failed != STATUS_OK)
        return exhausted(reader);
    if (reader->is_looking)
        return compact_changes_note(reader->changes, entry, spec, reader->slots, key, reader->diag);
    if (entry->content != MANIFEST_FILE_DATA)
        return take_delete(reader, spec, entry, kept);
    if (reader->changes != NULL && !compact_changes_have(reader->changes, key)) {
        reader->out->unchanged_files++;
        return OK;
    }
    TRY(is_wanted(reader, entry, spec, scratch, &wanted));
    reader->out->other_files += !wanted;
    return wanted ? take_data(reader, spec, entry) : OK;
}

/* Reads a manifest with two readers at once: one has the form that deletes are matched in, the
 * other one fills in inherited values. */
static status read_manifest(struct reader *reader, const struct manifest_file *manifest,
                            struct arena *scratch, struct str bytes)
{
    bool keeps = manifest->content == MANIFEST_DELETES && !reader->is_looking;
    struct arena *kept_arena = keeps ? reader->arena : scratch;
    struct manifest *open = NULL;
    struct data_reader *data = NULL;
    status result = manifest_open_scan(scratch, bytes, reader->diag, &open);
    if (is_ok(result))
        result = data_reader_open(scratch, bytes, manifest, reader->diag, &data);
    if (is_ok(result) && !keeps)
        data_reader_skip_metrics(data);
    for (bool found = is_ok(result); found && is_ok(result);) {
        struct manifest_entry entry;
        struct data_entry kept;
        TRY_OUT(result, manifest_next(open, reader->diag, &entry, &found));
        TRY_OUT(result, data_reader_next(data, kept_arena, reader->diag, &kept, &found));
        if (found)
            result =
                take_entry(reader, find_spec(reader, manifest->spec_id), &entry, &kept, scratch);
    }
out:
    data_reader_close(data);
    manifest_close(open);
    return result;
}

struct batch {
    const struct remote_table *table;
    struct compact_cache *cache;
    const struct manifest_file *manifests[BATCH];
    struct arena arenas[BATCH];
    struct str bytes[BATCH];
    size_t count;
};

static status fetch_manifest(void *context, size_t index, struct diag *diag)
{
    struct batch *batch = context;
    struct object_store *store = batch->table->store;
    struct arena *arena = &batch->arenas[index];
    struct str location;
    if (compact_cache_find(batch->cache, batch->manifests[index]->path, &batch->bytes[index]))
        return OK;
    TRY(remote_table_file(batch->table, arena, batch->manifests[index]->path, diag, &location));
    return store->ops->read(store, location, MANIFEST_BYTES_MAX, arena, diag, &batch->bytes[index]);
}

static status take_batch(struct reader *reader, struct batch *batch)
{
    status result =
        parallel_run(reader->threads, batch->count, fetch_manifest, batch, reader->diag);
    for (size_t i = 0; i < batch->count && is_ok(result); i++) {
        compact_cache_add(reader->cache, batch->manifests[i]->path, batch->bytes[i]);
        result = read_manifest(reader, batch->manifests[i], &batch->arenas[i], batch->bytes[i]);
    }
    for (size_t i = 0; i < batch->count; i++)
        arena_reset(&batch->arenas[i]);
    batch->count = 0;
    return result;
}

static status read_manifests(struct reader *reader, enum manifest_content content)
{
    struct batch batch = {.table = reader->table, .cache = reader->cache};
    for (size_t i = 0; i < BATCH; i++)
        arena_init(&batch.arenas[i], allocator_heap(), (size_t)MANIFEST_BYTES_MAX * 2);
    for (size_t i = 0; i < reader->manifest_count; i++) {
        if (reader->manifests[i].content == content)
            batch.manifests[batch.count++] = &reader->manifests[i];
        if (batch.count == BATCH)
            TRY(take_batch(reader, &batch));
    }
    return take_batch(reader, &batch);
}

static status read_files(struct reader *reader, bool is_looking)
{
    reader->is_looking = is_looking;
    reader->manifest_count = 0;
    reader->out->other_files = reader->out->unchanged_files = 0;
    TRY(read_list(reader));
    TRY(read_manifests(reader, MANIFEST_DELETES));
    return read_manifests(reader, MANIFEST_DATA);
}

status compact_snapshot_read(const struct remote_table *table, const struct json *where,
                             struct compact_changes *changes, uint32_t threads,
                             struct compact_cache *cache, struct arena *arena, struct diag *diag,
                             struct compact_snapshot *out)
{
    struct reader reader = {.table = table,
                            .threads = threads,
                            .cache = cache,
                            .changes = changes,
                            .arena = arena,
                            .diag = diag,
                            .out = out};
    *out = (struct compact_snapshot){.json = remote_table_snapshot(table)};
    buf_init(&reader.key, arena, KEY_BYTES_MAX);
    reader.slots = ARENA_ARRAY(arena, struct scan_slot, SCAN_PARTS_MAX);
    if (reader.slots == NULL)
        return exhausted(&reader);
    TRY(json_need_i32(table->metadata, "format-version", "table metadata", diag,
                      &out->format_version));
    TRY(read_specs(&reader));
    TRY(read_where(&reader, where));
    if (out->json == NULL)
        return OK; /* an empty table */
    TRY(json_need_i64(out->json, "snapshot-id", "snapshot", diag, &out->id));
    bool found;
    TRY(json_opt_i64(out->json, "sequence-number", "snapshot", diag, &out->sequence_number,
                     &found));
    TRY(scan_deletes_create(arena, diag, &reader.index));
    if (changes != NULL)
        TRY(read_files(&reader, true));
    return read_files(&reader, false);
}

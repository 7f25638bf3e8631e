/* SPDX-License-Identifier: Apache-2.0 */
/*
 * new_files.c - the added files of a snapshot as manifest entries.
 *
 * Bounds come from the footers, never from the log: there, times are cut to milliseconds and texts
 * to a prefix, so an upper bound may lie below a value. A vector becomes a vector in format
 * version 3, and a file of position deletes in version 2.
 */
#include "table/foreign/partition_bounds.h"
#include "table/foreign/snapshot.h"
#include "table/iceberg/moved_deletes.h"
#include "table/parquet/position_file.h"

enum { KEPT_BYTES = 128 << 10 };

static status read_one(void *context, size_t index, struct diag *diag)
{
    struct foreign_snapshot *snapshot = context;
    struct foreign_draft *draft = snapshot->draft;
    struct new_file *one = &snapshot->files[index];
    struct foreign_footer footer = {one->file.path, (uint64_t)one->file.size_bytes,
                                    draft->is_checked, one->file.partition};
    if (one->vector != NULL)
        TRY(snapshot->read_vector(draft->store, one->vector, diag, &one->deleted));
    if (one->is_known)
        return OK;
    TRY(foreign_footer_read(draft->store, &draft->columns, &footer, &one->arena, diag));
    if (draft->is_checked && draft->columns.is_mapped_by_id && !footer.has_ids)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "the table maps its columns by id, and the file %.*s has no field ids. Write "
                    "with another client",
                    STR_ARG(str_cut(one->file.path, 300)));
    buf_init(&one->extra_names, &one->arena, SIZE_MAX);
    foreign_write_extra_names(&draft->columns.root, &footer.root, &one->extra_names);
    TRY(foreign_partition_derive(draft, &footer.file, one->stats, &one->arena, diag, &one->file));
    return parquet_metrics(&one->arena, &footer.file, &draft->plan, diag, &one->file);
}

static status learn_names(struct foreign_snapshot *snapshot, struct new_file *one)
{
    struct str text = buf_view(&one->extra_names);
    const struct json *names;
    TRY(buf_finish(&one->extra_names, "the names of a file's columns", snapshot->draft->diag));
    if (str_is(text, "[]") || hash128(text, 0).low == snapshot->learned)
        return OK;
    snapshot->learned = hash128(text, 0).low;
    TRY(json_parse_buf(&one->extra_names, snapshot->draft->diag, &names));
    return foreign_draft_learn(snapshot->draft, names, &one->arena);
}

static status put_added(struct foreign_snapshot *snapshot, const struct data_file *file)
{
    const struct data_entry entry = {.file = *file,
                                     .status_of = MANIFEST_ADDED,
                                     .snapshot_id = snapshot->writer.base.snapshot_id,
                                     .sequence_number = DATA_INHERITS,
                                     .file_sequence_number = DATA_INHERITS};
    return foreign_snapshot_put(snapshot, &entry);
}

static status put_positions(struct foreign_snapshot *snapshot, struct new_file *one)
{
    struct foreign_draft *draft = snapshot->draft;
    struct data_metric paths = {DATA_FILE_PATH_ID, -1, -1, -1, -1, one->file.path, one->file.path};
    struct data_file deletes = {
        .content = MANIFEST_FILE_POSITION_DELETES,
        .spec_id = one->file.spec_id,
        .path = foreign_snapshot_file(snapshot, "-deletes.parquet", &one->arena),
        .format = STR("PARQUET"),
        .partition = one->file.partition,
        .partition_count = one->file.partition_count,
        .record_count = (int64_t)positions_count(&one->deleted),
        .metrics = &paths,
        .metric_count = 1,
        .referenced_data_file = one->file.path};
    struct str bytes;
    TRY(position_file_write(one->file.path, &one->deleted, &one->arena, draft->diag, &bytes));
    TRY(foreign_put(draft->store, deletes.path, bytes, draft->diag));
    deletes.size_bytes = (int64_t)bytes.size;
    return put_added(snapshot, &deletes);
}

/* Each vector gets a Puffin file of its own. When DuckDB 1.5 replaces one vector of a shared file,
 * it drops the other vectors too, and their rows come back. */
static status put_vector(struct foreign_snapshot *snapshot, struct new_file *one,
                         struct lake_file *out)
{
    const struct moved_deletes_vector vector = {&one->file, &one->deleted};
    struct diag *diag = snapshot->draft->diag;
    struct data_file entry;
    out->location = foreign_snapshot_file(snapshot, "-deletes.puffin", &one->arena);
    if (out->location.data == NULL)
        return NO_MEMORY(diag);
    TRY(moved_deletes_write(&vector, 1, out->location, &one->arena, diag, &out->bytes, &entry));
    return put_added(snapshot, &entry);
}

struct delete_files {
    struct foreign_store *store;
    struct lake_file items[FOREIGN_BATCH];
    size_t count;
};

static status store_one(void *context, size_t index, struct diag *diag)
{
    const struct delete_files *files = context;
    return foreign_put(files->store, files->items[index].location, files->items[index].bytes, diag);
}

status foreign__flush_here(struct foreign_snapshot *snapshot)
{
    struct foreign_draft *draft = snapshot->draft;
    struct foreign_store *store = draft->store;
    struct delete_files vectors = {.store = store};
    size_t count = snapshot->file_count;
    snapshot->file_count = 0;
    TRY(store->each(store, count, read_one, snapshot, draft->diag));
    for (size_t i = 0; i < count; i++) {
        struct new_file *one = &snapshot->files[i];
        struct positions_cursor beyond =
            positions_from(&one->deleted, (uint64_t)one->file.record_count);
        uint64_t first = 0, last = 0;
        if (positions_next(&beyond, &first, &last))
            return FAIL(draft->diag, ILLEGAL_ARGUMENT,
                        "a deletion vector references a row that %.*s does not have",
                        STR_ARG(str_cut(one->file.path, 300)));
        if (!one->is_known) {
            TRY(learn_names(snapshot, one));
            TRY(put_added(snapshot, &one->file));
        }
        if (positions_count(&one->deleted) == 0)
            continue;
        if (snapshot->writer.format_version >= 3)
            TRY(put_vector(snapshot, one, &vectors.items[vectors.count++]));
        else
            TRY(put_positions(snapshot, one));
    }
    TRY(store->each(store, vectors.count, store_one, &vectors, draft->diag));
    return foreign_progress(store, count, draft->diag);
}

/* Begins the next file of the batch. */
static status describe(struct foreign_snapshot *snapshot, struct str key, int64_t size_bytes,
                       const struct json *values)
{
    struct foreign_draft *draft = snapshot->draft;
    struct new_file *one = &snapshot->files[snapshot->file_count];
    struct data_file *file = &one->file;
    arena_rewind(&one->arena, KEPT_BYTES);
    positions_init(&one->deleted, &one->arena);
    one->vector = NULL;
    if (!foreign_key_is_inside(key))
        return FAIL(
            draft->diag, ILLEGAL_ARGUMENT,
            "the file %.*s is outside the table's folder, as the files of a shallow clone are",
            STR_ARG(str_cut(key, 300)));
    *file = (struct data_file){
        .spec_id = draft->spec->id,
        .path = foreign_location_of_key(draft->store->location, key, &one->arena),
        .size_bytes = i64_max(size_bytes, 0),
        .partition = ARENA_ARRAY(&one->arena, struct avro_datum, draft->spec->field_count + 1),
        .partition_count = draft->spec->field_count};
    if (file->path.data == NULL || file->partition == NULL)
        return NO_MEMORY(draft->diag);
    TRY(foreign_partition_read(&draft->columns, values, draft->zone, &one->arena, draft->diag,
                               file->partition));
    for (size_t i = 0; i < file->partition_count; i++)
        file->partition[i].id = draft->spec->fields[i].field_id;
    return OK;
}

/* Whether the file has the values of `wanted` in the partition fields that both have. */
static bool is_in_partition(const struct data_file *file, const struct data_file *wanted)
{
    for (size_t i = 0; i < file->partition_count; i++) {
        for (size_t k = 0; k < wanted->partition_count; k++) {
            const struct avro_datum *a = &file->partition[i], *b = &wanted->partition[k];
            /* Release 0.4 has stored NULL for an empty text. */
            if (a->id != b->id ||
                (a->kind == AVRO_DATUM_NULL && b->kind == AVRO_DATUM_BYTES && b->bytes.size == 0))
                continue;
            if ((a->kind == AVRO_DATUM_NULL) != (b->kind == AVRO_DATUM_NULL) ||
                (a->kind == AVRO_DATUM_I64 && a->i64 != b->i64) ||
                (a->kind == AVRO_DATUM_BYTES && !a->is_fixed && !str_eq(a->bytes, b->bytes)))
                return false;
        }
    }
    return true;
}

status foreign__add_here(struct foreign_snapshot *snapshot, const struct foreign_file *add)
{
    const struct data_file *known = add->known;
    struct foreign_draft *draft = snapshot->draft;
    struct new_file *one = &snapshot->files[snapshot->file_count];
    ASSERT(snapshot->file_count < FOREIGN_BATCH);
    ASSERT(add->vector == NULL || snapshot->read_vector != NULL);
    TRY(describe(snapshot, add->key, add->size_bytes, add->values));
    one->stats = STR("");
    if (add->stats.size > 0 && draft->spec->id != draft->table.spec->id)
        TRY(TEXT_COPY(&one->arena, one->stats, add->stats, draft->diag));
    one->is_known = known != NULL;
    if (known != NULL && !is_in_partition(known, &one->file))
        return FAIL(draft->diag, UNPROCESSABLE,
                    "the commit moves the file %.*s to another partition",
                    STR_ARG(str_cut(add->key, 300)));
    if (known != NULL && known->size_bytes != one->file.size_bytes)
        return FAIL(draft->diag, UNPROCESSABLE,
                    "the table already has the file %.*s, with another size. Give a changed file a "
                    "new name",
                    STR_ARG(str_cut(add->key, 300)));
    if (known != NULL)
        one->file = *known;
    if (add->vector != NULL)
        TRY(json_copy(&one->arena, add->vector, draft->diag, &one->vector));
    return ++snapshot->file_count == FOREIGN_BATCH ? foreign__flush_here(snapshot) : OK;
}

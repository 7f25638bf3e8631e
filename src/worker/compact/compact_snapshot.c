/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_snapshot.c - reads the live data files and their deletes for a compaction.
 *
 * A stream of upserts gives each data file nearly all later delete files of its partition. Lists of
 * those would take memory by files times deletes. So a file with many deletes has no list, and the
 * index is asked again, without the file's column metrics.
 */
#include "worker/compact/compact_internal.h"

enum { LISTED_MAX = 128 };

struct reader {
    const struct compact_job *job;
    struct compact_snapshot *out;
    struct arena *arena;
    size_t file_capacity, delete_capacity;
    struct compact_applied *found[LISTED_MAX + 1];
    size_t found_count;
};

static status exhausted(struct diag *diag)
{
    return FAIL(diag, NOMEM,
                "the files to look at together are more than the memory of this task can hold; "
                "give the worker more");
}

/* --- deletes --- */

/* Whether the scan gives all data files of the delete file's partition, and it applies to no
 * others. */
static bool has_whole_partition(const struct table_scan *scan, const struct scan_file *file)
{
    const struct scan_partitions *partitions = scan->options.partitions;
    return (partitions == NULL || scan_partitions_find(partitions, file->partition) != NULL) &&
           (file->residual == NULL || file->residual->kind == SCAN_TRUE) &&
           (file->spec->is_partitioned || file->entry.content != MANIFEST_FILE_EQUALITY_DELETES);
}

static status keep_delete(void *context, const struct scan_file *file, struct scan_delete *delete,
                          struct diag *diag)
{
    ASSERT(file->entry.content != MANIFEST_FILE_DATA);
    struct reader *reader = context;
    struct compact_snapshot *out = reader->out;
    struct compact_applied *kept = ARENA_NEW(reader->arena, struct compact_applied);
    struct scan_partition *partition;
    if (kept == NULL ||
        !ARENA_GROW(reader->arena, out->deletes, out->delete_count, reader->delete_capacity))
        return exhausted(diag);
    TRY(data_reader_copy(file->reader, &file->entry, reader->arena, diag, &kept->entry));
    TRY(scan_partitions_add(&out->partitions, file, diag, &partition));
    kept->partition = partition;
    kept->index = out->delete_count;
    kept->knows_all = has_whole_partition(&out->scan, file);
    delete->user = out->deletes[out->delete_count++] = kept;
    return OK;
}

/* A delete file that names a data file which was not seen may lie in a wrong partition
 * (TABLE_SCAN_FEW_DELETES). */
static void settle_known(struct compact_snapshot *snapshot)
{
    const struct table_scan *scan = &snapshot->scan;
    bool is_whole = scan->filtered_files + scan->outside_files == 0;
    for (size_t i = 0; i < snapshot->delete_count; i++) {
        struct compact_applied *delete = snapshot->deletes[i];
        if (data_path_named(&delete->entry.file).data != NULL)
            delete->knows_all =
                delete->files > 0 || (delete->knows_all && !scan->options.keeps_all_deletes &&
                                      delete->partition->spec->is_partitioned);
        delete->knows_all |= is_whole;
    }
}

struct relay {
    compact_take_delete *take;
    void *context;
};

static bool relay_delete(void *context, struct scan_delete *file)
{
    const struct relay *relay = context;
    relay->take(relay->context, file->user);
    return true;
}

void compact_each_delete(const struct compact_snapshot *snapshot,
                         const struct compact_source *source, compact_take_delete *take,
                         void *context)
{
    const struct scan_subject data = {source->path, source->sequence_number, source->partition->id,
                                      NULL};
    struct relay relay = {take, context};
    ASSERT(source->deletes == NULL || source->delete_count <= LISTED_MAX);
    if (source->deletes == NULL && source->delete_count > 0)
        scan_deletes_each(&snapshot->scan.index, &data, relay_delete, &relay);
    for (size_t i = 0; source->deletes != NULL && i < source->delete_count; i++)
        take(context, source->deletes[i]);
}

/* --- data files --- */

static bool list_delete(void *context, struct scan_delete *file)
{
    struct reader *reader = context;
    ASSERT(reader->found_count < COUNTOF(reader->found));
    reader->found[reader->found_count++] = file->user;
    return reader->found_count <= LISTED_MAX;
}

struct counting {
    struct compact_source *source;
    size_t count;
};

static void count_delete(void *context, struct compact_applied *delete)
{
    struct counting *counting = context;
    counting->count++;
    counting->source->is_keyed |= delete->entry.file.content == MANIFEST_FILE_EQUALITY_DELETES;
    delete->files++;
    delete->rows += counting->source->rows;
}

static status find_deletes(struct reader *reader, const struct scan_file *file,
                           struct compact_source *source, struct diag *diag)
{
    struct counting counting = {.source = source};
    reader->found_count = 0;
    TRY(table_scan_deletes(&reader->out->scan, file, list_delete, reader));
    source->delete_count = reader->found_count;
    if (reader->found_count > 0 && reader->found_count <= LISTED_MAX) {
        source->deletes = ARENA_ARRAY(reader->arena, struct compact_applied *, reader->found_count);
        if (source->deletes == NULL)
            return exhausted(diag);
        memcpy((void *)source->deletes, (const void *)reader->found,
               reader->found_count * sizeof *source->deletes);
    }
    compact_each_delete(reader->out, source, count_delete, &counting);
    ASSERT(counting.count >= source->delete_count);
    source->delete_count = counting.count;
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

static status take_data(struct reader *reader, const struct scan_file *file, struct diag *diag)
{
    const struct manifest_entry *entry = &file->entry;
    struct compact_snapshot *out = reader->out;
    struct scan_partition *partition;
    ASSERT(entry->content == MANIFEST_FILE_DATA && entry->record_count >= 0);
    if (entry->size_bytes < 0)
        return FAIL(diag, INVALID, "A manifest has a file of a negative size: %.*s",
                    STR_ARG(entry->path));
    TRY(scan_partitions_add(&out->partitions, file, diag, &partition));
    struct compact_erasing *erasing = reader->job->erasing;
    /* The other files only count for the deletes that apply to them. */
    const bool is_kept = erasing == NULL || erasing->takes(erasing, entry->path);
    struct compact_source source = {
        .path = is_kept ? arena_copy(reader->arena, entry->path) : entry->path,
        .size_bytes = (uint64_t)entry->size_bytes,
        .rows = (uint64_t)entry->record_count,
        .row_groups = count_row_groups(entry),
        .snapshot_id = entry->snapshot_id,
        .sequence_number = entry->sequence_number,
        .first_row_id = entry->has_first_row_id ? entry->first_row_id : -1,
        .partition = partition,
        .is_parquet = str_eq_nocase(entry->format, STR("parquet"))};
    if (source.path.data == NULL ||
        !ARENA_GROW(reader->arena, out->files, out->file_count, reader->file_capacity))
        return exhausted(diag);
    TRY(find_deletes(reader, file, &source, diag));
    if (!is_kept)
        return OK;
    if (reader->job->rules.keys.count > 0)
        TRY(compact_keep_ranges(reader->job, entry, reader->arena, diag, &source.ranges));
    out->files[out->file_count++] = source;
    return OK;
}

static status read_files(struct reader *reader, const struct compact_job *job, struct diag *diag)
{
    const struct compact_view *view = &job->view;
    struct table_scan *scan = &reader->out->scan;
    TRY(table_scan_add_all(scan, view->list_entries, view->list_entry_count));
    bool is_all =
        job->leaves_out == NULL && (job->files_max == 0 || scan->options.keeps_all_deletes);
    if (is_all) /* also those that apply to nothing any more */
        TRY(table_scan_read_deletes(scan));
    for (;;) {
        struct scan_file file;
        bool found;
        TRY(table_scan_next(scan, &file, &found));
        if (!found || (job->files_max > 0 && reader->out->file_count == job->files_max))
            return OK;
        if (job->leaves_out == NULL || !job->leaves_out(job, file.entry.snapshot_id))
            TRY(take_data(reader, &file, diag));
    }
}

status compact_snapshot_read(struct compact_job *job, const struct scan_partitions *partitions,
                             struct arena *arena, struct diag *diag)
{
    const struct table_snapshot *current = job->table.metadata->current;
    struct compact_snapshot *out = &job->snapshot;
    struct reader reader = {.job = job, .out = out, .arena = arena};
    struct table_scan_options options = compact_scan_options(job, partitions);
    options.keeps_all_deletes = job->view.delete_files <= TABLE_SCAN_FEW_DELETES &&
                                (partitions == NULL || partitions->count > 0);
    options.keep = keep_delete;
    options.context = &reader;
    *out =
        (struct compact_snapshot){.id = current == NULL ? -1 : current->id,
                                  .sequence_number = current == NULL ? 0 : current->sequence_number,
                                  .partitions.arena = arena};
    table_scan_init(&out->scan, &options, arena, diag);
    status result = read_files(&reader, job, diag);
    table_scan_deinit(&out->scan);
    out->scan.options.keep = NULL;
    out->scan.options.context = NULL;
    settle_known(out);
    return result;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replace.c - builds a snapshot that replaces or removes data files, as a compaction does.
 *
 * There are three steps. First, data manifests with removed files are rewritten, without the
 * deleted entries of older snapshots. Second, new files get manifests of their own. Third, delete
 * manifests are filtered. This step comes last because it needs the age of the oldest live data: a
 * delete file that is older applies to no data. Nor does an equality delete of the same age, since
 * it applies to older data only.
 */
#include "table/iceberg/replace.h"

#include "base/hash_table.h"

#include <stdlib.h>

enum { MANIFEST_TARGET_BYTES = 8 << 20, NOT_KNOWN = -1 };
static const size_t SCRATCH_BYTES_MAX = (size_t)4 << 30;

/* --- a set of paths --- */

struct paths {
    const struct replace_file *files;
    size_t count;
    struct hash_table numbers; /* size_t: the number of a file, by its path */
    bool *found;
    size_t found_count;
    bool *differs;      /* the table has this path from another snapshot than requested */
    bool has_twice;     /* some path occurs twice: every manifest has to be searched */
    int64_t *sequences; /* ascending; none when one is unknown */
    size_t sequence_count;
};

static int by_number(const void *left, const void *right)
{
    int64_t a = *(const int64_t *)left;
    int64_t b = *(const int64_t *)right;
    return (a > b) - (a < b);
}

static status paths_init(struct paths *paths, const struct replace_file *files, size_t count,
                         struct arena *arena, struct diag *diag)
{
    *paths = (struct paths){
        .files = files, .count = count, .numbers = {.arena = arena, .item_bytes = sizeof(size_t)}};
    TRY(hash_table_reserve(&paths->numbers, count, diag));
    paths->found = ARENA_ARRAY(arena, bool, count);
    paths->differs = ARENA_ARRAY(arena, bool, count);
    paths->sequences = ARENA_ARRAY(arena, int64_t, count);
    if (paths->found == NULL || paths->differs == NULL || paths->sequences == NULL)
        return NO_MEMORY(diag);
    bool all_known = true;
    for (size_t i = 0; i < count; i++) {
        size_t *number = NULL;
        bool is_new = false;
        TRY(hash_table_add_text(&paths->numbers, files[i].path, diag, &number, &is_new));
        if (!is_new) { /* both the table and the request have this path twice */
            paths->found[i] = paths->has_twice = true;
            paths->found_count++;
        } else {
            *number = i;
        }
        paths->sequences[i] = files[i].sequence_number;
        all_known &= files[i].sequence_number != NOT_KNOWN;
    }
    paths->sequence_count = all_known ? count : 0;
    if (paths->sequence_count > 0)
        qsort(paths->sequences, count, sizeof(*paths->sequences), by_number);
    return OK;
}

/* The file's number, or `count`. */
static size_t paths_find(const struct paths *paths, struct str path)
{
    const size_t *number = hash_table_find_text(&paths->numbers, path);
    return number == NULL ? paths->count : *number;
}

/* Whether a manifest may have one of the files, judged by their sequence numbers. */
static bool paths_may_be_in(const struct paths *paths, const struct manifest_file *list_entry)
{
    size_t from = 0;
    size_t to = paths->sequence_count;
    if (paths->found_count == paths->count && !paths->has_twice)
        return false;
    if (paths->sequence_count == 0)
        return true;
    while (from < to) {
        size_t middle = from + (to - from) / 2;
        if (paths->sequences[middle] < list_entry->min_sequence_number)
            from = middle + 1;
        else
            to = middle;
    }
    return from < paths->sequence_count && paths->sequences[from] <= list_entry->sequence_number;
}

/* --- a running replacement --- */

struct run {
    const struct replace *request;
    struct lake_reader *reader;
    struct diag *diag;
    struct snapshot_writer writer;
    struct paths removed, removed_deletes;
    int64_t oldest_data; /* the lowest sequence number of live data */
    /* Collects the entries of manifests that have lost all their files, in one manifest. NULL:
     * none yet. */
    struct manifest_writer *emptied;
    int32_t emptied_spec;
    struct arena bytes; /* of the current manifest */
    struct arena entry; /* of the current entry */
};

typedef bool run_removes(struct run *run, const struct data_entry *entry);

static bool is_data_removed(struct run *run, const struct data_entry *entry)
{
    size_t number = paths_find(&run->removed, entry->file.path);
    if (number == run->removed.count)
        return false;
    int64_t wanted = run->removed.files[number].snapshot_id;
    run->removed.differs[number] |= wanted != 0 && wanted != entry->snapshot_id;
    run->removed.found_count += !run->removed.found[number];
    run->removed.found[number] = true;
    ASSERT(run->removed.found_count <= run->removed.count);
    return true;
}

static bool is_delete_removed(struct run *run, const struct data_entry *entry)
{
    const struct data_file *file = &entry->file;
    struct str target = data_path_named(file);
    bool is_by_key = file->content == MANIFEST_FILE_EQUALITY_DELETES;
    if (entry->sequence_number < run->oldest_data + is_by_key)
        return true;
    if (file->content == MANIFEST_FILE_POSITION_DELETES && target.data != NULL &&
        paths_find(&run->removed, target) < run->removed.count)
        return true;
    return (!file->has_content_offset || run->request->removes_named_vectors) &&
           paths_find(&run->removed_deletes, file->path) < run->removed_deletes.count;
}

struct filter {
    struct run *run;
    run_removes *removes;
    struct manifest_writer *manifest;
    int64_t removed, kept;
};

static status count_entry(void *context, struct data_entry *entry)
{
    struct filter *filter = context;
    struct run *run = filter->run;
    bool removes = filter->removes(run, entry);
    filter->removed += removes;
    filter->kept += !removes;
    return OK;
}

static status write_entry(void *context, struct data_entry *entry)
{
    ASSERT(entry->status_of != MANIFEST_DELETED);
    struct filter *filter = context;
    struct run *run = filter->run;
    bool removes = filter->removes(run, entry);
    filter->removed += removes;
    filter->kept += !removes;
    entry->status_of = removes ? MANIFEST_DELETED : MANIFEST_EXISTING;
    if (removes) {
        entry->snapshot_id = run->request->base.snapshot_id;
        snapshot_writer_count(&run->writer, &entry->file, false);
    }
    return manifest_writer_add(filter->manifest, entry, run->diag);
}

static status end_emptied(struct run *run)
{
    struct manifest_writer *manifest = run->emptied;
    run->emptied = NULL;
    return manifest == NULL ? OK : snapshot_writer_end(&run->writer, manifest, run->diag);
}

static status begin_emptied(struct run *run, const struct manifest_file *list_entry)
{
    if (run->emptied != NULL && run->emptied_spec == list_entry->spec_id &&
        manifest_writer_size(run->emptied) < MANIFEST_TARGET_BYTES)
        return OK;
    TRY(end_emptied(run));
    run->emptied_spec = list_entry->spec_id;
    return snapshot_writer_begin(&run->writer, list_entry->spec_id, list_entry->content, run->diag,
                                 &run->emptied);
}

static status write_again(struct run *run, const struct manifest_file *list_entry, struct str bytes,
                          run_removes *removes, bool is_emptied)
{
    struct filter filter = {run, removes};
    if (is_emptied)
        TRY(begin_emptied(run, list_entry));
    else
        TRY(snapshot_writer_begin(&run->writer, list_entry->spec_id, list_entry->content, run->diag,
                                  &filter.manifest));
    if (is_emptied)
        filter.manifest = run->emptied;
    const struct data_walk walk = {write_entry, &filter, &run->entry, .with_metrics = true};
    TRY(data_walk_manifest(&walk, bytes, list_entry, &run->bytes, run->diag));
    ASSERT(is_emptied == (filter.kept == 0)); /* as the first pass found */
    if (filter.removed + filter.kept != list_entry->added_files + list_entry->existing_files)
        return FAIL(run->diag, INVALID,
                    "a manifest has %lld files, its list counts %lld; nothing was changed: %.*s",
                    (long long)(filter.removed + filter.kept),
                    (long long)(list_entry->added_files + list_entry->existing_files),
                    STR_ARG(list_entry->path));
    run->writer.manifests_replaced++;
    return is_emptied ? OK : snapshot_writer_end(&run->writer, filter.manifest, run->diag);
}

static bool is_renewed(const struct run *run, const struct manifest_file *list_entry)
{
    return run->request->is_renewed != NULL &&
           run->request->is_renewed(run->request->context, list_entry);
}

/* Rewrites a manifest if files are removed from it, else keeps it. Manifests without live files
 * are dropped by the callers: they only record changes, which their own snapshots have, too. */
static status filter_manifest(struct run *run, const struct manifest_file *list_entry,
                              run_removes *removes)
{
    struct filter filter = {run, removes};
    struct str bytes;
    arena_rewind(&run->bytes, 0);
    TRY(snapshot_read_manifest(run->reader, list_entry, &run->bytes, run->diag, &bytes));
    const struct data_walk walk = {count_entry, &filter, &run->entry,
                                   .with_metrics = list_entry->content != MANIFEST_DATA};
    TRY(data_walk_manifest(&walk, bytes, list_entry, &run->bytes, run->diag));
    return filter.removed > 0 || is_renewed(run, list_entry)
               ? write_again(run, list_entry, bytes, removes, filter.kept == 0)
               : snapshot_writer_keep(&run->writer, list_entry, run->diag);
}

static bool has_live_files(const struct manifest_file *list_entry)
{
    return list_entry->added_files + list_entry->existing_files > 0;
}

static bool may_list(const struct run *run, const struct manifest_file *list_entry)
{
    return run->request->may_list == NULL ||
           run->request->may_list(run->request->context, list_entry);
}

static bool may_change(const struct run *run, const struct manifest_file *list_entry)
{
    if (is_renewed(run, list_entry))
        return true;
    if (list_entry->content == MANIFEST_DATA)
        return paths_may_be_in(&run->removed, list_entry) && may_list(run, list_entry);
    return list_entry->min_sequence_number < run->oldest_data || may_list(run, list_entry);
}

static status filter_all(struct run *run, const struct manifest_file *list_entries, size_t count,
                         enum manifest_content content)
{
    if (count == 0)
        return OK;
    const struct manifest_file *end = list_entries + count;
    for (const struct manifest_file *each = list_entries; each < end; each++)
        if (each->content == content && has_live_files(each) && may_change(run, each))
            snapshot_expect(run->reader, each, 1);
    for (const struct manifest_file *each = list_entries; each < end; each++) {
        if (each->content != content || !has_live_files(each))
            continue;
        TRY(may_change(run, each)
                ? filter_manifest(run, each,
                                  content == MANIFEST_DATA ? is_data_removed : is_delete_removed)
                : snapshot_writer_keep(&run->writer, each, run->diag));
    }
    return end_emptied(run);
}

/* --- new files --- */

static bool belong_together(const struct data_file *a, const struct data_file *b)
{
    return a->spec_id == b->spec_id &&
           (a->content == MANIFEST_FILE_DATA) == (b->content == MANIFEST_FILE_DATA);
}

static status add_entry(struct run *run, struct manifest_writer *manifest,
                        const struct data_entry *from)
{
    struct data_entry entry = *from;
    entry.status_of = MANIFEST_ADDED;
    entry.snapshot_id = run->request->base.snapshot_id;
    entry.file_sequence_number = DATA_INHERITS;
    entry.file.has_first_row_id = false; /* the commit assigns new row ids */
    snapshot_writer_count(&run->writer, &entry.file, true);
    return manifest_writer_add(manifest, &entry, run->diag);
}

/* Adds all files that go into the same manifests as the first one. */
static status add_alike(struct run *run, size_t first, bool *done)
{
    const struct data_entry *added = run->request->added;
    const struct data_file *like = &added[first].file;
    enum manifest_content content =
        like->content == MANIFEST_FILE_DATA ? MANIFEST_DATA : MANIFEST_DELETES;
    struct manifest_writer *manifest = NULL;
    ASSERT(!done[first]);
    for (size_t i = first; i < run->request->added_count; i++) {
        if (done[i] || !belong_together(&added[i].file, like))
            continue;
        if (manifest != NULL && manifest_writer_size(manifest) >= MANIFEST_TARGET_BYTES) {
            TRY(snapshot_writer_end(&run->writer, manifest, run->diag));
            manifest = NULL;
        }
        if (manifest == NULL)
            TRY(snapshot_writer_begin(&run->writer, like->spec_id, content, run->diag, &manifest));
        TRY(add_entry(run, manifest, &added[i]));
        done[i] = true;
    }
    return snapshot_writer_end(&run->writer, manifest, run->diag);
}

static int64_t count_files(const struct snapshot_counts *counts)
{
    return counts->data_files + counts->position_files + counts->vectors + counts->equality_files;
}

static status add_files(struct run *run, struct arena *arena)
{
    size_t count = run->request->added_count;
    bool *done = ARENA_ARRAY(arena, bool, count);
    if (done == NULL)
        return NO_MEMORY(run->diag);
    for (size_t i = 0; i < count; i++)
        if (!done[i])
            TRY(add_alike(run, i, done));
    ASSERT(count_files(&run->writer.added) == (int64_t)count);
    return OK;
}

/* --- all of it --- */

static status collect_missing(struct run *run, struct arena *arena, struct replaced *out)
{
    const struct paths *removed = &run->removed;
    TRY(ALLOCATE(arena, out->gone, removed->count, run->diag));
    for (size_t i = 0; i < removed->count; i++)
        if (!removed->found[i] || removed->differs[i])
            out->gone[out->gone_count++] = &removed->files[i];
    ASSERT(out->gone_count >= removed->count - removed->found_count);
    return OK;
}

static status replace_all(struct run *run, struct arena *arena, struct replaced *out)
{
    const struct replace *request = run->request;
    struct manifest_file *read = NULL;
    size_t count = request->list_entry_count;
    TRY(snapshot_writer_init(&run->writer, &request->base, arena, run->diag));
    TRY(paths_init(&run->removed, request->removed, request->removed_count, arena, run->diag));
    TRY(paths_init(&run->removed_deletes, request->removed_deletes, request->removed_delete_count,
                   arena, run->diag));
    if (!request->has_list_entries)
        TRY(snapshot_read_list(run->reader, request->base.metadata, request->base.parent, arena,
                               run->diag, &read, &count));
    const struct manifest_file *list_entries =
        request->has_list_entries ? request->list_entries : read;
    TRY(filter_all(run, list_entries, count, MANIFEST_DATA));
    TRY(collect_missing(run, arena, out));
    if (out->gone_count > 0)
        return OK;
    ASSERT(run->removed.found_count == run->removed.count);
    TRY(add_files(run, arena));
    ASSERT(run->emptied == NULL); /* else its data would not count for the oldest */
    run->oldest_data = snapshot_writer_oldest_data(&run->writer);
    TRY(filter_all(run, list_entries, count, MANIFEST_DELETES));
    ASSERT(run->emptied == NULL);
    out->removed_delete_files = run->writer.removed.position_files + run->writer.removed.vectors +
                                run->writer.removed.equality_files;
    return snapshot_writer_finish(&run->writer, request->operation, request->properties,
                                  request->property_count, run->diag, &out->made);
}

status replace_files(const struct replace *request, struct lake_reader *reader, struct arena *arena,
                     struct diag *diag, struct replaced *out)
{
    struct run run = {.request = request, .reader = reader, .diag = diag};
    *out = (struct replaced){.gone_count = 0};
    arena_init(&run.bytes, arena->allocator, SCRATCH_BYTES_MAX);
    arena_init(&run.entry, arena->allocator, SCRATCH_BYTES_MAX);
    status result = replace_all(&run, arena, out);
    arena_deinit(&run.bytes);
    arena_deinit(&run.entry);
    return result;
}

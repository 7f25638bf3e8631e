/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erase_folders.c - lists a table's folders, and searches the files that no snapshot references:
 * those of failed writers and of expired snapshots, and Delta's change files.
 */
#include "table/iceberg/erased.h"
#include "worker/erase/erase_internal.h"

/* A result has room for so many names. The next search finds the others. */
enum { STRAYS_MAX = 2000 };

struct listing {
    struct erase *self;
    struct str folder;
    struct erase_candidate waiting[ERASE_BATCH_FILES];
    bool must_be_parquet[ERASE_BATCH_FILES];
    bool is_old[ERASE_BATCH_FILES];
    size_t count;
    bool is_guest;        /* Other catalogs' tables may have files there, so none is deleted. */
    struct buf manifests; /* of struct str: those that a running writer may still commit */
};

uint64_t erase_partition_columns(const struct erase *self)
{
    const struct scan_specs *specs = &self->job.view.specs;
    uint64_t count = 0;
    for (size_t i = 0; i < specs->count && !self->filter.has_messages; i++)
        for (size_t k = 0; k < specs->items[i].part_count; k++)
            for (size_t c = 0; c < self->filter.column_count; c++)
                count += (specs->items[i].parts[k].transform.kind == LAKE_IDENTITY ||
                          specs->items[i].parts[k].transform.kind == LAKE_TRUNCATE) &&
                         specs->items[i].parts[k].source_id == self->filter.columns[c]->id;
    return count;
}

static void add_stray(struct erase *self, struct str location)
{
    if (self->stray_files++ < STRAYS_MAX)
        erased_name_write(location, &self->strays);
}

/* A writer that was killed leaves a file without a footer. One that still runs has a younger
 * one. */
static status read_waiting(struct listing *listing, struct diag *diag)
{
    struct erase *self = listing->self;
    TRY(erase_read_files(self, listing->waiting, listing->count, diag));
    for (size_t i = 0; i < listing->count; i++) {
        const struct erase_verdict *verdict = &listing->waiting[i].verdict;
        const bool is_torn = verdict->is_unread && listing->must_be_parquet[i];
        self->other_files += verdict->is_unread && !is_torn;
        if (listing->is_guest)
            self->guest_files += verdict->rows > 0;
        else if (verdict->rows > 0 || (is_torn && listing->is_old[i]))
            add_stray(self, listing->waiting[i].path);
    }
    listing->count = 0;
    return OK;
}

/* A list has only the bounds of partitions. Any other young file is tried as a manifest. */
static status take_opaque(struct listing *listing, const struct object_entry *entry,
                          struct diag *diag)
{
    struct erase *self = listing->self;
    const uint64_t since_ms = json_u64_or(self->order, "since-ms", 0);
    struct str location = entry->location;
    if (listing->is_guest || entry->modified_ms > since_ms)
        return OK;
    if (entry->modified_ms + ERASED_WRITER_MS <= since_ms) {
        self->opaque_files++;
        return OK;
    }
    if (str_starts(str_from_pos(location, (size_t)str_rfind(location, '/')), STR("/snap-")) &&
        erase_partition_columns(self) == 0)
        return OK;
    TRY(TEXT_COPY(listing->manifests.arena, location, location, diag));
    buf_append(&listing->manifests, &location, sizeof(location));
    return buf_finish(&listing->manifests, "the unreferenced manifests", diag);
}

/* It comes last, because the survey takes the files of these manifests for referenced ones. */
static status search_manifests(const struct listing *listing, struct diag *diag)
{
    struct erase *self = listing->self;
    struct arena *arena = listing->manifests.arena;
    const struct str *all = BUF_ITEMS(listing->manifests, struct str);
    const size_t count = BUF_COUNT(listing->manifests, struct str);
    struct table_snapshot *snapshots = NULL;
    struct erase_sum *sums = NULL;
    TRY(ALLOCATE(arena, snapshots, count + 1, diag));
    TRY(ALLOCATE(arena, sums, count + 1, diag));
    for (size_t i = 0; i < count; i++) {
        struct buf text;
        buf_init(&text, arena, SIZE_MAX);
        buf_str(&text, STR("{\"manifests\":["));
        json_write_string(&text, all[i]);
        buf_str(&text, STR("]}"));
        TRY(json_parse_buf(&text, diag, &snapshots[i].json));
    }
    self->is_among_strays = true;
    TRY(erase_survey(self, snapshots, count, diag, sums));
    for (size_t i = 0; i < count; i++)
        if (erase_sum_holds(&sums[i]) || sums[i].may_have_bounds)
            add_stray(self, all[i]);
    return OK;
}

static status take_entry(struct listing *listing, const struct object_entry *entry,
                         struct diag *diag)
{
    struct erase *self = listing->self;
    const enum erased_file kind =
        erased_file_of(str_from_pos(entry->location, listing->folder.size),
                       json_bool_or(self->order, "has-delta-log", false));
    const bool is_old = entry->modified_ms <= json_u64_or(self->order, "since-ms", 0);
    self->listed_files++;
    if (kind == ERASED_FILE_HARMLESS || entry->bytes <= strlen("PAR1") ||
        name_set_has(&self->described, entry->location) ||
        name_set_has(&self->referenced, entry->location))
        return OK;
    if (kind == ERASED_FILE_OPAQUE)
        return take_opaque(listing, entry, diag);
    listing->must_be_parquet[listing->count] = kind == ERASED_FILE_PARQUET;
    listing->is_old[listing->count] = is_old;
    listing->waiting[listing->count++] = (struct erase_candidate){entry->location, entry->bytes};
    return listing->count == ERASE_BATCH_FILES ? read_waiting(listing, diag) : OK;
}

static status search_folder(struct listing *listing, struct arena *arena, struct diag *diag)
{
    struct erase *self = listing->self;
    struct object_store *store = self->job.table.store;
    struct object_page page = {.next = STR("")};
    do {
        struct str from;
        TRY(TEXT_COPY(&self->job.view.arena, from, page.next, diag));
        arena_reset(arena);
        TRY(worker_task_check(self->task, diag));
        const status listed = store->ops->list(store, listing->folder, from, arena, diag, &page);
        if (listed.code == STATUS_DENIED && listing->is_guest) { /* Vended keys end before it. */
            self->other_files++;
            diag_reset(diag);
            return OK;
        }
        TRY(listed);
        for (size_t i = 0; i < page.count; i++)
            TRY(take_entry(listing, &page.entries[i], diag));
        TRY(read_waiting(listing, diag));
        worker_task_progress(self->task, "listing", self->listed_files,
                             u64_max(self->listed_files, self->referenced.count), "files");
    } while (page.next.size > 0);
    return OK;
}

static status note_statistics(struct erase *self, const struct json *list, struct diag *diag)
{
    const struct json *each = NULL;
    for (struct json_iter iter = json_iter(list); json_next(&iter, NULL, &each);)
        TRY(erase_note_described(self, json_text(each, "statistics-path"), diag));
    return OK;
}

status erase_search_folders(struct erase *self, struct diag *diag)
{
    static const char *const keys[] = {"folders", "guest-folders"};
    const struct table *table = self->job.table.metadata;
    struct listing listing = {.self = self};
    const struct json *each = NULL;
    struct arena arena;
    status result = OK;
    /* Another table's files have other columns under the same ids. */
    if (!json_bool_or(self->order, "is-alone", false))
        return OK;
    TRY(note_statistics(self, table->statistics, diag));
    TRY(note_statistics(self, table->partition_statistics, diag));
    arena_init(&arena, allocator_heap(), self->task->memory_bytes);
    buf_init(&listing.manifests, &self->job.view.arena, SIZE_MAX);
    for (size_t i = 0; i < COUNTOF(keys); i++) {
        listing.is_guest = i > 0;
        for (struct json_iter iter = json_iter(json_get(self->order, keys[i]));
             is_ok(result) && json_next(&iter, NULL, &each);)
            if (json_as_str(each, &listing.folder))
                result = search_folder(&listing, &arena, diag);
    }
    arena_deinit(&arena);
    return is_ok(result) ? search_manifests(&listing, diag) : result;
}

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
};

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
        if (verdict->rows == 0 && !(is_torn && listing->is_old[i]))
            continue;
        if (self->stray_files++ < STRAYS_MAX)
            erased_name_write(listing->waiting[i].path, &self->strays);
    }
    listing->count = 0;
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
    if (kind == ERASED_FILE_HARMLESS || entry->bytes == 0 ||
        name_set_has(&self->described, entry->location) ||
        name_set_has(&self->referenced, entry->location))
        return OK;
    if (kind == ERASED_FILE_OPAQUE) {
        self->opaque_files += is_old;
        return OK;
    }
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
        TRY(store->ops->list(store, listing->folder, from, arena, diag, &page));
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
    for (struct json_iter iter = json_iter(json_get(self->order, "folders"));
         is_ok(result) && json_next(&iter, NULL, &each);)
        if (json_as_str(each, &listing.folder))
            result = search_folder(&listing, &arena, diag);
    arena_deinit(&arena);
    return result;
}

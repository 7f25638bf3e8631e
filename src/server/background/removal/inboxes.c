/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inboxes.c - passes file names between the leader and a worker that searches for unneeded files.
 */
#include "server/background/removal/inboxes.h"

#include "base/json.h"

#include <inttypes.h>

enum { ARENA_BYTES = 64 << 20 }; /* INBOX_FILES_MAX of the longest names */

void inboxes_init(struct inboxes *inboxes)
{
    pthread_mutex_init(&inboxes->lock, NULL);
    inboxes->first = NULL;
}

void inboxes_deinit(struct inboxes *inboxes)
{
    ASSERT(inboxes->first == NULL);
    pthread_mutex_destroy(&inboxes->lock);
}

/* --- the leader's thread --- */

void inbox_open(struct inboxes *inboxes, struct inbox *inbox)
{
    ASSERT(inbox->task == 0 && inbox->source_count > 0);
    arena_init(&inbox->arena, allocator_heap(), ARENA_BYTES);
    pthread_mutex_lock(&inboxes->lock);
    inbox->next = inboxes->first;
    inboxes->first = inbox;
    pthread_mutex_unlock(&inboxes->lock);
}

void inbox_close(struct inboxes *inboxes, struct inbox *inbox)
{
    pthread_mutex_lock(&inboxes->lock);
    struct inbox **at = &inboxes->first;
    while (*at != inbox)
        at = &(*at)->next;
    *at = inbox->next;
    pthread_mutex_unlock(&inboxes->lock);
    arena_deinit(&inbox->arena);
}

void inbox_set_task(struct inboxes *inboxes, struct inbox *inbox, uint64_t task)
{
    pthread_mutex_lock(&inboxes->lock);
    inbox->task = task;
    pthread_mutex_unlock(&inboxes->lock);
}

void inbox_take(struct inboxes *inboxes, struct inbox *inbox, struct arena *arena,
                struct object_page *out, bool *out_is_informed)
{
    arena_deinit(arena);
    pthread_mutex_lock(&inboxes->lock);
    ASSERT(inbox->page.count == 0 || inbox->fetched == inbox->source_count);
    *arena = inbox->arena;
    *out = inbox->page;
    *out_is_informed = inbox->fetched == inbox->source_count;
    arena_init(&inbox->arena, allocator_heap(), ARENA_BYTES);
    inbox->page = (struct object_page){.count = 0};
    pthread_mutex_unlock(&inboxes->lock);
}

/* --- the worker's requests --- */

static status find(struct inboxes *inboxes, const struct inbox_request *request, struct diag *diag,
                   struct inbox **out)
{
    struct inbox *inbox = inboxes->first;
    while (inbox != NULL && inbox->task != request->task)
        inbox = inbox->next;
    if (inbox == NULL || (inbox->fence != 0 && inbox->fence != request->fence))
        return FAIL(diag, COMMIT_FAILED,
                    "the leader does not wait for this attempt of the task %" PRIu64,
                    request->task);
    /* Rights follow the name, and that may be another table's by now. */
    if (request->is_checked && request->table != inbox->table)
        return FAIL(diag, COMMIT_FAILED, "the table of the task was renamed or dropped");
    inbox->fence = request->fence;
    *out = inbox;
    return OK;
}

static status write_sources(struct inbox *inbox, uint64_t from, struct diag *diag, struct buf *out)
{
    struct json_writer w;
    ASSERT(inbox->fetched <= inbox->source_count);
    if (from > inbox->fetched)
        return FAIL(diag, INVALID, "\"from\" leaves out sources: the next is %zu", inbox->fetched);
    size_t end = u64_min(from + INBOX_REQUEST_MAX, inbox->source_count);
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_array(&w, "sources");
    for (size_t i = from; i < end; i++) {
        const struct inbox_source *source = &inbox->sources[i];
        jw_object(&w);
        jw_put_str(&w, "location", source->file.location);
        jw_put_cstr(&w, "type",
                    source->file.kind == CATALOG_FILE_MANIFEST ? "manifest" : "manifest-list");
        jw_put_bool(&w, "needed", source->is_needed);
        jw_put_u64(&w, "total-data-files", source->file.total_data_files);
        jw_put_u64(&w, "total-delete-files", source->file.total_delete_files);
        jw_end(&w);
    }
    jw_end(&w);
    jw_key(&w, "next");
    if (end < inbox->source_count)
        jw_u64(&w, end);
    else
        jw_null(&w);
    jw_end(&w);
    TRY(buf_finish(out, "the sources of a task", diag));
    inbox->fetched = u64_max(inbox->fetched, end);
    return OK;
}

status inboxes_write_sources(struct inboxes *inboxes, const struct inbox_request *request,
                             struct diag *diag, struct buf *out)
{
    struct inbox *inbox = NULL;
    pthread_mutex_lock(&inboxes->lock);
    status result = find(inboxes, request, diag, &inbox);
    if (is_ok(result))
        result = write_sources(inbox, request->from, diag, out);
    pthread_mutex_unlock(&inboxes->lock);
    return result;
}

static status put(struct inbox *inbox, uint64_t from, const struct object_page *files,
                  struct diag *diag)
{
    struct object_page *page = &inbox->page;
    if (inbox->fetched < inbox->source_count)
        return FAIL(diag, INVALID, "fetch all sources of the task before you report files");
    if (from < inbox->received && files->count <= inbox->received - from) /* repeated */
        return OK;
    if (from != inbox->received)
        return FAIL(diag, INVALID, "\"from\" must be %" PRIu64 ", the number of files so far",
                    inbox->received);
    if (page->count + files->count > INBOX_FILES_MAX)
        return OK;
    if (page->entries == NULL)
        page->entries = ARENA_ARRAY(&inbox->arena, struct object_entry, INBOX_FILES_MAX);
    bool is_short = page->entries == NULL;
    for (size_t i = 0; i < files->count && !is_short; i++) {
        struct object_entry *entry = &page->entries[page->count + i];
        *entry = files->entries[i];
        entry->location = arena_copy(&inbox->arena, entry->location);
        is_short = entry->location.data == NULL;
    }
    if (is_short)
        return NO_MEMORY(diag);
    page->count += files->count;
    inbox->received += files->count;
    ASSERT(page->count <= INBOX_FILES_MAX && page->count <= inbox->received);
    return OK;
}

status inboxes_put(struct inboxes *inboxes, const struct inbox_request *request,
                   const struct object_page *files, struct diag *diag, uint64_t *out_received)
{
    struct inbox *inbox = NULL;
    pthread_mutex_lock(&inboxes->lock);
    status result = find(inboxes, request, diag, &inbox);
    if (is_ok(result))
        result = put(inbox, request->from, files, diag);
    if (is_ok(result))
        *out_received = inbox->received;
    pthread_mutex_unlock(&inboxes->lock);
    return result;
}

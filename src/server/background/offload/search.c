/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search.c - the leader's side of a search for unneeded files: hands out the sources, keeps the
 * reported names until the waiting thread takes them, and judges the end.
 *
 * Final names: Each file name is final when the worker reports it. So if the task fails later, the
 *     files that were already deleted were not needed either.
 * Whole answer: An answer is whole only if the task is done, its worker has fetched all sources,
 *     and its result has the number of names that arrived. Only then may the leader delete the
 *     manifests and lists that lead to the reported files.
 * One attempt: The names of two attempts could not be counted together. So a task has one attempt,
 *     and only its first fence is heard. After a failure, the leader makes the next task.
 * One task per work: The unique name of the task is that of the work. So a new leader finds and
 *     cancels the task of the old one.
 * No idle worker: A worker is idle while the leader deletes, which may take hours. If other tasks
 *     wait for that worker meanwhile, the leader takes the work back. It then reads no faster than
 *     it deletes.
 */
#include "server/background/offload/search.h"

#include "server/background/offload/offload_internal.h"
#include "state/catalog/ident.h"
#include "state/jobs/names.h"

#include <inttypes.h>

enum { WAITING_FILES_MAX = 4 * OFFLOAD_SEARCH_PAGE, NAMES_BYTES = 64 << 20 };
enum { FAILURES_MAX = 3, UNSERVED_MS = 10000, HOLDING_UP_MS_MAX = 10000 };

static const struct offload_kind kind = {JOBS_FIND_UNNEEDED, .wait_s = 300, .phase = "searching"};

struct question {
    struct run run; /* Its arena has the names that wait, and files_done counts those taken. */
    struct offload_search *search;
    const char *find;

    /* These are changed under the lock. */
    size_t fetched;    /* sources */
    uint64_t received; /* files */
    struct object_page waiting;

    /* What the last look at the task has shown. */
    bool is_done, has_counts, others_wait, may_pass;
    uint64_t files, listed;
    uint64_t holding_up_ns; /* how long the leader has been deleting while others wait */
};

static struct question *question_of(struct run *run)
{
    return CONTAINER_OF(run, struct question, run);
}

/* --- the thread that waits --- */

static status describe(struct run *run, struct jobs_context *jobs, struct json_writer *input,
                       struct jobs_work *work)
{
    const struct offload_search *search = question_of(run)->search;
    const struct json *endpoint = json_get(search->warehouse->storage, "endpoint");
    const struct jobs_task *whole = search->whole;
    if (search->table != 0)
        catalog_ident_write(input, &search->ident, "table");
    jw_put_cstr(input, "find", question_of(run)->find);
    jw_put_str(input, "root", search->warehouse->location);
    if (search->table == 0 && endpoint != NULL)
        jw_put_value(input, "endpoint", endpoint);
    jw_put_nonempty(input, "folder", search->folder);
    work->band = JOBS_INTERACTIVE; /* A thread of the leader waits. */
    work->attempts_max = 1;
    if (whole != NULL) {
        work->owner = whole->work.owner;
        work->tenant = whole->work.tenant;
    }
    TRY(TEXT_PRINTF(jobs->arena, work->unique, jobs->diag,
                    JOBS_FIND_UNNEEDED ":%" PRIu32 ":%" PRIu64 ":%" PRIu64, search->warehouse->id,
                    search->object, whole != NULL ? whole->id : 0));
    TRY(jobs_name_reserve(jobs, &work->unique));
    return jobs_cancel_named(jobs, work->unique);
}

static status read_task(struct run *run, struct jobs_context *jobs, const struct jobs_task *task)
{
    struct question *self = question_of(run);
    const struct json *result = NULL;
    self->others_wait = false;
    self->may_pass = task->state == JOBS_PARKED && !str_is(task->error_class, "permanent");
    self->is_done = task->state == JOBS_DONE;
    self->has_counts =
        self->is_done && is_ok(json_parse_document(jobs->arena, task->result, NULL, &result)) &&
        json_as_u64(json_get(result, "files"), &self->files) &&
        (self->search->folder.size == 0 ||
         (json_as_u64(json_get(result, "listed-files"), &self->listed) && self->listed > 0));
    if (task->state == JOBS_CANCELLED)
        return offload__settle(run, RUN_DECLINED, "it was cancelled", STR(""));
    return task->state == JOBS_RUNNING
               ? jobs_has_ready(jobs->view, jobs->arena, run->queue, jobs->diag, &self->others_wait)
               : OK;
}

static status take_page(struct question *self, const struct object_page *page, bool is_informed)
{
    struct run *run = &self->run;
    uint64_t begun_ns = offload__now_ns(run->offload);
    ASSERT(page->count <= WAITING_FILES_MAX && (page->count == 0 || is_informed));
    if (self->is_done &&
        (!is_informed || !self->has_counts || self->files != run->work.files_done + page->count))
        return offload__settle(run, RUN_DECLINED, "its result does not match its requests",
                               STR(""));
    for (size_t i = 0; i < page->count; i++)
        if (!self->search->is_plausible(self->search, page->entries[i].location))
            return offload__settle(
                run, RUN_DECLINED,
                "it reported a file that is needed, elsewhere or spelled otherwise: ",
                page->entries[i].location);
    run->work.files_done += page->count;
    if (page->count > 0)
        TRY(self->search->take(self->search, page));
    self->holding_up_ns =
        self->others_wait ? self->holding_up_ns + offload__now_ns(run->offload) - begun_ns : 0;
    if (self->holding_up_ns > HOLDING_UP_MS_MAX * MS_NS)
        return offload__settle(run, RUN_DECLINED, "other tasks waited for its idle worker",
                               STR(""));
    return self->is_done ? offload__settle(run, RUN_ENDED, "", STR("")) : OK;
}

/* The task was read first. So if it was done, all its names have arrived. */
static status step(struct run *run)
{
    struct question *self = question_of(run);
    if (run->state != RUN_WAITS)
        return OK;
    pthread_mutex_lock(&run->offload->lock);
    struct arena names = run->arena;
    const struct object_page page = self->waiting;
    bool is_informed = self->fetched == self->search->source_count;
    arena_init(&run->arena, allocator_heap(), NAMES_BYTES);
    self->waiting = (struct object_page){.count = 0};
    pthread_mutex_unlock(&run->offload->lock);
    status result = take_page(self, &page, is_informed);
    arena_deinit(&names);
    return result;
}

static const struct protocol protocol = {UNSERVED_MS, describe, read_task, step};

/* The place by which users and the log know the search. */
static struct str folder_of(const struct offload_search *search)
{
    return search->folder.size > 0 ? search->folder : search->warehouse->location;
}

static void leave_queue(struct offload_search *search)
{
    search->queue = str_is(search->queue, OFFLOAD_QUEUE) ? STR("") : STR(OFFLOAD_QUEUE);
    search->failures = 0;
}

bool offload_search_has_worker(struct offload_search *search)
{
    while (search->queue.size > 0 &&
           !offload__has_worker(search->offload, &kind, search->queue, folder_of(search)))
        leave_queue(search);
    return search->queue.size > 0;
}

static void take_back(const struct question *self, uint64_t task)
{
    struct offload_search *search = self->search;
    LOG(search->offload->config.log, WARN, "removal.taken_back",
        "a worker did not finish reading a large table; another one or the leader does it",
        U64("object", search->object), U64("task", task), CSTR("why", self->run.why));
    if (!self->may_pass || ++search->failures == FAILURES_MAX)
        leave_queue(search);
    (void)offload_search_has_worker(search);
}

status offload_search_ask(struct offload_search *search, const char *find, struct diag *diag,
                          bool *out_is_whole)
{
    struct offload_order order = {JOBS_KIND_FIND, search->warehouse, folder_of(search),
                                  .table = search->table != 0 ? &search->ident : NULL,
                                  search->whole};
    struct question self = {
        {search->offload, &order, &kind, &protocol, search->queue}, search, find};
    ASSERT(search->queue.size > 0 && search->source_count > 0 && search->failures < FAILURES_MAX);
    arena_init(&self.run.arena, allocator_heap(), NAMES_BYTES);
    offload__begin(&self.run);
    status result = offload__await(&self.run, diag);
    uint64_t task = self.run.task;
    offload__withdraw(&self.run);
    offload__end(&self.run);
    arena_deinit(&self.run.arena);
    if (order.was_stopped && result.code == STATUS_NOT_LEADER)
        return FAIL(diag, CANCELLED, "the search was stopped; the next leader begins it again");
    TRY(result);
    *out_is_whole = self.run.state == RUN_ENDED;
    if (*out_is_whole) {
        search->failures = 0;
        search->listed = self.listed;
    } else {
        take_back(&self, task);
    }
    return OK;
}

/* --- the worker's requests, under the lock --- */

static status write_sources(struct question *self, uint64_t from, struct diag *diag,
                            struct buf *out)
{
    const struct offload_search *search = self->search;
    struct json_writer w;
    if (from > self->fetched)
        return FAIL(diag, INVALID, "\"from\" leaves out sources: the next is %zu", self->fetched);
    size_t end = u64_min(from + OFFLOAD_SEARCH_PAGE, search->source_count);
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_array(&w, "sources");
    for (size_t i = from; i < end; i++) {
        const struct catalog_file *file = &search->sources[i].file;
        jw_object(&w);
        jw_put_str(&w, "location", file->location);
        jw_put_cstr(&w, "type", file->kind == CATALOG_FILE_MANIFEST ? "manifest" : "manifest-list");
        jw_put_bool(&w, "needed", search->sources[i].is_needed);
        if (file->is_expired)
            jw_put_bool(&w, "expired", true);
        jw_put_u64(&w, "total-data-files", file->total_data_files);
        jw_put_u64(&w, "total-delete-files", file->total_delete_files);
        if (file->list_bytes > 0) {
            jw_put_u64(&w, "list-bytes", file->list_bytes);
            jw_put_u64(&w, "manifests", file->manifests);
        }
        jw_end(&w);
    }
    jw_end(&w);
    jw_key(&w, "next");
    if (end < search->source_count)
        jw_u64(&w, end);
    else
        jw_null(&w);
    jw_end(&w);
    TRY(buf_finish(out, "the sources of a task", diag));
    self->fetched = u64_max(self->fetched, end);
    return OK;
}

/* Keeps all files or, if there is no room, none. */
static status receive(struct question *self, uint64_t from, const struct object_page *files,
                      struct diag *diag)
{
    struct object_page *page = &self->waiting;
    if (self->fetched < self->search->source_count)
        return FAIL(diag, INVALID, "fetch all sources of the task before you report files");
    if (from < self->received && files->count <= self->received - from) /* It is repeated. */
        return OK;
    if (from != self->received)
        return FAIL(diag, INVALID, "\"from\" must be %" PRIu64 ", the number of files so far",
                    self->received);
    if (page->count + files->count > WAITING_FILES_MAX)
        return OK;
    if (page->entries == NULL)
        TRY(ALLOCATE(&self->run.arena, page->entries, WAITING_FILES_MAX, diag));
    for (size_t i = 0; i < files->count; i++) {
        struct object_entry *entry = &page->entries[page->count + i];
        *entry = files->entries[i];
        TRY(TEXT_COPY(&self->run.arena, entry->location, files->entries[i].location, diag));
    }
    page->count += files->count;
    self->received += files->count;
    self->run.has_news = true;
    pthread_cond_broadcast(&self->run.offload->changed);
    return OK;
}

static status hear(struct offload *offload, const struct offload_search_request *request,
                   struct diag *diag, struct buf *out)
{
    struct run *run = NULL;
    TRY(offload__find(offload, &protocol, request->task, diag, &run));
    struct question *self = question_of(run);
    if (run->fence != 0 && run->fence != request->fence)
        return offload__not_waiting(request->task, diag);
    /* Rights follow the name, and that may be another table's by now. */
    if (request->is_checked && request->table != self->search->table)
        return FAIL(diag, COMMIT_FAILED, "the table of the task was renamed or dropped");
    run->fence = request->fence;
    if (request->files == NULL)
        return write_sources(self, request->from, diag, out);
    TRY(receive(self, request->from, request->files, diag));
    buf_printf(out, "{\"received\":%" PRIu64 "}", self->received);
    return OK;
}

status offload_search_hear(struct offload *offload, const struct offload_search_request *request,
                           struct diag *diag, struct buf *out)
{
    pthread_mutex_lock(&offload->lock);
    status result = hear(offload, request, diag, out);
    pthread_mutex_unlock(&offload->lock);
    return result;
}

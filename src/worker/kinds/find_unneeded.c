/* SPDX-License-Identifier: Apache-2.0 */
/*
 * find_unneeded.c - the kind `find-unneeded-files`: reads manifests and lists folders for an
 * expiry, a purge or a search for orphans of the leader. docs/reference/unneeded-files.md has the
 * protocol.
 *
 * Read first: A reported file may be deleted at once. So all needed manifests are read before the
 *     first name is sent, and a leaving manifest is read to its end before its first name is.
 * No doubt: Any doubt fails the task. The leader then does the work itself, and tells the user why.
 * Sources exist: A missing source is a failure. Else a worker that sees another storage than the
 *     leader would report that nothing is to be deleted. Only those of other expired snapshots may
 *     be gone.
 *
 * Memory is bounded as on the leader: by slices for orphans, and by candidates for data files
 * (orphan_files.c and purge_files.c in server/background/removal).
 */
#include "io/env/retry_wait.h"
#include "io/net/http/http_client.h"
#include "io/removal/hadoop_files.h"
#include "io/removal/referenced_files.h"
#include "worker/task.h"

#include <inttypes.h>

enum {
    ARENA_BYTES = 64 << 20,
    KEPT_BYTES = 1 << 14,
    FILTER_BYTES = 240 << 20,
    SHRINK_MAX = 8,
    SEEN_MAX = 1 << 20,
    BATCH_FILES = 1000,
    BATCH_BYTES = 512 << 10,
    PAUSE_MS_MIN = 5,
    PAUSE_MS_MAX = 320
};

struct sources {
    struct catalog_file *items;
    size_t count, capacity;
};

struct search {
    struct worker_task *task;
    struct diag *diag;
    struct remote_table table;
    struct catalog_warehouse warehouse;
    struct sources needed, leaving;
    unsigned shrink;
    struct referenced_files referenced;
    struct name_filter candidates;
    struct warehouse_files files;
    struct table_reader reader; /* of the leaving files */
    struct name_set reported;   /* data files; forgetting one only costs time */
    struct arena pages[2];      /* The next page of a listing begins with a name in this one. */
    struct arena name, request;
    uint64_t read;   /* lists and manifests */
    uint64_t listed; /* files of the folder */
    struct buf batch;
    struct json_writer writer;
    uint64_t sent, in_batch;
};

/* --- requests --- */

static status post(struct search *search, const char *route, struct str body, struct arena *arena,
                   struct remote_reply *out)
{
    struct str path = arena_printf(arena, "/tasks/%" PRIu64 "/%s", search->task->fence.task, route);
    if (path.data == NULL || body.data == NULL)
        return NO_MEMORY(search->diag);
    TRY(worker_task_check(search->task, search->diag));
    return remote_manage(search->task->remote, "POST", path, body, arena, search->diag, out);
}

static status add_source(struct search *search, const struct json *json)
{
    struct catalog_file file = {.total_data_files = 0};
    struct str type;
    bool is_needed = true;
    TRY(json_need_str(json, "location", "a source", search->diag, &file.location));
    TRY(json_need_str(json, "type", "a source", search->diag, &type));
    if (!json_as_bool(json_get(json, "needed"), &is_needed) ||
        (!str_is(type, "manifest") && !str_is(type, "manifest-list")))
        return FAIL(search->diag, INVALID, "this worker does not know the form of a source");
    (void)json_as_u64(json_get(json, "total-data-files"), &file.total_data_files);
    (void)json_as_u64(json_get(json, "total-delete-files"), &file.total_delete_files);
    file.is_expired = json_bool_or(json, "expired", false);
    file.list_bytes = json_u64_or(json, "list-bytes", 0);
    file.manifests = json_u64_or(json, "manifests", 0);
    struct sources *sources = is_needed ? &search->needed : &search->leaving;
    file.kind = str_is(type, "manifest") ? CATALOG_FILE_MANIFEST : CATALOG_FILE_MANIFEST_LIST;
    file.location = arena_copy(search->task->arena, file.location);
    if (file.location.data == NULL ||
        !ARENA_GROW(search->task->arena, sources->items, sources->count, sources->capacity))
        return NO_MEMORY(search->diag);
    sources->items[sources->count++] = file;
    return OK;
}

static status fetch_sources(struct search *search)
{
    struct arena *arena = &search->request;
    for (bool more = true; more; arena_reset(arena)) {
        const struct json *sources, *source;
        struct remote_reply reply;
        TRY(post(search, "sources",
                 arena_printf(arena, "{\"fence\":%" PRIu64 ",\"from\":%zu}",
                              search->task->fence.fence,
                              search->needed.count + search->leaving.count),
                 arena, &reply));
        TRY(json_need_array(reply.json, "sources", "the answer", search->diag, &sources));
        for (struct json_iter iter = json_iter(sources); json_next(&iter, NULL, &source);)
            TRY(add_source(search, source));
        more = !json_is_null(json_get(reply.json, "next"));
    }
    worker_task_log(search->task, LOG_INFO, "manifest lists: %zu needed, %zu leaving",
                    search->needed.count, search->leaving.count);
    return OK;
}

/* The leader takes names as fast as it deletes their files. */
static status flush(struct search *search)
{
    uint64_t received = 0;
    if (search->in_batch == 0)
        return OK;
    jw_end(&search->writer);
    jw_end(&search->writer);
    TRY(buf_finish(&search->batch, "a request", search->diag));
    struct retry retry = {.policy = {.first_ms = PAUSE_MS_MIN, .most_ms = PAUSE_MS_MAX}};
    for (;;) {
        struct remote_reply reply;
        arena_rewind(&search->name, KEPT_BYTES);
        TRY(post(search, "unneeded", buf_view(&search->batch), &search->name, &reply));
        if (!json_as_u64(json_get(reply.json, "received"), &received))
            return FAIL(search->diag, INVALID, "the catalog did not say which files it has taken");
        if (received != search->sent)
            break;
        (void)retry_wait(&retry);
    }
    search->sent += search->in_batch;
    search->in_batch = 0;
    worker_task_progress(search->task, "reporting", search->sent, 0, "files");
    return OK;
}

static status report(struct search *search, const struct object_entry *entry, bool is_listed)
{
    struct json_writer *w = &search->writer;
    if (!str_is_utf8(entry->location))
        return FAIL(search->diag, INVALID, "cannot report a file whose name is not UTF-8");
    if (search->in_batch++ == 0) {
        arena_reset(&search->request);
        buf_init(&search->batch, &search->request, SIZE_MAX);
        json_writer_init(w, &search->batch);
        jw_object(w);
        jw_put_u64(w, "fence", search->task->fence.fence);
        jw_put_u64(w, "from", search->sent);
        jw_put_array(w, "files");
    }
    jw_object(w);
    jw_put_str(w, "location", entry->location);
    if (is_listed) {
        jw_put_u64(w, "bytes", entry->bytes);
        jw_put_u64(w, "modified-ms", entry->modified_ms);
    }
    jw_end(w);
    return search->in_batch == BATCH_FILES || search->batch.size >= BATCH_BYTES ? flush(search)
                                                                                : OK;
}

/* --- needed files --- */

static status before_read(void *context, struct str location)
{
    struct search *search = context;
    (void)location;
    worker_task_progress(search->task, "reading", ++search->read, 0, "manifests");
    return worker_task_check(search->task, search->diag);
}

static void forget_needed(struct search *search)
{
    struct referenced_files *referenced = &search->referenced;
    referenced_files_deinit(referenced);
    referenced_files_init(referenced, search->shrink, search->table.store, &search->warehouse,
                          search->diag);
    referenced->before_read = before_read;
    referenced->context = search;
}

static status read_needed(struct search *search)
{
    return referenced_files_add(&search->referenced, search->needed.items, search->needed.count);
}

static status check_sure(const struct search *search)
{
    if (!search->referenced.unsure)
        return OK;
    return FAIL(search->diag, ILLEGAL_ARGUMENT, "not all needed files are known. %.*s",
                STR_ARG(search->referenced.why));
}

/* --- orphans --- */

static status report_page(struct search *search, const struct object_page *page,
                          uint64_t *recognised)
{
    for (size_t i = 0; i < page->count; i++) {
        const struct object_entry *entry = &page->entries[i];
        *recognised += name_set_has(&search->referenced.known, entry->location);
        arena_rewind(&search->name, KEPT_BYTES);
        struct str subject = hadoop_files_subject(entry->location, &search->name);
        if (subject.data != NULL && !referenced_files_has(&search->referenced, subject))
            TRY(report(search, entry, true));
    }
    search->listed += page->count;
    worker_task_progress(search->task, "listing", search->listed, 0, "files");
    return worker_task_check(search->task, search->diag);
}

static status list_folder(struct search *search, struct str folder)
{
    struct object_store *store = search->table.store;
    struct object_page page = {.next = {"", 0}};
    uint64_t recognised = 0;
    search->listed = 0;
    for (size_t i = 0; i == 0 || page.next.size > 0; i++) {
        arena_reset(&search->pages[i % 2]);
        TRY(store->ops->list(store, folder, page.next, &search->pages[i % 2], search->diag, &page));
        TRY(report_page(search, &page, &recognised));
    }
    if (recognised == search->referenced.known.count)
        return OK;
    return FAIL(search->diag, ILLEGAL_ARGUMENT,
                "of %zu needed files only %" PRIu64 " are in the listing of the folder",
                search->referenced.known.count, recognised);
}

/* The first slice decides how many there are. The others are as large, by the hash. */
static status find_orphans(struct search *search)
{
    struct referenced_files *referenced = &search->referenced;
    struct str folder;
    TRY(json_need_str(search->task->input, "folder", "the task", search->diag, &folder));
    for (uint64_t slice = 0, slices = 1; slice < slices;) {
        forget_needed(search);
        referenced->folder = folder;
        referenced->slice = slice;
        referenced->slice_count = slices;
        referenced->ends_when_full = slice == 0;
        TRY(read_needed(search));
        if (slice == 0 && name_filter_is_full(&referenced->files)) {
            slices *= 2;
            worker_task_log(search->task, LOG_INFO,
                            "too many files for the memory: they are read in %" PRIu64 " slices",
                            slices);
            continue;
        }
        TRY(check_sure(search));
        TRY(list_folder(search, folder));
        slice++;
    }
    return OK;
}

/* --- the files of leaving snapshots --- */

/* Valid until the next call. Empty: the name is not valid here, and the leader decides. */
static struct str canonical(struct search *search, struct str location)
{
    struct str inside = STR("");
    arena_rewind(&search->name, KEPT_BYTES);
    (void)is_ok(
        catalog_file_check(&search->name, &search->warehouse, location, "File", NULL, &inside));
    return inside;
}

static status add_candidate(struct snapshot_walk *walk, const struct walk_step *step,
                            const struct manifest_entry *entry)
{
    struct search *search = walk->context;
    struct str inside = canonical(search, entry->path);
    (void)step;
    return inside.size > 0
               ? referenced_files_propose(&search->referenced, &search->candidates, inside)
               : OK;
}

static status report_data_file(struct snapshot_walk *walk, const struct walk_step *step,
                               const struct manifest_entry *entry)
{
    struct search *search = walk->context;
    struct str inside = canonical(search, entry->path);
    bool fresh = false;
    (void)step;
    /* A file that is no candidate was not looked for. */
    if (inside.size > 0 && search->needed.count > 0 &&
        (!name_filter_has(&search->candidates, inside) ||
         referenced_files_has(&search->referenced, inside)))
        return OK;
    if (search->reported.count == search->reported.count_max)
        name_set_clear(&search->reported);
    TRY(name_set_add(&search->reported, entry->path, search->diag, &fresh));
    return fresh ? report(search, &(struct object_entry){.location = entry->path}, false) : OK;
}

static bool is_source(const struct search *search, const struct walk_step *step)
{
    return step->list_entry == NULL ||
           search->leaving.items[step->source].kind == CATALOG_FILE_MANIFEST;
}

/* A walk without a hook for the files reports the manifests themselves. */
static status report_manifest(struct snapshot_walk *walk, const struct walk_step *step)
{
    return walk->file == NULL && step->list_entry != NULL
               ? report(walk->context, &(struct object_entry){.location = step->location}, false)
               : OK;
}

static status take_manifest(struct snapshot_walk *walk, const struct walk_step *step,
                            bool *ret_reads)
{
    struct search *search = walk->context;
    struct str inside = canonical(search, step->location);
    bool leaves = inside.size == 0 || !referenced_files_has(&search->referenced, inside);
    /* A source is reported only after it was read ("Sources exist"). */
    *ret_reads = leaves && (walk->file != NULL || is_source(search, step));
    return leaves && !*ret_reads ? report_manifest(walk, step) : OK;
}

static status before_leaving(struct snapshot_walk *walk, const struct walk_step *step)
{
    return before_read(walk->context, step->location);
}

/* An earlier try may have deleted a leaving manifest. */
static status judge(struct snapshot_walk *walk, const struct walk_step *step,
                    const struct walk_fault *fault)
{
    bool is_deleted = !is_source(walk->context, step) && fault->harm == WALK_UNREAD &&
                      fault->result.code == STATUS_NOT_FOUND;
    return is_deleted || fault->harm == WALK_SUSPECT ? OK : snapshot_walk_fail(walk, fault);
}

typedef status entry_hook(struct snapshot_walk *walk, const struct walk_step *step,
                          const struct manifest_entry *entry);

static status walk_leaving(struct search *search, entry_hook *take_file)
{
    TN_CLEANUP(snapshot_walk_deinit)
    struct snapshot_walk walk = {&search->reader.base,
                                 allocator_heap(),
                                 search->diag,
                                 search,
                                 before_leaving,
                                 report_manifest,
                                 .manifest = take_manifest,
                                 take_file,
                                 judge,
                                 .with_deleted = true,
                                 .parses_first = take_file == report_data_file,
                                 LAKE_NODE_FILE_BYTES_MAX};
    for (size_t i = 0; i < search->leaving.count; i++) {
        const struct catalog_file *file = &search->leaving.items[i];
        const struct manifest_file unlisted = snapshot_unlisted(file->location);
        TRY(file->kind == CATALOG_FILE_MANIFEST
                ? snapshot_walk_add_manifest(&walk, &unlisted, i)
                : snapshot_walk_add(&walk, &(struct snapshot_list){file->location}, i));
    }
    return snapshot_walk_flush(&walk);
}

static status find_leaving(struct search *search, bool wants_manifests)
{
    forget_needed(search);
    search->referenced.candidates = &search->candidates; /* none yet, so only lists are read */
    TRY(read_needed(search));
    TRY(check_sure(search));
    if (wants_manifests)
        return walk_leaving(search, NULL);
    if (search->needed.count > 0)
        TRY(walk_leaving(search, add_candidate));
    if (!name_filter_is_empty(&search->candidates)) {
        referenced_files_look_again(&search->referenced);
        TRY(read_needed(search));
        TRY(check_sure(search));
    }
    return walk_leaving(search, report_data_file);
}

/* --- the task --- */

static status open_store(struct search *search)
{
    struct worker_task *task = search->task;
    TRY(json_need_str(task->input, "warehouse", "the task", search->diag, &search->warehouse.name));
    TRY(json_need_str(task->input, "root", "the task", search->diag, &search->warehouse.location));
    struct str endpoint = json_text(task->input, "endpoint");
    if (json_get(task->input, "table") == NULL)
        return remote_table_of_dropped(task->remote, search->warehouse.name,
                                       search->warehouse.location, endpoint, task->arena,
                                       search->diag, &search->table);
    TRY(remote_table_named(task->input, search->diag, &search->table));
    return remote_table_load(task->remote, task->arena, search->diag, &search->table);
}

static status run(struct search *search)
{
    struct worker_task *task = search->task;
    struct str find;
    TRY(json_need_str(task->input, "find", "the task", search->diag, &find));
    bool lists = str_is(find, "orphans");
    if (!lists && !str_is(find, "data-files") && !str_is(find, "manifests"))
        return FAIL(search->diag, INVALID, "this worker cannot find \"%.*s\"", STR_ARG(find));
    TRY(fetch_sources(search)); /* first: it shows that the leader, and no client, made the task */
    TRY(open_store(search));
    search->files = (struct warehouse_files){search->table.store, &search->warehouse};
    TRY(lists ? find_orphans(search) : find_leaving(search, str_is(find, "manifests")));
    TRY(flush(search));
    worker_task_log(task, LOG_INFO,
                    "read %" PRIu64 " lists and manifests, and reported %" PRIu64 " files",
                    search->read, search->sent);
    buf_printf(&task->result, "{\"files\":%" PRIu64, search->sent);
    if (lists)
        buf_printf(&task->result, ",\"listed-files\":%" PRIu64, search->listed);
    buf_byte(&task->result, '}');
    return OK;
}

status worker_find_unneeded_files(struct worker_task *task, struct diag *diag)
{
    struct search search = {.task = task, .diag = diag};
    while (search.shrink < SHRINK_MAX &&
           (uint64_t)FILTER_BYTES >> search.shrink > task->memory_bytes / 4)
        search.shrink++;
    referenced_files_init(&search.referenced, search.shrink, NULL, &search.warehouse, diag);
    name_filter_init(&search.candidates, search.shrink);
    name_set_init(&search.reported, (size_t)SEEN_MAX >> search.shrink);
    search.reader = warehouse_reader(&search.files);
    search.reader.memory_bytes >>= search.shrink;
    arena_init(&search.pages[0], allocator_heap(), ARENA_BYTES);
    arena_init(&search.pages[1], allocator_heap(), ARENA_BYTES);
    arena_init(&search.name, allocator_heap(), ARENA_BYTES);
    arena_init(&search.request, allocator_heap(), ARENA_BYTES);
    status result = run(&search);
    arena_deinit(&search.request);
    arena_deinit(&search.name);
    arena_deinit(&search.pages[1]);
    arena_deinit(&search.pages[0]);
    table_reader_deinit(&search.reader);
    name_set_deinit(&search.reported);
    name_filter_deinit(&search.candidates);
    referenced_files_deinit(&search.referenced);
    remote_table_close(&search.table);
    return result;
}

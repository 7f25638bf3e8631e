/* SPDX-License-Identifier: Apache-2.0 */
/*
 * import_parts.c - makes a task of each part of an import, and collects the results.
 *
 * A part and its result are files in the table's folder for metadata, so they do not pass through
 * the leader. The importer never waits for a part that no worker has, so one worker alone is
 * enough.
 */
#include "worker/offload/import_parts.h"

#include "io/env/thread.h"
#include "io/offload/foreign.h"

#include <inttypes.h>

enum { WAITING_MAX = 16, LOOK_MS = 50, ARENA_BYTES = 16 << 20, FILE_BYTES_MAX = 1 << 30 };

struct part {
    uint64_t task;
    struct str files[2]; /* the part and its result */
};
enum state { WAITS, RUNS, DONE, FAILED, PARKED };

static struct import_parts *self_of(struct foreign_store *store)
{
    return CONTAINER_OF(store->helpers, struct import_parts, base);
}

static enum state state_of(const struct json *task)
{
    struct str state = json_text(task, "state");
    if (str_is(state, "done"))
        return json_bool_or(json_get(task, "result"), "refused", false) ? FAILED : DONE;
    return str_is(state, "running")     ? RUNS
           : str_is(state, "parked")    ? PARKED
           : str_is(state, "cancelled") ? FAILED
                                        : WAITS;
}

/* A refusal of the catalog says nothing about the table's files, so it gets another status. */
static status call(struct import_parts *self, const char *method, const char *verb,
                   const struct part *part, struct diag *diag, enum state *out)
{
    struct remote_reply reply;
    struct arena arena;
    struct str path;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    status result = TEXT_PRINTF(&arena, path, diag, "/tasks/%" PRIu64 "%s", part->task, verb);
    if (is_ok(result))
        result = remote_manage(self->task->remote, method, path, STR(""), &arena, diag, &reply);
    if (is_ok(result) && out != NULL)
        *out = state_of(reply.json);
    arena_deinit(&arena);
    return is_ok(result) ? OK : (status){STATUS_UNAVAILABLE};
}

static bool submit(struct worker_task *task, struct part *part)
{
    struct diag diag = {.count = 0};
    struct remote_reply reply;
    struct json_writer w;
    struct buf body;
    buf_init(&body, task->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_cstr(&w, "kind", offload_kind_of(JOBS_KIND_IMPORT_PART)->name);
    jw_put_str(&w, "queue", task->queue);
    jw_put_object(&w, "input");
    (void)jw_members(&w, task->input, NULL);
    jw_put_str(&w, "file", part->files[0]);
    jw_put_object(&w, "of");
    jw_put_u64(&w, "id", task->fence.task);
    jw_put_u64(&w, "fence", task->fence.fence);
    jw_end(&w);
    jw_end(&w);
    jw_end(&w);
    status result = buf_finish(&body, "a task", &diag);
    if (is_ok(result))
        result = remote_manage(task->remote, "POST", STR("/tasks"), buf_view(&body), task->arena,
                               &diag, &reply);
    if (!is_ok(result))
        worker_task_log(task, LOG_WARN, "could not offer a part to other workers: %s",
                        diag_message(&diag, result.code));
    return is_ok(result) && json_as_u64(json_get(reply.json, "id"), &part->task);
}

static status offer(struct foreign_store *store, struct str bytes, struct diag *diag,
                    bool *out_is_taken)
{
    struct import_parts *self = self_of(store);
    size_t count = BUF_COUNT(self->parts, struct part);
    char uuid[UUID_TEXT_SIZE];
    struct part part = {.task = 0};
    enum state state = DONE;
    TRY(self->work->host->go_on(self->work, 0, diag));
    if (count >= WAITING_MAX)
        TRY(call(self, "GET", "", &BUF_ITEMS(self->parts, struct part)[count - WAITING_MAX], diag,
                 &state));
    if (state == WAITS)
        return OK;
    uuid_format(uuid_v4(&store->prng), uuid);
    for (size_t i = 0; i < COUNTOF(part.files); i++)
        TRY(TEXT_PRINTF(self->task->arena, part.files[i], diag,
                        "%.*s/" FOREIGN_ICEBERG_FOLDER "/%.*s.part%s", STR_ARG(self->work->folder),
                        UUID_TEXT_SIZE, uuid, i == 0 ? "" : FOREIGN_PART_DONE));
    TRY(foreign_put(store, part.files[0], bytes, diag));
    *out_is_taken = submit(self->task, &part);
    if (!*out_is_taken)
        return store->remove(store, part.files, 1, diag);
    buf_append(&self->parts, &part, sizeof(part));
    return buf_finish(&self->parts, "the parts of an import", diag);
}

/* It bypasses the check for a stop, because the files of a stopped import must go too. */
static status read_result(struct foreign_store *store, const struct part *part, struct arena *arena,
                          struct diag *diag, struct str *out, struct buf *out_files)
{
    struct object_store *objects = self_of(store)->work->store;
    struct str bytes;
    TRY(objects->ops->read(objects, part->files[1], FILE_BYTES_MAX, arena, diag, &bytes));
    struct codec codec = codec_reader(bytes, arena);
    codec_text(&codec, out);
    codec_texts(&codec, out_files);
    return codec_finish(&codec, diag);
}

/* Its helper may have finished just now. One that is still running deletes its own files. */
static void discard(struct foreign_store *store, const struct part *part, enum state state)
{
    struct buf files = {.size = 0};
    struct arena arena;
    struct str result;
    (void)is_ok(call(self_of(store), state == PARKED ? "DELETE" : "POST",
                     state == PARKED ? "" : "/cancel", part, NULL, NULL));
    arena_init(&arena, allocator_heap(), FOREIGN_ARENA_BYTES_MAX);
    if (is_ok(read_result(store, part, &arena, NULL, &result, &files)) && files.size > 0)
        (void)is_ok(
            store->remove(store, BUF_ITEMS(files, struct str), BUF_COUNT(files, struct str), NULL));
    arena_deinit(&arena);
    (void)is_ok(store->remove(store, part->files, COUNTOF(part->files), NULL));
}

/* Finished parts come first, so that the progress shows them. Workers take the oldest part, so the
 * importer takes back the newest. */
static status choose(struct import_parts *self, struct diag *diag, size_t *out_at, enum state *out)
{
    size_t count = BUF_COUNT(self->parts, struct part);
    for (size_t turn = 0;; turn = (turn + 1) % count) {
        *out_at = (count - turn) % count;
        TRY(self->work->host->go_on(self->work, 0, diag));
        TRY(call(self, "GET", "", &BUF_ITEMS(self->parts, struct part)[*out_at], diag, out));
        if (*out != RUNS)
            return OK;
        if (turn + 1 == count)
            thread_pause_ms(LOOK_MS);
    }
}

static status collect(struct foreign_store *store, struct arena *arena, struct diag *diag,
                      struct str *out_result, struct str *out_part)
{
    struct import_parts *self = self_of(store);
    struct object_store *objects = self->work->store;
    struct buf files = {.size = 0};
    enum state state = WAITS;
    size_t at = 0;
    if (self->parts.size == 0)
        return OK;
    TRY(choose(self, diag, &at, &state));
    struct part *part = &BUF_ITEMS(self->parts, struct part)[at];
    if (state == DONE && is_ok(read_result(store, part, arena, NULL, out_result, &files))) {
        for (size_t i = 0; i < BUF_COUNT(files, struct str); i++)
            TRY(foreign_files_take(CONTAINER_OF(store, struct foreign_files, base),
                                   BUF_ITEMS(files, struct str)[i], diag));
        worker_task_log(self->task, LOG_INFO, "the task %" PRIu64 " has read %" PRIu64 " files",
                        part->task, self->base.part_files);
        TRY(store->remove(store, part->files, COUNTOF(part->files), diag));
    } else {
        *out_result = STR("");
        /* An import would take a missing file for a damaged log, and drop the table's history. */
        if (!is_ok(
                objects->ops->read(objects, part->files[0], FILE_BYTES_MAX, arena, diag, out_part)))
            return (status){STATUS_UNAVAILABLE};
        discard(store, part, state);
    }
    self->parts.size -= sizeof(*part);
    memmove(part, part + 1, self->parts.size - at * sizeof(*part));
    return OK;
}

static void withdraw(struct foreign_store *store)
{
    struct import_parts *self = self_of(store);
    for (size_t i = BUF_COUNT(self->parts, struct part); i-- > 0;)
        discard(store, &BUF_ITEMS(self->parts, struct part)[i], WAITS);
    buf_clear(&self->parts);
}

struct foreign_helpers *import_parts_init(struct import_parts *self, struct worker_task *task,
                                          struct offload_work *work, uint64_t part_files)
{
    *self = (struct import_parts){{part_files, offer, collect, withdraw}, task, work};
    buf_init(&self->parts, task->arena, SIZE_MAX);
    return &self->base;
}

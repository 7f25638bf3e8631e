/* SPDX-License-Identifier: Apache-2.0 */
/*
 * copy_parts.c - shares the data files of a large copy among all workers.
 *
 * Each part is a task that reads the new manifests, and copies the files whose paths hash to its
 * number. Parts only save time. When they have ended, in whatever way, the whole task looks for
 * each file at the target and copies those that are missing.
 *
 * The checkpoint of the whole has the ids of the open parts in "waits-for", and the sums of the
 * others.
 */
#include "base/property.h"
#include "worker/copy/copy_internal.h"

#include <inttypes.h>

enum { PART_BYTES = 1 << 30, PARTS_MAX = 32, WAIT_MS = 500 };

static status save_and_wait(struct worker_task *task, const struct copy_parts *parts,
                            const uint64_t *ids, size_t count, struct diag *diag)
{
    struct json_writer w;
    struct buf text;
    buf_init(&text, task->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    jw_put_u64(&w, "parts", parts->count);
    jw_put_u64(&w, "done", parts->done);
    jw_put_u64(&w, "files", parts->files);
    jw_put_u64(&w, "bytes", parts->bytes);
    jw_put_u64(&w, "by-store", parts->bytes_by_store);
    jw_put_array(&w, "waits-for");
    for (size_t i = 0; i < count; i++)
        jw_u64(&w, ids[i]);
    jw_end(&w);
    jw_end(&w);
    TRY(buf_finish(&text, "a checkpoint", diag));
    worker_task_progress(task, "copying", parts->count - count, parts->count, "parts");
    if (count != json_size(json_get(task->checkpoint, "waits-for")))
        TRY(worker_task_checkpoint(task, buf_view(&text), diag));
    return count == 0 ? OK : worker_task_wait(task, WAIT_MS, diag);
}

status copy__share(struct table_copy *self, struct diag *diag)
{
    struct worker_task *task = self->task;
    uint64_t part_bytes = PART_BYTES, bytes = 0, ids[PARTS_MAX];
    struct remote_reply reply;
    struct buf body;
    (void)property_as_u64(json_get(task->input, "part-size-bytes"), &part_bytes);
    TRY(copy__estimate(self, diag, &bytes));
    struct copy_parts parts = {u64_min(bytes / u64_max(part_bytes, 1), PARTS_MAX)};
    if (parts.count < 2 || !copy__rewrites(self) || self->options.bytes_per_second != 0 ||
        json_get(task->checkpoint, "parts") != NULL)
        return OK;
    buf_init(&body, task->arena, SIZE_MAX);
    buf_printf(&body, "{\"parts-of\":{\"id\":%" PRIu64 ",\"fence\":%" PRIu64 "},\"tasks\":[",
               task->fence.task, task->fence.fence);
    for (uint64_t i = 0; i < parts.count; i++)
        buf_printf(&body, "%s{\"part\":{\"number\":%" PRIu64 ",\"count\":%" PRIu64 "}}",
                   i > 0 ? "," : "", i, parts.count);
    buf_str(&body, STR("]}"));
    TRY(buf_finish(&body, "the parts of a copy", diag));
    TRY(remote_manage(task->remote, "POST", STR("/tasks"), buf_view(&body), task->arena, diag,
                      &reply));
    for (size_t i = 0; i < parts.count; i++)
        ids[i] = json_u64_or(json_at(json_get(reply.json, "tasks"), i), "id", 0);
    worker_task_log(task, LOG_INFO, "created %" PRIu64 " parts for all workers", parts.count);
    return save_and_wait(task, &parts, ids, parts.count, diag);
}

static status add_part(struct worker_task *task, uint64_t id, struct diag *diag,
                       struct copy_parts *parts, bool *out_has_ended)
{
    struct remote_reply reply;
    struct str path;
    TRY(TEXT_PRINTF(task->arena, path, diag, "/tasks/%" PRIu64, id));
    status asked = remote_manage(task->remote, "GET", path, STR(""), task->arena, diag, &reply);
    *out_has_ended = status_class_of(asked.code) == CLASS_NOT_FOUND;
    if (*out_has_ended) {
        diag_reset(diag);
        return OK;
    }
    TRY(asked);
    const struct json *result = json_get(reply.json, "result");
    struct str state = json_text(reply.json, "state");
    *out_has_ended = str_is(state, "done") || str_is(state, "parked") || str_is(state, "cancelled");
    parts->done += str_is(state, "done");
    parts->files += json_u64_or(result, "files", 0);
    parts->bytes += json_u64_or(result, "bytes", 0);
    parts->bytes_by_store += json_u64_or(result, "bytes-copied-by-store", 0);
    return OK;
}

status copy__collect(struct worker_task *task, struct diag *diag, struct copy_parts *out)
{
    const struct json *saved = task->checkpoint, *item = NULL;
    struct json_iter iter = json_iter(json_get(saved, "waits-for"));
    uint64_t ids[PARTS_MAX];
    size_t count = 0;
    *out = (struct copy_parts){json_u64_or(saved, "parts", 0), json_u64_or(saved, "done", 0),
                               json_u64_or(saved, "files", 0), json_u64_or(saved, "bytes", 0),
                               json_u64_or(saved, "by-store", 0)};
    if (out->count == 0)
        return OK;
    while (count < PARTS_MAX && json_next(&iter, NULL, &item)) {
        bool has_ended = true;
        if (json_as_u64(item, &ids[count]))
            TRY(add_part(task, ids[count], diag, out, &has_ended));
        count += !has_ended;
    }
    return save_and_wait(task, out, ids, count, diag);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * task_commit.c - commits of a task, the last of which ends it.
 *
 * E1  The last commit and the end of its task are one log entry. A worker that is killed at any
 *     moment has done both or neither.
 * E2  A result that does not fit into a header, or that the server does not accept there, is sent
 *     after the commit, with a request of its own (worker_task.c).
 * E3  A refused commit may have been carried out before: its first answer was lost, and the server
 *     keeps no answers for repeated requests. Then the worker asks whether the task is done: under
 *     its fence only this commit can have ended it.
 */
#include "state/jobs/jobs.h"
#include "worker/task.h"

#include <inttypes.h>

/* One code point of valid UTF-8. */
static uint32_t next_code(struct str text, size_t *at)
{
    unsigned char first = (unsigned char)text.data[(*at)++];
    int more = first < 0x80 ? 0 : first < 0xE0 ? 1 : first < 0xF0 ? 2 : 3;
    uint32_t code = more == 0 ? first : first & (0x3FU >> more);
    while (more-- > 0)
        code = code << 6 | ((unsigned char)text.data[(*at)++] & 0x3F);
    return code;
}

/* Escapes JSON into ASCII, as a header needs it. Only strings can have other characters. */
static struct str in_ascii(struct str json, struct arena *arena)
{
    struct buf out;
    buf_init(&out, arena, JOBS_COMMIT_RESULT_MAX);
    for (size_t at = 0; at < json.size;) {
        uint32_t code = next_code(json, &at);
        if (code < 0x80)
            buf_byte(&out, (char)code);
        else if (code < 0x10000)
            buf_printf(&out, "\\u%04" PRIx32, code);
        else
            buf_printf(&out, "\\u%04" PRIx32 "\\u%04" PRIx32, 0xD7C0 + (code >> 10),
                       0xDC00 + (code & 0x3FF));
    }
    return out.failed == STATUS_OK ? buf_view(&out) : (struct str){NULL, 0};
}

/* Asks whether the task is done, since a commit whose answer was lost may have ended it (E3). */
static bool is_done(const struct worker_task *task, struct arena *arena)
{
    struct str path = arena_printf(arena, "/tasks/%" PRIu64, task->fence.task);
    struct diag ignored = {.count = 0};
    struct remote_reply reply;
    struct str state = STR("");
    uint64_t fence = 0;
    return path.data != NULL &&
           is_ok(remote_manage(task->remote, "GET", path, STR(""), arena, &ignored, &reply)) &&
           json_as_str(json_get(reply.json, "state"), &state) && str_is(state, "done") &&
           json_as_u64(json_get(reply.json, "fence"), &fence) && fence == task->fence.fence;
}

/* Whether the commit was refused, perhaps because of the header. */
static bool is_header_refused(const struct remote_reply *reply)
{
    return reply->http == 400 || reply->http == 431;
}

status worker_task_commit_last(struct worker_task *task, const struct remote_table *table,
                               struct str body, struct arena *arena, struct diag *diag,
                               struct remote_reply *out)
{
    struct remote_fence fence = task->fence;
    struct str result = task->result.size > 0 ? buf_view(&task->result) : STR("null");
    TRY(buf_finish(&task->result, "the result of a task", diag));
    fence.ends = true;
    fence.result = str_is_utf8(result) ? in_ascii(result, arena) : (struct str){NULL, 0};
    /* A result that does not fit into a header is sent separately after the commit (E2). */
    if (fence.result.data == NULL)
        return remote_table_commit(task->remote, table, body, &task->fence, arena, diag, out);
    *out = (struct remote_reply){.http = 0};
    status committed = remote_table_commit(task->remote, table, body, &fence, arena, diag, out);
    /* The server refused the header, so commit without it and send the result later (E2). */
    if (is_header_refused(out)) {
        diag_reset(diag);
        return remote_table_commit(task->remote, table, body, &task->fence, arena, diag, out);
    }
    task->has_ended = is_ok(committed) || is_done(task, arena);
    if (task->has_ended)
        diag_reset(diag);
    return task->has_ended ? OK : committed;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * task.c - what task.h offers to the code that does a task's work.
 */
#include "state/jobs/jobs.h"
#include "worker/run/worker_internal.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

enum { CHECKPOINT_ARENA_BYTES = 1 << 20 };
static const uint64_t checkpoint_every_ns = UINT64_C(5000000000);

bool worker__is_ours(const struct worker_task *task)
{
    const struct worker *worker = task->worker;
    const struct worker_slot *slot = CONTAINER_OF(task->shared, struct worker_slot, progress);
    return !atomic_load(&slot->lost) &&
           worker__now_ns(worker) < atomic_load(&worker->lease_until_ns);
}

bool worker__is_given_back(const struct worker_task *task)
{
    const struct worker_slot *slot = CONTAINER_OF(task->shared, struct worker_slot, progress);
    return atomic_load(&slot->yields) || atomic_load(&task->worker->gives_back);
}

status worker_task_check(const struct worker_task *task, struct diag *diag)
{
    if (task->worker == NULL)
        return OK;
    if (!worker__is_ours(task))
        return FAIL(diag, CANCELLED, "the task is not this worker's any more");
    if (worker__is_given_back(task))
        return FAIL(diag, CANCELLED, "the worker was told to give the task back");
    return OK;
}

void worker_task_progress(struct worker_task *task, const char *phase, uint64_t done,
                          uint64_t total, const char *unit)
{
    if (task->worker == NULL)
        return;
    atomic_store(&task->shared->phase, phase);
    atomic_store(&task->shared->unit, unit);
    atomic_store(&task->shared->done, done);
    atomic_store(&task->shared->total, total);
    atomic_store(&task->shared->is_new, true);
}

/* The report puts the text between quotes as it is. */
static void copy_plain(char out[PROGRESS_TEXT_BYTES], struct str text)
{
    text = str_is_utf8(text) ? str_cut(text, PROGRESS_TEXT_BYTES - 1) : STR("");
    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];
        out[i] = (unsigned char)c < ' ' || c == '"' || c == '\\' ? ' ' : c;
    }
    out[text.size] = '\0';
}

void worker_task_progress_text(struct worker_task *task, struct str phase, uint64_t done,
                               uint64_t total, struct str unit)
{
    struct task_progress *shared = task->shared;
    pthread_mutex_lock(&task->worker->lock);
    copy_plain(shared->phase_text, phase);
    copy_plain(shared->unit_text, unit);
    worker_task_progress(task, shared->phase_text, done, total, shared->unit_text);
    pthread_mutex_unlock(&task->worker->lock);
}

void worker_task_log(const struct worker_task *task, enum log_level severity, const char *format,
                     ...)
{
    if (task->worker == NULL)
        return;
    struct worker_slot *slot = CONTAINER_OF(task->shared, struct worker_slot, progress);
    char text[JOBS_LINE_MAX + 8]; /* longer than a line, so that a cut character is noticed */
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    log_buffer_add(&slot->unsent_log, task->env->ops->wall_ns(task->env) / 1000000, severity,
                   str_from(text));
}

bool worker_task_is_checkpoint_due(const struct worker_task *task)
{
    return worker__now_ns(task->worker) - task->checkpoint_ns >= checkpoint_every_ns;
}

status worker_task_checkpoint(struct worker_task *task, struct str json, struct diag *diag)
{
    struct diag why = {.count = 0};
    struct remote_reply reply;
    struct arena arena;
    arena_init(&arena, allocator_heap(), CHECKPOINT_ARENA_BYTES);
    struct str path = arena_printf(&arena, "/tasks/%" PRIu64 "/checkpoint", task->fence.task);
    struct str body = arena_printf(&arena, "{\"fence\":%" PRIu64 ",\"checkpoint\":%.*s}",
                                   task->fence.fence, STR_ARG(json));
    status result = path.data == NULL || body.data == NULL
                        ? NO_MEMORY(&why)
                        : remote_manage(task->remote, "POST", path, body, &arena, &why, &reply);
    arena_deinit(&arena);
    task->checkpoint_ns = worker__now_ns(task->worker);
    if (result.code == STATUS_FENCED) {
        *diag = why;
        return result;
    }
    if (!is_ok(result))
        worker_task_log(task, LOG_WARN, "could not save a checkpoint: %s",
                        diag_message(&why, result.code));
    return OK;
}

status worker_task_wait(struct worker_task *task, uint64_t wait_ms, struct diag *diag)
{
    ASSERT(wait_ms > 0 && !task->has_ended);
    task->wait_ms = wait_ms;
    return FAIL(diag, CANCELLED, "it waits for other tasks");
}

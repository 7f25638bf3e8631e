/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shape.c - what a ready task needs from a worker, as the value of its row.
 *
 * A claim skips tasks that do not fit without reading them. It skips a limited number of tasks of
 * one tenant. The worker's next claim goes on there (jobs_worker.searched_to), and starts from the
 * first task again after it has reached the last one. So tasks that no worker can do never hide
 * other tasks for ever.
 */
#include "state/jobs/jobs_internal.h"

enum { SHAPE_MAX = 4096, HEAD_TENANTS = 8, HEAD_TASKS = SHAPE_HEADS_MAX / HEAD_TENANTS };

status shape__of(struct jobs_context *context, const struct jobs_work *work, struct str *out)
{
    struct buf shape;
    uint32_t any = (uint32_t)work->require.count;
    for (size_t i = 0; i < JOBS_RESOURCES; i++)
        any |= work->need.of[i];
    *out = (struct str){"", 0};
    if (any == 0)
        return OK;
    buf_init(&shape, context->arena, SHAPE_MAX);
    for (size_t i = 0; i < JOBS_RESOURCES; i++)
        buf_varint(&shape, work->need.of[i]);
    for (size_t i = 0; i < work->require.count; i++) {
        buf_varint(&shape, work->require.items[i].size);
        buf_str(&shape, work->require.items[i]);
    }
    TRY(buf_finish(&shape, "what a task needs", context->diag));
    *out = buf_view(&shape);
    return OK;
}

bool worker__takes(const struct jobs_worker *worker, struct str queue)
{
    for (size_t i = 0; i < worker->queue_count; i++)
        if (str_eq(worker->queues[i], queue))
            return !worker->draining;
    return false;
}

bool shape__has_label(const struct jobs_worker *worker, struct str label)
{
    for (size_t i = 0; i < worker->labels.count; i++)
        if (str_eq(worker->labels.items[i], label))
            return true;
    return false;
}

bool shape__fits(struct str shape, const struct jobs_worker *worker)
{
    struct cursor in = cursor_of(shape);
    for (size_t i = 0; i < JOBS_RESOURCES && shape.size > 0; i++)
        if (worker->used.of[i] + cursor_varint(&in) > worker->capacity.of[i])
            return false;
    while (cursor_left(&in) > 0)
        if (!shape__has_label(worker, cursor_bytes(&in, cursor_varint(&in))) || in.failed)
            return false;
    return true;
}

bool shape__fits_idle(struct str shape, const struct jobs_worker *worker)
{
    struct jobs_worker idle = *worker;
    idle.used = (struct jobs_amounts){{0}};
    return shape__fits(shape, &idle);
}

status shape__heads(struct jobs_context *context, struct str queue, unsigned char band,
                    uint64_t out[SHAPE_HEADS_MAX], size_t *out_count)
{
    struct key turns = key_jobs(KEY_JOBS_TURN);
    struct str *tenants, *tasks;
    size_t tenant_count, task_count;
    key_text(&turns, queue);
    key_byte(&turns, band);
    *out_count = 0;
    TRY(rows__keys(context, &turns, &turns, HEAD_TENANTS, &tenants, &tenant_count));
    for (size_t i = 0; i < tenant_count; i++) {
        struct key ready = key_jobs(KEY_JOBS_READY);
        key_text(&ready, queue);
        key_byte(&ready, band);
        key_text(&ready, str_from_pos(tenants[i], turns.size + 8));
        TRY(rows__keys(context, &ready, &ready, HEAD_TASKS, &tasks, &task_count));
        for (size_t k = 0; k < task_count; k++)
            out[(*out_count)++] = key_read_u64(tasks[k], ready.size);
    }
    return OK;
}

static status look(struct kv_cursor *cursor, size_t prefix_size, struct shape_look *at,
                   struct diag *diag, uint64_t *out_task)
{
    struct str key;
    struct str shape;
    bool found = true;
    while (at->left > 0) {
        TRY(kv_next(cursor, diag, &key, &shape, &found));
        if (!found)
            return OK;
        at->left--;
        at->task = key_read_u64(key, prefix_size);
        if (shape__fits(shape, at->worker)) {
            *out_task = at->task;
            return OK;
        }
    }
    return OK;
}

status shape__next(struct jobs_context *context, const struct key *ready, struct shape_look *at,
                   uint64_t *out_task)
{
    struct kv_cursor *cursor;
    struct key from = *ready;
    struct str end;
    *out_task = 0;
    key_u64(&from, at->task + 1);
    TRY(kv_prefix_end(context->arena, key_str(ready), context->diag, &end));
    TRY(kv_scan(context->view, context->arena, key_str(&from), end, context->diag, &cursor));
    status result = look(cursor, ready->size, at, context->diag, out_task);
    kv_close(cursor);
    return result;
}

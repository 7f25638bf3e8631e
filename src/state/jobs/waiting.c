/* SPDX-License-Identifier: Apache-2.0 */
/*
 * waiting.c - says why a ready task has no worker, for answers.
 */
#include "state/jobs/jobs_internal.h"

enum { WORKERS_AT_ONCE = 64 };

/* What the workers of a task's queue have, each need on its own. */
struct survey {
    bool has_worker, fits_idle, fits_now;
    bool has_amount[JOBS_RESOURCES];
    bool has_label[JOBS_LABELS_MAX];
};

static void count_worker(struct survey *survey, const struct jobs_work *work, struct str shape,
                         const struct jobs_worker *worker)
{
    if (!worker__takes(worker, work->queue))
        return;
    survey->has_worker = true;
    survey->fits_idle |= shape__fits_idle(shape, worker);
    survey->fits_now |= shape__fits(shape, worker);
    for (size_t i = 0; i < JOBS_RESOURCES; i++)
        survey->has_amount[i] |= worker->capacity.of[i] >= work->need.of[i];
    for (size_t i = 0; i < work->require.count; i++)
        survey->has_label[i] |= shape__has_label(worker, work->require.items[i]);
}

static status survey_workers(struct jobs_context *context, const struct jobs_work *work,
                             struct str shape, struct survey *out)
{
    struct jobs_context own = *context;
    struct jobs_worker *workers;
    struct str after = STR("");
    struct arena arena;
    size_t count = WORKERS_AT_ONCE;
    status result = OK;
    arena_init(&arena, allocator_heap(), SIZE_MAX);
    own.arena = &arena;
    for (; count == WORKERS_AT_ONCE && !out->fits_now && is_ok(result); arena_reset(&arena)) {
        result = jobs_list_workers(&own, after, WORKERS_AT_ONCE, &workers, &count);
        for (size_t i = 0; is_ok(result) && i < count; i++)
            count_worker(out, work, shape, &workers[i]);
        if (is_ok(result) && count > 0 &&
            (after = arena_copy(context->arena, workers[count - 1].name)).data == NULL)
            result = NO_MEMORY(context->diag);
    }
    arena_deinit(&arena);
    return result;
}

/* Names what no worker has; if each has some of it, all that the task needs. */
static void write_lack(struct buf *out, const struct jobs_work *work, const struct survey *survey)
{
    static const char *const units[JOBS_RESOURCES] = {"cpu-milli", "MiB of memory",
                                                      "MiB of scratch space", "GPU"};
    const char *between = " ";
    bool lacks_one = false;
    for (size_t i = 0; i < JOBS_RESOURCES; i++)
        lacks_one |= !survey->has_amount[i];
    for (size_t i = 0; i < work->require.count; i++)
        lacks_one |= !survey->has_label[i];
    buf_str(out, STR("no worker of its queue has"));
    for (size_t i = 0; i < JOBS_RESOURCES; i++) {
        if (work->need.of[i] == 0 || (lacks_one && survey->has_amount[i]))
            continue;
        buf_printf(out, "%s%u %s%s", between, work->need.of[i], units[i],
                   i == JOBS_GPU && work->need.of[i] > 1 ? "s" : "");
        between = " and ";
    }
    for (size_t i = 0; i < work->require.count; i++) {
        if (lacks_one && survey->has_label[i])
            continue;
        buf_printf(out, "%sthe label %.*s", between, STR_ARG(work->require.items[i]));
        between = " and ";
    }
    buf_str(out, survey->fits_idle ? STR(" free") : STR(""));
}

status jobs_add_waiting(struct jobs_context *context, struct jobs_waiting *last,
                        struct jobs_task *task)
{
    struct survey survey = {.has_worker = false};
    struct str shape;
    struct buf why;
    if (task->state != JOBS_READY)
        return OK;
    TRY(shape__of(context, &task->work, &shape));
    if (shape.size == 0)
        return OK;
    if (!str_eq(last->queue, task->work.queue) || !str_eq(last->shape, shape)) {
        if (last->surveys++ >= JOBS_SURVEYS_MAX)
            return OK;
        TRY(survey_workers(context, &task->work, shape, &survey));
        buf_init(&why, context->arena, SIZE_MAX);
        if (!survey.has_worker)
            buf_str(&why, STR("its queue has no worker"));
        else if (!survey.fits_now)
            write_lack(&why, &task->work, &survey);
        TRY(buf_finish(&why, "why a task waits", context->diag));
        *last = (struct jobs_waiting){task->work.queue, shape, buf_view(&why), last->surveys};
    }
    task->waiting = last->why;
    return OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * list.c - reads definitions, tasks, workers and queues.
 */
#include "state/jobs/jobs_internal.h"

enum { WORKERS_AT_ONCE = 100 };

status jobs_get_task(struct jobs_context *context, uint64_t id, struct jobs_task *out)
{
    return rows__task(context, id, out);
}

status jobs_get_worker(struct jobs_context *context, struct str name, struct jobs_worker *out)
{
    return rows__worker(context, name, out);
}

status jobs_get_definition(struct jobs_context *context, struct str name,
                           struct jobs_definition *out)
{
    return rows__definition(context, name, out);
}

status jobs_list_tasks(struct jobs_context *context, struct str definition, uint64_t after,
                       size_t max, struct jobs_task **out, size_t *out_count)
{
    bool all = definition.size == 0;
    struct key prefix = key_jobs(all ? KEY_JOBS_TASK : KEY_JOBS_OF_DEFINITION);
    struct str *keys;
    *out = NULL;
    *out_count = 0;
    /* No job has such a name, and no key has room for it. */
    if (!all && !is_ok(rows__check_stored_name(definition, "a job", NULL)))
        return OK;
    if (!all)
        key_text(&prefix, definition);
    struct key from = prefix;
    key_u64(&from, after + 1);
    TRY(rows__keys(context, &prefix, &from, max, &keys, out_count));
    TRY(ALLOCATE(context->arena, *out, *out_count + 1, context->diag));
    for (size_t i = 0; i < *out_count; i++)
        TRY(rows__task(context, key_read_u64(keys[i], prefix.size), &(*out)[i]));
    return OK;
}

/* Only those tasks have no tenant. */
static bool is_parked_early(const struct jobs_task *task)
{
    enum jobs_failure failure = JOBS_PERMANENT;
    (void)jobs_failure_named(task->error_class, &failure);
    return task->state == JOBS_PARKED && task->work.tenant.size == 0 && failure != JOBS_PERMANENT &&
           task->attempt < task->work.attempts_max;
}

status jobs_list_parked_early(struct jobs_context *context, uint64_t *after, size_t max,
                              struct jobs_task **out, size_t *out_count)
{
    struct key prefix = key_jobs(KEY_JOBS_TASK);
    struct key from = prefix;
    struct str *keys;
    size_t count;
    key_u64(&from, *after + 1);
    TRY(rows__keys(context, &prefix, &from, max, &keys, &count));
    *out = ARENA_ARRAY(context->arena, struct jobs_task, count + 1);
    *out_count = 0;
    if (*out == NULL)
        return NO_MEMORY(context->diag);
    for (size_t i = 0; i < count; i++) {
        struct jobs_task *task = &(*out)[*out_count];
        status read = rows__task(context, key_read_u64(keys[i], prefix.size), task);
        if (read.code == STATUS_CORRUPT) { /* it must not hide the others */
            diag_reset(context->diag);
            continue;
        }
        TRY(read);
        *out_count += is_parked_early(task) ? 1 : 0;
    }
    *after = count < max ? 0 : key_read_u64(keys[count - 1], prefix.size);
    return OK;
}

/* The names after `after`, in the arena. */
static status names_after(struct jobs_context *context, enum key_jobs_kind kind, struct str after,
                          size_t max, struct str **out, size_t *out_count)
{
    struct key prefix = key_jobs(kind);
    struct key from = prefix;
    key_name(&from, after);
    if (after.size > 0)
        key_byte(&from, 0);
    TRY(rows__keys(context, &prefix, &from, max, out, out_count));
    for (size_t i = 0; i < *out_count; i++)
        (*out)[i] = str_from_pos((*out)[i], prefix.size);
    return OK;
}

status jobs_list_definitions(struct jobs_context *context, struct str after, size_t max,
                             struct jobs_definition **out, size_t *out_count)
{
    struct str *names;
    TRY(names_after(context, KEY_JOBS_DEFINITION, after, max, &names, out_count));
    TRY(ALLOCATE(context->arena, *out, *out_count + 1, context->diag));
    for (size_t i = 0; i < *out_count; i++)
        TRY(rows__definition(context, names[i], &(*out)[i]));
    return OK;
}

status jobs_list_workers(struct jobs_context *context, struct str after, size_t max,
                         struct jobs_worker **out, size_t *out_count)
{
    struct str *names;
    TRY(names_after(context, KEY_JOBS_WORKER, after, max, &names, out_count));
    TRY(ALLOCATE(context->arena, *out, *out_count + 1, context->diag));
    for (size_t i = 0; i < *out_count; i++)
        TRY(rows__worker(context, names[i], &(*out)[i]));
    return OK;
}

static status find_worker(struct jobs_context *context, struct str queue, struct str except,
                          bool may_be_partial, bool *out)
{
    struct jobs_worker *workers;
    struct str after = {"", 0};
    size_t count = 0;
    *out = false;
    do {
        TRY(jobs_list_workers(context, after, WORKERS_AT_ONCE, &workers, &count));
        for (size_t i = 0; i < count && !*out; i++)
            *out = worker__takes(&workers[i], queue) && !str_eq(workers[i].name, except) &&
                   (may_be_partial || !workers[i].is_partial);
        if (count > 0)
            after = workers[count - 1].name;
    } while (count == WORKERS_AT_ONCE && !*out);
    return OK;
}

status jobs_is_served(struct kv_reader *view, struct arena *arena, struct str queue,
                      struct str except, struct diag *diag, bool *out)
{
    struct jobs_context context = {.view = view, .arena = arena, .diag = diag};
    return find_worker(&context, queue, except, false, out);
}

status jobs_has_worker(struct jobs_context *context, struct str queue, bool *out)
{
    return find_worker(context, queue, STR(""), true, out);
}

status jobs_list_queues(struct jobs_context *context, struct str after, size_t max,
                        struct jobs_queue **out, size_t *out_count)
{
    struct str *names;
    TRY(names_after(context, KEY_JOBS_LOAD, after, max, &names, out_count));
    TRY(ALLOCATE(context->arena, *out, *out_count + 1, context->diag));
    for (size_t i = 0; i < *out_count; i++) {
        (*out)[i].name = names[i];
        TRY(rows__load(context, names[i], &(*out)[i].load));
    }
    return OK;
}

static uint64_t ceiling(uint64_t what, uint64_t by)
{
    return what / by + (what % by == 0 ? 0 : 1);
}

uint64_t jobs_desired_workers(const struct jobs_load *load)
{
    uint64_t due = load->tasks[JOBS_READY] + load->tasks[JOBS_RUNNING];
    uint64_t desired = ceiling(due, JOBS_RUNNING_MAX);
    for (size_t i = 0; i < JOBS_RESOURCES && load->workers > 0; i++) {
        uint64_t of_one = load->capacity[i] / load->workers;
        if (of_one > 0)
            desired = u64_max(desired, ceiling(load->need[i], of_one));
    }
    return desired;
}

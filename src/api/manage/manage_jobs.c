/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_jobs.c - jobs, tasks and workers over HTTP: bodies in, calls of jobs.h, JSON out.
 *
 * Workers use the same routes as people. Everything that a worker reports on a task has the task's
 * fence.
 */
#include "api/manage/manage_internal.h"
#include "jobs/jobs.h"

#include <inttypes.h>

/* A claim may have been forwarded by another node, which waits for a limited time (forward.c). */
enum { PAGE_MAX = 1000, CLAIM_WAIT_MS_MAX = 10000, BATCH_MAX = 256 };

static struct jobs_context reading(struct manage_call *call)
{
    return (struct jobs_context){.view = &call->snapshot->reader,
                                 .arena = call->exchange->arena,
                                 .stamp = call->snapshot->meta.stamp,
                                 .diag = &call->diag};
}

static status need_body(struct manage_call *call)
{
    return call->body != NULL
               ? OK
               : FAIL(&call->diag, INVALID, "the request needs a JSON object as its body");
}

static status need_u64(struct manage_call *call, const char *name, uint64_t *out)
{
    TRY(need_body(call));
    if (json_as_u64(json_get(call->body, name), out))
        return OK;
    return FAIL(&call->diag, INVALID, "the request needs a number \"%s\"", name);
}

static status task_id(struct manage_call *call, uint64_t *out)
{
    if (str_to_u64(call->ident.name, out))
        return OK;
    return FAIL(&call->diag, NOT_FOUND, "a task is named by its number, not by \"%.*s\"",
                STR_ARG(call->ident.name));
}

/* --- answers --- */

static status answer_task(struct manage_call *call, const struct jobs_task *task)
{
    struct json_writer w;
    json_writer_init(&w, &call->answer);
    jobs_write_task(&w, task);
    return OK;
}

static void write_next(struct json_writer *w, struct str token)
{
    jw_key(w, "next-page-token");
    if (token.size == 0)
        jw_null(w);
    else
        jw_str(w, token);
}

static status answer_tasks(struct manage_call *call, const struct jobs_task *tasks, size_t count,
                           struct str next)
{
    struct json_writer w;
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_key(&w, "tasks");
    jw_array(&w);
    for (size_t i = 0; i < count; i++)
        jobs_write_task(&w, &tasks[i]);
    jw_end(&w);
    write_next(&w, next);
    jw_end(&w);
    return OK;
}

static size_t page_size(const struct manage_call *call)
{
    return call->page_size == 0 ? PAGE_MAX : (size_t)u64_min(call->page_size, PAGE_MAX);
}

/* --- jobs --- */

status manage__jobs(struct manage_call *call)
{
    struct jobs_context context = reading(call);
    struct jobs_definition *list;
    struct json_writer w;
    size_t max = page_size(call);
    size_t count;
    TRY(jobs_list_definitions(&context, call->page_token, max, &list, &count));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_key(&w, "jobs");
    jw_array(&w);
    for (size_t i = 0; i < count; i++)
        jobs_write_definition(&w, &list[i]);
    jw_end(&w);
    write_next(&w, count < max ? (struct str){"", 0} : list[count - 1].name);
    jw_end(&w);
    return OK;
}

static status answer_job(struct manage_call *call, struct jobs_context *context, struct str name)
{
    struct jobs_definition definition;
    struct json_writer w;
    TRY(jobs_get_definition(context, name, &definition));
    json_writer_init(&w, &call->answer);
    jobs_write_definition(&w, &definition);
    return OK;
}

status manage__job(struct manage_call *call)
{
    struct jobs_context context = reading(call);
    return answer_job(call, &context, call->ident.name);
}

status manage__job_define(struct manage_call *call, struct jobs_context *context)
{
    struct jobs_definition definition;
    TRY(need_body(call));
    TRY(jobs_read_definition(call->body, context->arena, context->diag, &definition));
    TRY(manage__check_work(call, &definition.work, true));
    TRY(jobs_define(context, &definition));
    return answer_job(call, context, definition.name);
}

status manage__job_drop(struct manage_call *call, struct jobs_context *context)
{
    return jobs_undefine(context, call->ident.name);
}

status manage__job_run(struct manage_call *call, struct jobs_context *context)
{
    struct jobs_task task;
    TRY(jobs_run(context, call->ident.name, &task));
    return answer_task(call, &task);
}

static status set_paused(struct manage_call *call, struct jobs_context *context, bool paused)
{
    TRY(jobs_pause(context, call->ident.name, paused));
    return answer_job(call, context, call->ident.name);
}

status manage__job_pause(struct manage_call *call, struct jobs_context *context)
{
    return set_paused(call, context, true);
}

status manage__job_resume(struct manage_call *call, struct jobs_context *context)
{
    return set_paused(call, context, false);
}

/* --- tasks --- */

status manage__tasks(struct manage_call *call)
{
    struct jobs_context context = reading(call);
    struct jobs_task *list;
    struct str next = {"", 0};
    size_t max = page_size(call);
    uint64_t after = 0;
    size_t count;
    if (call->page_token.size > 0 && !str_to_u64(call->page_token, &after))
        return FAIL(&call->diag, INVALID, "the page token is not one of this listing");
    TRY(jobs_list_tasks(&context, call->ident.name, after, max, &list, &count));
    if (count == max)
        next = arena_printf(context.arena, "%" PRIu64, list[count - 1].id);
    size_t shown = 0;
    for (size_t i = 0; i < count; i++) {
        bool shows = false;
        TRY(manage__shows_task(call, &list[i], &shows));
        if (shows)
            list[shown++] = list[i];
    }
    return answer_tasks(call, list, shown, next);
}

static status show_task(struct manage_call *call, struct jobs_context *context, uint64_t id)
{
    struct jobs_task task;
    TRY(jobs_get_task(context, id, &task));
    return answer_task(call, &task);
}

status manage__task(struct manage_call *call)
{
    struct jobs_context context = reading(call);
    uint64_t id = 0;
    TRY(task_id(call, &id));
    return show_task(call, &context, id);
}

status manage__task_logs(struct manage_call *call)
{
    struct jobs_context context = reading(call);
    uint64_t id = 0;
    TRY(task_id(call, &id));
    return manage__write_said(&context, id, &call->answer);
}

/* The result may be an older task with the same unique name, which the caller must not see. */
static status submit_one(struct manage_call *call, struct jobs_context *context,
                         const struct json *json, struct jobs_task *out)
{
    struct jobs_work work;
    TRY(jobs_read_work(json, context->arena, context->diag, &work));
    TRY(manage__check_work(call, &work, false));
    TRY(jobs_submit(context, &work, 0, out));
    return manage__need_task(call, out);
}

/* Submits all tasks or none. */
static status submit_many(struct manage_call *call, struct jobs_context *context,
                          const struct json *list)
{
    size_t count = json_size(list);
    struct jobs_task *tasks = ARENA_ARRAY(context->arena, struct jobs_task, count + 1);
    if (!json_is(list, JSON_ARRAY) || count > BATCH_MAX)
        return FAIL(&call->diag, INVALID, "\"tasks\" must be an array of at most %d tasks",
                    BATCH_MAX);
    if (tasks == NULL)
        return FAIL(&call->diag, NOMEM, "could not take the tasks: no memory");
    for (size_t i = 0; i < count; i++)
        TRY(submit_one(call, context, json_at(list, i), &tasks[i]));
    return answer_tasks(call, tasks, count, (struct str){"", 0});
}

status manage__task_submit(struct manage_call *call, struct jobs_context *context)
{
    struct jobs_task task;
    TRY(need_body(call));
    if (json_get(call->body, "tasks") != NULL)
        return submit_many(call, context, json_get(call->body, "tasks"));
    TRY(submit_one(call, context, call->body, &task));
    return answer_task(call, &task);
}

/* Only its pipeline ends such a task, and makes a new one. */
static status refuse_endless(struct jobs_context *context, uint64_t id)
{
    struct jobs_task task;
    TRY(jobs_get_task(context, id, &task));
    if (!task.is_endless)
        return OK;
    return FAIL(context->diag, COMMIT_FAILED,
                "the task %" PRIu64 " belongs to a pipeline: pause or resume that instead", id);
}

status manage__task_cancel(struct manage_call *call, struct jobs_context *context)
{
    uint64_t id = 0;
    TRY(task_id(call, &id));
    TRY(refuse_endless(context, id));
    TRY(jobs_cancel(context, id));
    return show_task(call, context, id);
}

status manage__task_forget(struct manage_call *call, struct jobs_context *context)
{
    uint64_t id = 0;
    TRY(task_id(call, &id));
    return jobs_forget(context, id);
}

status manage__task_retry(struct manage_call *call, struct jobs_context *context)
{
    uint64_t id = 0;
    TRY(task_id(call, &id));
    TRY(refuse_endless(context, id));
    TRY(jobs_retry(context, id));
    return show_task(call, context, id);
}

/* A worker's report on its task. */
struct word {
    uint64_t task;
    uint64_t fence;
    struct str json; /* the member that the route needs; empty: none */
};

static status read_word(struct manage_call *call, const char *member, struct word *out)
{
    const struct json *value;
    struct buf text;
    TRY(task_id(call, &out->task));
    TRY(need_u64(call, "fence", &out->fence));
    value = json_get(call->body, member);
    buf_init(&text, call->exchange->arena, JOBS_INPUT_MAX);
    if (!json_is_null(value))
        json_write(&text, value);
    TRY(buf_finish(&text, member, &call->diag));
    out->json = buf_view(&text);
    return OK;
}

status manage__task_checkpoint(struct manage_call *call, struct jobs_context *context)
{
    struct word checkpoint;
    struct word progress;
    TRY(read_word(call, "checkpoint", &checkpoint));
    TRY(read_word(call, "progress", &progress));
    if (progress.json.size > 0)
        TRY(jobs_progress(context, progress.task, progress.fence, progress.json));
    if (checkpoint.json.size == 0 && progress.json.size > 0)
        return OK;
    return jobs_checkpoint(context, checkpoint.task, checkpoint.fence, checkpoint.json);
}

status manage__task_say(struct manage_call *call, struct jobs_context *context)
{
    uint64_t task = 0;
    uint64_t fence = 0;
    TRY(task_id(call, &task));
    TRY(need_u64(call, "fence", &fence));
    return manage__say(context, task, fence, call->body);
}

status manage__task_complete(struct manage_call *call, struct jobs_context *context)
{
    struct word word;
    TRY(read_word(call, "result", &word));
    TRY(manage__say(context, word.task, word.fence, json_get(call->body, "log")));
    return jobs_complete(context, word.task, word.fence, word.json);
}

status manage__task_fail(struct manage_call *call, struct jobs_context *context)
{
    struct str class_ = STR("transient");
    struct str why = {"", 0};
    enum jobs_failure failure;
    uint64_t wait_ms = 0;
    struct word word;
    bool found;
    TRY(read_word(call, "error", &word));
    TRY(json_opt_str(call->body, "error", "the request", &call->diag, &why, &found));
    TRY(json_opt_str(call->body, "error-class", "the request", &call->diag, &class_, &found));
    (void)json_as_u64(json_get(call->body, "retry-after-ms"), &wait_ms);
    if (!jobs_failure_named(class_, &failure))
        return FAIL(&call->diag, INVALID,
                    "\"error-class\" must be one of transient, conflict, throttled, permanent, "
                    "yielded");
    TRY(manage__say(context, word.task, word.fence, json_get(call->body, "log")));
    return jobs_fail(context, word.task, word.fence, failure, wait_ms, why);
}

/* --- workers --- */

status manage__workers(struct manage_call *call)
{
    struct jobs_context context = reading(call);
    struct jobs_worker *list;
    struct json_writer w;
    size_t max = page_size(call);
    size_t count;
    TRY(jobs_list_workers(&context, call->page_token, max, &list, &count));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_key(&w, "workers");
    jw_array(&w);
    for (size_t i = 0; i < count; i++)
        jobs_write_worker(&w, &list[i]);
    jw_end(&w);
    write_next(&w, count < max ? (struct str){"", 0} : list[count - 1].name);
    jw_end(&w);
    return OK;
}

status manage__worker_register(struct manage_call *call, struct jobs_context *context)
{
    struct jobs_worker asked;
    struct jobs_worker made;
    struct json_writer w;
    TRY(need_body(call));
    TRY(jobs_read_worker(call->body, context->arena, context->diag, &asked));
    TRY(jobs_register(context, &asked, &made));
    json_writer_init(&w, &call->answer);
    jobs_write_worker(&w, &made);
    return OK;
}

status manage__worker_heartbeat(struct manage_call *call, struct jobs_context *context)
{
    struct jobs_task *tasks;
    uint64_t session = 0;
    bool draining = false;
    size_t count;
    TRY(need_u64(call, "session", &session));
    (void)json_as_bool(json_get(call->body, "draining"), &draining);
    TRY(jobs_heartbeat(context, call->ident.name, session, draining, &tasks, &count));
    TRY(manage__say_all(context, json_get(call->body, "logs")));
    return answer_tasks(call, tasks, count, (struct str){"", 0});
}

/* Sets how long a claim that found nothing may wait. A worker that takes no more tasks does not
 * wait. */
static status wait_of_claim(struct manage_call *call, struct jobs_context *context)
{
    struct jobs_worker worker;
    uint64_t wait_ms = 0;
    (void)json_as_u64(json_get(call->body, "wait-ms"), &wait_ms);
    TRY(jobs_get_worker(context, call->ident.name, &worker));
    call->wait_ms = worker.draining ? 0 : u64_min(wait_ms, CLAIM_WAIT_MS_MAX);
    return OK;
}

/* Ends the tasks that the worker has done since its last claim, in the same entry: {"id", "fence",
 * "result"}. Skips tasks that the worker does not have any more. */
static status complete_many(struct manage_call *call, struct jobs_context *context,
                            const struct json *list)
{
    if (!json_is(list, JSON_ARRAY) || json_size(list) > BATCH_MAX)
        return FAIL(&call->diag, INVALID, "\"done\" must be an array of at most %d tasks",
                    BATCH_MAX);
    for (size_t i = 0; i < json_size(list); i++) {
        const struct json *result = json_get(json_at(list, i), "result");
        uint64_t id = 0;
        uint64_t fence = 0;
        struct buf text;
        buf_init(&text, context->arena, JOBS_INPUT_MAX);
        if (!json_as_u64(json_get(json_at(list, i), "id"), &id) ||
            !json_as_u64(json_get(json_at(list, i), "fence"), &fence))
            return FAIL(&call->diag, INVALID,
                        "each item of \"done\" needs numbers \"id\" and \"fence\"");
        if (!json_is_null(result))
            json_write(&text, result);
        TRY(buf_finish(&text, "result", &call->diag));
        status ended = jobs_complete(context, id, fence, buf_view(&text));
        if (ended.code != STATUS_FENCED && ended.code != STATUS_NOT_FOUND)
            TRY(ended);
        diag_reset(&call->diag);
    }
    return OK;
}

status manage__worker_claim(struct manage_call *call, struct jobs_context *context)
{
    const struct json *done = json_get(call->body, "done");
    struct jobs_task *tasks;
    uint64_t session = 0;
    uint64_t max = 1;
    size_t count;
    TRY(need_u64(call, "session", &session));
    (void)json_as_u64(json_get(call->body, "max"), &max);
    if (done != NULL)
        TRY(complete_many(call, context, done));
    TRY(jobs_claim(context, call->ident.name, session, (size_t)u64_min(max, JOBS_CLAIM_MAX), &tasks,
                   &count));
    call->wait_ms = 0;
    if (count == 0 && done == NULL)
        TRY(wait_of_claim(call, context));
    return answer_tasks(call, tasks, count, (struct str){"", 0});
}

/* --- shares --- */

status manage__pool(struct manage_call *call, struct jobs_context *context)
{
    uint64_t capacity = 0;
    TRY(need_u64(call, "capacity", &capacity));
    return jobs_pool(context, call->ident.name, (uint32_t)u64_min(capacity, UINT32_MAX));
}

status manage__weight(struct manage_call *call, struct jobs_context *context)
{
    struct str queue = STR("default");
    uint64_t weight = 0;
    bool found;
    TRY(need_u64(call, "weight", &weight));
    TRY(json_opt_str(call->body, "queue", "the request", &call->diag, &queue, &found));
    return jobs_weight(context, queue, call->ident.name, (uint32_t)u64_min(weight, UINT32_MAX));
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_jobs.c - jobs, tasks and workers over HTTP: bodies in, calls of jobs.h, JSON out.
 *
 * Workers use the same routes as people. Everything that a worker reports on a task has the task's
 * fence.
 */
#include "server/api/manage/manage_internal.h"
#include "server/background/damage.h"
#include "server/background/maintenance.h"
#include "server/background/scheduler/catalog_work.h"
#include "state/access/work.h"
#include "state/catalog/ident.h"
#include "state/command/owned.h"
#include "state/jobs/input.h"
#include "state/jobs/names.h"
#include "state/standby/standby.h"
#include "state/usage/charge.h"

#include <inttypes.h>

/* A claim may have been forwarded by another node, which waits for a limited time (forward.c). */
enum { PAGE_MAX = 1000, CLAIM_WAIT_MS_MAX = 10000, BATCH_MAX = 256 };
/* A claim that waits reads the tasks of others again with each try, and has few tries for that. */
enum { TRIES_OF_FOREIGN_MAX = 50 };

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

static struct catalog_context catalog_of(struct manage_call *call, struct jobs_context *context)
{
    return (struct catalog_context){.batch = context->batch,
                                    .view = context->view,
                                    .arena = context->arena,
                                    .stamp = context->stamp,
                                    .options = call->api->options,
                                    .diag = context->diag};
}

/* Only after the check of rights, since a refusal may name the table's policy. */
static status check_input(struct manage_call *call, struct jobs_context *context,
                          const struct jobs_work *work)
{
    struct catalog_context catalog = catalog_of(call, context);
    TRY(jobs_input_check_work(work, context->arena, context->diag));
    if (str_is(work->kind, "create-point"))
        return catalog_work_check_point(&catalog, work);
    return catalog_work_check_retention(&catalog, work);
}

/* --- answers --- */

static status write_task(struct manage_call *call, struct json_writer *w, struct jobs_task task)
{
    struct str tenant;
    TRY(access_work_tenant(call->access, &tenant));
    jobs_task_show(tenant, &task);
    jobs_write_task(w, &task);
    return OK;
}

static status answer_task(struct manage_call *call, const struct jobs_task *task)
{
    struct json_writer w;
    json_writer_init(&w, &call->answer);
    return write_task(call, &w, *task);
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
    jw_put_array(&w, "tasks");
    for (size_t i = 0; i < count; i++)
        TRY(write_task(call, &w, tasks[i]));
    jw_end(&w);
    write_next(&w, next);
    jw_end(&w);
    return OK;
}

static size_t page_size(const struct manage_call *call)
{
    return call->page_size == 0 ? PAGE_MAX : (size_t)u64_min(call->page_size, PAGE_MAX);
}

/* --- lists by name --- */

/* A page ends with a name that the caller may see, so its token tells nothing. */
struct page {
    struct str tenant; /* of the caller */
    struct str after;  /* a stored name */
    struct str last;   /* the last name that was written, as the caller knows it */
    size_t left;
    bool is_over;
};

static status page_begin(struct manage_call *call, struct page *out)
{
    *out = (struct page){.after = call->page_token, .left = page_size(call)};
    TRY(access_work_tenant(call->access, &out->tenant));
    if (out->tenant.size > 0)
        out->after = arena_printf(call->exchange->arena, "%.*s~%.*s", STR_ARG(out->tenant),
                                  STR_ARG(out->after));
    return out->tenant.size == 0 || out->after.data != NULL ? OK : NO_MEMORY(&call->diag);
}

/* Goes on to a name. The names of a tenant lie together. */
static void page_step(struct page *page, struct str name)
{
    page->after = name;
    page->is_over |= page->tenant.size > 0 && !str_eq(jobs_name_tenant(name), page->tenant);
}

/* --- jobs --- */

static status write_job(struct manage_call *call, struct json_writer *w,
                        struct jobs_definition *definition)
{
    struct catalog_context catalog = call->access->catalog;
    struct diag why = {.count = 0};
    struct str tenant;
    catalog.diag = &why;
    status allowed =
        access_as_owner(&catalog, &definition->work.owner, access_check_job, definition);
    if (is_ok(allowed))
        allowed = jobs_input_check_work(&definition->work, catalog.arena, &why);
    if (!is_ok(allowed))
        definition->problem = arena_copy(catalog.arena, str_from(diag_message(&why, allowed.code)));
    TRY(access_work_tenant(call->access, &tenant));
    jobs_definition_show(tenant, definition);
    jobs_write_definition(w, definition);
    return OK;
}

static status write_jobs(struct manage_call *call, struct json_writer *w, struct page *page)
{
    struct jobs_context context = reading(call);
    struct jobs_definition *list;
    size_t wanted = page->left;
    size_t count;
    TRY(jobs_list_definitions(&context, page->after, wanted, &list, &count));
    for (size_t i = 0; i < count; i++) {
        bool shows = false;
        page_step(page, list[i].name);
        TRY(access_shows_job(call->access, &list[i], &shows));
        if (!shows)
            continue;
        TRY(write_job(call, w, &list[i]));
        page->last = list[i].name;
        page->left--;
    }
    page->is_over |= count < wanted;
    return OK;
}

static status answer_page(struct manage_call *call, const char *member,
                          status (*write_some)(struct manage_call *call, struct json_writer *w,
                                               struct page *page))
{
    struct json_writer w;
    struct page page;
    TRY(page_begin(call, &page));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_array(&w, member);
    while (page.left > 0 && !page.is_over)
        TRY(write_some(call, &w, &page));
    jw_end(&w);
    write_next(&w, page.is_over ? STR("") : page.last);
    jw_end(&w);
    return OK;
}

status manage__jobs(struct manage_call *call)
{
    return answer_page(call, "jobs", write_jobs);
}

static status answer_job(struct manage_call *call, struct jobs_context *context, struct str name)
{
    struct jobs_definition definition;
    struct json_writer w;
    TRY(jobs_get_definition(context, name, &definition));
    json_writer_init(&w, &call->answer);
    return write_job(call, &w, &definition);
}

status manage__job(struct manage_call *call)
{
    struct jobs_context context = reading(call);
    struct jobs_definition definition;
    TRY(manage__find_job(call, &context, &definition));
    return answer_job(call, &context, definition.name);
}

status manage__job_define(struct manage_call *call, struct jobs_context *context)
{
    struct jobs_definition definition;
    TRY(need_body(call));
    TRY(jobs_read_definition(call->body, context->arena, context->diag, &definition));
    TRY(manage__adopt_job(call, context, &definition));
    TRY(check_input(call, context, &definition.work));
    TRY(jobs_define(context, &definition));
    return answer_job(call, context, definition.name);
}

status manage__job_drop(struct manage_call *call, struct jobs_context *context)
{
    struct jobs_definition definition;
    TRY(manage__find_job(call, context, &definition));
    TRY(manage__check_keeper(call, &definition));
    return jobs_undefine(context, definition.name);
}

status manage__job_run(struct manage_call *call, struct jobs_context *context)
{
    struct jobs_definition definition;
    struct jobs_task task;
    TRY(manage__find_job(call, context, &definition));
    definition.on = STR(""); /* this task has no event that brings a table */
    TRY(manage__check_job(call, &definition));
    TRY(jobs_run(context, definition.name, &task));
    TRY(manage__find_task(call, context, task.id, &task)); /* it may be an older one */
    return answer_task(call, &task);
}

static status set_paused(struct manage_call *call, struct jobs_context *context, bool paused)
{
    struct jobs_definition definition;
    TRY(manage__find_job(call, context, &definition));
    TRY(paused ? manage__check_keeper(call, &definition) : manage__check_job(call, &definition));
    TRY(jobs_pause(context, definition.name, paused));
    return answer_job(call, context, definition.name);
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
    struct str job;
    size_t max = page_size(call);
    uint64_t after = 0;
    size_t count;
    if (call->page_token.size > 0 && !str_to_u64(call->page_token, &after))
        return FAIL(&call->diag, INVALID, "the page token is not one of this listing");
    TRY(manage__stored_name(call, &context, &job));
    TRY(jobs_list_tasks(&context, job, after, max, &list, &count));
    if (count == max)
        next = arena_printf(context.arena, "%" PRIu64, list[count - 1].id);
    struct jobs_waiting last = {.surveys = 0};
    size_t shown = 0;
    for (size_t i = 0; i < count; i++) {
        bool shows = false;
        TRY(access_shows_task(call->access, &list[i], &shows));
        if (!shows)
            continue;
        TRY(jobs_add_waiting(&context, &last, &list[i]));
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

static status find_task(struct manage_call *call, struct jobs_context *context,
                        struct jobs_task *out)
{
    uint64_t id = 0;
    TRY(task_id(call, &id));
    return manage__find_task(call, context, id, out);
}

status manage__task(struct manage_call *call)
{
    struct jobs_context context = reading(call);
    struct jobs_task task;
    TRY(find_task(call, &context, &task));
    TRY(jobs_add_waiting(&context, &(struct jobs_waiting){.surveys = 0}, &task));
    return answer_task(call, &task);
}

status manage__task_logs(struct manage_call *call)
{
    struct jobs_context context = reading(call);
    struct jobs_task task;
    TRY(find_task(call, &context, &task));
    return manage__write_said(&context, task.id, &call->answer);
}

/* The result may be an older task with the same unique name, which the caller must not see. */
static status submit_one(struct manage_call *call, struct jobs_context *context,
                         const struct json *json, struct jobs_task *out)
{
    struct jobs_work work;
    TRY(jobs_read_work(json, context->arena, context->diag, &work));
    TRY(manage__adopt_work(call, context, &work));
    TRY(check_input(call, context, &work));
    struct catalog_context catalog = catalog_of(call, context);
    TRY(command_check_warehouse(&catalog, &work));
    TRY(jobs_submit(context, &work, 0, out));
    return manage__find_task(call, context, out->id, out);
}

/* A task for a namespace, a warehouse or a large table, which the caller works on. */
struct whole {
    struct jobs_task task;
    const struct json *input;
    struct catalog_ident namespace;
};

static status read_whole(struct manage_call *call, struct jobs_context *context,
                         const struct json *json, struct whole *out)
{
    struct json_limits limits = json_limits_request();
    uint64_t id = 0;
    uint64_t fence = 0;
    if (!json_as_u64(json_get(json, "id"), &id) || !json_as_u64(json_get(json, "fence"), &fence))
        return FAIL(&call->diag, INVALID, "\"parts-of\" needs numbers \"id\" and \"fence\"");
    TRY(access_need(call->access, ACCESS_THE_SERVER, PRIVILEGE_WORK));
    TRY(jobs_check(context, id, fence));
    TRY(jobs_get_task(context, id, &out->task));
    const struct jobs_work *work = &out->task.work;
    TRY(json_parse(context->arena, work->input.size > 0 ? work->input : STR("{}"), &limits,
                   &call->diag, &out->input));
    if (!access_work_is_builtin(work->kind) || json_get(out->input, "part") != NULL)
        return FAIL(&call->diag, INVALID,
                    "only a task of one of tarn's own kinds that is no part itself has parts");
    call->access->owner = work->owner.user;
    call->access->effect = access_effect_of_work(work);
    return catalog_levels_read(json_get(out->input, "namespace"), "a namespace", context->arena,
                               &call->diag, &out->namespace);
}

/* The part gets the owner of the whole. So the worker chooses nothing of it but the table, or the
 * piece of the table. */
static status submit_part(struct manage_call *call, struct jobs_context *context,
                          const struct whole *whole, const struct json *json, struct jobs_task *out)
{
    struct catalog_ident table;
    const struct json *piece;
    if (json_get(whole->input, "table") != NULL) {
        TRY(json_need_object(json, "part", "a part of a task for one table", &call->diag, &piece));
        return command_submit_piece(context, &whole->task, whole->input, piece, out);
    }
    TRY(catalog_ident_read(json_get(json, "input"), "table", "the input of a part", context->arena,
                           &call->diag, &table));
    if (!command_is_below(&table, &whole->namespace))
        return FAIL(&call->diag, INVALID, "the table of a part must be in the task's namespace");
    TRY(command_submit_part(context, &whole->task.work, whole->input, &table, STR(""), out));
    bool shows = out->id != 0;
    if (shows)
        TRY(access_shows_task(call->access, out, &shows));
    out->id = shows ? out->id : 0;
    return OK;
}

/* Submits all tasks or none. */
static status submit_many(struct manage_call *call, struct jobs_context *context,
                          const struct json *list)
{
    const struct json *parts_of = json_get(call->body, "parts-of");
    struct whole whole = {.input = NULL};
    size_t count = json_size(list);
    size_t made = 0;
    struct jobs_task *tasks = ARENA_ARRAY(context->arena, struct jobs_task, count + 1);
    if (!json_is(list, JSON_ARRAY) || count > BATCH_MAX)
        return FAIL(&call->diag, INVALID, "\"tasks\" must be an array of at most %d tasks",
                    BATCH_MAX);
    if (tasks == NULL)
        return NO_MEMORY(&call->diag);
    if (parts_of != NULL)
        TRY(read_whole(call, context, parts_of, &whole));
    for (size_t i = 0; i < count; i++) {
        TRY(parts_of != NULL ? submit_part(call, context, &whole, json_at(list, i), &tasks[made])
                             : submit_one(call, context, json_at(list, i), &tasks[made]));
        made += tasks[made].id != 0 ? 1 : 0;
    }
    return answer_tasks(call, tasks, made, (struct str){"", 0});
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

/* Only its pipeline or replica ends such a task, and makes a new one. */
static status refuse_endless(struct jobs_context *context, const struct jobs_task *task)
{
    if (!task->is_endless)
        return OK;
    return FAIL(context->diag, COMMIT_FAILED, "the task %" PRIu64 " belongs to %s that instead",
                task->id,
                str_is(task->work.kind, STANDBY_KIND) ? "a replica: promote or drop"
                                                      : "a pipeline: pause or resume");
}

status manage__task_cancel(struct manage_call *call, struct jobs_context *context)
{
    struct jobs_task task;
    TRY(find_task(call, context, &task));
    TRY(refuse_endless(context, &task));
    TRY(jobs_cancel(context, task.id));
    TRY(command_cancel_pieces(context, &task));
    return show_task(call, context, task.id);
}

status manage__task_forget(struct manage_call *call, struct jobs_context *context)
{
    struct jobs_task task;
    TRY(find_task(call, context, &task));
    return jobs_forget(context, task.id);
}

status manage__task_retry(struct manage_call *call, struct jobs_context *context)
{
    struct jobs_task task;
    TRY(find_task(call, context, &task));
    TRY(refuse_endless(context, &task));
    TRY(manage__check_work(call, &task.work));
    TRY(jobs_retry(context, task.id));
    TRY(command_retry_pieces(context, &task));
    return show_task(call, context, task.id);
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

/* Before the task ends: afterwards it is no pipeline's any more. A refused end takes this back. */
static status charge(struct manage_call *call, struct jobs_context *context,
                     const struct word *word)
{
    struct catalog_context catalog = catalog_of(call, context);
    struct pipelines_writer *pipeline = NULL;
    struct str usage;
    if (!json_as_str(json_get(call->body, "usage"), &usage))
        return OK;
    TRY(pipelines_writer_of(&catalog, context, word->task, word->fence, &pipeline));
    charge_task(&catalog, context, word->task, pipeline, charge_parse(usage));
    return OK;
}

status manage__task_complete(struct manage_call *call, struct jobs_context *context)
{
    struct word word;
    TRY(read_word(call, "result", &word));
    TRY(manage__say(context, word.task, word.fence, json_get(call->body, "log")));
    TRY(charge(call, context, &word));
    TRY(jobs_complete(context, word.task, word.fence, word.json));
    struct catalog_context catalog = catalog_of(call, context);
    TRY(maintenance_keep_result(&catalog, context, word.task, &call->maintained));
    return damage_keep_result(&catalog, context, word.task);
}

status manage__task_fail(struct manage_call *call, struct jobs_context *context)
{
    struct str class_ = STR("transient");
    struct str why = {"", 0};
    enum jobs_failure failure;
    struct word word;
    bool found;
    TRY(read_word(call, "error", &word));
    TRY(json_opt_str(call->body, "error", "the request", &call->diag, &why, &found));
    TRY(json_opt_str(call->body, "error-class", "the request", &call->diag, &class_, &found));
    uint64_t wait_ms = json_u64_or(call->body, "retry-after-ms", 0);
    if (!jobs_failure_named(class_, &failure))
        return FAIL(&call->diag, INVALID,
                    "\"error-class\" must be one of transient, conflict, throttled, permanent, "
                    "yielded");
    TRY(manage__say(context, word.task, word.fence, json_get(call->body, "log")));
    TRY(charge(call, context, &word));
    return jobs_fail(context, word.task, word.fence, failure, wait_ms, why);
}

/* --- workers --- */

static status write_workers(struct manage_call *call, struct json_writer *w, struct page *page)
{
    struct jobs_context context = reading(call);
    struct jobs_worker *list;
    size_t wanted = page->left;
    size_t count;
    TRY(jobs_list_workers(&context, page->after, wanted, &list, &count));
    for (size_t i = 0; i < count; i++) {
        bool shows = false;
        page_step(page, list[i].name);
        TRY(access_reaches_tenant(call->access, jobs_name_tenant(list[i].name), &shows));
        if (!shows)
            continue;
        TRY(jobs_add_topology(&context, &list[i]));
        jobs_worker_show(page->tenant, &list[i]);
        jobs_write_worker(w, &list[i]);
        page->last = list[i].name;
        page->left--;
    }
    page->is_over |= count < wanted;
    return OK;
}

status manage__workers(struct manage_call *call)
{
    return answer_page(call, "workers", write_workers);
}

status manage__worker_register(struct manage_call *call, struct jobs_context *context)
{
    struct jobs_worker asked;
    struct jobs_worker made;
    struct json_writer w;
    TRY(need_body(call));
    TRY(jobs_read_worker(call->body, context->arena, context->diag, &asked));
    TRY(manage__adopt_worker(call, context, &asked));
    TRY(jobs_register(context, &asked, &made));
    jobs_worker_show(jobs_name_tenant(made.name), &made);
    json_writer_init(&w, &call->answer);
    jobs_write_worker(&w, &made);
    return OK;
}

status manage__worker_heartbeat(struct manage_call *call, struct jobs_context *context)
{
    struct jobs_task *tasks;
    uint64_t session = 0;
    struct str name;
    size_t count;
    TRY(need_u64(call, "session", &session));
    bool draining = json_bool_or(call->body, "draining", false);
    TRY(manage__worker_name(call, context, &name));
    TRY(jobs_heartbeat(context, name, session, draining, &tasks, &count));
    TRY(manage__say_all(context, json_get(call->body, "logs")));
    return answer_tasks(call, tasks, count, (struct str){"", 0});
}

/* Sets how long a claim that found nothing may wait. A worker that takes no more tasks does not
 * wait. */
static status wait_of_claim(struct manage_call *call, struct jobs_context *context, struct str name)
{
    struct jobs_worker worker;
    uint64_t wait_ms = json_u64_or(call->body, "wait-ms", 0);
    TRY(jobs_get_worker(context, name, &worker));
    call->tries += (uint32_t)u64_min(context->passed_over, TRIES_OF_FOREIGN_MAX);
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
    struct str name;
    size_t count;
    TRY(need_u64(call, "session", &session));
    uint64_t max = json_u64_or(call->body, "max", 1);
    if (done != NULL)
        TRY(complete_many(call, context, done));
    TRY(manage__worker_name(call, context, &name));
    TRY(jobs_claim(context, name, session, (size_t)u64_min(max, JOBS_CLAIM_MAX), &tasks, &count));
    call->wait_ms = 0;
    if (count == 0 && done == NULL)
        TRY(wait_of_claim(call, context, name));
    return answer_tasks(call, tasks, count, (struct str){"", 0});
}

/* --- shares --- */

status manage__pool(struct manage_call *call, struct jobs_context *context)
{
    uint64_t capacity = 0;
    struct str name;
    TRY(need_u64(call, "capacity", &capacity));
    TRY(manage__stored_name(call, context, &name));
    return jobs_pool(context, name, (uint32_t)u64_min(capacity, UINT32_MAX));
}

status manage__weight(struct manage_call *call, struct jobs_context *context)
{
    struct str queue = STR("default");
    struct str tenant;
    uint64_t weight = 0;
    bool found;
    TRY(need_u64(call, "weight", &weight));
    TRY(json_opt_str(call->body, "queue", "the request", &call->diag, &queue, &found));
    TRY(access_work_tenant(call->access, &tenant));
    TRY(jobs_queue_store(context, tenant, &queue));
    return jobs_weight(context, queue, call->ident.name, (uint32_t)u64_min(weight, UINT32_MAX));
}

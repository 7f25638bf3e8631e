/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scheduler_work.c - the worker of the queue "catalog", one task after another (S2).
 */
#include "server/background/scheduler_internal.h"
#include "state/command/owned.h"

static status apply_claim(struct command *command, struct command_context *context)
{
    struct entry *entry = command->user;
    struct scheduler *scheduler = entry->scheduler;
    struct jobs_worker worker = {.name = STR("catalog"),
                                 .queues = {STR("catalog")},
                                 .queue_count = 1,
                                 .lease_ms = 60000,
                                 .capacity = {{UINT32_MAX, UINT32_MAX, UINT32_MAX, UINT32_MAX}}};
    if (scheduler->session == 0) {
        TRY(jobs_register(&context->jobs, &worker, &worker));
        scheduler->session = worker.session;
        return OK;
    }
    return jobs_claim(&context->jobs, worker.name, scheduler->session, 1, &entry->given,
                      &entry->given_count);
}

static const struct command_operation claim = {"WORKER_CLAIM", apply_claim};

/* S2: the command's fence ends the task. A failure of the work ends the attempt instead. */
static status apply_change(struct command *command, struct command_context *context)
{
    struct entry *entry = command->user;
    struct buf result;
    buf_init(&result, context->jobs.arena, JOBS_INPUT_MAX);
    entry->failure = command_act_for_owner(context, entry->work->task);
    TRY(entry->failure);
    entry->failure = entry->kind->change(entry->work, &context->catalog, &context->jobs, &result);
    TRY(entry->failure);
    TRY(buf_finish(&result, "the result of a task", context->jobs.diag));
    command->fence.result = buf_view(&result);
    return OK;
}

static const struct command_operation change_and_end = {"TASK_CHANGE", apply_change};

static enum jobs_failure failure_of(status result)
{
    enum status_class class_ = status_class_of(result.code);
    if (class_ == CLASS_CONFLICT)
        return JOBS_CONFLICT;
    bool may_work_later =
        class_ == CLASS_RETRY || class_ == CLASS_CANCELLED || class_ == CLASS_UNKNOWN;
    return may_work_later ? JOBS_TRANSIENT : JOBS_PERMANENT;
}

static status apply_failure(struct command *command, struct command_context *context)
{
    const struct entry *entry = command->user;
    const struct jobs_task *task = entry->work->task;
    return jobs_fail(&context->jobs, task->id, task->fence, failure_of(entry->failure), 0,
                     entry->why);
}

static const struct command_operation fail = {"TASK_FAIL", apply_failure};

static status prepare(struct scheduler *scheduler, struct catalog_work *work,
                      const struct catalog_work_kind *kind, struct diag *diag)
{
    struct json_limits limits = json_limits_request();
    struct kv_snapshot *snapshot;
    struct str input = work->task->work.input;
    TRY(json_parse(work->arena, input.size == 0 ? STR("{}") : input, &limits, diag, &work->input));
    TRY(node_read_own(scheduler->node, diag, &snapshot));
    struct catalog_context context = {.view = &snapshot->reader,
                                      .arena = work->arena,
                                      .stamp = snapshot->meta.stamp,
                                      .options = scheduler->options,
                                      .diag = diag};
    status result = kind->prepare(work, &context);
    kv_snapshot_close(snapshot);
    return result;
}

status scheduler__check_task(const struct scheduler *scheduler, struct diag *diag)
{
    const struct jobs_task *task = scheduler->task;
    struct kv_snapshot *snapshot;
    struct arena arena;
    TRY(node_read_own(scheduler->node, diag, &snapshot));
    arena_init(&arena, allocator_heap(), SCHEDULER_ARENA_BYTES);
    struct catalog_context catalog = {.view = &snapshot->reader,
                                      .arena = &arena,
                                      .stamp = snapshot->meta.stamp,
                                      .options = scheduler->options,
                                      .diag = diag};
    struct jobs_context jobs = {.view = catalog.view, .arena = &arena, .diag = diag};
    status result = jobs_check(&jobs, task->id, task->fence);
    if (is_ok(result))
        result = command_check_owner(&catalog, &jobs, task);
    arena_deinit(&arena);
    kv_snapshot_close(snapshot);
    return result;
}

static status work_off(struct scheduler *scheduler, const struct jobs_task *task,
                       struct arena *arena, struct diag *diag)
{
    struct catalog_work work = {
        .task = task, .arena = arena, .host = &scheduler->host, .stores = scheduler->stores};
    struct entry entry = {.fence = {.task = task->id, .fence = task->fence, .ends = true},
                          .work = &work,
                          .kind = catalog_work_find(task->work.kind),
                          .failure = OK};
    if (entry.kind == NULL)
        entry.failure =
            FAIL(diag, NOT_IMPLEMENTED, "the queue \"catalog\" has no tasks of the kind \"%.*s\"",
                 STR_ARG(task->work.kind));
    else
        entry.failure = prepare(scheduler, &work, entry.kind, diag);
    scheduler->task = task;
    if (is_ok(entry.failure) && entry.kind->act != NULL)
        entry.failure = entry.kind->act(&work, diag);
    scheduler->task = NULL;
    if (entry.failure.code == STATUS_FENCED) /* it was cancelled or stopped meanwhile */
        return OK;
    if (is_ok(entry.failure)) {
        status result = scheduler__propose(scheduler, &change_and_end, &entry, arena, diag);
        if (is_ok(result) || is_ok(entry.failure))
            return result;
    }
    entry.why = arena_copy(arena, str_from(diag_message(diag, entry.failure.code)));
    entry.fence = (struct command_fence){.task = 0}; /* the attempt ends, not the task */
    LOG(scheduler->log, INFO, "task.failed", "a task of the queue \"catalog\" failed",
        U64("task", task->id), TEXT("kind", task->work.kind), TEXT("why", entry.why));
    return scheduler__propose(scheduler, &fail, &entry, arena, diag);
}

static status claim_one(struct scheduler *scheduler, struct arena *arena, struct diag *diag,
                        bool *out_found)
{
    struct entry entry = {.given_count = 0};
    bool registers = atomic_load(&scheduler->session) == 0;
    status result = scheduler__propose(scheduler, &claim, &entry, arena, diag);
    if (!is_ok(result))
        atomic_store(&scheduler->session, 0); /* its lease has ended, or the entry failed */
    *out_found = is_ok(result) && (registers || entry.given_count > 0);
    if (result.code == STATUS_FENCED)
        return OK;
    TRY(result);
    if (entry.given_count == 0)
        return OK;
    atomic_store(&scheduler->works, true);
    result = work_off(scheduler, &entry.given[0], arena, diag);
    atomic_store(&scheduler->works, false);
    return result;
}

static status has_ready(struct scheduler *scheduler, struct arena *arena, struct diag *diag,
                        bool *out)
{
    struct kv_snapshot *snapshot;
    TRY(node_read_own(scheduler->node, diag, &snapshot));
    status result = jobs_has_ready(&snapshot->reader, arena, STR("catalog"), diag, out);
    kv_snapshot_close(snapshot);
    return result;
}

status scheduler__work(struct scheduler *scheduler, struct diag *diag)
{
    struct arena arena;
    bool ready = false;
    arena_init(&arena, allocator_heap(), SCHEDULER_ARENA_BYTES);
    status result = has_ready(scheduler, &arena, diag, &ready);
    while (is_ok(result) && ready && !background_is_stopping(&scheduler->work)) {
        arena_reset(&arena);
        diag_reset(diag);
        result = claim_one(scheduler, &arena, diag, &ready);
    }
    arena_deinit(&arena);
    return result;
}

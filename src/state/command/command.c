/* SPDX-License-Identifier: Apache-2.0 */
/*
 * command.c - evaluates commands (see command.h).
 */
#include "state/command/command.h"

#include "state/access/restrictions.h"
#include "state/catalog/delta/delta.h"
#include "state/catalog/maintenance/maintenance_rules.h"
#include "state/catalog/standby/standby_objects.h"
#include "state/command/owned.h"
#include "state/jobs/kinds.h"
#include "state/jobs/names.h"
#include "state/usage/charge.h"

#include <inttypes.h>

_Static_assert((int)CATALOG_LOCK_NAME_MAX == (int)KEYSPACE_LOCK_NAME_MAX,
               "a fence can name every lock that a table demands");

static struct command_context context_of(const struct command *command,
                                         const struct command_entry *entry, struct diag *diag)
{
    struct kv_reader *view = kv_batch_reader(entry->batch);
    return (struct command_context){.catalog = {.batch = entry->batch,
                                                .view = view,
                                                .arena = entry->arena,
                                                .prng = entry->prng,
                                                .stamp = entry->stamp,
                                                .options = command->options,
                                                .lock = command->lock.lock,
                                                .diag = diag},
                                    .jobs = {.batch = entry->batch,
                                             .view = view,
                                             .arena = entry->arena,
                                             .stamp = entry->stamp,
                                             .index = entry->index,
                                             .zones = command->zones,
                                             .traceparent = entry->traceparent,
                                             .diag = diag},
                                    .keyspace = {.batch = entry->batch,
                                                 .view = view,
                                                 .arena = entry->arena,
                                                 .prng = entry->prng,
                                                 .diag = diag}};
}

static status mutate(const struct command *command, struct command_context *context,
                     const struct catalog_request *request, struct catalog_response *out)
{
    if (context->pipeline != NULL)
        return pipelines_mutate(context->pipeline, request, out);
    bool was_answered = false;
    struct catalog_warehouse warehouse;
    if (!pipelines_is_commit(request))
        return catalog_mutate(&context->catalog, request, out);
    /* Its pipeline may have been deleted since. */
    TRY(catalog_warehouse_get(context->catalog.view, context->catalog.arena, request->warehouse,
                              command->options, context->catalog.diag, &warehouse));
    TRY(catalog_was_answered(&context->catalog, warehouse.id, request, &was_answered));
    if (was_answered)
        return catalog_mutate(&context->catalog, request, out);
    return FAIL(context->catalog.diag, FENCED,
                "a commit with the field \"pipeline\" needs the fence of one of its tasks in the "
                "header Tarn-Task");
}

status command_request(struct command *command, struct command_context *context,
                       const struct catalog_request *request, struct catalog_response *out)
{
    out->replayed = false;
    if (command->fence.task != 0)
        TRY(owned__check_request(command, context, request));
    status result = mutate(command, context, request, out);
    command->is_replay = out->replayed;
    if (!is_ok(result)) {
        context->kept = kv_batch_mark(context->catalog.batch); /* keeps the record of the refusal */
        return result;
    }
    if (command->fence.task != 0)
        TRY(owned__check_commits(command, context, out));
    context->had_happened = out->had_happened;
    command->commits = out->commits;
    command->commit_count = out->commit_count;
    /* The publisher looks for the outbox rows of the awaited files. If they were missing in the
     * state, it would take the files for written. */
    command->wants_snapshot =
        out->body == CATALOG_BODY_TABLE || out->body == CATALOG_BODY_VIEW || out->await_count > 0;
    if (out->object_id != 0)
        command->object_key =
            ((uint64_t)out->warehouse << 48) ^ out->object_id ^ (UINT64_C(1) << 63);
    return OK;
}

/* Workers cannot hold the locks that tables demand, so tasks of maintenance need none. */
static status note_task(const struct command *command, struct command_context *context)
{
    struct jobs_task task;
    status found = jobs_get_task(&context->jobs, command->fence.task, &task);
    if (found.code ==
        STATUS_NOT_FOUND) { /* keep_fence refuses the command, unless it is a replay */
        diag_reset(context->jobs.diag);
        return OK;
    }
    TRY(found);
    for (int kind = 0; kind < MAINTENANCE_KINDS; kind++)
        if (str_is(task.work.kind, maintenance_kind_name((enum maintenance_kind)kind)))
            context->catalog.is_maintenance = true;
    context->catalog.is_erasing = str_is(task.work.kind, jobs_kind_name(JOBS_KIND_ERASE));
    context->catalog.is_maintenance |= context->catalog.is_erasing;
    context->catalog.task_owns_deletes =
        context->pipeline != NULL || str_is(task.work.kind, jobs_kind_name(JOBS_KIND_REPAIR));
    return OK;
}

static status check_lock(const struct command *command, struct command_context *context,
                         struct diag *diag)
{
    struct keyspace_context keyspace = context->keyspace;
    struct keyspace_request keys = {.kind = KEYSPACE_RANGE};
    keyspace.diag = diag;
    TRY(keyspace_fence_keys(&keyspace, &command->lock, &keys.range));
    context->access.catalog.diag = diag;
    status allowed = access_check_keys(&context->access, &keys);
    context->access.catalog.diag = context->catalog.diag;
    TRY(allowed);
    return keyspace_fence_check(&keyspace, &command->lock);
}

/*
 * Only the operation knows whether a request has happened before, so the lock is checked after it.
 * A lost lock replaces the operation's own failure: a writer that was told of a conflict would try
 * again.
 */
static status keep_lock(const struct command *command, struct command_context *context,
                        status applied)
{
    struct diag diag = {.count = 0};
    if (command->is_replay || context->had_happened)
        return applied;
    status held = check_lock(command, context, &diag);
    if (is_ok(held))
        return applied;
    if (context->catalog.diag != NULL)
        *context->catalog.diag = diag;
    context->kept = 0;
    return held;
}

static status apply(struct command *command, struct command_context *context)
{
    if (command->fence.task != 0)
        TRY(note_task(command, context));
    status applied = command->operation->apply(command, context);
    if (is_ok(applied))
        applied = restrictions_follow(&context->catalog, context->pipeline);
    if (is_ok(applied))
        applied = standby_guard(&context->catalog, command->caller != NULL);
    return command->lock.lock.size == 0 ? applied : keep_lock(command, context, applied);
}

static status keep_fence(const struct command_fence *fence, struct jobs_context *jobs)
{
    if (fence->task == 0)
        return OK;
    return fence->ends ? jobs_complete(jobs, fence->task, fence->fence, fence->result)
                       : jobs_check(jobs, fence->task, fence->fence);
}

/* An error in a job must not fail the commit. */
static void tell_jobs(const struct catalog_commit *commit, struct jobs_context *jobs)
{
    size_t mark = kv_batch_mark(jobs->batch);
    struct str subject = arena_printf(jobs->arena, "%016" PRIx64,
                                      command_table_hash(commit->warehouse, &commit->ident));
    struct buf input;
    buf_init(&input, jobs->arena, JOBS_INPUT_MAX);
    command_write_table(&input, commit->warehouse, &commit->ident);
    if (is_ok(jobs_event(jobs, STR("update-table"), subject, buf_view(&input))))
        return;
    kv_batch_rewind(jobs->batch, mark);
    diag_reset(jobs->diag);
}

/* Commits by tasks start no tasks; otherwise a job that commits would start itself for ever. No job
 * starts a pipeline, so its commits count. */
static void tell_all_jobs(const struct command *command, struct command_context *context)
{
    struct jobs_context *jobs = &context->jobs;
    bool awaited = false;
    if (command->commit_count == 0 || (command->fence.task != 0 && context->pipeline == NULL) ||
        !is_ok(jobs_awaits(jobs, STR("update-table"), &awaited)))
        return;
    for (size_t i = 0; i < command->commit_count && awaited; i++)
        tell_jobs(&command->commits[i], jobs);
}

static status name_delta_task(struct jobs_context *jobs, const char *kind,
                              const struct catalog_commit *table, struct str *out)
{
    TRY(TEXT_PRINTF(jobs->arena, *out, jobs->diag, "%s:%016" PRIx64, kind,
                    command_table_hash(table->warehouse, &table->ident)));
    return jobs_name_reserve(jobs, out);
}

/* A tidying that has read the old log could write its checkpoint into the new one. */
static status wait_for_tidying(const struct command *command, struct jobs_context *jobs)
{
    for (size_t i = 0; i < command->commit_count; i++) {
        struct jobs_task task = {.id = 0};
        struct str name;
        if (!command->commits[i].replaces_log)
            continue;
        TRY(name_delta_task(jobs, CATALOG_DELTA_TIDY, &command->commits[i], &name));
        TRY(jobs_get_named(jobs, name, &task));
        if (task.id != 0)
            return FAIL(jobs->diag, HELD,
                        "The copy's Delta log must be replaced, but the task %" PRIu64
                        " is tidying "
                        "it. Try again when that task has ended",
                        task.id);
    }
    return OK;
}

status command_submit_delta(struct jobs_context *jobs, const char *kind,
                            const struct catalog_commit *table, uint64_t delay_ms,
                            struct jobs_task *out)
{
    struct jobs_work work = {
        .kind = str_from(kind), .queue = STR("catalog"), .band = JOBS_MAINTENANCE};
    struct buf input;

    buf_init(&input, jobs->arena, JOBS_INPUT_MAX);
    command_write_table(&input, table->warehouse, &table->ident);
    TRY(buf_finish(&input, "the input of a task", jobs->diag));
    work.input = buf_view(&input);
    TRY(name_delta_task(jobs, kind, table, &work.unique));
    return jobs_submit(jobs, &work, delay_ms, out);
}

/* A checkpoint that is missed must not fail the commit: the next one covers it. */
static void ask_for_checkpoints(const struct command *command, struct jobs_context *jobs)
{
    enum { PUBLISHED_MS = 500 };

    for (size_t i = 0; i < command->commit_count; i++) {
        size_t mark = kv_batch_mark(jobs->batch);
        struct jobs_task task;
        if (!command->commits[i].needs_checkpoint ||
            is_ok(command_submit_delta(jobs, CATALOG_DELTA_TIDY, &command->commits[i], PUBLISHED_MS,
                                       &task)))
            continue;
        kv_batch_rewind(jobs->batch, mark);
        diag_reset(jobs->diag);
    }
}

static status authorize(struct command *command, struct command_context *context)
{
    if (command->caller == NULL)
        return OK;
    ASSERT(command->operation->authorize != NULL);
    context->access.catalog = context->catalog;
    context->access.caller = command->caller;
    context->access.pipeline = context->pipeline;
    TRY(access_begin(&context->access, command->rule));
    context->catalog.caller = context->access.is_enforced ? context->access.user : STR("");
    return command->operation->authorize(command, &context->access);
}

static status audit_change(const struct command *command, struct access_context *access)
{
    if (!access->is_enforced || access->rule->is_routine ||
        kv_batch_is_empty(access->catalog.batch))
        return OK;
    return audit_record(access, command->audit, command->index, STR(""));
}

/* The refusal stays the command's result, also if its record cannot be made. */
static void audit_refusal(const struct command *command, struct access_context *access,
                          status refusal)
{
    size_t mark = kv_batch_mark(access->catalog.batch);
    const struct diag *diag = access->catalog.diag;
    const char *reason =
        diag == NULL ? status_text(refusal.code) : diag_message(diag, refusal.code);
    access->catalog.diag = NULL;
    if (!is_ok(audit_record(access, command->audit, command->index, str_from(reason))))
        kv_batch_rewind(access->catalog.batch, mark);
}

status command_evaluate(struct command *command, const struct command_entry *entry,
                        struct diag *diag)
{
    struct command_context context = context_of(command, entry, diag);
    ASSERT(kv_batch_is_empty(entry->batch));
    context.jobs.meter = (struct jobs_meter){charge_gpu_time, &context.catalog};
    command->index = entry->index;
    command->commits = NULL;
    command->commit_count = 0;
    command->is_replay = false;
    command->wants_snapshot = false;
    command->object_key = 0;
    status result = command->fence.task == 0
                        ? OK
                        : pipelines_writer_of(&context.catalog, &context.jobs, command->fence.task,
                                              command->fence.fence, &context.pipeline);
    if (is_ok(result))
        result = authorize(command, &context);
    owned__guard(command, &context);
    if (is_ok(result))
        result = apply(command, &context);
    if (is_ok(result))
        result = wait_for_tidying(command, &context.jobs);
    if (is_ok(result) && !command->is_replay)
        result = keep_fence(&command->fence, &context.jobs);
    if (is_ok(result) && !command->is_replay && command->fence.task != 0)
        charge_task(&context.catalog, &context.jobs, command->fence.task, context.pipeline,
                    command->fence.usage);
    if (is_ok(result)) {
        tell_all_jobs(command, &context);
        ask_for_checkpoints(command, &context.jobs);
        result = audit_change(command, &context.access);
    }
    if (!is_ok(result))
        kv_batch_rewind(entry->batch, context.kept);
    command->was_refused = !is_ok(result) && context.access.was_refused;
    if (command->was_refused)
        audit_refusal(command, &context.access, result);
    return result;
}

const char *maintenance_kind_name(enum maintenance_kind kind)
{
    static const enum jobs_kind_id ids[MAINTENANCE_KINDS] = {
        [MAINTENANCE_COMPACT] = JOBS_KIND_COMPACT,
        [MAINTENANCE_MANIFESTS] = JOBS_KIND_MANIFESTS,
        [MAINTENANCE_EXPIRE] = JOBS_KIND_EXPIRE,
        [MAINTENANCE_ROWS] = JOBS_KIND_ROWS,
        [MAINTENANCE_TIERS] = JOBS_KIND_TIERS,
        [MAINTENANCE_ORPHANS] = JOBS_KIND_ORPHANS,
        [MAINTENANCE_STATISTICS] = JOBS_KIND_STATISTICS,
        [MAINTENANCE_VERIFY] = JOBS_KIND_VERIFY,
        [MAINTENANCE_LAYOUT] = JOBS_KIND_LAYOUT};
    return jobs_kind_name(ids[kind]);
}

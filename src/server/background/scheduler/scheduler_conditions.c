/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scheduler_conditions.c - the leader's conditions about jobs, tasks that fail, webhooks,
 * warehouses and alarms. They are read from the state, so a new leader finds them again.
 *
 * The leader reads each ended task once, and then only those that have failed. A later task of the
 * same work takes the place of an earlier one.
 */
#include "base/condition.h"
#include "base/hash.h"
#include "io/catalog/name.h"
#include "server/background/scheduler/scheduler_internal.h"
#include "state/catalog/events/webhook.h"
#include "state/catalog/ident.h"
#include "state/etcd/alarm.h"
#include "state/jobs/input.h"
#include "state/jobs/names.h"

#include <inttypes.h>
#include <stdio.h>

enum { ENDED_AT_ONCE = 2000, DELAYED_AT_ONCE = 256, ATTEMPTS_MIN = 3, SUBJECT_BYTES_MAX = 4096 };
static const uint64_t every_ns = UINT64_C(2000000000);
static const enum condition_kind kinds[] = {
    CONDITION_CARE_FAILS, CONDITION_JOB_FAILS,  CONDITION_PARKED, CONDITION_WEBHOOK,
    CONDITION_WAREHOUSE,  CONDITION_NOT_SHARED, CONDITION_ALARM,  CONDITION_DISPUTED};

/* --- tasks --- */

/* "warehouse/namespace.table"; empty: the input names none. */
static struct str table_of(const struct jobs_task *task, struct arena *arena)
{
    struct json_limits limits = json_limits_request();
    const struct json *input = NULL;
    struct str warehouse;
    struct name name;
    struct buf text;
    if (task->work.input.size == 0 ||
        !is_ok(json_parse(arena, task->work.input, &limits, NULL, &input)) ||
        !json_as_str(json_get(input, "warehouse"), &warehouse) ||
        !is_ok(name_read(json_get(input, "namespace"), NULL, &name)) ||
        !json_as_str(json_get(input, "table"), &name.levels[name.count]))
        return STR("");
    buf_init(&text, arena, SUBJECT_BYTES_MAX);
    buf_printf(&text, "%.*s/", STR_ARG(warehouse));
    name_write(&text, &name, ++name.count);
    return buf_view(&text);
}

/* Equal for the tasks of one job, and for those of one kind on one table. */
static uint64_t work_of(const struct jobs_task *task, struct arena *arena)
{
    struct str name = task->definition.size > 0 ? task->definition : table_of(task, arena);
    return name.size == 0 ? task->id : hash128(name, str_hash(task->work.kind)).low;
}

static bool has_failed(const struct jobs_task *task)
{
    return !task->is_endless && task->error.size > 0 &&
           (task->state == JOBS_PARKED ||
            (task->state < JOBS_DONE && task->attempt >= ATTEMPTS_MIN));
}

static void remember(struct scheduler *scheduler, const struct jobs_task *task, struct arena *arena)
{
    bool is_failure = has_failed(task);
    if (!is_failure && (task->state != JOBS_DONE || scheduler->failed_count == 0))
        return;
    uint64_t work = work_of(task, arena);
    size_t at = 0;
    while (at < scheduler->failed_count && scheduler->failed[at].work != work)
        at++;
    if (!is_failure && at < scheduler->failed_count)
        scheduler->failed[at] = scheduler->failed[--scheduler->failed_count];
    if (!is_failure || at == SCHEDULER_FAILED_MAX)
        return;
    uint64_t since_ms = at < scheduler->failed_count ? scheduler->failed[at].since_ms : 0;
    scheduler->failed[at] =
        (struct scheduler_failed){task->id, work, since_ms != 0 ? since_ms : task->ended_ms};
    scheduler->failed_count = u64_max(scheduler->failed_count, at + 1);
}

/* A task that a person has started once is that person's concern. */
static void raise_for(struct scheduler *scheduler, const struct jobs_task *task, uint64_t since_ms,
                      struct jobs_context *jobs)
{
    struct arena *arena = jobs->arena;
    struct jobs_definition job;
    uint64_t now_ms = node_log_time_ms(scheduler->node);
    bool is_parked = task->state == JOBS_PARKED;
    struct condition_note note = {.kind = CONDITION_JOB_FAILS, .subject = task->definition};
    if (note.subject.size > 0 && !is_ok(jobs_get_definition(jobs, task->definition, &job)))
        return;
    if (note.subject.size == 0 && jobs_name_is_reserved(task->work.unique))
        note =
            (struct condition_note){.kind = CONDITION_CARE_FAILS, .subject = table_of(task, arena)};
    if (note.subject.size == 0 && !is_parked)
        return;
    if (note.subject.size == 0)
        note = (struct condition_note){.kind = CONDITION_PARKED,
                                       .subject = arena_printf(arena, "%" PRIu64, task->id)};
    note.lasted_ms = since_ms != 0 ? now_ms - u64_min(now_ms, since_ms) : 0;
    condition_raise(scheduler->log, note,
                    "task %" PRIu64 " of the kind %.*s %s attempt %" PRIu64 "\n%.*s", task->id,
                    STR_ARG(task->work.kind), is_parked ? "is parked after" : "is at",
                    task->attempt, STR_ARG(task->error));
}

/* A task whose row cannot be read must not hide the others. */
static void remember_all(struct scheduler *scheduler, struct jobs_context *one, const uint64_t *ids,
                         size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct jobs_task task;
        arena_rewind(one->arena, 1 << 20);
        if (!is_ok(jobs_get_task(one, ids[i], &task)))
            continue;
        remember(scheduler, &task, one->arena);
        scheduler__note_dispute(scheduler, &task, one);
    }
}

static status look_at_tasks(struct scheduler *scheduler, struct jobs_context *jobs,
                            struct jobs_context *one)
{
    uint64_t *ids;
    size_t count;
    TRY(jobs_ended_after(jobs, &scheduler->ended_place, ENDED_AT_ONCE, &ids, &count));
    remember_all(scheduler, one, ids, count);
    bool is_caught_up = count < ENDED_AT_ONCE;
    if (is_caught_up)
        scheduler__raise_disputes(scheduler, one);
    TRY(jobs_first_delayed(jobs, DELAYED_AT_ONCE, &ids, &count));
    remember_all(scheduler, one, ids, count);
    for (size_t i = scheduler->failed_count; i-- > 0;) {
        struct jobs_task task;
        arena_rewind(one->arena, 1 << 20);
        if (!is_ok(jobs_get_task(one, scheduler->failed[i].task, &task)) || !has_failed(&task))
            scheduler->failed[i] = scheduler->failed[--scheduler->failed_count];
        else if (is_caught_up)
            raise_for(scheduler, &task, scheduler->failed[i].since_ms, one);
    }
    return OK;
}

/* --- jobs whose input an older version has accepted --- */

/* Looks at some jobs in each round, and begins again after the last one. */
static status look_at_jobs(struct scheduler *scheduler, struct jobs_context *one)
{
    enum { JOBS_AT_ONCE = 64 };
    struct jobs_definition *all;
    size_t count;
    arena_rewind(one->arena, 1 << 20);
    TRY(jobs_list_definitions(one, str_from(scheduler->checked_job), JOBS_AT_ONCE, &all, &count));
    for (const struct jobs_definition *job = all; job < all + count; job++) {
        struct diag why = {.count = 0};
        status checked = jobs_input_check_work(&job->work, one->arena, &why);
        if (status_class_of(checked.code) == CLASS_INVALID)
            condition_raise(
                scheduler->log,
                (struct condition_note){.kind = CONDITION_JOB_INPUT, .subject = job->name}, "%s",
                diag_message(&why, checked.code));
    }
    struct str last = count == JOBS_AT_ONCE ? all[count - 1].name : STR("");
    (void)snprintf(scheduler->checked_job, sizeof(scheduler->checked_job), "%.*s", STR_ARG(last));
    if (last.size == 0)
        condition_sweep(scheduler->log, CONDITION_JOB_INPUT);
    return OK;
}

/* --- the others --- */

static status look_at_webhooks(struct scheduler *scheduler, struct jobs_context *context)
{
    struct catalog_webhook *hooks;
    size_t count;
    TRY(catalog_webhook_list(context->view, context->arena, 0, context->diag, &hooks, &count));
    for (const struct catalog_webhook *hook = hooks; hook < hooks + count; hook++) {
        if (hook->is_paused || hook->progress.failures == 0)
            continue;
        struct str name = arena_printf(context->arena, "%.*s/%.*s", STR_ARG(hook->warehouse_name),
                                       STR_ARG(hook->name));
        condition_raise(scheduler->log,
                        (struct condition_note){.kind = CONDITION_WEBHOOK, .subject = name},
                        "failures since the last success: %" PRIu64 "\n%.*s",
                        hook->progress.failures, STR_ARG(hook->progress.error));
    }
    return OK;
}

static bool is_in_shared_folder(const struct scheduler_folders *shared, struct str location)
{
    for (const struct str *at = shared->locations; at < shared->locations + shared->count; at++)
        if (str_starts(location, *at) &&
            (location.size == at->size || location.data[at->size] == '/'))
            return true;
    return false;
}

/* A warehouse that got no location lies in DATA/warehouse/NAME of the node that made it. No other
 * node knows that DATA, so the form of the location tells. That is no fault while the warehouse has
 * no tables: a cluster may serve only etcd's API, or other warehouses. */
static status look_at_unplaced(struct scheduler *scheduler, struct jobs_context *context,
                               const struct catalog_warehouse *warehouse)
{
    const struct condition_note note = {.kind = CONDITION_NOT_SHARED, .subject = warehouse->name};
    struct str end = arena_printf(context->arena, "/warehouse/%.*s", STR_ARG(warehouse->name));
    bool has_tables = false;
    if (end.data != NULL && str_starts(warehouse->location, STR("file:")) &&
        str_ends(warehouse->location, end) &&
        !is_in_shared_folder(scheduler->shared, warehouse->location))
        TRY(catalog_warehouse_has_tables(context->view, context->arena, warehouse->id,
                                         context->diag, &has_tables));
    if (has_tables)
        condition_raise(scheduler->log, note, "its location is %.*s", STR_ARG(warehouse->location));
    return OK;
}

static status look_at_warehouses(struct scheduler *scheduler, struct jobs_context *context)
{
    struct catalog_warehouse *all;
    size_t count;
    TRY(catalog_warehouse_list(context->view, context->arena, context->diag, &all, &count));
    for (size_t i = 0; i < count; i++) {
        struct storage_profile profile;
        struct diag why = {.count = 0};
        if (scheduler->shared != NULL)
            TRY(look_at_unplaced(scheduler, context, &all[i]));
        if (all[i].secret.size == 0 && json_get(all[i].storage, "identity") == NULL)
            continue;
        status read = stores_profile(scheduler->stores, &all[i], context->arena, &why, &profile);
        if (!is_ok(read))
            condition_raise(
                scheduler->log,
                (struct condition_note){.kind = CONDITION_WAREHOUSE, .subject = all[i].name}, "%s",
                diag_message(&why, read.code));
    }
    return OK;
}

static status look_at_alarms(struct scheduler *scheduler, struct jobs_context *context)
{
    struct keyspace_context keyspace = {
        .view = context->view, .arena = context->arena, .diag = context->diag};
    struct keyspace_alarms alarms;
    TRY(keyspace_alarms_read(&keyspace, 0, &alarms));
    for (size_t i = 0; i < alarms.count; i++) {
        bool lacks_space = alarms.items[i].type == KEYSPACE_ALARM_NOSPACE;
        condition_raise(
            scheduler->log,
            (struct condition_note){.kind = CONDITION_ALARM,
                                    .subject = str_from(lacks_space ? "NOSPACE" : "CORRUPT")},
            "it was raised for the member %016" PRIx64, alarms.items[i].member_id);
    }
    return OK;
}

static void sweep(struct scheduler *scheduler)
{
    for (size_t i = 0; i < COUNTOF(kinds); i++)
        condition_sweep(scheduler->log, kinds[i]);
}

status scheduler__watch_conditions(struct scheduler *scheduler, struct kv_snapshot *snapshot,
                                   struct arena *arena, struct diag *diag)
{
    uint64_t now_ns = scheduler->env->ops->monotonic_ns(scheduler->env);
    struct diag ignored = {.count = 0};
    struct arena scratch;
    struct jobs_context jobs = {.view = &snapshot->reader, .arena = arena, .diag = diag};
    struct jobs_context one = {.view = jobs.view, .arena = &scratch, .diag = &ignored};
    if (now_ns - scheduler->conditions_ns < every_ns)
        return OK;
    scheduler->conditions_ns = now_ns;
    arena_init(&scratch, allocator_heap(), SCHEDULER_ARENA_BYTES);
    status result = look_at_tasks(scheduler, &jobs, &one);
    (void)is_ok(look_at_jobs(scheduler, &one)); /* it must not hide the other conditions */
    arena_deinit(&scratch);
    TRY(result);
    TRY(look_at_webhooks(scheduler, &jobs));
    TRY(look_at_warehouses(scheduler, &jobs));
    TRY(look_at_alarms(scheduler, &jobs));
    sweep(scheduler);
    return OK;
}

void scheduler__forget_conditions(struct scheduler *scheduler)
{
    static const enum condition_kind others[] = {CONDITION_STUCK_TASK, CONDITION_NO_WORKER,
                                                 CONDITION_PIPELINE, CONDITION_DIFFERS,
                                                 CONDITION_JOB_INPUT};
    if (scheduler->conditions_ns == 0)
        return;
    scheduler->conditions_ns = 0;
    scheduler->ended_place = (struct jobs_ended_place){0, 0};
    scheduler->failed_count = scheduler->disputed_count = 0;
    scheduler->checked_job[0] = '\0';
    /* The first sweep only ends the round, which may have raised some. */
    condition_sweep(scheduler->log, CONDITION_JOB_INPUT);
    sweep(scheduler);
    for (size_t i = 0; i < COUNTOF(others); i++)
        condition_sweep(scheduler->log, others[i]);
}

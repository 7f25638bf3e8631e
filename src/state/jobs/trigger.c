/* SPDX-License-Identifier: Apache-2.0 */
/*
 * trigger.c - jobs that start when an event has happened.
 *
 * The task is made in the log entry of the event. So there is never one without the other, and a
 * change of leaders makes no second task. A subject has one task at a time. That task covers all
 * events until it begins. An event while it runs makes one more task after it.
 */
#include "state/jobs/jobs_internal.h"
#include "state/jobs/names.h"

enum { JOBS_AT_ONCE = 16 };

static struct key trigger_key(const struct jobs_definition *definition)
{
    struct key key = key_jobs(KEY_JOBS_TRIGGER);
    key_text(&key, definition->on);
    key_name(&key, definition->name);
    return key;
}

status trigger__move(struct jobs_context *context, const struct jobs_definition *before,
                     const struct jobs_definition *now)
{
    if (before != NULL && before->on.size > 0) {
        struct key key = trigger_key(before);
        TRY(kv_delete(context->batch, key_str(&key), context->diag));
    }
    if (now == NULL || now->on.size == 0 || now->paused)
        return OK;
    struct key key = trigger_key(now);
    return rows__mark(context, &key);
}

static struct key event_key(struct str event)
{
    struct key key = key_jobs(KEY_JOBS_TRIGGER);
    key_text(&key, event);
    return key;
}

status jobs_awaits(struct jobs_context *context, struct str event, bool *out)
{
    struct key prefix = event_key(event);
    struct str *keys;
    size_t count;
    TRY(rows__keys(context, &prefix, &prefix, 1, &keys, &count));
    *out = count > 0;
    return OK;
}

/* Merges the inputs of the job and of the event. If both have a member, the one of the event
 * counts. */
static status merge(struct jobs_context *context, struct str of_job, struct str of_event,
                    struct str *out)
{
    struct json_limits limits = json_limits_request();
    const struct json *inputs[2];
    const struct json *value;
    struct json_writer w;
    struct buf text;
    struct str name;
    TRY(json_parse(context->arena, of_event, &limits, context->diag, &inputs[0]));
    TRY(json_parse(context->arena, of_job.size == 0 ? STR("{}") : of_job, &limits, context->diag,
                   &inputs[1]));
    buf_init(&text, context->arena, JOBS_INPUT_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    if (!json_is(inputs[1], JSON_OBJECT)) /* only older versions accepted such a job */
        inputs[1] = NULL;
    for (size_t i = 0; i < COUNTOF(inputs); i++)
        for (struct json_iter iter = json_iter(inputs[i]); json_next(&iter, &name, &value);)
            if (i == 0 || json_get(inputs[0], name.data) == NULL) {
                jw_key_str(&w, name);
                jw_value(&w, value);
            }
    jw_end(&w);
    TRY(buf_finish(&text, "the input of a task", context->diag));
    *out = buf_view(&text);
    return OK;
}

static status make_task(struct jobs_context *context, struct str name, struct str subject,
                        struct str input)
{
    struct jobs_definition definition;
    struct jobs_task task;
    uint64_t same = 0;
    bool may_know = false;
    TRY(rows__definition(context, name, &definition));
    task = (struct jobs_task){.definition = definition.name, .work = definition.work};
    task.work.input = input;
    TRY(jobs_owner_may_know(context, &task.work, &may_know));
    if (!may_know)
        return OK;
    task.work.unique = arena_printf(context->arena, "%.*s:%.*s", STR_ARG(name), STR_ARG(subject));
    if (task.work.owner.user.size > 0) /* an older job may have a task by the plain name */
        TRY(jobs_name_reserve(context, &task.work.unique));
    TRY(rows__unique(context, task.work.unique, &same));
    if (same == 0) {
        task.not_before_ms = jobs__now(context) + definition.delay_ms;
        TRY(merge(context, definition.work.input, input, &task.work.input));
        return task__create(context, &task);
    }
    TRY(rows__task(context, same, &task));
    if (task.state != JOBS_RUNNING || task.is_due_again)
        return OK;
    task.is_due_again = true;
    return rows__task_put(context, &task);
}

/* An error in one job must not keep the other jobs from their tasks. */
static void start_job(struct jobs_context *context, struct str name, struct str subject,
                      struct str input)
{
    size_t mark = kv_batch_mark(context->batch);
    if (is_ok(make_task(context, name, subject, input)))
        return;
    kv_batch_rewind(context->batch, mark);
    diag_reset(context->diag);
}

status jobs_event(struct jobs_context *context, struct str event, struct str subject,
                  struct str input)
{
    struct key prefix = event_key(event);
    struct key from = prefix;
    struct str *keys;
    size_t count;
    do {
        TRY(rows__keys(context, &prefix, &from, JOBS_AT_ONCE, &keys, &count));
        for (size_t i = 0; i < count; i++) {
            struct str name = str_from_pos(keys[i], prefix.size);
            start_job(context, name, subject, input);
            from = prefix;
            key_text(&from, name); /* its zero byte makes this the next key */
        }
    } while (count == JOBS_AT_ONCE);
    return OK;
}

status trigger__again(struct jobs_context *context, const struct jobs_task *ended)
{
    struct jobs_task next = {.definition = ended->definition, .work = ended->work};
    /* Without the trace of the task before it: a chain of tasks may have no end. */
    struct jobs_context untraced = *context;
    untraced.traceparent = STR("");
    return ended->is_due_again ? task__create(&untraced, &next) : OK;
}

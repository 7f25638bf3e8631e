/* SPDX-License-Identifier: Apache-2.0 */
/*
 * task_span.c - the span of a task. Its requests to the catalog and to the store are its children.
 *
 * A task continues the trace of the request that made it. The task of a pipeline never ends, and
 * its trace would not either. So its span ends when it has connected, and each commit is a trace of
 * its own with a link to that span.
 */
#include "worker/run/worker_internal.h"

static void use(struct worker_task *task, struct span span)
{
    task->span = span;
    task->scope = span_share(&task->span);
}

static void end(struct worker_task *task, status result, const struct span_facts *facts)
{
    enum span_worth worth = result.code == STATUS_CANCELLED ? SPAN_ORDINARY : span_worth_of(result);
    if (worth == SPAN_ORDINARY && span_is_recorded(&task->span))
        worth = span_worth_of_time(&task->span, str_hash(task->kind), facts->ended_ns, false);
    if (span_settle(&task->span, worth))
        span_end(&task->span, facts);
    if (!task->has_ended_span)
        task->ended_span = task->span.scope;
    use(task, (struct span){.began_ns = 0});
}

void worker__span_begin(struct worker_task *task, const struct json *given)
{
    struct trace_context parent;
    struct str text = STR("");
    bool has_parent =
        json_as_str(json_get(given, "traceparent"), &text) && trace_parse(text, &parent);
    use(task, span_begin_root(task->worker->options.tracer, has_parent ? &parent : NULL, 0));
}

void worker_task_span_end(struct worker_task *task, status result)
{
    const struct span_attribute attributes[] = {
        SPAN_NUMBER("tarn.task.id", task->fence.task),
        SPAN_NUMBER("tarn.task.attempt", task->attempt),
        SPAN_NUMBER("tarn.task.fence", task->fence.fence),
        SPAN_TEXT("tarn.worker.name", str_from(task->worker->options.name))};
    if (task->has_ended_span)
        return;
    end(task, result,
        &(struct span_facts){.name = STR("tarn.task"),
                             .subject = task->kind,
                             .kind = SPAN_CONSUMER,
                             .ended_ns = worker__now_ns(task->worker),
                             .error = span_error(result),
                             .attributes = attributes,
                             .attribute_count = COUNTOF(attributes)});
    task->has_ended_span = true;
}

void worker_task_step_begin(struct worker_task *task)
{
    ASSERT(task->has_ended_span);
    use(task, span_begin_root(task->worker->options.tracer, NULL, 0));
}

void worker_task_step_end(struct worker_task *task, status result, struct span_facts facts)
{
    facts.ended_ns = worker__now_ns(task->worker);
    facts.error = span_error(result);
    facts.link = trace_is_sampled(&task->ended_span.context) ? &task->ended_span.context : NULL;
    end(task, result, &facts);
}

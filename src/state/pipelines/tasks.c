/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tasks.c - the tasks of a pipeline.
 *
 * A task belongs to a pipeline because a slot has its number, and never because of its kind or its
 * input, which any client can choose.
 */
#include "state/pipelines/pipelines_internal.h"

enum { INPUT_BYTES_MAX = 4096, TASK_CPU_MILLI = 1000 };

status pipelines__cancel_tasks(struct pipelines_context *context, struct pipelines_row *pipeline)
{
    for (size_t i = 0; i < pipeline->slots.count; i++)
        TRY(jobs_cancel(context->jobs, pipeline->slots.items[i].task));
    pipeline->slots.count = 0;
    return OK;
}

static status add_task(struct pipelines_context *context, struct pipelines_row *pipeline)
{
    struct jobs_task task;
    struct json_writer w;
    struct buf input;
    buf_init(&input, context->jobs->arena, INPUT_BYTES_MAX);
    json_writer_init(&w, &input);
    jw_object(&w);
    jw_put_str(&w, "warehouse", context->warehouse.name);
    jw_put_str(&w, "pipeline", pipeline->name);
    jw_put_u64(&w, "slot", pipeline->slots.count);
    jw_end(&w);
    TRY(buf_finish(&input, "the input of a task", context->jobs->diag));
    const struct jobs_work work = {.kind = STR(PIPELINES_KIND),
                                   .queue = STR(JOBS_STREAMS_QUEUE),
                                   .input = buf_view(&input),
                                   .band = JOBS_INGEST,
                                   .owner = pipeline->owner,
                                   .need.of[JOBS_CPU_MILLI] = TASK_CPU_MILLI};
    TRY(jobs_submit_endless(context->jobs, &work, &task));
    pipeline->slots.items[pipeline->slots.count++] = (struct pipelines_slot){.task = task.id};
    return OK;
}

static void ask(struct pipelines_context *context, struct pipelines_row *pipeline,
                enum pipelines_question question, struct str topic, struct str text)
{
    pipeline->question = question;
    pipeline->question_topic = topic;
    pipeline->question_text = str_cut(text, PIPELINES_TEXT_MAX);
    pipeline->trouble_ms = pipelines__now(context);
}

void pipelines__end_question(struct pipelines_row *pipeline)
{
    pipeline->question = PIPELINES_NO_QUESTION;
    pipeline->question_topic = pipeline->question_text = STR("");
    pipeline->question_offset = 0;
    pipeline->question_tables = NULL;
}

status pipelines__restart(struct pipelines_context *context, struct pipelines_row *pipeline)
{
    if (pipeline->question == PIPELINES_NO_QUESTION && pipeline->new_doubts.size > 0) {
        ask(context, pipeline, PIPELINES_DIFFERS, STR(""), pipeline->new_doubts);
        pipeline->new_doubts = STR("");
    }
    bool runs = !pipeline->is_paused && pipeline->question == PIPELINES_NO_QUESTION;
    TRY(pipelines__cancel_tasks(context, pipeline));
    while (runs && pipeline->slots.count < pipeline->definition.tasks)
        TRY(add_task(context, pipeline));
    return pipelines__put(context, pipeline);
}

status pipelines__block(struct pipelines_context *context, struct pipelines_row *pipeline,
                        enum pipelines_question question, struct str topic, struct str text)
{
    if (text.data == NULL)
        return NO_MEMORY(context->catalog->diag);
    ask(context, pipeline, question, topic, text);
    return pipelines__restart(context, pipeline);
}

status pipelines__slot(struct pipelines_context *context, const struct pipelines_row *pipeline,
                       uint64_t task, uint64_t fence, uint32_t *out)
{
    for (uint32_t i = 0; i < pipeline->slots.count; i++)
        if (pipeline->slots.items[i].task == task) {
            *out = i;
            return jobs_check(context->jobs, task, fence);
        }
    return FAIL(context->catalog->diag, FENCED,
                "the task is not one of the pipeline %.*s, which %s: nothing was done for it. Stop "
                "working on it",
                STR_ARG(pipeline->name),
                pipeline->question != PIPELINES_NO_QUESTION ? "is blocked"
                : pipeline->is_paused                       ? "is paused"
                                                            : "has other tasks");
}

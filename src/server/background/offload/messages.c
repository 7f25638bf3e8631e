/* SPDX-License-Identifier: Apache-2.0 */
/*
 * messages.c - hears a worker on the thread of its request. Each message may come twice.
 */
#include "server/background/offload/offload_internal.h"

#include <inttypes.h>
#include <stdio.h>

enum { PIECE_BYTES = 1 << 20 };

static status not_waiting(uint64_t task, struct diag *diag)
{
    return FAIL(diag, COMMIT_FAILED, "the leader no longer waits for the task %" PRIu64, task);
}

/* The answer may take long, so it runs without the lock. */
static status answer(struct run *run, struct str bytes, struct diag *diag, struct codec *out)
{
    struct codec question = codec_reader(bytes, out->arena);
    if (run->order->answer == NULL)
        return FAIL(diag, INVALID, "this task has nothing to ask");
    run->is_answering = true;
    pthread_mutex_unlock(&run->offload->lock);
    status result = run->order->answer(run->order, &question, run->work.diag, out);
    pthread_mutex_lock(&run->offload->lock);
    run->is_answering = false;
    if (is_ok(result))
        return OK;
    run->state = RUN_ENDED;
    run->verdict = result;
    return not_waiting(run->task, diag);
}

static status end(struct run *run, const struct offload_message *message, struct diag *diag)
{
    int32_t code = (int32_t)u64_min(message->number, INT32_MAX);
    struct str why = str_is_utf8(message->bytes) ? str_cut(message->bytes, DIAG_TEXT - 1)
                                                 : STR("the reason is not UTF-8");
    if (message->verb == OFFLOAD_DECLINE || !offload_is_verdict(code)) {
        (void)snprintf(run->why, sizeof(run->why), "%.*s", STR_ARG(why));
        run->state = RUN_DECLINED;
        return OK;
    }
    TRY(TEXT_COPY(&run->arena, run->result, message->bytes, diag));
    TRY(TEXT_COPY(&run->arena, run->written, message->written, diag));
    if (code != STATUS_OK)
        run->verdict = diag_fail(run->work.diag, code, __FILE__, __LINE__, "%.*s", STR_ARG(why));
    run->state = RUN_ENDED;
    return OK;
}

static status hear_whole(struct run *run, const struct offload_message *message, struct diag *diag,
                         struct codec *out)
{
    struct str plan = run->order->plan;
    if (run->is_answering)
        return FAIL(diag, UNAVAILABLE, "the leader is still answering the last question");
    switch ((int)message->verb) {
    case OFFLOAD_PLAN:
        if (message->number < plan.size)
            buf_append(out->out, plan.data + message->number,
                       u64_min(plan.size - message->number, PIECE_BYTES));
        return OK;
    case OFFLOAD_ALIVE: run->work.files_done = message->number; return OK;
    case OFFLOAD_ASK: return answer(run, message->bytes, diag, out);
    case OFFLOAD_END:
    case OFFLOAD_DECLINE: return end(run, message, diag);
    default: return FAIL(diag, INVALID, "the leader does not know this message");
    }
}

static status hear(struct run *run, struct offload_sender sender,
                   const struct offload_message *message, struct diag *diag, struct codec *out,
                   struct offload_place *out_place)
{
    if (sender.is_running)
        run->fence = u64_max(run->fence, sender.fence);
    if (!run->is_heard || run->state != RUN_WAITS || !sender.is_running ||
        sender.fence != run->fence || (sender.is_part && run->order->kind != JOBS_KIND_IMPORT))
        return not_waiting(sender.task, diag);
    if (message->verb == OFFLOAD_OPEN) {
        offload_code_brief(out, &run->brief);
        return OK;
    }
    if (message->verb != OFFLOAD_KEYS)
        return sender.is_part ? OK : hear_whole(run, message, diag, out);
    *out_place = (struct offload_place){run->order->warehouse->id, .needs = run->kind->needs};
    if (run->order->source.size > 0)
        TRY(TEXT_COPY(out->arena, out_place->source, run->order->source, diag));
    return TEXT_COPY(out->arena, out_place->folder, run->order->folder, diag);
}

status offload_hear(struct offload *offload, struct offload_sender sender,
                    const struct offload_message *message, struct diag *diag, struct codec *out,
                    struct offload_place *out_place)
{
    pthread_mutex_lock(&offload->lock);
    struct run *run = offload->first;
    while (run != NULL && (run->task == 0 || run->task != sender.task))
        run = run->next;
    status result = run == NULL ? not_waiting(sender.task, diag)
                                : hear(run, sender, message, diag, out, out_place);
    if (run != NULL && (!run->is_heard || run->state != RUN_WAITS))
        pthread_cond_broadcast(&offload->changed);
    pthread_mutex_unlock(&offload->lock);
    return result;
}

status offload_each(struct offload *offload, offload_visit *visit, void *user)
{
    status result = OK;
    pthread_mutex_lock(&offload->lock);
    for (const struct run *run = offload->first; run != NULL && is_ok(result); run = run->next)
        result =
            visit(user, &(struct offload_view){run->order, run->task, run->work.files_done,
                                               (offload__now_ns(offload) - run->begun_ns) / MS_NS});
    pthread_mutex_unlock(&offload->lock);
    return result;
}

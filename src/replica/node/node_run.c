/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_run.c - submits a task or a change and waits for its result, for threads that may block.
 */
#include "replica/node/node_internal.h"

/* A task that wraps another one and wakes the thread that waits for it. */
struct waiter {
    struct node_task task;
    struct node_task *wrapped;
    struct node_change change;
    struct node_read read;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct kv_snapshot *snapshot;
    status result;
    bool done;
};

static void waiter_init(struct waiter *waiter)
{
    pthread_mutex_init(&waiter->lock, NULL);
    pthread_cond_init(&waiter->wake, NULL);
}

static void waiter_deinit(struct waiter *waiter)
{
    pthread_cond_destroy(&waiter->wake);
    pthread_mutex_destroy(&waiter->lock);
}

static status waiter_wait(struct waiter *waiter)
{
    pthread_mutex_lock(&waiter->lock);
    while (!waiter->done)
        pthread_cond_wait(&waiter->wake, &waiter->lock);
    pthread_mutex_unlock(&waiter->lock);
    return waiter->result;
}

static void waiter_tell(struct waiter *waiter, status result)
{
    pthread_mutex_lock(&waiter->lock);
    waiter->result = result;
    waiter->done = true;
    pthread_cond_signal(&waiter->wake);
    pthread_mutex_unlock(&waiter->lock);
}

static status task_evaluate(struct node_task *self, struct node_evaluation *evaluation,
                            struct diag *diag)
{
    struct waiter *waiter = CONTAINER_OF(self, struct waiter, task);
    status result = waiter->wrapped->evaluate(waiter->wrapped, evaluation, diag);
    evaluation->wants_snapshot = true; /* a caller that waits reads the state next */
    return result;
}

static void task_done(struct node_task *self, status result, struct kv_snapshot *snapshot)
{
    struct waiter *waiter = CONTAINER_OF(self, struct waiter, task);
    waiter->snapshot = snapshot;
    waiter_tell(waiter, result);
}

status node_run(struct node *node, struct node_task *task, struct diag *diag,
                struct kv_snapshot **out_snapshot)
{
    struct waiter waiter = {.task = {.evaluate = task_evaluate,
                                     .done = task_done,
                                     .arena = task->arena,
                                     .diag = diag,
                                     .trace = task->trace},
                            .wrapped = task};
    waiter_init(&waiter);
    status result = node_submit(node, &waiter.task, diag);
    if (is_ok(result))
        result = waiter_wait(&waiter);
    waiter_deinit(&waiter);
    if (out_snapshot != NULL)
        *out_snapshot = waiter.snapshot;
    else
        kv_snapshot_close(waiter.snapshot);
    return result;
}

static void read_done(struct node_read *self, status result, struct kv_snapshot *snapshot)
{
    kv_snapshot_close(snapshot);
    waiter_tell(CONTAINER_OF(self, struct waiter, read), result);
}

/* A node that was deposed learns the new term before a linearizable read is answered. */
status node_confirm_lead(struct node *node, uint64_t term, struct diag *diag)
{
    struct waiter waiter = {.read = {NODE_LINEARIZABLE, .opens_snapshot = true, .done = read_done}};
    waiter_init(&waiter);
    node_read_submit(node, &waiter.read);
    status result = waiter_wait(&waiter);
    waiter_deinit(&waiter);
    if (is_ok(result) && node_is_leader(node) && node_term(node) == term)
        return OK;
    return FAIL(diag, UNAVAILABLE, "this node could not confirm that it still leads the cluster");
}

static void change_done(struct node_change *self, status result)
{
    waiter_tell(CONTAINER_OF(self, struct waiter, change), result);
}

void node_resign(struct node *node, uint64_t timeout_ns)
{
    uint64_t until = node->env->ops->monotonic_ns(node->env) + timeout_ns;
    if (!atomic_load(&node->is_leader) || atomic_load(&node->is_sole))
        return;
    struct waiter waiter = {
        .change = {.kind = NODE_TRANSFER, .deadline_ns = until, .done = change_done}};
    waiter_init(&waiter);
    node_change_submit(node, &waiter.change);
    (void)!is_ok(waiter_wait(&waiter));
    waiter_deinit(&waiter);
}

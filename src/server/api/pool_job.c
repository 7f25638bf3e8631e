/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pool_job.c - the time in the queue is checked when a thread takes the job. A job that hangs ends
 * within its store's time limits. Then all jobs that have waited too long are answered at once.
 */
#include "server/api/pool_job.h"

#include <inttypes.h>

static void run(struct pool_task *task)
{
    struct pool_job *job = CONTAINER_OF(task, struct pool_job, task);
    uint64_t waited_ms = (job->env->ops->monotonic_ns(job->env) - job->queued_ns) / 1000000;
    const struct trace_scope *outer = trace_enter(&job->scope);
    status result =
        job->is_patient || waited_ms <= POOL_JOB_WAIT_MS_MAX
            ? job->work(job)
            : FAIL(job->diag, UNAVAILABLE,
                   "the request has waited %" PRIu64 " s for its turn, since the storage is slow "
                   "or does not answer; try again later",
                   waited_ms / 1000);
    trace_leave(&job->scope, outer);
    job->done(job, result);
}

status pool_job_submit(struct pool *pool, struct env *env, uint64_t waits_for, struct pool_job *job)
{
    job->env = env;
    job->queued_ns = env->ops->monotonic_ns(env);
    job->task.run = run;
    return pool_submit_waiting(pool, waits_for, &job->task, job->diag);
}

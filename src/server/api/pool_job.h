/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * pool_job.h - runs a request's work on a pool thread, unless the request has waited too long.
 *
 * A request in the queue holds its memory and often a snapshot of the state, which keeps the state
 * from reusing pages. If a store hangs, the request would wait until long after its client has
 * given up and asked again.
 */
#include "io/env/env.h"
#include "io/net/pool.h"
#include "io/net/tracing/span.h"

enum { POOL_JOB_WAIT_MS_MAX = 30 * 1000 };

/* Embedded in the request. It must stay valid until `done` is called. */
struct pool_job {
    status (*work)(struct pool_job *self); /* pool thread, may block */
    /* Pool thread, always called. UNAVAILABLE: the job waited too long, and `work` was not
     * called. */
    void (*done)(struct pool_job *self, status result);
    struct diag *diag;        /* may be NULL */
    struct trace_scope scope; /* of the thread during `work`; zeros: none */
    bool is_patient;          /* It has no time limit in the queue. */
    struct env *env;          /* set by pool_job_submit, like the members below */
    uint64_t queued_ns;
    struct pool_task task;
};

/* `waits_for` as in pool_submit_waiting; 0: the work does not wait for a store or service. After a
 * failure `done` is not called. */
status pool_job_submit(struct pool *pool, struct env *env, uint64_t waits_for,
                       struct pool_job *job);

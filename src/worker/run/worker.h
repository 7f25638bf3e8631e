/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * worker.h - `tarn worker`: takes tasks from a catalog's queues and does their work.
 *
 * A client like any other, on any machine. It may be killed at any moment: when its lease ends,
 * other workers get its tasks, and the next worker on the machine removes its scratch files.
 */
#include "base/log.h"
#include "base/metric.h"
#include "io/catalog/catalog_client.h"
#include "io/env/env.h"

enum { WORKER_QUEUES_MAX = 8, WORKER_PARALLEL_MAX = 64, WORKER_PROGRAMS_MAX = 16 };
/* A program that does the tasks of a kind instead of this one; see program.c. */
struct worker_program {
    struct str kind;
    const char *path;
};
struct gpu_machine;
struct worker_options {
    struct remote_options remote;
    const char *name; /* unique among workers */
    const char *queues[WORKER_QUEUES_MAX];
    size_t queue_count;
    struct worker_program programs[WORKER_PROGRAMS_MAX];
    size_t program_count;
    const char *rewriter;           /* the program that rewrites data files; NULL: DuckDB does */
    const struct gpu_machine *gpus; /* NULL: it offers none */
    struct str labels;              /* a JSON object; may be empty */
    uint32_t parallel;              /* tasks at the same time */
    uint32_t threads;               /* that each task may use */
    uint64_t memory_bytes;          /* of all of them */
    const char *scratch;            /* a folder; workers may share it */
    uint64_t scratch_bytes;         /* of all tasks */
    uint32_t idle_ms;               /* ends by itself after so long without work; 0: never */
    struct tracer *tracer;          /* NULL: no traces */
};

struct worker;
/* Registers the worker and starts its threads. All arguments must outlive the worker; `metrics` may
 * be NULL. */
status worker_open(const struct worker_options *options, struct env *env, struct log *log,
                   struct metrics *metrics, struct diag *diag, struct worker **out);
/* Takes no more tasks; running ones continue. */
void worker_drain(struct worker *worker);
/* As worker_drain, but running tasks are given back, and another worker starts them again. */
void worker_give_back_tasks(struct worker *worker);
/* Whether the worker is draining and has no tasks left. */
bool worker_is_done(struct worker *worker);
/* Waits for the running tasks, then frees the worker. NULL is allowed. */
void worker_close(struct worker *worker);

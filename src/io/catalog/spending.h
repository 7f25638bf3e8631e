/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * spending.h - what the tasks of a worker use: processor time, and requests to stores.
 *
 * A task has the time of its own thread. The time of helper threads, of the engine and of programs
 * belongs to the process. It is divided among the running tasks as their own times are. So it is
 * exact while one task runs.
 */
#include "base/arena.h"
#include "io/object_store/measures.h"

#include <pthread.h>

enum { SPENDERS_MAX = 256 };

/* One thread that does tasks. It begins as zeros. */
struct spender {
    struct spending *all; /* NULL: it has no task */
    pthread_t thread;
    uint64_t seen_ns;
    uint64_t cpu_ns; /* not reported yet */
    struct object_counts requests;
};
struct spending {
    pthread_mutex_t lock;
    uint64_t seen_ns;
    size_t count;
    struct spender *running[SPENDERS_MAX];
};
void spending_init(struct spending *all);
void spending_deinit(struct spending *all);

/* Both on the task's thread. */
void spender_begin(struct spender *spender, struct spending *all);
void spender_end(struct spender *spender);

/* What a report carries. */
struct spent {
    uint64_t cpu_ms, reads, writes;
};
/* Takes what was used since the last time. Any thread; `spender` may be NULL. */
struct spent spender_take(struct spender *spender);
/* For a report that was refused. */
void spender_give_back(struct spender *spender, struct spent spent);
/* As the header Tarn-Usage has it. */
struct str spent_text(struct spent spent, struct arena *arena);

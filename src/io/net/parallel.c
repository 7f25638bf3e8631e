/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parallel.c - threads that take the next index until there is none.
 */
#include "io/net/parallel.h"

#include "io/net/pool.h"

#include <stdatomic.h>

enum { THREADS_MAX = 64 };

struct run {
    parallel_each *each;
    void *context;
    size_t count;
    atomic_size_t next;
    atomic_bool failed;
    status result; /* written by the thread that sets `failed` */
    struct diag *diag;
};
struct runner {
    struct pool_task task;
    struct run *run;
};

static void run_some(struct pool_task *task)
{
    struct run *run = CONTAINER_OF(task, struct runner, task)->run;
    struct diag diag;
    while (!atomic_load(&run->failed)) {
        size_t index = atomic_fetch_add(&run->next, 1);
        if (index >= run->count)
            return;
        diag_reset(&diag);
        status result = run->each(run->context, index, &diag);
        if (is_ok(result) || atomic_exchange(&run->failed, true))
            continue;
        run->result = result;
        if (run->diag != NULL)
            *run->diag = diag;
    }
}

status parallel_run(uint32_t threads, size_t count, parallel_each *each, void *context,
                    struct diag *diag)
{
    struct run run = {.each = each, .context = context, .count = count, .result = OK, .diag = diag};
    struct runner runners[THREADS_MAX];
    struct pool *pool = NULL;
    status result = OK;
    threads = (uint32_t)u64_min(u64_max(threads, 1), u64_min(count, THREADS_MAX));
    for (uint32_t i = 0; i < threads; i++)
        runners[i] = (struct runner){.task = {.run = run_some}, .run = &run};
    if (threads > 1)
        TRY(pool_open(threads - 1, threads, diag, &pool));
    for (uint32_t i = 1; i < threads && is_ok(result); i++)
        result = pool_submit(pool, &runners[i].task, diag);
    if (threads > 0 && is_ok(result))
        run_some(&runners[0].task);
    pool_close(pool); /* waits for all */
    return is_ok(result) ? run.result : result;
}

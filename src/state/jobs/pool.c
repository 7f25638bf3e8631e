/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pool.c - room in pools: how much a task takes of a pool, and whether all its pools have that
 * much.
 */
#include "state/jobs/jobs_internal.h"

/* A task that asks for more than the capacity takes all of it. */
uint64_t pool__taken(const struct jobs_use *use, const struct jobs_pool *pool)
{
    return u64_min(use->amount, pool->capacity);
}

status pool__full(struct jobs_context *context, const struct jobs_task *task, struct str *out)
{
    *out = (struct str){"", 0};
    for (size_t i = 0; i < task->work.uses.count && out->size == 0; i++) {
        const struct jobs_use *use = &task->work.uses.items[i];
        struct jobs_pool pool;
        TRY(rows__pool(context, use->pool, &pool));
        if (pool.used + pool__taken(use, &pool) > pool.capacity)
            *out = use->pool;
    }
    return OK;
}

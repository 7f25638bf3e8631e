/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spending.c - measures the processor time and storage requests of a worker's tasks.
 */
#include "io/catalog/spending.h"

#include "io/env/thread.h"

#include <inttypes.h>
#include <stdatomic.h>

void spending_init(struct spending *all)
{
    *all = (struct spending){.count = 0};
    pthread_mutex_init(&all->lock, NULL);
}

void spending_deinit(struct spending *all)
{
    pthread_mutex_destroy(&all->lock);
}

/* With the lock. A nanosecond more for each keeps the shares defined. */
static void divide(struct spending *all)
{
    uint64_t own_ns[SPENDERS_MAX];
    uint64_t sum_ns = 0;
    for (size_t i = 0; i < all->count; i++) {
        struct spender *spender = all->running[i];
        uint64_t now_ns = u64_max(thread_time_of_ns(spender->thread), spender->seen_ns);
        own_ns[i] = now_ns - spender->seen_ns + 1;
        spender->seen_ns = now_ns;
        sum_ns += own_ns[i];
    }
    uint64_t now_ns = u64_max(thread_time_of_process_ns(), all->seen_ns);
    for (size_t i = 0; i < all->count; i++)
        all->running[i]->cpu_ns +=
            (uint64_t)((double)(now_ns - all->seen_ns) * (double)own_ns[i] / (double)sum_ns);
    all->seen_ns = now_ns;
}

void spender_begin(struct spender *spender, struct spending *all)
{
    pthread_mutex_lock(&all->lock);
    ASSERT(all->count < SPENDERS_MAX && spender->all == NULL);
    divide(all);
    *spender = (struct spender){.all = all, .thread = pthread_self(), .seen_ns = thread_time_ns()};
    all->running[all->count++] = spender;
    pthread_mutex_unlock(&all->lock);
}

void spender_end(struct spender *spender)
{
    struct spending *all = spender->all;
    pthread_mutex_lock(&all->lock);
    divide(all);
    for (size_t i = 0; i < all->count; i++)
        if (all->running[i] == spender)
            all->running[i] = all->running[--all->count];
    spender->all = NULL;
    pthread_mutex_unlock(&all->lock);
}

struct spent spender_take(struct spender *spender)
{
    if (spender == NULL || spender->all == NULL)
        return (struct spent){0, 0, 0};
    pthread_mutex_lock(&spender->all->lock);
    divide(spender->all);
    const struct spent spent = {spender->cpu_ns / 1000000,
                                atomic_exchange(&spender->requests.reads, 0),
                                atomic_exchange(&spender->requests.writes, 0)};
    spender->cpu_ns %= 1000000;
    pthread_mutex_unlock(&spender->all->lock);
    return spent;
}

void spender_give_back(struct spender *spender, struct spent spent)
{
    if (spender == NULL || spender->all == NULL)
        return;
    pthread_mutex_lock(&spender->all->lock);
    spender->cpu_ns += spent.cpu_ms * 1000000;
    pthread_mutex_unlock(&spender->all->lock);
    atomic_fetch_add(&spender->requests.reads, spent.reads);
    atomic_fetch_add(&spender->requests.writes, spent.writes);
}

struct str spent_text(struct spent spent, struct arena *arena)
{
    return arena_printf(arena, "%" PRIu64 ",%" PRIu64 ",%" PRIu64, spent.cpu_ms, spent.reads,
                        spent.writes);
}

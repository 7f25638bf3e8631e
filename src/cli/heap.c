/* SPDX-License-Identifier: Apache-2.0 */
/*
 * heap.c - calls malloc_trim when it is worth it: it stops other threads for about a millisecond
 * for each 20 MiB that it finds.
 */
#include "cli/heap.h"

#include "io/net/process_metrics.h"

#include <malloc.h>

enum { LOOK_CALLS = 50, WORTH_BYTES = 32 << 20, STEADY_BYTES = 1 << 20 };

void heap_tend(struct heap_watch *watch)
{
    if (++watch->calls % LOOK_CALLS != 0)
        return;
    uint64_t now = process_own_memory();
    if (now > watch->least + WORTH_BYTES && now <= watch->before + STEADY_BYTES) {
        (void)malloc_trim(0);
        now = process_own_memory();
        watch->least = now;
    }
    watch->least = u64_min(watch->least, now);
    watch->before = now;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * thread.c - see thread.h.
 */
#include "io/env/thread.h"

#include <time.h>

uint64_t thread_time_ns(void)
{
    struct timespec time = {0, 0};
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return (uint64_t)time.tv_sec * 1000000000 + (uint64_t)time.tv_nsec;
}

void thread_pause_ms(uint32_t ms)
{
    const struct timespec pause = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};
    (void)nanosleep(&pause, NULL);
}

/* It polls, since pthread_timedjoin_np goes by the wall clock, which may be set meanwhile. */
bool thread_join_within(pthread_t thread, unsigned seconds)
{
    for (uint64_t ms = 0; ms < seconds * UINT64_C(1000); ms++) {
        if (pthread_tryjoin_np(thread, NULL) == 0)
            return true;
        thread_pause_ms(1);
    }
    (void)pthread_detach(thread);
    return false;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wake.c - waits on condition variables by the monotonic clock.
 */
#include "io/env/wake.h"

#include <time.h>

void wake_init(pthread_cond_t *wake)
{
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(wake, &attributes);
    pthread_condattr_destroy(&attributes);
}

bool wake_wait(pthread_cond_t *wake, pthread_mutex_t *lock, uint64_t at_ns)
{
    const uint64_t second_ns = UINT64_C(1000000000);
    const struct timespec at = {.tv_sec = (time_t)(at_ns / second_ns),
                                .tv_nsec = (long)(at_ns % second_ns)};
    return pthread_cond_timedwait(wake, lock, &at) == 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * thread.c - names and clocks of threads, by Linux's own calls.
 */
#include "io/env/thread.h"

#include <string.h>
#include <sys/resource.h>
#include <time.h>

enum { NAME_BYTES_MAX = 15 }; /* Linux refuses a longer name. */

int thread_start(pthread_t *thread, const char *name, void *(*main)(void *argument), void *argument)
{
    ASSERT(strlen(name) <= NAME_BYTES_MAX);
    int error = pthread_create(thread, NULL, main, argument);
    if (error == 0)
        (void)pthread_setname_np(*thread, name);
    return error;
}

static uint64_t time_of(clockid_t clock)
{
    struct timespec time = {0, 0};
    (void)clock_gettime(clock, &time);
    return (uint64_t)time.tv_sec * 1000000000 + (uint64_t)time.tv_nsec;
}

uint64_t thread_time_ns(void)
{
    return time_of(CLOCK_THREAD_CPUTIME_ID);
}

uint64_t thread_time_of_ns(pthread_t thread)
{
    clockid_t clock;
    return pthread_getcpuclockid(thread, &clock) == 0 ? time_of(clock) : 0;
}

uint64_t thread_time_of_process_ns(void)
{
    struct rusage children = {.ru_maxrss = 0};
    (void)getrusage(RUSAGE_CHILDREN, &children);
    return time_of(CLOCK_PROCESS_CPUTIME_ID) +
           (uint64_t)(children.ru_utime.tv_sec + children.ru_stime.tv_sec) * 1000000000 +
           (uint64_t)(children.ru_utime.tv_usec + children.ru_stime.tv_usec) * 1000;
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

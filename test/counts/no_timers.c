/* SPDX-License-Identifier: Apache-2.0 */
/*
 * no_timers.c - a preloaded library that keeps threads from waking by the clock.
 *
 * What a node does each second would add to a count in proportion to the machine's slowness. So
 * once the first byte of the file NO_TIMERS is set, a wait of 5 ms or more ends only by its event.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <time.h>

enum { SHORT_MS = 5, HOUR_S = 3600, SECONDS_OF_2001 = 1000000000 };

static const volatile char *is_on;
static __typeof__(pthread_cond_timedwait) *real_timedwait;
static __typeof__(epoll_wait) *real_epoll_wait;
static __typeof__(sigtimedwait) *real_sigtimedwait;

__attribute__((constructor)) static void begin(void)
{
    is_on = mmap(NULL, 1, PROT_READ, MAP_SHARED, open(getenv("NO_TIMERS"), O_RDONLY), 0);
    real_timedwait = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
    real_epoll_wait = dlsym(RTLD_NEXT, "epoll_wait");
    real_sigtimedwait = dlsym(RTLD_NEXT, "sigtimedwait");
}

int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex, const struct timespec *end)
{
    struct timespec now, later = *end;
    /* The condition does not tell its clock, but the size of the deadline does. */
    clock_gettime(end->tv_sec > SECONDS_OF_2001 ? CLOCK_REALTIME : CLOCK_MONOTONIC, &now);
    long wait_ms = (end->tv_sec - now.tv_sec) * 1000 + (end->tv_nsec - now.tv_nsec) / 1000000;
    later.tv_sec += *is_on && wait_ms >= SHORT_MS ? HOUR_S : 0;
    return real_timedwait(cond, mutex, &later);
}

int epoll_wait(int fd, struct epoll_event *events, int count, int wait_ms)
{
    return real_epoll_wait(fd, events, count, *is_on && wait_ms >= SHORT_MS ? -1 : wait_ms);
}

int sigtimedwait(const sigset_t *set, siginfo_t *info, const struct timespec *wait)
{
    return real_sigtimedwait(set, info, *is_on ? NULL : wait);
}

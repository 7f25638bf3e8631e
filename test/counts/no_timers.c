/* SPDX-License-Identifier: Apache-2.0 */
/*
 * no_timers.c - a preloaded library that makes a node's work independent of the machine's speed.
 *
 * What a node does each second would add to a count in proportion to the machine's slowness. So
 * once the first byte of the file NO_TIMERS is set, a wait of 5 ms or more ends only by its event,
 * and the clocks stand still. A thread that an event wakes would otherwise find its timers due.
 * Only a shorter wait that runs out moves the clocks, by its own length.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <time.h>

enum { SHORT_MS = 5, HOUR_S = 3600, SECONDS_OF_2001 = 1000000000 };
enum { MILLISECOND_NS = 1000000, SECOND_NS = 1000000000 };

static const volatile char *is_on;
static _Atomic int64_t stopped_wall_ns, stopped_monotonic_ns, waited_ns;
static pthread_mutex_t sending = PTHREAD_MUTEX_INITIALIZER;
static __typeof__(pthread_cond_timedwait) *real_timedwait;
static __typeof__(epoll_wait) *real_epoll_wait;
static __typeof__(sigtimedwait) *real_sigtimedwait;
static __typeof__(clock_gettime) *real_gettime;
static int (*real_async_send)(void *async);

__attribute__((constructor)) static void begin(void)
{
    is_on = mmap(NULL, 1, PROT_READ, MAP_SHARED, open(getenv("NO_TIMERS"), O_RDONLY), 0);
    real_timedwait = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
    real_epoll_wait = dlsym(RTLD_NEXT, "epoll_wait");
    real_sigtimedwait = dlsym(RTLD_NEXT, "sigtimedwait");
    real_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    real_async_send = dlsym(RTLD_NEXT, "uv_async_send");
}

static int64_t ns_of(const struct timespec *time)
{
    return (int64_t)time->tv_sec * SECOND_NS + time->tv_nsec;
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
    /* Another library's constructor may read the clock before ours has run. */
    if (!is_on)
        begin();
    clock = clock == CLOCK_MONOTONIC_COARSE ? CLOCK_MONOTONIC : clock;
    if (!*is_on || (clock != CLOCK_REALTIME && clock != CLOCK_MONOTONIC))
        return real_gettime(clock, now);
    if (!stopped_monotonic_ns) {
        real_gettime(CLOCK_REALTIME, now);
        atomic_compare_exchange_strong(&stopped_wall_ns, &(int64_t){0}, ns_of(now));
        real_gettime(CLOCK_MONOTONIC, now);
        atomic_compare_exchange_strong(&stopped_monotonic_ns, &(int64_t){0}, ns_of(now));
    }
    int64_t ns = (clock == CLOCK_REALTIME ? stopped_wall_ns : stopped_monotonic_ns) + waited_ns;
    *now = (struct timespec){.tv_sec = ns / SECOND_NS, .tv_nsec = ns % SECOND_NS};
    return 0;
}

int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex, const struct timespec *end)
{
    if (!*is_on)
        return real_timedwait(cond, mutex, end);
    struct timespec now, later = *end;
    /* The condition does not tell its clock, but the size of the deadline does. */
    clock_gettime(end->tv_sec > SECONDS_OF_2001 ? CLOCK_REALTIME : CLOCK_MONOTONIC, &now);
    int64_t wait_ns = ns_of(end) - ns_of(&now);
    later.tv_sec += wait_ns >= SHORT_MS * MILLISECOND_NS ? HOUR_S : 0;
    int result = real_timedwait(cond, mutex, &later);
    if (result == ETIMEDOUT && wait_ns > 0)
        waited_ns += wait_ns;
    return result;
}

/* libuv spins in a loop that wakes before this call returns, so epoll_wait waits for the lock. */
int uv_async_send(void *async)
{
    pthread_mutex_lock(&sending);
    int result = real_async_send(async);
    pthread_mutex_unlock(&sending);
    return result;
}

int epoll_wait(int fd, struct epoll_event *events, int count, int wait_ms)
{
    if (!*is_on)
        return real_epoll_wait(fd, events, count, wait_ms);
    int ready = real_epoll_wait(fd, events, count, wait_ms >= SHORT_MS ? -1 : wait_ms);
    if (ready == 0)
        waited_ns += (int64_t)wait_ms * MILLISECOND_NS;
    pthread_mutex_lock(&sending);
    pthread_mutex_unlock(&sending);
    return ready;
}

int sigtimedwait(const sigset_t *set, siginfo_t *info, const struct timespec *wait)
{
    return real_sigtimedwait(set, info, *is_on ? NULL : wait);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * signals.c - SIGTERM and SIGINT, taken one by one.
 */
#include "cli/signals.h"

#include "io/env/thread.h"

#include <pthread.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

enum { SIGNAL_EXIT_BASE = 128 };

static void signals_to_take(sigset_t *out)
{
    (void)sigemptyset(out);
    (void)sigaddset(out, SIGTERM);
    (void)sigaddset(out, SIGINT);
}

void signals_take(void)
{
    sigset_t set;
    signals_to_take(&set);
    (void)pthread_sigmask(SIG_BLOCK, &set, NULL);
}

void signals_give_back(void)
{
    sigset_t set;
    signals_to_take(&set);
    (void)pthread_sigmask(SIG_UNBLOCK, &set, NULL);
}

void signals_block(void)
{
    signals_take();
    (void)signal(SIGHUP, SIG_IGN);
}

bool signals_wait(uint32_t ms)
{
    const struct timespec tick = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};
    sigset_t set;
    signals_to_take(&set);
    return sigtimedwait(&set, NULL, &tick) > 0;
}

/* timeout(1) and shells signal a process and then its group, and mean one request. So signals
 * within half a second belong to the first one. */
static void *second_signal(void *unused)
{
    sigset_t set;
    int number = SIGTERM;
    (void)unused;
    for (int i = 0; i < 50; i++)
        (void)signals_wait(10);
    signals_to_take(&set);
    (void)sigwait(&set, &number);
    _exit(SIGNAL_EXIT_BASE + number);
}

void signals_watch_second(void)
{
    pthread_t thread;
    if (thread_start(&thread, "signals", second_signal, NULL) == 0)
        (void)pthread_detach(thread);
}

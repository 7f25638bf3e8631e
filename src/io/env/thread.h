/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * thread.h - starts threads, and gives them real clocks, even where `env` has a simulated one.
 */
#include "base/base.h"

#include <pthread.h>

/* Starts a thread that `top -H` and profilers show as `name`, which has at most 15 bytes. Returns
 * the error of pthread_create. */
int thread_start(pthread_t *thread, const char *name, void *(*main)(void *argument),
                 void *argument);
/* Processor time of the calling thread. */
uint64_t thread_time_ns(void);
/* The same of any thread that runs; 0: it is not known. */
uint64_t thread_time_of_ns(pthread_t thread);
/* The same of all threads, and of the child processes that have been waited for. */
uint64_t thread_time_of_process_ns(void);
/* May be called in a signal handler. */
void thread_pause_ms(uint32_t ms);
/* False: the thread still runs after that time, and is detached. */
bool thread_join_within(pthread_t thread, unsigned seconds);

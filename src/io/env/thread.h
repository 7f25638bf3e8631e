/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * thread.h - what a thread needs of real clocks, also where `env` has a simulated one.
 */
#include "base/base.h"

#include <pthread.h>

/* Processor time of the calling thread. */
uint64_t thread_time_ns(void);
/* May be called in a signal handler. */
void thread_pause_ms(uint32_t ms);
/* False: the thread still runs after that time, and is detached. */
bool thread_join_within(pthread_t thread, unsigned seconds);

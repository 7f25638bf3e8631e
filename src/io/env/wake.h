/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * wake.h - condition variables that wait by the monotonic clock, so that a change of the machine's
 * date neither ends a wait early nor makes it last for ever.
 */
#include "base/base.h"

#include <pthread.h>

void wake_init(pthread_cond_t *wake);
/* As pthread_cond_timedwait: the caller holds `lock`. False: the monotonic clock has reached
 * `at_ns`. */
bool wake_wait(pthread_cond_t *wake, pthread_mutex_t *lock, uint64_t at_ns);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * oldest.h - reads the tasks that wait or run longest, with bounded work however many there are.
 */
#include "state/jobs/jobs.h"

/* Since when the oldest ready task of the queue waits, in the log's time; UINT64_MAX: there is
 * none. For a task that has run before, this is the start of its last attempt at the earliest. It
 * looks at the first task of each band and tenant, for 64 of these. */
status jobs_ready_since(struct jobs_context *context, struct str queue, uint64_t *out_ms);
/* The ids of the `max` running tasks that were made first, ascending, in the arena. */
status jobs_oldest_running(struct jobs_context *context, size_t max, uint64_t **out,
                           size_t *out_count);

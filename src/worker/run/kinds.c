/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kinds.c - finds the function for a kind of task.
 */
#include "state/jobs/kinds.h"

#include "worker/task.h"

worker_function *worker_function_of(struct str kind)
{
    static worker_function *const functions[JOBS_KINDS] = {
#define WORKER_KIND(id, name, function, ...) [JOBS_KIND_##id] = worker_##function,
#include "state/jobs/kinds.def"
    };
    const struct jobs_kind *known = jobs_kind_find(kind);
    return known != NULL ? functions[known->id] : NULL;
}

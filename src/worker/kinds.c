/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kinds.c - finds the function for a kind of task.
 */
#include "worker/task.h"

static const struct task_kind kinds[] = {
#define WORKER_KIND(name, function) {name, worker_##function},
#include "state/jobs/worker_kinds.def"
#undef WORKER_KIND
};

const struct task_kind *task_kind_find(struct str name)
{
    for (size_t i = 0; i < COUNTOF(kinds); i++)
        if (str_is(name, kinds[i].name))
            return &kinds[i];
    return NULL;
}

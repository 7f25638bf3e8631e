/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kinds.c - finds a row of kinds.def by its name.
 */
#include "state/jobs/kinds.h"

static const struct jobs_kind kinds[JOBS_KINDS] = {
#define WORKER_KIND(id, name, function, right, effect, maintains, about)                           \
    {JOBS_KIND_##id, name, "tables", JOBS_RIGHT_##right, effect, maintains},
#define LEADER_KIND(id, name, function, right, effect, maintains, about)                           \
    {JOBS_KIND_##id, name, "catalog", JOBS_RIGHT_##right, effect, maintains},
#define OFFLOAD_KIND(id, name, ...)                                                                \
    {JOBS_KIND_##id, name, "tables", JOBS_RIGHT_MAINTAIN, "", .is_offloaded = true},
#include "state/jobs/kinds.def"
};

const char *jobs_kind_name(enum jobs_kind_id id)
{
    ASSERT(id < JOBS_KINDS);
    return kinds[id].name;
}

const struct jobs_kind *jobs_kind_find(struct str name)
{
    for (size_t i = 0; i < JOBS_KINDS; i++)
        if (str_is(name, kinds[i].name))
            return &kinds[i];
    return NULL;
}

const char *jobs_kind_queue(struct str name)
{
    const struct jobs_kind *kind = jobs_kind_find(name);
    return kind != NULL ? kind->queue : NULL;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kinds.c - finds the function of offloaded work.
 */
#include "io/offload/work.h"

const struct offload_kind *offload_kind_of(enum jobs_kind_id id)
{
    static const struct offload_kind kinds[JOBS_KINDS] = {
#define OFFLOAD_KIND(id, name, function, needs, wait_s, phase, about)                              \
    [JOBS_KIND_##id] = {name, offload_##function, ACCESS_##needs, wait_s, phase},
#include "state/jobs/kinds.def"
    };
    ASSERT(id < JOBS_KINDS && kinds[id].run != NULL);
    return &kinds[id];
}

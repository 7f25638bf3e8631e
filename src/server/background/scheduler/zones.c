/* SPDX-License-Identifier: Apache-2.0 */
/* zones.c - gives the rules of jobs this machine's time zones. */
#include "server/background/scheduler/zones.h"

#include "io/env/zone_file.h"

static status read_file(void *self, struct str name, struct arena *arena, struct diag *diag,
                        const struct zone **out)
{
    return zone_file_read(self, name, arena, diag, out);
}

struct jobs_zones zones_of(struct env *env)
{
    return (struct jobs_zones){.read = read_file, .self = env};
}

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * zone_file.h - the time zones of this machine (package tzdata).
 *
 * A file is read each time it is needed, which takes some microseconds. So an update of the package
 * takes effect without a restart.
 */
#include "base/zone.h"
#include "io/env/env.h"

/* `name` is as "Europe/Berlin". The zone is in the arena. INVALID: there is no such zone. */
status zone_file_read(struct env *env, struct str name, struct arena *arena, struct diag *diag,
                      const struct zone **out);

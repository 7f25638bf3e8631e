/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * zones.h - the time zones of this machine (package tzdata), for schedules.
 *
 * A file is read each time it is needed, so an update of the package takes effect without a
 * restart. This takes some microseconds for each of the few jobs that are due.
 */
#include "io/env/env.h"
#include "state/jobs/jobs.h"

/* `env` must outlive the result. */
struct jobs_zones zones_of(struct env *env);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * zones.h - the time zones of this machine (package tzdata), for schedules.
 */
#include "io/env/env.h"
#include "state/jobs/jobs.h"

/* `env` must outlive the result. */
struct jobs_zones zones_of(struct env *env);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * run.h - has the work on a foreign table done, here or by a worker.
 */
#include "io/offload/foreign.h"
#include "server/background/offload/offload.h"

/* As offload_run. It sets the order's folder and plan. */
status foreign_run(struct offload *offload, struct offload_order *order, struct foreign_plan plan,
                   struct arena *arena, struct diag *diag, struct foreign_result *out);
/* The data files of the current snapshot, as far as this Iceberg metadata says. */
uint64_t foreign_weight_of(struct str metadata, struct arena *arena);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * erasure_steps.h - moves the tables of an erasure from step to step
 * (state/catalog/erasure/README.md).
 */
#include "state/catalog/erasure/erasure.h"
#include "state/command/command.h"

/* Stores a plan with its items, whose surveys then begin. It sets `erasure->id`. */
status erasure_plan(struct catalog_context *context, struct erasure *erasure,
                    const struct erasure_item *items, size_t count);
/* Starts a plan, or brings the deadline of a running erasure forward. With `within_ms` 0, all that
 * has the rows is given up at once. */
status erasure_start(struct catalog_context *context, struct erasure *erasure, uint64_t within_ms);
/* Forgets a plan, or ends an erasure without a proof. The filter is deleted. */
status erasure_cancel(struct catalog_context *context, struct jobs_context *jobs,
                      struct erasure *erasure);

/* Whether erasure_advance has something to do for an item whose time has come. */
status erasure_is_ready(struct jobs_context *jobs, const struct erasure_due *due, bool *out);
/* Takes one step. A step that fails becomes the item's problem, and is tried again later. */
status erasure_advance(struct command_context *context, const struct erasure_due *due);

/* The item for which a task works. NOT_FOUND: none does, so the task must not go on. */
status erasure_of_task(struct catalog_context *context, const struct jobs_task *task,
                       struct erasure *out_erasure, struct erasure_item *out_item);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * suspicion.h - work that stumbles over a file asks for a task verify-table. That task finds out
 * whether the table is damaged, and its result raises the condition (server/background/damage.h).
 */
#include "worker/task.h"

/* Whether a missing or truncated file may have caused this failure. */
bool suspicion_is_raised_by(status failure);
/* Submits the task, unless an earlier suspicion has one that has not ended. `is_after_change`: the
 * earlier task may have seen an older table, so it does not count. A refusal is ignored. */
void suspicion_ask(struct remote *remote, const struct remote_table *table, struct str queue,
                   bool is_after_change);
/* Asks if the outcome of a built-in task on a table gives a reason. */
void suspicion_after_task(struct worker_task *task, status result);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * owned.h - commands that work on tasks are checked twice: for the worker that sends them, and for
 * the owner of the task (state/access/owner.h).
 */
#include "state/command/command.h"

/* DENIED if the task's owner may not have it done. For a pipeline's task that is its pipeline. */
status command_check_owner(struct catalog_context *catalog, struct jobs_context *jobs,
                           const struct jobs_task *task);
/* NOT_OWNER if the work would change tables that another cluster or catalog may still use. */
status command_check_warehouse(struct catalog_context *catalog, const struct jobs_work *work);
/* For tarn's own work on a task: checks the owner, and gives the change an audit record if there
 * is one. */
status command_act_for_owner(struct command_context *context, const struct jobs_task *task);

/* For command.c. The guard borrows the context. */
void owned__guard(const struct command *command, struct command_context *context);
/* Before and after a request under the fence of a task. */
status owned__check_request(const struct command *command, struct command_context *context,
                            const struct catalog_request *request);
status owned__check_commits(const struct command *command, struct command_context *context,
                            const struct catalog_response *response);

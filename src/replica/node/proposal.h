/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * proposal.h - a command (state/command/command.h) as a task of the node: the only way by which the
 * product writes.
 */
#include "replica/node/node.h"
#include "state/command/command.h"

/* Its writer fills the command, and of the task `done`, `arena`, `diag` and `trace`. */
struct proposal {
    struct command command;
    struct node_task task;
};

/* The task, ready for node_submit, which hands it back to `done`. */
struct node_task *proposal_task(struct proposal *proposal);
/* Submits a command and waits for it, as node_run. Its results stay inside: an operation hands over
 * what the caller needs through command->user. */
status proposal_run(struct node *node, const struct command *command, struct arena *arena,
                    struct diag *diag);

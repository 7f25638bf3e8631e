/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * task.h - tasks for the verbs: makes them, waits for them, and reports their outcome.
 */
#include "cli/client.h"

/* Waits until the task has ended, on one connection, and prints a line when no worker serves its
 * queue. A signal ends the waiting and cancels the command's own task; call signals_take()
 * before. */
int task_wait(struct cli *cli, const char *task, bool is_own, struct reply *out);
/* CLI_OK for a task that succeeded; otherwise prints why it did not. */
int task_outcome(struct cli *cli, const struct reply *reply);

/* Writes --need and --require as members of a task or a job. USAGE. */
status task_write_needs(struct cli *cli, struct json_writer *w, struct diag *diag);
/* Writes each -p KEY=VALUE as a member of the input. USAGE. */
status task_write_options(struct cli *cli, struct json_writer *w, struct diag *diag);

struct table_task {
    const char *kind; /* a name in state/jobs/kinds.def */
    /* Members of the input beside the table's name and "dry-run"; may be NULL. */
    status (*write)(struct cli *cli, struct json_writer *w, struct diag *diag);
    bool is_quiet;    /* Its result is not printed. */
    bool names_table; /* Its name is a table's, even if the command has no argument. */
    struct str at;    /* the moment of the warehouse that it reads; empty: now */
};
/* Makes a task for the table that the first argument names, else for the namespace of --in or the
 * warehouse, and waits for it. A task that goes below the table's policy needs a confirmation, or
 * --yes. `out` is the result of a task that succeeded; with -o json it is
 * printed already. */
int table_task_run(struct cli *cli, const struct table_task *task, const struct json **out);
/* Its two halves, for a command with many tasks. Once a signal has ended the wait for one task, the
 * others are cancelled. */
int table_task_submit(struct cli *cli, const struct table_task *task, const struct name *name,
                      const char **out_id);
int table_task_finish(struct cli *cli, const char *id, const struct json **out);

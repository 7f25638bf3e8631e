/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * process.h - runs a program until it has ended, with all processes that it started.
 *
 * No shell is involved. The program has a process group of its own and a keeper, which is another
 * process of this binary. The keeper ends the group when the caller tells it to, and also when the
 * caller has ended for any reason. So no process of the program outlives the call or the caller.
 */
#include "base/arena.h"

#include <spawn.h>

struct process_order {
    const char *program;            /* a path */
    const char *const *environment; /* "NAME=VALUE"..., NULL: added to this process's own */
    struct str input;               /* all of its standard input */
    size_t tail_bytes;              /* how much is kept of the end of each output; > 0 */
    status (*check)(void *context,
                    struct diag *diag); /* called repeatedly; a failure ends the program */
    /* Gets each piece of the program's output as it arrives; may be NULL. */
    void (*on_output)(void *context, bool is_error, struct str output);
    void *context;
    const int *inherited; /* descriptors that the keeper and the program get, too */
    size_t inherited_count;
};
struct process_end {
    int code;          /* as in a shell: 128 + N for signal N, 127 when the program did not start */
    struct str output; /* the end of its standard output, in the arena */
    struct str errors; /* ... of its standard error */
};
/* Success when the program has ended, with any exit code. Fails with the failure of `check`, IO or
 * NOMEM. */
status process_run(const struct process_order *order, struct arena *arena, struct diag *diag,
                   struct process_end *out);

/*
 * Closes all descriptors but the three standard ones in the process that will be spawned. glibc has
 * such an action since 2.34, and tarn runs with older ones. What another thread opens meanwhile
 * needs O_CLOEXEC.
 */
void process_close_others(posix_spawn_file_actions_t *actions);

/* The first argument of a keeper process. main() passes the next two arguments to process_keep and
 * exits with its value. */
#define PROCESS_KEEP "--keep-process"
int process_keep(const char *parent, const char *program);

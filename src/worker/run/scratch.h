/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * scratch.h - folders for files that are useless once their process has ended.
 *
 * Each process has a folder below a common root, and a lock beside it, which is freed when the
 * process ends in any way. The next process removes the folders whose lock is free.
 */
#include "io/env/env.h"

struct scratch {
    struct env *env;
    const char *path;      /* of this process alone */
    const char *lock_path; /* ... beside it */
    struct env_file *lock;
};
/* Makes the root if needed, and removes what dead processes left. Texts live in the arena. */
status scratch_open(struct env *env, const char *root, struct arena *arena, struct diag *diag,
                    struct scratch *out);
/* Removes the folder and its contents. May be called more than once. */
void scratch_close(struct scratch *scratch);

/* Removes a folder and everything below it; symbolic links are removed, not followed. Succeeds when
 * the folder does not exist. */
status scratch_remove(struct env *env, const char *path, struct diag *diag);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * copy.h - what a task that copies or moves a table asks of the state.
 */
#include "state/command/command.h"

enum copy_step {
    COPY_CHECK,   /* Fails where the commit would fail, before any file is copied. */
    COPY_HOLD,    /* Of a move: commits to the source wait for a few seconds. */
    COPY_RELEASE, /* ends that wait early */
    COPY_COMMIT   /* Commits the copy and ends the task. A move also drops the source. */
};
struct copy_request {
    uint64_t task, fence;
    enum copy_step step;
    const struct json *commit; /* as state/catalog/copy/copy.h describes it */
    struct str result;         /* of the task, as JSON */
};

/* FENCED, DENIED, and as catalog_copy_commit. COMMIT_FAILED: the source of a move has changed. */
status command_copy(struct command *command, struct command_context *context,
                    const struct copy_request *request);

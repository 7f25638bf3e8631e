/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * append_rows.h - appends rows to a table, as a client without a task: one data file, one commit.
 */
#include "worker/snapshot_commit.h"

struct append_rows {
    /* JSON: an array of {"name", "type"} with simple types. The table must have these columns. Its
     * other columns must be optional, and stay null. */
    struct str columns;
    struct str rows; /* one JSON object a line, with the columns' names */
    /* Set in the snapshot's summary and in the table's properties. */
    const struct snapshot_property *properties;
    size_t property_count;
    const char *scratch; /* the root for scratch_open */
};
/*
 * Commits to the branch main, if that is still as `table` has it. COMMIT_FAILED: it is not; load
 * the table again. The cause may be this very commit, when its first answer was lost, so look for
 * the properties before the next attempt. UNSUPPORTED: the table does not fit. DENIED,
 * COMMIT_UNKNOWN, and the failures of the engine and the store.
 */
status remote_append_rows(struct env *env, struct remote *remote, const struct remote_table *table,
                          const struct append_rows *append, struct arena *arena, struct diag *diag);

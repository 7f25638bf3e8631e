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
 * Loads the table of an export, which is created with these columns if it is missing. *out_position
 * has the properties of the last export that main has; NULL: the table is empty. Each export sets
 * `commit_key` to the sequence number of its snapshot.
 *
 * They are those of the nearest ancestor of main with that key, so they follow a rollback. When
 * those snapshots have expired, they are the table's. These do not follow a rollback, and count
 * only if all of main's snapshots are newer than they are. UNSUPPORTED: they are not known.
 */
status remote_append_open(struct remote *remote, struct str columns, const char *commit_key,
                          struct arena *arena, struct diag *diag, struct remote_table *table,
                          const struct json **out_position);
/*
 * Commits to the branch main, if that is still as `table` has it. COMMIT_FAILED: it is not; load
 * the table again. The cause may be this very commit, when its first answer was lost, so look for
 * the properties before the next attempt. UNSUPPORTED: the table does not fit. DENIED,
 * COMMIT_UNKNOWN, and the failures of the engine and the store.
 */
status remote_append_rows(struct env *env, struct remote *remote, const struct remote_table *table,
                          const struct append_rows *append, struct arena *arena, struct diag *diag);

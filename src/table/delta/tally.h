/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * tally.h - checks that a Delta version has the same data files as its Iceberg snapshot. Both
 * sides are summed up, so no list of files is kept. Columns and the contents of deletion vectors
 * are not compared.
 */
#include "table/delta/log.h"

struct delta_tally {
    int64_t files, deleted_rows;
    uint64_t keys; /* the sum of their fingerprints */
};

/* Reads all data manifests. `snapshot` is NULL for an empty table. */
status delta_tally_snapshot(struct foreign_store *store, const struct json *snapshot,
                            struct arena *arena, struct diag *diag, struct delta_tally *out);
typedef status delta_check_add(const struct delta_action *add, struct diag *diag);
/* Replays the log, and shows each file to `check`, which may be NULL.
 * ILLEGAL_ARGUMENT: it differs. Deleted rows are compared only if `is_followed`,
 * since the deletes of Iceberg's own writers may overlap, or outlive their data files. */
status delta_tally_check(struct foreign_store *store, const struct delta_segment *segment,
                         const struct delta_tally *snapshot, bool is_followed,
                         delta_check_add *check, struct diag *diag);

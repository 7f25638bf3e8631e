/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * old_metadata.h - deletes the metadata files of a table that its metadata log does not name any
 * more, and that its retention does not cover.
 */
#include "server/background/removal/gate.h"

struct old_metadata {
    struct gate *gate;
    struct purge_host *host;
    struct object_store *store;
    const struct catalog_table_place *place;
    struct str uuid;
    struct deletion_cause cause;
    uint64_t before_ms; /* a file stays if it was the current one at this time, or later */
    bool dry_run;
};
/* *out_count gets the files that were deleted, or would be, also after a failure. Blocks. */
status old_metadata_remove(const struct old_metadata *job, struct diag *diag, uint64_t *out_count);

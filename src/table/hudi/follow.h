/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * follow.h - a Hudi table as an Iceberg table. Only files in the table's folder for Iceberg's
 * metadata are written, and the fence of an adoption.
 */
#include "table/hudi/timeline.h"

/* The property of a table that follows a timeline: the commits that it has. */
#define HUDI_FOLLOWED "hudi-timeline.state"

/* Writes the metadata file of a table to register, with one snapshot. With `adopts` the table does
 * not follow, and Hudi's writers are shut out. ILLEGAL_ARGUMENT: Iceberg would misread it. */
status hudi_import(struct foreign_store *store, bool adopts, struct arena *arena, struct diag *diag,
                   struct str *out_location);

/* `state` is the value of HUDI_FOLLOWED. *out_mark changes with the timeline's commits. */
status hudi_is_behind(struct foreign_store *store, struct str state, struct arena *arena,
                      struct diag *diag, bool *out, uint64_t *out_mark);

struct hudi_followed {
    struct str body;    /* of a commit; empty: the timeline has nothing new */
    struct str instant; /* the newest that the table has then */
    bool has_more;
};
/* Brings a table one commit ahead, or to the newest if commits are lost. With `adopts` it gets all
 * commits and stops following. */
status hudi_follow(struct foreign_store *store, const struct table *table, bool adopts,
                   struct arena *arena, struct diag *diag, struct hudi_followed *out);

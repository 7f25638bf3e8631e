/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * append_check.h - whether a snapshot only adds rows to its parent, judged by its manifests. Its
 * summary is its writer's word. Pure: the caller reads the files.
 */
#include "table/iceberg/manifest.h"

struct append_check {
    /* Reads a whole manifest into the arena. */
    status (*read)(struct append_check *self, struct str location, struct arena *arena,
                   struct diag *diag, struct str *out);
    uint64_t seed; /* of the fingerprints; the writer must not know it */
    struct str parent_list;
    struct str list;
};

/* COMMIT_FAILED: the snapshot does more than adding data files; the message says what. INVALID,
 * NOMEM, and the failures of `read`. */
status append_check_lists(struct append_check *check, struct arena *arena, struct diag *diag);

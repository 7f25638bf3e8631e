/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * tidy.h - keeps a log short: writes a checkpoint, and deletes what its retention lets go.
 *
 * It works on the published commits alone, so it may run beside any commit, and twice at once.
 */
#include "base/hash_table.h"
#include "table/delta/copying.h"

struct delta_tidied {
    int64_t version;  /* of the newest checkpoint */
    uint64_t actions; /* in it; 0: it was there already */
    uint64_t removed_files;
};
/* The first `erased_versions` commits go whatever their age, except that the newest one always
 * stays. NOT_FOUND: there is no log. ILLEGAL_ARGUMENT. */
status delta_tidy(struct foreign_store *store, int64_t erased_versions, struct arena *arena,
                  struct diag *diag, struct delta_tidied *out);

/* checkpoint.c: writes a classic checkpoint, and _last_checkpoint. */
status delta_checkpoint_write(struct foreign_store *store, const struct delta_segment *segment,
                              const struct delta_state *state, struct arena *arena,
                              struct diag *diag, uint64_t *out_actions);
/* A checkpoint for a copy of the table. It and the text of _last_checkpoint go to another store. */
struct delta_checkpoint_copy {
    struct delta_copying *copying;
    struct foreign_store *store; /* NULL: nothing is written */
    struct str file, hint;
};
status delta_checkpoint_copy(struct foreign_store *store, const struct delta_segment *segment,
                             const struct delta_checkpoint_copy *copy, struct arena *arena,
                             struct diag *diag);
/* Whether a remove is young enough to keep its file and its vector. */
bool delta_remove_is_young(const struct foreign_store *store, const struct delta_state *state,
                           const struct json *removal);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * parts.h - lets other processes read the footers of a large import.
 *
 * The importer alone reads the log or the listing. It cuts a snapshot's new files into parts. A
 * helper turns a part into manifests, and the importer lists those in its snapshot. The importer
 * does each part that no helper finishes, so a helper's failure only costs time.
 */
#include "table/foreign/snapshot.h"

struct foreign_helpers {
    uint64_t part_files;
    /* *out_is_taken is false if enough parts are waiting. */
    status (*offer)(struct foreign_store *store, struct str part, struct diag *diag,
                    bool *out_is_taken);
    /* Waits for any part that was taken. It returns the helper's result, or else the part itself.
     * Both stay empty if no part is left. */
    status (*collect)(struct foreign_store *store, struct arena *arena, struct diag *diag,
                      struct str *out_result, struct str *out_part);
    /* Gives up the parts that were not collected. */
    void (*withdraw)(struct foreign_store *store);
};

/* For a helper. It stores the part's manifests, and writes their description to `out`. */
status foreign_part_run(struct foreign_store *store, struct str part,
                        foreign_read_vector *read_vector, struct diag *diag, struct buf *out);

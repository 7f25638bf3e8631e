/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * rewrite_manifests.h - lists the same files in fewer manifests, sorted by partition, so that
 * readers open only the manifests they need.
 *
 * The files' entries do not change, and good manifests stay. Rewriting a result again changes
 * nothing: each partition spec has as few manifests as the target size allows, and their ranges of
 * the first partition field overlap at most at the ends.
 */
#include "table/iceberg/snapshot_write.h"

enum { MANIFEST_TARGET_BYTES_DEFAULT = 8 << 20 };

struct rewrite_manifests {
    struct snapshot_base base;
    uint64_t target_bytes; /* commit.manifest.target-size-bytes */
    /* The memory for the decoded entries that one snapshot rewrites. A table with more takes
     * several snapshots. */
    uint64_t batch_bytes;
    const struct snapshot_property *properties; /* for the summary */
    size_t property_count;
};
struct rewritten_manifests {
    bool changed; /* false: nothing to improve; no other field is set */
    /* The paths of the removed manifests, and the new manifests. */
    struct str *replaced;
    size_t replaced_count;
    size_t dropped_count; /* of manifests without live files, if nothing else has changed */
    const struct manifest_file *created;
    size_t created_count;
    int64_t entries;
    bool is_all;        /* true: another call would change nothing; false: it may */
    bool gives_row_ids; /* to rows that are older than the table's upgrade to version 3 */
    struct snapshot_made made;
};
/* All results live in the arena. INVALID (for example, a manifest and its list count different
 * numbers of files), UNSUPPORTED, NOMEM, and the failures of the reader. */
status rewrite_manifests(const struct rewrite_manifests *request, struct lake_reader *reader,
                         struct arena *arena, struct diag *diag, struct rewritten_manifests *out);
/*
 * Repeats the rewrite after a commit conflict. The manifests of `before` are used again, and only
 * the list is new. `changed` is false when the table no longer has one of the replaced manifests,
 * or when its rows have received ids. Then start again with rewrite_manifests.
 */
status rewrite_manifests_again(const struct rewrite_manifests *request,
                               const struct rewritten_manifests *before, struct lake_reader *reader,
                               struct arena *arena, struct diag *diag,
                               struct rewritten_manifests *out);

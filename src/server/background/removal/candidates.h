/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * candidates.h - the files that a purge may delete: those in manifests that no other table or
 * snapshot has. Only these need to be looked for elsewhere, so an expiry's work follows what has
 * expired.
 *
 * In a large table a manifest is not read if it cannot list a candidate:
 *  - It has delete files, and no candidate is one. (One Puffin file may serve many partitions.)
 *  - It has data files of other partitions of the same spec, and is older than every candidate. A
 *    file that was added again, with whatever partition, is in a newer manifest. A candidate's
 *    partition counts only as far as the bounds of its columns prove it: an older entry of the same
 *    file may have the right one.
 */
#include "server/background/removal/name_filter.h"
#include "table/scan/filter.h"

struct candidate_manifest;
struct candidates {
    struct name_filter files; /* canonical names */
    bool is_empty;
    struct str table_uuid;   /* empty: every manifest is read */
    struct scan_specs specs; /* of that table */
    struct arena *arena;
    struct scan_range *ranges;       /* room for those of one manifest */
    struct candidate_manifest *data; /* a list */
    size_t data_count;
    int64_t oldest_data; /* sequence number */
    bool has_deletes;
};

void candidates_init(struct candidates *candidates, struct arena *arena, unsigned shrink);
void candidates_deinit(struct candidates *candidates);
/* Notes a manifest whose files the caller adds to `files`. INVALID, NOMEM. */
status candidates_add_manifest(struct candidates *candidates, const struct manifest_file *line,
                               struct str bytes, struct arena *scratch, struct diag *diag);
/* Whether a manifest of the table with this uuid may list a candidate. */
bool candidates_may_be_in(struct candidates *candidates, struct str table_uuid,
                          const struct manifest_file *line);

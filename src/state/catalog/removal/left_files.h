/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * left_files.h - tables that were dropped without a purge. Their files stay, and once their rows
 * are gone nothing else would name them. So the drop leaves a small record, by which an owner can
 * have the files purged later.
 *
 * There is no record if the files may belong to somebody else: to another catalog, to the writers
 * of another format, or to the same table after it was restored or registered again.
 */
#include "state/catalog/administration.h"

struct left_files {
    struct str uuid; /* of the table; it is the key of the record */
    uint64_t id;     /* of the dropped object */
    struct catalog_ident ident;
    struct str location, metadata_location;
    uint64_t dropped_ms;
    uint64_t bytes;      /* of its last snapshot, if the writer has counted them */
    uint64_t expires_ms; /* until then it can be restored; 0: its rows are gone. Not stored. */
};

/* Appends up to `max` struct left_files with a uuid above `after`. A record whose folder another
 * table has taken is left out, because its files are orphans of that table. *out_after is empty at
 * the end. */
status left_files_list(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                       struct str after, size_t max, struct buf *out, struct str *out_after);
/* NOT_FOUND. */
status left_files_get(struct catalog_context *context, uint32_t warehouse, struct str uuid,
                      struct left_files *out);
/*
 * Has the files purged. A table that can be restored keeps its time, and is purged after it. Any
 * other one needs the text of its metadata file, and is purged at once; with an empty text its
 * record is only forgotten. COMMIT_FAILED: its rows have gone since `seen` was read.
 */
status left_files_purge(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                        const struct left_files *seen, struct str metadata_file);

struct catalog__place;
/* Call it when a table is dropped without a purge. */
status left_files__note(struct catalog_context *context, const struct catalog__place *place,
                        uint64_t id);
/* Call it when a table is restored or registered. */
status left_files__forget(struct catalog_context *context, uint32_t warehouse, uint64_t id);

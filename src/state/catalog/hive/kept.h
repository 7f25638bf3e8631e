/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * kept.h - the files of dropped Hive tables and partitions, and of truncations, while they can be
 * restored.
 *
 * Every file in a Hive table's folder is data, so the files cannot wait there. Their leftover
 * (leftovers.h) moves them to _tarn/kept/<dropped object>/<stamp of the drop> in the warehouse.
 * There they have the paths that they had within their table's folder.
 *
 * K1  A file is deleted from its table's folder only when its copy is durable, or when its dropped
 *     object has ended.
 * K2  A restore copies the files back first, as a rename does (leftover_steps.c). One log entry
 *     then restores the rows and gives up the kept files. Until then it can be repeated.
 * K3  The entry that ends a dropped object writes the leftover of its kept files, and the object's
 *     drop job waits for that leftover. So a warehouse is not dropped before they are deleted.
 *
 * Nothing is kept below CLUSTER_VERSION_0_5_1.
 */
#include "state/catalog/administration.h"
#include "state/catalog/hive/leftovers.h"
#include "state/catalog/removal/owner.h"

#define KEPT_FOLDER MARKER_FOLDER "/kept"

/* catalog_undrop needs this in context->hive for an object with kept files, and is called twice.
 * If the first call has added to `copies`, the caller gives up its batch, finishes the leftovers at
 * `origins`, and reserves and makes the copies. The lists get their texts from `arena`. */
struct catalog_hive_return {
    struct arena *arena;
    uint64_t ticket;    /* for the copies */
    struct buf copies;  /* of struct catalog_leftover */
    struct buf origins; /* of struct str: folders from which files may still be on their way */
    bool has_copied;    /* This is the second call. */
    uint64_t files;     /* that were copied */
};

/* Where the files of a leftover must move, and for whom. *out is empty if they are to be
 * deleted. */
status catalog_kept_destination(struct catalog_context *context,
                                const struct catalog_leftover *leftover, struct str *out,
                                uint64_t *out_dropped);
/* Counts files that have arrived there. */
status catalog_kept_count(struct catalog_context *context, const struct catalog_leftover *leftover,
                          uint64_t files);
/* Whether a restore has left copies of the kept files that this leftover discards. */
status catalog_kept_has_copies(struct catalog_context *context,
                               const struct catalog_leftover *discarded, bool *out);
/* Appends sentences (struct str) that say how to bring back the Hive tables, partitions and rows
 * that the scope has lost since that time. */
status catalog_kept_name_losses(struct catalog_context *context, uint32_t warehouse,
                                const struct catalog_ident *scope, uint64_t since_ms,
                                struct buf *out);
/* Whether kept files of the object are still being deleted. */
status catalog_kept_is_pending(struct catalog_context *context, uint32_t warehouse, uint64_t id,
                               bool *out);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * sharers.h - tables that name files outside their own locations, as after add_files. No commit
 * tells that, so the meter notes it when it reads their manifests.
 *
 * A table is linked to each table in whose folder it has files, and to each other folder in which
 * it has some. Both directions have a row. Links stay until their table is gone: one too many costs
 * only a look at more manifests.
 */
#include "state/catalog/administration.h"

/* Stands for a folder that is no table's. `path` is that of a file below the warehouse. Folders of
 * partitions, and all below the third level, count as their parent. */
uint64_t sharers_folder(struct str path);
/* `other` is a table's id or a folder. *out_is_new: they were not linked before. */
status sharers_link(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                    uint64_t other, bool *out_is_new);
status sharers_forget(struct catalog_context *context, uint32_t warehouse, uint64_t table);
/* Appends the ids (uint64_t) of the other tables that are linked to this one or to its folders, and
 * that exist or can be restored. One may come twice. */
status sharers_of(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                  struct buf *out);
/* catalog_overlapping_tables for the meter. Borrowing is recorded only before a deletion, so the
 * meter needs its own links, too. */
struct catalog_drop_job;
status sharers_and_overlapping_tables(struct kv_reader *view, struct arena *arena,
                                      const struct catalog_drop_job *job, struct diag *diag,
                                      struct catalog_drop_job **out, size_t *out_count);

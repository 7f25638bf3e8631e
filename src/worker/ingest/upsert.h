/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * upsert.h - replaces and deletes the rows of one table by their key, without equality deletes.
 *
 * An index on the worker's disk says at which position of which file the row of each key is. The
 * table is the truth: the index follows the table's snapshots, and is made anew from them.
 *
 * For each commit: upsert_put and upsert_delete in the order of the messages, upsert_prepare for
 * each attempt to commit, and upsert_committed once. After any other failure than that of the
 * commit itself, or to forget what was not committed, the caller closes it.
 */
#include "table/writer/rows.h"
#include "worker/snapshot_commit.h"

struct upsert;
/* `key` has the names of top-level columns and must outlive the result. The index lies in a folder
 * of its own below the task's scratch folder. Reads nothing yet. `memory_bytes` is for the index;
 * manifests and deleted rows may take as much again, or a quarter of the task's memory. */
status upsert_open(struct worker_task *task, const struct json *key, uint64_t memory_bytes,
                   struct diag *diag, struct upsert **out);
void upsert_close(struct upsert *upsert); /* may be NULL */

/* `key` is from rows_key; `number` is that of the row in its batch. Every row of the batch is
 * put, in their order. */
status upsert_put(struct upsert *upsert, struct str key, uint32_t number, struct diag *diag);
status upsert_delete(struct upsert *upsert, struct str key, struct diag *diag);
/* The memory that the changes since the last commit take. */
uint64_t upsert_pending_bytes(const struct upsert *upsert);

/*
 * Completes a snapshot on top of the table's current one. The caller has added the manifest of the
 * files in `made`, which may have none. This brings the index up to the table, stores the delete
 * files, adds their manifests, and keeps or rewrites all manifests of the parent.
 * `out_deleted`: the number of rows that the snapshot deletes.
 *
 * Another call says that the last attempt was refused, and removes its delete files. So it must not
 * follow a commit whose outcome is unknown. UNSUPPORTED: format version 1, equality deletes.
 * NOSPACE: the index does not fit into the scratch folder.
 */
status upsert_prepare(struct upsert *upsert, const struct remote_table *table,
                      const struct rows_made *made, struct snapshot_writer *writer,
                      struct diag *diag, uint64_t *out_deleted);
/* The snapshot of the last upsert_prepare is committed. `made` is the same. */
status upsert_committed(struct upsert *upsert, const struct rows_made *made, struct diag *diag);

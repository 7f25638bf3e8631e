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
#include "worker/ingest/live_files.h"

struct upsert;
/* `key` has the names of top-level columns and must outlive the result. The index lies in a folder
 * of its own below the task's scratch folder. Reads nothing yet. `memory_bytes` is for the index;
 * manifests and deleted rows may take as much again, or a quarter of the task's memory. */
status upsert_open(struct worker_task *task, const struct json *key, uint64_t memory_bytes,
                   struct diag *diag, struct upsert **out);
void upsert_close(struct upsert *upsert); /* may be NULL */

/* All may be NULL. */
struct upsert_hooks {
    /* Computes a row's key from the columns that `key` names, which must have these types. A row
     * for which it writes nothing has no key. */
    status (*key_of)(void *context, const struct engine_cell *cells, struct diag *diag,
                     struct buf *out);
    const enum schema_type *types;
    /* Reading the keys of so many rows takes a while. */
    void (*is_slow)(void *context, const struct remote_table *table, uint64_t rows);
    void *context;
};
/* Before the first use. */
void upsert_set_hooks(struct upsert *upsert, struct upsert_hooks hooks);

/* `key` is from rows_key; `number` is that of the row in its batch. Every row of the batch is
 * put, in their order. */
status upsert_put(struct upsert *upsert, struct str key, uint32_t number, struct diag *diag);
/* As upsert_put, but the earlier rows of the key stay. */
status upsert_add(struct upsert *upsert, struct str key, uint32_t number, struct diag *diag);
status upsert_delete(struct upsert *upsert, struct str key, struct diag *diag);
/* Forgets the changes since the last commit. No attempt may have been made with them. */
void upsert_forget(struct upsert *upsert);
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
/* The sum of table_place_print of the table's rows that the last upsert_prepare deletes. */
uint64_t upsert_deleted_print(const struct upsert *upsert);

/* --- between commits: the rows that the table has --- */

/* Brings the index up to the table, which must stay loaded for upsert_find and upsert_rows. */
status upsert_follow(struct upsert *upsert, const struct remote_table *table, struct diag *diag,
                     struct table_list *out);
struct live_files *upsert_rows(struct upsert *upsert);
/* The live rows that have a key. After upsert_prepare: those of its snapshot. */
uint64_t upsert_count(const struct upsert *upsert);
/* Whether the changes since the last commit delete a row of the table. */
status upsert_deletes_any(struct upsert *upsert, struct diag *diag, bool *out);
struct upsert_wanted {
    struct str key;
    const struct table_file *file; /* of one of the key's rows; NULL: it has none */
    uint32_t position;
};
/* Of equal keys only one is found. */
status upsert_find(struct upsert *upsert, struct upsert_wanted *wanted, size_t count,
                   struct diag *diag);

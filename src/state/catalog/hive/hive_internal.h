/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * hive_internal.h - where the rest of the catalog calls this folder, and what its files share.
 *
 * A Hive table has an id like any table, so grants, conditions and drop jobs treat it as one. Its
 * name is a row of another kind, which Iceberg's API does not see. Its rows, below T <id>:
 *
 *   H            Thrift's Table without its names        p      its parameters, as JSON
 *   V            u64le: its version                      I      the same + 1, after its last import
 *   P <name>     a partition: {storage u64le, name text (empty unless the key has only a hash of
 *                it), path text, Thrift's fields}
 *   S <u64>      a storage that partitions share: {base text, Thrift's fields without location}
 *   N <u64>      u64le: how many partitions have it
 *   C <hashes>   the statistics of a column (statistics.c)
 *
 * A partition lies at `path` if it has no base, at base/name if it has no path, and else at
 * base/path. So a table moves by a change of its few storages.
 */
#include "state/catalog/administration.h"
#include "state/catalog/hive/hive.h"
#include "state/catalog/operations.h"

struct table_edit;

/* --- tables.c --- */

OPERATION(hive__operate);
/* Remembers the present version of a table of any kind as the one that an import has left. */
status hive__note_import(struct catalog_context *context, uint32_t warehouse, uint64_t id);
/* Removes the Hive table that a registration replaces. */
status hive__give_way(struct catalog_context *context, const struct catalog__place *place);
/* COMMIT_FAILED, which makes the caller look again. */
status hive__stale(struct catalog_context *context);

/* The definition of a table by its id, in the arena. */
status hive__read_table(struct catalog_context *context, uint32_t warehouse, uint64_t id,
                        struct catalog_hive_table *out);
/* Also makes the leader look again for the files that the table borrows. */
status hive__raise_version(struct catalog_context *context, uint32_t warehouse, uint64_t id);
/* Gives a table and its partitions the new location in context->hive, to which its files were
 * copied. */
status hive__move_rows(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                       const struct catalog_hive_table *table);

/* --- dropped.c --- */

/* Takes the rows of a table that has lost its name: at once, or after the undrop time. With
 * `is_forced` they stay only for the history window. */
status hive__put_dropped(struct catalog_context *context, const struct catalog__place *place,
                         struct catalog_dropped *dropped, bool is_forced);
status hive__end_dropped(struct catalog_context *context, const struct catalog_dropped *dropped);
/* The folder of a dropped table, and whether another table has it now. */
status hive__dropped_folder(struct catalog_context *context,
                            const struct catalog_warehouse *warehouse, uint64_t id, struct str *out,
                            bool *out_is_taken);

/* --- dropped_parts.c --- */

/* These two surround a change of a table. If it drops partitions or truncates, the table must not
 * be protected, and `loss` becomes the dropped object that gets the rows. Its id is 0 if nothing is
 * kept. */
status hive__begin_loss(struct catalog_context *context, const struct catalog__place *place,
                        const struct catalog_hive_table *table, struct catalog_dropped *out);
status hive__end_loss(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                      struct catalog_dropped *loss);

/* --- restore_table.c, restore_parts.c --- */

/* Creates the database of a dropped table again, if it was dropped too. */
status hive__restore_database(struct catalog_context *context,
                              const struct catalog_warehouse *warehouse,
                              const struct catalog_dropped *dropped);
/* ALREADY_EXISTS: another table has its folder now. */
status hive__restore(struct catalog_context *context, const struct catalog__place *place,
                     const struct catalog_dropped *dropped);
/* Restores dropped partitions or a truncation. *out_ident is the present name of its table. */
status hive__restore_part(struct catalog_context *context,
                          const struct catalog_warehouse *warehouse,
                          const struct catalog_dropped *dropped, const struct catalog_ident *wanted,
                          struct catalog_ident *out_ident);

/* --- kept.c --- */

/* Whether files and partitions that are dropped now can be restored. */
status kept__is_wanted(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                       bool *out);
/* Writes a leftover whose files are kept for `dropped`. With NULL they are deleted. */
status kept__leave(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                   struct catalog_dropped *dropped, struct catalog_leftover *left);
/* Whether this restore only finds out which files must be copied back. */
bool kept__is_planning(const struct catalog_context *context,
                       const struct catalog_dropped *dropped);
/* Plans the copies of the files that were at `path` in the table's folder `old_top`, or takes them
 * if they are made. The table's folder is now `top`. */
status kept__return(struct catalog_context *context, const struct catalog_dropped *dropped,
                    struct str old_top, struct str top, struct str path);
/* After all copies are taken. ILLEGAL_ARGUMENT: kept files are missing. */
status kept__end_return(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                        const struct catalog_dropped *dropped);
status kept__discard(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                     const struct catalog_dropped *dropped);

/* --- rest.c --- */

/* If a request with x-hive=true names a Hive table, this sets request->hive. */
status hive__take_request(struct catalog_context *context,
                          const struct catalog_warehouse *warehouse,
                          struct catalog_request *request);
status hive__describe(struct catalog_context *context, const struct catalog_hive_table *table,
                      struct catalog_response *out);

/* --- statistics.c, functions.c --- */

status hive__put_statistics(struct catalog_context *context,
                            const struct catalog_hive_table *table);
/* Deletes those of a partition, or with an empty name those of the table. Unless `to` is NULL, its
 * partition `heir` gets them. */
status hive__drop_statistics(struct catalog_context *context,
                             const struct catalog_hive_table *table, struct str partition,
                             const struct catalog_hive_table *to, struct str heir);
status hive__change_function(struct catalog_context *context, const struct catalog__place *place);

/* --- leftover_steps.c --- */

/* Fails like hive__stale while a leftover lies at, in or around a location of the request. */
status hive__need_clear(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                        struct str location);
/* Makes the copies of a move the table's files, if the request has any. */
status hive__take_copies(struct catalog_context *context);

/* --- names.c --- */

/* 0 deletes the name. */
status hive__set_name(struct catalog_context *context, const struct catalog__place *place,
                      uint64_t id);
/* ILLEGAL_ARGUMENT: Hive's clients could not ask for the name. */
status hive__check_name(struct catalog_context *context, const struct catalog_ident *ident);
status hive__get_number(struct catalog_context *context, const struct key *key, uint64_t *out);
/* 0 deletes the row. */
status hive__put_number(struct catalog_context *context, const struct key *key, uint64_t number);

/* --- partitions_read.c --- */

struct key hive__partition_key(const struct catalog_hive_table *table, struct str name);
struct key hive__storage_key(const struct catalog_hive_table *table, enum key_part part,
                             uint64_t id);

/* --- partitions.c --- */

status hive__change_partitions(struct catalog_context *context,
                               const struct catalog_warehouse *warehouse,
                               struct catalog_hive_table *table, struct catalog_dropped *loss);
/* Adds or replaces a partition that was read from any table, and checks nothing. */
status hive__put_partition(struct catalog_context *context,
                           const struct catalog_warehouse *warehouse,
                           struct catalog_hive_table *table,
                           const struct catalog_hive_partition *partition, struct str location);
/* Gives the partitions the location or the columns of context->hive->table. */
status hive__follow_table(struct catalog_context *context,
                          const struct catalog_warehouse *warehouse,
                          const struct catalog_hive_table *table);

/* --- versions.c: a commit of an Iceberg table, with or without a file of the client --- */

/* Before the updates. */
status hive__begin(struct table_edit *edit);
/* After them. */
status hive__take_file(struct table_edit *edit);

/* --- locks.c --- */

/* HELD while a client of Hive's API has just locked the table's name. */
status hive__wait_for_lock(struct catalog_context *context, const struct catalog__place *place);

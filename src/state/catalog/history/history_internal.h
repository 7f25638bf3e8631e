/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * history_internal.h - what the files of this folder share, and where the catalog calls them.
 */
#include "state/catalog/history/history.h"
#include "state/catalog/table/table.h"

/* --- history_rows.c --- */

enum { HISTORY_STAMP_SIZE = 8, HISTORY_HOUR_MS = 3600 * 1000 };

/* The last stamp of a millisecond. */
static inline hlc_stamp history__end_of(uint64_t ms)
{
    return (hlc_stamp){hlc_at_ms(ms + 1).value - 1};
}
/* What the keys of all history rows of a row begin with. False: the key would be too long. */
bool history__prefix(struct str row, struct key *out);
/* A key that is not above the history rows of any row from `row` on. `row` may be a prefix. */
struct key history__bound(struct str row);
/* Reads the key and the value of a history row. `out_row` is the key that it is about. CORRUPT. */
status history__read(struct str key, struct str value, struct diag *diag, struct key *out_row,
                     struct history_row *out);
/* Writes a history row, also over one that exists. */
status history__put(struct catalog_context *context, struct str key, const struct history_row *row);
/* Calls `visit` for the history rows of a row after `from`, up to `to`, until it sets
 * *out_is_enough. The row's texts are valid during the call. */
typedef status history_visit(void *user, const struct history_row *row, bool *out_is_enough);
status history__each(struct catalog_context *context, const struct key *row, hlc_stamp from,
                     hlc_stamp to, history_visit *visit, void *user);
/* The value of a row that was kept by history_keep_row, at the moment. */
status history__value(struct catalog_context *context, const struct key *row, hlc_stamp moment,
                      struct str *out, bool *out_found);
/* The user that makes the context's change; empty without access control. */
struct str history__user(const struct catalog_context *context);
/* The same, or else the program. */
struct str history__author(const struct catalog_context *context);
/* Notes for history_diff that the object with this name row changes now. */
status history__note_name(struct catalog_context *context,
                          const struct catalog_warehouse *warehouse, const struct key *name_row);
/* Call it before the row of a name or of a namespace is written or deleted. */
status history__keep_name(struct catalog_context *context,
                          const struct catalog_warehouse *warehouse, const struct key *name_row);
status history__note_place(struct catalog_context *context, const struct catalog__place *place,
                           enum catalog_object kind);

/* moment.c: fails with what to do unless the warehouse keeps history. */
status history__need(struct catalog_context *context, const struct catalog_warehouse *warehouse);

/* --- moves.c --- */

/* Call it before a table or view gets the name of `place`, or loses it. */
status history__keep_move(struct catalog_context *context, const struct catalog__place *place,
                          uint64_t object, bool arrives);
struct key history__move_key(uint32_t warehouse, uint64_t object);
struct history_move {
    uint64_t from, to; /* namespaces; 0: the object has no name */
    bool is_adoption;  /* the table takes the place of a Hive table */
};
/* The first move after the moment. */
status history__first_move(struct catalog_context *context, uint32_t warehouse, uint64_t object,
                           hlc_stamp moment, struct history_move *out, bool *out_found);
/* Whether a namespace of the moment is `outer`, or lies in it. Each lies in the warehouse, 0. */
status history__is_within(struct catalog_context *context, uint32_t warehouse, hlc_stamp moment,
                          uint64_t inner, uint64_t outer, bool *out);

/* --- table_versions.c --- */

/* Call it before the edit writes its header. */
status history__keep_header(struct table_edit *edit);

struct history_table {
    uint32_t warehouse;
    uint64_t id;
    bool is_gone; /* its rows are deleted, or are being deleted; nothing below is set then */
    struct table_header then, now;
};
/* Fills the members behind `id`. Texts are in the arena. */
status history__table_at(struct catalog_context *context, hlc_stamp moment,
                         struct history_table *table);
/* Whether the table had the snapshot at the moment, and still has it. */
status history__has_snapshot(struct catalog_context *context, const struct history_table *table,
                             int64_t id, bool *out);
/* Whether the object's rows are deleted, or are being deleted. */
status history__is_gone(struct catalog_context *context, uint32_t warehouse,
                        enum catalog_object kind, uint64_t id, bool *out);

/* --- past_scan.c --- */

/* Scans rows of one kind that were kept by history_keep_row, as they were at the moment. */
status history__scan(struct kv_reader *view, struct arena *arena, hlc_stamp moment, struct str from,
                     struct str to, struct diag *diag, struct kv_cursor **out);
/* Appends a struct table_ref for each branch and tag of the moment, ordered by name. Their
 * snapshots may have expired. */
status history__refs(struct catalog_context *context, const struct history_table *table,
                     hlc_stamp moment, struct buf *out);

/* --- point_rows.c, kept.c --- */

struct key point__key(uint32_t warehouse, struct str name);
status point__put(struct catalog_context *context, uint32_t warehouse, const struct point *point);
bool point__names(const struct point *point, uint64_t object);
/* Lets the leader look for what a point that has gone has kept (tend.c). */
struct key point__gone_key(uint32_t warehouse);

/* The oldest point that covers the object, with only its name; NULL: none. */
status points__keeper(struct catalog_context *context, struct point_object object,
                      const struct point **out);
/* Before an edit removes a snapshot. ILLEGAL_ARGUMENT, or COMMIT_FAILED for tarn's own expiry: a
 * point keeps it. */
status points__check_removal(struct table_edit *edit, int64_t id);
/* Takes the metadata files that points keep out of the list. */
status points__spare_files(struct table_edit *edit, struct str *files, size_t *count);
/* Before a drop that does not ask the catalog to purge. DENIED: see `allows_engine_drops`. */
status points__check_drop(struct catalog_context *context, const struct catalog_request *request,
                          const struct catalog__place *place, uint64_t table);

/* --- gaps.c --- */

/* HISTORY_GONE: the warehouse was a loading standby after the entry with this stamp. */
status history__refuse_gap(struct catalog_context *context,
                           const struct catalog_warehouse *warehouse, hlc_stamp stamp);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * history.h - a warehouse as it was after an earlier log entry.
 *
 * A change of a name, a namespace, a table, a view or an offset leaves a history row with the value
 * that it has replaced, under the stamp of its log entry. The value at a moment is therefore in the
 * first history row after that moment. If there is no such row, it is the present value.
 */
#include "state/catalog/history/points.h"

#define HISTORY_DEFAULT_MS (UINT64_C(5) * 24 * 3600 * 1000)
#define HISTORY_MS_MAX (UINT64_C(3660) * 24 * 3600 * 1000)
#define HISTORY_NOW ((hlc_stamp){UINT64_MAX})

/* --- moments (moment.c) --- */

/* The state after the last entry whose stamp is not above `stamp`. */
struct history_moment {
    hlc_stamp stamp;
    const struct point *point; /* NULL: the moment was given as a time */
    /* The text that means this moment for ever: unix milliseconds, or NAME~STAMP. A name alone
     * could later belong to another point. It needs no escapes in a URL. */
    struct str pinned;
    /* The view has no later entry, so entries before this moment may still be on their way. A read
     * could then see half of what the next read sees. history_settle ends that. */
    bool is_open;
};

/* Splits "lake@TIME" or "lake@NAME". False: the text has no '@'. */
bool history_name_split(struct str text, struct str *out_warehouse, struct str *out_moment);
/*
 * Reads a time (RFC 3339 with a zone, or unix milliseconds) or the name of a point. `now_ms` is the
 * log's present time; context->stamp is that of the view. HISTORY_GONE: the time is before the
 * history window, and the message names the earliest time. ILLEGAL_ARGUMENT: the text is no moment,
 * or a time in the future. NOT_FOUND: there is no such point.
 */
status history_moment_find(struct catalog_context *context,
                           const struct catalog_warehouse *warehouse, struct str text,
                           uint64_t now_ms, struct history_moment *out);
/* Writes MS~N, which history_moment_find reads as exactly this entry of the log. */
status history_moment_text(struct catalog_context *context, hlc_stamp stamp, struct str *out);
/* The earliest time that can be read; 0: the warehouse keeps no history. */
uint64_t history_earliest_ms(const struct catalog_warehouse *warehouse, uint64_t now_ms);
/* Writes a row, so that the log gets an entry. No moment before that entry is open any more. */
status history_settle(struct catalog_context *context, uint32_t warehouse);

/* gaps.c: from this entry on no time can be read, or times can be read again. */
status history_mark_gap(struct catalog_context *context, uint32_t warehouse, bool begins);

/* --- reading (past_reader.c, moves.c) --- */

/*
 * A reader with the namespaces, names, tables and views of the moment, as far as its point covers
 * them. It has no Hive tables. All other rows, such as grants, are today's. Snapshots that have
 * expired since are left out. A read of a table whose current snapshot is among them, or whose rows
 * are gone, fails with HISTORY_GONE. context->view and the arena must outlive the reader.
 */
status history_reader_open(const struct catalog_context *context, uint32_t warehouse,
                           const struct history_moment *moment, struct kv_reader **out);
/*
 * For access control, with today's view. If the table or view has moved to another namespace since
 * the moment, *out has the ids of the namespaces that contain it now, or did when it was dropped,
 * from the top. `out_ids` has room for CATALOG_NAMESPACE_LEVELS_MAX.
 */
status history_moved_to(struct catalog_context *context, uint32_t warehouse, uint64_t object,
                        hlc_stamp since, uint64_t *out_ids, size_t *out_count, bool *out_has_moved);

/* Appends the id (uint64_t) of each table that has had the name, as far as the history reaches. */
status history_tables_named(struct catalog_context *context, uint32_t warehouse,
                            uint64_t namespace_id, struct str name, struct buf *out);
/* Whether the table or view has ever left this namespace, or one that was below it. */
status history_was_within(struct catalog_context *context, uint32_t warehouse, uint64_t object,
                          uint64_t outer, bool *out);

/* When the table or view was created; 0: before the history begins. */
status history_created_ms(struct catalog_context *context, uint32_t warehouse, uint64_t object,
                          uint64_t *out);

/* --- history rows (history_rows.c) --- */

static inline bool history_is_kept(const struct catalog_warehouse *warehouse)
{
    return warehouse->history_since_ms != 0;
}
/*
 * Call it before a row of the warehouse is written or deleted. Its key has a u64 behind its kind.
 * `before` is what a reader of the past needs of the row, in any form; NULL: there was no row. Only
 * the first call of a log entry counts. Does nothing if the warehouse keeps no history.
 */
status history_keep(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                    const struct key *row, const struct str *before);
/* The same with the row's present value. */
status history_keep_row(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                        const struct key *row);

struct history_row {
    bool has_changed; /* since the moment; the other members are set only then */
    bool was_there;
    hlc_stamp stamp;   /* of the first change */
    struct str by;     /* who made the change; several names are separated by '\n' */
    struct str before; /* borrowed from the view */
};
status history_find(struct catalog_context *context, const struct key *row, hlc_stamp moment,
                    struct history_row *out);

/* --- the leader's work (tend.c) --- */

/* Whether history_tend has work that should not wait for its next round: the history must begin,
 * or a point has expired or was dropped. */
status history_is_due(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                      uint64_t now_ms, bool *out);
/* The time between two rounds of history_tend. */
uint64_t history_round_ms(const struct catalog_warehouse *warehouse);

/* How far a round has come. It begins as zeros. */
struct history_round {
    uint32_t stage;
    struct key at;
    bool is_done;
};
/*
 * One bounded step of a round: begins the history, removes expired points, lets go of the dropped
 * tables that they kept, and deletes the history rows that no moment needs. The batch may stay
 * empty. The caller repeats it with `*out` until out->is_done. NO_SUCH_WAREHOUSE.
 */
status history_tend(struct catalog_context *context, struct str warehouse,
                    const struct history_round *round, struct history_round *out);

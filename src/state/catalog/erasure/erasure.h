/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * erasure.h - the records of erasures, and the marks on their tables. README.md has the model.
 */
#include "state/catalog/administration.h"
#include "table/iceberg/erased.h"

#define ERASURE_DAY_MS (UINT64_C(24) * 3600 * 1000)
#define ERASURE_WITHIN_DEFAULT_MS (30 * ERASURE_DAY_MS)
#define ERASURE_WITHIN_MS_MAX (90 * ERASURE_DAY_MS)
/* For so long after it was due, a standby that was away still learns of an erasure. */
#define ERASURE_MEMORY_MS (90 * ERASURE_DAY_MS)
enum { ERASURE_TABLES_MAX = 10000, ERASURE_FILTER_BYTES_MAX = 1 << 20, ERASURE_COLUMNS_MAX = 64 };

/* The numbers of these three are not stored; their names are. */
enum erasure_state { ERASURE_PLAN, ERASURE_RUNNING, ERASURE_COMPLETE, ERASURE_CANCELLED };
enum erasure_role { ERASURE_OF_TABLE, ERASURE_OF_COPY, ERASURE_OF_REJECTED };
enum erasure_step {
    ERASURE_SURVEY,
    ERASURE_PLANNED,
    ERASURE_ERASE,
    ERASURE_WAIT,
    ERASURE_PURGE,
    ERASURE_CUT,
    ERASURE_SWEEP,
    ERASURE_CHECK,
    ERASURE_DONE,
    ERASURE_GIVEN_UP
};
const char *erasure_state_name(uint64_t state);
const char *erasure_role_name(uint64_t role);
const char *erasure_step_name(uint64_t step);

struct erasure {
    uint64_t id; /* the time of its plan, so that it means the same in another cluster */
    uint32_t warehouse;
    uint64_t state;
    bool is_foreign;     /* This cluster knows it only from a mark. */
    struct str by;       /* empty: access control was off */
    struct str filter;   /* sealed; empty once it has ended */
    struct str columns;  /* JSON: the names of the filter's columns */
    struct str notes;    /* JSON: sentences about tables that it cannot reach */
    uint64_t started_ms; /* 0: it is only a plan */
    uint64_t due_ms;     /* From then on, whatever still has the rows is given up. */
    uint64_t deadline_ms, ended_ms;
    uint64_t open_items;
};

struct erasure_place {
    uint32_t warehouse;
    uint64_t table;
};

struct erasure_item {
    uint64_t erasure;
    struct erasure_place place;
    struct str name; /* JSON with "namespace" and "table", as it was last seen */
    struct str uuid, location;
    uint64_t role, step;
    bool is_blind;    /* It gets no filter, so it is neither rewritten nor scanned. */
    bool is_unmarked; /* It has joined blind as a dropped table, so its branches have the rows. */
    bool is_dropped;  /* when it was last seen */
    bool may_purge;   /* It was dropped when the plan was made, so the user has agreed to that. */
    bool was_kept;    /* Its drop would have left its files, but for the erasure. */
    /* JSON: a schema with the top-level fields that the filter uses. Its member "dropped" has the
     * schemas of struct scan_dropped. */
    struct str fields;

    uint64_t task;    /* that works on the step; 0: none */
    uint64_t next_ms; /* when to look at it again; 0: at once, and again and again */
    uint64_t tries;   /* of this step, or of the last steps together */
    struct str problem;

    struct str ranges;       /* of the snapshots that have the rows, as in erased.h */
    struct str found;        /* JSON: the result of the last task of a worker */
    uint64_t since_ms;       /* From then on, no branch has had the rows. */
    uint64_t marked_due_ms;  /* as the table's mark has it; 0: the table has none yet */
    uint64_t delta_versions; /* that its Delta log had then; 0: it had no log */
    uint64_t free_ms;        /* when it was first seen without such snapshots */
    uint64_t purged_through; /* the id of the newest expired snapshots that `purge` waits for */
    uint64_t erased_rows, rewritten_files, rewritten_bytes;
    uint64_t outside_files; /* that had the rows, and that tarn does not delete */
    uint64_t ended_ms;
};
static inline bool erasure_item_is_open(const struct erasure_item *item)
{
    return item->step < ERASURE_DONE;
}

/* --- erasure_rows.c. All results are in the context's arena. --- */

/* out->id is 0 if there is none. */
status erasure_get(struct catalog_context *context, uint64_t id, struct erasure *out);
status erasure_put(struct catalog_context *context, const struct erasure *erasure);
/* Appends up to `max` struct erasure with an id above `after`. */
status erasure_list(struct catalog_context *context, uint64_t after, size_t max, struct buf *out);
/* Deletes a plan with its items. */
status erasure_forget(struct catalog_context *context, uint64_t id);

/* out->erasure is 0 if there is none. */
status erasure_item_get(struct catalog_context *context, uint64_t erasure,
                        struct erasure_place place, struct erasure_item *out);
/* Writes the item, and counts it in `erasure->open_items`. The caller then writes the erasure. */
status erasure_item_put(struct catalog_context *context, struct erasure *erasure,
                        const struct erasure_item *item);
/* Appends a struct erasure_item for each table of the erasure. */
status erasure_items(struct catalog_context *context, uint64_t erasure, struct buf *out);
/* Fills the name, the uuid and the location of an item whose place is set. */
status erasure_item_describe(struct catalog_context *context, const struct catalog_ident *ident,
                             struct erasure_item *item);
status erasure_item_name(struct catalog_context *context, const struct erasure_item *item,
                         struct catalog_ident *out);

struct erasure_due {
    uint64_t erasure, task;
    struct erasure_place place;
    bool is_stuck; /* It has had a problem several times in a row. */
};
/* Appends a struct erasure_due for each open item whose time is `until_ms` or earlier. */
status erasure_due_items(struct catalog_context *context, uint64_t until_ms, struct buf *out);
/* Appends the id, as a uint64_t, of each erasure in which the table is open. */
status erasure_ids_of(struct catalog_context *context, struct erasure_place place, struct buf *out);
/* Has the leader look at the table's open items at once. */
status erasure_wake(struct catalog_context *context, struct erasure_place place);
/* Erases the table's rows again, after a commit that may have put its old files back. */
status erasure_repeat(struct catalog_context *context, struct erasure_place place);

/* --- limits.c: what an erasure cannot reach in one table --- */

enum { ERASURE_LIMIT_COUNT = 6 };
/* `found` is the parsed member of the item; it may be NULL. */
bool erasure_limit_applies(const struct erasure_item *item, const struct json *found, size_t limit);
/* The rest of a sentence that begins with the table's name. */
const char *erasure_limit_text(size_t limit);

/* --- mark.c --- */

struct table_edit;
/* *out is empty if the table has no mark. */
status erasure_mark_get(struct catalog_context *context, struct erasure_place place,
                        struct str *out);
/* Makes a version of the table whose mark has this entry. */
status erasure_mark_put(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                        const struct catalog_ident *ident, const struct erased_entry *entry);
/* Whether one of the marks names this snapshot of the edit's table. */
status erasure__names(struct table_edit *edit, struct str other_mark, int64_t snapshot, bool *out);
/* Both refuse what would bring erased rows back. */
status erasure__check_snapshot(struct table_edit *edit, const struct json *snapshot);
status erasure__check_branch(struct table_edit *edit, int64_t snapshot);
/* Gives the table the mark that comes with a copy or a metadata file. `replaced` has the properties
 * that it had, or those of the table whose place it takes; NULL: none. ILLEGAL_ARGUMENT: these name
 * a later erasure. */
status erasure__adopt(struct table_edit *edit, struct str mark, const struct json *replaced);

/* --- returns.c --- */

/* Refuses to restore a table whose rows could not be erased again. */
status erasure__check_undrop(struct catalog_context *context, struct erasure_place place);
/* Refuses metadata that would bring the erased rows of another table back. `replaced` is the table
 * whose place it takes; 0: none. */
status erasure__check_register(struct catalog_context *context,
                               const struct catalog_warehouse *warehouse,
                               const struct json *metadata, uint64_t replaced);
/* In a take-over, a moved table replaces its old self, which then joins the erasures that it has
 * missed. */
status erasure__join_replaced(struct catalog_context *context,
                              const struct catalog_warehouse *warehouse,
                              const struct json *metadata, uint64_t replaced);

/* --- follow.c --- */

/* Makes a blind item, unless the table has an open one. `item` has its place and its names. */
status erasure__join(struct catalog_context *context, const struct erased_entry *entry,
                     const struct erasure_item *item);
/* After the commit of a copy or a move: its target joins the open erasures of its source. */
status erasure_follow_copy(struct catalog_context *context, struct erasure_place from,
                           struct erasure_place to, const struct catalog_ident *name);
/* A dropped table gets no new version, so its standbys learn of its erasure from their listings. */
status erasure_tell_standbys(struct catalog_context *context, const struct erasure *erasure,
                             const struct erasure_item *item);
/* Writes what the standbys of a warehouse must know, as a JSON array. */
status erasure_describe_dropped(struct catalog_context *context, uint32_t warehouse,
                                struct json_writer *w);
/* At the standby: takes such an array, which may be NULL. */
status erasure_follow_dropped(struct catalog_context *context, uint32_t warehouse,
                              const struct json *told);

/* --- holders.c --- */

/* What has the rows, in the catalog. */
struct erasure_holders {
    struct buf snapshots; /* of int64_t, ascending */
    struct buf tags;      /* of struct catalog_expired_ref */
    struct buf branches;  /* likewise */
    struct buf points;    /* of const struct point * */
};
/* Reads the row of every snapshot, so it must not run on the core thread. */
status erasure_holders_find(struct catalog_context *context, const struct erasure_item *item,
                            uint64_t namespace_id, struct erasure_holders *out);
/* The ranges of the table's mark for this item, or else those of the item. */
status erasure_ranges_of(struct catalog_context *context, const struct erasure_item *item,
                         struct str *out);
/* Whether a branch has come to build on the item's snapshots, after the position `through`. */
status erasure_has_returned(struct catalog_context *context, const struct erasure_item *item,
                            uint64_t through, bool *out);
/* Removes the tags, and the first snapshots. *out_left is the number of the others. */
status erasure_give_up(struct catalog_context *context, struct str warehouse,
                       const struct catalog_ident *ident, const struct erasure_holders *holders,
                       size_t *out_left);
/* Ends the delay of the table's expired snapshots. *out_is_over: all their files are deleted. */
status erasure_purge_expired(struct catalog_context *context, struct erasure_item *item,
                             bool *out_is_over);
/* ILLEGAL_ARGUMENT, NOT_OWNER: tarn may not delete the table's files. */
status erasure_check_deletion(struct catalog_context *context,
                              const struct catalog_warehouse *warehouse, uint64_t table);

/* Whether the files of a dropped table go with it, or could. */
status erasure_can_purge(struct catalog_context *context, const struct catalog_dropped *dropped,
                         struct str uuid, bool *out);
/* Decides whether the files of a dropped table go with it. */
status erasure_set_purge(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                         const struct erasure_item *item, bool purge);
/* Purges it now, whatever keeps it. */
status erasure_end_dropped(struct catalog_context *context, const struct catalog_dropped *dropped);

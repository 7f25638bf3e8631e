/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * draft.h - an Iceberg table in memory that takes one Delta commit after the other. It gathers the
 * updates that make the same changes in a catalog.
 *
 * After a failure a draft cannot go on.
 */
#include "table/delta/columns.h"
#include "table/parquet/metrics.h"

/* In the summary of each snapshot that a Delta commit has made. */
#define DELTA_SUMMARY_VERSION "delta-log.version"

struct delta_draft {
    struct foreign_store *store;
    struct arena *arena; /* for all that is here */
    struct diag *diag;
    bool is_checked; /* a client is committing: what is unusual is refused, and not read past */
    /* Of a table in another format (foreign.h): what its next snapshot has in its summary. */
    struct snapshot_property foreign;

    struct table table; /* it has no `snapshots`, only the current one */
    struct delta_state state;
    struct foreign_columns columns;
    const struct json *mapping;
    struct metrics_plan plan;
    const struct spec *spec; /* of the files that Delta's writers add */

    /* Lists of updates (settings.h): those that the writer has asked for, and those that are only
     * needed to show its files as Iceberg. */
    struct buf updates, own_updates;
    struct buf snapshots; /* the new ones, a comma before each */
    bool has_other_ids;   /* why it has failed (struct foreign_binding) */
};

/* Continues `table`, whose log has `state`; NULL: it has none. The caller has set the members above
 * `table`. */
status delta_draft_open(struct delta_draft *draft, const struct table *table,
                        const struct delta_state *state);
/* Begins a table in the store's location, without columns. */
status delta_draft_create(struct delta_draft *draft, struct str uuid, int32_t format_version);

/* Takes the definition in draft->state, where it differs from `before`. *out_is_new: the files
 * must be described anew, because Iceberg's schemas cannot change in this way. */
status delta__define(struct delta_draft *draft, const struct delta_state *before, bool *out_is_new);

/* What a commit says about itself. */
struct delta_commit_info {
    int64_t timestamp_ms;    /* 0: none */
    int64_t in_commit_ms;    /* inCommitTimestamp, if the first action has one; else 0 */
    size_t definition_count; /* protocol and metaData actions */
};
void delta_note_info(const struct delta_action *action, struct delta_commit_info *info);

/*
 * commit.c: takes the commit with the segment's version, from the file at `location`. The rest of
 * the segment is only found and read if all files must be described anew.
 * ILLEGAL_ARGUMENT: it cannot be shown as Iceberg. UNPROCESSABLE: it does not fit the files of the
 * table. NOT_FOUND: a file is missing.
 */
status delta_draft_commit(struct delta_draft *draft, const struct delta_segment *segment,
                          struct str location);
/* Replaces the table's definition and all its files by those of the segment's version. */
status delta_draft_rebuild(struct delta_draft *draft, const struct delta_segment *segment,
                           int64_t timestamp_ms);

/* --- documents.c --- */

/* The commit that makes the draft of `table`, which it was opened with. */
status foreign_draft_write_commit(const struct delta_draft *draft, const struct table *table,
                                  struct str *out);
/* Appends a member of an object, after a comma. */
void foreign_write_property(struct buf *out, struct str name, struct str value);
/* Stores the first metadata file of a draft that was created. `properties` has such members. */
status foreign_draft_write_metadata(const struct delta_draft *draft, const struct buf *properties,
                                    struct str *out_location);

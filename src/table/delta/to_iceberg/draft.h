/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * draft.h - a draft (table/foreign/draft.h) that takes one Delta commit after the other.
 */
#include "table/delta/columns.h"
#include "table/foreign/snapshot.h"

/* In the summary of each snapshot that a Delta commit has made. */
#define DELTA_SUMMARY_VERSION "delta-log.version"

struct delta_draft {
    struct foreign_draft base;
    struct delta_state state;
    bool has_restore; /* One of its commits is a RESTORE. */
};

/* Continues `table`, whose log has `state`. */
status delta_draft_open(struct delta_draft *draft, const struct table *table,
                        const struct delta_state *state);
/* PyIceberg cannot write version 3, so only a variant or void column raises a new table to it. */
enum { DELTA_FORMAT_VERSION = 2 };
status delta_draft_create(struct delta_draft *draft, struct str uuid);
/* Takes the definition in draft->state, where it differs from `before`. *out_is_new: as
 * foreign_draft_define. */
status delta__define(struct delta_draft *draft, const struct delta_state *before, bool *out_is_new);

/* Begins the snapshot for the version in draft->state. Deinit it also after a failure. */
status delta_snapshot_init(struct foreign_snapshot *snapshot, struct delta_draft *draft);
/* Adds the file of an add action, with its vector. `known`: as in struct foreign_file. */
status delta_snapshot_add(struct foreign_snapshot *snapshot, const struct delta_action *add,
                          const struct data_file *known);

/* What a commit says about itself. */
struct delta_commit_info {
    int64_t timestamp_ms; /* 0: none */
    int64_t in_commit_ms; /* inCommitTimestamp, if the first action has one; else 0 */
    bool is_dynamic_overwrite, is_restore;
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

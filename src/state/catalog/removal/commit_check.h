/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * commit_check.h - stops a change until the files of the version that it makes current are checked.
 *
 * Evaluation must not read files. So it only notes each version that has a reason to be checked,
 * and fails with `is_waiting`. The caller has these versions checked
 * (server/background/stage/stage.h), and the request is evaluated again. This time it finds the
 * outcome, and goes on or fails with the refusal. A new snapshot without any reason is not noted,
 * and is checked after the answer.
 *
 * A table's mark remembers the events that give its commits a reason, such as a deletion of its
 * orphans. The mark changes with every deletion, so a commit never relies on a look that a deletion
 * has outdated.
 */
#include "base/hash_table.h"
#include "state/catalog/catalog.h"

/* How long the journal has a deletion, and how long commits are checked after it. */
#define DELETION_MEMORY_MS (UINT64_C(90) * 24 * 3600 * 1000)
#define COMMIT_REVIVE_PROPERTY "commit.revive-deleted-rows.enabled"
#define COMMIT_MISSING_PROPERTY "commit.missing-files.enabled"
#define COMMIT_REPEATED_PROPERTY "commit.repeated-files.enabled"

struct commit_check_mark {
    uint64_t search;  /* the last one that has deleted files; it names a version of their filter */
    uint64_t batches; /* counts the deletions of all searches */
    uint64_t at_ms;
    uint64_t unsure_until_ms; /* an interrupted search may still delete files until then */
    uint64_t expiry_ms;       /* when files of expired snapshots were last deleted */
    bool is_shared;           /* a search of another table in this place has deleted files, too */
    uint64_t narrowed_ms;     /* when the schema last became one that earlier rows may not fit */
    uint64_t name_rows;       /* how many rows of added names the table has (added_names.h) */
};

/* server/background/stage/checks.def says which checks each reason brings. */
enum check_reason {
    CHECK_LOST_ORPHANS = 1 << 0, /* A slow writer's files may have been deleted as orphans. */
    CHECK_BY_NAME = 1 << 1,      /* The table takes existing files, as by add_files. */
    CHECK_MOVED = 1 << 2,        /* A writer may not have noticed that the table has moved. */
    CHECK_REMOVES = 1 << 3,      /* The snapshot deletes or overwrites rows. */
    CHECK_VECTORS = 1 << 4,      /* It may lose a deletion vector. */
    CHECK_SPECS = 1 << 5,        /* It may put deletes into the wrong partition spec. */
    CHECK_REWRITE = 1 << 6,      /* A task rewrites files, itself or by an engine. */
    CHECK_APPEND_ONLY = 1 << 7,  /* Its writer may only append. */
    CHECK_NARROWED = 1 << 8,     /* Its writer may have used a schema that was undone since. */
    CHECK_RETURN = 1 << 9,       /* An older snapshot becomes current, or a table comes back. */
    CHECK_COMMITTED = 1 << 10,   /* It is committed already, so a finding refuses nothing. */
    CHECK_DELTA_LOG = 1 << 11,   /* Its files are read for the table's Delta log anyway. */
    CHECK_IMPORTED = 1 << 12     /* It is the first commit since the table's import. */
};

struct check_outcome {
    bool is_done;
    struct str finding;       /* the message of the refusal; empty: the version has passed */
    struct str append_defect; /* what the snapshot does besides appending */
    bool has_suspect;         /* a file exists, but a search that still runs may delete it */
    bool has_own_taken;       /* a file exists, but an expiry of this table may delete it */
    /* These are recorded with a new snapshot. A snapshot that has facts is never read again, so
     * they are given only together with all folders that it borrows. */
    struct str facts; /* as snapshot_facts_write gives them; empty: none */
    const struct str *folders;
    size_t folder_count;
    struct str names; /* as added_names_write gives them; empty: none */
};

/* A snapshot that is about to become part of a table or current, or one statistics file. */
struct checked_version {
    uint32_t warehouse;
    uint64_t table;
    uint32_t reasons;
    struct str location;      /* of the manifest list or the statistics; empty: there is no list */
    struct str base_location; /* of the base's list */
    /* The base is the parent, or for a return the snapshot that is current now. Both are NULL for
     * statistics, and if only access control has noted the version. */
    const struct json *snapshot, *base;
    bool is_statistics;
    /* Of the table. */
    struct str uuid, folder, moved_from, metadata_location;
    int32_t schema_id, spec_id;
    const struct json *schema, *specs;      /* only for the checks that need them */
    struct str mapping;                     /* the name mapping, likewise */
    const struct contested_name *contested; /* as the whole commit leaves the table */
    struct commit_check_mark mark;
    bool allows_missing, allows_repeats;
    bool needs_proof;  /* The writer is known to lose deletes, so a check must not be left out. */
    bool wants_filter; /* of deleted orphans, because a search is deleting files right now */

    struct checked_version *next;
    unsigned noted_in; /* the last evaluation that has wanted it */
    struct check_outcome outcome;
};

/* The caller sets the first members, and leaves the rest zero. It lives as long as the request. */
struct commit_check {
    struct arena *arena;
    bool is_for_task;    /* the writer has sent a task's fence */
    bool is_shared;      /* by the requests of a restore, which stops only after all of them */
    bool allows_missing; /* An owner wants a dropped table back even if files are missing. */

    bool is_waiting;
    unsigned evaluation;
    struct checked_version *first, *last;
    struct hash_table by_id; /* struct checked_version * */
};

/* Call it before each evaluation. */
void commit_check_begin(struct commit_check *check);
static inline bool commit_check_wants(const struct commit_check *check,
                                      const struct checked_version *version)
{
    return version->noted_in == check->evaluation && !version->outcome.is_done;
}
/* Notes a version, or finds it again. *out is its outcome, which is not done if it has to wait. */
status commit_check_note(struct commit_check *check, const struct checked_version *version,
                         struct diag *diag, const struct check_outcome **out);
/* The end of an evaluation that has given `result`. UNAVAILABLE: versions wait. */
status commit_check_end(struct commit_check *check, status result, struct diag *diag);

/* --- for the catalog --- */

/* Times that are too long ago are 0. */
status commit_check__get_mark(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                              struct commit_check_mark *out);
status commit_check__put_mark(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                              const struct commit_check_mark *mark);
/* A number that changes whenever files of the table are about to be deleted. HELD: they are being
 * deleted now. */
status commit_check__count_deletions(struct catalog_context *context, uint32_t warehouse,
                                     uint64_t table, uint64_t *out);
/* Called when `search` is about to delete orphans in the folder of its table. */
status commit_check__mark(struct catalog_context *context, const struct catalog_drop_job *search);
/* Called when a purge is about to delete files. It may be the purge of expired snapshots. */
status commit_check__mark_expiry(struct catalog_context *context,
                                 const struct catalog_drop_job *purge);
/* Called by a commit whose snapshot has a parent that the table does not have. COMMIT_FAILED. */
status commit_check__parent(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                            int64_t parent);
/* Called when the hold of a search ends although the search has not released it. */
status commit_check__distrust(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                              uint64_t until_ms);
/* A table that leaves the catalog with its files leaves its mark behind, for a table that is
 * registered with the same uuid. */
status commit_check__leave(struct catalog_context *context, uint32_t warehouse, uint64_t table);
status commit_check__inherit(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                             struct str uuid);

/* hold.c: as catalog_hold, but within the hold of the job `owner`, which must not release it before
 * the guest has finished. HELD: there is no such hold, or the two may share files. */
status catalog_join_hold(struct catalog_context *context, const struct catalog_drop_job *guest,
                         uint64_t owner);
/* hold.c, for a new leader: ends the holds that searches for orphans have left. Without a batch it
 * only looks for them. */
status catalog_end_holds_of_searches(struct catalog_context *context, bool *out_any);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * erase_internal.h - the state of one task tarn.erase-rows.
 */
#include "io/removal/name_set.h"
#include "worker/compact/compact_internal.h"
#include "worker/erase/erase_filter.h"

/* What is known about a file that could have the rows. */
struct erase_verdict {
    uint64_t rows;
    bool is_unread; /* It cannot be decoded, so it counts as having them. */
    bool is_gone;
};
static inline bool erase_has_rows(const struct erase_verdict *verdict)
{
    return verdict->rows > 0 || verdict->is_unread;
}

/* What is known about a manifest, or about all manifests of a snapshot. */
struct erase_sum {
    uint64_t rows;                /* that match, in its live data files */
    uint64_t all_rows, all_bytes; /* of its live data files */
    bool has_data;                /* A live data file has the rows. */
    bool has_keys;                /* A live equality delete file has them. */
    bool has_bounds;              /* The entry of a deleted file has their values. */
    bool may_have_bounds;         /* Such a file is gone, so nobody can tell. */
    bool is_lost;                 /* The manifest or the list is missing or damaged. */
};
static inline bool erase_sum_holds(const struct erase_sum *sum)
{
    return sum->has_data || sum->has_keys || sum->has_bounds || sum->is_lost;
}

/* A file that waits to be read. */
struct erase_candidate {
    struct str path;
    uint64_t bytes;
    struct str constants; /* as in struct engine_input */
    bool is_delete_file;
    struct erase_verdict verdict;
};

struct erase {
    struct worker_task *task;
    const struct json *order; /* the management API's object ErasureOrder */
    struct compact_job job;   /* has the table, its reader and the engine */
    struct compact_erasing erasing;
    struct erase_filter filter;

    struct hash_table verdicts;  /* struct erase_verdict, by path */
    struct hash_table manifests; /* struct erase_sum, by path */
    struct name_set referenced;  /* data and delete files, as the store spells them */
    struct name_set described;   /* likewise manifests, their lists and statistics */

    uint64_t files, unread_files, outside_files; /* of snapshots, with the rows */
    uint64_t position_files; /* entries of position delete files whose rows may match */
    bool is_among_strays;  /* The survey reads unreferenced manifests, whose files do not count. */
    bool has_other_format; /* A live data file that may have the rows is not Parquet. */
    uint64_t read_files, listed_files;
    uint64_t stray_files, opaque_files, other_files, guest_files;
    struct buf strays;    /* as erased_name_write gives them */
    uint64_t erased_rows; /* of main */
};

/* erase_files.c: sets the verdicts. A failure of the store is no verdict, and is returned. */
enum { ERASE_BATCH_FILES = 64 };
status erase_read_files(struct erase *self, struct erase_candidate *files, size_t count,
                        struct diag *diag);
/* Adds the matching live rows of a local file to `out`. Any thread. */
status erase_find_rows(struct erase *self, const struct engine_input *file,
                       const struct erase_view *view, struct diag *diag, struct positions *out);

/* erase_survey.c: these use the job's open view. `out` has a sum for each snapshot. */
status erase_survey(struct erase *self, const struct table_snapshot *snapshots, size_t count,
                    struct diag *diag, struct erase_sum *out);
/* Remembers a file of the table's metadata, so that it is not taken for an orphan. */
status erase_note_described(struct erase *self, struct str path, struct diag *diag);

/* erase_folders.c: searches the files that the survey of all snapshots has not seen. */
status erase_search_folders(struct erase *self, struct diag *diag);

/* How many partition fields show the value of one of the filter's columns. */
uint64_t erase_partition_columns(const struct erase *self);

#define ERASE_BY_ENGINE                                                                            \
    "Delete the rows and rewrite their files with an engine, and the erasure does the rest"
#define ERASE_NOT_PARQUET                                                                          \
    "A data file that may have the rows is not Parquet. Rewrite it as Parquet with an engine"
/* erase_branch.c. UNSUPPORTED: the table of the open view has a column that tarn cannot write. */
status erase_check_types(const struct erase *self, struct diag *diag);
/* Commits until the branch is free of the rows, and of the positions in `ranges`.
 * The job's view must be closed. */
status erase_clean_branch(struct erase *self, struct str branch, struct str ranges,
                          struct diag *diag);
/* Opens the job's view, and refuses a table that has taken the name of the erasure's one. The view
 * must be closed after a failure, too. */
status erase_open_view(struct erase *self, struct str branch, struct diag *diag);

/* erase_changes.c: if the table has a change data feed, stores these rows of the group's one file
 * as deleted rows of that feed. Any thread. */
status erase_write_changes(struct erase *self, const struct compact_made *made,
                           const struct engine_input *input, const struct positions *rows,
                           struct diag *diag);

/* erase_keys.c: writes the view's equality delete files again without the rows, for a commit. */
struct erase_keys {
    struct buf added;   /* of struct data_entry */
    struct buf removed; /* of struct replace_file */
};
status erase_rewrite_keys(struct erase *self, struct diag *diag, struct erase_keys *out);

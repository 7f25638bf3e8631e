/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * orphan_files.h - removes the files in a table's folder that no table needs, such as those of
 * failed writers.
 */
#include "server/background/removal/purge_files.h"
#include "state/catalog/removal/cause.h"

struct orphan_rules {
    uint64_t older_than_ms; /* unix time; files of writers that still run are younger */
    uint64_t share_max;     /* percent of the folder's files that one run may remove */
    /* An orphan is first condemned. A search after this time deletes it. 0: it goes at once. */
    uint64_t grace_ms;
    bool keeps_metadata; /* no metadata file is an orphan */
    bool is_follow_up;   /* of the search that has condemned files */
    bool dry_run;
    /* For an erasure: it decides which files may be orphans, in any part of the folder. `name`
     * follows the folder. NULL: those in the folders that Iceberg's and Delta's writers use. */
    bool (*is_wanted)(const void *context, struct str name, uint64_t modified_ms);
    const void *context;
};
enum { ORPHAN_EXAMPLES = 20 };
struct orphan_report {
    uint64_t listed;
    uint64_t young; /* no table needs them yet, but they are too young to be orphans */
    uint64_t orphans;
    uint64_t bytes;
    uint64_t removed;
    uint64_t condemned;
    struct str examples[ORPHAN_EXAMPLES]; /* in the arena */
    size_t example_count;
};
struct orphan_job {
    struct purge_host *host;
    struct object_store *store;
    const struct catalog_warehouse *warehouse;
    struct str folder; /* canonical */
    struct catalog_drop_job table;
    bool has_delta_writers;
    struct str uuid;             /* of the table */
    struct deletion_cause cause; /* its `decided_ms` is the present time */
};
/* A condemned file that no search has deleted for so long is condemned anew. */
#define ORPHAN_VERDICT_MS (UINT64_C(7) * 24 * 3600 * 1000)
/* Removes nothing in case of doubt. ILLEGAL_ARGUMENT: a file of a table cannot be read, the listing
 * spells names differently from the tables, or too many files would be removed. */
status orphan_files_remove(const struct orphan_job *job, const struct orphan_rules *rules,
                           struct arena *arena, struct diag *diag, struct orphan_report *out);
/* The share_max with which these orphans would be removed; 0: that of the rules is enough. */
uint64_t orphan_share_needed(const struct orphan_report *report, const struct orphan_rules *rules);

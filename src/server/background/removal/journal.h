/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * journal.h - the names of deleted files, and of orphans that wait for their deletion, each with
 * its cause. The journal lies in the warehouse, since a purge may name millions of files.
 *
 * All functions block. Locations are canonical.
 */
#include "io/object_store/object.h"
#include "io/removal/name_filter.h"
#include "server/background/removal/marker.h"
#include "state/catalog/removal/cause.h"

#define JOURNAL_FOLDER MARKER_FOLDER "/journal"

struct journal {
    struct object_store *store;
    struct str root; /* the location of the warehouse */
};

/* Notes durably that the files are about to be deleted. The cause needs its `deleted_ms`. */
status journal_deleted(struct journal journal, const struct deletion_cause *cause,
                       const struct str *files, size_t count, struct diag *diag);
/* Notes that orphans in a table's folder may be deleted from cause->due_ms on. */
status journal_condemned(struct journal journal, const struct deletion_cause *cause,
                         struct str folder, const struct str *files, size_t count,
                         struct diag *diag);
/* Adds the orphans of a table's folder that have become due between the two times, by their paths
 * within the warehouse. */
status journal_due(struct journal journal, struct str folder, uint64_t from_ms, uint64_t to_ms,
                   struct name_filter *out, struct diag *diag);

struct journal_search {
    struct str file;
    bool is_for_condemned; /* instead of deleted */
    uint64_t from_ms;      /* of the deletion, or of the time at which it is due */
    struct str position;   /* empty: at the beginning. Afterwards: empty at the end */
    struct buf found;      /* of struct deletion_cause; its arena gets all texts */
};
/* Reads a limited part of the journal, and moves the position. INVALID: it is no position. */
status journal_find(struct journal journal, struct journal_search *search, struct arena *arena,
                    struct diag *diag);

/* Deletes what was written before this time. */
status journal_trim(struct journal journal, uint64_t before_ms, struct diag *diag);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * folders.h - listing, emptying and copying the folder of a Hive table.
 *
 * The plan of a listing is one number: whether the leader wants each page. It answers a page with
 * one number: whether that was enough. A folder is emptied in the same way, because only the
 * leader's gate deletes files. The search for copies is a listing whose pages have only the files
 * that equal their originals.
 */
#include "io/offload/work.h"

/* The result. After a copy it describes the files that were copied. */
struct folder_summary {
    uint64_t file_count, fingerprint, oldest_ms;
    uint64_t newest_ms;              /* also of Hadoop's markers of folders */
    uint64_t data_files, data_bytes; /* without the files that Hadoop hides */
    uint64_t copies; /* the files that the new folder has after a copy, or that a search found */
};

static inline struct str folder_plan(bool sends_pages)
{
    return (struct str){sends_pages ? "\1" : "\0", 1};
}

/* The plan of a copy. Those to and from the kept files (state/catalog/hive/kept.h) may be links. */
enum folder_way {
    FOLDER_RENAME,
    /* The leader gets an empty page after each listing, and says whether the move is still wanted.
     * It gets the real page when the copies are durable, and deletes those files. */
    FOLDER_KEEP,
    FOLDER_RETURN,
    FOLDER_RETURN_AMONG_WRITERS /* It never replaces a file. */
};
struct folder_copying {
    uint64_t way;       /* enum folder_way */
    uint64_t newest_ms; /* FOLDER_KEEP leaves later files alone. */
};
/* In the arena. */
status folder_copying_plan(struct folder_copying copying, struct arena *arena, struct diag *diag,
                           struct str *out);

/* For the leader. CORRUPT: a file is not below the folder. */
status folder_page_read(struct codec *question, struct str folder, struct diag *diag,
                        struct object_page *out);

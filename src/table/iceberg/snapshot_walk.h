/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * snapshot_walk.h - finds the files that some snapshots reference.
 *
 * Snapshots share most of their manifests, so the walk reads each manifest once. It collects many
 * lists, announces them to the reader, and then does the same with their new manifests. So the
 * reader can fetch many files at once. The owner sets the first members and leaves the rest zero:
 *
 *     struct snapshot_walk walk = {&reader.base, allocator, diag, self, .file = take_file};
 *     for (each snapshot) TRY(snapshot_walk_add(&walk, &list, index));
 *     TRY(snapshot_walk_flush(&walk));
 *     snapshot_walk_deinit(&walk);
 *
 * Hooks may be called in any of these functions. A flush returns when all that was added has been
 * visited, so work that stores its position does that after a flush. After a failure, the walk has
 * forgotten all files, and may be used again.
 */
#include "base/hash_table.h"
#include "table/iceberg/snapshot_read.h"

/* The list or the manifest at hand. It is valid during the call of a hook. */
struct walk_step {
    size_t source; /* the owner's number for the snapshot, or the first one with this manifest */
    struct str location;
    const struct manifest_file *list_entry; /* NULL: the file is a manifest list */
    struct str bytes;                       /* empty until the file is read */
    uint64_t live_files;                    /* of a manifest, as far as it has been visited */
    bool is_cut; /* The hook `fault` has been told WALK_CUT for this manifest. */
};

enum walk_harm {
    WALK_UNREAD,  /* The reader has failed, for example because the file is missing. */
    WALK_DAMAGED, /* The file cannot be parsed to its end. */
    WALK_CUT,     /* It can be parsed, but lacks entries. Those that it has are still visited. */
    WALK_SUSPECT  /* The same, unless the writer has only miscounted the files. */
};
struct walk_fault {
    enum walk_harm harm;
    status result; /* INVALID for bytes that are wrong; a lack of memory is a fault, too */
    const struct diag *why;
};

struct snapshot_walk;
typedef status walk_hook(struct snapshot_walk *walk, const struct walk_step *step);

struct snapshot_walk {
    struct lake_reader *reader;
    struct allocator *allocator;
    struct diag *diag;
    void *context;

    /* Each hook may be NULL. Its failure ends the walk. */
    walk_hook *before_read; /* of a list or a manifest */
    walk_hook *after_read;  /* of one that could be parsed to its end, after its entries */
    /* Gets every entry of every list, also of a list that turns out to be damaged. With this hook,
     * a list that two snapshots share is read for each of them. */
    walk_hook *listed;
    /* Gets each manifest once, after its list was parsed to its end. `ret_reads` begins as true if
     * there is a hook `file`. */
    status (*manifest)(struct snapshot_walk *walk, const struct walk_step *step, bool *ret_reads);
    status (*file)(struct snapshot_walk *walk, const struct walk_step *step,
                   const struct manifest_entry *entry);
    /* Decides what a missing or damaged file means. OK: the walk goes on. Without this hook, every
     * fault ends the walk. */
    status (*fault)(struct snapshot_walk *walk, const struct walk_step *step,
                    const struct walk_fault *fault);

    bool with_deleted;    /* `file` also gets the entries of deleted files. */
    bool with_all_fields; /* Entries have the fields of scans, if their manifest has these. */
    bool parses_first;    /* `file` gets no entry of a manifest that is damaged anywhere. */
    size_t size_max;      /* of one file; 0: LAKE_FILE_BYTES_MAX */
    bool is_over;         /* A hook sets this to end the walk without a failure. */

    struct hash_table seen;
    struct arena list_queue_arena, manifest_queue_arena, list_arena, manifest_arena;
    struct buf list_queue, manifest_queue;
};

/* Adds a snapshot. `list->manifests` must stay valid until the next flush. */
status snapshot_walk_add(struct snapshot_walk *walk, const struct snapshot_list *list,
                         size_t source);
/* Adds a manifest without its list. It is visited before the manifests of lists that still wait. */
status snapshot_walk_add_manifest(struct snapshot_walk *walk,
                                  const struct manifest_file *list_entry, size_t source);
status snapshot_walk_flush(struct snapshot_walk *walk);
/* Treats a list or a manifest as if it had been visited. A walk remembers a million files. Beyond
 * that it begins anew, so hooks may get a file again. */
status snapshot_walk_pass_over(struct snapshot_walk *walk, struct str location);
/* The next snapshot that has this list or manifest reads it again. A hook may call it. */
void snapshot_walk_forget(struct snapshot_walk *walk, struct str location);
/* Forgets all files, also those that wait. The walk may be used again. */
void snapshot_walk_deinit(struct snapshot_walk *walk);

/* For the hook `fault`: makes the fault the failure of the walk. */
status snapshot_walk_fail(const struct snapshot_walk *walk, const struct walk_fault *fault);
/* Copies a list's entry into the arena, without its summaries of partitions. NOMEM. */
status snapshot_walk_keep(const struct manifest_file *list_entry, struct arena *arena,
                          struct diag *diag, struct manifest_file *out);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * replace.h - a snapshot that replaces data files by others, or removes them. Compactions commit
 * such snapshots.
 *
 * Only manifests with removed files are rewritten. After a commit conflict the caller repeats the
 * request on the new state of the table. The data files that it wrote stay valid.
 */
#include "table/iceberg/snapshot_write.h"

struct replace_file {
    struct str path;
    /* Of the file's data, as in its manifest entry; -1: unknown, which makes the search longer. */
    int64_t sequence_number;
    /* The snapshot that added the file. When the table has the same path from another snapshot,
     * the file counts as gone. 0: every entry with this path is removed. */
    int64_t snapshot_id;
};
struct replace {
    struct snapshot_base base;
    const char *operation;              /* "replace"; "delete" or "overwrite" when rows changed */
    const struct replace_file *removed; /* data files */
    size_t removed_count;
    /* Data files and delete files. Only the file and the sequence number of an entry are used.
     * DATA_INHERITS: the new snapshot's number. Rewritten rows must keep the sequence number of
     * the snapshot that they were read from, so that later deletes still apply to them. */
    const struct data_entry *added;
    size_t added_count;
    /* Delete files to remove, if the table has them. Three kinds are removed without being named
     * here: deletes that apply to removed data files only, deletes older than all data, and
     * deletion vectors. */
    const struct replace_file *removed_deletes;
    size_t removed_delete_count;
    bool removes_named_vectors; /* all deletion vectors in the files of `removed_deletes` go too */
    /* With `has_lines`, these manifests take the place of the parent's list. */
    bool has_list_entries;
    const struct manifest_file *list_entries;
    size_t list_entry_count;
    /* Whether a manifest may list a removed file or one of its deletes. NULL: each may. */
    bool (*may_list)(void *context, const struct manifest_file *list_entry);
    /* Whether a manifest is written again although no file leaves it, so that it loses the entries
     * of files that earlier snapshots have deleted. NULL: none is. */
    bool (*is_renewed)(void *context, const struct manifest_file *list_entry);
    void *context;
    const struct snapshot_property *properties; /* for the summary */
    size_t property_count;
};
struct replaced {
    /* Files of `removed` that the table does not have (any more). If there are any, no other
     * field is set. */
    const struct replace_file **gone;
    size_t gone_count;
    int64_t removed_delete_files;
    struct snapshot_made made;
};
/* All results live in the arena. INVALID, UNSUPPORTED, NOMEM, and the failures of the reader. */
status replace_files(const struct replace *request, struct lake_reader *reader, struct arena *arena,
                     struct diag *diag, struct replaced *out);

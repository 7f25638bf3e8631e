/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * referenced_files.h - every file that some tables lead to: metadata, statistics, manifest lists,
 * manifests, data and delete files of all their snapshots, by real name (links.h).
 *
 * Code that deletes files uses this first. If a file cannot be read to its end, the whole answer is
 * unsure, and nothing may be deleted.
 */
#include "io/object_store/table_reader.h"
#include "io/removal/links.h"
#include "io/removal/name_filter.h"
#include "state/catalog/catalog.h"
#include "table/iceberg/snapshot_walk.h"

typedef status referenced_files_visit(void *context, struct str path);

/* The files of one warehouse. */
struct warehouse_files {
    struct object_store *store;
    const struct catalog_warehouse *warehouse;
};
/* It refuses files outside the warehouse (catalog_file_check). `files` must outlive it. */
struct table_reader warehouse_reader(const struct warehouse_files *files);
/* Adds a manifest list or a manifest that a table's rows name. */
status warehouse_walk_add(struct snapshot_walk *walk, const struct catalog_file *file);

enum known_kind { KNOWN_LIST, KNOWN_MANIFEST, KNOWN_DATA, KNOWN_KINDS };

struct referenced_files {
    struct object_store *store;
    const struct catalog_warehouse *warehouse;
    /* Where lists and manifests are read. They begin as the two above, and are others while a
     * table of another warehouse is added. */
    struct warehouse_files source;
    struct diag *diag;
    referenced_files_visit *before_read; /* of each file; a failure ends the work. May be NULL */
    void *context;                       /* for it */
    struct table_reader reader;
    struct snapshot_walk walk;
    struct arena name_arena; /* for the present location */
    struct name_filter files;
    struct name_filter folders; /* all files below them are needed */
    struct links links;
    /* Data files and delete files are added only if they are among these. If it is empty, no
     * manifest is read. NULL: all. */
    const struct name_filter *candidates;
    /* Only the names of one slice are added, and all others count as needed. */
    uint64_t slice, slice_count;
    bool ends_when_full;    /* name_filter_is_full; the answer is unsure then */
    struct name_set tables; /* ids and versions of the tables that were read */
    struct str folder;      /* `known` gets some files of this folder; empty: none */
    struct name_set known;  /* the first few data files, manifests and lists in `folder` */
    size_t known_counts[KNOWN_KINDS];
    bool has_outside; /* `files` also has last segments */
    bool adds_expired;
    bool unsure;
    struct str why; /* why it is unsure; in `text` */
    char text[600];
};

/* The arguments must stay valid until referenced_files_deinit, and `referenced` must not move.
 * `shrink`: see name_filter.h. */
void referenced_files_init(struct referenced_files *referenced, unsigned shrink,
                           struct object_store *store, const struct catalog_warehouse *warehouse,
                           struct diag *diag);
void referenced_files_deinit(struct referenced_files *referenced);
/* Adds files and all that they lead to. Pass many at once, so that they are fetched side by side.
 * Blocks. */
status referenced_files_add(struct referenced_files *referenced, const struct catalog_file *files,
                            size_t count);
/* Adds all files that lie below a folder, now or later. The folder may be spelled in any way. */
status referenced_files_add_folder(struct referenced_files *referenced, struct str folder);
/* Adds a list or a manifest without the files that it leads to, now or later. The caller must know
 * in another way that it deletes none of them. */
status referenced_files_pass_over(struct referenced_files *referenced, struct str location);
/* Forgets which files and tables were read, for other candidates. Their names stay. */
void referenced_files_look_again(struct referenced_files *referenced);
/* `location` is canonical. In a large table a few files seem needed that are not
 * (name_filter.h). */
bool referenced_files_has(struct referenced_files *referenced, struct str location);
/* Adds a canonical location to what will be `candidates`. */
status referenced_files_propose(struct referenced_files *referenced, struct name_filter *candidates,
                                struct str location);

/* Whether the last part of a location has a uuid, as the files of Iceberg's writers do. No later
 * file gets such a name. */
bool file_name_is_unique(struct str location);

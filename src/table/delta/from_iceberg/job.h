/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * job.h - what the files of this folder share while they write one commit.
 */
#include "base/id_set.h"
#include "table/delta/columns.h"
#include "table/delta/from_iceberg/prepare.h"
#include "table/delta/vector.h"

/* A data file that the commit changes. */
struct touched {
    bool was_listed, is_listed; /* by manifests that only the old or the new snapshot has */
    bool has_new_deletes;
    bool is_added;           /* for the first time, or with another sequence number */
    bool is_in_log;          /* of a log that is taken up again: it needs no action */
    bool has_loose_deletes;  /* new ones that Iceberg's readers find only by their partition */
    int32_t loose_spec;      /* of these */
    int64_t sequence_number; /* in the new snapshot; 0: not known */
    struct file_deletes *deletes;
};

struct delta_job {
    struct foreign_store *store;
    const struct delta_request *request;
    struct arena *arena;
    struct diag *diag;
    struct delta_state state; /* as it will be */
    struct foreign_columns columns;
    uint64_t features;
    bool takes_up_log; /* a log exists, but may have any files */
    bool changes_data;
    /* Why the table's files would be misread with its new schema; empty: they are not. */
    struct str schema_defect;
    struct buf former; /* JSON strings, a comma before each */

    /* changes.c */
    struct manifest_file *lines; /* of the new snapshot */
    bool *is_new_line;
    size_t line_count;
    struct id_set touched; /* by foreign_key_id */
    bool keeps_files;      /* of the old snapshot */

    /* text.c */
    struct arena text_arena;
    struct buf text;
    struct foreign_piece *parts;
    size_t part_count, part_capacity;
    struct str name;

    struct delta_vectors vectors;
    uint64_t added, removed, vector_count;
};

/* schema.c: writes the schemaString for the table's schema. `old` are the columns so far, or NULL.
 * Notes features, dropped columns and defects in the job. */
status delta__write_schema(struct delta_job *job, const struct foreign_columns *old,
                           struct buf *out);
/* Whether a file of the table may have a column under another name than the table. */
status delta__had_other_names(struct delta_job *job, bool *out);
/* Notes a name that no new column may have. */
void delta__note_former(struct delta_job *job, struct str full_name);

/* definition.c: sets metadata and columns, for all but the features that files need. */
status delta__define_table(struct delta_job *job);
/* Writes the actions protocol, metaData and domainMetadata, as far as they are new. */
status delta__write_definition(struct delta_job *job, const struct delta_state *before);

/* changes.c: compares the two snapshots. */
status delta__find_changes(struct delta_job *job);
typedef status delta_visit(struct delta_job *job, const struct data_entry *entry, struct str key,
                           void *context);
/* Visits the live entries of a manifest, with the key of their path. */
status delta__each_entry(struct delta_job *job, const struct manifest_file *line, bool with_metrics,
                         delta_visit *visit, void *context);
/* Adds all deleted rows of a file to an empty set. */
status delta__deleted_rows(struct delta_job *job, const struct touched *file, struct str key,
                           struct positions *out);

/* files.c: writes the actions add and remove. */
status delta__write_files(struct delta_job *job);

/* text.c: call it after each line. A long commit is stored in parts meanwhile. */
status delta__end_line(struct delta_job *job);
status delta__store_text(struct delta_job *job, struct str location, uint64_t *out_bytes);

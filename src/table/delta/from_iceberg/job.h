/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * job.h - what the files of this folder share while they write one commit.
 */
#include "base/hash_table.h"
#include "table/delta/columns.h"
#include "table/delta/from_iceberg/prepare.h"
#include "table/delta/values.h"
#include "table/delta/vector.h"
#include "table/foreign/footers.h"

#define DELTA_VECTORS_SETTING "delta.enableDeletionVectors"
#define DELTA_FEED_SETTING "delta.enableChangeDataFeed"
#define DELTA_SHREDDING_SETTING "delta.enableVariantShredding"
#define DELTA_WIDENING_SETTING "delta.enableTypeWidening"
#define DELTA_COMPAT_SETTING "delta.enableIcebergCompatV2"
#define DELTA_STATS_SETTING "delta.dataSkippingStatsColumns"
#define DELTA_UNIFORM_SETTING "delta.universalFormat.enabledFormats"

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

/* What the footers of some files have shown. */
struct file_facts {
    bool lack_ids, have_other_names;
    bool have_shredded_variants, have_int96, lack_partition_columns;
    struct str null_default; /* a column with a default that is NULL in some row */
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
    bool changes_data, is_rollback;
    /* Why the table's files would be misread with its new schema; empty: they are not. */
    struct str schema_defect;
    struct str name_defect; /* the same for a change that column mapping allows */
    bool changes_schema;
    bool loses_names;  /* A column is renamed or dropped. */
    bool has_mapping;  /* after this commit */
    struct buf former; /* JSON strings, a comma before each */

    /* changes.c */
    bool has_compared;
    struct manifest_file *list_entries; /* of the new snapshot */
    bool *is_new_list_entry;
    size_t list_entry_count;
    struct buf chosen;         /* const struct manifest_file *; see delta__choose */
    struct hash_table touched; /* by foreign_key_id */
    bool keeps_files;          /* of the old snapshot */

    /* files.c */
    struct file_facts new_files;
    struct delta_value_texts value_texts;
    bool removes_files, has_change_files;
    bool may_copy_rows; /* A new file does not come from an append. */

    /* text.c */
    struct arena text_arena;
    struct buf text;
    struct foreign_piece *parts;
    size_t part_count, part_capacity;
    struct str name;

    struct delta_vectors vectors;
    uint64_t added, removed, vector_count;
};

/* schema.c: notes dropped columns and defects in the job. */
status delta__compare_schemas(struct delta_job *job);
/* Writes the schemaString and the partitionColumns for the table's schema. `old` are the columns so
 * far, or NULL. Notes the features that the types need. */
status delta__write_schema(struct delta_job *job, const struct foreign_columns *old,
                           struct buf *out, struct buf *out_partitions);
/* Whether a file of the table may have a column under another name than the table. */
status delta__had_other_names(struct delta_job *job, bool *out);
/* Notes a name that no new column may have. */
void delta__note_former(struct delta_job *job, struct str full_name);

/* configuration.c: refuses a setting that differs in `other`, unless Iceberg's clients may change
 * it. */
status delta__check_settings(struct delta_job *job, const struct json *one,
                             const struct json *other);
status delta__write_configuration(struct delta_job *job, struct json_writer *w);
/* Replaces one member of the metaData. */
status delta__set_member(struct delta_job *job, const char *key, const struct buf *value);
/* Changes one setting of the log. data == NULL removes it. */
status delta__set(struct delta_job *job, const char *name, struct str value);
/* A setting as it will be after the commit; data == NULL: it will not be set. */
struct str delta__setting(const struct delta_job *job, const char *name);
bool delta__will_be_on(const struct delta_job *job, const char *setting);

/* definition.c: sets metadata and columns, for all but the features that files need. */
status delta__define_table(struct delta_job *job);
/* Writes the actions protocol, metaData and domainMetadata, as far as they are new. */
status delta__write_definition(struct delta_job *job, const struct delta_state *before);

/* changes.c: compares the two snapshots, unless that is done already. */
status delta__find_changes(struct delta_job *job);
typedef status delta_visit(struct delta_job *job, const struct data_entry *entry, struct str key,
                           void *context);
/* Chooses a manifest for the next delta__each_chosen, so that all of these are fetched at once. */
void delta__choose(struct delta_job *job, const struct manifest_file *list_entry);
/* Visits the live entries of the chosen manifests, with the key of their path. */
status delta__each_chosen(struct delta_job *job, bool with_metrics, delta_visit *visit,
                          void *context);
/* Adds all deleted rows of a file to an empty set. */
status delta__deleted_rows(struct delta_job *job, const struct touched *file, struct str key,
                           struct positions *out);

/* mapping.c: before the schema is written, turns column mapping on if it is wanted or needed. */
status delta__choose_mapping(struct delta_job *job, bool is_mapped);
/* After the files are written, makes sure that Delta's readers find all their columns. */
status delta__settle_mapping(struct delta_job *job);

/* features.c: applies the rules of features.def to the finished commit. */
status delta__honour_features(struct delta_job *job);

/* overwrites.c: refuses an overwrite of partitions that would leave some of their rows. */
status delta__check_overwrite(struct delta_job *job);

/* checks.c: visits the added files, refuses those that Delta would misread, and sets
 * job->new_files. */
status delta__each_new_file(struct delta_job *job, delta_visit *visit, void *context);
/* Reads the footers of the whole table, but stops after the first file without field ids. */
status delta__survey_files(struct delta_job *job, struct file_facts *out);

/* limits.c: checks the rows of a new file against the lengths and the defaults of the columns. */
status delta__check_partition_limits(struct delta_job *job, const struct spec *spec,
                                     const struct data_file *file);
/* Any thread. */
status delta__check_limits(const struct delta_job *job, const struct foreign_footer *footer,
                           struct diag *diag, struct str *out_null_default);

/* files.c: writes the actions add and remove. */
status delta__write_files(struct delta_job *job);

/* text.c: call it after each line. A long commit is stored in parts meanwhile. */
status delta__end_line(struct delta_job *job);
status delta__store_text(struct delta_job *job, struct str location, uint64_t *out_bytes);

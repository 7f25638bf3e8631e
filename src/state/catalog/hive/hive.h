/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * hive.h - what the Hive Metastore's API adds to the catalog (docs/reference/hive.md): Hive tables
 * with their partitions, commits that name a finished metadata file, and locks.
 *
 * Such a request is one of Iceberg's with a struct catalog_hive beside it. Its body says in
 * Iceberg's words what it does, so grants, audit and events need no rules of their own. The caller
 * decides from a snapshot. The evaluation only checks that what the caller saw still holds.
 */
#include "state/catalog/hive/leftovers.h"
#include "table/hive/filter.h"
#include "table/hive/structs.h"

/* Updates in the body of a change to a Hive table. */
#define CATALOG_HIVE_ALTER "x-alter-hive-table"
#define CATALOG_HIVE_STATISTICS "x-set-hive-statistics"
#define CATALOG_HIVE_ADD "x-add-partitions"
#define CATALOG_HIVE_REMOVE "x-remove-partitions"
#define CATALOG_HIVE_REDEFINE "x-alter-partitions"
#define CATALOG_HIVE_TRUNCATE "x-truncate"
#define CATALOG_HIVE_OWN_FILES "x-let-delete-files" /* a later drop deletes the files */
#define CATALOG_HIVE_PLACE "x-use-location"         /* of a partition outside its table's folder */

/* A parameter of a table that may still lack partitions. */
#define CATALOG_HIVE_UNFINISHED "tarn.import.unfinished"

enum catalog_hive_kind {
    CATALOG_HIVE_TABLE,    /* creates, changes, renames or drops a Hive table or function */
    CATALOG_HIVE_CREATION, /* registers a file that lies in its new table, and needs no `locate` */
    CATALOG_HIVE_FILE,     /* commits a table or view, whose version is the client's file */
    CATALOG_HIVE_ADOPTION  /* registers an Iceberg table in place of a Hive table */
};

struct catalog_hive_change {
    struct str name;
    struct str before;           /* the partition's location; data == NULL: it must not exist */
    struct hive_value partition; /* absent: it is dropped */
    struct str location;         /* empty: it has none */
    bool is_outside;             /* `location` is new, and not in the table's folder */
    bool loses_files;            /* the files in `before` are to be deleted */
    struct str seen; /* `fields` and `storage` of the partition as the caller saw it; empty: any */
    struct str heir; /* of a partition that is renamed: its new name */
};

/* Names the statistics that one engine has of one column. */
struct catalog_hive_column {
    struct str partition; /* empty: of the table */
    struct str name;      /* in lower case */
    struct str engine;
    struct str type;              /* in the table. Statistics of an earlier type count as none */
    struct hive_value statistics; /* Thrift's ColumnStatisticsObj; absent: none */
    int64_t analyzed_s;
};

struct catalog_hive {
    enum catalog_hive_kind kind;
    uint64_t id; /* of the object that the caller saw */
    /* A Hive table's row as the caller saw it; its location, if only partitions change; the
     * metadata location of a table or view. */
    struct str seen;
    uint64_t seen_version; /* for an adoption; of a change, 0 is any */

    struct hive_value table; /* its new row; absent: it stays */
    bool moves;              /* the caller has copied its files to the new location */
    bool is_imported;        /* another Metastore may still use the new table's files */
    bool cascades;           /* the partitions get its columns */
    const struct catalog_hive_change *changes;
    size_t change_count;
    const struct catalog_hive_column *columns; /* new statistics; nothing else changes then */
    size_t column_count;
    bool merges;                /* They are those of further rows. */
    struct str old_function;    /* the name of a function that goes; may be empty */
    struct hive_value function; /* a function that comes; may be absent */
    /* What is to be deleted: one for the table, or one for each change that loses files. */
    struct catalog_leftover *left;
    const struct catalog_leftover *copies; /* of a move */
    bool may_locate;                       /* of the caller of a rename that moves */
    const uint64_t *writable; /* tables at the new location that the caller may write */
    size_t writable_count;

    struct str file; /* as the client spells it */
    const struct json *metadata;
    const struct json **log; /* new entries of the snapshot log */
    size_t log_count;
    bool replaces_log;

    struct catalog_hive_return *returning; /* of a restore (kept.h) */

    /* Results. */
    bool is_stale;      /* why it has failed: the caller must look again */
    struct str blocked; /* a location of the request, whose leftovers the caller must finish */
    bool shares_files;  /* another object may have files in the folder that the table has left */
};

/* --- names.c --- */

enum catalog_hive_object {
    CATALOG_HIVE_NONE,
    CATALOG_HIVE_OWN,
    CATALOG_HIVE_ICEBERG,
    CATALOG_HIVE_VIEW
};

struct catalog_hive_table {
    uint32_t warehouse;
    struct str catalog, database, name;
    enum catalog_hive_object object;
    uint64_t id;
    struct hive_value table; /* of CATALOG_HIVE_OWN: without its names; borrowed from the reader */
    uint64_t storage_id;     /* the last storage that a partition has needed */
    struct str storage;
};

/* Finds what has the names that `table` has. A missing database is no failure. */
status catalog_hive_find(struct catalog_context *context, struct catalog_hive_table *table);
/* *out_properties is NULL if there is no such database. */
status catalog_hive_database(struct catalog_context *context, uint32_t warehouse, struct str name,
                             const struct json **out_properties);
/* Rises with each change of a Hive table or its partitions. */
status catalog_hive_version(struct catalog_context *context, const struct catalog_hive_table *table,
                            uint64_t *out);

struct catalog_hive_name {
    struct str name;
    enum catalog_hive_object object;
    uint64_t id;
};
/* Sorts such names, and keeps each once. */
void catalog_hive_sort(struct buf *names);
/* Appends the databases (`database` empty) or the tables and views of one, as far as Hive can name
 * them and their filter shows them, in order. NO_SUCH_NAMESPACE. */
status catalog_hive_list(struct catalog_context *context, uint32_t warehouse, struct str database,
                         struct catalog_filter *tables, struct catalog_filter *views,
                         struct buf *out);
/* NAMESPACE_NOT_EMPTY: the database has more than these `count` tables and views. */
status catalog_hive_check_contents(struct catalog_context *context, uint32_t warehouse,
                                   struct str database, size_t count);
/* The folder for a new Hive table: <namespace>/<name>, with a uuid if that `is_taken` or has
 * another table. */
status catalog_hive_default_folder(struct catalog_context *context,
                                   const struct catalog_warehouse *warehouse, struct str folder,
                                   bool is_taken, struct str *out);
/* Appends the ids of some of the tables at, in or around a location. */
status catalog_hive_neighbours(struct catalog_context *context,
                               const struct catalog_warehouse *warehouse, struct str location,
                               struct buf *out);
static inline bool catalog_hive_has_id(const uint64_t *ids, size_t count, uint64_t id)
{
    while (count > 0 && ids[count - 1] != id)
        count--;
    return count > 0;
}
/* Whether other tables may have files at a table's location. Tables that lie exactly there do not
 * count: the ids of those that have a name are appended to `out_tables`. */
status catalog_location_is_shared(struct catalog_context *context,
                                  const struct catalog_warehouse *warehouse, struct str location,
                                  struct buf *out_tables, bool *out);
/* Before an adoption. ILLEGAL_ARGUMENT: another table than `id` lies in its folder. */
status catalog_hive_check_alone(struct catalog_context *context,
                                const struct catalog_warehouse *warehouse, uint64_t id,
                                struct str folder);

/* --- partitions_read.c --- */

/* All is borrowed from the reader. */
struct catalog_hive_partition {
    struct str name;
    struct str fields;  /* of Thrift's struct, without its table and storage */
    struct str storage; /* fields, without the location */
    struct str base, path;
};

/* CANCELLED without a message ends the scan, which then succeeds. */
typedef status catalog_hive_visit(void *context, const struct catalog_hive_partition *partition);
/* In the order of their names. INVALID: the filter costs too much. */
status catalog_hive_scan(struct catalog_context *context, struct catalog_hive_table *table,
                         struct hive_filter *filter, catalog_hive_visit *visit, void *user);
status catalog_hive_partition(struct catalog_context *context, struct catalog_hive_table *table,
                              struct str name, struct catalog_hive_partition *out, bool *out_found);
/* Appends nothing if it has no location. */
void catalog_hive_write_location(struct buf *out, const struct catalog_hive_partition *partition);
/* The fields and the end of Thrift's struct. */
void catalog_hive_write_partition(struct buf *out, const struct catalog_hive_table *table,
                                  const struct catalog_hive_partition *partition);

/* --- tables.c --- */

/* Whether a table of any kind was created in tarn, or has changed here since its last import. */
status catalog_hive_has_own_changes(struct catalog_context *context,
                                    const struct catalog_hive_table *table, bool *out);

/* Whether `tarn import` has begun to copy the partitions of a Hive table, and has not ended. */
static inline bool catalog_hive_is_unfinished(const struct catalog_hive_table *table)
{
    return table->object == CATALOG_HIVE_OWN &&
           hive_parameter(table->table, CATALOG_HIVE_UNFINISHED).data != NULL;
}
/* ILLEGAL_ARGUMENT: it is unfinished, so nothing may rely on its partitions. */
status catalog_hive_check_finished(const struct catalog_hive_table *table, struct diag *diag);

/* --- statistics.c --- */

/* Sets `statistics`, which is borrowed from the reader, and `analyzed_s`. */
status catalog_hive_statistics(struct catalog_context *context,
                               const struct catalog_hive_table *table,
                               struct catalog_hive_column *column);

/* --- functions.c --- */

/* Appends the database's functions as struct hive_value, in the arena. They lack their database
 * and catalog. With `name`, it appends only that function. */
status catalog_hive_functions(struct catalog_context *context, uint32_t warehouse,
                              struct str database, struct str name, struct buf *out);

/* --- difference.c --- */

/* Writes the commit that turns the metadata `before` into hive->metadata, and sets the members of
 * `hive` for the snapshot log. ILLEGAL_ARGUMENT: no update makes such a change. */
status catalog_hive_table_commit(struct catalog_context *context, const struct json *before,
                                 struct catalog_hive *hive, struct buf *out);
status catalog_hive_view_commit(struct catalog_context *context, const struct json *before,
                                const struct catalog_hive *hive, struct buf *out);
/* Appends updates, each after a comma, that turn one object of properties into the other. */
void catalog_hive_property_updates(const struct json *before, const struct json *after,
                                   struct buf *out);

/* --- versions.c --- */

/* A table or view of Iceberg's, as much as Hive's struct has of it. In the arena. */
struct catalog_hive_summary {
    struct str location, metadata_location, sql;
    const struct json *schema, *properties;
    bool has_delta_log, is_followed;
    bool is_in_outbox; /* its metadata file may not exist yet */
};
status catalog_hive_summarize(struct catalog_context *context,
                              const struct catalog_hive_table *table,
                              struct catalog_hive_summary *out);
/* Whether the file is in the table's metadata log. */
status catalog_hive_had_file(struct catalog_context *context,
                             const struct catalog_hive_table *table, struct str file, bool *out);

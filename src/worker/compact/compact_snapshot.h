/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * compact_snapshot.h - the live data files of a snapshot, each with the deletes that apply to it.
 *
 * Only what planning and rewriting need of a data file is kept, some 200 bytes and its path.
 * Everything else stays in its manifest.
 */
#include "table/iceberg/data_file.h"
#include "table/scan/deletes.h"
#include "worker/compact/compact_changes.h"

/* A partition, shared by neighbouring files. */
struct compact_partition {
    const struct scan_spec *spec;
    struct str key; /* equal bytes: equal values */
    struct avro_datum *values;
    size_t count;
};
/* A delete file, and the number of live data files that it may apply to. `deletes` below point to
 * its entry. */
struct compact_applied {
    struct data_entry entry; /* must be the first member */
    uint64_t files, rows;
    uint64_t replaced; /* of these files, replaced by commits since */
    uint64_t leaving;  /* of these files, replaced by the current commit */
    bool is_in_changed_partition;
};
struct compact_source {
    struct str path;
    uint64_t size_bytes;
    uint64_t rows;
    uint64_t row_groups; /* 0: not known */
    int64_t snapshot_id; /* that added the file */
    int64_t sequence_number;
    int64_t first_row_id; /* -1: none */
    const struct compact_partition *partition;
    const struct data_entry **deletes;
    size_t delete_count;
    bool is_parquet;
    bool stays; /* compact_refuse.c */
};
struct compact_snapshot {
    int64_t id;
    int64_t sequence_number;
    int32_t format_version;
    const struct json *json;
    struct schema *schema; /* the table's current one */
    const struct scan_spec *specs;
    size_t spec_count;
    struct compact_source *files;
    size_t file_count;
    const struct data_entry **deletes; /* all delete files */
    size_t delete_count;
    int64_t total_bytes;      /* of data files */
    uint64_t other_files;     /* data files without rows that `where` asks for */
    uint64_t unchanged_files; /* data files in partitions that have not changed */
};
static inline struct compact_applied *compact_applied_of(const struct data_entry *entry)
{
    return (struct compact_applied *)(uintptr_t)entry;
}
/* Whether `files` of the snapshot has all data files that this delete file may apply to. */
bool compact_knows_all(const struct compact_snapshot *snapshot, const struct data_entry *delete);
struct compact_cache;
/* `where`: a condition as Iceberg's expression JSON or as text (where.h); only files that may have
 * such rows are read; NULL: all. `changes`: is filled, and only files of its partitions are read;
 * NULL: all. `threads`: how many manifests are read at a time; they are added to the cache.
 * Everything lives in the arena. UNSUPPORTED (encrypted tables), INVALID, ILLEGAL_ARGUMENT, NOMEM,
 * and failures of reading. */
status compact_snapshot_read(const struct remote_table *table, const struct json *where,
                             struct compact_changes *changes, uint32_t threads,
                             struct compact_cache *cache, struct arena *arena, struct diag *diag,
                             struct compact_snapshot *out);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * erased.h - a table's mark: the property that names the snapshots with erased rows.
 *
 * The mark has no value of a row, so it can travel with the table to copies, standbys and metadata
 * files. Whichever cluster has the table keeps these snapshots from becoming current, and removes
 * them when they are due. The mark has one entry for each erasure:
 *
 *     ID@DUE-MS:FIRST-LAST,FIRST-LAST;ID@DUE-MS:
 *
 * The ranges are positions of snapshots. A position is the sequence number, or in format version 1
 * the time, because a copy keeps both. An entry without ranges says only that the erasure has
 * looked at the table.
 */
#include "base/json.h"

#define ERASED_PROPERTY "tarn.erasures"
/* In the summary of a snapshot that an erasure has made: its id. */
#define ERASED_SUMMARY "tarn.erasure"
/* No snapshot has this position. It stands for rows that are only in files without a snapshot. */
#define ERASED_NO_SNAPSHOT "0-0"
/* Positions from here on are times, and lower ones are sequence numbers. */
#define ERASED_FIRST_TIME (UINT64_C(1) << 40)

uint64_t erased_position(int64_t sequence_number, int64_t timestamp_ms);
uint64_t erased_position_of(const struct json *snapshot);

bool erased_ranges_have(struct str ranges, uint64_t position);
/* Writes `ranges`, and those of `more` that they do not cover. */
void erased_ranges_join(struct str ranges, struct str more, struct buf *out);

struct erased_entry {
    uint64_t id, due_ms;
    struct str ranges;
};
/* Takes the next entry from *in_mark. It skips text that is no entry. */
bool erased_next(struct str *in_mark, struct erased_entry *out);
/* Appends an entry to a mark. */
void erased_write(const struct erased_entry *entry, struct buf *mark);
/* The entry of an erasure. Its id is 0 if the mark has none. */
struct erased_entry erased_entry_of(struct str mark, uint64_t id);
/* An erasure that has removed rows by the mark `newer`, and is later than all in `older`; 0:
 * none. */
uint64_t erased_later(struct str newer, struct str older);
/* The first erasure that names the position; 0: none. */
uint64_t erased_by(struct str mark, uint64_t position);

/* A writer may still commit an unreferenced file that is younger, so such a file is searched. */
#define ERASED_WRITER_MS (UINT64_C(3600) * 1000)
/* What a file in a table's folder can hold. */
enum erased_file {
    ERASED_FILE_HARMLESS, /* no values of rows, or a Delta log that is in use and is cut instead */
    ERASED_FILE_OPAQUE,   /* values or bounds, in a form that is not searched */
    ERASED_FILE_PARQUET,
    ERASED_FILE_UNKNOWN /* It may be Parquet, since Hive's writers use no ending. */
};
/* `name` is relative to the folder, and begins with a slash. */
enum erased_file erased_file_of(struct str name, bool has_delta_log);
/* A name can contain a partition value, so tasks and rows have these digits in its place. */
enum { ERASED_NAME_DIGITS = 16 };
void erased_name_write(struct str location, struct buf *out);
bool erased_names_have(struct str digits, struct str location);
/* Delta's change file with the rows that an erasure removes from a data file. The result is
 * relative to the table's folder, and in the arena; data == NULL: no memory. */
struct str erased_change_file(struct str erasure, struct str data_file, struct arena *arena);

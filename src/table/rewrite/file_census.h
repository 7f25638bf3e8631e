/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * file_census.h - finds the table's field for each column of a Parquet file, and makes the file's
 * census. A file that a rewrite could not keep whole, or that readers disagree about, is disputed.
 */
#include "table/iceberg/table.h"
#include "table/parquet/cells.h"
#include "table/rewrite/census.h"
#include "table/scan/partitions.h"
#include "table/schema/name_mapping.h"

/* Table properties, each a JSON array of names, that `tarn table settle` maintains. */
#define SETTLED_DISCARDED "rewrite.discarded-columns"
#define SETTLED_CONVERTED "rewrite.converted-columns"

/* What a table says about the columns of its files. */
struct file_rules {
    const struct table *table;
    struct name_mapping mapping;
    const struct json *discarded, *converted;
    bool converts_units; /* of any column, since the user has asked for a rewrite of all files */
    bool cannot_convert; /* the rewriter reads like Spark, whatever the owner has settled */
    bool has_physical_names; /* by Delta's column mapping */
};
/* The result lives in the arena, and borrows the table. INVALID, NOMEM. */
status file_rules_read(const struct table *table, struct arena *arena, struct diag *diag,
                       struct file_rules *out);

/* How the table's owner can settle a dispute. Zeros: no command can. */
struct file_remedy {
    /* Its struct has the name that the table gives it, and the column that in the file. */
    struct str column;
    bool may_map, may_discard, may_convert;
    struct str likely; /* the table's column of a similar name; empty: none */
};

struct file_look {
    const struct file_rules *rules;
    const struct parquet_file *file;
    struct parquet_source *source; /* to read INT96 values; NULL: the file is a rewrite's output */
    const struct scan_partition *partition;
    struct arena *arena;
};
/* Replaces the content of `census`, whose schema is the table's. DISPUTED sets *out_remedy, in the
 * arena. NOT_IMPLEMENTED: see `cannot_convert`. NOMEM, and the failures of the source. */
status file_census(const struct file_look *look, struct census *census, struct diag *diag,
                   struct file_remedy *out_remedy);

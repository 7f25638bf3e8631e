/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * age.h - how old the rows of a data file are. A time column tells: through the file's partition if
 * the table is partitioned by that column, else through the column's upper bound. Data files are
 * not read.
 */
#include "table/iceberg/data_file.h"
#include "table/iceberg/manifest_spec.h"
#include "table/iceberg/table.h"

enum { AGE_SPECS_MAX = 64 };
struct age_part {
    int32_t spec_id;
    size_t position; /* of the field in the spec */
    struct str transform;
    struct lake_type type; /* of the partition values */
};
struct age {
    int32_t column;
    struct str name; /* of the column */
    struct lake_type type;
    bool in_seconds; /* a long that counts seconds and not milliseconds */
    struct age_part parts[AGE_SPECS_MAX];
    size_t part_count;
};
/* ILLEGAL_ARGUMENT: the current schema has no such column, or the column holds no time. All results
 * live in the arena. */
status age_open(struct arena *arena, const struct table *table, struct str column,
                struct diag *diag, struct age *out);
#define AGE_FORMAT "data-expire.datetime-number-format"
/* Takes the value of that property, which may be empty. ILLEGAL_ARGUMENT: it is not known. */
status age_use_format(struct age *age, struct str format, struct diag *diag);
/* Ask this before acting on a file's age. ILLEGAL_ARGUMENT: the file has a value that cannot be a
 * time in the column's unit. *out_has_times is false if it has a value that stands for "no time",
 * such as 0 or -1. */
status age_check(const struct age *age, const struct data_file *file, struct diag *diag,
                 bool *out_has_times);
/* Sets *out_ms (ms since 1970) to a time later than that of every row in the file. False: no such
 * time is known, and some rows may have a null. `whole_partitions`: only the partition value
 * counts, not the column's bound. */
bool age_end(const struct age *age, const struct data_file *file, bool whole_partitions,
             int64_t *out_ms);
/* Reads a duration such as "90d", "12h", "30min" or "2 weeks". False: the text is no duration. */
bool age_parse(struct str text, uint64_t *out_ms);

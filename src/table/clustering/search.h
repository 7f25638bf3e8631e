/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * search.h - finds the keys with which a workload reads least.
 *
 * It works on a sample of rows. For each candidate it sorts the sample, cuts it into as many row
 * groups as the table would have, and counts those that the filters meet. Filters have no values,
 * so it takes them from the sampled rows.
 */
#include "table/clustering/keys.h"
#include "table/clustering/shape.h"
#include "table/iceberg/value.h"

enum { CLUSTERING_SAMPLE_ROWS = 32768, CLUSTERING_COLUMNS_MAX = 16 };

struct clustering_column {
    int32_t id;
    uint16_t *ranks;     /* of each row, from clustering_rank */
    bool may_be_key;     /* New files would have bounds for it, and enough readers use it. */
    bool has_no_bounds;  /* The present files lack them. */
    bool is_partitioned; /* The sample lacks the partitions that a filter on it skips. */
};
/* Consecutive rows of the sample. */
struct clustering_part {
    uint32_t end;  /* the row after its last one */
    double weight; /* its share of the table's bytes */
};
struct clustering_parts {
    struct clustering_part *items;
    size_t count;
};
struct clustering_sample {
    size_t rows;
    struct clustering_column columns[CLUSTERING_COLUMNS_MAX];
    size_t column_count;
    struct clustering_parts partitions;
    struct clustering_parts files, row_groups;         /* as they are */
    struct clustering_parts new_files, new_row_groups; /* after each partition was sorted */
};
/* Gives equal values the same rank, in the middle of their rows. Ranks spread from 1 to 65535, and
 * nulls get 0. NOMEM. */
status clustering_rank(struct lake_type type, const struct lake_value *const *values, size_t count,
                       struct arena *arena, struct diag *diag, uint16_t **out);

struct clustering_query {
    struct clustering_shape shape;
    double weight;
    double reported; /* the share of the table that engines have planned for it; 0: not known */
    double widths[CLUSTERING_TERMS_MAX]; /* the share of rows in each range; 0: not known */
    /* The results are shares of the table: of the row groups that are read, now and with the new
     * keys, and of the files that are planned. */
    double before, after, planned_before, planned_after;
};

/* Keys change only if the workload then reads this many percent of what it reads now, or less. */
enum { CLUSTERING_CLEAR_GAIN_PERCENT = 77 };
/* `*keys` are the present ones, which it replaces only for a clear gain. NOMEM. */
status clustering_search(const struct clustering_sample *sample, struct clustering_query *queries,
                         size_t count, struct arena *arena, struct diag *diag,
                         struct clustering_keys *keys);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * compact_plan.h - which files of a table are compacted together, and how. Pure functions.
 *
 * The rules and their names are those of Iceberg's rewrite_data_files: a file is a candidate when
 * it is too small, too large or has too many deletes; candidates of one partition make groups. Two
 * things differ. A group whose outputs would be candidates again is left alone, so that repeated
 * planning ends (the fixed point). And each group has the cheapest method: large row groups are
 * copied unchanged, others are decoded and written again.
 */
#include "table/clustering/groups.h"

enum compact_way {
    COMPACT_SPLICE,  /* row groups copied, not decoded */
    COMPACT_REWRITE, /* decoded, deletes applied, encoded */
    COMPACT_SORT,    /* the same, and sorted in the table's order */
    COMPACT_PART     /* decoded, and put into partitions of another spec */
};
enum compact_job_order {
    COMPACT_ORDER_NONE,
    COMPACT_ORDER_BYTES_ASC,
    COMPACT_ORDER_BYTES_DESC,
    COMPACT_ORDER_FILES_ASC,
    COMPACT_ORDER_FILES_DESC
};
/* Why files stay as they are. */
enum compact_left {
    COMPACT_LEFT_GOOD,    /* of a good size, few deletes */
    COMPACT_LEFT_FEW,     /* too few of them in their partition */
    COMPACT_LEFT_NO_GAIN, /* the outputs would be no better */
    COMPACT_LEFT_LIMIT,   /* more than this run may take */
    COMPACT_LEFT_COUNT
};

struct compact_rules {
    uint64_t target_bytes; /* target-file-size-bytes; write.target-file-size-bytes of the table */
    uint64_t min_bytes;    /* min-file-size-bytes: 3/4 of the target */
    uint64_t max_bytes;    /* max-file-size-bytes: 9/5 of the target */
    uint64_t group_bytes_max; /* max-file-group-size-bytes */
    uint64_t group_files_max; /* max-file-group-input-files */
    uint64_t files_max;       /* max-files-to-rewrite */
    uint64_t part_bytes;      /* part-size-bytes: the least work that is worth a task of its own */
    bool has_engine;          /* engine-queue is given */
    uint64_t engine_above_bytes; /* engine-above-bytes: more work than this goes to that queue */
    uint64_t engine_part_bytes;  /* part-size-bytes there, where a start takes longer */
    uint64_t min_input_files;
    uint64_t delete_files;        /* delete-file-threshold */
    double delete_ratio;          /* delete-ratio-threshold */
    enum compact_job_order order; /* rewrite-job-order */
    bool rewrite_all;
    bool is_for_gpu;             /* the table has write.layout=gpu */
    bool sort;                   /* strategy = sort */
    bool keeps_order;            /* no strategy is given, and the table has a sort order or keys */
    struct clustering_keys keys; /* If there are some, they replace the sort order. */
    bool changes_spec;           /* output-spec-id is given: all files move to that spec */
    int32_t output_spec;
    uint64_t parted_bytes_max; /* in a group that changes its spec, or keeps the order */
    /* A row group of at least this many bytes or rows is copied, not decoded. */
    uint64_t row_group_bytes_min; /* min-row-group-size-bytes */
    uint64_t row_group_rows_min;
    /* `limits`: only partitions that have changed (compact_changes.h), and so many bytes. */
    bool has_limits;
    uint64_t bytes_max;             /* max-bytes */
    uint64_t since_sequence_number; /* 0: every file is new, unless since_ms says otherwise */
    uint64_t since_ms;
};
/* Reads the rules from a task's input and the table's properties; either may be NULL.
 * ILLEGAL_ARGUMENT: the message names the wrong option. */
status compact_rules_read(const struct json *input, const struct json *properties,
                          bool is_clustered, struct diag *diag, struct compact_rules *out);
/* The largest group that is sorted without being asked for. */
uint64_t compact_sorted_bytes_max(const struct compact_rules *rules);

/* A live data file, as far as planning needs it. */
struct compact_file {
    size_t index;    /* the caller's own number of the file */
    int64_t arrival; /* greater for a file of a later commit */
    int32_t spec_id;
    struct str partition; /* equal bytes: the same partition of its spec */
    uint64_t size_bytes;
    uint64_t rows;
    uint64_t row_groups; /* 0: not known */
    uint64_t deleted_rows;
    uint64_t delete_files;
    bool must_decode; /* has deletes that cannot be carried over to a copy */
    bool is_keyed;    /* has deletes by equality, which are for its partition */
    bool is_unfit;    /* for the table's layout */
    uint64_t spread;  /* as in struct clustering_file */
    const struct clustering_group *cluster; /* It is rewritten with these files. May be NULL. */
};
struct compact_group {
    enum compact_way way;
    struct compact_file *files; /* in the order of their arrival */
    size_t file_count;
    uint64_t size_bytes;
    uint64_t outputs;      /* files expected */
    uint64_t delete_files; /* summed over its files */
    bool is_trial;         /* only to see whether it can be done */
};
struct compact_plan {
    struct compact_group *groups;
    size_t group_count;
    uint64_t left[COMPACT_LEFT_COUNT]; /* files */
};
uint64_t compact_plan_bytes(const struct compact_plan *plan);
/* Groups lie in the arena; `files` is put into another order. NOMEM. */
status compact_plan_make(const struct compact_rules *rules, struct compact_file *files,
                         size_t file_count, struct arena *arena, struct diag *diag,
                         struct compact_plan *out);
bool compact_is_candidate(const struct compact_rules *rules, const struct compact_file *file);
/* Whether so many row groups are large enough, on average, to be copied. */
bool compact_has_large_groups(const struct compact_rules *rules, uint64_t bytes, uint64_t rows,
                              uint64_t row_groups);
/* How many output files this many bytes make. */
uint64_t compact_outputs(const struct compact_rules *rules, uint64_t size_bytes);
const char *compact_left_name(enum compact_left left);

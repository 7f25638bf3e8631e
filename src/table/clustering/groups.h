/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * groups.h - which files of a partition are worth sorting together.
 *
 * A file's reach is the share of the partition's key space that its bounds cover. A group is
 * rewritten only if that divides its reach by a fixed factor. So the rewrites of a byte grow with
 * the logarithm of the partition's size, and files that hardly overlap are never rewritten.
 */
#include "table/clustering/axis.h"
#include "table/clustering/curve.h"

struct clustering_group {
    size_t number;   /* in its partition */
    uint64_t spread; /* Each new file should have the reach 1 / spread. */
    uint8_t stretches[CLUSTERING_KEYS_MAX];
};

struct clustering_file {
    const struct scan_range *ranges; /* of each key */
    uint64_t bytes, rows;
    uint64_t spread; /* from its name; 0: it was not sorted by these keys */
    /* These are results. */
    const struct clustering_group *group; /* NULL: it stays */
    double reach;
};

struct clustering_rules {
    struct clustering_keys keys;
    struct lake_type types[CLUSTERING_KEYS_MAX];
    uint64_t target_bytes;
    uint64_t output_rows_min; /* The engine cannot make smaller files. */
    uint64_t group_bytes_max;
    bool is_patient;  /* Sorted files wait for a large gain, as suits a table that still grows. */
    bool is_thorough; /* Unsorted files do not wait. */
};
enum { CLUSTERING_GROUP_FILES_MAX = 2048 };

/* The groups live in the arena. NOMEM. */
status clustering_choose(const struct clustering_rules *rules, struct clustering_file *files,
                         size_t count, struct arena *arena, struct diag *diag);
/* Whether it is worth sorting these parts, such as row groups, into `outputs`. NOMEM. */
status clustering_gains(const struct clustering_rules *rules, struct clustering_file *parts,
                        size_t count, uint64_t outputs, struct arena *arena, struct diag *diag,
                        bool *out);

/*
 * A prediction may fail, for example if the key has no bounds. The same files must not be sorted
 * for ever then. So a new file's path has a mark with its keys and the spread that it should have,
 * and it counts as at least that good.
 */
struct str clustering_mark(const struct clustering_keys *keys, uint64_t spread,
                           struct arena *arena);
/* 0: the path has no mark for these keys. */
uint64_t clustering_spread_of(const struct clustering_keys *keys, struct str path);

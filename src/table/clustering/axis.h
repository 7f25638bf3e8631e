/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * axis.h - which share of a partition's rows lies between the bounds of a file, for one key. That
 * share is the chance that a lookup meets the file.
 *
 * The bounds of all files are the only evidence, so nothing is stored and no row is read. Each
 * file's rows count as spread evenly between its bounds. That is rough for unsorted files, and
 * becomes exact as they are sorted.
 */
#include "table/scan/project.h"

/* From 0 to 1. */
struct clustering_span {
    double low, high;
    bool is_one_value;
};

struct clustering_axis {
    struct clustering_span *spans; /* of each file */
    /* The values that fill whole files, ascending. No sort can divide them further. */
    struct clustering_span *values;
    size_t value_count;
};

/* A file's bounds of the key, and its size. */
struct clustering_bounds {
    const struct scan_range *range;
    uint64_t bytes;
};

/* The result lives in the arena. NOMEM. */
status clustering_axis_make(struct lake_type type, const struct clustering_bounds *files,
                            size_t count, struct arena *arena, struct diag *diag,
                            struct clustering_axis *out);
/* The span of the frequent value at this place, or else the place alone. */
struct clustering_span clustering_axis_at(const struct clustering_axis *axis, double place);

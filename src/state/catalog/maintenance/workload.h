/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * workload.h - how a table is queried: the shapes of its filters, counted for each reader.
 *
 * Counts fade by a thirtieth a day, so they stand for about the last 30 days.
 */
#include "state/catalog/catalog.h"
#include "table/clustering/shape.h"

enum {
    WORKLOAD_SHAPES_MAX = 32, /* of one reader */
    WORKLOAD_READERS_MAX = 8, /* The lightest further ones count as one more. */
    WORKLOAD_TOTALS_MAX = 48,
    WORKLOAD_ONE = 1000000 /* The counts of scans are millionths, so that they can fade. */
};

struct workload_shape {
    struct clustering_shape shape;
    uint64_t scans;
    uint64_t weight;   /* Each scan counts with the share of the table's columns that it reads. */
    uint64_t measured; /* recent scans whose planned bytes are known */
    uint64_t planned;  /* the sum of their shares of the table's bytes */
};
struct workload_reader {
    uint64_t id; /* a hash of the user; 0: all others */
    size_t count;
    struct workload_shape shapes[WORKLOAD_SHAPES_MAX];
};
struct workload {
    uint64_t day;     /* since 1970, up to which the counts have faded */
    uint64_t version; /* of the table, up to which commits are counted */
    uint64_t first_ms;
    uint64_t filtered; /* all scans with a filter so far; it does not fade */
    uint64_t keys;     /* the hash of the clustering keys for which bytes were measured */
    uint64_t loads, commits;
    uint64_t conflicts; /* appends that were refused because another writer was faster */
    size_t count;
    struct workload_reader readers[WORKLOAD_READERS_MAX + 2];
};

/* The shape of a scan report or of a request for a plan. Its `scans` are 0 if it says nothing. */
status workload_scan_of(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                        const struct json *body, struct workload_shape *out);
void workload_count(struct workload_reader *reader, const struct workload_shape *more);
void workload_reader_encode(const struct workload_reader *reader, struct buf *out);
void workload_reader_decode(struct cursor *in, struct workload_reader *out);

/* In the arena. *out is NULL if nothing is stored. CORRUPT. */
status workload_get(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                    struct workload **out);
struct workload_news {
    const struct workload_reader *reader; /* may be NULL */
    uint64_t loads, conflicts;
};
/* Loads alone do not create the row. The table must exist. */
status workload_add(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                    const struct workload_news *news);

/* One shape of all readers. */
struct workload_total {
    struct clustering_shape shape;
    double scans, weight;
    double measured;    /* recent scans whose planned bytes are known */
    double fair_weight; /* No reader weighs more than the second heaviest one. */
    double reported;    /* the share of the table that was planned lately; 0: not known */
};
struct workload_sum {
    struct workload_total totals[WORKLOAD_TOTALS_MAX]; /* the heaviest first */
    size_t count;
    double scans, filtered;
    bool has_unseen_readers; /* Most loads belong to no commit and to no reported scan. */
};
status workload_sum_of(const struct workload *workload, struct arena *arena, struct diag *diag,
                       struct workload_sum *out);
/* Whether two readers filter by the column, or the only reader that has filters at all. */
bool workload_is_shared(const struct workload *workload, int32_t field_id);

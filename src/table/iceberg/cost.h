/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * cost.h - estimates what a compaction costs and saves, before it runs.
 *
 * The cost is an upper bound, since large row groups are copied at almost no cost. The saving is a
 * lower bound: readers request each file at least once.
 */
#include "base/json.h"

/* Money in billionths of a dollar. */
struct cost {
    uint64_t scan_requests; /* saved by each scan of the whole table */
    uint64_t scan_saving;
    uint64_t cpu_seconds; /* once */
    uint64_t cost;        /* once */
    uint64_t scans;       /* after so many scans the saving exceeds the cost; 0: never */
};
/* The compaction reads `files` files with `bytes` of data, and reduces their number by `fewer`. */
struct cost cost_of_compaction(uint64_t files, uint64_t fewer, uint64_t bytes);
/* Dollars as a JSON number. */
void cost_write_dollars(struct json_writer *w, const char *key, uint64_t billionths);

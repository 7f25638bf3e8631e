/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * hot_tables.h - finds the tables whose commits conflict often, in constant memory.
 *
 * A table is hot from its tenth conflict within a minute. Only then it gets a value of the label
 * `table` and a log line, so a million tables with an occasional conflict make no series.
 */
#include "base/log.h"
#include "base/metric.h"
#include "state/catalog/catalog.h"

#include <stdatomic.h>

enum { HOT_TABLE_CONFLICTS = 10, HOT_TABLE_SLOTS = 256 };

/* Begins as zeros. */
struct hot_tables {
    _Atomic uint64_t slots[HOT_TABLE_SLOTS];
};

struct hot_conflict {
    struct str warehouse;
    const struct catalog_ident *table; /* without a name, as for a transaction: not counted */
    uint64_t now_ns;                   /* monotonic */
};
/* Counts a commit that was refused for a conflict. Any thread. */
void hot_tables_note(struct hot_tables *hot, const struct hot_conflict *conflict,
                     struct metrics *metrics, struct log *log);

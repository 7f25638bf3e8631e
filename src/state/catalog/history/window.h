/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * window.h - what the history window keeps. It is a rolling point: whatever a table showed at a
 * moment that can still be read stays, however short a retention is and whoever asks.
 *
 * Nothing is stored for that. The header that the table had when the window began bounds its
 * snapshots and log entries, and the history rows of its refs name the rest. So the time that
 * counts is when the catalog replaced a snapshot, never the time that a writer put into it.
 */
#include "state/catalog/history/history_internal.h"

/* The snapshots that the window keeps of one table. */
struct window {
    bool is_on;
    bool keeps_all; /* The table arrived within the window, so its past is not known. */
    struct history_table table;
    struct buf named; /* of int64_t, sorted: what any branch or tag named within the window */
};
/* With context->is_below_window, the window keeps nothing. */
status window_open(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                   uint64_t table, struct window *out);
bool window_keeps(const struct window *window, int64_t id, struct table_snapshot_index index);

/* Until when the window keeps an object that was dropped at this time; 0: it does not. */
static inline uint64_t window_keeps_dropped_until(const struct catalog_warehouse *warehouse,
                                                  uint64_t dropped_ms)
{
    return history_is_kept(warehouse) && warehouse->history_since_ms <= dropped_ms
               ? dropped_ms + warehouse->history_ms
               : 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * curve.h - a row's position in the order of its keys. The engine that sorts rows and the
 * simulations that predict its work must agree on it.
 */
#include "table/clustering/keys.h"

/* On a curve, a value is replaced by its rank among so many cells with equally many rows. */
enum { CLUSTERING_CELL_BITS = 10, CLUSTERING_RANK_BITS = 16 };

/* Returns the position of a point on the Hilbert curve. `cells` are overwritten. */
uint64_t clustering_hilbert(uint32_t *cells, size_t columns, unsigned bits);

/*
 * `ranks` have CLUSTERING_RANK_BITS bits. `stretches` may be NULL. On a curve, a key with the
 * stretch s is cut in half s times before the keys without one are cut at all.
 */
uint64_t clustering_position(const struct clustering_keys *keys, const uint32_t *ranks,
                             const uint8_t *stretches);
enum { CLUSTERING_STRETCH_MAX = 6 };
/* The same from cells of `bits` bits, which are overwritten. */
uint64_t clustering_stretched(uint32_t *cells, size_t columns, unsigned bits,
                              const uint8_t *stretches);

/* An item of a simulation, with its place in the order. */
struct clustering_placed {
    uint64_t position;
    uint32_t index;
};
/* Sorts by position, and keeps the order of equal ones. `spare` has room for `count` items. */
void clustering_sort(struct clustering_placed *items, struct clustering_placed *spare,
                     size_t count);

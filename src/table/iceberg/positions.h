/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * positions.h - a set of row positions in a data file: the deleted rows.
 *
 * The set is a Roaring bitmap in an arena. 65,536 neighbouring positions share a container, which
 * is a sorted list or a bitmap. A container takes at most 8 KiB, and an isolated position little
 * more than 2 bytes. The set is freed with its arena. Reading functions change nothing, so threads
 * may share a set while no thread writes to it.
 */
#include "base/arena.h"
#include "base/buf.h"

/* The largest position that Iceberg's own reader accepts. */
#define POSITION_MAX UINT64_C(0x7FFFFFFE80000000)

struct positions_container;
struct positions {
    struct arena *arena;
    struct positions_container *containers; /* ascending by key */
    size_t container_count;
    size_t container_capacity;
};

/* Makes an empty set, which allocates nothing yet. `arena` must outlive the set. */
void positions_init(struct positions *set, struct arena *arena);
/* INVALID: a position is above POSITION_MAX; NOMEM. After NOMEM the set may hold a part of the
 * range. */
status positions_add(struct positions *set, uint64_t position, struct diag *diag);
status positions_add_range(struct positions *set, uint64_t first, uint64_t last, struct diag *diag);
/* Adds each position of `other`, increased by `offset`. This serves files whose rows were
 * appended to those of other files. `other` must not be `set`. */
status positions_add_all(struct positions *set, const struct positions *other, uint64_t offset,
                         struct diag *diag);
/* Returns whether the position was in the set. */
bool positions_remove(struct positions *set, uint64_t position);
bool positions_has(const struct positions *set, uint64_t position);
bool positions_is_subset(const struct positions *inner, const struct positions *outer);
uint64_t positions_count(const struct positions *set);

/* Iterates over runs of neighbouring positions, in ascending order. A long run may come in
 * several pieces. The set must not change during the iteration. */
struct positions_cursor {
    const struct positions *set;
    size_t container;
    uint32_t at; /* the next bit of a bitmap or the next index of a list */
};
/* Starts at the first position that is not below `first`. */
struct positions_cursor positions_from(const struct positions *set, uint64_t first);
bool positions_next(struct positions_cursor *cursor, uint64_t *out_first, uint64_t *out_last);

/*
 * The set as bytes, in two forms: the portable 64-bit format,
 * https://github.com/RoaringBitmap/RoaringFormatSpec, and Puffin's blob `deletion-vector-v1` around
 * it, https://iceberg.apache.org/puffin-spec/#blob-types. Reading fills an initialised, empty set
 * and accepts every kind of container. Damaged or surplus bytes are INVALID. Writing chooses the
 * smallest kind for each container.
 */
status positions_read(struct positions *set, struct str bytes, struct diag *diag);
void positions_write(const struct positions *set, struct buf *out);
status positions_read_blob(struct positions *set, struct str blob, struct diag *diag);
status positions_write_blob(const struct positions *set, struct buf *out, struct diag *diag);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * positions_internal.h - the containers of a set, for positions.c and positions_format.c.
 */
#include "table/iceberg/positions.h"

enum {
    CONTAINER_POSITIONS = 1 << 16,
    CONTAINER_WORDS = CONTAINER_POSITIONS / 64,
    CONTAINER_LIST_MAX = 4096 /* a longer list is larger than a bitmap */
};
/* The positions that differ only in their last 16 bits. May be empty. */
struct positions_container {
    uint64_t key; /* position >> 16 */
    uint32_t count;
    uint16_t capacity; /* of `list` */
    bool is_bitmap;
    union {
        uint16_t *list; /* ascending */
        uint64_t *words;
    };
};
/* Finds the next run of `container` at or after *at, and moves *at behind the run. */
bool positions__run(const struct positions_container *container, uint32_t *at, uint32_t *out_first,
                    uint32_t *out_last);
/* Appends a container of CONTAINER_WORDS little-endian words. Its key must be the highest.
 * False: no memory. */
bool positions__add_bitmap(struct positions *set, uint64_t key, struct cursor words);

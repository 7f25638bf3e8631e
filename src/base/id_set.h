/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * id_set.h - numbers the fingerprints that it is given, and keeps an item of fixed size for each.
 */
#include "base/arena.h"
#include "base/hash.h"

/* Zeros with an allocator and an item size are an empty set. */
struct id_set {
    struct allocator *allocator;
    size_t item_bytes;
    size_t count, capacity;
    uint32_t *slots; /* a number + 1; twice `capacity` of them */
    char *items;     /* each after its fingerprint */
};
enum { ID_SET_MAX = 1 << 26 };

void id_set_deinit(struct id_set *set);
/* The item, until the next one is added. NULL: there is none. */
void *id_set_find(const struct id_set *set, struct hash128 id);
/* Finds the item, or adds one of zeros. Both results may be NULL. NOMEM, TOO_LARGE. */
status id_set_add(struct id_set *set, struct hash128 id, struct diag *diag, void *out_item,
                  bool *out_is_new);
/* In the order in which they were added. */
void *id_set_at(const struct id_set *set, size_t index);
struct hash128 id_set_id_at(const struct id_set *set, size_t index);

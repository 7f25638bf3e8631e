/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * name_filter.h - a set of names in bounded memory, which may say "yes" for a name that it does not
 * have, but never "no" for one that it has.
 *
 * It is exact up to a million names. More go into Bloom filters of 32 bits a name, which are wrong
 * about once in 50,000 times. All together take 240 MiB.
 */
#include "io/removal/name_set.h"

enum { NAME_FILTER_LAYERS = 3 };
struct name_filter {
    struct name_set exact;
    uint64_t seed; /* another seed is wrong about other names */
    uint64_t *layers[NAME_FILTER_LAYERS];
    size_t layer_count;
    uint64_t in_last; /* names */
    unsigned shrink;  /* for tests: every part holds 2^shrink times fewer names */
};

/* Takes no memory yet. */
void name_filter_init(struct name_filter *filter, unsigned shrink);
void name_filter_deinit(struct name_filter *filter);
/* NOMEM. */
status name_filter_add(struct name_filter *filter, struct str name, struct diag *diag);
bool name_filter_has(const struct name_filter *filter, struct str name);
static inline bool name_filter_is_empty(const struct name_filter *filter)
{
    return filter->exact.count == 0;
}
/* It has 55 million names. It takes more, but is wrong more often with each. */
bool name_filter_is_full(const struct name_filter *filter);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * list.h - the conditions of one node, in constant memory. It has no lock and no clock.
 */
#include "server/conditions/finding.h"

enum { CONDITIONS_MAX = 160, CONDITIONS_OF_A_KIND_MAX = 20 };
/* The subject of the one condition that stands for all of its kind that find no room. */
#define CONDITION_OTHERS "(and others)"

struct condition {
    enum condition_kind kind;
    uint64_t subject_hash; /* of the whole subject, which may be cut here */
    char subject[320];
    char summary[320];
    char evidence[640];
    uint64_t first_ms, last_ms; /* when it was raised */
    uint64_t lasted_ms;         /* before first_ms */
    uint32_t lapse_s;
    bool is_fresh; /* raised since the last sweep */
};

/* Begins as zeros. */
struct condition_list {
    size_t count;
    struct condition items[CONDITIONS_MAX];
};

struct condition_time {
    uint64_t monotonic_ms;
    uint64_t unix_ms;
};

void condition_list_note(struct condition_list *list, const struct condition_note *note,
                         uint64_t monotonic_ms);
/* Appends all conditions, also those that have not settled. Texts are in the buffer's arena. */
void condition_list_read(struct condition_list *list, struct str node, struct condition_time now,
                         struct buf *findings);

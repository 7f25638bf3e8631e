/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * timeline.h - what happened on the nodes of a bundle, short enough to read, and what the bundle
 * cannot show. Like the analysis, it is a function of the bundle alone.
 */
#include "server/recorder/bundle.h"

enum { TIMELINE_ROWS_MAX = 100, TIMELINE_EVENT_SIZE = 64, TIMELINE_TEXT_SIZE = 400 };

/* A timeline that is too long loses its lightest rows first. */
enum timeline_weight { TIMELINE_CONTEXT, TIMELINE_WARNING, TIMELINE_MILESTONE };

/* Texts come from the bundle: they may have control characters, and need not be UTF-8. */
struct timeline_row {
    uint64_t first_ms; /* by the clock of its node */
    uint64_t last_ms;  /* of the last repeat */
    uint64_t times;
    struct str node;
    char event[TIMELINE_EVENT_SIZE];
    char text[TIMELINE_TEXT_SIZE]; /* of the first time */

    enum timeline_weight weight;
    uint64_t key;        /* equal for repeats */
    uint64_t number;     /* counts the rows as they were read */
    unsigned rows_ahead; /* further repeats that still get a row of their own */
};

struct timeline {
    struct timeline_row *rows; /* oldest first */
    size_t count;
    uint64_t since_ms;      /* older records have no row */
    struct buf blind_spots; /* of struct str: a sentence for each thing that this bundle lacks */
};

/* The bundle may hold anything. The result lives in the arena and borrows from it. NOMEM. */
status timeline_make(const struct bundle *bundle, uint64_t since_ms, struct arena *arena,
                     struct diag *diag, struct timeline *out);
/* 2027-01-31T00:00:00.000Z, for any number. */
struct str timeline_time(struct arena *arena, uint64_t ms);

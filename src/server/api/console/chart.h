/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * chart.h - pictures as inline SVG. Each has a sentence for those who cannot see it.
 *
 * Positions are percentages and texts have a fixed size, so a picture fits any width.
 */
#include "server/api/console/html.h"

struct chart_bar {
    struct str label;
    int64_t value;
    bool is_marked; /* drawn in the colour of a warning */
};
struct chart {
    const char *title;
    struct str summary; /* the picture in a sentence; it also stands below it */
    const char *axis;   /* what the labels of columns mean */
    const struct chart_bar *bars;
    size_t count;
    bool is_of_bytes;
};
/* A histogram: a few short labels. */
void chart_columns(struct buf *out, const struct chart *chart);
/* One bar below the other: labels of any length. */
void chart_bars(struct buf *out, const struct chart *chart);

struct chart_point {
    int64_t time_ms;
    int64_t value;
};
/* A value over time, which holds from each point to the next. `count` is at least 1. */
void chart_steps(struct buf *out, const char *title, const struct chart_point *points, size_t count,
                 struct words (*words_of)(int64_t value));

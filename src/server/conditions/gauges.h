/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * gauges.h - the conditions that no part notices by itself, since they are levels and rates: a
 * resource near its end, a slow disk, missing members. They are read from a node's metrics.
 */
#include "base/json.h"
#include "base/log.h"

/* One line of Prometheus' text. */
struct reading {
    struct str metric;
    struct str labels; /* with their braces; may be empty */
    double value;      /* NaN: not a number */
};
struct reading reading_of(struct str name, struct str value);
double reading_number(struct str value);
/* The value of its first label. */
struct str reading_subject(const struct reading *reading, struct arena *arena);

struct gauges_sample {
    struct str node;
    const struct reading *readings;
    size_t count;
    const struct json *status; /* the node and its members; may be NULL */
    uint64_t monotonic_ms;
    uint64_t unix_ms; /* by the node's own clock */
    struct arena *arena;
};
/* NaN: the sample lacks it. */
double gauges_value(const struct gauges_sample *sample, const char *metric, struct str labels);
/* The sample's time; by the log's clock if the node's is wrong. */
uint64_t gauges_unix_ms(const struct gauges_sample *sample);

/* The counters of the last samples. Begins as zeros. */
enum { GAUGES_PAST_MAX = 16, GAUGES_COUNTERS_MAX = 256 };
struct gauges_past {
    bool log_stands;
    uint64_t log_stands_ms; /* since when */
    size_t taken;
    struct gauges_moment {
        uint64_t monotonic_ms;
        size_t count;
        struct {
            uint64_t name_hash;
            double value;
        } counters[GAUGES_COUNTERS_MAX];
    } moments[GAUGES_PAST_MAX];
};

/* Raises and clears the conditions through `log`. A sample may have any content. */
void gauges_judge(struct gauges_past *past, const struct gauges_sample *sample, struct log *log);

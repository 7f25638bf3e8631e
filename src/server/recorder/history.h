/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * history.h - the records of one run as series of numbers, for the analysis.
 */
#include "base/json.h"
#include "server/recorder/record.h"

enum { HISTORY_SAMPLES_MAX = 3600, HISTORY_SERIES_MAX = 512 };

struct series {
    struct str metric;
    struct str labels; /* with their braces; may be empty */
    double *values;    /* one for each sample; NaN: the sample lacks the series */
};

struct history {
    struct records run;
    size_t count;                  /* of samples: the newest HISTORY_SAMPLES_MAX */
    const struct record **samples; /* oldest first */
    size_t series_count;
    struct series series[HISTORY_SERIES_MAX];
};

/* Takes any records, and keeps the series of the metrics that `wants` accepts. NOMEM. */
status history_read(struct records run, bool (*wants)(struct str metric), struct arena *arena,
                    struct diag *diag, struct history **out);
/* NULL: there is none. */
const struct series *history_find(const struct history *history, const char *metric,
                                  struct str labels);
/* NaN without a series. */
double history_value(const struct series *series, size_t at);
/* The newest sample that is `seconds` older than sample `at`, else the first. */
size_t history_before(const struct history *history, size_t at, unsigned seconds);
/* By how much a counter has grown between two samples. An absent one counts as 0. */
double history_growth(const struct series *series, size_t from, size_t to);
double history_seconds(const struct history *history, size_t from, size_t to);

/* The value of the series' first label. */
struct str series_subject(const struct series *series, struct arena *arena);
/* A record's payload; NULL without a record, or if it is no JSON. */
const struct json *record_json(const struct record *record, struct arena *arena);
bool record_is_event(const struct record *record, const char *name);
/* The newest record of a kind up to sample `at`, or NULL. For events, `name` selects one. */
const struct record *history_record(const struct history *history, size_t at, enum record_kind kind,
                                    const char *name);
/* A member of an object; "" if it is no text. */
struct str member_text(const struct json *object, const char *key);
bool member_flag(const struct json *object, const char *key);

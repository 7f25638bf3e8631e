/* SPDX-License-Identifier: Apache-2.0 */
/*
 * history.c - replays samples and their changes. After a gap in the records' numbers, changes are
 * skipped until the next whole sample.
 */
#include "server/recorder/history.h"

#include "server/recorder/sample.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { LINES_MAX = 4096, NO_SERIES = HISTORY_SERIES_MAX, NUMBER_BYTES_MAX = 40 };

struct replay {
    struct history *history;
    bool (*wants)(struct str metric);
    struct arena *arena;
    size_t capacity; /* samples */
    size_t line_count;
    uint16_t series_of_line[LINES_MAX];
    double values[HISTORY_SERIES_MAX + 1]; /* the last takes what no series wants */
};

static double number_of(struct str text)
{
    char digits[NUMBER_BYTES_MAX] = "";
    char *end = NULL;
    memcpy(digits, text.data, u64_min(text.size, sizeof(digits) - 1));
    double value = strtod(digits, &end);
    return end != digits && fabs(value) < (double)UINT64_MAX ? value : (double)NAN;
}

static size_t series_of(struct replay *replay, struct str name)
{
    struct history *history = replay->history;
    ptrdiff_t brace = str_find(name, '{');
    struct series series = {.metric = brace < 0 ? name : str_slice(name, 0, (size_t)brace)};
    series.labels = str_from_pos(name, series.metric.size);
    if (!replay->wants(series.metric))
        return NO_SERIES;
    for (size_t i = 0; i < history->series_count; i++)
        if (str_eq(history->series[i].labels, series.labels) &&
            str_eq(history->series[i].metric, series.metric))
            return i;
    if (history->series_count == HISTORY_SERIES_MAX)
        return NO_SERIES;
    series.values = arena_alloc(replay->arena, replay->capacity * sizeof(double));
    if (series.values == NULL)
        return SIZE_MAX;
    for (size_t i = 0; i < replay->capacity; i++)
        series.values[i] = (double)NAN;
    history->series[history->series_count] = series;
    return history->series_count++;
}

static bool take_sample(struct replay *replay, struct str lines)
{
    struct str name;
    struct str value;
    for (size_t i = 0; i < HISTORY_SERIES_MAX; i++)
        replay->values[i] = (double)NAN;
    replay->line_count = 0;
    while (replay->line_count < LINES_MAX && sample_next(&lines, &name, &value)) {
        size_t series = series_of(replay, name);
        if (series == SIZE_MAX)
            return false;
        replay->series_of_line[replay->line_count++] = (uint16_t)series;
        if (series != NO_SERIES)
            replay->values[series] = number_of(value);
    }
    return true;
}

static void take_changes(struct replay *replay, struct str lines)
{
    struct str index;
    struct str value;
    uint64_t line = 0;
    while (sample_next(&lines, &index, &value))
        if (str_to_u64(index, &line) && line < replay->line_count)
            replay->values[replay->series_of_line[line]] = number_of(value);
}

static bool is_sample(const struct record *record)
{
    return record->kind == RECORD_SAMPLE || record->kind == RECORD_CHANGES;
}

static bool replay_all(struct replay *replay, size_t left)
{
    struct history *history = replay->history;
    bool is_whole = false;
    for (size_t i = 0; i < history->run.count; i++) {
        const struct record *record = &history->run.items[i];
        is_whole =
            record->kind == RECORD_SAMPLE || (is_whole && record->number == record[-1].number + 1);
        if (record->kind == RECORD_SAMPLE && !take_sample(replay, record->payload))
            return false;
        if (record->kind == RECORD_CHANGES)
            take_changes(replay, record->payload);
        if (!is_sample(record) || left-- > replay->capacity || !is_whole)
            continue;
        for (size_t s = 0; s < history->series_count; s++)
            history->series[s].values[history->count] = replay->values[s];
        history->samples[history->count++] = record;
    }
    return true;
}

status history_read(struct records run, bool (*wants)(struct str metric), struct arena *arena,
                    struct diag *diag, struct history **out)
{
    struct replay replay = {
        .history = ARENA_NEW(arena, struct history), .wants = wants, .arena = arena};
    size_t count = 0;
    for (size_t i = 0; i < run.count; i++)
        count += is_sample(&run.items[i]) ? 1 : 0;
    replay.capacity = u64_min(count, HISTORY_SAMPLES_MAX);
    const struct record **samples = ARENA_ARRAY(arena, const struct record *, replay.capacity + 1);
    if (replay.history != NULL) {
        replay.history->run = run;
        replay.history->samples = samples;
    }
    if (replay.history == NULL || samples == NULL || !replay_all(&replay, count))
        return FAIL(diag, NOMEM, "could not read the samples of a node: memory is exhausted");
    *out = replay.history;
    return OK;
}

const struct series *history_find(const struct history *history, const char *metric,
                                  struct str labels)
{
    const struct str wanted = str_from(metric);
    for (size_t i = 0; i < history->series_count; i++)
        if (str_eq(history->series[i].metric, wanted) && str_eq(history->series[i].labels, labels))
            return &history->series[i];
    return NULL;
}

double history_value(const struct series *series, size_t at)
{
    return series == NULL ? (double)NAN : series->values[at];
}

double history_seconds(const struct history *history, size_t from, size_t to)
{
    return ((double)history->samples[to]->age_ns - (double)history->samples[from]->age_ns) /
           1000000000;
}

size_t history_before(const struct history *history, size_t at, unsigned seconds)
{
    size_t low = 0;
    for (size_t high = at; low < high;) {
        size_t middle = (low + high + 1) / 2;
        if (history_seconds(history, middle, at) >= seconds)
            low = middle;
        else
            high = middle - 1;
    }
    return low;
}

double history_growth(const struct series *series, size_t from, size_t to)
{
    double first = history_value(series, from);
    double last = history_value(series, to);
    return isnan(last) ? 0 : isnan(first) ? last : last - first;
}

struct str series_subject(const struct series *series, struct arena *arena)
{
    struct str labels = series->labels;
    struct buf text;
    buf_init(&text, arena, 1024);
    for (size_t i = (size_t)(str_find(labels, '"') + 1); i < labels.size && labels.data[i] != '"';
         i++) {
        bool is_escaped = labels.data[i] == '\\' && i + 1 < labels.size;
        i += is_escaped ? 1 : 0;
        buf_byte(&text, is_escaped && labels.data[i] == 'n' ? '\n' : labels.data[i]);
    }
    return str_is_utf8(buf_view(&text)) ? buf_view(&text) : STR("?");
}

const struct json *record_json(const struct record *record, struct arena *arena)
{
    struct json_limits limits = json_limits_request();
    const struct json *value = NULL;
    limits.may_repeat_keys = true; /* an event may have a field with the name of a common one */
    if (record == NULL || !is_ok(json_parse(arena, record->payload, &limits, NULL, &value)))
        return NULL;
    return value;
}

/* The name is among the first members of the line. */
bool record_is_event(const struct record *record, const char *name)
{
    char mark[80];
    (void)snprintf(mark, sizeof(mark), ",\"event\":\"%s\"", name);
    return record->kind == RECORD_EVENT &&
           memmem(record->payload.data, u64_min(record->payload.size, 160), mark, strlen(mark)) !=
               NULL;
}

const struct record *history_record(const struct history *history, size_t at, enum record_kind kind,
                                    const char *name)
{
    for (size_t i = (size_t)(history->samples[at] - history->run.items); i-- > 0;) {
        const struct record *record = &history->run.items[i];
        if (record->kind == kind && (name == NULL || record_is_event(record, name)))
            return record;
    }
    return NULL;
}

struct str member_text(const struct json *object, const char *key)
{
    struct str text = STR("");
    (void)json_as_str(json_get(object, key), &text);
    return str_cut(text, 1024);
}

bool member_flag(const struct json *object, const char *key)
{
    bool flag = false;
    (void)json_as_bool(json_get(object, key), &flag);
    return flag;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gauges.c - a table of rules, each for the series of one metric.
 *
 * A comparison with NaN is false, so a series that a sample lacks raises nothing.
 */
#include "server/conditions/gauges.h"

#include "base/condition.h"
#include "base/timefmt.h"

#include <math.h>
#include <stdlib.h>

enum { WINDOW_MS = 10000, MOMENT_GAP_MS = 900, NUMBER_BYTES_MAX = 40, NAMES_BYTES_MAX = 4096 };
enum { CONFLICTS_MIN = 10, THROTTLED_MIN = 5, FAILURES_MIN = 5, ELECTIONS_MIN = 4 };
enum { SLOW_WRITE_MS = 50, SLOW_TOTAL_MS = 1000, STALLED_MS = 2000, CLOCK_OFF_S = 5 };
enum { FULL_PERCENT = 90, QUOTA_PERCENT = 80, EXPIRING_S = 14 * 86400 };
static const double MIB = 1 << 20;
static const double SECONDS_MAX = (double)10000000000;

double reading_number(struct str text)
{
    char digits[NUMBER_BYTES_MAX] = "";
    char *end = NULL;
    memcpy(digits, text.data, u64_min(text.size, sizeof(digits) - 1));
    double value = strtod(digits, &end);
    return end != digits && fabs(value) < (double)UINT64_MAX ? value : (double)NAN;
}

struct reading reading_of(struct str name, struct str value)
{
    ptrdiff_t brace = str_find(name, '{');
    struct str metric = brace < 0 ? name : str_slice(name, 0, (size_t)brace);
    return (struct reading){metric, str_from_pos(name, metric.size), reading_number(value)};
}

struct str reading_subject(const struct reading *reading, struct arena *arena)
{
    struct str labels = reading->labels;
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

double gauges_value(const struct gauges_sample *sample, const char *metric, struct str labels)
{
    const struct str wanted = str_from(metric);
    for (size_t i = 0; i < sample->count; i++)
        if (str_eq(sample->readings[i].metric, wanted) &&
            str_eq(sample->readings[i].labels, labels))
            return sample->readings[i].value;
    return (double)NAN;
}

static uint64_t ms_of(double seconds)
{
    return seconds > 0 && seconds < SECONDS_MAX ? (uint64_t)(seconds * 1000) : 1;
}

uint64_t gauges_unix_ms(const struct gauges_sample *sample)
{
    double ahead_s = gauges_value(sample, "tarn_clock_offset_seconds", STR(""));
    return fabs(ahead_s) >= CLOCK_OFF_S ? ms_of((double)sample->unix_ms / 1000 - ahead_s)
                                        : sample->unix_ms;
}

/* One series of one sample. */
struct look {
    const struct gauges_sample *sample;
    const struct gauges_moment *before; /* at the start of the window; NULL: there is no past */
    struct gauges_moment *now;
    struct log *log;
    const struct reading *reading;
    double value;
};

#define SAY(...) arena_printf(look->sample->arena, __VA_ARGS__)
#define RAISE(id, ...) condition_raise(look->log, note_of(look, CONDITION_##id), __VA_ARGS__)

static struct condition_note note_of(const struct look *look, enum condition_kind kind)
{
    return (struct condition_note){.kind = kind,
                                   .subject = reading_subject(look->reading, look->sample->arena)};
}

static double plain(const struct look *look, const char *metric)
{
    return gauges_value(look->sample, metric, STR(""));
}

/* By how much a counter has grown in the window. One that was absent counts from 0. */
static double growth_of(const struct look *look, uint64_t name_hash, double value)
{
    struct gauges_moment *now = look->now;
    const struct gauges_moment *before = look->before;
    if (now->count < GAUGES_COUNTERS_MAX) {
        now->counters[now->count].name_hash = name_hash;
        now->counters[now->count++].value = value;
    }
    for (size_t i = 0; before != NULL && i < before->count; i++)
        if (before->counters[i].name_hash == name_hash)
            return value - before->counters[i].value;
    return before == NULL || before->count == GAUGES_COUNTERS_MAX ? 0 : value;
}

static double growth(const struct look *look)
{
    return growth_of(look, 31 * str_hash(look->reading->metric) + str_hash(look->reading->labels),
                     look->value);
}

static double window_s(const struct look *look)
{
    return ((double)look->sample->monotonic_ms - (double)look->before->monotonic_ms) / 1000;
}

/* --- the machine --- */

static void disk_space(const struct look *look)
{
    double free_bytes = plain(look, "tarn_disk_free_bytes");
    double size_bytes = plain(look, "tarn_disk_size_bytes");
    double reserve_bytes = plain(look, "tarn_disk_reserve_bytes");
    bool is_full = look->value >= 1;
    if (is_full || 10 * (free_bytes - reserve_bytes) < size_bytes)
        condition_raise(look->log,
                        note_of(look, is_full ? CONDITION_FULL_DISK : CONDITION_FILLING_DISK),
                        "%.0f MiB of %.0f MiB are free; writes stop below %.0f MiB",
                        free_bytes / MIB, size_bytes / MIB, reserve_bytes / MIB);
}

static void disk_speed(const struct look *look)
{
    double waited_ms = 1000 * growth(look);
    double writes = growth_of(look, 1, plain(look, "tarn_wal_fsync_duration_seconds_count"));
    if (waited_ms >= SLOW_TOTAL_MS && waited_ms >= SLOW_WRITE_MS * writes)
        RAISE(SLOW_DISK, "%.0f durable writes in %.0f s took %.0f ms each",
              (writes > 1 ? writes : 1), window_s(look), waited_ms / (writes > 1 ? writes : 1));
}

/* A log also stands while it waits for space. */
static void disk_hangs(const struct look *look, struct gauges_past *past)
{
    struct condition_note note = {.kind = CONDITION_SLOW_DISK};
    bool stands = plain(look, "tarn_wal_stalled") >= 1 && !(plain(look, "tarn_disk_full") >= 1);
    if (stands && !past->log_stands)
        past->log_stands_ms = look->sample->monotonic_ms;
    past->log_stands = stands;
    note.lasted_ms = look->sample->monotonic_ms - past->log_stands_ms;
    if (!stands || note.lasted_ms < STALLED_MS)
        return;
    note.summary = SAY("the disk of %.*s hangs", STR_ARG(look->sample->node));
    condition_raise(look->log, note, "its log has been stalled for %.0f s",
                    (double)note.lasted_ms / 1000);
}

static void memory(const struct look *look)
{
    double limit = gauges_value(look->sample, "tarn_memory_limit_bytes", look->reading->labels);
    if (limit > 0 && 100 * look->value >= FULL_PERCENT * limit)
        RAISE(MEMORY,
              "%.0f MiB of %.0f MiB are used (limit: %.*s)\nthe process has %.0f MiB resident",
              look->value / MIB, limit / MIB,
              STR_ARG(reading_subject(look->reading, look->sample->arena)),
              plain(look, "process_resident_memory_bytes") / MIB);
}

static void descriptors(const struct look *look)
{
    double limit = plain(look, "process_max_fds");
    if (limit > 0 && 100 * look->value >= FULL_PERCENT * limit)
        RAISE(DESCRIPTORS, "%.0f of %.0f are open", look->value, limit);
}

static void quota(const struct look *look)
{
    double used = gauges_value(look->sample, "tarn_state_size_bytes", STR("{area=\"used\"}"));
    if (look->value > 0 && 100 * used > QUOTA_PERCENT * look->value)
        RAISE(STATE_QUOTA, "%.1f MiB of %.1f MiB are used", used / MIB, look->value / MIB);
}

static void clock_offset(const struct look *look)
{
    bool is_ahead = look->value > 0;
    if (!(fabs(look->value) >= CLOCK_OFF_S))
        return;
    const struct condition_note note = {
        .kind = is_ahead ? CONDITION_CLOCK_AHEAD : CONDITION_CLOCK_BEHIND,
        .summary = SAY("the clock of %.*s is %.0f s %s", STR_ARG(look->sample->node),
                       fabs(look->value), is_ahead ? "ahead" : "behind")};
    condition_raise(look->log, note,
                    "it differs by %+.0f s from the log's time, which follows the median of the "
                    "members' clocks",
                    look->value);
}

/* By the log's time: a clock that is ahead is a condition of its own. */
static void certificate(const struct look *look)
{
    char time[TIMEFMT_SIZE];
    uint64_t now_ms = gauges_unix_ms(look->sample);
    uint64_t end_ms = ms_of(look->value);
    if (!(look->value > 0 && look->value < SECONDS_MAX) ||
        end_ms > now_ms + EXPIRING_S * UINT64_C(1000))
        return;
    bool has_expired = end_ms <= now_ms;
    struct condition_note note =
        note_of(look, has_expired ? CONDITION_CERTIFICATE : CONDITION_EXPIRING);
    note.lasted_ms = has_expired ? now_ms - end_ms : 0;
    timefmt_iso_ms(end_ms, time);
    condition_raise(look->log, note, "the file of %s %s valid until %.19sZ",
                    str_is(note.subject, "peer") ? "--peer-cert" : "--tls.cert",
                    has_expired ? "was" : "is", time);
}

/* --- the cluster --- */

static void lost_quorum(const struct look *look, const struct json *members, bool knows_leader)
{
    const struct json *member;
    struct buf names;
    unsigned voters = 0;
    unsigned reached = 0;
    buf_init(&names, look->sample->arena, NAMES_BYTES_MAX);
    for (struct json_iter iter = json_iter(members); json_next(&iter, NULL, &member);) {
        bool votes = json_bool_or(member, "is-voter", false);
        voters += votes ? 1 : 0;
        reached += votes && json_bool_or(member, "connected", false) ? 1 : 0;
        if (votes && !json_bool_or(member, "connected", false))
            buf_printf(&names, "%s%.*s", names.size > 0 ? ", " : "",
                       STR_ARG(json_text(member, "name")));
    }
    struct condition_note note = {.kind = CONDITION_QUORUM, .subject = buf_view(&names)};
    if (names.size > 0)
        note.summary =
            SAY("no majority of the voters can write; missing: %.*s", STR_ARG(note.subject));
    condition_raise(look->log, note, "%.*s reaches %u of %u voters, and knows %s leader\n%.*s",
                    STR_ARG(look->sample->node), reached, voters, knows_leader ? "a" : "no",
                    STR_ARG(json_text(look->sample->status, "waits-for")));
}

/* A single node whose disk is full has no majority either, but that has its own name. */
static void majority(const struct look *look)
{
    const struct json *members = json_get(look->sample->status, "members");
    const struct json *member;
    bool knows_leader = !(plain(look, "tarn_raft_leader_known") < 1);
    if (look->value < 0 || !knows_leader) {
        if (json_size(members) != 1)
            lost_quorum(look, members, knows_leader);
        return;
    }
    for (struct json_iter iter = json_iter(members); json_next(&iter, NULL, &member);) {
        const struct condition_note note = {.kind = CONDITION_MEMBER_DOWN,
                                            .subject = json_text(member, "name")};
        if (!json_bool_or(member, "connected", false))
            condition_raise(look->log, note, "%.*s has no connection to it",
                            STR_ARG(look->sample->node));
    }
}

static void diverged(const struct look *look)
{
    if (look->value > 0)
        RAISE(DIVERGED, "its digest of the state is not the leader's at the same entry");
}

static void elections(const struct look *look)
{
    double changes = growth(look);
    if (changes >= ELECTIONS_MIN)
        RAISE(ELECTIONS, "it has seen %.0f new leaders in %.0f s", changes, window_s(look));
}

/* --- stores and requests --- */

static void throttling(const struct look *look)
{
    double answers = growth(look);
    if (answers >= THROTTLED_MIN)
        RAISE(THROTTLING, "it answered %.0f requests in %.0f s with 429 or 503", answers,
              window_s(look));
}

static void conflicts(const struct look *look)
{
    double refused = growth(look);
    if (refused >= CONFLICTS_MIN)
        RAISE(HOT_TABLE, "%.0f commits in %.0f s were refused for a conflict", refused,
              window_s(look));
}

/* Whatever has run out, its requests end here. 501 is an answer about the request. */
static void failures(const struct look *look)
{
    const struct str labels = look->reading->labels;
    const struct str code = str_from_pos(labels, labels.size - u64_min(labels.size, 6));
    if (!str_starts(code, STR("\"5")) || str_starts(code, STR("\"501")))
        return;
    double failed = growth(look);
    if (failed >= FAILURES_MIN)
        condition_raise(look->log, (struct condition_note){.kind = CONDITION_REQUESTS},
                        "%.0f requests in %.0f s: %.*s", failed, window_s(look), STR_ARG(labels));
}

static const struct rule {
    const char *metric;
    void (*judge)(const struct look *look);
} rules[] = {
    {"tarn_disk_full", disk_space},
    {"tarn_wal_fsync_duration_seconds_sum", disk_speed},
    {"tarn_memory_used_bytes", memory},
    {"process_open_fds", descriptors},
    {"tarn_state_quota_bytes", quota},
    {"tarn_clock_offset_seconds", clock_offset},
    {"tarn_tls_certificate_expiry_timestamp_seconds", certificate},
    {"tarn_raft_failure_tolerance", majority},
    {"tarn_raft_diverged_total", diverged},
    {"tarn_raft_leader_changes_total", elections},
    {"tarn_objstore_throttled_total", throttling},
    {"tarn_catalog_table_conflicts_total", conflicts},
    {"http_server_request_duration_seconds_count", failures},
};
static const enum condition_kind kinds[] = {
    CONDITION_FULL_DISK,   CONDITION_FILLING_DISK, CONDITION_SLOW_DISK,   CONDITION_MEMORY,
    CONDITION_DESCRIPTORS, CONDITION_STATE_QUOTA,  CONDITION_CLOCK_AHEAD, CONDITION_CLOCK_BEHIND,
    CONDITION_CERTIFICATE, CONDITION_EXPIRING,     CONDITION_QUORUM,      CONDITION_MEMBER_DOWN,
    CONDITION_DIVERGED,    CONDITION_ELECTIONS,    CONDITION_THROTTLING,  CONDITION_HOT_TABLE,
    CONDITION_REQUESTS};

/* The newest moment that is a window old, else the oldest. The place of the next one is left
 * out. */
static const struct gauges_moment *window_start(const struct gauges_past *past, uint64_t now_ms)
{
    const struct gauges_moment *found = NULL;
    for (size_t back = 1; back < GAUGES_PAST_MAX && back <= past->taken; back++) {
        found = &past->moments[(past->taken - back) % GAUGES_PAST_MAX];
        if (now_ms - found->monotonic_ms >= WINDOW_MS)
            break;
    }
    return found;
}

void gauges_judge(struct gauges_past *past, const struct gauges_sample *sample, struct log *log)
{
    const struct gauges_moment *last = &past->moments[(past->taken - 1) % GAUGES_PAST_MAX];
    struct look look = {.sample = sample,
                        .before = window_start(past, sample->monotonic_ms),
                        .now = &past->moments[past->taken % GAUGES_PAST_MAX],
                        .log = log};
    look.now->monotonic_ms = sample->monotonic_ms;
    look.now->count = 0;
    for (const struct rule *rule = rules; rule < rules + COUNTOF(rules); rule++) {
        const struct str metric = str_from(rule->metric);
        for (size_t i = 0; i < sample->count; i++) {
            look.reading = &sample->readings[i];
            look.value = look.reading->value;
            if (str_eq(look.reading->metric, metric))
                rule->judge(&look);
        }
    }
    disk_hangs(&look, past);
    for (size_t i = 0; i < COUNTOF(kinds); i++)
        condition_sweep(log, kinds[i]);
    if (past->taken == 0 || sample->monotonic_ms - last->monotonic_ms >= MOMENT_GAP_MS)
        past->taken++;
}

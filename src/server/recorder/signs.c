/* SPDX-License-Identifier: Apache-2.0 */
/*
 * signs.c - a table of signs. Each looks at the series of one metric, sample by sample. The fault's
 * time is the last unbroken row of samples in which the sign shows.
 *
 * A comparison with NaN is false, so a series that a sample lacks shows nothing.
 */
#include "server/recorder/signs.h"

#include "base/timefmt.h"

#include <math.h>

enum { WINDOW_S = 10, OVER_LASTED_MIN_S = 20, EVENT_EARLY_S = 120 };
enum { CONFLICTS_MIN = 10, THROTTLED_MIN = 5, CLOCK_OFF_S = 5, LAG_MIN_S = 5, NO_LEADER_MIN_S = 3 };
enum { SLOW_WRITE_MS = 50, SLOW_TOTAL_MS = 1000, MEMORY_FULL_PERCENT = 90 };
static const double MIB = 1 << 20;

/* One sample of one series. */
struct look {
    const struct history *history;
    const struct signs_options *options;
    struct arena *arena;
    const struct series *series;
    const struct series *other; /* of the sign's second metric, with the same labels; may be NULL */
    size_t at;
    size_t from;     /* the sample at the start of the window */
    size_t since;    /* only for `describe`: the first sample of the fault */
    struct str node; /* likewise */
};

struct sign {
    enum fault fault;
    const char *metric;
    const char *other;
    bool (*shows)(const struct look *look);
    void (*describe)(const struct look *look, struct finding *finding);
    unsigned lasts_s; /* it must show for so long */
    bool is_age;      /* the value says for how long the fault has lasted */
};

#define SAY(...) arena_printf(look->arena, __VA_ARGS__)

static double now(const struct look *look)
{
    return look->series->values[look->at];
}

static double other(const struct look *look)
{
    return history_value(look->other, look->at);
}

static double plain(const struct look *look, const char *metric)
{
    return history_value(history_find(look->history, metric, STR("")), look->at);
}

static double growth(const struct look *look, const struct series *series)
{
    return history_growth(series, look->from, look->at);
}

static double window_s(const struct look *look)
{
    return history_seconds(look->history, look->from, look->at);
}

/* The newest event of that name, unless it is much older than the fault. */
static const struct json *event(const struct look *look, const char *name)
{
    const struct record *record = history_record(look->history, look->at, RECORD_EVENT, name);
    size_t early = history_before(look->history, look->since, EVENT_EARLY_S);
    return record == NULL || (early > 0 && record < look->history->samples[early])
               ? NULL
               : record_json(record, look->arena);
}

static void quote(const struct look *look, const char *name, struct finding *finding)
{
    struct str why = member_text(event(look, name), "why");
    if (why.size > 0)
        finding_add_evidence(finding, SAY("event %s: %.*s", name, STR_ARG(why)));
}

static bool is_set(const struct look *look)
{
    return now(look) >= 1;
}

/* --- the machine --- */

static void full_disk(const struct look *look, struct finding *finding)
{
    finding->summary = SAY("the disk of %.*s is full", STR_ARG(look->node));
    finding_add_evidence(finding, SAY("%.0f MiB of %.0f MiB are free; writes stop below %.0f MiB",
                                      plain(look, "tarn_disk_free_bytes") / MIB,
                                      plain(look, "tarn_disk_size_bytes") / MIB,
                                      plain(look, "tarn_disk_reserve_bytes") / MIB));
}

static bool writes_slowly(const struct look *look)
{
    double waited_ms = 1000 * growth(look, look->series);
    return waited_ms >= SLOW_TOTAL_MS && waited_ms >= SLOW_WRITE_MS * growth(look, look->other);
}

static void slow_disk(const struct look *look, struct finding *finding)
{
    double writes = growth(look, look->other) > 1 ? growth(look, look->other) : 1;
    double earlier =
        history_value(look->other, history_before(look->history, look->since, WINDOW_S));
    finding->summary = SAY("the disk of %.*s is slow", STR_ARG(look->node));
    finding_add_evidence(finding, SAY("%.0f durable writes in %.0f s took %.0f ms each", writes,
                                      window_s(look), 1000 * growth(look, look->series) / writes));
    if (earlier >= 10)
        finding_add_evidence(
            finding,
            SAY("before, they took %.1f ms",
                1000 * look->series->values[history_before(look->history, look->since, WINDOW_S)] /
                    earlier));
}

/* A log also stands while it waits for space. */
static bool write_hangs(const struct look *look)
{
    return is_set(look) && !(other(look) >= 1);
}

static void hanging_disk(const struct look *look, struct finding *finding)
{
    finding->summary = SAY("the disk of %.*s hangs", STR_ARG(look->node));
    finding_add_evidence(finding, SAY("its log has been stalled for %.0f s",
                                      history_seconds(look->history, look->since, look->at)));
}

static bool memory_is_full(const struct look *look)
{
    return other(look) > 0 && 100 * now(look) >= MEMORY_FULL_PERCENT * other(look);
}

static void full_memory(const struct look *look, struct finding *finding)
{
    finding->summary = SAY("the memory of %.*s is at its limit", STR_ARG(look->node));
    finding_add_evidence(finding,
                         SAY("%.0f MiB of %.0f MiB are used (limit: %.*s)", now(look) / MIB,
                             other(look) / MIB, STR_ARG(finding->subject)));
    finding_add_evidence(finding, SAY("the process has %.0f MiB resident",
                                      plain(look, "process_resident_memory_bytes") / MIB));
}

static bool is_ahead(const struct look *look)
{
    return now(look) >= CLOCK_OFF_S;
}

static bool is_behind(const struct look *look)
{
    return now(look) <= -CLOCK_OFF_S;
}

static void wrong_clock(const struct look *look, struct finding *finding)
{
    const char *side = now(look) > 0 ? "ahead" : "behind";
    finding->summary =
        SAY("the clock of %.*s is %.0f s %s", STR_ARG(look->node), fabs(now(look)), side);
    finding_add_evidence(finding,
                         SAY("it differs by %+.0f s from the log's time, which follows the "
                             "median of the members' clocks",
                             now(look)));
}

/* By the log's time: a clock that is ahead is a fault of its own. */
static double unix_s(const struct history *history, const struct series *offset, size_t at)
{
    double ahead_s = history_value(offset, at);
    return (double)history->samples[at]->unix_ns / 1000000000 -
           (fabs(ahead_s) >= CLOCK_OFF_S ? ahead_s : 0);
}

static uint64_t ms_of(double seconds)
{
    return seconds > 0 && seconds < (double)10000000000 ? (uint64_t)(seconds * 1000) : 1;
}

static bool has_expired(const struct look *look)
{
    return now(look) > 0 && now(look) <= unix_s(look->history, look->other, look->at);
}

static void expired(const struct look *look, struct finding *finding)
{
    char time[TIMEFMT_SIZE];
    bool is_peer = str_is(finding->subject, "peer");
    finding->since_ms = ms_of(now(look));
    timefmt_rfc3339_ns(finding->since_ms * 1000000, time);
    finding->summary = SAY("the certificate of %.*s has expired", STR_ARG(look->node));
    finding_add_evidence(finding, SAY("the file of %s was valid until %.19sZ",
                                      is_peer ? "--peer-cert" : "--tls.cert", time));
    quote(look, is_peer ? "peer.refused" : "tls.refused", finding);
}

/* --- the cluster --- */

static const struct json *status_at(const struct look *look)
{
    return record_json(history_record(look->history, look->at, RECORD_STATUS, NULL), look->arena);
}

/* Also true for a single node whose disk is full; `no_quorum` drops that. */
static bool lacks_majority(const struct look *look)
{
    return now(look) < 0 || other(look) < 1;
}

static void no_quorum(const struct look *look, struct finding *finding)
{
    const struct json *node = status_at(look);
    const struct json *member;
    struct json_iter members = json_iter(json_get(node, "members"));
    struct buf names;
    unsigned voters = 0;
    unsigned reached = 0;
    if (json_size(json_get(node, "members")) == 1)
        return;
    buf_init(&names, look->arena, 4096);
    while (json_next(&members, NULL, &member)) {
        bool votes = member_flag(member, "is-voter");
        voters += votes ? 1 : 0;
        reached += votes && member_flag(member, "connected") ? 1 : 0;
        if (votes && !member_flag(member, "connected"))
            buf_printf(&names, "%s%.*s", names.size > 0 ? ", " : "",
                       STR_ARG(member_text(member, "name")));
    }
    finding->subject = buf_view(&names);
    finding->summary = names.size == 0 ? STR("no majority of the voters can write")
                                       : SAY("no majority of the voters can write; missing: %.*s",
                                             STR_ARG(finding->subject));
    finding_add_evidence(finding,
                         SAY("%.*s reaches %u of %u voters, and knows %s leader",
                             STR_ARG(look->node), reached, voters, other(look) < 1 ? "no" : "a"));
    if (member_text(node, "waits-for").size > 0)
        finding_add_evidence(finding, member_text(node, "waits-for"));
    quote(look, "peer.refused", finding);
}

/* --- stores, tables, watchers, tasks, pipelines --- */

static bool is_throttled(const struct look *look)
{
    return growth(look, look->series) >= THROTTLED_MIN;
}

static void throttled(const struct look *look, struct finding *finding)
{
    finding->summary = SAY("the object store (%.*s) throttles requests", STR_ARG(finding->subject));
    finding_add_evidence(finding, SAY("it answered %.0f requests in %.0f s with 429 or 503",
                                      growth(look, look->series), window_s(look)));
    finding_add_evidence(
        finding, SAY("metadata files that wait: %.0f", plain(look, "tarn_publish_pending")));
    quote(look, "publish.failed", finding);
}

static void store_fails(const struct look *look, struct finding *finding)
{
    const struct json *failure = event(look, "publish.failed");
    if (failure == NULL)
        return;
    finding->subject = member_text(failure, "location");
    finding->summary = STR("metadata files cannot be written");
    finding_add_evidence(finding,
                         SAY("%.0f wait, among them %.*s", now(look), STR_ARG(finding->subject)));
    quote(look, "publish.failed", finding);
}

/* Under load some files always wait. Then others are written meanwhile. */
static bool publishes_nothing(const struct look *look)
{
    return is_set(look) && now(look) >= look->series->values[look->at - (look->at > 0 ? 1 : 0)];
}

static bool has_conflicts(const struct look *look)
{
    return growth(look, look->series) >= CONFLICTS_MIN;
}

static void hot_table(const struct look *look, struct finding *finding)
{
    finding->summary = SAY("writers compete for the table %.*s", STR_ARG(finding->subject));
    finding_add_evidence(finding, SAY("%.0f commits in %.0f s were refused for a conflict",
                                      growth(look, look->series), window_s(look)));
}

static bool lags(const struct look *look)
{
    return now(look) >= LAG_MIN_S;
}

static void lagging(const struct look *look, struct finding *finding)
{
    const struct json *told = event(look, "watcher.lags");
    finding->subject = member_text(told, "key");
    finding->summary = SAY("a watcher on %.*s does not keep up", STR_ARG(look->node));
    if (told != NULL)
        finding_add_evidence(finding,
                             SAY("the client at %.*s watches the key \"%.*s\"",
                                 STR_ARG(member_text(told, "client")), STR_ARG(finding->subject)));
    finding_add_evidence(finding,
                         SAY("%.0f of %.0f watchers lag, by up to %.0f s and %.0f revisions",
                             plain(look, "tarn_watchers_lagging"), plain(look, "tarn_watchers"),
                             now(look), plain(look, "tarn_watch_lag_revisions")));
}

static bool is_stuck(const struct look *look)
{
    return now(look) >= look->options->stuck_after_s;
}

/* The event of the task in this queue whose silence began when the metric says. */
static const struct json *silent_task(const struct look *look, struct str queue)
{
    const struct record *sample = look->history->samples[look->at];
    const struct json *best = NULL;
    double best_s = WINDOW_S;
    for (const struct record *record = look->history->run.items; record < sample; record++) {
        double silent_us = 0;
        if (!record_is_event(record, "task.silent"))
            continue;
        const struct json *told = record_json(record, look->arena);
        (void)json_as_double(json_get(told, "silent_us"), &silent_us);
        double off_s = fabs(((double)sample->age_ns - (double)record->age_ns) / 1000000000 +
                            silent_us / 1000000 - now(look));
        if (off_s < best_s && str_eq(member_text(told, "queue"), queue)) {
            best = told;
            best_s = off_s;
        }
    }
    return best;
}

static void stuck(const struct look *look, struct finding *finding)
{
    const struct json *told = silent_task(look, finding->subject);
    uint64_t task = 0;
    finding->summary = SAY("a task in the queue %.*s is stuck", STR_ARG(finding->subject));
    finding_add_evidence(finding, SAY("it runs, and has shown no progress for %.0f s", now(look)));
    if (json_as_u64(json_get(told, "task"), &task))
        finding_add_evidence(finding,
                             SAY("it is task %llu of the kind %.*s, on the worker %.*s",
                                 (unsigned long long)task, STR_ARG(member_text(told, "kind")),
                                 STR_ARG(member_text(told, "worker"))));
}

static bool has_no_worker(const struct look *look)
{
    return is_stuck(look) && !(other(look) >= 1);
}

static void no_worker(const struct look *look, struct finding *finding)
{
    finding->summary =
        SAY("no worker takes the tasks of the queue %.*s", STR_ARG(finding->subject));
    finding_add_evidence(finding, SAY("a task has been ready for %.0f s", now(look)));
}

static bool is_blocked(const struct look *look)
{
    return str_ends(look->series->labels, STR("state=\"blocked\"}"));
}

static bool stands_still(const struct look *look)
{
    return is_set(look) &&
           (is_blocked(look) || str_ends(look->series->labels, STR("state=\"stalled\"}")));
}

static void stalled(const struct look *look, struct finding *finding)
{
    const char *name = is_blocked(look) ? "pipeline.blocked" : "pipeline.problem";
    finding->summary = SAY("the pipeline %.*s %s", STR_ARG(finding->subject),
                           is_blocked(look) ? "waits for an answer" : "is stalled");
    finding_add_evidence(finding, SAY("it has been so for %.0f s",
                                      history_seconds(look->history, look->since, look->at)));
    for (size_t i = (size_t)(look->history->samples[look->at] - look->history->run.items);
         i-- > 0;) {
        const struct record *record = &look->history->run.items[i];
        if (!record_is_event(record, name))
            continue;
        const struct json *told = record_json(record, look->arena);
        if (!str_eq(member_text(told, "pipeline"), finding->subject))
            continue;
        finding_add_evidence(finding,
                             SAY("event %s: %.*s", name, STR_ARG(member_text(told, "why"))));
        return;
    }
}

static const char CLOCK_METRIC[] = "tarn_clock_offset_seconds";
static const struct sign signs[] = {
    {FAULT_FULL_DISK, "tarn_disk_full", "", is_set, full_disk, 0, false},
    {FAULT_SLOW_DISK, "tarn_wal_fsync_duration_seconds_sum",
     "tarn_wal_fsync_duration_seconds_count", writes_slowly, slow_disk, 0, false},
    {FAULT_SLOW_DISK, "tarn_wal_stalled", "tarn_disk_full", write_hangs, hanging_disk, 2, false},
    {FAULT_MEMORY, "tarn_memory_used_bytes", "tarn_memory_limit_bytes", memory_is_full, full_memory,
     0, false},
    {FAULT_CLOCK_AHEAD, CLOCK_METRIC, "", is_ahead, wrong_clock, 0, false},
    {FAULT_CLOCK_BEHIND, CLOCK_METRIC, "", is_behind, wrong_clock, 0, false},
    {FAULT_CERTIFICATE, "tarn_tls_certificate_expiry_timestamp_seconds", CLOCK_METRIC, has_expired,
     expired, 0, false},
    {FAULT_QUORUM, "tarn_raft_failure_tolerance", "tarn_raft_leader_known", lacks_majority,
     no_quorum, NO_LEADER_MIN_S, false},
    {FAULT_THROTTLING, "tarn_objstore_throttled_total", "", is_throttled, throttled, 0, false},
    {FAULT_STORE_FAILS, "tarn_publish_pending", "", publishes_nothing, store_fails, WINDOW_S,
     false},
    {FAULT_HOT_TABLE, "tarn_catalog_table_conflicts_total", "", has_conflicts, hot_table, 0, false},
    {FAULT_WATCHER, "tarn_watch_lag_seconds", "", lags, lagging, 0, true},
    {FAULT_STUCK_TASK, "tarn_scheduler_oldest_without_progress_seconds", "", is_stuck, stuck, 0,
     true},
    {FAULT_NO_WORKER, "tarn_scheduler_oldest_ready_seconds", "tarn_scheduler_workers",
     has_no_worker, no_worker, 0, true},
    {FAULT_PIPELINE, "tarn_pipeline_state", "", stands_still, stalled, WINDOW_S, false},
};

bool signs_want(struct str metric)
{
    for (size_t i = 0; i < COUNTOF(signs); i++)
        if (str_is(metric, signs[i].metric) || (metric.size > 0 && str_is(metric, signs[i].other)))
            return true;
    return str_starts(metric, STR("tarn_disk_")) || str_starts(metric, STR("tarn_watch")) ||
           str_is(metric, "process_resident_memory_bytes");
}

static bool shows_at(const struct sign *sign, struct look *look, size_t at)
{
    look->at = at;
    look->from = history_before(look->history, at, WINDOW_S);
    return sign->shows(look);
}

/* Sets look->since and look->at to the last row of samples that counts. */
static bool find_row(const struct sign *sign, struct look *look)
{
    const struct history *history = look->history;
    for (size_t end = history->count; end > 0; end--) {
        size_t since = end;
        while (since > 0 && shows_at(sign, look, since - 1))
            since--;
        if (since == end)
            continue;
        double lasted_s = history_seconds(history, since, end - 1);
        look->since = since;
        if (lasted_s >= (end == history->count ? sign->lasts_s : OVER_LASTED_MIN_S))
            return shows_at(sign, look, end - 1);
        end = since + 1;
    }
    return false;
}

static void report(const struct sign *sign, const struct look *look, struct buf *findings)
{
    const struct history *history = look->history;
    const struct series *offset = history_find(history, CLOCK_METRIC, STR(""));
    double end_s = unix_s(history, offset, look->at);
    double lasted_s = history_seconds(history, look->since, look->at) +
                      (sign->is_age ? look->series->values[look->since] : 0);
    struct finding finding = {.fault = sign->fault,
                              .node = look->node,
                              .subject = series_subject(look->series, look->arena),
                              .since_ms = ms_of(end_s - lasted_s),
                              .until_ms = look->at + 1 == history->count ? 0 : ms_of(end_s)};
    sign->describe(look, &finding);
    if (finding.summary.data != NULL)
        buf_append(findings, &finding, sizeof(finding));
}

void signs_find(const struct history *history, struct str node, const struct signs_options *options,
                struct buf *findings)
{
    for (const struct sign *sign = signs; sign < signs + COUNTOF(signs); sign++) {
        for (size_t i = 0; i < history->series_count && findings->failed == STATUS_OK; i++) {
            const struct series *series = &history->series[i];
            if (!str_is(series->metric, sign->metric))
                continue;
            struct str labels = sign->other == CLOCK_METRIC ? STR("") : series->labels;
            struct look look = {.history = history,
                                .options = options,
                                .arena = findings->arena,
                                .series = series,
                                .other = history_find(history, sign->other, labels),
                                .node = node};
            if (find_row(sign, &look))
                report(sign, &look, findings);
        }
    }
}

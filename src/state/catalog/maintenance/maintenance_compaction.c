/* SPDX-License-Identifier: Apache-2.0 */
/*
 * maintenance_compaction.c - when a table gets a compaction that nobody has asked for, and how far
 * that may go.
 *
 * M1  The totals of a snapshot only say that a table needs a look. The task finds the partitions.
 * M2  It looks only at partitions that have changed since the last compaction that left nothing
 *     undone, and only at files that are far from the wanted size or have many deletes.
 * M3  What it reads is charged to the table's budget, which fills again evenly over a day. So a
 *     backlog that takes the whole budget keeps fresh files waiting for minutes, not for a day.
 * M4  The marks stand still from the decision until the task has ended.
 * M5  Only footers tell a file's layout. So a table with write.layout=gpu gets one look at all its
 *     files, and then at most one an hour at those that are new.
 *
 * Tiny files early: each of them costs every lookup a manifest and a request, and merging them
 *     costs almost nothing. Only a run of appends gets that, since a rewrite makes a DELETE fail.
 */
#include "state/catalog/maintenance/maintenance_rules_internal.h"
#include "state/catalog/rows.h"

#include <inttypes.h>

enum {
    FILES_MORE = 100,   /* more data files than the new bytes need */
    DELETES_MORE = 100, /* more delete files than the mark; also of one data file */
    TINY_COMMITS = 8,
    STREAM_COMMITS = 32, /* Fewer appends may be a script's, whose next statement is a DELETE. */
    TINY_BYTES = 1 << 20,
    ROW_BYTES = 100, /* a guess for files of unknown size */
    SIZE_FACTOR = 4, /* a file is good enough from a quarter of the wanted size to four times it */
    BUDGET_SHARE = 100 /* with less than this part of the budget, no task is made */
};
static const uint64_t target_default = UINT64_C(512) << 20;
static const uint64_t target_max = UINT64_C(1) << 50;
static const uint64_t budget_default = UINT64_C(1) << 40;
static const uint64_t hour_ms = UINT64_C(3600) * 1000;
static const uint64_t day_ms = UINT64_C(24) * 3600 * 1000;

/* What the totals, the properties and the policy say. */
struct figures {
    uint64_t files, deletes, bytes;
    bool has_size; /* DuckDB's summaries lack it */
    uint64_t target;
    uint64_t split_above; /* Larger files are split. */
    uint64_t budget, left;
    bool is_for_gpu;
    struct maintenance_moment moment; /* of the current snapshot */
};

static bool read_target(const struct json *content, uint64_t *out_bytes)
{
    const struct json *config = json_get(content, "config");
    return maintenance__number(config, "target-file-size-bytes", out_bytes) ||
           maintenance__number(config, "target_file_size_bytes", out_bytes) ||
           maintenance__number(content, "target_file_size_bytes", out_bytes);
}

static struct figures figures_of(const struct check *check)
{
    struct figures made = {.target = target_default, .budget = budget_default};
    bool is_chosen =
        read_target(check->settings[MAINTENANCE_COMPACT].content, &made.target) ||
        maintenance__number(check->properties, "write.target-file-size-bytes", &made.target);
    made.split_above = u64_min(made.target, target_max) * SIZE_FACTOR;
    if (!is_chosen && check->out->layout.keys.count > 0)
        made.target = CLUSTERING_TARGET_BYTES;
    (void)maintenance__number(check->properties, "maintenance.max-bytes-per-day", &made.budget);
    made.files = maintenance__total(check->totals.data_files);
    made.deletes = maintenance__total(check->totals.delete_files);
    made.bytes = maintenance__total(check->totals.bytes);
    made.has_size = check->totals.bytes >= 0;
    (void)json_as_u64(json_get(check->snapshot, "sequence-number"), &made.moment.sequence_number);
    (void)json_as_u64(json_get(check->snapshot, "timestamp-ms"), &made.moment.ms);
    struct str layout = json_text(check->properties, "write.layout");
    made.is_for_gpu = str_eq_nocase(layout, STR("gpu"));
    return made;
}

/* --- the budget (M3) --- */

static uint64_t spent_at(const struct maintenance_marks *marks, uint64_t budget, uint64_t now)
{
    uint64_t passed_ms = now - u64_min(now, marks->spent_ms);
    double back = (double)budget * (double)passed_ms / (double)day_ms;
    return back >= (double)marks->spent_bytes ? 0 : marks->spent_bytes - (uint64_t)back;
}

static uint64_t number_or_0(const struct json *object, const char *name)
{
    uint64_t value = 0;
    (void)maintenance__number(object, name, &value);
    return u64_min(value, UINT64_MAX / 4); /* any program may have written it */
}

static uint64_t less(uint64_t value, uint64_t by)
{
    return value - u64_min(value, by);
}

/* Programs of the operator report only Iceberg's numbers. */
static void settle(struct maintenance_marks *marks, const struct maintenance_outcome *outcome,
                   uint64_t budget, uint64_t now)
{
    const struct json *result = outcome->result;
    uint64_t spent = u64_max(number_or_0(result, "spent-bytes"),
                             u64_max(number_or_0(result, "rewritten-bytes"),
                                     number_or_0(outcome->checkpoint, "spent-bytes")));
    uint64_t ended_ms = outcome->ended_ms != 0 ? u64_min(outcome->ended_ms, now) : now;
    marks->spent_bytes = u64_min(spent_at(marks, budget, ended_ms), UINT64_MAX / 4) + spent;
    marks->spent_ms = ended_ms;
    marks->parked = outcome->is_parked ? marks->task : 0;
    marks->is_behind =
        outcome->is_parked || number_or_0(json_get(result, "left"), "over-limit") > 0;
    bool goes_on = maintenance__settle_pass(marks, result, ended_ms);
    if (outcome->is_done && !goes_on && !marks->is_behind &&
        number_or_0(result, "lost-groups") == 0)
        marks->since = marks->next;
    /* Else each compaction of a large table would wait for more files than the one before. */
    marks->files = less(marks->files, less(number_or_0(result, "rewritten-data-files"),
                                           number_or_0(result, "added-data-files")));
    marks->deletes = less(marks->deletes, number_or_0(result, "removed-delete-files"));
    marks->task = 0;
}

static status follow_task(struct check *check, uint64_t budget)
{
    struct maintenance_marks *marks = &check->out->marks;
    struct maintenance_outcome outcome = {.has_ended = false};
    uint64_t task = marks->task != 0 ? marks->task : marks->parked;
    if (task != 0)
        TRY(check->read_outcome(check->context, task, &outcome));
    if (!outcome.is_parked)
        marks->parked = 0;
    if (marks->task != 0 && outcome.has_ended)
        settle(marks, &outcome, budget, (uint64_t)catalog_now_ms(check->context));
    return OK;
}

/* --- growth (M1) --- */

static bool adds_small_files(const struct json *summary, uint64_t small)
{
    uint64_t files = number_or_0(summary, "added-data-files");
    return files > 0 && number_or_0(summary, "added-files-size") / files < small;
}

/* Only what has come since the mark counts, so many good files do not hide small ones. */
static bool has_more_small_files(struct check *check, const struct figures *now)
{
    struct maintenance_marks *marks = &check->out->marks;
    uint64_t more = maintenance__threshold(check, MAINTENANCE_COMPACT, FILES_MORE);
    uint64_t small = now->target / SIZE_FACTOR;
    uint64_t files = less(now->files, marks->files);
    uint64_t before = marks->bytes != 0
                          ? marks->bytes
                          : now->bytes / now->files * u64_min(marks->files, now->files);
    uint64_t bytes = less(now->bytes, before);
    uint64_t surplus = less(files, bytes / now->target);
    bool has_shrunk = now->files * MAINTENANCE_DROP_SHARE <= marks->files;
    check->out->advice[MAINTENANCE_COMPACT].new_files = surplus;
    check->out->advice[MAINTENANCE_COMPACT].new_bytes = bytes;
    if (has_shrunk || surplus >= more || (surplus == 0 && files >= more)) {
        marks->files = now->files;
        marks->bytes = now->bytes;
    }
    return surplus >= more &&
           (!now->has_size || bytes / files < small || adds_small_files(check->summary, small));
}

/* Checking the layout means reading footers, so it is done at most once an hour (M5). */
static bool is_layout_due(struct check *check, const struct figures *now)
{
    struct maintenance_marks *marks = &check->out->marks;
    uint64_t now_ms = (uint64_t)catalog_now_ms(check->context);
    bool is_first = marks->layout_ms == 0;
    bool has_news = marks->since.ms != now->moment.ms ||
                    marks->since.sequence_number != now->moment.sequence_number;
    if (!now->is_for_gpu ||
        (!is_first && (!has_news || marks->is_behind || now_ms < marks->layout_ms + hour_ms)))
        return false;
    if (is_first)
        marks->since = (struct maintenance_moment){0, 0};
    marks->layout_ms = now_ms;
    return true;
}

/* In a stream of DuckDB's commits, the newest one has seldom been measured yet. */
static bool are_tiny(const struct check *check, const struct figures *now, uint64_t new_files)
{
    const struct maintenance_marks *marks = &check->out->marks;
    uint64_t tiny_bytes = u64_min(TINY_BYTES, now->target / SIZE_FACTOR);
    if (now->has_size && (marks->bytes != 0 || marks->files == 0))
        return less(now->bytes, marks->bytes) / new_files < tiny_bytes;
    uint64_t rows = number_or_0(check->summary, "added-records");
    return rows > 0 && rows < tiny_bytes / ROW_BYTES;
}

static status has_tiny_files(struct check *check, const struct figures *now, bool *out)
{
    struct maintenance_marks *marks = &check->out->marks;
    uint64_t files = less(now->files, marks->files);
    uint64_t commits = less(now->moment.sequence_number, marks->since.sequence_number);
    /* With many files in each commit, they are in different partitions. */
    *out = !marks->is_behind && now->moment.sequence_number >= STREAM_COMMITS &&
           commits >= TINY_COMMITS && files >= TINY_COMMITS && files <= 2 * commits &&
           are_tiny(check, now, files);
    if (*out)
        TRY(maintenance__is_appending(check, STREAM_COMMITS, 0, out));
    if (*out) {
        marks->files = now->files;
        marks->bytes = now->bytes;
    }
    return OK;
}

static status check_due(struct check *check, const struct figures *now, bool *out)
{
    struct maintenance_marks *marks = &check->out->marks;
    bool has_more = false;
    *out = false;
    if (!maintenance__is_allowed(check, MAINTENANCE_COMPACT) || marks->task != 0 ||
        now->left <= now->budget / BUDGET_SHARE)
        return OK;
    uint64_t more = maintenance__threshold(check, MAINTENANCE_COMPACT, DELETES_MORE);
    bool due = has_more_small_files(check, now);
    TRY(maintenance__check_clustering(check, now->target, &has_more));
    has_more |= maintenance__has_grown(now->deletes, more, &marks->deletes);
    has_more |= is_layout_due(check, now);
    if (!due && !has_more) {
        TRY(has_tiny_files(check, now, &due));
        check->out->merges_early = due;
    }
    if (!due || has_more || marks->is_behind)
        check->out->advice[MAINTENANCE_COMPACT].new_files = 0;
    *out = due || has_more ||
           (marks->is_behind &&
            marks->spent_ms + day_ms / 2 < (uint64_t)catalog_now_ms(check->context));
    return OK;
}

/* --- the task (M2) --- */

static void write_limits(const struct check *check, const struct figures *now,
                         struct json_writer *w)
{
    const struct maintenance_moment *since = &check->out->marks.since;
    jw_put_object(w, "limits");
    jw_put_u64(w, "max-bytes", now->left);
    /* A table that was rolled back or registered again may have other files with old numbers. */
    bool is_known = since->ms != 0 && since->sequence_number <= now->moment.sequence_number;
    if (is_known && check->header.format_version >= 2)
        jw_put_u64(w, "since-sequence-number", since->sequence_number);
    else if (is_known)
        jw_put_u64(w, "since-ms", since->ms);
    jw_end(w);
}

/* Passes on all members of a policy, but none that would name another table. */
static status write_options(struct check *check, const struct figures *now)
{
    static const char *const left_out[] = {"target-file-size-bytes",
                                           "target_file_size_bytes",
                                           "warehouse",
                                           "namespace",
                                           "table",
                                           "limits",
                                           CLUSTERING_OPTION,
                                           NULL};
    const struct {
        const char *name;
        uint64_t value;
    } defaults[] = {{"min-file-size-bytes", now->target / SIZE_FACTOR},
                    {"max-file-size-bytes", now->split_above},
                    {"delete-file-threshold", DELETES_MORE}};
    const struct json *config = json_get(check->settings[MAINTENANCE_COMPACT].content, "config");
    struct buf options = rows__buf(check->context);
    struct json_writer w;
    json_writer_init(&w, &options);
    jw_object(&w);
    (void)jw_members(&w, config, left_out);
    jw_put_u64(&w, "target-file-size-bytes", now->target);
    for (size_t i = 0; i < COUNTOF(defaults); i++)
        if (json_get(config, defaults[i].name) == NULL)
            jw_put_u64(&w, defaults[i].name, defaults[i].value);
    write_limits(check, now, &w);
    jw_end(&w);
    check->out->advice[MAINTENANCE_COMPACT].options = buf_view(&options);
    return buf_finish(&options, "the options of a task", check->context->diag);
}

void catalog_maintenance_made(struct maintenance_needs *needs, uint64_t task, bool has_begun)
{
    needs->marks.task = task;
    needs->marks.next = has_begun ? needs->marks.since : needs->moment;
    needs->marks.is_behind = false;
    needs->marks.parked = 0;
    needs->marks.early_task = needs->merges_early ? task : 0;
    needs->has_new_marks = true;
}

/* --- the advice --- */

static const char version_1_note[] =
    "; the table has format version 1, which knows no delete files: once an engine sets its "
    "property format-version to 2, rows are deleted without rewriting their data files";

static struct str describe_work(const struct check *check, const struct figures *now)
{
    const struct maintenance_marks *marks = &check->out->marks;
    struct arena *arena = check->context->arena;
    if (marks->task != 0)
        return arena_printf(arena, "; task %" PRIu64 " has not ended", marks->task);
    if (marks->parked != 0)
        return arena_printf(
            arena, "; task %" PRIu64 " is parked, and `tarn job watch %" PRIu64 "` says why",
            marks->parked, marks->parked);
    if (!marks->is_behind && now->left > now->budget / BUDGET_SHARE)
        return STR("");
    return arena_printf(
        arena,
        "; work is left for later, by the budget maintenance.max-bytes-per-day, of which %" PRIu64
        " of %" PRIu64 " bytes are left",
        now->left, now->budget);
}

static struct str describe(const struct check *check, const struct figures *now, uint64_t wanted)
{
    struct arena *arena = check->context->arena;
    struct str size = now->has_size ? arena_printf(arena, "%" PRIu64 " KiB on average",
                                                   now->bytes / now->files / 1024)
                                    : STR("unknown size");
    struct str work = describe_work(check, now);
    return arena_printf(arena,
                        "%" PRIu64 " data files of %.*s and %" PRIu64
                        " delete files, where %" PRIu64 " could do%s%.*s%s",
                        now->files, STR_ARG(size), now->deletes, wanted,
                        now->is_for_gpu ? "; new files are checked for write.layout=gpu" : "",
                        STR_ARG(work), check->header.format_version < 2 ? version_1_note : "");
}

status maintenance__check_compaction(struct check *check)
{
    struct catalog_context *context = check->context;
    struct maintenance_needs *needs = check->out;
    struct maintenance_advice *advice = &needs->advice[MAINTENANCE_COMPACT];
    struct figures now = figures_of(check);
    needs->marks.layout_ms = now.is_for_gpu ? needs->marks.layout_ms : 0;
    TRY(follow_task(check, now.budget));
    now.left =
        less(now.budget, spent_at(&needs->marks, now.budget, (uint64_t)catalog_now_ms(context)));
    needs->moment = now.moment;
    if (now.files == 0 || now.target == 0) {
        maintenance__advise(check, MAINTENANCE_COMPACT, false,
                            STR("the newest snapshot reports no data files"));
        return OK;
    }
    uint64_t wanted = u64_min(now.files, now.bytes / now.target + 1);
    advice->files = now.files + now.deletes;
    advice->fewer = now.files - wanted + now.deletes;
    advice->work_bytes = 2 * now.bytes;
    bool due = false;
    TRY(check_due(check, &now, &due));
    maintenance__advise(check, MAINTENANCE_COMPACT, due, describe(check, &now, wanted));
    return advice->is_due ? write_options(check, &now) : OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * apply.c - takes the reports of a replica's task, and moves the standby to the moment of a round.
 *
 * A1  A standby can be read only while it equals its source at one moment. A round that is too
 *     large for one entry makes it unreadable from its first piece to its last.
 * A2  Each piece names the serial number that it expects, so none is applied twice or out of order.
 * A3  A standby follows only the warehouse that it has begun with. Otherwise an empty cluster at
 *     the source's address would wipe the last copy of the data.
 * A4  Nor does it follow a source that may have gone back in time. No round passes while the source
 *     has a doubt, so a take-over after the last round means that.
 * A5  A restored or copied standby does nothing, because its folders may be production's by now.
 */
#include "state/catalog/erasure/erasure.h"
#include "state/catalog/removal/owner.h"
#include "state/kv/cluster_version.h"
#include "state/standby/standby_bugs.h"
#include "state/standby/standby_internal.h"

enum { PROBLEM_MAX = 1000 };

/* --- whether the source may be followed --- */

status standby_check_source(struct standby_context *context, const struct standby_row *row,
                            const struct json *head)
{
    struct diag *diag = context->catalog->diag;
    struct str source = json_text(json_get(head, "cursor"), "source");
    if (source.size == 0 || json_text(json_get(head, "cursor"), "moment").size == 0)
        return FAIL(diag, INVALID, "a round needs the head of the source's listing");
    if (str_eq(source, context->identity) || str_eq(json_text(head, "follows"), context->identity))
        return FAIL(diag, PROTECTED,
                    "the source is this warehouse, or a standby of it. Promote that standby, or "
                    "use this warehouse again with `tarn replica drop --force`");
    if (row->source.size == 0 && str_eq(json_text(head, "fenced-for"), context->identity))
        return FAIL(diag, PROTECTED,
                    "the source is the fenced warehouse that this one has replaced, so it lacks "
                    "all commits since the promotion. Use this warehouse again with `tarn replica "
                    "drop --force`, and run `tarn replica create` in the other cluster instead");
    if (row->source.size > 0 && !str_eq(row->source, source)) /* A3 */
        return FAIL(diag, PROTECTED,
                    "the source is another warehouse than before, perhaps a restored backup. "
                    "Promote this standby, or create the replica again with --overwrite");
    if (json_text(head, "doubt").size > 0)
        return FAIL(diag, PROTECTED, "the source may lack commits: %.*s",
                    STR_ARG(str_cut(json_text(head, "doubt"), 200)));
    if (row->moment.size > 0 &&
        json_u64_or(head, "taken-over-ms", 0) > standby__moment_ms(row->moment)) /* A4 */
        return FAIL(diag, PROTECTED,
                    "the source was started from an earlier copy and taken over, so it may lack "
                    "commits that this standby has. Promote this standby with --force, or give "
                    "those commits up by creating the replica again with --overwrite");
    if (json_bool_or(head, "access-control", false) && !context->access->is_on)
        return FAIL(diag, PROTECTED,
                    "the source has access control, and this cluster would show its tables to "
                    "everybody. Turn on access control here");
    return OK;
}

/* --- what an old source is about to lose --- */

static status write_lost(struct standby_context *context, const struct json *head,
                         struct json_writer *w)
{
    struct str since = json_text(head, "promoted-at");
    struct standby_digest digest;
    struct pipelines_context pipelines = standby__pipelines(context);
    struct diag *diag = context->catalog->diag;
    jw_object(w);
    status listed = standby_list_lost(context, since, w);
    if (listed.code != STATUS_HISTORY_GONE && listed.code != STATUS_ILLEGAL_ARGUMENT)
        TRY(listed);
    if (!is_ok(listed)) {
        jw_put_str(w, "since", since);
        jw_put_cstr(w, "unknown", diag_message(diag, listed.code));
        diag_reset(diag);
    }
    TRY(standby_digest(context->catalog, context->warehouse.id, 0, &digest));
    if (digest.all != json_u64_or(head, "promoted-rules", 0))
        jw_put_raw(w, "kept", STR("[]"));
    jw_key(w, "pipelines");
    TRY(pipelines_describe(&pipelines, NULL, HISTORY_NOW, w));
    jw_end(w);
    return OK;
}

static status record_lost(struct standby_context *context, struct standby_row *row,
                          const struct json *head)
{
    struct standby_text text;
    if (row->source.size > 0 || !str_eq(json_text(head, "promoted-from"), context->identity))
        return OK;
    TRY(write_lost(context, head, standby__begin(&text, context->catalog->arena)));
    TRY(json_parse_buf(&text.buf, context->catalog->diag, &row->lost));
    return standby__put_settings(context, row);
}

/* --- a round --- */

static bool has_id(const struct json *objects, uint64_t id)
{
    const struct json *item = NULL;
    for (struct json_iter iter = json_iter(objects); json_next(&iter, NULL, &item);)
        if (json_u64_or(item, "id", 0) == id)
            return true;
    return false;
}

static status note_skipped(struct standby_context *context, struct standby_row *row,
                           const struct json *objects)
{
    struct standby_text text;
    struct json_writer *w = standby__begin(&text, context->catalog->arena);
    const struct json *item = NULL;
    size_t count = 0;
    jw_array(w);
    for (struct json_iter iter = json_iter(row->skipped); json_next(&iter, NULL, &item);)
        if (!has_id(objects, json_u64_or(item, "id", 0)) && count++ < STANDBY_SKIPPED_MAX)
            jw_value(w, item);
    for (struct json_iter iter = json_iter(objects); json_next(&iter, NULL, &item);) {
        if (json_get(item, "skipped") == NULL || count++ >= STANDBY_SKIPPED_MAX)
            continue;
        jw_object(w);
        jw_put_u64(w, "id", json_u64_or(item, "id", 0));
        (void)jw_members(w, json_get(item, "is"), NULL);
        jw_put_str(w, "why", json_text(item, "skipped"));
        jw_end(w);
    }
    jw_end(w);
    return json_parse_buf(&text.buf, context->catalog->diag, &row->skipped);
}

static status follow_pipelines(struct standby_context *context, struct standby_row *row,
                               const struct json *described)
{
    struct catalog_context *catalog = context->catalog;
    struct pipelines_context pipelines = standby__pipelines(context);
    struct standby_text running, lacking;
    if (described == NULL)
        return OK;
    TRY(pipelines_follow(&pipelines, described, standby__begin(&running, catalog->arena),
                         standby__begin(&lacking, catalog->arena)));
    TRY(json_parse_buf(&running.buf, catalog->diag, &row->resumes));
    return json_parse_buf(&lacking.buf, catalog->diag, &row->lacking);
}

/* A1 */
static status begin_pieces(struct standby_context *context, struct standby_row *row)
{
    row->cursor = NULL;
    if (context->warehouse.role == ROLE_LOADING)
        return OK;
    if (history_is_kept(&context->warehouse))
        TRY(standby__keep(context, STR(STANDBY_LAST_POINT), "The standby before a large change."));
    return standby_set_role(context->catalog, &context->warehouse, ROLE_LOADING);
}

static status complete(struct standby_context *context, struct standby_row *row,
                       const struct json *round)
{
    const struct json *head = json_get(round, "head");
    const struct str fenced_for = json_text(head, "fenced-for");
    const bool ends_early = json_bool_or(head, "ends-early", false);
    uint64_t now_ms = standby__now(context);
    TRY(cluster_version_reached(context->catalog->view, CLUSTER_VERSION_0_5_1,
                                context->catalog->diag, &row->is_superseded));
    row->is_superseded &= fenced_for.size > 0 && !str_eq(fenced_for, context->identity);
    TRY(follow_pipelines(context, row, json_get(round, "pipelines")));
    row->cursor = json_get(head, "cursor");
    row->moment = json_text(row->cursor, "moment");
    row->uncovered = json_get(head, "uncovered");
    if (!ends_early) /* Otherwise the source has more, and the lag goes on growing. */
        row->equal_ms = now_ms - u64_min(now_ms - 1, json_u64_or(round, "age-ms", 0));
    row->problem = STR("");
    if (context->warehouse.role == ROLE_LOADING) {
        TRY(standby__drop_point(context, STR(STANDBY_LAST_POINT)));
        TRY(standby_set_role(context->catalog, &context->warehouse, ROLE_STANDBY));
    }
    TRY(standby__follow_points(context, row, json_get(head, "points")));
    TRY(erasure_follow_dropped(context->catalog, context->warehouse.id, json_get(head, "erased")));
    /* The listing was made after the fence, so the source has nothing more. */
    bool is_final = STANDBY_BUG == 241 || (str_eq(fenced_for, context->identity) && !ends_early);
    return is_final && row->state == STANDBY_PROMOTING ? standby__take_over(context, row) : OK;
}

static status apply_round(struct standby_context *context, struct standby_row *row,
                          const struct json *round)
{
    const struct json *head = json_get(round, "head"), *objects = json_get(round, "objects");
    bool is_last = json_bool_or(round, "last", false), is_full = json_bool_or(head, "full", false);
    TRY(standby_check_source(context, row, head));
    if (objects == NULL) /* The worker only asks, before it copies any file. */
        return OK;
    if (STANDBY_BUG != 242 && json_u64_or(round, "serial", UINT64_MAX) != row->serial) /* A2 */
        return FAIL(context->catalog->diag, COMMIT_FAILED,
                    "the standby has changed since the round began");
    TRY(record_lost(context, row, head));
    row->serial++;
    row->source = json_text(json_get(head, "cursor"), "source");
    if (!is_last)
        TRY(begin_pieces(context, row));
    if (is_full && json_bool_or(round, "first", false))
        row->skipped = NULL;
    TRY(note_skipped(context, row, objects));
    struct standby_kept kept = standby__kept_of(context, row);
    TRY(standby__apply_objects(context, objects, is_full, &kept));
    TRY(standby__store_kept(context, &kept, row));
    if (is_last)
        TRY(complete(context, row, round));
    return standby__put(context, row);
}

status standby_report(struct standby_context *context, const struct json *report,
                      struct standby_row *out)
{
    struct diag *diag = context->catalog->diag;
    const struct json *round = json_get(report, "round");
    struct str problem = str_cut(json_text(report, "problem"), PROBLEM_MAX);
    enum owner_doubt doubt = OWNER_SURE;
    bool found = false;
    TRY(standby_find(context, out, &found));
    if (!found || out->task == 0 || json_u64_or(report, "task", 0) != out->task)
        return FAIL(diag, FENCED, "the task is not that of the replica: stop working on it");
    TRY(jobs_check(context->jobs, out->task, json_u64_or(report, "fence", 0)));
    TRY(owner_doubt_of(context->catalog, &context->warehouse, &doubt));
    if (owner_may_be_outdated(doubt)) /* A5 */
        return owner_refuse(&context->warehouse, doubt, "Replication", diag);
    context->catalog->is_for_standby = true;
    if (standby_is_fencing(out) && json_bool_or(report, "source-fenced", false)) {
        TRY(standby__end_fencing(context, out));
        return standby__put(context, out);
    }
    if (standby_is_fencing(out))
        return round == NULL ? OK : FAIL(diag, FENCED, "the standby was promoted");
    if (round != NULL)
        return apply_round(context, out, round);
    if (problem.size == 0 || str_eq(problem, out->problem))
        return OK;
    out->problem = problem;
    return standby__put(context, out);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rewind.c - undoes the last commits of a pipeline, in its tables and its offsets at once.
 *
 * The history and the lineage of each table are walked together, from the newest on. A snapshot
 * between two commits is another writer's. It may be lost only if it has its parent's rows
 * (`replace`), or by force. A commit that is not in the lineage was rolled back by somebody else:
 * only its offsets are left to undo.
 */
#include "state/jobs/jobs_bugs.h"
#include "state/pipelines/pipelines_internal.h"

#include <inttypes.h>

enum { TABLES_MAX = 1024, STEPS_MAX = 4 * PIPELINES_HISTORY_MAX };

struct table_walk {
    struct pipelines_change now;
    int64_t at;     /* the snapshot that the walk has come to */
    int64_t target; /* becomes the current snapshot */
};

struct rewind {
    struct pipelines_context *context;
    struct pipelines_row pipeline;
    struct diag *diag;
    bool has_snapshot, has_time, force;
    int64_t snapshot;
    uint64_t time_ms;
    struct table_walk *tables;
    size_t table_count;
    size_t steps;
    struct pack_cache last_pack;
};

static status read_request(struct rewind *rewind, const struct json *request)
{
    const struct json *value;
    struct str key, text;
    bool to_start = false, fits = true;
    for (struct json_iter iter = json_iter(request); fits && json_next(&iter, &key, &value);) {
        if (str_is(key, "to-snapshot")) /* as a text for clients whose numbers are doubles */
            fits = rewind->has_snapshot =
                json_as_i64(value, &rewind->snapshot) ||
                (json_as_str(value, &text) && str_to_i64(text, &rewind->snapshot));
        else if (str_is(key, "to-time-ms"))
            fits = rewind->has_time = json_as_u64(value, &rewind->time_ms);
        else if (str_is(key, "to-start"))
            fits = json_as_bool(value, &to_start);
        else
            fits = str_is(key, "force") && json_as_bool(value, &rewind->force);
    }
    if (fits && (int)rewind->has_snapshot + (int)rewind->has_time + (int)to_start == 1)
        return OK;
    return FAIL(rewind->diag, INVALID,
                "a rewind needs one of \"to-snapshot\": id, \"to-time-ms\": time and \"to-start\": "
                "true, and may have \"force\": true");
}

/* --- tables --- */

static status walk_of(struct rewind *rewind, struct str table, struct table_walk **out)
{
    for (*out = rewind->tables; *out < rewind->tables + rewind->table_count; ++*out)
        if (str_eq((*out)->now.table, table))
            return OK;
    if (rewind->table_count++ == TABLES_MAX)
        return FAIL(rewind->diag, COMMIT_FAILED,
                    "cannot rewind more than %d tables at once: go back in several steps",
                    TABLES_MAX);
    (*out)->now.table = table;
    TRY(tables__look(rewind->context, &rewind->pipeline, &(*out)->now));
    (*out)->at = (*out)->target = (*out)->now.snapshot;
    return OK;
}

static status get_snapshot(struct rewind *rewind, const struct table_walk *walk, int64_t id,
                           struct catalog_snapshot *out, bool *out_found)
{
    if (rewind->steps++ == STEPS_MAX)
        return FAIL(rewind->diag, COMMIT_FAILED,
                    "cannot rewind over more than %d snapshots at once: go back in several steps",
                    STEPS_MAX);
    return catalog_snapshot_get(rewind->context->catalog, rewind->context->warehouse.id,
                                walk->now.id, id, &rewind->last_pack, out, out_found);
}

/* Walks over the snapshots of other writers that are newer than the change. */
static status walk_to(struct rewind *rewind, struct table_walk *walk,
                      const struct pipelines_change *change)
{
    while (!rewind->force && walk->at != change->snapshot && walk->at != CATALOG_NO_SNAPSHOT) {
        struct catalog_snapshot snapshot;
        bool found = false;
        TRY(get_snapshot(rewind, walk, walk->at, &snapshot, &found));
        if (found && snapshot.ordinal < change->ordinal)
            break;
        if (!found || !snapshot.is_replace)
            return FAIL(rewind->diag, COMMIT_FAILED,
                        "cannot rewind: the table %.*s would also lose the snapshot %" PRId64
                        " of another writer%s. Use \"force\" to lose it",
                        STR_ARG(change->table), walk->at,
                        found ? "" : ", which has expired and may have changed rows");
        walk->at = snapshot.parent;
    }
    return OK;
}

static status undo_change(struct rewind *rewind, const struct pipelines_change *change)
{
    struct table_walk *walk;
    TRY(walk_of(rewind, change->table, &walk));
    if (walk->now.id != change->id)
        return rewind->force || str_eq(change->table, rewind->pipeline.definition.rejected_table)
                   ? OK
                   : FAIL(rewind->diag, COMMIT_FAILED,
                          "cannot rewind: the table %.*s was dropped or renamed. Use \"force\" to "
                          "rewind the offsets and the other tables",
                          STR_ARG(change->table));
    TRY(walk_to(rewind, walk, change));
    if (walk->at == change->snapshot)
        walk->at = change->parent;
    walk->target = change->parent;
    return OK;
}

/* If somebody has rolled the table back to before the target, the target must have no more rows. */
static status check_target(struct rewind *rewind, const struct table_walk *walk)
{
    struct catalog_snapshot snapshot = {.is_replace = true};
    bool found = true;
    if (walk->target != CATALOG_NO_SNAPSHOT)
        TRY(get_snapshot(rewind, walk, walk->target, &snapshot, &found));
    if (!found)
        return FAIL(rewind->diag, COMMIT_FAILED,
                    "cannot rewind so far: the snapshot %" PRId64 " of the table %.*s has expired",
                    walk->target, STR_ARG(walk->now.table));
    for (int64_t id = walk->target; id != walk->at && !rewind->force; id = snapshot.parent) {
        if (id != CATALOG_NO_SNAPSHOT)
            TRY(get_snapshot(rewind, walk, id, &snapshot, &found));
        if (id == CATALOG_NO_SNAPSHOT || !found || !snapshot.is_replace)
            return FAIL(rewind->diag, COMMIT_FAILED,
                        "cannot rewind: somebody has rolled the table %.*s back to before that. "
                        "Rewind to its snapshot %" PRId64 ", or use \"force\" to bring its rows "
                        "back",
                        STR_ARG(walk->now.table), walk->at);
    }
    return OK;
}

static status write_change(struct rewind *rewind, const struct table_walk *walk,
                           struct json_writer *w)
{
    static const char *const replaced[] = {"name", "snapshot-id", "type", NULL};
    const struct json *ref = NULL;
    int64_t current;
    TRY(catalog_main_branch(rewind->context->catalog, rewind->context->warehouse.id, walk->now.id,
                            &current, &ref));
    jw_object(w);
    jw_put_object(w, "identifier");
    jw_put_value(w, "namespace", rewind->pipeline.definition.namespace);
    jw_put_str(w, "name", walk->now.table);
    jw_end(w);
    jw_put_raw(w, "requirements", STR("[]"));
    jw_put_array(w, "updates");
    jw_object(w);
    jw_put_cstr(w, "action",
                walk->target == CATALOG_NO_SNAPSHOT ? "remove-snapshot-ref" : "set-snapshot-ref");
    jw_put_cstr(w, "ref-name", "main");
    if (walk->target != CATALOG_NO_SNAPSHOT) {
        jw_put_cstr(w, "type", "branch");
        jw_put_i64(w, "snapshot-id", walk->target);
        if (ref != NULL)
            (void)jw_members(w, ref, replaced); /* the branch keeps its retention */
    }
    jw_end(w);
    jw_end(w);
    jw_end(w);
    return OK;
}

static status roll_back(struct rewind *rewind)
{
    struct catalog_context *catalog = rewind->context->catalog;
    struct catalog_request request = {.op = CATALOG_TRANSACTION_COMMIT,
                                      .warehouse = rewind->context->warehouse.name};
    struct json_limits limits = json_limits_request();
    struct catalog_response response;
    struct json_writer w;
    struct buf body;
    buf_init(&body, catalog->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_array(&w, "table-changes");
    for (size_t i = 0; i < rewind->table_count; i++) {
        TRY(check_target(rewind, &rewind->tables[i]));
        if (rewind->tables[i].target != rewind->tables[i].now.snapshot)
            TRY(write_change(rewind, &rewind->tables[i], &w));
    }
    jw_end(&w);
    jw_end(&w);
    TRY(buf_finish(&body, "a rewind", rewind->diag));
    TRY(json_parse(catalog->arena, buf_view(&body), &limits, rewind->diag, &request.body));
    if (rewind->context->check != NULL)
        TRY(rewind->context->check(rewind->context->self, &request));
    TRY(catalog_mutate(catalog, &request, &response));
    for (size_t i = 0; i < rewind->table_count; i++) {
        TRY(tables__look(rewind->context, &rewind->pipeline, &rewind->tables[i].now));
        TRY(tables__watch(rewind->context, &rewind->pipeline, &rewind->tables[i].now));
    }
    return OK;
}

/* --- commits --- */

static status read_change(struct rewind *rewind, const struct json *json,
                          struct pipelines_change *out)
{
    *out = (struct pipelines_change){.id = 0};
    return fields_read(json, &tables__change_fields, false, rewind->context->catalog->arena,
                       rewind->diag, out);
}

/* The pipeline's own subscription lets Pulsar delete what is committed. */
static status check_kept(const struct rewind *rewind, const struct pipelines_partition *partition)
{
    struct pipeline_position wanted, oldest;
    if (rewind->force || !pipeline_position_read(partition->position, &wanted) ||
        !pipeline_position_read(partition->oldest, &oldest) || wanted.ledger >= oldest.ledger)
        return OK;
    return FAIL(rewind->diag, COMMIT_FAILED,
                "cannot rewind so far: Pulsar has deleted messages of partition %" PRIu32
                " of %.*s that would be read again. Use \"force\" to lose their rows",
                partition->partition, STR_ARG(partition->topic));
}

static status undo_offset(struct rewind *rewind, const struct json *item)
{
    struct pipelines_partition partition;
    bool found = false;
    TRY(pipelines__partition(rewind->context, &rewind->pipeline, item, &partition, &found));
    partition.mark = STR("");
    partition.timestamp_ms = 0;
    catch_up__set(&partition, 0);
    TRY(fields_read(item, &history__offset_fields, false, rewind->context->catalog->arena,
                    rewind->diag, &partition));
    TRY(check_kept(rewind, &partition));
    return JOBS_BUG == 212
               ? OK
               : pipelines__put_partition(rewind->context, &rewind->pipeline, &partition);
}

static status undo(struct rewind *rewind, const struct pipelines_past *past)
{
    struct pipelines_counts *counts = &rewind->pipeline.counts;
    struct pipelines_change change;
    const struct json *item;
    for (struct json_iter iter = json_iter(past->changes); json_next(&iter, NULL, &item);) {
        TRY(read_change(rewind, item, &change));
        TRY(undo_change(rewind, &change));
    }
    for (size_t i = json_size(past->offsets); i-- > 0;) /* it may name a partition twice */
        TRY(undo_offset(rewind, json_at(past->offsets, i)));
    counts->commits -= past->counts.commits;
    counts->messages -= past->counts.messages;
    counts->rows -= past->counts.rows;
    counts->rejected -= past->counts.rejected;
    counts->bytes -= past->counts.bytes;
    return history__remove_last(rewind->context, &rewind->pipeline);
}

/* Whether the commit has made the wanted snapshot (it stays), or was made on it (it is the last one
 * to be undone). */
static status meets_snapshot(struct rewind *rewind, const struct pipelines_past *past,
                             bool *out_stays, bool *out_is_last)
{
    struct pipelines_change change;
    const struct json *item;
    for (struct json_iter iter = json_iter(past->changes); json_next(&iter, NULL, &item);) {
        TRY(read_change(rewind, item, &change));
        *out_is_last |= change.parent == rewind->snapshot;
        if (change.snapshot != rewind->snapshot)
            continue;
        *out_stays = true;
        change.parent = change.snapshot;
        return undo_change(rewind, &change);
    }
    return OK;
}

static status undo_all(struct rewind *rewind)
{
    const struct pipelines_row *pipeline = &rewind->pipeline;
    while (pipeline->history_next > pipeline->history_first) {
        struct pipelines_past past;
        bool is_last = false;
        TRY(history__last(rewind->context, pipeline, &past));
        bool stays = rewind->has_time && past.time_ms <= rewind->time_ms;
        if (rewind->has_snapshot)
            TRY(meets_snapshot(rewind, &past, &stays, &is_last));
        if (!stays)
            TRY(undo(rewind, &past));
        if (stays || is_last)
            return OK;
    }
    if (rewind->has_snapshot)
        return FAIL(rewind->diag, COMMIT_FAILED,
                    "cannot rewind to the snapshot %" PRId64 ": no commit in the pipeline's "
                    "history has made it or follows it",
                    rewind->snapshot);
    if (rewind->time_ms < pipeline->forgotten_ms)
        return FAIL(rewind->diag, COMMIT_FAILED,
                    "cannot rewind so far: the pipeline's history begins at %" PRIu64
                    " (\"to-time-ms\"). It has the last commits, since the offsets or the tables "
                    "were last set by hand",
                    pipeline->forgotten_ms);
    return OK;
}

status pipelines_rewind(struct pipelines_context *context, struct str name,
                        const struct json *request)
{
    struct rewind rewind = {.context = context, .diag = context->catalog->diag};
    struct pipelines_row *pipeline = &rewind.pipeline;
    TRY(pipelines_get(context, name, pipeline));
    TRY(read_request(&rewind, request));
    TRY(ALLOCATE(context->catalog->arena, rewind.tables, TABLES_MAX + 1, rewind.diag));
    TRY(undo_all(&rewind));
    TRY(roll_back(&rewind));
    rejections__undo(pipeline);
    if (pipeline->question == PIPELINES_TABLE_CHANGED) /* it comes again if rows are still lost */
        pipelines__end_question(pipeline);
    return pipelines__restart(context, pipeline);
}

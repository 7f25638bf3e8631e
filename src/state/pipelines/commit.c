/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commit.c - requests under the fence of a pipeline's task: tables and offsets in one batch (P1).
 *
 * C1  The fence and the offsets are checked before the tables. A worker tries again after a
 *     conflict in a table, and must not do so when it is fenced.
 * C2  A request that was answered before gets that answer, although its `from` is old by now.
 * C3  A commit that has lost a race is never put after the winner by the server: the worker may
 *     have to look at the winner's rows.
 * C4  A commit that raises a question is refused whole, so no reader sees its rows before the
 *     answer.
 */
#include "state/catalog/lookup.h"
#include "state/jobs/jobs_bugs.h"
#include "state/pipelines/pipelines_internal.h"

#include <inttypes.h>

struct commit {
    struct pipelines_writer *writer;
    struct pipelines_context *context;
    struct pipelines_row *pipeline;
    const struct json *json; /* the member "pipeline"; NULL: the request has none */
    const struct json *offsets;
    uint32_t slot;
    struct pipelines_counts counts;
    uint64_t replayed, oldest_ms;
    struct pipelines_change changes[PIPELINE_TABLES_MAX + 1]; /* one more for rejected messages */
    size_t change_count;
    struct str created; /* the table that the request creates; may be empty */
};

/* --- the writer --- */

static status find_pipeline(struct pipelines_writer *writer, const struct jobs_task *task)
{
    const struct catalog_context *catalog = writer->context.catalog;
    struct json_limits limits = json_limits_request();
    struct str warehouse = STR(""), name = STR("");
    const struct json *input = NULL;
    TRY(json_parse(catalog->arena, task->work.input, &limits, catalog->diag, &input));
    (void)json_as_str(json_get(input, "warehouse"), &warehouse);
    (void)json_as_str(json_get(input, "pipeline"), &name);
    TRY(catalog_warehouse_get(catalog->view, catalog->arena, warehouse, catalog->options,
                              catalog->diag, &writer->context.warehouse));
    return pipelines_get(&writer->context, name, &writer->pipeline);
}

status pipelines_writer_of(struct catalog_context *catalog, struct jobs_context *jobs, uint64_t id,
                           uint64_t fence, struct pipelines_writer **out)
{
    struct jobs_task task;
    *out = NULL;
    status found = jobs_get_task(jobs, id, &task);
    if (is_ok(found) && task.is_endless) {
        struct pipelines_writer *writer = ARENA_NEW(catalog->arena, struct pipelines_writer);
        if (writer == NULL)
            return NO_MEMORY(catalog->diag);
        *writer = (struct pipelines_writer){
            .context = {.catalog = catalog, .jobs = jobs}, .task = id, .fence = fence};
        found = find_pipeline(writer, &task);
        *out = is_ok(found) ? writer : NULL;
    }
    if (status_class_of(found.code) != CLASS_NOT_FOUND)
        return found;
    diag_reset(catalog->diag); /* the task is gone or cancelled, so its fence is refused */
    return OK;
}

bool pipelines_writer_has_table(const struct pipelines_writer *writer, struct str warehouse,
                                const struct catalog_ident *table)
{
    const struct pipeline_definition *definition = &writer->pipeline.definition;
    struct str level;
    if (warehouse.size == 0)
        warehouse = writer->context.catalog->options->default_warehouse;
    if (!str_eq(warehouse, writer->context.warehouse.name) ||
        table->level_count != json_size(definition->namespace))
        return false;
    for (size_t i = 0; i < table->level_count; i++)
        if (!json_as_str(json_at(definition->namespace, i), &level) ||
            !str_eq(level, table->levels[i]))
            return false;
    return pipeline_has_table(definition, table->name);
}

bool pipelines_is_commit(const struct catalog_request *request)
{
    return request->op == CATALOG_TRANSACTION_COMMIT &&
           !json_is_null(json_get(request->body, "pipeline"));
}

/* --- checks --- */

static status check_table(struct commit *commit, const struct catalog_request *request,
                          const struct catalog_ident *table)
{
    if (pipelines_writer_has_table(commit->writer, request->warehouse, table))
        return OK;
    return FAIL(commit->context->catalog->diag, DENIED,
                "the table %.*s is not one of the pipeline %.*s",
                STR_ARG(str_cut(table->name, 200)), STR_ARG(commit->pipeline->name));
}

static status check_create(struct commit *commit, const struct catalog_request *request)
{
    const struct pipeline_definition *definition = &commit->pipeline->definition;
    struct diag *diag = commit->context->catalog->diag;
    struct catalog_ident table = request->ident;
    TRY(json_need_str(request->body, "name", "a new table", diag, &table.name));
    TRY(check_table(commit, request, &table));
    commit->created = table.name;
    if (definition->creates || str_eq(table.name, definition->rejected_table))
        return OK;
    return FAIL(diag, DENIED, "the pipeline %.*s creates no tables: its \"create-tables\" is false",
                STR_ARG(commit->pipeline->name));
}

/* Notes the current snapshot of a table of the commit. */
static status note_table(struct commit *commit, struct str table)
{
    struct pipelines_change *change = &commit->changes[commit->change_count];
    for (size_t i = 0; i < commit->change_count; i++)
        if (str_eq(commit->changes[i].table, table))
            return OK;
    *change = (struct pipelines_change){.table = table};
    TRY(tables__look(commit->context, commit->pipeline, change));
    change->parent = change->snapshot;
    commit->change_count++;
    return OK;
}

static status check_tables(struct commit *commit, const struct catalog_request *request)
{
    struct catalog_context *catalog = commit->context->catalog;
    const struct json *changes, *change;
    TRY(json_need_array(request->body, "table-changes", "a transaction", catalog->diag, &changes));
    if (json_size(changes) > COUNTOF(commit->changes))
        return FAIL(catalog->diag, INVALID, "a commit of a pipeline changes at most %d tables",
                    PIPELINE_TABLES_MAX);
    for (struct json_iter iter = json_iter(changes); json_next(&iter, NULL, &change);) {
        struct catalog_ident table;
        TRY(catalog_ident_parse(catalog, json_get(change, "identifier"), CATALOG_OBJECT_TABLE,
                                "a table change", &table));
        TRY(check_table(commit, request, &table));
        TRY(note_table(commit, table.name));
    }
    return OK;
}

static status read_count(const struct commit *commit, const struct json *object, const char *key,
                         uint64_t *out)
{
    const struct json *value = json_get(object, key);
    *out = 0;
    if (json_is_null(value) || (json_as_u64(value, out) && *out >> 53 == 0))
        return OK;
    return FAIL(commit->context->catalog->diag, INVALID,
                "\"%s\" of a pipeline's commit is a number from 0 to 2^53", key);
}

static status read_commit(struct commit *commit, const struct catalog_request *request)
{
    const struct catalog_context *catalog = commit->context->catalog;
    struct str warehouse = request->warehouse, name;
    commit->json = json_get(request->body, "pipeline");
    TRY(json_need_str(commit->json, "name", "a pipeline's commit", catalog->diag, &name));
    if (warehouse.size == 0)
        warehouse = catalog->options->default_warehouse;
    if (!str_eq(name, commit->pipeline->name) ||
        !str_eq(warehouse, commit->context->warehouse.name))
        return FAIL(catalog->diag, FENCED, "the task belongs to another pipeline");
    TRY(pipelines__list_of(commit->context, commit->json, "offsets", &commit->offsets));
    TRY(read_count(commit, commit->json, "messages", &commit->counts.messages));
    TRY(read_count(commit, commit->json, "rows", &commit->counts.rows));
    TRY(read_count(commit, commit->json, "rejected", &commit->counts.rejected));
    int64_t oldest_ms = json_i64_or(commit->json, "oldest-ms", 0); /* producers choose it */
    commit->oldest_ms = (uint64_t)i64_max(oldest_ms, 0);
    return read_count(commit, commit->json, "replayed", &commit->replayed);
}

/* --- offsets --- */

static status check_from(const struct commit *commit, const struct pipelines_partition *partition,
                         bool is_known, int64_t from)
{
    struct diag *diag = commit->context->catalog->diag;
    if (!is_known || partition->slot != commit->slot)
        return FAIL(diag, FENCED, "partition %" PRIu32 " of %.*s does not belong to this task",
                    partition->partition, STR_ARG(partition->topic));
    if (from != partition->next && JOBS_BUG != 211)
        return FAIL(diag, FENCED,
                    "the commit begins at offset %" PRId64 " of partition %" PRIu32
                    " of %.*s, and the pipeline is at %" PRId64,
                    from, partition->partition, STR_ARG(partition->topic), partition->next);
    return OK;
}

/* Writes the partition as it was before to `past`. */
static status move_offset(struct commit *commit, const struct json *item, struct json_writer *past)
{
    struct diag *diag = commit->context->catalog->diag;
    struct pipelines_partition partition;
    struct str mark = STR("");
    int64_t from = -1, next = -1;
    uint64_t bytes = 0;
    bool is_known = false, found = false;
    TRY(pipelines__partition(commit->context, commit->pipeline, item, &partition, &is_known));
    TRY(read_count(commit, item, "bytes", &bytes));
    TRY(json_opt_str(item, "mark", "an offset", diag, &mark, &found));
    if (!json_as_i64(json_get(item, "from"), &from) ||
        !json_as_i64(json_get(item, "next"), &next) || from < 0 || next < from ||
        mark.size > PIPELINES_MARK_MAX)
        return FAIL(diag, INVALID,
                    "an offset needs 0 <= \"from\" <= \"next\", and its \"mark\" has at most %d "
                    "bytes",
                    PIPELINES_MARK_MAX);
    TRY(check_from(commit, &partition, is_known, from));
    fields_write(past, &history__offset_fields, &partition);
    TRY(pipelines__position(commit->context, commit->pipeline, item, "position",
                            &partition.position));
    if (next > from || found)
        partition.mark = mark;
    partition.next = next;
    partition.end = i64_max(partition.end, next);
    catch_up__commit(&partition);
    (void)json_as_i64(json_get(item, "timestamp-ms"), &partition.timestamp_ms);
    spread__measure(&partition, (uint64_t)(next - from), bytes, pipelines__now(commit->context));
    commit->counts.bytes += bytes;
    return pipelines__put_partition(commit->context, commit->pipeline, &partition);
}

static status move_offsets(struct commit *commit, struct buf *past)
{
    const struct json *item;
    struct json_writer w;
    json_writer_init(&w, past);
    jw_array(&w);
    for (struct json_iter iter = json_iter(commit->offsets); json_next(&iter, NULL, &item);)
        TRY(move_offset(commit, item, &w));
    jw_end(&w);
    return buf_finish(past, "the offsets of a commit", commit->context->catalog->diag);
}

/* --- after the tables have changed --- */

static status follow_tables(struct commit *commit, struct buf *past)
{
    struct json_writer w;
    json_writer_init(&w, past);
    jw_array(&w);
    for (size_t i = 0; i < commit->change_count; i++) {
        struct pipelines_change *change = &commit->changes[i];
        TRY(tables__look(commit->context, commit->pipeline, change));
        if (change->snapshot == change->parent)
            continue;
        if (commit->json == NULL)
            return FAIL(commit->context->catalog->diag, INVALID,
                        "a pipeline's task commits snapshots only with the field \"pipeline\"");
        fields_write(&w, &tables__change_fields, change);
        TRY(tables__claim(commit->context, commit->pipeline, json_get(commit->json, "tables"),
                          change));
        TRY(tables__watch(commit->context, commit->pipeline, change));
    }
    jw_end(&w);
    return buf_finish(past, "the tables of a commit", commit->context->catalog->diag);
}

static status follow(struct commit *commit, const struct catalog_response *response,
                     struct str offsets)
{
    struct pipelines_row *pipeline = commit->pipeline;
    const struct catalog_context *catalog = commit->context->catalog;
    uint64_t now_ms = pipelines__now(commit->context);
    struct buf changes;
    buf_init(&changes, catalog->arena, SIZE_MAX);
    TRY(follow_tables(commit, &changes));
    if (commit->json == NULL)
        return OK;
    /* The catalog has changed nothing, so the offsets would move without their rows. */
    if (response->had_happened && json_size(commit->offsets) > 0)
        return FAIL(catalog->diag, COMMIT_FAILED,
                    "the tables have these snapshots already, and not with these offsets");
    if (response->had_happened)
        return OK;
    pipeline->counts.commits++;
    pipeline->counts.messages += commit->counts.messages;
    pipeline->counts.rows += commit->counts.rows;
    pipeline->counts.rejected += commit->counts.rejected;
    pipeline->counts.bytes += commit->counts.bytes;
    pipeline->last_commit_ms = now_ms;
    if (commit->oldest_ms > 0)
        pipeline->freshness_ms = now_ms - u64_min(now_ms, commit->oldest_ms);
    pipeline->replayed = u64_max(pipeline->replayed, u64_min(commit->replayed, pipeline->replay));
    pipeline->slots.items[commit->slot].problem = STR("");
    TRY(rejections__take(commit->context, pipeline, commit->json));
    TRY(history__add(commit->context, pipeline, &commit->counts, offsets, buf_view(&changes)));
    TRY(spread__even(commit->context, pipeline, commit->slot));
    return pipelines__put(commit->context, pipeline);
}

/* --- the request --- */

static status find_loss(struct commit *commit, struct str *out_text)
{
    /* An empty table in place of a dropped one would show its readers no rows, and no error. */
    if (commit->created.size > 0)
        TRY(tables__check(commit->context, commit->pipeline, commit->created, out_text));
    for (size_t i = 0; i < commit->change_count && out_text->size == 0; i++)
        TRY(tables__check(commit->context, commit->pipeline, commit->changes[i].table, out_text));
    return OK;
}

static status find_question(struct commit *commit, enum pipelines_question *out,
                            struct str *out_text)
{
    struct pipelines_context *context = commit->context;
    size_t count = commit->change_count;
    struct pipelines_change *claimed; /* a copy, because the history must not get the claims */
    *out = PIPELINES_TABLE_CHANGED;
    TRY(find_loss(commit, out_text));
    if (out_text->size > 0 || commit->json == NULL)
        return OK;
    TRY(ALLOCATE(context->catalog->arena, claimed, count + 1, context->catalog->diag));
    for (size_t i = 0; i < count; i++) {
        claimed[i] = commit->changes[i];
        TRY(tables__claim(context, commit->pipeline, json_get(commit->json, "tables"),
                          &claimed[i]));
    }
    *out = PIPELINES_EXISTING_TABLE;
    TRY(first_use__check_commit(context, commit->pipeline, claimed, count, out_text));
    if (out_text->size > 0)
        return OK;
    *out = PIPELINES_DIFFERS;
    return findings__check_commit(context, commit->pipeline, claimed, count, out_text);
}

/* C4 */
static status block_if_asked(struct commit *commit)
{
    enum pipelines_question question;
    struct str text = STR("");
    TRY(find_question(commit, &question, &text));
    if (text.size == 0)
        return OK;
    TRY(pipelines__block(commit->context, commit->pipeline, question, STR(""), text));
    commit->writer->has_blocked = true;
    return FAIL(commit->context->catalog->diag, FENCED, "the pipeline is blocked: %.*s",
                STR_ARG(text));
}

static status check(struct commit *commit, const struct catalog_request *request)
{
    const struct pipelines_writer *writer = commit->writer;
    TRY(pipelines__slot(commit->context, commit->pipeline, writer->task, writer->fence,
                        &commit->slot));
    if (pipelines_is_commit(request))
        TRY(read_commit(commit, request));
    switch ((int)request->op) {
    case CATALOG_TABLE_CREATE: return check_create(commit, request);
    case CATALOG_TRANSACTION_COMMIT: return check_tables(commit, request);
    case CATALOG_TABLE_COMMIT:
        TRY(check_table(commit, request, &request->ident));
        return note_table(commit, request->ident.name);
    default:
        return FAIL(commit->context->catalog->diag, DENIED,
                    "a pipeline's task can only create its tables and commit to them");
    }
}

/* The offsets are moved and taken back, since the record of a failure in the tables must be alone
 * in the batch. */
static status check_first(struct commit *commit, const struct catalog_request *request)
{
    const struct catalog_context *catalog = commit->context->catalog;
    size_t mark = kv_batch_mark(catalog->batch);
    struct buf past;
    buf_init(&past, catalog->arena, SIZE_MAX);
    TRY(check(commit, request));
    TRY(move_offsets(commit, &past));
    kv_batch_rewind(catalog->batch, mark);
    commit->counts.bytes = 0;
    return block_if_asked(commit);
}

status pipelines_mutate(struct pipelines_writer *writer, const struct catalog_request *request,
                        struct catalog_response *out)
{
    struct commit commit = {writer, &writer->context, &writer->pipeline, .json = NULL};
    struct catalog_context *catalog = writer->context.catalog;
    struct catalog_request last_try = *request;
    size_t mark = kv_batch_mark(catalog->batch);
    bool was_answered = false;
    struct buf past;
    /* The server must not retry a conflict, as the worker may need the winner's rows (C3). */
    last_try.is_last_try = true;
    *out = (struct catalog_response){.http = 0};
    buf_init(&past, catalog->arena, SIZE_MAX);
    TRY(catalog_was_answered(catalog, writer->context.warehouse.id, request, &was_answered));
    /* The fence and offsets are checked before the tables, except in a replay (C1, C2). */
    status result = was_answered ? OK : check_first(&commit, request);
    if (is_ok(result)) {
        result = catalog_mutate(catalog, &last_try, out);
        if (!is_ok(result) || out->replayed)
            return result;
        result = was_answered ? FAIL(catalog->diag, FENCED, "the request was answered before")
                              : move_offsets(&commit, &past);
    }
    if (is_ok(result))
        result = follow(&commit, out, buf_view(&past));
    if (!is_ok(result) && !writer->has_blocked)
        kv_batch_rewind(catalog->batch, mark);
    return result;
}

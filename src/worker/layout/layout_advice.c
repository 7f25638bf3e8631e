/* SPDX-License-Identifier: Apache-2.0 */
/*
 * layout_advice.c - the task advise-layout: samples the filtered columns, searches for keys, and
 * says what they would save and cost. Its result has no value of any row.
 */
#include "worker/layout/layout_advice.h"

#include "state/usage/prices.h"
#include "table/scan/where.h"
#include "worker/layout/layout_sample.h"
#include "worker/run/scratch.h"

enum {
    FETCHED_BYTES_MAX = 1 << 30,
    CLIENT_FETCHED_BYTES_MAX = 256 << 20,
    CLIENT_MEMORY_BYTES = 1 << 30,
    CLIENT_REQUESTS = 16,
    FILES_OF_A_SORT = 16,
    LOSS_PERCENT = 120
};
static const double gib = 1 << 30;

struct adviser {
    struct compact_job job;
    const struct layout_question *question; /* NULL in a task */
    struct diag *diag;
    const struct json *layout; /* from the catalog */
    bool is_for_auto;
    struct clustering_query queries[LAYOUT_EXAMPLES_MAX];
    const struct json *known[LAYOUT_EXAMPLES_MAX]; /* of each reported query */
    struct scan_binder examples[LAYOUT_EXAMPLES_MAX];
    size_t count;
    struct layout_sampling sampling;
    struct clustering_keys present, best;
};

/* --- queries --- */

static status add_example(struct adviser *adviser, const char *text)
{
    struct compact_job *job = &adviser->job;
    struct scan_binder *binder = &adviser->examples[adviser->count];
    const struct scan_expr *expr = NULL;
    const struct json *filter = NULL;
    *binder = (struct scan_binder){.arena = job->task->arena,
                                   .schema = job->table.metadata->schema,
                                   .is_typed_in = true,
                                   .diag = adviser->diag};
    TRY(scan_where_parse(binder->arena, str_from(text), adviser->diag, &filter));
    TRY(scan_expr_parse(binder, filter, &expr));
    adviser->queries[adviser->count++] =
        (struct clustering_query){clustering_shape_of(filter, binder->schema), 1};
    return OK;
}

static status read_queries(struct adviser *adviser)
{
    const struct layout_question *question = adviser->question;
    const struct json *item = NULL;
    for (size_t i = 0; question != NULL && i < question->example_count; i++)
        TRY(add_example(adviser, question->examples[i]));
    if (adviser->count > 0)
        return OK;
    adviser->is_for_auto = str_is(json_text(adviser->layout, "mode"), "auto");
    for (struct json_iter iter = json_iter(json_get(adviser->layout, "workload"));
         adviser->count < LAYOUT_EXAMPLES_MAX && json_next(&iter, NULL, &item);) {
        adviser->known[adviser->count] = item;
        adviser->queries[adviser->count++] = (struct clustering_query){
            clustering_shape_get(item),
            clustering_get_number(item, adviser->is_for_auto ? "fair-weight" : "weight"),
            clustering_get_number(item, "reported")};
    }
    return OK;
}

/* An example's own values say how many rows its ranges cover. */
static double width_of(const struct scan_binder *example, int32_t id,
                       const struct lake_value *const *values, size_t rows)
{
    size_t inside = 0;
    for (size_t row = 0; row < rows; row++) {
        bool is_inside = values[row] != NULL;
        for (size_t i = 0; i < example->predicate_count && is_inside; i++) {
            const struct scan_predicate *predicate = example->predicates[i];
            is_inside =
                predicate->field->id != id || scan_test_value(&predicate->test, values[row]);
        }
        inside += is_inside;
    }
    return (double)u64_max(inside, 1) / (double)rows;
}

static void measure_examples(struct adviser *adviser)
{
    const struct layout_sampling *sampling = &adviser->sampling;
    for (size_t i = 0; i < adviser->count && adviser->known[i] == NULL; i++) {
        struct clustering_query *query = &adviser->queries[i];
        for (size_t term = 0; term < query->shape.count; term++)
            for (size_t column = 0; column < sampling->sample.column_count; column++)
                if (sampling->sample.columns[column].id == query->shape.terms[term].field_id)
                    query->widths[term] =
                        width_of(&adviser->examples[i], query->shape.terms[term].field_id,
                                 sampling->values[column], sampling->sample.rows);
    }
}

/* --- columns --- */

static bool has_bounds(const struct metrics_plan *plan, int32_t id)
{
    for (size_t i = 0; i < plan->count; i++)
        if (plan->columns[i].id == id)
            return plan->columns[i].mode == METRICS_BOUNDS;
    return false;
}

static bool is_partition_source(const struct compact_view *view, int32_t id)
{
    bool found = false;
    for (size_t i = 0; i < view->specs.count; i++)
        for (size_t k = 0; k < view->specs.items[i].part_count; k++)
            found |= view->specs.items[i].parts[k].source_id == id;
    return found;
}

/* *out is NULL if the column cannot be sampled. */
static status add_column(struct adviser *adviser, const struct metrics_plan *present, int32_t id,
                         struct clustering_column **out)
{
    struct clustering_sample *sample = &adviser->sampling.sample;
    const struct table *table = adviser->job.table.metadata;
    const struct schema_field *field = schema_field_by_id(table->schema, id);
    *out = NULL;
    for (size_t i = 0; i < sample->column_count && *out == NULL; i++)
        *out = sample->columns[i].id == id ? &sample->columns[i] : NULL;
    if (*out != NULL || !clustering_takes(field) || sample->column_count == CLUSTERING_COLUMNS_MAX)
        return OK;
    *out = &sample->columns[sample->column_count++];
    **out =
        (struct clustering_column){.id = id,
                                   .has_no_bounds = !has_bounds(present, id),
                                   .is_partitioned = is_partition_source(&adviser->job.view, id)};
    return OK;
}

static bool is_shared(const struct json *query, int32_t id)
{
    const struct json *item = NULL;
    int32_t shared = -1;
    for (struct json_iter iter = json_iter(json_get(query, "shared-field-ids"));
         shared != id && json_next(&iter, NULL, &item);)
        (void)json_as_i32(item, &shared);
    return shared == id;
}

/* The heaviest queries come first, and so get the places. */
static status choose_columns(struct adviser *adviser)
{
    struct compact_job *job = &adviser->job;
    struct clustering_column *column = NULL;
    struct metrics_plan plan;
    TRY(compact_plan_metrics(job->table.metadata, &adviser->present, job->task->arena,
                             adviser->diag, &plan));
    for (size_t i = 0; i < adviser->present.count; i++)
        TRY(add_column(adviser, &plan, adviser->present.ids[i], &column));
    for (size_t i = 0; i < adviser->count; i++)
        for (size_t term = 0; term < adviser->queries[i].shape.count; term++) {
            const struct clustering_keys key = {
                1, false, {adviser->queries[i].shape.terms[term].field_id}};
            struct metrics_plan with_key = plan;
            TRY(add_column(adviser, &plan, key.ids[0], &column));
            if (column == NULL)
                continue;
            if (column->has_no_bounds)
                TRY(compact_plan_metrics(job->table.metadata, &key, job->task->arena, adviser->diag,
                                         &with_key));
            column->may_be_key =
                has_bounds(&with_key, column->id) &&
                (!adviser->is_for_auto || is_shared(adviser->known[i], column->id));
        }
    return OK;
}

/* --- the result --- */

static double known_or_1(const struct json *query, const char *key)
{
    return query == NULL ? 1 : clustering_get_number(query, key);
}

static void write_query(const struct adviser *adviser, size_t index, struct json_writer *w)
{
    const struct clustering_query *query = &adviser->queries[index];
    jw_object(w);
    clustering_shape_put(&query->shape, adviser->job.table.metadata->schema, w);
    clustering_put_number(w, "scans", known_or_1(adviser->known[index], "scans"));
    clustering_put_number(w, "before", query->before);
    clustering_put_number(w, "after", query->after);
    clustering_put_number(w, "planned-before", query->planned_before);
    clustering_put_number(w, "planned-after", query->planned_after);
    jw_put_bool(w, "loses", query->after * 100 > query->before * LOSS_PERCENT);
    jw_end(w);
}

static void write_sums(const struct adviser *adviser, bool changes, struct json_writer *w)
{
    const struct json *prices = json_get(adviser->layout, "prices");
    double bytes = (double)i64_max(table_totals(adviser->job.table.metadata->current).bytes, 0);
    double before = 0;
    double after = 0;
    double rewritten = changes ? bytes : 0;
    for (size_t i = 0; i < adviser->count; i++) {
        before += known_or_1(adviser->known[i], "weight") * adviser->queries[i].before * bytes;
        after += known_or_1(adviser->known[i], "weight") * adviser->queries[i].after * bytes;
    }
    for (uint64_t files = adviser->sampling.partition_bytes / adviser->sampling.target_bytes;
         changes && files / 2 >= FILES_OF_A_SORT; files /= FILES_OF_A_SORT)
        rewritten += bytes;
    clustering_put_number(w, "gain", after > 0 ? before / after : 1);
    jw_put_u64(w, "bytes-before", (uint64_t)(before < (double)INT64_MAX ? before : 0));
    jw_put_u64(w, "bytes-after", (uint64_t)(after < (double)INT64_MAX ? after : 0));
    jw_put_u64(w, "rewritten-bytes", (uint64_t)(rewritten < (double)INT64_MAX ? rewritten : 0));
    prices_write_money(w, adviser->known[0] != NULL ? "saves-a-month" : "saves-a-run",
                       (before > after ? before - after : 0) / gib *
                           clustering_get_number(prices, "scanned-gib"));
    prices_write_money(w, "costs",
                       rewritten / gib * clustering_get_number(prices, "rewritten-gib"));
    jw_put_str(w, "currency", json_text(prices, "currency"));
}

static void write_result(const struct adviser *adviser, struct buf *out)
{
    const struct table *table = adviser->job.table.metadata;
    bool changes = clustering_keys_hash(&adviser->best) != clustering_keys_hash(&adviser->present);
    struct json_writer w;
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_str(&w, "table-uuid", table->uuid);
    clustering_keys_put(&adviser->best, table->schema, &w);
    jw_put_bool(&w, "changes", changes);
    jw_put_bool(&w, "for-auto", adviser->is_for_auto);
    jw_put_u64(&w, "sampled-rows", adviser->sampling.sample.rows);
    if (adviser->sampling.sample.rows > 0)
        write_sums(adviser, changes, &w);
    jw_put_array(&w, "queries");
    for (size_t i = 0; i < adviser->count && adviser->sampling.sample.rows > 0; i++)
        write_query(adviser, i, &w);
    jw_end(&w);
    jw_end(&w);
}

/* --- the work --- */

static status search(struct adviser *adviser)
{
    struct compact_job *job = &adviser->job;
    struct compact_rules rules;
    TRY(compact_ask_layout(job->task, &job->table, adviser->diag, &adviser->layout));
    adviser->best = adviser->present =
        clustering_keys_get(adviser->layout, job->table.metadata->schema);
    TRY(compact_rules_read(NULL, job->table.metadata->properties, true, adviser->diag, &rules));
    adviser->sampling.target_bytes = rules.target_bytes;
    TRY(read_queries(adviser));
    TRY(choose_columns(adviser));
    if (adviser->count == 0 || adviser->sampling.sample.column_count == 0)
        return OK;
    TRY(layout_sample(&adviser->sampling, adviser->diag));
    if (adviser->sampling.sample.rows == 0)
        return OK;
    measure_examples(adviser);
    worker_task_progress(job->task, "trying keys", 0, 0, "");
    return clustering_search(&adviser->sampling.sample, adviser->queries, adviser->count,
                             job->task->arena, adviser->diag, &adviser->best);
}

static status advise(struct worker_task *task, const struct remote_table *table,
                     const struct layout_question *question, struct diag *diag, struct buf *out)
{
    struct adviser *adviser = NULL;
    TRY(ALLOCATE(task->arena, adviser, 1, diag));
    adviser->job = (struct compact_job){.task = task,
                                        .table = *table,
                                        .fetchers = task->requests,
                                        .lock = PTHREAD_MUTEX_INITIALIZER};
    adviser->question = question;
    adviser->diag = diag;
    adviser->sampling.job = &adviser->job;
    adviser->sampling.fetched_bytes_max = u64_min(
        task->scratch_bytes / 4, question != NULL ? CLIENT_FETCHED_BYTES_MAX : FETCHED_BYTES_MAX);
    status result = compact_view_open(&adviser->job, NULL, diag);
    if (is_ok(result))
        result = search(adviser);
    if (is_ok(result))
        write_result(adviser, out);
    engine_close(adviser->job.engine);
    compact_view_close(&adviser->job);
    return result;
}

status worker_advise_layout(struct worker_task *task, struct diag *diag)
{
    struct remote_table table = {.store = NULL};
    TRY(remote_table_named(task->input, diag, &table));
    return advise(task, &table, NULL, diag, &task->result);
}

status remote_advise_layout(struct env *env, struct remote *remote,
                            const struct layout_question *question, struct arena *arena,
                            struct diag *diag, struct buf *out)
{
    struct scratch scratch;
    if (question->example_count > LAYOUT_EXAMPLES_MAX)
        return FAIL(diag, USAGE, "advice takes at most %d example filters", LAYOUT_EXAMPLES_MAX);
    TRY(scratch_open(env, question->scratch, arena, diag, &scratch));
    struct worker_task task = {.env = env,
                               .arena = arena,
                               .remote = remote,
                               .scratch = scratch.path,
                               .scratch_bytes = FETCHED_BYTES_MAX,
                               .memory_bytes = CLIENT_MEMORY_BYTES,
                               .threads = 2,
                               .requests = CLIENT_REQUESTS};
    status result = advise(&task, &question->table, question, diag, out);
    scratch_close(&scratch);
    TRY(result);
    return buf_finish(out, "the advice", diag);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scheduler_streams.c - the leader's metrics of pipelines, and its log lines and conditions about
 * those that stand still. All are read from the state, so they are the same whichever request was
 * the cause.
 */
#include "base/condition.h"
#include "server/background/scheduler/scheduler_internal.h"

#include <inttypes.h>

enum { PIPELINES_MAX = 1000, PIPELINE_ARENA_BYTES = 64 << 20 };
static const uint64_t every_ns = UINT64_C(2000000000);
static const enum metric_id gauges[] = {
    METRIC_PIPELINE_LAG,     METRIC_PIPELINE_ROWS,     METRIC_PIPELINE_REJECTED,
    METRIC_PIPELINE_BYTES,   METRIC_PIPELINE_COMMITS,  METRIC_PIPELINE_COMMIT_AGE,
    METRIC_PIPELINE_MISSING, METRIC_PIPELINE_UNFILLED, METRIC_PIPELINE_STATE};

struct seen {
    struct str name; /* "warehouse/pipeline" */
    struct pipelines_counts counts;
    uint64_t lag, age_ms, missing_changes, unfilled_tables;
    bool knows_lag;
    uint32_t state; /* a value of LABEL_PIPELINE_STATE */
};

struct pass {
    struct scheduler *scheduler;
    struct arena *arena;
    uint64_t now_ms;
    uint64_t logged_ms;
    struct seen *seen;
    size_t count;
};

void scheduler__forget_streams(struct scheduler *scheduler)
{
    if (scheduler->streams_ns == 0)
        return;
    scheduler->streams_ns = 0;
    for (size_t i = 0; i < COUNTOF(gauges); i++)
        metric_forget(scheduler->metrics, gauges[i]);
    metric_forget(scheduler->metrics, METRIC_REPLICA_LAG);
}

/* Called for all pipelines to reset their gauges, then to add to them. So pipelines without a label
 * of their own are counted together. */
static void set_metrics(struct metrics *metrics, const struct seen *seen, bool resets)
{
    uint32_t name = metrics_label(metrics, LABEL_PIPELINE, seen->name);
    const uint64_t values[COUNTOF(gauges)] = {seen->lag,
                                              seen->counts.rows,
                                              seen->counts.rejected,
                                              seen->counts.bytes,
                                              seen->counts.commits,
                                              seen->age_ms * 1000000,
                                              seen->missing_changes,
                                              seen->unfilled_tables,
                                              1};
    for (size_t i = 0; i < COUNTOF(gauges); i++) {
        uint32_t state = gauges[i] == METRIC_PIPELINE_STATE ? seen->state : 0;
        if (gauges[i] == METRIC_PIPELINE_COMMIT_AGE && seen->counts.commits == 0)
            continue;
        bool is_unknown = gauges[i] == METRIC_PIPELINE_LAG && seen->lag == 0 && !seen->knows_lag;
        int64_t value = is_unknown ? -1 : (int64_t)values[i];
        if (resets)
            metric_set(metrics, gauges[i], metric_labels(name, state, 0), 0);
        else
            metric_gauge_add(metrics, gauges[i], metric_labels(name, state, 0), value);
    }
}

static bool is_news(struct pass *pass, uint64_t time_ms)
{
    if (time_ms <= pass->scheduler->streams_logged_ms)
        return false;
    pass->logged_ms = u64_max(pass->logged_ms, time_ms);
    return true;
}

static void log_differences(struct pass *pass, struct str name,
                            const struct pipelines_row *pipeline)
{
    if (pipeline->reasons.count > 0 && is_news(pass, pipeline->rejection_ms))
        LOG(pass->scheduler->log, WARN, "pipeline.rejected", "a pipeline has rejected messages",
            TEXT("pipeline", name), U64("rejected", pipeline->counts.rejected),
            U64("missing_changes", pipeline->missing_changes),
            TEXT("mostly", pipeline->reasons.items[0].text));
    if (pipelines_tables_to_check(pipeline) > 0 && is_news(pass, pipeline->unfilled_ms))
        LOG(pass->scheduler->log, WARN, "pipeline.unfilled",
            "a table of a pipeline may differ from its source in some columns",
            TEXT("pipeline", name), U64("tables", pipelines_tables_to_check(pipeline)));
}

static void log_trouble(struct pass *pass, struct str name, const struct pipelines_row *pipeline,
                        const struct pipelines_health *health)
{
    struct scheduler *scheduler = pass->scheduler;
    struct str why = STR("");
    if (health->problem_ms <= pass->now_ms && is_news(pass, health->problem_ms))
        why = health->problem;
    if (!is_news(pass, pipeline->trouble_ms) && why.size == 0)
        return;
    for (size_t i = 0; i < pipeline->slots.count && why.size == 0; i++)
        why = pipeline->slots.items[i].problem;
    if (pipeline->question != PIPELINES_NO_QUESTION)
        LOG(scheduler->log, WARN, "pipeline.blocked",
            "a pipeline waits for an answer: see `tarn pipeline get`", TEXT("pipeline", name),
            TEXT("why", pipeline->question_text));
    else if (why.size > 0)
        LOG(scheduler->log, WARN, "pipeline.problem", "a pipeline is stalled, and tries again",
            TEXT("pipeline", name), TEXT("why", why));
}

static void raise_conditions(struct pass *pass, struct str name,
                             const struct pipelines_row *pipeline,
                             const struct pipelines_health *health)
{
    struct log *log = pass->scheduler->log;
    struct condition_note note = {.kind = CONDITION_PIPELINE, .subject = name};
    if (health->state == PIPELINES_BLOCKED) {
        note.summary =
            arena_printf(pass->arena, "the pipeline %.*s waits for an answer", STR_ARG(name));
        note.lasted_ms = pass->now_ms - u64_min(pass->now_ms, pipeline->trouble_ms);
        condition_raise(log, note, "%.*s", STR_ARG(pipeline->question_text));
    } else if (health->problem.size > 0) {
        condition_raise(log, note, "%.*s", STR_ARG(health->problem));
    }
    if (pipeline->missing_changes > 0 || pipelines_tables_to_check(pipeline) > 0)
        condition_raise(log, (struct condition_note){.kind = CONDITION_DIFFERS, .subject = name},
                        "rejected changes that the tables lack: %" PRIu64
                        "\ntables that need a check: %" PRIu64,
                        pipeline->missing_changes, pipelines_tables_to_check(pipeline));
}

static status look_at(struct pass *pass, struct pipelines_context *context, struct str name)
{
    enum { STALLED = PIPELINES_BLOCKED + 1 };
    struct pipelines_row pipeline;
    struct pipelines_health health;
    TRY(pipelines_get(context, name, &pipeline));
    TRY(pipelines_health(context, &pipeline, pass->now_ms, &health));
    TRY(TEXT_PRINTF(pass->arena, name, context->catalog->diag, "%.*s/%.*s",
                    STR_ARG(context->warehouse.name), STR_ARG(name)));
    pass->seen[pass->count++] =
        (struct seen){.name = name,
                      .counts = pipeline.counts,
                      .lag = health.lag,
                      .knows_lag = health.knows_lag,
                      .missing_changes = pipeline.missing_changes,
                      .unfilled_tables = pipelines_tables_to_check(&pipeline),
                      .age_ms = pass->now_ms - u64_min(pass->now_ms, pipeline.last_commit_ms),
                      .state = health.problem.size > 0 ? STALLED : (uint32_t)health.state};
    log_trouble(pass, name, &pipeline, &health);
    log_differences(pass, name, &pipeline);
    raise_conditions(pass, name, &pipeline, &health);
    return OK;
}

static status look_in(struct pass *pass, struct kv_reader *view,
                      const struct catalog_warehouse *warehouse, struct diag *diag)
{
    struct catalog_context catalog = {.view = view, .arena = pass->arena, .diag = diag};
    struct jobs_context jobs = {.view = view, .diag = diag};
    struct pipelines_context context = {&catalog, &jobs, *warehouse};
    struct str *names;
    size_t count;
    TRY(pipelines_list(&context, &names, &count));
    for (size_t i = 0; i < count && pass->count < PIPELINES_MAX; i++) {
        struct arena arena;
        arena_init(&arena, allocator_heap(), PIPELINE_ARENA_BYTES);
        catalog.arena = jobs.arena = &arena;
        status result = look_at(pass, &context, names[i]);
        arena_deinit(&arena);
        TRY(result);
    }
    return OK;
}

status scheduler__watch_streams(struct scheduler *scheduler, struct kv_snapshot *snapshot,
                                struct arena *arena, struct diag *diag)
{
    uint64_t now_ns = scheduler->env->ops->monotonic_ns(scheduler->env);
    struct pass pass = {.scheduler = scheduler,
                        .arena = arena,
                        .now_ms = node_log_time_ms(scheduler->node),
                        .logged_ms = scheduler->streams_logged_ms};
    struct catalog_warehouse *warehouses;
    size_t count;
    if (now_ns - scheduler->streams_ns < every_ns)
        return OK;
    scheduler->streams_ns = now_ns;
    TRY(ALLOCATE(arena, pass.seen, PIPELINES_MAX, diag));
    TRY(catalog_warehouse_list(&snapshot->reader, arena, diag, &warehouses, &count));
    for (size_t i = 0; i < count; i++)
        TRY(look_in(&pass, &snapshot->reader, &warehouses[i], diag));
    condition_sweep(scheduler->log, CONDITION_PIPELINE);
    condition_sweep(scheduler->log, CONDITION_DIFFERS);
    scheduler__forget_streams(scheduler);
    for (size_t i = 0; i < 2 * pass.count; i++)
        set_metrics(scheduler->metrics, &pass.seen[i % pass.count], i < pass.count);
    scheduler->streams_ns = now_ns;
    scheduler->streams_logged_ms = pass.logged_ms;
    struct catalog_context catalog = {.view = &snapshot->reader, .arena = arena, .diag = diag};
    return scheduler__watch_standbys(scheduler, &catalog, warehouses, count);
}

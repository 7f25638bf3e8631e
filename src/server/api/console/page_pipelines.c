/* SPDX-License-Identifier: Apache-2.0 */
/*
 * page_pipelines.c - pipelines from brokers into tables, and their lag.
 */
#include "server/api/console/actions.h"
#include "server/api/console/chart.h"
#include "server/api/console/pages.h"
#include "state/pipelines/pipelines.h"

#include <inttypes.h>

enum { BARS_MAX = 12, COMMANDS_MAX = 3, WAREHOUSES_SHOWN = 20, TOPIC_SHOWN = 26 };

/* The largest lags, descending. */
struct lags {
    struct chart_bar bars[BARS_MAX];
    size_t count;
    size_t offered;
    size_t unknown; /* lags that nobody measures now */
};

static void offer(struct lags *lags, struct chart_bar bar)
{
    size_t at = lags->count;
    lags->offered++;
    lags->count = (size_t)u64_min(lags->count + 1, BARS_MAX);
    for (; at > 0 && lags->bars[at - 1].value < bar.value; at--)
        if (at < BARS_MAX)
            lags->bars[at] = lags->bars[at - 1];
    if (at < BARS_MAX)
        lags->bars[at] = bar;
}

static void write_lags(struct visit *visit, const struct lags *lags, const char *title)
{
    if (lags->unknown > 0)
        html(&visit->body,
             "<p class=\"note\">Lags that are unknown, because nobody reads the topic now: "
             "%zu.%s</p>",
             lags->unknown, lags->count > 0 ? " The picture leaves them out." : "");
    if (lags->count == 0)
        return;
    struct str summary =
        lags->bars[0].value <= 0
            ? (lags->unknown > 0 ? STR("No message waits for the others.")
                                 : STR("No message waits."))
            : visit_printf(visit, "Most messages wait for %.*s: %s.", STR_ARG(lags->bars[0].label),
                           words_of_count(lags->bars[0].value).text);
    if (lags->offered > lags->count)
        summary = visit_printf(visit, "%s These are the %zu largest of %zu.", summary.data,
                               lags->count, lags->offered);
    chart_bars(&visit->body, &(struct chart){title, summary, NULL, lags->bars, lags->count});
}

/* The metrics call a running pipeline with a problem so, too. */
static struct str state_of(const struct json *pipeline)
{
    struct str state = html_text_at(pipeline, "state");
    return str_is(state, "running") && html_text_at(pipeline, "problem").size > 0 ? STR("stalled")
                                                                                  : state;
}

static bool is_lag_unknown(const struct json *pipeline)
{
    bool is_known = json_bool_or(pipeline, "lag-is-known", true);
    return !is_known && html_number_at(pipeline, "lag") == 0;
}

/* Of the pipeline itself, or of one of its partitions. */
static const char *lag_text(struct visit *visit, const struct json *pipeline, const struct json *of)
{
    bool is_known = json_bool_or(pipeline, "lag-is-known", true);
    int64_t lag = html_number_at(of, "lag");
    return !is_known && lag == 0
               ? "unknown"
               : visit_printf(visit, "%s%s", is_known ? "" : "at least ", words_of_count(lag).text)
                     .data;
}

/* --- the list --- */

static void write_list(struct visit *visit, struct str warehouse, const struct json *list,
                       struct frame_range range)
{
    static const struct html_field fields[] = {{"Pipeline", NULL, AS_TEXT},
                                               {"State", NULL, AS_TEXT},
                                               {"Lag", NULL, AS_COUNT},
                                               {"Messages/s", "messages-per-s", AS_COUNT},
                                               {"Rows", "rows", AS_COUNT},
                                               {"Rejected", "rejected", AS_COUNT},
                                               {"Missing changes", "missing-changes", AS_COUNT},
                                               {"Last commit", "last-commit-ms", AS_TIME},
                                               {NULL}};
    struct html_table table = {&visit->body, "Pipelines", fields};
    struct lags lags = {.count = 0};
    const struct json *pipeline;
    size_t at = 0;
    for (struct json_iter iter = json_iter(list); json_next(&iter, NULL, &pipeline); at++) {
        struct str name = html_text_at(pipeline, "name");
        if (is_lag_unknown(pipeline))
            lags.unknown++;
        else
            offer(&lags, (struct chart_bar){name, html_number_at(pipeline, "lag"),
                                            !str_is(state_of(pipeline), "running")});
        if (at < range.from || at >= range.to)
            continue;
        html_row(&table);
        html(table.out, "<td>");
        frame_link(table.out, "pipeline", warehouse, name, name);
        html(table.out, "</td><td>");
        html_state(table.out, state_of(pipeline));
        html(table.out, "</td><td class=\"number\">%s</td>", lag_text(visit, pipeline, pipeline));
        html_cells(&table, pipeline);
    }
    html_table_end(&table, "No pipelines.");
    write_lags(visit, &lags, "Lag of pipelines, in messages");
}

/* With the parameter `warehouse` the page has only that one, and `after` counts its pipelines. */
static void write_warehouse(struct visit *visit, struct str warehouse)
{
    bool is_alone = visit->query.warehouse.size > 0;
    const struct json *list = json_get(
        visit_get(visit, "/management/v1/warehouse/%s/pipelines", visit_encoded(visit, warehouse)),
        "pipelines");
    size_t total = json_size(list);
    struct frame_range range = {0, (size_t)u64_min(total, PAGE_ROWS), total, PAGE_ROWS};
    html(&visit->body, "<h2>Warehouse %.*s</h2>", STR_ARG(warehouse));
    if (list == NULL) {
        if (is_alone)
            frame_fail(visit);
        else
            frame_lack(visit, "The pipelines");
        return;
    }
    if (is_alone)
        range = frame_range(visit, total, PAGE_ROWS);
    write_list(visit, warehouse, list, range);
    if (is_alone) {
        frame_pager(visit, STR(""), range);
    } else if (range.to < total) {
        html(&visit->body, "<p>");
        frame_link(&visit->body, "pipelines", warehouse, STR(""),
                   visit_printf(visit, "All %zu pipelines", total));
        html(&visit->body, "</p>");
    }
}

void page_pipelines(struct visit *visit)
{
    visit->title = STR("Pipelines");
    if (visit->query.warehouse.size > 0) {
        frame_command(visit, "pipeline ls", visit->query.warehouse, STR(""));
        write_warehouse(visit, visit->query.warehouse);
        return;
    }
    const struct json *all = json_get(visit_get(visit, "/management/v1/warehouse"), "warehouses");
    struct frame_range range = frame_range(visit, json_size(all), WAREHOUSES_SHOWN);
    if (all == NULL)
        frame_fail(visit);
    else if (range.total == 0)
        html(&visit->body, "<p class=\"note\">There is no warehouse that you may see.</p>");
    for (size_t i = range.from; i < range.to; i++) {
        struct str name = html_text_at(json_at(all, i), "name");
        struct visit_scratch scratch;
        if (!visit_may(visit, "own", visit_object(visit, STR("warehouse"), name, STR("")))) {
            html(&visit->body,
                 "<p class=\"note\">Only owners of the warehouse %.*s see its pipelines.</p>",
                 STR_ARG(name));
            continue;
        }
        if (i < range.from + COMMANDS_MAX)
            frame_command(visit, "pipeline ls", name, STR(""));
        visit_scratch_begin(visit, &scratch);
        write_warehouse(visit, name);
        visit_scratch_end(visit, &scratch);
    }
    frame_pager(visit, STR(""), range);
}

/* --- one pipeline --- */

static void write_partitions(struct visit *visit, const struct json *pipeline)
{
    static const struct html_field fields[] = {{"Topic", "topic", AS_TEXT},
                                               {"Partition", "partition", AS_COUNT},
                                               {"Next offset", "next", AS_COUNT},
                                               {"End", "end", AS_COUNT},
                                               {"Messages/s", "messages-per-s", AS_COUNT},
                                               {"Lag", NULL, AS_COUNT},
                                               {"Behind by", NULL, AS_DURATION},
                                               {NULL}};
    const struct json *partitions = json_get(pipeline, "partitions");
    bool is_known = json_bool_or(pipeline, "lag-is-known", true);
    struct html_table table = {&visit->body, "Partitions", fields};
    struct frame_range range = frame_range(visit, json_size(partitions), PAGE_ROWS);
    struct lags lags = {.count = 0};
    const struct json *partition;
    for (struct json_iter iter = json_iter(partitions); json_next(&iter, NULL, &partition);) {
        struct str label = visit_printf(
            visit, "%.*s-%" PRId64, STR_ARG(str_cut(html_text_at(partition, "topic"), TOPIC_SHOWN)),
            html_number_at(partition, "partition"));
        if (!is_known && html_number_at(partition, "lag") == 0)
            lags.unknown++;
        else
            offer(&lags, (struct chart_bar){label, html_number_at(partition, "lag"), false});
    }
    html(table.out, "<h2>Partitions</h2>");
    write_lags(visit, &lags, "Lag of partitions, in messages");
    for (size_t i = range.from; i < range.to; i++) {
        html_row(&table);
        partition = json_at(partitions, i);
        html_cells(&table, partition);
        html(table.out, "<td class=\"number\">%s</td><td class=\"number\">",
             lag_text(visit, pipeline, partition));
        if (is_known || html_number_at(partition, "lag") > 0)
            html_value(table.out, json_get(partition, "behind-ms"), AS_DURATION);
        html(table.out, "</td>");
    }
    html_table_end(&table, "No worker has reported a partition yet.");
    frame_pager(visit, STR(""), range);
}

static void write_tasks(struct visit *visit, const struct json *tasks)
{
    struct buf *out = &visit->body;
    static const struct html_field fields[] = {{"Task", NULL, AS_TEXT},
                                               {"State", "state", AS_STATE},
                                               {"Worker", "worker", AS_TEXT},
                                               {"Problem", "problem", AS_TEXT},
                                               {"Last error", "last-error", AS_TEXT},
                                               {NULL}};
    struct html_table table = {out, "Tasks", fields};
    const struct json *task;
    html(out, "<h2>Tasks</h2>");
    for (struct json_iter iter = json_iter(tasks); json_next(&iter, NULL, &task);) {
        html_row(&table);
        html(out, "<td>");
        page_task_link(visit, html_number_at(task, "task"));
        html(out, "</td>");
        html_cells(&table, task);
    }
    html_table_end(&table, "No tasks.");
}

static void write_rejections(struct buf *out, const struct json *pipeline)
{
    static const struct html_field fields[] = {
        {"Reason", "text", AS_TEXT}, {"Messages", "count", AS_COUNT}, {NULL}};
    struct html_table table = {out, "Reasons of rejections", fields};
    if (html_number_at(pipeline, "missing-changes") > 0)
        html(out,
             "<p class=\"alert bad\"><strong>Its tables differ from their source.</strong> "
             "Rejected changes that they lack: %s.</p>",
             words_of_count(html_number_at(pipeline, "missing-changes")).text);
    if (json_get(pipeline, "reasons") == NULL)
        return;
    html(out, "<h2>Reasons of rejections</h2>");
    html_list(&table, json_get(pipeline, "reasons"), "No message was rejected.");
}

static void write_unfilled(struct buf *out, const struct json *unfilled)
{
    static const struct html_field fields[] = {{"Table", "table", AS_TEXT},
                                               {"Columns", "columns", AS_TEXT},
                                               {"Why", "why", AS_TEXT},
                                               {NULL}};
    struct html_table table = {out, "Unfilled columns", fields};
    if (unfilled == NULL)
        return;
    html(out, "<h2>Unfilled columns</h2><p class=\"alert warn\">Rows may differ from the source "
              "in these columns. Unless another reason is given, the source has added, dropped, "
              "renamed or retyped them.</p>");
    html_list(&table, unfilled, "No columns.");
}

static void write_restore(struct visit *visit, const struct json *pipeline)
{
    const struct visit_query action = {.kind = STR("restore"),
                                       .warehouse = visit->query.warehouse,
                                       .name = html_text_at(pipeline, "question/table"),
                                       .id = html_text_at(pipeline, "question/dropped")};
    html(&visit->body, "<p class=\"actions\">");
    frame_action(visit, "Restore the table", &action);
    html(&visit->body, "bring the dropped table back, and then answer same</p>");
}

static void write_actions(struct visit *visit, const struct json *pipeline)
{
    struct visit_query action = {.warehouse = visit->query.warehouse, .name = visit->query.name};
    bool is_paused = str_is(html_text_at(pipeline, "state"), "paused");
    if (json_is_null(json_get(pipeline, "question"))) {
        action.kind = is_paused ? STR("resume") : STR("pause");
        html(&visit->body, "<p class=\"actions\">");
        frame_action(visit, is_paused ? "Resume" : "Pause", &action);
        html(&visit->body, "</p>");
        return;
    }
    const struct json *dropped = json_get(json_get(pipeline, "question"), "dropped");
    if (dropped != NULL)
        write_restore(visit, pipeline);
    action.kind = STR("answer");
    action.id = action_question_id(visit, pipeline);
    struct str kind = html_text_at(pipeline, "question/kind");
    for (const struct pipelines_answer *at = NULL;
         (at = pipelines_next_answer(pipeline, at)) != NULL;) {
        action.value = str_from(at->from);
        html(&visit->body, "<p class=\"actions\">");
        frame_action(visit, visit_printf(visit, "Answer %s", at->from).data, &action);
        html(&visit->body, "%s</p>", at->effect);
    }
    if (!str_is(kind, "table-changed") || dropped != NULL)
        return;
    action.kind = STR("rewind");
    html(&visit->body, "<p class=\"actions\">");
    frame_action(visit, "Rewind", &action);
    html(&visit->body, "after a rollback: read the lost rows again</p>");
}

void page_pipeline(struct visit *visit)
{
    struct html_field tiles[] = {
        {"Lag", "lag", AS_COUNT},         {"Messages/s", "messages-per-s", AS_COUNT},
        {"Rows", "rows", AS_COUNT},       {"Rejected", "rejected", AS_COUNT},
        {"Commits", "commits", AS_COUNT}, {NULL}};
    struct buf *out = &visit->body;
    struct str warehouse = visit->query.warehouse;
    const struct json *pipeline =
        visit_get(visit, "/management/v1/warehouse/%s/pipelines/%s",
                  visit_encoded(visit, warehouse), visit_encoded(visit, visit->query.name));
    visit->title = visit->query.name;
    frame_above(visit, "pipelines", STR(""), STR(""), STR("Pipelines"));
    frame_above(visit, "pipelines", warehouse, STR(""), warehouse);
    frame_command(visit, "pipeline get", warehouse, visit->query.name);
    frame_command(visit, "pipeline lag", warehouse, visit->query.name);
    if (pipeline == NULL) {
        frame_fail(visit);
        return;
    }
    struct str state = state_of(pipeline);
    struct str why = html_text_at(pipeline, str_is(state, "blocked") ? "question/text" : "problem");
    html(out, "<p class=\"alert %s\"><strong>The pipeline is %.*s%s</strong> %.*s</p>",
         str_is(state, "running") ? "good" : (str_is(state, "paused") ? "warn" : "bad"),
         STR_ARG(state), why.size > 0 ? ":" : ".", STR_ARG(why));
    write_actions(visit, pipeline);
    if (!json_bool_or(pipeline, "lag-is-known", true))
        tiles[0].title = "Lag, at least";
    html_facts(out, "tiles", pipeline, is_lag_unknown(pipeline) ? tiles + 1 : tiles);
    if (html_number_at(pipeline, "last-commit-ms") > 0)
        html(out, "<p class=\"note\">The last commit was at %s. Its oldest message was %s old.</p>",
             words_of_time(html_number_at(pipeline, "last-commit-ms")).text,
             words_of_duration(html_number_at(pipeline, "freshness-ms")).text);
    if (html_text_at(pipeline, "owner").size > 0)
        html(out, "<p class=\"note\">It writes with the rights of %.*s.</p>",
             STR_ARG(html_text_at(pipeline, "owner")));
    write_rejections(out, pipeline);
    write_unfilled(out, json_get(pipeline, "unfilled"));
    write_partitions(visit, pipeline);
    write_tasks(visit, json_get(pipeline, "tasks"));
    html_members(out, "Definition", json_get(pipeline, "definition"));
}

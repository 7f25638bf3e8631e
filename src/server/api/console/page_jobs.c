/* SPDX-License-Identifier: Apache-2.0 */
/*
 * page_jobs.c - jobs, their tasks with their logs, and workers.
 */
#include "server/api/console/pages.h"

#include <inttypes.h>

enum { SCAN_PAGE = 500, LOG_ROWS = 200 };

static void write_tabs(struct visit *visit, const char *current)
{
    bool is_jobs = strcmp(current, "jobs") == 0;
    if (!visit_passes(visit, RULE_JOB_LIST))
        return;
    html(&visit->body,
         "<nav class=\"tabs\" aria-label=\"Work\"><a href=\"/console/jobs\" aria-current=\"%s\">"
         "Jobs and workers</a><a href=\"/console/tasks\" aria-current=\"%s\">Tasks</a></nav>",
         is_jobs ? "page" : "false", is_jobs ? "false" : "page");
}

static void write_task_link(struct visit *visit, int64_t id)
{
    html(&visit->body, "<a href=\"/console/task?name=%" PRId64 "\">%" PRId64 "</a>", id, id);
}

/* The list has only what the visitor may see, and asking it is no refused request. */
static const struct json *find_task(struct visit *visit, int64_t id)
{
    const struct json *first = json_at(
        json_get(visit_get(visit, "/management/v1/tasks?pageSize=1&pageToken=%" PRId64, id - 1),
                 "tasks"),
        0);
    return html_number_at(first, "id") == id ? first : NULL;
}

void page_task_link(struct visit *visit, int64_t id)
{
    if (find_task(visit, id) != NULL)
        write_task_link(visit, id);
    else
        html(&visit->body, "%" PRId64, id);
}

static void write_button(struct visit *visit, const char *text, const char *kind)
{
    html(&visit->body, "<p class=\"actions\">");
    frame_action(visit, text,
                 &(struct visit_query){.kind = str_from(kind), .name = visit->query.name});
    html(&visit->body, "</p>");
}

/* --- lists of jobs and workers --- */

/* `kind` is "jobs" or "workers". `after` belongs to the list that the parameter `kind` names. */
static const struct json *ask_page(struct visit *visit, const char *kind)
{
    struct str after = str_is(visit->query.kind, kind) ? visit->query.after : STR("");
    return visit_get(visit, "/management/v1/%s?pageSize=%d&pageToken=%s", kind, PAGE_ROWS,
                     visit_encoded(visit, after));
}

static void write_workers(struct visit *visit)
{
    static const struct html_field fields[] = {{"Worker", "name", AS_TEXT},
                                               {"Queues", "queues", AS_TEXT},
                                               {"Running tasks", "running", AS_COUNT},
                                               {"Used millicores", "used/cpu-milli", AS_COUNT},
                                               {"Millicores", "capacity/cpu-milli", AS_COUNT},
                                               {"Lease until", "lease-until-ms", AS_TIME},
                                               {"Draining", "draining", AS_TEXT},
                                               {NULL}};
    const struct json *answer = ask_page(visit, "workers");
    html(&visit->body, "<h2>Workers</h2>");
    if (answer == NULL) {
        frame_lack(visit, "The workers");
        return;
    }
    html_list(&(struct html_table){&visit->body, "Workers", fields}, json_get(answer, "workers"),
              "No worker is registered.");
    frame_next(visit, STR("workers"), html_text_at(answer, "next-page-token"), "More workers");
}

static struct str state_of(struct visit *visit, const struct json *job)
{
    int64_t last = html_number_at(job, "last-task");
    if (html_flag_at(job, "paused"))
        return STR("paused");
    if (html_text_at(job, "problem").size > 0)
        return STR("blocked");
    const struct json *task = last > 0 ? find_task(visit, last) : NULL;
    struct str state = html_text_at(task, "state");
    return str_is(state, "parked") ||
                   (str_is(state, "delayed") && html_text_at(task, "error").size > 0)
               ? STR("failing")
               : STR("active");
}

void page_jobs(struct visit *visit)
{
    static const struct html_field fields[] = {{"Job", NULL, AS_TEXT},
                                               {"State", NULL, AS_TEXT},
                                               {"Last task", NULL, AS_TEXT},
                                               {"Kind", "kind", AS_TEXT},
                                               {"Queue", "queue", AS_TEXT},
                                               {"Schedule", "schedule", AS_CODE},
                                               {"On the event", "on", AS_TEXT},
                                               {"Next run", "next-ms", AS_TIME},
                                               {NULL}};
    struct html_table table = {&visit->body, "Jobs", fields};
    const struct json *answer = ask_page(visit, "jobs");
    const struct json *job;
    visit->title = STR("Jobs");
    frame_command(visit, "job ls", STR(""), STR(""));
    frame_command(visit, "job workers", STR(""), STR(""));
    write_tabs(visit, "jobs");
    if (answer == NULL) {
        frame_fail(visit);
        return;
    }
    for (struct json_iter iter = json_iter(json_get(answer, "jobs"));
         json_next(&iter, NULL, &job);) {
        html_row(&table);
        html(table.out, "<td>");
        frame_link(table.out, "job", STR(""), html_text_at(job, "name"), html_text_at(job, "name"));
        html(table.out, "</td><td>");
        html_state(table.out, state_of(visit, job));
        html(table.out, "</td><td>");
        if (html_number_at(job, "last-task") > 0)
            page_task_link(visit, html_number_at(job, "last-task"));
        html(table.out, "</td>");
        html_cells(&table, job);
    }
    html_table_end(&table, "No job is defined. The maintenance of tables needs none: see Tasks.");
    frame_next(visit, STR("jobs"), html_text_at(answer, "next-page-token"), "More jobs");
    write_workers(visit);
}

/* --- lists of tasks --- */

static void write_states(struct visit *visit)
{
    static const char *const states[] = {"",        "running", "ready", "delayed",
                                         "blocked", "parked",  "done",  "cancelled"};
    frame_filter(visit, NULL, "Kind, table, worker or error");
    frame_chips(visit, "State of tasks", states, COUNTOF(states));
}

/* Adds the tasks behind *after that have the wanted state, until the table is full. Moves *after;
 * 0: there are no more. False: refused. */
static bool add_tasks(struct visit *visit, struct html_table *table, uint64_t *after)
{
    const struct json *answer =
        visit_get(visit, "/management/v1/tasks?job=%s&pageSize=%d&pageToken=%" PRIu64,
                  visit_encoded(visit, visit->query.name), SCAN_PAGE, *after);
    const struct json *task;
    for (struct json_iter iter = json_iter(json_get(answer, "tasks"));
         json_next(&iter, NULL, &task);) {
        if ((visit->query.kind.size > 0 &&
             !str_eq(html_text_at(task, "state"), visit->query.kind)) ||
            !visit_matches(visit, task))
            continue;
        if (table->rows == PAGE_ROWS)
            return true;
        *after = (uint64_t)html_number_at(task, "id");
        html_row(table);
        html(table->out, "<td>");
        write_task_link(visit, html_number_at(task, "id"));
        html(table->out, "</td>");
        html_cells(table, task);
    }
    *after = (uint64_t)html_number_at(answer, "next-page-token");
    return answer != NULL;
}

static void write_tasks(struct visit *visit)
{
    static const struct html_field fields[] = {{"Task", NULL, AS_TEXT},
                                               {"State", "state", AS_STATE},
                                               {"Kind", "kind", AS_TEXT},
                                               {"Namespace", "input/namespace", AS_TEXT},
                                               {"Table", "input/table", AS_TEXT},
                                               {"Job", "definition", AS_TEXT},
                                               {"Attempt", "attempt", AS_COUNT},
                                               {"Created", "created-ms", AS_TIME},
                                               {"Worker", "worker", AS_TEXT},
                                               {"Error", "error", AS_TEXT},
                                               {NULL}};
    struct html_table table = {&visit->body, "Tasks, oldest first", fields};
    uint64_t after = 0;
    bool is_read = true;
    (void)str_to_u64(visit->query.after, &after);
    write_states(visit);
    do {
        struct visit_scratch scratch;
        visit_scratch_begin(visit, &scratch);
        is_read = add_tasks(visit, &table, &after);
        visit_scratch_end(visit, &scratch);
    } while (after != 0 && table.rows < PAGE_ROWS && !visit_is_late(visit));
    html_table_end(&table, after == 0 ? "No such task." : "No such task so far.");
    if (!is_read)
        frame_fail(visit);
    if (after != 0)
        frame_next(visit, visit->query.kind, visit_printf(visit, "%" PRIu64, after), "Later tasks");
}

void page_tasks(struct visit *visit)
{
    visit->title = STR("Tasks");
    frame_command(visit, "job tasks", STR(""), visit->query.name);
    write_tabs(visit, "tasks");
    write_tasks(visit);
}

/* --- one job, one task --- */

void page_job(struct visit *visit)
{
    static const struct html_field facts[] = {{"Kind", "kind", AS_TEXT},
                                              {"Owner", "owner", AS_TEXT},
                                              {"Queue", "queue", AS_TEXT},
                                              {"Schedule", "schedule", AS_CODE},
                                              {"Time zone", "time-zone", AS_TEXT},
                                              {"On the event", "on", AS_TEXT},
                                              {"Paused", "paused", AS_TEXT},
                                              {"Next run", "next-ms", AS_TIME},
                                              {"Overlap", "overlap", AS_TEXT},
                                              {"Catching up", "catch-up", AS_TEXT},
                                              {"Attempts", "attempts-max", AS_COUNT},
                                              {"Input", "input", AS_CODE},
                                              {NULL}};
    const struct json *job =
        visit_get(visit, "/management/v1/jobs/%s", visit_encoded(visit, visit->query.name));
    visit->title = visit->query.name;
    frame_above(visit, "jobs", STR(""), STR(""), STR("Jobs"));
    frame_command(visit, "job get", STR(""), visit->query.name);
    frame_command(visit, "job tasks", STR(""), visit->query.name);
    if (job == NULL) {
        frame_fail(visit);
        return;
    }
    if (html_text_at(job, "problem").size > 0)
        html(&visit->body,
             "<p class=\"alert bad\"><strong>Its tasks are stopped:</strong> %.*s</p>",
             STR_ARG(html_text_at(job, "problem")));
    bool is_paused = html_flag_at(job, "paused");
    write_button(visit, is_paused ? "Resume" : "Pause", is_paused ? "resume" : "pause");
    html_facts(&visit->body, "facts", job, facts);
    html(&visit->body, "<h2>Tasks</h2>");
    write_tasks(visit);
}

static void write_log(struct visit *visit)
{
    static const struct html_field fields[] = {{"Time", "time-ms", AS_TIME},
                                               {"Attempt", "attempt", AS_COUNT},
                                               {"Severity", "severity", AS_STATE},
                                               {"Line", "text", AS_CODE},
                                               {NULL}};
    struct html_table table = {&visit->body, "Log", fields};
    const struct json *lines = json_get(
        visit_get(visit, "/management/v1/tasks/%s/logs", visit_encoded(visit, visit->query.name)),
        "lines");
    struct frame_range range = frame_range(visit, json_size(lines), LOG_ROWS);
    html(table.out, "<h2>Log</h2>");
    if (lines == NULL) {
        frame_lack(visit, "The log");
        return;
    }
    for (size_t i = range.from; i < range.to; i++) {
        html_row(&table);
        html_cells(&table, json_at(lines, i));
    }
    html_table_end(&table, "The task has written no line.");
    frame_pager(visit, STR(""), range);
}

void page_task(struct visit *visit)
{
    static const struct html_field facts[] = {{"State", "state", AS_STATE},
                                              {"Kind", "kind", AS_TEXT},
                                              {"Job", "definition", AS_TEXT},
                                              {"Owner", "owner", AS_TEXT},
                                              {"Queue", "queue", AS_TEXT},
                                              {"Attempt", "attempt", AS_COUNT},
                                              {"Worker", "worker", AS_TEXT},
                                              {"Waits for", "blocked-by", AS_TEXT},
                                              {"Not before", "not-before-ms", AS_TIME},
                                              {"Created", "created-ms", AS_TIME},
                                              {"Started", "started-ms", AS_TIME},
                                              {"Ended", "ended-ms", AS_TIME},
                                              {"CPU time", "cpu-ms", AS_DURATION},
                                              {"Input", "input", AS_CODE},
                                              {"Progress", "progress", AS_CODE},
                                              {"Result", "result", AS_CODE},
                                              {NULL}};
    static const struct html_field failures[] = {
        {"Attempt", "attempt", AS_COUNT}, {"Ended", "ended-ms", AS_TIME},
        {"Worker", "worker", AS_TEXT},    {"Class", "error-class", AS_TEXT},
        {"Error", "error", AS_TEXT},      {NULL}};
    struct buf *out = &visit->body;
    const struct json *task =
        visit_get(visit, "/management/v1/tasks/%s", visit_encoded(visit, visit->query.name));
    visit->title = visit_printf(visit, "Task %.*s", STR_ARG(visit->query.name));
    frame_above(visit, "tasks", STR(""), STR(""), STR("Tasks"));
    frame_command(visit, "job task", STR(""), visit->query.name);
    frame_command(visit, "job logs", STR(""), visit->query.name);
    if (task == NULL) {
        frame_fail(visit);
        return;
    }
    if (html_text_at(task, "error").size > 0)
        html(out, "<p class=\"alert bad\"><strong>Last error:</strong> %.*s</p>",
             STR_ARG(html_text_at(task, "error")));
    if (str_is(html_text_at(task, "state"), "parked"))
        write_button(visit, "Retry", "retry");
    html_facts(out, "facts", task, facts);
    if (json_size(json_get(task, "failures")) > 0) {
        html(out, "<h2>Failed attempts</h2>");
        html_list(&(struct html_table){out, "Failed attempts", failures},
                  json_get(task, "failures"), "");
    }
    write_log(visit);
}

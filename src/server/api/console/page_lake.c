/* SPDX-License-Identifier: Apache-2.0 */
/*
 * page_lake.c - the first page: conditions, size and cost, savings. Tables show their cost alike.
 */
#include "base/condition.h"
#include "server/api/console/chart.h"
#include "server/api/console/pages.h"

#include <inttypes.h>

enum { SHOWN = 6, MILLION = 1000000 };
/* A report reads the meter of every table, and the conditions must not wait for that. */
enum { COSTS_WITHIN_MS = 500 };

/* --- conditions --- */

/* The page of the condition's subject; NULL: it is about the cluster. */
static const char *page_of(const struct json *condition)
{
    struct str fault = html_text_at(condition, "fault");
    for (enum condition_kind kind = 0; kind < CONDITION_KINDS; kind++) {
        if (!str_is(fault, condition_facts(kind)->name))
            continue;
        if (kind == CONDITION_PIPELINE || kind == CONDITION_DIFFERS || kind == CONDITION_REJECTS)
            return "pipeline";
        return condition_facts(kind)->scope == SCOPE_TABLE ? "table" : NULL;
    }
    return NULL;
}

static void write_condition(struct visit *visit, struct html_table *table,
                            const struct json *condition)
{
    const struct json *evidence = json_get(condition, "evidence");
    const char *page = page_of(condition);
    struct str subject = html_text_at(condition, "subject"), name = subject, warehouse;
    struct str since = html_text_at(condition, "since");
    struct buf *out = table->out;
    html_row(table);
    html(out, "<td>");
    html_state(out, html_text_at(condition, "severity"));
    html(out, "</td><td><strong>%.*s</strong>", STR_ARG(html_text_at(condition, "summary")));
    for (size_t i = 0; i < json_size(evidence); i++) {
        html(out, "<div class=\"note\">");
        html_value(out, json_at(evidence, i), AS_TEXT);
        html(out, "</div>");
    }
    if (page != NULL && str_split(&name, '/', &warehouse) && name.size > 0)
        frame_link_if(visit, page, warehouse, name, subject);
    if (str_is(html_text_at(condition, "fault"), "job-fails") &&
        visit_may(visit, "own", STR("{\"type\":\"server\"}")))
        frame_link(out, "job", STR(""), subject, subject);
    html(out, "</td><td class=\"time\">%.*s %.*s</td>", STR_ARG(str_cut(since, 10)),
         STR_ARG(str_cut(str_from_pos(since, 11), 8)));
    html(out, "<td>");
    struct str advice = html_text_at(condition, "advice");
    for (struct str text, command; str_split(&advice, '`', &text);) {
        html(out, "%.*s", STR_ARG(text));
        if (str_split(&advice, '`', &command))
            html(out, "<code>%.*s</code>", STR_ARG(command));
    }
    html(out, "</td>");
}

static void write_conditions(struct visit *visit, const struct json *list, bool of_objects)
{
    static const struct html_field fields[] = {{"Severity", NULL, AS_TEXT},
                                               {"What is wrong", NULL, AS_TEXT},
                                               {"Since", NULL, AS_TEXT},
                                               {"What to do", NULL, AS_TEXT},
                                               {NULL}};
    const char *title = of_objects ? "Tables and pipelines that need attention" : "Conditions";
    struct html_table table = {&visit->body, title, fields};
    const struct json *condition;
    size_t count = 0;
    for (struct json_iter iter = json_iter(list); json_next(&iter, NULL, &condition);) {
        if ((page_of(condition) != NULL) != of_objects || count++ >= PAGE_ROWS)
            continue;
        if (table.rows == 0)
            html(table.out, "<h2>%s</h2>", title);
        write_condition(visit, &table, condition);
    }
    if (table.rows > 0)
        html_table_end(&table, "");
    if (count > table.rows)
        html(table.out, "<p class=\"note\">The command shows %zu more.</p>", count - table.rows);
}

size_t page_count_conditions(const struct json *answer, const char *severity)
{
    const struct json *condition;
    size_t count = 0;
    for (struct json_iter iter = json_iter(json_get(answer, "conditions"));
         json_next(&iter, NULL, &condition);)
        count += str_is(html_text_at(condition, "severity"), severity) ? 1 : 0;
    return count;
}

static void write_health(struct visit *visit)
{
    const struct json *answer = visit_get(visit, "/management/v1/conditions");
    size_t critical = page_count_conditions(answer, "critical");
    size_t count = critical + page_count_conditions(answer, "warning");
    if (answer == NULL) {
        frame_lack(visit, "The conditions");
        return;
    }
    html(&visit->body, "<p id=\"health\" class=\"alert %s\">",
         critical > 0 ? "bad"
         : count > 0  ? "warn"
                      : "good");
    if (count > 0)
        html(&visit->body,
             "<strong>%zu condition%s attention.</strong> Causes are listed first.</p>", count,
             count == 1 ? " needs" : "s need");
    else if (html_flag_at(answer, "complete"))
        html(&visit->body, "<strong>Healthy:</strong> no part of the cluster reports a fault.</p>");
    else
        html(&visit->body, "<strong>No fault concerns your tables.</strong> Operators also see "
                           "the cluster's conditions.</p>");
    write_conditions(visit, json_get(answer, "conditions"), false);
    write_conditions(visit, json_get(answer, "conditions"), true);
}

/* --- costs --- */

static struct words words_of_millionths(int64_t millionths)
{
    return words_of_money((double)millionths / MILLION);
}

static void write_days(struct visit *visit, const struct json *report, bool of_money)
{
    const struct json *days = json_get(report, "days"), *day;
    struct chart_point *points = ARENA_ARRAY(visit->arena, struct chart_point, json_size(days) + 1);
    size_t count = 0;
    for (struct json_iter iter = json_iter(days); points != NULL && json_next(&iter, NULL, &day);) {
        double money = 0;
        (void)json_as_double(json_get(day, "cost"), &money);
        points[count] =
            (struct chart_point){html_number_at(day, "time-ms"), html_number_at(day, "bytes")};
        if (count == 0 && points[0].value == 0 && money <= 0 && iter.left > 0)
            continue; /* before the first measure */
        if (of_money)
            points[count].value =
                money < (double)MILLION * MILLION ? (int64_t)(money * MILLION) : INT64_MAX;
        count++;
    }
    if (count > 0)
        chart_steps(&visit->body,
                    of_money ? visit_printf(visit, "Cost a day, in %.*s",
                                            STR_ARG(html_text_at(report, "currency")))
                                   .data
                             : "Stored bytes",
                    points, count, of_money ? words_of_millionths : words_of_bytes);
}

static void write_holders(struct visit *visit, const struct json *total)
{
    struct json_iter iter = json_iter(json_get(total, "holders"));
    struct chart_bar bars[8];
    const struct json *bytes;
    size_t count = 0;
    for (struct str name; count < COUNTOF(bars) && json_next(&iter, &name, &bytes);) {
        bars[count] =
            (struct chart_bar){name, 0, !str_is(name, "live") && !str_is(name, "metadata")};
        count +=
            json_as_i64(bytes, &bars[count].value) && (count == 0 || bars[count].value > 0) ? 1 : 0;
    }
    chart_bars(&visit->body, &(struct chart){"Who holds the bytes", STR("Each file counts once."),
                                             NULL, bars, count, true});
}

static void write_savings(struct visit *visit, const struct json *report)
{
    static const struct html_field fields[] = {
        {"Table", NULL, AS_TEXT},        {"Saves a month", "saves-a-month", AS_MONEY},
        {"Bytes", "bytes", AS_BYTES},    {"Why", "why", AS_TEXT},
        {"Command", "command", AS_CODE}, {NULL}};
    struct html_table table = {&visit->body, "Savings", fields};
    const struct json *saving;
    html(table.out, "<h2>Largest savings</h2>");
    for (struct json_iter iter = json_iter(json_get(report, "savings"));
         json_next(&iter, NULL, &saving);) {
        html_row(&table);
        html(table.out, "<td>");
        frame_link(table.out, "table", html_text_at(saving, "warehouse"),
                   html_text_at(saving, "table"), html_text_at(saving, "table"));
        html(table.out, "</td>");
        html_cells(&table, saving);
    }
    html_table_end(&table, "No saving is known.");
    if (table.rows > 0)
        html(table.out,
             "<p class=\"note\">These figures are estimates. <code>tarn cost advise</code> "
             "confirms each one with the dry run of its command.</p>");
}

void page_cost(struct visit *visit, const struct json *report)
{
    static const struct html_field tiles[] = {
        {"Stored", "total/bytes", AS_BYTES},
        {"Cost of 30 days", "total/cost", AS_MONEY},
        {"Storage a month", "total/storage-a-month", AS_MONEY},
        {"Could save a month", "savings-a-month", AS_MONEY},
        {"Saved a month", "total/saved-a-month", AS_MONEY},
        {NULL}};
    struct buf *out = &visit->body;
    int64_t unmeasured = html_number_at(report, "total/tables-not-measured");
    html(out, "<h2>Size and cost</h2>");
    if (report == NULL) {
        frame_lack(visit, "The costs");
        return;
    }
    html_facts(out, "tiles", report, tiles);
    html(out,
         "<p class=\"note\">In %.*s, at the prices of %.*s. Storage: %.*s. Work and reads are "
         "lower bounds.",
         STR_ARG(html_text_at(report, "currency")), STR_ARG(html_text_at(report, "prices-of")),
         STR_ARG(html_text_at(report, "total/basis/storage")));
    if (unmeasured > 0)
        html(out, " Not measured yet: %s table%s.", words_of_count(unmeasured).text,
             plural(unmeasured));
    html(out, "</p><div class=\"charts\">");
    write_days(visit, report, false);
    write_days(visit, report, true);
    write_holders(visit, json_get(report, "total"));
    html(out, "</div>");
    write_savings(visit, report);
}

static void write_dearest(struct visit *visit, const struct json *report)
{
    static const struct html_field fields[] = {{"Name", NULL, AS_TEXT},
                                               {"Warehouse", "warehouse", AS_TEXT},
                                               {"Cost of 30 days", "cost", AS_MONEY},
                                               {"Stored", "bytes", AS_BYTES},
                                               {"Live", "holders/live", AS_BYTES},
                                               {"Loads", "loads", AS_COUNT},
                                               {NULL}};
    struct html_table table = {&visit->body, "Largest costs", fields};
    const struct json *group;
    html(table.out, "<h2>Largest costs, of %s table%s</h2>",
         words_of_count(html_number_at(report, "total/tables")).text,
         plural(html_number_at(report, "total/tables")));
    for (struct json_iter iter = json_iter(json_get(report, "groups"));
         json_next(&iter, NULL, &group);) {
        struct str name = html_text_at(group, "name");
        html_row(&table);
        html(table.out, "<td>");
        if (str_is(html_text_at(group, "type"), "table"))
            frame_link(table.out, "table", html_text_at(group, "warehouse"), name, name);
        else
            html(table.out, "%.*s <span class=\"note\">%.*s</span>", STR_ARG(name),
                 STR_ARG(html_text_at(group, "type")));
        html(table.out, "</td>");
        html_cells(&table, group);
    }
    html_table_end(&table, "There is no table that you may see.");
}

static void write_costs(struct visit *visit, int within_ms)
{
    const struct json *report =
        visit_get(visit, "/management/v1/cost?pageSize=%d&within-ms=%d", SHOWN, within_ms);
    if (html_flag_at(report, "partial")) {
        html(
            &visit->body,
            "<h2>Size and cost</h2><p class=\"actions\"><a class=\"button\" href=\"/console/cost\">"
            "Sum the costs</a>The lake has more than %s tables, so that takes a few seconds.</p>",
            words_of_count(html_number_at(report, "total/tables")).text);
        return;
    }
    page_cost(visit, report);
    if (report != NULL)
        write_dearest(visit, report);
}

void page_lake(struct visit *visit)
{
    visit->title = STR("Lake");
    frame_command(visit, "cost", STR(""), STR(""));
    frame_command(visit, "conditions", STR(""), STR(""));
    write_health(visit);
    write_costs(visit, COSTS_WITHIN_MS);
}

void page_lake_costs(struct visit *visit)
{
    visit->title = STR("Costs of the lake");
    frame_command(visit, "cost", STR(""), STR(""));
    write_costs(visit, 0);
}

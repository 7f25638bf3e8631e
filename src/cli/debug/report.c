/* SPDX-License-Identifier: Apache-2.0 */
/*
 * report.c - prints what a bundle shows, and a prompt wherever a person must write.
 *
 * R1  The report states what was recorded. It names no cause: two findings that fit each other in
 *     kind and time only "may" be cause and symptom.
 * R2  Every text of the bundle goes through put_text, and none begins a line. So a table's name or
 *     an error cannot become a heading, a link, a cell or HTML.
 */
#include "cli/debug/report.h"

#include "cli/access/moment.h"
#include "cli/print.h"
#include "server/recorder/record_json.h"

#include <inttypes.h>

struct report {
    FILE *out;
    struct arena *arena;
    const struct bundle *bundle;
    const struct analysis *analysis;
    const struct timeline *timeline;
};

/* --- Markdown --- */

static bool is_markup(struct str text, size_t at)
{
    if (text.data[at] != '_')
        return str_find(STR("\\`*[]<>|&~$"), text.data[at]) >= 0;
    /* Inside a word it means nothing, and names are easier to read without a backslash. */
    return at == 0 || at + 1 == text.size || !char_is_alphanumeric(text.data[at - 1]) ||
           !char_is_alphanumeric(text.data[at + 1]);
}

static void put_text(const struct report *report, struct str text)
{
    size_t from = 0;
    if (!str_is_utf8(text))
        text = STR("(not UTF-8)");
    for (size_t i = 0; i < text.size; i++) {
        bool is_blank = str_find(STR("\n\r\t"), text.data[i]) >= 0;
        if (!is_blank && !is_markup(text, i))
            continue;
        print_safe(report->out, str_slice(text, from, i));
        fputc(is_blank ? ' ' : '\\', report->out);
        from = is_blank ? i + 1 : i;
    }
    print_safe(report->out, str_from_pos(text, from));
}

static void put_item(const struct report *report, const char *lead, struct str text)
{
    fprintf(report->out, "- %s", lead);
    put_text(report, text);
    fputc('\n', report->out);
}

static void put_row(const struct report *report, const struct str *cells, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        fputs("| ", report->out);
        put_text(report, cells[i]);
        fputc(' ', report->out);
    }
    fputs("|\n", report->out);
}

static void put_section(const struct report *report, const char *title, const char *prompt)
{
    fprintf(report->out, "\n## %s\n\n> To write: %s\n", title, prompt);
}

/* A bundle may have any number as a time. */
static struct str time_text(const struct report *report, uint64_t ms)
{
    return moment_text(report->arena, u64_min(ms, UINT64_C(10000000000000)));
}

/* --- the sections --- */

/* When it ended, or 0. The analysis counts a recent crash as lasting, so that people notice it.
 * In the story of an incident that crash is over, because its node runs again. */
static uint64_t end_of(const struct finding *finding)
{
    return finding->kind == CONDITION_RESTART ? finding->since_ms : finding->until_ms;
}

static bool is_shown(const struct report *report, const struct finding *finding)
{
    return end_of(finding) == 0 || end_of(finding) >= report->timeline->since_ms;
}

static void put_summary(const struct report *report)
{
    const struct analysis *analysis = report->analysis;
    size_t ongoing = 0, over = 0;
    for (const struct finding *at = analysis->findings; at < analysis->findings + analysis->count;
         at++)
        if (is_shown(report, at) && !finding_is_notice(at))
            *(end_of(at) == 0 ? &ongoing : &over) += 1;
    put_section(report, "Summary",
                "What broke, for whom, and how did it end? Use three sentences.");
    fprintf(report->out,
            "\n- Records collected: %.*s\n- Nodes examined: %zu of %zu\n"
            "- Findings: %zu ongoing, %zu over\n- Notices: %zu\n",
            STR_ARG(time_text(report, report->bundle->taken_ms)), analysis->examined,
            report->bundle->count, ongoing, over, analysis->notices);
    if (report->timeline->since_ms > 0)
        put_item(report, "Left out: everything that ended before ",
                 time_text(report, report->timeline->since_ms));
    if (report->timeline->blind_spots.size > 0 || analysis->examined < report->bundle->count)
        fputs("- This draft is incomplete: see [Blind spots](#blind-spots).\n", report->out);
}

static void put_finding(const struct report *report, size_t at)
{
    const struct finding *finding = &report->analysis->findings[at];
    const struct condition_facts *facts = condition_facts(finding->kind);
    fprintf(report->out, "\n### Finding %zu: %s (%s, %s)\n\n", at + 1, facts->name,
            condition_severity_name(facts->severity), end_of(finding) == 0 ? "ongoing" : "over");
    put_item(report, "What: ", finding->summary);
    put_item(report, "Since: ", time_text(report, finding->since_ms));
    if (finding->until_ms != 0)
        put_item(report, "Until: ", time_text(report, finding->until_ms));
    for (size_t i = 0; i < finding->evidence_count; i++)
        put_item(report, "Evidence: ", finding->evidence[i]);
    if (finding->cause != NULL && is_shown(report, finding->cause))
        fprintf(report->out, "- This may be a symptom of finding %td.\n",
                finding->cause - report->analysis->findings + 1);
    fprintf(report->out, "- Runbook: [%s](docs/%s)\n", facts->name, finding_page(finding));
}

static void put_cause(const struct report *report)
{
    put_section(report, "Cause", "Which weakness made the incident possible? How do you know?");
    fputs(report->analysis->count == 0
              ? "\nThe analysis has no finding, so the records do not point to a cause.\n"
              : "\nThe findings are what the nodes observed. They do not prove a cause.\n",
          report->out);
    for (size_t i = 0; i < report->analysis->count; i++)
        if (is_shown(report, &report->analysis->findings[i]))
            put_finding(report, i);
}

static void put_detection(const struct report *report)
{
    const struct finding *all = report->analysis->findings;
    const struct finding *first = NULL;
    put_section(report, "Detection",
                "Who or what noticed the incident, and when? Did an alert fire?");
    for (size_t i = 0; i < report->analysis->count; i++)
        if (is_shown(report, &all[i]) && !finding_is_notice(&all[i]) &&
            (first == NULL || all[i].since_ms < first->since_ms))
            first = &all[i];
    if (first != NULL)
        fprintf(report->out, "\nThe earliest finding is number %td (%s). It began at %.*s.\n",
                first - all + 1, condition_facts(first->kind)->name,
                STR_ARG(time_text(report, first->since_ms)));
}

static void put_timeline(const struct report *report)
{
    put_section(report, "Timeline",
                "Add what people and engines did, and delete the rows that do not matter.");
    fputs("\n| Time (UTC) | Node | Event | Details |\n| --- | --- | --- | --- |\n", report->out);
    for (size_t i = 0; i < report->timeline->count; i++) {
        const struct timeline_row *row = &report->timeline->rows[i];
        struct str details = str_from(row->text);
        if (row->times > 1)
            details = arena_printf(report->arena, "%s (%" PRIu64 " times, until %.*s)", row->text,
                                   row->times, STR_ARG(time_text(report, row->last_ms)));
        const struct str cells[] = {timeline_time(report->arena, row->first_ms), row->node,
                                    str_from(row->event), details};
        put_row(report, cells, COUNTOF(cells));
    }
}

/* The advice is the program's own text, and takes only plain words from the bundle. */
static void put_actions(const struct report *report)
{
    const struct analysis *analysis = report->analysis;
    put_section(report, "Actions",
                "What will prevent, detect or mitigate this next time? Who does it, and by when?");
    fputs("\n| Action | Type | Assignee | Due |\n| --- | --- | --- | --- |\n", report->out);
    for (size_t i = 0; i < analysis->lasting; i++)
        if (end_of(&analysis->findings[i]) == 0)
            fprintf(report->out, "| Finding %zu: %.*s | repair | | |\n", i + 1,
                    STR_ARG(finding_advice(&analysis->findings[i], report->arena)));
    fputs("| (to write) | prevent | | |\n", report->out);
}

static void put_nodes(const struct report *report)
{
    fputs("\n## Nodes\n\n| Node | State | Version | Host | Records from | Records until |\n"
          "| --- | --- | --- | --- | --- | --- |\n",
          report->out);
    for (size_t i = 0; i < report->bundle->count; i++) {
        const struct bundle_node *node = &report->bundle->nodes[i];
        const struct records all = node->records;
        const struct json *about = record_json(records_last(all, RECORD_ABOUT), report->arena);
        struct str cells[] = {node->name,
                              str_from(bundle_state_name(node->state)),
                              member_text(about, "version"),
                              member_text(about, "host"),
                              STR(""),
                              STR("")};
        if (all.count > 0) {
            cells[4] = time_text(report, all.items[0].unix_ns / 1000000);
            cells[5] = time_text(report, all.items[all.count - 1].unix_ns / 1000000);
        }
        put_row(report, cells, COUNTOF(cells));
    }
}

static void put_blind_spots(const struct report *report)
{
    const struct buf *spots = &report->timeline->blind_spots;
    fputs("\n## Blind spots\n\n", report->out);
    for (size_t i = 0; i < BUF_COUNT(*spots, struct str); i++)
        put_item(report, "", BUF_ITEMS(*spots, struct str)[i]);
    for (size_t i = 0; i < report->bundle->count; i++) {
        const struct bundle_node *node = &report->bundle->nodes[i];
        if (report->analysis->gaps[i].size > 0 && node->records.count > 0)
            put_item(report, "The node ",
                     arena_printf(report->arena, "%.*s was not examined: %.*s", STR_ARG(node->name),
                                  STR_ARG(report->analysis->gaps[i])));
    }
    fputs("- The records have no commits to tables: see `tarn table history` and `tarn audit "
          "search`.\n"
          "- Workers, query engines and object stores have no recorder: see their own logs.\n"
          "- Except for crashes, findings cover only each node's last run. The timeline covers all "
          "runs.\n"
          "- A fault that came back has one finding, for its last episode. The timeline has all "
          "episodes.\n"
          "- Each time comes from the clock of the node that recorded it.\n",
          report->out);
}

void report_print(struct cli *cli, const struct bundle *bundle, const struct analysis *analysis,
                  const struct timeline *timeline)
{
    const struct report report = {cli->out, cli->arena, bundle, analysis, timeline};
    fputs("# Post-mortem: (title)\n", cli->out);
    put_summary(&report);
    put_section(&report, "Impact",
                "Which tables and users were affected, and for how long? Was data lost or wrong?");
    put_cause(&report);
    put_section(&report, "Trigger", "Which change or event set the incident off?");
    put_detection(&report);
    put_timeline(&report);
    put_section(&report, "What went well", "What limited the damage? Where were you just lucky?");
    put_section(&report, "What went badly", "What made the incident longer or worse?");
    put_actions(&report);
    put_nodes(&report);
    put_blind_spots(&report);
}

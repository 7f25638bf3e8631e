/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_analyze.c - tarn debug analyze, and tarn conditions.
 */
#include "base/timefmt.h"
#include "cli/access/moment.h"
#include "cli/args.h"
#include "cli/client.h"
#include "cli/debug/collect.h"
#include "cli/debug/report.h"
#include "cli/print.h"
#include "cli/settings.h"
#include "server/recorder/analysis.h"

enum { STUCK_AFTER_MS = 30000 };

/* A bundle may have any number as a time. */
static struct str time_text(struct cli *cli, uint64_t ms)
{
    return moment_text(cli->arena, u64_min(ms, UINT64_C(10000000000000)));
}

static void write_text(struct json_writer *w, const char *key, struct str text)
{
    jw_put_str(w, key, str_is_utf8(text) ? text : STR("[not UTF-8]"));
}

static void write_findings(struct json_writer *w, const char *key, const struct analysis *analysis,
                           size_t from, size_t to)
{
    jw_put_array(w, key);
    for (size_t at = from; at < to; at++)
        finding_write(w, &analysis->findings[at], analysis->findings);
    jw_end(w);
}

static void write_timeline(struct cli *cli, struct json_writer *w, const struct timeline *timeline)
{
    jw_put_array(w, "timeline");
    for (size_t i = 0; i < timeline->count; i++) {
        const struct timeline_row *row = &timeline->rows[i];
        jw_object(w);
        write_text(w, "time", timeline_time(cli->arena, row->first_ms));
        write_text(w, "node", row->node);
        write_text(w, "event", str_from(row->event));
        write_text(w, "text", str_from(row->text));
        jw_put_u64(w, "count", row->times);
        if (row->times > 1)
            write_text(w, "until", timeline_time(cli->arena, row->last_ms));
        jw_end(w);
    }
    jw_end(w);
    jw_put_array(w, "blind-spots");
    for (size_t i = 0; i < BUF_COUNT(timeline->blind_spots, struct str); i++) {
        struct str text = BUF_ITEMS(timeline->blind_spots, struct str)[i];
        jw_str(w, str_is_utf8(text) ? text : STR("[not UTF-8]"));
    }
    jw_end(w);
}

static void tell_json(struct cli *cli, const struct bundle *bundle, const struct analysis *analysis,
                      const struct timeline *timeline)
{
    struct json_writer w;
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    write_text(&w, "taken", time_text(cli, bundle->taken_ms));
    size_t over = analysis->lasting + analysis->notices;
    write_findings(&w, "findings", analysis, 0, analysis->lasting);
    write_findings(&w, "notices", analysis, analysis->lasting, over);
    write_findings(&w, "over", analysis, over, analysis->count);
    jw_put_array(&w, "nodes");
    for (size_t i = 0; i < bundle->count; i++) {
        jw_object(&w);
        write_text(&w, "name", bundle->nodes[i].name);
        write_text(&w, "state", str_from(bundle_state_name(bundle->nodes[i].state)));
        if (analysis->gaps[i].size > 0)
            write_text(&w, "not-examined", analysis->gaps[i]);
        jw_end(&w);
    }
    jw_end(&w);
    write_timeline(cli, &w, timeline);
    jw_end(&w);
    print_json(cli, buf_view(&text));
}

static void line(struct cli *cli, const char *title, struct str text)
{
    fprintf(cli->out, "   %-10s", title);
    print_safe(cli->out, text);
    fputc('\n', cli->out);
}

static void tell_finding(struct cli *cli, const struct analysis *analysis, size_t at)
{
    const struct finding *finding = &analysis->findings[at];
    const struct condition_facts *facts = condition_facts(finding->kind);
    fprintf(cli->out, "%zu. %s%s: ", at + 1, facts->name,
            finding->until_ms != 0       ? " (over)"
            : finding_is_notice(finding) ? " (notice)"
                                         : "");
    print_safe(cli->out, finding->summary);
    fputc('\n', cli->out);
    line(cli, "since:", time_text(cli, finding->since_ms));
    if (finding->until_ms != 0)
        line(cli, "until:", time_text(cli, finding->until_ms));
    for (size_t i = 0; i < finding->evidence_count; i++)
        line(cli, i == 0 ? "evidence:" : "", finding->evidence[i]);
    if (finding->cause != NULL)
        line(cli, "cause:",
             arena_printf(cli->arena, "may be finding %td",
                          finding->cause - analysis->findings + 1));
    line(cli, "fix:", finding_advice(finding, cli->arena));
    fprintf(cli->out, "   %-10sdocs/%s\n\n", "see:", finding_page(finding));
}

static void tell(struct cli *cli, const struct bundle *bundle, const struct analysis *analysis)
{
    for (size_t i = 0; i < analysis->count; i++)
        tell_finding(cli, analysis, i);
    for (size_t i = 0; i < bundle->count; i++) {
        if (analysis->gaps[i].size == 0)
            continue;
        print_safe(cli->out, bundle->nodes[i].name);
        fputs(" was not examined: ", cli->out);
        print_safe(cli->out, analysis->gaps[i]);
        fputc('\n', cli->out);
    }
    fprintf(cli->out, "%zu of %zu nodes examined at %.*s: ", analysis->examined, bundle->count,
            STR_ARG(time_text(cli, bundle->taken_ms)));
    if (analysis->lasting == 0)
        fputs("no finding\n", cli->out);
    else
        fprintf(cli->out, "%zu finding%s\n", analysis->lasting, analysis->lasting == 1 ? "" : "s");
}

int cli_debug_analyze(struct cli *cli)
{
    const char *stuck_after = args_get(cli->args, "stuck-after");
    struct diag diag = {.count = 0};
    struct bundle *bundle = NULL;
    struct analysis analysis;
    struct timeline timeline = {.count = 0};
    uint64_t stuck_after_ms = STUCK_AFTER_MS, since_ms = 0;
    if (stuck_after != NULL &&
        (!settings_duration_ms(stuck_after, &stuck_after_ms) || stuck_after_ms == 0))
        return print_problem(cli, CLI_USAGE, "--stuck-after takes a time such as 90s or 10m", NULL,
                             NULL);
    if (args_has(cli->args, "since") && !args_has(cli->args, "report"))
        return print_problem(cli, CLI_USAGE, "--since limits a report", NULL, "add --report");
    status result = moment_of_flag(cli, "since", true, &diag, &since_ms);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    int exit_code = collect(cli, false, &bundle);
    if (exit_code != CLI_OK)
        return exit_code;
    const struct history_options options = {.stuck_after_s = (double)stuck_after_ms / 1000};
    result = analysis_make(bundle, &options, cli->arena, &diag, &analysis);
    if (is_ok(result) && (cli->format == CLI_JSON || args_has(cli->args, "report")))
        result = timeline_make(bundle, since_ms, cli->arena, &diag, &timeline);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    exit_code = analysis.count > 0 ? CLI_OK : collect_need_any(cli, bundle);
    if (exit_code != CLI_OK)
        return exit_code;
    if (cli->format == CLI_JSON)
        tell_json(cli, bundle, &analysis, &timeline);
    else if (args_has(cli->args, "report"))
        report_print(cli, bundle, &analysis, &timeline);
    else
        tell(cli, bundle, &analysis);
    if (analysis.lasting > 0)
        return CLI_FAILURE;
    return analysis.examined < bundle->count ? CLI_PARTIAL : CLI_OK;
}

/* --- tarn conditions --- */

int cli_conditions(struct cli *cli)
{
    struct analysis analysis = {.count = 0};
    struct reply reply;
    struct buf list;
    int exit_code = client_manage(cli, "GET", STR("/conditions"), STR(""), &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    const struct json *conditions = json_get(reply.json, "conditions");
    findings_init(&list, cli->arena);
    findings_unpack(conditions, &list);
    analysis.findings = BUF_ITEMS(list, struct finding);
    for (size_t i = 0; i < BUF_COUNT(list, struct finding); i++) {
        struct finding *finding = &BUF_ITEMS(list, struct finding)[i];
        uint64_t cause = 0;
        (void)timefmt_read(json_text(json_at(conditions, i), "since"), &finding->since_ms);
        if (json_as_u64(json_get(json_at(conditions, i), "symptom-of"), &cause) && cause < i)
            finding->cause = &analysis.findings[cause];
        analysis.lasting += finding_is_notice(finding) ? 0 : 1;
        if (cli->format == CLI_TABLE)
            tell_finding(cli, &analysis, i);
    }
    if (cli->format != CLI_TABLE)
        print_json_value(cli, reply.json);
    else if (list.size == 0)
        fputs(json_bool_or(reply.json, "complete", false) ? "no condition\n"
                                                          : "no condition concerns your tables\n",
              cli->out);
    return analysis.lasting > 0 ? CLI_FAILURE : CLI_OK;
}

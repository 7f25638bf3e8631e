/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_analyze.c - tarn debug analyze.
 */
#include "cli/access/moment.h"
#include "cli/args.h"
#include "cli/debug/collect.h"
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
    jw_key(w, key);
    jw_str(w, str_is_utf8(text) ? text : STR("[not UTF-8]"));
}

static void write_findings(struct cli *cli, struct json_writer *w, const char *key,
                           const struct analysis *analysis, size_t from, size_t to)
{
    jw_key(w, key);
    jw_array(w);
    for (size_t at = from; at < to; at++) {
        const struct finding *finding = &analysis->findings[at];
        const struct fault_facts *facts = fault_facts(finding->fault);
        jw_object(w);
        write_text(w, "fault", str_from(facts->name));
        write_text(w, "node", finding->node);
        write_text(w, "subject", finding->subject);
        write_text(w, "summary", finding->summary);
        write_text(w, "since", time_text(cli, finding->since_ms));
        if (finding->until_ms != 0)
            write_text(w, "until", time_text(cli, finding->until_ms));
        jw_key(w, "evidence");
        jw_array(w);
        for (size_t i = 0; i < finding->evidence_count; i++)
            jw_str(w,
                   str_is_utf8(finding->evidence[i]) ? finding->evidence[i] : STR("[not UTF-8]"));
        jw_end(w);
        if (finding->cause != NULL) {
            jw_key(w, "symptom-of");
            jw_i64(w, finding->cause - analysis->findings);
        }
        write_text(w, "advice", str_from(facts->advice));
        write_text(w, "page", arena_printf(cli->arena, "docs/%s", facts->page));
        jw_end(w);
    }
    jw_end(w);
}

static void tell_json(struct cli *cli, const struct bundle *bundle, const struct analysis *analysis)
{
    struct json_writer w;
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    write_text(&w, "taken", time_text(cli, bundle->taken_ms));
    write_findings(cli, &w, "findings", analysis, 0, analysis->lasting);
    write_findings(cli, &w, "over", analysis, analysis->lasting, analysis->count);
    jw_key(&w, "nodes");
    jw_array(&w);
    for (size_t i = 0; i < bundle->count; i++) {
        jw_object(&w);
        write_text(&w, "name", bundle->nodes[i].name);
        write_text(&w, "state", str_from(bundle_state_name(bundle->nodes[i].state)));
        if (analysis->gaps[i].size > 0)
            write_text(&w, "not-examined", analysis->gaps[i]);
        jw_end(&w);
    }
    jw_end(&w);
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
    const struct fault_facts *facts = fault_facts(finding->fault);
    fprintf(cli->out, "%zu. %s%s: ", at + 1, facts->name, finding->until_ms == 0 ? "" : " (over)");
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
    line(cli, "fix:", str_from(facts->advice));
    fprintf(cli->out, "   %-10sdocs/%s\n\n", "see:", facts->page);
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
    uint64_t stuck_after_ms = STUCK_AFTER_MS;
    if (stuck_after != NULL &&
        (!settings_duration_ms(stuck_after, &stuck_after_ms) || stuck_after_ms == 0))
        return print_problem(cli, CLI_USAGE, "--stuck-after takes a time such as 90s or 10m", NULL,
                             NULL);
    int exit_code = collect(cli, false, &bundle);
    if (exit_code != CLI_OK)
        return exit_code;
    const struct signs_options options = {.stuck_after_s = (double)stuck_after_ms / 1000};
    status result = analysis_make(bundle, &options, cli->arena, &diag, &analysis);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    exit_code = analysis.count > 0 ? CLI_OK : collect_need_any(cli, bundle);
    if (exit_code != CLI_OK)
        return exit_code;
    (cli->format == CLI_JSON ? tell_json : tell)(cli, bundle, &analysis);
    if (analysis.lasting > 0)
        return CLI_FAILURE;
    return analysis.examined < bundle->count ? CLI_PARTIAL : CLI_OK;
}

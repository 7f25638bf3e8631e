/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_cost_advise.c - tarn cost advise. The server suggests savings by its meters, which may be
 * days old and know nothing of single files. So each suggested command runs here with --dry-run,
 * and its result replaces the estimate.
 */
#include "cli/args.h"
#include "cli/cost/query.h"
#include "cli/settings.h"
#include "cli/verb.h"
#include "state/usage/prices.h"

#include <inttypes.h>
#include <stdlib.h>

struct saving {
    const struct json *suggested;
    struct str command, why;
    uint64_t bytes;
    double monthly;
    bool is_checked;    /* by its dry run */
    struct str problem; /* why it is not checked, or why it is withdrawn */
    bool is_withdrawn;
};
struct advice {
    struct cli *cli;
    const struct json *report;
    struct saving *savings;
    size_t count;
    bool lacks_worker;
    uint64_t total_count; /* also of those that are not shown */
    double total_monthly;
};

static double money_of(const struct json *object, const char *key)
{
    double money = 0;
    (void)json_as_double(json_get(object, key), &money);
    return money;
}

/* --- dry runs --- */

static void take_result(struct cli *cli, struct saving *saving, const struct json *result)
{
    static const char *const members[][3] = {{"expire", "freed-bytes", "saved-a-month"},
                                             {"drop-ref", "freed-bytes", "saved-a-month"},
                                             {"orphans", "orphan-bytes", "saved-a-month"},
                                             {"unused-table", "bytes", "storage-a-month"},
                                             {"tier", "moved-bytes", "saved-dollars-a-month"}};
    for (size_t i = 0; i < COUNTOF(members); i++) {
        if (!str_is(json_text(saving->suggested, "kind"), members[i][0]) ||
            !json_as_u64(json_get(result, members[i][1]), &saving->bytes))
            continue;
        saving->monthly = money_of(result, members[i][2]);
        saving->is_checked = true;
    }
    saving->is_withdrawn = saving->is_checked && saving->bytes == 0;
    saving->problem = !saving->is_checked    ? STR("its dry run could not count the bytes")
                      : saving->is_withdrawn ? STR("its dry run frees nothing")
                                             : STR("");
    if (json_u64_or(result, "needs-max-share", 0) == 0)
        return;
    /* The share rises further if other advice for the table is followed first. */
    struct str start = STR("tarn table orphans");
    saving->command = arena_printf(cli->arena, "%s --max-share=100%.*s", start.data,
                                   STR_ARG(str_from_pos(saving->command, start.size)));
    saving->why = arena_printf(cli->arena,
                               "%.*s. They are %" PRIu64 " of the table's %" PRIu64
                               " files, so look at the examples of --dry-run first",
                               STR_ARG(saving->why), json_u64_or(result, "orphan-files", 0),
                               json_u64_or(result, "listed-files", 0));
}

/* A caller that may not run the command, or a store that is away, does not disprove the saving. */
static int check(struct advice *advice, struct saving *saving)
{
    struct cli *cli = advice->cli;
    bool needs_worker = str_is(json_text(saving->suggested, "kind"), "tier");
    const struct json *words = json_get(saving->suggested, "words");
    struct cli_trial trial = {.exit_code = CLI_UNAVAILABLE, .problem = STR(CLI_NO_WORKER)};
    /* The files of dropped tables have no meter of their own, and no dry run runs queries. */
    if (str_is(json_text(saving->suggested, "kind"), "dropped-tables") ||
        str_is(json_text(saving->suggested, "kind"), "cluster"))
        return CLI_OK;
    if (!needs_worker || !advice->lacks_worker)
        trial = cli_try(cli, words);
    advice->lacks_worker |= str_is(trial.problem, CLI_NO_WORKER);
    if (trial.is_interrupted)
        return print_problem(cli, CLI_FAILURE, "the dry runs were interrupted", NULL,
                             "--estimate shows the savings without them");
    saving->problem = trial.problem;
    saving->is_withdrawn = trial.exit_code != CLI_DENIED && trial.exit_code != CLI_UNAVAILABLE;
    if (trial.exit_code == CLI_OK)
        take_result(cli, saving, trial.result);
    return CLI_OK;
}

static int largest_first(const void *left, const void *right)
{
    const struct saving *a = left, *b = right;
    return a->monthly > b->monthly   ? -1
           : a->monthly < b->monthly ? 1
                                     : (a->bytes < b->bytes) - (a->bytes > b->bytes);
}

static int check_all(struct advice *advice)
{
    struct cli *cli = advice->cli;
    bool shows_progress = cli->is_interactive && cli->format == CLI_TABLE;
    int exit_code = CLI_OK;
    for (size_t i = 0; i < advice->count && exit_code == CLI_OK; i++) {
        struct saving *saving = &advice->savings[i];
        advice->total_monthly -= saving->monthly;
        if (shows_progress)
            fprintf(cli->err, "\rdry run %zu of %zu", i + 1, advice->count);
        exit_code = check(advice, saving);
        advice->total_monthly += saving->is_withdrawn ? 0 : saving->monthly;
        advice->total_count -= saving->is_withdrawn;
    }
    if (shows_progress && advice->count > 0)
        fputs("\r\033[K", cli->err);
    if (advice->total_count == 0 || advice->total_monthly < 0)
        advice->total_monthly = 0;
    qsort(advice->savings, advice->count, sizeof(*advice->savings), largest_first);
    return exit_code;
}

/* --- the answer --- */

static void write_savings(const struct advice *advice, const char *key, bool are_withdrawn,
                          struct json_writer *w)
{
    static const char *const replaced[] = {"bytes",   "saves-a-month", "why",
                                           "command", "words",         NULL};
    jw_put_array(w, key);
    for (const struct saving *at = advice->savings; at < advice->savings + advice->count; at++) {
        if (at->is_withdrawn != are_withdrawn)
            continue;
        jw_object(w);
        (void)jw_members(w, at->suggested, replaced);
        jw_put_u64(w, "bytes", at->bytes);
        prices_write_money(w, "saves-a-month", at->monthly);
        jw_put_str(w, "why", at->why);
        jw_put_str(w, "command", at->command);
        jw_put_cstr(w, "basis", at->is_checked ? "dry-run" : "estimate");
        jw_put_nonempty(w, "problem", at->problem);
        jw_end(w);
    }
    jw_end(w);
}

static void print_as_json(const struct advice *advice)
{
    static const char *const replaced[] = {"savings", "savings-count", "savings-a-month", NULL};
    struct json_writer w;
    struct buf text;
    buf_init(&text, advice->cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    (void)jw_members(&w, advice->report, replaced);
    write_savings(advice, "savings", false, &w);
    write_savings(advice, "withdrawn", true, &w);
    jw_put_u64(&w, "savings-count", advice->total_count);
    prices_write_money(&w, "savings-a-month", advice->total_monthly);
    jw_end(&w);
    print_json(advice->cli, buf_view(&text));
}

static void print_part(struct cli *cli, const char *title, struct str text)
{
    if (text.size == 0)
        return;
    fprintf(cli->out, "  %-6s", title);
    print_safe(cli->out, text);
    fputc('\n', cli->out);
}

static void print_as_text(const struct advice *advice)
{
    struct cli *cli = advice->cli;
    struct str currency = json_text(advice->report, "currency");
    size_t shown = 0;
    for (const struct saving *at = advice->savings; at < advice->savings + advice->count; at++) {
        if (at->is_withdrawn)
            continue;
        shown++;
        cost_say(cli, "%s%s %.*s a month, %s: %.*s/%.*s", at->is_checked ? "" : "about ",
                 words_of_money(at->monthly).text, STR_ARG(currency),
                 words_of_bytes((int64_t)u64_min(at->bytes, INT64_MAX)).text,
                 STR_ARG(json_text(at->suggested, "warehouse")),
                 STR_ARG(json_text(at->suggested, "table")));
        print_part(cli, "why:", at->why);
        print_part(cli, "do:", at->command);
        print_part(cli, "then:", json_text(at->suggested, "then"));
        print_part(cli, "or:", json_text(at->suggested, "otherwise"));
        if (at->problem.size > 0)
            cost_say(cli, "  note: this is an estimate, because %.*s", STR_ARG(at->problem));
        fputc('\n', cli->out);
    }
    for (const struct saving *at = advice->savings; at < advice->savings + advice->count; at++)
        if (at->is_withdrawn)
            cost_say(cli, "Not advised: `%.*s`: %.*s", STR_ARG(at->command), STR_ARG(at->problem));
    if (advice->total_count == 0)
        cost_say(cli, "No saving is known.");
    else
        cost_say(cli, "Shown: %zu of %" PRIu64 " savings. All of them save %s %.*s a month.", shown,
                 advice->total_count, words_of_money(advice->total_monthly).text,
                 STR_ARG(currency));
    cost_print_saved(cli, advice->report);
}

int cli_cost_advise(struct cli *cli)
{
    const char *unused = args_get(cli->args, "unused-for");
    struct buf path =
        cost_path(cli, "/cost", cli->args->word_count > 0 ? cli->args->words[0] : NULL, true);
    const struct json *item;
    struct reply reply;
    uint64_t ms = 0;
    if (unused != NULL && !settings_duration_ms(unused, &ms))
        return print_problem(cli, CLI_USAGE, "--unused-for takes a time", NULL, "for example 90d");
    cost_parameter(&path, "by", "warehouse");
    cost_parameter(&path, "unused-ms",
                   unused == NULL ? NULL : arena_printf(cli->arena, "%" PRIu64, ms).data);
    cost_parameter(&path, "pageSize", args_get(cli->args, "limit"));
    int exit_code = client_manage(cli, "GET", buf_view(&path), STR(""), &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    struct json_iter suggested = json_iter(json_get(reply.json, "savings"));
    struct advice advice = {cli, reply.json,
                            ARENA_ARRAY(cli->arena, struct saving, suggested.left + 1),
                            .total_count = json_u64_or(reply.json, "savings-count", 0),
                            .total_monthly = money_of(reply.json, "savings-a-month")};
    if (advice.savings == NULL)
        return print_problem(cli, CLI_FAILURE, "memory is exhausted", NULL, NULL);
    while (json_next(&suggested, NULL, &item))
        advice.savings[advice.count++] =
            (struct saving){item, json_text(item, "command"), json_text(item, "why"),
                            json_u64_or(item, "bytes", 0), money_of(item, "saves-a-month")};
    if (!args_has(cli->args, "estimate") && (exit_code = check_all(&advice)) != CLI_OK)
        return exit_code;
    (cli->format == CLI_TABLE ? print_as_text : print_as_json)(&advice);
    return CLI_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * layout_print.c - shows clustering keys and the advice on them.
 */
#include "cli/table/layout_print.h"

#include "base/words.h"
#include "cli/args.h"
#include "cli/cost/query.h"
#include "cli/table/versions.h"
#include "table/clustering/keys.h"
#include "table/clustering/shape.h"
#include "worker/layout/layout_advice.h"

int layout_ask(struct client *client, const struct name *name, const struct json **out)
{
    struct cli *cli = client->cli;
    const char *named = client_warehouse_given(cli);
    struct str warehouse = named != NULL ? str_from(named) : str_from_pos(client->remote.prefix, 1);
    struct reply reply = {.json = NULL};
    int exit_code =
        client_manage(cli, "GET",
                      arena_printf(cli->arena, "/warehouse/%.*s%.*s/advice", STR_ARG(warehouse),
                                   STR_ARG(client_object_path(client, name, "tables"))),
                      STR(""), &reply);
    *out = reply.json;
    return exit_code;
}

static struct str percent_of(struct cli *cli, const struct json *object, const char *key)
{
    return arena_printf(cli->arena, "%.1f%%", clustering_get_number(object, key) * 100);
}

void layout_print_keys(struct cli *cli, const struct json *layout)
{
    static const char *const titles[] = {"filter", "#before", "#predicted", "#reported"};
    const struct json *outcome = json_get(layout, "outcome");
    const struct json *query = NULL;
    struct str keys = json_text(layout, CLUSTERING_OPTION);
    struct print_table table;
    if (json_get(layout, "problem") != NULL)
        cost_say(cli, "The table is not clustered, because %.*s.",
                 STR_ARG(json_text(layout, "problem")));
    else if (keys.size > 0)
        cost_say(cli, "The table is clustered by %.*s.", STR_ARG(keys));
    else
        cost_say(cli, "The table has no clustering keys.");
    if (str_is(json_text(layout, "mode"), "auto"))
        cost_say(cli, "Its keys are auto: %.*s.",
                 STR_ARG(json_str_or(layout, "verdict", STR("tarn waits for scan reports"))));
    if (outcome == NULL)
        return;
    cost_say(cli, "A scan now plans %s of the table. It was %s, and tarn predicted %s.",
             percent_of(cli, outcome, "reported").data, percent_of(cli, outcome, "before").data,
             percent_of(cli, outcome, "predicted").data);
    print_table_init(&table, cli, titles, COUNTOF(titles));
    for (struct json_iter iter = json_iter(json_get(outcome, "queries"));
         json_next(&iter, NULL, &query);)
        print_table_row(&table,
                        (struct str[]){json_text(query, "filter"), percent_of(cli, query, "before"),
                                       percent_of(cli, query, "predicted"),
                                       percent_of(cli, query, "reported")});
    (void)print_table_end(&table);
}

static status compute(struct cli *cli, struct diag *diag, const struct json **out)
{
    const char *examples[ARGS_MAX];
    struct layout_question question = {.examples = examples,
                                       .example_count = args_all(cli->args, "where", examples),
                                       .scratch = verb_scratch(cli)};
    struct remote remote;
    struct buf text;
    if (cli->is_interactive)
        (void)fputs("trying clustering keys on a sample of the rows\n", cli->err);
    TRY(versions_connect(cli, diag, &remote, &question.table));
    buf_init(&text, cli->arena, SIZE_MAX);
    status result = remote_advise_layout(cli->env, &remote, &question, cli->arena, diag, &text);
    remote_close(&remote);
    TRY(result);
    return json_parse_buf(&text, diag, out);
}

/* The stored advice may be a day old. That matters only if the scans have doubled since. */
static bool is_outdated(const struct json *layout)
{
    const struct json *item = NULL;
    double advised = 0;
    double scans = 0;
    bool has_filter = false;
    for (struct json_iter iter = json_iter(json_get(json_get(layout, "advice"), "queries"));
         json_next(&iter, NULL, &item);)
        advised += clustering_get_number(item, "scans");
    for (struct json_iter iter = json_iter(json_get(layout, "workload"));
         json_next(&iter, NULL, &item);) {
        scans += clustering_get_number(item, "scans");
        has_filter |= json_size(json_get(item, "terms")) > 0;
    }
    return has_filter && scans >= 2 * advised;
}

int layout_find_advice(struct cli *cli, const struct json *list, const struct json **out)
{
    const struct json *layout = json_get(list, "layout");
    struct diag diag = {.count = 0};
    bool has_examples = args_has(cli->args, "where");
    *out = json_get(layout, "advice");
    status result = has_examples || is_outdated(layout) ? compute(cli, &diag, out) : OK;
    if (!is_ok(result) && has_examples)
        return print_status(cli, result, &diag, NULL);
    /* The rest of the advice needs no access to the table's files. */
    if (!is_ok(result))
        print_safe(cli->err,
                   arena_printf(cli->arena, "note: no clustering keys were tried, because %s",
                                diag_message(&diag, result.code)));
    if (!is_ok(result))
        (void)fputc('\n', cli->err);
    return CLI_OK;
}

static void print_queries(struct cli *cli, const struct json *advice)
{
    static const char *const titles[] = {"filter", "#scans", "#reads now", "#then", "effect"};
    const struct json *query = NULL;
    struct print_table table;
    print_table_init(&table, cli, titles, COUNTOF(titles));
    for (struct json_iter iter = json_iter(json_get(advice, "queries"));
         json_next(&iter, NULL, &query);) {
        bool gains =
            clustering_get_number(query, "after") * 6 < clustering_get_number(query, "before") * 5;
        struct str effect = gains ? STR("gains") : STR("none");
        print_table_row(
            &table,
            (struct str[]){json_text(query, "filter"),
                           arena_printf(cli->arena, "%.0f", clustering_get_number(query, "scans")),
                           percent_of(cli, query, "before"), percent_of(cli, query, "after"),
                           json_bool_or(query, "loses", false) ? STR("loses") : effect});
    }
    (void)print_table_end(&table);
}

void layout_print_advice(struct cli *cli, const struct json *layout, const struct json *advice)
{
    bool is_monthly = json_get(advice, "saves-a-month") != NULL;
    const char *period = is_monthly ? "a month" : "for one run of these filters";
    struct str currency = json_text(advice, "currency");
    struct str keys = json_text(advice, CLUSTERING_OPTION);
    struct buf command;
    if (advice == NULL)
        return;
    if (json_u64_or(advice, "sampled-rows", 0) == 0) {
        cost_say(cli, "No keys can be advised. That needs rows in Parquet files, and filters that "
                      "compare a column with a value.");
        return;
    }
    if (!json_bool_or(advice, "changes", false)) {
        cost_say(cli, "No other clustering keys would make these queries clearly cheaper.");
        return;
    }
    cost_say(cli,
             "Clustered by %.*s, these queries would read %.1f times less: %s instead of %s %s.",
             STR_ARG(keys), clustering_get_number(advice, "gain"),
             cost_bytes(cli, advice, "bytes-after").data,
             cost_bytes(cli, advice, "bytes-before").data, period);
    cost_say(cli, "That saves %s %.*s %s. The rewrite of %s costs %s %.*s once.",
             cost_money(cli, advice, is_monthly ? "saves-a-month" : "saves-a-run").data,
             STR_ARG(currency), period, cost_bytes(cli, advice, "rewritten-bytes").data,
             cost_money(cli, advice, "costs").data, STR_ARG(currency));
    print_queries(cli, advice);
    if (is_monthly && json_bool_or(layout, "has-unseen-readers", false))
        cost_say(cli, "Most readers of the table send no scan reports, so their queries may lose.");
    const char *words[] = {cli->args->words[0], "--by", arena_copy(cli->arena, keys).data};
    buf_init(&command, cli->arena, SIZE_MAX);
    if (words[2] != NULL)
        verb_write_words(cli, "table cluster", words, COUNTOF(words), &command);
    cost_say(cli, "To do that, run: %.*s", STR_ARG(str_trim(buf_view(&command))));
}

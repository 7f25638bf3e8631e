/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_gpu.c - prints the GPU topology of workers, and advice on tables that GPUs read.
 */
#include "cli/verbs/verb_gpu.h"

#include "cli/args.h"
#include "cli/cost/query.h"
#include "cli/verb.h"
#include "worker/gpu_advice.h"

#include <inttypes.h>

/* --- topologies --- */

struct drawing {
    struct cli *cli;
    struct buf json;
    struct json_writer w;
    size_t count;
};

static bool is_busy(const struct json *worker, size_t gpu)
{
    const struct json *item;
    uint64_t number = 0;
    for (struct json_iter iter = json_iter(json_get(worker, "gpus-busy"));
         json_next(&iter, NULL, &item);)
        if (json_as_u64(item, &number) && number == gpu)
            return true;
    return false;
}

static void draw_row(struct cli *cli, const struct json *worker, size_t gpu)
{
    const struct json *topology = json_get(worker, "topology");
    const struct json *about = json_at(json_get(topology, "gpus"), gpu);
    (void)fprintf(cli->out, "%3zu", gpu);
    for (size_t other = 0; other < json_size(json_get(topology, "gpus")); other++) {
        struct str cell = STR("");
        uint64_t links = 0;
        (void)json_as_str(json_at(json_at(json_get(topology, "paths"), gpu), other), &cell);
        (void)json_as_u64(json_at(json_at(json_get(topology, "links"), gpu), other), &links);
        cell = links > 0 ? arena_printf(cli->arena, "L%" PRIu64, links) : cell;
        print_safe(cli->out, arena_printf(cli->arena, " %4.*s", STR_ARG(cell)));
    }
    print_safe(cli->out,
               arena_printf(cli->arena, "  %s  %-4.*s  %-12.*s  %.*s  %.*s",
                            is_busy(worker, gpu) ? "busy " : "free ",
                            STR_ARG(json_text(about, "numa")), STR_ARG(json_text(about, "cpus")),
                            STR_ARG(json_text(about, "id")), STR_ARG(json_text(about, "model"))));
    (void)fputc('\n', cli->out);
}

static int draw_worker(void *context, const struct json *worker)
{
    struct drawing *drawing = context;
    struct cli *cli = drawing->cli;
    size_t count = json_size(json_get(json_get(worker, "topology"), "gpus"));
    drawing->count += count > 0;
    if (count > 0 && cli->format != CLI_TABLE)
        jw_value(&drawing->w, worker);
    if (count == 0 || cli->format != CLI_TABLE)
        return CLI_OK;
    print_safe(cli->out, json_text(worker, "name"));
    (void)fputs("\nGPU", cli->out);
    for (size_t gpu = 0; gpu < count; gpu++)
        (void)fprintf(cli->out, " %4zu", gpu);
    (void)fputs("  STATE  NUMA  CPUS          DEVICE\n", cli->out);
    for (size_t gpu = 0; gpu < count; gpu++)
        draw_row(cli, worker, gpu);
    (void)fputc('\n', cli->out);
    return CLI_OK;
}

int gpu_print_topologies(struct cli *cli)
{
    struct drawing drawing = {.cli = cli};
    struct client client;
    if (args_get(cli->args, "topology")[0] != '\0')
        return print_problem(cli, CLI_USAGE, "--topology takes no file here", NULL,
                             "`tarn worker --topology FILE` reads one");
    int exit_code = client_open_management(cli, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    buf_init(&drawing.json, cli->arena, SIZE_MAX);
    json_writer_init(&drawing.w, &drawing.json);
    jw_array(&drawing.w);
    exit_code = client_list(&client, STR("/workers"), "workers", draw_worker, &drawing);
    client_close(&client);
    jw_end(&drawing.w);
    if (exit_code == CLI_OK && cli->format != CLI_TABLE)
        print_json(cli, buf_view(&drawing.json));
    else if (exit_code == CLI_OK)
        (void)fputs(
            drawing.count == 0
                ? "no worker offers GPUs; `tarn worker --gpus` does\n"
                : "L2: two NVLinks or XGMI links. Else the way over PCIe: PIX one switch, PXB "
                  "several,\nPHB a host bridge, NODE within a NUMA node, SYS between nodes.\n",
            cli->out);
    return exit_code;
}

/* --- advice --- */

/* A user who may not read the price sheet gets no sum of money. */
static const struct json *read_prices(struct cli *cli)
{
    struct reply reply = {.status_code = 0};
    struct client client;
    if (client_open_management(cli, &client) != CLI_OK)
        return NULL;
    (void)client_call(&client, "GET", STR("/cost/prices"), STR(""), &reply);
    client_close(&client);
    return reply.status_code == 200 ? reply.json : NULL;
}

static status read_advice(struct cli *cli, const struct name *name, struct diag *diag,
                          const struct json **out)
{
    const struct gpu_question question = {str_from(client_warehouse_given(cli)), *name,
                                          read_prices(cli)};
    struct remote_options options;
    struct remote remote;
    struct buf text;
    TRY(client_options(cli, diag, &options));
    TRY(remote_open(cli->arena, &options, diag, &remote));
    buf_init(&text, cli->arena, SIZE_MAX);
    status result = remote_advise_for_gpu(cli->env, &remote, &question, cli->arena, diag, &text);
    remote_close(&remote);
    TRY(result);
    return json_parse_document(cli->arena, buf_view(&text), diag, out);
}

static int print_rules(struct cli *cli, const struct json *advice)
{
    static const char *const titles[] = {"rule", "#files", "found"};
    const struct json *rule;
    struct print_table table;
    print_table_init(&table, cli, titles, COUNTOF(titles));
    for (struct json_iter iter = json_iter(json_get(advice, "rules"));
         json_next(&iter, NULL, &rule);)
        print_table_row(&table, (const struct str[]){json_text(rule, "wanted"),
                                                     arena_printf(cli->arena, "%" PRIu64,
                                                                  json_u64_or(rule, "files", 0)),
                                                     json_text(rule, "found")});
    return print_table_end(&table);
}

static void print_rewrite(struct cli *cli, const struct json *advice)
{
    const struct json *rewrite = json_get(advice, "rewrite");
    bool is_whole = json_u64_or(advice, "sampled-files", 0) == json_u64_or(advice, "data-files", 0);
    bool needs_all = json_bool_or(rewrite, "needs-rewrite-all", false);
    if (json_get(rewrite, "refused") != NULL) {
        (void)fputs("tarn cannot rewrite them: ", cli->out);
        print_safe(cli->out, json_text(rewrite, "refused"));
        (void)fputc('\n', cli->out);
        return;
    }
    (void)fprintf(cli->out,
                  "a rewrite reads and writes %s%" PRIu64 " files with %s, in about %" PRIu64
                  " CPU seconds\n",
                  is_whole ? "" : "about ", json_u64_or(rewrite, "files", 0),
                  cost_bytes(cli, rewrite, "bytes").data, json_u64_or(rewrite, "cpu-seconds", 0));
    if (json_get(rewrite, "cost") != NULL)
        (void)fprintf(cli->out, "that costs %s %.3s, with the old files until they expire\n",
                      cost_money(cli, rewrite, "cost").data, json_text(rewrite, "currency").data);
    (void)fputs(!str_is(json_text(advice, "layout"), "gpu")
                    ? "with the table's property write.layout=gpu, maintenance rewrites them "
                      "within its budget\n"
                : needs_all
                    ? "a compaction has written some of them; only `tarn table compact -p "
                      "rewrite-all=true` tries again\n"
                    : "maintenance rewrites them within its budget, or `tarn table compact` now\n",
                cli->out);
}

int gpu_advise(struct cli *cli)
{
    struct diag diag = {.count = 0};
    const struct json *advice = NULL;
    struct client client;
    struct name name;
    if (strcmp(args_get(cli->args, "for"), "gpu") != 0)
        return print_problem(cli, CLI_USAGE, "an advice takes only --for gpu", NULL, NULL);
    int exit_code = verb_begin(cli, true, &name, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = verb_look(&client, &name, "tables");
    client_close(&client);
    if (exit_code != CLI_OK)
        return exit_code;
    status result = read_advice(cli, &name, &diag, &advice);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    if (cli->format != CLI_TABLE) {
        print_json_value(cli, advice);
        return CLI_OK;
    }
    (void)fprintf(cli->out,
                  "%" PRIu64 " of %" PRIu64 " data files were read; %" PRIu64
                  " of them break a rule for readers on GPUs\n",
                  json_u64_or(advice, "sampled-files", 0), json_u64_or(advice, "data-files", 0),
                  json_u64_or(advice, "unfit-files", 0));
    if (json_u64_or(advice, "other-formats", 0) > 0)
        (void)fprintf(cli->out, "%" PRIu64 " more are no Parquet files, and were not judged\n",
                      json_u64_or(advice, "other-formats", 0));
    exit_code = print_rules(cli, advice);
    if (json_u64_or(advice, "unfit-files", 0) > 0)
        print_rewrite(cli, advice);
    return exit_code;
}

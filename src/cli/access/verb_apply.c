/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_apply.c - tarn access export, diff and apply.
 */
#include "cli/access/rights.h"
#include "cli/args.h"
#include "cli/client.h"

int cli_access_export(struct cli *cli)
{
    struct rights live;
    int exit_code = rights_fetch(cli, &live);
    return exit_code == CLI_OK ? rights_print(cli, &live) : exit_code;
}

static int make_plan(struct cli *cli, struct rights *out)
{
    struct diag diag = {.count = 0};
    struct rights wanted;
    struct rights live;
    struct reply me;
    *out = (struct rights){.count = 0};
    int exit_code = rights_read_file(cli, cli->args->words[0], &wanted);
    if (exit_code == CLI_OK)
        exit_code = rights_fetch(cli, &live);
    if (exit_code == CLI_OK)
        exit_code = client_manage(cli, "GET", STR("/access/whoami"), STR(""), &me);
    if (exit_code != CLI_OK)
        return exit_code;
    const struct json *subjects = json_get(me.json, "subjects");
    status planned = rights_plan(cli->arena, &live, &wanted, subjects, &diag, out);
    return is_ok(planned) ? CLI_OK : print_status(cli, planned, &diag, NULL);
}

static void print_plan(struct cli *cli, FILE *file, const struct rights *plan)
{
    for (size_t i = 0; i < plan->count; i++) {
        print_safe(file, change_text(cli->arena, &plan->facts[i]));
        fputc('\n', file);
    }
    (void)fflush(file);
}

int cli_access_diff(struct cli *cli)
{
    struct rights plan;
    int exit_code = make_plan(cli, &plan);
    if (exit_code != CLI_OK)
        return exit_code;
    cli->dry_run = true;
    if (cli->format == CLI_JSON)
        print_json(cli, change_request(cli, plan.facts, plan.count));
    else
        print_plan(cli, cli->out, &plan);
    if (cli->format == CLI_TABLE && plan.count == 0)
        fputs("the server is equal to the file\n", cli->err);
    return CLI_OK;
}

static int send_plan(struct cli *cli, const struct rights *plan)
{
    const char *path = cli->args->words[0];
    struct reply reply;
    int exit_code = CLI_OK;
    if (cli->format == CLI_TABLE || (!args_has(cli->args, "yes") && !cli->dry_run))
        print_plan(cli, cli->format == CLI_TABLE ? cli->out : cli->err, plan);
    if (!print_confirm(cli, "make these changes for the file", path, &exit_code))
        return exit_code;
    struct str body = change_request(cli, plan->facts, plan->count);
    return client_manage(cli, "POST", STR("/access/changes"), body, &reply);
}

int cli_access_apply(struct cli *cli)
{
    struct rights plan;
    int exit_code = make_plan(cli, &plan);
    if (exit_code == CLI_OK && plan.count > 0)
        exit_code = send_plan(cli, &plan);
    if (exit_code != CLI_OK)
        return exit_code;
    if (cli->format == CLI_JSON)
        print_json(cli, change_request(cli, plan.facts, plan.count));
    else if (plan.count == 0)
        fputs("nothing changed: the server is equal to the file\n", cli->out);
    else
        fprintf(cli->out, "%smade %zu change%s\n", cli->dry_run ? "would have " : "", plan.count,
                plan.count == 1 ? "" : "s");
    return CLI_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_apply.c - tarn access export, diff and apply.
 */
#include "cli/access/rights.h"
#include "cli/args.h"
#include "cli/client.h"

#define CHANGES "/access/changes"
enum { CHANGES_MAX = 10000 }; /* of one request */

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
    status planned = rights_plan(cli->arena, &live, &wanted, me.json, &diag, out);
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

/* Asks whether the server would accept the first `count` changes. */
static int try_changes(struct client *client, const struct rights *plan, size_t count,
                       struct reply *out)
{
    struct cli dry = *client->cli;
    dry.dry_run = true;
    return client_call(client, "POST", STR(CHANGES), change_request(&dry, plan->facts, count), out);
}

/* The server does not say which change it has refused, so this halves the list until it knows. */
static int blame(struct client *client, const struct rights *plan, struct reply refusal)
{
    struct cli *cli = client->cli;
    size_t good = 0;
    size_t bad = plan->count;
    while (bad - good > 1) {
        struct reply reply;
        size_t middle = good + (bad - good) / 2;
        int exit_code = try_changes(client, plan, middle, &reply);
        if (exit_code != CLI_OK)
            return exit_code;
        *(reply.status_code == 200 ? &good : &bad) = middle;
        if (reply.status_code != 200)
            refusal = reply;
    }
    const struct change *change = &plan->facts[good];
    if (change->line == 0)
        return client_refused(client, "POST", STR(CHANGES), &refusal, NULL);
    struct str what = arena_printf(cli->arena, "%s:%zu: %.*s", cli->args->words[0], change->line,
                                   STR_ARG(reply_text(json_get(refusal.json, "error"), "message")));
    struct str cause = arena_printf(cli->arena, "the server refuses this change: %s",
                                    change_text(cli->arena, change).data);
    return print_problem(cli, refusal.status_code == 404 ? CLI_NOT_FOUND : CLI_FAILURE, what.data,
                         cause.data, "correct the file; nothing was changed");
}

/* A missing privilege is not searched for, since each refusal would be an audit record. */
static int check_plan(struct cli *cli, const struct rights *plan)
{
    struct client client;
    struct reply reply;
    int exit_code = client_open_management(cli, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = try_changes(&client, plan, plan->count, &reply);
    if (exit_code == CLI_OK && plan->count <= CHANGES_MAX &&
        (reply.status_code == 400 || reply.status_code == 404))
        exit_code = blame(&client, plan, reply);
    else if (exit_code == CLI_OK && reply.status_code != 200)
        exit_code = client_refused(&client, "POST", STR(CHANGES), &reply, NULL);
    client_close(&client);
    return exit_code;
}

static int send_plan(struct cli *cli, const struct rights *plan)
{
    struct reply reply;
    int exit_code = check_plan(cli, plan);
    if (exit_code != CLI_OK)
        return exit_code;
    if (cli->format == CLI_TABLE || (!args_has(cli->args, "yes") && !cli->dry_run))
        print_plan(cli, cli->format == CLI_TABLE ? cli->out : cli->err, plan);
    if (!print_confirm(cli, "make these changes for the file", cli->args->words[0], &exit_code) ||
        cli->dry_run)
        return exit_code;
    struct str body = change_request(cli, plan->facts, plan->count);
    return client_manage(cli, "POST", STR(CHANGES), body, &reply);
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

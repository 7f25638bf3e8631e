/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_token.c - tarn token: tarn's own tokens. Only the answer to `create` has the secret.
 */
#include "cli/args.h"
#include "cli/client.h"
#include "cli/settings.h"

static struct str create_body(struct cli *cli, uint64_t lifetime_s)
{
    const char *description = args_get(cli->args, "description");
    struct json_writer w;
    struct buf body;
    buf_init(&body, cli->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_cstr(&w, "user", cli->args->words[0]);
    if (lifetime_s > 0)
        jw_put_u64(&w, "lifetime-seconds", lifetime_s);
    if (description != NULL)
        jw_put_cstr(&w, "description", description);
    jw_end(&w);
    return buf_view(&body);
}

int cli_token_create(struct cli *cli)
{
    const char *lifetime = args_get(cli->args, "lifetime");
    uint64_t lifetime_ms = 0;
    struct reply reply;
    if (lifetime != NULL && (!settings_duration_ms(lifetime, &lifetime_ms) || lifetime_ms < 1000))
        return print_problem(cli, CLI_USAGE, "--lifetime is not a time of a second or more",
                             lifetime, "give a time such as 12h or 90d");
    if (cli->dry_run) {
        int exit_code = client_manage(cli, "GET", STR("/access/tokens"), STR(""), &reply);
        return exit_code == CLI_OK ? print_done(cli, "created a token for", cli->args->words[0])
                                   : exit_code;
    }
    struct str body = create_body(cli, lifetime_ms / 1000);
    int exit_code = client_manage(cli, "POST", STR("/access/tokens"), body, &reply);
    if (exit_code == CLI_OK)
        exit_code = reply_print_token(cli, &reply);
    if (exit_code != CLI_OK || cli->format == CLI_JSON)
        return exit_code;
    struct str expires = json_text(reply.json, "expires");
    struct str note =
        arena_printf(cli->arena, "note: the token %.*s of %.*s is not shown again. It %s%.*s.\n",
                     STR_ARG(json_text(reply.json, "id")), STR_ARG(json_text(reply.json, "user")),
                     expires.size > 0 ? "expires at " : "does not expire", STR_ARG(expires));
    print_safe(cli->err, note);
    return CLI_OK;
}

int cli_token_ls(struct cli *cli)
{
    static const char *const titles[] = {"id", "user", "created", "expires", "description"};
    struct print_table table;
    struct reply reply;
    const struct json *token;
    int exit_code = client_manage(cli, "GET", STR("/access/tokens"), STR(""), &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    struct json_iter iter = json_iter(json_get(reply.json, "tokens"));
    print_table_init(&table, cli, titles, COUNTOF(titles));
    while (json_next(&iter, NULL, &token)) {
        struct str cells[COUNTOF(titles)] = {{NULL, 0}};
        for (size_t i = 0; i < COUNTOF(titles); i++)
            (void)json_as_str(json_get(token, titles[i]), &cells[i]);
        print_table_row(&table, cells);
    }
    return print_table_end(&table);
}

static int look(struct cli *cli, const char *id)
{
    struct reply reply;
    const struct json *token;
    int exit_code = client_manage(cli, "GET", STR("/access/tokens"), STR(""), &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    struct json_iter iter = json_iter(json_get(reply.json, "tokens"));
    while (json_next(&iter, NULL, &token))
        if (str_is(json_text(token, "id"), id))
            return CLI_OK;
    return print_problem(cli, CLI_NOT_FOUND, "there is no token with this id", NULL,
                         "`tarn token ls` lists the ids");
}

int cli_token_revoke(struct cli *cli)
{
    const char *id = cli->args->words[0];
    struct reply reply;
    /* A whole token in the path would reach logs. */
    if (strlen(id) != 16 || strspn(id, "0123456789abcdef") != 16)
        return print_problem(cli, CLI_USAGE, "the id of a token has 16 hexadecimal digits", NULL,
                             "`tarn token ls` lists the ids");
    struct str path = arena_printf(cli->arena, "/access/tokens/%s", id);
    int exit_code =
        cli->dry_run ? look(cli, id) : client_manage(cli, "DELETE", path, STR(""), &reply);
    return exit_code == CLI_OK ? print_done(cli, "revoked token", id) : exit_code;
}

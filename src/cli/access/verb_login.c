/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_login.c - tarn login, tarn logout and tarn whoami.
 */
#include "cli/access/bearer.h"
#include "cli/access/destination.h"
#include "cli/access/login.h"
#include "cli/access/provider.h"
#include "cli/args.h"
#include "cli/client.h"

/* The issuer that --issuer names, or the only one. */
static int choose_issuer(struct cli *cli, const struct json **out)
{
    const char *name = args_get(cli->args, "issuer");
    const struct json *issuer;
    struct reply reply;
    struct buf names;
    int exit_code = client_manage_as(cli, NULL, "GET", STR("/access/login"), STR(""), NULL, &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    const struct json *issuers = json_get(reply.json, "issuers");
    if (json_size(issuers) == 0)
        return print_problem(cli, CLI_USAGE, "the server has no identity provider to log in at",
                             NULL, "get a token from an administrator: `tarn login --token @FILE`");
    buf_init(&names, cli->arena, SIZE_MAX);
    for (struct json_iter iter = json_iter(issuers); json_next(&iter, NULL, &issuer);) {
        *out = issuer;
        if (name == NULL ? json_size(issuers) == 1 : str_is(json_text(issuer, "name"), name))
            return CLI_OK;
        buf_printf(&names, "%s%.*s", names.size > 0 ? ", " : "",
                   STR_ARG(json_text(issuer, "name")));
    }
    struct str fix =
        arena_printf(cli->arena, "give --issuer with one of: %.*s", STR_ARG(buf_view(&names)));
    return print_problem(cli, CLI_USAGE,
                         name == NULL ? "the server has several identity providers"
                                      : "the server has no identity provider of that name",
                         NULL, fix.data);
}

static int get_token(struct cli *cli, struct profile *profile)
{
    const char *text = args_get(cli->args, "token");
    const struct json *issuer = NULL;
    struct diag diag = {.count = 0};
    if (text != NULL && args_has(cli->args, "issuer"))
        return print_problem(cli, CLI_USAGE, "--token and --issuer exclude each other", NULL,
                             "give only one of them");
    int exit_code = text == NULL ? choose_issuer(cli, &issuer) : CLI_OK;
    if (exit_code != CLI_OK)
        return exit_code;
    status got = text != NULL ? bearer_read(cli->arena, text, &diag, &profile->token)
                              : provider_log_in(cli, issuer, profile, &diag);
    return is_ok(got) ? CLI_OK : print_status(cli, got, &diag, NULL);
}

/* Asks the server whose token it is. */
static int find_user(struct cli *cli, struct profile *profile)
{
    const char *fix = profile->client_id != NULL
                          ? "check the issuer and the audience in the server's --oidc"
                          : "check the token; `tarn token create USER` creates a new one";
    struct reply reply;
    int exit_code =
        client_manage_as(cli, profile->token, "GET", STR("/access/whoami"), STR(""), fix, &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    struct str user = json_text(reply.json, "user");
    if (user.size == 0 || str_is(json_text(reply.json, "proof"), "certificate"))
        return print_problem(cli, CLI_DENIED, "the server does not know this token", NULL, fix);
    profile->user = arena_copy(cli->arena, user).data;
    return CLI_OK;
}

static void note_variable(struct cli *cli)
{
    if (!args_has(cli->args, "token") && destination_given(cli, "token", "TARN_TOKEN") != NULL)
        fputs("note: TARN_TOKEN is set, and wins over the profile\n", cli->err);
}

int cli_login(struct cli *cli)
{
    struct profile profile = login_profile(cli);
    struct diag diag = {.count = 0};
    if (!destination_is_private(profile.uri))
        return print_problem(cli, CLI_USAGE, "cannot log in over plain http to another machine",
                             "a stored token is never sent where others can read it",
                             "use https, or give each command the token in TARN_TOKEN");
    int exit_code = get_token(cli, &profile);
    if (exit_code == CLI_OK)
        exit_code = find_user(cli, &profile);
    if (exit_code != CLI_OK)
        return exit_code;
    if (!cli->dry_run) {
        status stored = login_store(cli, &profile, &diag);
        if (!is_ok(stored))
            return print_status(cli, stored, &diag, NULL);
        fprintf(cli->err, "note: the current profile is '%s', for %.*s\n", profile.name,
                STR_ARG(print_redacted(cli, str_from(profile.uri))));
    }
    note_variable(cli);
    return print_done(cli, "logged in as", profile.user);
}

static status forget_tokens(void *context, struct profiles *profiles, struct diag *diag)
{
    const struct cli *cli = context;
    struct profile *profile;
    TRY(profiles_need(profiles, cli->profile->name, diag, &profile));
    profile_log_out(profile);
    return OK;
}

int cli_logout(struct cli *cli)
{
    struct diag diag = {.count = 0};
    if (cli->profile == NULL)
        return print_problem(cli, CLI_NOT_FOUND, "there is no profile for this server",
                             client_uri(cli), "`tarn profile ls` lists the profiles");
    status result = cli->dry_run ? OK : profiles_change(cli->arena, forget_tokens, cli, &diag);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    note_variable(cli);
    return print_done(cli, "logged out of profile", cli->profile->name);
}

static void print_fact(struct cli *cli, const char *label, struct str value)
{
    if (value.size == 0)
        return;
    fprintf(cli->out, "%-9s ", label);
    print_safe(cli->out, value);
    fputc('\n', cli->out);
}

int cli_whoami(struct cli *cli)
{
    struct reply reply;
    int exit_code = client_manage(cli, "GET", STR("/access/whoami"), STR(""), &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    if (cli->format == CLI_JSON) {
        print_json(cli, reply.body);
        return CLI_OK;
    }
    struct str user = json_text(reply.json, "user");
    print_fact(cli, "user", user.size > 0 ? user : STR("nobody: access control is off"));
    print_fact(cli, "proof", json_text(reply.json, "proof"));
    print_fact(cli, "subjects", reply_list(cli->arena, reply.json, "subjects"));
    print_fact(cli, "warning", json_text(reply.json, "unknown-groups"));
    print_fact(cli, "expires", json_text(reply.json, "expires"));
    print_fact(cli, "server", print_redacted(cli, str_from(client_uri(cli))));
    print_fact(cli, "profile", str_from(cli->profile != NULL ? cli->profile->name : ""));
    return CLI_OK;
}

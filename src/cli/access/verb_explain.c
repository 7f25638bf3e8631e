/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_explain.c - questions about grants: tarn can-i, explain, who-can and access ls.
 */
#include "cli/access/statement.h"
#include "cli/args.h"
#include "cli/client.h"

#define EXPLAIN "/access/explain"

/* --for, --group and --address */
static void write_asker(struct cli *cli, struct json_writer *w)
{
    const char *groups[ARGS_MAX];
    const char *subject = args_get(cli->args, "for");
    const char *address = args_get(cli->args, "address");
    size_t count = args_all(cli->args, "group", groups);
    if (subject != NULL)
        jw_put_str(w, "subject", statement_subject(cli->arena, str_from(subject)));
    if (address != NULL)
        jw_put_cstr(w, "address", address);
    if (count == 0)
        return;
    jw_put_array(w, "groups");
    for (size_t i = 0; i < count; i++) {
        bool is_whole = str_starts(str_from(groups[i]), STR("group:"));
        jw_str(w, arena_printf(cli->arena, "%s%s", is_whole ? "" : "group:", groups[i]));
    }
    jw_end(w);
}

/* The arguments are `[PRIVILEGE] on KIND [NAME]`, or none. */
static status write_question(struct cli *cli, bool has_privilege, struct json_writer *w,
                             struct diag *diag)
{
    const struct args *args = cli->args;
    uint32_t privileges = 0;
    struct scope on;
    if (!args_has(args, "for") && (args_has(args, "group") || args_has(args, "address")))
        return FAIL(diag, USAGE,
                    "--group and --address describe the subject of --for: give it too");
    jw_object(w);
    if (has_privilege) {
        TRY(statement_parse_privileges(str_from(args->words[0]), diag, &privileges));
        if (statement_privilege(str_from(args->words[0])) == 0)
            return statement_misspelled(cli, "a question is about one privilege", diag);
        jw_put_cstr(w, "privilege", args->words[0]);
    }
    if (args->word_count > 0) {
        TRY(statement_parse_on(cli, has_privilege ? 1 : 0, args->word_count, diag, &on));
        jw_key(w, "on");
        scope_write(w, &on);
    }
    write_asker(cli, w);
    jw_end(w);
    return OK;
}

static int send_question(struct cli *cli, struct str path, struct str body, bool may_miss,
                         struct reply *out)
{
    struct client client;
    int exit_code = client_open_management(cli, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = client_call(&client, "POST", path, body, out);
    if (exit_code == CLI_OK && out->status_code != 200 && !(may_miss && out->status_code == 404))
        exit_code = client_refused(&client, "POST", path, out, NULL);
    client_close(&client);
    return exit_code;
}

/* The server answers 404 also for an object that the client does not see. For a question about the
 * client itself, that is an answer like others. */
static void deny_unseen(struct cli *cli, struct reply *reply)
{
    struct str message = json_text(json_get(reply->json, "error"), "message");
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    buf_str(&text, STR("{\"grants\":[],\"allowed\":false,\"reason\":"));
    json_write_string(
        &text, arena_printf(cli->arena, "%.*s (or no grant lets you see it)", STR_ARG(message)));
    buf_byte(&text, '}');
    reply->body = buf_view(&text);
    if (!is_ok(json_parse_document(cli->arena, reply->body, NULL, &reply->json)))
        reply->json = NULL;
}

/* With -o json it also prints the answer. */
static int ask(struct cli *cli, struct str path, bool has_privilege, struct reply *out)
{
    bool is_about_me = str_is(path, EXPLAIN) && !args_has(cli->args, "for");
    struct diag diag = {.count = 0};
    struct json_writer w;
    struct buf body;
    *out = (struct reply){.json = NULL};
    buf_init(&body, cli->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    status written = write_question(cli, has_privilege, &w, &diag);
    if (!is_ok(written))
        return print_status(cli, written, &diag, NULL);
    int exit_code = send_question(cli, path, buf_view(&body), is_about_me, out);
    if (exit_code == CLI_OK && out->status_code == 404)
        deny_unseen(cli, out);
    if (exit_code == CLI_OK && cli->format == CLI_JSON)
        print_json(cli, out->body);
    return exit_code;
}

int cli_can_i(struct cli *cli)
{
    struct reply reply;
    int exit_code = ask(cli, STR(EXPLAIN), true, &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    bool is_allowed = json_bool_or(reply.json, "allowed", false);
    if (cli->format == CLI_TABLE)
        fputs(is_allowed ? "yes\n" : "no\n", cli->out);
    if (cli->format == CLI_TABLE && reply.status_code == 404)
        print_safe(cli->err, arena_printf(cli->arena, "note: %.*s\n",
                                          STR_ARG(json_text(reply.json, "reason"))));
    return is_allowed ? CLI_OK : CLI_DENIED;
}

int cli_explain(struct cli *cli)
{
    struct reply reply;
    int exit_code = ask(cli, STR(EXPLAIN), true, &reply);
    if (exit_code != CLI_OK || cli->format == CLI_JSON)
        return exit_code;
    fputs(json_bool_or(reply.json, "allowed", false) ? "allowed: " : "denied: ", cli->out);
    print_safe(cli->out, json_text(reply.json, "reason"));
    fputc('\n', cli->out);
    if (json_size(json_get(reply.json, "grants")) == 0)
        return CLI_OK;
    fputc('\n', cli->out);
    return statement_print_all(cli, json_get(reply.json, "grants"));
}

int cli_who_can(struct cli *cli)
{
    struct reply reply;
    int exit_code = ask(cli, STR("/access/who-can"), true, &reply);
    if (exit_code != CLI_OK || cli->format == CLI_JSON)
        return exit_code;
    return statement_print_all(cli, json_get(reply.json, "grants"));
}

int cli_access_ls(struct cli *cli)
{
    struct reply reply;
    const struct json *item;
    struct scope on;
    int exit_code = ask(cli, STR("/access/grants"), false, &reply);
    if (exit_code != CLI_OK || cli->format == CLI_JSON)
        return exit_code;
    exit_code = statement_print_all(cli, json_get(reply.json, "grants"));
    struct json_iter iter = json_iter(json_get(reply.json, "managed"));
    while (exit_code == CLI_OK && json_next(&iter, NULL, &item)) {
        if (!is_ok(scope_read(item, NULL, &on)))
            continue;
        fputs("managed access is on for ", cli->out);
        print_safe(cli->out, scope_text(cli->arena, &on));
        fputc('\n', cli->out);
    }
    return exit_code;
}

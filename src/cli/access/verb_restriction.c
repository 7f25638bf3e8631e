/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_restriction.c - tarn restriction: what waits for the next table, view or namespace of a
 * name.
 */
#include "cli/access/statement.h"
#include "cli/args.h"
#include "cli/client.h"
#include "cli/verb.h"

static int send_scope(struct cli *cli, const char *path, const char *kind, const char *name,
                      struct scope *out_on, struct reply *out)
{
    struct diag diag = {.count = 0};
    struct json_writer w;
    struct client client;
    struct buf body;
    const char *warehouse = NULL;
    int exit_code = client_warehouse(cli, &warehouse);
    if (exit_code != CLI_OK)
        return exit_code;
    status parsed = scope_parse(cli->arena, str_from(kind), str_from(name ? name : warehouse),
                                str_from(warehouse), &diag, out_on);
    if (!is_ok(parsed))
        return print_status(cli, parsed, &diag, NULL);
    buf_init(&body, cli->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_key(&w, "on");
    scope_write(&w, out_on);
    jw_end(&w);
    if ((exit_code = client_open_management(cli, &client)) != CLI_OK)
        return exit_code;
    exit_code = client_need(&client, "POST", str_from(path), buf_view(&body), out);
    client_close(&client);
    return exit_code;
}

static void add_row(struct print_table *table, struct arena *arena, const struct json *waiting,
                    struct str what)
{
    struct scope on;
    if (!is_ok(scope_read(json_get(waiting, "on"), NULL, &on)))
        return;
    const struct str cells[] = {scope_words(arena, &on), json_text(waiting, "since"), what};
    print_table_row(table, cells);
}

static void add_rows(struct print_table *table, struct arena *arena, const struct json *waiting)
{
    struct str key = json_text(waiting, "encryption-key");
    const struct json *item;
    struct statement forbid;
    for (struct json_iter iter = json_iter(json_get(waiting, "forbids"));
         json_next(&iter, NULL, &item);) {
        if (!is_ok(statement_read(arena, item, NULL, &forbid)))
            continue;
        struct str privileges = statement_privileges_text(arena, forbid.privileges);
        struct str flags = statement_flags(arena, &forbid);
        add_row(table, arena, waiting,
                str_trim(arena_printf(arena, "forbid %.*s to %.*s %.*s", STR_ARG(privileges),
                                      STR_ARG(forbid.subject), STR_ARG(flags))));
    }
    for (struct json_iter iter = json_iter(json_get(waiting, "policies"));
         json_next(&iter, NULL, &item);)
        add_row(table, arena, waiting,
                arena_printf(arena, "policy %.*s", STR_ARG(json_text(item, "name"))));
    if (json_bool_or(waiting, "protected", false))
        add_row(table, arena, waiting, STR("protected"));
    if (key.size > 0)
        add_row(table, arena, waiting, arena_printf(arena, "encrypted by %.*s", STR_ARG(key)));
}

int cli_restriction_ls(struct cli *cli)
{
    static const char *const titles[] = {"name", "since", "restriction"};
    const char *namespace = cli->args->word_count > 0 ? cli->args->words[0] : NULL;
    struct reply reply = {.status_code = 0};
    const struct json *waiting;
    struct print_table table;
    struct scope on;
    int exit_code = send_scope(cli, "/access/restrictions", namespace ? "namespace" : "warehouse",
                               namespace, &on, &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    const struct json *all = json_get(reply.json, "restrictions");
    if (cli->format == CLI_JSON) {
        print_json_value(cli, all);
        return CLI_OK;
    }
    print_table_init(&table, cli, titles, COUNTOF(titles));
    for (struct json_iter iter = json_iter(all); json_next(&iter, NULL, &waiting);)
        add_rows(&table, cli->arena, waiting);
    return print_table_end(&table);
}

int cli_restriction_rm(struct cli *cli)
{
    const char *const *words = cli->args->words;
    struct reply reply;
    struct scope on;
    int exit_code = send_scope(cli, "/access/restrictions/remove", words[0], words[1], &on, &reply);
    return exit_code == CLI_OK ? print_done(cli, "removed the restrictions of", words[1])
                               : exit_code;
}

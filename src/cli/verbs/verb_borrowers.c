/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_borrowers.c - tarn table borrowers: the tables for which a table's files are kept.
 */
#include "cli/args.h"
#include "cli/verb.h"

static int print_borrowers(struct cli *cli, const struct json *borrowers)
{
    static const char *const titles[] = {"id", "table", "format", "files"};
    struct json_iter iter = json_iter(borrowers);
    const struct json *each;
    struct print_table table;
    if (cli->format != CLI_TABLE) {
        print_json_value(cli, borrowers);
        return CLI_OK;
    }
    print_table_init(&table, cli, titles, COUNTOF(titles));
    while (json_next(&iter, NULL, &each)) {
        struct str name = json_text(each, "table");
        const struct str cells[] = {json_text(each, "id"), name.size > 0 ? name : STR("(hidden)"),
                                    json_text(each, "format"),
                                    json_bool_or(each, "revoked", false) ? STR("revoked")
                                                                         : STR("kept")};
        print_table_row(&table, cells);
    }
    return print_table_end(&table);
}

static int change(struct cli *cli, struct str path, const char *id, bool revokes)
{
    struct reply reply;
    struct buf body;
    int exit_code = CLI_OK;
    if (revokes && !print_confirm(cli, "let tarn delete files that the borrower needs, from",
                                  cli->args->words[0], &exit_code))
        return exit_code;
    buf_init(&body, cli->arena, SIZE_MAX);
    buf_str(&body, STR("{\"id\":"));
    json_write_string(&body, str_from(id));
    buf_printf(&body, ",\"revoked\":%s}", revokes ? "true" : "false");
    exit_code = client_manage(cli, "POST", path, buf_view(&body), &reply);
    return exit_code == CLI_OK ? print_done(cli, revokes ? "revoked" : "keeps files for", id)
                               : exit_code;
}

int cli_table_borrowers(struct cli *cli)
{
    const char *named = client_warehouse_given(cli);
    const char *revoked = args_get(cli->args, "revoke"), *allowed = args_get(cli->args, "allow");
    struct client client;
    struct reply reply;
    struct name name;
    if (revoked != NULL && allowed != NULL)
        return print_problem(cli, CLI_USAGE, "--revoke and --allow do not go together", NULL, NULL);
    int exit_code = verb_begin(cli, true, &name, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    struct str warehouse = named != NULL ? str_from(named) : str_from_pos(client.remote.prefix, 1);
    struct str path = arena_printf(cli->arena, "/warehouse/%.*s%.*s/borrowers", STR_ARG(warehouse),
                                   STR_ARG(client_object_path(&client, &name, "tables")));
    client_close(&client);
    if (revoked != NULL || allowed != NULL)
        return change(cli, path, revoked != NULL ? revoked : allowed, revoked != NULL);
    exit_code = client_manage(cli, "GET", path, STR(""), &reply);
    return exit_code == CLI_OK ? print_borrowers(cli, json_get(reply.json, "borrowers"))
                               : exit_code;
}

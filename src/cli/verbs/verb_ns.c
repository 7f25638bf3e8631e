/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_ns.c - tarn ns: namespaces.
 */
#include "cli/args.h"
#include "cli/client.h"
#include "cli/verb.h"
#include "state/catalog/ident.h"

struct ns_list {
    struct client *client;
    struct print_table *table;
    bool recursive;
};

static int list_below(struct ns_list *list, const struct name *parent);

static int list_one(void *context, const struct json *levels)
{
    struct ns_list *list = context;
    struct str cell = client_name_text(list->client, levels, STR(""));
    print_table_row(list->table, &cell);
    struct name name = client_levels(levels);
    return list->recursive ? list_below(list, &name) : CLI_OK;
}

static int list_below(struct ns_list *list, const struct name *parent)
{
    struct buf path;
    buf_init(&path, list->client->cli->arena, SIZE_MAX);
    buf_str(&path, STR("/namespaces"));
    buf_str(&path, parent->count > 0 ? STR("?parent=") : STR(""));
    client_write_levels(list->client, &path, parent, parent->count);
    return client_list(list->client, buf_view(&path), "namespaces", list_one, list);
}

int cli_ns_ls(struct cli *cli)
{
    static const char *const titles[] = {"namespace"};
    struct print_table table;
    struct client client;
    struct name name = {.count = 0};
    bool below = cli->args->word_count > 0;
    int exit_code = below ? verb_begin(cli, false, &name, &client) : client_open(cli, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    struct ns_list list = {&client, &table, args_has(cli->args, "recursive")};
    print_table_init(&table, cli, titles, 1);
    exit_code = list_below(&list, &name);
    client_close(&client);
    return exit_code == CLI_OK ? print_table_end(&table) : exit_code;
}

int cli_ns_get(struct cli *cli)
{
    struct client client;
    struct name name;
    struct reply reply;
    int exit_code = verb_begin(cli, false, &name, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    struct str path = client_namespace_path(&client, &name, name.count);
    exit_code = client_call(&client, "GET", path, STR(""), &reply);
    if (exit_code == CLI_OK && reply.status_code != 200)
        exit_code = verb_refused(&client, "GET", path, &reply, &name, NULL);
    client_close(&client);
    if (exit_code != CLI_OK)
        return exit_code;
    if (cli->format == CLI_TABLE)
        return verb_print_properties(cli, json_get(reply.json, "properties"));
    print_json(cli, reply.body);
    return CLI_OK;
}

static status create_body(struct cli *cli, const struct name *name, struct buf *out,
                          struct diag *diag)
{
    const char *words[ARGS_MAX];
    size_t count = args_all(cli->args, "property", words);
    struct json_writer w;
    json_writer_init(&w, out);
    jw_object(&w);
    jw_key(&w, "namespace");
    catalog_levels_write(&w, name->levels, name->count);
    jw_key(&w, "properties");
    TRY(verb_write_assignments(&w, words, count, diag));
    jw_end(&w);
    return OK;
}

int cli_ns_create(struct cli *cli)
{
    struct client client;
    struct name name;
    struct buf body;
    struct diag diag = {.count = 0};
    int exit_code = verb_begin(cli, false, &name, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    buf_init(&body, cli->arena, SIZE_MAX);
    status built = create_body(cli, &name, &body, &diag);
    if (!is_ok(built))
        exit_code = print_status(cli, built, &diag, NULL);
    else if (cli->dry_run)
        exit_code = verb_look_free(&client, &name, NULL);
    if (exit_code == CLI_OK)
        exit_code = verb_send(&client, "POST", STR("/namespaces"), buf_view(&body), &name, NULL,
                              "created namespace");
    client_close(&client);
    return exit_code;
}

int cli_ns_drop(struct cli *cli)
{
    struct client client;
    struct name name;
    int exit_code = verb_begin(cli, false, &name, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    if (cli->dry_run)
        exit_code = verb_look(&client, &name, NULL);
    if (exit_code == CLI_OK &&
        print_confirm(cli, "drop namespace", cli->args->words[0], &exit_code))
        exit_code = verb_send(&client, "DELETE", client_namespace_path(&client, &name, name.count),
                              STR(""), &name, NULL, "dropped namespace");
    client_close(&client);
    return exit_code;
}

static status set_body(struct cli *cli, struct buf *out, struct diag *diag)
{
    const char *removals[ARGS_MAX];
    size_t count = args_all(cli->args, "remove", removals);
    struct json_writer w;
    if (count == 0 && cli->args->word_count < 2)
        return FAIL(diag, USAGE, "nothing to do: give KEY=VALUE or --remove KEY");
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_array(&w, "removals");
    for (size_t i = 0; i < count; i++)
        jw_cstr(&w, removals[i]);
    jw_end(&w);
    jw_key(&w, "updates");
    TRY(verb_write_assignments(&w, cli->args->words + 1, cli->args->word_count - 1, diag));
    jw_end(&w);
    return OK;
}

int cli_ns_set(struct cli *cli)
{
    struct client client;
    struct name name;
    struct buf body;
    struct diag diag = {.count = 0};
    buf_init(&body, cli->arena, SIZE_MAX);
    status built = set_body(cli, &body, &diag);
    if (!is_ok(built))
        return print_status(cli, built, &diag, NULL);
    int exit_code = verb_begin(cli, false, &name, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    struct str path = arena_printf(cli->arena, "%.*s/properties",
                                   STR_ARG(client_namespace_path(&client, &name, name.count)));
    if (cli->dry_run)
        exit_code = verb_look(&client, &name, NULL);
    if (exit_code == CLI_OK)
        exit_code = verb_send(&client, "POST", path, buf_view(&body), &name, NULL,
                              "set properties of namespace");
    client_close(&client);
    return exit_code;
}

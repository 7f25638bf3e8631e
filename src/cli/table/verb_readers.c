/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_readers.c - tarn table readers: who has read a table, or which tables a user has read.
 */
#include "cli/args.h"
#include "cli/verb.h"

#include <inttypes.h>
#include <stdlib.h>

static int ask_for_table(struct cli *cli, struct reply *out)
{
    struct client client;
    struct name name;
    struct str path;
    int exit_code = verb_begin(cli, true, &name, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    const struct str rest = arena_printf(cli->arena, "%.*s/readers",
                                         STR_ARG(client_object_path(&client, &name, "tables")));
    client_close(&client);
    exit_code = client_warehouse_path(cli, rest.data, &path);
    return exit_code == CLI_OK ? client_manage(cli, "GET", path, STR(""), out) : exit_code;
}

static int ask_for_user(struct cli *cli, const char *user, struct reply *out)
{
    struct buf body;
    struct str path;
    buf_init(&body, cli->arena, SIZE_MAX);
    buf_str(&body, STR("{\"user\":"));
    json_write_string(&body,
                      arena_printf(cli->arena, "%s%s",
                                   str_starts(str_from(user), STR("user:")) ? "" : "user:", user));
    buf_byte(&body, '}');
    const int exit_code = client_warehouse_path(cli, "/readers", &path);
    return exit_code == CLI_OK ? client_manage(cli, "POST", path, buf_view(&body), out) : exit_code;
}

static struct str ways_of(struct cli *cli, const struct json *reader)
{
    static const char *const ways[][3] = {
        {"loads", "load", "loads"},
        {"credentials", "set of credentials", "sets of credentials"},
        {"signatures", "signature", "signatures"},
        {"plans", "plan", "plans"},
        {"previews", "preview", "previews"},
        {"of-the-past", "of these at an earlier moment", "of these at earlier moments"}};
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    for (size_t i = 0; i < COUNTOF(ways); i++) {
        const uint64_t count = json_u64_or(reader, ways[i][0], 0);
        if (count > 0)
            buf_printf(&text, "%s%" PRIu64 " %s", text.size > 0 ? ", " : "", count,
                       ways[i][count == 1 ? 1 : 2]);
    }
    return buf_view(&text);
}

static int by_last_read(const void *left, const void *right)
{
    const uint64_t a = json_u64_or(*(const struct json *const *)left, "last-ms", 0);
    const uint64_t b = json_u64_or(*(const struct json *const *)right, "last-ms", 0);
    return (a < b) - (a > b);
}

static int print_readers(struct cli *cli, const struct json *readers, bool is_of_user)
{
    const char *const titles[] = {is_of_user ? "table" : "user", "engine", "purpose", "last",
                                  "got"};
    const struct json **all = ARENA_ARRAY(cli->arena, const struct json *, json_size(readers) + 1);
    struct print_table table;
    size_t count = 0;
    if (all == NULL)
        return print_problem(cli, CLI_FAILURE, "memory is exhausted", NULL, NULL);
    for (struct json_iter iter = json_iter(readers); json_next(&iter, NULL, &all[count]);)
        count++;
    qsort((void *)all, count, sizeof(const struct json *), by_last_read);
    print_table_init(&table, cli, titles, COUNTOF(titles));
    for (size_t i = 0; i < count; i++) {
        const bool is_dropped = json_bool_or(all[i], "is-dropped", false);
        const struct str who = json_text(all[i], titles[0]);
        const struct str cells[] = {
            who.size == 0
                ? STR("anonymous")
                : arena_printf(cli->arena, "%.*s%s", STR_ARG(who), is_dropped ? " (dropped)" : ""),
            json_text(all[i], "engine"),
            json_bool_or(all[i], "is-upkeep", false) ? STR("upkeep") : STR("use"),
            print_time(cli, all[i], "last-ms"), ways_of(cli, all[i])};
        print_table_row(&table, cells);
    }
    return print_table_end(&table);
}

int cli_table_readers(struct cli *cli)
{
    const char *user = args_get(cli->args, "for");
    struct reply reply;
    if ((user != NULL) == (cli->args->word_count > 0))
        return print_problem(cli, CLI_USAGE, "name either a table, or a user with --for", NULL,
                             "for example `tarn table readers shop.orders`");
    const int exit_code =
        user != NULL ? ask_for_user(cli, user, &reply) : ask_for_table(cli, &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    if (cli->format == CLI_TABLE)
        return print_readers(cli, json_get(reply.json, "readers"), user != NULL);
    print_json_value(cli, json_get(reply.json, "readers"));
    return CLI_OK;
}

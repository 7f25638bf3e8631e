/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_webhook.c - tarn webhook. A secret comes from a file or standard input, never from
 * arguments; one that the server makes is printed once.
 */
#include "cli/args.h"
#include "cli/verb.h"

#include <inttypes.h>

enum { SECRET_FILE_MAX = 4096 };

/* "/warehouse/lake/webhooks/NAME/pause" */
static int path_of(struct cli *cli, const char *name, const char *rest, struct str *out)
{
    struct buf path;
    const char *warehouse;
    int exit_code = client_warehouse(cli, &warehouse);
    if (exit_code != CLI_OK)
        return exit_code;
    buf_init(&path, cli->arena, SIZE_MAX);
    buf_str(&path, STR("/warehouse/"));
    name_write_encoded(&path, str_from(warehouse));
    buf_str(&path, STR("/webhooks"));
    if (name != NULL) {
        buf_byte(&path, '/');
        name_write_encoded(&path, str_from(name));
    }
    buf_str(&path, str_from(rest));
    *out = buf_view(&path);
    return CLI_OK;
}

static int call(struct cli *cli, const char *method, const char *name, const char *rest,
                struct str body, struct reply *out)
{
    struct str path;
    int exit_code = path_of(cli, name, rest, &path);
    return exit_code == CLI_OK ? client_manage(cli, method, path, body, out) : exit_code;
}

static int change(struct cli *cli, const char *method, const char *rest, const char *action)
{
    struct reply reply;
    const char *name = cli->args->words[0];
    int exit_code = cli->dry_run ? call(cli, "GET", name, "", STR(""), &reply)
                                 : call(cli, method, name, rest, STR(""), &reply);
    return exit_code == CLI_OK ? print_done(cli, action, name) : exit_code;
}

/* The server's message names a member of its API. Here that is a flag, and only for a new
 * webhook. */
static void explain(struct cli *cli, struct str error)
{
    static const char member[] = "allow-private-endpoint";
    if (memmem(error.data, error.size, member, sizeof(member) - 1) != NULL)
        (void)fputs("note: for an address in a private network delete the webhook, and create it "
                    "with --allow-private\n",
                    cli->err);
}

int cli_webhook_list(struct cli *cli)
{
    static const char *const titles[] = {"name", "url", "status", "#delivered", "error"};
    struct print_table table;
    struct reply reply;
    const struct json *hook;
    int exit_code = call(cli, "GET", NULL, "", STR(""), &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    struct json_iter iter = json_iter(json_get(reply.json, "webhooks"));
    print_table_init(&table, cli, titles, COUNTOF(titles));
    while (json_next(&iter, NULL, &hook)) {
        struct str error = json_text(hook, "error");
        const struct str cells[] = {
            json_text(hook, "name"), json_text(hook, "url"), json_text(hook, "status"),
            arena_printf(cli->arena, "%" PRIu64, json_u64_or(hook, "delivered", 0)), error};
        print_table_row(&table, cells);
        explain(cli, error);
    }
    return print_table_end(&table);
}

int cli_webhook_show(struct cli *cli)
{
    struct reply reply;
    int exit_code = call(cli, "GET", cli->args->words[0], "", STR(""), &reply);
    if (exit_code == CLI_OK)
        print_json(cli, reply.body);
    return exit_code;
}

/* One line of a file, or of standard input. */
static int read_secret(struct cli *cli, const char *path, struct str *out)
{
    char *line = arena_alloc(cli->arena, SECRET_FILE_MAX);
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "rb");
    bool found = line != NULL && file != NULL && fgets(line, SECRET_FILE_MAX, file) != NULL;
    if (file != NULL && file != stdin)
        (void)fclose(file);
    if (!found)
        return print_problem(cli, CLI_FAILURE, "could not read the secret", path,
                             "--secret-file takes a file, or - for standard input");
    line[strcspn(line, "\r\n")] = '\0';
    *out = str_from(line);
    return CLI_OK;
}

static void write_types(struct cli *cli, struct json_writer *w)
{
    const char *types[ARGS_MAX];
    size_t count = args_all(cli->args, "only-type", types);
    if (count == 0)
        return;
    jw_put_object(w, "filter");
    jw_put_array(w, "operation-types");
    for (size_t i = 0; i < count; i++)
        jw_cstr(w, types[i]);
    jw_end(w);
    jw_end(w);
}

int cli_webhook_create(struct cli *cli)
{
    const struct args *args = cli->args;
    const char *secret_file = args_get(args, "secret-file");
    struct str secret = STR("");
    struct json_writer w;
    struct reply reply;
    struct buf body;
    int exit_code = secret_file == NULL ? CLI_OK : read_secret(cli, secret_file, &secret);
    if (exit_code != CLI_OK)
        return exit_code;
    if (str_starts(str_from(args->words[1]), STR("http://")) && !args_has(args, "allow-private"))
        return print_problem(cli, CLI_USAGE,
                             "the URL begins with http://: events would not be encrypted", NULL,
                             "give an https:// URL, or say --allow-private");
    buf_init(&body, cli->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_cstr(&w, "name", args->words[0]);
    jw_put_cstr(&w, "url", args->words[1]);
    jw_put_nonempty(&w, "secret", secret);
    jw_put_bool(&w, "allow-private-endpoint", args_has(args, "allow-private"));
    write_types(cli, &w);
    jw_end(&w);
    if (cli->dry_run)
        return print_done(cli, "created webhook", args->words[0]);
    exit_code = call(cli, "POST", NULL, "", buf_view(&body), &reply);
    if (exit_code == CLI_OK)
        print_json(cli, reply.body);
    return exit_code;
}

int cli_webhook_pause(struct cli *cli)
{
    return change(cli, "POST", "/pause", "paused webhook");
}

int cli_webhook_resume(struct cli *cli)
{
    return change(cli, "POST", "/resume", "resumed webhook");
}

int cli_webhook_delete(struct cli *cli)
{
    int exit_code = CLI_OK;
    if (!print_confirm(cli, "delete webhook", cli->args->words[0], &exit_code))
        return exit_code;
    return change(cli, "DELETE", "", "deleted webhook");
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_adopt.c - tarn table adopt and release.
 *
 * For Delta each sets the property that says who writes the table's log. A task adopts a table that
 * follows Hudi. A Hive table is registered as an Iceberg table under its own name.
 */
#include "cli/args.h"
#include "cli/import/import.h"
#include "cli/long_request.h"
#include "cli/task.h"
#include "cli/verb.h"
#include "state/catalog/delta/delta.h"
#include "table/foreign/choices.h"
#include "table/foreign/properties.h"
#include "table/hive/adopt.h"
#include "table/hudi/follow.h"

#include <poll.h>

enum { PAUSE_MS = 250, WAIT_MS_MAX = 30 * 1000, TELL_MS = 5000 };

/* 409: the table has not followed its log to the end yet, unless a point protects it. */
static int commit(struct client *client, const struct name *name, struct str body)
{
    struct cli *cli = client->cli;
    struct str path = client_object_path(client, name, "tables");
    struct reply reply;

    for (uint64_t waited_ms = 0;; waited_ms += PAUSE_MS) {
        int exit_code = client_call(client, "POST", path, body, &reply);
        if (exit_code != CLI_OK || reply.status_code == 200)
            return exit_code;
        struct str type = json_text(json_get(reply.json, "error"), "type");
        if (reply.status_code != 409 || str_is(type, "ProtectedObjectException") ||
            waited_ms >= WAIT_MS_MAX)
            return verb_refused(client, "POST", path, &reply, name, "tables");
        if (waited_ms % TELL_MS == TELL_MS - PAUSE_MS)
            fputs("waiting until the table has followed its log; `tarn job tasks` shows the task "
                  "follow-delta-log\n",
                  cli->err);
        (void)poll(NULL, 0, PAUSE_MS);
    }
}

static int set_writers(struct client *client, const struct name *name, const char *writers)
{
    struct str body =
        arena_printf(client->cli->arena,
                     "{\"requirements\":[],\"updates\":[{\"action\":\"set-properties\","
                     "\"updates\":{\"" DELTA_ENABLED "\":\"true\",\"" DELTA_WRITERS "\":\"%s\"}}]}",
                     writers);

    return client->cli->dry_run ? verb_look(client, name, "tables") : commit(client, name, body);
}

/* The table takes a new zone by following its log again, so that needs a commit of its own. */
static int set_zone(struct client *client, const struct name *name, const struct json *properties)
{
    struct cli *cli = client->cli;
    struct str zone = str_from(args_get(cli->args, "time-zone"));
    struct buf body;

    if (zone.size == 0 || cli->dry_run || str_eq(zone, foreign_zone_name(properties)))
        return CLI_OK;
    buf_init(&body, cli->arena, SIZE_MAX);
    buf_str(&body, STR("{\"requirements\":[],\"updates\":[{\"action\":\"set-properties\","
                       "\"updates\":{\"" FOREIGN_TIME_ZONE "\":"));
    json_write_string(&body, zone);
    buf_str(&body, STR("}}]}"));
    return commit(client, name, buf_view(&body));
}

/* A name that no Hive table has is no failure here. */
static int replace_hive_table(struct client *client, const struct name *name,
                              bool *out_is_rehearsed)
{
    struct cli *cli = client->cli;
    struct str path = arena_printf(cli->arena, "%.*s/register",
                                   STR_ARG(client_namespace_path(client, name, name->count - 1)));
    struct diag diag = {.count = 0};
    struct json_writer w;
    struct reply reply;
    struct buf body;

    buf_init(&body, cli->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_str(&w, "name", name->levels[name->count - 1]);
    jw_put_cstr(&w, "metadata-location", cli->dry_run ? HIVE_DRY_RUN_FILE : HIVE_ADOPTED_FILE);
    jw_put_bool(&w, "overwrite", true);
    status chosen = import_write_choices(cli, &w, &diag);
    if (!is_ok(chosen))
        return print_status(cli, chosen, &diag, NULL);
    jw_end(&w);
    int exit_code = client_call(client, "POST", path, buf_view(&body), &reply);
    if (exit_code != CLI_OK || reply.status_code == 404)
        return exit_code;
    if (reply.status_code != 200)
        return verb_refused(client, "POST", path, &reply, name, NULL);
    *out_is_rehearsed = cli->dry_run;
    return CLI_OK;
}

static int adopt(struct client *client, const struct name *name, bool *out_follows_hudi)
{
    struct str path = arena_printf(client->cli->arena, "%.*s?snapshots=refs",
                                   STR_ARG(client_object_path(client, name, "tables")));
    struct reply reply;
    bool is_dry_hive = false;
    int exit_code = client_call(client, "GET", path, STR(""), &reply);

    if (exit_code == CLI_OK && reply.status_code == 404) {
        exit_code = replace_hive_table(client, name, &is_dry_hive);
        if (exit_code == CLI_OK && !is_dry_hive)
            exit_code = client_call(client, "GET", path, STR(""), &reply);
    }
    if (exit_code != CLI_OK || is_dry_hive)
        return exit_code;
    if (reply.status_code != 200)
        return verb_refused(client, "GET", path, &reply, name, "tables");
    const struct json *properties = json_get(json_get(reply.json, "metadata"), "properties");
    *out_follows_hudi = json_get(properties, HUDI_FOLLOWED) != NULL;
    /* The command may be repeated, and then must not give the table a Delta log. */
    bool is_done =
        json_get(properties, FOREIGN_ADOPTED) != NULL && delta_mode_of(properties) == DELTA_OFF;
    if (*out_follows_hudi || is_done)
        return CLI_OK;
    exit_code = set_zone(client, name, properties);
    return exit_code == CLI_OK ? set_writers(client, name, "catalog") : exit_code;
}

int cli_table_adopt(struct cli *cli)
{
    const struct table_task of_hudi = {CATALOG_HUDI_ADOPT, .is_quiet = cli->dry_run};
    const struct json *made = NULL;
    struct client client;
    struct name name;
    bool follows_hudi = false;
    int exit_code = verb_begin(cli, true, &name, &client);

    if (exit_code != CLI_OK)
        return exit_code;
    remote_wait_long(&client.remote);
    struct long_request *progress = long_request_begin(cli, &client.remote, &name);
    exit_code = adopt(&client, &name, &follows_hudi);
    long_request_end(progress);
    client_close(&client);
    if (exit_code == CLI_OK && follows_hudi)
        exit_code = table_task_run(cli, &of_hudi, &made);
    if (exit_code != CLI_OK || (made != NULL && cli->format != CLI_TABLE && !cli->dry_run))
        return exit_code;
    return print_done(cli, "adopted table", cli->args->words[0]);
}

int cli_table_release(struct cli *cli)
{
    struct client client;
    struct name name;
    int exit_code = verb_begin(cli, true, &name, &client);

    if (exit_code != CLI_OK)
        return exit_code;
    remote_wait_long(&client.remote);
    struct long_request *progress = long_request_begin(cli, &client.remote, &name);
    exit_code = set_writers(&client, &name, "path");
    long_request_end(progress);
    client_close(&client);
    return exit_code == CLI_OK ? print_done(cli, "released table", cli->args->words[0]) : exit_code;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_delta.c - tarn table adopt and release: each sets the property that says who writes the
 * table's Delta log.
 */
#include "cli/args.h"
#include "cli/verb.h"
#include "table/delta/properties.h"

#include <poll.h>

enum { PAUSE_MS = 250, WAIT_MS_MAX = 30 * 1000, TELL_MS = 5000 };

/* 409: the table has not followed its log to the end yet. */
static int commit(struct client *client, const struct name *name, struct str body)
{
    struct cli *cli = client->cli;
    struct str path = client_object_path(client, name, "tables");
    struct reply reply;

    for (uint64_t waited_ms = 0;; waited_ms += PAUSE_MS) {
        int exit_code = client_call(client, "POST", path, body, &reply);
        if (exit_code != CLI_OK || reply.status_code == 200)
            return exit_code;
        if (reply.status_code != 409 || waited_ms >= WAIT_MS_MAX)
            return verb_refused(client, "POST", path, &reply, name, "tables");
        if (waited_ms % TELL_MS == TELL_MS - PAUSE_MS)
            fputs("waiting until the table has followed its log; `tarn job tasks` shows the task "
                  "follow-delta-log\n",
                  cli->err);
        (void)poll(NULL, 0, PAUSE_MS);
    }
}

static int set_writers(struct cli *cli, const char *writers, const char *action)
{
    struct str body =
        arena_printf(cli->arena,
                     "{\"requirements\":[],\"updates\":[{\"action\":\"set-properties\","
                     "\"updates\":{\"" DELTA_ENABLED "\":\"true\",\"" DELTA_WRITERS "\":\"%s\"}}]}",
                     writers);
    struct client client;
    struct name name;
    int exit_code = verb_begin(cli, true, &name, &client);

    if (exit_code != CLI_OK)
        return exit_code;
    remote_wait_long(&client.remote);
    exit_code = cli->dry_run ? verb_look(&client, &name, "tables") : commit(&client, &name, body);
    client_close(&client);
    return exit_code == CLI_OK ? print_done(cli, action, cli->args->words[0]) : exit_code;
}

int cli_table_adopt(struct cli *cli)
{
    return set_writers(cli, "catalog", "adopted table");
}

int cli_table_release(struct cli *cli)
{
    return set_writers(cli, "path", "released table");
}

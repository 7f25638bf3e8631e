/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_auth.c - tarn auth: the first administrator, and the switch of access control.
 *
 * Whoever can write to a node's data folder may become an administrator. The proof is the file
 * bootstrap.token there. The node writes it while there is no administrator. Later this command
 * writes it, and the node accepts it once.
 */
#include "base/hex.h"
#include "cli/access/bearer.h"
#include "cli/access/destination.h"
#include "cli/access/login.h"
#include "cli/args.h"
#include "cli/client.h"
#include "cli/machine.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { RANDOM_BYTES = 32 };
#define BOOTSTRAP "tarn_bootstrap_"
#define RECOVERY "tarn_recovery_"

struct proof {
    const char *token;
    const char *written; /* the file that this command has made, or NULL */
};

/* --- init --- */

static status no_access(const char *action, const char *path, struct diag *diag)
{
    status failed = FAIL(diag, INVALID, "could not %s %s: %s", action, path, machine_errno_text());
    (void)FAIL(diag, INVALID, "run this on the node's machine, as the owner of its data folder");
    return failed;
}

/* The file gets the folder's owner, since the node may run as another user than this command. */
static status write_recovery(struct cli *cli, const char *path, const struct stat *folder,
                             struct diag *diag, struct proof *out)
{
    unsigned char bytes[RANDOM_BYTES];
    cli->env->ops->random(cli->env, bytes, sizeof bytes);
    struct str hex = hex_encode(cli->arena, bytes, sizeof bytes);
    struct str token = arena_printf(cli->arena, RECOVERY "%.*s", STR_ARG(hex));
    if (hex.data == NULL || token.data == NULL)
        return NO_MEMORY(diag);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return no_access("create", path, diag);
    *out = (struct proof){token.data, path};
    bool is_done =
        (folder->st_uid == geteuid() || fchown(fd, folder->st_uid, folder->st_gid) == 0) &&
        dprintf(fd, "%s\n", token.data) == (int)token.size + 1;
    status result = is_done ? OK : no_access("write", path, diag);
    (void)close(fd);
    return result;
}

static status proof_of_folder(struct cli *cli, const char *data, struct diag *diag,
                              struct proof *out)
{
    struct stat folder;
    struct str file = arena_printf(cli->arena, "@%s/bootstrap.token", data);
    if (file.data == NULL)
        return NO_MEMORY(diag);
    const char *path = file.data + 1;
    if (stat(data, &folder) != 0)
        return no_access("open", data, diag);
    bool is_readable = access(path, R_OK) == 0;
    if (!is_readable && errno != ENOENT)
        return no_access("read", path, diag);
    if (!is_readable)
        return cli->dry_run ? OK : write_recovery(cli, path, &folder, diag, out);
    if (is_ok(bearer_read(cli->arena, file.data, NULL, &out->token)) &&
        (str_starts(str_from(out->token), STR(BOOTSTRAP)) ||
         str_starts(str_from(out->token), STR(RECOVERY))))
        return OK;
    status failed = FAIL(diag, INVALID, "%s contains no token of tarn", path);
    (void)FAIL(diag, INVALID, "remove the file, and run this command again");
    return failed;
}

static status find_proof(struct cli *cli, struct diag *diag, struct proof *out)
{
    const char *token = args_get(cli->args, "token");
    const char *data = destination_given(cli, "data", "TARN_DATA");
    if (token != NULL ? args_has(cli->args, "data") : data == NULL) {
        status failed = FAIL(diag, USAGE, "`tarn auth init` needs either --data or --token");
        (void)FAIL(diag, USAGE,
                   "give --data with the node's data folder, or --token with the text of "
                   "bootstrap.token in that folder");
        return failed;
    }
    if (token != NULL)
        return bearer_read(cli->arena, token, diag, &out->token);
    if (destination_is_private(client_uri(cli)))
        return proof_of_folder(cli, data, diag, out);
    status failed =
        FAIL(diag, USAGE, "cannot send the folder's token over plain http to %s", client_uri(cli));
    (void)FAIL(diag, USAGE, "use https or a loopback address in --uri, or give --token");
    return failed;
}

static int send_init(struct cli *cli, const char *token, const char *name, struct reply *out)
{
    struct json_writer w;
    struct buf body;
    if (cli->dry_run)
        return client_manage_as(cli, NULL, "GET", STR("/access"), STR(""), NULL, out);
    buf_init(&body, cli->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_cstr(&w, "name", name);
    jw_put_bool(&w, "enabled", !args_has(cli->args, "later"));
    jw_end(&w);
    return client_manage_as(
        cli, token, "POST", STR("/access/init"), buf_view(&body),
        "give the data folder of the node that --uri points to: `tarn auth init "
        "--data DIR --uri URI`",
        out);
}

/* The token is printed already, so a profile that cannot be stored is no failure. */
static void keep_token(struct cli *cli, const struct json *answer)
{
    struct diag diag = {.count = 0};
    struct profile profile = login_profile(cli);
    profile.token = arena_copy(cli->arena, json_text(answer, "token")).data;
    profile.user = arena_copy(cli->arena, json_text(answer, "user")).data;
    status stored = destination_is_private(profile.uri)
                        ? login_store(cli, &profile, &diag)
                        : FAIL(&diag, INVALID, "the address uses plain http to another machine");
    fputs("note: ", cli->err);
    print_safe(cli->err, json_text(answer, "user"));
    fputs(" is an administrator. Keep its token: it is not shown again.\n", cli->err);
    if (is_ok(stored))
        fprintf(cli->err, "note: the current profile is '%s'; it has the token.\n", profile.name);
    else
        fprintf(cli->err, "note: no profile has the token, so put it into TARN_TOKEN: %s\n",
                diag_message(&diag, stored.code));
    /* A recovery leaves access control on or off, whatever the request says. */
    fputs(client_is_controlled(cli) ? "note: access control is on.\n"
                                    : "note: access control is off; `tarn auth on` turns it on.\n",
          cli->err);
}

int cli_auth_init(struct cli *cli)
{
    const char *name = args_has(cli->args, "name") ? args_get(cli->args, "name") : "admin";
    struct diag diag = {.count = 0};
    struct proof proof = {.token = NULL};
    struct reply reply = {.json = NULL};
    status found = find_proof(cli, &diag, &proof);
    int exit_code = is_ok(found) ? send_init(cli, proof.token, name, &reply)
                                 : print_status(cli, found, &diag, NULL);
    if (proof.written != NULL)
        (void)unlink(proof.written);
    if (exit_code != CLI_OK)
        return exit_code;
    if (cli->dry_run)
        return print_done(cli, "created the administrator", name);
    exit_code = reply_print_token(cli, &reply);
    if (exit_code == CLI_OK)
        keep_token(cli, reply.json);
    return exit_code;
}

/* --- on and off --- */

int cli_auth_status(struct cli *cli)
{
    struct reply reply;
    int exit_code = client_manage_as(cli, NULL, "GET", STR("/access"), STR(""), NULL, &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    if (cli->format == CLI_JSON) {
        print_json(cli, reply.body);
        return CLI_OK;
    }
    fprintf(cli->out, "access control is %s\n",
            json_bool_or(reply.json, "enabled", false) ? "on" : "off");
    if (!json_bool_or(reply.json, "initialized", false))
        fputs("there is no administrator; `tarn auth init --data DIR` creates one\n", cli->out);
    return CLI_OK;
}

static int turn(struct cli *cli, bool is_on)
{
    struct reply reply;
    struct str body = is_on ? STR("{\"enabled\":true}") : STR("{\"enabled\":false}");
    int exit_code = cli->dry_run ? client_manage(cli, "GET", STR("/access"), STR(""), &reply)
                                 : client_manage(cli, "POST", STR("/access"), body, &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    if (!cli->dry_run && !is_on && json_bool_or(reply.json, "enabled", false))
        return print_problem(cli, CLI_CONFLICT, "access control stays on",
                             "the node runs with --auth", "start the nodes without --auth");
    return print_done(cli, is_on ? "turned on" : "turned off", "access control");
}

int cli_auth_on(struct cli *cli)
{
    return turn(cli, true);
}

int cli_auth_off(struct cli *cli)
{
    return turn(cli, false);
}

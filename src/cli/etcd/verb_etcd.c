/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_etcd.c - tarn etcd: `tarn serve` for scripts, units and manifests that were written for
 * etcd.
 */
#include "cli/etcd/etcd_flags.h"
#include "cli/print.h"
#include "cli/verbs/serve.h"
#include "io/net/tls_cert.h"
#include "server/api/etcd/operations/etcd_operations.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

char **cli_etcd_words(char **argv)
{
    struct str program = str_from(argv[0]);
    if (str_is(program, "etcd") || str_ends(program, STR("/etcd")))
        return argv + 1;
    return argv[0] != NULL && str_is(str_from(argv[1]), "etcd") ? argv + 2 : NULL;
}

static bool has_entry(struct cli *cli, const char *folder, const char *name)
{
    const char *path = arena_printf(cli->arena, "%s/%s", folder, name).data;
    return path != NULL && access(path, F_OK) == 0;
}

/* Clients would take an empty key space for the truth. */
static status check_folder(struct cli *cli, const char *folder, struct diag *diag)
{
    if (!has_entry(cli, folder, "member"))
        return OK;
    status failed =
        FAIL(diag, USAGE, "%s has etcd's data, which tarn does not serve as it is", folder);
    (void)FAIL(diag, USAGE,
               "start with another --data-dir, then run `tarn import --uri CLIENT-URL --from-etcd` "
               "with a snapshot or with member/snap/db (docs/guides/replace-etcd.md)");
    return failed;
}

static status write_secret(const char *path, struct str text, struct diag *diag)
{
    int fd = path == NULL ? -1 : open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    bool is_written = fd >= 0 && write(fd, text.data, text.size) == (ssize_t)text.size;
    int error = errno;
    if (fd >= 0)
        (void)close(fd);
    return is_written ? OK
                      : FAIL(diag, IO, "could not write the certificate of --auto-tls: %s",
                             strerrordesc_np(error));
}

/* No client verifies it, so each start makes a new one. */
static status make_certificate(struct cli *cli, struct server_config *server, struct diag *diag)
{
    const struct tls_cert_node node = {.name = server->node_name, .days = TLS_CERT_CA_DAYS};
    uint64_t now_s = cli->env->ops->wall_ns(cli->env) / 1000000000;
    struct tls_pair authority;
    struct tls_pair own;
    TRY(tls_cert_make_ca(cli->arena, "tarn", now_s, TLS_CERT_CA_DAYS, diag, &authority));
    TRY(tls_cert_make_node(cli->arena, &authority, &node, now_s, diag, &own));
    TRY(cli->env->ops->mkdir(cli->env, server->data_dir, diag));
    server->tls.cert = arena_printf(cli->arena, "%s/auto-tls.crt", server->data_dir).data;
    server->tls.key = arena_printf(cli->arena, "%s/auto-tls.key", server->data_dir).data;
    TRY(write_secret(server->tls.cert, own.cert_pem, diag));
    return write_secret(server->tls.key, own.key_pem, diag);
}

static status configure(struct cli *cli, struct etcd_flags *flags, struct settings *settings)
{
    TRY(etcd_flags_sort_out(flags));
    TRY(settings_load(cli, flags->diag, settings));
    TRY(etcd_settings_apply(flags, settings));
    TRY(check_folder(cli, settings->server.data_dir, flags->diag));
    return flags->makes_certificate ? make_certificate(cli, &settings->server, flags->diag) : OK;
}

int cli_etcd(struct cli *cli)
{
    struct diag diag = {.count = 0};
    struct etcd_flags flags;
    struct settings *settings = ARENA_NEW(cli->arena, struct settings);
    char **words = cli_etcd_words(cli->argv);
    if (settings == NULL)
        return CLI_FAILURE;
    if (words == NULL)
        return print_problem(cli, CLI_USAGE, "`etcd` must be the first word", NULL, NULL);
    status result = etcd_flags_read(cli->arena, words, &diag, &flags);
    if (is_ok(result) && etcd_flag_is_on(&flags, "help")) {
        etcd_flags_print(cli->out);
        return CLI_OK;
    }
    if (is_ok(result) && etcd_flag_is_on(&flags, "version")) {
        fputs("etcd Version: " ETCD_VERSION "\ntarn Version: " TARN_VERSION "\n", cli->out);
        return CLI_OK;
    }
    if (is_ok(result))
        result = configure(cli, &flags, settings);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    const struct serve_as_etcd as_etcd = {buf_view(&flags.ignored)};
    return serve_run(cli, settings, &as_etcd);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_export.c - tarn export: registers this catalog's tables and views in another one, or writes
 * a list that `tarn import --from-list` reads.
 */
#include "cli/access/bearer.h"
#include "cli/args.h"
#include "cli/client.h"
#include "cli/import/import.h"

static status open_other(struct cli *cli, struct diag *diag, struct remote *out)
{
    struct remote_options options = {
        .uri = args_get(cli->args, "to-rest"),
        .warehouse = args_get(cli->args, "to-warehouse"),
        .token = args_or_env(cli->args, "to-token", "TARN_TO_TOKEN"),
        .credential = args_or_env(cli->args, "to-credential", "TARN_TO_CREDENTIAL")};
    TRY(bearer_secret(cli->arena, options.token, diag, &options.token));
    TRY(bearer_secret(cli->arena, options.credential, diag, &options.credential));
    return remote_open(cli->arena, &options, diag, out);
}

static status export_all(struct cli *cli, struct import_run *run, struct remote *own,
                         struct remote *other, struct diag *diag)
{
    const char *list = args_get(cli->args, "to-list");
    bool to_rest = args_has(cli->args, "to-rest");
    if ((list != NULL) == to_rest)
        return FAIL(diag, USAGE, "say where to: either --to-rest or --to-list");
    TRY(import_open_own(cli, diag, own));
    run->source = own;
    if (to_rest) {
        TRY(open_other(cli, diag, other));
        run->target = other;
    }
    TRY(import_from_rest(run->plan, own, diag));
    TRY(import_execute(run, diag));
    return list == NULL || run->dry_run ? OK : import_write_list(run->plan, list, diag);
}

int cli_export(struct cli *cli)
{
    struct import_plan plan = {.arena = cli->arena, .is_export = true};
    struct import_run run;
    struct remote own = {.http = NULL};
    struct remote other = {.http = NULL};
    struct diag diag = {.count = 0};
    status result = import_read_flags(cli, &plan, &run, &diag);
    if (is_ok(result))
        result = export_all(cli, &run, &own, &other, &diag);
    remote_close(&own);
    remote_close(&other);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    /* A list on standard output is the answer, so the report goes elsewhere. */
    const char *list = args_get(cli->args, "to-list");
    struct cli beside = *cli;
    beside.out = cli->err;
    beside.color_out = cli->color_err;
    if (list != NULL && strcmp(list, "-") == 0 && !run.dry_run)
        run.cli = &beside;
    return import_report(&run, "export");
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_export.c - tarn export: registers this catalog's tables and views in another one, or writes
 * a list that `tarn import --from-list` reads. Their files stay until `tarn warehouse take-over`.
 */
#include "cli/access/bearer.h"
#include "cli/args.h"
#include "cli/client.h"
#include "cli/import/import.h"

enum { MARKED_AT_ONCE = 500 };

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

static status plan_export(struct cli *cli, struct import_run *run, struct remote *own,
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
    return import_from_rest(run->plan, own, diag);
}

static status write_marks(struct cli *cli, const struct import_plan *plan, size_t from,
                          struct diag *diag, struct buf *out)
{
    struct json_writer w;
    struct name name;
    buf_init(out, cli->arena, SIZE_MAX);
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_array(&w, "tables");
    for (size_t i = from; i < u64_min(from + MARKED_AT_ONCE, plan->count); i++) {
        if (plan->items[i].kind != CATALOG_OBJECT_TABLE || plan->items[i].outcome != IMPORT_PENDING)
            continue;
        TRY(name_parse_object(cli->arena, plan->items[i].source, diag, &name));
        jw_object(&w);
        client_write_name(&w, &name, "name");
        jw_end(&w);
    }
    jw_end(&w);
    jw_end(&w);
    return buf_finish(out, "the exported tables", diag);
}

/* The marks come first, so that an interrupted export leaves no table unprotected. */
static int mark_tables(struct cli *cli, const struct import_plan *plan)
{
    const char *warehouse = client_warehouse_given(cli);
    int exit_code = warehouse != NULL ? CLI_OK : client_warehouse(cli, &warehouse);
    struct buf path, body;
    if (exit_code != CLI_OK)
        return exit_code;
    buf_init(&path, cli->arena, SIZE_MAX);
    buf_str(&path, STR("/warehouse/"));
    name_write_encoded(&path, (struct str){warehouse, strcspn(warehouse, "@")});
    buf_str(&path, STR("/export"));
    for (size_t at = 0; at < plan->count && exit_code == CLI_OK; at += MARKED_AT_ONCE) {
        struct diag diag = {.count = 0};
        struct reply reply;
        status written = write_marks(cli, plan, at, &diag, &body);
        exit_code = is_ok(written)
                        ? client_manage(cli, "POST", buf_view(&path), buf_view(&body), &reply)
                        : print_status(cli, written, &diag, NULL);
    }
    return exit_code;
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
        result = plan_export(cli, &run, &own, &other, &diag);
    int exit_code = is_ok(result) && !run.dry_run ? mark_tables(cli, &plan) : CLI_OK;
    if (is_ok(result) && exit_code == CLI_OK)
        result = import_execute(&run, &diag);
    remote_close(&own);
    remote_close(&other);
    if (exit_code != CLI_OK)
        return exit_code;
    const char *list = args_get(cli->args, "to-list");
    if (is_ok(result) && list != NULL && !run.dry_run)
        result = import_write_list(&plan, list, &diag);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    /* A list on standard output is the answer, so the report goes elsewhere. */
    struct cli beside = *cli;
    beside.out = cli->err;
    beside.color_out = cli->color_err;
    if (list != NULL && strcmp(list, "-") == 0 && !run.dry_run)
        run.cli = &beside;
    return import_report(&run, "export");
}

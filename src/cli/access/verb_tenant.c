/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_tenant.c - tarn tenant.
 */
#include "cli/access/scope.h"
#include "cli/args.h"
#include "cli/client.h"

int cli_tenant_ls(struct cli *cli)
{
    static const char *const titles[] = {"name", "warehouses"};
    struct print_table table;
    struct reply reply;
    const struct json *tenant;
    int exit_code = client_manage(cli, "GET", STR("/access/tenants"), STR(""), &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    const struct json *tenants = json_get(reply.json, "tenants");
    if (cli->format == CLI_JSON && tenants != NULL) {
        print_json_value(cli, tenants);
        return CLI_OK;
    }
    print_table_init(&table, cli, titles, COUNTOF(titles));
    for (struct json_iter iter = json_iter(tenants); json_next(&iter, NULL, &tenant);) {
        const struct str cells[] = {json_text(tenant, "name"),
                                    reply_list(cli->arena, tenant, "warehouses")};
        print_table_row(&table, cells);
    }
    return print_table_end(&table);
}

/* `tenant` or `warehouse` may be NULL. */
static int change(struct cli *cli, const char *action, const char *tenant, const char *warehouse,
                  const char *done)
{
    struct json_writer w;
    struct reply reply;
    struct buf body;
    buf_init(&body, cli->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_bool(&w, "dry-run", cli->dry_run);
    jw_put_array(&w, "changes");
    jw_object(&w);
    jw_put_cstr(&w, "action", action);
    if (tenant != NULL)
        jw_put_cstr(&w, "tenant", tenant);
    if (warehouse != NULL) {
        jw_key(&w, "on");
        scope_write(&w, &(struct scope){SCOPE_WAREHOUSE, .warehouse = str_from(warehouse)});
    }
    jw_end(&w);
    jw_end(&w);
    jw_end(&w);
    int exit_code = client_manage(cli, "POST", STR("/access/changes"), buf_view(&body), &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    return print_done(cli,
                      json_u64_or(reply.json, "changed", 0) > 0 ? done : "nothing to change for",
                      warehouse != NULL ? warehouse : tenant);
}

int cli_tenant_create(struct cli *cli)
{
    return change(cli, "create-tenant", cli->args->words[0], NULL, "created tenant");
}

int cli_tenant_drop(struct cli *cli)
{
    int exit_code = CLI_OK;
    if (!print_confirm(cli, "drop, for ever, the tenant", cli->args->words[0], &exit_code))
        return exit_code;
    return change(cli, "drop-tenant", cli->args->words[0], NULL, "dropped tenant");
}

int cli_tenant_add(struct cli *cli)
{
    return change(cli, "set-tenant", cli->args->words[0], cli->args->words[1],
                  "gave the tenant the warehouse");
}

int cli_tenant_release(struct cli *cli)
{
    return change(cli, "set-tenant", NULL, cli->args->words[0],
                  "took from its tenant the warehouse");
}

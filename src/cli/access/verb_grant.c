/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_grant.c - tarn grant, tarn forbid, tarn revoke and tarn access managed.
 */
#include "cli/access/change.h"
#include "cli/access/moment.h"
#include "cli/args.h"
#include "cli/client.h"

static status read_condition(struct cli *cli, struct diag *diag, struct condition *out)
{
    const char *network = args_get(cli->args, "network");
    const char *property = args_get(cli->args, "if-property");
    TRY(moment_of_flag(cli, "from", false, diag, &out->from_ms));
    TRY(moment_of_flag(cli, "until", false, diag, &out->until_ms));
    if (args_has(cli->args, "until") && out->until_ms <= out->from_ms)
        return FAIL(diag, USAGE, "--until must be later than --from");
    if (network != NULL)
        TRY(statement_parse_network(cli->arena, str_from(network), diag, out));
    return property == NULL ? OK : statement_parse_property(str_from(property), diag, out);
}

/* PRIVILEGES on KIND [NAME] to|from SUBJECT */
static status read_change(struct cli *cli, struct scope *on, struct change *change,
                          struct diag *diag)
{
    const struct args *args = cli->args;
    struct statement *statement = &change->statement;
    bool gives = change->action == CHANGE_GRANT || change->action == CHANGE_FORBID;
    size_t link = args->word_count - 2;
    if (strcmp(args->words[link], gives ? "to" : "from") != 0)
        return statement_misspelled(cli,
                                    gives ? "the command must end with `to SUBJECT`"
                                          : "the command must end with `from SUBJECT`",
                                    diag);
    TRY(statement_parse_on(cli, 1, link, diag, on));
    statement->on = on;
    statement->subject = statement_subject(cli->arena, str_from(args->words[link + 1]));
    statement->has_option = args_has(args, "grant-option");
    statement->is_forbid = change->action == CHANGE_FORBID || change->action == CHANGE_UNFORBID;
    change->is_unconditional = args_has(args, "unconditional");
    TRY(read_condition(cli, diag, &statement->condition));
    bool has_condition = !condition_is_empty(&statement->condition);
    if (change->is_unconditional && has_condition)
        return FAIL(diag, USAGE, "give either --unconditional or a condition, but not both");
    if (strcmp(args->words[0], "all") != 0)
        return statement_parse_privileges(str_from(args->words[0]), diag, &statement->privileges);
    if (change->action == CHANGE_REVOKE) {
        change->action = CHANGE_REVOKE_ALL;
        if (has_condition || change->is_unconditional || statement->has_option)
            return FAIL(diag, USAGE,
                        "`all` revokes every grant, whatever its condition. To revoke one grant, "
                        "name its privileges");
        return OK;
    }
    if (statement->is_forbid) {
        statement->privileges = statement_all_privileges(on);
        return OK;
    }
    status failed = FAIL(diag, USAGE, "`all` is only for forbidding and revoking");
    (void)FAIL(diag, USAGE, "name the privileges; `own` includes all of them");
    return failed;
}

static int run(struct cli *cli, enum change_action action)
{
    struct change change = {.action = action};
    struct diag diag = {.count = 0};
    struct scope on;
    status result = read_change(cli, &on, &change, &diag);
    return is_ok(result) ? change_make(cli, &change, 1) : print_status(cli, result, &diag, NULL);
}

int cli_grant(struct cli *cli)
{
    return run(cli, CHANGE_GRANT);
}

int cli_forbid(struct cli *cli)
{
    return run(cli, CHANGE_FORBID);
}

int cli_revoke(struct cli *cli)
{
    return run(cli, args_has(cli->args, "forbid") ? CHANGE_UNFORBID : CHANGE_REVOKE);
}

int cli_access_managed(struct cli *cli)
{
    struct str state = str_from(cli->args->words[1]);
    struct diag diag = {.count = 0};
    struct scope on;
    status result = str_is(state, "on") || str_is(state, "off")
                        ? scope_parse(cli->arena, STR("namespace"), str_from(cli->args->words[0]),
                                      str_from(client_warehouse_given(cli)), &diag, &on)
                        : statement_misspelled(cli, "the last word is neither on nor off", &diag);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    const struct change change = {.action = str_is(state, "on") ? CHANGE_MANAGE : CHANGE_UNMANAGE,
                                  .statement.on = &on};
    return change_make(cli, &change, 1);
}

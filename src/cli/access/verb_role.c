/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_role.c - tarn role.
 */
#include "cli/access/change.h"
#include "cli/args.h"
#include "cli/client.h"

/* The first argument, which may begin with "role:". */
static struct str role_name(const struct cli *cli)
{
    struct str name = str_from(cli->args->words[0]);
    return str_starts(name, STR("role:")) ? str_from_pos(name, strlen("role:")) : name;
}

int cli_role_ls(struct cli *cli)
{
    static const char *const titles[] = {"name", "members"};
    struct print_table table;
    struct reply reply;
    const struct json *role;
    int exit_code = client_manage(cli, "GET", STR("/access/roles"), STR(""), &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    const struct json *roles = json_get(reply.json, "roles");
    if (cli->format == CLI_JSON && roles != NULL) {
        print_json_value(cli, roles);
        return CLI_OK;
    }
    print_table_init(&table, cli, titles, COUNTOF(titles));
    for (struct json_iter iter = json_iter(roles); json_next(&iter, NULL, &role);) {
        const struct str cells[] = {json_text(role, "name"),
                                    reply_list(cli->arena, role, "members")};
        print_table_row(&table, cells);
    }
    return print_table_end(&table);
}

int cli_role_create(struct cli *cli)
{
    const struct change change = {.action = CHANGE_CREATE_ROLE, .role = role_name(cli)};
    return change_make(cli, &change, 1);
}

int cli_role_drop(struct cli *cli)
{
    const struct change change = {.action = CHANGE_DROP_ROLE, .role = role_name(cli)};
    int exit_code = CLI_OK;
    if (!print_confirm(cli, "drop, with its grants, the role", change.role.data, &exit_code))
        return exit_code;
    return change_make(cli, &change, 1);
}

static int change_members(struct cli *cli, enum change_action action)
{
    size_t count = cli->args->word_count - 1;
    struct change *changes = ARENA_ARRAY(cli->arena, struct change, count);
    if (changes == NULL)
        return print_problem(cli, CLI_FAILURE, "memory is exhausted", NULL, NULL);
    for (size_t i = 0; i < count; i++) {
        changes[i] = (struct change){.action = action, .role = role_name(cli)};
        changes[i].statement.subject =
            statement_subject(cli->arena, str_from(cli->args->words[i + 1]));
    }
    return change_make(cli, changes, count);
}

int cli_role_add(struct cli *cli)
{
    return change_members(cli, CHANGE_ADD_MEMBER);
}

int cli_role_remove(struct cli *cli)
{
    return change_members(cli, CHANGE_REMOVE_MEMBER);
}

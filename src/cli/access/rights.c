/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rights.c - the list of facts, and how it is fetched from a server.
 */
#include "cli/access/rights.h"

#include "cli/client.h"

#include <stdlib.h>

status rights_add(struct rights *rights, struct arena *arena, const struct change *fact,
                  struct diag *diag)
{
    if (!ARENA_GROW(arena, rights->facts, rights->count, rights->capacity))
        return FAIL(diag, NOMEM, "the grants do not fit into memory");
    rights->facts[rights->count++] = *fact;
    return OK;
}

int rights_compare(const struct change *a, const struct change *b)
{
    int order = (int)a->action - (int)b->action;
    if (order == 0)
        order = str_cmp(a->role, b->role);
    if (order == 0 && a->statement.on != NULL)
        order = scope_compare(a->statement.on, b->statement.on);
    return order != 0 ? order : str_cmp(a->statement.subject, b->statement.subject);
}

static int compare_fully(const void *left, const void *right)
{
    const struct statement *a = &((const struct change *)left)->statement;
    const struct statement *b = &((const struct change *)right)->statement;
    int order = rights_compare(left, right);
    if (order == 0)
        order = statement_compare_conditions(&a->condition, &b->condition);
    return order != 0 ? order : (int)a->has_option - (int)b->has_option;
}

void rights_sort(struct rights *rights)
{
    size_t kept = 0;
    if (rights->count == 0)
        return;
    qsort(rights->facts, rights->count, sizeof *rights->facts, compare_fully);
    for (size_t i = 1; i < rights->count; i++) {
        if (compare_fully(&rights->facts[kept], &rights->facts[i]) == 0)
            rights->facts[kept].statement.privileges |= rights->facts[i].statement.privileges;
        else
            rights->facts[++kept] = rights->facts[i];
    }
    rights->count = kept + 1;
}

bool rights_has_role(const struct rights *rights, struct str role)
{
    const struct change key = {.action = CHANGE_CREATE_ROLE, .role = role};
    return rights->count > 0 &&
           bsearch(&key, rights->facts, rights->count, sizeof key, compare_fully) != NULL;
}

struct str rights_role_of(struct str subject)
{
    return str_starts(subject, STR("role:")) ? str_from_pos(subject, strlen("role:")) : STR("");
}

/* --- from a server --- */

static status add_roles(struct arena *arena, const struct json *roles, struct rights *rights,
                        struct diag *diag)
{
    const struct json *role;
    const struct json *member;
    for (struct json_iter iter = json_iter(roles); json_next(&iter, NULL, &role);) {
        struct change fact = {.action = CHANGE_CREATE_ROLE, .role = json_text(role, "name")};
        struct json_iter members = json_iter(json_get(role, "members"));
        TRY(rights_add(rights, arena, &fact, diag));
        fact.action = CHANGE_ADD_MEMBER;
        while (json_next(&members, NULL, &member))
            if (json_as_str(member, &fact.statement.subject))
                TRY(rights_add(rights, arena, &fact, diag));
    }
    return OK;
}

static status add_grants(struct arena *arena, const struct json *answer, struct rights *rights,
                         struct diag *diag)
{
    const struct json *item;
    struct json_iter iter = json_iter(json_get(answer, "grants"));
    while (json_next(&iter, NULL, &item)) {
        struct change fact = {.role = STR("")};
        TRY(statement_read(arena, item, diag, &fact.statement));
        fact.action = fact.statement.is_forbid ? CHANGE_FORBID : CHANGE_GRANT;
        TRY(rights_add(rights, arena, &fact, diag));
    }
    iter = json_iter(json_get(answer, "managed"));
    while (json_next(&iter, NULL, &item)) {
        struct scope *on = ARENA_NEW(arena, struct scope);
        const struct change fact = {.action = CHANGE_MANAGE, .statement.on = on};
        if (on == NULL)
            return FAIL(diag, NOMEM, "the grants do not fit into memory");
        TRY(scope_read(item, diag, on));
        TRY(rights_add(rights, arena, &fact, diag));
    }
    return OK;
}

int rights_fetch(struct cli *cli, struct rights *out)
{
    struct diag diag = {.count = 0};
    struct reply roles;
    struct reply grants;
    *out = (struct rights){.count = 0};
    int exit_code = client_manage(cli, "GET", STR("/access/roles"), STR(""), &roles);
    if (exit_code == CLI_OK)
        exit_code = client_manage(cli, "POST", STR("/access/grants"), STR("{}"), &grants);
    if (exit_code != CLI_OK)
        return exit_code;
    status result = add_roles(cli->arena, json_get(roles.json, "roles"), out, &diag);
    if (is_ok(result))
        result = add_grants(cli->arena, grants.json, out, &diag);
    rights_sort(out);
    return is_ok(result) ? CLI_OK : print_status(cli, result, &diag, NULL);
}

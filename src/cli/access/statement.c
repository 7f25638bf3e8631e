/* SPDX-License-Identifier: Apache-2.0 */
/*
 * statement.c - privileges, subjects and conditions; statements from the server, and their table.
 */
#include "cli/access/statement.h"

#include "base/suggest.h"
#include "cli/access/moment.h"
#include "cli/args.h"
#include "cli/client.h"

#include <arpa/inet.h>

/* --- privileges --- */

static const char *const privilege_names[] = {
#define PRIVILEGE(NAME, name, bit, ...) [bit] = #name,
#include "state/access/privileges.def"
#undef PRIVILEGE
};

uint32_t statement_privilege(struct str name)
{
    for (size_t i = 0; i < COUNTOF(privilege_names); i++)
        if (str_is(name, privilege_names[i]))
            return UINT32_C(1) << i;
    return 0;
}

static status unknown_privilege(struct str name, struct diag *diag)
{
    struct suggest near = suggest_for(name);
    for (size_t i = 0; i < COUNTOF(privilege_names); i++)
        suggest_offer(&near, str_from(privilege_names[i]));
    status failed = FAIL(diag, USAGE, "there is no privilege '%.*s'", STR_ARG(name));
    if (near.best.data != NULL)
        (void)FAIL(diag, USAGE, "did you mean '%.*s'?", STR_ARG(near.best));
    else
        (void)FAIL(diag, USAGE, "`tarn help grant` lists the privileges");
    return failed;
}

status statement_parse_privileges(struct str names, struct diag *diag, uint32_t *out)
{
    struct str name;
    if (names.size == 0)
        return unknown_privilege(STR(""), diag);
    while (str_split(&names, ',', &name)) {
        uint32_t bit = statement_privilege(str_trim(name));
        if (bit == 0)
            return unknown_privilege(name, diag);
        *out |= bit;
    }
    return OK;
}

uint32_t statement_all_privileges(const struct scope *on)
{
    static const enum access_kind kinds[SCOPE_KINDS] = {[SCOPE_SERVER] = ACCESS_SERVER,
                                                        [SCOPE_KEYS] = ACCESS_KEYS,
                                                        [SCOPE_KEY] = ACCESS_KEYS,
                                                        [SCOPE_RANGE] = ACCESS_KEYS,
                                                        [SCOPE_TENANT] = ACCESS_TENANT,
                                                        [SCOPE_WAREHOUSE] = ACCESS_WAREHOUSE,
                                                        [SCOPE_NAMESPACE] = ACCESS_NAMESPACE,
                                                        [SCOPE_TABLE] = ACCESS_TABLE,
                                                        [SCOPE_VIEW] = ACCESS_VIEW};
    return privileges_of_kind(kinds[on->kind]);
}

struct str statement_privileges_text(struct arena *arena, uint32_t privileges)
{
    struct buf text;
    buf_init(&text, arena, SIZE_MAX);
    for (size_t i = 0; i < COUNTOF(privilege_names); i++)
        if ((privileges >> i & 1) != 0)
            buf_printf(&text, "%s%s", text.size > 0 ? "," : "", privilege_names[i]);
    return buf_view(&text);
}

/* --- words --- */

struct str statement_subject(struct arena *arena, struct str text)
{
    if (str_find(text, ':') >= 0 || str_is(text, "everyone"))
        return text;
    return arena_printf(arena, "user:%.*s", STR_ARG(text));
}

status statement_parse_network(struct arena *arena, struct str text, struct diag *diag,
                               struct condition *out)
{
    unsigned char address[16];
    char host[INET6_ADDRSTRLEN] = "";
    ptrdiff_t slash = str_find(text, '/');
    size_t size = slash < 0 ? text.size : (size_t)slash;
    int family = str_find(text, ':') >= 0 ? AF_INET6 : AF_INET;
    uint64_t bits_max = family == AF_INET6 ? 128 : 32;
    uint64_t bits = bits_max;
    if (size < sizeof host)
        memcpy(host, text.data, size);
    if (inet_pton(family, host, address) != 1 ||
        (slash >= 0 && !str_to_u64(str_from_pos(text, size + 1), &bits)) || bits > bits_max) {
        status failed = FAIL(diag, USAGE, "'%.*s' is not a network", STR_ARG(text));
        (void)FAIL(diag, USAGE, "write its first address and its bits: 10.0.0.0/8, fd00::/8");
        return failed;
    }
    for (uint64_t i = bits; i < bits_max; i++)
        address[i / 8] &= (unsigned char)~(0x80U >> i % 8);
    (void)inet_ntop(family, address, host, sizeof host);
    return TEXT_PRINTF(arena, out->network, diag, "%s/%u", host, (unsigned)bits);
}

status statement_parse_property(struct str text, struct diag *diag, struct condition *out)
{
    ptrdiff_t equals = str_find(text, '=');
    if (equals < 0 || !str_starts(text, STR("access."))) {
        status failed = FAIL(diag, USAGE, "'%.*s' is no condition on a property", STR_ARG(text));
        (void)FAIL(diag, USAGE, "write access.NAME=VALUE, for example access.class=public");
        return failed;
    }
    out->property = str_slice(text, 0, (size_t)equals);
    out->value = str_from_pos(text, (size_t)equals + 1);
    return OK;
}

status statement_misspelled(struct cli *cli, const char *what, struct diag *diag)
{
    const struct cli_command *command = cli->args->command;
    status failed = FAIL(diag, USAGE, "%s", what);
    (void)FAIL(diag, USAGE, "usage: tarn %s%s%s %s", command->verb, command->sub[0] == 0 ? "" : " ",
               command->sub, command->arguments);
    return failed;
}

status statement_parse_on(struct cli *cli, size_t first, size_t end, struct diag *diag,
                          struct scope *out)
{
    const char *const *words = cli->args->words + first;
    ASSERT(first < end && end <= cli->args->word_count && end - first <= 3);
    if (strcmp(words[0], "on") != 0 || end - first < 2)
        return statement_misspelled(cli, "`on KIND` is missing, or in another place", diag);
    return scope_parse(cli->arena, str_from(words[1]), str_from(end - first > 2 ? words[2] : NULL),
                       str_from(client_warehouse_given(cli)), diag, out);
}

/* --- JSON --- */

/* Skipping a part that this program does not know would make `tarn access apply` guess. */
static bool read_condition(struct arena *arena, const struct json *object, struct condition *out)
{
    struct json_iter iter = json_iter(object);
    const struct json *value;
    struct str key;
    bool is_known = true;
    while (is_known && json_next(&iter, &key, &value)) {
        struct str text = STR("");
        if (!json_as_str(value, &text))
            is_known = json_is_null(value);
        else if (str_is(key, "from") || str_is(key, "until"))
            is_known = moment_read(text, str_is(key, "from") ? &out->from_ms : &out->until_ms);
        else if (str_is(key, "network"))
            is_known = is_ok(statement_parse_network(arena, text, NULL, out));
        else if (str_is(key, "property") || str_is(key, "value"))
            *(str_is(key, "value") ? &out->value : &out->property) = text;
        else
            is_known = false;
    }
    return is_known;
}

status statement_read(struct arena *arena, const struct json *object, struct diag *diag,
                      struct statement *out)
{
    struct scope *on = ARENA_NEW(arena, struct scope);
    struct statement statement = {.is_forbid = str_is(json_text(object, "effect"), "forbid"),
                                  .has_option = json_bool_or(object, "grant-option", false),
                                  .subject = json_text(object, "subject"),
                                  .on = on};
    if (on == NULL)
        return NO_MEMORY(diag);
    TRY(scope_read(json_get(object, "on"), diag, on));
    struct str names = reply_list(arena, object, "privileges");
    if (!is_ok(statement_parse_privileges(names, NULL, &statement.privileges)) ||
        !read_condition(arena, json_get(object, "condition"), &statement.condition)) {
        status failed = FAIL(diag, INVALID, "cannot read a privilege or a condition of %.*s",
                             STR_ARG(statement.subject));
        (void)FAIL(diag, INVALID, "use the same version of tarn as the server");
        return failed;
    }
    *out = statement;
    return OK;
}

int statement_compare_conditions(const struct condition *a, const struct condition *b)
{
    if (a->from_ms != b->from_ms)
        return a->from_ms < b->from_ms ? -1 : 1;
    if (a->until_ms != b->until_ms)
        return a->until_ms < b->until_ms ? -1 : 1;
    int order = str_cmp(a->network, b->network);
    if (order == 0)
        order = str_cmp(a->property, b->property);
    return order != 0 ? order : str_cmp(a->value, b->value);
}

/* --- for people --- */

struct str statement_flags(struct arena *arena, const struct statement *statement)
{
    const struct condition *condition = &statement->condition;
    struct buf text;
    buf_init(&text, arena, SIZE_MAX);
    if (statement->has_option)
        buf_str(&text, STR(" --grant-option"));
    if (condition->from_ms != 0)
        buf_printf(&text, " --from %s", moment_text(arena, condition->from_ms).data);
    if (condition->until_ms != 0)
        buf_printf(&text, " --until %s", moment_text(arena, condition->until_ms).data);
    if (condition->network.size > 0)
        buf_printf(&text, " --network %.*s", STR_ARG(condition->network));
    if (condition->property.size > 0)
        buf_printf(&text, " --if-property %.*s=%.*s", STR_ARG(condition->property),
                   STR_ARG(condition->value));
    return str_from_pos(buf_view(&text), 1);
}

int statement_print_all(struct cli *cli, const struct json *array)
{
    static const char *const titles[] = {"effect", "subject", "privileges", "on", "flags"};
    struct json_iter iter = json_iter(array);
    struct diag diag = {.count = 0};
    struct print_table table;
    const struct json *item;
    print_table_init(&table, cli, titles, COUNTOF(titles));
    while (json_next(&iter, NULL, &item)) {
        struct statement statement;
        status result = statement_read(cli->arena, item, &diag, &statement);
        if (!is_ok(result))
            return print_status(cli, result, &diag, NULL);
        const struct str cells[] = {json_text(item, "effect"), statement.subject,
                                    statement_privileges_text(cli->arena, statement.privileges),
                                    scope_text(cli->arena, statement.on),
                                    statement_flags(cli->arena, &statement)};
        print_table_row(&table, cells);
    }
    return print_table_end(&table);
}

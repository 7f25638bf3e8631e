/* SPDX-License-Identifier: Apache-2.0 */
/*
 * change.c - writes, describes and sends changes of roles and grants.
 */
#include "cli/access/change.h"

#include "cli/args.h"
#include "cli/client.h"

static const struct {
    const char *name;   /* in the API */
    const char *wanted; /* before the change */
    const char *done;
    const char *link; /* stands before the last part */
    const char *needless;
} actions[] = {
    [CHANGE_GRANT] = {"grant", "+ grant", "granted", "to", "the grant exists already"},
    [CHANGE_FORBID] = {"forbid", "+ forbid", "forbidden", "to", "the forbid exists already"},
    [CHANGE_REVOKE] = {"revoke", "- revoke", "revoked", "from",
                       "the subject has no such grant on this very object"},
    [CHANGE_UNFORBID] = {"unforbid", "- revoke the forbid of", "revoked the forbid of", "from",
                         "the subject has no such forbid on this very object"},
    [CHANGE_REVOKE_ALL] = {"revoke-all", "- revoke all", "revoked all", "from",
                           "the subject has no grant there or below"},
    [CHANGE_MANAGE] = {"set-managed", "+ turn on managed access", "turned on managed access", "",
                       "managed access is on already"},
    [CHANGE_UNMANAGE] = {"set-managed", "- turn off managed access", "turned off managed access",
                         "", "managed access is off already"},
    [CHANGE_CREATE_ROLE] = {"create-role", "+ create", "created", "", "the role exists already"},
    [CHANGE_DROP_ROLE] = {"drop-role", "- drop", "dropped", "", "there is no such role"},
    [CHANGE_ADD_MEMBER] = {"add-member", "+ add", "added", "to", "the role has these members"},
    [CHANGE_REMOVE_MEMBER] = {"remove-member", "- remove", "removed", "from",
                              "the role has no such member"}};

static void write_change(struct json_writer *w, const struct change *change)
{
    const struct statement *statement = &change->statement;
    jw_object(w);
    jw_put_cstr(w, "action", actions[change->action].name);
    if (change->action >= CHANGE_CREATE_ROLE)
        jw_put_str(w, "role", change->role);
    jw_put_nonempty(w, "subject", statement->subject);
    if (statement->privileges != 0) {
        jw_key(w, "privileges");
        privileges_write(w, statement->privileges);
    }
    if (statement->on != NULL) {
        jw_key(w, "on");
        scope_write(w, statement->on);
    }
    if (statement->has_option)
        jw_put_bool(w, "grant-option", true);
    if (change->action == CHANGE_MANAGE || change->action == CHANGE_UNMANAGE)
        jw_put_bool(w, "managed", change->action == CHANGE_MANAGE);
    if (change->is_unconditional || !condition_is_empty(&statement->condition)) {
        jw_key(w, "condition");
        condition_write(w, &statement->condition);
    }
    jw_end(w);
}

struct str change_request(struct cli *cli, const struct change *changes, size_t count)
{
    struct json_writer w;
    struct buf body;
    buf_init(&body, cli->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_array(&w, "changes");
    for (size_t i = 0; i < count; i++)
        write_change(&w, &changes[i]);
    jw_end(&w);
    jw_put_bool(&w, "dry-run", cli->dry_run);
    jw_put_bool(&w, "as-written", args_has(cli->args, "as-written"));
    jw_end(&w);
    return buf_view(&body);
}

static struct str privileges_of(struct arena *arena, const struct statement *statement)
{
    bool is_all =
        statement->is_forbid && statement->privileges == statement_all_privileges(statement->on);
    return is_all ? STR("all") : statement_privileges_text(arena, statement->privileges);
}

/* The words after the verb. The changes differ only in their subjects. */
static struct str object_text(struct arena *arena, const struct change *changes, size_t count)
{
    const struct statement *statement = &changes[0].statement;
    const char *link = actions[changes[0].action].link;
    struct str flags = statement_flags(arena, statement);
    struct buf text;
    buf_init(&text, arena, SIZE_MAX);
    if (statement->privileges != 0) {
        buf_str(&text, privileges_of(arena, statement));
        buf_byte(&text, ' ');
    }
    if (statement->on != NULL) {
        buf_str(&text, STR("on "));
        buf_str(&text, scope_text(arena, statement->on));
        if (statement->subject.size > 0)
            buf_printf(&text, " %s %.*s", link, STR_ARG(statement->subject));
    } else {
        for (size_t i = 0; i < count && link[0] != 0; i++)
            buf_printf(&text, "%.*s%s", STR_ARG(changes[i].statement.subject),
                       i + 1 < count ? ", " : " ");
        buf_printf(&text, "%s%srole %.*s", link, link[0] != 0 ? " " : "", STR_ARG(changes[0].role));
    }
    if (changes[0].is_unconditional)
        buf_str(&text, STR(" --unconditional"));
    if (flags.size > 0)
        buf_printf(&text, " %.*s", STR_ARG(flags));
    return arena_copy(arena, buf_view(&text));
}

struct str change_text(struct arena *arena, const struct change *change)
{
    return arena_printf(arena, "%s %s", actions[change->action].wanted,
                        object_text(arena, change, 1).data);
}

static void print_as_json(struct cli *cli, const char *done, struct str object, uint64_t changed)
{
    struct json_writer w;
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    jw_put_cstr(&w, "done", done);
    jw_put_str(&w, "object", object);
    jw_put_u64(&w, "changed", changed);
    jw_put_bool(&w, "dry-run", cli->dry_run);
    jw_end(&w);
    print_json(cli, buf_view(&text));
}

int change_make(struct cli *cli, const struct change *changes, size_t count)
{
    struct reply reply;
    ASSERT(count > 0);
    struct str body = change_request(cli, changes, count);
    int exit_code = client_manage(cli, "POST", STR("/access/changes"), body, &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    struct str object = object_text(cli->arena, changes, count);
    uint64_t changed = json_u64_or(reply.json, "changed", 0);
    if (cli->format == CLI_JSON)
        print_as_json(cli, actions[changes[0].action].done, object, changed);
    else if (changed == 0)
        fprintf(cli->out, "nothing changed: %s\n", actions[changes[0].action].needless);
    else
        return print_done(cli, actions[changes[0].action].done, object.data);
    return CLI_OK;
}

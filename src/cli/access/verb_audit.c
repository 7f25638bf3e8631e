/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_audit.c - tarn audit tail and tarn audit search. Records are printed as they arrive, so the
 * columns have fixed widths.
 */
#include "cli/access/moment.h"
#include "cli/access/records.h"
#include "cli/access/statement.h"
#include "cli/args.h"
#include "io/net/http/http_client.h"

#include <inttypes.h>

enum { TAIL_DEFAULT = 20, FOLLOW_MS = 500, CHANGES_SHOWN = 4 };

/* Texts that are empty match every record. */
struct search {
    struct records records;
    struct str user;
    struct str operation;
    struct str outcome;
    struct str text;
    uint64_t since_ms;
    uint64_t left; /* records that may still be printed */
};

/* --- one record --- */

/* A line break in a name must not begin what looks like another record. */
static void print_field(FILE *out, struct str text, size_t width)
{
    struct str part;
    size_t used = print_width(text);
    fputs("  ", out);
    for (size_t i = 0; str_split(&text, '\n', &part); i++) {
        fputs(i > 0 ? "?" : "", out);
        print_safe(out, part);
    }
    for (; used < width; used++)
        fputc(' ', out);
}

/* "[grant read user:bob]". The objects are printed already, and -o json has the rest. */
static void print_changes(struct cli *cli, const struct json *changes)
{
    size_t count = json_size(changes);
    for (size_t i = 0; i < count && i < CHANGES_SHOWN; i++) {
        const struct json *change = json_at(changes, i);
        const struct str parts[] = {reply_list(cli->arena, change, "privileges"),
                                    json_text(change, "role"), json_text(change, "subject")};
        struct buf text;
        buf_init(&text, cli->arena, SIZE_MAX);
        buf_printf(&text, "[%.*s", STR_ARG(json_text(change, "action")));
        for (size_t j = 0; j < COUNTOF(parts); j++)
            buf_printf(&text, "%s%.*s", parts[j].size > 0 ? " " : "", STR_ARG(parts[j]));
        if (json_get(change, "managed") != NULL)
            buf_str(&text, json_bool_or(change, "managed", false) ? STR(" on") : STR(" off"));
        buf_byte(&text, ']');
        print_field(cli->out, buf_view(&text), 0);
    }
    if (count > CHANGES_SHOWN)
        fprintf(cli->out, "  and %zu more", count - CHANGES_SHOWN);
}

static void print_record(struct cli *cli, const struct json *record)
{
    struct json_iter iter = json_iter(json_get(record, "objects"));
    const struct json *object;
    struct scope scope;
    uint64_t ms = 0;
    (void)moment_read(json_text(record, "time"), &ms);
    fprintf(cli->out, "%6" PRIu64, json_u64_or(record, "sequence", 0));
    print_field(cli->out, moment_text(cli->arena, ms), 0);
    print_field(cli->out, json_text(record, "outcome"), strlen("denied"));
    print_field(cli->out, json_text(record, "user"), 16);
    print_field(cli->out, json_text(record, "operation"), 0);
    while (json_next(&iter, NULL, &object))
        if (is_ok(scope_read(object, NULL, &scope)))
            print_field(cli->out, scope_text(cli->arena, &scope), 0);
    if (json_get(record, "changes") != NULL)
        print_changes(cli, json_get(record, "changes"));
    else if (json_text(record, "detail").size > 0)
        print_field(cli->out, json_text(record, "detail"), 0);
    if (json_text(record, "reason").size > 0)
        print_field(cli->out, json_text(record, "reason"), 0);
    fputc('\n', cli->out);
}

static bool contains(struct str text, struct str part)
{
    for (size_t i = 0; i + part.size <= text.size; i++)
        if (str_eq_nocase(str_slice(text, i, i + part.size), part))
            return true;
    return false;
}

static bool matches(const struct search *search, const struct json *record, struct str line)
{
    uint64_t ms = 0;
    (void)moment_read(json_text(record, "time"), &ms);
    return ms >= search->since_ms &&
           (search->user.size == 0 || str_eq(search->user, json_text(record, "user"))) &&
           (search->outcome.size == 0 || str_eq(search->outcome, json_text(record, "outcome"))) &&
           (search->operation.size == 0 ||
            str_eq_nocase(search->operation, json_text(record, "operation"))) &&
           contains(line, search->text);
}

static int show(void *context, struct cli *cli, const struct json *record, struct str line)
{
    struct search *search = context;
    if (!matches(search, record, line))
        return CLI_OK;
    if (cli->format == CLI_JSON) {
        (void)fwrite(line.data, 1, line.size, cli->out);
        fputc('\n', cli->out);
    } else {
        print_record(cli, record);
    }
    search->records.is_done = --search->left == 0 || ferror(cli->out) != 0;
    return CLI_OK;
}

/* --- the commands --- */

static status read_flags(struct cli *cli, struct search *search, uint64_t *out_after,
                         struct diag *diag)
{
    const struct args *args = cli->args;
    search->operation = str_from(args_get(args, "operation"));
    search->outcome = str_from(args_get(args, "outcome"));
    search->text = str_from(args->word_count > 0 ? args->words[0] : "");
    if (args_has(args, "for"))
        search->user = statement_subject(cli->arena, str_from(args_get(args, "for")));
    if (search->user.size > 0 && !str_starts(search->user, STR("user:")))
        return FAIL(diag, USAGE, "--for takes a user: a record names no groups and no roles");
    if (args_has(args, "outcome") && !str_is(search->outcome, "ok") &&
        !str_is(search->outcome, "denied"))
        return FAIL(diag, USAGE, "--outcome takes ok or denied, not '%s'", search->outcome.data);
    TRY(moment_of_flag(cli, "since", true, diag, &search->since_ms));
    TRY(args_u64(args, "limit", diag, &search->left));
    return args_u64(args, "after", diag, out_after);
}

/* Prints until the reader has gone. */
static int follow(struct cli *cli, struct search *search)
{
    int exit_code = CLI_OK;
    search->left = UINT64_MAX;
    search->records.is_done = false;
    while (exit_code == CLI_OK) {
        exit_code = records_read(&search->records, show, search);
        if (fflush(cli->out) != 0 || ferror(cli->out) != 0 || print_is_unread(cli->out))
            break;
        if (exit_code == CLI_OK)
            http_client_pause(FOLLOW_MS);
    }
    return exit_code;
}

static int read_log(struct cli *cli, struct search *search)
{
    struct records *records = &search->records;
    if (records->after > records->last) {
        struct str cause = arena_printf(cli->arena, "the newest record is %" PRIu64, records->last);
        return print_problem(cli, CLI_NOT_FOUND, "the record of --after does not exist", cause.data,
                             "check that this is the same cluster, and not a restored one");
    }
    if (args_has(cli->args, "follow"))
        return follow(cli, search);
    int exit_code = search->left == 0 ? CLI_OK : records_read(records, show, search);
    return exit_code == CLI_OK && records->has_missed ? CLI_PARTIAL : exit_code;
}

static int run(struct cli *cli, bool is_tail)
{
    bool has_start = args_has(cli->args, "after");
    struct search search = {.left = is_tail && !has_start ? TAIL_DEFAULT : UINT64_MAX};
    struct records *records = &search.records;
    struct diag diag = {.count = 0};
    uint64_t after = 0;
    status result = read_flags(cli, &search, &after, &diag);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    int exit_code = records_open(cli, records);
    if (exit_code != CLI_OK)
        return exit_code;
    if (has_start)
        records->after = after;
    else if (is_tail && records->last > search.left)
        records->after = u64_max(records->after, records->last - search.left);
    exit_code = read_log(cli, &search);
    records_close(records);
    return exit_code;
}

int cli_audit_tail(struct cli *cli)
{
    return run(cli, true);
}

int cli_audit_search(struct cli *cli)
{
    return run(cli, false);
}

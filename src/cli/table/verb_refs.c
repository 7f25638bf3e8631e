/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_refs.c - tarn table rollback, tag and branch.
 */
#include "base/words.h"
#include "cli/args.h"
#include "cli/settings.h"
#include "cli/table/versions.h"
#include "table/iceberg/ref_moves.h"

#include <inttypes.h>

static const struct json *ref_of(const struct versions *versions, struct str name)
{
    return json_get_str(json_get(versions->history.metadata, "refs"), name);
}

static int commit(struct versions *versions, const struct ref_move *moves, size_t count)
{
    struct cli *cli = versions->client.cli;
    struct str path = client_object_path(&versions->client, &versions->name, "tables");
    struct reply reply;
    struct buf body;

    buf_init(&body, cli->arena, SIZE_MAX);
    ref_moves_write(&versions->history, moves, count, cli->env->ops->wall_ns(cli->env) / 1000000,
                    &body);
    if (cli->dry_run)
        return CLI_OK;
    remote_wait_long(&versions->client.remote); /* A Delta log gets the difference of the files. */
    int exit_code = client_call(&versions->client, "POST", path, buf_view(&body), &reply);
    if (exit_code != CLI_OK || reply.status_code == 200)
        return exit_code;
    return client_refused(
        &versions->client, "POST", path, &reply,
        reply.status_code == 409
            ? "the table has changed meanwhile: look at `tarn table history` again"
            : NULL);
}

static void print_undone(struct cli *cli, const struct history_entry *entry, size_t count)
{
    enum { SHOWN_MAX = 10 };
    if (count > 0)
        fprintf(cli->out, "this undoes %zu commit%s:\n", count, plural((int64_t)count));
    for (size_t i = 0; i < u64_min(count, SHOWN_MAX); i++, entry = entry->parent)
        print_safe(cli->out,
                   arena_printf(cli->arena, "  %.*s\n", STR_ARG(versions_describe(cli, entry))));
    if (count > SHOWN_MAX)
        fprintf(cli->out, "  and %zu earlier ones\n", count - SHOWN_MAX);
}

/* `undone` counts the commits from `before` on that the ref loses. `undo` is a command, or
 * empty. */
static int tell(struct cli *cli, const struct ref_move *move, const struct history_entry *before,
                size_t undone, struct str action, struct str undo)
{
    struct json_writer w;
    struct buf text;

    if (cli->format == CLI_TABLE) {
        print_safe(cli->out, arena_printf(cli->arena, "%s%.*s of %s %s %.*s\n",
                                          cli->dry_run ? "would have " : "", STR_ARG(action),
                                          cli->args->words[0], move->to == before ? "at" : "to",
                                          STR_ARG(versions_describe(cli, move->to))));
        print_undone(cli, before, undone);
        if (undo.size > 0 && !cli->dry_run)
            print_safe(cli->out, arena_printf(cli->arena, "to undo this: %.*s\n", STR_ARG(undo)));
        return CLI_OK;
    }
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    print_done_members(cli, action.data, cli->args->words[0], &w);
    jw_put_str(&w, "ref", move->ref);
    jw_put_i64(&w, "snapshot-id", move->to->id);
    if (before != NULL)
        jw_put_i64(&w, "previous-snapshot-id", before->id);
    if (undone > 0) {
        jw_put_array(&w, "undone-snapshot-ids");
        for (size_t i = 0; i < undone; i++, before = before->parent)
            jw_i64(&w, before->id);
        jw_end(&w);
    }
    jw_put_nonempty(&w, "undo", undo);
    jw_end(&w);
    print_json(cli, buf_view(&text));
    return CLI_OK;
}

static int read_kept(struct cli *cli, uint64_t *in_ms)
{
    const char *text = args_get(cli->args, "keep-for");
    return text == NULL || settings_duration_ms(text, in_ms)
               ? CLI_OK
               : print_problem(cli, CLI_USAGE, "--keep-for takes a time such as 12h or 30d", NULL,
                               NULL);
}

/* --- rollback --- */

static void warn_of_columns(struct versions *versions, const struct history_entry *to)
{
    int64_t now = json_i64_or(versions->history.metadata, "current-schema-id", 0);
    if (json_i64_or(to->snapshot, "schema-id", now) != now)
        fputs("note: the table keeps its present columns, which differ from the columns "
              "of that snapshot\n",
              versions->client.cli->err);
}

static void warn_of_pipeline(struct cli *cli, const struct history_entry *head,
                             const struct history_entry *to)
{
    struct str name = STR("");
    for (; head != NULL && head != to; head = head->parent)
        if (name.size == 0)
            name = table_history_pipeline(head);
    if (head == NULL || name.size == 0)
        return;
    print_safe(cli->err,
               arena_printf(cli->arena,
                            "note: this undoes commits of the pipeline %.*s, which then stops and "
                            "asks its owner. `tarn pipeline rewind` reads those messages again\n",
                            STR_ARG(name)));
}

static int roll_back(struct cli *cli, struct versions *versions)
{
    struct str branch =
        str_from(args_has(cli->args, "branch") ? args_get(cli->args, "branch") : "main");
    const struct history_entry *head = table_history_of_ref(&versions->history, branch);
    struct ref_move moves[2] = {{branch, "branch"},
                                {.type = "tag", .to = head, .kept_ms = REF_UNDO_MS}};

    if (!str_is(branch, "main") && !str_is(json_text(ref_of(versions, branch), "type"), "branch"))
        return print_problem(cli, CLI_NOT_FOUND, "the table has no such branch", NULL,
                             "`tarn table refs` lists them");
    int exit_code = read_kept(cli, &moves[1].kept_ms);
    if (exit_code == CLI_OK)
        exit_code = versions_find(versions, cli->args->words[1], &moves[0].to);
    if (exit_code != CLI_OK)
        return exit_code;
    if (moves[0].to == head)
        return tell(cli, moves, head, 0,
                    arena_printf(cli->arena, "left the branch %.*s", STR_ARG(branch)), STR(""));
    exit_code = versions_check_required(versions, moves[0].to);
    if (exit_code != CLI_OK)
        return exit_code;
    bool keeps = head != NULL && moves[1].kept_ms > 0;
    if (keeps)
        moves[1].ref = arena_printf(cli->arena, REF_UNDO_TAG, head->id);
    exit_code = commit(versions, moves, keeps ? 2 : 1);
    if (exit_code != CLI_OK)
        return exit_code;
    warn_of_columns(versions, moves[0].to);
    if (str_is(branch, "main"))
        warn_of_pipeline(cli, head, moves[0].to);
    struct buf undo;
    buf_init(&undo, cli->arena, SIZE_MAX);
    if (head != NULL)
        verb_write_command(cli, "table rollback",
                           arena_printf(cli->arena, "%" PRId64, head->id).data, &undo);
    return tell(cli, moves, head,
                table_history_fork(&versions->history, head, moves[0].to, cli->arena).count,
                arena_printf(cli->arena, "set the branch %.*s", STR_ARG(branch)), buf_view(&undo));
}

int cli_table_rollback(struct cli *cli)
{
    struct versions versions;
    int exit_code = versions_open(cli, &versions);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = roll_back(cli, &versions);
    versions_close(&versions);
    return exit_code;
}

/* --- tags and branches --- */

static int set_ref(struct cli *cli, struct versions *versions, const char *type)
{
    struct ref_move move = {str_from(cli->args->words[1]), type};
    const struct history_entry *before = table_history_of_ref(&versions->history, move.ref);
    bool is_branch = str_is(json_text(ref_of(versions, move.ref), "type"), "branch");

    if (str_is(move.ref, "main") || (before != NULL && is_branch))
        return print_problem(cli, CLI_CONFLICT, "the table has a branch of this name already", NULL,
                             "choose another name. `tarn table rollback --branch` moves a branch");
    if (before != NULL && (strcmp(type, "tag") != 0 || !args_has(cli->args, "overwrite")))
        return print_problem(cli, CLI_CONFLICT, "the table has a tag of this name already", NULL,
                             "choose another name. `tarn table tag --overwrite` moves a tag");
    int exit_code = read_kept(cli, &move.kept_ms);
    if (exit_code == CLI_OK && args_has(cli->args, "keep-for") && move.kept_ms == 0)
        exit_code = print_problem(cli, CLI_USAGE, "--keep-for needs a time above zero", NULL, NULL);
    if (exit_code == CLI_OK)
        exit_code = versions_find(
            versions, cli->args->word_count > 2 ? cli->args->words[2] : "main", &move.to);
    if (exit_code == CLI_OK)
        exit_code = commit(versions, &move, 1);
    return exit_code != CLI_OK
               ? exit_code
               : tell(cli, &move, before, 0,
                      arena_printf(cli->arena, "set the %s %.*s", type, STR_ARG(move.ref)),
                      STR(""));
}

static int run_set_ref(struct cli *cli, const char *type)
{
    struct versions versions;
    int exit_code = versions_open(cli, &versions);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = set_ref(cli, &versions, type);
    versions_close(&versions);
    return exit_code;
}

int cli_table_tag(struct cli *cli)
{
    return run_set_ref(cli, "tag");
}

int cli_table_branch(struct cli *cli)
{
    return run_set_ref(cli, "branch");
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_drop_ref.c - tarn table drop-ref. Its dry run says what the next expiry would then free.
 */
#include "cli/args.h"
#include "cli/cost/query.h"
#include "cli/task.h"
#include "cli/verb.h"
#include "state/usage/prices.h"

static int write_commit(struct cli *cli, const struct json *refs, struct buf *out)
{
    struct json_writer w;
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_array(&w, "requirements");
    for (size_t i = 1; i < cli->args->word_count; i++) {
        const char *name = cli->args->words[i];
        if (strcmp(name, "main") == 0)
            return print_problem(cli, CLI_USAGE, "the branch main is the table itself", NULL,
                                 "`tarn table drop` drops the table");
        if (json_get(refs, name) == NULL)
            return print_problem(
                cli, CLI_NOT_FOUND,
                arena_printf(cli->arena, "the table has no such branch or tag: %s", name).data,
                NULL, "`tarn table refs` lists them");
        jw_object(&w);
        jw_put_cstr(&w, "type", "assert-ref-snapshot-id");
        jw_put_cstr(&w, "ref", name);
        jw_put_value(&w, "snapshot-id", json_get(json_get(refs, name), "snapshot-id"));
        jw_end(&w);
    }
    jw_end(&w);
    jw_put_array(&w, "updates");
    for (size_t i = 1; i < cli->args->word_count; i++) {
        jw_object(&w);
        jw_put_cstr(&w, "action", "remove-snapshot-ref");
        jw_put_cstr(&w, "ref-name", cli->args->words[i]);
        jw_end(&w);
    }
    jw_end(&w);
    jw_end(&w);
    return CLI_OK;
}

/* --- the dry run --- */

static status write_refs(struct cli *cli, struct json_writer *w, struct diag *diag)
{
    (void)diag;
    jw_put_array(w, "without-refs");
    for (size_t i = 1; i < cli->args->word_count; i++)
        jw_cstr(w, cli->args->words[i]);
    jw_end(w);
    return OK;
}

/* Prints what an expiry frees without the refs, beyond what it frees with them. */
static int weigh(struct cli *cli)
{
    static const struct table_task tasks[] = {{"expire-snapshots", NULL, true},
                                              {"expire-snapshots", write_refs, true}};
    uint64_t bytes[COUNTOF(tasks)];
    double money[COUNTOF(tasks)] = {0};
    const struct json *made = NULL;
    struct json_writer w;
    struct buf text;
    for (size_t i = 0; i < COUNTOF(tasks); i++) {
        int exit_code = table_task_run(cli, &tasks[i], &made);
        if (exit_code != CLI_OK || !json_as_u64(json_get(made, "freed-bytes"), &bytes[i]))
            return exit_code;
        (void)json_as_double(json_get(made, "saved-a-month"), &money[i]);
    }
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    jw_put_u64(&w, "freed-bytes", bytes[1] - u64_min(bytes[0], bytes[1]));
    prices_write_money(&w, "saved-a-month", money[1] > money[0] ? money[1] - money[0] : 0);
    jw_put_str(&w, "currency", json_text(made, "currency"));
    jw_end(&w);
    print_json(cli, buf_view(&text));
    return CLI_OK;
}

/* Dropping a ref needs fewer privileges than an expiry, so the bytes may stay unknown. */
static int tell_dry_run(struct cli *cli, const char *action)
{
    const struct cli_trial weighed = cli_capture(cli, cli->args, weigh);
    struct json_writer w;
    struct buf text;
    cli->is_interrupted = weighed.is_interrupted;
    if (cli->format == CLI_TABLE) {
        (void)print_done(cli, action, cli->args->words[0]);
        if (weighed.result != NULL)
            fputs("after that, run `tarn table expire`: ", cli->out);
        cost_print_freed(cli, weighed.result, "freed-bytes");
        return CLI_OK;
    }
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    print_done_members(cli, action, cli->args->words[0], &w);
    (void)jw_members(&w, weighed.result, NULL);
    jw_end(&w);
    print_json(cli, buf_view(&text));
    return CLI_OK;
}

int cli_table_drop_ref(struct cli *cli)
{
    struct client client;
    struct reply reply;
    struct name name;
    struct buf body, refs;
    buf_init(&body, cli->arena, SIZE_MAX);
    buf_init(&refs, cli->arena, SIZE_MAX);
    for (size_t i = 1; i < cli->args->word_count; i++)
        buf_printf(&refs, "%s%s", i > 1 ? "," : "", cli->args->words[i]);
    const char *all = arena_copy(cli->arena, buf_view(&refs)).data;
    const char *action = arena_printf(cli->arena, "dropped %s of", all).data;
    int exit_code = verb_begin(cli, true, &name, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    struct str path = client_object_path(&client, &name, "tables");
    exit_code =
        client_need(&client, "GET", arena_printf(cli->arena, "%.*s?snapshots=refs", STR_ARG(path)),
                    STR(""), &reply);
    if (exit_code == CLI_OK)
        exit_code = write_commit(cli, json_get(json_get(reply.json, "metadata"), "refs"), &body);
    if (exit_code == CLI_OK && cli->dry_run)
        exit_code = tell_dry_run(cli, action);
    else if (exit_code == CLI_OK && print_confirm(cli, "drop the branch or tag", all, &exit_code))
        exit_code = verb_send(&client, "POST", path, buf_view(&body), &name, "tables", action);
    client_close(&client);
    return exit_code;
}

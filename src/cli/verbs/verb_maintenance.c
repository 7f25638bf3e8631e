/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_maintenance.c - maintenance of tables by tasks: tarn table expire, orphans, tier,
 * rewrite-manifests, advise.
 */
#include "base/timefmt.h"
#include "cli/args.h"
#include "cli/cost/query.h"
#include "cli/settings.h"
#include "cli/table/layout_print.h"
#include "cli/task.h"
#include "cli/verb.h"
#include "cli/verbs/verb_gpu.h"
#include "cli/verbs/verb_partitions.h"

#include <inttypes.h>

static status write_duration(struct cli *cli, struct json_writer *w, const char *flag,
                             const char *member, bool is_ago, struct diag *diag)
{
    const char *text = args_get(cli->args, flag);
    uint64_t ms = 0;
    if (text == NULL)
        return OK;
    if (!settings_duration_ms(text, &ms))
        return FAIL(diag, USAGE, "--%s takes a duration such as 5d, 12h or 30m, not '%s'", flag,
                    text);
    uint64_t now_ms = cli->env->ops->wall_ns(cli->env) / 1000000;
    jw_put_u64(w, member, is_ago ? now_ms - u64_min(ms, now_ms - 1) : ms);
    return OK;
}

static void print_policy(struct cli *cli, const struct json *made)
{
    struct str policy = json_text(made, "policy");
    if (policy.size == 0)
        return;
    (void)fputs("the table has the policy ", cli->out);
    print_safe(cli->out, policy);
    (void)fputs(json_bool_or(made, "limited-by-policy", false)
                    ? ", which keeps everything; --older-than with --yes goes below it\n"
                    : "\n",
                cli->out);
}

/* --- expire --- */

static status write_expire(struct cli *cli, struct json_writer *w, struct diag *diag)
{
    uint64_t keep = 0;
    TRY(args_u64(cli->args, "keep", diag, &keep));
    TRY(write_duration(cli, w, "older-than", "older-than-ms", true, diag));
    TRY(write_duration(cli, w, "grace", "grace-ms", false, diag));
    if (keep != 0)
        jw_put_u64(w, "keep", keep);
    if (args_has(cli->args, "below-window"))
        jw_put_bool(w, "below-window", true);
    return OK;
}

/* A dry run counts the loss first. */
static bool may_go_below(struct cli *cli, const struct table_task *expire, int *out_exit)
{
    const struct json *made = NULL;
    struct cli trial = *cli;
    if (cli->dry_run || !args_has(cli->args, "below-window"))
        return true;
    trial.dry_run = true;
    trial.format = CLI_TABLE;
    if ((*out_exit = table_task_run(&trial, expire, &made)) != CLI_OK)
        return false;
    print_loss(cli,
               arena_printf(cli->arena,
                            "%" PRIu64
                            " snapshots that %s showed within it are removed, and those moments "
                            "cannot be restored any more",
                            json_u64_or(made, "removed-below-window", 0), cli->args->words[0]));
    return print_confirm(cli, "give up recent versions of the table", cli->args->words[0],
                         out_exit);
}

static void print_kept(struct cli *cli, const struct json *made)
{
    static const char *const reasons[][2] = {
        {"kept-by-window", "stay because the table showed them within the history window"},
        {"kept-since-arrival",
         "stay because they arrived with the table; --older-than or a retention removes them"},
        {"removed-below-window", "of the removed ones were within the history window"}};
    for (size_t i = 0; i < COUNTOF(reasons); i++)
        if (json_u64_or(made, reasons[i][0], 0) > 0)
            (void)fprintf(cli->out, "%" PRIu64 " %s\n", json_u64_or(made, reasons[i][0], 0),
                          reasons[i][1]);
}

int cli_table_expire(struct cli *cli)
{
    static const struct table_task expire = {"expire-snapshots", write_expire};
    const struct json *made = NULL;
    int exit_code = CLI_OK;
    if (may_go_below(cli, &expire, &exit_code))
        exit_code = table_task_run(cli, &expire, &made);
    if (exit_code != CLI_OK || cli->format != CLI_TABLE)
        return exit_code;
    (void)fprintf(
        cli->out,
        "%s %" PRIu64 " snapshots and %" PRIu64 " branches and tags; %" PRIu64 " snapshots stay\n",
        cli->dry_run ? "would remove" : "removed", json_u64_or(made, "removed-snapshots", 0),
        json_u64_or(made, "removed-refs", 0), json_u64_or(made, "kept-snapshots", 0));
    print_kept(cli, made);
    if (json_u64_or(made, "following-snapshots", 0) > 0)
        (void)fprintf(cli->out, "further tasks remove %" PRIu64 " more snapshots\n",
                      json_u64_or(made, "following-snapshots", 0));
    if (json_u64_or(made, "removed-metadata-files", 0) > 0)
        (void)fprintf(cli->out, "%s %" PRIu64 " old metadata files\n",
                      cli->dry_run ? "would remove" : "removed",
                      json_u64_or(made, "removed-metadata-files", 0));
    print_policy(cli, made);
    cost_print_freed(cli, made, "freed-bytes");
    return CLI_OK;
}

/* --- orphans --- */

static status write_orphans(struct cli *cli, struct json_writer *w, struct diag *diag)
{
    uint64_t share = 0;
    TRY(args_u64(cli->args, "max-share", diag, &share));
    if (args_has(cli->args, "max-share"))
        jw_put_u64(w, "max-share", u64_min(share, 100));
    TRY(write_duration(cli, w, "grace", "grace-ms", false, diag));
    return write_duration(cli, w, "older-than", "older-than-ms", true, diag);
}

/* A file belongs to no snapshot until its writer commits. Only the user can know that no writer
 * will commit the young files. */
static bool may_remove_young(struct cli *cli, int *out_exit)
{
    static const uint64_t day_ms = 86400000;
    const char *text = args_get(cli->args, "older-than");
    uint64_t ms = 0;
    if (text == NULL || !settings_duration_ms(text, &ms) || ms >= day_ms)
        return true;
    return print_confirm(cli, "delete files that writers may be about to commit, in the folder of",
                         cli->args->words[0], out_exit);
}

static void print_delta_wait(struct cli *cli, const struct json *made)
{
    uint64_t until_ms = json_u64_or(made, "kept-for-delta-until-ms", 0);
    char text[TIMEFMT_SIZE];
    if (until_ms == 0)
        return;
    timefmt_iso_ms(until_ms, text);
    (void)fprintf(cli->out,
                  "no file is removed before %s: until then, Delta's readers may need files of "
                  "expired snapshots (delta.deletedFileRetentionDuration)\n",
                  text);
}

static void print_condemned(struct cli *cli, const struct json *made)
{
    uint64_t removed = json_u64_or(made, "removed-files", 0);
    uint64_t condemned = json_u64_or(made, "condemned-files", 0);
    uint64_t orphans = json_u64_or(made, "orphan-files", 0);
    char text[TIMEFMT_SIZE];
    timefmt_iso_ms(json_u64_or(made, "due-ms", 0), text);
    if (removed > 0)
        (void)fprintf(cli->out, "%" PRIu64 " of them are deleted\n", removed);
    if (condemned > 0)
        (void)fprintf(cli->out,
                      "%" PRIu64 " of them will be removed after %s, by task %" PRIu64
                      "; until then `tarn files restore PATH` keeps one\n",
                      condemned, text, json_u64_or(made, "deleting-task", 0));
    if (orphans > removed + condemned)
        (void)fprintf(cli->out, "%" PRIu64 " of them stay; `tarn files why PATH` tells why\n",
                      orphans - removed - condemned);
}

int cli_table_orphans(struct cli *cli)
{
    static const struct table_task orphans = {"remove-orphans", write_orphans};
    const struct json *made = NULL;
    const struct json *name;
    int exit_code = CLI_OK;
    if (!may_remove_young(cli, &exit_code))
        return exit_code;
    exit_code = table_task_run(cli, &orphans, &made);
    if (exit_code != CLI_OK || cli->format != CLI_TABLE)
        return exit_code;
    bool has_removed_all =
        json_u64_or(made, "removed-files", 0) >= json_u64_or(made, "orphan-files", 0);
    struct json_iter iter = json_iter(json_get(made, "examples"));
    while (json_next(&iter, NULL, &name)) {
        struct str text = {"", 0};
        (void)json_as_str(name, &text);
        print_safe(cli->out, text);
        (void)fputc('\n', cli->out);
    }
    (void)fprintf(cli->out,
                  "%s %" PRIu64 " of %" PRIu64 " files, %" PRIu64 " bytes; %" PRIu64
                  " are too young to be judged, or are outside data/ and metadata/\n",
                  cli->dry_run      ? "would remove"
                  : has_removed_all ? "removed"
                                    : "found no use for",
                  json_u64_or(made, "orphan-files", 0), json_u64_or(made, "listed-files", 0),
                  json_u64_or(made, "orphan-bytes", 0), json_u64_or(made, "young-files", 0));
    if (!cli->dry_run && !has_removed_all)
        print_condemned(cli, made);
    print_policy(cli, made);
    print_delta_wait(cli, made);
    cost_print_freed(cli, made, "orphan-bytes");
    if (json_u64_or(made, "needs-max-share", 0) > 0)
        (void)fprintf(cli->out, "so many files go only with --max-share %" PRIu64 "\n",
                      json_u64_or(made, "needs-max-share", 0));
    return CLI_OK;
}

/* --- tier --- */

static status write_tier(struct cli *cli, struct json_writer *w, struct diag *diag)
{
    const char *to = args_get(cli->args, "to");
    if (to != NULL && strcmp(to, "warm") != 0 && strcmp(to, "cold") != 0)
        return FAIL(diag, USAGE, "--to takes warm or cold, not '%s'", to);
    if (to != NULL)
        jw_put_cstr(w, "to", to);
    if (args_has(cli->args, "reads-a-month"))
        jw_put_cstr(w, "reads-a-month", args_get(cli->args, "reads-a-month"));
    return OK;
}

int cli_table_tier(struct cli *cli)
{
    static const struct table_task tier = {"move-storage-class", write_tier};
    const struct json *made = NULL, *moved;
    struct str class_;
    int exit_code = table_task_run(cli, &tier, &made);
    if (exit_code != CLI_OK || cli->format != CLI_TABLE)
        return exit_code;
    if (json_get(made, "skipped") != NULL)
        return print_problem(cli, CLI_USAGE, "the table has no property storage-tier.field", NULL,
                             "give --to warm or --to cold to move all its files");
    for (struct json_iter iter = json_iter(json_get(made, "moved"));
         json_next(&iter, &class_, &moved);)
        cost_say(cli, "%s %" PRIu64 " files, %s, to %.*s", cli->dry_run ? "would move" : "moved",
                 json_u64_or(moved, "files", 0), cost_bytes(cli, moved, "bytes").data,
                 STR_ARG(class_));
    cost_say(cli,
             "that saves %s %.*s a month; %" PRIu64 " files stay, because their move would not pay",
             cost_money(cli, made, "saved-dollars-a-month").data,
             STR_ARG(json_text(made, "currency")), json_u64_or(made, "files-that-do-not-pay", 0));
    return CLI_OK;
}

/* --- rewrite-manifests --- */

int cli_table_rewrite_manifests(struct cli *cli)
{
    static const struct table_task rewrite = {"rewrite-manifests", NULL};
    const struct json *made = NULL;
    int exit_code = table_task_run(cli, &rewrite, &made);
    if (exit_code != CLI_OK || cli->format != CLI_TABLE)
        return exit_code;
    if (json_u64_or(made, "rewritten-manifests", 0) == 0)
        (void)fprintf(cli->out, "the manifests are good as they are\n");
    else if (json_u64_or(made, "entries", 0) == 0)
        (void)fprintf(cli->out, "%s %" PRIu64 " manifests that list no live file\n",
                      cli->dry_run ? "would drop" : "dropped",
                      json_u64_or(made, "rewritten-manifests", 0));
    else
        (void)fprintf(
            cli->out, "%s %" PRIu64 " manifests with %" PRIu64 " files into %" PRIu64 "\n",
            cli->dry_run ? "would merge" : "merged", json_u64_or(made, "rewritten-manifests", 0),
            json_u64_or(made, "entries", 0), json_u64_or(made, "added-manifests", 0));
    return CLI_OK;
}

/* --- advise --- */

/* The benefit and the cost, where files are merged. */
static struct str worth_of(struct cli *cli, const struct json *item)
{
    const struct json *saves = json_get(item, "saves");
    const struct json *costs = json_get(item, "costs");
    uint64_t scans = json_u64_or(item, "paid-after-scans", 0);
    if (saves == NULL)
        return STR("");
    struct str text =
        arena_printf(cli->arena,
                     "; at best %" PRIu64 " requests fewer in each full scan for %" PRIu64
                     " MiB and at most %" PRIu64 " CPU seconds",
                     json_u64_or(saves, "requests-per-scan", 0),
                     json_u64_or(costs, "bytes", 0) >> 20, json_u64_or(costs, "cpu-seconds", 0));
    if (scans == 0)
        return text;
    return arena_printf(
        cli->arena, "%.*s: %s %.*s with the old files, paid after %" PRIu64 " scans", STR_ARG(text),
        cost_money(cli, costs, "dollars").data, STR_ARG(json_text(costs, "currency")), scans);
}

static int print_advice(struct cli *cli, const struct json *advice)
{
    static const char *const titles[] = {"maintenance", "due", "why"};
    struct json_iter iter = json_iter(advice);
    struct print_table table;
    const struct json *item;
    print_table_init(&table, cli, titles, COUNTOF(titles));
    while (json_next(&iter, NULL, &item)) {
        bool is_due = json_bool_or(item, "due", false);
        const struct str cells[] = {json_text(item, "kind"), is_due ? STR("yes") : STR("no"),
                                    arena_printf(cli->arena, "%.*s%.*s",
                                                 STR_ARG(json_text(item, "why")),
                                                 STR_ARG(worth_of(cli, item)))};
        print_table_row(&table, cells);
    }
    return print_table_end(&table);
}

/* The array has a row for each kind, so the advice on keys is a member of its row. */
static void print_advice_json(struct cli *cli, const struct json *list, const struct json *keys)
{
    const struct json *item;
    struct json_writer w;
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_array(&w);
    for (struct json_iter iter = json_iter(json_get(list, "advice"));
         json_next(&iter, NULL, &item);) {
        jw_object(&w);
        (void)jw_members(&w, item, NULL);
        if (str_is(json_text(item, "kind"), "advise-layout")) {
            jw_put_object(&w, "layout");
            (void)jw_members(&w, json_get(list, "layout"), (const char *const[]){"advice", NULL});
            if (keys != NULL)
                jw_put_value(&w, "advice", keys);
            jw_end(&w);
        }
        jw_end(&w);
    }
    jw_end(&w);
    print_json(cli, buf_view(&text));
}

int cli_table_advise(struct cli *cli)
{
    const struct json *list = NULL, *keys = NULL;
    struct client client;
    struct name name;
    if (args_has(cli->args, "for"))
        return gpu_advise(cli);
    int exit_code = verb_begin(cli, true, &name, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = layout_ask(&client, &name, &list);
    if (exit_code == CLI_OK)
        exit_code = layout_find_advice(cli, list, &keys);
    const struct json *layout = json_get(list, "layout");
    if (exit_code == CLI_OK && cli->format != CLI_TABLE) {
        print_advice_json(cli, list, keys);
    } else if (exit_code == CLI_OK) {
        if (!args_has(cli->args, "where")) {
            exit_code = print_advice(cli, json_get(list, "advice"));
            partitions_print_worst(cli, &client, &name);
        }
        if (layout != NULL && !str_is(json_text(layout, "mode"), "none"))
            layout_print_keys(cli, layout);
        layout_print_advice(cli, layout, keys);
    }
    client_close(&client);
    return exit_code;
}

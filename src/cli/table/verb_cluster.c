/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_cluster.c - tarn table cluster. It sets one property. With --now it then runs compactions
 * until one of them finds nothing to sort.
 */
#include "base/words.h"
#include "cli/args.h"
#include "cli/cost/query.h"
#include "cli/signals.h"
#include "cli/table/layout_print.h"
#include "cli/task.h"
#include "state/jobs/input.h"
#include "table/clustering/keys.h"
#include "table/iceberg/table.h"

#include <inttypes.h>
#include <poll.h>

enum { PASSES_MAX = 12, PAUSE_MS = 100, PAUSES_MAX = 50 };

struct clustering {
    struct cli *cli;
    struct client client;
    struct name name;
    const struct json *layout;
    uint64_t passes, files, bytes, added_files, refused_files;
    struct str refusal;
};

/* --- the property --- */

static status write_commit(struct cli *cli, const struct json *metadata, struct diag *diag,
                           struct str *out_keys, struct buf *out)
{
    const struct table *table = NULL;
    struct clustering_keys keys;
    struct json_writer w;
    struct buf text;
    *out_keys = str_trim(str_from(args_get(cli->args, "by")));
    buf_init(&text, cli->arena, SIZE_MAX);
    TRY(table_parse(metadata, cli->arena, diag, &table));
    enum clustering_mode mode = clustering_mode_of(*out_keys);
    if (out_keys->size == 0)
        return FAIL(diag, USAGE, "--by takes one to four columns, auto or none");
    if (mode == CLUSTERING_DECLARED) {
        TRY(clustering_keys_parse(*out_keys, table->schema, NULL, 0, cli->arena, diag, &keys));
        clustering_keys_write(&keys, table->schema, &text);
        *out_keys = buf_view(&text);
    }
    buf_str(out,
            STR("{\"requirements\":[],\"updates\":[{\"action\":\"set-properties\",\"updates\":"));
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_str(&w, CLUSTERING_PROPERTY, *out_keys);
    jw_end(&w);
    buf_str(out, STR("}]}"));
    return buf_finish(out, "a commit", diag);
}

static int declare(struct clustering *self, struct str *out_keys)
{
    struct cli *cli = self->cli;
    struct str path = client_object_path(&self->client, &self->name, "tables");
    struct diag diag = {.count = 0};
    struct reply reply;
    struct buf body;
    int exit_code = client_need(&self->client, "GET",
                                arena_printf(cli->arena, "%.*s?snapshots=refs", STR_ARG(path)),
                                STR(""), &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    buf_init(&body, cli->arena, SIZE_MAX);
    status written = write_commit(cli, json_get(reply.json, "metadata"), &diag, out_keys, &body);
    if (!is_ok(written))
        return print_status(cli, written, &diag, NULL);
    return cli->dry_run ? CLI_OK
                        : client_need(&self->client, "POST", path, buf_view(&body), &reply);
}

/* --- the work --- */

static int look(struct clustering *self)
{
    const struct json *list = NULL;
    int exit_code = layout_ask(&self->client, &self->name, &list);
    self->layout = json_get(list, "layout");
    return exit_code;
}

static void count(struct clustering *self, const struct json *result)
{
    self->passes += json_u64_or(result, "rewritten-data-files", 0) > 0;
    self->files += json_u64_or(result, "rewritten-data-files", 0);
    self->bytes += json_u64_or(result, "rewritten-bytes", 0);
    self->added_files += json_u64_or(result, "added-data-files", 0);
    self->refused_files = json_u64_or(result, "refused-data-files", 0);
    self->refusal = json_text(result, "reason");
}

/* New keys start an automatic compaction, and a second one beside it would sort the same files.
 * The keys may be due without a task ever coming, such as in a warehouse that is held. */
static int wait_for_maintenance(struct clustering *self)
{
    struct reply reply;
    int exit_code = look(self);
    for (size_t pauses = 0, tasks = 0;
         exit_code == CLI_OK && pauses < PAUSES_MAX && tasks < PASSES_MAX;) {
        uint64_t task = json_u64_or(self->layout, "task", 0);
        if (task == 0 && !json_bool_or(self->layout, "is-due", false))
            break;
        if (task == 0) {
            (void)poll(NULL, 0, PAUSE_MS);
            pauses++;
        } else {
            signals_take();
            exit_code = task_wait(self->cli, arena_printf(self->cli->arena, "%" PRIu64, task).data,
                                  false, &reply);
            signals_give_back();
            count(self, exit_code == CLI_OK ? json_get(reply.json, "result") : NULL);
            tasks++;
        }
        exit_code = exit_code == CLI_OK ? look(self) : exit_code;
    }
    return exit_code;
}

static int choose_keys(struct clustering *self)
{
    static const struct table_task advise = {"advise-layout", .is_quiet = true};
    const struct json *result = NULL;
    int exit_code = table_task_run(self->cli, &advise, &result);
    signals_give_back();
    return exit_code;
}

static int run_passes(struct clustering *self)
{
    static const struct table_task compact = {"compact", task_write_options, .is_quiet = true};
    int exit_code = look(self);
    if (exit_code == CLI_OK && str_is(json_text(self->layout, "mode"), "auto"))
        exit_code = choose_keys(self);
    exit_code = exit_code == CLI_OK ? wait_for_maintenance(self) : exit_code;
    if (exit_code != CLI_OK || json_get(self->layout, CLUSTERING_OPTION) == NULL)
        return exit_code;
    for (size_t pass = 0; pass < PASSES_MAX; pass++) {
        const struct json *result = NULL;
        exit_code = table_task_run(self->cli, &compact, &result);
        count(self, result);
        if (exit_code != CLI_OK || self->cli->dry_run ||
            json_u64_or(result, "clustered-bytes", 0) + json_u64_or(result, "lost-groups", 0) == 0)
            return exit_code;
    }
    return print_problem(self->cli, CLI_FAILURE, "files are still unsorted after 12 passes",
                         "writers add or replace them as fast as they are sorted",
                         "leave the rest to automatic maintenance, or run the command again");
}

/* --- the answer --- */

static void print_as_json(const struct clustering *self, struct str declared)
{
    static const char *const left_out[] = {"workload", "advice", "prices", "task", "is-due", NULL};
    struct json_writer w;
    struct buf text;
    buf_init(&text, self->cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    (void)jw_members(&w, self->layout, left_out);
    jw_put_nonempty(&w, "declared", declared);
    jw_put_bool(&w, "dry-run", self->cli->dry_run);
    jw_put_u64(&w, "passes", self->passes);
    jw_put_u64(&w, "rewritten-data-files", self->files);
    jw_put_u64(&w, "rewritten-bytes", self->bytes);
    jw_put_u64(&w, "added-data-files", self->added_files);
    jw_put_u64(&w, "refused-data-files", self->refused_files);
    jw_put_nonempty(&w, "reason", self->refusal);
    jw_end(&w);
    print_json(self->cli, buf_view(&text));
}

static void print_as_text(const struct clustering *self, struct str declared, bool is_enabled)
{
    struct cli *cli = self->cli;
    bool has_keys = json_get(self->layout, CLUSTERING_OPTION) != NULL;
    if (cli->dry_run && declared.size > 0) {
        cost_say(cli, "The clustering keys would be %.*s.", STR_ARG(declared));
        return;
    }
    layout_print_keys(cli, self->layout);
    if (has_keys && !args_has(cli->args, "now") && declared.size > 0)
        cost_say(cli, is_enabled
                          ? "Automatic maintenance sorts its files; --now waits for that."
                          : "Automatic maintenance is off for it, so only --now sorts its files.");
    else if (has_keys && args_has(cli->args, "now") && self->passes == 0)
        cost_say(cli, "No file is worth rewriting.");
    else if (self->passes > 0)
        cost_say(cli, "%s %" PRIu64 " file%s with %s into %" PRIu64 ", in %" PRIu64 " pass%s.",
                 cli->dry_run ? "It would rewrite" : "Rewrote", self->files,
                 self->files == 1 ? "" : "s",
                 words_of_bytes((int64_t)u64_min(self->bytes, INT64_MAX)).text, self->added_files,
                 self->passes, self->passes == 1 ? "" : "es");
    if (self->refused_files > 0)
        cost_say(cli, "%" PRIu64 " files stay as they are: %.*s", self->refused_files,
                 STR_ARG(self->refusal));
}

static int run(struct clustering *self)
{
    struct cli *cli = self->cli;
    const struct json *list = NULL;
    struct str declared = STR("");
    int exit_code = verb_look(&self->client, &self->name, "tables");
    if (exit_code == CLI_OK && args_has(cli->args, "by"))
        exit_code = declare(self, &declared);
    if (exit_code == CLI_OK && args_has(cli->args, "now") && !(cli->dry_run && declared.size > 0))
        exit_code = run_passes(self);
    exit_code = exit_code == CLI_OK ? layout_ask(&self->client, &self->name, &list) : exit_code;
    if (exit_code != CLI_OK)
        return exit_code;
    self->layout = json_get(list, "layout");
    if (self->layout == NULL)
        return print_problem(cli, CLI_FAILURE, "the server cannot cluster tables", NULL,
                             "upgrade it to the version of this program");
    if (args_has(cli->args, "now") && json_get(self->layout, "problem") != NULL && !cli->dry_run)
        return print_problem(cli, CLI_FAILURE, "the table's clustering keys cannot be used",
                             arena_copy(cli->arena, json_text(self->layout, "problem")).data,
                             "name other keys with --by");
    if (cli->format == CLI_TABLE)
        print_as_text(self, declared, json_bool_or(list, "enabled", true));
    else
        print_as_json(self, declared);
    return CLI_OK;
}

/* A mistake in -p must not show only after the keys have changed. */
static status check_options(struct cli *cli, struct diag *diag)
{
    const struct json *options = NULL;
    struct json_writer w;
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    TRY(task_write_options(cli, &w, diag));
    jw_end(&w);
    TRY(json_parse_buf(&text, diag, &options));
    return jobs_input_check(STR("compact"), options, JOBS_READ_BY_TARN, diag);
}

int cli_table_cluster(struct cli *cli)
{
    struct clustering self = {cli};
    struct diag diag = {.count = 0};
    if (args_has(cli->args, "property") && !args_has(cli->args, "now"))
        return print_problem(cli, CLI_USAGE, "-p gives options to the compactions of --now", NULL,
                             "add --now, or put the options into a compaction policy");
    status checked = check_options(cli, &diag);
    int exit_code =
        is_ok(checked) ? client_refuse_past(cli) : print_status(cli, checked, &diag, NULL);
    exit_code = exit_code == CLI_OK ? verb_begin(cli, true, &self.name, &self.client) : exit_code;
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = run(&self);
    client_close(&self.client);
    return exit_code;
}

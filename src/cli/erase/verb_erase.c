/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_erase.c - tarn erase, and its commands status, finish and cancel.
 *
 * The filter is sent once, with the plan. The command then starts exactly that plan.
 */
#include "base/duration.h"
#include "cli/args.h"
#include "cli/erase/erase_print.h"
#include "cli/import/import.h"
#include "cli/signals.h"
#include "cli/table/versions.h"
#include "state/catalog/erasure/erasure.h"
#include "state/catalog/ident.h"
#include "worker/sample_rows.h"

#include <inttypes.h>
#include <unistd.h>

enum {
    FIRST_PAUSE_MS = 20,
    PAUSE_MS_MAX = 1000,
    PATIENCE_MS = 10000,
    STUCK_TRIES = 2,
    ROWS_SHOWN = 5,
    TABLES_SHOWN = 10
};

struct erasing {
    struct cli *cli;
    const char *warehouse;
    struct str path; /* of the erasure */
    const struct json *report;
};

static int begin(struct cli *cli, const char *id, struct erasing *out)
{
    struct buf rest;
    *out = (struct erasing){.cli = cli};
    buf_init(&rest, cli->arena, SIZE_MAX);
    buf_str(&rest, id == NULL ? STR("/erasures") : STR("/erasures/"));
    name_write_encoded(&rest, str_from(id));
    buf_byte(&rest, '\0');
    const int exit_code = client_warehouse(cli, &out->warehouse);
    return exit_code == CLI_OK ? client_warehouse_path(cli, rest.data, &out->path) : exit_code;
}

static int call(struct erasing *self, const char *method, struct str body)
{
    struct reply reply = {.json = NULL};
    const int exit_code = client_manage(self->cli, method, self->path, body, &reply);
    self->report = reply.json;
    return exit_code;
}

/* --- waiting --- */

enum goal { UNTIL_PLANNED, UNTIL_REMOVED, UNTIL_COMPLETE };

static bool is_stuck(const struct json *table)
{
    return json_get(table, "problem") != NULL && json_u64_or(table, "tries", 0) >= STUCK_TRIES;
}

static bool is_behind(const struct json *table, enum goal goal)
{
    const struct str step = json_text(table, "step");
    if (goal == UNTIL_COMPLETE)
        return !str_is(step, "done") && !str_is(step, "given-up");
    return str_is(step, goal == UNTIL_PLANNED ? "survey" : "erase");
}

/* The first table that has not reached the goal and can; NULL: none. */
static const struct json *first_behind(const struct json *report, enum goal goal, size_t *out_count)
{
    const struct json *first = NULL;
    const struct json *table = NULL;
    *out_count = 0;
    for (struct json_iter iter = json_iter(json_get(report, "tables"));
         json_next(&iter, NULL, &table);) {
        if (!is_behind(table, goal) || is_stuck(table))
            continue;
        if (first == NULL || (json_get(first, "progress") == NULL && json_get(table, "progress")))
            first = table;
        ++*out_count;
    }
    return first;
}

static void show_progress(const struct erasing *self, const struct json *table, size_t count)
{
    struct cli *cli = self->cli;
    const struct json *progress = json_get(table, "progress");
    if (isatty(fileno(cli->err)) != 1)
        return;
    (void)fputs("\r\033[K", cli->err);
    if (table != NULL)
        print_safe(cli->err,
                   arena_printf(cli->arena, "%zu to go; %.*s: %.*s", count,
                                STR_ARG(erase_table_name(cli, table, self->warehouse)),
                                STR_ARG(json_str_or(progress, "phase", json_text(table, "step")))));
    if (progress != NULL)
        (void)fprintf(cli->err, " %" PRIu64 " of %" PRIu64, json_u64_or(progress, "done", 0),
                      json_u64_or(progress, "total", 0));
    (void)fflush(cli->err);
}

static bool waits_for_worker(const struct json *report)
{
    const struct json *table = NULL;
    bool is_ready = false;
    for (struct json_iter iter = json_iter(json_get(report, "tables"));
         json_next(&iter, NULL, &table);) {
        if (str_is(json_text(table, "task-state"), "running"))
            return false;
        is_ready |= str_is(json_text(table, "task-state"), "ready");
    }
    return is_ready;
}

/* A signal sets cli->is_interrupted, and leaves the erasure running. */
static int wait_until(struct erasing *self, enum goal goal)
{
    struct cli *cli = self->cli;
    uint64_t waited_ms = 0;
    uint64_t idle_ms = 0;
    bool has_told = false;
    for (;;) {
        size_t count = 0;
        const int exit_code = call(self, "GET", STR(""));
        const struct json *table = first_behind(self->report, goal, &count);
        show_progress(self, table, count);
        if (exit_code != CLI_OK || table == NULL || cli->is_interrupted)
            return exit_code;
        if (!has_told && idle_ms > PATIENCE_MS) {
            (void)fputs("note: the erasure waits for a worker; `tarn worker` starts one\n",
                        cli->err);
            has_told = true;
        }
        const uint64_t pause_ms = u64_min(FIRST_PAUSE_MS + waited_ms / 10, PAUSE_MS_MAX);
        signals_take();
        cli->is_interrupted = signals_wait((uint32_t)pause_ms);
        signals_give_back();
        waited_ms += pause_ms;
        idle_ms = waits_for_worker(self->report) ? idle_ms + pause_ms : 0;
    }
}

static int run_until(struct erasing *self, struct str body, enum goal goal)
{
    const struct json *table = NULL;
    int exit_code = call(self, "POST", body);
    if (exit_code == CLI_OK)
        exit_code = wait_until(self, goal);
    if (exit_code == CLI_OK)
        exit_code = erase_print_report(self->cli, self->report, self->warehouse);
    for (struct json_iter iter = json_iter(json_get(self->report, "tables"));
         exit_code == CLI_OK && json_next(&iter, NULL, &table);)
        if (is_behind(table, goal))
            return print_problem(self->cli, CLI_PARTIAL, "the erasure has not finished this step",
                                 "it stays active, and tarn tries again",
                                 "solve the problems above, and watch it with `tarn erase status`");
    return exit_code;
}

/* --- the plan --- */

static status read_filter(struct cli *cli, struct diag *diag, struct str *out)
{
    const char *where = args_get(cli->args, "where");
    if (where == NULL)
        return FAIL(diag, USAGE, "--where says which rows to erase, as in --where \"id = 4711\"");
    *out = str_from(where);
    return where[0] == '@' ? import_read_text(cli->arena, where + 1, diag, out) : OK;
}

static status write_name(struct cli *cli, const char *text, bool is_namespace, struct diag *diag,
                         struct json_writer *w)
{
    struct name name;
    TRY(name_parse(cli->arena, str_from(text), diag, &name));
    jw_object(w);
    if (is_namespace || name.count == 1) {
        jw_key(w, "namespace");
        catalog_levels_write(w, name.levels, name.count);
    } else {
        client_write_name(w, &name, "table");
    }
    jw_end(w);
    return OK;
}

static status write_request(struct cli *cli, struct str filter, struct diag *diag, struct buf *out)
{
    const char *namespace = args_get(cli->args, "namespace");
    struct json_writer w;
    if (cli->args->word_count == 0 && namespace == NULL)
        return FAIL(diag, USAGE, "name the tables, or a namespace, whose rows are to be erased");
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_str(&w, "where", filter);
    jw_put_array(&w, "names");
    for (size_t i = 0; i < cli->args->word_count; i++)
        TRY(write_name(cli, cli->args->words[i], false, diag, &w));
    if (namespace != NULL)
        TRY(write_name(cli, namespace, true, diag, &w));
    jw_end(&w);
    jw_end(&w);
    return buf_finish(out, "the request", diag);
}

static status write_start(struct cli *cli, struct diag *diag, struct buf *out)
{
    const char *within = args_get(cli->args, "within");
    const bool is_now = args_has(cli->args, "now");
    uint64_t ms = is_now ? 0 : ERASURE_WITHIN_DEFAULT_MS;
    if (within != NULL && is_now)
        return FAIL(diag, USAGE, "--now and --within cannot be combined");
    if (within != NULL &&
        (!duration_read(str_from(within), &ms) || ms < 1000 || ms > ERASURE_WITHIN_MS_MAX))
        return FAIL(diag, USAGE, "--within takes a time from 1s to 90d, such as 7d");
    buf_printf(out, "{\"within-seconds\":%" PRIu64 ",\"force\":%s}", ms / 1000,
               args_has(cli->args, "force") ? "true" : "false");
    return buf_finish(out, "the request", diag);
}

/* This machine reads them, so that no value of a row passes through the catalog. */
static status read_rows(struct cli *cli, const struct json *table, struct str filter,
                        struct diag *diag, const struct json **out)
{
    struct sample_rows sample = {
        .where = filter, .count = ROWS_SHOWN, .scratch = verb_scratch(cli)};
    struct remote_options options;
    struct remote remote;
    struct buf text;
    TRY(remote_table_named(table, diag, &sample.table));
    TRY(client_options(cli, diag, &options));
    TRY(remote_open(cli->arena, &options, diag, &remote));
    buf_init(&text, cli->arena, SIZE_MAX);
    const status result = remote_sample_rows(cli->env, &remote, &sample, cli->arena, diag, &text);
    remote_close(&remote);
    TRY(result);
    return json_parse_buf(&text, diag, out);
}

static void print_rows(const struct erasing *self, struct str filter)
{
    struct cli *cli = self->cli;
    const struct json *table = NULL;
    size_t shown = 0;
    for (struct json_iter iter = json_iter(json_get(self->report, "tables"));
         shown < TABLES_SHOWN && json_next(&iter, NULL, &table);) {
        struct diag diag = {.count = 0};
        const struct json *sample = NULL;
        if (json_u64_or(json_get(table, "found"), "rows", 0) == 0 ||
            !str_is(json_text(table, "role"), "table"))
            continue;
        const status read = read_rows(cli, table, filter, &diag, &sample);
        if (is_ok(read) && json_size(json_get(sample, "rows")) == 0)
            continue;
        shown++;
        print_safe(cli->out, erase_table_name(cli, table, self->warehouse));
        (void)fputs(is_ok(read) ? ":\n" : ": its rows cannot be shown: ", cli->out);
        if (is_ok(read))
            (void)versions_print_rows(cli, json_get(sample, "rows"));
        else
            print_safe(cli->out, str_from(diag_message(&diag, read.code)));
        (void)fputc('\n', cli->out);
    }
}

/* False: the plan is not started, and *ret_exit is the command's exit code. */
static bool review(struct erasing *self, struct str filter, int *ret_exit)
{
    struct cli *cli = self->cli;
    const struct json *warning = json_at(json_get(self->report, "warnings"), 0);
    const bool is_doubted = warning != NULL && !args_has(cli->args, "force");
    const bool is_shown = cli->dry_run || is_doubted || !args_has(cli->args, "yes");
    if (is_shown && cli->format == CLI_TABLE)
        print_rows(self, filter);
    if (is_shown && (cli->format == CLI_TABLE || cli->dry_run))
        *ret_exit = erase_print_report(cli, self->report, self->warehouse);
    if (cli->dry_run || *ret_exit != CLI_OK)
        return false;
    if (is_doubted) {
        struct str why = STR("");
        (void)json_as_str(warning, &why);
        *ret_exit =
            print_problem(cli, CLI_FAILURE, "nothing was erased", arena_copy(cli->arena, why).data,
                          "check the filter, or add --force to go on with it");
        return false;
    }
    if (args_has(cli->args, "now"))
        erase_print_losses(cli, self->report, self->warehouse);
    const char *first = args_get(cli->args, "namespace");
    return print_confirm(cli, "erase these rows from",
                         cli->args->word_count > 0 ? cli->args->words[0] : first, ret_exit);
}

int cli_erase(struct cli *cli)
{
    struct diag diag = {.count = 0};
    struct erasing self = {.cli = cli};
    struct buf request;
    struct buf start;
    struct str filter = STR("");
    buf_init(&request, cli->arena, SIZE_MAX);
    buf_init(&start, cli->arena, SIZE_MAX);
    status made = read_filter(cli, &diag, &filter);
    if (is_ok(made))
        made = write_request(cli, filter, &diag, &request);
    if (is_ok(made))
        made = write_start(cli, &diag, &start);
    int exit_code = is_ok(made) ? begin(cli, NULL, &self) : print_status(cli, made, &diag, NULL);
    if (exit_code == CLI_OK)
        exit_code = call(&self, "POST", buf_view(&request));
    if (exit_code != CLI_OK)
        return exit_code;
    self.path = arena_printf(cli->arena, "%.*s/%" PRIu64, STR_ARG(self.path),
                             json_u64_or(self.report, "id", 0));
    exit_code = wait_until(&self, UNTIL_PLANNED);
    if (exit_code != CLI_OK)
        (void)fputs("note: nothing was erased; run the command again\n", cli->err);
    if (exit_code == CLI_OK && cli->is_interrupted)
        exit_code =
            print_problem(cli, CLI_FAILURE, "interrupted, and nothing was erased", NULL, NULL);
    if (exit_code == CLI_OK && review(&self, filter, &exit_code))
        return run_until(&self, buf_view(&start),
                         args_has(cli->args, "now") ? UNTIL_COMPLETE : UNTIL_REMOVED);
    const int deleted = call(&self, "DELETE", STR(""));
    return exit_code != CLI_OK ? exit_code : deleted;
}

/* --- erasures that exist --- */

struct listing {
    struct cli *cli;
    struct print_table table;
    struct json_writer w;
};

static int take_erasure(void *context, const struct json *erasure)
{
    struct listing *listing = context;
    struct cli *cli = listing->cli;
    const struct str cells[] = {arena_printf(cli->arena, "%" PRIu64, json_u64_or(erasure, "id", 0)),
                                json_text(erasure, "state"),
                                reply_list(cli->arena, erasure, "columns"),
                                json_text(erasure, "by"),
                                print_time(cli, erasure, "deadline-ms"),
                                print_time(cli, erasure, "ended-ms")};
    jw_value(&listing->w, erasure);
    print_table_row(&listing->table, cells);
    return CLI_OK;
}

static int list_erasures(const struct erasing *self)
{
    static const char *const titles[] = {"id", "state", "columns", "by", "deadline", "ended"};
    struct cli *cli = self->cli;
    struct listing listing = {.cli = cli};
    struct client client;
    struct buf json;
    int exit_code = client_open_management(cli, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    buf_init(&json, cli->arena, SIZE_MAX);
    json_writer_init(&listing.w, &json);
    jw_array(&listing.w);
    print_table_init(&listing.table, cli, titles, COUNTOF(titles));
    exit_code = client_list(&client, self->path, "erasures", take_erasure, &listing);
    client_close(&client);
    jw_end(&listing.w);
    if (exit_code != CLI_OK || cli->format == CLI_TABLE)
        return exit_code == CLI_OK ? print_table_end(&listing.table) : exit_code;
    print_json(cli, buf_view(&json));
    return CLI_OK;
}

static int load(struct cli *cli, struct erasing *out)
{
    const int exit_code = begin(cli, cli->args->words[0], out);
    return exit_code == CLI_OK ? call(out, "GET", STR("")) : exit_code;
}

int cli_erase_status(struct cli *cli)
{
    const bool lists = cli->args->word_count == 0;
    struct erasing self;
    const int exit_code = lists ? begin(cli, NULL, &self) : load(cli, &self);
    if (exit_code != CLI_OK)
        return exit_code;
    if (str_is(json_text(self.report, "state"), "plan"))
        (void)fputs("note: this plan was never started, so nothing was erased. Run `tarn erase` "
                    "again; the plan is deleted after a day\n",
                    cli->err);
    return lists ? list_erasures(&self) : erase_print_report(cli, self.report, self.warehouse);
}

int cli_erase_finish(struct cli *cli)
{
    const char *id = cli->args->words[0];
    struct erasing self;
    int exit_code = load(cli, &self);
    if (exit_code != CLI_OK)
        return exit_code;
    if (str_is(json_text(self.report, "state"), "complete"))
        return erase_print_report(cli, self.report, self.warehouse);
    erase_print_losses(cli, self.report, self.warehouse);
    if (cli->dry_run)
        return print_done(cli, "finished erasure", id);
    if (!print_confirm(cli, "give up all that still has the rows of the erasure", id, &exit_code))
        return exit_code;
    return run_until(&self, STR("{\"within-seconds\":0}"), UNTIL_COMPLETE);
}

int cli_erase_cancel(struct cli *cli)
{
    const char *id = cli->args->words[0];
    struct erasing self;
    int exit_code = load(cli, &self);
    if (exit_code != CLI_OK ||
        !print_confirm(cli, "keep the remaining copies of the rows of the erasure", id, &exit_code))
        return exit_code;
    const bool is_plan = str_is(json_text(self.report, "state"), "plan");
    if (!cli->dry_run)
        exit_code = call(&self, "DELETE", STR(""));
    if (exit_code == CLI_OK && !cli->dry_run && !is_plan)
        exit_code = wait_until(&self, UNTIL_COMPLETE);
    return exit_code == CLI_OK ? print_done(cli, "cancelled erasure", id) : exit_code;
}

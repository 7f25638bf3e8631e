/* SPDX-License-Identifier: Apache-2.0 */
/*
 * task.c - makes tasks and waits for them.
 */
#include "cli/task.h"

#include "base/words.h"
#include "cli/args.h"
#include "cli/signals.h"
#include "cli/verb.h"
#include "state/access/access.h"
#include "state/catalog/maintenance/retention.h"
#include "state/jobs/kinds.h"

#include <inttypes.h>
#include <poll.h>
#include <unistd.h>

/* After this time a node that starts its own worker has done so. */
enum { CAPTURED_WAITS_MS = 10000 };
enum { STUCK_AFTER_MS = 5000 };

/* Writes one line again and again; nothing if no terminal shows it. */
static void show_progress(struct cli *cli, const struct json *task)
{
    enum { WIDTH = 24 };
    static const char bar[] = "########################........................";
    const struct json *progress = json_get(task, "progress");
    if (isatty(fileno(cli->err)) != 1)
        return;
    uint64_t done = json_u64_or(progress, "done", 0);
    uint64_t total = json_u64_or(progress, "total", 0);
    struct str state = json_text(task, "state");
    struct str phase = progress != NULL ? json_text(progress, "phase") : state;
    int full = total == 0 ? 0 : (int)(u64_min(done, total) * WIDTH / total);
    (void)fprintf(cli->err, "\r\033[K");
    if (str_is(state, "done"))
        return;
    if (total > 0)
        (void)fprintf(cli->err, "[%.*s] ", WIDTH, bar + WIDTH - full);
    print_safe(cli->err, phase);
    if (total > 0 && str_is(json_text(progress, "unit"), "bytes")) {
        (void)fprintf(cli->err, " %s of %s", words_of_bytes((int64_t)done).text,
                      words_of_bytes((int64_t)total).text);
        (void)fflush(cli->err);
        return;
    }
    if (total > 0)
        (void)fprintf(cli->err, " %" PRIu64 " of %" PRIu64 " ", done, total);
    else if (done > 0)
        (void)fprintf(cli->err, " %" PRIu64 " ", done);
    print_safe(cli->err, json_text(progress, "unit"));
    (void)fflush(cli->err);
}

static bool serves(const struct json *worker, struct str queue)
{
    return json_has_text(json_get(worker, "queues"), queue);
}

/* Tells the user that no worker takes the task. When its workers are only busy, there is nothing to
 * tell. The queue "catalog" belongs to the servers themselves. A tenant does not see the
 * workers that the queue "tables" shares, and an ordinary user may not list workers at all. */
static void tell_if_stuck(struct client *client, const char *id, const struct json *task)
{
    struct cli *cli = client->cli;
    struct str queue = json_text(task, "queue");
    struct reply reply;
    const struct json *worker;
    bool is_shared = str_is(queue, "tables") && access_tenant_in(json_text(task, "owner")).size > 0;
    if (json_text(task, "waiting").size > 0) {
        print_safe(cli->err, arena_printf(cli->arena, "task %s waits: %.*s", id,
                                          STR_ARG(json_text(task, "waiting"))));
        (void)fputc('\n', cli->err);
        return;
    }
    if (!str_is(json_text(task, "state"), "ready") || str_is(queue, "catalog") || is_shared ||
        client_call(client, "GET", STR("/workers"), STR(""), &reply) != CLI_OK ||
        reply.status_code != 200)
        return;
    struct json_iter iter = json_iter(json_get(reply.json, "workers"));
    while (json_next(&iter, NULL, &worker))
        if (serves(worker, queue))
            return;
    (void)fprintf(cli->err, "task %s waits: no worker takes it; start `tarn worker", id);
    if (!str_is(queue, "tables")) {
        (void)fputs(" --queue ", cli->err);
        print_safe(cli->err, queue);
    }
    (void)fputs("`\n", cli->err);
}

/* The same for a compaction whose parts wait (task_parts.c). Returns whether it has told. */
static bool tell_if_parts_stuck(struct cli *cli, const char *id, const struct json *task)
{
    struct str queue;
    if (!json_as_str(json_get(json_get(task, "checkpoint"), "no-worker"), &queue))
        return false;
    (void)fprintf(cli->err, "%stask %s waits: no worker takes its parts in the queue ",
                  isatty(fileno(cli->err)) == 1 ? "\r\033[K" : "", id);
    print_safe(cli->err, queue);
    (void)fputs("; start `tarn worker --engine spark|trino --queue QUEUE`\n", cli->err);
    return true;
}

/* A user who stops waiting for a task of this command does not want the task any more. */
static int give_up(struct client *client, const char *task)
{
    struct cli *cli = client->cli;
    struct reply reply;
    signals_watch_second();
    int exit_code = client_need(client, "POST", arena_printf(cli->arena, "/tasks/%s/cancel", task),
                                STR("{}"), &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    return print_problem(cli, CLI_FAILURE,
                         arena_printf(cli->arena, "stopped; task %s is cancelled", task).data, NULL,
                         NULL);
}

int task_wait(struct cli *cli, const char *task, bool is_own, struct reply *out)
{
    struct str path = arena_printf(cli->arena, "/tasks/%s", task);
    struct client client;
    int waited_ms = 0;
    bool told = false, told_of_parts = false;
    int exit_code = client_open_management(cli, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    for (int pause_ms = 2;; pause_ms = pause_ms < 256 ? pause_ms * 2 : 256) {
        exit_code = client_need(&client, "GET", path, STR(""), out);
        if (exit_code == CLI_OK)
            show_progress(cli, out->json);
        if (exit_code == CLI_UNAVAILABLE && is_own && cli->dry_run)
            (void)fputs("the work has not begun, so run the command again\n", cli->err);
        else if (exit_code == CLI_UNAVAILABLE && is_own)
            (void)fprintf(cli->err, "task %s keeps running; `tarn job watch %s` shows its end\n",
                          task, task);
        struct str state = exit_code == CLI_OK ? json_text(out->json, "state") : STR("done");
        if (str_is(state, "done") || str_is(state, "parked") || str_is(state, "cancelled"))
            break;
        if (cli->is_captured && str_is(state, "ready") && waited_ms >= CAPTURED_WAITS_MS &&
            !str_is(json_text(out->json, "queue"), "catalog")) {
            (void)client_call(&client, "POST", arena_printf(cli->arena, "/tasks/%s/cancel", task),
                              STR("{}"), out);
            exit_code = print_problem(cli, CLI_UNAVAILABLE, CLI_NO_WORKER, NULL, NULL);
            break;
        }
        if (!told && waited_ms >= STUCK_AFTER_MS) {
            tell_if_stuck(&client, task, out->json);
            told = true;
        }
        told_of_parts = told_of_parts || tell_if_parts_stuck(cli, task, out->json);
        if (is_own && (cli->is_interrupted || signals_wait((uint32_t)pause_ms))) {
            cli->is_interrupted = true;
            exit_code = give_up(&client, task);
            break;
        }
        if (!is_own)
            (void)poll(NULL, 0, pause_ms);
        waited_ms += pause_ms;
    }
    client_close(&client);
    return exit_code;
}

static const char *id_of(struct cli *cli, const struct reply *reply)
{
    uint64_t id = json_u64_or(reply->json, "id", 0);
    return arena_printf(cli->arena, "%" PRIu64, id).data;
}

int task_outcome(struct cli *cli, const struct reply *reply)
{
    struct str state = json_text(reply->json, "state");
    if (str_is(state, "done"))
        return CLI_OK;
    /* A task that is parked at once was refused, and the same input would be refused again. */
    struct str fix =
        json_u64_or(reply->json, "attempt", 0) > 1
            ? arena_printf(cli->arena, "`tarn job retry %s` gives it all its attempts again",
                           id_of(cli, reply))
            : arena_printf(
                  cli->arena,
                  "remove the cause, and then run the command again or `tarn job retry %s`",
                  id_of(cli, reply));
    return print_problem(cli, CLI_FAILURE,
                         arena_printf(cli->arena, "the task is %.*s", STR_ARG(state)).data,
                         arena_copy(cli->arena, json_text(reply->json, "error")).data,
                         str_is(state, "parked") ? fix.data : NULL);
}

/* --- tasks about one table --- */

status task_write_options(struct cli *cli, struct json_writer *w, struct diag *diag)
{
    const char *words[ARGS_MAX];
    size_t count = args_all(cli->args, "property", words);
    for (size_t i = 0; i < count; i++) {
        struct str value = str_from(words[i]);
        struct str key;
        if (str_find(value, '=') <= 0)
            return FAIL(diag, USAGE, "-p takes KEY=VALUE, not '%.*s'", STR_ARG(value));
        (void)str_split(&value, '=', &key);
        jw_key_str(w, key);
        jw_str(w, value);
    }
    return OK;
}

status task_write_needs(struct cli *cli, struct json_writer *w, struct diag *diag)
{
    static const char *const flags[] = {"need", "require"};
    for (size_t i = 0; i < COUNTOF(flags); i++) {
        if (!args_has(cli->args, flags[i]))
            continue;
        jw_key(w, flags[i]);
        TRY(args_write_pairs(cli->args, flags[i], i == 0, w, diag));
    }
    return OK;
}

static status write_task(struct cli *cli, const struct table_task *task, const struct name *name,
                         bool is_confirmed, struct buf *out, struct diag *diag)
{
    bool is_table = task->names_table || cli->args->word_count > 0;
    const char *warehouse = client_warehouse_given(cli) != NULL ? client_warehouse_given(cli) : "";
    struct json_writer w;
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_cstr(&w, "kind", task->kind);
    jw_put_cstr(&w, "queue",
                args_has(cli->args, "queue") ? args_get(cli->args, "queue")
                                             : jobs_kind_queue(str_from(task->kind)));
    TRY(task_write_needs(cli, &w, diag));
    jw_put_cstr(&w, "band", "interactive");
    jw_put_object(&w, "input");
    jw_put_str(&w, "warehouse", (struct str){warehouse, strcspn(warehouse, "@")});
    jw_put_nonempty(&w, "at", task->at);
    if (is_table) {
        client_write_name(&w, name, "table");
    } else {
        jw_put_array(&w, "namespace");
        for (size_t i = 0; i < name->count; i++)
            jw_str(&w, name->levels[i]);
        jw_end(&w);
    }
    if (task->write != NULL)
        TRY(task->write(cli, &w, diag));
    if (is_confirmed)
        jw_put_bool(&w, RETENTION_CONFIRMATION, true);
    jw_put_bool(&w, "dry-run", cli->dry_run);
    jw_end(&w);
    jw_end(&w);
    return buf_finish(out, "the task", diag);
}

/* Reports a missing table at once, with similar names. */
static int look_for_table(struct cli *cli, struct name *out)
{
    struct client client;
    int exit_code = verb_begin(cli, true, out, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = verb_look(&client, out, "tables");
    client_close(&client);
    return exit_code;
}

/* Removes the task of a dry run. A server that keeps it for a week does no harm. */
static void forget(struct cli *cli, const char *id)
{
    struct client client;
    struct reply reply;
    if (client_open_management(cli, &client) != CLI_OK)
        return;
    (void)client_call(&client, "DELETE", arena_printf(cli->arena, "/tasks/%s", id), STR(""),
                      &reply);
    client_close(&client);
}

/* Whether the server has refused the task only because it goes below the table's policy. */
static bool needs_confirmation(const struct reply *reply, struct str *out_why)
{
    *out_why = json_text(json_get(reply->json, "error"), "message");
    return reply->status_code == 400 &&
           str_ends(*out_why, STR("\"" RETENTION_CONFIRMATION "\": true in the input"));
}

static int confirm(struct cli *cli, struct str why)
{
    int exit_code = CLI_OK;
    if (args_has(cli->args, "yes"))
        return CLI_OK;
    if (!cli->is_interactive || cli->dry_run)
        return print_problem(cli, CLI_USAGE, "not done: it would keep less than the table's policy",
                             arena_copy(cli->arena, why).data, NULL);
    print_safe(cli->err, why);
    (void)fputc('\n', cli->err);
    (void)print_confirm(cli, "keep less than the policy of", cli->args->words[0], &exit_code);
    return exit_code;
}

/* Sends the task a second time if the server asks for a confirmation, and the user gives it. */
static int submit(struct cli *cli, const struct table_task *task, const struct name *name,
                  struct reply *out)
{
    struct client client;
    struct str why;
    int exit_code = CLI_OK;
    for (bool is_confirmed = false; exit_code == CLI_OK; is_confirmed = true) {
        struct diag diag = {.count = 0};
        struct buf body;
        buf_init(&body, cli->arena, SIZE_MAX);
        status written = write_task(cli, task, name, is_confirmed, &body, &diag);
        if (!is_ok(written))
            return print_status(cli, written, &diag, NULL);
        if ((exit_code = client_open_management(cli, &client)) != CLI_OK)
            return exit_code;
        signals_take();
        exit_code = client_call(&client, "POST", STR("/tasks"), buf_view(&body), out);
        bool asks = exit_code == CLI_OK && !is_confirmed && needs_confirmation(out, &why);
        if (exit_code == CLI_OK && !asks && out->status_code / 100 != 2)
            exit_code = client_refused(&client, "POST", STR("/tasks"), out, NULL);
        client_close(&client);
        if (!asks)
            return exit_code;
        signals_give_back();
        exit_code = confirm(cli, why);
    }
    return exit_code;
}

int table_task_submit(struct cli *cli, const struct table_task *task, const struct name *name,
                      const char **out_id)
{
    struct reply reply = {.status_code = 0};
    int exit_code = submit(cli, task, name, &reply);
    *out_id = exit_code == CLI_OK ? id_of(cli, &reply) : NULL;
    return exit_code;
}

int table_task_finish(struct cli *cli, const char *id, const struct json **out)
{
    struct reply reply = {.status_code = 0};
    int exit_code = task_wait(cli, id, true, &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = task_outcome(cli, &reply);
    if (cli->dry_run)
        forget(cli, id);
    if (exit_code == CLI_OK)
        *out = json_get(reply.json, "result");
    return exit_code;
}

int table_task_run(struct cli *cli, const struct table_task *task, const struct json **out)
{
    struct diag diag = {.count = 0};
    struct name name = {.count = 0};
    const char *namespace = args_get(cli->args, "in"), *id = NULL;
    int exit_code = client_refuse_past(cli);
    if (exit_code == CLI_OK && cli->args->word_count > 0)
        exit_code = look_for_table(cli, &name);
    if (exit_code != CLI_OK)
        return exit_code;
    status result = OK;
    if (name.count == 0 && namespace != NULL)
        result = name_parse(cli->arena, str_from(namespace), &diag, &name);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    exit_code = table_task_submit(cli, task, &name, &id);
    if (exit_code == CLI_OK)
        exit_code = table_task_finish(cli, id, out);
    if (exit_code == CLI_OK && cli->format != CLI_TABLE && !task->is_quiet)
        print_json_value(cli, *out);
    return exit_code;
}

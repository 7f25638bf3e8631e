/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_job_logs.c - tarn job logs: the attempts of a task and its log lines, in order.
 *
 * The order is that of fences and of line numbers, which no clock can change. --follow prints what
 * is new, again and again.
 */
#include "base/timefmt.h"
#include "cli/args.h"
#include "cli/verb.h"

#include <inttypes.h>
#include <poll.h>

enum { LOOK_MS = 500, LOOK_BYTES_MAX = 64 << 20 };
#define BEGIN 0
#define END UINT64_MAX

/* A line of an attempt by its number, or the attempt's begin or end. */
struct place {
    uint64_t fence;
    uint64_t line;
};
struct story {
    struct cli *cli; /* for the current round */
    bool has_begun;
    struct place seen;   /* the last thing that earlier rounds printed */
    struct place told;   /* the last thing that was printed */
    struct place said;   /* the last line that was printed */
    struct json_iter at; /* among the lines */
};

static bool is_new(struct story *story, struct place place)
{
    bool is_later = place.fence > story->seen.fence ||
                    (place.fence == story->seen.fence && place.line > story->seen.line);
    if (story->has_begun && !is_later)
        return false;
    story->told = place;
    return true;
}

static void tell(const struct story *story, uint64_t time_ms, struct str text)
{
    char time[TIMEFMT_SIZE];
    timefmt_iso_ms(time_ms, time);
    (void)fprintf(story->cli->out, "%s  ", time);
    print_safe(story->cli->out, text);
    (void)fputc('\n', story->cli->out);
}

/* --- lines --- */

static void tell_line(struct story *story, const struct json *line)
{
    const struct place place = {json_u64_or(line, "fence", 0), json_u64_or(line, "line", 0)};
    uint64_t before = place.fence == story->said.fence ? story->said.line : 0;
    struct str severity = json_text(line, "severity");
    struct arena *arena = story->cli->arena;
    if (!is_new(story, place))
        return;
    if (story->cli->format == CLI_JSON) {
        struct buf text;
        buf_init(&text, arena, SIZE_MAX);
        json_write(&text, line);
        (void)fprintf(story->cli->out, "%.*s\n", STR_ARG(buf_view(&text)));
        return;
    }
    if (place.line > before + 1)
        tell(story, json_u64_or(line, "time-ms", 0),
             arena_printf(arena, "  (%" PRIu64 " lines were left out)", place.line - before - 1));
    bool is_plain = str_is(severity, "INFO");
    tell(story, json_u64_or(line, "time-ms", 0),
         arena_printf(arena, "  %.*s%s%.*s", is_plain ? 0 : (int)severity.size, severity.data,
                      is_plain ? "" : ": ", STR_ARG(json_text(line, "text"))));
    story->said = place;
}

/* Prints the lines that come next, up to those of an attempt. */
static void tell_lines(struct story *story, uint64_t fence)
{
    struct json_iter ahead = story->at;
    const struct json *line;
    while (json_next(&ahead, NULL, &line) && json_u64_or(line, "fence", 0) <= fence) {
        tell_line(story, line);
        story->at = ahead;
    }
}

/* --- attempts --- */

/* `attempt`: a failure, or the task itself. */
static void tell_begin(struct story *story, const struct json *attempt)
{
    uint64_t fence = json_u64_or(attempt, "fence", 0);
    if (fence > 0)
        tell_lines(story, fence - 1);
    if (is_new(story, (struct place){fence, BEGIN}))
        tell(story, json_u64_or(attempt, "started-ms", 0),
             arena_printf(story->cli->arena, "attempt %" PRIu64 " begins on %.*s",
                          json_u64_or(attempt, "attempt", 0),
                          STR_ARG(json_text(attempt, "worker"))));
    tell_lines(story, fence);
}

static void tell_failure(struct story *story, const struct json *failure)
{
    tell_begin(story, failure);
    if (is_new(story, (struct place){json_u64_or(failure, "fence", 0), END}))
        tell(story, json_u64_or(failure, "ended-ms", 0),
             arena_printf(story->cli->arena, "attempt %" PRIu64 " on %.*s: %.*s (%.*s)",
                          json_u64_or(failure, "attempt", 0), STR_ARG(json_text(failure, "worker")),
                          STR_ARG(json_text(failure, "error")),
                          STR_ARG(json_text(failure, "error-class"))));
}

static void tell_all(struct story *story, const struct json *task)
{
    struct json_iter failures = json_iter(json_get(task, "failures"));
    const struct json *failure;
    struct str state = json_text(task, "state");
    uint64_t failed = 0;
    if (!story->has_begun)
        tell(story, json_u64_or(task, "created-ms", 0),
             arena_printf(story->cli->arena, "made: %.*s", STR_ARG(json_text(task, "kind"))));
    while (json_next(&failures, NULL, &failure)) {
        tell_failure(story, failure);
        failed = json_u64_or(failure, "fence", 0);
    }
    if (json_u64_or(task, "fence", 0) > failed &&
        (str_is(state, "running") || str_is(state, "done")))
        tell_begin(story, task);
    tell_lines(story, UINT64_MAX);
    if (json_u64_or(task, "ended-ms", 0) != 0)
        tell(story, json_u64_or(task, "ended-ms", 0), state);
}

/* --- looking --- */

/* Reads the task before its log. So the log is not older than the task, and is complete once the
 * task has ended. */
static int look(struct story *story, struct client *client, const char *name, bool *out_ended)
{
    struct cli *cli = story->cli;
    struct reply task;
    struct reply said;
    struct buf path;
    buf_init(&path, cli->arena, SIZE_MAX);
    buf_str(&path, STR("/tasks/"));
    name_write_encoded(&path, str_from(name));
    int exit_code = client_need(client, "GET", buf_view(&path), STR(""), &task);
    buf_str(&path, STR("/logs"));
    if (exit_code == CLI_OK)
        exit_code = client_need(client, "GET", buf_view(&path), STR(""), &said);
    if (exit_code != CLI_OK)
        return exit_code;
    *out_ended = json_u64_or(task.json, "ended-ms", 0) != 0;
    story->at = json_iter(json_get(said.json, "lines"));
    if (cli->format == CLI_TABLE)
        tell_all(story, task.json);
    else if (args_has(cli->args, "follow"))
        tell_lines(story, UINT64_MAX);
    else
        print_json(cli, said.body);
    story->has_begun = true;
    story->seen = story->told;
    (void)fflush(cli->out);
    return CLI_OK;
}

/* Frees what a round has read. */
static int look_once(struct story *story, struct client *client, bool *out_ended)
{
    struct cli *cli = client->cli;
    struct cli once = *cli;
    struct arena arena;
    arena_init(&arena, allocator_heap(), LOOK_BYTES_MAX);
    once.arena = &arena;
    client->cli = story->cli = &once;
    int exit_code = look(story, client, cli->args->words[0], out_ended);
    client->cli = cli;
    arena_deinit(&arena);
    return exit_code;
}

int cli_job_logs(struct cli *cli)
{
    struct story story = {.has_begun = false};
    struct client client;
    bool has_ended = false;
    int exit_code = client_open_management(cli, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = look_once(&story, &client, &has_ended);
    while (exit_code == CLI_OK && !has_ended && ferror(cli->out) == 0 &&
           args_has(cli->args, "follow")) {
        (void)poll(NULL, 0, LOOK_MS);
        exit_code = look_once(&story, &client, &has_ended);
    }
    client_close(&client);
    return exit_code;
}

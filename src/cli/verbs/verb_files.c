/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_files.c - tarn files: why a file was deleted or is kept, and how to take a deletion back.
 */
#include "base/timefmt.h"
#include "cli/args.h"
#include "cli/verb.h"

#include <inttypes.h>
#include <limits.h>
#include <unistd.h>

struct target {
    struct cli *cli;
    struct str path;
    struct str route; /* "/warehouse/NAME/files" */
};

/* A path without a scheme is a local one. */
static struct str location_of(struct cli *cli, struct str word)
{
    char here[PATH_MAX];
    if (str_starts(word, STR("/")))
        return arena_printf(cli->arena, "file://%.*s", STR_ARG(word));
    if (memmem(word.data, word.size, ":/", 2) != NULL || getcwd(here, sizeof(here)) == NULL)
        return word;
    return arena_printf(cli->arena, "file://%s/%.*s", here,
                        STR_ARG(str_from_pos(word, str_starts(word, STR("./")) ? 2 : 0)));
}

/* The part behind the scheme and its slashes, which people spell in several ways. */
static struct str place_of(struct str location)
{
    struct str rest = str_from_pos(location, (size_t)(str_find(location, ':') + 1));
    while (str_starts(rest, STR("/")))
        rest = str_from_pos(rest, 1);
    return rest;
}

/* The path says which warehouse is meant, unless a flag does. */
static int find_target(struct cli *cli, struct target *out)
{
    const char *named = args_get(cli->args, "warehouse");
    struct reply reply = {.json = NULL};
    struct str warehouse = STR("");
    const struct json *each;
    *out = (struct target){cli, location_of(cli, str_from(cli->args->words[0]))};
    int exit_code =
        named == NULL ? client_manage(cli, "GET", STR("/warehouse"), STR(""), &reply) : CLI_OK;
    for (struct json_iter iter = json_iter(json_get(reply.json, "warehouses"));
         exit_code == CLI_OK && json_next(&iter, NULL, &each);) {
        struct str root = place_of(json_text(each, "location")), place = place_of(out->path);
        if (str_starts(place, root) && (place.size == root.size || place.data[root.size] == '/'))
            warehouse = json_text(each, "name");
    }
    if (exit_code == CLI_OK && warehouse.size == 0)
        exit_code = client_warehouse(cli, &named);
    if (exit_code == CLI_OK)
        out->route = arena_printf(cli->arena, "/warehouse/%.*s/files",
                                  STR_ARG(warehouse.size > 0 ? warehouse : str_from(named)));
    return exit_code;
}

/* `more` is JSON for further members, each with a comma before it. */
static int post(const struct target *target, const char *verb, struct str more, struct reply *out)
{
    struct cli *cli = target->cli;
    struct buf body;
    buf_init(&body, cli->arena, SIZE_MAX);
    buf_str(&body, STR("{\"path\":"));
    json_write_string(&body, target->path);
    buf_printf(&body, "%.*s}", STR_ARG(more));
    return client_manage(cli, "POST",
                         arena_printf(cli->arena, "%.*s/%s", STR_ARG(target->route), verb),
                         buf_view(&body), out);
}

/* --- sentences --- */

static struct str time_text(struct cli *cli, const struct json *object, const char *key)
{
    char text[TIMEFMT_SIZE];
    timefmt_iso_ms(json_u64_or(object, key, 0), text);
    return arena_printf(cli->arena, "%.10s %.8s UTC", text, text + 11);
}

/* For example: "the purge of shop.orders, by user:ann at 2026-01-31 09:15:00 UTC". */
static struct str cause_text(struct cli *cli, const struct json *cause)
{
    static const char *const words[][2] = {{"purge", "the purge"},
                                           {"expiry", "an expiry of snapshots"},
                                           {"orphan", "a search for orphans"},
                                           {"old-metadata", "the cleanup of old metadata files"},
                                           {"delta-log", "the cleanup of the Delta log"},
                                           {"hive-drop", "the drop of a Hive table or partition"},
                                           {"hive-rename", "a rename in Hive, which copies files"}};
    struct str reason = json_text(cause, "reason");
    struct str table = json_text(cause, "table"), by = json_text(cause, "by");
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    for (size_t i = 0; i < COUNTOF(words); i++)
        reason = str_is(reason, words[i][0]) ? str_from(words[i][1]) : reason;
    buf_str(&text, reason);
    if (table.size > 0)
        buf_printf(&text, " of %.*s", STR_ARG(table));
    if (json_u64_or(cause, "task", 0) != 0)
        buf_printf(&text, " (task %" PRIu64 ")", json_u64_or(cause, "task", 0));
    if (json_u64_or(cause, "kept-for", 0) != 0)
        buf_printf(&text, ", which has moved the file to _tarn/kept/%" PRIu64,
                   json_u64_or(cause, "kept-for", 0));
    if (by.size > 0)
        buf_printf(&text, ", by %.*s", STR_ARG(by));
    if (json_u64_or(cause, "decided-ms", 0) != 0)
        buf_printf(&text, ", at %s", time_text(cli, cause, "decided-ms").data);
    return buf_view(&text);
}

static void say(struct cli *cli, struct str sentence)
{
    print_safe(cli->out, sentence);
    (void)fputc('\n', cli->out);
}

static void say_cause(struct cli *cli, const char *begin, const struct json *cause,
                      const char *time_key)
{
    bool has_time = json_u64_or(cause, time_key, 0) != 0;
    say(cli, arena_printf(cli->arena, "%s %s. The cause is %.*s.", begin,
                          has_time ? time_text(cli, cause, time_key).data : "any moment",
                          STR_ARG(cause_text(cli, cause))));
}

static void say_need(struct cli *cli, const struct json *need, bool is_safe)
{
    const struct json *deletion = json_get(need, "deletion");
    struct str id = json_text(need, "id"), table = json_text(need, "table");
    bool is_live = str_is(json_text(need, "state"), "live");
    if (deletion == NULL)
        say(cli, arena_printf(cli->arena,
                              is_live ? "The table %.*s needs the file."
                                      : "The file is kept for %.*s of `tarn undrop list`.",
                              STR_ARG(table.size > 0 ? table : id)));
    if (json_text(need, "point").size > 0)
        say(cli, arena_printf(cli->arena, "The point %.*s keeps the file until %s.",
                              STR_ARG(json_text(need, "point")),
                              time_text(cli, need, "point-expires-ms").data));
    if (deletion == NULL || is_safe)
        return;
    say_cause(cli, "The file may be deleted from", deletion, "due-ms");
    if (str_is(json_text(deletion, "reason"), "purge") && json_u64_or(deletion, "due-ms", 0) != 0)
        say(cli, arena_printf(cli->arena, "`tarn undrop restore %.*s` brings the table back.",
                              STR_ARG(id)));
}

static void say_kept(struct cli *cli, const struct json *answer, const struct buf *entries)
{
    const struct json *restored = json_get(answer, "restored"), *need;
    const struct json *needs = json_get(answer, "named-by");
    struct str by = json_text(restored, "by");
    size_t count = BUF_COUNT(*entries, const struct json *);
    bool is_safe = restored != NULL;
    for (struct json_iter iter = json_iter(needs); json_next(&iter, NULL, &need);)
        is_safe |= json_get(need, "deletion") == NULL;
    if (restored != NULL)
        say(cli, arena_printf(cli->arena, "tarn keeps %.*s, which %.*s has restored at %s.",
                              STR_ARG(json_text(restored, "path")),
                              STR_ARG(by.size > 0 ? by : STR("a user")),
                              time_text(cli, restored, "restored-ms").data));
    for (struct json_iter iter = json_iter(needs); json_next(&iter, NULL, &need);)
        say_need(cli, need, is_safe);
    if (is_safe)
        return;
    if (count > 0)
        say_cause(cli, "The file may be deleted from", BUF_ITEMS(*entries, const struct json *)[0],
                  "due-ms");
    if (count + json_size(needs) > 0)
        say(cli, STR("`tarn files restore PATH` keeps the file."));
    else if (str_is(json_text(answer, "found"), "folder"))
        say(cli, STR("This is a folder. Ask about one of its files."));
    else
        say(cli,
            STR("No deletion of the file waits. No Iceberg table and no Hive table references it, "
                "but it may belong to a Delta log or to another program."));
}

static void say_missing(struct cli *cli, const struct buf *entries)
{
    size_t count = BUF_COUNT(*entries, const struct json *);
    for (size_t i = 0; i < count; i++)
        say_cause(cli, "tarn has deleted the file at", BUF_ITEMS(*entries, const struct json *)[i],
                  "deleted-ms");
    if (count == 0)
        say(cli, STR("The file does not exist, and tarn's journal of the last 90 days does not "
                     "have it. An engine or a rule of the store may have deleted it. The journal "
                     "leaves out old metadata files and manifest lists that go with a commit."));
}

/* --- why --- */

/* Reads all pages. *out_entries gets the journal's entries (const struct json *) of all of them. */
static int ask_why(const struct target *target, const struct json **out, struct buf *out_entries)
{
    struct cli *cli = target->cli;
    struct buf more;
    buf_init(&more, cli->arena, SIZE_MAX);
    buf_init(out_entries, cli->arena, SIZE_MAX);
    for (unsigned page = 1;; page++) {
        struct reply reply;
        const struct json *each;
        int exit_code = post(target, "why", buf_view(&more), &reply);
        if (exit_code != CLI_OK)
            return exit_code;
        *out = page == 1 ? reply.json : *out;
        bool exists = str_is(json_text(*out, "found"), "file");
        for (struct json_iter iter =
                 json_iter(json_get(reply.json, exists ? "condemned" : "deleted"));
             json_next(&iter, NULL, &each);)
            buf_append(out_entries, &each, sizeof(const struct json *));
        struct str token = json_text(reply.json, "next-page-token");
        if (token.size == 0)
            return CLI_OK;
        if (page % 10 == 0)
            (void)fprintf(cli->err, "read %u pages of the journal\n", page);
        buf_clear(&more);
        buf_str(&more, STR(",\"page-token\":"));
        json_write_string(&more, token);
    }
}

static int print_answer(struct cli *cli, const struct json *answer, const struct buf *entries)
{
    static const char *const paged[] = {"condemned", "deleted", "next-page-token", NULL};
    struct diag diag = {.count = 0};
    struct json_writer w;
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    (void)jw_members(&w, answer, paged);
    jw_put_array(&w, str_is(json_text(answer, "found"), "missing") ? "deleted" : "condemned");
    for (size_t i = 0; i < BUF_COUNT(*entries, const struct json *); i++)
        jw_value(&w, BUF_ITEMS(*entries, const struct json *)[i]);
    jw_end(&w);
    jw_end(&w);
    status parsed = json_parse_document(cli->arena, buf_view(&text), &diag, &answer);
    if (!is_ok(parsed))
        return print_status(cli, parsed, &diag, NULL);
    print_json_value(cli, answer);
    return CLI_OK;
}

int cli_files_why(struct cli *cli)
{
    const struct json *answer = NULL;
    struct target target;
    struct buf entries;
    int exit_code = find_target(cli, &target);
    if (exit_code == CLI_OK)
        exit_code = ask_why(&target, &answer, &entries);
    if (exit_code != CLI_OK)
        return exit_code;
    if (cli->format != CLI_TABLE)
        return print_answer(cli, answer, &entries);
    if (str_is(json_text(answer, "found"), "missing"))
        say_missing(cli, &entries);
    else
        say_kept(cli, answer, &entries);
    return CLI_OK;
}

/* --- restore, release, ls --- */

static int must_exist(const struct target *target)
{
    struct reply reply;
    int exit_code = post(target, "why", STR(",\"brief\":true"), &reply);
    if (exit_code != CLI_OK || !str_is(json_text(reply.json, "found"), "missing"))
        return exit_code;
    return print_problem(target->cli, CLI_NOT_FOUND, "there is no such file or folder",
                         "only a file that still waits for its deletion can be restored",
                         "`tarn files why PATH` tells which user or task has deleted it");
}

int cli_files_restore(struct cli *cli)
{
    struct target target;
    struct reply reply;
    int exit_code = find_target(cli, &target);
    if (exit_code == CLI_OK)
        exit_code = must_exist(&target);
    if (exit_code == CLI_OK && !cli->dry_run)
        exit_code = post(&target, "restore", STR(""), &reply);
    return exit_code == CLI_OK ? print_done(cli, "restored", cli->args->words[0]) : exit_code;
}

int cli_files_release(struct cli *cli)
{
    struct target target;
    struct reply reply;
    int exit_code = find_target(cli, &target);
    if (exit_code == CLI_OK)
        exit_code = post(&target, "release", STR(""), &reply);
    return exit_code == CLI_OK ? print_done(cli, "released", cli->args->words[0]) : exit_code;
}

static int restored_row(void *context, const struct json *each)
{
    struct print_table *table = context;
    const struct str cells[] = {json_text(each, "path"), json_text(each, "by"),
                                time_text(table->cli, each, "restored-ms")};
    print_table_row(table, cells);
    return CLI_OK;
}

int cli_files_ls(struct cli *cli)
{
    static const char *const titles[] = {"path", "by", "restored"};
    const char *warehouse = NULL;
    struct print_table table;
    struct client client;
    int exit_code = client_warehouse(cli, &warehouse);
    if (exit_code == CLI_OK)
        exit_code = client_open_management(cli, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    print_table_init(&table, cli, titles, COUNTOF(titles));
    exit_code =
        client_list(&client, arena_printf(cli->arena, "/warehouse/%s/files/restored", warehouse),
                    "paths", restored_row, &table);
    client_close(&client);
    return exit_code == CLI_OK ? print_table_end(&table) : exit_code;
}

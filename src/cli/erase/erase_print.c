/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erase_print.c - prints the plan and the state of an erasure.
 */
#include "cli/erase/erase_print.h"

#include <inttypes.h>

enum { LOSSES_SHOWN = 20 };

struct str erase_table_name(struct cli *cli, const struct json *table, const char *home)
{
    const struct str warehouse = json_text(table, "warehouse");
    struct name name = client_levels(json_get(table, "namespace"));
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    if (!str_is(warehouse, home))
        buf_printf(&text, "%.*s/", STR_ARG(warehouse));
    name.levels[name.count++] = json_text(table, "table");
    name_write(&text, &name, name.count);
    return buf_view(&text);
}

/* --- lists of places --- */

static void add_place(struct buf *list, struct str place)
{
    buf_str(list, list->size > 0 ? STR("; ") : STR(""));
    buf_str(list, place);
}

static void add_count(struct buf *list, uint64_t count, const char *noun)
{
    if (count > 0)
        add_place(list, arena_printf(list->arena, "%" PRIu64 " %s%s", count, noun,
                                     count == 1 ? "" : "s"));
}

static void add_names(struct buf *list, const struct json *held, const char *key, const char *one)
{
    const size_t count = json_size(json_get(held, key));
    if (count > 0)
        add_place(list, arena_printf(list->arena, "%s %.*s", count == 1 ? one : key,
                                     STR_ARG(reply_list(list->arena, held, key))));
}

/* All places but the branches, which are rewritten and so lose nothing else. */
static void add_losses(struct buf *list, const struct json *table)
{
    const struct json *held = json_get(table, "held-by");
    const struct json *found = json_get(table, "found");
    const bool is_dropped = json_bool_or(table, "is-dropped", false);
    if (held == NULL)
        return;
    if (is_dropped)
        add_place(list, STR("the whole dropped table"));
    add_count(list, json_u64_or(held, "snapshots", 0), "snapshot");
    add_names(list, held, "tags", "tag");
    add_names(list, held, "points", "point");
    if (json_bool_or(held, "delta-log", false) && !is_dropped)
        add_place(list, STR("earlier versions of its Delta log"));
    if (!is_dropped)
        add_count(list,
                  json_u64_or(found, "stray-files", 0) + json_u64_or(found, "opaque-files", 0),
                  "unreferenced file");
}

static struct str places_of(struct cli *cli, const struct json *table)
{
    struct buf list;
    buf_init(&list, cli->arena, SIZE_MAX);
    add_names(&list, json_get(table, "held-by"), "branches", "branch");
    add_losses(&list, table);
    return buf_view(&list);
}

void erase_print_losses(struct cli *cli, const struct json *report, const char *home)
{
    const struct json *table = NULL;
    size_t count = 0;
    for (struct json_iter iter = json_iter(json_get(report, "tables"));
         json_next(&iter, NULL, &table);) {
        struct buf list;
        buf_init(&list, cli->arena, SIZE_MAX);
        add_losses(&list, table);
        if (list.size == 0)
            continue;
        if (count++ == 0)
            (void)fputs("This is given up at once, and cannot be restored:\n", cli->err);
        if (count > LOSSES_SHOWN)
            continue;
        print_safe(cli->err, arena_printf(cli->arena, "  %.*s: %.*s",
                                          STR_ARG(erase_table_name(cli, table, home)),
                                          STR_ARG(buf_view(&list))));
        (void)fputc('\n', cli->err);
    }
    if (count > LOSSES_SHOWN)
        (void)fprintf(cli->err, "  and the like in %zu more tables\n", count - LOSSES_SHOWN);
    if (count > 0)
        (void)fputs("Points keep their other tables. Queries and writes that are running on these "
                    "may fail.\n",
                    cli->err);
}

/* --- the report --- */

static struct str kind_of(const struct json *table)
{
    return json_bool_or(table, "is-dropped", false) ? STR("dropped") : json_text(table, "role");
}

static struct str state_of(struct cli *cli, const struct json *table)
{
    static const char *const words[][2] = {{"erase", "removing rows"},  {"wait", "waiting"},
                                           {"purge", "deleting files"}, {"cut", "deleting files"},
                                           {"sweep", "deleting files"}, {"check", "scanning"},
                                           {"given-up", "not finished"}};
    const struct str step = json_text(table, "step");
    const struct json *found = json_get(table, "found");
    if (json_get(table, "problem") != NULL)
        return STR("stuck");
    if (json_bool_or(table, "is-dropped", false) && json_get(table, "held-by") != NULL)
        return STR("waiting");
    for (size_t i = 0; i < COUNTOF(words); i++)
        if (str_is(step, words[i][0]))
            return str_from(words[i][1]);
    if (!json_bool_or(table, "is-scanned", false))
        return arena_printf(cli->arena, "deleted by %.*s",
                            STR_ARG(print_time(cli, table, "ended-ms")));
    return arena_printf(cli->arena, "no row in %" PRIu64 " files at %.*s",
                        json_u64_or(found, "listed-files", 0),
                        STR_ARG(print_time(cli, table, "ended-ms")));
}

static struct str number_of(struct cli *cli, const struct json *object, const char *key)
{
    return object == NULL ? STR("")
                          : arena_printf(cli->arena, "%" PRIu64, json_u64_or(object, key, 0));
}

static int print_tables(struct cli *cli, const struct json *report, const char *home)
{
    static const char *const of_plan[] = {"table", "kind", "#rows", "#files", "stored in"};
    static const char *const of_work[] = {"table", "kind", "#erased rows", "state", "still in"};
    const bool is_plan = str_is(json_text(report, "state"), "plan");
    const struct json *table = NULL;
    struct print_table rows;
    print_table_init(&rows, cli, is_plan ? of_plan : of_work, COUNTOF(of_plan));
    for (struct json_iter iter = json_iter(json_get(report, "tables"));
         json_next(&iter, NULL, &table);) {
        const struct json *found = json_get(table, "found");
        const struct str cells[] = {erase_table_name(cli, table, home), kind_of(table),
                                    number_of(cli, is_plan || found == NULL ? found : table,
                                              is_plan ? "rows" : "erased-rows"),
                                    is_plan ? number_of(cli, found, "files") : state_of(cli, table),
                                    places_of(cli, table)};
        print_table_row(&rows, cells);
    }
    return print_table_end(&rows);
}

static void print_line(FILE *out, const char *before, struct str text)
{
    (void)fputs(before, out);
    print_safe(out, text);
    (void)fputc('\n', out);
}

static void print_sentences(FILE *out, const char *before, const struct json *sentences)
{
    const struct json *each = NULL;
    struct str text;
    for (struct json_iter iter = json_iter(sentences); json_next(&iter, NULL, &each);)
        if (json_as_str(each, &text))
            print_line(out, before, text);
}

static struct str headline(struct cli *cli, const struct json *report)
{
    const struct str state = json_text(report, "state");
    const uint64_t id = json_u64_or(report, "id", 0);
    if (str_is(state, "running"))
        return arena_printf(cli->arena,
                            "The erasure %" PRIu64 " is running. What still has the rows is given "
                            "up from %.*s on, and the deadline is %.*s.",
                            id, STR_ARG(print_time(cli, report, "due-ms")),
                            STR_ARG(print_time(cli, report, "deadline-ms")));
    if (str_is(state, "complete"))
        return arena_printf(cli->arena, "The erasure %" PRIu64 " has been complete since %.*s%s.",
                            id, STR_ARG(print_time(cli, report, "ended-ms")),
                            json_u64_or(report, "exceptions", 0) > 0
                                ? ", except for the tables that are named as out of reach below"
                                : "");
    return arena_printf(cli->arena, "The erasure %" PRIu64 " was cancelled, and has no proof.", id);
}

int erase_print_report(struct cli *cli, const struct json *report, const char *home)
{
    const struct json *table = NULL;
    if (cli->format == CLI_JSON) {
        print_json_value(cli, report);
        return CLI_OK;
    }
    if (!str_is(json_text(report, "state"), "plan"))
        print_line(cli->out, "", headline(cli, report));
    const int exit_code = print_tables(cli, report, home);
    for (struct json_iter iter = json_iter(json_get(report, "tables"));
         json_next(&iter, NULL, &table);)
        if (json_get(table, "problem") != NULL)
            print_line(cli->out, "problem: ",
                       arena_printf(cli->arena, "%.*s: %.*s",
                                    STR_ARG(erase_table_name(cli, table, home)),
                                    STR_ARG(json_text(table, "problem"))));
    print_sentences(cli->out, "warning: ", json_get(report, "warnings"));
    (void)fputs("Out of tarn's reach:\n", cli->out);
    print_sentences(cli->out, "- ", json_get(report, "not-reached"));
    return exit_code;
}

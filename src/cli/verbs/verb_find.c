/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_find.c - tarn find: names over all namespaces, tables and views.
 *
 * It uses only the listing operations of the REST protocol, so it works with any catalog. A part of
 * the catalog that may not be listed is skipped, and the exit code is then CLI_PARTIAL. For columns
 * and readers it asks tarn's management API.
 */
#include "base/duration.h"
#include "cli/args.h"
#include "cli/verb.h"

#include <fnmatch.h>

struct find {
    struct client *client;
    struct print_table table;
    struct str pattern;
    bool is_glob;
    uint64_t limit;
    const char *kind; /* of the names that are being visited */
    bool incomplete;
    bool truncated;
};

static char lower(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c + 32) : c;
}

static struct str lowered(struct arena *arena, struct str text)
{
    char *copy = arena_alloc(arena, text.size + 1);
    if (copy == NULL)
        return STR("");
    for (size_t i = 0; i < text.size; i++)
        copy[i] = lower(text.data[i]);
    copy[text.size] = 0;
    return (struct str){copy, text.size};
}

static bool matches(struct find *find, struct str full, struct str last)
{
    struct str whole = lowered(find->client->cli->arena, full);
    if (!find->is_glob)
        return memmem(whole.data, whole.size, find->pattern.data, find->pattern.size) != NULL;
    struct str end = lowered(find->client->cli->arena, last);
    return fnmatch(find->pattern.data, whole.data, 0) == 0 ||
           fnmatch(find->pattern.data, end.data, 0) == 0;
}

/* `found` is an item of the management API's search; NULL: the name comes from a listing. */
static void offer(struct find *find, const char *kind, const struct json *levels, struct str last,
                  const struct json *found)
{
    struct str full = client_name_text(find->client, levels, last);
    struct str end = last;
    if (last.size == 0)
        (void)json_as_str(json_at(levels, json_size(levels) - 1), &end);
    if (!matches(find, full, end))
        return;
    if (find->table.rows == find->limit) {
        find->truncated = true;
        return;
    }
    const struct str cells[] = {str_from(kind), full, json_text(found, "column"),
                                print_time(find->client->cli, found, "last-read-ms")};
    print_table_row(&find->table, cells);
}

static int visit_object(void *context, const struct json *item)
{
    struct find *find = context;
    struct str name;
    if (json_as_str(json_get(item, "name"), &name))
        offer(find, find->kind, json_get(item, "namespace"), name, NULL);
    return CLI_OK;
}

static int visit_namespace(void *context, const struct json *levels);

static void list_namespaces(struct find *find, const struct name *parent)
{
    struct buf path;
    buf_init(&path, find->client->cli->arena, SIZE_MAX);
    buf_str(&path, STR("/namespaces"));
    if (parent->count > 0) {
        buf_str(&path, STR("?parent="));
        client_write_levels(find->client, &path, parent, parent->count);
    }
    if (client_list(find->client, buf_view(&path), "namespaces", visit_namespace, find) != CLI_OK)
        find->incomplete = true;
}

static int visit_namespace(void *context, const struct json *levels)
{
    static const char *const kinds[][3] = {{"tables", "table", "identifiers"},
                                           {"views", "view", "identifiers"},
                                           {CLIENT_HIVE_TABLES, "hive-table", "hive-tables"}};
    struct find *find = context;
    struct name name = client_levels(levels);
    offer(find, "namespace", levels, STR(""), NULL);
    for (size_t i = 0; i < COUNTOF(kinds) && !find->truncated; i++) {
        find->kind = kinds[i][1];
        if (client_list(find->client, client_listing_path(find->client, &name, kinds[i][0]),
                        kinds[i][2], visit_object, find) != CLI_OK)
            find->incomplete = true;
    }
    if (!find->truncated)
        list_namespaces(find, &name);
    return CLI_OK;
}

static int search_tables(struct find *find)
{
    struct cli *cli = find->client->cli;
    const char *unread_for = args_get(cli->args, "unread-for");
    const struct json *table = NULL;
    struct json_writer w;
    struct reply reply = {.json = NULL};
    struct buf body;
    struct str path;
    uint64_t ms = 0;
    if (unread_for != NULL && (!duration_read(str_from(unread_for), &ms) || ms < 1000))
        return print_problem(cli, CLI_USAGE, "--unread-for takes a time of at least a second", NULL,
                             "for example --unread-for 90d");
    buf_init(&body, cli->arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_str(&w, "column", str_from(args_get(cli->args, "column")));
    jw_put_u64(&w, "unread-for-seconds", ms / 1000);
    jw_end(&w);
    int exit_code = client_warehouse_path(cli, "/table-search", &path);
    if (exit_code == CLI_OK)
        exit_code = client_manage(cli, "POST", path, buf_view(&body), &reply);
    for (struct json_iter iter = json_iter(json_get(reply.json, "tables"));
         json_next(&iter, NULL, &table);)
        offer(find, json_bool_or(table, "is-hive", false) ? "hive-table" : "table",
              json_get(table, "namespace"), json_text(table, "name"), table);
    return exit_code;
}

int cli_find(struct cli *cli)
{
    static const char *const titles[] = {"kind", "name", "column", "last read"};
    struct find find = {.limit = UINT64_MAX};
    struct client client;
    struct name root = {.count = 0};
    struct diag diag = {.count = 0};
    const char *pattern = cli->args->word_count > 0 ? cli->args->words[0] : "*";
    const bool searches = args_has(cli->args, "column") || args_has(cli->args, "unread-for");
    if (!searches && cli->args->word_count == 0)
        return print_problem(cli, CLI_USAGE, "give a PATTERN, --column or --unread-for", NULL,
                             "for example `tarn find orders`");
    status parsed = args_u64(cli->args, "limit", &diag, &find.limit);
    if (!is_ok(parsed))
        return print_status(cli, parsed, &diag, NULL);
    int exit_code = client_open(cli, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    find.client = &client;
    find.is_glob = strpbrk(pattern, "*?") != NULL;
    find.pattern = lowered(cli->arena, str_from(pattern));
    print_table_init(&find.table, cli, titles, searches ? COUNTOF(titles) : 2);
    if (searches)
        exit_code = search_tables(&find);
    else
        list_namespaces(&find, &root);
    client_close(&client);
    if (exit_code != CLI_OK)
        return exit_code;
    exit_code = print_table_end(&find.table);
    if (find.truncated)
        fprintf(cli->err, "more was found than --limit allows\n");
    if (exit_code != CLI_OK)
        return exit_code;
    return find.incomplete ? CLI_PARTIAL : CLI_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_partitions.c - tarn table partitions: the files of each partition, the worst first.
 *
 * This program reads the manifests itself, with the keys that the catalog gives. So the command
 * needs no worker, and no more rights than a scan.
 */
#include "cli/verbs/verb_partitions.h"

#include "cli/args.h"
#include "cli/settings.h"
#include "table/scan/health.h"
#include "table/scan/table_scan.h"
#include "table/scan/where.h"
#include "worker/snapshot_commit.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    ROWS_USUAL = 20,
    ROWS_IN_ADVICE = 3,
    ADVICE_MANIFEST_BYTES = 64 << 20,
    ADVICE_MANIFESTS = 1000,
    SMALL_SHARE = 4, /* of the wanted size: below it, automatic compaction takes a file */
    NAME_BYTES_MAX = 1 << 20
};
static const size_t memory_bytes = (size_t)4 << 30;
static const uint64_t target_usual = UINT64_C(512) << 20;

struct survey {
    struct cli *cli;
    struct arena arena;
    struct diag diag;
    struct remote_table table;
    struct scan_filter filter;
    struct table_health health;
    uint64_t target_bytes;
    bool reads_files; /* the table and the condition are good */
    size_t count;     /* partitions to show */
    bool is_brief;    /* gives up on a large table */
};

static status read_where(struct survey *survey, const char *text)
{
    struct scan_binder binder = {.arena = &survey->arena,
                                 .schema = survey->table.metadata->schema,
                                 .is_typed_in = true,
                                 .diag = &survey->diag};
    const struct scan_expr *expr;
    const struct json *json;
    TRY(scan_where_parse(&survey->arena, str_from(text), &survey->diag, &json));
    TRY(scan_expr_parse(&binder, json, &expr));
    return scan_filter_make(&binder, expr, &survey->filter);
}

static status count_files(struct survey *survey, struct table_scan *scan)
{
    bool shows = !survey->is_brief && isatty(fileno(survey->cli->err)) == 1;
    status result = OK;
    bool found = true;
    for (size_t shown = 0; is_ok(result) && found;) {
        struct scan_file file;
        result = table_scan_next(scan, &file, &found);
        if (is_ok(result) && found)
            result = table_health_add(&survey->health, &file, &survey->diag);
        if (shows && scan->at > shown)
            (void)fprintf(survey->cli->err, "\rreading %zu of %zu manifests", shown = scan->at,
                          scan->streamed.count);
    }
    if (shows)
        (void)fputs("\r\033[K", survey->cli->err);
    return result;
}

static bool is_large(const struct manifest_file *list_entries, size_t count)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < count; i++)
        bytes += u64_min((uint64_t)list_entries[i].length_bytes, INT32_MAX);
    return bytes > ADVICE_MANIFEST_BYTES || count > ADVICE_MANIFESTS;
}

static status run(struct survey *survey, struct remote *remote, const char *where)
{
    TN_CLEANUP(table_reader_deinit) struct table_reader reader = remote_reader(&survey->table);
    struct table_scan_options options = {
        .reader = &reader.base, .streams_deletes = true, .guesses_ages = true};
    struct manifest_file *list_entries;
    struct table_scan scan;
    size_t count;
    TRY(remote_table_load(remote, &survey->arena, &survey->diag, &survey->table));
    const struct table *table = survey->table.metadata;
    if (!str_to_u64(table_property(table, "write.target-file-size-bytes"), &survey->target_bytes) ||
        survey->target_bytes == 0)
        survey->target_bytes = target_usual;
    survey->health = (struct table_health){.small_below = survey->target_bytes / SMALL_SHARE,
                                           .large_above = UINT64_MAX,
                                           .partitions.arena = &survey->arena};
    if (where != NULL)
        TRY(read_where(survey, where));
    survey->reads_files = true;
    options.schema = table->schema;
    options.filter = where != NULL ? &survey->filter : NULL;
    TRY(scan_specs_of(table, &survey->arena, &survey->diag, &options.specs));
    TRY(snapshot_read_list(&reader.base, table, table_current_json(table), &survey->arena,
                           &survey->diag, &list_entries, &count));
    if (survey->is_brief && is_large(list_entries, count))
        return FAIL(&survey->diag, TOO_LARGE, "the table has many manifests");
    table_scan_init(&scan, &options, &survey->arena, &survey->diag);
    status result = table_scan_add_all(&scan, list_entries, count);
    if (is_ok(result))
        result = count_files(survey, &scan);
    table_scan_deinit(&scan);
    return result;
}

static int by_surplus_desc(const void *left, const void *right, void *target_bytes)
{
    const struct partition_health *a = left, *b = right;
    uint64_t x = partition_health_surplus(a, *(const uint64_t *)target_bytes),
             y = partition_health_surplus(b, *(const uint64_t *)target_bytes);
    if (x != y)
        return x < y ? 1 : -1;
    return (a->partition->index > b->partition->index) -
           (a->partition->index < b->partition->index);
}

static status survey_open(struct survey *survey, struct cli *cli, struct client *client,
                          const struct name *name, const char *where)
{
    const char *warehouse = client_warehouse_given(cli);
    survey->cli = cli;
    survey->table = (struct remote_table){.warehouse = str_from(warehouse != NULL ? warehouse : ""),
                                          .name = *name};
    arena_init(&survey->arena, allocator_heap(), memory_bytes);
    struct remote remote = client->remote;
    remote.management = remote_api(&survey->arena, remote.uri, "management");
    TRY(run(survey, &remote, where));
    /* The condition may rule out all data files of a partition, but not its delete files. */
    for (size_t i = 0; i < survey->health.partitions.count; i++)
        if (where == NULL || survey->health.items[i].files > 0)
            survey->health.items[survey->count++] = survey->health.items[i];
    if (survey->count > 0)
        qsort_r(survey->health.items, survey->count, sizeof *survey->health.items, by_surplus_desc,
                &survey->target_bytes);
    return OK;
}

static void survey_close(struct survey *survey)
{
    remote_table_close(&survey->table);
    arena_deinit(&survey->arena);
}

static int print_rows(struct survey *survey, size_t count)
{
    static const char *const titles[] = {"partition",     "#spec",         "#files",
                                         "#bytes",        "#rows",         "#small-files",
                                         "#delete-files", "#deleted-rows", "#surplus-files"};
    struct print_table table;
    print_table_init(&table, survey->cli, titles, COUNTOF(titles));
    for (size_t i = 0; i < count; i++) {
        const struct partition_health *own = &survey->health.items[i];
        const uint64_t numbers[] = {(uint64_t)own->partition->spec->id,
                                    own->files,
                                    own->bytes,
                                    own->rows,
                                    own->small_files,
                                    own->delete_files,
                                    own->deleted_rows,
                                    partition_health_surplus(own, survey->target_bytes)};
        struct str cells[COUNTOF(titles)];
        struct buf name;
        buf_init(&name, &survey->arena, NAME_BYTES_MAX);
        scan_partition_name(own->partition, &name);
        cells[0] = name.size > 0 ? buf_view(&name) : STR("(none)");
        for (size_t j = 0; j < COUNTOF(numbers); j++)
            cells[j + 1] = arena_printf(&survey->arena, "%" PRIu64, numbers[j]);
        print_table_row(&table, cells);
    }
    return print_table_end(&table);
}

int cli_table_partitions(struct cli *cli)
{
    const char *limit = args_get(cli->args, "limit");
    struct survey survey = {.is_brief = false};
    uint64_t rows = cli->format == CLI_TABLE ? ROWS_USUAL : UINT64_MAX;
    struct client client;
    struct name name;
    if (limit != NULL && !str_to_u64(str_from(limit), &rows))
        return print_problem(cli, CLI_USAGE, "--limit takes a number", NULL, NULL);
    int exit_code = verb_begin(cli, true, &name, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    status result = survey_open(&survey, cli, &client, &name, args_get(cli->args, "where"));
    size_t count = survey.count;
    exit_code = is_ok(result)
                    ? print_rows(&survey, u64_min(count, rows))
                    : print_status(cli, result, &survey.diag,
                                   !survey.reads_files || result.code == STATUS_INVALID
                                       ? NULL
                                       : "this command reads the table's manifests, so it "
                                         "needs `read` on the table and a way to its storage");
    if (exit_code == CLI_OK && count > rows)
        (void)fprintf(cli->err, "%" PRIu64 " of %zu partitions; --limit shows more\n", rows, count);
    survey_close(&survey);
    client_close(&client);
    return exit_code;
}

void partitions_print_worst(struct cli *cli, struct client *client, const struct name *name)
{
    struct survey survey = {.is_brief = true};
    size_t count = 0;
    status result = survey_open(&survey, cli, client, name, NULL);
    while (is_ok(result) && count < u64_min(survey.count, ROWS_IN_ADVICE) &&
           partition_health_surplus(&survey.health.items[count], survey.target_bytes) > 0)
        count++;
    (void)fflush(cli->out);
    if (!is_ok(result))
        (void)fputs("`tarn table partitions` shows the worst partitions\n", cli->err);
    if (count > 0 && survey.count > 1) {
        (void)fprintf(cli->out, "\nThe worst of %zu partitions:\n", survey.count);
        (void)print_rows(&survey, count);
    }
    survey_close(&survey);
}

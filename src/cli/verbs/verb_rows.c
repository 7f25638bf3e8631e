/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_rows.c - tarn table preview.
 */
#include "cli/args.h"
#include "cli/child_worker.h"
#include "cli/verb.h"
#include "worker/sample_rows.h"

enum { ROWS_DEFAULT = 20, ROWS_MAX = 10000 };

/* Wide rows stand one below the other. */
static int print_rows(struct cli *cli, const struct json *rows)
{
    size_t columns = json_size(json_at(rows, 0));
    const char *titles[TABLE_COLUMNS_MAX] = {"column", "value"};
    bool is_wide = columns > TABLE_COLUMNS_MAX;
    const struct json *row, *value;
    struct print_table table;
    struct str key, cells[TABLE_COLUMNS_MAX];
    size_t at = 0;
    if (columns == 0) {
        fputs("no rows were found\n", cli->out);
        return CLI_OK;
    }
    for (struct json_iter iter = json_iter(json_at(rows, 0)); json_next(&iter, &key, &value);)
        is_wide |= str_starts(key, STR("#"));
    for (struct json_iter iter = json_iter(json_at(rows, 0));
         !is_wide && json_next(&iter, &key, &value);)
        if ((titles[at++] = arena_copy(cli->arena, key).data) == NULL)
            return print_problem(cli, CLI_FAILURE, "memory is exhausted", NULL, NULL);
    print_table_init(&table, cli, titles, is_wide ? 2 : columns);
    for (struct json_iter each = json_iter(rows); json_next(&each, NULL, &row);) {
        at = 0;
        for (struct json_iter iter = json_iter(row); json_next(&iter, &key, &value);) {
            struct str text = STR("null");
            (void)json_as_str(value, &text);
            if (is_wide)
                print_table_row(&table, (const struct str[]){key, text});
            else
                cells[at++] = text;
        }
        print_table_row(&table, is_wide ? (const struct str[]){STR(""), STR("")} : cells);
    }
    return print_table_end(&table);
}

static status read_rows(struct cli *cli, struct diag *diag, const struct json **out)
{
    const char *warehouse = client_warehouse_given(cli);
    struct sample_rows sample = {.warehouse = str_from(warehouse != NULL ? warehouse : ""),
                                 .count = ROWS_DEFAULT,
                                 .scratch = verb_scratch(cli)};
    struct remote_options options;
    struct remote remote;
    struct buf text;
    TRY(args_u64(cli->args, "limit", diag, &sample.count));
    if (sample.count == 0 || sample.count > ROWS_MAX)
        return FAIL(diag, USAGE, "a preview has 1 to %d rows", ROWS_MAX);
    if (sample.scratch == NULL)
        return FAIL(diag, NOMEM, "memory is exhausted");
    TRY(name_parse_object(cli->arena, str_from(cli->args->words[0]), diag, &sample.name));
    TRY(client_options(cli, diag, &options));
    child_worker_use_parent(&options);
    TRY(remote_open(cli->arena, &options, diag, &remote));
    buf_init(&text, cli->arena, SIZE_MAX);
    status result = remote_sample_rows(cli->env, &remote, &sample, cli->arena, diag, &text);
    remote_close(&remote);
    TRY(result);
    return json_parse_document(cli->arena, buf_view(&text), diag, out);
}

int cli_table_preview(struct cli *cli)
{
    struct diag diag = {.count = 0};
    const struct json *sample = NULL;
    status result = read_rows(cli, &diag, &sample);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    if (cli->format == CLI_TABLE && json_size(json_get(sample, "left-out")) > 0)
        print_safe(cli->err, arena_printf(cli->arena, "these columns cannot be shown: %.*s\n",
                                          STR_ARG(reply_list(cli->arena, sample, "left-out"))));
    if (cli->format == CLI_TABLE)
        return print_rows(cli, json_get(sample, "rows"));
    print_json_value(cli, sample);
    return CLI_OK;
}

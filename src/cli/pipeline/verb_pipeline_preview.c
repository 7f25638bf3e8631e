/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_pipeline_preview.c - `tarn pipeline create --dry-run`: the tables and the first rows.
 *
 * Only workers need a way to the brokers. So it is no failure if this machine has none.
 */
#include "cli/args.h"
#include "cli/pipeline/pipeline.h"
#include "cli/verb.h"
#include "worker/ingest/preview/preview.h"

#include <inttypes.h>

enum { ROW_BYTES_SHOWN = 1000 };

static void print_line(FILE *file, const char *before, struct str text)
{
    fputs(before, file);
    print_safe(file, text);
    fputc('\n', file);
}

static void print_rows(struct cli *cli, const struct json *rows)
{
    const struct json *row;
    struct buf buf;
    for (struct json_iter iter = json_iter(rows); json_next(&iter, NULL, &row);) {
        struct str text;
        buf_init(&buf, cli->arena, SIZE_MAX);
        if (!json_as_str(row, &text)) {
            json_write(&buf, row);
            text = buf_view(&buf);
        }
        fputs("  ", cli->out);
        print_safe(cli->out, str_cut(text, ROW_BYTES_SHOWN));
        fputs(text.size > ROW_BYTES_SHOWN ? " ...\n" : "\n", cli->out);
    }
}

static void print_names(struct cli *cli, const char *before, const struct json *names)
{
    struct str name;
    for (size_t i = 0; json_as_str(json_at(names, i), &name); i++) {
        fputs(i == 0 ? before : ",", cli->out);
        print_safe(cli->out, name);
    }
    fputs(json_size(names) > 0 ? "\n" : "", cli->out);
}

static void print_one_table(struct cli *cli, const struct json *table)
{
    struct str change = json_text(table, "change");
    print_line(cli->out,
               str_is(change, "created")   ? "\nIt would create the table "
               : str_is(change, "evolved") ? "\nIt would change the schema of the table "
                                           : "\nIt would write into the table ",
               json_text(table, "name"));
    verb_print_columns(cli, json_get(table, "schema"));
    print_names(cli, "These fields are not stored, because their columns were dropped: ",
                json_get(table, "left-out"));
    print_names(cli,
                "Every message is appended. To replace rows by the identifier fields, add --key ",
                json_get(table, "offered-key"));
    fprintf(cli->out, "\nrows: %" PRIu64 ", deletes: %" PRIu64 "; the first rows:\n",
            json_u64_or(table, "rows", 0), json_u64_or(table, "deletes", 0));
    print_rows(cli, json_get(table, "first-rows"));
    if (json_get(table, "problem") != NULL)
        print_line(cli->out, "  cannot be shown: ", json_text(table, "problem"));
}

static void print_preview(struct cli *cli, const struct json *preview)
{
    const struct json *item;
    if (json_get(preview, "problem") != NULL) {
        (void)fflush(cli->out);
        print_line(cli->err, "warning: its tables and rows cannot be shown from this machine: ",
                   json_text(preview, "problem"));
        return;
    }
    fprintf(cli->out, "messages read: %" PRIu64 "\n", json_u64_or(preview, "messages", 0));
    for (struct json_iter iter = json_iter(json_get(preview, "tables"));
         json_next(&iter, NULL, &item);)
        print_one_table(cli, item);
    if (json_u64_or(preview, "rejected", 0) > 0)
        fprintf(cli->out, "\nIt would reject %" PRIu64 " of these messages; the first ones:\n",
                json_u64_or(preview, "rejected", 0));
    for (struct json_iter iter = json_iter(json_get(preview, "first-rejected"));
         json_next(&iter, NULL, &item);) {
        fprintf(cli->out, "  %.*s, partition %" PRIu64 ", offset %" PRIu64,
                STR_ARG(json_text(item, "topic")), json_u64_or(item, "partition", 0),
                json_u64_or(item, "offset", 0));
        print_line(cli->out, ": ", json_text(item, "reason"));
    }
}

static void write_preview(struct cli *cli, struct client *client,
                          const struct pipeline_definition *definition, struct json_writer *w)
{
    const char *warehouse = client_warehouse_given(cli);
    struct remote remote = client->remote;
    const struct preview_options options = {
        definition, &remote, str_from(warehouse != NULL ? warehouse : ""), verb_scratch(cli)};
    struct diag diag = {.count = 0};
    struct json_writer inner;
    struct buf text;
    remote.management = remote_api(cli->arena, remote.uri, "management");
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&inner, &text);
    status result = preview_pipeline(&options, &diag, &inner);
    if (is_ok(result))
        result = buf_finish(&text, "the preview", &diag);
    if (is_ok(result)) {
        jw_raw(w, buf_view(&text));
        return;
    }
    jw_object(w);
    jw_put_str(w, "problem", print_redacted(cli, str_from(diag_message(&diag, result.code))));
    jw_end(w);
}

int pipeline__preview(struct cli *cli, const char *action,
                      const struct pipeline_definition *definition)
{
    struct diag diag = {.count = 0};
    const struct json *all;
    struct json_writer w;
    struct client client;
    struct buf text;
    int exit_code = client_open(cli, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    if (cli->format != CLI_JSON && print_done(cli, action, cli->args->words[0]) == CLI_OK)
        (void)fflush(cli->out);
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    print_done_members(cli, action, cli->args->words[0], &w);
    jw_key(&w, "preview");
    write_preview(cli, &client, definition, &w);
    jw_end(&w);
    client_close(&client);
    status result = buf_finish(&text, "the preview", &diag);
    if (is_ok(result))
        result = json_parse_document(cli->arena, buf_view(&text), &diag, &all);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    if (cli->format == CLI_JSON)
        print_json(cli, buf_view(&text));
    else
        print_preview(cli, json_get(all, "preview"));
    return CLI_OK;
}

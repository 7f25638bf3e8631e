/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_load.c - tarn table load: its flags, its progress and its report.
 */
#include "base/words.h"
#include "cli/args.h"
#include "cli/table/versions.h"
#include "worker/decode/cell.h"
#include "worker/load/load.h"

#include <inttypes.h>
#include <unistd.h>

/* A terminal's line is written over. A log gets a line now and then. */
enum { FIRST_MS = 1000, TERMINAL_MS = 200, LOG_MS = 10000 };

struct report {
    struct cli *cli;
    bool is_terminal, has_open_line;
    uint64_t next_ms;
};

static uint64_t now_ms(const struct cli *cli)
{
    return cli->env->ops->monotonic_ns(cli->env) / 1000000;
}

static void clear_line(struct report *report)
{
    fputs(report->has_open_line ? "\r\033[K" : "", report->cli->err);
    report->has_open_line = false;
}

static void tell_progress(void *context, const char *phase, struct str subject, double percent)
{
    struct report *report = context;
    FILE *err = report->cli->err;
    if (now_ms(report->cli) < report->next_ms)
        return;
    report->next_ms = now_ms(report->cli) + (report->is_terminal ? TERMINAL_MS : LOG_MS);
    clear_line(report);
    fprintf(err, "%s ", phase);
    print_safe(err, str_cut(subject, 60));
    if (percent >= 0)
        fprintf(err, ": %.0f %%", percent);
    fputs(report->is_terminal ? "" : "\n", err);
    (void)fflush(err);
    report->has_open_line = report->is_terminal;
}

static FILE *open_stream(const char *path, const char *mode)
{
    return path == NULL ? stdin : fopen(path, mode);
}

static void tell_note(void *context, struct str sentence)
{
    struct report *report = context;
    clear_line(report);
    fputs("note: ", report->cli->err);
    print_safe(report->cli->err, sentence);
    fputc('\n', report->cli->err);
}

/* --- flags --- */

/* Takes dmy, and also DD/MM/YYYY or %d.%m.%Y, of which only the order counts. */
static status read_date_order(const char *text, struct diag *diag, uint32_t *out)
{
    char order[4] = "";
    for (size_t count = 0; text != NULL && *text != 0 && count < 3; text++)
        if (strchr("dmyDMY", *text) != NULL && strchr(order, *text | 0x20) == NULL)
            order[count++] = (char)(*text | 0x20);
    *out = strcmp(order, "dmy") == 0   ? CELL_DMY
           : strcmp(order, "mdy") == 0 ? CELL_MDY
           : strcmp(order, "ymd") == 0 ? CELL_YMD
                                       : 0;
    return text == NULL || *out != 0 ? OK
                                     : FAIL(diag, USAGE, "--date-format takes dmy, mdy or ymd");
}

static status read_pairs(struct cli *cli, const char *flag, struct diag *diag,
                         const struct json **out)
{
    struct json_writer w;
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    TRY(args_write_pairs(cli->args, flag, false, &w, diag));
    return json_parse_buf(&text, diag, out);
}

static status read_flags(struct cli *cli, struct diag *diag, struct load *load)
{
    const struct args *args = cli->args;
    struct convert_options *options = &load->options;
    struct str decimal = str_from(args_get(args, "decimal"));
    struct str delimiter = str_from(args_get(args, "csv-delimiter"));

    options->number_form = str_is(decimal, "point") || str_is(decimal, ".")   ? CELL_POINT
                           : str_is(decimal, "comma") || str_is(decimal, ",") ? CELL_COMMA
                                                                              : 0;
    if (decimal.data != NULL && options->number_form == 0)
        return FAIL(diag, USAGE, "--decimal takes point or comma");
    if (str_is(delimiter, "tab") || str_is(delimiter, "\\t"))
        delimiter = STR("\t");
    if (delimiter.data != NULL &&
        (delimiter.size != 1 || strchr("\"\r\n", delimiter.data[0]) != NULL))
        return FAIL(diag, USAGE, "--csv-delimiter takes one character, or the word tab");
    load->delimiter = delimiter.size > 0 ? delimiter.data[0] : (char)0;
    load->format = str_from(args_get(args, "format"));
    if (load->format.data != NULL && !str_is(load->format, "csv") &&
        !str_is(load->format, "json") && !str_is(load->format, "parquet"))
        return FAIL(diag, USAGE, "--format takes csv, json or parquet");
    load->encoding = args_get(args, "encoding");
    load->csv_columns = str_from(args_get(args, "csv-columns"));
    options->columns = str_from(args_get(args, "columns"));
    options->null_text = str_from(args_get(args, "null"));
    load->may_repeat_keys = args_has(args, "yes");
    options->time_zone = str_from(args_get(args, "time-zone"));
    TRY(args_u64(args, "header-line", diag, &load->header_line));
    TRY(read_date_order(args_get(args, "date-format"), diag, &options->date_form));
    TRY(read_pairs(cli, "type", diag, &options->types));
    return read_pairs(cli, "property", diag, &load->properties);
}

/* --- the report --- */

static void print_json_report(struct cli *cli, const struct loaded *loaded)
{
    struct json_writer w;
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    print_done_members(cli, "loaded", cli->args->words[0], &w);
    jw_put_u64(&w, "rows", loaded->rows);
    jw_put_u64(&w, "data-files", loaded->files);
    jw_put_u64(&w, "bytes", loaded->bytes);
    if (loaded->snapshot_id != -1)
        jw_put_i64(&w, "snapshot-id", loaded->snapshot_id);
    if (loaded->new_schema != NULL)
        jw_put_value(&w, "new-schema", loaded->new_schema);
    jw_end(&w);
    print_json(cli, buf_view(&text));
}

static void print_report(struct cli *cli, const struct loaded *loaded)
{
    const char *table = cli->args->words[0];
    if (loaded->new_schema != NULL) {
        print_safe(cli->out, arena_printf(cli->arena, "%s %s%s, with these columns:\n",
                                          cli->dry_run ? "would create" : "created", table,
                                          loaded->has_made_namespace ? " and its namespace" : ""));
        verb_print_columns(cli, loaded->new_schema);
    }
    print_safe(cli->out, arena_printf(cli->arena, "%s %s row%s into %s",
                                      cli->dry_run ? "would load" : "loaded",
                                      words_of_count((int64_t)loaded->rows).text,
                                      plural((int64_t)loaded->rows), table));
    if (loaded->snapshot_id != -1)
        fprintf(cli->out, " as snapshot %" PRId64, loaded->snapshot_id);
    fputc('\n', cli->out);
}

int cli_table_load(struct cli *cli)
{
    struct report report = {cli, isatty(fileno(cli->err)) == 1, .next_ms = now_ms(cli) + FIRST_MS};
    struct load load = {.paths = cli->args->words + 1,
                        .path_count = cli->args->word_count - 1,
                        .scratch = verb_scratch(cli),
                        .dry_run = cli->dry_run,
                        .open_stream = open_stream,
                        .note = tell_note,
                        .progress = tell_progress,
                        .context = &report};
    struct diag diag = {.count = 0};
    struct remote remote;
    struct loaded loaded;

    status result = read_flags(cli, &diag, &load);
    if (is_ok(result))
        result = versions_connect(cli, &diag, &remote, &load.table);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    result = remote_load(cli->env, &remote, &load, cli->arena, &diag, &loaded);
    remote_close(&remote);
    clear_line(&report);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    (cli->format == CLI_JSON ? print_json_report : print_report)(cli, &loaded);
    return CLI_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_compact.c - commands for which a worker reads the whole table: tarn table compact, analyze.
 */
#include "cli/args.h"
#include "cli/task.h"
#include "table/scan/where.h"

#include <inttypes.h>

/* Reports wrong options here, before a task is made. */
static status write_compact(struct cli *cli, struct json_writer *w, struct diag *diag)
{
    const char *where = args_get(cli->args, "where");
    const struct json *expr;
    if (where != NULL) {
        TRY(scan_where_parse(cli->arena, str_from(where), diag, &expr));
        jw_put_cstr(w, "where", where);
    }
    jw_put_nonempty(w, "branch", str_from(args_get(cli->args, "branch")));
    return task_write_options(cli, w, diag);
}

static bool is_first_of_its_cause(const struct json *refused, const struct json *file)
{
    const struct json *each = NULL;
    struct json_iter iter = json_iter(refused);
    while (json_next(&iter, NULL, &each) && !str_eq(json_text(each, "why"), json_text(file, "why")))
        continue;
    return each == file;
}

static void print_refusal(struct cli *cli, const struct json *made)
{
    struct str reason = STR("");
    if (!json_as_str(json_get(made, "reason"), &reason))
        return;
    (void)fprintf(cli->out, "%" PRIu64 " files stay as they are: ",
                  json_u64_or(made, "refused-data-files", 0));
    print_safe(cli->out, reason);
    (void)fputc('\n', cli->out);
    const struct json *refused = json_get(made, "refused"), *file;
    for (struct json_iter iter = json_iter(refused); json_next(&iter, NULL, &file);) {
        if (!is_first_of_its_cause(refused, file) || str_ends(reason, json_text(file, "why")))
            continue;
        print_safe(cli->out, json_text(file, "file"));
        (void)fputs(": ", cli->out);
        print_safe(cli->out, json_text(file, "why"));
        (void)fputc('\n', cli->out);
    }
}

int cli_table_compact(struct cli *cli)
{
    static const struct table_task compact = {"compact", write_compact};
    const struct json *made = NULL;
    int exit_code = table_task_run(cli, &compact, &made);
    if (exit_code != CLI_OK || cli->format != CLI_TABLE)
        return exit_code;
    (void)fprintf(
        cli->out, "%s %" PRIu64 " of %" PRIu64 " data files, %" PRIu64 " bytes, into %" PRIu64 "\n",
        cli->dry_run ? "would compact" : "compacted", json_u64_or(made, "rewritten-data-files", 0),
        json_u64_or(made, "data-files", 0), json_u64_or(made, "rewritten-bytes", 0),
        json_u64_or(made, "added-data-files", 0));
    if (json_u64_or(made, "engine-bytes", 0) > 0)
        (void)fprintf(cli->out, "%" PRIu64 " bytes %s to the queue of the engine\n",
                      json_u64_or(made, "engine-bytes", 0), cli->dry_run ? "would go" : "went");
    if (json_u64_or(made, "rewriter-groups", 0) > 0)
        (void)fprintf(
            cli->out,
            "the worker's rewriter did %" PRIu64 " groups, %" PRIu64 " of them on a GPU\n",
            json_u64_or(made, "rewriter-groups", 0), json_u64_or(made, "rewriter-gpu-groups", 0));
    if (json_u64_or(made, "unfit-data-files", 0) > 0)
        (void)fprintf(cli->out, "%" PRIu64 " new files do not suit GPUs; the task's log says why\n",
                      json_u64_or(made, "unfit-data-files", 0));
    print_refusal(cli, made);
    return CLI_OK;
}

static void print_column(struct cli *cli, const struct json *column)
{
    (void)fprintf(cli->out, "%12" PRIu64 "  ", json_u64_or(column, "distinct-values", 0));
    print_safe(cli->out, json_text(column, "name"));
    (void)fputc('\n', cli->out);
}

int cli_table_analyze(struct cli *cli)
{
    static const struct table_task analyze = {"compute-statistics", task_write_options};
    const struct json *made = NULL;
    const struct json *column;
    struct str reason = STR("");
    int exit_code = table_task_run(cli, &analyze, &made);
    if (exit_code != CLI_OK || cli->format != CLI_TABLE)
        return exit_code;
    (void)fprintf(cli->out, "%s %" PRIu64 " of %" PRIu64 " data files, %" PRIu64 " bytes\n",
                  cli->dry_run ? "would read" : "read", json_u64_or(made, "read-data-files", 0),
                  json_u64_or(made, "data-files", 0), json_u64_or(made, "read-bytes", 0));
    if (json_as_str(json_get(made, "reason"), &reason)) {
        print_safe(cli->out, reason);
        (void)fputc('\n', cli->out);
    }
    if (cli->dry_run || reason.size > 0)
        return CLI_OK;
    (void)fputs("    DISTINCT  COLUMN\n", cli->out);
    struct json_iter iter = json_iter(json_get(made, "columns"));
    while (json_next(&iter, NULL, &column))
        print_column(cli, column);
    if (json_get(made, "unlisted-columns") != NULL)
        (void)fprintf(cli->out,
                      "%" PRIu64 " more columns have their figures in the table's metadata\n",
                      json_u64_or(made, "unlisted-columns", 0));
    return CLI_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_bundle.c - tarn debug bundle.
 */
#include "base/timefmt.h"
#include "cli/args.h"
#include "cli/debug/collect.h"
#include "cli/print.h"
#include "cli/settings.h"

#include <inttypes.h>

enum { LIMIT_DEFAULT = 128 << 20, LIMIT_MIN = 1 << 20 };

static const char *file_name(struct cli *cli, const struct bundle *bundle)
{
    char time[TIMEFMT_SIZE];
    if (args_has(cli->args, "file"))
        return args_get(cli->args, "file");
    timefmt_iso_ms(bundle->taken_ms % UINT64_C(10000000000000), time);
    return arena_printf(cli->arena, "tarn-bundle-%.10s-%.2s%.2s%.2s.tar.gz", time, time + 11,
                        time + 14, time + 17)
        .data;
}

static status save(struct cli *cli, const char *path, struct str archive, struct diag *diag)
{
    const struct env_ops *ops = cli->env->ops;
    struct env_file *file = NULL;
    unsigned flags = ENV_OPEN_CREATE | ENV_OPEN_WRITE;
    if (path == NULL)
        return FAIL(diag, NOMEM, "memory is exhausted");
    if (strcmp(path, "-") == 0)
        return fwrite(archive.data, 1, archive.size, cli->out) == archive.size
                   ? OK
                   : FAIL(diag, IO, "could not write the bundle to standard output");
    TRY(ops->file_open(cli->env, path,
                       flags | (args_has(cli->args, "force") ? 0 : ENV_OPEN_EXCLUSIVE), diag,
                       &file));
    status result = ops->file_truncate(cli->env, file, 0, diag);
    if (is_ok(result))
        result = ops->file_write(cli->env, file, 0, archive.data, archive.size, diag);
    ops->file_close(cli->env, file);
    return result;
}

static void tell_json(struct cli *cli, const struct bundle *bundle, const char *path, size_t bytes)
{
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    buf_str(&text, STR("{\"file\":"));
    json_write_string(&text, str_from(path));
    buf_printf(&text, ",\"bytes\":%zu,\"manifest\":", bytes);
    bundle_write_manifest(bundle, &text);
    buf_byte(&text, '}');
    print_json(cli, buf_view(&text));
}

static void tell(struct cli *cli, const struct bundle *bundle, const char *path, size_t bytes)
{
    static const char *const titles[] = {"node", "state", "#records", "source", "note"};
    struct print_table table;
    print_table_init(&table, cli, titles, COUNTOF(titles));
    for (size_t i = 0; i < bundle->count; i++) {
        const struct bundle_node *node = &bundle->nodes[i];
        const struct str cells[] = {
            node->name, str_from(bundle_state_name(node->state)),
            arena_printf(cli->arena, "%zu", node->records.count), node->source,
            node->problem.size == 0 && node->is_cut ? STR("cut to the size limit") : node->problem};
        print_table_row(&table, cells);
    }
    (void)print_table_end(&table);
    fprintf(cli->out, "wrote %s (%zu KiB); `tarn debug analyze %s` finds the faults in it\n", path,
            (bytes + 1023) / 1024, path);
}

int cli_debug_bundle(struct cli *cli)
{
    const char *limit = args_get(cli->args, "size-limit");
    struct diag diag = {.count = 0};
    struct bundle *bundle = NULL;
    struct str archive = STR("");
    uint64_t bytes_max = LIMIT_DEFAULT;
    if (limit != NULL && (!settings_bytes(limit, &bytes_max) || bytes_max < LIMIT_MIN ||
                          bytes_max > BUNDLE_BYTES_MAX))
        return print_problem(cli, CLI_USAGE, "--size-limit takes a size from 1MiB to 512MiB", NULL,
                             NULL);
    int exit_code = collect(cli, true, &bundle);
    if (exit_code == CLI_OK)
        exit_code = collect_need_any(cli, bundle);
    if (exit_code != CLI_OK)
        return exit_code;
    const char *path = file_name(cli, bundle);
    bundle_limit(bundle, bytes_max);
    status result = bundle_write(bundle, cli->arena, &diag, &archive);
    if (is_ok(result))
        result = save(cli, path, archive, &diag);
    if (!is_ok(result))
        return print_status(cli, result, &diag,
                            result.code == STATUS_ALREADY_EXISTS
                                ? "name another file with --file, or replace it with --force"
                                : NULL);
    if (strcmp(path, "-") != 0)
        (cli->format == CLI_JSON ? tell_json : tell)(cli, bundle, path, archive.size);
    for (size_t i = 0; i < bundle->count; i++)
        if (bundle->nodes[i].records.count == 0)
            return CLI_PARTIAL;
    return CLI_OK;
}

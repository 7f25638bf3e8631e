/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_bench.c - tarn bench: the process becomes tarn-bench (bench/driver), a program of its own.
 *
 * tarn-bench lies beside this program, or where `meson install` puts it; packages leave it out. Its
 * argv[0] is the path of this program, since there may be several and this is the one to measure.
 */
#include "cli/args.h"
#include "cli/machine.h"
#include "cli/print.h"

#include <unistd.h>

enum { PATH_SIZE = 4096 };

/* The path of the running program, or false. */
static bool own_path(char out[PATH_SIZE])
{
    ssize_t size = readlink("/proc/self/exe", out, PATH_SIZE);
    if (size <= 0 || size == PATH_SIZE)
        return false;
    out[size] = 0;
    return true;
}

/* NULL: the program is in none of the places. */
static const char *find_program(struct arena *arena, struct str own)
{
    static const char *const places[] = {"tarn-bench", TARN_LIBEXEC "/tarn-bench"};
    struct str folder = str_slice(own, 0, (size_t)(str_rfind(own, '/') + 1));
    for (size_t i = 0; i < COUNTOF(places); i++) {
        struct str path = arena_printf(arena, "%.*s%s", STR_ARG(folder), places[i]);
        if (path.data != NULL && access(path.data, X_OK) == 0)
            return path.data;
    }
    return NULL;
}

int cli_bench(struct cli *cli)
{
    char own[PATH_SIZE];
    if (args_has(cli->args, "token") || args_has(cli->args, "profile"))
        return print_problem(cli, CLI_USAGE, "the benchmarks send no token", NULL,
                             "measure a server with access control off, or leave --uri out");
    const char *program = own_path(own) ? find_program(cli->arena, str_from(own)) : NULL;
    if (program == NULL)
        return print_problem(cli, CLI_NOT_FOUND, "the benchmarks are not installed",
                             "packages leave the program tarn-bench out",
                             "build tarn from its source with ./dev build, which makes both");
    cli->argv[0] = own;
    (void)execv(program, cli->argv);
    return print_problem(cli, CLI_FAILURE, "could not start the benchmarks", machine_errno_text(),
                         NULL);
}

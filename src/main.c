/* SPDX-License-Identifier: Apache-2.0 */
/*
 * main.c - the tarn program: everything is in src/cli, but for the keepers of other programs.
 */
#include "cli/cli.h"
#include "io/env/process.h"

#include <string.h>

int main(int argc, char **argv)
{
    if (argc == 4 && strcmp(argv[1], PROCESS_KEEP) == 0)
        return process_keep(argv[2], argv[3]);
    return cli_main(argc, argv, NULL);
}

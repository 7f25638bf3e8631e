/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * help.h - help and the reference, made from the command table.
 */
#include "cli/cli.h"
#include "cli/command.h"

/* The commit that this was built from, with "-dirty" if files had changed; or "unknown". */
extern const char *const help_commit;

/* One screen: the nouns and the other commands, by group. */
void help_overview(FILE *out);
int help_command(struct cli *cli, const struct cli_command *command);
/* Help on the command that the words name, or on all commands of a verb, or the overview. */
int help_words(struct cli *cli, const char *const *words, size_t count);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * verb_partitions.h - the worst partitions of a table, for `tarn table advise`.
 */
#include "cli/verb.h"

/* Prints a few of them, if that takes little time. Else it names the command that does. */
void partitions_print_worst(struct cli *cli, struct client *client, const struct name *name);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * erase_print.h - the management API's object ErasureReport, for people.
 */
#include "cli/verb.h"

/* The name of one of its tables, with its warehouse if that is not `home`. */
struct str erase_table_name(struct cli *cli, const struct json *table, const char *home);
/* Prints the tables, their problems, the warnings and what tarn cannot reach. */
int erase_print_report(struct cli *cli, const struct json *report, const char *home);
/* Prints what the erasure gives up when it is due, to standard error. */
void erase_print_losses(struct cli *cli, const struct json *report, const char *home);

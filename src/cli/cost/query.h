/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * query.h - asks a server for costs, and writes its sums as text.
 */
#include "base/words.h"
#include "cli/client.h"

/* Begins a path with a query: the table (may be NULL), and the flags that narrow the answer. */
struct buf cost_path(struct cli *cli, const char *route, const char *table, bool of_warehouse);
void cost_parameter(struct buf *path, const char *key, const char *value); /* NULL: none */

struct str cost_bytes(struct cli *cli, const struct json *object, const char *key);
struct str cost_money(struct cli *cli, const struct json *object, const char *key);
/* Prints one line, which may have users' texts. */
TN_PRINTF(2, 3) void cost_say(struct cli *cli, const char *format, ...);
/* Prints what a report says has been saved already. */
void cost_print_saved(struct cli *cli, const struct json *report);
/* Prints "frees 1.2 GiB, which cost 0.03 USD a month" from the result of a dry run. */
void cost_print_freed(struct cli *cli, const struct json *result, const char *bytes_key);
/* For the dry run of a drop. Adds members to an open object, or prints a line if `w` is NULL. A
 * server without costs adds nothing. */
void cost_tell_table(struct cli *cli, const char *table, bool purges, struct json_writer *w);

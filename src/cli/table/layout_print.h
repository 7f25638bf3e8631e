/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * layout_print.h - what commands say about a table's clustering keys.
 */
#include "cli/verb.h"

/* The management API's AdviceList of the command's table. */
int layout_ask(struct client *client, const struct name *name, const struct json **out);
/* Prints the present keys of the object Layout, and what they have brought. */
void layout_print_keys(struct cli *cli, const struct json *layout);
/*
 * The object LayoutAdvice for the command's --where, or else for the reported scans. It is computed
 * here unless the stored one is up to date. *out is NULL if there is none.
 */
int layout_find_advice(struct cli *cli, const struct json *list, const struct json **out);
void layout_print_advice(struct cli *cli, const struct json *layout, const struct json *advice);

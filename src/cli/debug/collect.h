/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * collect.h - gathers the records of the nodes that the command's arguments name.
 *
 * An argument is the URL of an admin port or a data folder; a single one may also be a bundle.
 * Without arguments these are the node of --admin-uri and all members that it knows.
 */
#include "cli/cli.h"
#include "server/recorder/bundle.h"

/* `with_texts`: also the answers that only people read. A node that gives nothing is no failure:
 * it is in the bundle as missing. Returns an exit code. */
int collect(struct cli *cli, bool with_texts, struct bundle **out);
/* If nothing at all was collected, reports why, and returns another code than CLI_OK. */
int collect_need_any(struct cli *cli, const struct bundle *bundle);

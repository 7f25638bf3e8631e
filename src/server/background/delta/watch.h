/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * watch.h - the leader looks for new versions of the Delta logs that tables follow, and makes a
 * task for each table that is behind.
 */
#include "replica/node/node.h"
#include "server/background/stores.h"

struct delta_watch;

/* Starts the thread. The arguments must stay valid until delta_watch_close. */
status delta_watch_open(struct env *env, struct node *node, struct stores *stores,
                        const struct catalog_options *options, struct diag *diag,
                        struct delta_watch **out);
/* NULL is fine. */
void delta_watch_close(struct delta_watch *watch);

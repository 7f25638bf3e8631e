/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * watch.h - the leader looks for new versions of the logs that tables follow, and makes a
 * task for each table that is behind.
 */
#include "replica/node/node.h"
#include "server/background/stores.h"

struct foreign_watch;

/* Starts the thread. The arguments must stay valid until foreign_watch_close. */
status foreign_watch_open(struct env *env, struct node *node, struct stores *stores,
                          const struct catalog_options *options, struct diag *diag,
                          struct foreign_watch **out);
/* NULL is fine. */
void foreign_watch_close(struct foreign_watch *watch);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * scheduler.h - the leader's part of the scheduler: changes of jobs that are due by time, and the
 * tasks of the queue "catalog", whose whole work is a change of the catalog.
 */
#include "replica/node/node.h"
#include "server/background/stores.h"
#include "state/access/audit.h"
#include "state/catalog/catalog.h"

struct gate;
struct inboxes;
struct loads;
struct scheduler;
/* Starts the threads. The arguments must stay valid until scheduler_close. `unplaced` names the
 * warehouse to which this node of a cluster gives no location; it may be empty. */
status scheduler_open(struct env *env, struct node *node, struct stores *stores, struct gate *gate,
                      struct inboxes *inboxes, struct loads *loads,
                      const struct catalog_options *options, const struct audit_options *audit,
                      struct str unplaced, struct log *log, struct metrics *metrics,
                      struct diag *diag, struct scheduler **out);
void scheduler_close(struct scheduler *scheduler);

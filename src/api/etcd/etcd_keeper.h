/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_keeper.h - the background work of etcd's API, on one thread.
 *
 * On every node it tells the watchers about new changes. On the leader it also keeps the clock of
 * leases, revokes those that have run out, and removes the rows that a compaction has left.
 */
#include "api/etcd/etcd.h"
#include "coord/watch.h"

status etcd_keeper_open(struct etcd *etcd, struct diag *diag, struct etcd_keeper **out);
/* Ends the thread, before the node is closed. NULL is fine. */
void etcd_keeper_stop(struct etcd_keeper *keeper);
/* After the node is closed. NULL is fine. */
void etcd_keeper_close(struct etcd_keeper *keeper);

/* All of these on any thread. */
struct watch_hub *etcd_keeper_hub(struct etcd_keeper *keeper);
/* A watcher was created. */
void etcd_keeper_wake(struct etcd_keeper *keeper);
size_t etcd_keeper_watchers(const struct etcd_keeper *keeper);
/* For an evaluation. */
struct coord_time etcd_keeper_time(struct etcd_keeper *keeper);

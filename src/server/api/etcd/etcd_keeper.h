/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_keeper.h - the background work of etcd's API, on one thread.
 *
 * On every node it tells the watchers about new changes. On the leader it also keeps the clock of
 * leases, revokes those that have run out, and removes the rows that a compaction has left.
 */
#include "server/api/etcd/etcd.h"
#include "state/etcd/watch.h"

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

/* A stream whose client has not got all its events yet. Begins as zeros. */
struct etcd_laggard {
    struct ring link; /* this and the next two: under the hub's lock */
    uint64_t since_ns;
    bool is_told;            /* the log has named it */
    struct str client;       /* this and the next never change while it is behind */
    struct str key;          /* the start of its first watcher's key */
    bool is_behind;          /* only its stream uses it */
    atomic_size_t watchers;  /* of the stream */
    _Atomic int64_t sent_to; /* the revision of the last event that was sent; 0: none */
};
/* On the thread of the stream. Before the stream ends, it must not be behind. */
void etcd_keeper_set_behind(struct etcd_keeper *keeper, struct etcd_laggard *stream,
                            bool is_behind);
/* Brings the gauges of watchers up to date. */
void etcd_keeper_refresh(struct etcd_keeper *keeper, struct metrics *metrics);

/* For an evaluation. */
struct keyspace_time etcd_keeper_time(struct etcd_keeper *keeper);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_watcher.h - the watchers of a stream: its client's, or those that a lock or an election
 * needs.
 */
#include "server/api/etcd/etcd_keeper.h"
#include "server/api/etcd/etcd_stream.h"
#include "state/etcd/watch.h"

/* Zeros until the first etcd_watchers_open. */
struct etcd_watchers {
    struct watch_stream all;
    struct etcd_stream *stream;
    void (*send)(struct etcd_stream *stream, struct watch_response *response);
    bool was_admitted; /* its client's credentials were valid once */
    bool are_clients;  /* the client creates them, and hears of a refusal by a message */
    struct etcd_laggard lag;
    /* During a visit. */
    struct kv_snapshot *snapshot;
    struct keyspace_context context;
    struct access_context access;
};

/* Does nothing the second time. `send` gets every response. */
void etcd_watchers_open(struct etcd_watchers *watchers, struct etcd_stream *stream,
                        void (*send)(struct etcd_stream *stream, struct watch_response *response));
/* Zeros are fine. */
void etcd_watchers_close(struct etcd_watchers *watchers);
/* A failure of these three finishes the stream. */
void etcd_watchers_create(struct etcd_watchers *watchers, const struct watch_create *request);
/* Tells the watchers that want it how far they are, if the client may still be told. */
void etcd_watchers_notify(struct etcd_watchers *watchers);
/* Sends what has happened, while the client has room. To be called in every turn. */
void etcd_watchers_deliver(struct etcd_watchers *watchers);

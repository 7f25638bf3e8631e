/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd.h - etcd's API (v3) over a node, as gRPC and as its JSON gateway. docs/reference/etcd.md
 * says what is offered; README.md in this folder says how.
 */
#include "base/log.h"
#include "io/net/http/grpc.h"
#include "replica/node/node.h"
#include "server/api/checking.h"

#include <stdatomic.h>

enum { ETCD_METHODS_MAX = 64 };

struct etcd_deadlines;
struct etcd_keeper;
struct rate_limit;

struct etcd_options {
    uint64_t progress_interval_ms; /* for watchers that ask for progress_notify */
    size_t watch_bytes_max;        /* of all watchers of the node */
    /* History beyond one of these is compacted by the leader; 0: only clients compact. */
    uint64_t keep_ms;
    uint64_t keep_revisions;
    uint64_t quota_bytes; /* a leader whose rows take more raises NOSPACE; 0: never */
    bool is_strict;       /* members change only while the voters have been connected for a while */
};

struct etcd {
    struct node *node;
    struct env *env;
    struct log *log; /* may be NULL */
    const struct checking *checking;
    struct etcd_options options;
    struct etcd_deadlines *deadlines;
    struct etcd_keeper *keeper;
    atomic_uint snapshots; /* that are being sent */
    struct rate_limit *wrong_passwords;
    uint32_t route_labels[ETCD_METHODS_MAX];
    uint32_t probe_label;
    struct grpc_tally tallies[ETCD_METHODS_MAX];
    atomic_uint_least64_t key_count;        /* for the metrics */
    atomic_uint_least64_t key_count_due_ns; /* it is not counted again before */
    /* For the headers of answers, which name the node that answered. They never change once they
     * are set. member_id is set last, and is 0 until then. */
    atomic_uint_least64_t cluster_id;
    atomic_uint_least64_t member_id;
};

/* `checking` must stay valid until etcd_close. NOMEM. */
status etcd_open(struct etcd *etcd, const struct checking *checking,
                 const struct etcd_options *options, struct diag *diag);
/* Ends the background work, before node_close. A struct of zeros is fine. */
void etcd_stop(struct etcd *etcd);
/* To be called after node_close, which ends the writes whose clients have given up. A struct of
 * zeros is fine. */
void etcd_close(struct etcd *etcd);

/* Whether the request is one of gRPC or of the JSON gateway. */
bool etcd_is_request(const struct http_exchange *exchange);
/* Whether its client may go on sending: the handler must get it before its end. */
bool etcd_streams_body(const struct http_exchange *exchange);
/* Whether its method needs no identity to begin: a login, a probe, or a watch, which refuses each
 * of its watchers by a message. */
bool etcd_is_login(const struct http_exchange *exchange);
/* An http_handler for such requests; `context` is a struct etcd that outlives the server. */
void etcd_handle(void *context, struct http_exchange *exchange);
/* etcd_probe.c: /version, /health and the like, which need no identity. */
bool etcd_is_probe(const struct http_exchange *exchange);
void etcd_probe(struct etcd *etcd, struct http_exchange *exchange);
/* etcd_answer.c: answers with a failure of status.def, with etcd's text for it. */
void etcd_refuse(struct http_exchange *exchange, int32_t code, const struct diag *diag);

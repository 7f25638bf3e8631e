/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd.h - etcd's gRPC API (v3) over a node: KV, and as much of Cluster and Maintenance as clients
 * need to find their way. docs/coordination.md says what is offered.
 */
#include "api/checking.h"
#include "base/log.h"
#include "net/http/http.h"
#include "node/node.h"

#include <stdatomic.h>

enum { ETCD_METHODS_MAX = 16 };

struct etcd_deadlines;

struct etcd {
    struct node *node;
    struct env *env;
    struct log *log; /* may be NULL */
    const struct checking *checking;
    struct etcd_deadlines *deadlines;
    uint32_t route_labels[ETCD_METHODS_MAX];
    /* For the headers of answers, which name the node that answered. They never change once they
     * are set. cluster_id is set last, and is 0 until then. */
    atomic_uint_least64_t cluster_id;
    atomic_uint_least64_t member_id;
};

/* `checking` must stay valid until etcd_close. NOMEM. */
status etcd_open(struct etcd *etcd, const struct checking *checking, struct diag *diag);
/* To be called after node_close, which ends the writes whose clients have given up. A struct of
 * zeros is fine. */
void etcd_close(struct etcd *etcd);
/* Whether the path is that of a streaming method that is not offered. Such a call is refused
 * without waiting for its end. */
bool etcd_refuses_stream(struct str path);
/* An http_handler for gRPC requests (net/http/grpc.h); `context` is a struct etcd that outlives the
 * server. */
void etcd_handle(void *context, struct http_exchange *exchange);
/* Whether the method is the one that turns a password into a token. */
bool etcd_is_login(struct str path);
/* etcd_answer.c: answers with a failure of status.def, with etcd's text for it. */
void etcd_refuse(struct http_exchange *exchange, int32_t code, const struct diag *diag);

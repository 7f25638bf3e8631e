/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * forward_server.h - carries out the requests that other nodes forward to this one (forward.h), by
 * the handlers that answer this node's own clients.
 */
#include "replica/node/node.h"
#include "server/api/forward_wire.h"

struct forward_handler {
    http_handler handle;
    void *context; /* must stay valid until forward_server_close */
};

struct forward_server;
/* `api` and `admin` get the requests of these ports. NOMEM, IO. */
status forward_server_open(struct forward_handler api, struct forward_handler admin,
                           struct tracer *tracer, const struct metrics *metrics, struct diag *diag,
                           struct forward_server **out);
/* Waits for the requests in progress. The node must not deliver new ones any more. NULL is fine. */
void forward_server_close(struct forward_server *server);
/* node_options.forwarded; `context` is a struct forward_server *. */
status forward_serve(void *context, struct node *node, uint64_t from, uint64_t id,
                     uint64_t deadline_ns, struct str bytes);

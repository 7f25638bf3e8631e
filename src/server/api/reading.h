/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * reading.h - how fresh a read must be, as its client asks for, and the wait for such a state.
 *
 *   Tarn-Consistency: linearizable   (default) every write that was answered before is in it
 *   Tarn-Consistency: session        with Tarn-Session: TOKEN of an earlier answer: at least that
 *   Tarn-Consistency: stale          what this node has; the answer says its age: Tarn-Age-Ms
 *
 * Every answer that was read from the state carries Tarn-Session.
 *
 * The linearizable reads that a loop finds in one pass share one request to the node.
 */
#include "io/net/http/http.h"
#include "replica/node/node.h"

#include <stdatomic.h>

struct api_read {
    struct node_read read; /* the caller sets consistency, min_index and maybe deadline_ns */
    struct node *node;
    struct http_exchange *exchange;
    uint64_t deadline_ns; /* of this read; UINT64_MAX: the node's default */
    uint64_t earliest_ns; /* of all reads that share the request */
    void (*then)(struct http_exchange *exchange);
    atomic_int phase;
    status result;
    struct kv_snapshot *snapshot; /* if result is OK; the caller closes it, unless it borrows */
    bool borrows; /* `then` is done with the snapshot when it returns: many reads can share one */
};

/* INVALID: a header has an invalid value. */
status reading_parse(const struct http_exchange *exchange, struct diag *diag,
                     struct node_read *out);
/*
 * Waits for a snapshot that is as fresh as self->read asks, then calls `then` on the loop thread,
 * maybe before this returns. `self` lives in the exchange's arena. Loop thread.
 */
void reading_start(struct node *node, struct http_exchange *exchange, struct api_read *self,
                   struct diag *diag, void (*then)(struct http_exchange *exchange));

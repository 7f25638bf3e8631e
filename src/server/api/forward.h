/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * forward.h - sends a request that this node cannot carry out itself to the leader.
 *
 * The request itself is sent, not the rows that it would write: only the leader evaluates. There
 * forward_server.h carries it out. A forwarded request is never forwarded again. A node that is not
 * the leader any more answers that, and has certainly done nothing. Then the sender looks for the
 * next leader until its deadline.
 */
#include "replica/node/node.h"
#include "server/api/forward_wire.h"

enum {
    FORWARD_MAY_REPEAT = 1,    /* The request may be carried out twice. */
    FORWARD_MAY_TAKE_HOURS = 2 /* Its answer may wait for work on all files of a table. */
};

/* False for a request that was forwarded here. */
bool forward_may(const struct http_exchange *exchange);
/* Takes over the exchange, and answers it with the leader's answer. If there is none, `failed`
 * answers (NULL: http_respond_status), with UNAVAILABLE (certainly not carried out) or
 * COMMIT_UNKNOWN. Loop thread. */
void forward_exchange(struct node *node, struct env *env, struct http_exchange *exchange,
                      enum forward_port port, unsigned flags,
                      void (*failed)(struct http_exchange *exchange, int32_t code,
                                     const struct diag *diag));

/* The answer to a forwarded request that this node did not carry out since it does not lead. */
void forward_answer_not_leader(struct http_exchange *exchange);

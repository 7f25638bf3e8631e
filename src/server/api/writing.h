/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * writing.h - the task with which a request writes, and the fence of its lock.
 */
#include "io/net/http/http.h"
#include "replica/node/proposal.h"
#include "state/etcd/fence.h"

/* With the request's memory and trace: the log entry can be traced back to its client. */
struct node_task writing_task(struct http_exchange *exchange,
                              void (*done)(struct node_task *self, status result,
                                           struct kv_snapshot *snapshot),
                              struct diag *diag);

/* The fence of a lock, from the header Tarn-Fence or from the token. *out stays as it is if the
 * request has none. INVALID. */
status writing_fence(const struct http_exchange *exchange, struct diag *diag,
                     struct keyspace_fence *out);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_call.h - the state of one gRPC call. It is in the exchange's arena.
 *
 * Life: etcd_handle (loop thread) decodes and checks -> a write is evaluated on the core thread or
 * forwarded to the leader, a read waits for a snapshot that is fresh enough -> etcd__answer (loop
 * thread). The thread that has the call owns the arena. A write with a deadline has its own memory
 * and may outlive the call (etcd_deadline.c).
 */
#include "api/etcd/etcd.h"
#include "api/etcd/etcd_proto.h"
#include "api/reading.h"
#include "api/writing.h"
#include "net/http/grpc.h"

/* The parts of a write, which are in the call or in the write's own memory. */
struct etcd_change {
    const struct coord_request *request;
    struct coord_response *response;
    enum coord_error *error;
};

struct etcd_method;
struct etcd_write;
struct etcd_call {
    struct etcd *etcd;
    struct http_exchange *exchange;
    const struct etcd_method *method;
    struct coord_request request;
    struct coord_response response;
    enum coord_error error;
    status result;
    struct api_read read; /* its values lie in the snapshot */
    struct proposal proposal;
    struct etcd_change change;
    struct etcd_write *write; /* instead of the proposal, where the client set a deadline */
    struct arena clean_arena; /* of one step of cleaning after a compaction */
    bool cleaning;            /* a step is running */
    struct str password;      /* of a login */
    struct diag diag;         /* large, and last: not zeroed */
};

struct etcd_method {
    struct str path;
    enum access_rule_id rule;
    /* For a KV method: its request and response inside of the call. */
    enum coord_kind kind;
    const struct wire_message *request;
    const struct wire_message *response;
    struct command_operation write; /* a struct etcd_change is its user */
    /* For any other method. `body` is the request's message. */
    void (*run)(struct etcd_call *call, struct str body);
};

/* etcd_answer.c: sends call->result and call->response. Loop thread; the call has been freed
 * afterwards. */
void etcd__answer(struct http_exchange *exchange);
/* Answers "context deadline exceeded": the client does not wait any more. */
void etcd__refuse_late(struct http_exchange *exchange);
/* Sends an answer other than call->response. */
void etcd__respond(struct etcd_call *call, const struct wire_message *message,
                   const void *response);
/* Fills everything but the revision. */
void etcd__fill_header(struct etcd_call *call, struct coord_header *header);

/* etcd_deadline.c */
status etcd__deadlines_open(struct env *env, struct diag *diag, struct etcd_deadlines **out);
void etcd__deadlines_close(struct etcd_deadlines *all);
/* Submits a write. Calls `then` on the loop thread when it is done, with call->result, or answers
 * the call at the deadline. On failure nothing was submitted, and the caller still has the call.
 * Loop thread. */
status etcd__write_within(struct etcd_call *call, struct str body, uint64_t deadline_ns,
                          void (*then)(struct http_exchange *exchange));

/* etcd_cluster.c */
void etcd__member_list(struct etcd_call *call, struct str body);
void etcd__status(struct etcd_call *call, struct str body);
void etcd__alarm(struct etcd_call *call, struct str body);

/* etcd_auth.c */
void etcd__authenticate(struct etcd_call *call, struct str body);

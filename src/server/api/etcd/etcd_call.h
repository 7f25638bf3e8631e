/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_call.h - the state of one unary gRPC call. It is in the exchange's arena.
 *
 * Life: etcd__call (loop thread) decodes and checks -> a write is evaluated on the core thread or
 * forwarded to the leader, a read waits for a snapshot that is fresh enough -> etcd__answer (loop
 * thread). The thread that has the call owns the arena. A write with a deadline has its own memory
 * and may outlive the call (etcd_deadline.c).
 */
#include "server/api/etcd/etcd_method.h"
#include "server/api/reading.h"
#include "server/api/writing.h"

/* A request and what becomes of it. For a method with a `kind` the two are a struct
 * keyspace_request and a struct keyspace_response; else the structs of the method's messages. */
struct etcd_change {
    struct etcd *etcd;
    void *request;
    void *response;
    struct grpc_error refusal; /* if it has a code, a failure is answered with it */
};

struct etcd_hashing;
struct etcd_write;
struct etcd_call {
    struct etcd *etcd;
    struct http_exchange *exchange;
    const struct etcd_method *method;
    struct etcd_change change;
    struct str body; /* of a write */
    bool is_write;
    status result;
    struct api_read read; /* its values lie in the snapshot */
    struct proposal proposal;
    struct etcd_write *write;     /* instead of the proposal, where the client set a deadline */
    struct arena step_arena;      /* of one step of an unfinished request */
    bool has_step;                /* a step is running */
    struct etcd_hashing *hashing; /* of a password */
    struct diag diag;             /* large, and last: not zeroed */
};

/* etcd_call.c: takes over a unary gRPC call. */
void etcd__call(struct etcd *etcd, const struct etcd_method *method,
                struct http_exchange *exchange);
/* Decodes the request, and makes an empty response, both in the arena. */
status etcd__change_open(const struct etcd_call *call, struct str body, struct arena *arena,
                         struct diag *diag, struct etcd_change *out);
size_t etcd__response_size(const struct etcd_method *method);
/* Calls call->method->read with a snapshot as fresh as call->read.read asks, and answers. */
void etcd__read(struct etcd_call *call);
/* Carries out call->method->write, here or on the leader, and answers. */
void etcd__write(struct etcd_call *call, struct str body);
/* Passes the call on to the leader, which then runs it from the start. */
void etcd__forward(struct http_exchange *exchange);

/* etcd_kv.c: the parts of the methods with a `kind`. */
status etcd__keyspace_check(struct etcd_call *call, struct str body);
status etcd__keyspace_read(struct etcd_call *call, struct access_context *access);
status etcd__keyspace_apply(struct command *command, struct command_context *context);
status etcd__keyspace_authorize(struct command *command, struct access_context *access);
#define ETCD_KEYSPACE_WRITE(name) {(name), etcd__keyspace_apply, etcd__keyspace_authorize}

/* etcd_answer.c: sends call->result and the response. Loop thread; the call has been freed
 * afterwards. */
void etcd__answer(struct http_exchange *exchange);
/* Answers "context deadline exceeded": the client does not wait any more. */
void etcd__refuse_late(struct http_exchange *exchange);
/* Fills the header of a response but for its revision; does nothing if its message has none. */
void etcd__sign(struct etcd *etcd, const struct wire_message *message, void *response);
/* etcd's code and text for a failure of status.def. The text may lie in `diag`. */
struct grpc_error etcd__error_of(int32_t code, const struct diag *diag);
/* The same, but it tells a missing token from one that is not valid. */
struct grpc_error etcd__error_for(const struct access_caller *caller, int32_t code,
                                  const struct diag *diag);
/* Answers a request of gRPC or of the gateway with an error. */
void etcd__respond_error(struct http_exchange *exchange, enum grpc_code code, struct str text);
/* The gateway's form of an error; in a stream it is wrapped. */
struct http_response etcd__json_error(struct arena *arena, enum grpc_code code, struct str text,
                                      bool is_in_stream);

/* etcd_deadline.c */
status etcd__deadlines_open(struct env *env, struct diag *diag, struct etcd_deadlines **out);
void etcd__deadlines_close(struct etcd_deadlines *all);
/* Submits a write. Calls `then` on the loop thread when it is done, with call->result, or answers
 * the call at the deadline. On failure nothing was submitted, and the caller still has the call.
 * Loop thread. */
status etcd__write_within(struct etcd_call *call, struct str body, uint64_t deadline_ns,
                          void (*then)(struct http_exchange *exchange));

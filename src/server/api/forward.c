/* SPDX-License-Identifier: Apache-2.0 */
/*
 * forward.c - sends requests to the leader.
 */
#include "server/api/forward.h"

#include "io/net/http/grpc.h"

enum { TIMEOUT_MS = 15000, GRPC_TIMEOUT_MS = 7000 }; /* the second one is etcd's */
static const uint64_t long_work_ns = UINT64_C(6) * 3600 * 1000000000;

struct forwarding {
    struct http_exchange *exchange;
    void (*failed)(struct http_exchange *exchange, int32_t code, const struct diag *diag);
    struct node_forward forward;
    struct span span;
    struct diag diag;
    status result;
    struct str answer; /* in the exchange's arena */
};

bool forward_may(const struct http_exchange *exchange)
{
    return http_header_get(exchange, "tarn-forwarded").data == NULL;
}

void forward_answer_not_leader(struct http_exchange *exchange)
{
    static const struct http_header header = {{"tarn-not-leader", 15}, {"1", 1}};
    const struct http_response response = {.status_code = status_http(STATUS_NOT_LEADER),
                                           .content_type = STR("application/json"),
                                           .headers = &header,
                                           .header_count = 1};
    http_respond(exchange, &response);
}

static void answer(struct http_exchange *exchange)
{
    struct forwarding *call = exchange->user;
    struct http_response response;
    if (is_ok(call->result))
        call->result =
            forward_wire_read_answer(call->answer, exchange->arena, &call->diag, &response);
    if (!is_ok(call->result)) {
        call->failed(exchange, call->result.code, &call->diag);
        return;
    }
    grpc_count_answer(exchange, &response);
    http_respond(exchange, &response);
}

static void forwarded(struct node_forward *self, status result, struct str bytes)
{
    struct forwarding *call = CONTAINER_OF(self, struct forwarding, forward);
    call->result = result;
    span_end(&call->span, &(struct span_facts){.name = STR("tarn.forward"),
                                               .kind = SPAN_CLIENT,
                                               .error = span_error(result)});
    if (is_ok(result)) {
        call->answer = arena_copy(call->exchange->arena, bytes);
        if (call->answer.data == NULL)
            call->result = FAIL(&call->diag, COMMIT_UNKNOWN,
                                "the leader's answer did not fit into this request's memory");
    }
    http_exchange_post(call->exchange, answer);
}

/* The leader's span is a child of the span of the forwarding. */
static status write_request(struct forwarding *call, enum forward_port port, struct diag *diag)
{
    const struct trace_scope scope = http_exchange_scope(call->exchange);
    struct http_exchange sent = *call->exchange;
    call->span = span_begin(&scope, 0);
    if (span_is_recorded(&call->span))
        sent.trace = call->span.scope.context;
    return forward_wire_write_request(&sent, port, diag, &call->forward.bytes);
}

void forward_exchange(struct node *node, struct env *env, struct http_exchange *exchange,
                      enum forward_port port, unsigned flags,
                      void (*failed)(struct http_exchange *exchange, int32_t code,
                                     const struct diag *diag))
{
    struct forwarding *call = ARENA_NEW(exchange->arena, struct forwarding);
    struct diag diag = {.count = 0};
    void (*refuse)(struct http_exchange *, int32_t, const struct diag *) =
        failed == NULL ? http_respond_status : failed;
    if (call == NULL) {
        refuse(exchange, STATUS_NOMEM, NULL);
        return;
    }
    call->exchange = exchange;
    call->failed = refuse;
    exchange->user = call;
    call->forward.done = forwarded;
    call->forward.diag = &call->diag;
    call->forward.may_repeat = (flags & FORWARD_MAY_REPEAT) != 0;
    if ((flags & FORWARD_MAY_TAKE_HOURS) != 0)
        call->forward.patient_until_ns = env->ops->monotonic_ns(env) + long_work_ns;
    uint64_t timeout_ms = grpc_is_request(exchange) ? GRPC_TIMEOUT_MS : TIMEOUT_MS;
    call->forward.deadline_ns =
        u64_min(env->ops->monotonic_ns(env) + timeout_ms * 1000000, grpc_deadline_ns(exchange));
    status result = write_request(call, port, &diag);
    if (is_ok(result))
        node_forward_submit(node, &call->forward);
    else
        refuse(exchange, result.code, &diag);
}

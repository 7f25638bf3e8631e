/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_answer.c - turns a finished call into a gRPC answer. Loop thread.
 *
 * Clients of etcd decide by code and by exact text whether to try again. So failures that etcd does
 * not have get the text that leads to the right decision: only a request that certainly did not
 * happen is answered "no leader".
 */
#include "base/hash.h"
#include "base/json.h"
#include "server/api/etcd/etcd_call.h"
#include "server/api/forward.h"

enum { ANSWER_MAX = 1 << 30 };

static void learn_names(struct etcd *etcd)
{
    struct node_status *node = mem_alloc(sizeof(*node));
    if (node == NULL)
        return;
    node_status(etcd->node, node);
    if (node->cluster_id[0] != '\0') /* else the node still waits for its cluster */
        atomic_store(&etcd->cluster_id, hash128(str_from(node->cluster_id), 0).low);
    for (size_t i = 0; i < node->member_count; i++)
        if (node->members[i].is_self)
            atomic_store(&etcd->member_id, node->members[i].public_id);
    mem_free(node);
}

static void fill_header(struct etcd *etcd, struct keyspace_header *header)
{
    if (atomic_load(&etcd->member_id) == 0)
        learn_names(etcd);
    header->cluster_id = atomic_load(&etcd->cluster_id);
    header->member_id = atomic_load(&etcd->member_id);
    header->raft_term = node_term(etcd->node);
}

void etcd__sign(struct etcd *etcd, const struct wire_message *message, void *response)
{
    if (message->field_count > 0 && message->fields[0].message == &etcd_header)
        fill_header(etcd, (void *)((char *)response + message->fields[0].offset));
}

static void respond(struct etcd_call *call, const struct wire_message *message,
                    const void *response)
{
    size_t size = wire_size(message, response);
    struct buf frame;
    buf_init(&frame, call->exchange->arena, ANSWER_MAX);
    grpc_message_begin(&frame);
    char *body = size > ANSWER_MAX ? NULL : buf_reserve(&frame, size);
    if (body == NULL) {
        grpc_respond_error(call->exchange, GRPC_RESOURCE_EXHAUSTED,
                           STR("the answer needs more memory than a request may take; "
                               "ask with a limit"));
        return;
    }
    wire_encode(message, response, body + size);
    frame.size += size;
    grpc_respond(call->exchange, &frame);
}

struct refusal {
    int32_t code;
    enum grpc_code grpc;
    const char *text;
};

struct grpc_error etcd__error_of(int32_t code, const struct diag *diag)
{
    static const struct refusal known[] = {
        {STATUS_TOO_LARGE, GRPC_INVALID_ARGUMENT, "etcdserver: request is too large"},
        {STATUS_EXHAUSTED, GRPC_RESOURCE_EXHAUSTED, "etcdserver: too many requests"},
        {STATUS_NOSPACE, GRPC_RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded"},
        {STATUS_NOT_LEADER, GRPC_UNAVAILABLE, "etcdserver: no leader"},
        {STATUS_UNAVAILABLE, GRPC_UNAVAILABLE, "etcdserver: no leader"},
        {STATUS_CANCELLED, GRPC_UNAVAILABLE, "etcdserver: server stopped"},
        {STATUS_COMMIT_UNKNOWN, GRPC_UNAVAILABLE,
         "etcdserver: request timed out, possibly due to previous leader failure"},
        {STATUS_DENIED, GRPC_PERMISSION_DENIED, "etcdserver: permission denied"},
        {STATUS_UNAUTHENTICATED, GRPC_UNAUTHENTICATED, "etcdserver: invalid auth token"},
        {STATUS_CORRUPT, GRPC_DATA_LOSS, "etcdserver: corrupt cluster"},
    };
    for (size_t i = 0; i < COUNTOF(known); i++)
        if (known[i].code == code)
            return (struct grpc_error){known[i].grpc, known[i].text};
    return (struct grpc_error){grpc_code_of(code),
                               diag == NULL ? status_text(code) : diag_message(diag, code)};
}

/* A client that has a password logs in when it hears that the name is empty. */
struct grpc_error etcd__error_for(const struct access_caller *caller, int32_t code,
                                  const struct diag *diag)
{
    if (code == STATUS_UNAUTHENTICATED && caller != NULL && caller->proof == PROOF_NONE &&
        caller->refusal.size == 0)
        return (struct grpc_error){GRPC_INVALID_ARGUMENT, "etcdserver: user name is empty"};
    return etcd__error_of(code, diag);
}

struct str etcd_gateway_name(struct str path)
{
    const struct str prefixes[] = {STR("/v3/"), STR("/v3beta/")};
    for (size_t i = 0; i < COUNTOF(prefixes); i++)
        if (str_starts(path, prefixes[i]))
            return str_from_pos(path, prefixes[i].size);
    return (struct str){NULL, 0};
}

bool etcd_is_request(const struct http_exchange *exchange)
{
    return etcd_gateway_name(exchange->path).data != NULL || grpc_is_request(exchange);
}

/* https://github.com/googleapis/googleapis/blob/master/google/rpc/code.proto */
struct http_response etcd__json_error(struct arena *arena, enum grpc_code code, struct str text,
                                      bool is_in_stream)
{
    static const int http_codes[] = {200, 499, 500, 400, 504, 404, 409, 403, 429,
                                     400, 409, 400, 501, 500, 503, 500, 401};
    struct buf body;
    buf_init(&body, arena, ANSWER_MAX);
    buf_printf(&body, "%s{\"code\":%d,\"message\":", is_in_stream ? "{\"error\":" : "", (int)code);
    json_write_string(&body, text);
    buf_str(&body, is_in_stream ? STR("}}\n") : STR("}"));
    return (struct http_response){.status_code = http_codes[code],
                                  .content_type = STR("application/json"),
                                  .body = buf_view(&body)};
}

void etcd__respond_error(struct http_exchange *exchange, enum grpc_code code, struct str text)
{
    if (grpc_is_request(exchange)) {
        grpc_respond_error(exchange, code, text);
        return;
    }
    const struct http_response response = etcd__json_error(exchange->arena, code, text, false);
    http_respond(exchange, &response);
}

void etcd__refuse_late(struct http_exchange *exchange)
{
    grpc_respond_error(exchange, GRPC_DEADLINE_EXCEEDED, STR("context deadline exceeded"));
}

/* Tells the client that its request did not happen, where that is certain, even after the
 * deadline. */
void etcd_refuse(struct http_exchange *exchange, int32_t code, const struct diag *diag)
{
    struct grpc_error error = etcd__error_for(exchange->caller, code, diag);
    if (code == STATUS_COMMIT_UNKNOWN && grpc_is_late(exchange)) {
        etcd__refuse_late(exchange);
        return;
    }
    if (code == STATUS_NOT_LEADER && !forward_may(exchange))
        forward_answer_not_leader(exchange);
    else
        etcd__respond_error(exchange, error.code, str_from(error.message));
}

static void answer_failure(struct etcd_call *call)
{
    const struct grpc_error *refusal = &call->change.refusal;
    bool is_undecided =
        call->result.code == STATUS_NOT_LEADER || call->result.code == STATUS_COMMIT_UNKNOWN;
    if (refusal->code != GRPC_OK && !is_undecided) {
        grpc_respond_error(call->exchange, refusal->code, str_from(refusal->message));
        return;
    }
    if (!call->is_write && call->result.code == STATUS_UNAVAILABLE &&
        grpc_is_late(call->exchange)) {
        etcd__refuse_late(call->exchange);
        return;
    }
    if (status_class_of(call->result.code) == CLASS_FATAL)
        LOG(call->etcd->log, ERROR, "etcd.failed", "a request of etcd's API failed",
            TEXT("method", call->method->path),
            CSTR("why", diag_message(&call->diag, call->result.code)));
    etcd_refuse(call->exchange, call->result.code, &call->diag);
}

void etcd__answer(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    if (!is_ok(call->result)) {
        answer_failure(call);
        return;
    }
    void *response = call->change.response;
    if (call->method->kind != KEYSPACE_NOTHING)
        response = &((struct keyspace_response *)response)->range;
    etcd__sign(call->etcd, call->method->response, response);
    respond(call, call->method->response, response);
}

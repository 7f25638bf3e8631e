/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_answer.c - turns a finished call into a gRPC answer. Loop thread.
 *
 * Clients of etcd decide by code and by exact text whether to try again. So failures that etcd does
 * not have get the text that leads to the right decision: only a request that certainly did not
 * happen is answered "no leader".
 */
#include "api/etcd/etcd_call.h"
#include "api/forward.h"
#include "base/hash.h"

enum { ANSWER_MAX = 1 << 30 };

static void learn_names(struct etcd_call *call)
{
    struct etcd *etcd = call->etcd;
    struct node_status *node = ARENA_NEW(call->exchange->arena, struct node_status);
    if (node == NULL)
        return;
    node_status(etcd->node, node);
    if (node->cluster_id[0] == '\0')
        return; /* the node still waits for its cluster */
    atomic_store(&etcd->member_id, node->node_id);
    atomic_store(&etcd->cluster_id, hash128(str_from(node->cluster_id), 0).low);
}

void etcd__fill_header(struct etcd_call *call, struct coord_header *header)
{
    struct etcd *etcd = call->etcd;
    if (atomic_load(&etcd->cluster_id) == 0)
        learn_names(call);
    header->cluster_id = atomic_load(&etcd->cluster_id);
    header->member_id = atomic_load(&etcd->member_id);
    header->raft_term = node_term(etcd->node);
}

void etcd__respond(struct etcd_call *call, const struct wire_message *message, const void *response)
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
    const char *text; /* NULL: the text in diag */
};

static struct refusal refusal_of(int32_t code)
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
            return known[i];
    return (struct refusal){code, grpc_code_of(code), NULL};
}

void etcd__refuse_late(struct http_exchange *exchange)
{
    grpc_respond_error(exchange, GRPC_DEADLINE_EXCEEDED, STR("context deadline exceeded"));
}

/* Tells the client that its request did not happen, where that is certain, even after the
 * deadline. */
void etcd_refuse(struct http_exchange *exchange, int32_t code, const struct diag *diag)
{
    struct refusal refusal = refusal_of(code);
    const char *text = refusal.text != NULL ? refusal.text : diag_message(diag, code);
    if (code == STATUS_COMMIT_UNKNOWN && grpc_is_late(exchange)) {
        etcd__refuse_late(exchange);
        return;
    }
    if (code == STATUS_NOT_LEADER && !forward_may(exchange))
        forward_answer_not_leader(exchange);
    else
        grpc_respond_error(exchange, refusal.grpc, str_from(text));
}

static void answer_failure(struct etcd_call *call)
{
    if (call->error != COORD_ERROR_NONE) {
        grpc_respond_error(call->exchange, (enum grpc_code)coord_error_grpc(call->error),
                           str_from(coord_error_text(call->error)));
        return;
    }
    if (!coord_is_write(&call->request) && call->result.code == STATUS_UNAVAILABLE &&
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
    /* Every response begins with its header. */
    etcd__fill_header(call, &call->response.range.header);
    etcd__respond(call, call->method->response, &call->response.range);
}

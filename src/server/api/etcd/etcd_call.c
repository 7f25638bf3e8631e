/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_call.c - the path of a unary call through the threads (see etcd_call.h).
 */
#include "server/api/etcd/etcd_call.h"

#include "server/api/forward.h"

enum { STEP_MEMORY = 256 << 20 };
/* As etcd, which waits 5 s and two election timeouts for a request. */
static const uint64_t wait_max_ns = UINT64_C(7000000000);

size_t etcd__response_size(const struct etcd_method *method)
{
    return method->kind != KEYSPACE_NOTHING ? sizeof(struct keyspace_response)
                                            : method->response->size;
}

status etcd__change_open(const struct etcd_call *call, struct str body, struct arena *arena,
                         struct diag *diag, struct etcd_change *out)
{
    const struct etcd_method *method = call->method;
    bool is_keyspace = method->kind != KEYSPACE_NOTHING;
    *out = (struct etcd_change){.etcd = call->etcd,
                                .request =
                                    arena_alloc(arena, is_keyspace ? sizeof(struct keyspace_request)
                                                                   : method->request->size),
                                .response = arena_zalloc(arena, etcd__response_size(method))};
    void *message = out->request;
    if (out->request == NULL || out->response == NULL)
        return NO_MEMORY(diag);
    if (is_keyspace) { /* all members of its union begin at the same address */
        struct keyspace_request *request = out->request;
        request->kind = (int32_t)method->kind;
        message = &request->range;
    }
    status result = wire_decode(method->request, body, arena, diag, message);
    if (result.code == STATUS_INVALID)
        out->refusal = (struct grpc_error){GRPC_INTERNAL, "grpc: error unmarshalling request"};
    return result;
}

/* --- reads --- */

static void read_ready(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    struct access_context access;
    call->result = call->read.result;
    if (is_ok(call->result)) {
        call->result = checking_begin(call->etcd->checking, exchange, call->read.snapshot,
                                      call->method->rule, &call->diag, &access);
        if (is_ok(call->result))
            call->result = call->method->kind != KEYSPACE_NOTHING
                               ? etcd__keyspace_read(call, &access)
                               : call->method->read(call, &access);
        checking_report_read(call->etcd->checking, &access, call->result);
    }
    etcd__answer(exchange);
}

void etcd__read(struct etcd_call *call)
{
    call->read.borrows = true; /* the answer is copied out of the snapshot at once */
    uint64_t deadline_ns = grpc_deadline_ns(call->exchange);
    if (deadline_ns != UINT64_MAX)
        call->read.read.deadline_ns = u64_min(deadline_ns, call->exchange->start_ns + wait_max_ns);
    reading_start(call->etcd->node, call->exchange, &call->read, &call->diag, read_ready);
}

/* --- requests that need more entries: small steps, so that other writes come in between --- */

static struct etcd_call *call_of(struct node_task *task)
{
    return CONTAINER_OF(task, struct etcd_call, proposal.task);
}

static status apply_step(struct command *command, struct command_context *context)
{
    const struct etcd_change *change = command->user;
    return keyspace_finish(&context->keyspace, change->request, change->response);
}

static const struct command_operation step = {"KEY_FINISH", apply_step};

static void step_next(struct http_exchange *exchange);

static void step_done(struct node_task *self, status result, struct kv_snapshot *snapshot)
{
    struct etcd_call *call = call_of(self);
    struct keyspace_response *response = call->change.response;
    kv_snapshot_close(snapshot);
    /* The first entry is durable, and the keeper of any leader does the rest. A compaction has its
     * effect already, but a revoked lease still has keys. */
    if (!is_ok(result))
        response->is_unfinished = false;
    if (!is_ok(result) && response->kind == KEYSPACE_LEASE_REVOKE)
        call->result = FAIL(&call->diag, COMMIT_UNKNOWN, "the revocation is not finished");
    http_exchange_post(call->exchange, step_next);
}

static bool is_unfinished(const struct etcd_call *call)
{
    const struct keyspace_response *response = call->change.response;
    return is_ok(call->result) && call->method->kind != KEYSPACE_NOTHING && response->is_unfinished;
}

static void step_next(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    if (call->has_step)
        arena_deinit(&call->step_arena);
    call->has_step = is_unfinished(call);
    if (!call->has_step) {
        etcd__answer(exchange);
        return;
    }
    arena_init(&call->step_arena, exchange->arena->allocator, STEP_MEMORY);
    call->proposal = (struct proposal){.command = {.operation = &step, .user = &call->change},
                                       .task = writing_task(exchange, step_done, &call->diag)};
    call->proposal.task.arena = &call->step_arena;
    call->proposal.task.is_one_of_many = true;
    status submitted = node_submit(call->etcd->node, proposal_task(&call->proposal), &call->diag);
    if (!is_ok(submitted))
        step_done(&call->proposal.task, submitted, NULL);
}

/* --- writes --- */

/* Without a deadline of the client, etcd's own one has passed. */
static void not_forwarded(struct http_exchange *exchange, int32_t code, const struct diag *diag)
{
    if (code == STATUS_UNAVAILABLE && grpc_deadline_ns(exchange) == UINT64_MAX)
        etcd__refuse_late(exchange);
    else
        etcd_refuse(exchange, code, diag);
}

void etcd__forward(struct http_exchange *exchange)
{
    const struct etcd_call *call = exchange->user;
    forward_exchange(call->etcd->node, call->etcd->env, exchange, FORWARD_API,
                     call->method->may_repeat ? FORWARD_MAY_REPEAT : 0U, not_forwarded);
}

/* The write is done, with call->result. */
static void written(struct http_exchange *exchange)
{
    const struct etcd_call *call = exchange->user;
    bool was_lost = call->result.code == STATUS_NOT_LEADER ||
                    (call->result.code == STATUS_COMMIT_UNKNOWN && call->method->may_repeat);
    checking_report_write(call->etcd->checking, call->result.code == STATUS_DENIED, call->result);
    if (was_lost && forward_may(exchange))
        etcd__forward(exchange);
    else
        step_next(exchange);
}

static void write_done(struct node_task *self, status result, struct kv_snapshot *snapshot)
{
    struct etcd_call *call = call_of(self);
    kv_snapshot_close(snapshot);
    call->result = result;
    http_exchange_post(call->exchange, written);
}

static void submit(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    uint64_t deadline_ns = grpc_deadline_ns(exchange);
    call->proposal = (struct proposal){.command = {.operation = &call->method->write,
                                                   .user = &call->change,
                                                   .options = call->etcd->checking->options},
                                       .task = writing_task(exchange, write_done, &call->diag)};
    call->proposal.task.is_one_of_many = !http_exchange_is_alone(exchange);
    checking_sign(call->etcd->checking, exchange, call->method->rule, &call->proposal.command);
    /* After the submission the core thread has the call, and may answer it before this returns. */
    status submitted =
        deadline_ns == UINT64_MAX
            ? node_submit(call->etcd->node, proposal_task(&call->proposal), &call->diag)
            : etcd__write_within(call, call->body, deadline_ns, written);
    if (is_ok(submitted))
        return;
    call->result = submitted;
    http_exchange_post(exchange, etcd__answer);
}

/* A write that is alone on its connection may block the loop until it is durable. That is known
 * only when all input of this pass has been parsed. */
void etcd__write(struct etcd_call *call, struct str body)
{
    call->is_write = true;
    call->body = body;
    if (!node_is_leader(call->etcd->node) && forward_may(call->exchange))
        etcd__forward(call->exchange);
    else if (http_exchange_is_alone(call->exchange) && forward_may(call->exchange))
        http_exchange_post(call->exchange, submit);
    else
        submit(call->exchange);
}

/* --- entry --- */

/* These methods work without a quorum. */
static void run_own(struct etcd_call *call, struct str body)
{
    struct access_context access;
    if (call->method->rule != RULE_ETCD_AUTHENTICATE) {
        call->result = checking_locally(call->etcd->checking, call->exchange, call->method->rule,
                                        &call->diag, &access);
        checking_report_read(call->etcd->checking, &access, call->result);
    }
    if (is_ok(call->result))
        call->method->run(call, body);
    else
        etcd__answer(call->exchange);
}

static void run(struct etcd_call *call, struct str body)
{
    const struct etcd_method *method = call->method;
    bool writes = method->write.apply != NULL;
    call->result = etcd__change_open(call, body, call->exchange->arena, &call->diag, &call->change);
    if (is_ok(call->result) && method->kind != KEYSPACE_NOTHING) {
        call->result = etcd__keyspace_check(call, body);
        writes = keyspace_is_write(call->change.request);
    }
    if (!is_ok(call->result))
        etcd__answer(call->exchange);
    else if (method->run != NULL)
        run_own(call, body);
    else if (writes)
        etcd__write(call, body);
    else
        etcd__read(call);
}

void etcd__call(struct etcd *etcd, const struct etcd_method *method, struct http_exchange *exchange)
{
    struct grpc_error error;
    struct str body;
    if (!grpc_read_message(exchange, &body, &error)) {
        grpc_respond_error(exchange, error.code, str_from(error.message));
        return;
    }
    if (body.size > ETCD_MESSAGE_BYTES_MAX) {
        grpc_respond_error(exchange, GRPC_RESOURCE_EXHAUSTED,
                           arena_printf(exchange->arena,
                                        "grpc: received message larger than max (%zu vs. %d)",
                                        body.size, ETCD_MESSAGE_BYTES_MAX));
        return;
    }
    if (grpc_is_late(exchange)) {
        etcd__refuse_late(exchange);
        return;
    }
    struct etcd_call *call = arena_alloc(exchange->arena, sizeof(*call));
    if (call == NULL) {
        grpc_respond_error(exchange, GRPC_RESOURCE_EXHAUSTED, STR("out of memory"));
        return;
    }
    memset(call, 0, offsetof(struct etcd_call, diag));
    diag_reset(&call->diag);
    call->etcd = etcd;
    call->exchange = exchange;
    call->method = method;
    exchange->user = call;
    run(call, body);
}

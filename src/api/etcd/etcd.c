/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd.c - the path of a gRPC call of etcd's API through the threads (see etcd_call.h).
 */
#include "api/etcd/etcd.h"

#include "api/etcd/etcd_call.h"
#include "api/forward.h"

enum { CLEAN_ROWS = 1000, CLEAN_MEMORY = 64 << 20 };
/* As etcd, which waits 5 s and two election timeouts for a request. */
static const uint64_t read_wait_max_ns = UINT64_C(7000000000);

#define METHOD(path_)                                                                              \
    {                                                                                              \
        .data = (path_), .size = sizeof(path_) - 1                                                 \
    }
#define LOGIN "/etcdserverpb.Auth/Authenticate"

static status authorize_write(struct command *command, struct access_context *access)
{
    const struct etcd_change *change = command->user;
    return access_check_keys(access, change->request);
}

static status apply_write(struct command *command, struct command_context *context)
{
    const struct etcd_change *change = command->user;
    status result = coord_mutate(&context->coord, change->request, change->response);
    *change->error = context->coord.error;
    return result;
}

static const struct etcd_method methods[] = {
    {METHOD("/etcdserverpb.KV/Put"), RULE_KEY_PUT, COORD_PUT, &etcd_put_request, &etcd_put_response,
     .write = {"KEY_PUT", apply_write, authorize_write}},
    {METHOD("/etcdserverpb.KV/Range"), RULE_KEY_RANGE, COORD_RANGE, &etcd_range_request,
     &etcd_range_response},
    {METHOD("/etcdserverpb.KV/Txn"), RULE_KEY_TRANSACTION, COORD_TXN, &etcd_txn_request,
     &etcd_txn_response, .write = {"KEY_TRANSACTION", apply_write, authorize_write}},
    {METHOD("/etcdserverpb.KV/DeleteRange"), RULE_KEY_DELETE, COORD_DELETE, &etcd_delete_request,
     &etcd_delete_response, .write = {"KEY_DELETE", apply_write, authorize_write}},
    {METHOD("/etcdserverpb.KV/Compact"), RULE_KEY_COMPACT, COORD_COMPACT, &etcd_compact_request,
     &etcd_compact_response, .write = {"KEY_COMPACT", apply_write, authorize_write}},
    {METHOD("/etcdserverpb.Cluster/MemberList"), RULE_ETCD_MEMBER_LIST, .run = etcd__member_list},
    {METHOD("/etcdserverpb.Maintenance/Status"), RULE_ETCD_STATUS, .run = etcd__status},
    {METHOD("/etcdserverpb.Maintenance/Alarm"), RULE_ETCD_ALARM, .run = etcd__alarm},
    {METHOD(LOGIN), RULE_ETCD_AUTHENTICATE, .run = etcd__authenticate},
};

static const struct etcd_method *find_method(struct str path)
{
    for (size_t i = 0; i < COUNTOF(methods); i++)
        if (str_eq(methods[i].path, path))
            return &methods[i];
    return NULL;
}

bool etcd_refuses_stream(struct str path)
{
    return str_is(path, "/etcdserverpb.Lease/LeaseKeepAlive") ||
           str_is(path, "/etcdserverpb.Watch/Watch");
}

bool etcd_is_login(struct str path)
{
    return str_is(path, LOGIN);
}

status etcd_open(struct etcd *etcd, const struct checking *checking, struct diag *diag)
{
    _Static_assert(COUNTOF(methods) <= ETCD_METHODS_MAX, "each method has a label");
    etcd->node = checking->node;
    etcd->env = checking->env;
    etcd->log = checking->log;
    etcd->checking = checking;
    for (size_t i = 0; i < COUNTOF(methods); i++)
        etcd->route_labels[i] = metrics_label(checking->metrics, LABEL_HTTP_ROUTE, methods[i].path);
    return etcd__deadlines_open(etcd->env, diag, &etcd->deadlines);
}

void etcd_close(struct etcd *etcd)
{
    etcd__deadlines_close(etcd->deadlines);
    etcd->deadlines = NULL;
}

/* --- reads --- */

static struct coord_context context_of(struct etcd_call *call)
{
    return (struct coord_context){.arena = call->exchange->arena, .diag = &call->diag};
}

static status authorize_read(struct etcd_call *call)
{
    struct access_context access;
    status result = checking_begin(call->etcd->checking, call->exchange, call->read.snapshot,
                                   call->method->rule, &call->diag, &access);
    if (is_ok(result))
        result = access_check_keys(&access, &call->request);
    checking_report_read(call->etcd->checking, &access, result);
    return result;
}

static void read_ready(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    call->result = call->read.result;
    if (is_ok(call->result))
        call->result = authorize_read(call);
    if (is_ok(call->result)) {
        struct coord_context context = context_of(call);
        context.view = &call->read.snapshot->reader;
        call->result = coord_read(&context, &call->request, &call->response);
        call->error = context.error;
    }
    etcd__answer(exchange);
}

/* A serializable read uses the state that this node has; all others are linearizable. */
static void start_read(struct etcd_call *call)
{
    bool is_range = call->request.kind == COORD_RANGE;
    if (is_range && call->request.range.serializable)
        call->read.read.consistency = NODE_STALE;
    call->read.borrows = true; /* the answer is copied out of the snapshot at once */
    uint64_t deadline_ns = grpc_deadline_ns(call->exchange);
    if (deadline_ns != UINT64_MAX)
        call->read.read.deadline_ns =
            u64_min(deadline_ns, call->exchange->start_ns + read_wait_max_ns);
    reading_start(call->etcd->node, call->exchange, &call->read, &call->diag, read_ready);
}

/* --- writes --- */

static struct etcd_call *call_of(struct node_task *task)
{
    return CONTAINER_OF(task, struct etcd_call, proposal.task);
}

static void clean_next(struct http_exchange *exchange);

static void send_to_leader(struct http_exchange *exchange)
{
    const struct etcd_call *call = exchange->user;
    forward_exchange(call->etcd->node, call->etcd->env, exchange, FORWARD_API, false, etcd_refuse);
}

/* The write is done, with call->result. */
static void written(struct http_exchange *exchange)
{
    const struct etcd_call *call = exchange->user;
    bool cleans = is_ok(call->result) && call->request.kind == COORD_COMPACT &&
                  call->response.compact.cleaning;
    checking_report_write(call->etcd->checking, call->result.code == STATUS_DENIED, call->result);
    if (call->result.code == STATUS_NOT_LEADER && forward_may(exchange))
        send_to_leader(exchange);
    else if (cleans)
        clean_next(exchange);
    else
        etcd__answer(exchange);
}

static void write_done(struct node_task *self, status result, struct kv_snapshot *snapshot)
{
    struct etcd_call *call = call_of(self);
    kv_snapshot_close(snapshot);
    call->result = result;
    http_exchange_post(call->exchange, written);
}

static void submit_write(struct etcd_call *call, struct str body)
{
    uint64_t deadline_ns = grpc_deadline_ns(call->exchange);
    call->change = (struct etcd_change){&call->request, &call->response, &call->error};
    call->proposal =
        (struct proposal){.command = {.operation = &call->method->write, .user = &call->change},
                          .task = writing_task(call->exchange, write_done, &call->diag)};
    checking_sign(call->etcd->checking, call->exchange, call->method->rule,
                  &call->proposal.command);
    /* After the submission the core thread has the call, and may answer it before this returns. */
    status submitted =
        deadline_ns == UINT64_MAX
            ? node_submit(call->etcd->node, proposal_task(&call->proposal), &call->diag)
            : etcd__write_within(call, body, deadline_ns, written);
    if (is_ok(submitted))
        return;
    call->result = submitted;
    http_exchange_post(call->exchange, etcd__answer);
}

/* --- cleaning after a compaction: small steps, so that other writes come in between --- */

static status apply_clean(struct command *command, struct command_context *context)
{
    struct etcd_call *call = command->user;
    return coord_clean(&context->coord, CLEAN_ROWS, &call->response.compact.cleaning);
}

static const struct command_operation clean = {"KEY_CLEAN", apply_clean};

static void clean_done(struct node_task *self, status result, struct kv_snapshot *snapshot)
{
    struct etcd_call *call = call_of(self);
    kv_snapshot_close(snapshot);
    /* The compaction itself is durable. Rows that are not cleaned now are cleaned by the next
     * one. */
    if (!is_ok(result))
        call->response.compact.cleaning = false;
    http_exchange_post(call->exchange, clean_next);
}

static void clean_next(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    if (call->cleaning)
        arena_deinit(&call->clean_arena);
    call->cleaning = call->response.compact.cleaning;
    if (!call->cleaning) {
        etcd__answer(exchange);
        return;
    }
    arena_init(&call->clean_arena, exchange->arena->allocator, CLEAN_MEMORY);
    call->proposal = (struct proposal){.command = {.operation = &clean, .user = call},
                                       .task = writing_task(exchange, clean_done, &call->diag)};
    call->proposal.task.arena = &call->clean_arena;
    status submitted = node_submit(call->etcd->node, proposal_task(&call->proposal), &call->diag);
    if (!is_ok(submitted))
        clean_done(&call->proposal.task, submitted, NULL);
}

/* --- entry --- */

static status start(struct etcd_call *call, struct str body)
{
    struct coord_context context = context_of(call);
    call->request.kind = (int32_t)call->method->kind;
    call->response.kind = (int32_t)call->method->kind;
    /* All members of the union begin at the same address. */
    TRY(wire_decode(call->method->request, body, call->exchange->arena, &call->diag,
                    &call->request.range));
    status result = coord_check(&context, &call->request);
    bool too_large =
        is_ok(result) && coord_is_write(&call->request) && body.size > COORD_REQUEST_MAX_BYTES;
    call->error = too_large ? COORD_ERROR_REQUEST_TOO_LARGE : context.error;
    return too_large ? FAIL(&call->diag, TOO_LARGE, "the request is too large") : result;
}

/* The methods about the cluster work without a quorum. */
static void run_other(struct etcd_call *call, struct str body)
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
    if (call->method->run != NULL) {
        run_other(call, body);
        return;
    }
    call->result = start(call, body);
    if (!is_ok(call->result))
        etcd__answer(call->exchange);
    else if (!coord_is_write(&call->request))
        start_read(call);
    else if (!node_is_leader(call->etcd->node) && forward_may(call->exchange))
        send_to_leader(call->exchange);
    else
        submit_write(call, body);
}

void etcd_handle(void *context, struct http_exchange *exchange)
{
    const struct etcd_method *method = find_method(exchange->path);
    struct grpc_error error;
    struct str body;
    if (method == NULL) {
        struct str text = arena_printf(exchange->arena, "tarn does not offer the method %.*s",
                                       STR_ARG(exchange->path));
        grpc_respond_error(exchange, GRPC_UNIMPLEMENTED, text);
        return;
    }
    if (!grpc_read_message(exchange, &body, &error) || !grpc_check_timeout(exchange, &error)) {
        grpc_respond_error(exchange, error.code, str_from(error.message));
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
    call->etcd = context;
    call->exchange = exchange;
    exchange->route = call->etcd->route_labels[method - methods];
    call->method = method;
    exchange->user = call;
    run(call, body);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_defragment.c - Maintenance.Defragment: this node frees the disk space that its state does
 * not use. Each step is a job of the pool, so the call ends soon when its client has gone.
 */
#include "server/api/etcd/operations/etcd_operations.h"
#include "server/api/pool_job.h"

static const struct wire_message request = WIRE_EMPTY("etcdserverpb.DefragmentRequest");
#define WIRE_TYPE struct etcd_bare_response
static const struct wire_message response = WIRE_TABLE(
    "etcdserverpb.DefragmentResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header));
#undef WIRE_TYPE

struct trimming {
    struct etcd_call *call;
    struct pool_job job;
    uint64_t position;
    bool has_more;
};

static status work(struct pool_job *job)
{
    struct trimming *self = CONTAINER_OF(job, struct trimming, job);
    return node_trim(self->call->etcd->node, &self->position, job->diag, &self->has_more);
}

static void go_on(struct http_exchange *exchange);

static void worked(struct pool_job *job, status result)
{
    struct etcd_call *call = CONTAINER_OF(job, struct trimming, job)->call;
    /* Scripts that defragment after each compaction must work on every file system. */
    if (result.code == STATUS_UNSUPPORTED) {
        LOG(call->etcd->log, WARN, "etcd.failed", "a request of etcd's API failed",
            TEXT("method", call->method->path),
            CSTR("why", diag_message(&call->diag, result.code)));
        CONTAINER_OF(job, struct trimming, job)->has_more = false;
        result = OK;
    }
    call->result = result;
    http_exchange_post(call->exchange, go_on);
}

static void go_on(struct http_exchange *exchange)
{
    struct trimming *self = exchange->helper;
    struct etcd_call *call = self->call;
    if (is_ok(call->result) && self->has_more && !http_exchange_is_abandoned(exchange)) {
        self->job = (struct pool_job){.work = work, .done = worked, .diag = &call->diag};
        status submitted = pool_job_submit(call->etcd->checking->pool, call->etcd->env,
                                           str_hash(STR("etcd's defragment")), &self->job);
        if (is_ok(submitted))
            return;
        call->result = submitted;
    }
    etcd__answer(exchange);
}

/* A compaction is answered before it is applied; the read waits for that. */
static void fresh(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    struct trimming *self = ARENA_NEW(exchange->arena, struct trimming);
    call->result = self == NULL ? (status){STATUS_NOMEM} : call->read.result;
    if (self == NULL) {
        etcd__answer(exchange);
        return;
    }
    *self = (struct trimming){.call = call, .has_more = true};
    exchange->helper = self;
    go_on(exchange);
}

static void run(struct etcd_call *call, struct str body)
{
    (void)body;
    call->read.borrows = true;
    call->read.read.consistency = NODE_STALE;
    reading_start(call->etcd->node, call->exchange, &call->read, &call->diag, fresh);
}

static const struct etcd_method methods[] = {
    {ETCD_PATH("/etcdserverpb.Maintenance/Defragment"),
     {"maintenance/defragment"},
     RULE_CLUSTER_CHANGE,
     &request,
     &response,
     .run = run},
};
const struct etcd_service etcd_defragment_service = {methods, COUNTOF(methods)};

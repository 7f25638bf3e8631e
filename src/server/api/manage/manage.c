/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage.c - the path of a management call through the threads (see manage_internal.h).
 *
 * M1  No part of a body gets into a message, since it may be a secret. So parsers are called
 *     without a diag.
 * M2  The leader carries out changes. A change may not be sent there twice.
 * M3  A change that found nothing to do, and may wait, is carried out again whenever the state has
 *     changed. Its arena grows each time, so the number of tries is limited; then the client asks
 *     again.
 */
#include "server/api/forward.h"
#include "server/api/manage/manage_registry.h"
#include "server/api/rest/call.h"
#include "server/background/maintenance.h"
#include "server/background/removal/gate.h"
#include "server/background/scheduler/zones.h"
#include "server/background/stage/inspector.h"
#include "server/background/stage/stage.h"

#include <inttypes.h>

enum { TRIES_MAX = 200, CLEARING_LOOKS_MAX = 5000, CLEARING_MS_MAX = 10000 };

static void respond(struct http_exchange *exchange)
{
    struct manage_call *call = exchange->user;
    struct http_header header = {STR("tarn-session"), {"", 0}};
    kv_snapshot_close(call->snapshot);
    if (is_ok(call->result) && call->answer.size > 0)
        call->result = buf_finish(&call->answer, "the answer", &call->diag);
    if (is_ok(call->result))
        call->result = manage__registry_redact(call);
    if (call->result.code == STATUS_NOT_LEADER && !forward_may(exchange)) {
        forward_answer_not_leader(exchange);
        return;
    }
    if (!is_ok(call->result)) {
        http_respond_status(exchange, call->result.code, &call->diag);
        return;
    }
    if (call->route->rule == RULE_ACCESS_INIT)
        folder_token_withdraw(&call->api->checking.folder_token);
    header.value = arena_printf(exchange->arena, "%" PRIu64, call->session);
    const struct http_response response = {
        .status_code = call->answer.size > 0 ? call->http : 204,
        .content_type = call->answer.size > 0 ? call->content_type : (struct str){"", 0},
        .headers = &header,
        .header_count = header.value.data != NULL && call->session != 0 ? 1 : 0,
        .body = buf_view(&call->answer)};
    http_respond(exchange, &response);
}

static void fail(struct manage_call *call, status result)
{
    call->result = result;
    respond(call->exchange);
}

static void send_to_leader(struct http_exchange *exchange)
{
    const struct manage_call *call = exchange->user;
    forward_exchange(call->api->node, call->api->env, exchange, FORWARD_API,
                     call->route->rule == RULE_OBJECT_UNDROP ? FORWARD_MAY_TAKE_HOURS : 0, NULL);
}

/* --- reads and checks --- */

static status check(struct pool_job *job)
{
    struct manage_call *call = CONTAINER_OF(job, struct manage_call, job);
    return call->route->check(call);
}

static void checked(struct pool_job *job, status result)
{
    struct manage_call *call = CONTAINER_OF(job, struct manage_call, job);
    checking_report_read(&call->api->checking, call->access, result);
    call->result = result;
    http_exchange_post(call->exchange, respond);
}

static status authorize_read(struct manage_call *call)
{
    call->access = &call->access_of_read;
    TRY(checking_begin(&call->api->checking, call->exchange, call->snapshot, call->route->rule,
                       &call->diag, call->access));
    return manage__authorize(call, call->access);
}

static void read_ready(struct http_exchange *exchange)
{
    struct manage_call *call = exchange->user;
    call->result = call->read.result;
    call->snapshot = call->read.snapshot;
    if (!is_ok(call->result)) {
        respond(exchange);
        return;
    }
    call->session = call->snapshot->meta.applied_index;
    status result = authorize_read(call);
    if (is_ok(result) && call->route->read != NULL)
        result = call->route->read(call);
    if (!is_ok(result) || call->route->read != NULL) {
        checking_report_read(&call->api->checking, call->access, result);
        fail(call, result);
        return;
    }
    call->job = (struct pool_job){.work = check,
                                  .done = checked,
                                  .diag = &call->diag,
                                  .scope = http_exchange_scope(exchange)};
    /* The path names the warehouse whose store is tested. */
    status submitted = pool_job_submit(call->api->pool, call->api->env,
                                       str_hash(call->exchange->path), &call->job);
    if (!is_ok(submitted))
        fail(call, submitted);
}

static void start_read(struct manage_call *call)
{
    status parsed = reading_parse(call->exchange, &call->diag, &call->read.read);
    if (call->route->is_local)
        call->read.read.consistency = NODE_STALE;
    if (is_ok(parsed))
        reading_start(call->api->node, call->exchange, &call->read, &call->diag, read_ready);
    else
        fail(call, parsed);
}

/* --- changes --- */

static void start_change(struct manage_call *call);

static void change_again(struct http_exchange *exchange)
{
    struct manage_call *call = exchange->user;
    call->wait_ms = 0;
    start_change(call);
}

static void look_at_clearing(struct http_exchange *exchange);

/* The drop is evaluated again when the files are purged. If they take too long, it fails then. */
static void wait_for_clearing(struct http_exchange *exchange)
{
    struct manage_call *call = exchange->user;
    bool waits = false;
    if (is_ok(call->read.result)) {
        struct kv_snapshot *snapshot = call->read.snapshot;
        struct catalog_context context = {.view = &snapshot->reader, .arena = exchange->arena};
        (void)is_ok(catalog_warehouse_is_clearing(&context, call->clearing, &waits));
        call->news.seen = snapshot->meta.applied_index;
        kv_snapshot_close(snapshot);
    }
    call->news.exchange = exchange;
    call->news.again = look_at_clearing;
    if (waits && call->tries++ < CLEARING_LOOKS_MAX &&
        event_waits_add(call->api->waits, &call->news, CLEARING_MS_MAX))
        return;
    call->clearing = 0;
    diag_reset(&call->diag);
    start_change(call);
}

static void look_at_clearing(struct http_exchange *exchange)
{
    struct manage_call *call = exchange->user;
    call->read = (struct api_read){.read.consistency = NODE_LINEARIZABLE};
    reading_start(call->api->node, exchange, &call->read, &call->diag, wait_for_clearing);
}

/* A change that has found nothing to do may wait here for another try (M3). */
static void start_fetch(struct manage_call *call);

static status check_files(struct manage_call *call)
{
    TRY(call_count_try(call->api, call->exchange, &call->tries, &call->diag));
    return stage_check(call->api->stage, call->files_check, NULL, &call->diag);
}

static void change_answer(struct http_exchange *exchange)
{
    struct manage_call *call = exchange->user;
    uint64_t wait_ms = call->wait_ms;
    if (call->result.code == STATUS_UNAVAILABLE && call->files_check != NULL &&
        call->files_check->is_waiting) {
        diag_reset(&call->diag);
        call->fetch = check_files;
        start_fetch(call);
        return;
    }
    if (manage__returning_continue(call, respond))
        return;
    if (call->clearing != 0 && is_ok(call->result)) {
        look_at_clearing(exchange);
        return;
    }
    if (wait_ms > 0 && is_ok(call->result) && call->tries++ < TRIES_MAX) {
        call->news.exchange = exchange;
        call->news.again = change_again;
        call->news.seen = call->session;
        if (event_waits_add(call->api->waits, &call->news, wait_ms))
            return;
    }
    respond(exchange);
}

static void files_ready(struct publisher_waits *waits)
{
    http_exchange_post(CONTAINER_OF(waits, struct manage_call, waits)->exchange, change_answer);
}

static void change_done(struct node_task *self, status result, struct kv_snapshot *snapshot)
{
    struct manage_call *call = CONTAINER_OF(self, struct manage_call, proposal.task);
    kv_snapshot_close(snapshot);
    call->result = result;
    call->session = self->index;
    call->access = NULL;
    checking_report_write(&call->api->checking, call->proposal.command.was_refused, result);
    if (is_ok(result) && call->wait_ms == 0)
        event_waits_hint(call->api->waits);
    if (is_ok(result) && call->proposal.command.commit_count > 0)
        inspector_note(gate_inspector(call->api->gate), false);
    if (is_ok(result) && call->maintained.ident.name.size > 0)
        maintenance_note(call->api->maintenance, &call->maintained);
    if (result.code == STATUS_NOT_LEADER && forward_may(call->exchange)) {
        http_exchange_post(call->exchange, send_to_leader);
        return;
    }
    const struct command *command = &call->proposal.command;
    call->waits = (struct publisher_waits){command->await, is_ok(result) ? command->await_count : 0,
                                           self->scope, files_ready};
    publisher_await_all(call->api->publisher, &call->waits);
}

static void start_change(struct manage_call *call)
{
    call->proposal =
        (struct proposal){.command = {.operation = &call->route->operation,
                                      .user = call,
                                      .options = call->api->options,
                                      .zones = zones_of(call->api->env),
                                      .lock = call->lock_fence},
                          .task = writing_task(call->exchange, change_done, &call->diag)};
    checking_sign(&call->api->checking, call->exchange, call->route->rule, &call->proposal.command);
    status result = node_submit(call->api->node, proposal_task(&call->proposal), &call->diag);
    /* After the submission the core thread has the call. */
    if (!is_ok(result))
        fail(call, result);
}

static status fetch(struct pool_job *job)
{
    struct manage_call *call = CONTAINER_OF(job, struct manage_call, job);
    return call->fetch(call);
}

static void fetched(struct pool_job *job, status result)
{
    struct manage_call *call = CONTAINER_OF(job, struct manage_call, job);
    call->result = result;
    http_exchange_post(call->exchange, is_ok(result) ? change_again : respond);
}

static void start_fetch(struct manage_call *call)
{
    struct http_exchange *exchange = call->exchange;
    call->job = (struct pool_job){.work = fetch,
                                  .done = fetched,
                                  .diag = &call->diag,
                                  .scope = http_exchange_scope(exchange)};
    status submitted =
        pool_job_submit(call->api->pool, call->api->env, str_hash(exchange->path), &call->job);
    if (!is_ok(submitted))
        fail(call, submitted);
}

/* Nothing is prepared for a client that may not make the change. The request is still evaluated,
 * which refuses it and makes its audit record. */
static void prepare(struct http_exchange *exchange)
{
    struct manage_call *call = exchange->user;
    status result = call->read.result;
    if (is_ok(result)) {
        call->snapshot = call->read.snapshot;
        call->is_unprepared = !is_ok(authorize_read(call));
        diag_reset(&call->diag);
        result = call->is_unprepared ? OK : manage__registry_split(call);
        if (is_ok(result) && !call->is_unprepared)
            result = call->route->prepare(call);
        kv_snapshot_close(call->snapshot);
        call->snapshot = NULL;
    }
    if (!is_ok(result))
        fail(call, result);
    else if (call->fetch != NULL)
        start_fetch(call);
    else
        start_change(call);
}

static status parse_body(struct manage_call *call)
{
    struct json_limits limits = json_limits_request();
    struct http_exchange *exchange = call->exchange;
    bool takes_body = exchange->method == HTTP_METHOD_POST || exchange->method == HTTP_METHOD_PUT;
    if (!takes_body || exchange->body.size == 0)
        return OK;
    /* A copy's commit has all refs of its table in one object. */
    limits.keys_max = json_limits_document().keys_max;
    status parsed = json_parse(exchange->arena, exchange->body, &limits, &call->diag, &call->body);
    if (parsed.code == STATUS_TOO_LARGE || (is_ok(parsed) && json_is(call->body, JSON_OBJECT)))
        return parsed;
    /* The parser's other messages could quote a secret (M1). */
    diag_reset(&call->diag);
    return FAIL(&call->diag, INVALID, "the request needs a JSON object as its body");
}

bool manage_handle(struct api *api, struct http_exchange *exchange)
{
    if (!manage__is_path(exchange->path))
        return false;
    struct manage_call *call = ARENA_NEW(exchange->arena, struct manage_call);
    if (call == NULL) {
        http_respond_status(exchange, STATUS_NOMEM, NULL);
        return true;
    }
    call->api = api;
    call->exchange = exchange;
    call->http = 200;
    call->content_type = STR("application/json");
    exchange->user = call;
    buf_init(&call->answer, exchange->arena, MANAGE_ANSWER_MAX);
    status parsed = manage__parse(call);
    if (is_ok(parsed))
        parsed = parse_body(call);
    if (is_ok(parsed) && call->route->operation.apply != NULL)
        parsed = writing_fence(exchange, &call->diag, &call->lock_fence);
    if (!is_ok(parsed))
        fail(call, parsed);
    else if (call->route->flow != NULL)
        call->route->flow(call, respond);
    else if ((call->route->operation.apply != NULL || call->route->is_of_leader) &&
             !node_is_leader(api->node) && forward_may(exchange))
        send_to_leader(exchange);
    else if (call->route->operation.apply == NULL)
        start_read(call);
    else if (call->route->prepare != NULL)
        reading_start(api->node, exchange, &call->read, &call->diag, prepare);
    else
        start_change(call);
    return true;
}

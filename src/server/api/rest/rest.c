/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rest.c - the path of a REST call through the threads (see call.h).
 *
 * The stages are chosen here, and the other files do the work of one stage each. Only rebase.c
 * continues a call by itself: it has a write evaluated again.
 */
#include "server/api/rest/rest.h"

#include "server/api/forward.h"
#include "server/api/rest/call.h"
#include "server/api/rest/early_answer.h"
#include "server/api/rest/rebase.h"
#include "server/api/rest/route.h"
#include "server/background/maintenance.h"
#include "server/background/meter/loads.h"
#include "server/background/removal/gate.h"
#include "server/background/stage/inspector.h"

enum { HELD_MS_MAX = 10000, SETTLE_TRIES_MAX = 5, SETTLE_PAUSE_MS = 100 };

static struct catalog_context context_of(struct api_call *call, struct kv_reader *view)
{
    return (struct catalog_context){.view = view,
                                    .arena = call->exchange->arena,
                                    .prng = &call->prng,
                                    .options = call->api->options,
                                    .diag = &call->diag};
}

/* --- work that blocks or takes long: on a pool thread --- */

/* Jobs may wait long for the files of a warehouse, for keys to them, or for the publisher. Then
 * they delay only jobs that wait for the same. */
enum job_wait {
    JOB_NEVER_WAITS,
    JOB_WAITS_FOR_FILES,
    JOB_WAITS_FOR_KEYS,
    JOB_WAITS_FOR_PUBLISHER,
    JOB_WAITS_FOR_TABLE,
    JOB_WAITS_FOR_COMMIT /* for the few files of one commit, in a pool of its own */
};

static uint64_t what_it_waits_for(const struct api_call *call, enum job_wait wait)
{
    struct str warehouse = call->request.warehouse;
    if (warehouse.size == 0)
        warehouse = call->api->options->default_warehouse;
    /* All warehouses share half of the pool for this, so that workers can still be heard. */
    if (wait == JOB_WAITS_FOR_TABLE)
        return str_hash(warehouse) % 4 << 3 | wait;
    return wait == JOB_NEVER_WAITS ? 0 : str_hash(warehouse) << 3 | wait;
}

static status job_run(struct pool_job *job)
{
    struct api_call *call = CONTAINER_OF(job, struct api_call, job);
    return call->work(call);
}

static void job_done(struct pool_job *job, status result)
{
    struct api_call *call = CONTAINER_OF(job, struct api_call, job);
    call->result = result;
    call->work_done(call);
}

/* Runs `work`, and then `done` with call->result. `done` is also called if `work` cannot run; it
 * may run on any thread. */
static void run_on_pool(struct api_call *call, enum job_wait wait,
                        status (*work)(struct api_call *call), void (*done)(struct api_call *call))
{
    call->work = work;
    call->work_done = done;
    call->job = (struct pool_job){.work = job_run,
                                  .done = job_done,
                                  .is_patient = wait == JOB_WAITS_FOR_TABLE,
                                  .diag = &call->diag,
                                  .scope = http_exchange_scope(call->exchange)};
    struct pool *pool = wait == JOB_WAITS_FOR_COMMIT ? call->api->commit_pool : call->api->pool;
    status submitted =
        pool_job_submit(pool, call->api->env, what_it_waits_for(call, wait), &call->job);
    if (is_ok(submitted))
        return;
    call->result = submitted;
    done(call);
}

/* --- the end: some answers need access to the table's files --- */

static void answer_later(struct api_call *call)
{
    http_exchange_post(call->exchange, call__answer);
}

static void granted(struct api_call *call)
{
    call__forgive_grant(call);
    answer_later(call);
}

static status answer_in_protocol(struct api_call *call)
{
    status result = call->protocol->answer(call);

    if (is_ok(result) || call->response.await_count == 0)
        return result;
    diag_reset(&call->diag);
    return FAIL(&call->diag, COMMIT_UNKNOWN,
                "the commit was applied, but its answer could not be built");
}

static void start(struct api_call *call);

static void leave_protocol(struct http_exchange *exchange)
{
    struct api_call *call = exchange->user;
    if (!call->protocol_goes_on || !is_ok(call->result)) {
        call__answer(exchange);
        return;
    }
    kv_snapshot_close(call->snapshot);
    call->snapshot = NULL;
    call->protocol_goes_on = false;
    call->sent = call->request.body;
    call->response = (struct catalog_response){.http = 0};
    call->news.deadline_ns = 0;
    start(call);
}

static void leave_protocol_later(struct api_call *call)
{
    http_exchange_post(call->exchange, leave_protocol);
}

static void finish_in_protocol(struct api_call *call)
{
    if (is_ok(call->result) && call->protocol->blocks) {
        run_on_pool(call, JOB_WAITS_FOR_KEYS, answer_in_protocol, leave_protocol_later);
        return;
    }
    if (is_ok(call->result))
        call->result = answer_in_protocol(call);
    leave_protocol(call->exchange);
}

static void finish(struct http_exchange *exchange)
{
    struct api_call *call = exchange->user;
    call__after_staging(call);
    if (call->protocol != NULL)
        finish_in_protocol(call);
    else if (call__wants_access(call))
        run_on_pool(call, JOB_WAITS_FOR_KEYS, call__grant, granted);
    else if (call->request.op == CATALOG_TABLE_SIGN && is_ok(call->result))
        run_on_pool(call, JOB_NEVER_WAITS, call__sign, answer_later);
    else
        call__answer(exchange);
}

static void finish_later(struct api_call *call)
{
    if (call->protocol != NULL && call->protocol->ended != NULL)
        call->protocol->ended(call);
    else
        http_exchange_post(call->exchange, finish);
}

/* --- reads: on the loop thread, over a snapshot --- */

static void start_read(struct api_call *call);

static void read_again(struct http_exchange *exchange)
{
    start_read(exchange->user);
}

/* A reader of the change feed that found no new events may wait for some. */
static bool waits_for_news(struct api_call *call)
{
    uint64_t wait_ms = 0;
    if (call->request.op != CATALOG_EVENTS || !is_ok(call->result) || !call->response.has_no_news ||
        !json_as_u64(json_get(call->request.body, "wait-ms"), &wait_ms) || wait_ms == 0)
        return false;
    call->news.exchange = call->exchange;
    call->exchange->tracing.waits = true;
    call->news.again = read_again;
    call->news.seen = call->session;
    /* No snapshot stays open while the call waits. After event_waits_add another thread may have
     * the call. */
    struct kv_snapshot *snapshot = call->snapshot;
    call->snapshot = NULL;
    if (!event_waits_add(call->api->waits, &call->news, wait_ms)) {
        call->snapshot = snapshot;
        return false;
    }
    kv_snapshot_close(snapshot);
    return true;
}

/* Checks the request in the call's snapshot. `access` must live while the request is evaluated. */
static status check_read(struct api_call *call, struct access_context *access)
{
    TRY(checking_begin(&call->api->checking, call->exchange, call->snapshot,
                       access_rule_of(call->request.op), &call->diag, access));
    if (call->past.is_asked)
        TRY(call__enter_past(call, access));
    return access_check_request(access, &call->request, call->task_fence.task != 0, &call->access);
}

/* The node counts a scan only if its user may read the table, so that no other user can steer the
 * keys. It answers the report or plan even if it cannot count the scan. */
static void count_scan(const struct api_call *call, struct catalog_context context,
                       struct usage_resource table)
{
    struct workload_shape scan;
    context.diag = NULL;
    if ((call->access.on_table & PRIVILEGE_READ) != 0 && !call->request.quirks.only_inspects &&
        !call->past.is_asked &&
        is_ok(workload_scan_of(&context, table.warehouse, table.id, call->request.body, &scan)) &&
        scan.scans > 0)
        loads_note_scan(call->api->loads, table, call->request.user, &scan);
}

static void count_use(const struct api_call *call, const struct catalog_context *context)
{
    const struct usage_resource table = {call->response.warehouse, call->response.object_id};
    if (call->request.op == CATALOG_TABLE_LOAD || call->request.op == CATALOG_TABLE_PLAN)
        call__note_reader(call, table.warehouse, table.id,
                          call->request.op == CATALOG_TABLE_LOAD ? READER_LOADS : READER_PLANS);
    if (call->request.op == CATALOG_TABLE_PLAN || (call->request.op == CATALOG_TABLE_METRICS &&
                                                   loads_of_report(call->request.body).scans > 0))
        count_scan(call, *context, table);
    if (call->request.op == CATALOG_TABLE_METRICS)
        loads_note(call->api->loads, table, loads_of_report(call->request.body));
    else if (call->request.op == CATALOG_TABLE_LOAD && call->response.object_id != 0 &&
             !call->request.quirks.only_inspects)
        loads_note(call->api->loads, table, (struct load_counts){.loads = 1});
}

static status evaluate_read(struct api_call *call)
{
    struct access_context access;
    if (call->protocol != NULL && call->protocol->find != NULL)
        TRY(call->protocol->find(call));
    status result = check_read(call, &access);
    checking_report_read(&call->api->checking, &access, result);
    TRY(result);
    if (call->access.for_user.size > 0)
        LOG(call->api->log, INFO, "access.delegated",
            "an engine reads on behalf of a view's author", TEXT("user", access.user),
            TEXT("for", call->access.for_user), TEXT("path", call->exchange->path),
            TEXT("client", call->exchange->client_address));
    struct catalog_context context = context_of(call, &call->snapshot->reader);
    context.stamp = call->snapshot->meta.stamp;
    TRY(catalog_read(&context, &call->request, &call->response));
    if (call->past.is_asked)
        TRY(call__finish_past(call));
    count_use(call, &context);
    return call->protocol != NULL && call->protocol->plan_check != NULL
               ? call->protocol->plan_check(call)
               : OK;
}

static bool verifies(const struct api_call *call)
{
    bool loads = call->request.op == CATALOG_TABLE_LOAD || call->request.op == CATALOG_VIEW_LOAD;
    /* The file of an earlier version may have been cleaned up, which is no damage. */
    return call->api->verify_metadata_files && loads && !call->past.is_asked &&
           call->response.metadata_location.size > 0;
}

static status check_files(struct api_call *call)
{
    if (call->protocol_check != PROTOCOL_CHECKS_NOTHING)
        TRY(call->protocol->check(call));
    return verifies(call) ? call__verify(call) : OK;
}

/* --- a read of a moment that is still open waits for a later log entry (past.c) --- */

static void read_on_leader(struct http_exchange *exchange)
{
    const struct api_call *call = exchange->user;
    forward_exchange(call->api->node, call->api->env, exchange, FORWARD_API, FORWARD_MAY_REPEAT,
                     NULL);
}

static void settled(struct node_task *self, status result, struct kv_snapshot *snapshot)
{
    struct api_call *call = CONTAINER_OF(self, struct api_call, proposal.task);
    kv_snapshot_close(snapshot);
    call->result = result;
    if (result.code == STATUS_NOT_LEADER && forward_may(call->exchange)) {
        http_exchange_post(call->exchange, read_on_leader);
    } else if (is_ok(result) || result.code == STATUS_COMMIT_UNKNOWN) {
        diag_reset(&call->diag);
        http_exchange_post(call->exchange, read_again);
    } else {
        answer_later(call);
    }
}

static void settle(struct http_exchange *exchange)
{
    struct api_call *call = exchange->user;
    call->proposal = (struct proposal){.command = call__settle_command(call),
                                       .task = writing_task(exchange, settled, &call->diag)};
    status submitted = node_submit(call->api->node, proposal_task(&call->proposal), &call->diag);
    if (!is_ok(submitted))
        settled(&call->proposal.task, submitted, NULL);
}

static bool waits_for_moment(struct api_call *call)
{
    if (!call->past.must_settle || call->past.tries++ == SETTLE_TRIES_MAX)
        return false;
    uint64_t now_ms = node_log_time_ms(call->api->node);
    uint64_t after_ms = hlc_ms(call->past.moment.stamp) + 1;
    /* The last entry came too early, so the log's time is behind this node's estimate of it. */
    if (call->past.tries > 1)
        now_ms = u64_min(now_ms, hlc_ms(call->snapshot->meta.stamp)) -
                 (uint64_t)SETTLE_PAUSE_MS * (call->past.tries - 2);
    call->past.must_settle = false;
    diag_reset(&call->diag);
    kv_snapshot_close(call->snapshot);
    call->snapshot = NULL;
    call->news =
        (struct event_wait){.exchange = call->exchange, .again = settle, .seen = UINT64_MAX};
    if (after_ms <= now_ms || !event_waits_add(call->api->held, &call->news, after_ms - now_ms))
        settle(call->exchange);
    return true;
}

static void read_ready(struct http_exchange *exchange)
{
    struct api_call *call = exchange->user;
    call->result = call->read.result;
    call->snapshot = call->read.snapshot;
    if (is_ok(call->result)) {
        call->session = call->snapshot->meta.applied_index;
        call->result = evaluate_read(call);
    }
    if (waits_for_news(call) || waits_for_moment(call))
        return;
    if (call__stages_again(call)) {
        start(call);
        return;
    }
    bool plans = call->request.op == CATALOG_TABLE_PLAN || call->request.op == CATALOG_TABLE_TASKS;
    if (call->protocol_check == PROTOCOL_AWAITS_PUBLISHER && is_ok(call->result))
        run_on_pool(call, JOB_WAITS_FOR_PUBLISHER, check_files, finish_later);
    else if ((call->protocol_check == PROTOCOL_ASKS_STORE || verifies(call)) && is_ok(call->result))
        run_on_pool(call, JOB_WAITS_FOR_FILES, check_files, finish_later);
    else if (plans && is_ok(call->result))
        run_on_pool(call, JOB_WAITS_FOR_FILES, call__plan, finish_later);
    else
        finish(exchange);
}

/* Access to files is not given by an old state, which may have a grant that was revoked since. */
static bool must_be_fresh(const struct api_call *call)
{
    enum catalog_op op = call->request.op;
    return call->exchange->caller->proof != PROOF_NONE &&
           (op == CATALOG_TABLE_CREDENTIALS || op == CATALOG_TABLE_SIGN ||
            (op == CATALOG_TABLE_LOAD && call->delegation != 0));
}

static void start_read(struct api_call *call)
{
    call->read = (struct api_read){.exchange = call->exchange};
    call->result = reading_parse(call->exchange, &call->diag, &call->read.read);
    if (must_be_fresh(call) || call->past.tries > 0)
        call->read.read.consistency = NODE_LINEARIZABLE;
    if (is_ok(call->result))
        reading_start(call->api->node, call->exchange, &call->read, &call->diag, read_ready);
    else
        finish(call->exchange);
}

/* --- writes: evaluated on the leader's core thread --- */

static bool is_dry_adoption(const struct api_call *call)
{
    return call->request.op == CATALOG_TABLE_REGISTER && call->protocol == NULL &&
           str_is(json_text(call->sent, "metadata-location"), HIVE_DRY_RUN_FILE);
}

/* Imports do, and so do the commits that turn a Delta log on, adopt it, release it or map its
 * columns. */
static bool may_read_all_files(const struct api_call *call)
{
    const struct json *update;
    for (struct json_iter iter = json_iter(json_get(call->sent, "updates"));
         call->request.op == CATALOG_TABLE_COMMIT && json_next(&iter, NULL, &update);) {
        const struct json *properties = json_get(update, "updates");
        if (json_get(properties, DELTA_ENABLED) != NULL ||
            json_get(properties, DELTA_WRITERS) != NULL ||
            json_get(properties, DELTA_MAPPING) != NULL)
            return true;
    }
    struct str location = json_text(call->sent, "metadata-location");
    return call->request.op == CATALOG_TABLE_REGISTER &&
           (str_is(location, HIVE_ADOPTED_FILE) || is_dry_adoption(call) ||
            followed_format_detect(location, &location) != NULL);
}

/* The leader carries out the request as the client sent it. With an idempotency key it may be sent
 * there twice, and so may a Delta commit. */
static void send_to_leader(struct http_exchange *exchange)
{
    const struct api_call *call = exchange->user;
    forward_exchange(
        call->api->node, call->api->env, exchange, FORWARD_API,
        (call->request.has_idempotency_key || call->delta.has_commit ? FORWARD_MAY_REPEAT : 0U) |
            (may_read_all_files(call) ? FORWARD_MAY_TAKE_HOURS : 0U),
        NULL);
}

static status authorize_request(struct command *command, struct access_context *access)
{
    struct api_call *call = command->user;
    TRY(access_check_request(access, &call->request, command->fence.task != 0, &call->access));
    if (call->lacks_file && !call->request.hides_object)
        return FAIL(&call->diag, UNAVAILABLE, "the grants have changed meanwhile; try again");
    return call__judge_appends(call, access);
}

static status apply_request(struct command *command, struct command_context *context)
{
    struct api_call *call = command->user;
    TRY(command_request(command, context, &call->request, &call->response));
    return access_follow_request(&context->access, &call->response, &call->access);
}

static const struct command_operation operations[] = {
#define CATALOG_OP(name, mutates, verb, path)                                                      \
    [CATALOG_##name] = {#name, apply_request, authorize_request},
#include "state/catalog/operations.def"
#undef CATALOG_OP
};

static void files_ready(struct publisher_waits *waits)
{
    finish_later(CONTAINER_OF(waits, struct api_call, waits));
}

static void await_files(struct api_call *call)
{
    call->waits = (struct publisher_waits){call->response.await, call->response.await_count,
                                           call->proposal.task.scope, files_ready};
    publisher_await_all(call->api->publisher, &call->waits);
}

static void make_folder(struct pool_task *job)
{
    struct api_call *call = CONTAINER_OF(job, struct api_call, job.task);
    call__make_folder(call);
    await_files(call);
}

/* Has no time limit in the queue, since the table exists already. */
static status submit_make_folder(struct api_call *call)
{
    call->job.task.run = make_folder;
    return pool_submit_waiting(call->api->pool, what_it_waits_for(call, JOB_WAITS_FOR_FILES),
                               &call->job.task, &call->diag);
}

/* An answer with a long history takes as long as its file. So both are written at the same time. */
static bool answers_early(struct api_call *call)
{
    enum { LONG_HISTORY = 200 };
    if (call->request.op != CATALOG_TABLE_COMMIT || !is_ok(call->result) ||
        call->protocol != NULL || call->response.await_count != 1 ||
        call->response.snapshot_count < LONG_HISTORY || call->response.metadata_folder.size > 0 ||
        !http_exchange_may_pause(call->exchange))
        return false;
    call->early = early_answer_open(call->api, call->exchange, call->response.await);
    if (call->early == NULL)
        return false;
    finish_later(call); /* from here on another thread has the call */
    return true;
}

static void write_again(struct http_exchange *exchange)
{
    struct api_call *call = exchange->user;
    diag_reset(&call->diag);
    call__submit_write(call);
}

/* While old files of a table are deleted, a commit to it waits (state/catalog/removal/hold.c). The
 * table is released after one request to the storage. */
static bool waits_for_release(struct api_call *call)
{
    if (call->result.code != STATUS_HELD)
        return false;
    call->news.exchange = call->exchange;
    call->news.again = write_again;
    call->news.seen = call->session;
    return event_waits_add(call->api->held, &call->news, HELD_MS_MAX);
}

/* The next leader knows whether a Delta commit has happened. */
static bool is_for_leader(const struct api_call *call)
{
    return forward_may(call->exchange) &&
           (call->protocol == NULL || call->protocol->ended == NULL) &&
           (call->result.code == STATUS_NOT_LEADER ||
            (call->result.code == STATUS_COMMIT_UNKNOWN && call->delta.has_commit));
}

static void write_after_reading(struct api_call *call)
{
    if (is_ok(call->result)) {
        call__submit_write(call);
        return;
    }
    (void)rebase_takes(call); /* frees its slot if the call was tried again */
    if (is_for_leader(call))
        http_exchange_post(call->exchange, send_to_leader);
    else
        finish_later(call);
}

static bool goes_to_stage(struct api_call *call)
{
    if (call->result.code != STATUS_UNAVAILABLE ||
        (!call->files_check.is_waiting && !call->delta.is_waiting))
        return false;
    diag_reset(&call->diag);
    run_on_pool(call, may_read_all_files(call) ? JOB_WAITS_FOR_TABLE : JOB_WAITS_FOR_COMMIT,
                call__run_stage, write_after_reading);
    return true;
}

static void write_done(struct node_task *self, status result, struct kv_snapshot *snapshot)
{
    struct api_call *call = CONTAINER_OF(self, struct api_call, proposal.task);
    call->result = result;
    call->snapshot = snapshot;
    call->session = self->index;
    checking_report_write(&call->api->checking, call->proposal.command.was_refused, result);
    if (goes_to_stage(call) || waits_for_release(call) || rebase_takes(call))
        return;
    if (is_for_leader(call)) {
        http_exchange_post(call->exchange, send_to_leader);
        return;
    }
    call->evaluated_ns = call->api->env->ops->monotonic_ns(call->api->env);
    for (size_t i = 0; is_ok(result) && i < call->response.commit_count; i++)
        maintenance_note(call->api->maintenance, &call->response.commits[i]);
    if (result.code == STATUS_COMMIT_FAILED && call->response.lost_table != 0)
        loads_note_conflict(call->api->loads, (struct usage_resource){call->response.lost_warehouse,
                                                                      call->response.lost_table});
    /* A registered table's manifest list must be measured before anything can cut it off. */
    bool arrives = call->request.op == CATALOG_TABLE_REGISTER;
    if (is_ok(result) && (call->response.commit_count > 0 || arrives))
        inspector_note(gate_inspector(call->api->gate), arrives);
    if (!is_ok(result))
        call->response.await_count = 0;
    else if (call->response.await_count != 1)
        publisher_trace(call->api->publisher, self);
    if (answers_early(call))
        return;
    /* Spark creates no Delta table in a folder that holds anything. */
    bool is_delta_staging = call->delta.is_client && !call->delta.has_commit;
    bool makes_folder =
        is_ok(result) && call->response.metadata_folder.size > 0 && !is_delta_staging;
    if (!makes_folder || !is_ok(submit_make_folder(call)))
        await_files(call);
}

static status admit_write(struct api_call *call)
{
    if (publisher_is_full(call->api->publisher, call->request.warehouse))
        return FAIL(&call->diag, EXHAUSTED,
                    "the warehouse cannot take metadata files as fast as commits come; try again");
    /* A cluster of copied folders holds its warehouses a moment after its first election. */
    if (!is_ok(gate_need_doubts(call->api->gate, NULL)) && node_is_leader(call->api->node))
        return FAIL(&call->diag, EXHAUSTED,
                    "the cluster has just started from copied data folders; try again");
    return OK;
}

void call__submit_write(struct api_call *call)
{
    call->proposal =
        (struct proposal){.command = {.operation = &operations[call->request.op],
                                      .user = call,
                                      .options = call->api->options,
                                      .fence = call->task_fence,
                                      .lock = call->lock_fence},
                          .task = writing_task(call->exchange, write_done, &call->diag)};
    checking_sign(&call->api->checking, call->exchange, access_rule_of(call->request.op),
                  &call->proposal.command);
    call->response.follows = 0;
    call->delta.is_waiting = false;
    call->files_check.arena = call->exchange->arena;
    commit_check_begin(&call->files_check);
    call->files_check.is_for_task = call->task_fence.task != 0;
    call->request.files_check = &call->files_check;
    /* After the submission the core thread has the call, and may answer it before node_submit
     * returns. */
    status submitted = admit_write(call);
    if (is_ok(submitted))
        submitted = node_submit(call->api->node, proposal_task(&call->proposal), &call->diag);
    if (is_ok(submitted))
        return;
    call->result = submitted;
    (void)rebase_takes(call); /* frees its slot if the call was tried again */
    finish_later(call);
}

/* --- registering: a pool thread reads the file first --- */

/* Many small files are read at once, but only a few large ones. */
static void read_if_large(struct api_call *call)
{
    if (call->result.code != STATUS_TOO_LARGE) {
        write_after_reading(call);
        return;
    }
    diag_reset(&call->diag);
    run_on_pool(call, JOB_WAITS_FOR_FILES, call__read_metadata_file, write_after_reading);
}

/* No file is read for a client that may not register it. The request is still evaluated, which
 * refuses it and makes its audit record. */
static void register_if_allowed(struct http_exchange *exchange)
{
    struct api_call *call = exchange->user;
    struct access_context access;
    call->result = call->read.result;
    if (!is_ok(call->result)) {
        finish(exchange);
        return;
    }
    call->snapshot = call->read.snapshot;
    call->lacks_file = !is_ok(check_read(call, &access)) || call->request.hides_object;
    diag_reset(&call->diag);
    kv_snapshot_close(call->snapshot);
    call->snapshot = NULL;
    if (call->lacks_file)
        call__submit_write(call);
    else if (is_dry_adoption(call))
        run_on_pool(call, JOB_WAITS_FOR_TABLE, call__rehearse_adoption, answer_later);
    else if (may_read_all_files(call)) /* Else a few imports would take the warehouse's threads. */
        run_on_pool(call, JOB_WAITS_FOR_TABLE, call__read_metadata_file, write_after_reading);
    else
        run_on_pool(call, JOB_WAITS_FOR_COMMIT, call__read_small_metadata_file, read_if_large);
}

/* --- entry --- */

static void start(struct api_call *call)
{
    enum catalog_op op = call->request.op;
    bool mutates = catalog_op_mutates(op);
    if (call->past.is_asked) /* a change is refused there */
        start_read(call);
    else if (mutates && !node_is_leader(call->api->node) && forward_may(call->exchange))
        send_to_leader(call->exchange);
    else if (op == CATALOG_TABLE_REGISTER || op == CATALOG_VIEW_REGISTER)
        reading_start(call->api->node, call->exchange, &call->read, &call->diag,
                      register_if_allowed);
    else if (mutates)
        call__submit_write(call);
    else
        start_read(call);
}

void call__init(struct api_call *call, struct api *api, struct http_exchange *exchange)
{
    call->api = api;
    call->exchange = exchange;
    call->came_early = !atomic_load(api->started);
    call->request.delta = &call->delta;
    exchange->user = call;
}

void call__start(struct api_call *call)
{
    call->sent = call->request.body;
    if (is_ok(call->result) && call->protocol != NULL)
        call->result = api_refuse_moment(call->request.warehouse, &call->diag);
    if (is_ok(call->result))
        start(call);
    else
        call__answer(call->exchange);
}

void rest_handle(struct api *api, struct http_exchange *exchange)
{
    struct api_call *call = ARENA_NEW(exchange->arena, struct api_call);
    if (call == NULL) {
        http_respond_status(exchange, STATUS_NOMEM, NULL);
        return;
    }
    call__init(call, api, exchange);
    call->result = call__parse(call);
    call__start(call);
}

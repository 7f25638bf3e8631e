/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_jobs.c - workers, and what a leader does for them with the scheduler's own code.
 */
#include "sim/world_jobs.h"

#include "base/json.h"
#include "state/jobs/jobs.h"
#include "state/kv/keys.h"

#include <inttypes.h>

enum { WORKERS = 4, HELD = 8, CLAIM_MAX = 3, SUBMITTED_MAX = 40, TIME_FACTOR = 50 };
/* How a worker speaks of its task. Failures follow, in the order of enum jobs_failure. */
enum how { COMMIT, COMMIT_AND_END, END, FAIL_TRANSIENT, HOWS = FAIL_TRANSIENT + 5 };

struct held {
    uint64_t task;
    uint64_t fence;
    uint64_t commit_term; /* of the leader that took its commit; 0: none did */
};
struct worker {
    uint64_t session;
    struct held held[HELD];
    size_t count;
    uint64_t asleep_until_ns;
    bool is_waiting; /* for an answer */
};
struct world_jobs {
    struct jobs_judge *judge;
    struct worker workers[WORKERS];
    uint64_t submitted;
    bool is_defined;
    bool is_finishing;
};

void world_jobs_create(struct world *world)
{
    uint64_t mixed = (world->options->seed + 1) * UINT64_C(0x9E3779B97F4A7C15);
    if ((mixed >> 40) % 6 != 0) /* few of those in seeds.txt */
        return;
    world->jobs = mem_zalloc(sizeof(*world->jobs));
    ASSERT(world->jobs != NULL);
    world->jobs->judge = jobs_judge_create();
}

void world_jobs_destroy(struct world *world)
{
    if (world->jobs != NULL)
        jobs_judge_destroy(world->jobs->judge);
    mem_free(world->jobs);
}

void world_jobs_committed(struct world *world, uint64_t index, struct kv_payload *payload)
{
    jobs_judge_entry(world, world->jobs->judge, index, payload);
}

/* --- on the leader --- */

static const struct json *parse(struct jobs_context *context, const char *text)
{
    struct json_limits limits = json_limits_request();
    const struct json *value = NULL;
    if (!is_ok(json_parse(context->arena, str_from(text), &limits, NULL, &value)))
        ASSERT(false);
    return value;
}

static status submit(struct jobs_context *context, uint64_t variety, struct jobs_task *out)
{
    static const char *const works[] = {
        "{\"kind\":\"x\",\"need\":{\"cpu-milli\":400}}",
        "{\"kind\":\"x\",\"need\":{\"cpu-milli\":900},\"band\":\"interactive\"}",
        "{\"kind\":\"x\",\"pools\":{\"lock\":1},\"tenant\":\"a\"}",
        "{\"kind\":\"x\",\"pools\":{\"lock\":1},\"band\":\"backfill\"}",
        "{\"kind\":\"x\",\"unique\":\"one\",\"need\":{\"cpu-milli\":100}}"};
    struct jobs_work work;
    TRY(jobs_read_work(parse(context, works[variety % COUNTOF(works)]), context->arena,
                       context->diag, &work));
    return jobs_submit(context, &work, 0, out);
}

static status define(struct jobs_context *context)
{
    struct jobs_definition definition;
    TRY(jobs_read_definition(parse(context, "{\"name\":\"each\",\"kind\":\"x\",\"schedule\":"
                                            "\"@every 60m\",\"overlap\":\"queue\","
                                            "\"catch-up\":\"all\"}"),
                             context->arena, context->diag, &definition));
    return jobs_define(context, &definition);
}

/* One more commit of the task. The command checks the fence in the same entry. */
static status commit(struct jobs_context *context, uint64_t task, uint64_t fence)
{
    struct key key = {.size = 0};
    struct str value;
    struct buf row;
    bool found;
    key_byte(&key, 'X');
    key_u64(&key, task);
    TRY(kv_get(context->view, key_str(&key), context->diag, &value, &found));
    struct cursor in = cursor_of(value);
    uint64_t number = 0;
    if (found) {
        (void)cursor_u64le(&in);
        number = cursor_u64le(&in);
    }
    buf_init(&row, context->arena, 16);
    buf_u64le(&row, fence);
    buf_u64le(&row, number + 1);
    return kv_put(context->batch, key_str(&key), buf_view(&row), context->diag);
}

static status speak(struct world_operation *operation, struct jobs_context *context)
{
    uint64_t task = operation->key;
    uint64_t fence = operation->value;
    enum how how = (enum how)(operation->expected % HOWS);
    if (how == COMMIT || how == COMMIT_AND_END)
        return commit(context, task, fence);
    if (how == END)
        return OK;
    return jobs_fail(context, task, fence, (enum jobs_failure)(how - FAIL_TRANSIENT), 0, STR("no"));
}

static void tell(struct world_operation *operation, uint64_t number)
{
    if (operation->answer_count < COUNTOF(operation->answer))
        operation->answer[operation->answer_count++] = number;
}

static status serve_worker(struct world_operation *operation, struct jobs_context *context)
{
    static const char *const names[WORKERS] = {"w0", "w1", "w2", "w3"};
    struct jobs_worker worker = {.name = str_from(names[operation->key % WORKERS]),
                                 .queues = {STR("default")},
                                 .queue_count = 1,
                                 .capacity = {{1000}}};
    struct jobs_task *tasks;
    size_t count = 0;
    if (operation->kind == WORLD_JOBS_REGISTER) {
        TRY(jobs_register(context, &worker, &worker));
        tell(operation, worker.session);
        return OK;
    }
    if (operation->kind == WORLD_JOBS_BEAT)
        return jobs_heartbeat(context, worker.name, operation->value, false, &tasks, &count);
    TRY(jobs_claim(context, worker.name, operation->value, CLAIM_MAX, &tasks, &count));
    for (size_t i = 0; i < count; i++) {
        tell(operation, tasks[i].id);
        tell(operation, tasks[i].fence);
    }
    return OK;
}

static status carry_out(struct world_operation *operation, struct jobs_context *context)
{
    struct jobs_task task;
    bool more;
    switch (operation->kind) {
    case WORLD_JOBS_DEFINE: return define(context);
    case WORLD_JOBS_SUBMIT: return submit(context, operation->value, &task);
    case WORLD_JOBS_CANCEL: return jobs_cancel(context, operation->key);
    case WORLD_JOBS_TICK: return jobs_tick(context, operation->value != 0, &more);
    case WORLD_JOBS_SPEAK: return speak(operation, context);
    case WORLD_JOBS_REGISTER:
    case WORLD_JOBS_BEAT:
    case WORLD_JOBS_CLAIM: return serve_worker(operation, context);
    case WORLD_STREAMS:
    case WORLD_DELTA:
    case WORLD_POINTS:
    case WORLD_STANDBY:
    case WORLD_HIVE:
    case WORLD_REMOVAL:
    case WORLD_PUT:
    case WORLD_CAS:
    case WORLD_GET:
    case WORLD_APPEND: break;
    }
    ASSERT(false);
}

status world_jobs_apply(struct world_operation *operation, struct jobs_context *context)
{
    context->stamp.value *= TIME_FACTOR;
    operation->answer_count = 0;
    return carry_out(operation, context);
}

struct command_fence world_jobs_fence(const struct world_operation *operation)
{
    enum how how = (enum how)(operation->expected % HOWS);
    if (operation->kind != WORLD_JOBS_SPEAK || how >= FAIL_TRANSIENT)
        return (struct command_fence){.task = 0};
    return (struct command_fence){
        .task = operation->key, .fence = operation->value, .ends = how != COMMIT};
}

/* --- what workers do with answers --- */

static struct held *find_held(struct worker *worker, uint64_t task, uint64_t fence)
{
    for (size_t i = 0; i < worker->count; i++)
        if (worker->held[i].task == task && worker->held[i].fence == fence)
            return &worker->held[i];
    return NULL;
}

static void drop(struct worker *worker, struct held *held)
{
    if (held != NULL)
        *held = worker->held[--worker->count];
}

static void spoken(struct world_operation *operation, struct worker *worker, status result)
{
    struct world *world = operation->world;
    const struct jobs_judge *judge = world->jobs->judge;
    uint64_t task = operation->key;
    uint64_t fence = operation->value;
    enum how how = (enum how)(operation->expected % HOWS);
    struct held *held = find_held(worker, task, fence);
    enum status_class class_ = status_class_of(result.code);
    if (class_ == CLASS_CONFLICT || class_ == CLASS_NOT_FOUND) {
        if (jobs_judge_holds(judge, task, fence))
            world_fail(world, "jobs-J2", "task %" PRIu64 " was refused under its fence %" PRIu64,
                       task, fence);
        world->result->rare[SIM_RARE_WORLD_JOBS_FENCED]++;
        drop(worker, held);
    }
    if (!is_ok(result))
        return;
    if (how <= COMMIT_AND_END && jobs_judge_commits(judge, task, fence) == 0)
        world_fail(world, "jobs-J2", "a commit of task %" PRIu64 " was acknowledged and lost",
                   task);
    if (how == END && held != NULL && held->commit_term != 0 &&
        held->commit_term != operation->answer[0])
        world->result->rare[SIM_RARE_WORLD_JOBS_SPLIT]++;
    if (how != COMMIT)
        drop(worker, held);
    else if (held != NULL)
        held->commit_term = operation->answer[0];
}

static void claimed(const struct world_operation *operation, struct worker *worker)
{
    for (size_t i = 0; i + 1 < operation->answer_count && worker->count < HELD; i += 2)
        worker->held[worker->count++] =
            (struct held){.task = operation->answer[i], .fence = operation->answer[i + 1]};
}

void world_jobs_settled(struct world_operation *operation, status result)
{
    struct world *world = operation->world;
    struct world_jobs *jobs = world->jobs;
    bool is_speech = operation->kind == WORLD_JOBS_SPEAK;
    struct worker *worker =
        &jobs->workers[(is_speech ? operation->expected / HOWS : operation->key) % WORKERS];
    if (operation->kind == WORLD_JOBS_DEFINE)
        jobs->is_defined = jobs->is_defined || is_ok(result);
    if (operation->kind < WORLD_JOBS_REGISTER)
        return;
    worker->is_waiting = false;
    if (is_speech) {
        spoken(operation, worker, result);
    } else if (status_class_of(result.code) == CLASS_CONFLICT) {
        worker->session = 0; /* and goes on with what it has, as if nothing had happened */
        world->result->rare[SIM_RARE_WORLD_JOBS_LEASE]++;
    } else if (is_ok(result) && operation->kind == WORLD_JOBS_REGISTER) {
        worker->session = operation->answer[0];
    } else if (is_ok(result) && operation->kind == WORLD_JOBS_CLAIM) {
        claimed(operation, worker);
    }
}

/* --- what they ask --- */

static void speak_of(struct world *world, struct world_node *node, uint64_t number)
{
    struct worker *worker = &world->jobs->workers[number];
    const struct held *held = &worker->held[prng_below(&world->prng, worker->count)];
    uint64_t how = world_chance(world, 3, 4) ? prng_below(&world->prng, FAIL_TRANSIENT)
                                             : FAIL_TRANSIENT + prng_below(&world->prng, 5);
    if (held->commit_term != 0 && world_chance(world, 1, 2))
        how = END;
    if (world->jobs->is_finishing)
        how = COMMIT_AND_END;
    world_ask(world, node, WORLD_JOBS_SPEAK, held->task, held->fence, how + number * HOWS);
}

static void worker_turn(struct world *world, struct world_node *node, uint64_t number)
{
    struct worker *worker = &world->jobs->workers[number];
    bool is_calm = world->jobs->is_finishing;
    if (worker->is_waiting || (worker->asleep_until_ns > world->now_ns && !is_calm))
        return;
    if (!is_calm && world_chance(world, 1, 30)) {
        worker->asleep_until_ns = world->now_ns + world_delay(world, 500 * MS);
        return;
    }
    worker->is_waiting = true;
    if (worker->session == 0)
        world_ask(world, node, WORLD_JOBS_REGISTER, number, 0, 0);
    else if (world_chance(world, 1, 4))
        world_ask(world, node, WORLD_JOBS_BEAT, number, worker->session, 0);
    else if (worker->count > 0 && world_chance(world, 2, 3))
        speak_of(world, node, number);
    else if (worker->count + CLAIM_MAX <= HELD)
        world_ask(world, node, WORLD_JOBS_CLAIM, number, worker->session, 0);
    else
        speak_of(world, node, number);
}

void world_jobs_turn(struct world *world, struct world_node *node)
{
    struct world_jobs *jobs = world->jobs;
    uint64_t what = prng_below(&world->prng, 16);
    if (!jobs->is_defined)
        world_ask(world, node, WORLD_JOBS_DEFINE, 0, 0, 0);
    else if (what < 2) /* a new leader does not end leases at once: at times it does not know */
        world_ask(world, node, WORLD_JOBS_TICK, 0, world_chance(world, 1, 2), 0);
    else if (what < 5 && jobs->submitted < SUBMITTED_MAX && !jobs->is_finishing)
        world_ask(world, node, WORLD_JOBS_SUBMIT, 0, jobs->submitted++, 0);
    else if (what == 5 && jobs->submitted > 0 && !jobs->is_finishing)
        world_ask(world, node, WORLD_JOBS_CANCEL, 1 + prng_below(&world->prng, jobs->submitted), 0,
                  0);
    else
        worker_turn(world, node, prng_below(&world->prng, WORKERS));
}

bool world_jobs_only(const struct world *world)
{
    return world->jobs != NULL && world->jobs->is_finishing;
}

/* J7. Clocks that had jumped ahead have left their time behind: the log's time goes on from it. */
void world_jobs_finish(struct world *world)
{
    size_t open = 1;
    if (world->jobs == NULL)
        return;
    world->jobs->is_finishing = true;
    world->client_ns = 4 * MS;
    for (int round = 0; round < 300 && open > 0; round++) {
        world_run_for(world, 100 * MS);
        open = jobs_judge_open(world->jobs->judge);
    }
    if (open > 0)
        world_fail(world, "jobs-J7", "%zu tasks have not ended long after the faults", open);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_streams.c - the workers and the operator of a pipeline, and what a leader does for them
 * with the server's own code.
 */
#include "sim/world_streams.h"

#include "state/catalog/lookup.h"
#include "state/catalog/table/lineage.h"
#include "state/command/restore.h"

#include <inttypes.h>

enum { WORKERS = 3, TIME_FACTOR = 10, OPERATIONS_MAX = 60, SNAPSHOTS_OF_FAULTS = 200 };
enum what {
    SETUP,
    TICK,
    REWIND,
    RESTORE,
    PAUSE,
    RESUME,
    RESIZE,
    COMPACT,
    REGISTER,
    BEAT,
    CLAIM,
    REPORT,
    COMMIT
};

/* What a client asks. It fills the three words of an operation. */
struct wish {
    uint8_t what, worker, partition, variety;
    uint16_t snapshot; /* its id, and the commit's idempotency key */
    uint16_t task;
    uint64_t token; /* the fence, or the session */
    uint32_t from, next;
};
_Static_assert(sizeof(struct wish) == 3 * sizeof(uint64_t), "key, value and expected");

struct worker {
    uint64_t session, task, fence;
    uint64_t next[STREAM_PARTITIONS]; /* one more than the offset; 0: not its partition */
    struct wish unanswered;           /* a commit of unknown outcome; snapshot 0: none */
    uint64_t asleep_until_ns;
    bool is_waiting;
};

struct world_streams {
    struct streams_judge judge;
    struct worker workers[WORKERS];
    uint16_t snapshots, operations;
    uint64_t set_up_ms; /* the table and the pipeline exist from then on; 0: not yet */
    bool is_finishing;
    bool has_gone_on[STREAM_PARTITIONS];
};

static const struct catalog_options options = {.default_warehouse = {"lake", 4},
                                               .idempotency_lifetime_ms = 3600000};
static const struct str namespace[] = {{"a", 1}};

static struct wish wish_of(const struct world_operation *operation)
{
    const uint64_t words[] = {operation->key, operation->value, operation->expected};
    struct wish wish;
    memcpy(&wish, words, sizeof(wish));
    return wish;
}

static void ask(struct world *world, struct world_node *node, struct wish wish)
{
    uint64_t words[3];
    memcpy(words, &wish, sizeof(words));
    world_ask(world, node, WORLD_STREAMS, words[0], words[1], words[2]);
}

void world_streams_create(struct world *world)
{
    uint64_t mixed = (world->options->seed + 1) * UINT64_C(0x9E3779B97F4A7C15);
    if (world->jobs != NULL || world->catalog != NULL || world->access != NULL ||
        world->keyspace != NULL || (mixed >> 20) % 8 != 0) /* none of those in seeds.txt */
        return;
    world->streams = mem_zalloc(sizeof(*world->streams));
    ASSERT(world->streams != NULL);
}

void world_streams_destroy(struct world *world)
{
    mem_free(world->streams);
}

void world_streams_committed(struct world *world, uint64_t index, struct kv_payload payload)
{
    streams_judge_entry(world, &world->streams->judge, index, &payload);
}

/* --- on the leader --- */

static const struct json *parse(struct arena *arena, struct str text)
{
    struct json_limits limits = json_limits_request();
    const struct json *value = NULL;
    if (!is_ok(json_parse(arena, text, &limits, NULL, &value)))
        ASSERT(false);
    return value;
}

static const struct json *definition_of(struct arena *arena, int tasks)
{
    return parse(arena, arena_printf(arena,
                                     "{\"name\":\"p\",\"brokers\":\"none\",\"topics\":[\"c\"],"
                                     "\"namespace\":[\"a\"],\"table\":\"t\",\"tasks\":%d}",
                                     tasks));
}

static status set_up(struct pipelines_context *context)
{
    struct catalog_context *catalog = context->catalog;
    struct catalog_response response;
    const struct catalog_request create = {
        .op = CATALOG_TABLE_CREATE,
        .ident = {namespace, 1, STR("")},
        .body = parse(catalog->arena,
                      STR("{\"name\":\"t\",\"schema\":{\"type\":\"struct\",\"fields\":[{\"id\":1,"
                          "\"name\":\"id\",\"type\":\"long\",\"required\":true}]}}"))};
    TRY(pipelines_create(context, definition_of(catalog->arena, 2), STR("")));
    return catalog_mutate(catalog, &create, &response);
}

/* As by a writer that has just loaded the table. */
static status write_change(struct pipelines_context *context, const struct wish *wish,
                           struct buf *out)
{
    const struct catalog_ident table = {namespace, 1, STR("t")};
    uint64_t ids[CATALOG_NAMESPACE_LEVELS_MAX + 1];
    size_t count = 0;
    int64_t head = 0;
    /* A compaction adds no rows, so one before the first commit must raise no question. */
    const char *operation =
        wish->what == COMMIT ? "\"append\"" : "\"replace\",\"total-records\":\"0\"";
    TRY(catalog_lookup(context->catalog, context->warehouse.id, CATALOG_OBJECT_TABLE, &table, ids,
                       &count));
    TRY(catalog_main_branch(context->catalog, context->warehouse.id, ids[1], &head, NULL));
    buf_printf(out, "{\"table-changes\":[{\"identifier\":{\"namespace\":[\"a\"],\"name\":\"t\"},"
                    "\"requirements\":[],\"updates\":[{\"action\":\"add-snapshot\",\"snapshot\":{");
    if (head != CATALOG_NO_SNAPSHOT)
        buf_printf(out, "\"parent-snapshot-id\":%" PRId64 ",", head);
    buf_printf(out,
               "\"snapshot-id\":%d,\"sequence-number\":%" PRIu64 ",\"timestamp-ms\":%" PRId64 ","
               "\"manifest-list\":\"file:///lake/list.avro\",\"summary\":{\"operation\":%s,"
               "\"task\":\"%d\",\"fence\":\"%" PRIu64 "\",\"partition\":\"%d\","
               "\"from\":\"%" PRIu32 "\",\"next\":\"%" PRIu32 "\"}}},"
               "{\"action\":\"set-snapshot-ref\",\"ref-name\":\"main\",\"type\":\"branch\","
               "\"snapshot-id\":%d}]}]",
               wish->snapshot, context->jobs->index, catalog_now_ms(context->catalog), operation,
               wish->task, wish->token, wish->partition, wish->from, wish->next, wish->snapshot);
    return OK;
}

/* The even partitions, which begin in one slot, have most bytes, so that one of them moves. */
static status commit(struct command *command, struct command_context *all,
                     struct pipelines_context *context, const struct wish *wish)
{
    struct catalog_request request = {.op = CATALOG_TRANSACTION_COMMIT,
                                      .has_idempotency_key = true};
    struct catalog_response *response = ARENA_NEW(all->catalog.arena, struct catalog_response);
    struct buf body;
    ASSERT(response != NULL);
    memcpy(&request.idempotency_key, &wish->snapshot, sizeof(wish->snapshot));
    buf_init(&body, all->catalog.arena, SIZE_MAX);
    TRY(write_change(context, wish, &body));
    if (wish->what == COMMIT)
        buf_printf(&body,
                   ",\"pipeline\":{\"name\":\"p\",\"offsets\":[{\"topic\":\"c\",\"partition\":%d,"
                   "\"from\":%" PRIu32 ",\"next\":%" PRIu32 ",\"bytes\":%d}]}",
                   wish->partition, wish->from, wish->next, wish->partition % 2 == 0 ? 100000 : 10);
    buf_byte(&body, '}');
    request.body = parse(all->catalog.arena, buf_view(&body));
    return command_request(command, all, &request, response);
}

static status report(struct world_operation *operation, struct pipelines_context *context,
                     const struct wish *wish)
{
    struct arena *arena = context->catalog->arena;
    struct pipelines_row pipeline;
    const struct json *item;
    struct json_writer w;
    struct buf body, answer;
    buf_init(&body, arena, SIZE_MAX);
    buf_printf(&body, "{\"task\":%d,\"fence\":%" PRIu64 ",\"partitions\":[", wish->task,
               wish->token);
    for (int i = 0; i < STREAM_PARTITIONS; i++)
        buf_printf(&body, "{\"topic\":\"c\",\"partition\":%d,\"first\":0,\"end\":1000000}%s", i,
                   i + 1 < STREAM_PARTITIONS ? "," : "]}");
    buf_init(&answer, arena, SIZE_MAX);
    json_writer_init(&w, &answer);
    jw_object(&w);
    TRY(pipelines_report(context, STR("p"), parse(arena, buf_view(&body)), &w, &pipeline));
    jw_end(&w);
    memset(operation->answer, 0, sizeof(operation->answer));
    operation->answer_count = STREAM_PARTITIONS;
    for (struct json_iter iter = json_iter(json_get(parse(arena, buf_view(&answer)), "partitions"));
         json_next(&iter, NULL, &item);) {
        uint64_t partition = 0, next = 0;
        if (!json_as_u64(json_get(item, "partition"), &partition) ||
            !json_as_u64(json_get(item, "next"), &next))
            ASSERT(false);
        operation->answer[partition] = next + 1;
    }
    return OK;
}

static status serve_worker(struct world_operation *operation, struct jobs_context *context,
                           const struct wish *wish)
{
    static const char *const names[WORKERS] = {"w0", "w1", "w2"};
    struct jobs_worker worker = {.name = str_from(names[wish->worker]),
                                 .queues = {STR(JOBS_STREAMS_QUEUE)},
                                 .queue_count = 1,
                                 .capacity = {{1000}}};
    struct jobs_task *tasks = NULL;
    size_t count = 0;
    if (wish->what == REGISTER)
        TRY(jobs_register(context, &worker, &worker));
    else if (wish->what == BEAT)
        TRY(jobs_heartbeat(context, worker.name, wish->token, false, &tasks, &count));
    else
        TRY(jobs_claim(context, worker.name, wish->token, 1, &tasks, &count));
    operation->answer[0] = count > 0 ? tasks[0].id : worker.session;
    operation->answer[1] = count > 0 ? tasks[0].fence : 0;
    operation->answer_count = 2;
    return OK;
}

static status rewind_to(struct pipelines_context *context, const struct wish *wish)
{
    struct arena *arena = context->catalog->arena;
    struct str body = STR("{\"to-start\":true}");
    if (wish->variety % 2 == 1)
        body = arena_printf(arena, "{\"to-snapshot\":%d}", wish->snapshot);
    else if (wish->variety > 0)
        body = arena_printf(arena, "{\"to-time-ms\":%" PRId64 "}",
                            catalog_now_ms(context->catalog) - 50 * wish->variety);
    return pipelines_rewind(context, STR("p"), parse(arena, body));
}

/* To a time at which the table existed, so that the pipeline can go on. */
static status restore_to(struct command *command, struct command_context *all,
                         const struct wish *wish)
{
    struct world *world = ((struct world_operation *)command->user)->world;
    uint64_t time_ms =
        u64_max(hlc_ms(all->catalog.stamp) - 1 - 250u * wish->variety, world->streams->set_up_ms);
    const struct restore_request request = {
        .warehouse = STR("lake"),
        .to = arena_printf(all->catalog.arena, "%" PRIu64, time_ms),
        .scope = {namespace, wish->variety % 3 > 0, wish->variety % 3 == 2 ? STR("t") : STR("")}};
    struct restore_result result;
    TRY(command_restore(command, all, &request, &result));
    world->result->rare[SIM_RARE_WORLD_STREAMS_RESTORED] +=
        result.pipelines.size > 0 &&
        BUF_ITEMS(result.pipelines, struct pipelines_restored)->partitions > 0;
    return OK;
}

/* A warehouse that is older than the cluster's upgrade gets its history from the leader. */
static status tick(struct pipelines_context *context, struct command_context *all)
{
    struct history_round round = {0};
    bool is_due = false, more = false;
    TRY(history_is_due(&all->catalog, &context->warehouse, hlc_ms(all->catalog.stamp), &is_due));
    if (is_due)
        TRY(history_tend(&all->catalog, STR("lake"), &round, &round));
    return jobs_tick(&all->jobs, false, &more);
}

void world_streams_prepare(struct world_operation *operation)
{
    struct wish wish = wish_of(operation);
    struct command *command = &operation->proposal.command;
    command->options = &options;
    if (wish.what == COMMIT)
        command->fence = (struct command_fence){.task = wish.task, .fence = wish.token};
}

status world_streams_apply(struct command *command, struct command_context *all)
{
    struct world_operation *operation = command->user;
    struct catalog_context *catalog = &all->catalog;
    struct pipelines_context context = {.catalog = catalog, .jobs = &all->jobs};
    struct wish wish = wish_of(operation);
    all->jobs.stamp.value *= TIME_FACTOR;
    operation->answer_count = 0;
    if (wish.what == SETUP)
        TRY(catalog_warehouse_put(catalog, STR("lake"), STR("file:///lake"), PUBLISH_ASYNC));
    TRY(catalog_warehouse_get(catalog->view, catalog->arena, STR(""), &options, catalog->diag,
                              &context.warehouse));
    switch ((enum what)wish.what) {
    case SETUP: return set_up(&context);
    case TICK: return tick(&context, all);
    case REWIND: return rewind_to(&context, &wish);
    case RESTORE: return restore_to(command, all, &wish);
    case PAUSE: return pipelines_pause(&context, STR("p"));
    case RESUME: return pipelines_resume(&context, STR("p"), NULL);
    case RESIZE:
        return pipelines_replace(&context, STR("p"),
                                 definition_of(catalog->arena, 1 + wish.variety % WORKERS), NULL);
    case REGISTER:
    case BEAT:
    case CLAIM: return serve_worker(operation, &all->jobs, &wish);
    case REPORT: return report(operation, &context, &wish);
    case COMPACT:
    case COMMIT: return commit(command, all, &context, &wish);
    }
    ASSERT(false);
}

/* --- what workers do with answers --- */

static void hold(struct worker *worker, uint64_t task, uint64_t fence)
{
    *worker = (struct worker){.session = worker->session, .task = task, .fence = fence};
}

static void committed(struct world *world, struct worker *worker, const struct wish *wish,
                      status result)
{
    struct world_streams *streams = world->streams;
    bool is_unknown = status_class_of(result.code) == CLASS_UNKNOWN;
    if (is_ok(result) && !streams->judge.snapshots[wish->snapshot].is_there)
        world_fail(world, "streams-S3", "the commit of the snapshot %d was acknowledged and lost",
                   wish->snapshot);
    world->result->rare[SIM_RARE_WORLD_STREAMS_COMMIT] += is_ok(result);
    streams->has_gone_on[wish->partition] |= is_ok(result) && streams->is_finishing;
    if ((is_ok(result) && world_chance(world, 15, 16)) || (is_unknown && world_chance(world, 1, 4)))
        worker->next[wish->partition] = wish->next + 1;
    else if (is_unknown && world_chance(world, 2, 3))
        worker->unanswered = *wish;
}

void world_streams_settled(struct world_operation *operation, status result)
{
    struct world *world = operation->world;
    struct wish wish = wish_of(operation);
    struct worker *worker = &world->streams->workers[wish.worker];
    if (wish.what == SETUP && (is_ok(result) || result.code == STATUS_ALREADY_EXISTS))
        world->streams->set_up_ms = hlc_ms(world->stamp);
    if (wish.what < REGISTER)
        return;
    worker->is_waiting = false;
    if (wish.what == COMMIT)
        committed(world, worker, &wish, result);
    if (result.code == STATUS_FENCED && wish.what >= REPORT) {
        world->result->rare[SIM_RARE_WORLD_STREAMS_FENCED] += wish.what == COMMIT;
        hold(worker, 0, 0);
    } else if (result.code == STATUS_FENCED) {
        worker->session = 0; /* and goes on with its task, as if nothing had happened */
    } else if (is_ok(result) && wish.what == REGISTER) {
        worker->session = operation->answer[0];
    } else if (is_ok(result) && wish.what == REPORT) {
        memcpy(worker->next, operation->answer, sizeof(worker->next));
    } else if (is_ok(result) && wish.what != COMMIT && worker->task == 0) {
        hold(worker, operation->answer[0], operation->answer[1]);
    }
}

/* --- what they ask --- */

static bool may_add_snapshot(const struct world_streams *streams)
{
    return streams->snapshots + 1 <
           (streams->is_finishing ? STREAM_SNAPSHOTS_MAX : SNAPSHOTS_OF_FAULTS);
}

static struct wish work_of(struct world *world, struct worker *worker, uint8_t number)
{
    struct world_streams *streams = world->streams;
    uint8_t partition = (uint8_t)prng_below(&world->prng, STREAM_PARTITIONS);
    struct wish wish = worker->unanswered;
    worker->unanswered.snapshot = 0;
    if (wish.snapshot != 0)
        return wish;
    wish = (struct wish){
        .what = REPORT, .worker = number, .task = (uint16_t)worker->task, .token = worker->fence};
    if (worker->next[partition] == 0 || !may_add_snapshot(streams) ||
        streams->has_gone_on[partition])
        return wish;
    wish.what = COMMIT;
    wish.partition = partition;
    wish.snapshot = ++streams->snapshots;
    wish.from = (uint32_t)worker->next[partition] - 1;
    wish.next = wish.from + 1 + (uint32_t)prng_below(&world->prng, 9);
    return wish;
}

static void worker_turn(struct world *world, struct world_node *node, uint8_t number)
{
    struct worker *worker = &world->streams->workers[number];
    bool is_calm = world->streams->is_finishing;
    if (worker->is_waiting || (worker->asleep_until_ns > world->now_ns && !is_calm))
        return;
    if (!is_calm && world_chance(world, 1, 100))
        *worker = (struct worker){.session = 0}; /* it dies, and another one has its name */
    if (!is_calm && world_chance(world, 1, 40)) {
        worker->asleep_until_ns = world->now_ns + world_delay(world, 400 * MS);
        return;
    }
    struct wish wish = {.what = CLAIM, .worker = number, .token = worker->session};
    if (worker->task != 0 && world_chance(world, 3, 4))
        wish = work_of(world, worker, number);
    else if (worker->session == 0)
        wish.what = REGISTER;
    else if (worker->task != 0 || world_chance(world, 1, 3))
        wish.what = BEAT;
    worker->is_waiting = true;
    ask(world, node, wish);
}

static void operator_turn(struct world *world, struct world_node *node)
{
    static const uint8_t whats[] = {REWIND, REWIND, REWIND, PAUSE, RESIZE, COMPACT, COMPACT};
    struct world_streams *streams = world->streams;
    struct wish wish = {.what = whats[prng_below(&world->prng, COUNTOF(whats))],
                        .variety = (uint8_t)prng_below(&world->prng, 12)};
    streams->operations++;
    if (wish.what == COMPACT && !may_add_snapshot(streams))
        return;
    wish.snapshot =
        wish.what == COMPACT
            ? ++streams->snapshots
            : (uint16_t)(streams->snapshots - u64_min(streams->snapshots, wish.variety));
    ask(world, node, wish);
}

bool world_streams_wants_turn(struct world *world)
{
    return world->streams != NULL && (world->streams->is_finishing || world_chance(world, 4, 5));
}

void world_streams_turn(struct world *world, struct world_node *node)
{
    struct world_streams *streams = world->streams;
    uint64_t what = prng_below(&world->prng, 48);
    if (streams->set_up_ms == 0)
        ask(world, node, (struct wish){.what = SETUP});
    else if (what < 6)
        ask(world, node, (struct wish){.what = what < 4 ? TICK : RESUME});
    else if (what == 6 && !streams->is_finishing && streams->operations < OPERATIONS_MAX)
        operator_turn(world, node);
    else if (what == 7 && !streams->is_finishing && world_chance(world, 2, 3))
        ask(world, node,
            (struct wish){.what = RESTORE, .variety = (uint8_t)prng_below(&world->prng, 12)});
    else
        worker_turn(world, node, (uint8_t)prng_below(&world->prng, WORKERS));
}

/* S4 */
void world_streams_finish(struct world *world)
{
    size_t waiting = STREAM_PARTITIONS;
    if (world->streams == NULL)
        return;
    world->streams->is_finishing = true;
    world->client_ns = 2 * MS;
    for (int round = 0; round < 300 && waiting > 0; round++) {
        world_run_for(world, 100 * MS);
        waiting = 0;
        for (size_t i = 0; i < STREAM_PARTITIONS; i++)
            waiting += !world->streams->has_gone_on[i];
    }
    if (waiting > 0)
        world_fail(world, "streams-S4", "%zu partitions are stalled long after the faults",
                   waiting);
}

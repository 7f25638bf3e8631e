/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_keyspace.c - what the nodes do for etcd's keys: requests on their way to the leader, and
 * the work of src/server/api/etcd/etcd_keeper.c.
 *
 * Envelope: {'K', ask u64le}; reply: {code u32le, run u64le}. A refusal is a reply, as it is in the
 * API. The trace of an entry is {'K', run u64le}.
 */
#include "sim/world_keyspace_internal.h"

#include <inttypes.h>

enum { REPLY_SIZE = 12, ARENA_SIZE = 8 << 20, TICK_MS = 25, LOOK_MS = 100, CLEAN_ROWS = 20 };

/* A request at a node: a client's, or the leader's part of one that was forwarded. */
struct ask_call {
    struct ask_call *next;
    struct world *world;
    struct world_node *node;
    const struct ask *ask;
    struct ask_run *run;
    uint64_t from; /* the node that has forwarded it as `forward_id`; 0: none */
    uint64_t forward_id;
    struct contender contender;
    struct proposal proposal;
    struct node_read read;
    struct node_forward forward;
    char envelope[9];
    struct diag diag;
    struct arena arena;
};

/* A new process has no watchers, and a timer of its own. */
static struct keeper *keeper_of(struct world *world, const struct world_node *node)
{
    struct world_keyspace *keyspace = world->keyspace;
    struct keeper *keeper = &keyspace->keepers[node->slot];
    if (keeper->life == node->life)
        return keeper;
    for (size_t i = 0; i < VIEWERS; i++)
        if (keyspace->viewers[i].node == node)
            viewer_close(&keyspace->viewers[i]);
    keyspace_renewals_clear(&keeper->renewals, 0);
    *keeper = (struct keeper){.life = node->life,
                              .hub = {allocator_heap(), ARENA_SIZE},
                              .timer = {.epoch = prng_u64(&keyspace->prng) | 1}};
    /* Half of the processes are always busy, and the others after one to three renewals. */
    uint32_t drawn = (uint32_t)keeper->timer.epoch;
    keeper->renewals =
        (struct keyspace_renewals){allocator_heap(), 0, drawn % 4 == 1 ? 0 : 1 + drawn % 3};
    return keeper;
}

static uint64_t clock_of(const struct world_node *node)
{
    struct env *env = env_sim_env(node->sim);
    return env->ops->monotonic_ns(env);
}

/* --- evaluation --- */

struct str keyspace_plain_key(uint32_t key)
{
    ASSERT(key <= PLAIN_KEYS);
    return (struct str){&"k0k1k2k3k4k5k6"[2 * key], 2};
}

static struct keyspace_request put_of(const struct ask *ask, uint32_t key)
{
    struct str value = {(const char *)&ask->value, sizeof(ask->value)};
    int64_t lease = ask->kind == ASK_FENCED ? 0 : ask->lease;
    return (struct keyspace_request){KEYSPACE_PUT, .put = {keyspace_plain_key(key), value, lease}};
}

/* What a request points to. */
struct parts {
    struct contest_txn contest;
    struct keyspace_request puts[2];
    struct keyspace_lease lease;
};

static struct keyspace_request request_of(const struct ask_call *call, struct parts *parts)
{
    const struct ask *ask = call->ask;
    parts->lease = (struct keyspace_lease){ask->lease, ask->number};
    parts->puts[0] = put_of(ask, ask->key + 1);
    parts->puts[1] = put_of(ask, ask->key);
    switch (ask->kind) {
    case ASK_PUT:
    case ASK_FENCED: return parts->puts[1];
    case ASK_PAIR:
        return (struct keyspace_request){KEYSPACE_TXN, .txn = {.success = {parts->puts, 2}}};
    case ASK_DELETE:
        return (struct keyspace_request){
            KEYSPACE_DELETE,
            .remove = {keyspace_plain_key(ask->key), keyspace_plain_key(ask->key + 2)}};
    case ASK_COMPACT: return (struct keyspace_request){KEYSPACE_COMPACT, .compact = {ask->number}};
    case ASK_GRANT: return (struct keyspace_request){KEYSPACE_LEASE_GRANT, .lease = parts->lease};
    case ASK_REVOKE: return (struct keyspace_request){KEYSPACE_LEASE_REVOKE, .lease = parts->lease};
    case ASK_RENEW:
        return (struct keyspace_request){KEYSPACE_LEASE_RENEW, .renew = {&parts->lease, 1}};
    case ASK_ENTER:
        contest_enter(&call->contender, parts->puts[1].put.value, &parts->contest);
        break;
    case ASK_LOOK: contest_look(&call->contender, &parts->contest); break;
    case ASK_LEAVE: contest_change(&call->contender, NULL, &parts->contest); break;
    case ASK_EXPIRE:
    case ASK_CLEAN: ASSERT(false);
    }
    return (struct keyspace_request){KEYSPACE_TXN, .txn = parts->contest.txn};
}

static status evaluate(struct ask_call *call, struct keyspace_context *context)
{
    struct ask_run *run = call->run;
    struct parts parts;
    struct keyspace_response response;
    const struct keyspace_request request = request_of(call, &parts);
    TRY(keyspace_check(context, &request));
    TRY(keyspace_is_write(&request) ? keyspace_mutate(context, &request, &response)
                                    : keyspace_read(context, &request, &response));
    run->revision = response.put.header.revision; /* every response begins with its header */
    if (call->ask->kind == ASK_GRANT)
        run->ttl = response.lease.ttl;
    if (call->ask->kind == ASK_RENEW)
        run->ttl = response.leases.leases.items[0].ttl;
    if (call->ask->kind != ASK_ENTER && call->ask->kind != ASK_LOOK)
        return OK;
    struct contender contender = call->contender;
    run->place = contest_place_of(&contender, &response.txn);
    run->fence = contender.revision;
    if (run->place.state == CONTEST_WAITS)
        (void)snprintf(run->before, sizeof(run->before), "%.*s", STR_ARG(run->place.before));
    return OK;
}

static status apply(struct command *command, struct command_context *context)
{
    struct ask_call *call = command->user;
    struct keeper *keeper = keeper_of(call->world, call->node);
    bool more = false;
    context->keyspace.time = keyspace_timer_read(&keeper->timer, clock_of(call->node), true);
    context->keyspace.time.renewals = &keeper->renewals;
    call->run->epoch = keeper->timer.epoch;
    call->run->evaluated_ns = keyspace_judge_now(call->world);
    if (call->ask->kind == ASK_EXPIRE)
        return keyspace_expire(&context->keyspace);
    if (call->ask->kind == ASK_CLEAN)
        return keyspace_clean(&context->keyspace, call->ask->number, CLEAN_ROWS, &more);
    return evaluate(call, &context->keyspace);
}

/* --- answers --- */

static void release(struct ask_call *call)
{
    struct ask_call **at = &call->world->keyspace->open;
    while (*at != call)
        at = &(*at)->next;
    *at = call->next;
    arena_deinit(&call->arena);
    mem_free(call);
}

/* Whether the result comes from the state, and not from a fault. */
static bool is_answer(status result)
{
    enum status_class kind = status_class_of(result.code);
    return kind == CLASS_NONE || kind == CLASS_NOT_FOUND || kind == CLASS_CONFLICT ||
           kind == CLASS_INVALID || result.code == STATUS_LOCK_NOT_HELD;
}

static void settle(struct ask_call *call, status result)
{
    struct world *world = call->world;
    const struct ask *ask = call->ask;
    const struct ask_run *run = is_answer(result) ? call->run : NULL;
    world_trace(world,
                "ask %" PRIu64 " at %u: kind %d key %u lease %" PRId64 " number %" PRId64 ": %s",
                ask->value, call->node->slot, (int)ask->kind, ask->key, ask->lease, ask->number,
                status_name(result.code));
    world_mix(world, (uint64_t)(uint32_t)result.code ^ (ask->value << 32));
    if (ask->kind >= ASK_EXPIRE) {
        world->keyspace->keepers[call->node->slot].is_writing = false;
    } else if (!world->is_over) {
        if (run != NULL)
            keyspace_judge_answer(world, run, result);
        keyspace_client_answered(world, ask, run, result);
    }
    release(call);
}

static void reply(struct ask_call *call, status result)
{
    struct world_message *message = mem_zalloc(sizeof(*message) + REPLY_SIZE);
    ASSERT(message != NULL);
    uint32_t code = (uint32_t)result.code;
    uint64_t run = (uint64_t)(call->run - call->world->keyspace->runs);
    memcpy(message->bytes, &code, sizeof(code));
    memcpy(message->bytes + sizeof(code), &run, sizeof(run));
    message->size = REPLY_SIZE;
    message->code = is_answer(result) ? STATUS_OK : result.code;
    message->from = call->from;
    message->id = call->forward_id;
    world_schedule(
        call->world, 1000,
        (struct sim_event){.type = WORLD_REPLY, .slot = call->node->slot, .data = message});
    release(call);
}

static void task_done(struct node_task *self, status result, struct kv_snapshot *snapshot)
{
    struct ask_call *call = CONTAINER_OF(self, struct ask_call, proposal.task);
    kv_snapshot_close(snapshot);
    if (is_answer(result) && !call->world->is_over)
        world_committed(call->world, call->node);
    if (call->from != 0)
        reply(call, result);
    else
        settle(call, result);
}

static void forward_done(struct node_forward *self, status result, struct str bytes)
{
    struct ask_call *call = CONTAINER_OF(self, struct ask_call, forward);
    struct cursor in = cursor_of(bytes);
    if (is_ok(result)) {
        result.code = (int32_t)cursor_u32le(&in);
        call->run = &call->world->keyspace->runs[cursor_u64le(&in)];
    }
    settle(call, result);
}

static void read_done(struct node_read *self, status result, struct kv_snapshot *snapshot)
{
    struct ask_call *call = CONTAINER_OF(self, struct ask_call, read);
    if (is_ok(result) && !call->world->is_over) {
        world_committed(call->world, call->node);
        result = evaluate(
            call, &(struct keyspace_context){.view = &snapshot->reader, .arena = &call->arena});
    }
    kv_snapshot_close(snapshot);
    settle(call, result);
}

/* --- the way to the leader --- */

static struct ask_call *call_new(struct world *world, struct world_node *node,
                                 const struct ask *ask)
{
    struct ask_call *call = mem_zalloc(sizeof(*call));
    ASSERT(call != NULL);
    *call =
        (struct ask_call){.next = world->keyspace->open, .world = world, .node = node, .ask = ask};
    world->keyspace->open = call;
    arena_init(&call->arena, allocator_heap(), ARENA_SIZE);
    if (!contender_init(&call->contender, STR("m"), ask->lease, &call->arena))
        ASSERT(false);
    call->contender.revision = ask->number;
    return call;
}

static uint64_t begin_run(struct ask_call *call)
{
    struct world_keyspace *keyspace = call->world->keyspace;
    ASSERT(keyspace->run_count < ASK_RUNS_MAX);
    call->run = &keyspace->runs[keyspace->run_count];
    call->run->ask = call->ask;
    return keyspace->run_count++;
}

static void submit(struct ask_call *call)
{
    static const struct command_operation operation = {"KEYS", apply};
    const struct ask *ask = call->ask;
    uint64_t number = begin_run(call);
    uint32_t others;
    call->proposal =
        (struct proposal){.command = {.operation = &operation, .user = call},
                          .task = {.done = task_done, .arena = &call->arena, .diag = &call->diag}};
    if (ask->kind == ASK_FENCED) /* in either form of fence.h */
        call->proposal.command.lock = (struct keyspace_fence){
            STR("m"), ask->value % 2 == 0 ? call->contender.key : STR(""), ask->number};
    struct node_task *task = proposal_task(&call->proposal);
    task->trace.bytes[0] = 'K';
    memcpy(task->trace.bytes + 1, &number, sizeof(number));
    if (replica_admit(call->node->replica, &others))
        replica_submit(call->node->replica, task);
    else
        task->done(task, (status){STATUS_EXHAUSTED}, NULL);
}

bool world_keyspace_is(struct str bytes)
{
    return bytes.size > 0 && bytes.data[0] == 'K';
}

void world_keyspace_forwarded(struct world *world, struct world_node *node,
                              const struct world_message *message)
{
    struct cursor in = cursor_of((struct str){message->bytes + 1, message->size - 1});
    struct ask_call *call = call_new(world, node, &world->keyspace->asks[cursor_u64le(&in)]);
    call->from = message->from;
    call->forward_id = message->id;
    submit(call);
}

void keyspace_ask(struct world *world, struct world_node *node, struct ask ask)
{
    struct world_keyspace *keyspace = world->keyspace;
    uint64_t number = keyspace->ask_count++;
    uint64_t deadline_ns = clock_of(node) + (1 + keyspace_below(world, 6)) * world->election_ns;
    ASSERT(number < ASKS_MAX);
    ask.value = number + 1;
    ask.sent_ns = keyspace_judge_now(world);
    ask.had_ended = keyspace->model.leases[ask.lease].state > LEASE_LIVES;
    keyspace->asks[number] = ask;
    struct ask_call *call = call_new(world, node, &keyspace->asks[number]);
    if (ask.kind == ASK_LOOK) {
        begin_run(call);
        call->read =
            (struct node_read){.done = read_done, .diag = &call->diag, .deadline_ns = deadline_ns};
        replica_read(node->replica, &call->read);
    } else if (ask.kind >= ASK_EXPIRE || raft_is_ready(replica_raft(node->replica))) {
        submit(call);
    } else {
        call->envelope[0] = 'K';
        memcpy(call->envelope + 1, &number, sizeof(number));
        call->forward = (struct node_forward){.done = forward_done,
                                              .diag = &call->diag,
                                              .bytes = {call->envelope, sizeof(call->envelope)},
                                              .may_repeat = ask.kind == ASK_RENEW,
                                              .deadline_ns = deadline_ns};
        replica_forward(node->replica, &call->forward);
    }
}

/* --- the keeper --- */

/* The entry that the leader has to write, if any. */
static bool find_work(struct world *world, struct keeper *keeper, struct keyspace_context *context,
                      struct ask *out)
{
    struct keyspace_revisions state;
    bool is_due = false;
    if (!is_ok(keyspace_revisions(context->view, NULL, &state)) ||
        !is_ok(keyspace_expiry_is_due(context, &is_due)))
        world_fail(world, "read", "the leases cannot be read");
    if (world->now_ns - keeper->compacted_ns >= world->keyspace->clean_after_ns) {
        keeper->clean_to = keeper->compacted;
        keeper->compacted = state.compacted;
        keeper->compacted_ns = world->now_ns;
    }
    *out = (struct ask){is_due ? ASK_EXPIRE : ASK_CLEAN, .number = keeper->clean_to};
    return is_due || state.cleaned < keeper->clean_to;
}

/* The hub is advanced by a thread of its own, so at times it comes late. */
static void serve_watchers(struct world *world, struct world_node *node,
                           struct keyspace_context *context)
{
    struct watch_hub *hub = &keeper_of(world, node)->hub;
    bool more = false;
    if (hub->watcher_count > 0 && keyspace_below(world, 4) > 0 &&
        !is_ok(watch_hub_advance(hub, context, &more)))
        world_fail(world, "read", "node %u cannot read the changes", node->slot);
    for (size_t i = 0; i < VIEWERS; i++)
        if (world->keyspace->viewers[i].node == node)
            viewer_serve(&world->keyspace->viewers[i], context);
}

static void keep(struct world *world, struct world_node *node)
{
    struct keeper *keeper = keeper_of(world, node);
    struct kv_snapshot *snapshot = NULL;
    struct keyspace_context context = {.arena = &world->keyspace->scratch};
    struct ask work;
    if (!node->up || replica_raft(node->replica) == NULL || node->busy_until_ns > world->now_ns)
        return;
    bool looks = world->now_ns >= keeper->look_ns;
    bool leads = raft_role(replica_raft(node->replica)) == RAFT_LEADER;
    if (looks) {
        keeper->look_ns = world->now_ns + LOOK_MS * MS;
        world_set_clock(world, node);
        context.time = keyspace_timer_read(&keeper->timer, clock_of(node), leads);
    }
    if (!is_ok(replica_snapshot(node->replica, NULL, &snapshot)))
        return;
    context.view = &snapshot->reader;
    serve_watchers(world, node, &context);
    bool writes =
        looks && leads && !keeper->is_writing && find_work(world, keeper, &context, &work);
    kv_snapshot_close(snapshot);
    arena_rewind(context.arena, ARENA_SIZE);
    if (!writes)
        return;
    keeper->is_writing = true;
    keyspace_ask(world, node, work);
    world_round(world, node);
}

void world_keyspace_tick(struct world *world)
{
    (void)keyspace_judge_now(world); /* it sees each jump by itself */
    for (uint32_t i = 0; i < world->nodes; i++)
        keep(world, &world->node[i]);
    for (size_t i = 0; i < VIEWERS; i++)
        viewer_act(world, &world->keyspace->viewers[i]);
    world_schedule(world, TICK_MS * MS, (struct sim_event){.type = WORLD_KEYSPACE});
}

/* --- the run --- */

size_t world_keyspace_open(const struct world *world)
{
    size_t count = 0;
    const struct ask_call *at = world->keyspace == NULL ? NULL : world->keyspace->open;
    for (; at != NULL; at = at->next)
        count++;
    return count;
}

static const char *missing(struct world *world)
{
    struct world_keyspace *keyspace = world->keyspace;
    for (int64_t id = 1; id <= keyspace->last_lease; id++)
        if (keyspace->model.leases[id].state == LEASE_LIVES)
            return "a lease has not ended";
    for (size_t i = 0; i < VIEWERS; i++)
        if (viewer_is_behind(&keyspace->viewers[i]))
            return "a watcher has not caught up";
    return keyspace->open == NULL ? NULL : "a request is not answered";
}

/* The longest lease has three seconds. */
void world_keyspace_finish(struct world *world)
{
    if (world->keyspace == NULL)
        return;
    world->keyspace->is_finishing = true;
    world->client_ns = 1000 * MS;
    for (int round = 0; round < 60 && missing(world) != NULL; round++)
        world_run_for(world, 100 * MS);
    if (missing(world) != NULL)
        world_fail(world, "keys-K9", "%s 6 s after the last request", missing(world));
}

void world_keyspace_create(struct world *world)
{
    struct prng prng;
    prng_init(&prng, world->options->seed ^ UINT64_C(0xc0020d1800000000));
    if (world->jobs != NULL || world->access != NULL || !prng_chance(&prng, 1, 5))
        return; /* none of those in seeds.txt has them */
    struct world_keyspace *keyspace = world->keyspace = mem_zalloc(sizeof(*keyspace));
    ASSERT(keyspace != NULL);
    keyspace->clean_after_ns = prng_chance(&prng, 2, 3) ? 0 : 1000 * MS;
    keyspace->prng = prng;
    keyspace->model.newest = 1;
    arena_init(&keyspace->scratch, allocator_heap(), ARENA_SIZE);
    for (size_t i = 0; i < VIEWERS; i++)
        keyspace->viewers[i].world = world;
    if (world->catalog == NULL)
        world->snapshot_bytes *= 2; /* its entries are larger */
    world_schedule(world, 200 * MS, (struct sim_event){.type = WORLD_KEYSPACE});
}

void world_keyspace_destroy(struct world *world)
{
    struct world_keyspace *keyspace = world->keyspace;
    if (keyspace == NULL)
        return;
    while (keyspace->open != NULL)
        release(keyspace->open);
    for (size_t i = 0; i < VIEWERS; i++)
        viewer_close(&keyspace->viewers[i]);
    for (size_t i = 0; i < COUNTOF(keyspace->keepers); i++)
        keyspace_renewals_clear(&keyspace->keepers[i].renewals, 0);
    arena_deinit(&keyspace->scratch);
    mem_free(keyspace);
}

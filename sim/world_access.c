/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_access.c - the administrator and the users: what they ask, and how it reaches the leader.
 *
 * Envelope: {'A', try u64le, caller as access_caller_encode writes it}; reply: {code u32le, run
 * u64le}. A refusal is a reply, as it is in the API. The trace of an entry is {'A', run u64le}.
 */
#include "sim/world_access_internal.h"

#include <inttypes.h>

enum { REPLY_SIZE = 12, ARENA_SIZE = 8 << 20, RECENT = 48 };

/* --- calls --- */

static void release(struct deed_call *call)
{
    struct deed_call **at = &call->world->access->open;
    while (*at != call)
        at = &(*at)->next;
    *at = call->next;
    arena_deinit(&call->arena);
    mem_free(call);
}

static struct deed_call *call_new(struct world *world, struct world_node *node,
                                  struct deed_try *try)
{
    struct deed_call *call = mem_zalloc(sizeof(*call));
    ASSERT(call != NULL);
    call->world = world;
    call->slot = node->slot;
    call->try = try;
    call->next = world->access->open;
    world->access->open = call;
    arena_init(&call->arena, allocator_heap(), ARENA_SIZE);
    return call;
}

/* --- answers --- */

/* Whether the result comes from the state, and not from a fault. */
static bool is_answer(status result)
{
    enum status_class kind = status_class_of(result.code);
    return kind == CLASS_NONE || kind == CLASS_DENIED || kind == CLASS_NOT_FOUND ||
           kind == CLASS_CONFLICT || kind == CLASS_INVALID;
}

static void settle(struct deed_call *call, status result)
{
    struct world *world = call->world;
    struct deed *deed = call->try->deed;
    uint64_t number = (uint64_t)(call->try - world->access->tries);
    world_trace(world, "%s at %u: try %" PRIu64 " kind %d user %u fact %d=%d key %" PRIu64 ": %s",
                deed_subject(deed->actor), call->slot, number, (int)deed->kind, deed->user,
                (int)deed->fact, deed->value, deed->key, status_name(result.code));
    world_mix(world, (uint64_t)(uint32_t)result.code ^ (number << 32));
    deed->is_unsure = !is_answer(result);
    if (!world->is_over)
        deed_judge_answer(world, call->try, is_answer(result) ? call->run : NULL, result);
    release(call);
}

static void reply(struct deed_call *call, status result)
{
    struct world_message *message = mem_zalloc(sizeof(*message) + REPLY_SIZE);
    ASSERT(message != NULL);
    uint32_t code = (uint32_t)result.code;
    uint64_t run = (uint64_t)(call->run - call->world->access->runs);
    memcpy(message->bytes, &code, sizeof(code));
    memcpy(message->bytes + sizeof(code), &run, sizeof(run));
    message->size = REPLY_SIZE;
    message->code = is_answer(result) ? STATUS_OK : result.code;
    message->from = call->from;
    message->id = call->forward_id;
    world_schedule(call->world, 1000,
                   (struct sim_event){.type = WORLD_REPLY, .slot = call->slot, .data = message});
    release(call);
}

static void task_done(struct node_task *self, status result, struct kv_snapshot *snapshot)
{
    struct deed_call *call = CONTAINER_OF(self, struct deed_call, proposal.task);
    struct world *world = call->world;
    kv_snapshot_close(snapshot);
    if (is_answer(result) && !world->is_over) {
        world_committed(world, &world->node[call->slot]);
        call->run->is_answered = true;
    }
    if (call->run->is_forwarded)
        reply(call, result);
    else
        settle(call, result);
}

static void forward_done(struct node_forward *self, status result, struct str bytes)
{
    struct deed_call *call = CONTAINER_OF(self, struct deed_call, forward);
    struct cursor in = cursor_of(bytes);
    if (is_ok(result)) {
        result.code = (int32_t)cursor_u32le(&in);
        call->run = &call->world->access->runs[cursor_u64le(&in)];
    }
    settle(call, result);
}

static void read_done(struct node_read *self, status result, struct kv_snapshot *snapshot)
{
    struct deed_call *call = CONTAINER_OF(self, struct deed_call, read);
    struct world *world = call->world;
    if (is_ok(result) && !world->is_over) {
        world_committed(world, &world->node[call->slot]);
        result = deed_load(call, snapshot);
        deed_judge_read(world, call, snapshot->meta.applied_index, result);
    }
    world_mix(world, (uint64_t)(uint32_t)result.code);
    kv_snapshot_close(snapshot);
    release(call);
}

/* --- the way to the leader --- */

static void submit(struct world_node *node, struct deed_call *call, bool is_forwarded)
{
    struct world_access *access = call->world->access;
    uint64_t number = access->run_count++;
    uint32_t others;
    ASSERT(number < RUNS_MAX);
    call->run = &access->runs[number];
    *call->run = (struct deed_run){.try = call->try, .is_forwarded = is_forwarded};
    call->proposal =
        (struct proposal){.command = deed_command(call),
                          .task = {.done = task_done, .arena = &call->arena, .diag = &call->diag}};
    struct node_task *task = proposal_task(&call->proposal);
    task->trace.bytes[0] = 'A';
    memcpy(task->trace.bytes + 1, &number, sizeof(number));
    if (replica_admit(node->replica, &others))
        replica_submit(node->replica, task);
    else
        task->done(task, (status){STATUS_EXHAUSTED}, NULL);
}

bool world_access_is(struct str bytes)
{
    return bytes.size > 0 && bytes.data[0] == 'A';
}

void world_access_forwarded(struct world *world, struct world_node *node,
                            const struct world_message *message)
{
    struct cursor in = cursor_of((struct str){message->bytes + 1, message->size - 1});
    struct deed_call *call = call_new(world, node, &world->access->tries[cursor_u64le(&in)]);
    struct str caller = arena_copy(&call->arena, cursor_bytes(&in, cursor_left(&in)));
    if (!is_ok(access_caller_decode(caller, &call->arena, NULL, &call->caller)))
        world_fail(world, "wire", "node %u cannot read the caller of a request", node->slot);
    call->from = message->from;
    call->forward_id = message->id;
    submit(node, call, true);
}

static uint64_t deadline(struct world *world, struct world_node *node)
{
    struct env *env = env_sim_env(node->sim);
    return env->ops->monotonic_ns(env) + world->election_ns +
           prng_below(&world->access->prng, 6 * world->election_ns);
}

static void forward(struct world *world, struct world_node *node, struct deed_call *call)
{
    struct buf bytes;
    buf_init(&bytes, &call->arena, ARENA_SIZE);
    buf_byte(&bytes, 'A');
    buf_u64le(&bytes, (uint64_t)(call->try - world->access->tries));
    access_caller_encode(&call->caller, &bytes);
    call->forward = (struct node_forward){.done = forward_done,
                                          .diag = &call->diag,
                                          .bytes = buf_view(&bytes),
                                          .may_repeat = call->try->deed->key != 0,
                                          .deadline_ns = deadline(world, node)};
    replica_forward(node->replica, &call->forward);
}

static void load(struct world *world, struct world_node *node, struct deed_call *call)
{
    bool is_stale = prng_chance(&world->access->prng, 1, 4);
    call->try->begun = is_stale ? 0 : world->access->model.acked;
    call->read = (struct node_read){.done = read_done,
                                    .diag = &call->diag,
                                    .consistency = is_stale ? NODE_STALE : NODE_LINEARIZABLE,
                                    .deadline_ns = deadline(world, node)};
    replica_read(node->replica, &call->read);
}

static void ask(struct world *world, struct world_node *node, struct deed *deed)
{
    struct world_access *access = world->access;
    struct deed_try *try = &access->tries[access->try_count++];
    *try = (struct deed_try){.deed = deed, .begun = world->next_index - 1};
    struct deed_call *call = call_new(world, node, try);
    deed->is_unsure = false;
    deed_identify(call);
    if (deed->kind == DEED_LOAD)
        load(world, node, call);
    else if (raft_is_ready(replica_raft(node->replica)) && prng_chance(&access->prng, 3, 4))
        submit(node, call, false);
    else
        forward(world, node, call);
}

/* --- what they ask --- */

static struct deed *deed_new(struct world_access *access, struct deed deed)
{
    access->deeds[access->deed_count] = deed;
    return &access->deeds[access->deed_count++];
}

/* Mostly a fact gets the value that lets the user commit. Otherwise few commits would pass. */
static struct deed *draw_change(struct world_access *access, uint32_t user)
{
    struct deed deed = {.kind = DEED_SET, .actor = ADMINISTRATOR, .user = user};
    for (int draws = 0; draws < 4; draws++) {
        deed.fact = FACT_ROLE_GRANTED + (uint32_t)prng_below(&access->prng, FACTS - FACT_ON - 1);
        if (deed.fact == FACT_TOKEN && user == USER_OF_PROVIDER)
            deed.fact = FACT_GRANTED;
        deed.value = prng_chance(&access->prng, 3, 4) == (deed.fact < FACT_FORBIDDEN);
        if (deed.value != deed_fact_holds(&access->model, deed.fact, user))
            break;
    }
    bool is_on = deed_fact_holds(&access->model, FACT_ON, 0);
    if (prng_chance(&access->prng, 1, is_on ? 50 : 3)) {
        deed.fact = FACT_ON;
        deed.value = !is_on;
    }
    deed.rebuilds = deed.fact == FACT_GRANTED && !deed.value && prng_chance(&access->prng, 1, 2);
    return deed_new(access, deed);
}

/* A commit with a key is repeated if its outcome is unknown. At times one that was answered is
 * repeated too, as if its answer had been lost on the way to the client. */
static struct deed *draw_commit(struct world_access *access, uint32_t user)
{
    bool has_lost_answer = prng_chance(&access->prng, 1, 4);
    size_t oldest = access->deed_count - (size_t)u64_min(access->deed_count, RECENT);
    for (size_t i = access->deed_count; i-- > oldest;) {
        struct deed *deed = &access->deeds[i];
        if (deed->key != 0 && deed->user == user && (deed->is_unsure || has_lost_answer))
            return deed;
    }
    uint64_t key = prng_chance(&access->prng, 1, 2) ? access->deed_count + 1 : 0;
    struct deed deed = {.kind = DEED_COMMIT, .way = WAY_TABLE, .user = user, .key = key};
    if (prng_chance(&access->prng, 1, 2))
        deed.way = (enum deed_way)prng_below(&access->prng, WAY_VIEW + 1);
    deed.actor = deed_is_work(&deed) ? ADMINISTRATOR : user;
    return deed_new(access, deed);
}

static struct deed *draw_use(struct world_access *access, uint32_t user)
{
    uint64_t what = prng_below(&access->prng, 16);
    struct deed deed = {
        .kind = DEED_LOAD, .way = what == 1 ? WAY_VIEW : WAY_TABLE, .actor = user, .user = user};
    if (what >= 6)
        return draw_commit(access, user);
    if (what == 0) { /* the user tries to join the role by itself */
        deed.kind = DEED_SET;
        deed.fact = FACT_MEMBER;
        deed.value = true;
    }
    return deed_new(access, deed);
}

/* The first three facts are made one after the other. NULL: they hold. */
static struct deed *draw_setup(struct world_access *access)
{
    struct deed deed = {.kind = DEED_SET, .actor = ADMINISTRATOR, .value = true};
    for (deed.fact = FACT_PREPARED; deed.fact <= FACT_ROLE; deed.fact++)
        if (!deed_fact_holds(&access->model, deed.fact, 0))
            return deed_new(access, deed);
    return NULL;
}

bool world_access_wants_turn(struct world *world)
{
    struct world_access *access = world->access;
    return access != NULL && access->try_count + 2 <= TRIES_MAX && prng_chance(&access->prng, 1, 2);
}

void world_access_turn(struct world *world, struct world_node *node)
{
    struct world_access *access = world->access;
    uint32_t user = (uint32_t)prng_below(&access->prng, USERS);
    struct deed *setup = draw_setup(access);
    if (setup != NULL) {
        ask(world, node, setup);
    } else if (prng_chance(&access->prng, 2, 3)) {
        ask(world, node, draw_use(access, user));
    } else {
        ask(world, node, draw_change(access, user));
        if (prng_chance(&access->prng, 1, 2)) /* the user comes while the change is in flight */
            ask(world, node, draw_use(access, user));
    }
}

/* --- the run --- */

size_t world_access_open(const struct world *world)
{
    size_t count = 0;
    const struct deed_call *at = world->access == NULL ? NULL : world->access->open;
    for (; at != NULL; at = at->next)
        count++;
    return count;
}

/* Runs with workers get no users: the zoo finds the bugs of src/state/jobs in them, by their
 * seeds. */
void world_access_create(struct world *world)
{
    struct prng prng;
    prng_init(&prng, world->options->seed ^ UINT64_C(0xacce551900000000));
    if (world->jobs != NULL || !prng_chance(&prng, 1, 5)) /* none of those in seeds.txt */
        return;
    struct world_access *access = world->access = mem_zalloc(sizeof(*access));
    ASSERT(access != NULL);
    access->audit = (struct audit_options){prng_chance(&prng, 1, 2) ? 8 : 1000, deed_hash};
    access->prng = prng;
    memset(access->model.hash, '0', sizeof(access->model.hash));
    if (world->catalog == NULL)
        world->snapshot_bytes *= 4; /* its entries are larger */
}

void world_access_destroy(struct world *world)
{
    while (world->access != NULL && world->access->open != NULL)
        release(world->access->open);
    mem_free(world->access);
}

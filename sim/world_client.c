/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_client.c - clients of the cluster: registers, and a list that must have every append once.
 *
 * A write runs as a task where the leader is and is forwarded from elsewhere; what the leader's
 * part answers comes back as bytes. A read is a linearizable read of whichever node is asked. What
 * is called "unknown" may happen later or never; appends of unknown outcome are tried again with
 * the same key, as a client with an idempotency key does.
 */
#include "sim/world.h"
#include "sim/world_access.h"
#include "sim/world_catalog.h"
#include "sim/world_delta.h"
#include "sim/world_hive.h"
#include "sim/world_jobs.h"
#include "sim/world_keyspace.h"
#include "sim/world_points.h"
#include "sim/world_removal.h"
#include "sim/world_standby.h"
#include "sim/world_streams.h"

#include <inttypes.h>

enum { LIST_MAX = 1 << 20 };

static struct str register_key(const uint64_t *key)
{
    return (struct str){(const char *)key, sizeof(*key)};
}

static const uint64_t list_key = UINT64_C(0x7473696c00000000);

static uint64_t number_in(struct str value)
{
    uint64_t number = 0;
    memcpy(&number, value.data, value.size < sizeof(number) ? value.size : sizeof(number));
    return number;
}

/* --- on the leader --- */

static status evaluate_append(struct world_operation *operation, struct kv_batch *batch,
                              struct diag *diag)
{
    struct str list = STR("");
    bool found;
    TRY(kv_get(kv_batch_reader(batch), register_key(&list_key), diag, &list, &found));
    for (size_t i = 0; found && i + 8 <= list.size; i += 8)
        if (number_in((struct str){list.data + i, 8}) == operation->value)
            return OK;
    struct buf buf;
    buf_init(&buf, &operation->arena, LIST_MAX);
    if (found)
        buf_str(&buf, list);
    buf_append(&buf, &operation->value, 8);
    TRY(buf_finish(&buf, "list", diag));
    return kv_put(batch, register_key(&list_key), buf_view(&buf), diag);
}

static status apply(struct command *command, struct command_context *context)
{
    struct world_operation *operation = command->user;
    struct kv_batch *batch = context->catalog.batch;
    struct diag *diag = context->catalog.diag;
    struct str value = STR("");
    bool found;
    operation->mismatch = false;
    if (operation->kind == WORLD_STREAMS)
        return world_streams_apply(command, context);
    if (operation->kind == WORLD_DELTA)
        return world_delta_apply(command, context);
    if (operation->kind == WORLD_REMOVAL)
        return world_removal_apply(command, context);
    if (operation->kind == WORLD_HIVE)
        return world_hive_apply(command, context);
    if (operation->kind == WORLD_POINTS)
        return world_points_apply(command, context);
    if (operation->kind == WORLD_STANDBY)
        return world_standby_apply(command, context);
    if (operation->kind > WORLD_APPEND)
        return world_jobs_apply(operation, &context->jobs);
    if (operation->kind == WORLD_APPEND)
        return evaluate_append(operation, batch, diag);
    TRY(kv_get(kv_batch_reader(batch), register_key(&operation->key), diag, &value, &found));
    uint64_t now = found ? number_in(value) : 0;
    /* A refusal writes nothing: a leader that was deposed and does not know it must not give it. */
    if (operation->kind == WORLD_CAS && now != operation->expected) {
        operation->mismatch = true;
        return OK;
    }
    struct str written = {(const char *)&operation->value, sizeof(operation->value)};
    return kv_put(batch, register_key(&operation->key), written, diag);
}

static const struct command_operation client_write = {"CLIENT_WRITE", apply};

/* --- answers --- */

static void release(struct world_operation *operation)
{
    struct world_operation **at = &operation->world->open;
    while (*at != operation)
        at = &(*at)->next;
    *at = operation->next;
    arena_deinit(&operation->arena);
    mem_free(operation);
}

static enum lin_outcome outcome_of(status result, bool mismatch)
{
    if (is_ok(result))
        return mismatch ? LIN_MISMATCH : LIN_OK;
    return status_class_of(result.code) == CLASS_UNKNOWN ? LIN_UNKNOWN : LIN_FAIL;
}

static void settle_append(struct world_operation *operation, status result)
{
    struct world *world = operation->world;
    struct world_append *append = &world->appends[operation->history];
    append->tried = false;
    if (!is_ok(result))
        return;
    append->acked = true;
    world->acked_writes++;
}

/* The client has its answer. */
static void settle(struct world_operation *operation, status result)
{
    struct world *world = operation->world;
    enum lin_outcome outcome = outcome_of(result, operation->mismatch);
    world_trace(world, "client at %u: kind %d key %" PRIu64 " value %" PRIu64 ": %s%s",
                operation->slot, (int)operation->kind, operation->key, operation->value,
                status_name(result.code), operation->mismatch ? " mismatch" : "");
    world_mix(world, (uint64_t)(uint32_t)result.code ^ (operation->value << 32));
    if (outcome == LIN_UNKNOWN && operation->kind != WORLD_GET)
        world->result->rare[SIM_RARE_WORLD_UNKNOWN]++;
    if (result.code == STATUS_EXHAUSTED)
        world->result->rare[SIM_RARE_WORLD_EXHAUSTED]++;
    if (outcome == LIN_MISMATCH)
        world->result->rare[SIM_RARE_WORLD_MISMATCH]++;
    if (operation->kind > WORLD_APPEND) {
        if (!world->is_over && operation->kind == WORLD_STREAMS)
            world_streams_settled(operation, result);
        else if (!world->is_over && operation->kind == WORLD_DELTA)
            world_delta_settled(operation, result);
        else if (!world->is_over && operation->kind == WORLD_REMOVAL)
            world_removal_settled(operation, result);
        else if (!world->is_over && operation->kind == WORLD_HIVE)
            world_hive_settled(operation, result);
        else if (!world->is_over && operation->kind == WORLD_STANDBY)
            world_standby_settled(operation, result);
        else if (!world->is_over && operation->kind != WORLD_POINTS)
            world_jobs_settled(operation, result);
    } else if (operation->kind == WORLD_APPEND) {
        settle_append(operation, result);
    } else {
        struct lin_operation *done = &world->history[operation->history];
        done->value = operation->value;
        done->outcome = outcome;
        done->end_ns = ++world->instant;
        if (outcome == LIN_OK && operation->kind != WORLD_GET)
            world->acked_writes++;
    }
    release(operation);
}

/* The leader's part of a forwarded request goes back from an event of its own. */
static void reply(struct world_operation *operation, status result)
{
    struct world *world = operation->world;
    size_t answer_size = operation->answer_count * sizeof(operation->answer[0]);
    struct world_message *message = mem_zalloc(sizeof(*message) + 1 + answer_size);
    ASSERT(message != NULL);
    message->size = 1 + answer_size;
    message->bytes[0] = operation->mismatch ? 1 : 0;
    memcpy(message->bytes + 1, operation->answer, answer_size);
    message->code = result.code;
    message->from = operation->from;
    message->id = operation->forward_id;
    world_schedule(
        world, 1000,
        (struct sim_event){.type = WORLD_REPLY, .slot = operation->slot, .data = message});
    release(operation);
}

static void task_done(struct node_task *self, status result, struct kv_snapshot *snapshot)
{
    struct world_operation *operation = CONTAINER_OF(self, struct world_operation, proposal.task);
    kv_snapshot_close(snapshot);
    if (operation->kind == WORLD_JOBS_SPEAK && is_ok(result))
        operation->answer[operation->answer_count++] = self->term;
    if (operation->kind > WORLD_APPEND && !operation->world->is_over)
        world_committed(operation->world, &operation->world->node[operation->slot]);
    if (operation->is_server)
        reply(operation, result);
    else
        settle(operation, result);
}

uint64_t world_get(struct world *world, struct kv_snapshot *snapshot, uint64_t key)
{
    struct str value = STR("");
    bool found;
    if (!is_ok(kv_get(&snapshot->reader, register_key(&key), NULL, &value, &found)))
        world_fail(world, "read", "a snapshot cannot be read");
    return found ? number_in(value) : 0;
}

static void read_done(struct node_read *self, status result, struct kv_snapshot *snapshot)
{
    struct world_operation *operation = CONTAINER_OF(self, struct world_operation, read);
    struct world *world = operation->world;
    if (is_ok(result)) {
        const struct raft *raft = replica_raft(world->node[operation->slot].replica);
        if (raft != NULL && raft_role(raft) != RAFT_LEADER)
            world->result->rare[SIM_RARE_WORLD_FOLLOWER_READ]++;
        operation->value = world_get(world, snapshot, operation->key);
    }
    kv_snapshot_close(snapshot);
    settle(operation, result);
}

static void forward_done(struct node_forward *self, status result, struct str bytes)
{
    struct world_operation *operation = CONTAINER_OF(self, struct world_operation, forward);
    operation->mismatch = is_ok(result) && bytes.size > 0 && bytes.data[0] != 0;
    operation->answer_count = bytes.size / sizeof(operation->answer[0]);
    ASSERT(operation->answer_count <= WORLD_ANSWER_MAX);
    if (operation->answer_count > 0)
        memcpy(operation->answer, bytes.data + 1, bytes.size - 1);
    settle(operation, result);
}

/* --- questions --- */

static struct world_operation *operation_new(struct world *world, struct world_node *node)
{
    struct world_operation *operation = mem_zalloc(sizeof(*operation));
    ASSERT(operation != NULL);
    operation->world = world;
    operation->slot = node->slot;
    operation->next = world->open;
    world->open = operation;
    arena_init(&operation->arena, allocator_heap(), 8 << 20);
    operation->proposal = (struct proposal){
        .command = {.operation = &client_write, .user = operation},
        .task = {.done = task_done, .arena = &operation->arena, .diag = &operation->diag}};
    operation->read = (struct node_read){.done = read_done, .diag = &operation->diag};
    operation->forward = (struct node_forward){.done = forward_done, .diag = &operation->diag};
    return operation;
}

static void submit(struct world *world, struct world_node *node, struct world_operation *operation)
{
    struct node_task *task = proposal_task(&operation->proposal);
    uint32_t others;
    (void)world;
    operation->proposal.command.fence = world_jobs_fence(operation);
    if (operation->kind == WORLD_STREAMS)
        world_streams_prepare(operation);
    if (operation->kind == WORLD_HIVE)
        world_hive_prepare(operation);
    if (operation->kind == WORLD_STANDBY)
        world_standby_prepare(operation);
    if (replica_admit(node->replica, &others))
        replica_submit(node->replica, task);
    else
        task->done(task, (status){STATUS_EXHAUSTED}, NULL);
}

void world_forwarded(struct world *world, struct world_node *node,
                     const struct world_message *message)
{
    uint64_t words[4];
    if (world_catalog_is((struct str){message->bytes, message->size})) {
        world_catalog_forwarded(world, node, message);
        return;
    }
    if (world_access_is((struct str){message->bytes, message->size})) {
        world_access_forwarded(world, node, message);
        return;
    }
    if (world_keyspace_is((struct str){message->bytes, message->size})) {
        world_keyspace_forwarded(world, node, message);
        return;
    }
    ASSERT(message->size == sizeof(words));
    struct world_operation *operation = operation_new(world, node);
    memcpy(words, message->bytes, sizeof(words));
    operation->kind = (enum world_kind)words[0];
    operation->key = words[1];
    operation->value = words[2];
    operation->expected = words[3];
    operation->is_server = true;
    operation->from = message->from;
    operation->forward_id = message->id;
    submit(world, node, operation);
}

static void send_write(struct world *world, struct world_node *node,
                       struct world_operation *operation)
{
    const struct raft *raft = replica_raft(node->replica);
    if (raft != NULL && raft_is_ready(raft) && world_chance(world, 3, 4)) {
        submit(world, node, operation);
        return;
    }
    uint64_t words[4] = {(uint64_t)operation->kind, operation->key, operation->value,
                         operation->expected};
    memcpy(operation->bytes, words, sizeof(words));
    operation->forward.bytes = (struct str){operation->bytes, sizeof(words)};
    struct env *env = env_sim_env(node->sim);
    operation->forward.deadline_ns =
        env->ops->monotonic_ns(env) + world_delay(world, 4 * world->election_ns);
    world->result->rare[SIM_RARE_WORLD_FORWARDED]++;
    replica_forward(node->replica, &operation->forward);
}

void world_ask(struct world *world, struct world_node *node, enum world_kind kind, uint64_t key,
               uint64_t value, uint64_t expected)
{
    struct world_operation *operation = operation_new(world, node);
    operation->kind = kind;
    operation->key = key;
    operation->value = value;
    operation->expected = expected;
    send_write(world, node, operation);
}

static void record(struct world *world, struct world_operation *operation)
{
    operation->history = world->history_count++;
    world->history[operation->history] =
        (struct lin_operation){.client = operation->slot,
                               .key = operation->key,
                               .value = operation->value,
                               .expected = operation->expected,
                               .start_ns = ++world->instant,
                               .kind = operation->kind == WORLD_PUT   ? LIN_PUT
                                       : operation->kind == WORLD_CAS ? LIN_CAS
                                                                      : LIN_GET,
                               .outcome = LIN_UNKNOWN};
}

/* What a client believes to be in the register, mostly. */
static uint64_t guess(struct world *world, uint64_t key)
{
    for (size_t i = world->history_count; i-- > 0;)
        if (world->history[i].key == key && world->history[i].outcome == LIN_OK)
            return world->history[i].value;
    return 0;
}

static void use_register(struct world *world, struct world_node *node, enum world_kind kind)
{
    if (world->history_count == WORLD_OPERATIONS_MAX)
        return;
    struct world_operation *operation = operation_new(world, node);
    operation->kind = kind;
    operation->key = 1 + prng_below(&world->prng, WORLD_KEYS);
    if (kind != WORLD_GET)
        operation->value = ++world->next_value;
    if (kind == WORLD_CAS)
        operation->expected = guess(world, operation->key);
    record(world, operation);
    if (kind == WORLD_GET)
        replica_read(node->replica, &operation->read);
    else
        send_write(world, node, operation);
}

static void append_to_list(struct world *world, struct world_node *node)
{
    size_t at = world->append_count;
    for (size_t i = 0; i < world->append_count; i++)
        if (!world->appends[i].acked && !world->appends[i].tried && world_chance(world, 1, 2))
            at = i;
    if (at == WORLD_OPERATIONS_MAX)
        return;
    if (at == world->append_count)
        world->appends[world->append_count++].id = ++world->next_value;
    else
        world->result->rare[SIM_RARE_WORLD_RETRIED]++;
    struct world_operation *operation = operation_new(world, node);
    operation->kind = WORLD_APPEND;
    operation->value = world->appends[at].id;
    operation->history = at;
    operation->forward.may_repeat = true;
    world->appends[at].tried = true;
    send_write(world, node, operation);
}

bool world_put_at(struct world *world, struct world_node *node)
{
    if (!node->up || replica_raft(node->replica) == NULL)
        return false;
    use_register(world, node, WORLD_PUT);
    return true;
}

void world_client_turn(struct world *world)
{
    struct world_node *node = &world->node[prng_below(&world->prng, world->nodes)];
    uint64_t what = prng_below(&world->prng, 10);
    bool is_idle = world_open_operations(world) < world->clients;
    if (is_idle && node->up && replica_raft(node->replica) != NULL &&
        node->busy_until_ns <= world->now_ns) {
        if (world->jobs != NULL && (world_jobs_only(world) || world_chance(world, 1, 2)))
            world_jobs_turn(world, node);
        else if (world_streams_wants_turn(world))
            world_streams_turn(world, node);
        else if (world_delta_wants_turn(world))
            world_delta_turn(world, node);
        else if (world_removal_wants_turn(world))
            world_removal_turn(world, node);
        else if (world_hive_wants_turn(world))
            world_hive_turn(world, node);
        else if (world_points_wants_turn(world))
            world_points_turn(world, node);
        else if (world_standby_wants_turn(world))
            world_standby_turn(world, node);
        else if (world_access_wants_turn(world))
            world_access_turn(world, node);
        else if (world_keyspace_wants_turn(world))
            world_keyspace_turn(world, node);
        else if (world->catalog != NULL && world_chance(world, 1, 2))
            world_catalog_turn(world, node);
        else if (what < 2)
            append_to_list(world, node);
        else
            use_register(world, node, what < 5 ? WORLD_GET : what < 8 ? WORLD_PUT : WORLD_CAS);
        world_round(world, node);
    }
    world_schedule(world, world_delay(world, world->client_ns),
                   (struct sim_event){.type = WORLD_CLIENT});
}

/* --- the list --- */

static size_t times_in(struct str list, uint64_t id)
{
    size_t times = 0;
    for (size_t i = 0; i + 8 <= list.size; i += 8)
        times += number_in((struct str){list.data + i, 8}) == id;
    return times;
}

void world_check_list(struct world *world, struct world_node *node)
{
    struct kv_snapshot *snapshot;
    struct str list = STR("");
    bool found;
    if (!is_ok(replica_snapshot(node->replica, NULL, &snapshot)) ||
        !is_ok(kv_get(&snapshot->reader, register_key(&list_key), NULL, &list, &found)))
        world_fail(world, "read", "node %u cannot be read", node->slot);
    for (size_t i = 0; i < world->append_count; i++) {
        size_t times = found ? times_in(list, world->appends[i].id) : 0;
        if (times > 1 || (times == 0 && world->appends[i].acked))
            world_fail(world, "exactly-once", "append %" PRIu64 " is %zu times in the list%s",
                       world->appends[i].id, times,
                       world->appends[i].acked ? ", and was acknowledged" : "");
    }
    kv_snapshot_close(snapshot);
}

size_t world_open_operations(const struct world *world)
{
    size_t count = 0;
    for (const struct world_operation *at = world->open; at != NULL; at = at->next)
        count++;
    count += world_access_open(world) + world_keyspace_open(world);
    return count + (world->catalog == NULL ? 0 : world_catalog_open(world));
}

void world_free_operations(struct world *world)
{
    while (world->open != NULL)
        release(world->open);
}

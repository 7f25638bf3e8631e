/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_run.c - one run of the world simulator: events in true time, the trace and its hash, the
 * judgement of what clients saw.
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
#include <stdarg.h>
#include <stdio.h>

void world_mix(struct world *world, uint64_t value)
{
    world->hash = (world->hash ^ value) * UINT64_C(0x9e3779b97f4a7c15);
    world->hash ^= world->hash >> 29;
}

bool world_chance(struct world *world, uint32_t share, uint32_t of)
{
    return share != 0 && prng_below(&world->prng, of) < share;
}

uint64_t world_delay(struct world *world, uint64_t mean_ns)
{
    uint64_t spread = mean_ns == 0 ? 0 : prng_below(&world->prng, mean_ns * 3 / 2 + 1);
    return mean_ns / 4 + (world_chance(world, 1, 20) ? spread * 5 : spread);
}

void world_trace(struct world *world, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    sim_trace(world->options, world->now_ns, format, arguments);
    va_end(arguments);
}

void world_fail(struct world *world, const char *invariant, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    sim_fail(world->result, invariant, format, arguments);
    va_end(arguments);
    world_trace(world, "VIOLATED %s: %s", invariant, world->result->failure);
    longjmp(world->failed, 1);
}

static void emit(struct log *self, const struct log_event *event)
{
    struct world *world = CONTAINER_OF(self, struct world, log);
    char why[200] = "";
    for (size_t i = 0; i < event->field_count; i++)
        if (event->fields[i].kind == LOG_KIND_STR && event->fields[i].value.str.size > 0)
            (void)snprintf(why, sizeof(why), " %s=%.*s", event->fields[i].key,
                           STR_ARG(event->fields[i].value.str));
    world_trace(world, "log %s%s", event->name, why);
    if (str_is(str_from(event->name), "raft.role.changed") && str_is(str_from(why), " role=leader"))
        world->result->rare[SIM_RARE_WORLD_LEADER]++;
}

void world_schedule(struct world *world, uint64_t delay_ns, struct sim_event event)
{
    event.time_ns = world->now_ns + delay_ns;
    event.life = world->node[event.slot].life;
    sim_queue_push(&world->queue, event);
}

/* Nodes that wait tell every node of the cluster. */
static void hello(struct world *world)
{
    for (uint32_t i = 0; i < world->nodes; i++) {
        struct world_node *fresh = &world->node[i];
        if (!fresh->up || replica_has_cluster(fresh->replica))
            continue;
        for (uint32_t k = 0; k < world->nodes; k++) {
            struct world_node *node = &world->node[k];
            if (k == i || !node->up || !replica_has_cluster(node->replica) ||
                world->links[i][k].cut || world->links[k][i].cut)
                continue;
            world_greet(world, node, fresh);
            world_round(world, node);
        }
    }
    world_schedule(world, 200 * MS, (struct sim_event){.type = WORLD_HELLO});
}

static void of_world(struct world *world, const struct sim_event *event)
{
    struct world_node *node = &world->node[event->slot];
    switch ((enum world_event_type)event->type) {
    case WORLD_RESTART:
        if (!node->up)
            world_start(world, node, false);
        break;
    case WORLD_STOP: world_restart(world, node); break;
    case WORLD_HELLO: hello(world); break;
    case WORLD_CLIENT: world_client_turn(world); break;
    case WORLD_KEYSPACE: world_keyspace_tick(world); break;
    case WORLD_NEMESIS: world_nemesis(world); break;
    case WORLD_HEAL: world_heal(world); break;
    case WORLD_WAKE:
    case WORLD_MESSAGE:
    case WORLD_LOG_BEGIN:
    case WORLD_LOG_DONE:
    case WORLD_SNAPSHOT:
    case WORLD_FETCH_TICK:
    case WORLD_RESTORED:
    case WORLD_LOG_READ:
    case WORLD_FORWARDED:
    case WORLD_REPLY:
    case WORLD_CONNECTED:
    case WORLD_LOST: break;
    }
}

/* False: the event was put off, and its data lives on. */
static bool handle(struct world *world, struct sim_event *event)
{
    struct world_node *node = &world->node[event->slot];
    world->result->events++;
    world_mix(world, event->time_ns ^ ((uint64_t)event->type << 56) ^ event->slot);
    if (event->type >= WORLD_RESTART) {
        bool is_of_life = event->type == WORLD_RESTART || event->type == WORLD_STOP;
        if (!is_of_life || event->life == node->life)
            of_world(world, event);
        return true;
    }
    if (!node->up || (event->type != WORLD_MESSAGE && event->life != node->life))
        return true;
    if (node->busy_until_ns > world->now_ns) {
        sim_queue_put_off(&world->queue, *event, node->busy_until_ns);
        return false;
    }
    world_event(world, event);
    return true;
}

void world_run_for(struct world *world, uint64_t duration_ns)
{
    uint64_t until_ns = world->now_ns + duration_ns;
    while (world->queue.count > 0 && world->queue.heap[0].time_ns <= until_ns) {
        struct sim_event event = sim_queue_pop(&world->queue);
        world->now_ns = event.time_ns;
        world->current = event.data;
        if (handle(world, &event))
            mem_free(event.data);
        world->current = NULL;
    }
    world->now_ns = until_ns;
}

static uint64_t between(struct world *world, uint64_t low, uint64_t high)
{
    return low + prng_below(&world->prng, high - low + 1);
}

static void draw(struct world *world)
{
    static const uint32_t sizes[] = {1, 3, 3, 3, 3, 5};
    world->nodes = sizes[prng_below(&world->prng, COUNTOF(sizes))];
    world->election_ns = between(world, 150, 400) * MS;
    world->lease_ns = world_chance(world, 1, 3) ? world->election_ns * 7 / 10 : 0;
    world->latency_ns = between(world, 20, 5000) * (MS / 1000);
    world->disk_ns = between(world, 50, world_chance(world, 1, 2) ? 500 : 10000) * (MS / 1000);
    world->restore_ns = between(world, 1, world_chance(world, 1, 2) ? 20 : 1000) * MS;
    world->retain_entries = world_chance(world, 1, 2) ? 0 : (uint32_t)between(world, 70, 150);
    world->client_ns = between(world, 5, 40) * MS;
    world->nemesis_ns = between(world, 200, 1500) * MS;
    world->snapshot_bytes = between(world, 500, world_chance(world, 1, 2) ? 4000 : 40000);
    world->clients = between(world, 2, 8);
    if (world_chance(world, 2, 3)) {
        world_catalog_create(world);
        world->snapshot_bytes *= 4; /* its entries are larger */
    }
    world->loss = world_chance(world, 1, 2) ? 0 : (uint32_t)between(world, 1, 30);
    world->chunk_damage = world_chance(world, 1, 2) ? 0 : 50;
    world->queue_max = world_chance(world, 3, 4) ? 0 : (uint32_t)between(world, 1, 3);
    for (size_t i = 0; i < COUNTOF(world->weights); i++)
        world->weights[i] = world_chance(world, 1, 2) ? 0 : (uint32_t)between(world, 1, 10);
}

static void begin(struct world *world)
{
    world_version_draw(world);
    uint64_t drift_ppm = world_chance(world, 1, 2) ? 0 : 900; /* leases bear 1,000 */
    for (uint32_t i = 0; i < world->nodes; i++) {
        struct world_node *node = &world->node[i];
        node->host.ops = &world_host_ops;
        node->world = world;
        node->slot = i;
        node->clock_ahead_ns = prng_below(&world->prng, 10000 * MS);
        node->drift_ppm = prng_below(&world->prng, drift_ppm + 1);
        node->wall_offset_ns = (int64_t)prng_below(&world->prng, 2000 * MS);
        node->sim = env_sim_create(prng_u64(&world->prng));
        (void)snprintf(node->name, sizeof(node->name), "n%hhu", (uint8_t)(i + 1));
        (void)snprintf(node->address, sizeof(node->address), "h%u:1", i + 1);
        world_start(world, node, i == 0);
    }
    world_schedule(world, MS, (struct sim_event){.type = WORLD_HELLO});
    world_schedule(world, 200 * MS, (struct sim_event){.type = WORLD_CLIENT});
    world_run_for(world, 3000 * MS); /* the cluster comes together */
    world_schedule(world, world->nemesis_ns, (struct sim_event){.type = WORLD_NEMESIS});
}

static void judge(struct world *world)
{
    struct lin_report report;
    enum lin_verdict verdict = lin_check(world->history, world->history_count, 0, &report);
    if (verdict == LIN_UNDECIDED) {
        world->result->undecided++;
        world_trace(world, "the history is too hard to judge");
    }
    if (verdict != LIN_VIOLATED)
        return;
    const struct lin_operation *operation = &world->history[report.operation];
    world_fail(world, "linearizability",
               "key %" PRIu64 ": nothing explains the operation of kind %d with value %" PRIu64
               " from %" PRIu64 " to %" PRIu64,
               report.key, (int)operation->kind, operation->value, operation->start_ns,
               operation->end_ns);
}

static void play(struct world *world)
{
    begin(world);
    world_run_for(world, between(world, 1000, 8000) * MS);
    world_live(world);
    world_jobs_finish(world);
    world_streams_finish(world);
    world_delta_finish(world);
    world_hive_finish(world);
    world_points_finish(world);
    world_standby_finish(world);
    world_keyspace_finish(world);
    judge(world);
}

static void end(struct world *world)
{
    world->is_over = true;
    world->result->trace_hash = world->hash;
    world->result->virtual_ns = world->now_ns;
    for (uint32_t i = 0; i < world->nodes; i++) {
        struct world_node *node = &world->node[i];
        if (node->up && !world->result->failed)
            world_crash(world, node, true);
        else
            fetch_destroy(node->fetch);
        world_wal_forget(node);
        env_sim_destroy(node->sim);
    }
    for (size_t i = 0; i < world->queue.count; i++)
        mem_free(world->queue.heap[i].data);
    mem_free(world->current);
    world_free_operations(world);
    world_catalog_destroy(world);
    world_jobs_destroy(world);
    world_streams_destroy(world);
    world_delta_destroy(world);
    world_removal_destroy(world);
    world_hive_destroy(world);
    world_points_destroy(world);
    world_standby_destroy(world);
    world_access_destroy(world);
    world_keyspace_destroy(world);
    sim_queue_deinit(&world->queue);
    metrics_destroy(world->metrics);
    mem_free(world);
}

void world_sim_run(const struct sim_options *options, struct sim_result *out)
{
    struct world *world = mem_zalloc(sizeof(*world));
    ASSERT(world != NULL);
    *out = (struct sim_result){0};
    world->options = options;
    world->next_index = 1;
    world->result = out;
    world->log = (struct log){.emit = emit, .threshold = LOG_INFO};
    prng_init(&world->prng, options->seed);
    if (!is_ok(metrics_create(NULL, &world->metrics)))
        ASSERT(false);
    if (setjmp(world->failed) == 0) {
        draw(world);
        world_jobs_create(world);
        world_access_create(world);
        world_keyspace_create(world);
        world_streams_create(world);
        world_delta_create(world);
        world_removal_create(world);
        world_hive_create(world);
        world_points_create(world);
        world_standby_create(world);
        if ((world->keyspace != NULL || !options->only_keys) &&
            (world->hive != NULL || !options->only_hive) &&
            (world->points != NULL || !options->only_points) &&
            (world->standby != NULL || !options->only_standby))
            play(world);
    }
    end(world);
}

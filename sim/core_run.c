/* SPDX-License-Identifier: Apache-2.0 */
/*
 * core_run.c - one run of the core simulator: the heap of events, the trace and its hash, the end.
 *
 * Events are ordered by true time, then by when they were scheduled. A busy node (paused, or
 * installing a snapshot) gets its events when it is free again, in their order.
 */
#include "sim/core.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

void core_mix(struct core *core, uint64_t value)
{
    core->hash = (core->hash ^ value) * UINT64_C(0x9e3779b97f4a7c15);
    core->hash ^= core->hash >> 29;
}

bool core_chance(struct core *core, uint32_t share, uint32_t of)
{
    return share != 0 && prng_below(&core->prng, of) < share;
}

/* Whole numbers only: a library's logarithm may differ between machines. The sum of shifted
 * halves has the exponential's shape, and its mean. */
uint64_t core_exponential(struct core *core, uint64_t mean_ns)
{
    if (mean_ns == 0)
        return 0;
    uint64_t bits = prng_u64(&core->prng);
    uint64_t halves = (uint64_t)__builtin_ctzll(bits | (UINT64_C(1) << 20));
    uint64_t part = prng_below(&core->prng, mean_ns);
    return (halves * mean_ns * 7 + part * 7) / 10;
}

void core_rare(struct core *core, enum sim_rare rare)
{
    core->result->rare[rare]++;
}

void *core_memory(struct core *core, size_t size)
{
    void *memory = arena_zalloc(&core->arena, size);
    ASSERT(memory != NULL);
    return memory;
}

void core_trace(struct core *core, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    sim_trace(core->options, core->now_ns, format, arguments);
    va_end(arguments);
}

void core_fail(struct core *core, const char *invariant, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    sim_fail(core->result, invariant, format, arguments);
    va_end(arguments);
    core_trace(core, "VIOLATED %s: %s", invariant, core->result->failure);
    longjmp(core->failed, 1);
}

void core_schedule(struct core *core, uint64_t delay_ns, struct sim_event event)
{
    event.time_ns = core->now_ns + delay_ns;
    event.life = core->nodes[event.slot].life;
    sim_queue_push(&core->queue, event);
}

static bool is_of_node(uint32_t type)
{
    return type <= CORE_SNAPSHOT_FAILED;
}

static void tick(struct core *core, struct core_node *node, uint64_t serial)
{
    if (serial != node->tick_serial)
        return;
    status result = node_step(core, node, (struct raft_event){.type = RAFT_EVENT_TICK});
    if (!is_ok(result))
        core_fail(core, "tick-refused", "a core refused a tick: %s", status_name(result.code));
}

static void peer_event(struct core *core, struct core_node *node, enum raft_event_type type,
                       uint64_t peer)
{
    (void)is_ok(node_step(core, node, (struct raft_event){.type = type, .peer = peer}));
}

/* Either may be told of a peer that is gone, and of one that is not. */
static enum raft_event_type loss_or_silence(const struct core *core)
{
    return core->now_ns % 2 == 0 ? RAFT_EVENT_PEER_LOST : RAFT_EVENT_PEER_SILENT;
}

static void node_event(struct core *core, struct sim_event *event)
{
    struct core_node *node = &core->nodes[event->slot];
    switch ((enum core_event_type)event->type) {
    case CORE_TICK: tick(core, node, event->number); break;
    case CORE_DELIVER: net_deliver(core, event); break;
    case CORE_DISK: disk_done(core, node); break;
    case CORE_APPLY: node_apply(core, node); break;
    case CORE_SNAPSHOT: node_snapshot(core, node); break;
    case CORE_FETCHED: node_fetched(core, node, event->number); break;
    case CORE_PEER_LOST: peer_event(core, node, loss_or_silence(core), event->number); break;
    case CORE_UNREACHABLE:
        peer_event(core, node, RAFT_EVENT_PEER_UNREACHABLE, event->number);
        break;
    case CORE_LOG_READ: node_log_read(core, node, event->data); break;
    case CORE_SNAPSHOT_FAILED:
        peer_event(core, node, RAFT_EVENT_SNAPSHOT_FAILED, event->number);
        break;
    case CORE_RESTART:
    case CORE_CLIENT:
    case CORE_OPERATOR:
    case CORE_NEMESIS:
    case CORE_HEAL: break;
    }
}

static void world_event(struct core *core, const struct sim_event *event)
{
    struct core_node *node = &core->nodes[event->slot];
    switch ((enum core_event_type)event->type) {
    case CORE_RESTART:
        if (!node->up && node->exists && !node->stays_down)
            node_start(core, node);
        break;
    case CORE_CLIENT: client_turn(core); break;
    case CORE_OPERATOR: operator_turn(core, core->lossless); break;
    case CORE_NEMESIS: nemesis_turn(core); break;
    case CORE_HEAL: nemesis_heal(core); break;
    case CORE_TICK:
    case CORE_DELIVER:
    case CORE_DISK:
    case CORE_APPLY:
    case CORE_SNAPSHOT:
    case CORE_FETCHED:
    case CORE_PEER_LOST:
    case CORE_UNREACHABLE:
    case CORE_LOG_READ:
    case CORE_SNAPSHOT_FAILED: break;
    }
}

/* Returns false when the event was put off. */
static bool handle(struct core *core, struct sim_event *event)
{
    struct core_node *node = &core->nodes[event->slot];
    core->result->events++;
    core_mix(core, event->time_ns ^ ((uint64_t)event->type << 56) ^ ((uint64_t)event->slot << 48));
    if (!is_of_node(event->type)) {
        if (event->type != CORE_RESTART || event->life == node->life)
            world_event(core, event);
        return true;
    }
    /* A packet reaches whoever lives in the slot; the rest belongs to one life. */
    if (!node->up || (event->type != CORE_DELIVER && event->life != node->life))
        return true;
    /* While a snapshot is being installed nothing but the end of that is handled. */
    bool installs = node->installing && event->type != CORE_DISK;
    if (node->busy_until_ns > core->now_ns || installs) {
        uint64_t delay =
            u64_max(node->busy_until_ns, core->now_ns + (installs ? 1000 : 0)) - core->now_ns;
        uint32_t life = event->life;
        struct sim_event later = *event;
        core_schedule(core, delay, later);
        ASSERT(event->type == CORE_DELIVER || life == node->life);
        return false;
    }
    node_event(core, event);
    return true;
}

/* The model keeps an entry in a byte: its term, up to 63, and its kind. */
static bool is_outgrown(const struct core *core)
{
    for (uint32_t i = 0; core->is_small && i < core->swarm.slots; i++) {
        const struct raft *raft = core->nodes[i].raft;
        if (raft != NULL && (raft_term(raft) > 55 || raft_last_index(raft) > 150))
            return true;
    }
    return false;
}

/* Runs until `until_ns` of true time. */
static void run_until(struct core *core, uint64_t until_ns)
{
    while (core->queue.count > 0 && core->queue.heap[0].time_ns <= until_ns && !is_outgrown(core)) {
        struct sim_event event = sim_queue_pop(&core->queue);
        core->now_ns = event.time_ns;
        core->current = event.data;
        if (handle(core, &event))
            mem_free(event.data);
        core->current = NULL;
    }
    core->now_ns = until_ns;
}

void core_run_for(struct core *core, uint64_t duration_ns)
{
    run_until(core, core->now_ns + duration_ns);
}

static void first_configuration(struct core *core)
{
    struct raft_config config = {0};
    for (uint32_t i = 0; i < core->swarm.nodes; i++)
        ASSERT(is_ok(raft_config_set(&config, core->nodes[i].id, RAFT_VOTER, STR("n"), NULL)));
    struct core_entry entry = {1, RAFT_ENTRY_CONFIG, payload_config(core, &config)};
    check_register(core, 1, &entry, 0);
    committed_push(core, &entry, 1);
    for (uint32_t i = 0; i < core->swarm.nodes; i++) {
        struct core_image *image = &core->nodes[i].image;
        image_push(image, &entry);
        image->hard.term = 1;
    }
}

static void begin(struct core *core)
{
    committed_push(core, &(struct core_entry){0}, 0); /* index 0 is nobody's */
    for (uint32_t i = 0; i < core->swarm.slots; i++)
        node_create(core, i);
    first_configuration(core);
    for (uint32_t i = 0; i < core->swarm.slots; i++)
        node_start(core, &core->nodes[i]);
    core_schedule(core, core->swarm.election_ns, (struct sim_event){.type = CORE_CLIENT});
    core_schedule(core, core->swarm.operator_ns, (struct sim_event){.type = CORE_OPERATOR});
    core_schedule(core, core_exponential(core, core->swarm.nemesis_ns),
                  (struct sim_event){.type = CORE_NEMESIS});
}

static void end(struct core *core)
{
    core->result->trace_hash = core->hash;
    core->result->virtual_ns = core->now_ns;
    mem_free(core->current);
    for (size_t i = 0; i < core->queue.count; i++)
        mem_free(core->queue.heap[i].data);
    for (uint32_t i = 0; i < CORE_SLOTS_MAX; i++) {
        struct core_node *node = &core->nodes[i];
        for (struct core_job *job = node->jobs, *next; job != NULL; job = next) {
            next = job->next;
            for (struct core_packet *packet = job->after, *after; packet != NULL; packet = after) {
                after = packet->next;
                mem_free(packet);
            }
            mem_free(job);
        }
        raft_destroy(node->raft);
        image_free(&node->image);
    }
    for (size_t i = 0; i < core->gone_count; i++)
        image_free(&core->gone[i].image);
    sim_queue_deinit(&core->queue);
    mem_free(core->committed);
    mem_free(core->registry);
    arena_deinit(&core->arena);
    mem_free(core);
}

void core_sim_run(const struct sim_options *options, struct sim_result *out)
{
    struct core *core = mem_zalloc(sizeof(*core));
    ASSERT(core != NULL);
    *out = (struct sim_result){0};
    core->options = options;
    core->result = out;
    core->is_small = options->events != NULL;
    prng_init(&core->prng, options->seed);
    arena_init(&core->arena, allocator_heap(), (size_t)1 << 30);
    if (setjmp(core->failed) == 0) {
        core_swarm_draw(core);
        events_begin(core);
        begin(core);
        core_run_for(core, core->swarm.safety_ns);
        if (!core->is_small)
            live_phase(core);
    }
    events_end(core);
    end(core);
}

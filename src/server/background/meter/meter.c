/* SPDX-License-Identifier: Apache-2.0 */
/*
 * meter.c - on the leader, a pass over all warehouses in each period. On a follower it only sends
 * the counts of loads.
 */
#include "server/background/meter/meter.h"

#include "base/condition.h"
#include "replica/node/proposal.h"
#include "server/background/loop.h"
#include "server/background/meter/pass.h"

enum { ARENA_BYTES = 256 << 20, DISK_STEP_BYTES = 64 << 20 };
static const uint64_t day_ns = UINT64_C(86400) * 1000000000;
static const uint64_t scans_every_ns = UINT64_C(30) * 1000000000;

struct meter {
    struct meter_config config;
    struct meter_host host;
    struct loop loop;
    uint64_t due_ns; /* 0: this node does not lead */
    uint64_t tidy_ns, scans_ns;
    struct catalog_warehouse *warehouses;
    size_t warehouse_count;
};

/* --- the cluster itself --- */

static status apply_nodes(struct command *command, struct command_context *context)
{
    const struct usage_resource nodes = {0, USAGE_REST};
    const struct usage_meter *now = command->user;
    struct usage_meter before;
    TRY(usage_meter_get(&context->catalog, nodes, &before));
    TRY(usage_tidy(&context->catalog, (struct usage_resource){0, USAGE_OTHER_WORK}, true));
    if (before.numbers.nodes == now->numbers.nodes &&
        usage_total(&before.numbers.bytes) == usage_total(&now->numbers.bytes))
        return OK;
    return usage_put_measure(&context->catalog, nodes, now, 0);
}

static const struct command_operation nodes_measured = {"METERS_NODES", apply_nodes};

/* Each member has the leader's state and about its log. Steps keep small changes out of the log. */
status meter_store_own(struct node *node, struct loads *loads,
                       const struct catalog_options *options, struct diag *diag)
{
    struct usage_meter meter = {.name = STR(""), .folder = STR("")};
    const struct command command = {
        .operation = &nodes_measured, .user = &meter, .options = options};
    struct node_status now;
    struct arena arena;
    node_status(node, &now);
    meter.numbers.measured_ms = node_log_time_ms(node);
    meter.numbers.nodes = u64_max(now.member_count, 1);
    meter.numbers.bytes.of[HOLDER_METADATA][STORED_HOT] =
        ((now.state_bytes + now.log_bytes) / DISK_STEP_BYTES + 1) * DISK_STEP_BYTES *
        meter.numbers.nodes;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    status result = proposal_run(node, &command, &arena, diag);
    arena_deinit(&arena);
    TRY(result);
    return loads_store(loads, node, options, diag);
}

/* --- the thread --- */

static bool go_on(struct meter_host *host)
{
    struct meter *meter = CONTAINER_OF(host, struct meter, host);
    return loop_may_go_on(&meter->loop);
}

static status list_warehouses(struct catalog_context *context, void *user)
{
    struct meter *meter = user;
    return catalog_warehouse_list(context->view, context->arena, context->diag, &meter->warehouses,
                                  &meter->warehouse_count);
}

/* What fails is tried again in the next period. */
static void run_passes(struct meter *meter, bool tidies, struct arena *arena)
{
    const struct meter_config *config = &meter->config;
    struct diag diag = {.count = 0};
    if (!is_ok(meter_store_own(config->node, config->loads, config->options, &diag)) ||
        !is_ok(meter_read(&meter->host, arena, &diag, list_warehouses, meter)))
        return;
    for (size_t i = 0; i < meter->warehouse_count && go_on(&meter->host); i++) {
        const struct pass_wish wish = {.warehouse = meter->warehouses[i].name, .tidies = tidies};
        const struct condition_note note = {
            .kind = CONDITION_METER, .subject = wish.warehouse, .lapse_s = 86400};
        struct pass_result sums = {.tables = 0};
        diag_reset(&diag);
        status result = pass_run(&meter->host, &wish, &diag, &sums);
        if (is_ok(result))
            condition_clear(config->log, note.kind, note.subject);
        else if (go_on(&meter->host) && result.code != STATUS_NO_SUCH_WAREHOUSE)
            condition_raise(config->log, note, "%s", diag_message(&diag, result.code));
    }
}

static status lead(void *owner, struct arena *arena, struct diag *diag)
{
    struct meter *meter = owner;
    struct env *env = meter->config.env;
    uint64_t every_ns = meter->config.every_ms * 1000000, now_ns = env->ops->monotonic_ns(env);
    if (every_ns == 0)
        return OK;
    meter->due_ns = meter->due_ns == 0 ? now_ns + every_ns : meter->due_ns;
    if (now_ns >= meter->scans_ns) {
        meter->scans_ns = now_ns + scans_every_ns;
        /* What cannot be stored is dropped, like the counts of a node that ends. */
        if (!is_ok(loads_store_scans(meter->config.loads, meter->config.node, meter->config.options,
                                     diag)))
            diag_reset(diag);
    }
    if (now_ns < meter->due_ns)
        return OK;
    bool tidies = now_ns >= meter->tidy_ns;
    meter->tidy_ns = tidies ? now_ns + day_ns : meter->tidy_ns;
    run_passes(meter, tidies, arena);
    meter->due_ns = env->ops->monotonic_ns(env) + every_ns;
    return OK;
}

static void follow(void *owner, struct arena *arena)
{
    struct meter *meter = owner;
    (void)arena;
    const struct meter_config *config = &meter->config;
    struct node_status node;
    node_status(config->node, &node);
    if (!node.is_leader && node.leader_id != 0)
        loads_send(config->loads, config->node, config->env->ops->monotonic_ns(config->env));
    meter->due_ns = 0;
}

static const struct loop_kind loop_kind = {
    .name = "meters", .pause_ms = 1000, .lead = lead, .follow = follow};

status meter_open(const struct meter_config *config, struct diag *diag, struct meter **out)
{
    struct meter *meter = mem_zalloc(sizeof(*meter));
    if (meter == NULL)
        return NO_MEMORY(diag);
    meter->config = *config;
    meter->host =
        (struct meter_host){config->node, config->offload, config->options, config->log, go_on};
    meter->loop = (struct loop){&loop_kind, meter, config->node};
    status result = loop_start(&meter->loop, config->env, diag);
    if (is_ok(result))
        *out = meter;
    else
        mem_free(meter);
    return result;
}

void meter_close(struct meter *meter)
{
    if (meter == NULL)
        return;
    background_close(&meter->loop.background);
    mem_free(meter);
}

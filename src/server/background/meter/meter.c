/* SPDX-License-Identifier: Apache-2.0 */
/*
 * meter.c - on the leader, a pass over all warehouses in each period. On a follower it only sends
 * the counts of loads.
 */
#include "server/background/meter/meter.h"

#include "base/condition.h"
#include "io/env/background.h"
#include "replica/node/proposal.h"
#include "server/background/meter/pass.h"
#include "state/kv/cluster_version.h"

enum { ARENA_BYTES = 256 << 20, DISK_STEP_BYTES = 64 << 20 };
static const uint64_t round_ns = UINT64_C(1000000000);
static const uint64_t day_ns = UINT64_C(86400) * 1000000000;

struct meter {
    struct meter_config config;
    struct meter_host host;
    struct background background;
    uint64_t due_ns; /* 0: this node does not lead */
    uint64_t tidy_ns;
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
    return node_is_leader(host->node) && !background_is_stopping(&meter->background);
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

static void *meter_main(void *argument)
{
    struct meter *meter = argument;
    const struct meter_config *config = &meter->config;
    const uint64_t every_ns = config->every_ms * 1000000;
    while (background_pause(&meter->background, round_ns)) {
        uint64_t now_ns = config->env->ops->monotonic_ns(config->env);
        struct node_status node;
        struct arena arena;
        node_status(config->node, &node);
        bool has_meters = node.version >= CLUSTER_VERSION_0_3_6;
        if (has_meters && !node.is_leader && node.leader_id != 0)
            loads_send(config->loads, config->node, now_ns);
        if (!has_meters || !node.is_leader || every_ns == 0) {
            meter->due_ns = 0;
            continue;
        }
        meter->due_ns = meter->due_ns == 0 ? now_ns + every_ns : meter->due_ns;
        if (now_ns < meter->due_ns)
            continue;
        bool tidies = now_ns >= meter->tidy_ns;
        meter->tidy_ns = tidies ? now_ns + day_ns : meter->tidy_ns;
        arena_init(&arena, allocator_heap(), ARENA_BYTES);
        run_passes(meter, tidies, &arena);
        arena_deinit(&arena);
        meter->due_ns = config->env->ops->monotonic_ns(config->env) + every_ns;
    }
    return NULL;
}

status meter_open(const struct meter_config *config, struct diag *diag, struct meter **out)
{
    struct meter *meter = mem_zalloc(sizeof(*meter));
    if (meter == NULL)
        return FAIL(diag, NOMEM, "could not start the meters: no memory");
    meter->config = *config;
    meter->host =
        (struct meter_host){config->node, config->stores, config->options, config->log, go_on};
    status result =
        background_start(&meter->background, config->env, meter_main, meter, "meters", diag);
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
    background_close(&meter->background);
    mem_free(meter);
}

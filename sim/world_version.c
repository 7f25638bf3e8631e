/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_version.c - members of several versions, and an operator who upgrades them and goes back.
 *
 * An older program is a replica with a lower wire version. What must hold: no member has, in its
 * state or its log, an entry above the version that it understands; and once all members run the
 * newest program, the cluster's version rises.
 */
#include "sim/world.h"
#include "sim/world_hive.h"
#include "state/kv/cluster_version.h"

#include <inttypes.h>

static uint32_t understood_by(const struct world_node *node)
{
    return cluster_version_of_wire(node->wire_version);
}

static bool is_old(const struct world_node *node)
{
    return understood_by(node) < CLUSTER_VERSION_NEWEST;
}

/* Users and leases need programs of version 2. */
static uint32_t any_wire(struct world *world)
{
    uint32_t oldest = world->access != NULL || world->keyspace != NULL ? WIRE_VERSION_PULSE : 1;
    if (world->hive != NULL)
        return world_hive_any_wire(world);
    if (world_chance(world, 1, 2))
        return WIRE_VERSION_PULSE;
    return oldest + (uint32_t)prng_below(&world->prng, WIRE_VERSION_MAX - oldest + 1);
}

void world_version_draw(struct world *world)
{
    /* A standby needs the newest version. */
    bool is_mixed = world->standby == NULL && world_chance(world, 1, world->points != NULL ? 4 : 2);
    world->is_upgraded = is_mixed && world_chance(world, 2, 3);
    for (uint32_t i = 0; i < world->nodes; i++)
        world->node[i].wire_version = is_mixed ? any_wire(world) : WIRE_VERSION_MAX;
    while (is_mixed && world->hive != NULL && !is_old(&world->node[0]))
        world->node[0].wire_version = any_wire(world);
    if (is_mixed && !is_old(&world->node[0])) /* else it would make a cluster that has risen */
        world->node[0].wire_version = WIRE_VERSION_PULSE;
}

uint32_t world_version_goal(const struct world_node *node)
{
    return node->wire_version < WIRE_VERSION_ANNOUNCES ? 0 : CLUSTER_VERSION_NEWEST;
}

static void replace_program(struct world *world, struct world_node *node, uint32_t wire_version)
{
    node->wire_version = wire_version;
    world_trace(world, "%u: comes again with wire version %u", node->slot, wire_version);
    for (uint32_t i = 0; i < world->nodes; i++)
        if (world->node[i].wire_version != wire_version)
            world->result->rare[SIM_RARE_WORLD_MIXED_VERSIONS]++;
    world_restart(world, node);
}

void world_version_change(struct world *world, struct world_node *node)
{
    if (node->up)
        replace_program(world, node, is_old(node) ? WIRE_VERSION_MAX : any_wire(world));
}

void world_version_reinstall(struct world *world, struct world_node *node)
{
    if (world_chance(world, 1, 3))
        node->wire_version = any_wire(world);
}

void world_version_roll(struct world *world)
{
    for (uint32_t i = 0; world->is_upgraded && i < world->nodes; i++)
        if (world->node[i].up && is_old(&world->node[i])) {
            replace_program(world, &world->node[i], WIRE_VERSION_MAX);
            return;
        }
}

bool world_version_refuses(struct world *world, struct world_node *node, status opened)
{
    if (opened.code != STATUS_INVALID || !is_old(node))
        return false;
    world_trace(world, "%u: the older program refuses the folder", node->slot);
    world->result->rare[SIM_RARE_WORLD_FOLDER_REFUSED]++;
    node->wire_version = WIRE_VERSION_MAX;
    return true;
}

static uint32_t version_of_state(struct world *world, struct world_node *node)
{
    struct kv_snapshot *snapshot;
    uint32_t version = 0;
    if (!is_ok(replica_snapshot(node->replica, NULL, &snapshot)))
        world_fail(world, "read", "node %u cannot be read", node->slot);
    status result = cluster_version_read(&snapshot->reader, NULL, &version);
    kv_snapshot_close(snapshot);
    if (!is_ok(result))
        world_fail(world, "version", "node %u has a version that cannot be read", node->slot);
    return version;
}

/* No format divides the versions 1 and 2, so the rule begins with version 3. */
void world_version_check(struct world *world, struct world_node *node)
{
    const struct raft *raft = replica_raft(node->replica);
    const uint32_t understood = (uint32_t)u64_max(understood_by(node), CLUSTER_VERSION_0_2);
    struct kv_payload payload;
    if (!is_old(node))
        return;
    if (version_of_state(world, node) > understood)
        world_fail(world, "version", "node %u has applied an entry above its version", node->slot);
    for (uint64_t index = raft_applied_index(raft) + 1; index <= raft_last_index(raft); index++) {
        const struct raft_entry *entry = raft_entry_at(raft, index);
        if (entry->kind == RAFT_ENTRY_COMMAND &&
            is_ok(kv_payload_open(entry->payload, NULL, &payload)) && payload.version > understood)
            world_fail(world, "version",
                       "node %u has entry %" PRIu64 ", which is above its version", node->slot,
                       index);
    }
}

const char *world_version_settle(struct world *world)
{
    uint32_t needed = 0;
    bool has_old = false;
    bool is_whole = true;
    for (uint32_t i = 0; i < world->nodes; i++)
        if (world->node[i].up)
            needed = (uint32_t)u64_max(needed, replica_version_needed(world->node[i].replica));
    for (uint32_t i = 0; i < world->nodes; i++) {
        struct world_node *node = &world->node[i];
        if (node->up && understood_by(node) < needed) {
            world->result->rare[SIM_RARE_WORLD_SHUT_OUT]++;
            replace_program(world, node, WIRE_VERSION_MAX);
        }
        is_whole = is_whole && node->up && replica_raft(node->replica) != NULL;
        has_old = has_old || is_old(node);
    }
    if (!is_whole)
        return "a node is not in the cluster";
    for (uint32_t i = 0; i < world->nodes && !has_old; i++)
        if (version_of_state(world, &world->node[i]) != CLUSTER_VERSION_NEWEST)
            return "the version does not rise";
    world->result->rare[SIM_RARE_WORLD_RISEN] += world->is_upgraded && !has_old;
    return NULL;
}

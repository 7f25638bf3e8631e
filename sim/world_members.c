/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_members.c - an operator who adds members in etcd's order, in one run of four.
 *
 * For a fresh node the operator removes the member that had its address, and reserves a place. A
 * replica hears of the node only while it has that place or the node itself, as it dials nobody
 * else. In the end each such node must be a member under the id that the operator was told.
 */
#include "sim/world.h"

#include <inttypes.h>
#include <stdio.h>

static bool has_operator(const struct world *world)
{
    return world->options->seed % 4 == 3;
}

static bool member_at(const struct world_node *node, const char *address,
                      struct replica_member *out)
{
    struct replica_member members[2 * WORLD_NODES_MAX];
    size_t count = replica_members(node->replica, members, COUNTOF(members));
    for (size_t i = 0; i < count; i++) {
        if (strcmp(members[i].peer_address, address) != 0)
            continue;
        *out = members[i];
        return true;
    }
    return false;
}

static void changed(struct node_change *change, status result)
{
    struct world_node *fresh = CONTAINER_OF(change, struct world_node, change);
    fresh->is_changing = false;
    if (change->kind == NODE_RESERVE && is_ok(result))
        fresh->place_id = change->id;
}

/* Whether `node` dials the fresh node. If not, and it leads, the operator takes the next step. */
static bool operate(struct world_node *node, struct world_node *fresh)
{
    struct replica_member member = {.id = 0};
    bool is_taken = member_at(node, fresh->address, &member);
    if (is_taken && (member.id == fresh->id || replica_member_is_unstarted(&member)))
        return true;
    if (fresh->is_changing || !raft_is_ready(replica_raft(node->replica)))
        return false;
    fresh->is_changing = true;
    fresh->change = (struct node_change){.kind = is_taken ? NODE_REMOVE : NODE_RESERVE,
                                         .wish = NODE_WISH_VOTER,
                                         .id = member.id,
                                         .peer_address = str_from(fresh->address),
                                         .done = changed};
    replica_change(node->replica, &fresh->change);
    return false;
}

void world_greet(struct world *world, struct world_node *node, struct world_node *fresh)
{
    struct replica_member member = {.id = fresh->id};
    if (has_operator(world) && !operate(node, fresh))
        return;
    (void)snprintf(member.name, sizeof(member.name), "%s", fresh->name);
    (void)snprintf(member.peer_address, sizeof(member.peer_address), "%s", fresh->address);
    (void)snprintf(member.api_address, sizeof(member.api_address), "%s", fresh->address);
    replica_peer_connected(node->replica, fresh->id, fresh->wire_version);
    replica_peer_fresh(node->replica, &member, !has_operator(world));
}

void world_check_place(struct world *world, const struct world_node *node)
{
    struct replica_member member;
    if (node->place_id == 0)
        return;
    if (!member_at(node, node->address, &member) || member.id != node->id ||
        member.place_id != node->place_id)
        world_fail(world, "place", "node %u does not have the place %" PRIx64, node->slot,
                   node->place_id);
    world->result->rare[SIM_RARE_WORLD_PLACE_TAKEN]++;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * core_live.c - after the faults: the group must serve again without a person.
 *
 * Faults stop. Sometimes a minority is left dead or cut off for ever; otherwise everybody comes
 * back. Then, within a bounded time: one leader is ready, a new write is acknowledged, a new read
 * is answered, every living member applies the same, damage is repaired, no change of members is
 * stuck half-way.
 */
#include "sim/core.h"

#include <inttypes.h>

enum { ROUNDS = 200, ROUND_ELECTIONS = 2 };

static bool votes_for_sure(const struct raft_config *committed, uint64_t id)
{
    const struct raft_member *member = raft_config_find(committed, id);
    return member != NULL && (member->roles & RAFT_VOTER) != 0;
}

/*
 * Who votes only in a configuration that is not committed counts as dead: its log may be ahead of
 * the voters' and come from a leader that does not let it vote. Then it refuses them, does not
 * stand itself, and the group waits for whoever was left behind (docs/internals/verification.md).
 */
static bool is_half(struct core *core, const struct raft_config *config, uint8_t role,
                    const struct raft_config *committed, uint32_t without)
{
    uint32_t voters = 0;
    uint32_t living = 0;
    for (size_t i = 0; i < config->count; i++) {
        uint64_t id = config->members[i].id;
        if ((config->members[i].roles & role) == 0)
            continue;
        const struct core_node *node = node_by_id(core, id);
        voters++;
        if (node != NULL && (without & (1u << node_slot(core, node))) == 0 &&
            (config == committed || votes_for_sure(committed, id)))
            living++;
    }
    return voters == 0 || living * 2 > voters;
}

static bool survives(struct core *core, const struct raft_config *config,
                     const struct raft_config *committed, uint32_t without)
{
    return is_half(core, config, RAFT_VOTER, committed, without) &&
           is_half(core, config, RAFT_VOTER_BEFORE, committed, without);
}

static bool any_damage(struct core *core)
{
    for (uint32_t i = 0; i < core->swarm.slots; i++)
        if (core->nodes[i].image.lost_term != 0 || core->nodes[i].image.no_vote_through != 0)
            return true;
    return false;
}

/* Slots to leave behind: a set without which every configuration that may be in force still has
 * its majority; 0 when anything is damaged, for then the only good copy may be anywhere. */
static uint32_t left_behind(struct core *core)
{
    uint32_t without = 1u << prng_below(&core->prng, core->swarm.slots);
    if (core_chance(core, 1, 2))
        without |= 1u << prng_below(&core->prng, core->swarm.slots);
    if (any_damage(core) || core_chance(core, 1, 2))
        return 0;
    uint64_t newest = core->committed_count - 1;
    const struct raft_config *committed = config_at(core, newest);
    if (!survives(core, committed, committed, without))
        return 0;
    for (size_t i = 0; i < u64_min(core->config_count, CORE_CONFIGS_MAX); i++)
        if (core->configs[i].index > core->committed[newest].config_index &&
            !survives(core, core->configs[i].config, committed, without))
            return 0;
    return without;
}

/* Dead, deaf, dumb, or both of the latter. */
static void leave(struct core *core, uint32_t slot)
{
    uint64_t way = prng_below(&core->prng, 4);
    core_rare(core, SIM_RARE_CORE_MINORITY_LEFT);
    core_trace(core, "%u is left behind, %s", slot,
               way == 0   ? "dead"
               : way == 1 ? "deaf"
               : way == 2 ? "dumb"
                          : "cut off");
    core->nodes[slot].stays_down = true;
    if (way == 0 && core->nodes[slot].up)
        node_crash(core, &core->nodes[slot]);
    for (uint32_t i = 0; i < core->swarm.slots && way != 0; i++) {
        if (i == slot)
            continue;
        core->links[i][slot].cut = way != 2;
        core->links[slot][i].cut = way != 1;
    }
}

/* Returns until when old news may still come: what a pause put off keeps its time, and so does what
 * a clogged link holds, with all behind it where order is kept. */
static uint64_t heal(struct core *core)
{
    uint64_t latest_ns = core->now_ns;
    core->lossless = true;
    for (uint32_t i = 0; i < CORE_SLOTS_MAX; i++)
        for (uint32_t k = 0; k < CORE_SLOTS_MAX; k++) {
            core->links[i][k].cut = false;
            latest_ns = u64_max(latest_ns, core->links[i][k].last_arrival_ns);
        }
    core->swarm.disk_ns = u64_min(core->swarm.disk_ns, MS);
    core->swarm.latency_mean_ns = u64_min(core->swarm.latency_mean_ns, MS);
    core->swarm.apply_ns = u64_min(core->swarm.apply_ns, MS);
    core->swarm.client_ns = core->swarm.election_ns; /* so that whoever is slow catches up */
    core->swarm.operator_ns = u64_min(core->swarm.operator_ns, core->swarm.election_ns);
    uint32_t without = left_behind(core);
    for (uint32_t i = 0; i < core->swarm.slots; i++) {
        struct core_node *node = &core->nodes[i];
        node->disk_factor = 1;
        latest_ns = u64_max(latest_ns, node->busy_until_ns);
        if (!node->installing)
            node->busy_until_ns = u64_min(node->busy_until_ns, core->now_ns);
        if ((without & (1u << i)) != 0)
            leave(core, i);
        else if (!node->up)
            node_start(core, node);
    }
    return latest_ns;
}

static struct core_node *ready_leader(struct core *core)
{
    struct core_node *found = NULL;
    for (uint32_t i = 0; i < core->swarm.slots; i++) {
        struct core_node *node = &core->nodes[i];
        if (node->up && !node->stays_down && raft_is_ready(node->raft) &&
            (found == NULL || raft_term(node->raft) > raft_term(found->raft)))
            found = node;
    }
    return found;
}

/* What is missing, or NULL. */
static const char *missing(struct core *core, uint64_t acked_before, uint64_t *out_node)
{
    struct core_node *leader = ready_leader(core);
    *out_node = 0;
    if (leader == NULL)
        return "there is no ready leader";
    if (core->acked_count <= acked_before)
        return "no new write was acknowledged";
    const struct raft_config *config = raft_config_now(leader->raft);
    if (raft_config_is_joint(config) || !raft_config_committed(leader->raft))
        return "a change of members is stuck";
    for (size_t i = 0; i < config->count; i++) {
        struct core_node *node = node_by_id(core, config->members[i].id);
        if (node == NULL || node->stays_down)
            continue;
        *out_node = node->id;
        if (!node->up || node->applied < core->acked)
            return "a member does not follow";
        if (raft_is_damaged(node->raft))
            return "damage is not repaired";
    }
    return NULL;
}

static void read_somewhere(struct core *core)
{
    for (uint32_t i = 0; i < core->swarm.slots; i++) {
        struct core_node *node = &core->nodes[i];
        if (!node->up || node->stays_down || node->busy_until_ns > core->now_ns)
            continue;
        node->read_count = 0;
        if (raft_config_find(raft_config_now(node->raft), node->id) != NULL)
            (void)client_read(core, node);
    }
}

/* Every member answers a read that begins now. */
static const char *unread(struct core *core)
{
    for (uint32_t i = 0; i < core->swarm.slots; i++) {
        const struct core_node *node = &core->nodes[i];
        if (node->up && !node->stays_down && node->read_count != 0)
            return "a read is not answered";
    }
    return NULL;
}

static const char *read_everywhere(struct core *core, uint64_t round_ns)
{
    const char *what = "";
    for (int round = 0; round < ROUNDS / 4 && what != NULL; round++) {
        if (round % 5 == 0)
            read_somewhere(core);
        core_run_for(core, round_ns);
        what = unread(core);
    }
    return what;
}

/* A living voter that is not the leader; NULL when the group has fewer than three of them. */
static struct core_node *other_voter(struct core *core, struct core_node *leader)
{
    const struct raft_config *config = raft_config_now(leader->raft);
    struct core_node *found = NULL;
    uint32_t living = 0;
    for (size_t i = 0; i < config->count; i++) {
        struct core_node *node = node_by_id(core, config->members[i].id);
        if (config->members[i].roles != RAFT_VOTER || node == NULL || node->stays_down)
            continue;
        living++;
        if (node != leader && (found == NULL || core_chance(core, 1, 2)))
            found = node;
    }
    return living >= 3 ? found : NULL;
}

/* Every living member has all there is: nobody is far behind, or busy with a snapshot. */
static bool is_level(struct core *core)
{
    const struct core_node *leader = ready_leader(core);
    const struct raft_config *config = leader == NULL ? NULL : raft_config_now(leader->raft);
    for (size_t i = 0; config != NULL && i < config->count; i++) {
        const struct core_node *node = node_by_id(core, config->members[i].id);
        struct raft_progress progress;
        if (node != NULL && !node->stays_down &&
            (!raft_progress_of(leader->raft, node->id, &progress) ||
             progress.match != raft_last_index(leader->raft)))
            return false;
    }
    return leader != NULL && raft_commit_index(leader->raft) == raft_last_index(leader->raft);
}

static void await_level(struct core *core, uint64_t round_ns)
{
    core->swarm.read_share = 100; /* no writes, so that it ends */
    for (int round = 0; round < ROUNDS && !is_level(core); round++)
        core_run_for(core, round_ns);
}

/* Who is asked to take over does so, at once. */
static void check_transfer(struct core *core, uint64_t round_ns)
{
    struct core_node *leader = ready_leader(core);
    struct core_node *heir = leader == NULL ? NULL : other_voter(core, leader);
    if (heir == NULL)
        return;
    core->swarm.read_share = 0;
    for (int attempt = 0; attempt < 3; attempt++) {
        leader = ready_leader(core);
        uint64_t term = leader == NULL ? 0 : raft_term(leader->raft);
        if (leader != NULL && leader != heir)
            (void)operator_transfer(core, leader, heir->id);
        core_run_for(core, round_ns);
        if (ready_leader(core) == heir && raft_term(heir->raft) <= term + 1)
            return;
    }
    core_fail(core, "liveness", "the leadership could not be given to node %u",
              node_slot(core, heir));
}

/* One follower loses sight of the leader, and nobody else does: the leader stays (bug B10). */
static void check_stability(struct core *core, uint64_t round_ns)
{
    struct core_node *leader = ready_leader(core);
    struct core_node *blind = leader == NULL ? NULL : other_voter(core, leader);
    const struct raft_config *config = leader == NULL ? NULL : raft_config_now(leader->raft);
    uint32_t voters = 0;
    uint32_t reached = 0;
    for (size_t i = 0; blind != NULL && i < config->count; i++) {
        const struct core_node *node = node_by_id(core, config->members[i].id);
        voters += config->members[i].roles == RAFT_VOTER;
        reached += config->members[i].roles == RAFT_VOTER && node != NULL && node != blind &&
                   !node->stays_down;
    }
    if (reached * 2 <= voters)
        return;
    uint64_t term = raft_term(leader->raft);
    core->links[node_slot(core, leader)][node_slot(core, blind)].cut = true;
    core->links[node_slot(core, blind)][node_slot(core, leader)].cut = true;
    for (int round = 0; round < 10; round++)
        core_run_for(core, round_ns);
    if (raft_role(leader->raft) != RAFT_LEADER || raft_term(leader->raft) != term)
        core_fail(core, "stability", "node %u, which alone does not hear the leader, deposed it",
                  node_slot(core, blind));
}

void live_phase(struct core *core)
{
    uint64_t acked_before = core->acked_count;
    const char *what = "nothing happened";
    uint64_t id = 0;
    core_trace(core, "liveness");
    uint64_t latest_ns = heal(core);
    uint64_t round_ns = core->swarm.election_ns * ROUND_ELECTIONS;
    for (int round = 0; round < ROUNDS && what != NULL; round++) {
        core_run_for(core, round_ns);
        what = missing(core, acked_before, &id);
    }
    if (what != NULL)
        core_fail(core, "liveness",
                  "%s within %d election timeouts after the faults (node %" PRIu64 ")", what,
                  ROUNDS * ROUND_ELECTIONS, id);
    core->swarm.read_share = 0;
    what = read_everywhere(core, round_ns);
    if (what != NULL)
        core_fail(core, "liveness", "%s after the faults", what);
    core->no_operator = true;
    core_run_for(core, u64_max(latest_ns, core->now_ns) - core->now_ns + round_ns);
    await_level(core, round_ns);
    if (core_chance(core, 1, 2))
        check_transfer(core, round_ns);
    else
        check_stability(core, round_ns);
}

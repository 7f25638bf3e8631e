/* SPDX-License-Identifier: Apache-2.0 */
/*
 * outlook.c - counts the majorities that would remain.
 */
#include "replica/node/outlook.h"

#include "replica/raft/raft_config.h"

enum { NOBODY = -1 };

static bool works(const struct node_member_status *member)
{
    return (member->is_self || member->connected) && !member->log_stands && !member->is_behind;
}

/* How many working members with `role` there are beyond a majority. If the configuration is not
 * joint, no member has RAFT_VOTER_BEFORE, and no majority of them is needed. */
static int spare_of(const struct node_status *node, uint8_t role, int lost)
{
    int voters = 0;
    int working = 0;
    for (int i = 0; i < (int)node->member_count; i++) {
        const struct node_member_status *member = &node->members[i];
        if ((member->roles & role) == 0)
            continue;
        voters++;
        working += i != lost && works(member) ? 1 : 0;
    }
    return voters == 0 && role == RAFT_VOTER_BEFORE ? INT32_MAX : working - (voters / 2 + 1);
}

/* How many members vote, work and could lead, beyond the one that is needed. */
static int spare_leaders(const struct node_status *node, int lost)
{
    int able = 0;
    for (int i = 0; i < (int)node->member_count; i++) {
        const struct node_member_status *member = &node->members[i];
        able +=
            i != lost && (member->roles & RAFT_VOTER) != 0 && works(member) && !member->disk_full
                ? 1
                : 0;
    }
    return able - 1;
}

static int spare_without(const struct node_status *node, int lost)
{
    int spare = spare_of(node, RAFT_VOTER, lost);
    int before = spare_of(node, RAFT_VOTER_BEFORE, lost);
    int leaders = spare_leaders(node, lost);
    spare = before < spare ? before : spare;
    spare = leaders < spare ? leaders : spare;
    return spare < 0 ? -1 : spare;
}

int outlook_tolerance(const struct node_status *node)
{
    return spare_without(node, NOBODY);
}

bool outlook_is_critical(const struct node_status *node, size_t at)
{
    const uint8_t voting = RAFT_VOTER | RAFT_VOTER_BEFORE;
    return (node->members[at].roles & voting) != 0 && spare_without(node, (int)at) < 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * autopilot.h - the membership changes that a leader makes on its own: a pure function of the
 * leader's view.
 *
 * Rules, first match first:
 *   1. a learner that has caught up and is connected becomes a voter, if it was added to become
 *      one, its name is in the static list, or it replaces a silent member of the same name; but
 *      not if it was added to stay a learner
 *   2. a silent member is removed if a living voter has the same name
 *   3. a fresh node that waits for a cluster is added as a learner, if a place is reserved for its
 *      address, or its name is in the static list or equals that of a silent member; but not if a
 *      living member has that name
 *   4. a voter that was silent for dead_after is removed if the others are a majority that could
 *      lose one more
 * No change is made while the configuration is joint or not committed.
 */
#include "base/base.h"

enum { AUTOPILOT_MEMBERS_MAX = 16, AUTOPILOT_FRESH_MAX = 64, AUTOPILOT_NAME_MAX = 64 };

struct autopilot_member {
    uint64_t id;
    char name[AUTOPILOT_NAME_MAX];
    bool is_voter;
    bool is_self;
    bool is_connected;
    bool is_caught_up;
    bool is_listed;
    bool wants_vote;    /* it was added to become a voter */
    bool stays_learner; /* it was added to stay a learner */
    uint64_t silent_ns;
};

struct autopilot_fresh {
    uint64_t id;
    char name[AUTOPILOT_NAME_MAX];
    bool is_listed;
    bool has_place; /* it replaces an unstarted member, so it needs no room */
};

struct autopilot_view {
    struct autopilot_member members[AUTOPILOT_MEMBERS_MAX];
    size_t member_count;
    struct autopilot_fresh fresh[AUTOPILOT_FRESH_MAX];
    size_t fresh_count;
    bool is_settled;          /* the configuration is committed and not joint */
    uint64_t silent_after_ns; /* a disconnected member counts as silent after this time */
    uint64_t dead_after_ns;   /* and a silent voter as dead; 0: never */
};

enum autopilot_kind { AUTOPILOT_NOTHING, AUTOPILOT_ADD, AUTOPILOT_PROMOTE, AUTOPILOT_REMOVE };
struct autopilot_step {
    enum autopilot_kind kind;
    uint64_t id;
};

struct autopilot_step autopilot_next(const struct autopilot_view *view);

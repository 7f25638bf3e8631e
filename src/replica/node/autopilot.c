/* SPDX-License-Identifier: Apache-2.0 */
/*
 * autopilot.c - the rules of autopilot.h.
 *
 * A node keeps its name for ever, but gets a new id whenever it starts with an empty disk. So two
 * members with one name are the same node before and after it lost its disk. No change may make the
 * group weaker: a member is removed only if the remaining voters, without the silent ones, are a
 * majority that could lose one more voter. This condition is not needed for a member that has been
 * replaced.
 */
#include "replica/node/autopilot.h"

#include <string.h>

static bool is_silent(const struct autopilot_view *view, const struct autopilot_member *member)
{
    return !member->is_self && !member->is_connected && member->silent_ns >= view->silent_after_ns;
}

static bool same_name(const char *a, const char *b)
{
    return a[0] != '\0' && strcmp(a, b) == 0;
}

/* A member with this name and an id other than `id`: a silent one if `silent`, else a living
 * one. */
static const struct autopilot_member *namesake(const struct autopilot_view *view, const char *name,
                                               uint64_t id, bool silent)
{
    for (size_t i = 0; i < view->member_count; i++) {
        const struct autopilot_member *member = &view->members[i];
        if (member->id != id && same_name(member->name, name) && is_silent(view, member) == silent)
            return member;
    }
    return NULL;
}

static struct autopilot_step promote(const struct autopilot_view *view)
{
    for (size_t i = 0; i < view->member_count; i++) {
        const struct autopilot_member *member = &view->members[i];
        bool belongs = member->is_listed || member->wants_vote ||
                       namesake(view, member->name, member->id, true) != NULL;
        if (!member->is_voter && !member->stays_learner && member->is_caught_up &&
            member->is_connected && belongs)
            return (struct autopilot_step){AUTOPILOT_PROMOTE, member->id};
    }
    return (struct autopilot_step){AUTOPILOT_NOTHING, 0};
}

static struct autopilot_step remove_replaced(const struct autopilot_view *view)
{
    for (size_t i = 0; i < view->member_count; i++) {
        const struct autopilot_member *member = &view->members[i];
        const struct autopilot_member *heir = namesake(view, member->name, member->id, false);
        if (is_silent(view, member) && heir != NULL && heir->is_voter)
            return (struct autopilot_step){AUTOPILOT_REMOVE, member->id};
    }
    return (struct autopilot_step){AUTOPILOT_NOTHING, 0};
}

static bool is_member(const struct autopilot_view *view, uint64_t id)
{
    for (size_t i = 0; i < view->member_count; i++)
        if (view->members[i].id == id)
            return true;
    return false;
}

static struct autopilot_step add_fresh(const struct autopilot_view *view)
{
    for (size_t i = 0; i < view->fresh_count; i++) {
        const struct autopilot_fresh *fresh = &view->fresh[i];
        bool replaces = namesake(view, fresh->name, fresh->id, true) != NULL;
        bool name_is_taken = namesake(view, fresh->name, fresh->id, false) != NULL;
        bool has_room = view->member_count < AUTOPILOT_MEMBERS_MAX;
        bool belongs = fresh->has_place || (has_room && (fresh->is_listed || replaces));
        if (!is_member(view, fresh->id) && !name_is_taken && belongs)
            return (struct autopilot_step){AUTOPILOT_ADD, fresh->id};
    }
    return (struct autopilot_step){AUTOPILOT_NOTHING, 0};
}

static struct autopilot_step remove_dead(const struct autopilot_view *view)
{
    const struct autopilot_member *dead = NULL;
    size_t voters = 0;
    size_t living = 0;
    for (size_t i = 0; i < view->member_count; i++) {
        const struct autopilot_member *member = &view->members[i];
        if (!member->is_voter)
            continue;
        voters++;
        living += is_silent(view, member) ? 0 : 1;
        if (is_silent(view, member) && member->silent_ns >= view->dead_after_ns)
            dead = member;
    }
    size_t left = voters - 1;
    if (view->dead_after_ns == 0 || dead == NULL || living < left / 2 + 2)
        return (struct autopilot_step){AUTOPILOT_NOTHING, 0};
    return (struct autopilot_step){AUTOPILOT_REMOVE, dead->id};
}

struct autopilot_step autopilot_next(const struct autopilot_view *view)
{
    static struct autopilot_step (*const rules[])(const struct autopilot_view *view) = {
        promote, remove_replaced, add_fresh, remove_dead};
    struct autopilot_step step = {AUTOPILOT_NOTHING, 0};
    for (size_t i = 0; i < COUNTOF(rules) && view->is_settled && step.kind == AUTOPILOT_NOTHING;
         i++)
        step = rules[i](view);
    return step;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rights_plan.c - the changes that make a server's facts equal to those of a file.
 *
 * The server checks each change against the result of those before it. So the changes are put into
 * stages: what gives comes before what takes, and what may take the right to grant from the
 * applying user comes last. A revoke removes a privilege under all its conditions, so the
 * conditions that the file keeps are granted again right after it.
 *
 * Sometimes no order works: the user's own right on the server is revoked and granted again, with
 * another condition. Then a role that exists only within the request holds that right meanwhile.
 */
#include "cli/access/rights.h"
#include "cli/client.h"

#define HELPING_ROLE "tarn-apply"

enum stage {
    BORROW,
    NEW_ROLES,
    UNNEST, /* a role leaves a role before new members could close a circle */
    GIVE,
    TAKE,
    DROP_ROLES,
    OWN_BELOW, /* from here on: what concerns the applying user's right to grant */
    OWN_ON_SERVER,
    OWN_ROLES,
    GIVE_BACK,
    STAGES
};

struct planner {
    struct arena *arena;
    struct diag *diag;
    const struct rights *wanted;
    const struct json *subjects;
    struct rights stages[STAGES];
};

/* Facts that rights_compare takes for equal. */
struct run {
    const struct change *facts;
    size_t count;
};

static status add(struct planner *planner, enum stage stage, const struct change *change)
{
    return rights_add(&planner->stages[stage], planner->arena, change, planner->diag);
}

static bool is_mine(const struct planner *planner, struct str subject)
{
    return json_has_text(planner->subjects, subject);
}

static bool is_my_role(const struct planner *planner, struct str role)
{
    return is_mine(planner, arena_printf(planner->arena, "role:%.*s", STR_ARG(role)));
}

/* --- roles and managed namespaces --- */

static status give(struct planner *planner, const struct change *fact)
{
    return add(planner,
               fact->action == CHANGE_CREATE_ROLE ? NEW_ROLES
               : fact->action == CHANGE_MANAGE    ? TAKE
                                                  : GIVE,
               fact);
}

static status take(struct planner *planner, const struct change *fact)
{
    struct change change = *fact;
    struct str member = fact->statement.subject;
    if (fact->action == CHANGE_MANAGE) {
        change.action = CHANGE_UNMANAGE;
        return add(planner, GIVE, &change);
    }
    if (fact->action == CHANGE_CREATE_ROLE) {
        change.action = CHANGE_DROP_ROLE;
        return add(planner, is_my_role(planner, fact->role) ? OWN_ROLES : DROP_ROLES, &change);
    }
    /* A dropped role loses its members, and its place in other roles. */
    struct str inner = rights_role_of(member);
    bool stays = rights_has_role(planner->wanted, fact->role);
    change.action = CHANGE_REMOVE_MEMBER;
    if (inner.size > 0 && !is_mine(planner, member))
        return add(planner, UNNEST, &change);
    if (!stays || (inner.size > 0 && !rights_has_role(planner->wanted, inner)))
        return OK;
    return add(planner, is_mine(planner, member) ? OWN_ROLES : TAKE, &change);
}

/* --- statements of one subject on one object --- */

/* The privileges of `statement` that no fact of the run gives under the same condition. A fact
 * with the grant option also stands for one without it. */
static uint32_t lacking(struct run run, const struct statement *statement)
{
    uint32_t privileges = statement->privileges;
    for (size_t i = 0; i < run.count; i++) {
        const struct statement *other = &run.facts[i].statement;
        if (statement_compare_conditions(&other->condition, &statement->condition) == 0 &&
            (other->has_option || !statement->has_option))
            privileges &= ~other->privileges;
    }
    return privileges;
}

static enum stage stage_of_taking(const struct planner *planner, const struct change *change)
{
    const struct statement *statement = &change->statement;
    uint32_t rights = PRIVILEGE_GRANT | PRIVILEGE_OWN;
    /* A forbid of any privilege may hide the object. */
    bool matters = statement->is_forbid || (statement->privileges & rights) != 0;
    if (!matters || !is_mine(planner, statement->subject))
        return TAKE;
    return statement->on->kind == SCOPE_SERVER ? OWN_ON_SERVER : OWN_BELOW;
}

static struct change revoke_of(struct run live, struct run wanted)
{
    const struct statement *first = &live.facts[0].statement;
    struct change change = {
        .action = first->is_forbid ? CHANGE_UNFORBID : CHANGE_REVOKE,
        .statement = {.is_forbid = first->is_forbid, .subject = first->subject, .on = first->on}};
    for (size_t i = 0; i < live.count; i++)
        change.statement.privileges |= lacking(wanted, &live.facts[i].statement);
    if (!first->is_forbid && str_starts(first->subject, STR("user:")))
        change.statement.privileges &= ~(uint32_t)PRIVILEGE_OWN;
    return change;
}

static status plan_statements(struct planner *planner, struct run live, struct run wanted)
{
    struct change revoke = {.action = CHANGE_REVOKE};
    if (live.count > 0)
        revoke = revoke_of(live, wanted);
    uint32_t revoked = revoke.statement.privileges;
    struct str role = rights_role_of(revoke.statement.subject);
    if (role.size > 0 && !rights_has_role(planner->wanted, role))
        return OK; /* a dropped role loses its statements */
    enum stage stage = revoke.action == CHANGE_UNFORBID ? GIVE
                       : revoked != 0                   ? stage_of_taking(planner, &revoke)
                                                        : TAKE;
    if (revoked != 0)
        TRY(add(planner, stage, &revoke));
    for (size_t i = 0; i < wanted.count; i++) {
        struct change fresh = wanted.facts[i];
        struct change again = wanted.facts[i];
        fresh.statement.privileges = lacking(live, &fresh.statement) & ~revoked;
        again.statement.privileges &= revoked;
        enum stage late = stage_of_taking(planner, &fresh);
        if (fresh.statement.privileges != 0)
            TRY(add(planner, fresh.statement.is_forbid ? late : GIVE, &fresh));
        if (again.statement.privileges != 0)
            TRY(add(planner, again.statement.is_forbid ? late : stage, &again));
    }
    return OK;
}

/* --- the whole plan --- */

static status borrow_right(struct planner *planner, struct str user)
{
    static const struct scope server = {.kind = SCOPE_SERVER};
    const struct change changes[] = {
        {.action = CHANGE_CREATE_ROLE, .role = STR(HELPING_ROLE)},
        {.action = CHANGE_ADD_MEMBER, .role = STR(HELPING_ROLE), .statement.subject = user},
        {.action = CHANGE_GRANT,
         .statement = {.privileges = PRIVILEGE_GRANT,
                       .subject = STR("role:" HELPING_ROLE),
                       .on = &server}},
        {.action = CHANGE_DROP_ROLE, .role = STR(HELPING_ROLE)}};
    for (size_t i = 0; i < COUNTOF(changes); i++)
        TRY(add(planner, changes[i].action == CHANGE_DROP_ROLE ? GIVE_BACK : BORROW, &changes[i]));
    return OK;
}

/* Takes the facts at *at that equal `key`. */
static struct run take_run(const struct rights *rights, size_t *at, const struct change *key)
{
    size_t first = *at;
    while (*at < rights->count && rights_compare(&rights->facts[*at], key) == 0)
        (*at)++;
    return (struct run){*at > first ? &rights->facts[first] : NULL, *at - first};
}

status rights_plan(struct arena *arena, const struct rights *live, const struct rights *wanted,
                   const struct json *me, struct diag *diag, struct rights *out)
{
    struct planner planner = {
        .arena = arena, .diag = diag, .wanted = wanted, .subjects = json_get(me, "subjects")};
    struct rights plan = {.count = 0};
    for (size_t i = 0, j = 0; i < live->count || j < wanted->count;) {
        bool is_live = j == wanted->count ||
                       (i < live->count && rights_compare(&live->facts[i], &wanted->facts[j]) < 0);
        const struct change *key = is_live ? &live->facts[i] : &wanted->facts[j];
        struct run has = take_run(live, &i, key);
        struct run wants = take_run(wanted, &j, key);
        if (key->action == CHANGE_GRANT || key->action == CHANGE_FORBID)
            TRY(plan_statements(&planner, has, wants));
        else if (has.count == 0 || wants.count == 0)
            TRY(is_live ? take(&planner, key) : give(&planner, key));
    }
    if (planner.stages[OWN_ON_SERVER].count + planner.stages[OWN_ROLES].count > 1 &&
        !rights_has_role(live, STR(HELPING_ROLE)) && !rights_has_role(wanted, STR(HELPING_ROLE)))
        TRY(borrow_right(&planner, json_text(me, "user")));
    for (size_t stage = 0; stage < STAGES; stage++)
        for (size_t i = 0; i < planner.stages[stage].count; i++)
            TRY(rights_add(&plan, arena, &planner.stages[stage].facts[i], diag));
    *out = plan;
    return OK;
}

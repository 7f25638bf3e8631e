/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_keyspace_client.c - what writers and sessions ask.
 *
 * A session learns only from a renewal that its lease has ended. At times it renews too late, and
 * goes on meanwhile as if nothing had happened: so does a process that was paused.
 */
#include "sim/world_keyspace_internal.h"

static struct viewer *viewer_of(struct world *world, const struct session *session)
{
    return &world->keyspace->viewers[session - world->keyspace->sessions];
}

/* --- answers --- */

static void plan_renewal(struct world *world, struct session *session)
{
    uint64_t ttl_ms = (uint64_t)session->ttl * 1000;
    uint64_t dice = keyspace_below(world, 8);
    uint64_t wait_ms = dice == 0   ? ttl_ms + keyspace_below(world, 1500)
                       : dice == 1 ? ttl_ms - keyspace_below(world, 500)
                                   : keyspace_below(world, ttl_ms / 3);
    session->renews_ns = world->now_ns + wait_ms * MS;
}

static void take_place(struct world *world, struct session *session, const struct ask_run *run)
{
    session->fence = run->fence;
    switch (run->place.state) {
    case CONTEST_HOLDS:
        session->state = SESSION_HOLDS;
        session->held = run->fence;
        world->result->rare[SIM_RARE_WORLD_LOCK_WAITED] += session->has_waited;
        session->has_waited = false;
        break;
    case CONTEST_WAITS:
        session->state = SESSION_WAITS;
        session->has_waited = true;
        viewer_await(viewer_of(world, session), run->before, run->revision);
        break;
    case CONTEST_RETURNED: session->state = SESSION_LOOKS; break;
    case CONTEST_LOST: session->state = SESSION_OUT; break;
    }
}

void keyspace_client_answered(struct world *world, const struct ask *ask, const struct ask_run *run,
                              status result)
{
    struct session *session = ask->session;
    if (session == NULL)
        return;
    session->is_busy = false;
    if (run == NULL || !is_ok(result))
        return;
    if (ask->kind == ASK_GRANT)
        *session = (struct session){.lease = ask->lease, .ttl = run->ttl};
    if (ask->kind == ASK_RENEW && run->ttl == 0) {
        session->lease = 0;
        viewer_await(viewer_of(world, session), NULL, 0);
    } else if (ask->kind == ASK_GRANT || ask->kind == ASK_RENEW) {
        plan_renewal(world, session);
    } else if (ask->kind == ASK_ENTER || ask->kind == ASK_LOOK) {
        take_place(world, session, run);
    }
}

/* --- requests --- */

/* False: it has nothing to ask. */
static bool draw_contest(struct world *world, struct session *session, struct ask *ask)
{
    ask->number = session->fence;
    if (session->state == SESSION_WAITS && !viewer_of(world, session)->sights[0].has_news)
        return false;
    if (session->state != SESSION_HOLDS) {
        ask->kind = session->state == SESSION_OUT ? ASK_ENTER : ASK_LOOK;
        return true;
    }
    ask->kind = keyspace_below(world, 4) == 0 ? ASK_LEAVE : ASK_FENCED;
    if (ask->kind == ASK_LEAVE)
        session->state = SESSION_OUT;
    return true;
}

static bool draw_of_session(struct world *world, struct session *session, struct ask *ask)
{
    struct world_keyspace *keyspace = world->keyspace;
    uint64_t dice = keyspace_below(world, 100);
    ask->session = session;
    ask->lease = session->lease;
    if (session->lease == 0 && keyspace->last_lease + 1 == LEASES_MAX)
        return false;
    if (session->lease == 0) {
        ask->kind = ASK_GRANT;
        ask->lease = ++keyspace->last_lease;
        ask->number = (int64_t)keyspace_below(world, 4);
    } else if (world->now_ns >= session->renews_ns) {
        ask->kind = ASK_RENEW;
    } else if (dice < 2) {
        ask->kind = ASK_REVOKE;
    } else if (dice < 20) {
        ask->kind = dice < 12 ? ASK_PUT : ASK_PAIR;
    } else if (dice < 28 && session->held != 0) { /* a write that comes late */
        ask->kind = ASK_FENCED;
        ask->number = session->held;
    } else {
        return draw_contest(world, session, ask);
    }
    return true;
}

static struct ask draw_of_writer(struct world *world, uint32_t key)
{
    uint64_t dice = keyspace_below(world, 16);
    if (dice < 2)
        return (struct ask){ASK_COMPACT, .number = world->keyspace->model.newest -
                                                   (int64_t)keyspace_below(world, 4)};
    return (struct ask){dice < 7 ? ASK_DELETE : dice < 11 ? ASK_PAIR : ASK_PUT, key};
}

bool world_keyspace_wants_turn(struct world *world)
{
    const struct world_keyspace *keyspace = world->keyspace;
    return keyspace != NULL && !keyspace->is_finishing && keyspace->ask_count < ASKS_MAX / 2 &&
           keyspace_below(world, 4) > 0;
}

void world_keyspace_turn(struct world *world, struct world_node *node)
{
    struct session *session = &world->keyspace->sessions[keyspace_below(world, SESSIONS)];
    struct ask ask = {.key = (uint32_t)keyspace_below(world, PLAIN_KEYS - 1)};
    if (!session->is_busy && keyspace_below(world, 4) > 0 && draw_of_session(world, session, &ask))
        session->is_busy = true;
    else
        ask = draw_of_writer(world, ask.key);
    keyspace_ask(world, node, ask);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_membership.c - changes of membership, and the transfer of leadership.
 *
 * A leader proposes a configuration only when the last one is committed, and an entry of its own
 * term is, too (bug B32). So in any log all configurations but the newest are committed.
 *
 * A leader that is not in the newest configuration continues to lead, without counting itself,
 * until that configuration is committed. Then it makes the most advanced voter campaign (B37).
 */
#include "replica/raft/raft_internal.h"

#include <inttypes.h>

bool raft_must_leave_joint(const struct raft *raft)
{
    return raft->role == RAFT_LEADER && raft_config_committed(raft) &&
           raft->commit >= raft->term_start && raft_config_is_joint(raft_config_now(raft));
}

/* --- changes --- */

static status check_transition(const struct raft_config *now, const struct raft_config *next,
                               struct diag *diag)
{
    struct raft_config target;
    raft_config_leave(next, &target);
    if (raft_config_is_joint(now)) {
        struct raft_config left;
        raft_config_leave(now, &left);
        for (size_t i = 0; i < RAFT_MEMBERS_MAX && left.count == next->count; i++)
            if (i == left.count)
                return OK;
            else if (left.members[i].id != next->members[i].id ||
                     left.members[i].roles != next->members[i].roles)
                break;
        if (left.count == RAFT_MEMBERS_MAX && next->count == RAFT_MEMBERS_MAX)
            return OK;
        return FAIL(diag, INVALID, "a joint membership can only be left");
    }
    struct raft_config expected;
    TRY(raft_config_enter(now, &target, diag, &expected));
    bool same = expected.count == next->count;
    for (size_t i = 0; same && i < next->count; i++)
        same = expected.members[i].id == next->members[i].id &&
               expected.members[i].roles == next->members[i].roles;
    if (!same)
        return FAIL(diag, INVALID, "voters change through a joint membership only");
    return OK;
}

/* A new voter must have nearly the whole log: an empty voter would stop the group (bug B35). */
static status check_promotions(struct raft *raft, const struct raft_config *next, struct diag *diag)
{
    const uint8_t voting = RAFT_VOTER | RAFT_VOTER_BEFORE;
    for (size_t i = 0; i < next->count; i++) {
        uint64_t id = next->members[i].id;
        const struct raft_peer *peer = raft__peer(raft, id);
        if ((next->members[i].roles & RAFT_VOTER) == 0 || raft__is_voter(raft, id))
            continue;
        if (RAFT_BUG == 35)
            continue;
        if (peer == NULL || (peer->roles & voting) != 0)
            return FAIL(diag, INVALID, "member %" PRIu64 " must be a learner before it votes", id);
        if (peer->state != RAFT_REPLICATE || peer->match + RAFT_PROMOTE_LAG < raft->commit)
            return FAIL(diag, EXHAUSTED,
                        "member %" PRIu64 " has %" PRIu64 " of %" PRIu64
                        " entries; it may vote once it has caught up",
                        id, peer->match, raft->commit);
    }
    return OK;
}

static status check_change(struct raft *raft, const struct raft_config *next, struct diag *diag)
{
    if (raft->role != RAFT_LEADER)
        return FAIL(diag, NOT_LEADER, "this node is not the leader");
    if (raft->transfer_target != 0)
        return FAIL(diag, EXHAUSTED, "leadership is being transferred; try again");
    if (raft->commit < raft->term_start && RAFT_BUG != 32)
        return FAIL(diag, EXHAUSTED, "the leader has not committed in its term yet; try again");
    if (!raft_config_committed(raft) && RAFT_BUG != 32)
        return FAIL(diag, EXHAUSTED, "another change of the membership is under way; try again");
    TRY(check_transition(raft_config_now(raft), next, diag));
    TRY(check_promotions(raft, next, diag));
    if (raft->append_count == RAFT_APPENDS_MAX || !raft__log_make_room(raft, 2))
        return FAIL(diag, EXHAUSTED, "too many writes are in flight; try again");
    return OK;
}

status raft__propose_config(struct raft *raft, const struct raft_event *event, struct diag *diag)
{
    struct raft_config next;
    if (event->entry_count != 1 ||
        !is_ok(raft_config_decode(event->entries[0].payload, NULL, &next)))
        return FAIL(diag, INVALID, "a membership is proposed as one encoded entry");
    TRY(check_change(raft, &next, diag));
    const struct raft_entry entry = {.index = raft->log.last + 1,
                                     .term = raft->hard.term,
                                     .kind = RAFT_ENTRY_CONFIG,
                                     .payload = event->entries[0].payload};
    raft__append_entry(raft, &entry);
    return OK;
}

/* --- handing over --- */

static uint64_t most_advanced(const struct raft *raft)
{
    const struct raft_peer *best = NULL;
    for (size_t i = 0; i < raft->peer_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        if (peer->id == raft->id || (peer->roles & RAFT_VOTER) == 0)
            continue;
        /* In an idle cluster a member that has stopped has all entries too. */
        if (best == NULL || peer->match > best->match ||
            (peer->match == best->match && peer->last_heard_ns > best->last_heard_ns))
            best = peer;
    }
    return best == NULL ? 0 : best->id;
}

static void send_timeout_now(struct raft *raft, uint64_t target)
{
    raft->timeout_sent = true;
    (void)raft__send(raft, RAFT_TIMEOUT_NOW, target);
}

status raft__transfer(struct raft *raft, uint64_t target, struct diag *diag)
{
    if (raft->role != RAFT_LEADER)
        return FAIL(diag, NOT_LEADER, "this node is not the leader");
    if (target == 0)
        target = most_advanced(raft);
    if (target == raft->id)
        return OK;
    if (target == 0 || (raft__roles_of(raft, target) & RAFT_VOTER) == 0)
        return FAIL(diag, INVALID, "there is no other voter to lead");
    raft->transfer_target = target;
    raft->transfer_due_ns = raft->now_ns + raft->options.election_timeout_ns;
    raft__continue_transfer(raft);
    return OK;
}

bool raft_is_transferring(const struct raft *raft)
{
    return raft->transfer_target != 0;
}

void raft__continue_transfer(struct raft *raft)
{
    const struct raft_peer *peer = raft__peer(raft, raft->transfer_target);
    if (raft->transfer_target == 0 || peer == NULL || peer->match != raft->log.last)
        return;
    send_timeout_now(raft, peer->id);
}

void raft__leave_if_removed(struct raft *raft)
{
    if (raft->role != RAFT_LEADER || !raft_config_committed(raft) ||
        raft__is_voter(raft, raft->id) || RAFT_BUG == 37)
        return;
    uint64_t heir = most_advanced(raft);
    raft__send_entries(raft); /* the others learn what was committed */
    if (heir != 0)
        send_timeout_now(raft, heir);
    raft__become_follower(raft, raft->hard.term, 0);
}

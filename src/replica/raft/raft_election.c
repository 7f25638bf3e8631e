/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_election.c - becoming leader (dissertation §3.4, pre-vote §9.6, stickiness §4.2.3).
 *
 * - A candidate's own vote counts only once its new term and vote are durable, and its requests
 *   leave only then. The log is one ordered stream, so the log that a request claims is durable by
 *   then as well (bugs B1, B3). Pre-votes bind no node and need no disk.
 * - A voter compares with its log in memory, never with the shorter durable one. An acknowledgement
 *   of the difference may be waiting for the disk, and would leave after the vote (B1).
 * - A node votes whatever its own configuration says, since that may be old (§4.2.2, B13). The
 *   candidate decides whose votes count.
 * - A node that hears from a living leader, or has granted it a lease, does not vote, unless the
 *   leader asked for the election itself (transfer). A closed connection or a silent leader ends
 *   the first reason, but not the second.
 * - A node that has lost its leader in one of these ways is in a hurry for two election timeouts:
 *   it repeats what fails after a jitter, not after a timeout. It still needs a majority that has
 *   lost the leader, too.
 * - Of two pre-candidates that ask each other, one gives way, so that the votes are not split.
 */
#include "replica/raft/raft_internal.h"

static uint64_t jittered(struct raft *raft, uint64_t wait_ns)
{
    return raft->now_ns + wait_ns + prng_below(&raft->prng, wait_ns / 2 + 1);
}

void raft__reset_election_timer(struct raft *raft)
{
    raft->election_due_ns = jittered(raft, raft->options.election_timeout_ns);
}

static bool is_hurried(const struct raft *raft)
{
    return raft->now_ns < raft->hurry_until_ns;
}

static uint64_t after_jitters(struct raft *raft, unsigned jitters)
{
    return jittered(raft, jitters * u64_max(raft->options.lost_jitter_ns, 1));
}

/* Asks again soon, for a while: the other nodes may notice the loss a little later, or the votes
 * may be split. */
static void hurry(struct raft *raft, unsigned jitters)
{
    if (is_hurried(raft))
        raft->election_due_ns = u64_min(raft->election_due_ns, after_jitters(raft, jitters));
}

static void set_retry(struct raft *raft, unsigned jitters)
{
    raft__reset_election_timer(raft);
    hurry(raft, jitters);
}

/* The lease also binds the only voter that is left. The leader that removed the others, and itself,
 * may still lead and answer reads because of this promise. */
static bool is_leased(const struct raft *raft)
{
    return raft->now_ns < raft->lease_until_ns;
}

static bool leader_may_be_busy(const struct raft *raft)
{
    return raft->leader != 0 && !is_hurried(raft) && raft->now_ns < raft->busy_until_ns;
}

bool raft__is_sticky(const struct raft *raft)
{
    if (RAFT_BUG == 10)
        return false;
    if (raft->role == RAFT_LEADER || is_leased(raft) || leader_may_be_busy(raft))
        return true;
    return raft->leader != 0 && !is_hurried(raft) &&
           raft->now_ns < raft->leader_heard_ns + raft->options.election_timeout_ns;
}

/* Until its removal is committed a voter may be the only one whose log can win (§4.2.2). */
static bool is_leaving(const struct raft *raft)
{
    const uint8_t voting = RAFT_VOTER | RAFT_VOTER_BEFORE;
    if (raft->config_count < 2 || raft_config_committed(raft))
        return false;
    const struct raft_member *before =
        raft_config_find(&raft->configs[raft->config_count - 2].config, raft->id);
    return before != NULL && (before->roles & voting) != 0;
}

/* Whether this node may lead: not as a learner, not while its state is being replaced, and not
 * while its log is damaged (bugs B11, B13). */
static bool is_promotable(const struct raft *raft)
{
    bool is_member = raft__is_voter(raft, raft->id) || is_leaving(raft) || RAFT_BUG == 13;
    bool is_fetching = raft->fetch_from != 0 && RAFT_BUG != 11;
    return is_member && !is_fetching && raft->ghost_index == 0 &&
           raft->append_count < RAFT_APPENDS_MAX;
}

void raft__become_follower(struct raft *raft, uint64_t term, uint64_t leader)
{
    ASSERT(term >= raft->hard.term);
    bool changed = raft->role == RAFT_LEADER || term != raft->hard.term || leader != raft->leader;
    if (term != raft->hard.term || RAFT_BUG == 2) {
        raft->term_changed = true;
        raft->hard = (struct raft_hard_state){.term = term, .vote = 0};
    }
    if (changed && RAFT_BUG != 27)
        raft__refuse_reads(raft);
    if (raft->role != RAFT_FOLLOWER || changed)
        set_retry(raft, 2);
    raft->role = RAFT_FOLLOWER;
    raft->leader = leader;
    raft->leader_heard_ns = raft->now_ns;
    raft->vote_sequence = 0;
    raft->transfer_target = 0;
}

enum tally { TALLY_OPEN, TALLY_WON, TALLY_LOST };

static enum tally tally_of(const struct raft *raft, uint8_t role)
{
    size_t voters = 0;
    size_t granted = 0;
    size_t refused = 0;
    for (size_t i = 0; i < raft->peer_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        if ((peer->roles & role) == 0)
            continue;
        voters++;
        granted += peer->vote == RAFT_VOTE_GRANTED ? 1 : 0;
        refused += peer->vote == RAFT_VOTE_REFUSED ? 1 : 0;
    }
    ASSERT(granted + refused <= voters);
    if (granted > voters / 2 || (voters == 0 && role == RAFT_VOTER_BEFORE))
        return TALLY_WON;
    return voters - refused > voters / 2 ? TALLY_OPEN : TALLY_LOST;
}

static enum tally tally(const struct raft *raft)
{
    enum tally after = tally_of(raft, RAFT_VOTER);
    enum tally before = RAFT_BUG == 34 ? TALLY_WON : tally_of(raft, RAFT_VOTER_BEFORE);
    if (after == TALLY_LOST || before == TALLY_LOST)
        return TALLY_LOST;
    return after == TALLY_WON && before == TALLY_WON ? TALLY_WON : TALLY_OPEN;
}

/* Counts the answers: a majority of pre-votes starts the election, a majority of votes elects the
 * leader. */
static void count_votes(struct raft *raft)
{
    enum tally result = tally(raft);
    if (result == TALLY_WON && raft->role == RAFT_PRE_CANDIDATE)
        raft__campaign(raft, false);
    else if (result == TALLY_WON && raft->role == RAFT_CANDIDATE)
        raft__lead(raft);
    else if (result == TALLY_LOST && raft->role == RAFT_CANDIDATE)
        raft__become_follower(raft, raft->hard.term, 0);
}

static void clear_votes(struct raft *raft)
{
    for (size_t i = 0; i < raft->peer_count; i++)
        raft->peers[i].vote = RAFT_VOTE_OPEN;
}

static void grant_own(struct raft *raft)
{
    struct raft_peer *self = raft__peer(raft, raft->id);
    if (self != NULL)
        self->vote = RAFT_VOTE_GRANTED;
}

static void ask_voters(struct raft *raft, enum raft_message_type type, uint64_t term, bool forced)
{
    const uint8_t voting = RAFT_VOTER | RAFT_VOTER_BEFORE;
    for (size_t i = 0; i < raft->peer_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        if (peer->id == raft->id || (peer->roles & voting) == 0)
            continue;
        bool binding = type == RAFT_VOTE && RAFT_BUG != 3;
        struct raft_message *ask =
            binding ? raft__send_after(raft, type, peer->id) : raft__send(raft, type, peer->id);
        ask->term = term;
        ask->log_index = raft->log.last;
        ask->log_term = raft__log_term(raft, raft->log.last);
        ask->forced = forced;
    }
}

static void pre_campaign(struct raft *raft)
{
    if (raft->leader != 0)
        raft__refuse_reads(raft);
    raft->role = RAFT_PRE_CANDIDATE;
    raft->leader = 0;
    clear_votes(raft);
    set_retry(raft, 1);
    if (RAFT_BUG != 7)
        grant_own(raft);
    ask_voters(raft, RAFT_PRE_VOTE, raft->hard.term + 1, false);
    count_votes(raft);
}

void raft__campaign(struct raft *raft, bool forced)
{
    /* One slot is kept for the no-op of the next term. */
    if (!is_promotable(raft) || !raft__log_make_room(raft, 1)) {
        raft__reset_election_timer(raft);
        return;
    }
    ASSERT(raft->role != RAFT_LEADER);
    raft__refuse_reads(raft);
    raft->role = RAFT_CANDIDATE;
    raft->leader = 0;
    raft->hard = (struct raft_hard_state){.term = raft->hard.term + 1, .vote = raft->id};
    raft->term_changed = true;
    clear_votes(raft);
    set_retry(raft, 4);
    raft->vote_sequence = raft->sequence + 1; /* this step's append */
    ask_voters(raft, RAFT_VOTE, raft->hard.term, forced);
    if (RAFT_BUG == 3) {
        grant_own(raft);
        count_votes(raft);
    }
}

void raft__count_own_vote(struct raft *raft)
{
    if (raft->role != RAFT_CANDIDATE || raft->vote_sequence == 0 ||
        raft->written < raft->vote_sequence)
        return;
    ASSERT(raft->hard.vote == raft->id); /* in this term, and durable */
    raft->vote_sequence = 0;
    grant_own(raft);
    count_votes(raft);
}

void raft__election_due(struct raft *raft)
{
    if (is_leased(raft)) {
        raft->election_due_ns = raft->lease_until_ns +
                                prng_below(&raft->prng, u64_max(raft->options.lost_jitter_ns, 1));
        return;
    }
    if (leader_may_be_busy(raft)) {
        raft__reset_election_timer(raft);
        return;
    }
    if (!is_promotable(raft)) {
        /* No message of the leader arrived for a timeout, so this node no longer follows it. */
        raft__become_follower(raft, raft->hard.term, 0);
        raft__reset_election_timer(raft);
    } else if (raft__is_sole_voter(raft)) {
        raft__campaign(raft, false);
    } else {
        pre_campaign(raft);
    }
}

/* Of two logs the one with the higher last term is more up to date; with equal terms, the longer
 * one (§3.6.1). */
static bool is_up_to_date(const struct raft *raft, const struct raft_message *message)
{
    uint64_t index = RAFT_BUG == 1 ? raft->durable : raft->log.last;
    uint64_t term = raft__log_term(raft, index);
    if (term < raft->ghost_term || (term == raft->ghost_term && index < raft->ghost_index)) {
        index = raft->ghost_index;
        term = raft->ghost_term;
    }
    return message->log_term > term || (message->log_term == term && message->log_index >= index);
}

/* Whether the sender, whose log is up to date, goes first: by its log, else by its lower id. */
static bool goes_first(const struct raft *raft, const struct raft_message *message)
{
    bool is_equal = message->log_index == raft->log.last &&
                    message->log_term == raft__log_term(raft, raft->log.last);
    return !is_equal || message->from < raft->id;
}

/* This node has granted a pre-vote. If it campaigned now, each of the two would vote for itself. */
static void give_way(struct raft *raft, const struct raft_message *message)
{
    if (raft->role == RAFT_PRE_CANDIDATE && goes_first(raft, message))
        raft__become_follower(raft, raft->hard.term, 0);
    else if (raft->role == RAFT_FOLLOWER)
        raft->election_due_ns = u64_max(raft->election_due_ns, after_jitters(raft, 1));
}

/* A node with an older log has lost the leader, too. It cannot win, and this one need not wait. */
static void go_ahead(struct raft *raft)
{
    bool has_not_voted = raft->role == RAFT_PRE_CANDIDATE || raft->leader != 0;
    if (is_hurried(raft) && has_not_voted)
        raft->election_due_ns = raft->now_ns;
}

void raft__on_pre_vote(struct raft *raft, const struct raft_message *message)
{
    if (raft__is_sticky(raft))
        return;
    bool grant = message->term > raft->hard.term && message->term > raft->no_vote_through_term &&
                 is_up_to_date(raft, message);
    struct raft_message *reply = raft__reply(raft, RAFT_PRE_VOTE_RESULT, message->from);
    reply->reject = !grant;
    if (grant) {
        reply->term = message->term;
        give_way(raft, message);
    } else if (!is_up_to_date(raft, message)) {
        go_ahead(raft);
    }
}

void raft__on_vote(struct raft *raft, const struct raft_message *message)
{
    if (raft->role == RAFT_LEADER || (raft__is_sticky(raft) && !message->forced))
        return;
    ASSERT(message->term == raft->hard.term); /* a vote counts in one term */
    bool is_free = raft->hard.vote == 0 || raft->hard.vote == message->from;
    bool grant =
        is_free && raft->hard.term > raft->no_vote_through_term && is_up_to_date(raft, message);
    struct raft_message *reply = RAFT_BUG == 3
                                     ? raft__send(raft, RAFT_VOTE_RESULT, message->from)
                                     : raft__send_after(raft, RAFT_VOTE_RESULT, message->from);
    reply->reject = !grant;
    if (!grant)
        return;
    if (raft->role == RAFT_PRE_CANDIDATE)
        raft__become_follower(raft, raft->hard.term, 0);
    ASSERT(raft->role == RAFT_FOLLOWER); /* a candidate has given its vote to itself */
    raft->hard.vote = message->from;
    raft__reset_election_timer(raft);
}

void raft__on_vote_result(struct raft *raft, const struct raft_message *message)
{
    bool pre = message->type == RAFT_PRE_VOTE_RESULT;
    if (raft->role != (pre ? RAFT_PRE_CANDIDATE : RAFT_CANDIDATE))
        return;
    if (pre && !message->reject && message->term != raft->hard.term + 1)
        return;
    struct raft_peer *peer = raft__peer(raft, message->from);
    ASSERT(peer != NULL);
    peer->vote = message->reject ? RAFT_VOTE_REFUSED : RAFT_VOTE_GRANTED;
    if (message->reject && !pre)
        hurry(raft, 1); /* the lost leader's vote, which may be needed now, will not come */
    count_votes(raft);
}

static void lose_leader(struct raft *raft, uint64_t wait_ns)
{
    uint64_t from = u64_max(raft->lease_until_ns, raft->now_ns);
    raft->hurry_until_ns = raft->now_ns + 2 * raft->options.election_timeout_ns;
    raft->election_due_ns = u64_min(raft->election_due_ns, from + wait_ns);
}

/* The voters that are left ask one after the other, by their ids. The first one waits a moment, so
 * that the others have noticed the loss, too. */
static uint64_t wait_for_turn(const struct raft *raft, uint64_t lost)
{
    enum { STEPS = 32, STEPS_EACH = 4 };
    uint64_t steps = 1;
    for (size_t i = 0; i < raft->peer_count; i++) {
        uint64_t id = raft->peers[i].id;
        steps += id < raft->id && id != lost && raft__is_voter(raft, id) ? STEPS_EACH : 0;
    }
    return raft->options.lost_jitter_ns * u64_min(steps, STEPS) / STEPS;
}

void raft__peer_lost(struct raft *raft, uint64_t peer)
{
    if (raft->role != RAFT_FOLLOWER || raft->leader != peer)
        return;
    raft->lost_leader = peer;
    raft->late_until_ns = raft->now_ns + raft->options.heartbeat_ns;
    lose_leader(raft, wait_for_turn(raft, peer));
}

void raft__peer_silent(struct raft *raft, uint64_t peer)
{
    if (raft->role == RAFT_FOLLOWER && raft->leader == peer)
        lose_leader(raft, 0);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * election_test.c - elections, terms and stickiness among several nodes, a story for each known
 * bug of other implementations.
 */
#include "cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void three_nodes_elect_and_replicate(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    assert_int_equal(cluster_propose(&c, 1, "a"), STATUS_OK);
    cluster_run(&c);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_int_equal(raft_leader(cluster_node(&c, id)->raft), 1);
        assert_int_equal(cluster_node(&c, id)->applied, 2);
    }
    cluster_close(&c);
}

static void a_cluster_left_alone_elects_one_leader(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 50; seed++) {
        struct cluster c;
        cluster_open(&c, 5, 0, seed);
        for (uint64_t id = 1; id <= 5; id++)
            assert_int_equal(cluster_step(&c, id, (struct raft_event){.type = RAFT_EVENT_START}),
                             STATUS_OK);
        cluster_pass(&c, 5 * TIMEOUT_NS);
        uint64_t leader = cluster_leader(&c);
        assert_true(leader != 0);
        uint64_t term = raft_term(cluster_node(&c, leader)->raft);
        cluster_pass(&c, 10 * TIMEOUT_NS); /* and keeps it */
        assert_int_equal(cluster_leader(&c), leader);
        assert_int_equal(raft_term(cluster_node(&c, leader)->raft), term);
        cluster_close(&c);
    }
}

static struct raft *raft_of(struct cluster *c, uint64_t id)
{
    return cluster_node(c, id)->raft;
}

static struct raft_message vote(enum raft_message_type type, uint64_t from, uint64_t to,
                                uint64_t term, uint64_t index, uint64_t log_term)
{
    return (struct raft_message){.type = type,
                                 .from = from,
                                 .to = to,
                                 .term = term,
                                 .log_index = index,
                                 .log_term = log_term};
}

static void past_stickiness(struct cluster *c)
{
    c->now_ns += 2 * TIMEOUT_NS;
}

/* B1: a voter whose acknowledgement waits for the disk must not vote for a log without it. */
static void b1_voters_compare_the_log_in_memory(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    cluster_node(&c, 2)->slow_disk = true;
    cluster_cut(&c, 1, 3, true);
    assert_int_equal(cluster_propose(&c, 1, "a"), STATUS_OK);
    cluster_run(&c); /* 2 has it in memory; 3 never got it */
    past_stickiness(&c);
    assert_int_equal(cluster_receive(&c, vote(RAFT_VOTE, 3, 2, 2, 1, 1)), STATUS_OK);
    cluster_write_one(&c, 2); /* the acknowledgement leaves, entry 2 commits */
    cluster_write(&c, 2);
    const struct raft_message *answer = cluster_packet(&c, RAFT_VOTE_RESULT, 2, 3);
    assert_non_null(answer);
    assert_true(answer->reject);
    cluster_close(&c);
}

/* B1: what a candidate claims is durable when the claim leaves. */
static void b1_claims_leave_when_they_are_durable(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    cluster_node(&c, 2)->slow_disk = true;
    assert_int_equal(cluster_propose(&c, 1, "a"), STATUS_OK);
    cluster_run(&c);
    past_stickiness(&c);
    assert_int_equal(cluster_tick(&c, 2), STATUS_OK);
    cluster_run(&c); /* pre-votes are won; the vote waits behind the entry */
    assert_int_equal(raft_role(raft_of(&c, 2)), RAFT_CANDIDATE);
    assert_null(cluster_packet(&c, RAFT_VOTE, 2, 0));
    cluster_write_one(&c, 2);
    assert_null(cluster_packet(&c, RAFT_VOTE, 2, 0));
    cluster_write_one(&c, 2);
    assert_int_equal(cluster_packet(&c, RAFT_VOTE, 2, 3)->log_index, 2);
    cluster_close(&c);
}

/* B2: the vote changes only with the term, also when a candidate steps back in the same term. */
static void b2_a_vote_lasts_as_long_as_its_term(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    past_stickiness(&c);
    cluster_isolate(&c, 3, true);
    cluster_isolate(&c, 2, true);
    assert_int_equal(cluster_receive(&c, vote(RAFT_VOTE, 2, 3, 7, 9, 6)), STATUS_OK);
    cluster_write(&c, 3); /* voted for 2 in term 7 */
    assert_int_equal(cluster_node(&c, 3)->hard.vote, 2);
    past_stickiness(&c);
    assert_int_equal(cluster_tick(&c, 3), STATUS_OK); /* pre-candidate */
    assert_int_equal(
        cluster_receive(&c,
                        (struct raft_message){
                            .type = RAFT_HEARTBEAT, .from = 2, .to = 3, .term = 7, .sent_ns = 1}),
        STATUS_OK);
    past_stickiness(&c);
    assert_int_equal(cluster_receive(&c, vote(RAFT_VOTE, 1, 3, 7, 9, 6)), STATUS_OK);
    cluster_write(&c, 3);
    assert_int_equal(cluster_node(&c, 3)->hard.vote, 2);
    cluster_close(&c);
}

/* B3: neither a candidate's own vote nor a voter's answer counts before it is durable. */
static void b3_votes_are_durable_before_they_count(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    for (uint64_t id = 1; id <= 3; id++)
        cluster_node(&c, id)->slow_disk = true;
    for (uint64_t id = 1; id <= 3; id++)
        assert_int_equal(cluster_step(&c, id, (struct raft_event){.type = RAFT_EVENT_START}),
                         STATUS_OK);
    past_stickiness(&c);
    assert_int_equal(cluster_tick(&c, 1), STATUS_OK);
    cluster_run(&c);
    assert_int_equal(raft_role(raft_of(&c, 1)), RAFT_CANDIDATE);
    assert_int_equal(c.sent[RAFT_VOTE], 0);
    cluster_write(&c, 1);
    cluster_run(&c);
    assert_int_equal(raft_term(raft_of(&c, 2)), 1);
    assert_int_equal(c.sent[RAFT_VOTE_RESULT], 0);
    cluster_crash(&c, 2, 0); /* forgets the vote, so nobody may have seen it */
    assert_int_equal(raft_role(raft_of(&c, 1)), RAFT_CANDIDATE);
    cluster_write(&c, 3);
    cluster_run(&c);
    assert_int_equal(raft_role(raft_of(&c, 1)), RAFT_LEADER);
    cluster_close(&c);
}

/* B4: a vote of an older term is no vote. */
static void b4_votes_of_older_terms_do_not_count(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 2);
    past_stickiness(&c);
    assert_int_equal(cluster_tick(&c, 1), STATUS_OK);
    assert_int_equal(cluster_receive(&c, vote(RAFT_PRE_VOTE_RESULT, 3, 1, 2, 0, 0)), STATUS_OK);
    cluster_drop_all(&c);
    cluster_write(&c, 1);
    assert_int_equal(raft_role(raft_of(&c, 1)), RAFT_CANDIDATE);
    assert_int_equal(cluster_receive(&c, vote(RAFT_VOTE_RESULT, 3, 1, 1, 0, 0)), STATUS_OK);
    assert_int_equal(raft_role(raft_of(&c, 1)), RAFT_CANDIDATE);
    assert_int_equal(cluster_receive(&c, vote(RAFT_VOTE_RESULT, 3, 1, 2, 0, 0)), STATUS_OK);
    assert_int_equal(raft_role(raft_of(&c, 1)), RAFT_LEADER);
    cluster_close(&c);
}

/* A node whose term ran ahead, for B5 and B6. */
static void run_ahead(struct cluster *c, uint64_t id, uint64_t term)
{
    cluster_crash(c, id, 0);
    cluster_node(c, id)->hard = (struct raft_hard_state){.term = term, .vote = id};
    cluster_restart(c, id);
}

/* B5, B6: a node with a higher term comes back: its answers to the leader of the lower term carry
 * its own, and the leader heeds them. */
static void b5_b6_a_node_that_ran_ahead_rejoins(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    run_ahead(&c, 3, 9);
    cluster_pass(&c, 10 * TIMEOUT_NS);
    uint64_t leader = cluster_leader(&c);
    assert_true(leader != 0);
    assert_true(raft_term(raft_of(&c, leader)) > 9);
    assert_int_equal(raft_leader(raft_of(&c, 3)), leader);
    cluster_close(&c);
}

/* B7: a pre-candidate counts its own pre-vote. */
static void b7_own_pre_vote_counts(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    cluster_isolate(&c, 1, true);
    cluster_pass(&c, 10 * TIMEOUT_NS);
    assert_true(cluster_leader(&c) > 1);
    cluster_close(&c);
}

static struct raft_event transfer_to(uint64_t id)
{
    return (struct raft_event){.type = RAFT_EVENT_TRANSFER, .peer = id};
}

/* B8: a transfer bypasses pre-vote and stickiness; proposals wait; a stale order is void. */
static void b8_transfer_bypasses_stickiness(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    assert_int_equal(cluster_step(&c, 1, transfer_to(2)), STATUS_OK);
    assert_int_equal(cluster_propose(&c, 1, "a"), STATUS_EXHAUSTED);
    assert_int_equal(raft_room(raft_of(&c, 1)), 0); /* whoever asks first keeps what it has */
    cluster_run(&c); /* no time passes: 3 has just heard the leader */
    assert_int_equal(cluster_leader(&c), 2);
    assert_int_equal(cluster_receive(&c, vote(RAFT_TIMEOUT_NOW, 1, 3, 1, 0, 0)), STATUS_OK);
    assert_int_equal(raft_role(raft_of(&c, 3)), RAFT_FOLLOWER);
    cluster_close(&c);
}

static void a_transfer_passes_over_a_member_that_has_stopped(void **state)
{
    (void)state;
    for (uint64_t stopped = 2; stopped <= 3; stopped++) {
        struct cluster c;
        cluster_open(&c, 3, 0, 1);
        cluster_elect(&c, 1);
        cluster_isolate(&c, stopped, true);
        cluster_pass(&c, 2 * HEARTBEAT_NS);
        assert_int_equal(cluster_step(&c, 1, transfer_to(0)), STATUS_OK);
        cluster_run(&c);
        assert_int_equal(cluster_leader(&c), 5 - stopped);
        cluster_close(&c);
    }
}

static void a_transfer_that_fails_is_given_up(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    cluster_isolate(&c, 2, true);
    assert_int_equal(cluster_propose(&c, 1, "a"), STATUS_OK);
    assert_int_equal(cluster_step(&c, 1, transfer_to(2)), STATUS_OK);
    assert_int_equal(cluster_propose(&c, 1, "b"), STATUS_EXHAUSTED);
    cluster_pass(&c, 2 * TIMEOUT_NS);
    assert_int_equal(cluster_leader(&c), 1);
    assert_int_equal(cluster_propose(&c, 1, "b"), STATUS_OK);
    assert_int_equal(cluster_step(&c, 1, transfer_to(0)), STATUS_OK); /* whoever is ahead: 3 */
    cluster_run(&c);
    assert_int_equal(cluster_leader(&c), 3);
    cluster_close(&c);
}

/* B9: a leader that hears no majority steps down within an election timeout. */
static void b9_leaders_without_a_majority_step_down(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    c.cut[1][0] = c.cut[2][0] = true; /* it is heard but hears nobody */
    cluster_pass(&c, TIMEOUT_NS + 2 * HEARTBEAT_NS);
    assert_int_not_equal(raft_role(raft_of(&c, 1)), RAFT_LEADER);
    cluster_pass(&c, 5 * TIMEOUT_NS);
    assert_true(cluster_leader(&c) > 1);
    cluster_close(&c);
}

/* A leader that is cut off does not count itself as news of a majority. */
static void a_leader_knows_since_when_it_hears_nobody(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    cluster_pass(&c, 10 * HEARTBEAT_NS);
    assert_true(c.now_ns - raft_leader_heard_ns(raft_of(&c, 1)) <= 2 * HEARTBEAT_NS);
    cluster_cut(&c, 1, 2, true); /* 1 and 3 are a majority */
    cluster_pass(&c, 5 * HEARTBEAT_NS);
    assert_true(c.now_ns - raft_leader_heard_ns(raft_of(&c, 1)) <= 2 * HEARTBEAT_NS);
    cluster_cut(&c, 1, 3, true);
    uint64_t cut_ns = c.now_ns;
    cluster_pass(&c, 5 * HEARTBEAT_NS);
    assert_int_equal(raft_role(raft_of(&c, 1)), RAFT_LEADER);
    assert_true(raft_leader_heard_ns(raft_of(&c, 1)) <= cut_ns);
    cluster_close(&c);
}

/* B9: five nodes, one link broken at a time or a star around one node: somebody leads and stays. */
static void b9_partial_partitions_keep_one_leader(void **state)
{
    (void)state;
    for (uint64_t hub = 1; hub <= 5; hub++) {
        struct cluster c;
        cluster_open(&c, 5, 0, hub);
        cluster_elect(&c, 1);
        for (uint64_t a = 1; a <= 5; a++)
            for (uint64_t b = a + 1; b <= 5; b++)
                if (a != hub && b != hub)
                    cluster_cut(&c, a, b, true);
        cluster_pass(&c, 30 * TIMEOUT_NS);
        uint64_t leader = cluster_leader(&c);
        uint64_t term = raft_term(raft_of(&c, hub));
        assert_int_equal(leader, hub); /* only the hub reaches a majority */
        cluster_pass(&c, 10 * TIMEOUT_NS);
        assert_int_equal(raft_term(raft_of(&c, hub)), term);
        cluster_close(&c);
    }
}

/* B10: who was cut off, or removed, does not disturb those who hear a leader. */
static void b10_disturbers_are_ignored(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    assert_int_equal(cluster_receive(&c, vote(RAFT_VOTE, 3, 2, 50, 99, 1)), STATUS_OK);
    assert_int_equal(cluster_receive(&c, vote(RAFT_VOTE, 3, 1, 50, 99, 1)), STATUS_OK);
    assert_int_equal(raft_term(raft_of(&c, 1)), 1);
    assert_int_equal(raft_term(raft_of(&c, 2)), 1);
    cluster_isolate(&c, 3, true);
    cluster_pass(&c, 10 * TIMEOUT_NS);
    assert_int_equal(raft_term(raft_of(&c, 3)), 1); /* pre-vote: its term did not grow */
    cluster_isolate(&c, 3, false);
    cluster_pass(&c, TIMEOUT_NS);
    assert_int_equal(cluster_leader(&c), 1);
    assert_int_equal(raft_term(raft_of(&c, 1)), 1);
    cluster_close(&c);
}

/* A closed connection of the leader: the next leader is there long before the timeout. */
static void a_lost_leader_is_replaced_at_once(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    uint64_t began = c.now_ns;
    cluster_crash(&c, 1, 0);
    for (uint64_t id = 2; id <= 3; id++)
        assert_int_equal(
            cluster_step(&c, id, (struct raft_event){.type = RAFT_EVENT_PEER_LOST, .peer = 1}),
            STATUS_OK);
    while (cluster_leader(&c) == 0) {
        c.now_ns++;
        for (uint64_t id = 2; id <= 3; id++)
            if (cluster_node(&c, id)->deadline_ns <= c.now_ns)
                assert_int_equal(cluster_tick(&c, id), STATUS_OK);
        cluster_run(&c);
        assert_true(c.now_ns < 4 * TIMEOUT_NS);
    }
    assert_true(c.now_ns - began < TIMEOUT_NS / 2);
    cluster_close(&c);
}

static void tell(struct cluster *c, uint64_t id, enum raft_event_type type, uint64_t peer)
{
    assert_int_equal(cluster_step(c, id, (struct raft_event){.type = type, .peer = peer}),
                     STATUS_OK);
}

/* How long nodes 2 and 3 take to elect one of them in term 2. */
static uint64_t time_to_replace(struct cluster *c)
{
    uint64_t began = c->now_ns;
    for (cluster_run(c); cluster_leader(c) <= 1; cluster_run(c)) {
        c->now_ns++;
        for (uint64_t id = 2; id <= 3; id++)
            if (cluster_node(c, id)->deadline_ns <= c->now_ns)
                assert_int_equal(cluster_tick(c, id), STATUS_OK);
        assert_true(c->now_ns - began < 4 * TIMEOUT_NS);
    }
    assert_int_equal(raft_term(raft_of(c, cluster_leader(c))), 2);
    return c->now_ns - began;
}

static void open_with_leader(struct cluster *c, uint64_t seed)
{
    cluster_open(c, 3, 0, seed);
    cluster_elect(c, 1);
}

/* Both ask at the same moment, and both are granted their pre-vote. */
static void rivals_do_not_split_the_votes(void **state)
{
    struct cluster c;
    (void)state;
    open_with_leader(&c, 1);
    cluster_isolate(&c, 1, true);
    for (uint64_t id = 2; id <= 3; id++) {
        tell(&c, id, RAFT_EVENT_PEER_SILENT, 1);
        assert_int_equal(cluster_tick(&c, id), STATUS_OK);
        assert_int_equal(raft_role(raft_of(&c, id)), RAFT_PRE_CANDIDATE);
    }
    assert_int_equal(time_to_replace(&c), 0);
    cluster_close(&c);
}

static void who_grants_a_pre_vote_does_not_campaign_meanwhile(void **state)
{
    struct cluster c;
    (void)state;
    open_with_leader(&c, 1);
    tell(&c, 2, RAFT_EVENT_PEER_SILENT, 1);
    assert_int_equal(cluster_receive(&c, vote(RAFT_PRE_VOTE, 3, 2, 2, 1, 1)), STATUS_OK);
    assert_int_equal(cluster_tick(&c, 2), STATUS_OK);
    assert_int_equal(raft_role(raft_of(&c, 2)), RAFT_FOLLOWER);
    cluster_close(&c);
}

/* The one with the longer log asks first, while the other still trusts the leader. */
static void a_lagging_rival_starts_the_one_who_can_win(void **state)
{
    struct cluster c;
    (void)state;
    open_with_leader(&c, 1);
    cluster_cut(&c, 1, 2, true);
    assert_int_equal(cluster_propose(&c, 1, "a"), STATUS_OK);
    cluster_run(&c);
    cluster_isolate(&c, 1, true);
    for (uint64_t id = 3; id >= 2; id--) {
        tell(&c, id, RAFT_EVENT_PEER_SILENT, 1);
        assert_int_equal(cluster_tick(&c, id), STATUS_OK);
        cluster_run(&c);
    }
    assert_in_range(time_to_replace(&c), 0, 1);
    assert_int_equal(cluster_leader(&c), 3);
    cluster_close(&c);
}

static void a_late_message_does_not_revive_a_lost_leader(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct cluster c;
        open_with_leader(&c, seed);
        cluster_crash(&c, 1, 0);
        for (uint64_t id = 2; id <= 3; id++)
            tell(&c, id, RAFT_EVENT_PEER_LOST, 1);
        assert_int_equal(cluster_receive(&c, vote(RAFT_HEARTBEAT, 1, 3, 1, 0, 0)), STATUS_OK);
        assert_in_range(time_to_replace(&c), 0, c.options.lost_jitter_ns);
        cluster_close(&c);
    }
}

static void the_lowest_id_replaces_a_lost_leader_at_once(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct cluster c;
        open_with_leader(&c, seed);
        cluster_crash(&c, 1, 0);
        for (uint64_t id = 2; id <= 3; id++)
            tell(&c, id, RAFT_EVENT_PEER_LOST, 1);
        assert_in_range(time_to_replace(&c), 0, c.options.lost_jitter_ns / 16);
        assert_int_equal(cluster_leader(&c), 2);
        assert_int_equal(raft_term(raft_of(&c, 2)), 2);
        cluster_close(&c);
    }
}

static void a_leader_that_is_connected_again_is_trusted(void **state)
{
    struct cluster c;
    (void)state;
    open_with_leader(&c, 1);
    tell(&c, 2, RAFT_EVENT_PEER_LOST, 1);
    tell(&c, 2, RAFT_EVENT_PEER_FOUND, 1);
    assert_int_equal(cluster_receive(&c, vote(RAFT_HEARTBEAT, 1, 2, 1, 0, 0)), STATUS_OK);
    assert_true(cluster_node(&c, 2)->deadline_ns >= c.now_ns + TIMEOUT_NS);
    cluster_close(&c);
}

/* The voter got one more entry after its pre-vote, so it refuses the vote. */
static void a_refused_vote_costs_no_timeout(void **state)
{
    struct cluster c;
    (void)state;
    open_with_leader(&c, 1);
    tell(&c, 2, RAFT_EVENT_PEER_LOST, 1);
    assert_int_equal(cluster_receive(&c, vote(RAFT_VOTE, 3, 2, 2, 0, 0)), STATUS_OK);
    assert_int_equal(raft_term(raft_of(&c, 2)), 2);
    assert_true(cluster_node(&c, 2)->deadline_ns < c.now_ns + TIMEOUT_NS / 4);
    cluster_close(&c);
}

static void one_false_alarm_deposes_nobody(void **state)
{
    struct cluster c;
    (void)state;
    open_with_leader(&c, 1);
    tell(&c, 2, RAFT_EVENT_PEER_SILENT, 1);
    assert_int_equal(cluster_tick(&c, 2), STATUS_OK);
    cluster_run(&c);
    cluster_pass(&c, 3 * TIMEOUT_NS);
    assert_int_equal(raft_leader(raft_of(&c, 2)), 1);
    assert_int_equal(raft_term(raft_of(&c, 2)), 1);
    cluster_close(&c);
}

/* No node has sent or read a message while it applied the entry. */
static void apply_large_entry(struct cluster *c, uint64_t busy_ns)
{
    c->now_ns += busy_ns;
    for (uint64_t id = 1; id <= 3; id++) {
        const struct raft_event applied = {
            .type = RAFT_EVENT_APPLIED, .index = cluster_node(c, id)->applied, .busy_ns = busy_ns};
        assert_int_equal(cluster_step(c, id, applied), STATUS_OK);
        assert_int_equal(cluster_tick(c, id), STATUS_OK);
    }
}

static void a_large_entry_deposes_nobody(void **state)
{
    struct cluster c;
    (void)state;
    open_with_leader(&c, 1);
    apply_large_entry(&c, 3 * TIMEOUT_NS);
    assert_int_equal(raft_role(raft_of(&c, 1)), RAFT_LEADER);
    assert_int_equal(raft_role(raft_of(&c, 2)), RAFT_FOLLOWER);
    assert_int_equal(cluster_receive(&c, vote(RAFT_PRE_VOTE, 3, 2, 2, 1, 1)), STATUS_OK);
    assert_null(cluster_packet(&c, RAFT_PRE_VOTE_RESULT, 2, 3));
    cluster_pass(&c, 10 * TIMEOUT_NS);
    assert_int_equal(raft_term(raft_of(&c, cluster_leader(&c))), 1);
    cluster_close(&c);
}

static void a_leader_that_fails_after_a_large_entry_is_replaced(void **state)
{
    (void)state;
    for (int is_reported = 0; is_reported <= 1; is_reported++) {
        struct cluster c;
        open_with_leader(&c, 1);
        cluster_isolate(&c, 1, true);
        apply_large_entry(&c, TIMEOUT_NS / 2);
        for (uint64_t id = 2; id <= 3 && is_reported; id++)
            tell(&c, id, RAFT_EVENT_PEER_SILENT, 1);
        assert_int_equal(time_to_replace(&c) >= 2 * TIMEOUT_NS, !is_reported);
        cluster_close(&c);
    }
}

static void a_silent_leader_keeps_its_lease(void **state)
{
    struct cluster c;
    struct raft_options options = cluster_options(1);
    (void)state;
    options.lease_ns = TIMEOUT_NS / 2;
    cluster_open_with(&c, 3, 0, &options);
    cluster_elect(&c, 1);
    cluster_pass(&c, HEARTBEAT_NS);
    assert_true(raft_has_lease(raft_of(&c, 1), c.now_ns));
    cluster_isolate(&c, 1, true);
    for (uint64_t id = 2; id <= 3; id++)
        tell(&c, id, RAFT_EVENT_PEER_SILENT, 1);
    assert_in_range(time_to_replace(&c), options.lease_ns - HEARTBEAT_NS, options.lease_ns);
    assert_false(raft_has_lease(raft_of(&c, 1), c.now_ns));
    cluster_close(&c);
}

/* A damaged log votes as if it were whole, does not campaign, and heals. */
static void damaged_logs_vote_as_if_whole(void **state)
{
    struct cluster c;
    struct raft *raft = NULL;
    struct raft_update update;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    struct raft_options options = c.options;
    options.id = 3;
    options.config = &c.initial;
    assert_true(is_ok(raft_create(allocator_heap(), &options, NULL, &raft)));
    assert_true(is_ok(raft_restore(raft, (struct raft_hard_state){.term = 5}, 0, 0, NULL)));
    raft_restore_damage(raft, 10, 4, 6);
    raft_destroy(cluster_node(&c, 3)->raft);
    cluster_node(&c, 3)->raft = raft;
    assert_int_equal(cluster_step(&c, 3, (struct raft_event){.type = RAFT_EVENT_START}), STATUS_OK);
    assert_true(raft_is_damaged(raft));
    past_stickiness(&c);
    const struct raft_event tick = {.type = RAFT_EVENT_TICK, .now_ns = c.now_ns};
    assert_true(is_ok(raft_step(raft, &tick, NULL, &update)));
    assert_int_equal(raft_role(raft), RAFT_FOLLOWER);
    assert_int_equal(cluster_receive(&c, vote(RAFT_VOTE, 1, 3, 6, 99, 5)), STATUS_OK);
    cluster_write(&c, 3);
    assert_true(cluster_packet(&c, RAFT_VOTE_RESULT, 3, 1)->reject); /* may have voted in 6 */
    cluster_drop_all(&c);
    assert_int_equal(cluster_receive(&c, vote(RAFT_VOTE, 1, 3, 7, 9, 4)), STATUS_OK);
    cluster_write(&c, 3);
    assert_true(cluster_packet(&c, RAFT_VOTE_RESULT, 3, 1)->reject); /* 10 may be committed */
    cluster_drop_all(&c);
    assert_int_equal(cluster_receive(&c, vote(RAFT_VOTE, 1, 3, 8, 10, 4)), STATUS_OK);
    cluster_write(&c, 3);
    assert_false(cluster_packet(&c, RAFT_VOTE_RESULT, 3, 1)->reject);
    cluster_close(&c);
}

/* A follower that restarts with a damaged log gets back what it had acknowledged. */
static void damaged_logs_are_repaired(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    for (int i = 0; i < 9; i++)
        assert_int_equal(cluster_propose(&c, 1, "a"), STATUS_OK);
    cluster_run(&c);
    struct cluster_node *node = cluster_node(&c, 3);
    cluster_crash(&c, 3, 0);
    node->last = 4;
    struct raft_options options = c.options;
    options.id = 3;
    options.config = &c.initial;
    assert_true(is_ok(raft_create(allocator_heap(), &options, NULL, &node->raft)));
    assert_true(is_ok(raft_restore(node->raft, node->hard, 0, 0, NULL)));
    for (uint64_t i = 1; i <= 4; i++)
        assert_true(is_ok(raft_restore_entry(node->raft, &node->entries[i], NULL)));
    raft_restore_damage(node->raft, 10, 1, 0);
    node->asked = node->written = node->applied = 0;
    assert_int_equal(cluster_step(&c, 3, (struct raft_event){.type = RAFT_EVENT_START}), STATUS_OK);
    assert_int_equal(cluster_propose(&c, 1, "b"), STATUS_OK); /* the leader believes 3 has ten */
    cluster_run(&c);
    assert_false(raft_is_damaged(node->raft));
    assert_int_equal(node->last, 11);
    cluster_pass(&c, HEARTBEAT_NS);
    assert_int_equal(node->applied, 11);
    cluster_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(three_nodes_elect_and_replicate),
        cmocka_unit_test(a_cluster_left_alone_elects_one_leader),
        cmocka_unit_test(b1_voters_compare_the_log_in_memory),
        cmocka_unit_test(b1_claims_leave_when_they_are_durable),
        cmocka_unit_test(b2_a_vote_lasts_as_long_as_its_term),
        cmocka_unit_test(b3_votes_are_durable_before_they_count),
        cmocka_unit_test(b4_votes_of_older_terms_do_not_count),
        cmocka_unit_test(b5_b6_a_node_that_ran_ahead_rejoins),
        cmocka_unit_test(b7_own_pre_vote_counts),
        cmocka_unit_test(b8_transfer_bypasses_stickiness),
        cmocka_unit_test(a_transfer_passes_over_a_member_that_has_stopped),
        cmocka_unit_test(a_transfer_that_fails_is_given_up),
        cmocka_unit_test(b9_leaders_without_a_majority_step_down),
        cmocka_unit_test(a_leader_knows_since_when_it_hears_nobody),
        cmocka_unit_test(b9_partial_partitions_keep_one_leader),
        cmocka_unit_test(b10_disturbers_are_ignored),
        cmocka_unit_test(a_lost_leader_is_replaced_at_once),
        cmocka_unit_test(rivals_do_not_split_the_votes),
        cmocka_unit_test(who_grants_a_pre_vote_does_not_campaign_meanwhile),
        cmocka_unit_test(a_lagging_rival_starts_the_one_who_can_win),
        cmocka_unit_test(a_late_message_does_not_revive_a_lost_leader),
        cmocka_unit_test(the_lowest_id_replaces_a_lost_leader_at_once),
        cmocka_unit_test(a_leader_that_is_connected_again_is_trusted),
        cmocka_unit_test(a_refused_vote_costs_no_timeout),
        cmocka_unit_test(one_false_alarm_deposes_nobody),
        cmocka_unit_test(a_large_entry_deposes_nobody),
        cmocka_unit_test(a_leader_that_fails_after_a_large_entry_is_replaced),
        cmocka_unit_test(a_silent_leader_keeps_its_lease),
        cmocka_unit_test(damaged_logs_vote_as_if_whole),
        cmocka_unit_test(damaged_logs_are_repaired),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

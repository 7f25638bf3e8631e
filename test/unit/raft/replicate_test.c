/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replicate_test.c - entries and acknowledgements among several nodes, a story for each known bug.
 */
#include "cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct raft *raft_of(struct cluster *c, uint64_t id)
{
    return cluster_node(c, id)->raft;
}

static struct raft_entry entry_of(uint64_t index, uint64_t term)
{
    return (struct raft_entry){index, term, RAFT_ENTRY_COMMAND, STR("x")};
}

static struct raft_message append_of(uint64_t term, uint64_t previous, uint64_t previous_term,
                                     const struct raft_entry *entries, uint32_t count)
{
    return (struct raft_message){.type = RAFT_APPEND,
                                 .from = 1,
                                 .to = 2,
                                 .term = term,
                                 .log_index = previous,
                                 .log_term = previous_term,
                                 .entries = entries,
                                 .entry_count = count};
}

static void propose_many(struct cluster *c, uint64_t id, int count)
{
    for (int i = 0; i < count; i++)
        assert_int_equal(cluster_propose(c, id, "p"), STATUS_OK);
}

static void start_all(struct cluster *c)
{
    for (uint64_t id = 1; id <= c->count; id++)
        assert_int_equal(cluster_step(c, id, (struct raft_event){.type = RAFT_EVENT_START}),
                         STATUS_OK);
}

/* 256 entries in one step are one APPEND to each follower, also where the ring wraps. */
static void one_append_carries_a_whole_batch(void **state)
{
    struct cluster c;
    struct raft_entry batch[256];
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    for (int i = 0; i < 256; i++)
        batch[i] = entry_of(0, 0);
    for (int round = 0; round < 12; round++) {
        uint64_t before = c.sent[RAFT_APPEND];
        assert_int_equal(cluster_step(&c, 1,
                                      (struct raft_event){.type = RAFT_EVENT_PROPOSE,
                                                          .entries = batch,
                                                          .entry_count = 256}),
                         STATUS_OK);
        assert_int_equal(c.sent[RAFT_APPEND] - before, 2);
        cluster_run(&c);
    }
    assert_int_equal(cluster_node(&c, 3)->last, 1 + 12 * 256);
    cluster_close(&c);
}

/* A connection is lost and found while nothing is written: the leader sees that nothing is missing.
 * Otherwise a learner that was level would never be promoted. */
static void a_member_that_has_everything_is_followed_again(void **state)
{
    struct cluster c;
    struct raft_progress progress;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    cluster_pass(&c, 2 * HEARTBEAT_NS);
    assert_int_equal(
        cluster_step(&c, 1, (struct raft_event){.type = RAFT_EVENT_PEER_LOST, .peer = 2}),
        STATUS_OK);
    cluster_pass(&c, 4 * HEARTBEAT_NS);
    assert_true(raft_progress_of(raft_of(&c, 1), 2, &progress));
    assert_int_equal(progress.state, RAFT_REPLICATE);
    cluster_close(&c);
}

static void heartbeats_rest_while_appends_flow(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    cluster_pass(&c, 2 * HEARTBEAT_NS);
    propose_many(&c, 1, 1);
    uint64_t before = c.sent[RAFT_HEARTBEAT];
    c.now_ns += HEARTBEAT_NS;
    assert_int_equal(cluster_tick(&c, 1), STATUS_OK);
    assert_int_equal(c.sent[RAFT_HEARTBEAT], before);
    cluster_drop_all(&c);
    c.now_ns += HEARTBEAT_NS;
    assert_int_equal(cluster_tick(&c, 1), STATUS_OK);
    assert_int_equal(c.sent[RAFT_HEARTBEAT], before + 2);
    cluster_close(&c);
}

/* B15: figure 8 of the paper. Entries of an older term on a majority are not committed by that. */
static void b15_older_terms_do_not_commit_by_counting(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_node(&c, 1)->entries[1] = entry_of(1, 1);
    cluster_node(&c, 1)->entries[2] = entry_of(2, 2);
    cluster_node(&c, 1)->last = 2;
    for (uint64_t id = 1; id <= 3; id++) {
        cluster_crash(&c, id, 0);
        cluster_node(&c, id)->hard = (struct raft_hard_state){.term = 3};
        cluster_node(&c, id)->slow_disk = id != 1;
        cluster_restart(&c, id);
    }
    c.now_ns += 2 * TIMEOUT_NS;
    assert_int_equal(cluster_tick(&c, 1), STATUS_OK);
    cluster_run(&c);
    cluster_write_one(&c, 2); /* the vote */
    cluster_isolate(&c, 1, true);
    cluster_run(&c);
    assert_int_equal(raft_role(raft_of(&c, 1)), RAFT_LEADER);
    struct raft_message ack = {
        .type = RAFT_APPEND_RESULT, .from = 2, .to = 1, .term = 4, .log_index = 2};
    assert_int_equal(cluster_receive(&c, ack), STATUS_OK);
    assert_int_equal(raft_commit_index(raft_of(&c, 1)), 0);
    ack.log_index = 3; /* the no-op of its own term takes the others along */
    assert_int_equal(cluster_receive(&c, ack), STATUS_OK);
    assert_int_equal(raft_commit_index(raft_of(&c, 1)), 3);
    cluster_close(&c);
}

/* B16: a heartbeat tells no more than what is known to match. */
static void b16_heartbeats_commit_only_what_matches(void **state)
{
    struct cluster c;
    const struct raft_entry old[] = {{1, 1, RAFT_ENTRY_COMMAND, STR("other")},
                                     {2, 1, RAFT_ENTRY_COMMAND, STR("branch")}};
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_node(&c, 2)->hard = (struct raft_hard_state){.term = 1};
    cluster_node(&c, 2)->entries[1] = old[0];
    cluster_node(&c, 2)->entries[2] = old[1];
    cluster_node(&c, 2)->last = 2;
    cluster_crash(&c, 2, 0);
    cluster_restart(&c, 2);
    for (uint64_t id = 1; id <= 3; id += 2) {
        cluster_crash(&c, id, 0);
        cluster_node(&c, id)->hard = (struct raft_hard_state){.term = 2};
        cluster_restart(&c, id);
    }
    cluster_isolate(&c, 2, true);
    cluster_elect(&c, 1);
    propose_many(&c, 1, 2);
    cluster_run(&c);
    assert_int_equal(raft_commit_index(raft_of(&c, 1)), 3);
    cluster_isolate(&c, 2, false);
    c.now_ns += HEARTBEAT_NS;
    assert_int_equal(cluster_tick(&c, 1), STATUS_OK);
    while (cluster_deliver(&c, 0) && raft_term(raft_of(&c, 2)) != raft_term(raft_of(&c, 1)))
        assert_int_equal(raft_commit_index(raft_of(&c, 2)), 0);
    assert_int_equal(raft_commit_index(raft_of(&c, 2)), 0); /* its (2, term 1) is another */
    cluster_pass(&c, 5 * HEARTBEAT_NS);
    assert_int_equal(cluster_node(&c, 2)->applied, 3);
    cluster_close(&c);
}

/* B17: an older, shorter message removes nothing. */
static void b17_short_appends_remove_nothing(void **state)
{
    struct cluster c;
    const struct raft_entry entries[] = {entry_of(1, 1), entry_of(2, 1), entry_of(3, 1)};
    (void)state;
    cluster_open(&c, 3, 0, 1);
    start_all(&c);
    assert_int_equal(cluster_receive(&c, append_of(1, 0, 0, entries, 3)), STATUS_OK);
    assert_int_equal(cluster_receive(&c, append_of(1, 0, 0, entries, 1)), STATUS_OK);
    assert_int_equal(cluster_receive(&c, append_of(1, 0, 0, NULL, 0)), STATUS_OK);
    assert_int_equal(raft_last_index(raft_of(&c, 2)), 3);
    cluster_close(&c);
}

static void conflicts_replace_the_tail(void **state)
{
    struct cluster c;
    const struct raft_entry old[] = {entry_of(1, 1), entry_of(2, 1), entry_of(3, 1)};
    const struct raft_entry fresh[] = {entry_of(2, 2)};
    (void)state;
    cluster_open(&c, 3, 0, 1);
    start_all(&c);
    assert_int_equal(cluster_receive(&c, append_of(1, 0, 0, old, 3)), STATUS_OK);
    assert_int_equal(cluster_receive(&c, append_of(2, 1, 1, fresh, 1)), STATUS_OK);
    assert_int_equal(cluster_node(&c, 2)->update.append.truncate_from, 2);
    assert_int_equal(cluster_node(&c, 2)->update.append.count, 1);
    cluster_write(&c, 2);
    assert_int_equal(cluster_node(&c, 2)->last, 2);
    assert_int_equal(cluster_node(&c, 2)->entries[2].term, 2);
    cluster_close(&c);
}

/* B18: the completion of a write that was replaced says nothing about what replaced it. */
static void b18_completions_of_replaced_writes(void **state)
{
    struct cluster c;
    const struct raft_entry first[] = {entry_of(1, 1), entry_of(2, 1)};
    const struct raft_entry second[] = {entry_of(2, 2)};
    const struct raft_entry third[] = {entry_of(2, 1), entry_of(3, 3)};
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_node(&c, 2)->slow_disk = true;
    start_all(&c);
    assert_int_equal(cluster_receive(&c, append_of(1, 0, 0, first, 2)), STATUS_OK);
    assert_int_equal(cluster_receive(&c, append_of(2, 1, 1, second, 1)), STATUS_OK);
    struct raft_message last = append_of(3, 1, 1, third, 2);
    last.commit = 3;
    assert_int_equal(cluster_receive(&c, last), STATUS_OK);
    assert_int_equal(raft_commit_index(raft_of(&c, 2)), 3);
    cluster_write_one(&c, 2); /* (2, term 1), the old one: on disk it is about to be replaced */
    assert_int_equal(cluster_node(&c, 2)->applied, 1);
    cluster_write_one(&c, 2);
    assert_int_equal(cluster_node(&c, 2)->applied, 1);
    cluster_write_one(&c, 2);
    assert_int_equal(cluster_node(&c, 2)->applied, 3);
    cluster_close(&c);
}

/* B18: an acknowledgement of an older term is not one of this term. */
static void b18_acknowledgements_of_older_terms(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    cluster_elect(&c, 2);
    cluster_elect(&c, 1);
    cluster_isolate(&c, 1, true);
    propose_many(&c, 1, 1);
    cluster_write(&c, 1);
    uint64_t commit = raft_commit_index(raft_of(&c, 1));
    const struct raft_message ack = {
        .type = RAFT_APPEND_RESULT, .from = 3, .to = 1, .term = 1, .log_index = commit + 1};
    assert_int_equal(cluster_receive(&c, ack), STATUS_OK);
    assert_int_equal(raft_commit_index(raft_of(&c, 1)), commit);
    cluster_close(&c);
}

/* B19: an old acknowledgement does not move `next` below what matches. */
static void b19_old_acknowledgements_change_nothing(void **state)
{
    struct cluster c;
    struct raft_progress progress;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    propose_many(&c, 1, 5);
    cluster_run(&c);
    const struct raft_message old = {
        .type = RAFT_APPEND_RESULT, .from = 2, .to = 1, .term = 1, .log_index = 2};
    uint64_t before = c.sent[RAFT_APPEND];
    assert_int_equal(cluster_receive(&c, old), STATUS_OK);
    assert_int_equal(c.sent[RAFT_APPEND], before); /* nothing is sent again */
    assert_true(raft_progress_of(raft_of(&c, 1), 2, &progress));
    assert_int_equal(progress.match, 6);
    assert_int_equal(progress.next, 7);
    cluster_close(&c);
}

/* A member that lost what it had acknowledged, and does not know it, is served from where it is. */
static void a_shorter_log_than_known_is_believed(void **state)
{
    struct cluster c;
    struct raft_progress progress;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    propose_many(&c, 1, 5);
    cluster_run(&c);
    cluster_isolate(&c, 2, true);
    assert_int_equal(
        cluster_step(&c, 1, (struct raft_event){.type = RAFT_EVENT_PEER_LOST, .peer = 2}),
        STATUS_OK);
    const struct raft_message refusal = {.type = RAFT_APPEND_RESULT,
                                         .from = 2,
                                         .to = 1,
                                         .term = 1,
                                         .log_index = 6,
                                         .hint_index = 3,
                                         .log_term = 1,
                                         .reject = true};
    assert_int_equal(cluster_receive(&c, refusal), STATUS_OK);
    assert_true(raft_progress_of(raft_of(&c, 1), 2, &progress));
    assert_int_equal(progress.match, 3);
    assert_int_equal(progress.next, 4);
    cluster_close(&c);
}

/* B20: a log that failed acknowledges nothing any more. */
static void b20_failed_logs_acknowledge_nothing(void **state)
{
    struct cluster c;
    const struct raft_entry entries[] = {entry_of(1, 1)};
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_node(&c, 2)->slow_disk = true;
    start_all(&c);
    assert_int_equal(cluster_receive(&c, append_of(1, 0, 0, entries, 1)), STATUS_OK);
    assert_int_equal(cluster_step(&c, 2, (struct raft_event){.type = RAFT_EVENT_APPEND_FAILED}),
                     STATUS_OK);
    assert_int_equal(cluster_receive(&c, append_of(1, 1, 1, NULL, 0)), STATUS_UNAVAILABLE);
    assert_int_equal(c.sent[RAFT_APPEND_RESULT], 0);
    cluster_close(&c);
}

/* B21: a long divergent tail is found in a few round trips, not one for each entry. */
static void b21_probing_skips_whole_terms(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    cluster_isolate(&c, 1, true);
    propose_many(&c, 1, 100);
    cluster_run(&c);
    cluster_elect(&c, 2);
    propose_many(&c, 2, 50);
    cluster_run(&c);
    assert_int_equal(
        cluster_step(&c, 2, (struct raft_event){.type = RAFT_EVENT_TRANSFER, .peer = 3}),
        STATUS_OK);
    cluster_run(&c);
    assert_int_equal(cluster_leader(&c), 3); /* it begins to probe inside the tail */
    uint64_t before = c.sent[RAFT_APPEND];
    cluster_isolate(&c, 1, false);
    cluster_pass(&c, 10 * HEARTBEAT_NS);
    assert_int_equal(cluster_node(&c, 1)->applied, raft_last_index(raft_of(&c, 3)));
    assert_true(c.sent[RAFT_APPEND] - before < 10);
    cluster_close(&c);
}

/* B22: every message of a full window is lost; replication goes on by itself. */
static void b22_a_lost_window_recovers(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    propose_many(&c, 1, 1);
    cluster_run(&c);
    cluster_isolate(&c, 1, true);
    propose_many(&c, 1, 20); /* more than inflight_max */
    cluster_isolate(&c, 1, false);
    cluster_pass(&c, 8 * HEARTBEAT_NS);
    assert_int_equal(cluster_node(&c, 2)->applied, 22);
    assert_int_equal(cluster_node(&c, 3)->applied, 22);
    cluster_close(&c);
}

/* B23: entries beyond the disk are committed but not handed out; nothing is skipped or repeated. */
static void b23_followers_apply_what_they_have_on_disk(void **state)
{
    struct cluster c;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    cluster_elect(&c, 1);
    cluster_node(&c, 1)->slow_disk = true;
    propose_many(&c, 1, 3);
    cluster_run(&c);
    assert_int_equal(raft_commit_index(raft_of(&c, 1)), 4); /* by the others' disks */
    assert_int_equal(cluster_node(&c, 1)->applied, 1);
    cluster_write(&c, 1);
    assert_int_equal(cluster_node(&c, 1)->applied, 4);
    cluster_close(&c);
}

/* B24: what is applied does not count as in flight for ever. */
static void b24_applied_bytes_are_given_back(void **state)
{
    struct cluster c;
    struct raft_options options = cluster_options(1);
    (void)state;
    options.unapplied_bytes_max = 10;
    options.retain_entries = 3;
    cluster_open_with(&c, 3, 0, &options);
    cluster_elect(&c, 1);
    for (int i = 0; i < 50; i++) {
        assert_int_equal(cluster_propose(&c, 1, "12345678"), STATUS_OK);
        assert_int_equal(cluster_propose(&c, 1, "12345678"), STATUS_EXHAUSTED);
        cluster_run(&c);
    }
    cluster_close(&c);
}

/* B25: indices are 64 bits wide. */
static void b25_indices_beyond_32_bits(void **state)
{
    struct cluster c;
    const uint64_t base = UINT64_C(1) << 40;
    (void)state;
    cluster_open(&c, 3, 0, 1);
    for (uint64_t id = 1; id <= 3; id++) {
        struct cluster_node *node = cluster_node(&c, id);
        struct raft_options options = c.options;
        options.id = id;
        options.config = &c.initial;
        cluster_crash(&c, id, 0);
        assert_true(is_ok(raft_create(allocator_heap(), &options, NULL, &node->raft)));
        assert_true(is_ok(raft_restore(node->raft, (struct raft_hard_state){3, 0}, base, 3, NULL)));
        node->slow_disk = node->no_apply = true;
    }
    struct raft_update update;
    struct raft *raft = raft_of(&c, 1);
    const struct raft_event start = {.type = RAFT_EVENT_START, .now_ns = 1};
    assert_true(is_ok(raft_step(raft, &start, NULL, &update)));
    const struct raft_entry entry = entry_of(base + 1, 3);
    const struct raft_message append = {.type = RAFT_APPEND,
                                        .from = 2,
                                        .to = 1,
                                        .term = 3,
                                        .log_index = base,
                                        .log_term = 3,
                                        .entries = &entry,
                                        .entry_count = 1};
    const struct raft_event receive = {.type = RAFT_EVENT_RECEIVE, .message = &append, .now_ns = 2};
    assert_true(is_ok(raft_step(raft, &receive, NULL, &update)));
    assert_int_equal(update.append.first, base + 1);
    assert_int_equal(update.messages_after[0].log_index, base + 1);
    cluster_close(&c);
}

/* A message that cannot be is dropped whole. */
static void malformed_appends_are_dropped(void **state)
{
    struct cluster c;
    const struct raft_entry gap[] = {entry_of(1, 1), entry_of(3, 1)};
    const struct raft_entry future[] = {entry_of(1, 9)};
    const struct raft_entry config[] = {{1, 1, RAFT_ENTRY_CONFIG, STR("not a membership")}};
    (void)state;
    cluster_open(&c, 3, 0, 1);
    start_all(&c);
    assert_int_equal(cluster_receive(&c, append_of(1, 0, 0, gap, 2)), STATUS_OK);
    assert_int_equal(cluster_receive(&c, append_of(1, 0, 0, future, 1)), STATUS_OK);
    assert_int_equal(cluster_receive(&c, append_of(1, 0, 0, config, 1)), STATUS_OK);
    assert_int_equal(raft_last_index(raft_of(&c, 2)), 0);
    assert_int_equal(raft_term(raft_of(&c, 2)), 0);
    cluster_close(&c);
}

/* --- the log on disk --- */

/* A leader of three with little in memory; member 3 is cut off and far behind. */
static void open_behind(struct cluster *c, uint64_t read_entries_max)
{
    struct raft_options options = cluster_options(1);
    options.retain_entries = 4;
    options.inflight_max = 2;
    options.read_entries_max = read_entries_max;
    cluster_open_with(c, 3, 0, &options);
    cluster_elect(c, 1);
    cluster_isolate(c, 3, true);
    for (int i = 0; i < 40; i++) {
        assert_int_equal(cluster_propose(c, 1, "p"), STATUS_OK);
        cluster_run(c);
    }
    assert_true(raft_pinned_from(raft_of(c, 1)) > 30);
    cluster_isolate(c, 3, false);
}

/* Time passes until the leader wants its log to be read. */
static void wait_for_reading(struct cluster *c)
{
    for (int i = 0; i < 40 && cluster_node(c, 1)->read_peer == 0; i++)
        if (!cluster_deliver(c, 0)) {
            c->now_ns += HEARTBEAT_NS;
            assert_int_equal(cluster_tick(c, 1), STATUS_OK);
        }
    assert_int_equal(cluster_node(c, 1)->read_peer, 3);
}

static void answer_reading(struct cluster *c, uint32_t count)
{
    struct cluster_node *node = cluster_node(c, 1);
    uint64_t index = node->read_index;
    node->read_peer = 0;
    assert_int_equal(
        cluster_step(c, 1,
                     (struct raft_event){.type = RAFT_EVENT_LOG_READ,
                                         .peer = 3,
                                         .index = index,
                                         .term = index == 1 ? 0 : node->entries[index - 1].term,
                                         .entries = &node->entries[index],
                                         .entry_count = count}),
        STATUS_OK);
}

static void who_is_behind_gets_the_log_on_disk(void **state)
{
    struct cluster c;
    (void)state;
    open_behind(&c, 1000);
    for (int i = 0; i < 20 && cluster_node(&c, 3)->applied < 37; i++) {
        wait_for_reading(&c);
        assert_true(cluster_node(&c, 1)->read_last < raft_pinned_from(raft_of(&c, 1)));
        answer_reading(&c, 5);
        cluster_run(&c);
    }
    cluster_pass(&c, 5 * HEARTBEAT_NS);
    assert_int_equal(cluster_node(&c, 3)->applied, 41);
    assert_int_equal(c.sent[RAFT_INSTALL_SNAPSHOT], 0);
    assert_false(cluster_node(&c, 1)->snapshot_was_needed);
    cluster_close(&c);
}

static void whom_the_log_does_not_reach_gets_a_snapshot(void **state)
{
    struct cluster c;
    (void)state;
    open_behind(&c, 1000);
    wait_for_reading(&c);
    answer_reading(&c, 0);
    assert_true(cluster_node(&c, 1)->snapshot_was_needed);
    cluster_snapshot(&c, 1);
    cluster_pass(&c, 20 * HEARTBEAT_NS);
    assert_true(c.sent[RAFT_INSTALL_SNAPSHOT] > 0);
    assert_int_equal(cluster_node(&c, 3)->applied, 41);
    cluster_close(&c);
}

/* A snapshot that is older than what memory has is good enough: the log on disk follows it. */
static void who_is_very_far_behind_gets_a_snapshot_and_the_log(void **state)
{
    struct cluster c;
    (void)state;
    open_behind(&c, 10);
    cluster_isolate(&c, 3, true);
    cluster_snapshot(&c, 1);
    for (int i = 0; i < 9; i++) {
        assert_int_equal(cluster_propose(&c, 1, "q"), STATUS_OK);
        cluster_run(&c);
    }
    cluster_isolate(&c, 3, false);
    assert_true(raft_pinned_from(raft_of(&c, 1)) > 42);
    cluster_node(&c, 1)->read_peer = 0;
    cluster_pass(&c, 10 * HEARTBEAT_NS);
    assert_int_equal(cluster_node(&c, 1)->read_peer, 3);
    assert_int_equal(c.sent[RAFT_INSTALL_SNAPSHOT], 1);
    assert_int_equal(cluster_node(&c, 3)->applied, 41);
    assert_int_equal(cluster_node(&c, 1)->read_index, 42);
    answer_reading(&c, 5);
    cluster_pass(&c, 5 * HEARTBEAT_NS);
    assert_int_equal(cluster_node(&c, 3)->applied, 50);
    assert_false(cluster_node(&c, 1)->snapshot_was_needed);
    cluster_close(&c);
}

/* Fetching takes longer than until the next snapshot: the one that is fetched is offered until
 * there is a second newer one, and what comes after it is in the log. */
static void a_fetch_goes_on_when_a_newer_snapshot_comes(void **state)
{
    struct cluster c;
    (void)state;
    open_behind(&c, 10);
    cluster_node(&c, 3)->no_fetch = true;
    cluster_snapshot(&c, 1);
    cluster_pass(&c, 10 * HEARTBEAT_NS);
    assert_true(raft_wants_snapshot(raft_of(&c, 3), 41));
    for (uint64_t last = 61; last <= 81; last += 20) {
        for (int i = 0; i < 20; i++)
            assert_int_equal(cluster_propose(&c, 1, "q"), STATUS_OK);
        cluster_run(&c);
        cluster_snapshot(&c, 1);
        assert_int_equal(cluster_node(&c, 1)->snapshot_index, last);
        cluster_pass(&c, 20 * HEARTBEAT_NS);
        assert_true(raft_wants_snapshot(raft_of(&c, 3), last == 61 ? 41 : 81));
    }
    cluster_close(&c);
}

/* Who got the snapshot before the newest one is not sent the newest, however much it misses. */
static void a_fetched_snapshot_is_gone_on_from(void **state)
{
    struct cluster c;
    (void)state;
    open_behind(&c, 10);
    cluster_snapshot(&c, 1);
    cluster_run(&c);
    cluster_pass(&c, 10 * HEARTBEAT_NS);
    assert_int_equal(cluster_node(&c, 3)->applied, 41);
    cluster_isolate(&c, 3, true);
    for (int i = 0; i < 40; i++) {
        assert_int_equal(cluster_propose(&c, 1, "q"), STATUS_OK);
        cluster_run(&c);
    }
    cluster_snapshot(&c, 1);
    uint64_t offers = c.sent[RAFT_INSTALL_SNAPSHOT];
    cluster_isolate(&c, 3, false);
    cluster_node(&c, 1)->read_peer = 0;
    wait_for_reading(&c);
    assert_int_equal(cluster_node(&c, 1)->read_index, 42);
    answer_reading(&c, 5);
    cluster_run(&c);
    wait_for_reading(&c);
    assert_int_equal(c.sent[RAFT_INSTALL_SNAPSHOT], offers);
    cluster_close(&c);
}

/* B22 again, where not even the term of the entry before is in memory. */
static void b22_a_lost_window_from_the_disk_recovers(void **state)
{
    struct cluster c;
    struct raft_progress progress;
    (void)state;
    open_behind(&c, 1000);
    wait_for_reading(&c);
    answer_reading(&c, 5);
    cluster_run(&c);
    for (int i = 0; i < 2; i++) {
        wait_for_reading(&c);
        answer_reading(&c, 5);
        cluster_drop_all(&c);
    }
    assert_true(raft_progress_of(raft_of(&c, 1), 3, &progress));
    assert_int_equal(progress.next, progress.match + 11);
    for (int i = 0; i < 60 && cluster_node(&c, 3)->applied < 37; i++) {
        wait_for_reading(&c);
        answer_reading(&c, 5);
        cluster_run(&c);
    }
    cluster_pass(&c, 5 * HEARTBEAT_NS);
    assert_int_equal(cluster_node(&c, 3)->applied, 41);
    cluster_close(&c);
}

/* A reading whose answer was lost is asked for again; what nobody asked for is refused. */
static void a_reading_without_an_answer_is_asked_for_again(void **state)
{
    struct cluster c;
    (void)state;
    open_behind(&c, 1000);
    wait_for_reading(&c);
    cluster_run(&c);
    cluster_node(&c, 1)->read_peer = 0;
    cluster_pass(&c, TIMEOUT_NS / 2);
    assert_int_equal(cluster_node(&c, 1)->read_peer, 0);
    cluster_pass(&c, TIMEOUT_NS);
    wait_for_reading(&c);
    struct raft_entry late = entry_of(1000, 1);
    assert_int_equal(cluster_step(&c, 1,
                                  (struct raft_event){.type = RAFT_EVENT_LOG_READ,
                                                      .peer = 3,
                                                      .index = 1000,
                                                      .entries = &late,
                                                      .entry_count = 1}),
                     STATUS_INVALID);
    cluster_close(&c);
}

/* While entries follow each other, they carry the commit index. That of the last one is sent by
 * itself, long before the next heartbeat, also to a member whose disk is late. */
static void the_last_commit_of_a_burst_waits_for_no_heartbeat(void **state)
{
    struct cluster c;
    struct raft_options options = cluster_options(1);
    (void)state;
    options.news_delay_ns = HEARTBEAT_NS / 20;
    cluster_open_with(&c, 3, 0, &options);
    cluster_elect(&c, 1);
    uint64_t heartbeats = c.sent[RAFT_HEARTBEAT];
    for (int i = 0; i < 20; i++) {
        c.now_ns++;
        cluster_node(&c, 3)->slow_disk = i == 19;
        propose_many(&c, 1, 1);
        cluster_run(&c);
    }
    assert_int_equal(c.sent[RAFT_HEARTBEAT], heartbeats);
    uint64_t last = raft_last_index(raft_of(&c, 1));
    assert_int_equal(cluster_node(&c, 2)->applied, last - 1);
    assert_in_range(cluster_node(&c, 1)->deadline_ns, c.now_ns, c.now_ns + options.news_delay_ns);
    c.now_ns = cluster_node(&c, 1)->deadline_ns;
    assert_int_equal(cluster_tick(&c, 1), STATUS_OK);
    cluster_run(&c);
    assert_int_equal(cluster_node(&c, 2)->applied, last);
    cluster_write(&c, 3);
    cluster_run(&c);
    assert_int_equal(cluster_node(&c, 3)->applied, last);
    cluster_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_append_carries_a_whole_batch),
        cmocka_unit_test(heartbeats_rest_while_appends_flow),
        cmocka_unit_test(a_member_that_has_everything_is_followed_again),
        cmocka_unit_test(b15_older_terms_do_not_commit_by_counting),
        cmocka_unit_test(b16_heartbeats_commit_only_what_matches),
        cmocka_unit_test(b17_short_appends_remove_nothing),
        cmocka_unit_test(conflicts_replace_the_tail),
        cmocka_unit_test(b18_completions_of_replaced_writes),
        cmocka_unit_test(b18_acknowledgements_of_older_terms),
        cmocka_unit_test(b19_old_acknowledgements_change_nothing),
        cmocka_unit_test(a_shorter_log_than_known_is_believed),
        cmocka_unit_test(b20_failed_logs_acknowledge_nothing),
        cmocka_unit_test(b21_probing_skips_whole_terms),
        cmocka_unit_test(b22_a_lost_window_recovers),
        cmocka_unit_test(b23_followers_apply_what_they_have_on_disk),
        cmocka_unit_test(b24_applied_bytes_are_given_back),
        cmocka_unit_test(b25_indices_beyond_32_bits),
        cmocka_unit_test(malformed_appends_are_dropped),
        cmocka_unit_test(who_is_behind_gets_the_log_on_disk),
        cmocka_unit_test(whom_the_log_does_not_reach_gets_a_snapshot),
        cmocka_unit_test(who_is_very_far_behind_gets_a_snapshot_and_the_log),
        cmocka_unit_test(a_fetch_goes_on_when_a_newer_snapshot_comes),
        cmocka_unit_test(a_fetched_snapshot_is_gone_on_from),
        cmocka_unit_test(b22_a_lost_window_from_the_disk_recovers),
        cmocka_unit_test(a_reading_without_an_answer_is_asked_for_again),
        cmocka_unit_test(the_last_commit_of_a_burst_waits_for_no_heartbeat),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

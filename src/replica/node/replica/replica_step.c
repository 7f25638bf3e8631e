/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_step.c - one step of the consensus core.
 *
 * A step's update is taken apart at once. Records go to the log's queue. Messages leave, before
 * this node's own log write begins, so that other nodes write at the same time. Entries to be
 * applied are noted. The functions called here only take notes: they do not step again and answer
 * no requests (replica_internal.h I4).
 */
#include "replica/node/replica/replica_internal.h"

void replica__fail(struct replica *replica, const char *what)
{
    if (atomic_exchange(&replica->failed, true))
        return;
    LOG(replica->log, ERROR, "node.failed",
        "the node cannot continue; restart it after the cause is fixed", CSTR("what", what),
        CSTR("why", diag_message(&replica->diag, STATUS_IO)));
}

static void tell_role(struct replica *replica)
{
    uint64_t leader = raft_leader(replica->raft);
    bool leads = raft_role(replica->raft) == RAFT_LEADER;
    if (leader != 0 && leader != replica->leader_seen)
        metric_add(replica->metrics, METRIC_RAFT_LEADER_CHANGES, metric_labels(0, 0, 0), 1);
    if (leader != 0)
        replica->leader_seen = leader;
    if (leads)
        metric_add(replica->metrics, METRIC_RAFT_ELECTIONS, metric_labels(0, 0, 0), 1); /* won */
    LOG(replica->log, INFO, "raft.role.changed", "the role of this node changed",
        CSTR("role", raft_role_name(raft_role(replica->raft))),
        U64("term", raft_term(replica->raft)), NODE_ID("leader", leader));
}

/* For watchers the first entry after a quiet moment is applied at once. */
static uint64_t next_apply_ns(const struct replica *replica)
{
    const uint64_t gap_ns = 1000000;
    if (!atomic_load_explicit(&replica->is_watched, memory_order_relaxed))
        return replica->now_ns + REPLICA_APPLY_DELAY_NS;
    return u64_max(replica->now_ns, u64_min(replica->apply_due_ns, replica->now_ns) + gap_ns);
}

static void absorb(struct replica *replica, const struct raft_update *update)
{
    replica->raft_deadline_ns = update->next_deadline_ns;
    if (update->append.sequence != 0 && !is_ok(replica__log_enqueue(replica, update))) {
        replica__fail(replica, "the log's queue cannot grow");
        return; /* send nothing that promises what will not be written */
    }
    for (uint32_t i = 0; i < update->message_count; i++)
        replica__send_raft(replica, &update->messages[i]);
    for (uint32_t i = 0; i < update->message_after_count; i++)
        replica__hold(replica, &update->messages_after[i], replica->enqueued_sequence);
    if (update->apply.first <= update->apply.last) {
        if (replica->apply_last == raft_applied_index(replica->raft))
            replica->apply_due_ns = next_apply_ns(replica);
        replica->apply_last = update->apply.last;
    }
    replica__reads_confirmed(replica, update->reads, update->read_count);
    replica__tasks_confirmed(replica, update->reads, update->read_count);
    replica->config_news = replica->config_news || update->config_changed;
    if (update->snapshot_from != 0)
        replica__snapshot_offered(replica, update->snapshot_from, update->snapshot_index,
                                  update->snapshot_term);
    replica->snapshot_needed = replica->snapshot_needed || update->snapshot_needed;
    if (update->read_peer != 0)
        replica->host->ops->read_log(
            replica->host,
            &(struct replica_log_wish){update->read_peer, update->read_index, update->read_last});
    if (!update->role_changed)
        return;
    tell_role(replica);
    replica__reads_hurry(replica);
    replica__forwards_hurry(replica);
}

status replica__step(struct replica *replica, struct raft_event *event)
{
    struct raft_update update;
    event->now_ns = replica__now(replica);
    TRY(raft_step(replica->raft, event, &replica->diag, &update));
    absorb(replica, &update);
    return OK;
}

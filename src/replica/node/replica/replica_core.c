/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_core.c - rounds: carries out what consensus steps have asked for.
 *
 * replica__drain applies entries, and does everything else that steps the core again. It does one
 * thing after the other, for a bounded time, so that a node that is catching up still answers
 * heartbeats.
 */
#include "replica/node/replica/replica_internal.h"

#include <inttypes.h>

enum { DRAIN_NS_MAX = 10000000 };

/* --- drain --- */

static void leave_joint(struct replica *replica)
{
    struct raft_config next;
    struct buf payload;
    struct str copy = {NULL, 0};
    raft_config_leave(raft_config_now(replica->raft), &next);
    buf_init(&payload, &replica->scratch, 1 << 20);
    raft_config_encode(&next, &payload);
    if (is_ok(buf_finish(&payload, "a membership", &replica->diag)))
        (void)replica__payload_copy(buf_view(&payload), &copy);
    arena_reset(&replica->scratch);
    replica->config_leaving = true;
    if (copy.data == NULL)
        return;
    struct raft_entry entry = {
        .index = raft_last_index(replica->raft) + 1, .kind = RAFT_ENTRY_CONFIG, .payload = copy};
    struct raft_event event = {
        .type = RAFT_EVENT_PROPOSE_CONFIG, .entries = &entry, .entry_count = 1, .config = &next};
    (void)!is_ok(replica__step(replica, &event));
    replica__payloads_settle(replica, &entry, 1);
}

/* Term and role may have changed more than once since the last look. */
static void follow_role(struct replica *replica)
{
    uint64_t term = raft_term(replica->raft);
    bool leads = raft_role(replica->raft) == RAFT_LEADER;
    if (replica->leading_term != 0 && (!leads || term != replica->leading_term))
        replica__step_down(replica);
    if (leads && replica->leading_term == 0) {
        replica->leading_term = term;
        replica->leading_since_ns = replica->now_ns;
        replica->config_leaving = false;
    }
}

/*
 * Applying may wait a moment until there are more entries, so that it does not delay the next
 * message. A reader, or a task that waits for an outcome, ends the wait. A group of one gets no
 * messages.
 */
static bool apply_is_due(const struct replica *replica)
{
    uint64_t behind = replica->apply_last - raft_applied_index(replica->raft);
    const struct node_task *task = replica->waiting.head;
    bool awaited = replica->reads != NULL || replica->orphans.head != NULL ||
                   (task != NULL && task->index <= replica->apply_last);
    bool leads = raft_role(replica->raft) == RAFT_LEADER;
    bool alone = raft_config_now(replica->raft)->count == 1;
    return awaited || alone || (leads && !raft_is_ready(replica->raft)) ||
           behind >= REPLICA_APPLY_LAZY_MAX || replica->now_ns >= replica->apply_due_ns;
}

/* Committed entries stay in the log, and are applied when there is room. */
static void wait_for_space(struct replica *replica)
{
    const uint64_t pause_ns = UINT64_C(100000000);
    if (replica->apply_after_ns == 0)
        LOG(replica->log, WARN, "state.lacks_space",
            "the state waits for space on the disk; this node answers no writes until then",
            CSTR("why", diag_message(&replica->diag, STATUS_NOSPACE)));
    replica->apply_after_ns = replica__now(replica) + pause_ns;
}

/* False: there was nothing to apply, or it may wait. */
static bool apply_some(struct replica *replica)
{
    if (replica->apply_last == raft_applied_index(replica->raft))
        return false;
    replica__answer_committed(replica);
    if (!apply_is_due(replica) || replica->now_ns < replica->apply_after_ns)
        return false;
    status result = replica__apply_group(replica);
    if (result.code == STATUS_NOSPACE) {
        wait_for_space(replica);
        return false;
    }
    replica->apply_after_ns = 0;
    if (!is_ok(result))
        replica__fail(replica, "could not apply committed entries to the state");
    return true;
}

/* Does one thing; false: there was nothing to do. */
static bool drain_one(struct replica *replica)
{
    follow_role(replica);
    if (replica->config_news) {
        replica->config_news = false;
        replica->config_leaving = false;
        replica__config_changed(replica);
        return true;
    }
    if (apply_some(replica))
        return true;
    if (raft_must_leave_joint(replica->raft) && !replica->config_leaving) {
        leave_joint(replica);
        return true;
    }
    return false;
}

bool replica__drain(struct replica *replica)
{
    uint64_t until = replica__now(replica) + DRAIN_NS_MAX;
    while (!atomic_load(&replica->failed) && drain_one(replica))
        if (replica->env->ops->monotonic_ns(replica->env) > until)
            return false;
    return true;
}

/* --- rounds --- */

static void tell_unreachable(struct replica *replica)
{
    for (size_t i = 0; i < replica->peer_count; i++) {
        struct raft_event event = {.type = RAFT_EVENT_PEER_UNREACHABLE,
                                   .peer = replica->peers[i].id};
        if (!replica->peers[i].unreachable)
            continue;
        replica->peers[i].unreachable = false;
        (void)!is_ok(replica__step(replica, &event));
    }
}

static void tick(struct replica *replica)
{
    struct raft_event event = {.type = RAFT_EVENT_TICK};
    if (replica__now(replica) >= replica->raft_deadline_ns)
        (void)!is_ok(replica__step(replica, &event));
}

static void set_gauges(struct replica *replica)
{
    const struct raft *raft = replica->raft;
    struct metrics *metrics = replica->metrics;
    const struct metric_labels none = metric_labels(0, 0, 0);
    metric_set(metrics, METRIC_RAFT_IS_LEADER, none, raft_role(raft) == RAFT_LEADER ? 1 : 0);
    metric_set(metrics, METRIC_RAFT_LEADER_KNOWN, none, raft_leader(raft) != 0 ? 1 : 0);
}

/* Runs after the tasks of a round, which must not see an older state than earlier answers did. */
static void work(struct replica *replica, uint64_t *deadline_ns)
{
    if (raft_is_ready(replica->raft)) {
        replica__version_round(replica, deadline_ns);
        replica__evaluate_backlog(replica);
        if (replica->backlog.head != NULL && raft_room(replica->raft) > 0)
            *deadline_ns = replica->now_ns;
    } else if (replica->leading_term == 0 && !replica__may_lead_soon(replica)) {
        replica__refuse_backlog(replica, STATUS_NOT_LEADER,
                                "this node is not the leader; ask again");
    }
}

/* A group of one that starts has no leader yet, but will have one at once: tasks wait. */
bool replica__may_lead_soon(const struct replica *replica)
{
    const struct raft_config *config = raft_config_now(replica->raft);
    return config->count == 1 && config->members[0].id == replica->identity.node_id;
}

static void run(struct replica *replica, uint64_t *deadline_ns)
{
    replica->config_leaving = false; /* if it was refused, try once in each round */
    tell_unreachable(replica);
    bool drained = replica__drain(replica);
    tick(replica);
    replica__snapshot_round(replica, deadline_ns);
    replica__fetch_round(replica, deadline_ns);
    replica__reads_round(replica, deadline_ns);
    replica__changes_round(replica, deadline_ns);
    replica__condition_round(replica, deadline_ns);
    if (drained)
        work(replica, deadline_ns);
    drained = replica__drain(replica) && drained;
    replica__reads_round(replica, deadline_ns);
    if (replica->unconfirmed.head != NULL)
        replica__answer_confirmed(replica);
    replica__forwards_round(replica, deadline_ns);
    replica__orphans_expire(replica);
    replica__payloads_release(replica);
    set_gauges(replica);
    if (!drained)
        *deadline_ns = replica->now_ns;
    else if (replica->apply_last > raft_applied_index(replica->raft))
        *deadline_ns =
            u64_min(*deadline_ns, u64_max(replica->apply_due_ns, replica->apply_after_ns));
}

static void refuse_everything(struct replica *replica, int32_t code, const char *why)
{
    replica__abandon_tasks(replica);
    replica__refuse_backlog(replica, code, why);
    replica__reads_refuse(replica, why);
    replica__forwards_refuse(replica);
    replica__changes_refuse(replica, code, why);
}

/* A diverged replica serves only inspection. */
static const char *why_stopped(const struct replica *replica)
{
    if (replica->state_diverged)
        return "the state of this node differs from the leader's, so it has stopped";
    return atomic_load(&replica->failed) ? "this node has failed and must be restarted"
                                         : "this node waits for a cluster to adopt it";
}

void replica_round(struct replica *replica, uint64_t *out_deadline_ns)
{
    uint64_t deadline_ns = UINT64_MAX;
    diag_reset(&replica->diag);
    replica__now(replica);
    if (atomic_load(&replica->failed) || replica->state_diverged || !replica->started) {
        refuse_everything(replica, STATUS_UNAVAILABLE, why_stopped(replica));
    } else if (replica__is_installing(replica)) {
        replica__install_round(replica);
        if (!replica__is_installing(replica))
            deadline_ns = replica->now_ns; /* it has ended: the core's timers run again */
    } else {
        run(replica, &deadline_ns);
        deadline_ns = u64_min(deadline_ns, replica->raft_deadline_ns);
    }
    if (replica->orphans.head != NULL)
        deadline_ns = u64_min(deadline_ns, replica->orphans_deadline_ns);
    replica__state_close_retired(replica, false);
    bool has_records = replica->pending != NULL && replica->pending->count > 0;
    if (has_records || replica->pending_snapshot.index != 0)
        replica->host->ops->log_ready(replica->host);
    *out_deadline_ns = deadline_ns;
}

void replica_stop(struct replica *replica)
{
    refuse_everything(replica, STATUS_UNAVAILABLE, "this node is shutting down");
}

/* --- what comes in --- */

void replica_submit(struct replica *replica, struct node_task *task)
{
    task->read_id = 0;
    task->raises_to = 0;
    task->snapshot = NULL;
    replica__push(&replica->backlog, task);
}

bool replica_admit(struct replica *replica, uint32_t *out_others)
{
    *out_others = atomic_fetch_add(&replica->task_count, 1);
    if (*out_others < replica->options.node.tasks_max)
        return true;
    atomic_fetch_sub(&replica->task_count, 1);
    return false;
}

void replica_dismiss(struct replica *replica)
{
    atomic_fetch_sub(&replica->task_count, 1);
}

void replica_set_log_damaged(struct replica *replica)
{
    atomic_store(&replica->log_damaged, true);
}

/* Segments are made in steps, and the first step succeeds even on a full disk. So an earlier lack
 * of space counts until the log has its reserve. */
void replica_set_log_cannot_grow(struct replica *replica, bool value)
{
    bool lacks_reserve = wal_capacity(replica->wal) < wal_reserve(replica->wal);
    bool before = atomic_load(&replica->log_cannot_grow);
    atomic_store(&replica->log_cannot_grow, value || (before && lacks_reserve));
}

void replica_set_watched(struct replica *replica, bool is_watched)
{
    atomic_store(&replica->is_watched, is_watched);
}

uint64_t replica_answered_index(const struct replica *replica)
{
    return atomic_load(&replica->answered_index);
}

uint32_t replica_task_count(const struct replica *replica)
{
    return atomic_load(&replica->task_count);
}

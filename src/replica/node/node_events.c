/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_events.c - how the core handles what is in its mailbox.
 *
 * Also here: how a node without a cluster gets into one. It joins the cluster of the first leader
 * that sends it a message, or makes a cluster itself by the rules of form.h. The leader need not be
 * in the static list, which may be older than the membership: a leader sends messages only to ids
 * that were added.
 */
#include "replica/node/node_internal.h"

/* --- joining a cluster --- */

/* Some causes may pass, such as a full disk. The node then tries again, from the point where a
 * restart would begin. */
static void cannot_begin(struct node *node, status why)
{
    const uint64_t pause_ns = UINT64_C(1000000000);
    const char *text = diag_message(&node->diag, why.code);
    if (status_class_of(why.code) == CLASS_RETRY) {
        LOG(node->log, WARN, "cluster.join.delayed",
            "this node cannot start in its cluster; trying again", CSTR("why", text));
        node->begin_due_ns = node->env->ops->monotonic_ns(node->env) + pause_ns;
        return;
    }
    LOG(node->log, ERROR, "cluster.join.failed", "this node cannot start in its cluster",
        CSTR("why", text));
    atomic_store(&node->failed, true);
}

static void begin(struct node *node, status result)
{
    node->begin_due_ns = 0;
    if (is_ok(result))
        result = replica_start(node->replica, &node->diag);
    if (!is_ok(result)) {
        cannot_begin(node, result);
        return;
    }
    atomic_store(&node->has_log, true);
    if (node->transport != NULL)
        peer_transport_set_cluster(node->transport, replica_cluster(node->replica));
    node__tell_members(node, NULL, 0);
}

static bool may_begin(const struct node *node)
{
    return !atomic_load(&node->has_log) && !atomic_load(&node->failed) &&
           (node->begin_due_ns == 0 ||
            node->env->ops->monotonic_ns(node->env) >= node->begin_due_ns);
}

uint64_t node__begin_deadline_ns(const struct node *node)
{
    return node->begin_due_ns == 0 ? UINT64_MAX : node->begin_due_ns;
}

void node__begin_if_due(struct node *node)
{
    if (!may_begin(node))
        return;
    node->begin_due_ns = 0;
    if (replica_has_cluster(node->replica)) {
        begin(node, replica_load(node->replica, &node->diag));
        return;
    }
    if (node->options.peer_listen.size > 0 && !form_should(&node->form))
        return;
    LOG(node->log, INFO, "cluster.form", "this node creates a new cluster",
        U64("listed", node->form.count));
    begin(node, replica_form(node->replica, &node->diag));
}

static void adopt_if_asked(struct node *node, const struct node_event *event)
{
    if (event->is_fresh || !may_begin(node) ||
        !replica_message_adopts((struct str){event->bytes, event->size}, replica_id(node->replica)))
        return;
    LOG(node->log, INFO, "cluster.join", "a leader adopts this node",
        CSTR("leader", event->member.name));
    begin(node, replica_adopt(node->replica, event->cluster.bytes, &node->diag));
}

/* --- events --- */

static void on_message(struct node *node, const struct node_event *event)
{
    struct diag diag = {0};
    if (!replica_has_cluster(node->replica))
        adopt_if_asked(node, event);
    status result = replica_receive(node->replica, event->from, event->version,
                                    (struct str){event->bytes, event->size}, &diag);
    if (!is_ok(result))
        LOG(node->log, WARN, "peer.message.malformed", "a message of a peer is malformed",
            CSTR("peer", event->member.name), CSTR("why", diag_message(&diag, result.code)));
}

static void on_hello(struct node *node, const struct node_event *event)
{
    form_observe(&node->form, event->member.name, true, event->is_fresh);
    if (event->is_fresh)
        replica_peer_fresh(node->replica, &event->member, event->is_listed);
    else
        replica_peer_joined(node->replica, &event->member);
}

static void on_connected(struct node *node, const struct node_event *event)
{
    replica_peer_connected(node->replica, event->from, event->version);
    on_hello(node, event);
}

static void on_snapshot_wanted(struct node *node, const struct node_event *event)
{
    struct node_snapshot_waiter *waiter = mem_alloc(sizeof(*waiter));
    if (waiter == NULL) {
        event->done(event->context, 0);
        return;
    }
    *waiter = (struct node_snapshot_waiter){node->snapshot_waiters, event->done, event->context};
    node->snapshot_waiters = waiter;
    replica_snapshot_wanted(node->replica);
}

static void handle(struct node *node, const struct node_event *event)
{
    switch (event->kind) {
    case NODE_EVENT_MESSAGE: on_message(node, event); break;
    case NODE_EVENT_CONNECTED: on_connected(node, event); break;
    case NODE_EVENT_HELLO: on_hello(node, event); break;
    case NODE_EVENT_TOO_OLD:
        replica_peer_refused(node->replica, &event->member, event->version);
        break;
    case NODE_EVENT_LOST:
        form_observe(&node->form, event->member.name, false, false);
        replica_peer_lost(node->replica, event->from);
        break;
    case NODE_EVENT_SILENT: replica_peer_silent(node->replica, event->from); break;
    case NODE_EVENT_REPLY:
        replica_forward_reply(node->replica, event->from, event->id, event->result,
                              (struct str){event->bytes, event->size});
        break;
    case NODE_EVENT_FETCHED:
        replica_snapshot_received(node->replica, event->size == 0 ? NULL : event->bytes,
                                  event->result);
        break;
    case NODE_EVENT_LOG_READ:
        replica_log_was_read(node->replica, &event->wish, event->piece);
        break;
    case NODE_EVENT_SNAPSHOT: on_snapshot_wanted(node, event); break;
    }
}

static void on_snapshot_finished(struct node *node, uint64_t index, uint64_t term)
{
    if (node->snapshot_running) /* else the thread could not be started */
        pthread_join(node->snapshot_thread, NULL);
    node->snapshot_running = false;
    replica_snapshot_taken(node->replica, index, term);
    while (node->snapshot_waiters != NULL) {
        struct node_snapshot_waiter *waiter = node->snapshot_waiters;
        node->snapshot_waiters = waiter->next;
        waiter->done(waiter->context, index);
        mem_free(waiter);
    }
}

static void on_restored(struct node *node, bool succeeded)
{
    if (node->restore_running) /* else the thread could not be started */
        pthread_join(node->restore_thread, NULL);
    node->restore_running = false;
    replica_snapshot_restored(node->replica, succeeded);
}

static void deliver_requests(struct node *node, struct node_mailbox *news)
{
    for (struct node_read *read = news->reads, *next; read != NULL; read = next) {
        next = read->next;
        replica_read(node->replica, read);
    }
    for (struct node_forward *forward = news->forwards, *next; forward != NULL; forward = next) {
        next = forward->next;
        replica_forward(node->replica, forward);
    }
    for (struct node_change *change = news->changes_head, *next; change != NULL; change = next) {
        next = change->next;
        replica_change(node->replica, change);
    }
    for (struct node_task *task = news->tasks_head, *next; task != NULL; task = next) {
        next = task->next;
        replica_submit(node->replica, task);
    }
}

void node__deliver(struct node *node)
{
    struct node_mailbox news = node__take_news(node);
    diag_reset(&node->diag);
    if (news.log_failed || news.has_written)
        replica_log_done(node->replica, news.written_sequence, news.log_failed);
    if (news.snapshot_finished)
        on_snapshot_finished(node, news.snapshot_index, news.snapshot_term);
    if (news.restore_finished)
        on_restored(node, news.restore_succeeded);
    for (struct node_event *event = news.events_head, *next; event != NULL; event = next) {
        next = event->next;
        handle(node, event);
        mem_free(event);
    }
    deliver_requests(node, &news);
}

static status serve(struct node *node, const struct node_forwarded *forwarded)
{
    if (node->options.forwarded == NULL)
        return (status){STATUS_NOT_LEADER};
    return node->options.forwarded(node->options.forwarded_context, node, forwarded->from,
                                   forwarded->id, forwarded->deadline_ns,
                                   (struct str){forwarded->bytes, forwarded->size});
}

/* Refusals are left to the next pass. A pass made here would serve more requests, which could
 * recurse without limit. */
void node__serve_forwarded(struct node *node, struct node_forwarded *first)
{
    bool refused = false;
    for (struct node_forwarded *forwarded = first, *next; forwarded != NULL; forwarded = next) {
        next = forwarded->next;
        status result = serve(node, forwarded);
        struct node_event *event = is_ok(result) ? NULL : node__event(NODE_EVENT_REPLY, STR(""));
        if (event != NULL) {
            event->from = forwarded->from;
            event->id = forwarded->id;
            event->result = result;
            refused = node__post(node, event) || refused;
        }
        mem_free(forwarded);
    }
    if (refused)
        node__wake(node);
}

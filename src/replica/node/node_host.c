/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_host.c - the functions that a replica calls for messages, files and threads; each returns at
 * once.
 */
#include "io/env/thread.h"
#include "replica/node/node_internal.h"

static struct node *node_of(struct replica_host *host)
{
    return CONTAINER_OF(host, struct node, host);
}

static bool host_send(struct replica_host *self, uint64_t to, enum replica_channel channel,
                      const struct str *parts, size_t part_count)
{
    struct node *node = node_of(self);
    return node->transport != NULL &&
           peer_transport_send(node->transport, to,
                               channel == REPLICA_CONTROL ? PEER_CONTROL : PEER_BULK, parts,
                               part_count);
}

static void host_log_ready(struct replica_host *self)
{
    node_of(self)->log_pending = true;
}

static void tell_snapshot(struct node *node, uint64_t index, uint64_t term)
{
    pthread_mutex_lock(&node->box.lock);
    node->box.snapshot_finished = true;
    node->box.snapshot_index = index;
    node->box.snapshot_term = term;
    pthread_cond_signal(&node->box.wake);
    pthread_mutex_unlock(&node->box.lock);
}

static void *snapshot_main(void *argument)
{
    struct node *node = argument;
    struct diag diag = {0};
    uint64_t index = 0;
    uint64_t term = 0;
    if (!is_ok(replica_snapshot_take(node->replica, &diag, &index, &term)))
        index = 0;
    tell_snapshot(node, index, term);
    return NULL;
}

static void host_take_snapshot(struct replica_host *self)
{
    struct node *node = node_of(self);
    if (node->snapshot_running)
        return;
    node->snapshot_running =
        thread_start(&node->snapshot_thread, "snapshot", snapshot_main, node) == 0;
    if (!node->snapshot_running)
        tell_snapshot(node, 0, 0);
}

static void tell_restored(struct node *node, bool succeeded)
{
    pthread_mutex_lock(&node->box.lock);
    node->box.restore_finished = true;
    node->box.restore_succeeded = succeeded;
    pthread_cond_signal(&node->box.wake);
    pthread_mutex_unlock(&node->box.lock);
}

static void *restore_main(void *argument)
{
    struct node *node = argument;
    struct diag diag = {0};
    tell_restored(node, is_ok(replica_snapshot_restore(node->replica, &diag)));
    return NULL;
}

static void host_restore_snapshot(struct replica_host *self)
{
    struct node *node = node_of(self);
    node->restore_running = thread_start(&node->restore_thread, "restore", restore_main, node) == 0;
    if (!node->restore_running)
        tell_restored(node, false);
}

static void host_read_log(struct replica_host *self, const struct replica_log_wish *wish)
{
    node__bulk_read_log(node_of(self), wish);
}

static void host_fetch_snapshot(struct replica_host *self, uint64_t from, uint64_t index,
                                uint64_t term)
{
    node__bulk_offer(node_of(self), from, index, term);
}

static void host_members(struct replica_host *self, const struct replica_member *members,
                         size_t count)
{
    node__tell_members(node_of(self), members, count);
}

static void host_forwarded(struct replica_host *self, uint64_t from, uint64_t id,
                           uint64_t deadline_ns, struct str bytes)
{
    struct node *node = node_of(self);
    struct node_forwarded *forwarded = mem_alloc(sizeof(*forwarded) + bytes.size);
    if (forwarded == NULL)
        return; /* as if the request was lost */
    *forwarded = (struct node_forwarded){
        .from = from, .id = id, .deadline_ns = deadline_ns, .size = bytes.size};
    if (bytes.size > 0)
        memcpy(forwarded->bytes, bytes.data, bytes.size);
    if (node->forwarded_tail == NULL)
        node->forwarded_head = forwarded;
    else
        node->forwarded_tail->next = forwarded;
    node->forwarded_tail = forwarded;
}

static void host_applied(struct replica_host *self)
{
    for (size_t i = 0; i < NODE_LISTENERS; i++) {
        struct node_listener *listener = atomic_load(&node_of(self)->listeners[i]);
        if (listener != NULL)
            listener->applied(listener);
    }
}

const struct replica_host_ops node__host_ops = {.send = host_send,
                                                .log_ready = host_log_ready,
                                                .take_snapshot = host_take_snapshot,
                                                .fetch_snapshot = host_fetch_snapshot,
                                                .restore_snapshot = host_restore_snapshot,
                                                .read_log = host_read_log,
                                                .members = host_members,
                                                .forwarded = host_forwarded,
                                                .applied = host_applied};

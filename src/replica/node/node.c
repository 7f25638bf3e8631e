/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node.c - opens and closes a node: its replica and its threads.
 */
#include "io/env/thread.h"
#include "io/env/wake.h"
#include "replica/node/node_internal.h"

static void init_locks(struct node *node)
{
    /* Waits with a deadline must not depend on the wall clock. */
    pthread_mutex_init(&node->core_lock, NULL);
    pthread_mutex_init(&node->box.lock, NULL);
    wake_init(&node->box.wake);
    pthread_mutex_init(&node->logbox.lock, NULL);
    pthread_mutex_init(&node->wal_turn, NULL);
    pthread_mutex_init(&node->wal_lock, NULL);
    wake_init(&node->logbox.wake);
    pthread_mutex_init(&node->bulk.lock, NULL);
    wake_init(&node->bulk.wake);
    pthread_mutex_init(&node->status_lock, NULL);
    pthread_mutex_init(&node->pause_lock, NULL);
    wake_init(&node->pause_wake);
}

static void deinit_locks(struct node *node)
{
    pthread_mutex_destroy(&node->core_lock);
    pthread_mutex_destroy(&node->box.lock);
    pthread_cond_destroy(&node->box.wake);
    pthread_mutex_destroy(&node->wal_turn);
    pthread_mutex_destroy(&node->wal_lock);
    pthread_mutex_destroy(&node->logbox.lock);
    pthread_cond_destroy(&node->logbox.wake);
    pthread_mutex_destroy(&node->bulk.lock);
    pthread_cond_destroy(&node->bulk.wake);
    pthread_mutex_destroy(&node->status_lock);
    pthread_mutex_destroy(&node->pause_lock);
    pthread_cond_destroy(&node->pause_wake);
}

static status start_threads(struct node *node, struct diag *diag)
{
    if (thread_start(&node->log_thread, "wal", node__log_main, node) != 0)
        return FAIL(diag, NOMEM, "could not start the log thread");
    node->log_started = true;
    if (thread_start(&node->core_thread, "core", node__core_main, node) != 0)
        return FAIL(diag, NOMEM, "could not start the core thread");
    node->core_started = true;
    if (thread_start(&node->keeper_thread, "wal-keeper", node__keeper_main, node) != 0)
        return FAIL(diag, NOMEM, "could not start the keeper thread");
    node->keeper_started = true;
    return OK;
}

/* The peer transport closes after the core thread has ended, so that writes in flight can still be
 * replicated. */
static void stop_threads(struct node *node)
{
    node__end_pauses(node);
    if (node->keeper_started)
        pthread_join(node->keeper_thread, NULL);
    if (node->core_started) {
        pthread_mutex_lock(&node->box.lock);
        node->box.stop = true;
        pthread_cond_signal(&node->box.wake);
        pthread_mutex_unlock(&node->box.lock);
        pthread_join(node->core_thread, NULL);
    }
    node__peers_close(node);
    if (node->log_started) {
        pthread_mutex_lock(&node->logbox.lock);
        node->logbox.stop = true;
        pthread_cond_signal(&node->logbox.wake);
        pthread_mutex_unlock(&node->logbox.lock);
        pthread_join(node->log_thread, NULL);
    }
}

static void release(struct node *node)
{
    if (node->replica != NULL) {
        node__deliver(node); /* what arrived after the core thread had ended */
        replica_stop(node->replica);
    }
    replica_close(node->replica);
    while (node->forwarded_head != NULL) {
        struct node_forwarded *forwarded = node->forwarded_head;
        node->forwarded_head = forwarded->next;
        mem_free(forwarded);
    }
    mem_free(node->logbox.records);
    mem_free(node->logbox.spare);
    deinit_locks(node);
    mem_free(node);
}

static status wait_until_ready(struct node *node, struct diag *diag)
{
    const uint64_t pause_ns = UINT64_C(200000);
    for (int i = 0; i < 150000 && !atomic_load(&node->is_leader); i++) {
        if (atomic_load(&node->failed))
            return FAIL(diag, IO, "the node failed while starting");
        node__pause(node, pause_ns);
    }
    if (!atomic_load(&node->is_leader))
        return FAIL(diag, UNAVAILABLE, "the node did not become ready within 30 seconds");
    return OK;
}

static status check_peers(struct node *node, struct diag *diag)
{
    const struct raft *raft = replica_raft(node->replica);
    if (node->options.peer_listen.size > 0 || raft == NULL || raft_config_now(raft)->count <= 1)
        return OK;
    return FAIL(diag, INVALID,
                "this node belongs to a cluster of %zu; set the address where it listens for the "
                "others with --peer-listen",
                raft_config_now(raft)->count);
}

static status open_replica(struct node *node, struct diag *diag)
{
    const struct replica_options options = {
        .node = node->options, .driver = &state_driver_lmdb, .wire_version_max = WIRE_VERSION_MAX};
    TRY(form_init(&node->form, node->options.name, node->options.peers, diag));
    TRY(replica_open(node->env, &options, &node->host, node->log, node->metrics, diag,
                     &node->replica));
    TRY(check_peers(node, diag));
    if (!replica_has_cluster(node->replica) && node->options.peer_listen.size == 0)
        TRY(replica_form(node->replica, diag));
    if (!replica_has_cluster(node->replica))
        return OK;
    TRY(replica_start(node->replica, diag));
    atomic_store(&node->has_log, true);
    return OK;
}

status node_open(struct env *env, const struct node_options *options, struct log *log,
                 struct metrics *metrics, struct diag *diag, struct node **out)
{
    struct node *node = mem_zalloc(sizeof(*node));
    if (node == NULL)
        return FAIL(diag, NOMEM, "could not allocate a node");
    node->host.ops = &node__host_ops;
    node->env = env;
    node->log = log;
    node->metrics = metrics;
    node->options = *options;
    init_locks(node);

    status result;
    TRY_OUT(result, open_replica(node, diag));
    node__note_status(node); /* the core's first round may take long */
    replica_sizes(node->replica, &node->sizes);
    TRY_OUT(result, start_threads(node, diag));
    TRY_OUT(result, node__peers_open(node, diag));
    if (options->peer_listen.size == 0)
        TRY_OUT(result, wait_until_ready(node, diag));
    *out = node;
    return OK;
out:
    stop_threads(node);
    release(node);
    return result;
}

void node_close(struct node *node)
{
    if (node == NULL)
        return;
    stop_threads(node);
    release(node);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_pause.c - lets a thread of the node wait for a time.
 */
#include "io/env/wake.h"
#include "replica/node/node_internal.h"

static void pause_until(struct node *node, uint64_t ns, bool even_closing)
{
    uint64_t until = node->env->ops->monotonic_ns(node->env) + ns;
    pthread_mutex_lock(&node->pause_lock);
    if (even_closing || !atomic_load(&node->closing))
        (void)wake_wait(&node->pause_wake, &node->pause_lock, until);
    pthread_mutex_unlock(&node->pause_lock);
}

void node__pause(struct node *node, uint64_t ns)
{
    pause_until(node, ns, false);
}

void node__pause_always(struct node *node, uint64_t ns)
{
    pause_until(node, ns, true);
}

void node__end_pauses(struct node *node)
{
    pthread_mutex_lock(&node->pause_lock);
    atomic_store(&node->closing, true);
    pthread_cond_broadcast(&node->pause_wake);
    pthread_mutex_unlock(&node->pause_lock);
}

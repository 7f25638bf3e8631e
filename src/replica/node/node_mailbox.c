/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_mailbox.c - the core's mailbox: other threads post events, and the holder of core_lock takes
 * them.
 */
#include "replica/node/node_internal.h"

struct node_event *node__event(enum node_event_kind kind, struct str bytes)
{
    struct node_event *event = mem_alloc(sizeof(*event) + bytes.size);
    if (event == NULL)
        return NULL;
    memset(event, 0, sizeof(*event));
    event->kind = kind;
    event->size = bytes.size;
    if (bytes.size > 0)
        memcpy(event->bytes, bytes.data, bytes.size);
    return event;
}

/* Events that peers can cause without limit are refused when the mailbox is full: peers repeat the
 * messages that matter. There are few other events: connections, and answers to requests whose
 * number is limited. */
static bool may_be_lost(enum node_event_kind kind)
{
    return kind == NODE_EVENT_MESSAGE || kind == NODE_EVENT_HELLO;
}

bool node__post(struct node *node, struct node_event *event)
{
    struct node_mailbox *box = &node->box;
    if (event == NULL)
        return false;
    event->next = NULL;
    size_t size = sizeof(*event) + event->size;
    pthread_mutex_lock(&box->lock);
    bool full = may_be_lost(event->kind) && box->event_bytes + size > NODE_EVENT_BYTES_MAX;
    if (!full) {
        box->event_bytes += size;
        if (box->events_tail == NULL)
            box->events_head = event;
        else
            box->events_tail->next = event;
        box->events_tail = event;
    }
    pthread_mutex_unlock(&box->lock);
    if (full)
        mem_free(event); /* as if the network had lost the message */
    return !full;
}

struct node_mailbox node__take_news(struct node *node)
{
    struct node_mailbox *box = &node->box;
    struct node_mailbox news;
    pthread_mutex_lock(&box->lock);
    news = *box;
    box->tasks_head = box->tasks_tail = NULL;
    box->reads = NULL;
    box->forwards = NULL;
    box->changes_head = box->changes_tail = NULL;
    box->events_head = box->events_tail = NULL;
    box->event_bytes = 0;
    box->has_written = false;
    box->log_failed = false;
    box->snapshot_finished = false;
    box->restore_finished = false;
    pthread_mutex_unlock(&box->lock);
    return news;
}

/* The signal is sent after the unlock; otherwise the woken thread would have to wait for the
 * lock. */
void node__wake(struct node *node)
{
    pthread_mutex_lock(&node->box.lock);
    node->box.woken = true;
    pthread_mutex_unlock(&node->box.lock);
    pthread_cond_signal(&node->box.wake);
}

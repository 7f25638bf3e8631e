/* SPDX-License-Identifier: Apache-2.0 */
/*
 * events.c - calls that wait for changes.
 *
 * W1  A call is in the list or belongs to its loop thread, never both: it is taken out of the list
 *     before it is posted.
 * W2  No change is missed: a call has the index of the state that it has seen, and any later state
 *     ends its wait.
 */
#include "server/api/events.h"

#include "base/alloc.h"
#include "io/env/thread.h"
#include "io/env/wake.h"

#include <pthread.h>
#include <time.h>

struct event_waits {
    struct env *env;
    struct node *node;
    struct event_waits_limits limits;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct event_wait *list;
    size_t count;
    bool hint;
    bool stop;
};

static uint64_t now_ns(const struct event_waits *waits)
{
    return waits->env->ops->monotonic_ns(waits->env);
}

/* With the lock held: takes the calls that are due out of the list. */
static struct event_wait *take_due(struct event_waits *waits, uint64_t applied, uint64_t now)
{
    struct event_wait *due = NULL;
    for (struct event_wait **at = &waits->list; *at != NULL;) {
        struct event_wait *wait = *at;
        if (!waits->stop && applied <= wait->seen && now < wait->deadline_ns) {
            at = &wait->next;
            continue;
        }
        *at = wait->next;
        wait->next = due;
        due = wait;
        waits->count--;
    }
    return due;
}

static void send_on(struct event_wait *due)
{
    while (due != NULL) {
        struct event_wait *next = due->next; /* the call may be freed once it is posted */
        http_exchange_post(due->exchange, due->again);
        due = next;
    }
}

static void pause_looking(struct event_waits *waits)
{
    uint64_t at = now_ns(waits) + waits->limits.look_ms * 1000000;
    if (waits->list == NULL)
        pthread_cond_wait(&waits->wake, &waits->lock);
    else if (!waits->hint)
        (void)wake_wait(&waits->wake, &waits->lock, at);
    waits->hint = false;
}

static void *waits_main(void *argument)
{
    struct event_waits *waits = argument;
    pthread_mutex_lock(&waits->lock);
    while (!waits->stop) {
        struct node_status node;
        pause_looking(waits);
        pthread_mutex_unlock(&waits->lock);
        node_status(waits->node, &node);
        pthread_mutex_lock(&waits->lock);
        struct event_wait *due = take_due(waits, node.applied_index, now_ns(waits));
        pthread_mutex_unlock(&waits->lock);
        send_on(due);
        pthread_mutex_lock(&waits->lock);
    }
    pthread_mutex_unlock(&waits->lock);
    return NULL;
}

void event_waits_hint(struct event_waits *waits)
{
    pthread_mutex_lock(&waits->lock);
    waits->hint = true;
    if (waits->list != NULL)
        pthread_cond_signal(&waits->wake);
    pthread_mutex_unlock(&waits->lock);
}

bool event_waits_add(struct event_waits *waits, struct event_wait *wait, uint64_t wait_ms)
{
    uint64_t now = now_ns(waits);
    bool kept = false;
    if (wait_ms > EVENT_WAIT_MS_MAX)
        wait_ms = EVENT_WAIT_MS_MAX;
    if (wait->deadline_ns == 0)
        wait->deadline_ns = now + wait_ms * 1000000;
    pthread_mutex_lock(&waits->lock);
    if (!waits->stop && waits->count < waits->limits.waits_max && now < wait->deadline_ns) {
        wait->next = waits->list;
        waits->list = wait;
        waits->count++;
        kept = true;
        if (waits->count == 1)
            pthread_cond_signal(&waits->wake);
    }
    pthread_mutex_unlock(&waits->lock);
    return kept;
}

status event_waits_open(struct env *env, struct node *node, const struct event_waits_limits *limits,
                        struct diag *diag, struct event_waits **out)
{
    struct event_waits *waits = mem_zalloc(sizeof(*waits));
    if (waits == NULL)
        return FAIL(diag, NOMEM, "could not open the list of waiting requests");
    waits->env = env;
    waits->node = node;
    waits->limits = *limits;
    pthread_mutex_init(&waits->lock, NULL);
    wake_init(&waits->wake);
    if (thread_start(&waits->thread, "event-waits", waits_main, waits) != 0) {
        pthread_cond_destroy(&waits->wake);
        pthread_mutex_destroy(&waits->lock);
        mem_free(waits);
        return FAIL(diag, NOMEM, "could not start the thread of waiting requests");
    }
    *out = waits;
    return OK;
}

void event_waits_release(struct event_waits *waits)
{
    if (waits == NULL)
        return;
    pthread_mutex_lock(&waits->lock);
    waits->stop = true;
    struct event_wait *due = take_due(waits, 0, 0);
    pthread_cond_signal(&waits->wake);
    pthread_mutex_unlock(&waits->lock);
    send_on(due);
}

void event_waits_close(struct event_waits *waits)
{
    if (waits == NULL)
        return;
    event_waits_release(waits);
    pthread_join(waits->thread, NULL);
    pthread_cond_destroy(&waits->wake);
    pthread_mutex_destroy(&waits->lock);
    mem_free(waits);
}

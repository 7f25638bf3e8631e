/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * events.h - calls that wait for changes: readers of the change feed and workers that wait for a
 * task ("wait-ms" in the request), and commits to a table whose old files are being deleted.
 *
 * A call waits until the node has applied more than the call has seen. Then it is carried out
 * again. At its deadline it is carried out a last time, and answered. Each list has a thread, which
 * checks regularly, or after a hint, and only while calls wait.
 */
#include "io/env/env.h"
#include "io/net/http/http.h"
#include "replica/node/node.h"

struct event_waits;

enum { EVENT_WAIT_MS_MAX = 60000 };

struct event_waits_limits {
    uint64_t look_ms; /* between two checks */
    size_t waits_max; /* more calls do not wait */
};

/* One waiting call, embedded in it. */
struct event_wait {
    struct event_wait *next;
    struct http_exchange *exchange;
    void (*again)(struct http_exchange *exchange); /* on the exchange's loop thread */
    uint64_t seen;                                 /* index of the state in which nothing was new */
    uint64_t deadline_ns;                          /* 0: the call has not waited yet */
};

status event_waits_open(struct env *env, struct node *node, const struct event_waits_limits *limits,
                        struct diag *diag, struct event_waits **out);
/* Ends the wait of every call, and refuses new ones from now on. NULL is fine. */
void event_waits_release(struct event_waits *waits);
/* Also releases the calls that still wait. NULL is fine. */
void event_waits_close(struct event_waits *waits);
/* To be called after a change that calls may wait for: they are checked at once. Any thread. */
void event_waits_hint(struct event_waits *waits);
/* Adds a call. `wait` must stay valid until `again` is posted. False: its deadline has passed, or
 * too many calls wait. */
bool event_waits_add(struct event_waits *waits, struct event_wait *wait, uint64_t wait_ms);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * lease.h - the time of leases, and their expiry.
 *
 * Leases have a clock of their own, which is a row of the state. It counts the time during which
 * some node has led the cluster, as that node's monotonic clock has measured it. So it never runs
 * faster than real time, and no lease ends early. It stands still during an election, while all
 * nodes are down, and while the leader is paused. The date of a machine does not matter.
 *
 * Grants, renewals and expiry are entries of the log. So a new leader knows how much time each
 * lease has left, up to KEYSPACE_CLOCK_SAVE_MS in the lease's favour. Only a busy leader keeps
 * renewals in memory (renewals.h). Its successor gives those leases their whole time, once.
 */
#include "state/etcd/keyspace.h"

enum {
    KEYSPACE_TTL_MIN = 2,
    KEYSPACE_CLOCK_SAVE_MS = 1000,
    /* A lease lasts so much longer than promised. Renewals soon after another write nothing. */
    KEYSPACE_LEASE_SLACK_MS = 250,
    KEYSPACE_TIMER_STEP_MAX_MS = 1000 /* a longer gap between two readings was a pause */
};

/* How long this process has led. It must be read several times a second. */
struct keyspace_timer {
    uint64_t epoch; /* random, not 0: no other process has it */
    uint64_t read_ns;
    uint64_t led_ns;
};
struct keyspace_time keyspace_timer_read(struct keyspace_timer *timer, uint64_t now_ns, bool leads);

/* Whether keyspace_expire would write something at context->time. */
status keyspace_expiry_is_due(struct keyspace_context *context, bool *out);
/* Saves the clock and revokes leases that have run out, each at a revision of its own. One call
 * does as much as fits into an entry. After a failure the batch must be dropped. */
status keyspace_expire(struct keyspace_context *context);

/* The keys of a lease, in the arena; none if there is no such lease. */
status keyspace_lease_keys(struct keyspace_context *context, int64_t id,
                           struct keyspace_names *out);

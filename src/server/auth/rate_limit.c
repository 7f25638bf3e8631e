/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rate_limit.c - the generic cell rate algorithm: each client has one number, the time at which its
 * requests so far would be paid for. A request is refused if that time is too far ahead.
 *
 * The table has a fixed size. A new client takes the slot of the neighbour that owes least. So the
 * clients that send most stay in the table, and no client pays for another one.
 */
#include "server/auth/rate_limit.h"

#include "base/alloc.h"
#include "base/hash.h"

#include <pthread.h>

enum { GROUPS = 1024, GROUP_SIZE = 8 };
static const uint64_t second_ns = UINT64_C(1000000000);

struct slot {
    uint64_t client;
    uint64_t paid_ns;
};

struct rate_limit {
    pthread_mutex_t lock;
    uint64_t cost_ns;
    uint64_t ahead_ns;
    uint64_t seed;
    struct slot groups[GROUPS][GROUP_SIZE];
};

static status open_with(uint64_t cost_ns, uint64_t ahead_ns, uint64_t seed, struct diag *diag,
                        struct rate_limit **out)
{
    struct rate_limit *limit = mem_zalloc(sizeof(*limit));
    if (limit == NULL)
        return FAIL(diag, NOMEM, "could not allocate the table of request rates");
    pthread_mutex_init(&limit->lock, NULL);
    limit->cost_ns = cost_ns;
    limit->ahead_ns = ahead_ns;
    limit->seed = seed;
    *out = limit;
    return OK;
}

status rate_limit_open(uint32_t per_second, uint64_t seed, struct diag *diag,
                       struct rate_limit **out)
{
    ASSERT(per_second > 0);
    return open_with(second_ns / per_second, 2 * second_ns, seed, diag, out);
}

status rate_limit_open_slow(uint64_t interval_ns, uint32_t burst, uint64_t seed, struct diag *diag,
                            struct rate_limit **out)
{
    return open_with(interval_ns, interval_ns * burst, seed, diag, out);
}

void rate_limit_close(struct rate_limit *limit)
{
    if (limit == NULL)
        return;
    pthread_mutex_destroy(&limit->lock);
    mem_free(limit);
}

static struct slot *slot_of(struct slot group[GROUP_SIZE], uint64_t client)
{
    struct slot *least = group;
    for (struct slot *slot = group; slot < group + GROUP_SIZE; slot++) {
        if (slot->client == client)
            return slot;
        least = slot->paid_ns < least->paid_ns ? slot : least;
    }
    *least = (struct slot){.client = client};
    return least;
}

bool rate_limit_admits(struct rate_limit *limit, struct str client, uint64_t now_ns)
{
    struct hash128 hash = hash128(client, limit->seed);
    pthread_mutex_lock(&limit->lock);
    struct slot *slot = slot_of(limit->groups[hash.low % GROUPS], hash.high);
    uint64_t paid_ns = u64_max(slot->paid_ns, now_ns) + limit->cost_ns;
    bool admits = paid_ns - now_ns <= limit->ahead_ns;
    if (admits)
        slot->paid_ns = paid_ns;
    pthread_mutex_unlock(&limit->lock);
    return admits;
}

void rate_limit_refund(struct rate_limit *limit, struct str client)
{
    struct hash128 hash = hash128(client, limit->seed);
    pthread_mutex_lock(&limit->lock);
    struct slot *slot = slot_of(limit->groups[hash.low % GROUPS], hash.high);
    slot->paid_ns -= u64_min(slot->paid_ns, limit->cost_ns);
    pthread_mutex_unlock(&limit->lock);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * renewals.c - a hash table with linear probing (see renewals.h).
 */
#include "state/etcd/renewals.h"

#include "base/hash.h"
#include "state/etcd/lease.h"

#include <string.h>

/* The largest table has 128 MiB, and takes at least two million leases. */
enum { SLOTS_MIN = 64, SLOTS_MAX = 1 << 22 };

struct renewal {
    int64_t id; /* 0: the slot is free */
    uint64_t renewed_ms;
    uint64_t until_ms;
    int64_t open_ttl; /* R3; 0: the row must be read */
};

static struct renewal *slot_of(const struct keyspace_renewals *renewals, int64_t id)
{
    size_t at = (size_t)hash128((struct str){(const char *)&id, sizeof(id)}, renewals->seed).low;
    for (;; at++) {
        struct renewal *slot = &renewals->slots[at & (renewals->slot_count - 1)];
        if (slot->id == id || slot->id == 0)
            return slot;
    }
}

static void release(const struct keyspace_renewals *renewals)
{
    renewals->allocator->release(renewals->allocator, renewals->slots,
                                 renewals->slot_count * sizeof(struct renewal));
}

void keyspace_renewals_clear(struct keyspace_renewals *renewals, uint64_t now_ms)
{
    if (renewals->slots != NULL)
        release(renewals);
    renewals->slots = NULL;
    renewals->slot_count = renewals->count = 0;
    renewals->since_ms = now_ms;
}

/* Moves the renewals that still last into a table that they fill by half at most. */
static bool rebuild(struct keyspace_renewals *renewals, uint64_t now_ms)
{
    const struct keyspace_renewals old = *renewals;
    size_t count = 0;
    size_t slot_count = SLOTS_MIN;
    for (size_t i = 0; i < old.slot_count; i++)
        count += old.slots[i].until_ms > now_ms;
    while (slot_count < 2 * count)
        slot_count *= 2;
    size_t size = slot_count * sizeof(struct renewal);
    void *slots = slot_count > SLOTS_MAX ? NULL : old.allocator->alloc(old.allocator, size);
    if (slots == NULL)
        return false;
    renewals->slots = memset(slots, 0, size);
    renewals->slot_count = slot_count;
    renewals->count = count;
    for (size_t i = 0; i < old.slot_count; i++)
        if (old.slots[i].until_ms > now_ms)
            *slot_of(renewals, old.slots[i].id) = old.slots[i];
    release(&old);
    return true;
}

bool renewals__is_busy(struct keyspace_renewals *renewals, uint64_t now_ms)
{
    uint64_t second = now_ms / 1000;
    if (second != renewals->second) {
        renewals->in_second_before = second == renewals->second + 1 ? renewals->in_second : 0;
        renewals->in_second = 0;
        renewals->second = second;
    }
    renewals->in_second++;
    return u64_max(renewals->in_second, renewals->in_second_before) > renewals->written_per_s;
}

static struct renewal *find(const struct keyspace_renewals *renewals, int64_t id)
{
    struct renewal *slot = renewals->count == 0 ? NULL : slot_of(renewals, id);
    return slot == NULL || slot->id == 0 ? NULL : slot;
}

static void fill(struct renewal *slot, int64_t id, uint64_t now_ms, int64_t ttl)
{
    uint64_t until_ms = now_ms + (uint64_t)ttl * 1000 + KEYSPACE_LEASE_SLACK_MS;
    *slot = (struct renewal){id, now_ms, u64_max(slot->until_ms, until_ms), ttl};
}

bool renewals__keep(struct keyspace_renewals *renewals, int64_t id, uint64_t now_ms, int64_t ttl)
{
    if (renewals->count >= renewals->slot_count / 4 * 3 && !rebuild(renewals, now_ms)) {
        /* Emptying the full table is safe, since no forgotten renewal is later than now (R1). */
        keyspace_renewals_clear(renewals, now_ms);
        return false;
    }
    struct renewal *slot = slot_of(renewals, id);
    renewals->count += slot->id == 0;
    fill(slot, id, now_ms, ttl);
    return true;
}

int64_t renewals__keep_again(struct keyspace_renewals *renewals, int64_t id, uint64_t now_ms)
{
    struct renewal *slot = find(renewals, id);
    if (slot == NULL || slot->open_ttl == 0)
        return 0;
    fill(slot, id, now_ms, slot->open_ttl);
    return slot->open_ttl;
}

void renewals__close(struct keyspace_renewals *renewals, int64_t id)
{
    struct renewal *slot = find(renewals, id);
    if (slot != NULL)
        slot->open_ttl = 0;
}

bool renewals__latest(const struct keyspace_renewals *renewals, int64_t id, uint64_t *out_ms)
{
    const struct renewal *slot = find(renewals, id);
    *out_ms = slot != NULL ? slot->renewed_ms : renewals->since_ms;
    return slot != NULL;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_clock.c - computes real time from several clocks, and the log's time from real time.
 */
#include "replica/node/log_clock.h"

enum { NS_PER_MS = 1000000, JUMP_MS = 1000, SLOWER = 8 };

static const uint64_t believe_after_ns = UINT64_C(60000000000);

static int64_t passed_ms(uint64_t now_ns)
{
    return (int64_t)(now_ns / NS_PER_MS);
}

/* A step back of this node's clock is accepted at once: it does no harm, as the log's time
 * continues (C2). */
static void look_at_own(struct log_clock *clock, uint64_t now_ns, uint64_t wall_ms)
{
    int64_t own_ms = (int64_t)wall_ms - passed_ms(now_ns);
    bool jumps = clock->is_set && own_ms > clock->own_ms + JUMP_MS;
    if (jumps && clock->jumped_ns == 0)
        clock->jumped_ns = u64_max(now_ns, 1);
    if (jumps && now_ns - clock->jumped_ns < believe_after_ns)
        return;
    clock->own_ms = own_ms;
    clock->jumped_ns = 0;
    clock->is_set = true;
}

void log_clock_look(struct log_clock *clock, uint64_t now_ns, uint64_t wall_ms, uint64_t *others_ms,
                    size_t others)
{
    look_at_own(clock, now_ns, wall_ms);
    uint64_t own_ms = (uint64_t)(passed_ms(now_ns) + clock->own_ms);
    size_t earlier = 0; /* how many of the others are behind this node's clock */
    for (size_t i = 1; i < others; i++)
        for (size_t at = i; at > 0 && others_ms[at - 1] > others_ms[at]; at--) {
            uint64_t later_ms = others_ms[at - 1];
            others_ms[at - 1] = others_ms[at];
            others_ms[at] = later_ms;
        }
    while (earlier < others && others_ms[earlier] < own_ms)
        earlier++;
    size_t middle = others / 2; /* of all clocks in order; this node's is at `earlier` */
    uint64_t real_ms = middle == earlier  ? own_ms
                       : middle < earlier ? others_ms[middle]
                                          : others_ms[middle - 1];
    clock->real_ms = (int64_t)real_ms - passed_ms(now_ns);
}

static uint64_t ms_since_seen(const struct log_clock *clock, uint64_t now_ns)
{
    uint64_t passed = (now_ns - clock->seen_ns) / NS_PER_MS;
    return clock->seen_ms + passed - passed / SLOWER;
}

void log_clock_see(struct log_clock *clock, hlc_stamp stamp, uint64_t now_ns)
{
    clock->hlc.last = u64_max(clock->hlc.last, stamp.value);
    if (hlc_ms(stamp) <= ms_since_seen(clock, now_ns))
        return;
    clock->seen_ms = hlc_ms(stamp);
    clock->seen_ns = now_ns;
}

uint64_t log_clock_ms(const struct log_clock *clock, uint64_t now_ns)
{
    uint64_t real_ms = (uint64_t)(passed_ms(now_ns) + clock->real_ms);
    return u64_max(real_ms, ms_since_seen(clock, now_ns));
}

hlc_stamp log_clock_tick(struct log_clock *clock, uint64_t now_ns)
{
    hlc_stamp stamp = hlc_tick(&clock->hlc, log_clock_ms(clock, now_ns));
    log_clock_see(clock, stamp, now_ns);
    return stamp;
}

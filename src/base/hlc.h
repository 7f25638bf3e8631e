/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * hlc.h - a hybrid logical clock (Kulkarni et al., 2014): wall time that never goes backwards.
 *
 * One stamp is 64 bits: 48 bits of unix milliseconds, 16 bits of counter; stamps order as integers.
 * Wall time arrives as data. A counter overflow borrows the next millisecond.
 */
#include "base/base.h"

struct hlc {
    uint64_t last;
};
typedef struct {
    uint64_t value;
} hlc_stamp;

static inline uint64_t hlc_ms(hlc_stamp stamp)
{
    return stamp.value >> 16;
}

/* The first stamp of a millisecond. */
static inline hlc_stamp hlc_at_ms(uint64_t ms)
{
    return (hlc_stamp){ms << 16};
}

/* The stamp of a local event: later than every stamp given or seen before. */
hlc_stamp hlc_tick(struct hlc *hlc, uint64_t wall_ms);
/*
 * Moves the clock forward to a stamp from a log entry or another node. A stamp that is more than
 * max_ahead_ms ahead of the wall clock is refused (false) and changes nothing. So one wrong clock
 * does not change the clocks of other nodes.
 */
bool hlc_observe(struct hlc *hlc, hlc_stamp seen, uint64_t wall_ms, uint64_t max_ahead_ms);

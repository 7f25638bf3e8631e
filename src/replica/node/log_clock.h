/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * log_clock.h - the time in the entries of the log, which schedules, leases and dates use.
 *
 * C1  The log's time never goes back, and each stamp is later than every stamp seen before (hlc.h).
 * C2  The log's time never stops. If it is ahead of real time because a clock was wrong, it runs at
 *     seven eighths of the usual speed until real time has caught up.
 * C3  Real time is the median of the cluster's clocks; of two clocks in the middle, the earlier
 *     one. A clock that jumps ahead counts only after it has stayed ahead for a minute.
 *
 * Between two readings of the clocks, real time advances with the monotonic clock, which does not
 * jump.
 */
#include "base/hlc.h"

struct log_clock {
    struct hlc hlc;
    uint64_t seen_ms;   /* the latest time seen in a stamp */
    uint64_t seen_ns;   /* the monotonic time when it was seen */
    int64_t real_ms;    /* real time minus monotonic time */
    int64_t own_ms;     /* this node's clock minus monotonic time, without jumps ahead */
    uint64_t jumped_ns; /* since when this node's clock is ahead of `own_ms`; 0: it is not */
    bool is_set;
};

/* `others_ms`: the present times of other members' clocks. The function sorts them. */
void log_clock_look(struct log_clock *clock, uint64_t now_ns, uint64_t wall_ms, uint64_t *others_ms,
                    size_t others);
/* Takes note of an entry's stamp. */
void log_clock_see(struct log_clock *clock, hlc_stamp stamp, uint64_t now_ns);
/* The time that an entry would carry now. */
uint64_t log_clock_ms(const struct log_clock *clock, uint64_t now_ns);
/* The stamp of a new entry. */
hlc_stamp log_clock_tick(struct log_clock *clock, uint64_t now_ns);

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer_timer.c - one timer for all deadlines and pauses: it fires at the earliest time, and is then
 * set again for the others.
 */
#include "io/net/peer/peer_internal.h"

void peer__timer_by(struct peer_transport *transport, uint64_t at_ms)
{
    uint64_t now_ms = peer__now_ms(transport);
    if (transport->is_closing || (transport->timer_ms != 0 && transport->timer_ms <= at_ms))
        return;
    transport->timer_ms = u64_max(at_ms, 1);
    (void)uv_timer_start(&transport->timer, transport->on_timer,
                         at_ms > now_ms ? at_ms - now_ms : 0, 0);
}

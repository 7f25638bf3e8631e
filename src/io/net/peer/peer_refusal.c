/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer_refusal.c - counts and logs the connections that were refused; the same refusal once a
 * minute.
 */
#include "io/net/peer/peer_internal.h"

enum { REFUSED_QUIET_MS = 60000 };

/* The entry for this reason and address, or else the oldest one, cleared. The port of a dialer is
 * ignored, because it differs each time. */
static struct peer_refusal *find_refusal(struct peer_conn *conn, const char *reason)
{
    struct peer_refusal *all = conn->transport->refusals;
    struct peer_refusal *oldest = all;
    struct str place = str_from(conn->address);
    ptrdiff_t colon = str_rfind(place, ':');
    if (!conn->was_dialed && colon >= 0)
        place = str_slice(place, 0, (size_t)colon);
    uint64_t hash = str_hash(str_from(reason)) * 31 + str_hash(place);
    for (size_t i = 0; i < PEER_REFUSALS; i++) {
        if (all[i].hash == hash && all[i].told_ms != 0)
            return &all[i];
        if (all[i].told_ms < oldest->told_ms)
            oldest = &all[i];
    }
    *oldest = (struct peer_refusal){.hash = hash};
    return oldest;
}

void peer__refused(struct peer_conn *conn, const char *reason)
{
    struct peer_transport *transport = conn->transport;
    uint64_t now_ms = peer__now_ms(transport);
    struct peer_refusal *refusal = find_refusal(conn, reason);
    PEER_COUNT(transport, refused, 1);
    metric_add(transport->metrics, METRIC_PEER_REFUSED, metric_labels(0, 0, 0), 1);
    refusal->count++;
    if (refusal->told_ms != 0 && now_ms - refusal->told_ms < REFUSED_QUIET_MS)
        return;
    LOG(transport->log, WARN, "peer.refused", "a connection to another node was refused",
        CSTR("why", reason), CSTR("peer", conn->info.name), CSTR("address", conn->address),
        FLAG("dialed", conn->was_dialed), U64("times", refusal->count));
    *refusal = (struct peer_refusal){.hash = refusal->hash, .told_ms = now_ms};
}

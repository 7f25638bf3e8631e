/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_fetch.c - decides when the host fetches a snapshot that the leader offers.
 */
#include "replica/node/replica/replica_internal.h"

static void begin_fetch(struct replica *replica)
{
    if (!replica->fetch_is_due || replica->now_ns < replica->fetch_after_ns)
        return;
    replica->fetch_is_due = false;
    if (!raft_wants_snapshot(replica->raft, replica->fetch_index))
        return; /* the log has caught up meanwhile */
    replica->host->ops->fetch_snapshot(replica->host, replica->fetch_from, replica->fetch_index,
                                       replica->fetch_term);
}

void replica__snapshot_offered(struct replica *replica, uint64_t from, uint64_t index,
                               uint64_t term)
{
    replica->fetching = replica->fetch_is_due = true;
    replica->fetch_from = from;
    replica->fetch_index = index;
    replica->fetch_term = term;
    if (replica->fetch_after_ns == 0)
        LOG(replica->log, INFO, "snapshot.offered", "the leader offers a snapshot; fetching it",
            U64("index", index), U64("from", from));
    begin_fetch(replica);
}

void replica__fetch_round(struct replica *replica, uint64_t *deadline_ns)
{
    begin_fetch(replica);
    if (replica->fetch_is_due)
        *deadline_ns = u64_min(*deadline_ns, replica->fetch_after_ns);
}

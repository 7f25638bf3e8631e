/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * world_keyspace.h - clients of etcd's keys in the world: writers, watchers, leases and a lock.
 *
 * Every node runs src/state/etcd as src/server/api/etcd does: a hub for its watchers, and on the
 * leader the expiry of leases and the cleaning after a compaction. Watchers resume on any node, as
 * etcd's clients do. Sessions keep a lease, contend for one lock, and write under its fence, also
 * long after they have lost it.
 *
 * The judge follows the log with a model of its own, and uses no code of src/state/etcd:
 *
 * K1  Each entry makes the revision that the model makes, and binds keys only to living leases.
 * K2  A watcher gets each of its changes once and in order, and all of a revision in one response.
 * K3  No progress is told before the events that it covers, or behind what was told before.
 * K4  A watcher is ended only if it needs a revision before the compacted one.
 * K5  No lease expires before its time, counted in true time from when its last acknowledged grant
 *     or renewal was sent. Only a monotonic clock that jumps by a second or less may shorten it: no
 *     node can tell that from time.
 * K6  A renewal succeeds only if the lease lived when it was sent, and fails only if it has ended.
 * K7  Who is told that it holds the lock has the oldest key at that revision, and so its own fence.
 * K8  A write under a fence is in the log only while that fence holds, and is refused only after.
 * K9  When faults and renewals have stopped, every lease ends and every watcher catches up.
 */
#include "sim/world.h"

struct kv_payload;

/* The seed says which runs have these clients. The other runs draw nothing for them. */
void world_keyspace_create(struct world *world);
void world_keyspace_destroy(struct world *world);
/* The event WORLD_KEYSPACE: what the nodes do by themselves, and for their watchers. */
void world_keyspace_tick(struct world *world);
/* Whether the bytes of a forwarded request are one of these. */
bool world_keyspace_is(struct str bytes);
void world_keyspace_forwarded(struct world *world, struct world_node *node,
                              const struct world_message *message);
size_t world_keyspace_open(const struct world *world);
/* K9 */
void world_keyspace_finish(struct world *world);

/* world_keyspace_client.c. Draws whether the next request is one of these. */
bool world_keyspace_wants_turn(struct world *world);
void world_keyspace_turn(struct world *world, struct world_node *node);

/* world_keyspace_judge.c: an entry is committed, and was not seen before. */
void world_keyspace_committed(struct world *world, uint64_t index, struct kv_payload payload);

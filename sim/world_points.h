/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * world_points.h - a warehouse that is read at earlier moments, and restored to them.
 *
 * Clients commit to two tables at once, change schemas, tags and views, rename and drop objects,
 * create and drop points, and restore. The leader expires snapshots, removes dropped tables, and
 * tends a history whose window is a few seconds at most. The judge applies the log to rows of its
 * own, and takes a picture of the warehouse after each entry. No history row is used for that.
 *
 * P1  A read at a point returns exactly the state after one log entry: on every node it equals the
 *     picture of that entry, without the snapshots that have expired since. A table may be gone
 *     only if its current snapshot has expired, or its rows are being removed.
 * P2  No file is given up that a point needs: while it lasts, no snapshot of its branches and tags
 *     is removed, and none of its tables.
 * P3  After a restore, its scope equals the moment.
 * P4  The same as P2 holds for every moment within the history window, unless a request says
 *     that it goes below the window.
 * P5  An expiry with an age of zero would remove every snapshot that P2 and P4 do not keep, unless
 *     it was added within the window.
 *
 * Restores of pipelines are in world_streams.h.
 */
#include "sim/world.h"

/* Some runs have such a warehouse; the seed alone says which. Call it after world_hive_create. */
void world_points_create(struct world *world);
void world_points_destroy(struct world *world);
bool world_points_wants_turn(struct world *world);
void world_points_turn(struct world *world, struct world_node *node);
/* On the leader. */
status world_points_apply(struct command *command, struct command_context *context);
void world_points_committed(struct world *world, struct kv_payload payload);
/* Every node is read at every point. */
void world_points_finish(struct world *world);

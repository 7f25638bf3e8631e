/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * world_standby.h - two warehouses, of which one follows the other until it is promoted.
 *
 * Clients change tables, views and namespaces, and a pipeline commits offsets. Some of that is sent
 * to the wrong warehouse. Workers carry the source's listings to the standby. They are slow, die,
 * lose their task and repeat old reports. An operator promotes the standby, by plan or by force,
 * and then lets the old source follow it. The judge takes pictures of both after each entry.
 *
 * R1  A standby that can be read equals the source's picture at the moment that it names, and that
 *     moment never goes back. Like any read of the past, it may lack snapshots that have expired
 *     since, their tags, and entries of the snapshot log. It may still have a snapshot that one of
 *     its own points has kept, with its schema.
 * R2  Nothing but a round changes a standby, and nothing changes a fenced source.
 * R3  A planned promotion loses nothing: the source is fenced, and both are equal.
 * R4  In each warehouse that can be read, each committed offset is in exactly one snapshot.
 * R5  When the faults have ended, a promotion succeeds, and the pipeline goes on after it.
 */
#include "sim/world.h"

/* Some runs have a standby; the seed alone says which. Call it after world_points_create. */
void world_standby_create(struct world *world);
void world_standby_destroy(struct world *world);
bool world_standby_wants_turn(struct world *world);
void world_standby_turn(struct world *world, struct world_node *node);
/* On the leader. */
void world_standby_prepare(struct world_operation *operation);
status world_standby_apply(struct command *command, struct command_context *context);
void world_standby_settled(struct world_operation *operation, status result);
void world_standby_committed(struct world *world, struct kv_payload payload);
/* R5 */
void world_standby_finish(struct world *world);

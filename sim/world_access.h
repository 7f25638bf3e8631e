/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * world_access.h - users in the world, whose privileges are revoked while they commit and read.
 *
 * An administrator turns access control on. Then it gives and takes grants, memberships of a role,
 * forbids and tokens. Three users commit to their own tables and load them, through any node. At
 * times a user tries a change that only the administrator may make. All users share a view. One of
 * them belongs to a tenant, which the warehouse joins and leaves. Each owns a job and a pipeline,
 * and the administrator commits under their fences, as a worker that may do everything.
 *
 * The judge follows the log with a model of its own, and uses no code of src/state/access:
 *
 * A1  A change is in the log only if the model allows it at the entry before, and only once.
 * A2  An answer is the model's answer at some index between the request's start and its end.
 * A3  A read is allowed or refused as the model says at the index that it shows. A linearizable
 *     read shows every revocation that was acknowledged before it began.
 * A4  A commit that has happened is not refused when it is repeated with its key. The exception is
 *     a repeat with a revoked token: it gets 401, since nobody knows who has sent it.
 * A5  Each change, and each change that lacks a privilege, has one audit record in its entry. No
 *     other entry has one. Records count up without a gap, and each names the hash before it.
 * A6  No entry has an effect that its owner could not have had by a direct request. The record of
 *     a worker's commit names the owner.
 * A7  A table that is dropped and created again lets nobody in whom the old one kept out. The model
 *     keeps its forbids, so A1 and A3 judge that.
 */
#include "sim/world.h"

struct kv_payload;

/* The seed says which runs have users. The other runs draw nothing for them. */
void world_access_create(struct world *world);
void world_access_destroy(struct world *world);
/* Draws whether the next request is one of these. */
bool world_access_wants_turn(struct world *world);
void world_access_turn(struct world *world, struct world_node *node);
/* Whether the bytes of a forwarded request are one of these. */
bool world_access_is(struct str bytes);
void world_access_forwarded(struct world *world, struct world_node *node,
                            const struct world_message *message);
size_t world_access_open(const struct world *world);

/* world_access_judge.c: an entry is committed, and was not seen before. */
void world_access_committed(struct world *world, uint64_t index, struct kv_payload payload);

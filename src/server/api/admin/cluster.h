/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * cluster.h - the admin port's routes about the cluster.
 *
 *   GET    /v1/cluster                        what this node knows: members, leader, positions
 *   POST   /v1/cluster/members                {"name","peer-address"[,"api-address","node-id"]}
 *   POST   /v1/cluster/members/ID/promote     a learner becomes a voter
 *   DELETE /v1/cluster/members/ID
 *   POST   /v1/cluster/transfer               {"to": ID}; without a body to the most advanced voter
 *   POST   /v1/cluster/upgrade                raises the cluster's version, if it is held back
 *   POST   /v1/snapshot                       takes a durable snapshot of this node now
 *   GET    /v1/snapshot/NAME/FILE/OFFSET      a piece of it, encoded as in snapshot_transfer.h
 *
 * ID is a node id (16 hex digits) or a member's name. Changes are carried out by the leader;
 * another node forwards them. They answer when the change is committed.
 */
#include "server/api/admin/admin.h"

/* False: not one of these paths, nothing was done. */
bool cluster_handle(const struct admin *admin, struct http_exchange *exchange);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * world_delta.h - a table in both formats in the world, and what must hold of it.
 *
 * Writers of each format add and remove files, with the server's own translation between their two
 * evaluations. They send a commit again whose answer was lost, or give it up. The leader publishes
 * from the outbox, and may lose its place before it has said so. The files are in memory and never
 * fail. Each data file is one row.
 *
 * D1  After every entry, the Delta log and the current snapshot have the same files.
 * D2  Each version is ratified once, after the one before it.
 * D3  Each version is published in order, and only with the bytes that were ratified.
 * D4  A commit that was acknowledged is in the log.
 * D5  When faults are over, every version is published.
 */
#include "memory_store.h"
#include "sim/world.h"

enum { DELTA_FILES_MAX = 64 }; /* a set of files is a word; file n is named "n.parquet" */

/* Some runs have such a table; the seed alone says which. Call it after world_streams_create. */
void world_delta_create(struct world *world);
void world_delta_destroy(struct world *world);
bool world_delta_wants_turn(struct world *world);
void world_delta_turn(struct world *world, struct world_node *node);
/* On the leader, and when the client has the answer. */
status world_delta_apply(struct command *command, struct command_context *context);
void world_delta_settled(struct world_operation *operation, status result);
void world_delta_committed(struct world *world, uint64_t index, struct kv_payload payload);
void world_delta_finish(struct world *world);

/* world_delta_judge.c */
struct delta_judge {
    struct memory_store store;
    uint64_t in_delta, in_iceberg, ever;   /* sets of files */
    int64_t ratified, published;           /* numbers of versions */
    struct str texts[2 * DELTA_FILES_MAX]; /* of the ratified commits */
};
void delta_judge_entry(struct world *world, struct delta_judge *judge, uint64_t index,
                       struct kv_payload *payload);
void delta_judge_published(struct world *world, struct delta_judge *judge, int64_t version,
                           struct str text);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * scans.h - counts the shapes of scans in memory, until the leader adds them to the tables'
 * workloads (state/catalog/maintenance/workload.h). loads.c owns the counts, and locks them.
 */
#include "base/hash_table.h"
#include "replica/node/node.h"
#include "state/catalog/maintenance/workload.h"
#include "state/usage/meters.h"

/* An item of the counts: one reader of one table. */
struct reader_scans {
    struct usage_resource table;
    uint64_t conflicts;
    struct workload_reader reader;
};

struct hash_table scans_none(void);
/* NULL: there is no room for another reader, so its scans are not counted. */
struct reader_scans *scans_of(struct hash_table *all, struct usage_resource table, uint64_t reader);
void scans_encode(const struct hash_table *all, struct buf *out);
/* Adds what scans_encode has written. */
void scans_decode(struct hash_table *all, struct str bytes);
/* On the leader. Blocks. */
status scans_store(const struct hash_table *all, struct node *node,
                   const struct catalog_options *options, struct diag *diag);

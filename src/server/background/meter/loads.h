/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * loads.h - counts loads and reported scans in memory, until the leader adds them to the meters.
 * A node that ends loses its counts.
 */
#include "replica/node/node.h"
#include "state/catalog/maintenance/workload.h"
#include "state/usage/meters.h"

struct loads;
status loads_create(struct diag *diag, struct loads **out);
/* After node_close. May be NULL. */
void loads_destroy(struct loads *loads);

struct load_counts {
    uint64_t loads, scans, files, bytes;
};
/* Any thread. */
void loads_note(struct loads *loads, struct usage_resource table, struct load_counts counts);
void loads_note_scan(struct loads *loads, struct usage_resource table, struct str user,
                     const struct workload_shape *scan);
/* An append was refused because another writer was faster. */
void loads_note_conflict(struct loads *loads, struct usage_resource table);
/* The counts of Iceberg's ScanReport; zeros for another report. */
struct load_counts loads_of_report(const struct json *report);

/* On a follower: forwards its counts to the leader. One thread. */
void loads_send(struct loads *loads, struct node *node, uint64_t now_ns);
/* On the leader. False: the bytes are no such message. */
bool loads_hear(struct loads *loads, struct node *node, uint64_t from, uint64_t id,
                struct str bytes);
/* On the leader: adds the counts to the meters. Blocks. */
status loads_store(struct loads *loads, struct node *node, const struct catalog_options *options,
                   struct diag *diag);
/* The same for the shapes of scans alone, which advice should know soon. */
status loads_store_scans(struct loads *loads, struct node *node,
                         const struct catalog_options *options, struct diag *diag);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * meter.h - the thread that keeps the meters up, and the task that does it at once.
 */
#include "server/background/meter/loads.h"
#include "server/background/scheduler/catalog_work.h"

struct meter_config {
    struct env *env;
    struct node *node;
    struct offload *offload;
    struct loads *loads;
    const struct catalog_options *options;
    struct log *log;
    uint64_t every_ms; /* 0: only tasks measure */
};
struct meter;
/* The pointers are kept. */
status meter_open(const struct meter_config *config, struct diag *diag, struct meter **out);
void meter_close(struct meter *meter); /* may be NULL */

/* task.c: the bytes that work->expiry would free. */
status meter_weigh_expiry(struct catalog_work *work, struct diag *diag, uint64_t *out_bytes);

/* Stores the counts of loads, and the cluster's nodes and disks. On the leader. Blocks. */
status meter_store_own(struct node *node, struct loads *loads,
                       const struct catalog_options *options, struct diag *diag);

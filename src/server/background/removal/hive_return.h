/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * hive_return.h - copies the kept files of Hive tables back for a restore
 * (state/catalog/hive/kept.h).
 */
#include "server/background/removal/hive_leftovers.h"
#include "state/catalog/hive/kept.h"

struct hive_return {
    struct node *node;
    struct stores *stores;
    struct offload *offload;
    struct hive_leftovers *leftovers;
    struct catalog_warehouse warehouse;
    struct catalog_hive_return plan; /* from the first evaluation */
    /* Evaluates the restore again when the files are in place. */
    status (*commit)(struct hive_return *self, struct diag *diag);
};

/* After a failure the copies are deleted, at once or by the leader's thread. It blocks, so no
 * snapshot of the state should be open. */
status hive_return_run(struct hive_return *self, struct diag *diag);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * erasure_keeper.h - the leader's loop that takes the steps of erasures
 * (state/command/erasure_steps.h), and raises their conditions.
 */
#include "replica/node/node.h"
#include "state/access/audit.h"

struct erasure_keeper_config {
    struct env *env;
    struct node *node;
    const struct catalog_options *options;
    const struct audit_options *audit;
    struct log *log;
};

struct erasure_keeper;
/* Starts the thread. What `config` points to must stay valid until erasure_keeper_close. */
status erasure_keeper_open(const struct erasure_keeper_config *config, struct diag *diag,
                           struct erasure_keeper **out);
/* NULL is fine. */
void erasure_keeper_close(struct erasure_keeper *keeper);

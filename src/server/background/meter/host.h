/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * host.h - gives the meters the state, and has their files read here or by a worker.
 */
#include "io/offload/meter/measure.h"
#include "server/background/offload/offload.h"

/* What the thread that measures provides. */
struct meter_host {
    struct node *node;
    struct offload *offload;
    const struct catalog_options *options;
    struct log *log;
    bool (*go_on)(struct meter_host *self); /* false ends the work with CANCELLED */
    const struct jobs_task *task;           /* for which it measures; may be NULL */
};
status meter_go_on(struct meter_host *host, struct diag *diag);
/* Calls `read` with the newest state, which is closed afterwards. So texts must be copied. */
typedef status meter_reader(struct catalog_context *context, void *user);
status meter_read(struct meter_host *host, struct arena *arena, struct diag *diag,
                  meter_reader *reader, void *user);

/* group_read.c. The caller sets the members down to `diag`. Sets the others, but for `store`. With
 * a name, the snapshots that the table's rules would expire get RANK_EXPIRABLE, and orphans may be
 * old. */
status table_group_read(struct table_group *group, struct catalog_context *context, uint64_t id,
                        const struct catalog_ident *name);

/* These two block. `name` may be NULL. */
status meter_measure(struct meter_host *host, struct table_group *group,
                     const struct catalog_ident *name, struct measurement *measurement);
/* Counts the files below a canonical folder that lie in no table's own folder. */
status meter_measure_rest(struct meter_host *host, const struct catalog_warehouse *warehouse,
                          struct str folder, struct diag *diag, struct rest_numbers *out);

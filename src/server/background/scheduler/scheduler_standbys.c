/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scheduler_standbys.c - the leader's metric and condition about the lag of standbys. Both are read
 * from the state, so they also grow when no worker runs.
 */
#include "base/condition.h"
#include "server/background/scheduler/scheduler_internal.h"
#include "state/standby/standby.h"

#include <inttypes.h>

static status look_at(struct scheduler *scheduler, struct standby_context *context)
{
    struct str name = context->warehouse.name, problem;
    struct standby_row row;
    TRY(standby_get(context, &row));
    TRY(standby_problem(context, &row, &problem));
    uint64_t lag_ms = standby_lag_ms(&row, node_log_time_ms(scheduler->node));
    metric_set(scheduler->metrics, METRIC_REPLICA_LAG,
               metric_labels(metrics_label(scheduler->metrics, LABEL_REPLICA, name), 0, 0),
               (int64_t)(lag_ms * 1000000));
    if (lag_ms <= row.settings.lag_limit_ms)
        return OK;
    condition_raise(scheduler->log,
                    (struct condition_note){.kind = CONDITION_REPLICA, .subject = name},
                    "%s %" PRIu64 " s\n%.*s",
                    row.equal_ms == 0 ? "it has no complete copy after" : "it is behind by",
                    lag_ms / 1000, STR_ARG(problem));
    return OK;
}

status scheduler__watch_standbys(struct scheduler *scheduler, struct catalog_context *catalog,
                                 const struct catalog_warehouse *warehouses, size_t count)
{
    struct jobs_context jobs = {
        .view = catalog->view, .arena = catalog->arena, .diag = catalog->diag};
    for (size_t i = 0; i < count; i++)
        if (warehouses[i].role == ROLE_STANDBY || warehouses[i].role == ROLE_LOADING)
            TRY(look_at(scheduler,
                        &(struct standby_context){catalog, &jobs, .warehouse = warehouses[i]}));
    condition_sweep(scheduler->log, CONDITION_REPLICA);
    return OK;
}

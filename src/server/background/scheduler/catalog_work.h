/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * catalog_work.h - kinds of tasks that change the catalog (queue "catalog").
 *
 * Each kind has up to three parts. `prepare` reads the state. `act` reads and deletes files; it may
 * take long, so no snapshot of the state is open. `change` runs on the core thread, in the log
 * entry that ends the task.
 */
#include "server/background/offload/offload.h"
#include "server/background/removal/gate.h"
#include "server/background/removal/offloaded_search.h"
#include "server/background/removal/orphan_files.h"
#include "server/background/stores.h"
#include "state/catalog/administration.h"
#include "state/catalog/maintenance/retention.h"
#include "state/jobs/jobs.h"

struct loads;

struct catalog_work {
    const struct jobs_task *task;
    const struct json *input;
    struct arena *arena;
    struct str warehouse;
    struct catalog_ident ident;
    struct catalog_expiry expiry;
    uint64_t grace_ms;
    bool dry_run;                 /* only reports what would be done */
    struct catalog_ident *tables; /* of a whole warehouse: each gets a task of its own */
    size_t table_count;
    struct env *env;
    struct purge_host *host;
    struct stores *stores;
    struct offload *offload;
    struct gate *gate;
    struct loads *loads;
    struct catalog_table_place place;
    bool has_delta_writers;
    struct str uuid;         /* of the table */
    uint64_t now_ms;         /* by the log's clock, when the task began */
    bool is_idle;            /* its table is gone, and that is no failure */
    uint64_t metadata_count; /* old metadata files that an expiry has removed */
    struct retention retention;
    struct orphan_rules rules;
    struct policy_queue queue;
    struct orphan_report report;
    struct str after;     /* where the next part of the warehouse begins; empty: at the end */
    uint64_t freed_bytes; /* by the dry run of an expiry */
    struct str result;    /* made by `act`; of an expiry: why its bytes are not known */
    struct foreign_task *foreign; /* foreign/tasks.c */
    struct clearing *clearing;    /* erasure_work.c */
};

struct catalog_work_kind {
    status (*prepare)(struct catalog_work *work, struct catalog_context *context);
    status (*act)(struct catalog_work *work, struct diag *diag); /* may be NULL */
    /* `out` is the task's result, a JSON object. */
    status (*change)(struct catalog_work *work, struct catalog_context *context,
                     struct jobs_context *jobs, struct buf *out);
    /* Runs in the log entry that parks the task. Its own failure is ignored. May be NULL. */
    status (*give_up)(struct catalog_work *work, struct catalog_context *context, status failure,
                      struct str why);
};
#define LEADER_KIND(id, name, function, ...) extern const struct catalog_work_kind function##_kind;
#include "state/jobs/kinds.def"
/* NULL: the leader has no kind with that name. */
const struct catalog_work_kind *catalog_work_find(struct str name);

/* For the journal, when the task deletes files of its table. */
static inline struct deletion_cause catalog_work_cause(const struct catalog_work *work,
                                                       enum deletion_reason reason)
{
    struct diag ignored = {.count = 0};
    struct catalog_context context = {.arena = work->arena,
                                      .diag = &ignored,
                                      .task = work->task->id,
                                      .task_owner = work->task->work.owner.user};
    struct deletion_cause cause = deletion_cause_of(&context, reason, &work->ident);
    cause.decided_ms = work->now_ms;
    return cause;
}

/* For work that is being defined. ILLEGAL_ARGUMENT: it names a table, and would be refused for
 * going below that table's policy. */
status catalog_work_check_retention(struct catalog_context *context, const struct jobs_work *work);
/* point_work.c: the same for the kind create-point. ILLEGAL_ARGUMENT: every task would fail. */
status catalog_work_check_point(struct catalog_context *context, const struct jobs_work *work);

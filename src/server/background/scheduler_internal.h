/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * scheduler_internal.h - what the two threads of the scheduler share.
 */
#include "io/env/background.h"
#include "replica/node/proposal.h"
#include "server/background/catalog_work.h"
#include "server/background/scheduler.h"

#include <stdatomic.h>

enum { SCHEDULER_ARENA_BYTES = 1 << 30 };

/* What a running task showed when the leader last looked at it. */
struct scheduler_seen {
    uint64_t task;
    uint64_t shown;    /* a hash of its fence, its progress and the time of its checkpoint */
    uint64_t since_ns; /* since when that has not changed */
    bool is_told;      /* the log has named the task */
};
enum { SCHEDULER_SEEN_MAX = 1024 };

struct scheduler {
    struct env *env;
    struct node *node;
    struct stores *stores;
    const struct catalog_options *options;
    const struct audit_options *audit;
    struct log *log;
    struct metrics *metrics;
    uint64_t unread_logged_ns;  /* when an unreadable row was last logged; 0: never */
    uint64_t metrics_ns;        /* when the metrics of queues were set; 0: there are none */
    uint64_t streams_ns;        /* the same for pipelines */
    uint64_t streams_logged_ms; /* troubles of pipelines until this time are logged */
    struct purge_host host;     /* for tasks that work on files */
    atomic_uint_least64_t leads_since_ns; /* 0: this node does not lead */
    atomic_uint_least64_t session;        /* of the worker of the queue "catalog"; 0: none */
    atomic_bool works;                    /* the worker has a task */
    uint64_t heartbeat_ns;                /* when the worker's last heartbeat was sent */
    const struct jobs_task *task;         /* that the worker acts on; only for its thread */
    struct background time;
    struct background work;  /* of the queue "catalog" */
    uint64_t objects_due_ns; /* when the objects are counted next; 0: they have no metrics */
    size_t seen_count;
    struct scheduler_seen seen[SCHEDULER_SEEN_MAX]; /* ascending by task */
};

/* The input and the results of one log entry. */
struct entry {
    struct scheduler *scheduler;
    struct command_fence fence;
    bool more;
    struct str unread; /* as in jobs_context */
    struct jobs_task *given;
    size_t given_count;
    struct catalog_work *work;
    const struct catalog_work_kind *kind;
    status failure; /* of the task's work; the entry reports it */
    struct str why;
};

/* Proposes a command whose `user` is the entry, and waits until it is applied. */
status scheduler__propose(struct scheduler *scheduler, const struct command_operation *operation,
                          struct entry *entry, struct arena *arena, struct diag *diag);
/* scheduler_metrics.c: sets the metrics of queues every few seconds. A node that does not lead any
 * more forgets them. */
status scheduler__set_metrics(struct scheduler *scheduler, struct kv_snapshot *snapshot,
                              struct arena *arena, struct diag *diag);
void scheduler__forget_metrics(struct scheduler *scheduler);
/* scheduler_streams.c: the same for pipelines. Also logs why one has stopped. */
status scheduler__watch_streams(struct scheduler *scheduler, struct kv_snapshot *snapshot,
                                struct arena *arena, struct diag *diag);
void scheduler__forget_streams(struct scheduler *scheduler);
/* scheduler_objects.c: the same for the numbers of warehouses, namespaces, tables and views. */
status scheduler__count_objects(struct scheduler *scheduler, struct kv_snapshot *snapshot,
                                struct arena *arena, struct diag *diag);
void scheduler__forget_objects(struct scheduler *scheduler);
/* scheduler_work.c: fails if the worker's task is not its own any more, or its owner has lost the
 * right. */
status scheduler__check_task(const struct scheduler *scheduler, struct diag *diag);
/* scheduler_work.c: carries out tasks of the queue "catalog" until there is none. */
status scheduler__work(struct scheduler *scheduler, struct diag *diag);

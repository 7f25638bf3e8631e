/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * manage_internal.h - the state of one management call: route, [pool], read or change, answer. It
 * is in the exchange's arena; the thread that has the call owns the arena.
 */
#include "server/api/events.h"
#include "server/api/manage/manage.h"
#include "server/api/pool_job.h"
#include "server/api/reading.h"
#include "server/api/writing.h"
#include "server/background/publish/publisher.h"
#include "state/access/owner.h"
#include "state/access/tokens.h"
#include "state/catalog/administration.h"
#include "state/catalog/events/webhook.h"

enum { MANAGE_ANSWER_MAX = 64 << 20 };
enum manage_api { MANAGE_OWN, MANAGE_POLARIS, MANAGE_POLICY };
struct manage_call;
/* Sends call->result and call->answer, and closes call->snapshot. Loop thread. */
typedef void manage_respond(struct http_exchange *exchange);

/* What a route does. A read or a check fills the answer; a change is evaluated on the core. */
struct manage_route {
    enum manage_api api;
    enum http_method method;
    const char *path; /* behind its root; {w}, {ns}, {t}, {v} stand for segments */
    enum access_rule_id rule;
    bool is_local;     /* it reads what this node has, so it needs no quorum */
    bool is_of_leader; /* a check that only the leader can make */
    /* Over a snapshot, on the loop thread. */
    status (*read)(struct manage_call *call);
    /* Over a snapshot, on a pool thread. */
    status (*check)(struct manage_call *call);
    /* Leader, loop thread, over a snapshot: the work for a change that the core thread must not do.
     * May be NULL. */
    status (*prepare)(struct manage_call *call);
    /* Core thread: a change of the catalog, or of jobs. */
    status (*change)(struct manage_call *call, struct catalog_context *context);
    status (*change_jobs)(struct manage_call *call, struct jobs_context *context);
    status (*change_streams)(struct manage_call *call, struct pipelines_context *context);
    /* Core thread, with call->access: a change of tokens, roles or grants. */
    status (*change_access)(struct manage_call *call);
    /* Loop thread: it leads the call through the threads by itself, and ends it with `respond`. */
    void (*flow)(struct manage_call *call, manage_respond *respond);
    struct command_operation
        operation; /* names the change in logs; calls one of the four `change` */
};

struct manage_call {
    struct api *api;
    struct http_exchange *exchange;
    const struct manage_route *route;
    struct str warehouse; /* as in the path: a name or an id */
    struct catalog_ident ident;
    const struct json *body; /* NULL: none */
    bool force, below_window;
    struct str policy_type; /* lists only policies of this type; empty: all */
    struct str page_token;
    uint64_t page_size;
    struct api_read read;
    struct kv_snapshot *snapshot;
    struct access_context *access; /* of the read or change that runs */
    struct access_context access_of_read;
    bool is_unprepared; /* the request was refused, so `prepare` has not run */
    /* Set by `prepare`: what a pool thread reads from a store before the change. */
    status (*fetch)(struct manage_call *call);
    struct access_new_token token;
    uint64_t after;                   /* of the audit log */
    struct keyspace_fence lock_fence; /* header Tarn-Fence */
    struct proposal proposal;
    struct publisher_waits waits;
    struct pool_job job;
    struct catalog_warehouse_change wanted;
    struct catalog_webhook webhook;
    struct str secret_told; /* a webhook's new secret, for the answer */
    struct str sealed;      /* the secrets of a pipeline, or the filter of an erasure */
    struct event_wait news;
    uint64_t wait_ms; /* a change that found nothing to do is tried again for so long */
    uint32_t tries;
    uint32_t clearing; /* a warehouse whose drop waits until its dropped objects are removed */
    void *flow;        /* the state of a route that leads its call by itself */
    struct manage_returning *returning; /* of a restore that needs kept files of Hive tables */
    struct commit_check *files_check;   /* of a change that makes a snapshot current */
    struct catalog_commit maintained;   /* the table of a task that has ended; may have no name */
    struct buf answer;
    struct str content_type; /* of the answer; JSON unless the handler changes it */
    int http;
    uint64_t session;
    struct diag diag;
    status result;
};

/* manage_returning.c: an undrop that needs kept files of Hive tables is evaluated twice, and they
 * are copied in between. Core thread: these two surround the restores of a request. The end fails
 * if files must be copied first, so that nothing changes yet. */
status manage__returning_begin(struct manage_call *call, struct catalog_context *context,
                               const struct catalog_warehouse *warehouse);
status manage__returning_end(struct manage_call *call, struct catalog_context *context);
/* Loop thread, after the first evaluation. True: it goes on with the call, and ends it with
 * `respond`. */
bool manage__returning_continue(struct manage_call *call, manage_respond *respond);

/* manage_route.c: whether a path belongs to the management API. */
bool manage__is_path(struct str path);
/* Reads route, names and query of the exchange. */
status manage__parse(struct manage_call *call);

/* manage_id.c: ids of answers, as UUIDs: 00000001-0000-8000-8000-00000000002a. */
enum { MANAGE_ID_SIZE = 37 };
void manage__id(uint32_t warehouse, uint64_t object, char out[MANAGE_ID_SIZE]);
/* False: the text is not such an id. */
bool manage__id_parse(struct str text, uint32_t *out_warehouse, uint64_t *out_object);
/* The warehouse of the path, by name or id. NO_SUCH_WAREHOUSE. */
status manage__warehouse(struct manage_call *call, struct kv_reader *view, struct arena *arena,
                         struct catalog_warehouse *out);

/* manage_check.c: checks the privileges of the caller by the route's rule. */
status manage__authorize(struct manage_call *call, struct access_context *access);
/* As access_as_owner, with the owner and a refusal in the audit record. */
status manage__as_owner(struct manage_call *call, const struct jobs_owner *owner,
                        access_check *check, const void *user);
/* Checks a privilege on the warehouse of the path, or on a namespace or table in it. */
status manage__need(struct manage_call *call, enum access_kind kind,
                    const struct catalog_ident *ident, uint32_t set);

/* manage_rights.c: whose jobs, tasks and workers are. All names in results are stored ones. */
/* The name in the path, as it is stored for the caller's tenant. */
status manage__stored_name(struct manage_call *call, struct jobs_context *context, struct str *out);
/* The job or the task that the path names. NOT_FOUND also if the caller may not see it. */
status manage__find_job(struct manage_call *call, struct jobs_context *context,
                        struct jobs_definition *out);
status manage__find_task(struct manage_call *call, struct jobs_context *context, uint64_t id,
                         struct jobs_task *out);
/* Checks what a client defines, makes the client its owner, and gives it the stored names. */
status manage__adopt_job(struct manage_call *call, struct jobs_context *context,
                         struct jobs_definition *definition);
status manage__adopt_work(struct manage_call *call, struct jobs_context *context,
                          struct jobs_work *work);
status manage__adopt_worker(struct manage_call *call, struct jobs_context *context,
                            struct jobs_worker *worker);
/* Whether the caller may pause or drop the job. */
status manage__check_keeper(struct manage_call *call, const struct jobs_definition *definition);
/* Whether the caller and the owner may have the job, or the work, done. */
status manage__check_job(struct manage_call *call, const struct jobs_definition *definition);
status manage__check_work(struct manage_call *call, const struct jobs_work *work);
/* The stored name of the worker in the path. */
status manage__worker_name(struct manage_call *call, struct jobs_context *context, struct str *out);

/* manage_warehouse.c */
typedef void manage_warehouse_fn(struct json_writer *w, const struct catalog_warehouse *warehouse);
/* Answers {name: [every warehouse as `row` writes it]}. */
status manage__warehouses(struct manage_call *call, const char *name, manage_warehouse_fn *row);

/* manage_borrowers.c */
/* Whether the caller may see the names of a warehouse's tables. */
status manage__may_name(struct manage_call *call, struct catalog_context *context,
                        uint32_t warehouse, bool *out);
/* manage_storage.c: merges the profile of a request into the present one (NULL: none), separates
 * and seals its secrets, and stores it in call->wanted. */
status manage__storage(struct manage_call *call, const struct catalog_warehouse *present,
                       struct str location);
/* A new location with the old profile must not lend the node's identity to another place. */
status manage__check_move(struct manage_call *call, const struct catalog_warehouse *present,
                          struct str location);
/* manage_logs.c: stores the log lines of a task that a request has; `said` NULL: none. FENCED,
 * NOT_FOUND. */
status manage__say(struct jobs_context *context, uint64_t task, uint64_t fence,
                   const struct json *said);
/* The same for many tasks. Skips those that the worker does not have any more. */
status manage__say_all(struct jobs_context *context, const struct json *logs);
/* Writes the log lines of a task as an answer. */
status manage__write_said(struct jobs_context *context, uint64_t task, struct buf *out);
/* manage_erasure_report.c */
struct erasure;
/* The erasure that the path names. NOT_FOUND also if the caller may not see it. */
status manage__find_erasure(struct manage_call *call, struct catalog_context *context,
                            struct erasure *out);
/* Writes the members of the object Erasure. */
void manage__write_erasure(const struct erasure *erasure, struct json_writer *w);
/* Appends a struct str for each reason to doubt the filter of a plan with these items. */
status manage__erasure_warnings(struct catalog_context *context, const struct buf *items,
                                struct buf *out);
/* manage_pipeline.c */
/* Whether the definition in the body names an address that is plainly not public. */
bool manage__pipeline_is_private(const struct manage_call *call);

/* The handlers. Several routes may have the same one, which is then declared several times. */
typedef status manage_READ(struct manage_call *call);
typedef manage_READ manage_READ_LOCAL, manage_CHECK, manage_CHECK_ON_LEADER, manage_ACCESS;
typedef status manage_CATALOG(struct manage_call *call, struct catalog_context *context);
typedef status manage_JOBS(struct manage_call *call, struct jobs_context *context);
typedef status manage_PIPELINES(struct manage_call *call, struct pipelines_context *context);
typedef void manage_FLOW(struct manage_call *call, manage_respond *respond);
#define ROUTE(api, method, path, rule, kind, handler) manage_##kind handler;
#define PREPARED_ROUTE(api, method, path, rule, kind, handler, prepare)                            \
    manage_##kind handler;                                                                         \
    manage_READ prepare;
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wredundant-decls"
#include "server/api/manage/routes.def"
#pragma GCC diagnostic pop

/* manage_check.c: for a route whose rule demands `own`, and that takes below-window=true. */
void manage__take_below_window(struct manage_call *call, struct catalog_context *context);

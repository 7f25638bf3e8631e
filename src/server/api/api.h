/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * api.h - the APIs over a node, Iceberg's REST and etcd's gRPC: one handler for the HTTP server.
 */
#include "io/catalog/body_cache.h"
#include "io/net/http/http.h"
#include "io/net/pool.h"
#include "io/net/seal.h"
#include "replica/node/node.h"
#include "server/api/admin/hot_tables.h"
#include "server/api/checking.h"
#include "server/api/etcd/etcd.h"
#include "server/api/events.h"
#include "server/api/hive/hive.h"
#include "server/background/publish/publisher.h"
#include "server/conditions/board.h"
#include "state/catalog/catalog.h"

#include <pthread.h>
#include <stdatomic.h>

struct debug;
struct vend;
struct rebases;
struct stagings;

struct api {
    struct node *node;
    struct board *board; /* the conditions */
    struct publisher *publisher;
    struct stores *stores;
    struct gate *gate;        /* for every deletion of a file */
    struct pool *pool;        /* for work that blocks or takes long */
    struct pool *commit_pool; /* for commits that wait for their files, so that many can at once */
    struct stage *stage;
    struct body_cache *bodies;
    struct hive_leftovers *hive_leftovers;
    struct event_waits *waits;       /* readers of the change feed */
    struct vend *vend;               /* credentials for clients, cached */
    struct maintenance *maintenance; /* gets a note of each commit; may be NULL */
    struct reads *reads;             /* for the readers of tables */
    struct loads *loads;             /* for the meters */
    struct offload *offload;         /* work on files that may be large */
    struct rebases *rebases;         /* appends that lost a race */
    struct stagings *stagings;       /* Delta tables that Spark is about to create */
    struct event_waits *held;        /* commits to tables whose old files are being deleted */
    const struct catalog_options *options;
    struct env *env;
    struct str data_dir;
    const struct seal_keys *keys; /* for the secrets of warehouses */
    struct str warehouse_root;    /* file:// warehouses that are made over HTTP must be below it */
    struct log *log;
    struct metrics *metrics;
    const atomic_bool *started;   /* the configured warehouses exist, as far as this node knows */
    bool verify_metadata_files;   /* a load is answered 404 if its metadata file does not exist */
    struct debug *debug;          /* this and the next are set by debug_open */
    pthread_mutex_t metrics_lock; /* see admin_write_metrics */
    struct checking checking;
    struct etcd etcd;
    struct hive hive;
    struct hot_tables hot_tables;
    uint32_t route_labels[CATALOG_OP_COUNT];
    uint32_t operation_labels[CATALOG_OP_COUNT];
};

/* An http_handler; `context` is a struct api that outlives the server. */
void api_handle(void *context, struct http_exchange *exchange);
/* Whether the handler gets the request before its body, which may have no end. */
bool api_streams_body(void *context, const struct http_exchange *exchange);
/* Whether a client may send the request before it has an identity. */
bool api_is_login(const struct http_exchange *exchange);

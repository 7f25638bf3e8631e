/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * server_internal.h - what the files server*.c share.
 */
#include "server/api/admin/admin.h"
#include "server/api/admin/sharing.h"
#include "server/api/authenticate.h"
#include "server/api/hive/listeners.h"
#include "server/api/origin.h"
#include "server/api/server.h"
#include "server/background/stage/stage.h"

enum { SERVER_ADDRESS_SIZE = 256 };

struct server {
    const struct server_config *config;
    struct env *env;
    struct board *board;
    struct log *log; /* the board's */
    struct sharing sharing;
    struct metrics *metrics;
    struct tracer *tracer; /* NULL: no traces */
    struct node *node;
    struct stores *stores;
    struct gate *gate;
    struct publisher *publisher;
    struct webhook_sender *webhook_sender;
    struct history_keeper *history_keeper;
    struct erasure_keeper *erasure_keeper;
    struct drop_queue *drop_queue;
    struct scheduler *scheduler;
    struct maintenance *maintenance;
    struct loads *loads;
    struct reads *reads;
    struct meter *meter;
    struct foreign_watch *foreign_watch;
    struct pool *pool;
    struct stage stage;
    struct body_cache *bodies;
    struct catalog_options catalog;
    struct seal_keys keys;
    struct arena texts; /* texts that live as long as the server */
    struct api api;
    struct admin admin;
    struct origin_guard api_guard;
    struct origin_guard plain_guard; /* for clients without TLS, beside a port with TLS */
    struct origin_guard admin_guard;
    struct origin_guard probes_guard;
    struct origin_guard plain_probes_guard;
    struct hive_listeners hive_listeners;
    struct authenticator api_authenticator;
    struct authenticator plain_authenticator;
    struct authenticator admin_authenticator;
    struct authenticator probes_authenticator;
    struct rate_limit *rate;
    struct rate_limit *tenant_rate;
    struct tls_context *tls;
    struct http_server *http;
    struct http_server *admin_http;
    struct forward_server *forwarding;
    pthread_mutex_t forwarding_lock; /* for the pointer: requests may arrive during the close */
    char api_address[SERVER_ADDRESS_SIZE];
    pthread_t warehouses_thread;
    pthread_mutex_t pause_lock; /* for that thread */
    pthread_cond_t pause_wake;
    bool has_warehouses_thread;
    atomic_bool started;
    atomic_bool draining;
    uint64_t retired_ns;
    char waits_for[sizeof(((struct node_status *)0)->waits_for)];
    uint64_t waits_since_ns; /* 0: it has been logged */
    /* A client that asks /readyz again and again is a load balancer. It must notice that this node
     * stops. */
    _Atomic uint64_t asked_first_ns;
    _Atomic uint32_t asked_count; /* since then */
    _Atomic uint64_t asked_last_ns;
};

/* --- server_config.c --- */

bool server__is_clustered(const struct server_config *config);
/* Whether `listen` and the admin port use TLS. */
bool server__has_tls(const struct server_config *config);
/* `options` borrows from `config` and `api_address`. */
void server__fill_peers(const struct server_config *config, char api_address[SERVER_ADDRESS_SIZE],
                        struct node_options *options);

/* --- server_warehouses.c --- */

/* A path as an absolute file:// location; data == NULL: it could not be made. */
struct str server__location_of_path(const char *path, struct arena *arena);
struct scheduler_folders;
/* The locations of --warehouse and --warehouse-root. They live as long as the server. */
status server__shared_folders(struct server *server, struct diag *diag,
                              const struct scheduler_folders **out);
/* For a single node: makes the configured warehouses, and opens the storage of all. */
status server__open_warehouses(struct server *server, struct diag *diag);
/* For a member: a thread that ends when they exist, and sets `started`. `argument` is the
 * server. */
void *server__await_warehouses(void *argument);
void server__pause_a_moment(struct server *server);

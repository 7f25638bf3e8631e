/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server.c - assembly: opens the parts of `tarn serve` in order and closes them in reverse.
 *
 * The order matters when closing: first no new requests (drain), then the background writers, then
 * the node. So a running request always has all parts that it needs.
 */
#include "server/api/server.h"

#include "base/hex.h"
#include "io/env/thread.h"
#include "io/env/wake.h"
#include "io/net/digest.h"
#include "io/net/log_sink.h"
#include "io/net/process_metrics.h"
#include "io/net/tracing/tracer.h"
#include "replica/node/proposal.h"
#include "server/api/console/console.h"
#include "server/api/debug/debug.h"
#include "server/api/forward_server.h"
#include "server/api/rest/rebase.h"
#include "server/api/rest/vend.h"
#include "server/api/server_internal.h"
#include "server/api/unity/stagings.h"
#include "server/background/erasure_keeper.h"
#include "server/background/foreign/watch.h"
#include "server/background/history_keeper.h"
#include "server/background/maintenance.h"
#include "server/background/meter/meter.h"
#include "server/background/meter/reads.h"
#include "server/background/removal/drop_queue.h"
#include "server/background/removal/gate.h"
#include "server/background/removal/hive_leftovers.h"
#include "server/background/scheduler/scheduler.h"
#include "server/background/webhooks/webhook_sender.h"
#include "state/jobs/jobs.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

/* Most of the threads are reserves for stores that hang (io/net/pool.h): a warehouse gets 4. */
enum { POOL_THREADS = 32, POOL_QUEUE_MAX = 1024 };
/* A warehouse gets 64 of these, and 4 of them at a time may read large manifests. */
enum { COMMIT_THREADS = 512, COMMIT_QUEUE_MAX = 8192, LARGE_COMMITS_MAX = 4 };
enum { ADMIN_CONNECTIONS_MIN = 24, ADMIN_CONNECTIONS_MAX = 256, RESIGN_NS = 1000000000 };
static const uint64_t ASKED_GAP_NS = UINT64_C(60000000000); /* load balancers ask more often */
static const uint64_t WAITS_TOLD_AFTER_NS = UINT64_C(3000000000);
static const uint64_t ASKED_FOR_NS = UINT64_C(1000000000);
enum { ASKED_TIMES = 4 };
static const struct event_waits_limits news_limits = {.look_ms = 50, .waits_max = 256};
static const struct event_waits_limits held_limits = {.look_ms = 10, .waits_max = SIZE_MAX};
enum { WORKERS_ARENA_BYTES = 64 << 20 };

/* --- opening --- */

static status open_metrics(struct server *server, struct diag *diag)
{
    TRY(metrics_create(diag, &server->metrics));
    for (int op = 0; op < CATALOG_OP_COUNT; op++) {
        enum catalog_op operation = (enum catalog_op)op;
        struct str path = str_from(catalog_op_path(operation));
        struct str name = str_from(catalog_op_name(operation));
        server->api.route_labels[op] = metrics_label(server->metrics, LABEL_HTTP_ROUTE, path);
        server->api.operation_labels[op] = metrics_label(server->metrics, LABEL_OPERATION, name);
    }
    metrics_on_write(server->metrics, process_metrics_refresh, NULL);
    if (server->config->log_sink != NULL)
        metrics_on_write(server->metrics, log_sink_refresh, server->config->log_sink);
    metric_set(server->metrics, METRIC_DISK_RESERVE, metric_labels(0, 0, 0),
               (int64_t)server->config->node.disk_reserve_bytes);
    return OK;
}

/* The host names that a port accepts besides this machine's own; NULL: any. With TLS a browser
 * checks the name by the certificate. */
static const char *hosts_of(const struct server_config *config, const char *listen_host,
                            bool with_tls)
{
    bool is_local = server_is_loopback(listen_host) && !config->insecure && !with_tls;
    if (config->allowed_hosts != NULL)
        return config->allowed_hosts;
    return is_local ? "" : NULL;
}

/* A request of the admin port, on its only thread. Only requests for /readyz after the start count:
 * scripts that wait for the start ask earlier, and are no load balancers. */
static void on_admin(void *context, struct http_exchange *exchange)
{
    struct server *server = context;
    uint64_t now_ns = server->env->ops->monotonic_ns(server->env);
    if (str_is(exchange->path, "/readyz") && atomic_load(&server->started)) {
        if (now_ns - atomic_load(&server->asked_last_ns) > ASKED_GAP_NS) {
            atomic_store(&server->asked_first_ns, now_ns);
            atomic_store(&server->asked_count, 0);
        }
        atomic_fetch_add(&server->asked_count, 1);
        atomic_store(&server->asked_last_ns, now_ns);
    }
    admin_handle(&server->admin, exchange);
}

static bool has_balancer(struct server *server)
{
    uint64_t last_ns = atomic_load(&server->asked_last_ns);
    return atomic_load(&server->asked_count) >= ASKED_TIMES &&
           last_ns - atomic_load(&server->asked_first_ns) >= ASKED_FOR_NS &&
           server->retired_ns - u64_min(last_ns, server->retired_ns) <= ASKED_GAP_NS;
}

static void refresh_expiry(struct metrics *metrics, void *tls)
{
    metric_set(metrics, METRIC_TLS_CERT_EXPIRY, metric_labels(TLS_API, 0, 0),
               tls_context_expiry_s(tls));
}

static status open_tls(struct server *server, struct diag *diag)
{
    if (server->config->tls.cert == NULL)
        return OK;
    TRY(tls_context_open(&server->config->tls, TLS_API, server->log, diag, &server->tls));
    metrics_on_write(server->metrics, refresh_expiry, server->tls);
    return OK;
}

/* With --auth a certificate is one way among others to prove an identity. */
static bool demands_certificate(const struct server_config *config)
{
    return config->tls.ca != NULL && !config->auth;
}

static void on_probe(void *context, struct http_exchange *exchange)
{
    struct diag diag = {.count = 0};
    if (etcd_is_probe(exchange)) {
        etcd_probe(context, exchange);
        return;
    }
    status none = FAIL(&diag, NOT_FOUND, "this port has only /health /livez /readyz /metrics");
    http_respond_status(exchange, none.code, &diag);
}

/* Without TLS clients are on the loopback, unless the network is trusted. */
static void init_other_guards(struct server *server)
{
    const struct server_config *config = server->config;
    server->plain_authenticator = server->api_authenticator;
    server->plain_authenticator.needs_certificate = false;
    server->plain_guard = (struct origin_guard){.handler = authenticate_handle,
                                                .context = &server->plain_authenticator,
                                                .hosts = hosts_of(config, "localhost", false)};
    server->probes_authenticator =
        (struct authenticator){.checking = &server->api.checking,
                               .needs_certificate = demands_certificate(config),
                               .handler = on_probe,
                               .context = &server->api.etcd,
                               .is_login = etcd_is_probe};
    server->probes_guard = (struct origin_guard){.handler = authenticate_handle,
                                                 .context = &server->probes_authenticator};
    server->plain_probes_guard =
        (struct origin_guard){.handler = on_probe, .context = &server->api.etcd};
}

/* A request passes the guard against web pages, then the authenticator. */
static status init_guards(struct server *server, struct diag *diag)
{
    const struct server_config *config = server->config;
    unsigned char secret[32];
    server->env->ops->random(server->env, secret, sizeof(secret));
    struct str token = hex_encode(&server->texts, secret, sizeof(secret));
    if (token.data == NULL)
        return NO_MEMORY(diag);
    uint64_t seed = 0;
    server->env->ops->random(server->env, &seed, sizeof(seed));
    if (config->rate_max > 0)
        TRY(rate_limit_open(config->rate_max, seed, diag, &server->rate));
    if (config->tenant_rate_max > 0)
        TRY(rate_limit_open(config->tenant_rate_max, seed, diag, &server->tenant_rate));
    const struct authenticator both = {.checking = &server->api.checking,
                                       .needs_certificate =
                                           server__has_tls(config) && demands_certificate(config),
                                       .certificates_name_users = config->certificates_name_users,
                                       .is_demanded = config->auth};
    server->api_authenticator = server->admin_authenticator = both;
    server->api_authenticator.handler = api_handle;
    server->api_authenticator.context = &server->api;
    server->api_authenticator.is_login = api_is_login;
    server->api_authenticator.rate = server->rate;
    server->api_authenticator.tenant_rate = server->tenant_rate;
    server->api_authenticator.worker_token = token;
    server->admin_authenticator.handler = on_admin;
    server->admin_authenticator.context = server;
    server->admin_authenticator.is_probe = admin_is_probe;
    server->admin_authenticator.is_login = console_is_login;
    server->api_guard = (struct origin_guard){
        .handler = authenticate_handle,
        .context = &server->api_authenticator,
        .hosts = hosts_of(config, config->listen_host, server__has_tls(config))};
    server->admin_guard = (struct origin_guard){
        .handler = authenticate_handle,
        .context = &server->admin_authenticator,
        .is_open = admin_is_probe,
        .hosts = hosts_of(config, config->admin_host, server__has_tls(config))};
    init_other_guards(server);
    return OK;
}

static size_t list_listeners(struct server *server, const struct server_addresses *addresses,
                             struct origin_guard *with_tls, struct origin_guard *plain,
                             struct http_listener *out)
{
    for (size_t i = 0; i < addresses->count; i++) {
        const struct server_address *address = &addresses->items[i];
        ASSERT(!address->has_tls || server->tls != NULL);
        out[i] = address->has_tls
                     ? (struct http_listener){address->host, address->port, server->tls, with_tls}
                     : (struct http_listener){address->host, address->port, NULL, plain};
    }
    return addresses->count;
}

/* File descriptors are reserved for the few connections of probes and scrapes
 * (io/net/http/http_server.c). Browsers at the console need more, or they could lock probes out.
 * The port takes more if the API's connections leave descriptors for them. */
static uint32_t admin_connections(uint32_t api_connections)
{
    struct rlimit limit = {.rlim_max = 0};
    (void)getrlimit(RLIMIT_NOFILE, &limit);
    bool has_room =
        u64_min(limit.rlim_max, 1 << 16) >= (uint64_t)api_connections + 4 * ADMIN_CONNECTIONS_MAX;
    return (uint32_t)u64_min(api_connections,
                             has_room ? ADMIN_CONNECTIONS_MAX : ADMIN_CONNECTIONS_MIN);
}

static status open_http(struct server *server, struct diag *diag)
{
    const struct server_config *config = server->config;
    struct tls_context *tls = server__has_tls(config) ? server->tls : NULL;
    struct http_listener also[HTTP_LISTENERS_MAX];
    struct http_listener probes[HTTP_LISTENERS_MAX];
    struct http_server_config api = {.host = config->listen_host,
                                     .port = config->listen_port,
                                     .threads = config->http_threads,
                                     .limits = config->limits,
                                     .tls = tls,
                                     .others = also,
                                     .streams_body = api_streams_body,
                                     .tracer = server->tracer};
    struct http_server_config admin = {.host = config->admin_host,
                                       .port = config->admin_port,
                                       .threads = 1,
                                       .limits = config->limits,
                                       .tls = tls,
                                       .others = probes};
    api.other_count = list_listeners(server, &config->also_listen, &server->api_guard,
                                     &server->plain_guard, also);
    if (config->hive.host != NULL)
        api.other_count += hive_listeners_make(&server->hive_listeners, &server->api.hive, tls,
                                               tls != NULL ? &server->api_authenticator : NULL,
                                               server_may_listen(config, config->hive.host, false)
                                                   ? &server->plain_authenticator
                                                   : NULL,
                                               also + api.other_count);
    admin.other_count = list_listeners(server, &config->probes, &server->probes_guard,
                                       &server->plain_probes_guard, probes);
    admin.limits.connections_max = admin_connections(config->limits.connections_max);
    status result = http_server_open(&admin, origin_handle, &server->admin_guard, server->log, NULL,
                                     diag, &server->admin_http);
    const char *flag = config->probes.count == 0 ? "--admin" : "--listen-metrics-urls";
    if (is_ok(result)) {
        flag = config->hive.host == NULL ? "--listen" : "--listen or --hive";
        result = http_server_open(&api, origin_handle, &server->api_guard, server->log,
                                  server->metrics, diag, &server->http);
    }
    if (result.code == STATUS_IO)
        (void)FAIL(diag, IO,
                   "choose another address with %s, or stop the process that has it (ss -ltnp)",
                   flag);
    return result;
}

/* Sets the info metrics, which name the measured node. */
static void name_node(struct server *server)
{
    struct node_status node;
    char id[24];
    node_status(server->node, &node);
    (void)snprintf(id, sizeof(id), "%016" PRIx64, node.node_id);
    uint32_t version = metrics_label(server->metrics, LABEL_VERSION, STR(TARN_VERSION));
    uint32_t cluster = metrics_label(server->metrics, LABEL_CLUSTER, str_from(node.cluster_id));
    uint32_t name = metrics_label(server->metrics, LABEL_NODE, str_from(id));
    uint32_t commit = metrics_label(server->metrics, LABEL_COMMIT, STR("unknown"));
    metric_set(server->metrics, METRIC_BUILD_INFO, metric_labels(version, commit, 0), 1);
    metric_set(server->metrics, METRIC_NODE_INFO, metric_labels(cluster, name, 0), 1);
}

/* While the server is opening or closing, it carries out nothing: the sender looks for another
 * leader. */
static status on_forwarded(void *context, struct node *node, uint64_t from, uint64_t id,
                           uint64_t deadline_ns, struct str bytes)
{
    struct server *server = context;
    status result = {STATUS_NOT_LEADER};
    if (sharing_answer(server->board, node, from, id, bytes) ||
        loads_hear(server->loads, node, from, id, bytes) ||
        reads_hear(server->reads, node, from, id, bytes))
        return OK;
    pthread_mutex_lock(&server->forwarding_lock);
    if (server->forwarding != NULL)
        result = forward_serve(server->forwarding, node, from, id, deadline_ns, bytes);
    pthread_mutex_unlock(&server->forwarding_lock);
    return result;
}

static status open_admin(struct server *server, struct diag *diag)
{
    server->admin = (struct admin){.api = &server->api,
                                   .metrics = server->metrics,
                                   .sharing = &server->sharing,
                                   .started = &server->started,
                                   .draining = &server->draining};
    metrics_on_write(server->metrics, admin_refresh, &server->api);
    name_node(server);
    TRY(debug_open(&server->admin, server->config, diag, &server->admin.debug));
    server->admin.previewer = server->config->previewer;
    return console_open(&server->admin, api_handle, diag, &server->admin.console);
}

static status open_forwarding(struct server *server, struct diag *diag)
{
    struct forward_server *forwarding;
    TRY(forward_server_open(
        (struct forward_handler){authenticate_forwarded, &server->api_authenticator},
        (struct forward_handler){authenticate_forwarded, &server->admin_authenticator},
        server->tracer, server->metrics, diag, &forwarding));
    pthread_mutex_lock(&server->forwarding_lock);
    server->forwarding = forwarding;
    pthread_mutex_unlock(&server->forwarding_lock);
    return OK;
}

static void close_forwarding(struct server *server)
{
    pthread_mutex_lock(&server->forwarding_lock);
    struct forward_server *forwarding = server->forwarding;
    server->forwarding = NULL;
    pthread_mutex_unlock(&server->forwarding_lock);
    forward_server_close(forwarding);
}

/* --- secrets --- */

/* In a cluster every node needs the same keys, so none makes its own. */
static status open_keys(struct server *server, struct diag *diag)
{
    const struct server_config *config = server->config;
    if (config->secrets_key_file != NULL)
        return seal_keys_read(server->env, config->secrets_key_file, diag, &server->keys);
    struct str path = arena_printf(&server->texts, "%s/secrets.key", config->data_dir);
    if (path.data == NULL)
        return FAIL(diag, NOMEM, "could not open the key of secrets");
    return server__is_clustered(config)
               ? OK
               : seal_keys_read_or_make(server->env, path.data, diag, &server->keys);
}

/* After open_checking, which sets the options of the audit log. */
static status open_scheduler(struct server *server, struct diag *diag)
{
    const struct server_config *config = server->config;
    const struct scheduler_folders *shared = NULL;
    if (server_peer_listen(config) != NULL)
        TRY(server__shared_folders(server, diag, &shared));
    return scheduler_open(server->env, server->node, server->stores, server->api.offload,
                          server->gate, server->loads, &server->catalog,
                          &server->api.checking.audit, shared, server->log, server->metrics, diag,
                          &server->scheduler);
}

/* A full disk must not keep the node from starting: `tarn auth init` can write the token too. */
static status open_checking(struct server *server, struct diag *diag)
{
    struct checking *checking = &server->api.checking;
    struct str path = arena_printf(&server->texts, "%s/bootstrap.token", server->config->data_dir);
    if (path.data == NULL)
        return FAIL(diag, NOMEM, "no memory for the path of bootstrap.token");
    checking->node = server->node;
    checking->env = server->env;
    checking->log = server->log;
    checking->metrics = server->metrics;
    checking->pool = server->pool;
    checking->options = &server->catalog;
    checking->audit = (struct audit_options){server->config->audit_max, digest_sha256};
    checking->folder_token = (struct folder_token){server->env, path.data};
    checking_tend(checking);
    if (!atomic_load(&checking->is_initialized))
        (void)is_ok(folder_token_offer(&checking->folder_token, NULL));
    return oidc_open(server->config->oidc, server->env, server->log, diag, &checking->oidc);
}

/* The folder for warehouses that are made over HTTP. */
static status find_warehouse_root(struct server *server, struct diag *diag)
{
    const struct server_config *config = server->config;
    const struct catalog_warehouse all = {.name = STR("(root)"), .location = STR("file://")};
    const char *root = config->warehouse_root;
    if (root == NULL)
        root = arena_printf(&server->texts, "%s/warehouse", config->data_dir).data;
    struct str location = server__location_of_path(root, &server->texts);
    server->api.warehouse_root = (struct str){"", 0};
    if (location.data == NULL)
        return FAIL(diag, NOMEM, "could not create the location of the warehouse root");
    /* Every name of a data folder is allowed. If it is no valid location, no such warehouse can be
     * made. */
    struct diag *told = config->warehouse_root == NULL ? NULL : diag;
    status result = catalog_location_check(&server->texts, &all, location, "The warehouse root",
                                           told, &server->api.warehouse_root);
    return config->warehouse_root == NULL ? OK : result;
}

static status open_background(struct server *server, struct diag *diag)
{
    bool starts_worker = server->config->starts_worker && !server__is_clustered(server->config);
    TRY(offload_open(&(struct offload_config){server->env, server->node, server->stores,
                                              server->bodies, &server->catalog, server->log,
                                              server->config->leader_files_max, starts_worker},
                     diag, &server->api.offload));
    TRY(gate_open(&(struct ownership_config){server->env, server->node, server->stores,
                                             &server->catalog, server->log,
                                             server->config->data_dir},
                  diag, &server->gate));
    TRY(publisher_open(server->env, server->node, server->stores, server->gate, &server->catalog,
                       server->log, server->metrics, diag, &server->publisher));
    publisher_share(server->publisher, server->bodies);
    TRY(drop_queue_open(server->env, server->node, server->stores, server->gate,
                        server->api.offload, &server->catalog, server->log, diag,
                        &server->drop_queue));
    drop_queue_limit(server->drop_queue, server->config->purge_rate);
    TRY(hive_leftovers_open(server->env, server->node, server->stores, server->gate,
                            server->api.offload, &server->catalog, server->log, diag,
                            &server->api.hive_leftovers));
    TRY(webhook_sender_open(server->env, server->node, &server->catalog, &server->keys, server->log,
                            server->metrics, diag, &server->webhook_sender));
    TRY(history_keeper_open(server->env, server->node, &server->catalog, server->log, diag,
                            &server->history_keeper));
    TRY(erasure_keeper_open(
        &(struct erasure_keeper_config){server->env, server->node, &server->catalog,
                                        &server->api.checking.audit, server->log},
        diag, &server->erasure_keeper));
    TRY(reads_start(server->reads,
                    &(struct reads_config){server->env, server->node, &server->catalog,
                                           &server->api.checking.audit, server->log,
                                           server->config->readers_every_ms},
                    diag));
    TRY(foreign_watch_open(server->env, server->node, server->stores, &server->catalog, diag,
                           &server->foreign_watch));
    TRY(meter_open(&(struct meter_config){server->env, server->node, server->api.offload,
                                          server->loads, &server->catalog, server->log,
                                          server->config->meter_every_ms},
                   diag, &server->meter));
    if (!server->config->maintenance_off)
        TRY(maintenance_open(server->env, server->node, &server->catalog, server->log, diag,
                             &server->maintenance));
    return OK;
}

static status fill_api(struct server *server, struct diag *diag)
{
    server->api.board = server->board;
    server->api.loads = server->loads;
    server->api.reads = server->reads;
    server->api.keys = &server->keys;
    server->api.maintenance = server->maintenance;
    server->api.node = server->node;
    server->api.publisher = server->publisher;
    server->api.stores = server->stores;
    server->api.gate = server->gate;
    server->api.pool = server->pool;
    server->stage = (struct stage){server->node, server->stores, server->log};
    stage_init(&server->stage, LARGE_COMMITS_MAX);
    server->api.stage = &server->stage;
    server->api.bodies = server->bodies;
    TRY(event_waits_open(server->env, server->node, &news_limits, diag, &server->api.waits));
    TRY(event_waits_open(server->env, server->node, &held_limits, diag, &server->api.held));
    TRY(vend_open(diag, &server->api.vend));
    server->api.options = &server->catalog;
    server->api.env = server->env;
    server->api.data_dir = str_from(server->config->data_dir);
    server->api.started = &server->started;
    server->api.log = server->log;
    server->api.metrics = server->metrics;
    return OK;
}

static status open_stores(struct server *server, struct diag *diag)
{
    const struct server_config *config = server->config;
    struct buf lent;
    /* The operator has chosen the locations of the warehouses in the settings, too. */
    buf_init(&lent, &server->texts, SIZE_MAX);
    buf_str(&lent, str_from(config->cloud.lent_to == NULL ? "" : config->cloud.lent_to));
    for (size_t i = 0; i < config->warehouse_count; i++)
        if (config->warehouses[i].location != NULL)
            buf_printf(&lent, ";%s", config->warehouses[i].location);
    buf_byte(&lent, '\0');
    TRY(buf_finish(&lent, "the locations for the node's identity", diag));
    TRY(stores_create(diag, &server->stores));
    stores_use_keys(server->stores, &server->keys);
    stores_lend_identity(server->stores, lent.data);
    stores_measure(server->stores, &(struct object_measures){server->metrics, server->tracer});
    return cloud_renewal_start(server->log, diag);
}

static status open_parts(struct server *server, struct diag *diag)
{
    const struct server_config *config = server->config;
    struct node_options options = config->node;
    server->log = board_log(server->board);
    TRY(server_config_check(config, diag));
    options.data_dir = str_from(config->data_dir);
    /* A message must have room for the largest request of a client, and for its answer. */
    options.message_bytes_max =
        u64_max(config->limits.body_bytes_max, FORWARDED_BYTES_MAX) + NODE_ENVELOPE_BYTES;
    server__fill_peers(config, server->api_address, &options);
    options.forwarded = on_forwarded;
    options.forwarded_context = server;
    /* With one loop thread all clients would wait, and tasks could not gather to share a write. */
    options.run_single_task_inline = config->http_threads > 1;
    server->catalog =
        (struct catalog_options){.default_warehouse = str_from(config->default_warehouse),
                                 .idempotency_lifetime_ms = config->idempotency_lifetime_ms,
                                 .page_size_max = config->page_size_max,
                                 .events_max = config->events_max,
                                 .events_age_ms = config->events_age_ms,
                                 .undrop_ms = config->undrop_ms};
    TRY(open_metrics(server, diag));
    TRY(loads_create(diag, &server->loads));
    TRY(reads_create(diag, &server->reads));
    TRY(tracer_open(&(struct tracer_identity){"tarn", config->node_name}, server->log,
                    server->metrics, diag, &server->tracer));
    options.tracer = server->tracer;
    TRY(node_open(server->env, &options, server->log, server->metrics, diag, &server->node));
    TRY(open_keys(server, diag));
    TRY(find_warehouse_root(server, diag));
    TRY(open_stores(server, diag));
    if (!server__is_clustered(config))
        TRY(server__open_warehouses(server, diag));
    TRY(body_cache_create(config->body_cache_bytes, diag, &server->bodies));
    TRY(pool_open(POOL_THREADS, POOL_QUEUE_MAX, diag, &server->pool));
    TRY(pool_open(COMMIT_THREADS, COMMIT_QUEUE_MAX, diag, &server->api.commit_pool));
    TRY(open_background(server, diag));
    TRY(fill_api(server, diag));
    TRY(rebases_open(&server->api, diag, &server->api.rebases));
    TRY(stagings_open(diag, &server->api.stagings));
    TRY(open_checking(server, diag));
    TRY(open_scheduler(server, diag));
    TRY(etcd_open(&server->api.etcd, &server->api.checking, &config->etcd, diag));
    TRY(hive_open(&server->api.hive, &config->hive, diag));
    server->api.verify_metadata_files = config->verify_metadata_files;
    TRY(init_guards(server, diag));
    TRY(open_tls(server, diag));
    TRY(open_admin(server, diag));
    TRY(open_forwarding(server, diag));
    return open_http(server, diag);
}

/* Writes under a temporary name first, so a program that waits for the file never reads half of
 * it. */
static status replace_file(struct env *env, const char *path, struct str text, struct arena *arena,
                           struct diag *diag)
{
    struct env_file *file;
    struct str temporary = arena_printf(arena, "%s.new", path);
    if (temporary.data == NULL)
        return FAIL(diag, NOMEM, "could not write %s: no memory", path);
    TRY(env->ops->file_open(env, temporary.data, ENV_OPEN_CREATE | ENV_OPEN_WRITE, diag, &file));
    status result = env->ops->file_truncate(env, file, 0, diag);
    if (is_ok(result))
        result = env->ops->file_write(env, file, 0, text.data, text.size, diag);
    env->ops->file_close(env, file);
    TRY(result);
    return env->ops->rename(env, temporary.data, path, diag);
}

static status write_address_file(const struct server *server, struct diag *diag)
{
    const struct server_config *config = server->config;
    struct arena arena;
    if (config->address_file == NULL)
        return OK;
    arena_init(&arena, allocator_heap(), 1 << 16);
    struct str text = arena_printf(
        &arena, "{\"api\":\"%s://%s:%u\",\"admin\":\"%s://%s:%u\",\"pid\":%d}\n",
        server_scheme(config), config->listen_host, server_port(server), server_scheme(config),
        config->admin_host, server_admin_port(server), (int)getpid());
    status result = text.data == NULL
                        ? NO_MEMORY(diag)
                        : replace_file(server->env, config->address_file, text, &arena, diag);
    arena_deinit(&arena);
    return result;
}

static void init_pause(struct server *server)
{
    pthread_mutex_init(&server->pause_lock, NULL);
    wake_init(&server->pause_wake);
}

status server_open(const struct server_config *config, struct env *env, struct log *log,
                   struct diag *diag, struct server **out)
{
    struct server *server = mem_zalloc(sizeof(*server));
    if (server == NULL)
        return FAIL(diag, NOMEM, "could not allocate the server");
    server->config = config;
    server->env = env;
    arena_init(&server->texts, allocator_heap(), 1 << 20);
    pthread_mutex_init(&server->forwarding_lock, NULL);
    init_pause(server);
    status result = board_open(env, log, str_from(config->node_name), diag, &server->board);
    if (is_ok(result))
        result = open_parts(server, diag);
    if (is_ok(result))
        result = write_address_file(server, diag);
    if (!is_ok(result)) {
        server_close(server);
        return result;
    }
    if (!server__is_clustered(config)) {
        atomic_store(&server->started, true);
    } else if (thread_start(&server->warehouses_thread, "warehouses", server__await_warehouses,
                            server) != 0) {
        server_close(server);
        return FAIL(diag, NOMEM, "could not start a thread");
    } else {
        server->has_warehouses_thread = true;
    }
    *out = server;
    return OK;
}

struct log *server_log(const struct server *server)
{
    return server->log;
}

uint16_t server_port(const struct server *server)
{
    return http_server_port(server->http);
}

uint16_t server_admin_port(const struct server *server)
{
    return http_server_port(server->admin_http);
}

const char *server_worker_token(const struct server *server)
{
    return server->api_authenticator.worker_token.data;
}

bool server_has_failed(const struct server *server)
{
    struct node_status node;
    node_status(server->node, &node);
    return node.has_failed;
}

bool server_has_leader(const struct server *server)
{
    struct node_status node;
    node_status(server->node, &node);
    return atomic_load(&server->started) && node.leader_id != 0 && !node.is_joining;
}

void server_tend(struct server *server)
{
    struct node_status node;
    uint64_t now_ns = server->env->ops->monotonic_ns(server->env);
    checking_tend(&server->api.checking);
    node_status(server->node, &node);
    if (strcmp(node.waits_for, server->waits_for) != 0) {
        memcpy(server->waits_for, node.waits_for, sizeof(server->waits_for));
        server->waits_since_ns = now_ns;
        return;
    }
    if (node.waits_for[0] == '\0' || server->waits_since_ns == 0 ||
        now_ns - server->waits_since_ns < WAITS_TOLD_AFTER_NS)
        return;
    server->waits_since_ns = 0;
    LOG(server->log, WARN, "cluster.waiting", "this node waits for its cluster",
        CSTR("why", node.waits_for));
}

bool server_lacks_worker(const struct server *server, struct str queue, struct str except)
{
    struct kv_snapshot *snapshot;
    struct arena arena;
    bool waits = false;
    bool is_served = false;
    if (!node_is_leader(server->node) || !is_ok(node_read(server->node, NULL, &snapshot)))
        return false;
    arena_init(&arena, allocator_heap(), WORKERS_ARENA_BYTES);
    status looked = jobs_has_ready(&snapshot->reader, &arena, queue, NULL, &waits);
    if (is_ok(looked) && waits)
        looked = jobs_is_served(&snapshot->reader, &arena, queue, except, NULL, &is_served);
    kv_snapshot_close(snapshot);
    arena_deinit(&arena);
    return is_ok(looked) && waits && !is_served;
}

void server_retire(struct server *server)
{
    if (atomic_exchange(&server->draining, true))
        return;
    server->retired_ns = server->env->ops->monotonic_ns(server->env);
    if (server->http != NULL)
        http_server_retire(server->http);
}

/* The load balancer sends requests until it has noticed that this node stops. */
static void wait_for_balancer(struct server *server)
{
    uint64_t until_ns = server->retired_ns + server->config->drain_wait_ms * UINT64_C(1000000);
    while (has_balancer(server) && server->env->ops->monotonic_ns(server->env) < until_ns &&
           !server_has_failed(server))
        server__pause_a_moment(server);
}

void server_close(struct server *server)
{
    struct diag diag = {0};
    if (server == NULL)
        return;
    server_retire(server);
    if (server->http != NULL)
        wait_for_balancer(server);
    /* Another node leads while this one finishes its requests. */
    if (server->node != NULL)
        node_resign(server->node, RESIGN_NS);
    if (server->has_warehouses_thread)
        pthread_join(server->warehouses_thread, NULL);
    event_waits_release(server->api.waits);
    if (server->http != NULL &&
        !is_ok(http_server_drain(server->http, server->config->drain_timeout_ms, &diag)))
        LOG(server->log, WARN, "drain.cut", "connections were cut at the end of the drain time",
            CSTR("why", diag_message(&diag, STATUS_CANCELLED)));
    gate_stop(server->gate);
    offload_stop(server->api.offload);
    /* Cuts connections and waits for answers, so the parts that make them must still be open. */
    http_server_close(server->http);
    http_server_close(server->admin_http);
    close_forwarding(server);
    hive_close(&server->api.hive);
    console_close(server->admin.console);
    debug_close(server->admin.debug);
    event_waits_close(server->api.waits);
    event_waits_close(server->api.held);
    rebases_close(server->api.rebases);
    meter_close(server->meter);
    maintenance_close(server->maintenance);
    foreign_watch_close(server->foreign_watch);
    scheduler_close(server->scheduler);
    hive_leftovers_close(server->api.hive_leftovers);
    reads_stop(server->reads);
    erasure_keeper_close(server->erasure_keeper);
    history_keeper_close(server->history_keeper);
    webhook_sender_close(server->webhook_sender);
    drop_queue_close(server->drop_queue);
    publisher_close(server->publisher);
    pool_close(server->api.commit_pool);
    pool_close(server->pool);
    if (server->api.stage != NULL)
        stage_deinit(server->api.stage);
    stagings_close(server->api.stagings);
    gate_close(server->gate);
    offload_close(server->api.offload);
    body_cache_destroy(server->bodies);
    vend_close(server->api.vend);
    oidc_close(server->api.checking.oidc);
    rate_limit_close(server->rate);
    rate_limit_close(server->tenant_rate);
    etcd_stop(&server->api.etcd);
    node_close(server->node);
    etcd_close(&server->api.etcd);
    cloud_renewal_stop();
    stores_destroy(server->stores);
    tls_context_close(server->tls);
    tracer_close(server->tracer);
    metrics_destroy(server->metrics);
    loads_destroy(server->loads);
    reads_destroy(server->reads);
    sharing_deinit(&server->sharing);
    board_close(server->board);
    seal_keys_forget(&server->keys);
    arena_deinit(&server->texts);
    pthread_mutex_destroy(&server->forwarding_lock);
    pthread_cond_destroy(&server->pause_wake);
    pthread_mutex_destroy(&server->pause_lock);
    mem_free(server);
}

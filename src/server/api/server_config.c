/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_config.c - the defaults of a server, and what is checked before anything is opened.
 */
#include "server/api/origin.h"
#include "server/api/server_internal.h"
#include "server/auth/oidc.h"
#include "state/kv/cluster_version.h"

#include <stdio.h>

void server_config_default(struct server_config *config)
{
    *config = (struct server_config){
        .listen_host = "127.0.0.1",
        .listen_port = 8181,
        .admin_host = "127.0.0.1",
        .admin_port = 8182,
        .http_threads = 2,
        .limits = http_limits_default(),
        .node = node_options_default(),
        .idempotency_lifetime_ms = UINT64_C(30) * 60 * 1000,
        .page_size_max = 1000,
        .events_max = 100000,
        .audit_max = 200000,
        .events_age_ms = UINT64_C(7) * 24 * 3600 * 1000,
        .undrop_ms = UINT64_C(24) * 3600 * 1000,
        .drain_wait_ms = 8000,
        .drain_timeout_ms = 20000,
        .election_timeout_ms = 300,
        .heartbeat_ms = 50,
        .body_cache_bytes = (size_t)256 << 20,
        .purge_rate = 1000,
        .meter_every_ms = 600000,
        .readers_every_ms = 10000,
        .leader_files_max = 100000,
        .etcd = {.progress_interval_ms = 600000, .watch_bytes_max = 256 << 20},
        .hive.lock_ms = 300000,
        .default_warehouse = "lake",
        .warehouses = {{"lake", NULL, PUBLISH_SYNC}},
        .warehouse_count = 1};
}

bool server_is_loopback(const char *host)
{
    return strncmp(host, "127.", 4) == 0 || strcmp(host, "::1") == 0 ||
           strcmp(host, "localhost") == 0;
}

bool server__is_clustered(const struct server_config *config)
{
    return config->node_name != NULL || config->peers != NULL || config->peer_listen != NULL;
}

bool server__has_tls(const struct server_config *config)
{
    return config->tls.cert != NULL && !config->is_tls_for_probes;
}

const char *server_scheme(const struct server_config *config)
{
    return server__has_tls(config) ? "https" : "http";
}

const char *server_peer_listen(const struct server_config *config)
{
    if (!server__is_clustered(config))
        return NULL;
    return config->peer_listen == NULL ? "127.0.0.1:8183" : config->peer_listen;
}

void server__fill_peers(const struct server_config *config, char api_address[SERVER_ADDRESS_SIZE],
                        struct node_options *options)
{
    const uint64_t ms = 1000000;
    options->election_timeout_ns = config->election_timeout_ms * ms;
    options->heartbeat_ns = config->heartbeat_ms * ms;
    options->lease_ns = config->read_lease_ms * ms;
    options->dead_after_ns = config->dead_after_ms * ms;
    options->version_floor = CLUSTER_VERSION_FLOOR;
    options->version_goal =
        config->hold_version != 0 ? config->hold_version : CLUSTER_VERSION_NEWEST;
    if (!server__is_clustered(config))
        return;
    bool is_v6 = strchr(config->listen_host, ':') != NULL;
    (void)snprintf(api_address, SERVER_ADDRESS_SIZE, "%s%s%s:%u", is_v6 ? "[" : "",
                   config->listen_host, is_v6 ? "]" : "", config->listen_port);
    options->name = str_from(config->node_name);
    options->peers = str_from(config->peers);
    options->peer_listen = str_from(server_peer_listen(config));
    options->peer_address = str_from(config->peer_address);
    options->api_address = config->listen_port == 0 ? STR("") : str_from(api_address);
    if (config->api_address != NULL)
        options->api_address = str_from(config->api_address);
    options->tls_cert = str_from(config->peer_cert);
    options->tls_key = str_from(config->peer_key);
    options->tls_ca = str_from(config->peer_ca);
    options->insecure = config->insecure;
}

static status check_tls(const struct tls_files *files, struct diag *diag)
{
    struct tls_context *context;
    if (files->cert == NULL && files->key == NULL && files->ca == NULL)
        return OK;
    if (files->cert == NULL || files->key == NULL)
        return FAIL(
            diag, INVALID,
            "TLS needs both --tls.cert and --tls.key; `tarn cert node` creates these files");
    TRY(tls_context_open(files, TLS_API, NULL, diag, &context));
    tls_context_close(context);
    return OK;
}

bool server_may_listen(const struct server_config *config, const char *host, bool with_tls)
{
    return server_is_loopback(host) || config->insecure ||
           (with_tls && (config->auth || config->tls.ca != NULL));
}

static status check_host(const struct server_config *config, const char *host, bool with_tls,
                         struct diag *diag)
{
    if (server_may_listen(config, host, with_tls))
        return OK;
    return FAIL(diag, INVALID,
                "refusing to listen on %s: with no %s; set --tls.cert and --tls.key, and --auth or "
                "--tls.client-ca; or add --insecure if the network is trusted",
                host,
                config->auth
                    ? "TLS, the network could read the tokens of clients"
                    : "authentication, everybody who reaches the port could change tables");
}

static status check_hive(const struct server_config *config, struct diag *diag)
{
    const struct hive_options *hive = &config->hive;
    if (hive->lock_ms < 1000 || hive->lock_ms > 86400000)
        return FAIL(diag, INVALID, "--hive.lock-timeout must be between 1s and 24h");
    if (hive->host == NULL)
        return hive->user == NULL && hive->warehouse == NULL
                   ? OK
                   : FAIL(diag, INVALID, "--hive.user and --hive.warehouse need --hive HOST:PORT");
    if (hive->port == 0 || config->also_listen.count + 3 > HTTP_LISTENERS_MAX)
        return FAIL(diag, INVALID, "--hive needs a port other than 0, and room for two addresses");
    if (hive->user != NULL && !server_may_listen(config, hive->host, false))
        return FAIL(diag, INVALID,
                    "refusing to listen on %s: with --hive.user, everybody who reaches the port is "
                    "that user; give each client a certificate, or add --insecure if the network "
                    "is trusted",
                    hive->host);
    return check_host(config, hive->host, server__has_tls(config), diag);
}

static status check_config(const struct server_config *config, struct diag *diag)
{
    const struct server_addresses *also = &config->also_listen;
    if (config->data_dir == NULL || config->data_dir[0] == '\0')
        return FAIL(diag, INVALID, "no data folder is given; set it with --data DIR");
    TRY(check_tls(&config->tls, diag));
    TRY(check_host(config, config->listen_host, server__has_tls(config), diag));
    TRY(check_host(config, config->admin_host, server__has_tls(config), diag));
    for (size_t i = 0; i < also->count; i++)
        TRY(check_host(config, also->items[i].host, also->items[i].has_tls, diag));
    TRY(check_hive(config, diag));
    TRY(oidc_setting_check(config->oidc, diag));
    if (config->allowed_hosts != NULL)
        TRY(origin_hosts_check(config->allowed_hosts, diag));
    if (config->warehouse_count == 0)
        return FAIL(diag, INVALID,
                    "no warehouse is configured; add one with --warehouse NAME=LOCATION");
    for (size_t i = 0; i < config->warehouse_count; i++)
        if (strcmp(config->warehouses[i].name, config->default_warehouse) == 0)
            return OK;
    return FAIL(diag, INVALID, "the default warehouse \"%s\" is not among the warehouses",
                config->default_warehouse);
}

static status check_hold(uint32_t version, struct diag *diag)
{
    if (version > CLUSTER_VERSION_NEWEST)
        return FAIL(diag, INVALID,
                    "--hold-version %u would hold nothing back: this tarn knows cluster versions "
                    "up to %d. `tarn cluster status` shows the version to hold",
                    (unsigned)version, CLUSTER_VERSION_NEWEST);
    if (version == 0 || version >= CLUSTER_VERSION_FLOOR)
        return OK;
    return FAIL(diag, INVALID,
                "--hold-version %u is too old: this tarn serves from cluster version %d on. Take a "
                "backup as your way back, then start with --hold-version %d or without it",
                (unsigned)version, CLUSTER_VERSION_FLOOR, CLUSTER_VERSION_FLOOR);
}

status server_config_check(const struct server_config *config, struct diag *diag)
{
    char api_address[SERVER_ADDRESS_SIZE];
    struct node_options options = config->node;
    TRY(check_config(config, diag));
    TRY(check_hold(config->hold_version, diag));
    TRY(cloud_settings_check(&config->cloud, diag));
    server__fill_peers(config, api_address, &options);
    return node_options_check(&options, diag);
}

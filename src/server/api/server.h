/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * server.h - `tarn serve`: a node, the publisher, the REST API on one port and the admin API on
 * another.
 */
#include "base/log.h"
#include "io/cloud/identity.h"
#include "io/env/env.h"
#include "io/net/http/http_server.h"
#include "replica/node/node.h"
#include "server/api/etcd/etcd.h"
#include "server/api/hive/hive.h"
#include "state/catalog/catalog.h"

struct server_warehouse {
    const char *name;
    const char *location; /* a path or file:// URI; NULL: DIR/warehouse/NAME */
    enum catalog_publish publish;
};

struct server_address {
    const char *host;
    uint16_t port;
    bool has_tls; /* with the server's certificates */
};
struct server_addresses {
    struct server_address items[HTTP_LISTENERS_MAX - 1];
    size_t count;
};

struct log_sink;
struct previewer;
struct recorder;

enum { SERVER_WAREHOUSES_MAX = 64 };
struct server_config {
    const char *data_dir;
    struct log_sink *log_sink; /* kept; the metrics count its lines. May be NULL */
    const char *listen_host;
    uint16_t listen_port; /* 0: the system chooses */
    const char *admin_host;
    uint16_t admin_port;
    /* Further addresses for clients. One without TLS demands no certificate. */
    struct server_addresses also_listen;
    struct server_addresses probes; /* these serve etcd's probes and metrics, and nothing else */
    bool is_tls_for_probes;         /* `tls` is not for the two ports above */
    uint32_t http_threads;
    struct http_limits limits;
    struct tls_files
        tls; /* of both ports; no `cert`: plain HTTP; `ca`: clients need a certificate */
    struct node_options node; /* the server sets its texts from the members below */
    /* The cluster. All NULL: a single node, which no other one can join. */
    const char *node_name;
    const char *peers;        /* "n1=host:port,n2=..." */
    const char *peer_listen;  /* host:port; NULL with a name or peers: 127.0.0.1:8183 */
    const char *peer_address; /* the address for other nodes; NULL: peer_listen */
    const char *api_address;  /* for clients, in lists of members; NULL: where it listens */
    const char *peer_cert;    /* PEM files */
    const char *peer_key;
    const char *peer_ca;
    uint64_t election_timeout_ms;
    uint64_t heartbeat_ms;
    uint64_t read_lease_ms; /* 0: linearizable reads always ask a majority */
    uint32_t hold_version;  /* the cluster's version does not rise above it by itself; 0: no hold */
    uint64_t dead_after_ms; /* a member silent for so long is removed; 0: never */
    uint64_t idempotency_lifetime_ms;
    uint64_t page_size_max;
    uint64_t events_max;    /* requests in the change feed of a warehouse; 0: it is off */
    uint64_t events_age_ms; /* how long they are kept; 0: no limit */
    uint64_t undrop_ms;     /* of new warehouses */
    struct etcd_options etcd;
    struct hive_options hive;
    /* How long new connections are accepted after a stop, if there is a load balancer. */
    uint32_t drain_wait_ms;
    uint32_t drain_timeout_ms;
    size_t body_cache_bytes;      /* finished answers of large tables kept in memory; 0: none */
    const char *secrets_key_file; /* NULL: DATA/secrets.key, made when absent, unless clustered */
    const char *warehouse_root;   /* a path; NULL: DATA/warehouse */
    struct cloud_settings cloud;  /* The caller also gives them to cloud_configure. */
    bool maintenance_off;         /* tables are maintained only on request */
    uint32_t leader_files_max;    /* a worker reads larger tables for their removals; 0: no limit */
    bool starts_worker;           /* if it is a single node */
    uint64_t meter_every_ms;      /* 0: bytes are measured only by tasks */
    uint32_t purge_rate;          /* files of dropped tables deleted in a second; 0: no limit */
    const char *default_warehouse; /* one of `warehouses` */
    struct server_warehouse warehouses[SERVER_WAREHOUSES_MAX];
    size_t warehouse_count;
    /* Loads check that their metadata file exists (one more request to the store for each). */
    bool verify_metadata_files;
    bool auth; /* access control holds on this node, whatever the cluster's switch says */
    bool certificates_name_users; /* see access_caller.is_named_user */
    const char *oidc;             /* identity providers (server/auth/oidc.h); NULL: none */
    uint64_t readers_every_ms;
    uint64_t audit_max;       /* audit records that are kept; 0: none are made */
    uint32_t rate_max;        /* requests of one principal in a second; 0: no limit */
    uint32_t tenant_rate_max; /* the same for all users of a tenant */
    bool insecure;            /* may listen off loopback without authentication */
    /* "catalog.example,*.internal.example" (origin.h); NULL: on the loopback none, else any. */
    const char *allowed_hosts;
    /* NULL, or where to write {"api":"http://..","admin":"http://..","pid":N} when ready. */
    const char *address_file;
    const struct previewer *previewer; /* kept; NULL: the console shows no rows */
    struct recorder *recorder;         /* kept; NULL: nothing is recorded */
};
/* Defaults: 127.0.0.1:8181, 127.0.0.1:8182, warehouse "lake" in the data folder, publish sync. */
void server_config_default(struct server_config *config);

/* Checks the configuration without opening anything but certificates. INVALID: the diag has the
 * reason and a remedy. */
status server_config_check(const struct server_config *config, struct diag *diag);

bool server_is_loopback(const char *host);
/* Whether the host is the loopback, or clients there must prove who they are, or the network is
 * trusted. */
bool server_may_listen(const struct server_config *config, const char *host, bool with_tls);
/* Of both ports: "http" or "https". */
const char *server_scheme(const struct server_config *config);
/* Where it listens for other nodes, host:port; NULL: it is in no cluster. */
const char *server_peer_listen(const struct server_config *config);

struct server;
/* Checks the configuration (INVALID, as above), opens everything, creates the warehouses, and
 * serves. `config`, `env` and `log` must stay valid until server_close. */
status server_open(const struct server_config *config, struct env *env, struct log *log,
                   struct diag *diag, struct server **out);
/* The log that also leads to the node's conditions. Valid until server_close. */
struct log *server_log(const struct server *server);
uint16_t server_port(const struct server *server);
uint16_t server_admin_port(const struct server *server);
/* The bearer token for this process's own worker: a secret, and new with each start. */
const char *server_worker_token(const struct server *server);
/* Whether it has started, knows a leader and has its role, so that clients can write. */
bool server_has_leader(const struct server *server);
/* True once the node has failed: the process should exit with an error. */
bool server_has_failed(const struct server *server);
/* To be called regularly: logs what a node without a leader waits for, once for each cause. */
void server_tend(struct server *server);
/* Whether tasks of a queue wait and no worker but `except` could take them. */
bool server_lacks_worker(const struct server *server, struct str queue, struct str except);
/* The first step of a shutdown: /readyz fails, everything else continues. */
void server_retire(struct server *server);
/* Drains and closes everything. Retires first if that has not been done. */
void server_close(struct server *server);

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_doctor.c - tarn doctor: is this machine, with these settings, fit to run a node?
 *
 * Each check ends in PASS, WARN or FAIL, and prints what it found and what to do. It uses the same
 * settings as `tarn serve`, and changes nothing but temporary files that it removes. A line with
 * INFO is about a choice that is no fault, but has a risk.
 */
#include "base/condition.h"
#include "base/timefmt.h"
#include "cli/access/bearer.h"
#include "cli/access/destination.h"
#include "cli/args.h"
#include "cli/client.h"
#include "cli/machine.h"
#include "cli/settings.h"
#include "io/net/http/http_client.h"
#include "io/net/seal.h"
#include "io/net/tls.h"
#include "io/object_store/object.h"
#include "io/object_store/profile_identity.h"
#include "io/object_store/safeguards.h"
#include "io/pulsar/pulsar.h"
#include "replica/storage/wal_measure.h"
#include "worker/duckdb/engine.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum grade { PASS, INFO, WARN, FAIL_ };
enum { APPENDS = 300, FILES_WANTED = 4096, SLOW_APPEND_US = 10000, YEAR_2025_S = 1735689600 };
enum { DAYS_LEFT_MIN = 30 };

struct doctor {
    struct cli *cli;
    struct settings *settings;
    struct print_table table;
    unsigned failed;
    unsigned warned;
    bool is_running; /* a node answers on the ports of these settings */
};

static void found(struct doctor *doctor, enum grade grade, const char *check, struct str seen,
                  const char *fix)
{
    static const char *const names[] = {"PASS", "INFO", "WARN", "FAIL"};
    const struct str cells[4] = {str_from(names[grade]), str_from(check), seen,
                                 str_from(grade == PASS ? "" : fix)};
    print_table_row(&doctor->table, cells);
    doctor->failed += grade == FAIL_ ? 1 : 0;
    doctor->warned += grade == WARN ? 1 : 0;
}

#define SEEN(...) arena_printf(doctor->cli->arena, __VA_ARGS__)

static const char *data_folder(const struct doctor *doctor)
{
    return doctor->settings->server.data_dir;
}

/* The folder itself, or the nearest one above it that exists: it will be made at the first
 * start. */
static struct str existing_folder(struct doctor *doctor, const char *wanted)
{
    struct stat facts;
    struct str path = arena_copy(doctor->cli->arena, str_from(wanted));
    while (!str_is(path, "/") && stat(path.data, &facts) != 0) {
        ptrdiff_t slash = str_rfind(path, '/');
        if (slash <= 0)
            return slash == 0 ? STR("/") : STR(".");
        path = arena_copy(doctor->cli->arena, str_slice(path, 0, (size_t)slash));
    }
    return path;
}

/* Root may write everywhere, so its checks tell nothing about the user that the node runs as. */
static void check_user(struct doctor *doctor)
{
    struct stat data;
    if (geteuid() == 0 && stat(data_folder(doctor), &data) == 0 && data.st_uid != 0)
        found(doctor, WARN, "user",
              SEEN("root checks, but %s belongs to user %u", data_folder(doctor),
                   (unsigned)data.st_uid),
              "run the check as the node's user: runuser -u USER -- tarn doctor");
}

static void check_data(struct doctor *doctor, struct str folder)
{
    const char *kind = machine_file_system(folder.data);
    if (access(folder.data, W_OK | X_OK) != 0) {
        found(doctor, FAIL_, "data folder",
              SEEN("%s cannot be written: %s", folder.data, machine_errno_text()),
              "give it to the user that runs tarn, or choose another with --data");
        return;
    }
    if (strcmp(kind, "tmpfs") == 0)
        found(doctor, WARN, "data folder", SEEN("%s is in memory (tmpfs)", folder.data),
              "nothing there survives a restart of the machine: choose a folder on a disk");
    else if (strcmp(kind, "nfs") == 0)
        found(doctor, WARN, "data folder", SEEN("%s is on a network file system", folder.data),
              "locks and durable writes are not dependable there: choose a local disk");
    else
        found(doctor, PASS, "data folder", SEEN("%s can be written (%s)", folder.data, kind), "");
}

static void check_space(struct doctor *doctor, struct str folder)
{
    struct diag diag = {.count = 0};
    uint64_t bytes = 0;
    uint64_t reserve = doctor->settings->server.node.disk_reserve_bytes;
    struct env *env = doctor->cli->env;
    if (!is_ok(env->ops->disk_free(env, folder.data, &diag, &bytes))) {
        found(doctor, WARN, "free space", SEEN("%s", diag_message(&diag, STATUS_IO)), "check it");
        return;
    }
    struct str seen = SEEN("%.1f GiB free, writes stop below %.1f GiB",
                           (double)bytes / (double)(1 << 30), (double)reserve / (double)(1 << 30));
    found(doctor,
          bytes < reserve       ? FAIL_
          : bytes < 4 * reserve ? WARN
                                : PASS,
          "free space", seen, "make room on that disk");
}

static void check_appends(struct doctor *doctor, struct str folder)
{
    struct wal_measured measured;
    struct diag diag = {.count = 0};
    status result = wal_measure(doctor->cli->env, folder.data, APPENDS, &diag, &measured);
    if (!is_ok(result)) {
        found(doctor, FAIL_, "durable writes", SEEN("%s", diag_message(&diag, result.code)),
              "a node cannot run where it cannot write durably");
        return;
    }
    uint64_t p99_us = measured.p99_ns / 1000;
    struct str seen =
        SEEN("4 KiB: median %" PRIu64 " us, 99%% %" PRIu64 " us", measured.p50_ns / 1000, p99_us);
    found(doctor, p99_us > SLOW_APPEND_US ? WARN : PASS, "durable writes", seen,
          "each commit waits for one: a disk with power-loss protection is much faster");
}

static void check_files(struct doctor *doctor)
{
    struct rlimit limit = {0, 0};
    (void)getrlimit(RLIMIT_NOFILE, &limit);
    found(doctor, limit.rlim_cur < FILES_WANTED ? WARN : PASS, "open files",
          SEEN("up to %" PRIu64, (uint64_t)limit.rlim_cur),
          "raise it: ulimit -n 65536, or LimitNOFILE= in the service");
}

/* A socket that listens there, or -1 when the address is taken. */
static int take_port(const struct settings_address *address)
{
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(address->port)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(address->port)};
    bool is_v6 = inet_pton(AF_INET6, address->host, &six.sin6_addr) == 1;
    const struct sockaddr *where = is_v6 ? (const void *)&six : (const void *)&four;
    const int one = 1;
    if (!is_v6 && inet_pton(AF_INET, address->host, &four.sin_addr) != 1)
        return -1;
    int fd = socket(where->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    if (fd >= 0 && bind(fd, where, is_v6 ? sizeof six : sizeof four) == 0 && listen(fd, 1) == 0)
        return fd;
    if (fd >= 0)
        (void)close(fd);
    return -1;
}

/* A port on which tarn answers is as good as a free one: it may be the node that is being
 * checked. */
static bool is_alive(struct doctor *doctor)
{
    struct http_client *http = NULL;
    struct http_client_answer answer = {.status_code = 0};
    struct http_client_config config = {
        .connect_timeout_ms = 500, .timeout_ms = 1000, .tls.is_unverified = true};
    struct diag diag = {.count = 0};
    struct str url = SEEN("%s://%s:%u/livez", server_scheme(&doctor->settings->server),
                          doctor->settings->admin.host, (unsigned)doctor->settings->admin.port);
    struct http_client_request request = {.method = "GET", .url = url.data};
    if (!is_ok(http_client_open(&config, &diag, &http)))
        return false;
    status called = http_client_call(http, &request, doctor->cli->arena, &diag, &answer);
    http_client_close(http);
    return is_ok(called) && answer.status_code == 200;
}

enum { PORTS_MAX = 3 };
struct port {
    const char *flag;
    struct settings_address address;
};

static size_t list_ports(const struct doctor *doctor, struct port out[PORTS_MAX])
{
    const char *peers = server_peer_listen(&doctor->settings->server);
    out[0] = (struct port){"--listen", doctor->settings->listen};
    out[1] = (struct port){"--admin", doctor->settings->admin};
    out[2] = (struct port){.flag = "--peer-listen"};
    return peers != NULL && settings_address(peers, &out[2].address) ? 3 : 2;
}

/* Keeps all ports open until the last one was tried, since two of them may be the same. */
static void check_ports(struct doctor *doctor)
{
    struct port ports[PORTS_MAX];
    int taken[PORTS_MAX];
    struct str seen = STR("");
    struct str missing = STR("");
    size_t count = list_ports(doctor, ports);
    for (size_t i = 0; i < count; i++) {
        const struct settings_address *at = &ports[i].address;
        taken[i] = take_port(at);
        seen = SEEN("%.*s%s%s:%u", STR_ARG(seen), i == 0 ? "" : ", ", at->host, (unsigned)at->port);
        if (taken[i] < 0)
            missing = SEEN("%.*s%s%s:%u (%s)", STR_ARG(missing), missing.size == 0 ? "" : ", ",
                           at->host, (unsigned)at->port, ports[i].flag);
    }
    for (size_t i = 0; i < count; i++)
        if (taken[i] >= 0)
            (void)close(taken[i]);
    doctor->is_running = missing.size > 0 && is_alive(doctor);
    if (missing.size == 0)
        found(doctor, PASS, "ports", SEEN("%.*s are free", STR_ARG(seen)), "");
    else if (doctor->is_running)
        found(doctor, PASS, "ports", SEEN("%.*s: a node is running there", STR_ARG(seen)), "");
    else
        found(doctor, FAIL_, "ports", SEEN("%.*s cannot be listened on", STR_ARG(missing)),
              "choose another address with that flag, or stop the process that has it (ss -ltnp)");
}

/* --- certificates and keys --- */

static void check_expiry(struct doctor *doctor, const char *check, const char *path,
                         int64_t expiry_s)
{
    static const char fix[] = CERTIFICATE_ADVICE;
    int64_t now_s = (int64_t)(doctor->cli->env->ops->wall_ns(doctor->cli->env) / 1000000000);
    int64_t days = (expiry_s - now_s) / 86400;
    if (expiry_s < now_s)
        found(doctor, FAIL_, check, SEEN("%s has expired", path), fix);
    else
        found(doctor, days < DAYS_LEFT_MIN ? WARN : PASS, check,
              SEEN("%s is valid for %" PRId64 " more days", path, days), fix);
}

/* check_settings reports files that cannot be used. */
static void check_https(struct doctor *doctor)
{
    const struct tls_files *files = &doctor->settings->server.tls;
    struct tls_context *context = NULL;
    if (files->cert != NULL && files->key != NULL &&
        is_ok(tls_context_open(files, TLS_API, NULL, NULL, &context)))
        check_expiry(doctor, "https", files->cert, tls_context_expiry_s(context));
    tls_context_close(context);
}

static void check_certificate(struct doctor *doctor)
{
    const struct server_config *config = &doctor->settings->server;
    const struct tls_files files = {config->peer_ca, config->peer_cert, config->peer_key};
    struct diag diag = {.count = 0};
    int64_t expiry_s = 0;
    if (files.ca == NULL || files.cert == NULL || files.key == NULL)
        return;
    status verified = tls_files_verify(&files, &diag, &expiry_s);
    if (is_ok(verified))
        check_expiry(doctor, "certificate", files.cert, expiry_s);
    else
        found(doctor, FAIL_, "certificate", SEEN("%s", diag_message(&diag, verified.code)),
              "the other nodes would refuse this one: create a new one (tarn cert node)");
}

static void check_secrets_key(struct doctor *doctor)
{
    const struct server_config *config = &doctor->settings->server;
    const char *path = config->secrets_key_file;
    struct diag diag = {.count = 0};
    struct seal_keys keys;
    if (path == NULL && server_peer_listen(config) != NULL) {
        found(doctor, PASS, "secrets key", STR("none: warehouses with secrets are refused"), "");
        return;
    }
    if (path == NULL)
        path = SEEN("%s/secrets.key", config->data_dir).data;
    status result = seal_keys_read(doctor->cli->env, path, &diag, &keys);
    if (is_ok(result))
        found(doctor, PASS, "secrets key", SEEN("%s has %zu", path, keys.count), "");
    else if (config->secrets_key_file != NULL || result.code != STATUS_NOT_FOUND)
        found(doctor, FAIL_, "secrets key", SEEN("%s", diag_message(&diag, result.code)),
              "every node of a cluster needs the same file (docs/operations/secrets.md)");
    if (is_ok(result))
        seal_keys_forget(&keys);
}

static status probe_fill(struct object_source *self, char *out, size_t capacity, struct diag *diag,
                         size_t *out_size, bool *out_end)
{
    (void)self;
    (void)diag;
    *out_size = capacity < 4 ? capacity : 4;
    memcpy(out, "tarn", *out_size);
    *out_end = true;
    return OK;
}

static const char *from_environment(void *context, const char *name)
{
    (void)context;
    return getenv(name);
}

static bool stores_tables_in(const struct doctor *doctor, enum storage_kind kind)
{
    const struct server_config *config = &doctor->settings->server;
    enum storage_kind theirs = STORAGE_FILE;
    for (size_t i = 0; i < config->warehouse_count; i++)
        if (config->warehouses[i].location != NULL &&
            storage_kind_of(str_from(config->warehouses[i].location), &theirs) && theirs == kind)
            return true;
    return false;
}

static void check_identity(struct doctor *doctor, enum storage_kind kind, const char *check)
{
    struct arena *arena = doctor->cli->arena;
    struct storage_profile profile = storage_profile_empty(kind);
    struct diag diag = {.count = 0};
    struct cloud_identity identity;
    char end[TIMEFMT_SIZE];
    enum cloud cloud;
    (void)storage_cloud_of(kind, &cloud);
    (void)is_ok(
        storage_profile_from_environment(kind, from_environment, NULL, arena, NULL, &profile));
    const char *variable = profile.account_key.size > 0 ? "AZURE_STORAGE_KEY"
                           : profile.sas_token.size > 0 ? "AZURE_STORAGE_SAS_TOKEN"
                           : kind == STORAGE_GCS && profile.access_key_id.size > 0
                               ? "GCS_HMAC_SECRET"
                               : NULL;
    if (variable != NULL)
        found(doctor, PASS, check, SEEN("a stored key, from the variable %s", variable), "");
    if (!cloud_has_identity(cloud) && (variable != NULL || !stores_tables_in(doctor, kind)))
        return;
    status result = cloud_identify(cloud, arena, &diag, &identity);
    if (!is_ok(result)) {
        found(doctor, cloud_has_identity(cloud) ? FAIL_ : WARN, check,
              SEEN("%s", diag_message(&diag, result.code)),
              "check the platform's variables and token files, and whom the role trusts");
        return;
    }
    timefmt_iso_ms(identity.keys.expires_ms, end);
    struct str until = identity.keys.expires_ms > 0 ? SEEN("; valid until %.19sZ", end) : STR("");
    found(doctor, PASS, check,
          SEEN("%.*s, from %.*s%.*s", STR_ARG(identity.name), STR_ARG(identity.source),
               STR_ARG(until)),
          "");
}

static status probe_store(struct doctor *doctor, const char *root, struct diag *diag)
{
    struct object_source source = {probe_fill};
    struct storage_profile profile;
    enum storage_kind kind = STORAGE_FILE;
    struct object_store *store = NULL;
    struct str text = STR("");
    struct str location = SEEN("%s/.tarn-doctor-%d", root, (int)getpid());
    if (!storage_kind_of(str_from(root), &kind))
        return FAIL(diag, NOT_IMPLEMENTED, "its scheme is not one of file, s3, gs and abfss");
    TRY(storage_profile_from_environment(kind, from_environment, NULL, doctor->cli->arena, diag,
                                         &profile));
    TRY(object_store_open(str_from(root), &profile, diag, &store));
    status result = store->ops->put(store, location, &source, diag);
    if (is_ok(result))
        result = store->ops->read(store, location, 64, doctor->cli->arena, diag, &text);
    if (is_ok(result) && !str_is(text, "tarn"))
        result = FAIL(diag, CORRUPT, "what was read is not what was written");
    if (is_ok(result))
        result = store->ops->remove(store, location, diag);
    object_store_close(store);
    return result;
}

/* A probe must not create the folders of a node that was never started. */
static void check_new_warehouse(struct doctor *doctor, const char *check, const char *location)
{
    struct str parent = existing_folder(doctor, location);
    if (access(parent.data, W_OK | X_OK) == 0)
        found(doctor, PASS, check, SEEN("%s will be created at the first start", location), "");
    else
        found(doctor, FAIL_, check,
              SEEN("%s cannot be created: %s: %s", location, parent.data, machine_errno_text()),
              "create the folder, and give it to the user that runs tarn");
}

static void check_warehouse(struct doctor *doctor, const struct server_warehouse *warehouse)
{
    struct diag diag = {.count = 0};
    char here[4096];
    const char *check = SEEN("warehouse %s", warehouse->name).data;
    const char *location = warehouse->location;
    struct stat facts;
    if (location == NULL)
        location = SEEN("%s/warehouse/%s", data_folder(doctor), warehouse->name).data;
    if (strstr(location, ":/") == NULL && location[0] != '/' && getcwd(here, sizeof here) != NULL)
        location = SEEN("%s/%s", here, location).data;
    if (warehouse->location == NULL && server_peer_listen(&doctor->settings->server) != NULL) {
        found(doctor, WARN, check, SEEN("%s is in this node's own data folder", location),
              "name a place that all nodes share: --warehouse NAME=LOCATION");
        return;
    }
    if (strncmp(location, "file:///", strlen("file:///")) == 0)
        location += strlen("file://");
    if (location[0] == '/' && stat(location, &facts) != 0) {
        check_new_warehouse(doctor, check, location);
        return;
    }
    const char *root = location[0] == '/' ? SEEN("file://%s", location).data : location;
    status result = probe_store(doctor, root, &diag);
    if (is_ok(result))
        found(doctor, PASS, check, SEEN("%s: write, read, delete", root), "");
    else
        found(doctor, FAIL_, check, SEEN("%s: %s", root, diag_message(&diag, result.code)),
              "check the location, the identity or keys, and their permissions");
}

/* --- what protects the files of warehouses from clients --- */

static void found_safeguard(struct doctor *doctor, const char *about, struct str warehouse,
                            struct safeguard safeguard)
{
    found(doctor, safeguard.status_of == SAFEGUARD_HOLDS ? PASS : INFO,
          SEEN("%s %.*s", about, STR_ARG(warehouse)).data, safeguard.detail,
          SEEN("%.*s", STR_ARG(safeguard.fix)).data);
}

/* A warehouse of the settings has no profile, until somebody stores one in the running node. */
static void check_safeguards_here(struct doctor *doctor, const struct server_warehouse *warehouse)
{
    struct arena *arena = doctor->cli->arena;
    struct str root = str_from(warehouse->location == NULL ? "" : warehouse->location);
    enum storage_kind kind = STORAGE_FILE;
    (void)storage_kind_of(root, &kind);
    struct storage_profile profile = storage_profile_empty(kind);
    if (!is_ok(
            storage_profile_from_environment(kind, from_environment, NULL, arena, NULL, &profile)))
        return; /* check_warehouse has reported that */
    struct safeguard bypass = safeguard_against_bypass(&profile, false);
    if (kind != STORAGE_FILE)
        bypass.detail = SEEN("%.*s, unless a storage profile is stored", STR_ARG(bypass.detail));
    found_safeguard(doctor, "bypass", str_from(warehouse->name), bypass);
    found_safeguard(doctor, "versions", str_from(warehouse->name),
                    safeguard_of_versions(root, &profile, arena));
}

static void check_safeguards_there(struct doctor *doctor, struct remote *remote, struct str name)
{
    static const char *const abouts[] = {"bypass", "versions"};
    struct diag diag = {.count = 0};
    struct remote_reply reply = {.json = NULL};
    struct buf path;
    buf_init(&path, doctor->cli->arena, SIZE_MAX);
    buf_str(&path, STR("/warehouse/"));
    name_write_encoded(&path, name);
    buf_str(&path, STR("/safeguards"));
    status asked =
        remote_manage(remote, "GET", buf_view(&path), STR(""), doctor->cli->arena, &diag, &reply);
    for (size_t i = 0; i < COUNTOF(abouts); i++) {
        const struct json *told = json_get(reply.json, abouts[i]);
        bool holds = str_is(json_text(told, "status"), safeguard_status_name(SAFEGUARD_HOLDS));
        struct safeguard safeguard = {holds ? SAFEGUARD_HOLDS : SAFEGUARD_UNKNOWN,
                                      json_text(told, "detail"), json_text(told, "fix")};
        if (!is_ok(asked)) {
            safeguard.detail = SEEN("not known: %s", diag_message(&diag, asked.code));
            safeguard.fix = STR("set TARN_TOKEN to a token of the warehouse's owner");
        }
        found_safeguard(doctor, abouts[i], name, safeguard);
    }
}

static status ask_node(struct doctor *doctor, const char *uri, struct remote *remote,
                       struct diag *diag)
{
    struct arena *arena = doctor->cli->arena;
    struct remote_options options = {.uri = uri, .tls = client_tls(doctor->cli)};
    struct remote_reply reply;
    const struct json *warehouse;
    TRY(bearer_choose(doctor->cli, &options, diag));
    TRY(remote_connect(uri, options.tls, diag, remote));
    remote->management = remote_api(arena, remote->uri, "management");
    TRY(remote_authorize(remote, arena, &options, diag));
    TRY(remote_manage(remote, "GET", STR("/warehouse"), STR(""), arena, diag, &reply));
    for (struct json_iter iter = json_iter(json_get(reply.json, "warehouses"));
         json_next(&iter, NULL, &warehouse);)
        check_safeguards_there(doctor, remote, json_text(warehouse, "name"));
    return OK;
}

/* NULL: no node is known to run. */
static const char *node_uri(struct doctor *doctor)
{
    const struct settings_address *at = &doctor->settings->listen;
    const char *given = destination_given(doctor->cli, "uri", "TARN_URI");
    if (given != NULL || !doctor->is_running || at->port == 0)
        return given;
    bool is_any = strcmp(at->host, "0.0.0.0") == 0 || strcmp(at->host, "::") == 0;
    bool is_v6 = !is_any && strchr(at->host, ':') != NULL;
    return SEEN("%s://%s%s%s:%u", server_scheme(&doctor->settings->server), is_v6 ? "[" : "",
                is_any ? "127.0.0.1" : at->host, is_v6 ? "]" : "", (unsigned)at->port)
        .data;
}

/* Only a running node knows the stored profiles, and the warehouses that the settings lack. */
static void check_safeguards(struct doctor *doctor)
{
    const struct server_config *config = &doctor->settings->server;
    const char *uri = node_uri(doctor);
    if (uri != NULL) {
        struct diag diag = {.count = 0};
        struct remote remote = {.http = NULL};
        status asked = ask_node(doctor, uri, &remote, &diag);
        remote_close(&remote);
        if (is_ok(asked))
            return;
        found(doctor, INFO, "safeguards",
              SEEN("could not ask %s: %s", uri, diag_message(&diag, asked.code)),
              "to see the stored profiles, give --uri, and TARN_TOKEN with an owner's token");
    }
    for (size_t i = 0; i < config->warehouse_count; i++)
        check_safeguards_here(doctor, &config->warehouses[i]);
}

/* Only a warning: the catalog runs without it, and workers may be on other machines. */
static void check_engine(struct doctor *doctor)
{
    struct diag diag = {.count = 0};
    const char *version = NULL;
    status result = engine_check_library(&diag, &version);
    if (is_ok(result))
        found(doctor, PASS, "data engine", SEEN("DuckDB %s", version), "");
    else
        found(doctor, WARN, "data engine", SEEN("%s", diag_message(&diag, result.code)),
              SEEN("compaction, statistics, upserts and audit export need DuckDB %s on this "
                   "machine: " ENGINE_LIBRARY_ADVICE,
                   version)
                  .data);
}

/* Most machines need none, so its absence is no warning. */
static void check_pulsar(struct doctor *doctor)
{
    struct diag diag = {.count = 0};
    struct str path;
    status result = pulsar_check_library(doctor->cli->arena, &diag, &path);
    if (is_ok(result))
        found(doctor, PASS, "pulsar", path, "");
    else if (getenv("TARN_PULSAR") != NULL)
        found(doctor, WARN, "pulsar", SEEN("%s", diag_message(&diag, result.code)),
              PULSAR_LIBRARY_ADVICE);
    else
        found(doctor, PASS, "pulsar",
              STR("no library; only for pipelines from Pulsar, " PULSAR_LIBRARY_ADVICE), "");
}

static void check_clock(struct doctor *doctor)
{
    struct env *env = doctor->cli->env;
    uint64_t now_s = env->ops->wall_ns(env) / UINT64_C(1000000000);
    char text[TIMEFMT_SIZE];
    timefmt_rfc3339_ns(now_s * UINT64_C(1000000000), text);
    found(doctor, now_s < YEAR_2025_S ? FAIL_ : PASS, "clock", SEEN("%.19sZ", text),
          "set the clock: table metadata carries its time (timedatectl, chrony)");
}

static void unknown_variable(void *context, const char *name)
{
    struct doctor *doctor = context;
    found(doctor, WARN, "settings", SEEN("no setting has the variable %s", name),
          "`tarn config show` lists all settings; docs/reference/settings.md has their variables");
}

/* What `tarn serve` checks before it opens anything. */
static void check_settings(struct doctor *doctor)
{
    struct settings *settings = doctor->settings;
    struct diag diag = {.count = 0};
    settings_unknown_environment(unknown_variable, doctor);
    status checked = server_config_check(&settings->server, &diag);
    if (is_ok(checked))
        found(doctor, PASS, "settings",
              SEEN("valid%s%s", settings->file == NULL ? "" : ", file ",
                   settings->file == NULL ? "" : settings->file),
              "");
    else
        found(doctor, FAIL_, "settings", SEEN("%s", diag_message(&diag, checked.code)),
              "`tarn serve` does not start with these settings");
    const char *host = settings->listen.host;
    bool is_local = strncmp(host, "127.", 4) == 0 || strcmp(host, "::1") == 0;
    if (settings->server.insecure && settings->server.tls.ca == NULL && !is_local)
        found(doctor, WARN, "exposure",
              SEEN("insecure: anyone who reaches %s:%u may change tables", host,
                   (unsigned)settings->listen.port),
              "demand certificates of clients (--tls.client-ca), or listen on 127.0.0.1");
}

static int examine(struct doctor *doctor)
{
    struct settings *settings = doctor->settings;
    if (data_folder(doctor) == NULL) {
        settings->server.data_dir = ".";
        found(doctor, WARN, "data folder", SEEN("none is given; the current folder is checked"),
              "say where the data will be: tarn doctor --data DIR");
    }
    check_settings(doctor);
    struct str folder = existing_folder(doctor, data_folder(doctor));
    check_user(doctor);
    check_data(doctor, folder);
    check_space(doctor, folder);
    if (access(folder.data, W_OK) == 0)
        check_appends(doctor, folder);
    check_files(doctor);
    check_ports(doctor);
    check_https(doctor);
    check_certificate(doctor);
    check_secrets_key(doctor);
    cloud_configure(&settings->server.cloud);
    check_identity(doctor, STORAGE_S3, "identity aws");
    check_identity(doctor, STORAGE_ADLS, "identity azure");
    check_identity(doctor, STORAGE_GCS, "identity google");
    for (size_t i = 0; i < settings->server.warehouse_count; i++)
        check_warehouse(doctor, &settings->server.warehouses[i]);
    check_safeguards(doctor);
    check_engine(doctor);
    check_pulsar(doctor);
    check_clock(doctor);
    (void)print_table_end(&doctor->table);
    return doctor->failed > 0 ? CLI_FAILURE : CLI_OK;
}

int cli_doctor(struct cli *cli)
{
    static const char *const titles[] = {"grade", "check", "seen", "fix"};
    struct diag diag = {.count = 0};
    struct doctor doctor = {.cli = cli, .settings = ARENA_NEW(cli->arena, struct settings)};
    if (doctor.settings == NULL)
        return CLI_FAILURE;
    status loaded = settings_load(cli, &diag, doctor.settings);
    if (!is_ok(loaded))
        return print_status(cli, loaded, &diag, NULL);
    print_table_init(&doctor.table, cli, titles, 4);
    return examine(&doctor);
}

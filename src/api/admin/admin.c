/* SPDX-License-Identifier: Apache-2.0 */
/*
 * admin.c - health checks and metrics.
 */
#include "api/admin/admin.h"

#include "api/admin/cluster.h"
#include "api/console/console.h"
#include "api/debug/debug.h"
#include "api/etcd/etcd_keeper.h"
#include "net/process_metrics.h"
#include "node/outlook.h"
#include "raft/raft_config.h"

#include <inttypes.h>
#include <stdio.h>

enum { CHECK_LIVE = 1 << 0, CHECK_READY = 1 << 1, CHECK_START = 1 << 2 };

struct check {
    const char *name;
    const char *trouble; /* what is wrong and what to do, when it fails */
    unsigned endpoints;
    bool passes;
};

enum { CHECK_COUNT = 7 };

/* Fills in `node`; the texts of checks may point into it. */
static void run_checks(const struct admin *admin, struct node_status *node,
                       struct check out[CHECK_COUNT])
{
    node_status(admin->api->node, node);
    const struct check checks[CHECK_COUNT] = {
        {"started",
         "the node is still recovering its log, or waits for its cluster or a configured "
         "warehouse; its log names the cause",
         CHECK_READY | CHECK_START, atomic_load(admin->started)},
        {"log", "the write-ahead log cannot be written; see the logs, fix the disk, restart",
         CHECK_LIVE | CHECK_READY, !node->has_failed},
        {"leader", node->waits_for[0] != 0 ? node->waits_for : "no leader is known", CHECK_READY,
         node->is_ready},
        {"member",
         "this node is still joining its cluster, or far behind; stop no other node until it is "
         "done",
         CHECK_READY, !node->is_ready || !node->is_joining},
        {"disk", "the disk is nearly full: writes are refused until space is freed", CHECK_READY,
         !node->disk_full || outlook_tolerance(node) >= 0},
        {"publish", "metadata files pile up: the warehouses' storage is slow or failing",
         CHECK_READY, !publisher_is_stuck(admin->api->publisher)},
        {"drain", "the node is shutting down", CHECK_READY, !atomic_load(admin->draining)},
    };
    memcpy(out, checks, sizeof(checks));
}

static void health(const struct admin *admin, struct http_exchange *exchange, unsigned endpoint)
{
    struct check checks[CHECK_COUNT];
    struct node_status node;
    struct buf text;
    bool passes = true;
    buf_init(&text, exchange->arena, 16384);
    run_checks(admin, &node, checks);
    for (size_t i = 0; i < CHECK_COUNT; i++)
        passes = passes && ((checks[i].endpoints & endpoint) == 0 || checks[i].passes);
    bool verbose = !passes || str_starts(exchange->query, STR("verbose"));
    for (size_t i = 0; i < CHECK_COUNT && verbose; i++) {
        if ((checks[i].endpoints & endpoint) == 0)
            continue;
        buf_printf(&text, "[%s] %s%s%s\n", checks[i].passes ? "ok" : "FAIL", checks[i].name,
                   checks[i].passes ? "" : ": ", checks[i].passes ? "" : checks[i].trouble);
    }
    buf_str(&text, passes ? STR("ok\n") : STR("failed\n"));
    const struct http_response response = {.status_code = passes ? 200 : 503,
                                           .content_type = STR("text/plain; charset=utf-8"),
                                           .body = buf_view(&text)};
    http_respond(exchange, &response);
}

/* Indices of LABEL_ENDPOINT. */
enum { ENDPOINT_LIVE, ENDPOINT_READY };

static void set_health(const struct admin *admin)
{
    struct check checks[CHECK_COUNT];
    struct node_status node;
    run_checks(admin, &node, checks);
    for (size_t i = 0; i < CHECK_COUNT; i++) {
        uint32_t name = metrics_label(admin->metrics, LABEL_CHECK, str_from(checks[i].name));
        if ((checks[i].endpoints & CHECK_LIVE) != 0)
            metric_set(admin->metrics, METRIC_HEALTH_CHECK, metric_labels(ENDPOINT_LIVE, name, 0),
                       checks[i].passes);
        if ((checks[i].endpoints & CHECK_READY) != 0)
            metric_set(admin->metrics, METRIC_HEALTH_CHECK, metric_labels(ENDPOINT_READY, name, 0),
                       checks[i].passes);
    }
}

/* A refresh removes series and sets them again, so only one thread may do it at a time. */
void admin_write_metrics(const struct admin *admin, enum metrics_format format, struct buf *buf)
{
    pthread_mutex_lock(&admin->api->metrics_lock);
    set_health(admin);
    metrics_write(admin->metrics, format, buf);
    pthread_mutex_unlock(&admin->api->metrics_lock);
}

static void expose_metrics(const struct admin *admin, struct http_exchange *exchange)
{
    struct buf text;
    struct diag diag = {0};
    struct str accept = http_header_get(exchange, "accept");
    enum metrics_format format =
        metrics_format_of(accept.data == NULL ? (struct str){"", 0} : accept);
    buf_init(&text, exchange->arena, 8 << 20);
    admin_write_metrics(admin, format, &text);
    status result = buf_finish(&text, "the metrics", &diag);
    if (!is_ok(result)) {
        http_respond_status(exchange, result.code, &diag);
        return;
    }
    const struct http_response response = {.status_code = 200,
                                           .content_type = str_from(metrics_content_type(format)),
                                           .body = buf_view(&text)};
    http_respond(exchange, &response);
}

bool admin_is_probe(const struct http_exchange *exchange)
{
    return (exchange->method == HTTP_METHOD_GET || exchange->method == HTTP_METHOD_HEAD) &&
           !str_starts(exchange->path, STR("/v1/")) && !console_owns(exchange);
}

void admin_handle(void *context, struct http_exchange *exchange)
{
    const struct admin *admin = context;
    struct diag diag = {0};
    if (cluster_handle(admin, exchange) || debug_handle(admin->debug, exchange) ||
        console_handle(admin->console, exchange))
        return;
    if (exchange->method != HTTP_METHOD_GET && exchange->method != HTTP_METHOD_HEAD) {
        http_respond_status(exchange, STATUS_METHOD_NOT_ALLOWED, NULL);
    } else if (str_is(exchange->path, "/livez")) {
        health(admin, exchange, CHECK_LIVE);
    } else if (str_is(exchange->path, "/readyz") || str_is(exchange->path, "/healthz")) {
        health(admin, exchange, CHECK_READY);
    } else if (str_is(exchange->path, "/startupz")) {
        health(admin, exchange, CHECK_START);
    } else if (str_is(exchange->path, "/metrics")) {
        expose_metrics(admin, exchange);
    } else {
        status none = FAIL(
            &diag, NOT_FOUND,
            "no such route on the admin port; try /livez /readyz /startupz /metrics /v1/cluster");
        http_respond_status(exchange, none.code, &diag);
    }
}

enum { STATE_AREA_USED, STATE_AREA_FILE }; /* indices of LABEL_STATE_AREA */

static void set(struct metrics *metrics, enum metric_id id, uint64_t value)
{
    metric_set(metrics, id, metric_labels(0, 0, 0), (int64_t)value);
}

static bool is_voter(const struct node_status *node)
{
    for (size_t i = 0; i < node->member_count; i++)
        if (node->members[i].is_self)
            return (node->members[i].roles & RAFT_VOTER) != 0;
    return false;
}

/* Only the leader has these values. Members may have left since the last call. */
static void refresh_lag(struct metrics *metrics, const struct node_status *node)
{
    metric_forget(metrics, METRIC_RAFT_FOLLOWER_LAG);
    for (size_t i = 0; node->is_leader && i < node->member_count; i++) {
        const struct node_member_status *member = &node->members[i];
        char id[17];
        (void)snprintf(id, sizeof(id), "%016" PRIx64, member->id);
        const char *name = member->name[0] == '\0' ? id : member->name;
        uint64_t behind = node->last_index - u64_min(member->match, node->last_index);
        if (!member->is_self)
            metric_set(metrics, METRIC_RAFT_FOLLOWER_LAG,
                       metric_labels(metrics_label(metrics, LABEL_NODE, str_from(name)), 0, 0),
                       (int64_t)behind);
    }
}

/* A new node learns the id of its cluster after its start. */
static void refresh_name(struct metrics *metrics, const struct node_status *node)
{
    char id[17];
    (void)snprintf(id, sizeof(id), "%016" PRIx64, node->node_id);
    struct metric_labels labels =
        metric_labels(metrics_label(metrics, LABEL_CLUSTER, str_from(node->cluster_id)),
                      metrics_label(metrics, LABEL_NODE, str_from(id)), 0);
    if (metric_read(metrics, METRIC_NODE_INFO, labels) == 1)
        return;
    metric_forget(metrics, METRIC_NODE_INFO);
    metric_set(metrics, METRIC_NODE_INFO, labels, 1);
}

static void refresh_disk(struct metrics *metrics, const struct api *api,
                         const struct node_status *node)
{
    bool is_stalled = false;
    for (size_t i = 0; i < node->member_count; i++)
        is_stalled = is_stalled || (node->members[i].is_self && node->members[i].log_stands);
    set(metrics, METRIC_WAL_STALLED, is_stalled);
    set(metrics, METRIC_DISK_FULL, node->disk_full);
    process_metrics_disk(metrics, api->data_dir);
}

/* Prometheus sees no increase in a counter that is absent until its first event. */
static void show_rare_counters(struct metrics *metrics)
{
    metric_add(metrics, METRIC_RAFT_DIVERGED, metric_labels(0, 0, 0), 0);
    metric_add(metrics, METRIC_RAFT_LEADER_CHANGES, metric_labels(0, 0, 0), 0);
    metric_add(metrics, METRIC_PEER_REFUSED, metric_labels(0, 0, 0), 0);
    metric_add(metrics, METRIC_PEER_LOST, metric_labels(0, 0, 0), 0);
}

void admin_refresh(struct metrics *metrics, void *context)
{
    const struct api *api = context;
    struct node_status node;
    node_status(api->node, &node);
    set(metrics, METRIC_RAFT_LEADER_KNOWN, node.leader_id != 0);
    set(metrics, METRIC_RAFT_IS_LEADER, node.is_leader);
    set(metrics, METRIC_RAFT_IS_VOTER, is_voter(&node));
    set(metrics, METRIC_RAFT_TERM, node.term);
    set(metrics, METRIC_RAFT_LAST_INDEX, node.last_index);
    set(metrics, METRIC_RAFT_COMMIT_INDEX, node.commit_index);
    set(metrics, METRIC_RAFT_APPLIED_INDEX, node.applied_index);
    metric_set(metrics, METRIC_RAFT_FAILURE_TOLERANCE, metric_labels(0, 0, 0),
               outlook_tolerance(&node)); /* -1: writes have stopped */
    set(metrics, METRIC_RAFT_PROPOSALS_PENDING, node.last_index - node.applied_index);
    refresh_lag(metrics, &node);
    set(metrics, METRIC_PUBLISH_PENDING, publisher_backlog(api->publisher));
    set(metrics, METRIC_WAL_SIZE, node.log_bytes);
    metric_set(metrics, METRIC_STATE_SIZE, metric_labels(STATE_AREA_USED, 0, 0),
               (int64_t)node.state_used_bytes);
    metric_set(metrics, METRIC_STATE_SIZE, metric_labels(STATE_AREA_FILE, 0, 0),
               (int64_t)node.state_bytes);
    uint64_t quota_bytes = api->etcd.options.quota_bytes;
    set(metrics, METRIC_STATE_QUOTA, quota_bytes > 0 ? quota_bytes : node.state_quota_bytes);
    refresh_name(metrics, &node);
    metric_set(metrics, METRIC_CLOCK_OFFSET, metric_labels(0, 0, 0), node.clock_ahead_ms / 1000);
    metric_set(metrics, METRIC_MEMORY,
               metric_labels(metrics_label(metrics, LABEL_MEMORY_ARENA, STR("cache")), 0, 0),
               (int64_t)body_cache_bytes(api->bodies));
    refresh_disk(metrics, api, &node);
    etcd_keeper_refresh(api->etcd.keeper, metrics);
    show_rare_counters(metrics);
}

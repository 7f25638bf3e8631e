/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gauges.c - sets the gauges that come from the node, and writes all metrics (admin.h).
 */
#include "io/net/process_metrics.h"
#include "replica/node/outlook.h"
#include "replica/raft/raft_config.h"
#include "server/api/admin/health.h"
#include "server/api/etcd/etcd_keeper.h"

#include <inttypes.h>
#include <stdio.h>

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

/* A single node has no name, so its id is the label. */
static struct metric_labels label_of(struct metrics *metrics,
                                     const struct node_member_status *member)
{
    char id[17];
    (void)snprintf(id, sizeof(id), "%016" PRIx64, member->id);
    const char *name = member->name[0] == '\0' ? id : member->name;
    return metric_labels(metrics_label(metrics, LABEL_NODE, str_from(name)), 0, 0);
}

static void refresh_versions(struct metrics *metrics, const struct node_status *node)
{
    set(metrics, METRIC_CLUSTER_VERSION, node->version);
    metric_forget(metrics, METRIC_CLUSTER_MEMBER_VERSION);
    for (size_t i = 0; i < node->member_count; i++)
        if (node->members[i].version != 0)
            metric_set(metrics, METRIC_CLUSTER_MEMBER_VERSION, label_of(metrics, &node->members[i]),
                       node->members[i].version);
}

/* Only the leader has these values. Members may have left since the last call. */
static void refresh_lag(struct metrics *metrics, const struct node_status *node)
{
    metric_forget(metrics, METRIC_RAFT_FOLLOWER_LAG);
    for (size_t i = 0; node->is_leader && i < node->member_count; i++) {
        const struct node_member_status *member = &node->members[i];
        uint64_t behind = node->last_index - u64_min(member->match, node->last_index);
        if (!member->is_self)
            metric_set(metrics, METRIC_RAFT_FOLLOWER_LAG, label_of(metrics, member),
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
    refresh_versions(metrics, &node);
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

/* A refresh removes series and sets them again, so only one thread may do it at a time. */
void admin_write_metrics(const struct admin *admin, enum metrics_format format, struct buf *buf)
{
    pthread_mutex_lock(&admin->api->metrics_lock);
    health_set_metrics(admin);
    board_set_metrics(admin->api->board, admin->metrics);
    metrics_write(admin->metrics, format, buf);
    pthread_mutex_unlock(&admin->api->metrics_lock);
}

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_operations.h - what the files for operators share: members, maintenance, health, metrics.
 */
#include "server/api/etcd/etcd_call.h"
#include "state/etcd/alarm.h"

/* The release of etcd whose API is served. Clients choose features by it, and read each part as a
 * number. */
#define ETCD_VERSION "3.6.0"

struct etcd_member {
    uint64_t id;
    struct str name;
    struct etcd_texts peer_urls;
    struct etcd_texts client_urls;
    bool is_learner;
};
struct etcd_members {
    struct etcd_member *items;
    size_t count;
};

/* etcd_cluster.c */
extern const struct wire_message etcd_member_message;
status etcd__members(struct etcd_call *call, struct etcd_members *out);
/* By its id or its public id. NULL: there is no such member. */
const struct node_member_status *etcd__member(const struct node_status *node, uint64_t id);
/* The id by which clients know a node. */
uint64_t etcd__public_id(const struct node_status *node, uint64_t id);
bool etcd__is_learner(const struct node_status *node, uint64_t id);
/* The node's status, in the call's arena. */
status etcd__node_status(struct etcd_call *call, struct node_status **out);

/* etcd_alarm.c: the raised alarms, and NOSPACE for each member whose disk is full. */
status etcd__alarms(struct keyspace_context *context, const struct node_status *node,
                    struct keyspace_alarms *out);
const char *etcd__alarm_name(int32_t type);

/* etcd_metrics.c: answers GET /metrics. */
void etcd__metrics(struct etcd *etcd, struct http_exchange *exchange);

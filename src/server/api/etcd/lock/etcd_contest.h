/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_contest.h - the call that waits for a lock or for the end of an election
 * (state/etcd/contest.h).
 */
#include "server/api/etcd/etcd_watcher.h"
#include "state/etcd/contest.h"

/* The request of a method with this type, and its response. */
struct etcd_contest_request {
    struct str name;
    int64_t lease;
    struct str value;
};
struct etcd_leader_key {
    struct str name;
    struct str key;
    int64_t revision;
    int64_t lease;
};
struct etcd_contest_response {
    struct keyspace_header header;
    struct etcd_leader_key leader;
};
extern const struct etcd_stream_type etcd_contest;

/* Finishes with the error of the stream's last call. etcd serves locks and elections by its own
 * client, so its refusals arrive with the code UNKNOWN. */
void etcd_contest_fail(struct etcd_stream *stream);

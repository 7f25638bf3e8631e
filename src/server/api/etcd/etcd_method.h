/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_method.h - the methods of etcd's API. Each service has a table of them in its file. The
 * router, the JSON gateway, the metrics and the fuzzer all read these tables.
 */
#include "io/net/http/grpc.h"
#include "server/api/etcd/etcd.h"
#include "server/api/etcd/wire/etcd_proto.h"

/* As in etcd: the largest write and room for gRPC. */
enum { ETCD_MESSAGE_BYTES_MAX = KEYSPACE_REQUEST_MAX_BYTES + (512 << 10) };

struct etcd_call;
struct etcd_stream_type;

/* A method has one of `kind`, `write`, `read`, `run` and `stream`. */
struct etcd_method {
    struct str path;        /* of gRPC */
    const char *gateway[2]; /* paths of the JSON gateway, behind "/v3/"; NULL: none */
    enum access_rule_id rule;
    const struct wire_message *request;
    const struct wire_message *response;
    /* state/etcd/ carries it out, and `write` is the operation for such requests that write. */
    enum keyspace_kind kind;
    /* The leader evaluates it. The command's user is a struct etcd_change. */
    struct command_operation write;
    /* Checks privileges and fills call->change.response, from a linearizable snapshot. */
    status (*read)(struct etcd_call *call, struct access_context *access);
    /* Answers by itself, once the rule is checked in this node's state. It may go on with
     * etcd__write, if the method has a `write` too. */
    void (*run)(struct etcd_call *call, struct str body);
    /* It stays open (etcd_stream.h). */
    const struct etcd_stream_type *stream;
    bool streams_requests;
    bool streams_responses;
    bool may_repeat; /* a write that may be carried out twice */
};
#define ETCD_PATH(path_) {.data = (path_), .size = sizeof(path_) - 1}

struct etcd_service {
    const struct etcd_method *methods;
    size_t count;
};
extern const struct etcd_service etcd_kv_service;
extern const struct etcd_service etcd_range_stream_service;
extern const struct etcd_service etcd_defragment_service;
extern const struct etcd_service etcd_lease_service;
extern const struct etcd_service etcd_watch_service;
extern const struct etcd_service etcd_snapshot_service;
extern const struct etcd_service etcd_import_service;
extern const struct etcd_service etcd_lock_service;
extern const struct etcd_service etcd_election_service;
extern const struct etcd_service etcd_cluster_service;
extern const struct etcd_service etcd_alarm_service;
extern const struct etcd_service etcd_health_service;
extern const struct etcd_service etcd_hash_service;
extern const struct etcd_service etcd_members_service;
extern const struct etcd_service etcd_reflection_service;
extern const struct etcd_service etcd_maintenance_service;
extern const struct etcd_service etcd_auth_service;
/* Methods that streams call. */
extern const struct etcd_method *const etcd_range;
extern const struct etcd_method *const etcd_txn;
extern const struct etcd_method *const etcd_lease_grant;

/* etcd_method.c. All methods, numbered from 0; NULL behind the last one. */
const struct etcd_method *etcd_method_at(size_t number);
/* By its path in gRPC; NULL: there is none. `out_number` may be NULL. */
const struct etcd_method *etcd_method_find(struct str path, size_t *out_number);
/* etcd_answer.c: what follows "/v3/" in a path of the gateway; data == NULL for any other path. */
struct str etcd_gateway_name(struct str path);
/* The method that a request of gRPC or of the gateway names. */
const struct etcd_method *etcd_method_of(const struct http_exchange *exchange, size_t *out_number);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_proto.h - the messages of etcd's rpc.proto and kv.proto that this server uses, as tables
 * over the structs of coord/ and those below.
 */
#include "api/etcd/etcd_wire.h"
#include "coord/coord.h"

struct etcd_texts {
    struct str *items;
    size_t count;
};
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
struct etcd_member_list {
    struct coord_header header;
    struct etcd_members members;
};
struct etcd_status {
    struct coord_header header;
    struct str version;
    int64_t db_size;
    uint64_t leader;
    uint64_t raft_index;
    uint64_t raft_term;
    uint64_t raft_applied_index;
    struct etcd_texts errors;
    int64_t db_size_in_use;
    bool is_learner;
};
struct etcd_alarm_request {
    int32_t action; /* 0 get, 1 activate, 2 deactivate */
    uint64_t member_id;
    int32_t alarm;
};
struct etcd_alarm_response {
    struct coord_header header;
};
struct etcd_login_request {
    struct str name;
    struct str password;
};
struct etcd_login_response {
    struct coord_header header;
    struct str token;
};

/* Requests; each is decoded into its member of a coord_request or into the struct named here. */
extern const struct wire_message etcd_range_request;
extern const struct wire_message etcd_put_request;
extern const struct wire_message etcd_delete_request;
extern const struct wire_message etcd_txn_request;
extern const struct wire_message etcd_compact_request;
extern const struct wire_message etcd_alarm_request;
extern const struct wire_message etcd_login_request;

extern const struct wire_message etcd_range_response;
extern const struct wire_message etcd_put_response;
extern const struct wire_message etcd_delete_response;
extern const struct wire_message etcd_txn_response;
extern const struct wire_message etcd_compact_response;
extern const struct wire_message etcd_member_list_response;
extern const struct wire_message etcd_status_response;
extern const struct wire_message etcd_alarm_response;
extern const struct wire_message etcd_login_response;

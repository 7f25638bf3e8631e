/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * etcd_proto.h - the messages of etcd's KV service, as tables over the structs of state/etcd/.
 * Every other service has its tables in its own file.
 */
#include "server/api/etcd/wire/etcd_wire.h"
#include "state/etcd/keyspace.h"

struct etcd_texts {
    struct str *items;
    size_t count;
};
/* A response that has nothing else. */
struct etcd_bare_response {
    struct keyspace_header header;
};

extern const struct wire_message etcd_header;
extern const struct wire_message etcd_key_value;

/* Each is its member of a keyspace_request or keyspace_response. */
extern const struct wire_message etcd_range_request;
extern const struct wire_message etcd_put_request;
extern const struct wire_message etcd_delete_request;
extern const struct wire_message etcd_txn_request;
extern const struct wire_message etcd_compact_request;
extern const struct wire_message etcd_range_response;
extern const struct wire_message etcd_put_response;
extern const struct wire_message etcd_delete_response;
extern const struct wire_message etcd_txn_response;
extern const struct wire_message etcd_compact_response;

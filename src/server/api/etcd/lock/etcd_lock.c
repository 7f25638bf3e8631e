/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_lock.c - the Lock service (etcd's v3lock.proto). Unlock is a plain deletion.
 */
#include "server/api/etcd/etcd_call.h"
#include "server/api/etcd/lock/etcd_contest.h"

#define WIRE_TYPE struct etcd_contest_request
static const struct wire_message lock_request =
    WIRE_TABLE("v3lockpb.LockRequest", WIRE_FIELD(1, BYTES, name, "name"),
               WIRE_FIELD(2, INT64, lease, "lease"));
#undef WIRE_TYPE

#define WIRE_TYPE struct etcd_contest_response
static const struct wire_message lock_response =
    WIRE_TABLE("v3lockpb.LockResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
               WIRE_FIELD(2, BYTES, leader.key, "key"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_delete
static const struct wire_message unlock_request =
    WIRE_TABLE("v3lockpb.UnlockRequest", WIRE_FIELD(1, BYTES, key, "key"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_delete_response
static const struct wire_message unlock_response =
    WIRE_TABLE("v3lockpb.UnlockResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header));
#undef WIRE_TYPE

static const struct etcd_method methods[] = {
    {ETCD_PATH("/v3lockpb.Lock/Lock"),
     {"lock/lock"},
     RULE_KEY_LOCK,
     &lock_request,
     &lock_response,
     .stream = &etcd_contest},
    {ETCD_PATH("/v3lockpb.Lock/Unlock"),
     {"lock/unlock"},
     RULE_KEY_DELETE,
     &unlock_request,
     &unlock_response,
     KEYSPACE_DELETE,
     ETCD_KEYSPACE_WRITE("KEY_DELETE")},
};
const struct etcd_service etcd_lock_service = {methods, COUNTOF(methods)};

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_proto.c - the tables of the KV service. Names, numbers and kinds are those of etcd's
 * api/etcdserverpb/rpc.proto and api/mvccpb/kv.proto.
 */
#include "server/api/etcd/wire/etcd_proto.h"

/* --- parts --- */

#define WIRE_TYPE struct keyspace_header
const struct wire_message etcd_header = WIRE_TABLE(
    "etcdserverpb.ResponseHeader", WIRE_FIELD(1, UINT64, cluster_id, "cluster_id"),
    WIRE_FIELD(2, UINT64, member_id, "member_id"), WIRE_FIELD(3, INT64, revision, "revision"),
    WIRE_FIELD(4, UINT64, raft_term, "raft_term"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_kv
const struct wire_message etcd_key_value = WIRE_TABLE(
    "mvccpb.KeyValue", WIRE_FIELD(1, BYTES, key, "key"),
    WIRE_FIELD(2, INT64, create_revision, "create_revision"),
    WIRE_FIELD(3, INT64, mod_revision, "mod_revision"), WIRE_FIELD(4, INT64, version, "version"),
    WIRE_FIELD(5, BYTES, value, "value"), WIRE_FIELD(6, INT64, lease, "lease"));
#undef WIRE_TYPE

/* --- requests --- */

static const struct wire_enum sort_order =
    WIRE_VALUES("etcdserverpb.RangeRequest.SortOrder", "NONE", "ASCEND", "DESCEND");
static const struct wire_enum sort_target =
    WIRE_VALUES("etcdserverpb.RangeRequest.SortTarget", "KEY", "VERSION", "CREATE", "MOD", "VALUE");
#define WIRE_TYPE struct keyspace_range
const struct wire_message etcd_range_request = WIRE_TABLE(
    "etcdserverpb.RangeRequest", WIRE_FIELD(1, BYTES, key, "key"),
    WIRE_FIELD(2, BYTES, range_end, "range_end"), WIRE_FIELD(3, INT64, limit, "limit"),
    WIRE_FIELD(4, INT64, revision, "revision"),
    WIRE_CHOICE(5, ENUM, sort_order, "sort_order", sort_order),
    WIRE_CHOICE(6, ENUM, sort_target, "sort_target", sort_target),
    WIRE_FIELD(7, BOOL, serializable, "serializable"), WIRE_FIELD(8, BOOL, keys_only, "keys_only"),
    WIRE_FIELD(9, BOOL, count_only, "count_only"),
    WIRE_FIELD(10, INT64, min_mod_revision, "min_mod_revision"),
    WIRE_FIELD(11, INT64, max_mod_revision, "max_mod_revision"),
    WIRE_FIELD(12, INT64, min_create_revision, "min_create_revision"),
    WIRE_FIELD(13, INT64, max_create_revision, "max_create_revision"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_put
const struct wire_message etcd_put_request = WIRE_TABLE(
    "etcdserverpb.PutRequest", WIRE_FIELD(1, BYTES, key, "key"),
    WIRE_FIELD(2, BYTES, value, "value"), WIRE_FIELD(3, INT64, lease, "lease"),
    WIRE_FIELD(4, BOOL, prev_kv, "prev_kv"), WIRE_FIELD(5, BOOL, ignore_value, "ignore_value"),
    WIRE_FIELD(6, BOOL, ignore_lease, "ignore_lease"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_delete
const struct wire_message etcd_delete_request = WIRE_TABLE(
    "etcdserverpb.DeleteRangeRequest", WIRE_FIELD(1, BYTES, key, "key"),
    WIRE_FIELD(2, BYTES, range_end, "range_end"), WIRE_FIELD(3, BOOL, prev_kv, "prev_kv"));
#undef WIRE_TYPE

static const struct wire_enum result =
    WIRE_VALUES("etcdserverpb.Compare.CompareResult", "EQUAL", "GREATER", "LESS", "NOT_EQUAL");
static const struct wire_enum target =
    WIRE_VALUES("etcdserverpb.Compare.CompareTarget", "VERSION", "CREATE", "MOD", "VALUE", "LEASE");
#define WIRE_TYPE struct keyspace_compare
static const struct wire_message compare = WIRE_TABLE(
    "etcdserverpb.Compare", WIRE_CHOICE(1, ENUM, result, "result", result),
    WIRE_CHOICE(2, ENUM, target, "target", target), WIRE_FIELD(3, BYTES, key, "key"),
    WIRE_CASE(4, INT64, number, "version", NULL, given, 1 + KEYSPACE_COMPARE_VERSION),
    WIRE_CASE(5, INT64, number, "create_revision", NULL, given, 1 + KEYSPACE_COMPARE_CREATE),
    WIRE_CASE(6, INT64, number, "mod_revision", NULL, given, 1 + KEYSPACE_COMPARE_MOD),
    WIRE_CASE(7, BYTES, value, "value", NULL, given, 1 + KEYSPACE_COMPARE_VALUE),
    WIRE_CASE(8, INT64, number, "lease", NULL, given, 1 + KEYSPACE_COMPARE_LEASE),
    WIRE_FIELD(64, BYTES, range_end, "range_end"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_request
static const struct wire_message op = WIRE_TABLE(
    "etcdserverpb.RequestOp",
    WIRE_CASE(1, MESSAGE, range, "request_range", &etcd_range_request, kind, KEYSPACE_RANGE),
    WIRE_CASE(2, MESSAGE, put, "request_put", &etcd_put_request, kind, KEYSPACE_PUT),
    WIRE_CASE(3, MESSAGE, remove, "request_delete_range", &etcd_delete_request, kind,
              KEYSPACE_DELETE),
    WIRE_CASE(4, MESSAGE, txn, "request_txn", &etcd_txn_request, kind, KEYSPACE_TXN));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_txn
const struct wire_message etcd_txn_request = WIRE_TABLE(
    "etcdserverpb.TxnRequest", WIRE_SUB(1, REPEATED, compare, "compare", compare),
    WIRE_SUB(2, REPEATED, success, "success", op), WIRE_SUB(3, REPEATED, failure, "failure", op));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_compact
const struct wire_message etcd_compact_request =
    WIRE_TABLE("etcdserverpb.CompactionRequest", WIRE_FIELD(1, INT64, revision, "revision"),
               WIRE_FIELD(2, BOOL, physical, "physical"));
#undef WIRE_TYPE

/* --- responses --- */

#define WIRE_TYPE struct keyspace_range_response
const struct wire_message etcd_range_response =
    WIRE_TABLE("etcdserverpb.RangeResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
               WIRE_SUB(2, REPEATED, kvs, "kvs", etcd_key_value), WIRE_FIELD(3, BOOL, more, "more"),
               WIRE_FIELD(4, INT64, count, "count"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_put_response
const struct wire_message etcd_put_response =
    WIRE_TABLE("etcdserverpb.PutResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
               WIRE_SUB(2, POINTER, prev_kv, "prev_kv", etcd_key_value));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_delete_response
const struct wire_message etcd_delete_response = WIRE_TABLE(
    "etcdserverpb.DeleteRangeResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
    WIRE_FIELD(2, INT64, deleted, "deleted"),
    WIRE_SUB(3, REPEATED, prev_kvs, "prev_kvs", etcd_key_value));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_response
static const struct wire_message answer = WIRE_TABLE(
    "etcdserverpb.ResponseOp",
    WIRE_CASE(1, MESSAGE, range, "response_range", &etcd_range_response, kind, KEYSPACE_RANGE),
    WIRE_CASE(2, MESSAGE, put, "response_put", &etcd_put_response, kind, KEYSPACE_PUT),
    WIRE_CASE(3, MESSAGE, remove, "response_delete_range", &etcd_delete_response, kind,
              KEYSPACE_DELETE),
    WIRE_CASE(4, MESSAGE, txn, "response_txn", &etcd_txn_response, kind, KEYSPACE_TXN));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_txn_response
const struct wire_message etcd_txn_response =
    WIRE_TABLE("etcdserverpb.TxnResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
               WIRE_FIELD(2, BOOL, succeeded, "succeeded"),
               WIRE_SUB(3, REPEATED, responses, "responses", answer));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_compact_response
const struct wire_message etcd_compact_response = WIRE_TABLE(
    "etcdserverpb.CompactionResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header));
#undef WIRE_TYPE

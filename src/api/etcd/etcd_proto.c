/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_proto.c - the tables. Numbers and kinds are those of etcd's api/etcdserverpb/rpc.proto and
 * api/mvccpb/kv.proto.
 */
#include "api/etcd/etcd_proto.h"

#define FIELD(number_, kind_, type, name)                                                          \
    {                                                                                              \
        .number = (number_), .kind = WIRE_##kind_, .offset = offsetof(type, name)                  \
    }
#define SUB(number_, kind_, type, name, message_)                                                  \
    {                                                                                              \
        .number = (number_), .kind = WIRE_##kind_, .offset = offsetof(type, name),                 \
        .message = &(message_)                                                                     \
    }
/* One field of a oneof. It is set if `which` has the value `value`. */
#define CASE(number_, kind_, type, name, which, value)                                             \
    {                                                                                              \
        .number = (number_), .kind = WIRE_##kind_, .offset = offsetof(type, name),                 \
        .case_offset = offsetof(type, which), .case_value = (value)                                \
    }
#define CASE_SUB(number_, type, name, message_, which, value)                                      \
    {                                                                                              \
        .number = (number_), .kind = WIRE_MESSAGE, .offset = offsetof(type, name),                 \
        .message = &(message_), .case_offset = offsetof(type, which), .case_value = (value)        \
    }
#define MESSAGE(table, type)                                                                       \
    {                                                                                              \
        .fields = (table), .field_count = COUNTOF(table), .size = sizeof(type)                     \
    }

/* --- parts --- */

static const struct wire_field header_fields[] = {
    FIELD(1, INT64, struct coord_header, cluster_id),
    FIELD(2, INT64, struct coord_header, member_id),
    FIELD(3, INT64, struct coord_header, revision),
    FIELD(4, INT64, struct coord_header, raft_term),
};
static const struct wire_message header = MESSAGE(header_fields, struct coord_header);

static const struct wire_field kv_fields[] = {
    FIELD(1, BYTES, struct coord_kv, key),
    FIELD(2, INT64, struct coord_kv, create_revision),
    FIELD(3, INT64, struct coord_kv, mod_revision),
    FIELD(4, INT64, struct coord_kv, version),
    FIELD(5, BYTES, struct coord_kv, value),
    FIELD(6, INT64, struct coord_kv, lease),
};
static const struct wire_message kv = MESSAGE(kv_fields, struct coord_kv);

/* --- requests --- */

static const struct wire_field range_request_fields[] = {
    FIELD(1, BYTES, struct coord_range, key),
    FIELD(2, BYTES, struct coord_range, range_end),
    FIELD(3, INT64, struct coord_range, limit),
    FIELD(4, INT64, struct coord_range, revision),
    FIELD(5, INT32, struct coord_range, sort_order),
    FIELD(6, INT32, struct coord_range, sort_target),
    FIELD(7, BOOL, struct coord_range, serializable),
    FIELD(8, BOOL, struct coord_range, keys_only),
    FIELD(9, BOOL, struct coord_range, count_only),
    FIELD(10, INT64, struct coord_range, min_mod_revision),
    FIELD(11, INT64, struct coord_range, max_mod_revision),
    FIELD(12, INT64, struct coord_range, min_create_revision),
    FIELD(13, INT64, struct coord_range, max_create_revision),
};
const struct wire_message etcd_range_request = MESSAGE(range_request_fields, struct coord_range);

static const struct wire_field put_request_fields[] = {
    FIELD(1, BYTES, struct coord_put, key),         FIELD(2, BYTES, struct coord_put, value),
    FIELD(3, INT64, struct coord_put, lease),       FIELD(4, BOOL, struct coord_put, prev_kv),
    FIELD(5, BOOL, struct coord_put, ignore_value), FIELD(6, BOOL, struct coord_put, ignore_lease),
};
const struct wire_message etcd_put_request = MESSAGE(put_request_fields, struct coord_put);

static const struct wire_field delete_request_fields[] = {
    FIELD(1, BYTES, struct coord_delete, key),
    FIELD(2, BYTES, struct coord_delete, range_end),
    FIELD(3, BOOL, struct coord_delete, prev_kv),
};
const struct wire_message etcd_delete_request = MESSAGE(delete_request_fields, struct coord_delete);

static const struct wire_field compare_fields[] = {
    FIELD(1, INT32, struct coord_compare, result),
    FIELD(2, INT32, struct coord_compare, target),
    FIELD(3, BYTES, struct coord_compare, key),
    CASE(4, INT64, struct coord_compare, number, given, 1 + COORD_COMPARE_VERSION),
    CASE(5, INT64, struct coord_compare, number, given, 1 + COORD_COMPARE_CREATE),
    CASE(6, INT64, struct coord_compare, number, given, 1 + COORD_COMPARE_MOD),
    CASE(7, BYTES, struct coord_compare, value, given, 1 + COORD_COMPARE_VALUE),
    CASE(8, INT64, struct coord_compare, number, given, 1 + COORD_COMPARE_LEASE),
    FIELD(64, BYTES, struct coord_compare, range_end),
};
static const struct wire_message compare = MESSAGE(compare_fields, struct coord_compare);

static const struct wire_field op_fields[] = {
    CASE_SUB(1, struct coord_request, range, etcd_range_request, kind, COORD_RANGE),
    CASE_SUB(2, struct coord_request, put, etcd_put_request, kind, COORD_PUT),
    CASE_SUB(3, struct coord_request, remove, etcd_delete_request, kind, COORD_DELETE),
    CASE_SUB(4, struct coord_request, txn, etcd_txn_request, kind, COORD_TXN),
};
static const struct wire_message op = MESSAGE(op_fields, struct coord_request);

static const struct wire_field txn_request_fields[] = {
    SUB(1, REPEATED, struct coord_txn, compare, compare),
    SUB(2, REPEATED, struct coord_txn, success, op),
    SUB(3, REPEATED, struct coord_txn, failure, op),
};
const struct wire_message etcd_txn_request = MESSAGE(txn_request_fields, struct coord_txn);

static const struct wire_field compact_request_fields[] = {
    FIELD(1, INT64, struct coord_compact, revision),
    FIELD(2, BOOL, struct coord_compact, physical),
};
const struct wire_message etcd_compact_request =
    MESSAGE(compact_request_fields, struct coord_compact);

static const struct wire_field alarm_request_fields[] = {
    FIELD(1, INT32, struct etcd_alarm_request, action),
    FIELD(2, INT64, struct etcd_alarm_request, member_id),
    FIELD(3, INT32, struct etcd_alarm_request, alarm),
};
const struct wire_message etcd_alarm_request =
    MESSAGE(alarm_request_fields, struct etcd_alarm_request);

static const struct wire_field login_request_fields[] = {
    FIELD(1, BYTES, struct etcd_login_request, name),
    FIELD(2, BYTES, struct etcd_login_request, password),
};
const struct wire_message etcd_login_request =
    MESSAGE(login_request_fields, struct etcd_login_request);

/* --- responses --- */

static const struct wire_field range_response_fields[] = {
    SUB(1, MESSAGE, struct coord_range_response, header, header),
    SUB(2, REPEATED, struct coord_range_response, kvs, kv),
    FIELD(3, BOOL, struct coord_range_response, more),
    FIELD(4, INT64, struct coord_range_response, count),
};
const struct wire_message etcd_range_response =
    MESSAGE(range_response_fields, struct coord_range_response);

static const struct wire_field put_response_fields[] = {
    SUB(1, MESSAGE, struct coord_put_response, header, header),
    SUB(2, POINTER, struct coord_put_response, prev_kv, kv),
};
const struct wire_message etcd_put_response =
    MESSAGE(put_response_fields, struct coord_put_response);

static const struct wire_field delete_response_fields[] = {
    SUB(1, MESSAGE, struct coord_delete_response, header, header),
    FIELD(2, INT64, struct coord_delete_response, deleted),
    SUB(3, REPEATED, struct coord_delete_response, prev_kvs, kv),
};
const struct wire_message etcd_delete_response =
    MESSAGE(delete_response_fields, struct coord_delete_response);

static const struct wire_field answer_fields[] = {
    CASE_SUB(1, struct coord_response, range, etcd_range_response, kind, COORD_RANGE),
    CASE_SUB(2, struct coord_response, put, etcd_put_response, kind, COORD_PUT),
    CASE_SUB(3, struct coord_response, remove, etcd_delete_response, kind, COORD_DELETE),
    CASE_SUB(4, struct coord_response, txn, etcd_txn_response, kind, COORD_TXN),
};
static const struct wire_message answer = MESSAGE(answer_fields, struct coord_response);

static const struct wire_field txn_response_fields[] = {
    SUB(1, MESSAGE, struct coord_txn_response, header, header),
    FIELD(2, BOOL, struct coord_txn_response, succeeded),
    SUB(3, REPEATED, struct coord_txn_response, responses, answer),
};
const struct wire_message etcd_txn_response =
    MESSAGE(txn_response_fields, struct coord_txn_response);

static const struct wire_field compact_response_fields[] = {
    SUB(1, MESSAGE, struct coord_compact_response, header, header),
};
const struct wire_message etcd_compact_response =
    MESSAGE(compact_response_fields, struct coord_compact_response);

static const struct wire_field member_fields[] = {
    FIELD(1, INT64, struct etcd_member, id),
    FIELD(2, BYTES, struct etcd_member, name),
    FIELD(3, TEXTS, struct etcd_member, peer_urls),
    FIELD(4, TEXTS, struct etcd_member, client_urls),
    FIELD(5, BOOL, struct etcd_member, is_learner),
};
static const struct wire_message member = MESSAGE(member_fields, struct etcd_member);

static const struct wire_field member_list_fields[] = {
    SUB(1, MESSAGE, struct etcd_member_list, header, header),
    SUB(2, REPEATED, struct etcd_member_list, members, member),
};
const struct wire_message etcd_member_list_response =
    MESSAGE(member_list_fields, struct etcd_member_list);

static const struct wire_field status_fields[] = {
    SUB(1, MESSAGE, struct etcd_status, header, header),
    FIELD(2, BYTES, struct etcd_status, version),
    FIELD(3, INT64, struct etcd_status, db_size),
    FIELD(4, INT64, struct etcd_status, leader),
    FIELD(5, INT64, struct etcd_status, raft_index),
    FIELD(6, INT64, struct etcd_status, raft_term),
    FIELD(7, INT64, struct etcd_status, raft_applied_index),
    FIELD(8, TEXTS, struct etcd_status, errors),
    FIELD(9, INT64, struct etcd_status, db_size_in_use),
    FIELD(10, BOOL, struct etcd_status, is_learner),
};
const struct wire_message etcd_status_response = MESSAGE(status_fields, struct etcd_status);

static const struct wire_field alarm_response_fields[] = {
    SUB(1, MESSAGE, struct etcd_alarm_response, header, header),
};
const struct wire_message etcd_alarm_response =
    MESSAGE(alarm_response_fields, struct etcd_alarm_response);

static const struct wire_field login_response_fields[] = {
    SUB(1, MESSAGE, struct etcd_login_response, header, header),
    FIELD(2, BYTES, struct etcd_login_response, token),
};
const struct wire_message etcd_login_response =
    MESSAGE(login_response_fields, struct etcd_login_response);

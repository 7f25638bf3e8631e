/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_lease.c - the Lease service.
 *
 * A stream of keep-alives turns all requests that have arrived into one call of a method of tarn's
 * own, Renew. That call goes to the leader like any write.
 */
#include "server/api/etcd/etcd_call.h"
#include "server/api/etcd/etcd_stream.h"

enum { RENEW, GRANT = 2 }; /* places in the table of methods */

#define WIRE_TYPE struct keyspace_lease
static const struct wire_message grant_request =
    WIRE_TABLE("etcdserverpb.LeaseGrantRequest", WIRE_FIELD(1, INT64, ttl, "TTL"),
               WIRE_FIELD(2, INT64, id, "ID"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_lease
static const struct wire_message revoke_request =
    WIRE_TABLE("etcdserverpb.LeaseRevokeRequest", WIRE_FIELD(1, INT64, id, "ID"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_lease
static const struct wire_message keep_request =
    WIRE_TABLE("etcdserverpb.LeaseKeepAliveRequest", WIRE_FIELD(1, INT64, id, "ID"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_lease
static const struct wire_message time_request =
    WIRE_TABLE("etcdserverpb.LeaseTimeToLiveRequest", WIRE_FIELD(1, INT64, id, "ID"),
               WIRE_FIELD(2, BOOL, keys, "keys"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_lease
static const struct wire_message listed =
    WIRE_TABLE("etcdserverpb.LeaseStatus", WIRE_FIELD(1, INT64, id, "ID"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_lease
static const struct wire_message renewal =
    WIRE_TABLE("tarn.Renewal", WIRE_FIELD(1, INT64, id, "ID"), WIRE_FIELD(2, INT64, ttl, "TTL"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_lease_response
static const struct wire_message grant_response = WIRE_TABLE(
    "etcdserverpb.LeaseGrantResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
    WIRE_FIELD(2, INT64, id, "ID"), WIRE_FIELD(3, INT64, ttl, "TTL"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_lease_response
static const struct wire_message revoke_response = WIRE_TABLE(
    "etcdserverpb.LeaseRevokeResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_lease_response
static const struct wire_message keep_response = WIRE_TABLE(
    "etcdserverpb.LeaseKeepAliveResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
    WIRE_FIELD(2, INT64, id, "ID"), WIRE_FIELD(3, INT64, ttl, "TTL"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_lease_response
static const struct wire_message time_response = WIRE_TABLE(
    "etcdserverpb.LeaseTimeToLiveResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
    WIRE_FIELD(2, INT64, id, "ID"), WIRE_FIELD(3, INT64, ttl, "TTL"),
    WIRE_FIELD(4, INT64, granted_ttl, "grantedTTL"), WIRE_FIELD(5, BLOBS, keys, "keys"));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_leases_response
static const struct wire_message list_response = WIRE_TABLE(
    "etcdserverpb.LeaseLeasesResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
    WIRE_SUB(2, REPEATED, leases, "leases", listed));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_leases_response
static const struct wire_message renew_response =
    WIRE_TABLE("tarn.RenewResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
               WIRE_SUB(2, REPEATED, leases, "leases", renewal));
#undef WIRE_TYPE

#define WIRE_TYPE struct keyspace_leases
static const struct wire_message renew_request =
    WIRE_TABLE("tarn.RenewRequest", WIRE_SUB(1, REPEATED, items, "leases", renewal));
#undef WIRE_TYPE

static const struct wire_message list_request = WIRE_EMPTY("etcdserverpb.LeaseLeasesRequest");

static void answer_renewals(struct etcd_stream *stream)
{
    struct keyspace_leases_response renewed;
    if (!etcd_stream_answer(stream, &renewed)) {
        /* At UNAVAILABLE a client opens a new stream. */
        bool is_late = stream->answer.code == GRPC_DEADLINE_EXCEEDED;
        etcd_stream_finish(stream, is_late ? GRPC_UNAVAILABLE : stream->answer.code,
                           is_late ? STR("etcdserver: request timed out") : stream->answer.text);
        return;
    }
    for (size_t i = 0; i < renewed.leases.count; i++)
        etcd_stream_send(stream,
                         &(struct keyspace_lease_response){.header = renewed.header,
                                                           .id = renewed.leases.items[i].id,
                                                           .ttl = renewed.leases.items[i].ttl});
}

static void keep_turn(struct etcd_stream *stream)
{
    struct keyspace_lease lease;
    struct buf all;
    size_t count = 0;
    if (stream->answer.is_new)
        answer_renewals(stream);
    if (!etcd_stream_has_room(stream))
        return;
    buf_init(&all, stream->arena, SIZE_MAX);
    for (; count < KEYSPACE_RENEWALS_MAX && etcd_stream_receive(stream, &lease); count++)
        buf_append(&all, &lease, sizeof(lease));
    if (all.failed != STATUS_OK)
        etcd_stream_fail(stream, (status){all.failed});
    else if (count > 0)
        etcd_stream_call(stream, &etcd_lease_service.methods[RENEW],
                         &(struct keyspace_leases){(void *)all.data, count});
    else if (stream->input_ended)
        etcd_stream_finish(stream, GRPC_OK, STR(""));
}

static const struct etcd_stream_type keep_alive = {.turn = keep_turn};

static const struct etcd_method methods[] = {
    [RENEW] = {ETCD_PATH("/tarn.Lease/Renew"),
               {NULL},
               RULE_LEASE_RENEW,
               &renew_request,
               &renew_response,
               KEYSPACE_LEASE_RENEW,
               ETCD_KEYSPACE_WRITE("LEASE_RENEW"),
               .may_repeat = true},
    {ETCD_PATH("/etcdserverpb.Lease/LeaseKeepAlive"),
     {"lease/keepalive"},
     RULE_LEASE_RENEW,
     &keep_request,
     &keep_response,
     .stream = &keep_alive,
     .streams_requests = true,
     .streams_responses = true},
    [GRANT] = {ETCD_PATH("/etcdserverpb.Lease/LeaseGrant"),
               {"lease/grant"},
               RULE_LEASE_GRANT,
               &grant_request,
               &grant_response,
               KEYSPACE_LEASE_GRANT,
               ETCD_KEYSPACE_WRITE("LEASE_GRANT")},
    {ETCD_PATH("/etcdserverpb.Lease/LeaseRevoke"),
     {"lease/revoke", "kv/lease/revoke"},
     RULE_LEASE_REVOKE,
     &revoke_request,
     &revoke_response,
     KEYSPACE_LEASE_REVOKE,
     ETCD_KEYSPACE_WRITE("LEASE_REVOKE")},
    {ETCD_PATH("/etcdserverpb.Lease/LeaseTimeToLive"),
     {"lease/timetolive", "kv/lease/timetolive"},
     RULE_LEASE_SHOW,
     &time_request,
     &time_response,
     KEYSPACE_LEASE_TIME,
     ETCD_KEYSPACE_WRITE("LEASE_SHOW"),
     .may_repeat = true},
    {ETCD_PATH("/etcdserverpb.Lease/LeaseLeases"),
     {"lease/leases", "kv/lease/leases"},
     RULE_LEASE_SHOW,
     &list_request,
     &list_response,
     KEYSPACE_LEASE_LIST},
};
const struct etcd_service etcd_lease_service = {methods, COUNTOF(methods)};
const struct etcd_method *const etcd_lease_grant = &methods[GRANT];

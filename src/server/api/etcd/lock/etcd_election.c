/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_election.c - the Election service (etcd's v3election.proto). Campaign is in etcd_contest.c.
 */
#include "server/api/etcd/lock/etcd_contest.h"

struct leader_response {
    struct keyspace_header header;
    struct keyspace_kv kv;
};
struct change {
    struct etcd_leader_key *leader;
    struct str value;
};

#define WIRE_TYPE struct etcd_leader_key
static const struct wire_message leader_key = WIRE_TABLE(
    "v3electionpb.LeaderKey", WIRE_FIELD(1, BYTES, name, "name"), WIRE_FIELD(2, BYTES, key, "key"),
    WIRE_FIELD(3, INT64, revision, "rev"), WIRE_FIELD(4, INT64, lease, "lease"));
#undef WIRE_TYPE

#define WIRE_TYPE struct etcd_contest_request
static const struct wire_message campaign_request =
    WIRE_TABLE("v3electionpb.CampaignRequest", WIRE_FIELD(1, BYTES, name, "name"),
               WIRE_FIELD(2, INT64, lease, "lease"), WIRE_FIELD(3, BYTES, value, "value"));
#undef WIRE_TYPE

#define WIRE_TYPE struct etcd_contest_request
static const struct wire_message leader_request =
    WIRE_TABLE("v3electionpb.LeaderRequest", WIRE_FIELD(1, BYTES, name, "name"));
#undef WIRE_TYPE

#define WIRE_TYPE struct etcd_contest_response
static const struct wire_message campaign_response =
    WIRE_TABLE("v3electionpb.CampaignResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
               WIRE_SUB(2, MESSAGE, leader, "leader", leader_key));
#undef WIRE_TYPE

#define WIRE_TYPE struct leader_response
static const struct wire_message leader_response =
    WIRE_TABLE("v3electionpb.LeaderResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
               WIRE_SUB(2, MESSAGE, kv, "kv", etcd_key_value));
#undef WIRE_TYPE

#define WIRE_TYPE struct change
static const struct wire_message proclaim_request =
    WIRE_TABLE("v3electionpb.ProclaimRequest", WIRE_SUB(1, POINTER, leader, "leader", leader_key),
               WIRE_FIELD(2, BYTES, value, "value"));
#undef WIRE_TYPE

#define WIRE_TYPE struct change
static const struct wire_message resign_request =
    WIRE_TABLE("v3electionpb.ResignRequest", WIRE_SUB(1, POINTER, leader, "leader", leader_key));
#undef WIRE_TYPE

#define WIRE_TYPE struct etcd_bare_response
static const struct wire_message proclaim_response = WIRE_TABLE(
    "v3electionpb.ProclaimResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header));
#undef WIRE_TYPE

#define WIRE_TYPE struct etcd_bare_response
static const struct wire_message resign_response =
    WIRE_TABLE("v3electionpb.ResignResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header));
#undef WIRE_TYPE

/* --- Proclaim and Resign --- */

static bool proclaims(const struct etcd_stream *stream)
{
    return stream->method->request == &proclaim_request;
}

static void answer_change(struct etcd_stream *stream)
{
    struct keyspace_txn_response answer;
    if (!etcd_stream_answer(stream, &answer)) {
        etcd_contest_fail(stream);
    } else if (proclaims(stream) && !answer.succeeded) {
        etcd_stream_finish(stream, GRPC_UNKNOWN, STR("election: not leader"));
    } else {
        etcd_stream_send(stream, &(struct etcd_bare_response){answer.header});
        etcd_stream_finish(stream, GRPC_OK, STR(""));
    }
}

static void change_turn(struct etcd_stream *stream)
{
    struct contest_txn txn;
    struct change request;
    if (stream->answer.is_new) {
        answer_change(stream);
    } else if (!etcd_stream_receive(stream, &request)) {
        return;
    } else if (request.leader == NULL) {
        etcd_stream_finish(stream, GRPC_UNKNOWN, STR("\"leader\" field must be provided"));
    } else {
        const struct contender leader = {.key = request.leader->key,
                                         .lease = request.leader->lease,
                                         .revision = request.leader->revision};
        contest_change(&leader, proclaims(stream) ? &request.value : NULL, &txn);
        etcd_stream_call(stream, etcd_txn, &txn.txn);
    }
}

/* --- Leader and Observe --- */

/* Observe watches all keys of the election. When the leader's key is deleted, it reads who leads
 * from that revision on. */
struct observer {
    struct contender names;
    struct etcd_watchers watchers;
    struct buf leader; /* its key; empty: there is none */
    bool must_read;
    int64_t read_at; /* revision; 0: the newest */
};
enum { WATCH_ID = 1 };

static void tell_leader(struct etcd_stream *stream, int64_t revision, const struct keyspace_kv *kv)
{
    struct observer *observer = stream->state;
    buf_clear(&observer->leader);
    buf_str(&observer->leader, kv->key);
    if (observer->leader.failed != STATUS_OK)
        etcd_stream_fail(stream, (status){STATUS_NOMEM});
    etcd_stream_send(stream, &(struct leader_response){{.revision = revision}, *kv});
}

static void on_watch(struct etcd_stream *stream, struct watch_response *response)
{
    struct observer *observer = stream->state;
    if (response->cancel_reason.size > 0)
        etcd_stream_finish(stream, GRPC_UNKNOWN, response->cancel_reason);
    if (response->compact_revision != 0 && !observer->must_read) {
        observer->must_read = true;
        observer->read_at = 0;
    }
    for (size_t i = 0; i < response->events.count && !observer->must_read; i++) {
        const struct watch_event *change = &response->events.items[i];
        bool is_leader = str_eq(change->kv.key, buf_view(&observer->leader));
        if (change->type == WATCH_PUT && (is_leader || observer->leader.size == 0))
            tell_leader(stream, change->kv.mod_revision, &change->kv);
        observer->must_read = change->type == WATCH_DELETE && is_leader;
        observer->read_at = change->kv.mod_revision;
    }
}

static void take_leader(struct etcd_stream *stream)
{
    struct observer *observer = stream->state;
    struct keyspace_range_response answer;
    if (!etcd_stream_answer(stream, &answer)) {
        observer->must_read = stream->answer.code == GRPC_OUT_OF_RANGE && observer->read_at != 0;
        observer->read_at = 0; /* that revision was compacted */
        if (!observer->must_read)
            etcd_contest_fail(stream);
        return;
    }
    int64_t revision = observer->read_at != 0 ? observer->read_at : answer.header.revision;
    buf_clear(&observer->leader);
    if (answer.kvs.count > 0)
        tell_leader(stream, revision, &answer.kvs.items[0]);
    if (!stream->method->streams_responses) {
        etcd_stream_finish(stream, answer.kvs.count > 0 ? GRPC_OK : GRPC_UNKNOWN,
                           STR("election: no leader"));
        return;
    }
    etcd_watchers_create(&observer->watchers,
                         &(const struct watch_create){.key = observer->names.prefix,
                                                      .range_end = observer->names.prefix_end,
                                                      .start_revision = revision + 1,
                                                      .watch_id = WATCH_ID});
}

static void observe_turn(struct etcd_stream *stream)
{
    struct observer *observer = stream->state;
    struct etcd_contest_request request;
    etcd_watchers_open(&observer->watchers, stream, on_watch);
    if (observer->names.prefix.size == 0 && etcd_stream_receive(stream, &request)) {
        buf_init(&observer->leader, stream->exchange->arena, SIZE_MAX);
        observer->must_read = true;
        if (!contender_init(&observer->names, request.name, 0, stream->exchange->arena))
            etcd_stream_fail(stream, (status){STATUS_NOMEM});
    }
    if (stream->answer.is_new)
        take_leader(stream);
    etcd_watchers_deliver(&observer->watchers);
    if (!observer->must_read || etcd_stream_is_busy(stream))
        return;
    struct keyspace_range holder = contest_holder(&observer->names);
    holder.revision = observer->read_at;
    observer->must_read = false;
    watch_cancel(&observer->watchers.all, WATCH_ID);
    etcd_stream_call(stream, etcd_range, &holder);
}

static void close_observer(struct etcd_stream *stream)
{
    struct observer *observer = stream->state;
    etcd_watchers_close(&observer->watchers);
}

static const struct etcd_stream_type change_type = {.turn = change_turn};
static const struct etcd_stream_type observe_type = {sizeof(struct observer), observe_turn,
                                                     close_observer};

static const struct etcd_method methods[] = {
    {ETCD_PATH("/v3electionpb.Election/Campaign"),
     {"election/campaign"},
     RULE_KEY_LOCK,
     &campaign_request,
     &campaign_response,
     .stream = &etcd_contest},
    {ETCD_PATH("/v3electionpb.Election/Proclaim"),
     {"election/proclaim"},
     RULE_KEY_TRANSACTION,
     &proclaim_request,
     &proclaim_response,
     .stream = &change_type},
    {ETCD_PATH("/v3electionpb.Election/Resign"),
     {"election/resign"},
     RULE_KEY_TRANSACTION,
     &resign_request,
     &resign_response,
     .stream = &change_type},
    {ETCD_PATH("/v3electionpb.Election/Leader"),
     {"election/leader"},
     RULE_KEY_RANGE,
     &leader_request,
     &leader_response,
     .stream = &observe_type},
    {ETCD_PATH("/v3electionpb.Election/Observe"),
     {"election/observe"},
     RULE_KEY_WATCH,
     &leader_request,
     &leader_response,
     .stream = &observe_type,
     .streams_responses = true},
};
const struct etcd_service etcd_election_service = {methods, COUNTOF(methods)};

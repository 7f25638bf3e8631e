/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_snapshot.c - Maintenance.Snapshot. A pool thread makes one piece of the file at a time, and
 * the next one when the client has room.
 *
 * Without a quorum the node's own state is sent: then a snapshot is needed most. While it is sent
 * the state cannot reuse its pages, so the client must keep up a least rate.
 */
#include "server/api/etcd/etcd_call.h"
#include "server/api/etcd/etcd_stream.h"
#include "server/api/etcd/operations/etcd_operations.h"
#include "server/api/etcd/transfer/etcd_file.h"
#include "server/api/pool_job.h"

enum { SNAPSHOTS_MAX = 4, CATCH_UP_MS = 1000, MESSAGE_BYTES = 64 << 10 };
/* A client has this time, and a microsecond more for each byte. */
static const uint64_t patience_ns = UINT64_C(30000000000);

struct response {
    uint64_t remaining_bytes;
    struct str blob;
    struct str version;
};
static const struct wire_message request = WIRE_EMPTY("etcdserverpb.SnapshotRequest");
#define WIRE_TYPE struct response
static const struct wire_message response = WIRE_TABLE(
    "etcdserverpb.SnapshotResponse", WIRE_FIELD(2, UINT64, remaining_bytes, "remaining_bytes"),
    WIRE_FIELD(3, BYTES, blob, "blob"), WIRE_FIELD(4, STRING, version, "version"));
#undef WIRE_TYPE

struct sending {
    struct etcd_stream *stream; /* NULL until the request has come */
    struct node_read read;
    bool is_counted;
    struct kv_snapshot *snapshot;
    struct etcd_file_writer *writer;
    struct pool_job job;
    status result; /* of the job */
    struct etcd_file_piece piece;
    uint64_t deadline_ns; /* 0 until the first byte */
};

static void caught_up(struct node_read *read, status result, struct kv_snapshot *snapshot)
{
    (void)result;
    kv_snapshot_close(snapshot);
    etcd_stream_resume(CONTAINER_OF(read, struct sending, read)->stream);
}

static void catch_up(struct etcd_stream *stream, uint64_t now_ns)
{
    struct sending *sending = stream->state;
    sending->stream = stream;
    sending->read = (struct node_read){.consistency = NODE_LINEARIZABLE,
                                       .deadline_ns = now_ns + CATCH_UP_MS * UINT64_C(1000000),
                                       .opens_snapshot = true,
                                       .done = caught_up};
    etcd_stream_suspend(stream);
    node_read_submit(stream->etcd->node, &sending->read);
}

static status check_access(struct etcd_stream *stream, struct kv_snapshot *snapshot)
{
    const struct keyspace_request all = {KEYSPACE_RANGE, .range = {STR(""), STR("\0")}};
    struct access_context access;
    status result = checking_begin(stream->etcd->checking, stream->exchange, snapshot,
                                   RULE_KEY_SNAPSHOT, &stream->diag, &access);
    if (is_ok(result))
        result = access_check_keys(&access, &all);
    checking_report_read(stream->etcd->checking, &access, result);
    return result;
}

static status open_writer(struct etcd_stream *stream)
{
    struct sending *sending = stream->state;
    TRY(node_read(stream->etcd->node, &stream->diag, &sending->snapshot));
    TRY(check_access(stream, sending->snapshot));
    struct keyspace_context context = {.view = &sending->snapshot->reader, .diag = &stream->diag};
    TRY(keyspace_check_complete(&context));
    sending->is_counted = true;
    if (atomic_fetch_add(&stream->etcd->snapshots, 1) >= SNAPSHOTS_MAX)
        return FAIL(&stream->diag, EXHAUSTED, "%d snapshots are being sent already", SNAPSHOTS_MAX);
    return etcd_file_writer_open(context.view, &stream->diag, &sending->writer);
}

static status make_piece(struct pool_job *job)
{
    struct sending *sending = CONTAINER_OF(job, struct sending, job);
    return etcd_file_writer_step(sending->writer, &sending->piece);
}

static void piece_made(struct pool_job *job, status result)
{
    struct sending *sending = CONTAINER_OF(job, struct sending, job);
    sending->result = result;
    etcd_stream_resume(sending->stream);
}

static void order_piece(struct etcd_stream *stream)
{
    struct sending *sending = stream->state;
    sending->job = (struct pool_job){.work = make_piece, .done = piece_made, .diag = &stream->diag};
    etcd_stream_suspend(stream);
    status submitted =
        pool_job_submit(stream->etcd->checking->pool, stream->etcd->env, 0, &sending->job);
    if (!is_ok(submitted))
        piece_made(&sending->job, submitted);
}

static void send_piece(struct etcd_stream *stream, uint64_t now_ns)
{
    struct sending *sending = stream->state;
    struct str *rest = &sending->piece.bytes;
    if (sending->deadline_ns == 0 && rest->size > 0)
        sending->deadline_ns = now_ns + patience_ns;
    while (rest->size > 0 && etcd_stream_has_room(stream)) {
        struct response message = {.blob = {rest->data, u64_min(rest->size, MESSAGE_BYTES)},
                                   .version = STR(ETCD_VERSION)};
        *rest = str_from_pos(*rest, message.blob.size);
        message.remaining_bytes = sending->piece.remaining + rest->size;
        sending->deadline_ns += message.blob.size * 1000;
        etcd_stream_send(stream, &message);
    }
}

static void turn(struct etcd_stream *stream)
{
    struct sending *sending = stream->state;
    uint64_t now_ns = stream->etcd->env->ops->monotonic_ns(stream->etcd->env);
    char nothing = 0;
    if (sending->stream == NULL) {
        if (etcd_stream_receive(stream, &nothing))
            catch_up(stream, now_ns);
        return;
    }
    if (sending->writer == NULL)
        sending->result = open_writer(stream);
    if (!is_ok(sending->result)) {
        etcd_stream_fail(stream, sending->result);
        return;
    }
    send_piece(stream, now_ns);
    if (sending->piece.bytes.size == 0 && sending->piece.is_last)
        etcd_stream_finish(stream, GRPC_OK, STR(""));
    else if (sending->piece.bytes.size == 0)
        order_piece(stream);
    else if (now_ns > sending->deadline_ns)
        etcd_stream_finish(stream, GRPC_DEADLINE_EXCEEDED,
                           STR("the snapshot is read too slowly: less than 1 MB a second"));
}

static void close_sending(struct etcd_stream *stream)
{
    struct sending *sending = stream->state;
    etcd_file_writer_close(sending->writer);
    kv_snapshot_close(sending->snapshot);
    if (sending->is_counted)
        atomic_fetch_sub(&stream->etcd->snapshots, 1);
}

static const struct etcd_stream_type type = {sizeof(struct sending), turn, close_sending};

static const struct etcd_method methods[] = {
    {ETCD_PATH("/etcdserverpb.Maintenance/Snapshot"),
     {"maintenance/snapshot"},
     RULE_KEY_SNAPSHOT,
     &request,
     &response,
     .stream = &type,
     .streams_responses = true},
};
const struct etcd_service etcd_snapshot_service = {methods, COUNTOF(methods)};

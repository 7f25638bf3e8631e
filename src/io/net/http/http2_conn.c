/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http2_conn.c - a connection that uses HTTP/2 (RFC 9113): nghttp2's session between the socket and
 * the streams.
 *
 *     on_read -> input -> nghttp2 -> callbacks -> http2_stream.c -> handler
 *     answers -> http2_answer.c -> nghttp2 -> http2_send.c -> socket
 *
 * I1  The callbacks of nghttp2 call it only to submit frames, and never end the connection
 *     (in_session).
 * I2  A connection is freed when libuv has closed its handle and its last stream is over; a stream
 *     that a handler holds survives the client's reset and the connection's end.
 *
 * Limits against floods: streams, streams that were reset while a handler works for them, the rate
 * of resets, settings, continuations and unsent acknowledgements (nghttp2 ends the session).
 */
#include "io/net/http/http2_internal.h"

const char http2_preface[HTTP2_PREFACE_SIZE + 1] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

enum {
    SETTINGS_MAX = 32,
    CONTINUATIONS_MAX = 8,
    ACKS_MAX = 256,
    WAVE_STEPS = 256, /* 128 requests; I2 in http_loop.c */
    RESETS_BURST = 1000,
    RESETS_PER_SECOND = 100,
    NOTICE_MS = 1000 /* longer than a round trip */
};

size_t http2__match_preface(size_t at, const char *data, size_t size)
{
    size_t n = 0;
    while (at + n < HTTP2_PREFACE_SIZE && n < size && data[n] == http2_preface[at + n])
        n++;
    return n;
}

/* --- nghttp2's callbacks --- */

static struct http2_stream *stream_of(nghttp2_session *session, int32_t id)
{
    return nghttp2_session_get_stream_user_data(session, id);
}

static bool is_request(const nghttp2_frame *frame)
{
    return frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
}

static int on_begin_headers(nghttp2_session *session, const nghttp2_frame *frame, void *user_data)
{
    struct http_conn *conn = user_data;
    if (!is_request(frame))
        return 0;
    conn->h2->steps++;
    if (conn->exchange_count >= 2 * conn->loop->server->limits.streams_max) {
        http__count_rejected(conn->loop->server, "overloaded");
        return nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
                                         NGHTTP2_REFUSED_STREAM);
    }
    struct http2_stream *stream = http2__stream_open(conn, frame->hd.stream_id);
    if (stream == NULL)
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    return nghttp2_session_set_stream_user_data(session, frame->hd.stream_id, stream);
}

/* The stream that a frame of the client is for; NULL: it is dropped. */
static struct http2_stream *receiver_of(nghttp2_session *session, int32_t id)
{
    struct http2_stream *stream = stream_of(session, id);
    return stream == NULL || stream->is_malformed ? NULL : stream;
}

/* RFC 9113 §8.1.1 */
static int reset_malformed(struct http2_stream *stream)
{
    stream->is_malformed = true;
    return nghttp2_submit_rst_stream(stream->conn->h2->session, NGHTTP2_FLAG_NONE, stream->id,
                                     NGHTTP2_PROTOCOL_ERROR) == 0
               ? 0
               : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static struct str text_of(nghttp2_rcbuf *buf)
{
    nghttp2_vec bytes = nghttp2_rcbuf_get_buf(buf);
    return (struct str){(const char *)bytes.base, bytes.len};
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, nghttp2_rcbuf *name,
                     nghttp2_rcbuf *value, uint8_t flags, void *user_data)
{
    struct http2_stream *stream = receiver_of(session, frame->hd.stream_id);
    (void)flags;
    (void)user_data;
    if (stream == NULL)
        return 0;
    enum http2_verdict verdict = http2__check_field(&stream->check, text_of(name), text_of(value));
    if (verdict == HTTP2_MALFORMED)
        return reset_malformed(stream);
    if (verdict == HTTP2_KEEP && is_request(frame)) /* trailers carry nothing tarn needs */
        http2__stream_header(stream, name, value);
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *data,
                   size_t size, void *user_data)
{
    struct http2_stream *stream = receiver_of(session, id);
    (void)flags;
    (void)user_data;
    if (stream == NULL)
        return 0;
    if (!http2__check_data(&stream->check, size))
        return reset_malformed(stream);
    http2__stream_data(stream, (const char *)data, size);
    return 0;
}

static void end_session(struct http_conn *conn);

/* A client of gRPC ends every stream of messages by a reset. So only the resets of streams count
 * that have no answer yet. Each one uses up some time, and the client must not run ahead. */
static void count_reset(struct http_conn *conn, const struct http2_stream *stream)
{
    const uint64_t cost_ms = 1000 / RESETS_PER_SECOND;
    struct http2 *h2 = conn->h2;
    if (stream == NULL || stream->sent_bytes > 0)
        return;
    h2->resets_ms = u64_max(h2->resets_ms, h2->active_ms) + cost_ms;
    if (h2->resets_ms - h2->active_ms > RESETS_BURST * cost_ms)
        end_session(conn);
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *user_data)
{
    struct http_conn *conn = user_data;
    conn->h2->active_ms = http__now_ms(conn);
    if (frame->hd.type == NGHTTP2_RST_STREAM)
        count_reset(conn, stream_of(session, frame->hd.stream_id));
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA)
        return 0;
    struct http2_stream *stream = receiver_of(session, frame->hd.stream_id);
    if (stream == NULL)
        return 0;
    bool ends = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    bool is_trailer = frame->hd.type == NGHTTP2_HEADERS && !is_request(frame);
    if ((is_request(frame) && !http2__check_head(&stream->check)) || (is_trailer && !ends) ||
        (ends && !http2__check_end(&stream->check)))
        return reset_malformed(stream);
    stream->is_complete = ends;
    conn->h2->steps += ends ? 1 : 0;
    if (is_request(frame))
        http2__stream_head(stream);
    if (stream->is_complete)
        http2__stream_complete(stream);
    return 0;
}

/* For answers that end with their head or their trailers. It does the same as end_body in
 * http2_answer.c, but later: a reset that is submitted before they are sent would overtake them. */
static int on_frame_sent(nghttp2_session *session, const nghttp2_frame *frame, void *user_data)
{
    (void)user_data;
    if (frame->hd.type != NGHTTP2_HEADERS || (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0)
        return 0;
    struct http2_stream *stream = stream_of(session, frame->hd.stream_id);
    if (stream != NULL && !stream->is_complete)
        http2__reset(stream, NGHTTP2_NO_ERROR);
    return 0;
}

static int on_stream_close(nghttp2_session *session, int32_t id, uint32_t error_code,
                           void *user_data)
{
    struct http2_stream *stream = stream_of(session, id);
    (void)error_code;
    (void)user_data;
    if (stream != NULL)
        http2__stream_closed(stream);
    return 0;
}

/* --- the session --- */

static void set_callbacks(nghttp2_session_callbacks *callbacks)
{
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback2(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_frame_sent);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    nghttp2_session_callbacks_set_send_data_callback(callbacks, http2__send_data);
}

static void set_options(nghttp2_option *option)
{
    nghttp2_option_set_no_closed_streams(option, 1);
    nghttp2_option_set_no_http_messaging(option, 1); /* http2_check.h */
    nghttp2_option_set_max_settings(option, SETTINGS_MAX);
    nghttp2_option_set_max_outbound_ack(option, ACKS_MAX);
    nghttp2_option_set_max_continuations(option, CONTINUATIONS_MAX);
    nghttp2_option_set_stream_reset_rate_limit(option, UINT32_MAX, UINT32_MAX); /* count_reset */
}

static bool open_session(struct http_conn *conn)
{
    nghttp2_mem memory = http2__memory(&conn->loop->h2_memory);
    nghttp2_session_callbacks *callbacks = NULL;
    nghttp2_option *option = NULL;
    bool opened = false;
    if (nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&option) == 0) {
        set_callbacks(callbacks);
        set_options(option);
        opened =
            nghttp2_session_server_new3(&conn->h2->session, callbacks, conn, option, &memory) == 0;
    }
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(callbacks);
    return opened;
}

static bool submit_settings(struct http_conn *conn)
{
    const struct http_limits *limits = &conn->loop->server->limits;
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, limits->streams_max},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, limits->stream_window_bytes},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE,
         (uint32_t)(limits->header_bytes_max + limits->target_bytes_max)},
        {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1}};
    nghttp2_session *session = conn->h2->session;
    return nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings, COUNTOF(settings)) == 0 &&
           nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0,
                                                 (int32_t)limits->connection_window_bytes) == 0;
}

static void receive(struct http_conn *conn, const char *data, size_t size)
{
    struct http2 *h2 = conn->h2;
    h2->in_session = true;
    ssize_t used = nghttp2_session_mem_recv(h2->session, (const uint8_t *)data, size);
    h2->in_session = false;
    if (used < 0) {
        http__count_rejected(conn->loop->server, "malformed");
        h2->is_broken = true;
    }
}

static void input(struct http_conn *conn, const char *data, size_t size)
{
    receive(conn, data, size);
    http2__mark_dirty(conn);
}

/* Keeps a read at about one wave, and does the work of the end of a pass after each wave. The
 * beginning and the end of a request are one step each, because a client may send the heads of
 * many requests before their bodies, as nghttp2 does. */
static void was_read(struct http_conn *conn, size_t size)
{
    struct http_loop *loop = conn->loop;
    uint32_t steps = conn->h2->steps;
    conn->h2->steps = 0;
    conn->read_bytes = steps < WAVE_STEPS / 2 ? 0 : (uint32_t)size * WAVE_STEPS / steps;
    loop->h2_steps += steps;
    if (loop->h2_steps < WAVE_STEPS * 3 / 4)
        return;
    loop->h2_steps = 0;
    http__loop_run_gathered(loop);
    http__loop_run_posts(loop);
    http__loop_run_gathered(loop);
    http2__flush_dirty(loop);
}

static void free_session(struct http_conn *conn)
{
    ASSERT(!conn->h2->in_session && !conn->h2->is_dirty);
    nghttp2_session_del(conn->h2->session);
    mem_free(conn->h2);
    conn->h2 = NULL;
}

static void abandon(struct http_conn *conn)
{
    struct http2 *h2 = conn->h2;
    ASSERT(!h2->in_session);
    http2__unmark(conn);
    for (struct http2_stream *stream = h2->streams; stream != NULL;) {
        struct http2_stream *next = stream->next;
        if (stream->is_open)
            http2__stream_closed(stream);
        stream = next;
    }
}

/* --- time --- */

/* A GOAWAY that names the last possible stream (RFC 9113 §6.8): requests that are already on their
 * way are still answered. */
void http2__give_notice(struct http_conn *conn)
{
    struct http2 *h2 = conn->h2;
    if (h2->notice_ms != 0)
        return;
    h2->notice_ms = http__now_ms(conn);
    if (nghttp2_submit_shutdown_notice(h2->session) != 0)
        h2->is_broken = true;
    http2__mark_dirty(conn);
}

/* New requests are refused from here on; the session ends itself when the last stream is over. */
static void end_session(struct http_conn *conn)
{
    struct http2 *h2 = conn->h2;
    if (h2->is_ending)
        return;
    h2->is_ending = true;
    if (nghttp2_submit_goaway(h2->session, NGHTTP2_FLAG_NONE,
                              nghttp2_session_get_last_proc_stream_id(h2->session),
                              NGHTTP2_NO_ERROR, NULL, 0) != 0)
        h2->is_broken = true;
    http2__mark_dirty(conn);
}

/* A client that obeys the notice begins no request later than one round trip after it. */
static bool may_end(const struct http_conn *conn, uint64_t now_ms)
{
    const struct http2 *h2 = conn->h2;
    bool is_idle = h2->streams == NULL;
    if (is_idle &&
        http__conn_is_quiet(conn, h2->active_ms, conn->loop->server->limits.idle_timeout_ms))
        return true;
    return conn->loop->phase >= LOOP_DRAINS &&
           (now_ms - h2->notice_ms >= NOTICE_MS ||
            (is_idle && http__conn_is_quiet(conn, h2->active_ms, QUIET_MS)));
}

static bool is_left_behind(const struct http_conn *conn, uint64_t now_ms)
{
    for (const struct http2_stream *stream = conn->h2->streams; stream != NULL;
         stream = stream->next)
        if (stream->exchange.live == NULL || stream->is_held ||
            !http__conn_is_left_behind(conn, stream->window_ms, now_ms))
            return false;
    return conn->h2->streams != NULL;
}

static void sweep(struct http_conn *conn, uint64_t now_ms)
{
    struct http2 *h2 = conn->h2;
    if ((conn->write_pending && http__conn_is_too_slow(conn, now_ms)) ||
        is_left_behind(conn, now_ms)) {
        http__count_rejected(conn->loop->server, "slow_reader");
        http__conn_abort(conn);
        return;
    }
    if (may_end(conn, now_ms))
        end_session(conn);
    for (struct http2_stream *stream = h2->streams; stream != NULL; stream = stream->next)
        http2__stream_sweep(stream, now_ms);
}

/* --- the beginning --- */

static const struct http_protocol protocol = {
    .input = input,
    .was_read = was_read,
    .input_ended = http__conn_abort,
    .written = http2__flush,
    .sweep = sweep,
    .abandon = abandon,
    .free = free_session,
};

void http2__begin(struct http_conn *conn, const char *data, size_t size)
{
    struct http2 *h2 = mem_zalloc(sizeof(*h2));
    if (h2 == NULL) {
        http__conn_abort(conn);
        return;
    }
    conn->protocol->free(conn);
    conn->protocol = &protocol;
    conn->h2 = h2;
    if (!open_session(conn) || !submit_settings(conn)) {
        http__conn_abort(conn);
        return;
    }
    http__conn_enter(conn, CONN_HTTP2);
    conn->moved_bytes = 0;
    h2->active_ms = http__now_ms(conn);
    receive(conn, http2_preface, HTTP2_PREFACE_SIZE);
    input(conn, data, size);
    if (conn->loop->is_draining)
        http2__give_notice(conn);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http2_answer.c - sends a response as frames: HEADERS, DATA as flow control allows, and trailers.
 *
 * A body is copied once, into the loop's scratch buffer (nghttp2's NO_COPY). A streamed body passes
 * through a buffer of one frame. If it ends within the first buffer, it is sent like a plain body,
 * with its length; if it fails there, the client gets an error answer. A later failure resets the
 * stream, so that the client notices it.
 */
#include "io/net/http/http2_internal.h"

#include <stdio.h>

enum { BUFFER_SIZE = 16 << 10, OWN_HEADERS_MAX = 8, FRAME_HEAD_SIZE = 9, DATE_SIZE = 29 };

struct fields {
    nghttp2_nv *at;
    size_t count;
};

/* --- headers --- */

static void add(struct fields *fields, struct str name, struct str value, uint8_t flags)
{
    fields->at[fields->count++] =
        (nghttp2_nv){(uint8_t *)(uintptr_t)name.data, (uint8_t *)(uintptr_t)value.data, name.size,
                     value.size, flags};
}

/* Adds a handler's header. nghttp2 copies the name and makes it lower case. */
static void add_checked(struct fields *fields, struct str name, struct str value)
{
    if (name.size > 0 && http__header_is_safe(name) && http__header_is_safe(value))
        add(fields, name, str_trim(value), NGHTTP2_NV_FLAG_NO_COPY_VALUE);
}

static struct str code_text(struct http2_stream *stream)
{
    int code = stream->response.status_code;
    if (code == 200)
        return STR("200");
    (void)snprintf(stream->code_text, sizeof(stream->code_text), "%03u", (unsigned)code % 1000);
    return (struct str){stream->code_text, 3};
}

/* For values that differ each time: in the client's header table they would only replace others. */
enum {
    ONCE = NGHTTP2_NV_FLAG_NO_INDEX | NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE
};

static void add_identity(struct fields *fields, struct http2_stream *stream)
{
    struct http_loop *loop = stream->conn->loop;
    http__refresh_date(loop);
    add(fields, STR("date"), (struct str){loop->date + sizeof("date: ") - 1, DATE_SIZE},
        NGHTTP2_NV_FLAG_NO_COPY_NAME);
    trace_format_id(&stream->exchange.trace, stream->trace_text);
    add(fields, STR("x-request-id"), stream->exchange.request_id, ONCE);
    add(fields, STR("x-tarn-trace-id"),
        (struct str){stream->trace_text, sizeof(stream->trace_text)}, ONCE);
}

static bool is_live(const struct http2_stream *stream)
{
    return stream->exchange.live != NULL && stream->exchange.live->is_open;
}

static void add_length(struct fields *fields, struct http2_stream *stream)
{
    const struct http_response *response = &stream->response;
    uint64_t length = response->content_length;
    int code = response->status_code;
    bool is_known = (response->stream == NULL || response->has_content_length) && !is_live(stream);
    if (code == 204 || code == 304 || response->trailer_count > 0 || !is_known)
        return;
    if (response->stream == NULL)
        length = response->body.size;
    size_t at = sizeof(stream->length_text);
    do {
        stream->length_text[--at] = (char)('0' + length % 10);
        length /= 10;
    } while (length > 0);
    add(fields, STR("content-length"),
        (struct str){stream->length_text + at, sizeof(stream->length_text) - at}, ONCE);
}

/* gRPC calls are many and small, and their clients do not read these headers. */
static bool is_grpc(const struct http_response *response)
{
    return str_starts(response->content_type, STR("application/grpc"));
}

static bool make_fields(struct http2_stream *stream, struct fields *fields)
{
    const struct http_response *response = &stream->response;
    *fields = (struct fields){
        .at = arena_alloc(&stream->arena,
                          (response->header_count + OWN_HEADERS_MAX) * sizeof(nghttp2_nv))};
    if (fields->at == NULL)
        return false;
    add(fields, STR(":status"), code_text(stream),
        NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE);
    if (response->content_type.size > 0)
        add_checked(fields, STR("content-type"), response->content_type);
    if (!is_grpc(response)) {
        add_identity(fields, stream);
        add_length(fields, stream);
    }
    for (size_t i = 0; i < response->header_count; i++)
        add_checked(fields, response->headers[i].name, response->headers[i].value);
    return true;
}

/* --- body --- */

/* Fills the buffer until it is full or the body ends. */
static status refill(struct http2_stream *stream)
{
    struct http_response *response = &stream->response;
    size_t size = 0;
    while (size < BUFFER_SIZE && !stream->body_ended) {
        size_t filled = 0;
        TRY(response->stream->fill(response->stream, stream->buffer + size, BUFFER_SIZE - size,
                                   &filled, &stream->body_ended));
        ASSERT(filled <= BUFFER_SIZE - size);
        if (filled == 0 && !stream->body_ended)
            return FAIL(NULL, INTERNAL, "a streamed body returned no bytes");
        size += filled;
        if (!response->has_content_length)
            continue;
        if (filled > stream->stream_left || (stream->body_ended && filled < stream->stream_left))
            return FAIL(NULL, INTERNAL, "a body stream differs from its content length");
        stream->stream_left -= filled;
    }
    stream->piece = (struct str){stream->buffer, size};
    return OK;
}

static bool submit_trailers(struct http2_stream *stream)
{
    const struct http_response *response = &stream->response;
    struct fields fields = {
        .at = arena_alloc(&stream->arena, response->trailer_count * sizeof(nghttp2_nv))};
    if (fields.at == NULL)
        return false;
    for (size_t i = 0; i < response->trailer_count; i++)
        add_checked(&fields, response->trailers[i].name, response->trailers[i].value);
    return nghttp2_submit_trailer(stream->conn->h2->session, stream->id, fields.at, fields.count) ==
           0;
}

/* After the last bytes of the body: trailers follow, or the stream ends. */
static bool end_body(struct http2_stream *stream, uint32_t *out_flags)
{
    *out_flags |= NGHTTP2_DATA_FLAG_EOF;
    if (stream->response.trailer_count > 0) {
        *out_flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
        return submit_trailers(stream);
    }
    if (!stream->is_complete) /* answered early: the client may stop sending (RFC 9113 §8.1) */
        http2__reset(stream, NGHTTP2_NO_ERROR);
    return true;
}

static ssize_t on_data_wanted(nghttp2_session *session, int32_t id, uint8_t *out, size_t length,
                              uint32_t *out_flags, nghttp2_data_source *source, void *user_data)
{
    struct http2_stream *stream = source->ptr;
    (void)session;
    (void)id;
    (void)out;
    (void)user_data;
    if (stream->piece.size == 0 && is_live(stream)) {
        stream->piece = http__live_next(stream->exchange.live);
        stream->body_ended = stream->exchange.live->is_released;
        if (stream->piece.size == 0 && !stream->body_ended)
            return NGHTTP2_ERR_DEFERRED;
    }
    if (stream->piece.size == 0 && !stream->body_ended && !is_ok(refill(stream)))
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    size_t size = u64_min(stream->piece.size, length);
    *out_flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (stream->body_ended && size == stream->piece.size && !end_body(stream, out_flags))
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    return (ssize_t)size;
}

int http2__send_data(nghttp2_session *session, nghttp2_frame *frame, const uint8_t *head,
                     size_t length, nghttp2_data_source *source, void *user_data)
{
    struct http_conn *conn = user_data;
    struct http2_stream *stream = source->ptr;
    struct http_loop *loop = conn->loop;
    (void)session;
    ASSERT(frame->data.padlen == 0 && length <= stream->piece.size);
    if (OUT_SCRATCH_SIZE - loop->out_size < FRAME_HEAD_SIZE + length) {
        conn->h2->is_full = true;
        return NGHTTP2_ERR_WOULDBLOCK;
    }
    char *out = loop->out + loop->out_size;
    memcpy(out, head, FRAME_HEAD_SIZE);
    if (length > 0)
        memcpy(out + FRAME_HEAD_SIZE, stream->piece.data, length);
    loop->out_size += FRAME_HEAD_SIZE + length;
    stream->sent_bytes += length;
    conn->h2->sent_bytes += length;
    stream->piece = str_from_pos(stream->piece, length);
    return 0;
}

/* --- time --- */

static void begin_window(struct http2_stream *stream, uint64_t now_ms)
{
    stream->window_ms = now_ms;
    stream->window_bytes = stream->sent_bytes;
    stream->window_conn_bytes = stream->conn->h2->sent_bytes;
}

/*
 * A little progress is not enough: a client could open the window by one byte now and then, for
 * ever. A stream whose own window is open only waits for its turn, so the rate of its connection
 * counts.
 */
bool http2__is_read_too_slowly(struct http2_stream *stream, uint64_t now_ms)
{
    const struct http_limits *limits = &stream->conn->loop->server->limits;
    struct http2 *h2 = stream->conn->h2;
    uint64_t elapsed_ms = now_ms - stream->window_ms;
    if (elapsed_ms < limits->idle_timeout_ms)
        return false;
    uint64_t bytes = nghttp2_session_get_stream_remote_window_size(h2->session, stream->id) > 0
                         ? h2->sent_bytes - stream->window_conn_bytes
                         : stream->sent_bytes - stream->window_bytes;
    begin_window(stream, now_ms);
    return bytes * 1000 < limits->min_rate_bytes_per_second * elapsed_ms;
}

/* --- the answer --- */

static void close_stream(struct http2_stream *stream)
{
    stream->response.stream->close(stream->response.stream);
    stream->response.stream = NULL;
}

static void become_error(struct http2_stream *stream, int32_t code)
{
    struct str message = http_error_body(&stream->arena, status_http(code),
                                         status_iceberg_type(code), status_text(code));
    close_stream(stream);
    stream->response = (struct http_response){
        .status_code = status_http(code), .content_type = STR("application/json"), .body = message};
}

static void begin_stream(struct http2_stream *stream)
{
    stream->stream_left = stream->response.content_length;
    stream->buffer = mem_alloc(BUFFER_SIZE);
    status result = stream->buffer == NULL ? NO_MEMORY(NULL) : refill(stream);
    if (!is_ok(result)) {
        become_error(stream, result.code);
    } else if (stream->body_ended) {
        stream->response.body = stream->piece;
        close_stream(stream);
    }
}

static bool has_no_body(const struct http2_stream *stream)
{
    int code = stream->response.status_code;
    return stream->exchange.method == HTTP_METHOD_HEAD || code == 204 || code == 304 ||
           (stream->response.stream == NULL && stream->response.body.size == 0 &&
            !is_live(stream) && stream->response.trailer_count == 0);
}

/* By default an answer is sent only after all earlier ones (RFC 9218 §4.2). A client of gRPC has
 * one connection for everything, and a write or an event must not wait for its large reads. */
static void take_turns(struct http2_stream *stream)
{
    const nghttp2_extpri in_turns = {.urgency = NGHTTP2_EXTPRI_DEFAULT_URGENCY, .inc = 1};
    (void)nghttp2_session_change_extpri_stream_priority(stream->conn->h2->session, stream->id,
                                                        &in_turns, 1);
}

void http2__answer(struct http2_stream *stream)
{
    nghttp2_data_provider provider = {.source.ptr = stream, .read_callback = on_data_wanted};
    struct fields fields;
    ASSERT(!stream->is_answered && stream->is_open);
    stream->is_answered = true;
    stream->answered_ms = http__now_ms(stream->conn);
    begin_window(stream, stream->answered_ms);
    if (stream->response.stream != NULL && stream->exchange.method != HTTP_METHOD_HEAD)
        begin_stream(stream);
    if (stream->response.stream == NULL && !is_live(stream)) {
        stream->piece = stream->response.body;
        stream->body_ended = true;
    }
    if (is_grpc(&stream->response))
        take_turns(stream);
    if (!make_fields(stream, &fields) ||
        nghttp2_submit_response(stream->conn->h2->session, stream->id, fields.at, fields.count,
                                has_no_body(stream) ? NULL : &provider) != 0)
        http2__reset(stream, NGHTTP2_INTERNAL_ERROR);
    http2__mark_dirty(stream->conn);
}

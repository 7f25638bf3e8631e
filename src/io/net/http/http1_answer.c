/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http1_answer.c - sends a response.
 *
 * Small answers are collected in the loop's scratch buffer, so that all answers to one read of
 * pipelined requests are sent with one system call. Their exchange ends as soon as the bytes are in
 * the buffer. A larger body is sent without a copy, after the bytes in the scratch buffer, and its
 * exchange stays until the body is written.
 */
#include "io/net/http/http1_internal.h"

static bool has_no_body(const struct http_conn *conn)
{
    int code = conn->response.status_code;
    return conn->request.method == HTTP_METHOD_HEAD || code == 204 || code == 304 || code < 200;
}

static void close_stream(struct http_conn *conn)
{
    if (conn->response.stream != NULL)
        conn->response.stream->close(conn->response.stream);
    conn->response.stream = NULL;
}

void http1__answer_finish(struct http_conn *conn)
{
    ASSERT(conn->exchange_count == 1 && !conn->write_pending);
    close_stream(conn);
    http__count_end(conn->loop->server, &conn->exchange, &conn->response);
    mem_free(conn->stream_buffer);
    conn->stream_buffer = NULL;
    http_request_reset(&conn->request);
    arena_reset(&conn->arena);
    conn->exchange_count = 0;
    conn->is_answered = false;
    if (conn->state == CONN_CLOSED)
        http__conn_release(conn);
    else
        http__conn_enter(conn, CONN_IDLE);
}

void http1__answer_flush(struct http_conn *conn)
{
    if (conn->loop->out_size > 0 && http__send(conn, STR(""), false) == SEND_PENDING &&
        conn->state != CONN_HANDLING)
        http__conn_enter(conn, CONN_WRITING);
}

/* Writes the head into the scratch buffer. If the handler's headers do not fit, the answer becomes
 * a 500 without them. */
static void put_head(struct http_conn *conn, enum http_framing framing, uint64_t length)
{
    struct http_loop *loop = conn->loop;
    size_t size = http1__head_write(conn, framing, length, loop->out + loop->out_size);
    if (size == 0) {
        conn->response.header_count = 0;
        conn->response.content_type = STR("");
        conn->response.status_code = 500;
        size = http1__head_write(conn, framing, length, loop->out + loop->out_size);
        ASSERT(size > 0);
    }
    loop->out_size += size;
}

static void answer_without_body(struct http_conn *conn)
{
    const struct http_response *response = &conn->response;
    int code = response->status_code;
    if (code == 204 || code == 304 || code < 200)
        put_head(conn, FRAME_NONE, 0);
    else if (response->stream == NULL)
        put_head(conn, FRAME_LENGTH, response->body.size);
    else if (response->has_content_length)
        put_head(conn, FRAME_LENGTH, response->content_length);
    else
        put_head(conn, conn->request.is_http10 ? FRAME_NONE : FRAME_CHUNKED, 0);
    http1__answer_finish(conn);
}

static void answer_with_text(struct http_conn *conn)
{
    struct http_loop *loop = conn->loop;
    const struct http_bare *bare = conn->port->bare;
    struct str body = conn->response.body;
    if (bare == NULL)
        put_head(conn, FRAME_LENGTH, body.size);
    else if (conn->response.status_code != 200)
        body = bare->refusal((struct str){conn->request.body, conn->request.body_size},
                             &conn->response, &conn->arena);
    if (body.size <= SMALL_BODY_MAX) {
        if (body.size > 0)
            memcpy(loop->out + loop->out_size, body.data, body.size);
        loop->out_size += body.size;
        http1__answer_finish(conn);
    } else if (http__send(conn, body, false) == SEND_DONE) {
        http1__answer_finish(conn);
    }
}

void http1__answer(struct http_conn *conn)
{
    ASSERT(conn->exchange_count == 1 && conn->state != CONN_CLOSED);
    ASSERT(OUT_SCRATCH_SIZE - conn->loop->out_size >= ANSWER_ROOM);
    http__conn_enter(conn, CONN_WRITING);
    if (conn->loop->is_draining || !conn->request.keep_alive)
        conn->must_close = true;
    if (conn->port->bare != NULL)
        answer_with_text(conn);
    else if (has_no_body(conn))
        answer_without_body(conn);
    else if (conn->response.stream != NULL)
        http1__stream_begin(conn);
    else
        answer_with_text(conn);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http1_live.c - an exchange that stays open, over HTTP/1.1: its answer is sent in chunks.
 *
 * The connection stays in CONN_HANDLING, which has no time limit, until the handler has ended the
 * exchange.
 */
#include "io/net/http/http1_internal.h"

static struct str input(struct http_live *live, bool *out_ended)
{
    *out_ended = true;
    return live->exchange->body;
}

static void consume(struct http_live *live, size_t size)
{
    live->exchange->body = str_from_pos(live->exchange->body, size);
}

static void put_head(struct http_live *live)
{
    struct http_conn *conn = live->conn;
    conn->response = live->response;
    conn->must_close |= !live->is_chunked || !conn->request.keep_alive || conn->loop->is_draining;
    conn->loop->out_size = http1__head_write(
        conn, live->is_chunked ? FRAME_CHUNKED : FRAME_UNTIL_CLOSE, 0, conn->loop->out);
    ASSERT(conn->loop->out_size > 0); /* it has no header of the handler */
}

static void send_waiting(struct http_live *live)
{
    struct http_conn *conn = live->conn;
    ASSERT(conn->loop->out_size == 0);
    if (conn->response.status_code == 0)
        put_head(live);
    if (http__send(conn, http__live_next(live), false) == SEND_DONE)
        (void)http__live_next(live);
}

static void flush(struct http_live *live)
{
    struct http_conn *conn = live->conn;
    if (live->is_open && !conn->write_pending && conn->state != CONN_CLOSED)
        send_waiting(live);
    if (!live->is_released)
        return;
    if (!live->is_open) {
        conn->response = live->response;
        http__live_free(live->exchange);
        http1__respond(conn);
    } else if (!conn->write_pending) {
        http__live_free(live->exchange);
        http1__finish_and_resume(conn);
    } else if (conn->state == CONN_HANDLING) {
        http__conn_enter(conn, CONN_WRITING); /* the client has to read now */
    }
}

void http1__go_live(struct http_live *live)
{
    live->conn = CONTAINER_OF(live->exchange, struct http_conn, exchange);
    live->input = input;
    live->consume = consume;
    live->flush = flush;
    live->is_chunked = !live->conn->request.is_http10;
}

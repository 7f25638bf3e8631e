/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_conn.c - what connections of HTTP/1.1 and HTTP/2 have in common: reading, time limits, and
 * their end.
 *
 *     http_accept.c -> ... the protocol's states ... -> LINGER -> CLOSED        (or at once)
 *
 * I1  The memory of a connection is freed when libuv has closed the handle and no exchange is left,
 *     whichever comes last.
 */
#include "io/net/http/http_internal.h"

#include <sys/socket.h>

enum { SPARE_MAX = 256 };

void http__conn_enter(struct http_conn *conn, enum conn_state state)
{
    ASSERT(conn->state != CONN_CLOSED);
    conn->state = state;
    conn->since_ms = http__now_ms(conn);
    conn->window_ms = state == CONN_WRITING ? conn->since_ms : 0;
    conn->window_bytes = conn->moved_bytes;
}

/* --- the end --- */

static void unlink_conn(struct http_conn *conn)
{
    if (conn->prev != NULL)
        conn->prev->next = conn->next;
    else
        conn->loop->conns = conn->next;
    if (conn->next != NULL)
        conn->next->prev = conn->prev;
}

void http__conn_release(struct http_conn *conn)
{
    struct http_loop *loop = conn->loop;
    if (!conn->handle_closed || conn->exchange_count > 0)
        return;
    unlink_conn(conn);
    conn->protocol->free(conn);
    http__tls_free(conn);
    http__addresses_remove(loop->server->addresses, conn->address);
    metric_gauge_add(loop->server->metrics, METRIC_HTTP_CONNECTIONS, metric_labels(0, 0, 0), -1);
    atomic_fetch_sub(&loop->server->connections, 1);
    if (loop->spare_count < SPARE_MAX) {
        conn->next = loop->spare;
        loop->spare = conn;
        loop->spare_count++;
    } else {
        mem_free(conn);
    }
}

static void on_closed(uv_handle_t *handle)
{
    struct http_conn *conn = CONTAINER_OF(handle, struct http_conn, tcp);
    conn->handle_closed = true;
    http__conn_release(conn);
}

void http__conn_abort(struct http_conn *conn)
{
    if (conn->state == CONN_CLOSED)
        return;
    if (conn->state == CONN_IDLE) /* an answer that is cut off must not look complete */
        http__tls_end(conn);
    conn->loop->out_size = 0;
    conn->state = CONN_CLOSED;
    uv_close((uv_handle_t *)&conn->tcp, on_closed);
    conn->protocol->abandon(conn);
}

void http__conn_end(struct http_conn *conn)
{
    uv_os_fd_t fd;
    bool is_unread = conn->loop->is_draining && !http__conn_is_quiet(conn, conn->since_ms, 0);
    http__tls_end(conn);
    if ((!conn->must_linger && !is_unread) || conn->peer_ended ||
        uv_fileno((uv_handle_t *)&conn->tcp, &fd) != 0) {
        http__conn_abort(conn);
        return;
    }
    /* Closing with unread input would reset the connection and could destroy the answer. */
    (void)shutdown(fd, SHUT_WR);
    http__conn_enter(conn, CONN_LINGER);
}

/* --- reading --- */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    struct http_conn *conn = CONTAINER_OF(handle, struct http_conn, tcp);
    (void)suggested;
    uint32_t size = conn->tls == NULL ? READ_BUFFER_SIZE : TLS_READ_SIZE;
    if (conn->read_bytes != 0 && conn->read_bytes < size)
        size = conn->read_bytes;
    *out = uv_buf_init(conn->loop->read_buffer, size);
}

static void on_input_ended(struct http_conn *conn)
{
    conn->peer_ended = true;
    if (conn->state == CONN_LINGER)
        http__conn_abort(conn);
    else
        conn->protocol->input_ended(conn);
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buf)
{
    struct http_conn *conn = CONTAINER_OF(stream, struct http_conn, tcp);
    if (size > 0 && conn->state != CONN_LINGER) {
        if (conn->tls == NULL)
            conn->protocol->input(conn, buf->base, (size_t)size);
        else if (http__tls_input(conn, (struct str){buf->base, (size_t)size}))
            on_input_ended(conn);
        if (conn->protocol->was_read != NULL)
            conn->protocol->was_read(conn, (size_t)size);
    } else if (size == UV_EOF) {
        on_input_ended(conn);
    } else if (size < 0) {
        http__conn_abort(conn);
    }
}

void http__conn_want_input(struct http_conn *conn, bool wanted)
{
    if (wanted == conn->is_reading)
        return;
    conn->is_reading = wanted;
    if (!wanted)
        (void)uv_read_stop((uv_stream_t *)&conn->tcp);
    else if (uv_read_start((uv_stream_t *)&conn->tcp, on_alloc, on_read) != 0)
        http__conn_abort(conn);
}

/* --- time --- */

/* Bytes that were really read or sent, without those in libuv's queue. */
static uint64_t moved(const struct http_conn *conn)
{
    if (conn->state != CONN_WRITING && conn->state != CONN_HTTP2)
        return conn->moved_bytes;
    return conn->moved_bytes - uv_stream_get_write_queue_size((const uv_stream_t *)&conn->tcp);
}

bool http__conn_is_too_slow(struct http_conn *conn, uint64_t now_ms)
{
    const struct http_limits *limits = &conn->loop->server->limits;
    uint64_t elapsed_ms = now_ms - conn->window_ms;
    uint64_t now_bytes = moved(conn);
    uint64_t full_ms =
        conn->state == CONN_READING ? limits->rate_window_ms : limits->idle_timeout_ms;
    if (conn->window_ms == 0 || elapsed_ms < full_ms)
        return false;
    if ((now_bytes - conn->window_bytes) * 1000 < limits->min_rate_bytes_per_second * elapsed_ms)
        return true;
    conn->window_ms = now_ms;
    conn->window_bytes = now_bytes;
    return false;
}

bool http__conn_is_quiet(const struct http_conn *conn, uint64_t since_ms, uint64_t for_ms)
{
    char byte;
    uv_os_fd_t fd;
    return http__now_ms(conn) - since_ms >= for_ms &&
           (uv_fileno((const uv_handle_t *)&conn->tcp, &fd) != 0 ||
            recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) <= 0);
}

bool http__conn_is_left_behind(const struct http_conn *conn, uint64_t ended_ms, uint64_t now_ms)
{
    enum { REST_MS = 1000 };
    return conn->loop->phase >= LOOP_DRAINS &&
           now_ms >= u64_max(ended_ms, conn->loop->drained_ms) + REST_MS;
}

void http__conn_sweep(struct http_conn *conn, uint64_t now_ms)
{
    if (conn->state == CONN_LINGER) {
        if (now_ms - conn->since_ms >= conn->loop->server->limits.linger_timeout_ms)
            http__conn_abort(conn);
    } else if (conn->state == CONN_WRITING && conn->exchange.live != NULL &&
               http__conn_is_left_behind(conn, conn->since_ms, now_ms)) {
        http__conn_abort(conn);
    } else if (conn->state != CONN_CLOSED) {
        conn->protocol->sweep(conn, now_ms);
        if (conn->tls != NULL && conn->state != CONN_CLOSED)
            http__tls_sweep(conn, now_ms);
    }
}

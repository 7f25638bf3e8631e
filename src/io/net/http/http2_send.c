/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http2_send.c - sends the frames of a session.
 *
 * All frames of one pass of the loop, from any number of streams, are gathered in the loop's
 * scratch buffer and sent with one write, before the loop waits again. Until then the connection is
 * marked as dirty. While a write waits in libuv, no frames are taken from the session, so the
 * answers for a slow client wait in the session's queue.
 */
#include "io/net/http/http2_internal.h"

enum {
    FRAME_ROOM = 9 + (16 << 10), /* the largest frame unless settings allow more */
    TURNS_MAX = 4                /* full buffers sent before other connections get a turn */
};

void http2__mark_dirty(struct http_conn *conn)
{
    struct http2 *h2 = conn->h2;
    if (h2->is_dirty || conn->state != CONN_HTTP2)
        return;
    h2->is_dirty = true;
    h2->dirty_prev = NULL;
    h2->dirty_next = conn->loop->h2_dirty;
    if (h2->dirty_next != NULL)
        h2->dirty_next->h2->dirty_prev = conn;
    conn->loop->h2_dirty = conn;
}

void http2__unmark(struct http_conn *conn)
{
    struct http2 *h2 = conn->h2;
    if (!h2->is_dirty)
        return;
    h2->is_dirty = false;
    if (h2->dirty_prev != NULL)
        h2->dirty_prev->h2->dirty_next = h2->dirty_next;
    else
        conn->loop->h2_dirty = h2->dirty_next;
    if (h2->dirty_next != NULL)
        h2->dirty_next->h2->dirty_prev = h2->dirty_prev;
}

/*
 * Copies frames into the scratch buffer until it is full. False: the session has no more frames. A
 * frame larger than the room left is returned as *out_tail, which is valid until the next call of
 * the session.
 */
static bool gather(struct http_conn *conn, struct str *out_tail)
{
    struct http_loop *loop = conn->loop;
    struct http2 *h2 = conn->h2;
    h2->is_full = false;
    while (OUT_SCRATCH_SIZE - loop->out_size >= FRAME_ROOM) {
        const uint8_t *data;
        ssize_t size = nghttp2_session_mem_send(h2->session, &data);
        if (size < 0)
            h2->is_broken = true;
        if (size <= 0)
            return h2->is_full;
        if ((size_t)size > OUT_SCRATCH_SIZE - loop->out_size) {
            *out_tail = (struct str){(const char *)data, (size_t)size};
            return true;
        }
        memcpy(loop->out + loop->out_size, data, (size_t)size);
        loop->out_size += (size_t)size;
    }
    return true;
}

/* True: everything was sent. */
static bool send_all(struct http_conn *conn)
{
    struct http2 *h2 = conn->h2;
    bool has_more = true;
    for (int turn = 1; has_more; turn++) {
        struct str tail = STR("");
        h2->in_session = true;
        has_more = gather(conn, &tail);
        h2->in_session = false;
        enum send_result result = http__send(conn, tail, turn == TURNS_MAX);
        if (result == SEND_PENDING && conn->window_ms == 0) {
            conn->window_ms = http__now_ms(conn);
            conn->window_bytes = 0; /* the first window is generous */
        }
        if (result != SEND_DONE)
            return false;
    }
    conn->window_ms = 0;
    return true;
}

void http2__flush(struct http_conn *conn)
{
    struct http2 *h2 = conn->h2;
    ASSERT(!h2->in_session && conn->loop->out_size == 0);
    http2__unmark(conn);
    if (conn->state != CONN_HTTP2 || conn->write_pending)
        return;
    bool is_sent = send_all(conn);
    if (conn->state != CONN_HTTP2)
        return;
    if (h2->is_broken) {
        http__conn_abort(conn);
    } else if (is_sent && nghttp2_session_want_read(h2->session) == 0 &&
               nghttp2_session_want_write(h2->session) == 0) {
        conn->must_linger = true;
        http__conn_end(conn);
    }
}

void http2__flush_dirty(struct http_loop *loop)
{
    while (loop->h2_dirty != NULL)
        http2__flush(loop->h2_dirty);
}

void http2__reset(struct http2_stream *stream, uint32_t error_code)
{
    struct http2 *h2 = stream->conn->h2;
    if (nghttp2_submit_rst_stream(h2->session, NGHTTP2_FLAG_NONE, stream->id, error_code) != 0)
        h2->is_broken = true;
    http2__mark_dirty(stream->conn);
}

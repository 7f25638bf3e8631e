/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http2_live.c - an exchange that stays open, over HTTP/2. Its DATA frames are deferred while the
 * handler has nothing to send (http2_answer.c).
 */
#include "io/net/http/http2_internal.h"

static struct http2_stream *stream_of(const struct http_live *live)
{
    return CONTAINER_OF(live->exchange, struct http2_stream, exchange);
}

static struct str input(struct http_live *live, bool *out_ended)
{
    const struct http2_stream *stream = stream_of(live);
    *out_ended = stream->is_complete && !stream->is_refused;
    return stream->body == NULL ? STR("") : (struct str){stream->body, stream->body_size};
}

static void consume(struct http_live *live, size_t size)
{
    http2__stream_consume(stream_of(live), size);
}

static void flush(struct http_live *live)
{
    struct http2_stream *stream = stream_of(live);
    bool is_last = live->is_released;
    stream->response = live->response;
    if (is_last ? !http2__stream_release(stream) : !stream->is_open)
        return;
    if (is_last) { /* the client has to read now */
        stream->window_ms = http__now_ms(stream->conn);
        stream->window_bytes = stream->sent_bytes;
    }
    if (!stream->is_answered && (live->is_open || is_last)) {
        http2__answer(stream);
    } else if (stream->is_answered && (live->waiting.size > 0 || is_last)) {
        /* This fails if the frames are not deferred, and then nothing needs to be done. */
        (void)nghttp2_session_resume_data(stream->conn->h2->session, stream->id);
        http2__mark_dirty(stream->conn);
    }
}

void http2__go_live(struct http_live *live)
{
    live->conn = stream_of(live)->conn;
    live->conn->h2->live_count++;
    live->input = input;
    live->consume = consume;
    live->flush = flush;
}

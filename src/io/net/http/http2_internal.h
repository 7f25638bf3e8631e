/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * http2_internal.h - what the files of HTTP/2 share with each other and with the connection. Not
 * for other folders. Only the loop's thread uses all of this, except `post`.
 */
#include "io/net/http/http2_check.h"
#include "io/net/http/http_internal.h"

#include <nghttp2/nghttp2.h>

/* One request and its answer. Lives until nghttp2 has closed the stream and no handler holds it. */
struct http2_stream {
    struct http_exchange exchange;
    struct http_response response; /* valid once is_answered */
    struct http_post post;         /* shared */
    struct arena arena;
    struct http_conn *conn;
    struct http2_stream *prev;
    struct http2_stream *next; /* of the connection's streams, or of the loop's spare ones */
    int32_t id;
    bool is_open;     /* nghttp2 has not closed it */
    bool is_held;     /* a handler has the exchange */
    bool is_complete; /* the whole request has arrived */
    bool is_answered;
    bool is_refused;    /* by the server itself; further input is dropped */
    bool is_malformed;  /* and so reset; further frames are dropped */
    bool is_early;      /* the handler got the request before its body (http_live.h) */
    bool body_in_arena; /* and so not charged to the server's budget */
    bool has_content_length;
    bool body_ended; /* `piece` is the last of the answer */
    /* request */
    struct http2_check check;
    struct http_header *headers;
    size_t header_count;
    size_t header_capacity;
    size_t header_bytes;
    struct str target;
    struct str authority;
    uint64_t content_length;
    char *body;
    size_t body_size;
    size_t body_capacity;
    uint64_t window_ms; /* start of the current rate window, of the request or the answer */
    uint64_t window_bytes;
    /* answer */
    uint64_t answered_ms;
    uint64_t sent_bytes;        /* of its body */
    uint64_t window_conn_bytes; /* the connection's sent_bytes at window_ms */
    struct str piece;           /* what can be sent next: of the body, or of `buffer` */
    char *buffer;               /* for a streamed body */
    uint64_t stream_left;       /* bytes left of the announced content length */
    char request_id_text[REQUEST_ID_TEXT_SIZE];
    char trace_text[TRACE_ID_TEXT_SIZE];
    char length_text[20];
    char code_text[4];
};

/* The additional state of an HTTP/2 connection. */
struct http2 {
    nghttp2_session *session;
    struct http2_stream *streams;
    uint32_t live_count; /* of streams that stay open (http_live.h) */
    uint32_t steps;      /* beginnings and ends of requests in this read */
    bool in_session;     /* inside a call of nghttp2: the connection must not be ended now */
    bool is_broken;      /* a frame could not be submitted: the connection must end */
    bool is_full;        /* the scratch had no room for a frame */
    bool is_dirty;       /* linked in loop->h2_dirty */
    bool is_ending;      /* the last GOAWAY has been submitted */
    uint64_t notice_ms;  /* when the first GOAWAY was submitted; 0: not yet */
    uint64_t active_ms;  /* when the last complete frame arrived */
    uint64_t resets_ms;  /* the time up to which resets are used up */
    uint64_t sent_bytes; /* of bodies */
    struct http_conn *dirty_prev;
    struct http_conn *dirty_next;
};

enum { HTTP2_PREFACE_SIZE = 24 };
extern const char http2_preface[HTTP2_PREFACE_SIZE + 1];
/* How many of the bytes continue the preface, of which `at` bytes have been seen. */
size_t http2__match_preface(size_t at, const char *data, size_t size);

/* http2_conn.c: the session. */
/* The preface has been read; `data` is what followed it. */
void http2__begin(struct http_conn *conn, const char *data, size_t size);
/* Tells the client to begin no more requests on this connection; those that still arrive are
 * answered. */
void http2__give_notice(struct http_conn *conn);

/* http2_send.c */
/* The connection has something to send; that is done before this pass of the loop ends. */
void http2__mark_dirty(struct http_conn *conn);
void http2__unmark(struct http_conn *conn);
/* Sends the session's frames, as far as the socket accepts them. May end the connection. */
void http2__flush(struct http_conn *conn);
void http2__flush_dirty(struct http_loop *loop);
void http2__reset(struct http2_stream *stream, uint32_t error_code);

/* http2_memory.c: for sessions of one loop. */
nghttp2_mem http2__memory(struct http2_memory *memory);
void http2__memory_free(struct http2_memory *memory);

/* http2_stream.c: the request. */
/* NULL: no memory. */
struct http2_stream *http2__stream_open(struct http_conn *conn, int32_t id);
void http2__stream_header(struct http2_stream *stream, nghttp2_rcbuf *name, nghttp2_rcbuf *value);
/* All headers have arrived. */
void http2__stream_head(struct http2_stream *stream);
void http2__stream_data(struct http2_stream *stream, const char *data, size_t size);
/* The request is complete: calls the handler. */
void http2__stream_complete(struct http2_stream *stream);
/* nghttp2 has closed the stream: frees it, or waits for the handler. */
void http2__stream_closed(struct http2_stream *stream);
void http2__stream_sweep(struct http2_stream *stream, uint64_t now_ms);
void http2__streams_free(struct http_loop *loop);
/* Removes the first bytes of the body. */
void http2__stream_consume(struct http2_stream *stream, size_t size);
/* The handler does not hold the stream any more: frees it if it is closed. False: it is freed. */
bool http2__stream_release(struct http2_stream *stream);

/* http2_live.c */
void http2__go_live(struct http_live *live);

/* http2_answer.c: sends stream->response. */
void http2__answer(struct http2_stream *stream);
/* nghttp2's callback for bodies: writes one DATA frame into the loop's scratch. */
int http2__send_data(nghttp2_session *session, nghttp2_frame *frame, const uint8_t *head,
                     size_t length, nghttp2_data_source *source, void *user_data);
/* Whether the client has read the answer too slowly in the last window. Begins the next one. */
bool http2__is_read_too_slowly(struct http2_stream *stream, uint64_t now_ms);

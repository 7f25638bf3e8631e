/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * http1_internal.h - what the files of HTTP/1.1 share. Not for other folders. Only the loop's
 * thread uses all of this.
 */
#include "io/net/http/http_internal.h"

enum {
    /* An answer is started only with this much room in the scratch: head and a small body fit. */
    ANSWER_ROOM = 32 << 10,
    ANSWER_HEAD_MAX = 15 << 10,
    SMALL_BODY_MAX = 16 << 10
};

/* http1_conn.c */
/* A new connection uses HTTP/1.1, unless it begins with HTTP/2's preface. */
void http1__begin(struct http_conn *conn);
/* conn->response is set: sends it, then goes on with the connection. */
void http1__respond(struct http_conn *conn);
/* The whole answer is sent: goes on with the connection, which may be freed. */
void http1__finish_and_resume(struct http_conn *conn);

/* http1_live.c */
void http1__go_live(struct http_live *live);

/* http1_answer.c: sends conn->response. */
void http1__answer(struct http_conn *conn);
/* Sends the bytes in the scratch buffer, which is empty afterwards. */
void http1__answer_flush(struct http_conn *conn);
/* The exchange is over: counts it and frees what it held. */
void http1__answer_finish(struct http_conn *conn);

/* http1_stream.c */
void http1__stream_begin(struct http_conn *conn);
void http1__stream_continue(struct http_conn *conn);

/* http1_head.c */
/* The head of an answer into `out` (ANSWER_HEAD_MAX bytes); 0 when it does not fit. */
enum http_framing { FRAME_LENGTH, FRAME_CHUNKED, FRAME_UNTIL_CLOSE, FRAME_NONE };
size_t http1__head_write(struct http_conn *conn, enum http_framing framing, uint64_t length,
                         char *out);

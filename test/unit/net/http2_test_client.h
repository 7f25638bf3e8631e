/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * http2_test_client.h - a blocking client of HTTP/2 on a raw socket, for the tests of io/net/.
 */
#include "http_test_support.h"

#include <nghttp2/nghttp2.h>

enum { H2_STREAMS_MAX = 2048, H2_HEADERS_MAX = 2048 };

struct h2_answer {
    int code;
    bool is_closed;
    bool was_continued; /* a 100 came first */
    uint32_t error_code;
    char headers[H2_HEADERS_MAX]; /* lines of "name: value" */
    char trailers[H2_HEADERS_MAX];
    char *body;
    size_t body_size;
    /* the request's */
    const char *upload;
    size_t upload_left;
};

struct h2_client {
    int fd;
    nghttp2_session *session;
    struct h2_answer *answers; /* by (stream id - 1) / 2 */
    size_t asked;
    size_t closed;
    bool is_cut; /* the server has closed the connection */
    bool got_goaway;
};

/* Connects; nothing is sent before the first h2_pump or h2_run. */
void h2_open(struct h2_client *client, const struct fixture *f);
/* The same with a window of so many bytes for each stream. */
void h2_open_narrow(struct h2_client *client, const struct fixture *f, uint32_t window);
void h2_close(struct h2_client *client);
int32_t h2_get(struct h2_client *client, const char *path);
int32_t h2_ask(struct h2_client *client, const char *method, const char *path,
               const char *header_name, const char *header_value);
/* `body` is borrowed. The header may be NULL. */
int32_t h2_post(struct h2_client *client, const char *path, const char *body, size_t size,
                const char *header_name, const char *header_value);
/* The stream stays open after the body. */
int32_t h2_post_without_end(struct h2_client *client, const char *path, const char *body,
                            size_t size);
/* Sends what is to be sent, then reads once. False: the server has closed, or 5 s passed. */
bool h2_pump(struct h2_client *client);
/* Until all streams are closed, or the connection. */
void h2_run(struct h2_client *client);
struct h2_answer *h2_answer(struct h2_client *client, int32_t id);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * http.h - one HTTP exchange as a handler sees it: the request, the response, and the functions to
 * answer.
 *
 * The same handler serves HTTP/1.1, HTTP/2 and local callers (http_local.h).
 *
 * A handler is called on a loop thread with a complete request and must not block. It answers with
 * http_respond(), at once or later from any thread. Every exchange must be answered exactly once.
 * Everything reachable from the exchange lives until the answer has been written; after
 * http_respond() the caller may not touch the exchange any more.
 */
#include "base/arena.h"
#include "io/net/tracing/span.h"

enum http_method {
    HTTP_METHOD_GET,
    HTTP_METHOD_HEAD,
    HTTP_METHOD_POST,
    HTTP_METHOD_PUT,
    HTTP_METHOD_PATCH,
    HTTP_METHOD_DELETE,
    HTTP_METHOD_OPTIONS,
    HTTP_METHOD_OTHER
};
const char *http_method_name(enum http_method method);

struct http_header {
    struct str name;
    struct str value;
};

/*
 * A body that is made while it is sent. `fill` writes 1..capacity bytes, or sets *out_end (with or
 * without bytes). It runs on the loop thread and must not block. A failure before the first byte is
 * answered as an error; a later one closes the connection without the final chunk, so that the
 * client notices it. `close` is called exactly once, on the loop thread, however the exchange ends.
 * `next` (may be NULL) returns the bytes after those of `fill` without a copy, or no bytes and the
 * end. The bytes are borrowed until the next call. HTTP/1.1 sends large bodies in this way. If the
 * exchange may pause, `next` may also return no bytes before the end. Then http_body_resume must be
 * called once, by any thread, even if the client has disconnected. In the same situation `fill` may
 * return no bytes. `time_ms_max` (0: no limit) is for bodies that block other work while they are
 * open: if the client has not read the whole body by then, the answer is cut off.
 */
struct http_body {
    status (*fill)(struct http_body *self, char *out, size_t capacity, size_t *out_size,
                   bool *out_end);
    status (*next)(struct http_body *self, struct str *out, bool *out_end);
    void (*close)(struct http_body *self);
    uint32_t time_ms_max;
};

/*
 * `headers` is copied; the texts and `body` are borrowed until the answer is written: from the
 * exchange's arena or static. If `stream` is set, it is sent instead of `body`, and the server
 * closes it. content_type may be empty. The server adds the framing headers (content-length,
 * transfer-encoding, connection, date).
 */
struct http_response {
    int status_code;
    struct str content_type;
    const struct http_header *headers;
    size_t header_count;
    struct str body;
    struct http_body *stream;
    bool has_content_length; /* only with a stream: its exact size is known */
    uint64_t content_length;
    /* Sent after the body if the exchange has_trailers (gRPC), else left out. The array is copied,
     * the texts are borrowed like those of the headers. */
    const struct http_header *trailers;
    size_t trailer_count;
};

/* What the connection of an exchange has proved. */
struct http_channel {
    bool has_tls;
    int64_t
        certificate_expiry_s; /* of the client's verified certificate, unix time; 0: it has none */
    struct str certificate_name; /* see tls_other_name; valid while the handler is called */
    struct str envelope; /* of a local exchange: what the node that forwards it has found out */
};

/* The span of an exchange, and what its handler adds to it. */
struct http_tracing {
    struct span span;
    bool has_parent; /* the request has a traceparent */
    bool waits;      /* it may wait for news, so it is never kept for being slow */
    /* A route that has no label in the metrics, in two static parts; NULL: none. */
    const char *route_root;
    const char *route_rest;
};

struct access_caller;
struct grpc_tally;
struct http_exchange;
struct http_live;
/* What carries an exchange: a connection of HTTP/1.1, a stream of HTTP/2, or a local caller. */
struct http_exchange_ops {
    void (*respond)(struct http_exchange *exchange, const struct http_response *response);
    void (*post)(struct http_exchange *exchange, void (*fn)(struct http_exchange *exchange));
    void (*gather)(struct http_exchange *exchange, void (*fn)(struct http_exchange *first));
    bool (*is_abandoned)(const struct http_exchange *exchange);
    bool has_trailers; /* a response's trailers reach the client */
    bool (*is_alone)(const struct http_exchange *exchange); /* NULL: always */
    void (*go_live)(struct http_live *live); /* NULL: the exchange cannot stay open */
};

struct http_exchange {
    const struct http_exchange_ops *ops; /* for the functions below, not for handlers */
    enum http_method method;
    struct str path;  /* raw, begins with '/', not percent-decoded; "*" for OPTIONS * */
    struct str query; /* raw, after the '?'; empty when absent */
    const struct http_header *headers;
    size_t header_count;
    struct str body;
    struct arena *arena;       /* only the present holder of the exchange may use it */
    struct str client_address; /* text without the port */
    struct str request_id;     /* the caller's x-request-id, or a new one */
    struct http_channel channel;
    struct trace_context trace; /* of its span; without a tracer, as the client sent it */
    struct http_tracing tracing;
    uint64_t start_ns;              /* CLOCK_MONOTONIC when the request was complete */
    uint32_t route;                 /* set by the handler: the id for metrics; 0 means unmatched */
    struct str allow;               /* set by the handler: the methods for the header of a 405 */
    struct access_caller *caller;   /* set by the guard before the handler (api/) */
    void *user;                     /* the handler's own */
    void *helper;                   /* for code that has the exchange on behalf of the handler */
    struct http_exchange *gathered; /* the next one in a list of gathered exchanges */
    struct http_live *live;         /* see http_live.h; NULL: one request, one answer */
    struct grpc_tally *tally;       /* see grpc.h; NULL: the call is not counted */
};

typedef void (*http_handler)(void *context, struct http_exchange *exchange);

/* Any thread. See the rules at the top. */
void http_respond(struct http_exchange *exchange, const struct http_response *response);
/* An error answer made from a status (status.def) and the message in `diag` (may be NULL). */
void http_respond_status(struct http_exchange *exchange, int32_t code, const struct diag *diag);
/*
 * Runs fn(exchange) on the exchange's loop thread (a local exchange: on a thread of its pool), and
 * never from within this call. Any thread. The caller must not use the exchange afterwards; at most
 * one post may be outstanding.
 */
void http_exchange_post(struct http_exchange *exchange, void (*fn)(struct http_exchange *exchange));
/*
 * For work that many exchanges can share. Before the loop waits again, it calls fn with all
 * exchanges that were gathered in this pass, linked by `gathered`. (A local exchange: at once,
 * alone.) Loop thread; the caller must not use the exchange afterwards. A server can use only one
 * fn.
 */
void http_exchange_gather(struct http_exchange *exchange, void (*fn)(struct http_exchange *first));
/* Loop thread only. True: the client has disconnected. The handler must still answer; the answer is
 * dropped. */
bool http_exchange_is_abandoned(const struct http_exchange *exchange);
/* Loop thread only. Whether its connection has no other request that awaits one answer. */
bool http_exchange_is_alone(const struct http_exchange *exchange);
/* For the spans of work that is done for the exchange. Only its present holder may ask. */
struct trace_scope http_exchange_scope(struct http_exchange *exchange);
/* Whether trailers reach the client: not with HTTP/1.1. */
bool http_exchange_has_trailers(const struct http_exchange *exchange);

/* Whether the answer's body may pause (see http_body). */
bool http_exchange_may_pause(const struct http_exchange *exchange);
void http_body_resume(struct http_exchange *exchange);

/* Case-insensitive; the first match. An absent header yields data == NULL. */
struct str http_header_named(const struct http_exchange *exchange, struct str name);
/* Inline, so that the compiler measures the name. */
static inline struct str http_header_get(const struct http_exchange *exchange, const char *name)
{
    return http_header_named(exchange, str_from(name));
}

/* {"error":{"message","type","code"}} in the arena (Iceberg's ErrorModel). size 0: no memory. */
struct str http_error_body(struct arena *arena, int http_code, const char *type,
                           const char *message);
/* The error type Iceberg clients expect for an HTTP code that does not come from status.def. */
const char *http_error_type(int http_code);
const char *http_reason(int http_code);

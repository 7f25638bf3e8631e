/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * http_local.h - requests that did not arrive over HTTP, but were forwarded by other nodes of the
 * cluster. The same handler answers them.
 *
 * The handler, and what it gives to http_exchange_post(), run on threads of the local server's own
 * pool, never on the caller's: the caller may hold locks that the handler needs. The pool's queue
 * has room for all requests in flight, so a post never fails.
 */
#include "io/net/http/http.h"

struct http_local_config {
    uint32_t threads;              /* 1..64 */
    uint32_t in_flight_max;        /* at least 1 */
    size_t response_bytes_max;     /* a larger body becomes an error answer */
    size_t arena_bytes_max;        /* one request */
    struct tracer *tracer;         /* kept; NULL: requests have no spans */
    const struct metrics *metrics; /* kept, for the names of routes; may be NULL */
};
struct http_local_config http_local_config_default(void);

struct http_local_request {
    enum http_method method;
    struct str path; /* as in struct http_exchange */
    struct str query;
    const struct http_header *headers; /* x-request-id and traceparent pass on the identity */
    size_t header_count;
    struct str body;
    struct str client_address;
    struct str envelope; /* for struct http_channel */
};

/* Complete: a body that the handler streams has been collected. */
struct http_local_response {
    int status_code;
    struct str content_type;
    const struct http_header *headers;
    size_t header_count;
    const struct http_header *trailers;
    size_t trailer_count;
    struct str body;
};
/* Called exactly once, by a thread of the pool or by the one that answers. The response is borrowed
 * until it returns. */
typedef void (*http_local_done)(void *context, const struct http_local_response *response);

struct http_local;
/* Starts the threads. `context` is kept for the handler. INVALID, NOMEM, IO. */
status http_local_open(const struct http_local_config *config, http_handler handler, void *context,
                       struct diag *diag, struct http_local **out);
/*
 * Any thread; does not block. The request is copied; `context` is kept for `done`. EXHAUSTED
 * (in_flight_max), NOMEM: the handler has not seen the request and `done` will not be called.
 */
status http_local_call(struct http_local *local, const struct http_local_request *request,
                       http_local_done done, void *context, struct diag *diag);
/*
 * Waits until every call has been answered, then ends the threads. No call may be made any more.
 * NULL is fine.
 */
void http_local_close(struct http_local *local);

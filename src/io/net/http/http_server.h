/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * http_server.h - a server of HTTP/1.1 and HTTP/2: N event loops in N threads, each with a socket
 * for each address (SO_REUSEPORT). A connection that begins with HTTP/2's preface (RFC 9113 §3.4)
 * uses HTTP/2, with or without TLS.
 */
#include "base/log.h"
#include "base/metric.h"
#include "io/net/http/http.h"
#include "io/net/tls.h"

/* All have defaults (http_limits_default), which suit slow and large clients. */
struct http_limits {
    size_t header_bytes_max;
    size_t header_count_max;
    size_t target_bytes_max;
    size_t body_bytes_max;
    size_t arena_bytes_max;      /* one request */
    size_t output_buffer_bytes;  /* one connection, while it streams */
    size_t request_bytes_budget; /* bodies of all requests in flight */
    uint32_t header_timeout_ms;
    /* In each period of this length a client must read min_rate bytes/s of an answer. A client that
     * pauses for less, e.g. for garbage collection, is not slow. */
    uint32_t idle_timeout_ms;
    /* In each period of this length min_rate bytes/s of a request's body must arrive. */
    uint32_t rate_window_ms;
    uint32_t min_rate_bytes_per_second;
    /* After an early error answer the server reads on for so long, so that the client gets the
     * answer. */
    uint32_t linger_timeout_ms;
    uint32_t connections_max; /* lowered to what the process's descriptors allow */
    uint32_t connections_per_address_max;
    /* HTTP/2 */
    uint32_t streams_max;         /* requests at the same time on one connection */
    uint32_t stream_window_bytes; /* how much a client may send ahead */
    uint32_t connection_window_bytes;
};
struct http_limits http_limits_default(void);

/*
 * A protocol without HTTP's heads, whose client sends a message and waits for one. The handler gets
 * each message as the body of a POST, and only the body of its answer is sent. So such a port has
 * the threads, limits and TLS of the others. Its connections may be idle for any time.
 */
enum http_message_end { HTTP_MESSAGE_PARTIAL, HTTP_MESSAGE_WHOLE, HTTP_MESSAGE_MALFORMED };
struct http_bare {
    struct str path; /* of each request */
    size_t state_bytes;
    /* `received` is all from the message's first byte on. `state` is zeros for a new message. */
    enum http_message_end (*find_end)(void *state, struct str received, size_t *out_size);
    /* The message for an answer that is no 200. `request` may be incomplete. */
    struct str (*refusal)(struct str request, const struct http_response *response,
                          struct arena *arena);
};

/* A further address of a server. It shares the threads and the limits. Two listeners may have the
 * same address if one of them has TLS; then the first byte of a connection decides. */
struct http_listener {
    const char *host;
    uint16_t port;
    struct tls_context *tls;      /* kept; NULL: plain HTTP */
    void *context;                /* for the handler, in place of the server's; kept */
    const struct http_bare *bare; /* kept; NULL: HTTP */
};
enum { HTTP_LISTENERS_MAX = 16 }; /* with the server's first address */

struct http_server_config {
    const char *host; /* an address, not a name */
    uint16_t port;    /* 0: the system chooses; see http_server_port */
    uint32_t threads; /* 1..64 */
    struct http_limits limits;
    struct tls_context *tls; /* of role TLS_API, kept; NULL: plain HTTP */
    const struct http_listener *others;
    size_t other_count;
    /* HTTP/2 only. Called on a loop thread when the head of a request has arrived, but not its
     * body. True: the handler gets the request now, without the body. It reads the body as it
     * arrives (http_live.h), or refuses the request. NULL: never. */
    bool (*streams_body)(void *context, const struct http_exchange *exchange);
    struct tracer *tracer; /* kept; NULL: requests have no spans */
};

struct http_server;
/*
 * Binds, starts the threads and serves until closed. `handler` is called on the loop threads;
 * `context`, `log` and `metrics` are kept (log and metrics may be NULL). INVALID, IO, NOMEM.
 */
status http_server_open(const struct http_server_config *config, http_handler handler,
                        void *context, struct log *log, struct metrics *metrics, struct diag *diag,
                        struct http_server **out);
uint16_t http_server_port(const struct http_server *server);
/* The first step of a shutdown. The server still serves, also new connections, but each answer
 * announces that its connection ends (`Connection: close`, GOAWAY). So clients and load balancers
 * move to another server. */
void http_server_retire(struct http_server *server);
/*
 * Stops accepting and waits until all connections have ended: each with the answer to its next
 * request, or as soon as it has no request. CANCELLED when some are left after timeout_ms.
 */
status http_server_drain(struct http_server *server, uint32_t timeout_ms, struct diag *diag);
/*
 * Cuts all connections, waits until every exchange has been answered, frees everything. The owner
 * must make sure that handlers still answer the exchanges that they hold. NULL is fine.
 */
void http_server_close(struct http_server *server);

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_accept.c - accepts a connection, or turns it away when there are too many.
 */
#include "io/net/http/http1_internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

static bool read_address(struct http_conn *conn)
{
    struct sockaddr_storage storage;
    int size = sizeof(storage);
    if (uv_tcp_getpeername(&conn->tcp, (struct sockaddr *)&storage, &size) != 0)
        return false;
    if (storage.ss_family == AF_INET6) {
        struct sockaddr_in6 *six = (struct sockaddr_in6 *)&storage;
        memcpy(conn->address, &six->sin6_addr, 16);
        return uv_ip6_name(six, conn->address_text, sizeof(conn->address_text)) == 0;
    }
    struct sockaddr_in *four = (struct sockaddr_in *)&storage;
    memcpy(conn->address, (uint8_t[12]){[10] = 0xff, [11] = 0xff}, 12);
    memcpy(conn->address + 12, &four->sin_addr, 4);
    return uv_ip4_name(four, conn->address_text, sizeof(conn->address_text)) == 0;
}

static struct http_conn *take_memory(struct http_loop *loop)
{
    struct http_conn *conn = loop->spare;
    if (conn == NULL)
        return mem_zalloc(sizeof(struct http_conn));
    loop->spare = conn->next;
    loop->spare_count--;
    memset(conn, 0, sizeof(*conn));
    return conn;
}

static void on_refused_closed(uv_handle_t *handle)
{
    mem_free(CONTAINER_OF(handle, struct http_conn, tcp));
}

static void tell_full(struct http_conn *conn, const char *limit, uint32_t allowed)
{
    struct http_server *server = conn->loop->server;
    if (http__may_log(&server->full_told_ms, http__now_ms(conn)))
        LOG(server->log, WARN, "http.full", "a connection was refused: there are too many",
            CSTR("limit", limit), U64("allowed", allowed), CSTR("client", conn->address_text));
}

/* Sends an error answer if the socket accepts it at once, then closes. With TLS it only closes: an
 * answer would need a handshake. */
static void turn_away(struct http_conn *conn, const char *limit, uint32_t allowed)
{
    char body[256];
    char text[512];
    int size = snprintf(body, sizeof(body),
                        "{\"error\":{\"message\":\"too many connections: %s allows %" PRIu32 "\","
                        "\"type\":\"SlowDownException\",\"code\":503}}\n",
                        limit, allowed);
    int whole = snprintf(text, sizeof(text),
                         "HTTP/1.1 503 Service Unavailable\r\ncontent-type: application/json\r\n"
                         "retry-after: 1\r\nconnection: close\r\ncontent-length: %d\r\n\r\n%s",
                         size, body);
    uv_buf_t buf = uv_buf_init(text, (unsigned)whole);
    http__count_rejected(conn->loop->server, "overloaded");
    tell_full(conn, limit, allowed);
    if (conn->port->tls == NULL && conn->port->bare == NULL)
        (void)uv_try_write((uv_stream_t *)&conn->tcp, &buf, 1);
    uv_close((uv_handle_t *)&conn->tcp, on_refused_closed);
}

/* False: the connection is refused and is being closed. */
static bool admit(struct http_conn *conn)
{
    struct http_server *server = conn->loop->server;
    const struct http_limits *limits = &server->limits;
    if (!read_address(conn)) {
        uv_close((uv_handle_t *)&conn->tcp, on_refused_closed);
        return false;
    }
    bool is_full = atomic_fetch_add(&server->connections, 1) >= limits->connections_max;
    if (!is_full && http__addresses_add(server->addresses, conn->address))
        return true;
    atomic_fetch_sub(&server->connections, 1);
    if (!is_full)
        turn_away(conn, "limits.connections-per-client", limits->connections_per_address_max);
    else
        turn_away(conn,
                  server->lacks_descriptors ? "the limit of open files" : "limits.connections",
                  limits->connections_max);
    return false;
}

static void link_conn(struct http_conn *conn)
{
    conn->next = conn->loop->conns;
    if (conn->next != NULL)
        conn->next->prev = conn;
    conn->loop->conns = conn;
}

static bool take_socket(struct http_conn *conn, struct http_socket *listener, int fd)
{
    if (fd < 0)
        return uv_accept((uv_stream_t *)&listener->tcp, (uv_stream_t *)&conn->tcp) == 0;
    if (uv_tcp_open(&conn->tcp, fd) == 0)
        return true;
    (void)close(fd);
    return false;
}

void http__accept(struct http_socket *listener, int fd)
{
    struct http_loop *loop = listener->loop;
    struct http_conn *conn = take_memory(loop);
    listener->accept_waits = conn == NULL && fd < 0; /* then the sweep tries again */
    if (conn == NULL && fd >= 0)
        (void)close(fd);
    if (conn == NULL)
        return;
    conn->loop = loop;
    conn->port = listener->port;
    (void)uv_tcp_init(&loop->uv, &conn->tcp);
    if (!take_socket(conn, listener, fd)) {
        uv_close((uv_handle_t *)&conn->tcp, on_refused_closed);
        return;
    }
    if (!admit(conn))
        return;
    link_conn(conn);
    metric_gauge_add(loop->server->metrics, METRIC_HTTP_CONNECTIONS, metric_labels(0, 0, 0), 1);
    http1__begin(conn);
    if (conn->port->tls != NULL && !http__tls_open(conn))
        http__conn_abort(conn);
}

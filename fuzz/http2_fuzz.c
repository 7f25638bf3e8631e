/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http2_fuzz.c - any frames on a connection that began with HTTP/2's preface, through a socket, to
 * a server with a handler that looks at everything. The first byte says how large the pieces are in
 * which the rest is sent. The server must end the connection, and have nothing left over.
 */
#include "io/net/http/http_server.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Reads all of the request, then answers with its body and a trailer. */
static void handle(void *context, struct http_exchange *exchange)
{
    const struct http_header trailer = {STR("x-after"), STR("yes")};
    uint64_t sum = 0;
    (void)context;
    for (size_t i = 0; i < exchange->header_count; i++)
        sum += str_hash(exchange->headers[i].name) + str_hash(exchange->headers[i].value);
    sum += str_hash(exchange->path) + str_hash(exchange->query) + str_hash(exchange->body);
    struct http_response response = {.status_code = 200,
                                     .headers = exchange->headers,
                                     .header_count = exchange->header_count,
                                     .trailers = &trailer,
                                     .trailer_count = sum % 2,
                                     .body = exchange->body};
    http_respond(exchange, &response);
}

static int connect_to(uint16_t port)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct timeval timeout = {.tv_sec = 20};
    int on = 1;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ASSERT(fd >= 0);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    int result = connect(fd, (const struct sockaddr *)&address, sizeof(address));
    ASSERT(result == 0);
    return fd;
}

static void send_pieces(int fd, const uint8_t *data, size_t size, size_t piece)
{
    static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    (void)send(fd, preface, sizeof(preface) - 1, MSG_NOSIGNAL);
    for (size_t at = 0; at < size; at += piece) {
        if (send(fd, data + at, u64_min(piece, size - at), MSG_NOSIGNAL) <= 0)
            return;
    }
}

static void read_to_the_end(int fd)
{
    char bytes[4096];
    ssize_t n;
    (void)shutdown(fd, SHUT_WR);
    while ((n = recv(fd, bytes, sizeof(bytes), 0)) > 0) {
    }
}

/* One server for all inputs, since starting one takes longer than most inputs do. */
struct world {
    struct http_server *server;
    struct metrics *metrics;
};

static void world_open(struct world *world)
{
    struct http_server_config config = {
        .host = "127.0.0.1", .threads = 1, .limits = http_limits_default()};
    config.limits.body_bytes_max = 10000;
    config.limits.streams_max = 10;
    status result = metrics_create(NULL, &world->metrics);
    ASSERT(is_ok(result));
    result = http_server_open(&config, handle, NULL, NULL, world->metrics, NULL, &world->server);
    ASSERT(is_ok(result));
}

static void check_nothing_is_left(const struct world *world)
{
    while (metric_read(world->metrics, METRIC_HTTP_CONNECTIONS, metric_labels(0, 0, 0)) != 0)
        (void)sched_yield();
    for (uint32_t method = 0; method <= HTTP_METHOD_OTHER; method++)
        ASSERT(metric_read(world->metrics, METRIC_HTTP_SERVER_ACTIVE_REQUESTS,
                           metric_labels(method, 0, 0)) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct world world;
    if (size < 2)
        return 0;
    if (world.server == NULL)
        world_open(&world);
    int fd = connect_to(http_server_port(world.server));
    send_pieces(fd, data + 1, size - 1, 1 + (size_t)data[0] * 16);
    read_to_the_end(fd);
    (void)close(fd);
    check_nothing_is_left(&world);
    return 0;
}

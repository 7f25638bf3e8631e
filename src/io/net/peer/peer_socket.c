/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer_socket.c - addresses, and the options of a peer's socket.
 *
 * The loss of a peer that sends no FIN must be noticed within seconds: by probes while nothing is
 * sent, by TCP_USER_TIMEOUT while something is. Both end the connection after the configured
 * silence.
 */
#include "io/net/peer/peer_internal.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

enum { BACKLOG = 256 };

status peer__socket_address(const char *host, uint16_t port, struct diag *diag,
                            struct sockaddr_storage *out)
{
    if (uv_ip4_addr(host, port, (struct sockaddr_in *)out) == 0 ||
        uv_ip6_addr(host, port, (struct sockaddr_in6 *)out) == 0)
        return OK;
    return FAIL(diag, INVALID,
                "cannot listen for peers on \"%s\": not an IPv4 or IPv6 address (names are for "
                "the advertised address)",
                host);
}

bool peer__address_is_loopback(const struct sockaddr_storage *address)
{
    if (address->ss_family == AF_INET) {
        const struct sockaddr_in *v4 = (const struct sockaddr_in *)address;
        return ntohl(v4->sin_addr.s_addr) >> 24 == 127;
    }
    return IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)address)->sin6_addr) != 0;
}

bool peer__address_split(const char *address, char *host, size_t host_size, uint16_t *out_port)
{
    struct str text = str_from(address);
    ptrdiff_t colon = str_rfind(text, ':');
    uint64_t port = 0;
    if (colon <= 0 || !str_to_u64(str_from_pos(text, (size_t)colon + 1), &port) || port == 0 ||
        port > UINT16_MAX)
        return false;
    struct str name = str_slice(text, 0, (size_t)colon);
    if (name.data[0] == '[' && name.data[name.size - 1] == ']')
        name = str_slice(name, 1, name.size - 1);
    else if (str_find(name, ':') >= 0)
        return false;
    if (name.size == 0 || name.size >= host_size)
        return false;
    memcpy(host, name.data, name.size);
    host[name.size] = 0;
    *out_port = (uint16_t)port;
    return true;
}

static socklen_t address_size(const struct sockaddr_storage *address)
{
    return address->ss_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
}

static uint16_t bound_port(int fd)
{
    struct sockaddr_storage address = {.ss_family = AF_UNSPEC};
    socklen_t size = sizeof(address);
    (void)getsockname(fd, (struct sockaddr *)&address, &size);
    if (address.ss_family == AF_INET6)
        return ntohs(((struct sockaddr_in6 *)&address)->sin6_port);
    return ntohs(((struct sockaddr_in *)&address)->sin_port);
}

/* No SO_REUSEPORT: two nodes on one port are a mistake, and the second one must fail. */
status peer__socket_listen(const struct sockaddr_storage *address, const char *host,
                           struct diag *diag, int *out_fd, uint16_t *out_port)
{
    int on = 1;
    uint16_t port = address->ss_family == AF_INET6
                        ? ((const struct sockaddr_in6 *)address)->sin6_port
                        : ((const struct sockaddr_in *)address)->sin_port;
    int fd = socket(address->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return FAIL(diag, IO, "could not create a socket: %s",
                    uv_strerror(uv_translate_sys_error(errno)));
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
        bind(fd, (const struct sockaddr *)address, address_size(address)) != 0 ||
        listen(fd, BACKLOG) != 0) {
        int error = errno;
        (void)close(fd);
        (void)FAIL(diag, IO, "could not listen for other nodes on %s port %u: %s", host,
                   (unsigned)ntohs(port), uv_strerror(uv_translate_sys_error(error)));
        return FAIL(diag, IO,
                    "choose another address with --peer-listen, or stop the process that has it "
                    "(ss -ltnp)");
    }
    *out_fd = fd;
    *out_port = bound_port(fd);
    return OK;
}

/* Failures are ignored: without one of these options, a loss is only noticed later. */
void peer__socket_tune(int fd, uint32_t silence_ms)
{
    int on = 1;
    int seconds = (int)u64_max(silence_ms / 3000, 1);
    int probes = 3;
    unsigned silence = silence_ms;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof(seconds));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &seconds, sizeof(seconds));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof(probes));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &silence, sizeof(silence));
}

int peer__socket_connect(const struct sockaddr_storage *address, uint32_t silence_ms)
{
    int fd = socket(address->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    peer__socket_tune(fd, silence_ms);
    if (connect(fd, (const struct sockaddr *)address, address_size(address)) == 0 ||
        errno == EINPROGRESS)
        return fd;
    int error = errno;
    (void)close(fd);
    return -error;
}

void peer__socket_text(int fd, char *out, size_t size)
{
    struct sockaddr_storage address = {.ss_family = AF_UNSPEC};
    socklen_t address_bytes = sizeof(address);
    char text[INET6_ADDRSTRLEN] = "?";
    (void)getpeername(fd, (struct sockaddr *)&address, &address_bytes);
    if (address.ss_family == AF_INET) {
        const struct sockaddr_in *v4 = (const struct sockaddr_in *)&address;
        (void)inet_ntop(AF_INET, &v4->sin_addr, text, sizeof(text));
        (void)snprintf(out, size, "%s:%u", text, (unsigned)ntohs(v4->sin_port));
    } else if (address.ss_family == AF_INET6) {
        const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)&address;
        (void)inet_ntop(AF_INET6, &v6->sin6_addr, text, sizeof(text));
        (void)snprintf(out, size, "[%s]:%u", text, (unsigned)ntohs(v6->sin6_port));
    } else {
        (void)snprintf(out, size, "?");
    }
}

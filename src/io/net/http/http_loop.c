/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_loop.c - one event loop in one thread: listener, the sweep for timeouts, its end.
 *
 * I1  Other threads only touch the inbox, the wanted phase and the wake-up, all under `lock`; the
 *     wake-up is sent inside it, so the loop cannot end in between.
 * I2  HTTP/2 connections send once per pass, before the loop waits again. So all answers that
 *     became ready in the pass are sent with one write. The work of gathered exchanges is also done
 *     once per pass. A pass with very many requests is cut into waves. So the client, the peers
 *     and this loop work at the same time, and the requests of a wave stay in the processor's
 *     cache.
 * I3  The loop ends when a stop was asked for and its last connection is released.
 */
#include "io/env/env.h"
#include "io/env/thread.h"
#include "io/net/http/http2_internal.h"

#include <errno.h>
#include <linux/filter.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

enum { BACKLOG = 4096, SWEEP_MS_MIN = 10, SWEEP_MS_MAX = 1000 };

/* --- what the server asks for --- */

void http__loop_ask(struct http_loop *loop, enum loop_phase wanted)
{
    (void)pthread_mutex_lock(&loop->lock);
    if (wanted > loop->wanted)
        loop->wanted = wanted;
    (void)uv_async_send(&loop->wakeup);
    (void)pthread_mutex_unlock(&loop->lock);
}

static void each_conn(struct http_loop *loop, void (*visit)(struct http_conn *conn))
{
    for (struct http_conn *conn = loop->conns; conn != NULL;) {
        struct http_conn *next = conn->next;
        visit(conn);
        conn = next;
    }
}

static void close_handle(void *handle)
{
    if (!uv_is_closing(handle))
        uv_close(handle, NULL);
}

static void end_if_done(struct http_loop *loop)
{
    if (loop->phase != LOOP_STOPS || loop->conns != NULL || loop->handles_closed)
        return;
    loop->handles_closed = true;
    close_handle(&loop->sweep);
    close_handle(&loop->wakeup);
    close_handle(&loop->before_poll);
}

static void on_before_poll(uv_prepare_t *handle)
{
    struct http_loop *loop = CONTAINER_OF(handle, struct http_loop, before_poll);
    loop->h2_steps = 0;
    http__loop_run_gathered(loop);
    if (loop->has_own_post)
        http__loop_run_posts(loop);
    http__loop_run_gathered(loop);
    http2__flush_dirty(loop);
    if (loop->has_own_post) /* other events come first */
        (void)uv_async_send(&loop->wakeup);
}

static void give_notice(struct http_conn *conn)
{
    if (conn->state == CONN_HTTP2)
        http2__give_notice(conn);
}

/* A client whose SYN is dropped sends it again, and is refused once the socket is closed. */
static void drop_new_clients(int listening)
{
    enum { TCP_FLAGS_AT = 13 };
    struct sock_filter code[] = {BPF_STMT(BPF_LD | BPF_B | BPF_ABS, TCP_FLAGS_AT),
                                 BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, TH_SYN, 0, 1),
                                 BPF_STMT(BPF_RET | BPF_K, 0),
                                 BPF_STMT(BPF_RET | BPF_K, UINT32_MAX)};
    const struct sock_fprog filter = {.len = COUNTOF(code), .filter = code};
    (void)setsockopt(listening, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter));
}

/* Accepts every client that has connected by now, and lets no other connect: closing the socket
 * resets those that wait. */
static void stop_listening(struct http_socket *listener)
{
    uv_os_fd_t listening;
    int fd;
    if (uv_fileno((uv_handle_t *)&listener->tcp, &listening) == 0) {
        drop_new_clients(listening);
        while ((fd = accept4(listening, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC)) >= 0)
            http__accept(listener, fd);
    }
    close_handle(&listener->tcp);
}

static void on_sweep(uv_timer_t *timer);

static void enter_phase(struct http_loop *loop, enum loop_phase phase)
{
    enum loop_phase before = loop->phase;
    loop->phase = phase;
    loop->is_draining = true;
    if (before < LOOP_RETIRES)
        each_conn(loop, give_notice);
    if (before < LOOP_DRAINS && phase >= LOOP_DRAINS) {
        loop->drained_ms = uv_now(&loop->uv);
        (void)uv_timer_start(&loop->sweep, on_sweep, 0, SWEEP_MS_MIN);
        for (size_t i = 0; i < loop->server->port_count; i++)
            stop_listening(&loop->sockets[i]);
        atomic_fetch_add(&loop->server->closed_loops, 1);
    }
    if (phase == LOOP_STOPS)
        each_conn(loop, http__conn_abort);
}

static void on_wakeup(uv_async_t *async)
{
    struct http_loop *loop = CONTAINER_OF(async, struct http_loop, wakeup);
    http__loop_run_posts(loop);
    (void)pthread_mutex_lock(&loop->lock);
    enum loop_phase wanted = loop->wanted;
    (void)pthread_mutex_unlock(&loop->lock);
    if (wanted != loop->phase)
        enter_phase(loop, wanted);
    end_if_done(loop);
}

static void on_sweep(uv_timer_t *timer)
{
    struct http_loop *loop = CONTAINER_OF(timer, struct http_loop, sweep);
    uint64_t now_ms = uv_now(&loop->uv);
    for (size_t i = 0; i < loop->server->port_count; i++)
        if (loop->sockets[i].accept_waits)
            http__accept(&loop->sockets[i], -1);
    for (struct http_conn *conn = loop->conns; conn != NULL;) {
        struct http_conn *next = conn->next;
        http__conn_sweep(conn, now_ms);
        conn = next;
    }
    end_if_done(loop);
}

/* --- start --- */

static uint64_t sweep_interval_ms(const struct http_limits *limits)
{
    uint64_t shortest = u64_min(limits->header_timeout_ms, limits->idle_timeout_ms);
    shortest = u64_min(shortest, u64_min(limits->rate_window_ms, limits->linger_timeout_ms));
    return u64_min(u64_max(shortest / 4, SWEEP_MS_MIN), SWEEP_MS_MAX);
}

static void on_connection(uv_stream_t *listener, int result)
{
    if (result == 0)
        http__accept(CONTAINER_OF(listener, struct http_socket, tcp), -1);
}

static status parse_address(const char *host, uint16_t port, struct diag *diag,
                            struct sockaddr_storage *out)
{
    if (uv_ip4_addr(host, port, (struct sockaddr_in *)out) == 0 ||
        uv_ip6_addr(host, port, (struct sockaddr_in6 *)out) == 0)
        return OK;
    return FAIL(diag, INVALID, "cannot listen on \"%s\": not an IPv4 or IPv6 address", host);
}

static uint16_t port_in(const struct sockaddr_storage *address)
{
    if (address->ss_family == AF_INET6)
        return ntohs(((const struct sockaddr_in6 *)address)->sin6_port);
    return ntohs(((const struct sockaddr_in *)address)->sin_port);
}

static bool share_port(int fd)
{
    int on = 1;
    return setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on)) == 0;
}

/* The loops of a server share its port. The first one binds it without SO_REUSEPORT, which fails if
 * another server has the port; that server would get a part of the connections. Accepted sockets
 * inherit TCP_NODELAY, so no system call is spent on it per connection. */
static status make_socket(const struct sockaddr_storage *address, const char *host, bool is_first,
                          struct diag *diag, int *out_fd)
{
    int on = 1;
    socklen_t size =
        address->ss_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
    int fd = socket(address->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return FAIL(diag, IO, "could not create a socket: %s",
                    uv_strerror(uv_translate_sys_error(errno)));
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) != 0 ||
        (!is_first && !share_port(fd)) || bind(fd, (const struct sockaddr *)address, size) != 0 ||
        (is_first && !share_port(fd))) {
        int error = errno;
        (void)close(fd);
        return FAIL(diag, IO, "could not bind %s port %u: %s", host, port_in(address),
                    uv_strerror(uv_translate_sys_error(error)));
    }
    *out_fd = fd;
    return OK;
}

static uint16_t port_of(int fd)
{
    struct sockaddr_storage address = {.ss_family = AF_UNSPEC};
    socklen_t size = sizeof(address);
    (void)getsockname(fd, (struct sockaddr *)&address, &size);
    return port_in(&address);
}

/* The first loop finds the number of a port that the system chooses; the others share it. */
static status listen_on(struct http_socket *listener, struct http_port *port, struct diag *diag)
{
    struct http_loop *loop = listener->loop;
    struct sockaddr_storage address;
    int fd;
    TRY(parse_address(port->host, port->number, diag, &address));
    TRY(make_socket(&address, port->host, loop == loop->server->loops, diag, &fd));
    port->number = port_of(fd);
    int error = uv_tcp_open(&listener->tcp, fd);
    if (error == 0)
        error = uv_listen((uv_stream_t *)&listener->tcp, BACKLOG, on_connection);
    else
        (void)close(fd);
    if (error != 0)
        return FAIL(diag, IO, "could not listen on %s port %u: %s", port->host, port->number,
                    uv_strerror(error));
    return OK;
}

static status init_handles(struct http_loop *loop, struct diag *diag)
{
    if (uv_loop_init(&loop->uv) != 0)
        return FAIL(diag, IO, "could not create an event loop");
    uint64_t interval_ms = sweep_interval_ms(&loop->server->limits);
    for (size_t i = 0; i < loop->server->port_count; i++) {
        loop->sockets[i] = (struct http_socket){.loop = loop, .port = &loop->server->ports[i]};
        (void)uv_tcp_init(&loop->uv, &loop->sockets[i].tcp);
    }
    (void)uv_timer_init(&loop->uv, &loop->sweep);
    (void)uv_timer_start(&loop->sweep, on_sweep, interval_ms, interval_ms);
    (void)uv_prepare_init(&loop->uv, &loop->before_poll);
    (void)uv_prepare_start(&loop->before_poll, on_before_poll);
    if (uv_async_init(&loop->uv, &loop->wakeup, on_wakeup) == 0)
        return OK;
    for (size_t i = 0; i < loop->server->port_count; i++)
        close_handle(&loop->sockets[i].tcp);
    close_handle(&loop->sweep);
    close_handle(&loop->before_poll);
    (void)uv_run(&loop->uv, UV_RUN_DEFAULT);
    (void)uv_loop_close(&loop->uv);
    return FAIL(diag, IO, "could not create an event loop's wake-up");
}

status http__loop_open(struct http_loop *loop, struct http_server *server, struct diag *diag)
{
    uint64_t seed;
    loop->server = server;
    loop->read_buffer = mem_alloc(READ_BUFFER_SIZE);
    loop->out = mem_alloc(OUT_SCRATCH_SIZE);
    if (loop->read_buffer == NULL || loop->out == NULL) {
        mem_free(loop->read_buffer);
        mem_free(loop->out);
        return FAIL(diag, NOMEM, "could not allocate an event loop's buffers");
    }
    env_linux()->ops->random(env_linux(), &seed, sizeof(seed));
    prng_init(&loop->prng, seed);
    status result = init_handles(loop, diag);
    if (!is_ok(result)) {
        mem_free(loop->read_buffer);
        mem_free(loop->out);
        return result;
    }
    (void)pthread_mutex_init(&loop->lock, NULL);
    for (size_t i = 0; is_ok(result) && i < server->port_count; i++)
        result = listen_on(&loop->sockets[i], &server->ports[i], diag);
    if (!is_ok(result)) {
        loop->wanted = LOOP_STOPS;
        (void)uv_async_send(&loop->wakeup);
        (void)uv_run(&loop->uv, UV_RUN_DEFAULT);
        http__loop_join(loop);
    }
    return result;
}

static void *run_loop(void *argument)
{
    struct http_loop *loop = argument;
    loop->self = pthread_self();
    (void)uv_run(&loop->uv, UV_RUN_DEFAULT);
    return NULL;
}

/* The main thread handles all signals. They are blocked here, also SIGPIPE from a closed socket. */
status http__loop_start(struct http_loop *loop, struct diag *diag)
{
    sigset_t all;
    sigset_t before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    int error = thread_start(&loop->thread, "http", run_loop, loop);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (error != 0)
        return FAIL(diag, IO, "could not start a thread: %s",
                    uv_strerror(uv_translate_sys_error(error)));
    loop->is_running = true;
    return OK;
}

void http__loop_join(struct http_loop *loop)
{
    if (loop->is_running)
        (void)pthread_join(loop->thread, NULL);
    else
        (void)uv_run(&loop->uv, UV_RUN_DEFAULT); /* lets the handles close */
    /* The thread that posted last may still hold the lock. */
    (void)pthread_mutex_lock(&loop->lock);
    (void)pthread_mutex_unlock(&loop->lock);
    (void)pthread_mutex_destroy(&loop->lock);
    int error = uv_loop_close(&loop->uv);
    ASSERT(error == 0);
    while (loop->spare != NULL) {
        struct http_conn *conn = loop->spare;
        loop->spare = conn->next;
        mem_free(conn);
    }
    http2__streams_free(loop);
    http2__memory_free(&loop->h2_memory);
    mem_free(loop->read_buffer);
    mem_free(loop->out);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer.c - the peer transport as a whole: configuration, thread, listener, timer, shutdown.
 *
 * I1  Other threads change only the locked members and wake the loop; everything else happens on
 *     the loop's thread.
 * I2  The loop ends when a stop was asked for and libuv has finished every handle and request.
 */
#include "io/env/env.h"
#include "io/env/thread.h"
#include "io/net/peer/peer_internal.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    QUEUE_BYTES = 64 << 20,
    HANDSHAKE_MS = 5000,
    SILENCE_MS = 3000,
    BACKOFF_MS_MAX = 1000,
    ACCEPTS_MAX = 32,
    ACCEPT_PAUSE_MS = 100
};

uint16_t peer_transport_port(const struct peer_transport *transport)
{
    return transport->port;
}

/* --- the listener --- */

static bool is_stranger(const struct peer_conn *conn)
{
    return !conn->was_dialed && conn->state < PEER_OPEN;
}

/* Unknown clients that hold connections open must not keep members out: the oldest connection
 * without a finished handshake is closed. */
static void limit_strangers(struct peer_transport *transport)
{
    struct peer_conn *oldest = NULL;
    size_t count = 0;
    for (struct peer_conn *conn = transport->conns; conn != NULL; conn = conn->next) {
        if (!is_stranger(conn))
            continue;
        oldest = conn;
        count++;
    }
    if (count > PEER_STRANGERS_MAX)
        peer__conn_close(oldest, PEER_END_OWN);
}

static void accepted(struct peer_transport *transport, int fd)
{
    if (transport->conn_count >= PEER_CONNS_MAX) {
        (void)close(fd);
        return;
    }
    PEER_COUNT(transport, accepted, 1);
    peer__socket_tune(fd, transport->config.silence_timeout_ms);
    struct peer_conn *conn = peer__conn_open(transport, fd, NULL, PEER_CONTROL);
    if (conn == NULL)
        return;
    peer__socket_text(fd, conn->address, sizeof(conn->address));
    peer__handshake_begin(conn);
    limit_strangers(transport);
}

static void on_listener(uv_poll_t *poll, int result, int events)
{
    struct peer_transport *transport = CONTAINER_OF(poll, struct peer_transport, listener);
    (void)result;
    (void)events;
    for (int i = 0; i < ACCEPTS_MAX; i++) {
        int fd = accept4(transport->listener_fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0) {
            accepted(transport, fd);
            continue;
        }
        if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
            /* No descriptor or memory is free; to try again at once would loop without end. */
            (void)uv_poll_stop(&transport->listener);
            transport->accept_ms = peer__now_ms(transport) + ACCEPT_PAUSE_MS;
            peer__timer_by(transport, transport->accept_ms);
        }
        if (errno != ECONNABORTED && errno != EINTR)
            return;
    }
}

/* --- time --- */

static void expire(struct peer_conn *conn)
{
    if (conn->state == PEER_LEAVING) {
        peer__conn_close(conn, PEER_END_OWN);
    } else if (conn->state == PEER_CONNECTING) {
        peer__conn_close(conn, PEER_END_TIMED_OUT);
    } else {
        peer__refused(conn, "the handshake took too long");
        peer__conn_close(conn, PEER_END_OWN);
    }
}

/* A renewed certificate must show in the metric although no connection is made for months. */
static void report_expiry(struct peer_transport *transport)
{
    enum { EVERY_MS = 5000 };
    uint64_t now_ms = peer__now_ms(transport);
    if (transport->tls == NULL)
        return;
    if (now_ms >= transport->expiry_due_ms) {
        transport->expiry_due_ms = now_ms + EVERY_MS;
        metric_set(transport->metrics, METRIC_TLS_CERT_EXPIRY, metric_labels(TLS_PEER, 0, 0),
                   tls_context_expiry_s(transport->tls));
    }
    peer__timer_by(transport, transport->expiry_due_ms);
}

static void on_timer(uv_timer_t *timer)
{
    struct peer_transport *transport = CONTAINER_OF(timer, struct peer_transport, timer);
    uint64_t now_ms = peer__now_ms(transport);
    transport->timer_ms = 0;
    report_expiry(transport);
    for (struct peer_conn *conn = transport->conns; conn != NULL;) {
        struct peer_conn *next = conn->next;
        if (conn->deadline_ms != 0 && conn->deadline_ms <= now_ms)
            expire(conn);
        else if (conn->deadline_ms != 0)
            peer__timer_by(transport, conn->deadline_ms);
        conn = next;
    }
    if (transport->accept_ms != 0 && transport->accept_ms <= now_ms) {
        transport->accept_ms = 0;
        (void)uv_poll_start(&transport->listener, UV_READABLE, on_listener);
    } else if (transport->accept_ms != 0) {
        peer__timer_by(transport, transport->accept_ms);
    }
    peer__dials_run(transport);
}

/* --- the connections --- */

/* The connection carries no more messages: its dial tries again, and its node may be lost. */
static void on_ended(struct peer_conn *conn, enum peer_end end)
{
    if (conn->dial != NULL)
        peer__dial_ended(conn->dial, conn, end);
    conn->dial = NULL;
    if (conn->node != NULL)
        peer__node_remove(conn, end);
}

static const struct peer_conn_events conn_events = {
    .connected = peer__handshake_begin,
    .secured = peer__handshake_secured,
    .handshake_frame = peer__handshake_frame,
    .ended = on_ended,
};

/* --- requests of other threads --- */

/* Replaces the connections whose handshake named another cluster than this node's. */
static void renew_all(struct peer_transport *transport)
{
    struct uuid cluster = peer__cluster(transport);
    bool again = true;
    while (again) {
        again = false;
        for (struct peer_conn *conn = transport->conns; conn != NULL && !again; conn = conn->next) {
            if (!conn->has_said || conn->state >= PEER_LEAVING ||
                memcmp(&conn->said, &cluster, sizeof(cluster)) == 0)
                continue;
            struct peer_dial *dial = conn->dial;
            peer__conn_leave(conn); /* the list may have changed: from its start */
            if (dial != NULL)
                peer__dial_start_over(dial);
            again = true;
        }
    }
}

static void close_handle(uv_handle_t *handle)
{
    if (!uv_is_closing(handle))
        uv_close(handle, NULL);
}

/* Connections are closed first: to drop a dial would send a goodbye, and a node that ends sends
 * none. */
static void close_all(struct peer_transport *transport)
{
    transport->is_closing = true;
    while (transport->conns != NULL)
        peer__conn_close(transport->conns, PEER_END_OWN);
    peer__dials_close(transport);
    close_handle((uv_handle_t *)&transport->listener);
    close_handle((uv_handle_t *)&transport->timer);
    close_handle((uv_handle_t *)&transport->pulse.timer);
    close_handle((uv_handle_t *)&transport->wakeup);
}

static void on_wakeup(uv_async_t *async)
{
    struct peer_transport *transport = CONTAINER_OF(async, struct peer_transport, wakeup);
    if (transport->is_closing)
        return;
    (void)pthread_mutex_lock(&transport->lock);
    bool stop = transport->stop_wanted;
    bool renew = transport->cluster_changed;
    transport->cluster_changed = false;
    (void)pthread_mutex_unlock(&transport->lock);
    if (stop) {
        close_all(transport);
        return;
    }
    if (renew)
        renew_all(transport);
    peer__dials_apply(transport);
    /* Some connections have bytes that a sender could not write. */
    for (struct peer_conn *conn = transport->conns; conn != NULL;) {
        struct peer_conn *next = conn->next;
        peer__conn_watch(conn);
        conn = next;
    }
}

void peer_transport_set_cluster(struct peer_transport *transport, struct uuid cluster)
{
    (void)pthread_mutex_lock(&transport->lock);
    transport->cluster = cluster;
    transport->cluster_changed = true;
    (void)pthread_mutex_unlock(&transport->lock);
    (void)uv_async_send(&transport->wakeup);
}

void peer_transport_counters(struct peer_transport *transport, struct peer_counters *out)
{
#define READ_COUNTER(name)                                                                         \
    out->name = atomic_load_explicit(&transport->counters.name, memory_order_relaxed)
    READ_COUNTER(sent_messages);
    READ_COUNTER(sent_bytes);
    READ_COUNTER(received_messages);
    READ_COUNTER(received_bytes);
    READ_COUNTER(dropped_unconnected);
    READ_COUNTER(dropped_full);
    READ_COUNTER(dropped_too_large);
    READ_COUNTER(queued_messages);
    READ_COUNTER(bad_frames);
    READ_COUNTER(refused);
    READ_COUNTER(accepted);
    READ_COUNTER(dialed);
    READ_COUNTER(lost);
    READ_COUNTER(received_pulses);
#undef READ_COUNTER
}

/* --- configuration --- */

static const char *text_of(const char *text)
{
    return text == NULL ? "" : text;
}

static bool has_tls(const struct peer_config *config)
{
    return config->tls.ca != NULL || config->tls.cert != NULL || config->tls.key != NULL;
}

static status check_exposure(const struct peer_config *config, struct diag *diag)
{
    struct sockaddr_storage address;
    TRY(peer__socket_address(text_of(config->host), config->port, diag, &address));
    bool is_any = strcmp(config->host, "0.0.0.0") == 0 || strcmp(config->host, "::") == 0;
    if (is_any && text_of(config->peer_address)[0] == 0)
        return FAIL(diag, INVALID,
                    "cannot tell other nodes where this one is: it listens on %s; set the "
                    "address under which they reach it (--peer-address)",
                    config->host);
    if (has_tls(config) || config->insecure || peer__address_is_loopback(&address))
        return OK;
    return FAIL(
        diag, INVALID,
        "cannot listen for peers on %s without TLS: anyone who reaches it could rewrite the "
        "catalog; give a CA, a certificate and a key (`tarn cert` creates them), or say "
        "that it is meant to be insecure",
        config->host);
}

static status check_texts(const struct peer_config *config, struct diag *diag)
{
    char host[PEER_ADDRESS_MAX + 1];
    uint16_t port;
    if (!peer_name_is_valid(text_of(config->name)))
        return FAIL(diag, INVALID,
                    "cannot use \"%s\" as this node's name: 1 to %d letters, digits, '.', '-', "
                    "'_'",
                    text_of(config->name), PEER_NAME_MAX);
    const char *peer = text_of(config->peer_address);
    if (!peer_address_is_valid(peer) ||
        (peer[0] != 0 && !peer__address_split(peer, host, sizeof(host), &port)))
        return FAIL(diag, INVALID, "cannot advertise \"%s\" to other nodes: HOST:PORT", peer);
    if (!peer_address_is_valid(text_of(config->api_address)))
        return FAIL(diag, INVALID, "cannot advertise \"%s\" to clients: HOST:PORT",
                    config->api_address);
    return OK;
}

status peer_config_check(const struct peer_config *config, struct diag *diag)
{
    const struct tls_files *tls = &config->tls;
    if (config->node_id == 0)
        return FAIL(diag, INVALID, "cannot open a peer transport for node id 0");
    if (config->version_min > config->version_max && config->version_max != 0)
        return FAIL(diag, INVALID, "cannot speak wire versions %u to %u",
                    (unsigned)config->version_min, (unsigned)config->version_max);
    if (has_tls(config) && (tls->ca == NULL || tls->cert == NULL || tls->key == NULL))
        return FAIL(diag, INVALID,
                    "cannot use TLS among nodes with some of its files: a CA, a certificate and "
                    "a key belong together");
    TRY(check_texts(config, diag));
    return check_exposure(config, diag);
}

static void set_defaults(struct peer_config *config)
{
    if (config->version_min == 0)
        config->version_min = 1;
    if (config->version_max == 0)
        config->version_max = config->version_min;
    if (config->queue_bytes_max == 0)
        config->queue_bytes_max = QUEUE_BYTES;
    if (config->handshake_timeout_ms == 0)
        config->handshake_timeout_ms = HANDSHAKE_MS;
    if (config->silence_timeout_ms == 0)
        config->silence_timeout_ms = SILENCE_MS;
    if (config->backoff_ms_max == 0)
        config->backoff_ms_max = BACKOFF_MS_MAX;
}

static void copy_config(struct peer_transport *transport, const struct peer_config *config)
{
    transport->config = *config;
    set_defaults(&transport->config);
    transport->cluster = config->cluster;
    (void)snprintf(transport->host, sizeof(transport->host), "%s", config->host);
    (void)snprintf(transport->name, sizeof(transport->name), "%s", config->name);
    (void)snprintf(transport->api_address, sizeof(transport->api_address), "%s",
                   text_of(config->api_address));
    (void)snprintf(transport->peer_address, sizeof(transport->peer_address), "%s",
                   text_of(config->peer_address));
}

static void default_address(struct peer_transport *transport)
{
    if (transport->peer_address[0] != 0)
        return;
    if (strchr(transport->host, ':') != NULL)
        (void)snprintf(transport->peer_address, sizeof(transport->peer_address), "[%s]:%u",
                       transport->host, (unsigned)transport->port);
    else
        (void)snprintf(transport->peer_address, sizeof(transport->peer_address), "%s:%u",
                       transport->host, (unsigned)transport->port);
}

/* --- open and close --- */

static void *run_loop(void *argument)
{
    struct peer_transport *transport = argument;
    (void)uv_run(&transport->uv, UV_RUN_DEFAULT);
    return NULL;
}

/* The main thread handles all signals. */
static status start_thread(struct peer_transport *transport, struct diag *diag)
{
    sigset_t all;
    sigset_t before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    int error = peer__pulse_start(transport);
    if (error == 0)
        error = thread_start(&transport->thread, "peer", run_loop, transport);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (error != 0)
        return FAIL(diag, IO, "could not start a thread: %s",
                    uv_strerror(uv_translate_sys_error(error)));
    return OK;
}

static status listen_on(struct peer_transport *transport, struct diag *diag)
{
    struct sockaddr_storage address;
    TRY(peer__socket_address(transport->host, transport->config.port, diag, &address));
    TRY(peer__socket_listen(&address, transport->host, diag, &transport->listener_fd,
                            &transport->port));
    default_address(transport);
    return OK;
}

static status open_handles(struct peer_transport *transport, struct diag *diag)
{
    if (uv_loop_init(&transport->uv) != 0)
        return FAIL(diag, IO, "could not create an event loop");
    if (uv_async_init(&transport->uv, &transport->wakeup, on_wakeup) == 0) {
        (void)uv_timer_init(&transport->uv, &transport->timer);
        (void)uv_timer_init(&transport->uv, &transport->pulse.timer);
        if (uv_poll_init(&transport->uv, &transport->listener, transport->listener_fd) == 0 &&
            uv_poll_start(&transport->listener, UV_READABLE, on_listener) == 0)
            return OK;
        close_handle((uv_handle_t *)&transport->timer);
        close_handle((uv_handle_t *)&transport->pulse.timer);
        close_handle((uv_handle_t *)&transport->wakeup);
    }
    (void)uv_run(&transport->uv, UV_RUN_DEFAULT);
    (void)uv_loop_close(&transport->uv);
    return FAIL(diag, IO, "could not create an event loop's handles");
}

static void free_transport(struct peer_transport *transport)
{
    if (transport->listener_fd >= 0)
        (void)close(transport->listener_fd);
    tls_context_close(transport->tls);
    peer__dials_free(transport->members);
    peer__pulse_deinit(transport);
    (void)pthread_mutex_destroy(&transport->lock);
    mem_free(transport->scratch);
    mem_free(transport);
}

static status open_parts(struct peer_transport *transport, struct diag *diag)
{
    uint64_t seed;
    struct env *env = env_linux();
    env->ops->random(env, &seed, sizeof(seed));
    prng_init(&transport->prng, seed);
    transport->start = env->ops->wall_ns(env);
    transport->scratch = mem_alloc(PEER_READ_SIZE);
    if (transport->scratch == NULL)
        return FAIL(diag, NOMEM, "could not allocate a peer transport");
    if (has_tls(&transport->config))
        TRY(tls_context_open(&transport->config.tls, TLS_PEER, transport->log, diag,
                             &transport->tls));
    TRY(listen_on(transport, diag));
    TRY(open_handles(transport, diag));
    report_expiry(transport);
    status started = start_thread(transport, diag);
    if (is_ok(started))
        return OK;
    peer__pulse_stop(transport);
    close_all(transport);
    (void)uv_run(&transport->uv, UV_RUN_DEFAULT);
    (void)uv_loop_close(&transport->uv);
    return started;
}

status peer_transport_open(const struct peer_config *config, const struct peer_handlers *handlers,
                           void *context, struct log *log, struct metrics *metrics,
                           struct diag *diag, struct peer_transport **out)
{
    TRY(peer_config_check(config, diag));
    struct peer_transport *transport = mem_zalloc(sizeof(*transport));
    if (transport == NULL)
        return FAIL(diag, NOMEM, "could not allocate a peer transport");
    (void)pthread_mutex_init(&transport->lock, NULL);
    transport->listener_fd = -1;
    transport->conn_events = &conn_events;
    transport->on_timer = on_timer;
    transport->handlers = *handlers;
    transport->context = context;
    transport->log = log;
    transport->metrics = metrics;
    copy_config(transport, config);
    peer__pulse_init(transport);
    status opened = open_parts(transport, diag);
    if (!is_ok(opened)) {
        free_transport(transport);
        return opened;
    }
    *out = transport;
    return OK;
}

void peer_transport_close(struct peer_transport *transport)
{
    if (transport == NULL)
        return;
    peer__pulse_stop(transport);
    (void)pthread_mutex_lock(&transport->lock);
    transport->stop_wanted = true;
    (void)pthread_mutex_unlock(&transport->lock);
    (void)uv_async_send(&transport->wakeup);
    (void)pthread_join(transport->thread, NULL);
    int error = uv_loop_close(&transport->uv);
    ASSERT(error == 0);
    free_transport(transport);
}

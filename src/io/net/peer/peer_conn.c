/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer_conn.c - one connection: reads its bytes, and closes it.
 *
 *     dialed:   CONNECTING -> SECURING -> AWAIT_WELCOME ----------\
 *     accepted:               SECURING -> AWAIT_HELLO -> AWAIT_READY -> OPEN -> LEAVING -> CLOSED
 *
 * I1  The descriptor is closed under the lock, so a sender never writes to a descriptor number that
 *     has been reused.
 * I2  The memory lives until libuv has closed the handle and no sender holds a reference.
 * I3  A frame is handled only when it is complete and its checksum is right. A handler may close
 *     the connection, so the state is checked again before the next frame.
 * I4  A side that leaves sends the goodbye, then FIN, and reads until the other side's FIN. To
 *     close with unread input would reset the connection, and the goodbye could be lost.
 */
#include "io/net/peer/peer_internal.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

enum { READS_MAX = 16, KEEP_CAPACITY = 1 << 20, CHUNK = 64 << 10 };

void peer__conn_ref(struct peer_conn *conn)
{
    (void)atomic_fetch_add(&conn->refs, 1);
}

void peer__conn_unref(struct peer_conn *conn)
{
    if (atomic_fetch_sub(&conn->refs, 1) > 1)
        return;
    tls_close(conn->tls);
    (void)pthread_mutex_destroy(&conn->lock);
    mem_free(conn->in);
    mem_free(conn->out);
    mem_free(conn);
}

static void unlink_conn(struct peer_conn *conn)
{
    if (conn->prev != NULL)
        conn->prev->next = conn->next;
    else
        conn->transport->conns = conn->next;
    if (conn->next != NULL)
        conn->next->prev = conn->prev;
    conn->transport->conn_count--;
}

static void on_handle_closed(uv_handle_t *handle)
{
    peer__conn_unref(CONTAINER_OF((uv_poll_t *)handle, struct peer_conn, poll));
}

static void close_descriptor(struct peer_conn *conn)
{
    (void)pthread_mutex_lock(&conn->lock);
    (void)close(conn->fd);
    conn->fd = -1;
    (void)pthread_mutex_unlock(&conn->lock);
}

/* The descriptor is closed before any handler runs, so that the other side notices the end at
 * once. */
void peer__conn_close(struct peer_conn *conn, enum peer_end end)
{
    if (conn->state == PEER_CLOSED)
        return;
    conn->state = PEER_CLOSED;
    uv_close((uv_handle_t *)&conn->poll, on_handle_closed);
    close_descriptor(conn);
    unlink_conn(conn);
    conn->transport->conn_events->ended(conn, end);
}

static enum peer_end end_of_errno(int error)
{
    switch (error) {
    case ETIMEDOUT:
    case EHOSTUNREACH:
    case EHOSTDOWN:
    case ENETUNREACH:
    case ENETDOWN: return PEER_END_TIMED_OUT;
    default: return PEER_END_CLOSED;
    }
}

static void close_for(struct peer_conn *conn, int error)
{
    peer__conn_close(conn, end_of_errno(error));
}

/* --- leaving --- */

static void finish_leaving(struct peer_conn *conn)
{
    (void)pthread_mutex_lock(&conn->lock);
    if (conn->out_size == conn->out_at)
        (void)shutdown(conn->fd, SHUT_WR);
    (void)pthread_mutex_unlock(&conn->lock);
}

void peer__conn_leave(struct peer_conn *conn)
{
    if (conn->state == PEER_LEAVING || conn->state == PEER_CLOSED)
        return;
    if (conn->state != PEER_OPEN) {
        peer__conn_close(conn, PEER_END_OWN);
        return;
    }
    conn->state = PEER_LEAVING;
    conn->transport->conn_events->ended(conn, PEER_END_OWN);
    (void)peer__conn_send(conn, PEER_FRAME_GOODBYE, NULL, 0);
    finish_leaving(conn);
    peer__conn_deadline(conn, PEER_LEAVE_MS);
    peer__conn_watch(conn);
}

/* --- bytes in --- */

static size_t payload_max(const struct peer_conn *conn)
{
    if (conn->state != PEER_OPEN)
        return PEER_HANDSHAKE_MAX;
    return conn->channel == PEER_BULK ? PEER_BULK_FRAME_MAX : PEER_CONTROL_FRAME_MAX;
}

/* A record of TLS begins with its kind, 20 to 23, and the version 3. */
static bool is_tls(const struct peer_conn *conn)
{
    return conn->tls == NULL && conn->in_size > 1 && conn->in[0] >= 20 && conn->in[0] <= 23 &&
           conn->in[1] == 3;
}

static void bad_frame(struct peer_conn *conn)
{
    PEER_COUNT(conn->transport, bad_frames, 1);
    if (conn->state == PEER_OPEN)
        LOG(conn->transport->log, WARN, "peer.frame.bad",
            "a peer sent bytes that are no frame, or damaged ones; the connection is closed",
            CSTR("peer", conn->info.name), CSTR("address", conn->address));
    else
        peer__refused(conn, is_tls(conn) ? "the other side speaks TLS, and this node was started "
                                           "without a certificate (--peer-cert)"
                                         : "it does not speak this protocol");
    peer__conn_close(conn, PEER_END_BROKEN);
}

static void take_open(struct peer_conn *conn, const struct peer_frame *frame)
{
    struct peer_transport *transport = conn->transport;
    bool is_refusal =
        frame->version == PEER_FRAME_VERSION_HANDSHAKE && frame->kind == PEER_FRAME_REFUSE;
    if (is_refusal) /* the dialed side refused at READY */
        transport->conn_events->handshake_frame(conn, frame);
    else if (frame->version != conn->info.version)
        bad_frame(conn);
    else if (frame->kind == PEER_FRAME_GOODBYE)
        peer__conn_close(conn, PEER_END_GOODBYE);
    else if (frame->kind == PEER_FRAME_PULSE)
        peer__pulse_received(conn);
    else if (frame->kind != PEER_FRAME_MESSAGE)
        bad_frame(conn);
    else {
        struct metric_labels labels = metric_labels(PEER_READ, 0, 0);
        PEER_COUNT(transport, received_messages, 1);
        PEER_COUNT(transport, received_bytes, frame->payload.size);
        metric_add(transport->metrics, METRIC_PEER_MESSAGES, labels, 1);
        metric_add(transport->metrics, METRIC_PEER_BYTES, labels, frame->payload.size);
        if (transport->handlers.on_message != NULL)
            transport->handlers.on_message(transport->context, &conn->info, conn->channel,
                                           frame->payload);
    }
}

static void drop_taken(struct peer_conn *conn, size_t taken)
{
    if (taken == 0)
        return;
    conn->in_size -= taken;
    if (conn->in_size > 0)
        memmove(conn->in, conn->in + taken, conn->in_size);
    else if (conn->in_capacity > KEEP_CAPACITY) {
        mem_free(conn->in);
        conn->in = NULL;
        conn->in_capacity = 0;
    }
}

static bool make_room(struct peer_conn *conn, size_t size)
{
    if (conn->in_capacity - conn->in_size >= size)
        return true;
    size_t capacity = u64_max(conn->in_size + size, CHUNK);
    char *in = mem_realloc(conn->in, capacity);
    if (in == NULL)
        return false;
    conn->in = in;
    conn->in_capacity = capacity;
    return true;
}

/* Handles all complete frames. Afterwards the buffer has room for the rest of an incomplete one. */
static void take_frames(struct peer_conn *conn)
{
    size_t taken = 0;
    size_t needed = PEER_FRAME_HEADER;
    while (conn->state < PEER_LEAVING) {
        struct peer_frame frame;
        struct str rest = {conn->in + taken, conn->in_size - taken};
        enum peer_frame_state state = peer_frame_read(rest, payload_max(conn), &frame, &needed);
        if (state == PEER_FRAME_BAD)
            bad_frame(conn);
        if (state != PEER_FRAME_COMPLETE)
            break;
        taken += needed;
        if (conn->state == PEER_OPEN)
            take_open(conn, &frame);
        else
            conn->transport->conn_events->handshake_frame(conn, &frame);
    }
    if (conn->state == PEER_LEAVING)
        taken = conn->in_size;
    if (conn->state == PEER_CLOSED)
        return;
    drop_taken(conn, taken);
    if (conn->in_size < needed && !make_room(conn, needed - conn->in_size))
        peer__conn_close(conn, PEER_END_BROKEN);
}

/* --- reading: from the socket, or through TLS --- */

/* 0: there are no bytes now; -1: the connection is closed. */
static ssize_t receive(struct peer_conn *conn, char *out, size_t size)
{
    ssize_t n;
    do
        n = recv(conn->fd, out, size, MSG_DONTWAIT);
    while (n < 0 && errno == EINTR);
    if (n > 0) {
        peer__pulse_heard(conn);
        return n;
    }
    if (n < 0 && (errno == EAGAIN))
        return 0;
    close_for(conn, n == 0 ? 0 : errno);
    return -1;
}

static bool read_plain(struct peer_conn *conn)
{
    if (!make_room(conn, CHUNK / 4)) {
        peer__conn_close(conn, PEER_END_BROKEN);
        return false;
    }
    size_t room = conn->in_capacity - conn->in_size;
    ssize_t n = receive(conn, conn->in + conn->in_size, room);
    if (n <= 0)
        return false;
    conn->in_size += (size_t)n;
    take_frames(conn);
    return conn->state != PEER_CLOSED && (size_t)n == room;
}

static void tls_failed(struct peer_conn *conn, const char *what)
{
    if (conn->state == PEER_OPEN || conn->state == PEER_LEAVING)
        LOG(conn->transport->log, WARN, "peer.tls.failed", "a peer's TLS connection failed",
            CSTR("peer", conn->info.name), CSTR("address", conn->address), CSTR("why", what));
    else
        peer__refused(conn, what);
    peer__conn_close(conn, PEER_END_BROKEN);
}

/* One record or less at a time, so that the lock is never held for long. */
static bool read_record(struct peer_conn *conn)
{
    char why[PEER_REASON_MAX + 1] = "no memory";
    size_t n = 0;
    if (!make_room(conn, CHUNK / 4)) {
        peer__conn_close(conn, PEER_END_BROKEN);
        return false;
    }
    (void)pthread_mutex_lock(&conn->lock);
    enum tls_result result =
        tls_read(conn->tls, conn->in + conn->in_size, conn->in_capacity - conn->in_size, &n);
    (void)peer__conn_push_tls(conn); /* answers to key updates, alerts */
    if (result == TLS_FAILED)
        (void)snprintf(why, sizeof(why), "%s", tls_error(conn->tls));
    (void)pthread_mutex_unlock(&conn->lock);
    if (result == TLS_FAILED)
        tls_failed(conn, why);
    else if (result == TLS_ENDED)
        peer__conn_close(conn, PEER_END_CLOSED);
    if (result != TLS_DONE)
        return false;
    conn->in_size += n;
    take_frames(conn);
    return conn->state != PEER_CLOSED;
}

static bool shake_hands(struct peer_conn *conn)
{
    char why[PEER_REASON_MAX + 1] = "";
    (void)pthread_mutex_lock(&conn->lock);
    enum tls_result result = tls_handshake(conn->tls);
    if (result == TLS_FAILED)
        (void)snprintf(why, sizeof(why), "TLS: %s", tls_error(conn->tls));
    (void)peer__conn_push_tls(conn); /* after the error's text was copied: this may change it */
    (void)pthread_mutex_unlock(&conn->lock);
    if (result == TLS_DONE)
        conn->transport->conn_events->secured(conn);
    else if (result != TLS_WANT)
        tls_failed(conn, why);
    return result == TLS_DONE && conn->state != PEER_CLOSED;
}

static bool read_sealed(struct peer_conn *conn)
{
    char *scratch = conn->transport->scratch;
    ssize_t n = receive(conn, scratch, PEER_READ_SIZE);
    if (n <= 0)
        return false;
    (void)pthread_mutex_lock(&conn->lock);
    bool is_fed = tls_feed(conn->tls, (struct str){scratch, (size_t)n});
    (void)pthread_mutex_unlock(&conn->lock);
    if (!is_fed) {
        peer__conn_close(conn, PEER_END_BROKEN);
        return false;
    }
    if (conn->state == PEER_SECURING && !shake_hands(conn))
        return conn->state != PEER_CLOSED && n == PEER_READ_SIZE;
    while (conn->state != PEER_CLOSED && read_record(conn))
        ;
    return conn->state != PEER_CLOSED && n == PEER_READ_SIZE;
}

/* Bounded, so that one peer's flood does not keep the others waiting. */
static void read_all(struct peer_conn *conn)
{
    bool more = true;
    for (int i = 0; i < READS_MAX && more; i++)
        more = conn->tls != NULL ? read_sealed(conn) : read_plain(conn);
}

/* --- events of the loop --- */

static void connected(struct peer_conn *conn)
{
    int error = 0;
    socklen_t size = sizeof(error);
    (void)getsockopt(conn->fd, SOL_SOCKET, SO_ERROR, &error, &size);
    if (error == 0) {
        peer__socket_text(conn->fd, conn->address, sizeof(conn->address));
        conn->transport->conn_events->connected(conn);
        return;
    }
    LOG(conn->transport->log, DEBUG, "peer.dial.failed", "could not connect",
        CSTR("address", conn->dial != NULL ? conn->dial->address : ""),
        CSTR("why", uv_strerror(uv_translate_sys_error(error))));
    close_for(conn, error);
}

static void on_poll(uv_poll_t *poll, int result, int events)
{
    struct peer_conn *conn = CONTAINER_OF(poll, struct peer_conn, poll);
    peer__conn_ref(conn);
    if (conn->state == PEER_CONNECTING) {
        connected(conn);
    } else {
        if ((events & UV_READABLE) != 0 || result < 0)
            read_all(conn);
        if (conn->state != PEER_CLOSED)
            peer__conn_watch(conn);
    }
    peer__conn_unref(conn);
}

/* Sends the bytes that wait, and updates the events that the loop polls for. */
void peer__conn_watch(struct peer_conn *conn)
{
    if (conn->state == PEER_CLOSED)
        return;
    int events = UV_READABLE;
    if (conn->state == PEER_CONNECTING) {
        events = UV_WRITABLE;
    } else {
        int error = peer__conn_flush(conn);
        if (error != 0) {
            read_all(conn); /* handles what arrived before the end */
            close_for(conn, error);
            return;
        }
        (void)pthread_mutex_lock(&conn->lock);
        bool waits = conn->out_size > conn->out_at;
        (void)pthread_mutex_unlock(&conn->lock);
        if (waits)
            events |= UV_WRITABLE;
        else if (conn->state == PEER_LEAVING)
            finish_leaving(conn);
    }
    if (events != conn->poll_events)
        (void)uv_poll_start(&conn->poll, events, on_poll);
    conn->poll_events = events;
}

void peer__conn_deadline(struct peer_conn *conn, uint32_t in_ms)
{
    conn->deadline_ms = peer__now_ms(conn->transport) + in_ms;
    peer__timer_by(conn->transport, conn->deadline_ms);
}

struct peer_conn *peer__conn_open(struct peer_transport *transport, int fd, struct peer_dial *dial,
                                  enum peer_channel channel)
{
    struct peer_conn *conn = mem_zalloc(sizeof(*conn));
    if (conn == NULL || uv_poll_init(&transport->uv, &conn->poll, fd) != 0) {
        mem_free(conn);
        (void)close(fd);
        return NULL;
    }
    (void)pthread_mutex_init(&conn->lock, NULL);
    conn->refs = 1;
    conn->transport = transport;
    conn->fd = fd;
    conn->dial = dial;
    conn->was_dialed = dial != NULL;
    conn->channel = channel;
    conn->state = dial != NULL ? PEER_CONNECTING : PEER_SECURING;
    conn->sequence = ++transport->sequence;
    conn->next = transport->conns;
    if (conn->next != NULL)
        conn->next->prev = conn;
    transport->conns = conn;
    transport->conn_count++;
    peer__conn_deadline(conn, transport->config.handshake_timeout_ms);
    peer__conn_watch(conn);
    return conn;
}

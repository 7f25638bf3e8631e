/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer_send.c - writes a message to the socket, in the sender's thread.
 *
 * I1  All under the connection's lock: a frame's bytes are never interleaved with another's.
 * I2  While bytes wait in `out`, new ones are added after them; the loop's thread sends them.
 * I3  A frame is refused before its first byte is sent, or it is sent completely. A failure in
 *     between (no memory) ends the connection, so that no other frame follows half a frame.
 */
#include "io/net/peer/peer_internal.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/uio.h>

enum { PARTS_MAX = 15, TLS_PIECE = 16 << 10, KEEP_CAPACITY = 1 << 20 };

static size_t waiting(const struct peer_conn *conn)
{
    return conn->out_size - conn->out_at;
}

static void fail(struct peer_conn *conn, int error)
{
    if (conn->send_error == 0)
        conn->send_error = error;
}

static bool reserve(struct peer_conn *conn, size_t size)
{
    if (conn->out_at > 0) {
        memmove(conn->out, conn->out + conn->out_at, waiting(conn));
        conn->out_size -= conn->out_at;
        conn->out_at = 0;
    }
    size_t capacity = u64_max(conn->out_capacity, 4096);
    while (capacity < conn->out_size + size)
        capacity *= 2;
    char *out = capacity == conn->out_capacity ? conn->out : mem_realloc(conn->out, capacity);
    if (out == NULL)
        return false;
    conn->out = out;
    conn->out_capacity = capacity;
    return true;
}

static void queue(struct peer_conn *conn, struct str bytes)
{
    if (bytes.size == 0)
        return;
    if (conn->out_capacity - conn->out_size < bytes.size && !reserve(conn, bytes.size)) {
        fail(conn, ENOMEM);
        return;
    }
    memcpy(conn->out + conn->out_size, bytes.data, bytes.size);
    conn->out_size += bytes.size;
}

/* Returns how many bytes the socket accepted, and stores a failure. */
static size_t try_send(struct peer_conn *conn, struct iovec *iov, size_t count)
{
    struct msghdr message = {.msg_iov = iov, .msg_iovlen = count};
    ssize_t n = sendmsg(conn->fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (n >= 0)
        return (size_t)n;
    if (errno != EAGAIN && errno != EINTR)
        fail(conn, errno);
    return 0;
}

static void send_vector(struct peer_conn *conn, struct iovec *iov, size_t count)
{
    size_t sent = waiting(conn) == 0 ? try_send(conn, iov, count) : 0;
    for (size_t i = 0; i < count && conn->send_error == 0; i++) {
        size_t skip = u64_min(sent, iov[i].iov_len);
        sent -= skip;
        queue(conn, (struct str){(char *)iov[i].iov_base + skip, iov[i].iov_len - skip});
    }
}

bool peer__conn_push_tls(struct peer_conn *conn)
{
    struct str bytes = tls_output(conn->tls);
    if (conn->send_error != 0 || conn->fd < 0)
        return false;
    if (bytes.size > 0) {
        struct iovec iov = {.iov_base = (void *)(uintptr_t)bytes.data, .iov_len = bytes.size};
        send_vector(conn, &iov, 1);
        tls_output_clear(conn->tls);
    }
    return conn->send_error == 0;
}

/* Small parts share a record, because each record costs 22 bytes and a setup of the cipher. */
static void send_sealed(struct peer_conn *conn, struct iovec *iov, size_t count)
{
    char piece[TLS_PIECE / 4];
    size_t used = 0;
    bool is_good = true;
    for (size_t i = 0; i < count && is_good; i++) {
        struct str part = {iov[i].iov_base, iov[i].iov_len};
        if (used > 0 && used + part.size > sizeof(piece)) {
            is_good = tls_write(conn->tls, (struct str){piece, used});
            used = 0;
        }
        if (part.size > sizeof(piece) - used) {
            is_good = is_good && tls_write(conn->tls, part);
        } else if (part.size > 0) {
            memcpy(piece + used, part.data, part.size);
            used += part.size;
        }
    }
    if (is_good && used > 0)
        is_good = tls_write(conn->tls, (struct str){piece, used});
    if (!is_good)
        fail(conn, ENOMEM);
    else
        (void)peer__conn_push_tls(conn);
}

/* For more parts than a vector holds: copies all remaining parts into the last one. */
static bool gather(const struct str *parts, size_t count, struct iovec *iov, char **out_rest)
{
    size_t size = 0;
    for (size_t i = 0; i < count; i++)
        size += parts[i].size;
    char *rest = mem_alloc(u64_max(size, 1));
    if (rest == NULL)
        return false;
    *iov = (struct iovec){.iov_base = rest, .iov_len = size};
    *out_rest = rest;
    for (size_t i = 0; i < count; i++) {
        if (parts[i].size > 0)
            memcpy(rest, parts[i].data, parts[i].size);
        rest += parts[i].size;
    }
    return true;
}

static bool is_full(const struct peer_conn *conn, const struct iovec *iov, size_t count)
{
    size_t size = waiting(conn);
    if (size == 0)
        return false;
    for (size_t i = 0; i < count; i++)
        size += iov[i].iov_len;
    return size > conn->transport->config.queue_bytes_max;
}

static enum peer_sent send_locked(struct peer_conn *conn, struct iovec *iov, size_t count)
{
    if (conn->fd < 0 || conn->send_error != 0)
        return PEER_SENT_CLOSED;
    if (is_full(conn, iov, count))
        return PEER_SENT_FULL;
    if (conn->tls != NULL)
        send_sealed(conn, iov, count);
    else
        send_vector(conn, iov, count);
    if (conn->send_error != 0)
        return PEER_SENT_CLOSED;
    return waiting(conn) > 0 ? PEER_SENT_QUEUED : PEER_SENT;
}

enum peer_sent peer__conn_send(struct peer_conn *conn, enum peer_frame_kind kind,
                               const struct str *parts, size_t count)
{
    char header[PEER_FRAME_HEADER];
    struct iovec iov[PARTS_MAX + 1];
    char *rest = NULL;
    bool is_handshake = kind < PEER_FRAME_MESSAGE;
    uint8_t version = is_handshake ? PEER_FRAME_VERSION_HANDSHAKE : conn->version;
    peer_frame_header(version, kind, parts, count, header);
    iov[0] = (struct iovec){.iov_base = header, .iov_len = sizeof(header)};
    size_t direct = count > PARTS_MAX ? PARTS_MAX - 1 : count;
    for (size_t i = 0; i < direct; i++)
        iov[i + 1] =
            (struct iovec){.iov_base = (void *)(uintptr_t)parts[i].data, .iov_len = parts[i].size};
    size_t used = direct + 1;
    if (direct < count && !gather(parts + direct, count - direct, &iov[used++], &rest))
        return PEER_SENT_FULL;
    (void)pthread_mutex_lock(&conn->lock);
    enum peer_sent sent = send_locked(conn, iov, used);
    (void)pthread_mutex_unlock(&conn->lock);
    mem_free(rest);
    return sent;
}

static void flush_locked(struct peer_conn *conn)
{
    while (waiting(conn) > 0 && conn->send_error == 0) {
        struct iovec iov = {.iov_base = conn->out + conn->out_at, .iov_len = waiting(conn)};
        size_t sent = try_send(conn, &iov, 1);
        if (sent == 0)
            return;
        conn->out_at += sent;
    }
    conn->out_at = 0;
    conn->out_size = 0;
    if (conn->out_capacity > KEEP_CAPACITY) {
        mem_free(conn->out);
        conn->out = NULL;
        conn->out_capacity = 0;
    }
}

int peer__conn_flush(struct peer_conn *conn)
{
    (void)pthread_mutex_lock(&conn->lock);
    if (conn->fd >= 0 && conn->send_error == 0)
        flush_locked(conn);
    int error = conn->send_error;
    (void)pthread_mutex_unlock(&conn->lock);
    return error;
}

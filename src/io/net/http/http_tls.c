/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_tls.c - TLS between a connection's socket and its protocol.
 *
 * I1  One read of the socket gives the protocol at most one input, as without TLS. No plaintext
 *     stays behind, so a protocol that stops reading loses nothing and needs no wake-up.
 * I2  A body is encrypted slice by slice, when the socket has taken the slice before. So a slow
 *     client costs one slice of memory, and a fast one cannot keep the loop for long.
 * I3  TLS sends bytes of its own (handshake, alerts). The protocol does not see these writes:
 *     conn->write_pending is set only while its own bytes wait, and then libuv has a write.
 */
#include "io/net/http/http_internal.h"

enum {
    SLICE_SIZE = 48 << 10, /* three full records */
    SLICES_PER_TURN = 8,
    OUTPUT_MAX = 256 << 10, /* of alerts that a client provokes and does not read */
    RECORD_OF_HANDSHAKE = 22
};

struct http_tls {
    struct tls *session;
    struct str tail; /* plaintext that waits for its encryption; the protocol's memory */
    uint64_t opened_ms;
    bool has_input;
    bool is_established;
    bool protocol_waits; /* for `written` */
    char client_name[TLS_NAME_SIZE];
};

bool http__tls_open(struct http_conn *conn)
{
    struct http_tls *tls = mem_zalloc(sizeof(*tls));
    if (tls == NULL || !is_ok(tls_open(conn->port->tls, true, NULL, &tls->session))) {
        mem_free(tls);
        return false;
    }
    tls->opened_ms = http__now_ms(conn);
    conn->tls = tls;
    return true;
}

void http__tls_free(struct http_conn *conn)
{
    if (conn->tls != NULL)
        tls_close(conn->tls->session);
    mem_free(conn->tls);
    conn->tls = NULL;
}

/* --- writing; conn->rest is the ciphertext that libuv has --- */

static void on_written(uv_write_t *request, int result);

/* The number of bytes that the socket took, or libuv's error. */
static int try_write(struct http_conn *conn, struct str bytes)
{
    uv_buf_t buf = uv_buf_init((char *)(uintptr_t)bytes.data, (unsigned)bytes.size);
    int sent = uv_try_write((uv_stream_t *)&conn->tcp, &buf, 1);
    return sent == UV_EAGAIN ? 0 : sent;
}

static enum send_result write_later(struct http_conn *conn, struct str bytes)
{
    char *copy = mem_alloc(bytes.size);
    if (copy == NULL)
        return SEND_BROKEN;
    memcpy(copy, bytes.data, bytes.size);
    uv_buf_t buf = uv_buf_init(copy, (unsigned)bytes.size);
    if (uv_write(&conn->write_request, (uv_stream_t *)&conn->tcp, &buf, 1, on_written) != 0) {
        mem_free(copy);
        return SEND_BROKEN;
    }
    conn->rest = copy;
    return SEND_PENDING;
}

static enum send_result write_output(struct http_conn *conn, bool yield)
{
    struct str output = tls_output(conn->tls->session);
    enum send_result result = SEND_DONE;
    int sent = yield || output.size == 0 ? 0 : try_write(conn, output);
    if (sent < 0)
        return SEND_BROKEN;
    if ((size_t)sent < output.size)
        result = write_later(conn, str_from_pos(output, (size_t)sent));
    conn->moved_bytes += output.size;
    tls_output_clear(conn->tls->session);
    return result;
}

/* Sends the session's output and the tail. After SEND_BROKEN the caller aborts the connection. */
static enum send_result pump(struct http_conn *conn, bool yield)
{
    struct http_tls *tls = conn->tls;
    if (conn->rest != NULL)
        return SEND_PENDING;
    for (int slices = 1;; slices++) {
        size_t size = u64_min(tls->tail.size, SLICE_SIZE);
        if (size > 0) {
            if (!tls_write(tls->session, str_slice(tls->tail, 0, size)))
                return SEND_BROKEN;
            tls->tail = str_from_pos(tls->tail, size);
        }
        enum send_result result = write_output(conn, yield || slices == SLICES_PER_TURN);
        if (result != SEND_DONE || tls->tail.size == 0)
            return result;
    }
}

static void on_written(uv_write_t *request, int result)
{
    struct http_conn *conn = CONTAINER_OF(request, struct http_conn, write_request);
    bool is_closed = conn->state == CONN_CLOSED;
    bool protocol_waits = conn->tls->protocol_waits;
    mem_free(conn->rest);
    conn->rest = NULL;
    enum send_result sent = result < 0 || is_closed ? SEND_BROKEN : pump(conn, false);
    if (sent == SEND_PENDING)
        return;
    if (protocol_waits)
        conn->write_pending = conn->tls->protocol_waits = false;
    if (sent == SEND_BROKEN && !is_closed)
        http__conn_abort(conn);
    else if (protocol_waits)
        conn->protocol->written(conn);
}

enum send_result http__tls_send(struct http_conn *conn, struct str head, struct str tail,
                                bool yield)
{
    struct http_tls *tls = conn->tls;
    ASSERT(tls->is_established && !tls->protocol_waits && tls->tail.size == 0);
    tls->tail = tail;
    enum send_result result = tls_write(tls->session, head) ? pump(conn, yield) : SEND_BROKEN;
    if (result == SEND_BROKEN)
        http__conn_abort(conn);
    else if (result == SEND_PENDING)
        conn->write_pending = tls->protocol_waits = true;
    return result;
}

void http__tls_end(struct http_conn *conn)
{
    if (conn->tls == NULL || conn->rest != NULL)
        return;
    tls_end(conn->tls->session);
    struct str output = tls_output(conn->tls->session);
    if (output.size > 0)
        (void)try_write(conn, output);
    tls_output_clear(conn->tls->session);
}

/* --- reading --- */

/* The connection lingers, so that the client gets the alert that names the cause. */
static void refuse(struct http_conn *conn, const char *why)
{
    struct http_server *server = conn->loop->server;
    http__count_rejected(server, "tls");
    if (http__may_log(&server->tls_told_ms, http__now_ms(conn)))
        LOG(server->log, WARN, "tls.refused", "the TLS handshake with a client failed",
            CSTR("why", why), CSTR("client", conn->address_text));
    conn->must_linger = true;
    http__conn_end(conn);
}

static void refuse_plain(struct http_conn *conn)
{
    (void)try_write(conn,
                    STR("HTTP/1.1 400 Bad Request\r\ncontent-type: application/json\r\n"
                        "connection: close\r\n\r\n"
                        "{\"error\":{\"message\":\"this port uses TLS: begin the address with "
                        "https://\",\"type\":\"BadRequestException\",\"code\":400}}\n"));
    refuse(conn, "the client does not use TLS");
}

static void take_plain(struct http_conn *conn, struct str bytes)
{
    if (!conn->port->takes_plain) {
        refuse_plain(conn);
        return;
    }
    http__tls_free(conn);
    conn->protocol->input(conn, conn->loop->read_buffer, bytes.size);
}

static enum tls_result shake_hands(struct http_conn *conn)
{
    enum tls_result result = tls_handshake(conn->tls->session);
    conn->tls->is_established = result == TLS_DONE;
    if (result != TLS_DONE)
        return result;
    tls_other_name(conn->tls->session, conn->tls->client_name);
    conn->channel =
        (struct http_channel){.has_tls = true,
                              .certificate_expiry_s = tls_other_expiry_s(conn->tls->session),
                              .certificate_name = str_from(conn->tls->client_name)};
    return result;
}

/* Decrypts all complete records into the loop's read buffer. TLS_READ_SIZE makes them fit. */
static enum tls_result decrypt(struct http_conn *conn, size_t *out_size)
{
    while (*out_size < READ_BUFFER_SIZE) {
        size_t size = 0;
        enum tls_result result = tls_read(conn->tls->session, conn->loop->read_buffer + *out_size,
                                          READ_BUFFER_SIZE - *out_size, &size);
        if (result != TLS_DONE)
            return result;
        *out_size += size;
    }
    return TLS_FAILED;
}

bool http__tls_input(struct http_conn *conn, struct str bytes)
{
    struct http_tls *tls = conn->tls;
    size_t size = 0;
    if (!tls->has_input && bytes.data[0] != RECORD_OF_HANDSHAKE) {
        take_plain(conn, bytes);
        return false;
    }
    tls->has_input = true;
    enum tls_result result = tls_feed(tls->session, bytes) ? TLS_DONE : TLS_FAILED;
    if (result == TLS_DONE && !tls->is_established)
        result = shake_hands(conn);
    if (result == TLS_DONE)
        result = decrypt(conn, &size);
    if (result == TLS_FAILED && !tls->is_established)
        refuse(conn, tls_error(tls->session));
    else if (result == TLS_FAILED || pump(conn, false) == SEND_BROKEN ||
             tls_output(tls->session).size > OUTPUT_MAX)
        http__conn_abort(conn);
    else if (size > 0)
        conn->protocol->input(conn, conn->loop->read_buffer, size);
    return result == TLS_ENDED && conn->state != CONN_CLOSED;
}

void http__tls_sweep(struct http_conn *conn, uint64_t now_ms)
{
    struct http_tls *tls = conn->tls;
    tls_trim(tls->session);
    if (tls->is_established ||
        now_ms - tls->opened_ms < conn->loop->server->limits.header_timeout_ms)
        return;
    http__count_rejected(conn->loop->server, "timeout");
    http__conn_abort(conn);
}

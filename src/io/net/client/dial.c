/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dial.c - connects, shakes hands, reads and writes, all without blocking.
 */
#include "io/net/client/dial.h"

#include "base/alloc.h"
#include "io/net/http/authorities.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

struct dial_tls {
    SSL_CTX *context;
};
struct dial {
    int socket;
    SSL *ssl;
    bool is_connected;
    bool read_needs_room, write_needs_room; /* in the socket's output */
};

/* --- certificates --- */

static const char *tls_reason(void)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    ERR_clear_error();
    return reason != NULL ? reason : "no reason is known";
}

static BIO *reader_of(struct str text)
{
    return text.size > INT_MAX ? NULL : BIO_new_mem_buf(text.data, (int)text.size);
}

/* Keeps OpenSSL from asking at the terminal. */
static int no_password(char *into, int size, int is_writing, void *context)
{
    (void)into;
    (void)size;
    (void)is_writing;
    (void)context;
    return -1;
}

static bool add_certificates(SSL_CTX *context, struct str pem, bool are_authorities)
{
    BIO *reader = reader_of(pem);
    X509 *next;
    size_t count = 0;
    bool fits = reader != NULL;
    for (; fits && (next = PEM_read_bio_X509(reader, NULL, no_password, NULL)) != NULL; count++) {
        if (are_authorities)
            fits = X509_STORE_add_cert(SSL_CTX_get_cert_store(context), next) == 1;
        else if (count == 0)
            fits = SSL_CTX_use_certificate(context, next) == 1;
        else
            fits = SSL_CTX_add1_chain_cert(context, next) == 1;
        X509_free(next);
    }
    BIO_free(reader);
    return fits && count > 0;
}

static bool add_key(SSL_CTX *context, struct str pem)
{
    BIO *reader = reader_of(pem);
    EVP_PKEY *key =
        reader == NULL ? NULL : PEM_read_bio_PrivateKey(reader, NULL, no_password, NULL);
    bool fits = key != NULL && SSL_CTX_use_PrivateKey(context, key) == 1 &&
                SSL_CTX_check_private_key(context) == 1;
    EVP_PKEY_free(key);
    BIO_free(reader);
    return fits;
}

static status configure(SSL_CTX *context, const struct dial_identity *identity, struct diag *diag)
{
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    (void)SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    (void)SSL_CTX_set_mode(context,
                           SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    if (identity->ca_certificate.size == 0) /* without any, each handshake says so */
        (void)SSL_CTX_load_verify_locations(context, authorities_file(), authorities_folder());
    else if (!add_certificates(context, identity->ca_certificate, true))
        return FAIL(diag, INVALID, "cannot use the authority's certificate: %s", tls_reason());
    if (identity->certificate.size > 0 && !add_certificates(context, identity->certificate, false))
        return FAIL(diag, INVALID, "cannot use the client's certificate: %s", tls_reason());
    if (identity->certificate.size > 0 && !add_key(context, identity->key))
        return FAIL(diag, INVALID, "cannot use the client's key: %s", tls_reason());
    ERR_clear_error();
    return OK;
}

status dial_tls_open(const struct dial_identity *identity, struct diag *diag, struct dial_tls **out)
{
    struct dial_tls *tls = mem_zalloc(sizeof(*tls));
    status result = tls != NULL && (tls->context = SSL_CTX_new(TLS_client_method())) != NULL
                        ? configure(tls->context, identity, diag)
                        : FAIL(diag, NOMEM, "could not set up TLS: no memory");
    if (is_ok(result))
        *out = tls;
    else
        dial_tls_close(tls);
    return result;
}

void dial_tls_close(struct dial_tls *tls)
{
    if (tls != NULL)
        SSL_CTX_free(tls->context);
    mem_free(tls);
}

/* --- connecting --- */

static status failed(struct diag *diag, int error)
{
    return FAIL(diag, UNAVAILABLE, "%s",
                error == 0 ? "it has closed the connection" : strerrordesc_np(error));
}

static status begin(struct dial *dial, const struct dial_target *target, struct diag *diag)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    const int on = 1;
    struct addrinfo *all;
    char port[8];
    uint32_t count = 1;
    (void)snprintf(port, sizeof(port), "%u", target->port);
    int error = getaddrinfo(target->host, port, &hints, &all);
    if (error != 0)
        return FAIL(diag, UNAVAILABLE, "its name has no address: %s", gai_strerror(error));
    const struct addrinfo *chosen = all;
    for (const struct addrinfo *each = all->ai_next; each != NULL; each = each->ai_next)
        count++;
    for (uint32_t i = target->attempt % count; i > 0 && chosen->ai_next != NULL; i--)
        chosen = chosen->ai_next;
    dial->socket = socket(chosen->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    bool has_begun =
        dial->socket >= 0 &&
        (connect(dial->socket, chosen->ai_addr, chosen->ai_addrlen) == 0 || errno == EINPROGRESS);
    error = errno;
    freeaddrinfo(all);
    if (!has_begun)
        return failed(diag, error);
    (void)setsockopt(dial->socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    (void)setsockopt(dial->socket, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    return OK;
}

static status begin_tls(struct dial *dial, const struct dial_target *target, struct diag *diag)
{
    union {
        const char *from;
        void *to;
    } host = {target->host}; /* OpenSSL copies it, but its type lacks the const */
    dial->ssl = SSL_new(target->tls->context);
    bool is_set = dial->ssl != NULL && SSL_set_fd(dial->ssl, dial->socket) == 1;
    if (is_set && X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(dial->ssl), target->host) != 1)
        is_set = SSL_set1_host(dial->ssl, target->host) == 1 &&
                 SSL_set_tlsext_host_name(dial->ssl, host.to) == 1;
    if (!is_set)
        return FAIL(diag, UNAVAILABLE, "TLS could not begin: %s", tls_reason());
    SSL_set_hostflags(dial->ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    SSL_set_connect_state(dial->ssl);
    return OK;
}

status dial_open(const struct dial_target *target, struct diag *diag, struct dial **out)
{
    struct dial *dial = mem_zalloc(sizeof(*dial));
    if (dial == NULL)
        return failed(diag, ENOMEM);
    dial->socket = -1;
    status result = begin(dial, target, diag);
    if (is_ok(result) && target->tls != NULL)
        result = begin_tls(dial, target, diag);
    if (is_ok(result))
        *out = dial;
    else
        dial_close(dial);
    return result;
}

void dial_close(struct dial *dial)
{
    if (dial == NULL)
        return;
    SSL_free(dial->ssl);
    if (dial->socket >= 0)
        (void)close(dial->socket);
    mem_free(dial);
}

static status see_connected(struct dial *dial, struct diag *diag)
{
    struct pollfd asked = {.fd = dial->socket, .events = POLLOUT};
    int error = 0;
    socklen_t size = sizeof(error);
    if (dial->is_connected || poll(&asked, 1, 0) <= 0)
        return OK;
    if (getsockopt(dial->socket, SOL_SOCKET, SO_ERROR, &error, &size) != 0 || error != 0)
        return failed(diag, error != 0 ? error : errno);
    dial->is_connected = true;
    return OK;
}

/* --- bytes --- */

/* For a read or write of OpenSSL that has moved nothing. */
static status tls_outcome(const struct dial *dial, struct diag *diag, bool *out_needs_room)
{
    int error = errno;
    int outcome = SSL_get_error(dial->ssl, 0);
    long verified = SSL_get_verify_result(dial->ssl);
    *out_needs_room = outcome == SSL_ERROR_WANT_WRITE;
    if (outcome == SSL_ERROR_WANT_READ || outcome == SSL_ERROR_WANT_WRITE)
        return OK;
    const char *reason = tls_reason();
    if (verified != X509_V_OK)
        return FAIL(diag, UNAVAILABLE, "its certificate is refused: %s",
                    X509_verify_cert_error_string(verified));
    if (outcome == SSL_ERROR_SSL)
        return FAIL(diag, UNAVAILABLE, "TLS has failed: %s", reason);
    return failed(diag, outcome == SSL_ERROR_SYSCALL ? error : 0);
}

status dial_write(struct dial *dial, struct str bytes, struct diag *diag, size_t *out_size)
{
    *out_size = 0;
    dial->write_needs_room = false;
    TRY(see_connected(dial, diag));
    if (!dial->is_connected)
        return OK;
    if (dial->ssl != NULL) {
        ERR_clear_error();
        errno = 0;
        return SSL_write_ex(dial->ssl, bytes.data, bytes.size, out_size) == 1
                   ? OK
                   : tls_outcome(dial, diag, &dial->write_needs_room);
    }
    ssize_t sent = send(dial->socket, bytes.data, bytes.size, MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR)
        return failed(diag, errno);
    dial->write_needs_room = sent < 0;
    *out_size = sent < 0 ? 0 : (size_t)sent;
    return OK;
}

status dial_read(struct dial *dial, char *into, size_t capacity, struct diag *diag,
                 size_t *out_size)
{
    ASSERT(capacity > 0);
    *out_size = 0;
    dial->read_needs_room = false;
    TRY(see_connected(dial, diag));
    if (!dial->is_connected)
        return OK;
    if (dial->ssl != NULL) {
        ERR_clear_error();
        errno = 0;
        return SSL_read_ex(dial->ssl, into, capacity, out_size) == 1
                   ? OK
                   : tls_outcome(dial, diag, &dial->read_needs_room);
    }
    ssize_t got = recv(dial->socket, into, capacity, 0);
    if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR))
        return failed(diag, got == 0 ? 0 : errno);
    *out_size = got < 0 ? 0 : (size_t)got;
    return OK;
}

void dial_wait(struct dial *const *dials, size_t count, uint32_t wait_ms)
{
    struct pollfd asked[DIAL_WAIT_MAX];
    ASSERT(count <= DIAL_WAIT_MAX);
    for (size_t i = 0; i < count; i++) {
        const struct dial *dial = dials[i];
        bool needs_room = !dial->is_connected || dial->read_needs_room || dial->write_needs_room;
        asked[i] = (struct pollfd){dial->socket, needs_room ? POLLIN | POLLOUT : POLLIN, 0};
    }
    (void)poll(count == 0 ? NULL : asked, count, (int)u64_min(wait_ms, INT_MAX));
}

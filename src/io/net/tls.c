/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tls.c - OpenSSL between two buffers in memory.
 *
 * I1  OpenSSL reads from `in` and writes to `out` through a BIO defined here. It has no descriptor,
 *     so there is no SIGPIPE, and a sender can write the ciphertext to the socket itself.
 * I2  No tickets, no cached sessions and no renegotiation: the other side's certificate is checked
 *     in every handshake, so a replaced or expired one is noticed.
 * I3  A private key with a passphrase is refused, because a server has no user who could type it.
 */
#include "io/net/tls.h"

#include "base/alloc.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>

enum { FILES = 4, ERROR_MAX = 200, KEEP_CAPACITY = 1 << 20 };

struct stamp {
    struct timespec changed;
    ino_t inode;
    off_t size;
};

struct tls_context {
    enum tls_role role;
    BIO_METHOD *method;
    struct log *log;
    char *paths[FILES]; /* CA (may be NULL), certificate, key, revocations (may be NULL) */
    uint32_t ciphers;
    bool needs_1_3;
    pthread_mutex_t lock; /* for the members below */
    SSL_CTX *ssl;
    struct stamp stamps[FILES];
    int64_t expiry_s;
};

struct bytes {
    char *data;
    size_t at;
    size_t size;
    size_t capacity;
};

struct tls {
    SSL *ssl;
    enum tls_role role;
    struct bytes in;
    struct bytes out;
    char error[ERROR_MAX];
};

/* --- buffers --- */

static bool bytes_add(struct bytes *bytes, const char *data, size_t size)
{
    if (bytes->at == bytes->size)
        bytes->at = bytes->size = 0;
    if (bytes->capacity - bytes->size < size) {
        size_t capacity = u64_max(bytes->capacity, 4096);
        while (capacity < bytes->size + size)
            capacity *= 2;
        char *grown = mem_realloc(bytes->data, capacity);
        if (grown == NULL)
            return false;
        bytes->data = grown;
        bytes->capacity = capacity;
    }
    memcpy(bytes->data + bytes->size, data, size);
    bytes->size += size;
    return true;
}

static void bytes_trim(struct bytes *bytes)
{
    if (bytes->at < bytes->size)
        return;
    mem_free(bytes->data);
    *bytes = (struct bytes){.data = NULL};
}

static void bytes_clear(struct bytes *bytes)
{
    bytes->at = bytes->size = 0;
    if (bytes->capacity > KEEP_CAPACITY)
        bytes_trim(bytes);
}

/* --- the BIO --- */

static int bio_write(BIO *bio, const char *data, size_t size, size_t *out_size)
{
    struct tls *tls = BIO_get_data(bio);
    if (!bytes_add(&tls->out, data, size))
        return 0;
    *out_size = size;
    return 1;
}

static int bio_read(BIO *bio, char *out, size_t size, size_t *out_size)
{
    struct tls *tls = BIO_get_data(bio);
    size_t n = u64_min(size, tls->in.size - tls->in.at);
    BIO_clear_retry_flags(bio);
    if (n == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(out, tls->in.data + tls->in.at, n);
    tls->in.at += n;
    *out_size = n;
    return 1;
}

static long bio_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH ? 1 : 0;
}

static BIO_METHOD *make_method(void)
{
    BIO_METHOD *method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "tarn");
    if (method == NULL)
        return NULL;
    (void)BIO_meth_set_write_ex(method, bio_write);
    (void)BIO_meth_set_read_ex(method, bio_read);
    (void)BIO_meth_set_ctrl(method, bio_control);
    return method;
}

/* --- the context --- */

static const char *last_error(void)
{
    const char *text = ERR_reason_error_string(ERR_peek_last_error());
    return text == NULL ? "unknown error" : text;
}

/* Why a file could not be loaded. The first error is the cause; later ones only name a library. */
static const char *file_error(void)
{
    unsigned long first = ERR_peek_error();
    if (ERR_SYSTEM_ERROR(first))
        return strerrordesc_np(ERR_GET_REASON(first));
    if (ERR_GET_LIB(first) == ERR_LIB_X509 && ERR_GET_REASON(first) == X509_R_KEY_VALUES_MISMATCH)
        return "the key is another certificate's";
    if (ERR_GET_REASON(ERR_peek_last_error()) == ERR_R_PEM_LIB)
        return "the file must have one in PEM format, without a passphrase";
    return last_error();
}

static int no_passphrase(char *out, int size, int is_writing, void *context)
{
    (void)out;
    (void)size;
    (void)is_writing;
    (void)context;
    return -1;
}

/* ALPN (RFC 7301): the first of the server's protocols that the client offers. */
static int choose_protocol(SSL *ssl, const unsigned char **out, unsigned char *out_size,
                           const unsigned char *offered, unsigned offered_size, void *context)
{
    static const unsigned char own[] = "\2h2\10http/1.1\10http/1.0";
    unsigned char *chosen = NULL;
    (void)ssl;
    (void)context;
    if (SSL_select_next_proto(&chosen, out_size, own, sizeof(own) - 1, offered, offered_size) !=
        OPENSSL_NPN_NEGOTIATED)
        return SSL_TLSEXT_ERR_ALERT_FATAL;
    *out = chosen;
    return SSL_TLSEXT_ERR_OK;
}

/* For TLS 1.2: forward secrecy and AEAD, as HTTP/2 demands (RFC 9113 §9.2.2). */
static const struct {
    const char *name;
    const char *in_openssl;
} ciphers[] = {
    {"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "ECDHE-ECDSA-AES256-GCM-SHA384"},
    {"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "ECDHE-RSA-AES256-GCM-SHA384"},
    {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "ECDHE-ECDSA-AES128-GCM-SHA256"},
    {"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256"},
    {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-RSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "ECDHE-ECDSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "ECDHE-RSA-CHACHA20-POLY1305"},
};

uint32_t tls_cipher(struct str name)
{
    for (size_t i = 0; i < COUNTOF(ciphers); i++)
        if (str_is(name, ciphers[i].name))
            return UINT32_C(1) << i;
    return 0;
}

static void set_ciphers(SSL_CTX *ssl, uint32_t chosen)
{
    char list[COUNTOF(ciphers) * 32] = "";
    for (size_t i = 0, size = 0; i < COUNTOF(ciphers); i++)
        if (chosen == 0 || (chosen >> i & 1) != 0)
            size +=
                (size_t)snprintf(list + size, sizeof(list) - size, "%s:", ciphers[i].in_openssl);
    (void)SSL_CTX_set_cipher_list(ssl, list);
}

/* For each certificate of a chain. OpenSSL's own check would refuse every client as soon as a list
 * is out of date, and those of authorities without a list. */
static int check_revocation(int is_valid, X509_STORE_CTX *chain)
{
    const STACK_OF(X509_OBJECT) *all = X509_STORE_get0_objects(X509_STORE_CTX_get0_store(chain));
    for (int i = 0; is_valid == 1 && i < sk_X509_OBJECT_num(all); i++) {
        X509_CRL *list = X509_OBJECT_get0_X509_CRL(sk_X509_OBJECT_value(all, i));
        if (list != NULL &&
            X509_CRL_get0_by_cert(list, NULL, X509_STORE_CTX_get_current_cert(chain)) == 1) {
            X509_STORE_CTX_set_error(chain, X509_V_ERR_CERT_REVOKED);
            return 0;
        }
    }
    return is_valid;
}

static status load_revocations(SSL_CTX *ssl, const char *path, struct diag *diag)
{
    X509_LOOKUP *files = X509_STORE_add_lookup(SSL_CTX_get_cert_store(ssl), X509_LOOKUP_file());
    if (files == NULL || (X509_load_crl_file(files, path, X509_FILETYPE_PEM) <= 0 &&
                          X509_load_crl_file(files, path, X509_FILETYPE_ASN1) <= 0))
        return FAIL(diag, INVALID, "could not use %s as a revocation list: %s", path, file_error());
    SSL_CTX_set_verify(ssl, SSL_CTX_get_verify_mode(ssl), check_revocation);
    return OK;
}

static void set_rules(const struct tls_context *context, SSL_CTX *ssl)
{
    if (context->role == TLS_PEER) {
        (void)SSL_CTX_set_min_proto_version(ssl, TLS1_3_VERSION);
        SSL_CTX_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    } else {
        (void)SSL_CTX_set_min_proto_version(ssl,
                                            context->needs_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION);
        set_ciphers(ssl, context->ciphers);
        SSL_CTX_set_verify(ssl, context->paths[0] == NULL ? SSL_VERIFY_NONE : SSL_VERIFY_PEER,
                           NULL);
        SSL_CTX_set_alpn_select_cb(ssl, choose_protocol, NULL);
    }
    /* AES-128 needs ten rounds instead of 14. A client that prefers ChaCha20 gets that. */
    (void)SSL_CTX_set_ciphersuites(
        ssl, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256");
    (void)SSL_CTX_set_options(ssl, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION |
                                       SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
    (void)SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_num_tickets(ssl, 0);
    (void)SSL_CTX_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_default_passwd_cb(ssl, no_passphrase);
}

static status load_files(SSL_CTX *ssl, char *const paths[FILES], struct diag *diag)
{
    ERR_clear_error();
    if (paths[0] != NULL && SSL_CTX_load_verify_file(ssl, paths[0]) != 1)
        return FAIL(diag, INVALID, "could not use %s as a CA: %s", paths[0], file_error());
    if (SSL_CTX_use_certificate_chain_file(ssl, paths[1]) != 1)
        return FAIL(diag, INVALID, "could not use %s as a certificate: %s", paths[1], file_error());
    if (SSL_CTX_use_PrivateKey_file(ssl, paths[2], SSL_FILETYPE_PEM) != 1)
        return FAIL(diag, INVALID, "could not use %s as a private key: %s", paths[2], file_error());
    if (SSL_CTX_check_private_key(ssl) != 1)
        return FAIL(diag, INVALID, "cannot use %s with %s: the key is another certificate's",
                    paths[2], paths[1]);
    return paths[3] == NULL ? OK : load_revocations(ssl, paths[3], diag);
}

static void take_stamps(const struct tls_context *context, struct stamp out[FILES])
{
    for (int i = 0; i < FILES; i++) {
        struct stat facts = {.st_size = -1};
        if (context->paths[i] != NULL)
            (void)stat(context->paths[i], &facts);
        out[i] = (struct stamp){facts.st_mtim, facts.st_ino, facts.st_size};
    }
}

static bool same_stamps(const struct stamp *a, const struct stamp *b)
{
    for (int i = 0; i < FILES; i++)
        if (a[i].changed.tv_sec != b[i].changed.tv_sec ||
            a[i].changed.tv_nsec != b[i].changed.tv_nsec || a[i].inode != b[i].inode ||
            a[i].size != b[i].size)
            return false;
    return true;
}

static int64_t expiry_of(const X509 *certificate)
{
    int days = 0;
    int seconds = 0;
    ASN1_TIME *epoch = ASN1_TIME_set(NULL, 0);
    (void)ASN1_TIME_diff(&days, &seconds, epoch, X509_get0_notAfter(certificate));
    ASN1_TIME_free(epoch);
    return (int64_t)days * 86400 + seconds;
}

/* The stamps are taken first: a file that changes while it is read is read again next time. */
static status load(struct tls_context *context, struct diag *diag)
{
    take_stamps(context, context->stamps);
    SSL_CTX *ssl = SSL_CTX_new(TLS_method());
    if (ssl == NULL)
        return FAIL(diag, NOMEM, "could not allocate a TLS context");
    set_rules(context, ssl);
    status loaded = load_files(ssl, context->paths, diag);
    if (!is_ok(loaded)) {
        SSL_CTX_free(ssl);
        return loaded;
    }
    /* A client with several certificates, such as Java with a key store, chooses by this list. */
    if (context->role == TLS_API && context->paths[0] != NULL)
        SSL_CTX_set_client_CA_list(ssl, SSL_load_client_CA_file(context->paths[0]));
    SSL_CTX_free(context->ssl);
    context->ssl = ssl;
    context->expiry_s = expiry_of(SSL_CTX_get0_certificate(ssl));
    return OK;
}

static void reload_if_changed(struct tls_context *context)
{
    struct stamp now[FILES];
    struct diag diag = {.count = 0};
    take_stamps(context, now);
    if (same_stamps(now, context->stamps))
        return;
    status loaded = load(context, &diag);
    if (is_ok(loaded))
        LOG(context->log, INFO, "tls.reloaded", "new certificates are in use",
            CSTR("cert", context->paths[1]));
    else
        LOG(context->log, WARN, "tls.reload.failed",
            "changed certificates cannot be used; the old ones stay",
            CSTR("why", diag_message(&diag, loaded.code)));
}

int64_t tls_context_expiry_s(struct tls_context *context)
{
    (void)pthread_mutex_lock(&context->lock);
    reload_if_changed(context);
    int64_t expiry_s = context->expiry_s;
    (void)pthread_mutex_unlock(&context->lock);
    return expiry_s;
}

static bool copy_paths(struct tls_context *context, const struct tls_files *files)
{
    const char *const paths[FILES] = {files->ca, files->cert, files->key, files->revoked};
    for (int i = 0; i < FILES; i++) {
        if (paths[i] == NULL)
            continue;
        size_t size = strlen(paths[i]) + 1;
        context->paths[i] = mem_alloc(size);
        if (context->paths[i] == NULL)
            return false;
        memcpy(context->paths[i], paths[i], size);
    }
    return true;
}

status tls_context_open(const struct tls_files *files, enum tls_role role, struct log *log,
                        struct diag *diag, struct tls_context **out)
{
    ASSERT(files->cert != NULL && files->key != NULL && (files->ca != NULL || role == TLS_API));
    struct tls_context *context = mem_zalloc(sizeof(*context));
    if (context == NULL)
        return FAIL(diag, NOMEM, "could not allocate a TLS context");
    (void)pthread_mutex_init(&context->lock, NULL);
    context->role = role;
    context->ciphers = files->ciphers;
    context->needs_1_3 = files->needs_1_3;
    context->log = log;
    context->method = make_method();
    status result = OK;
    if (context->method == NULL || !copy_paths(context, files))
        result = FAIL(diag, NOMEM, "could not allocate a TLS context");
    else
        result = load(context, diag);
    if (!is_ok(result)) {
        tls_context_close(context);
        return result;
    }
    *out = context;
    return OK;
}

void tls_context_close(struct tls_context *context)
{
    if (context == NULL)
        return;
    SSL_CTX_free(context->ssl);
    BIO_meth_free(context->method);
    for (int i = 0; i < FILES; i++)
        mem_free(context->paths[i]);
    (void)pthread_mutex_destroy(&context->lock);
    mem_free(context);
}

/* --- one connection --- */

status tls_open(struct tls_context *context, bool is_server, struct diag *diag, struct tls **out)
{
    struct tls *tls = mem_zalloc(sizeof(*tls));
    BIO *bio = BIO_new(context->method);
    (void)pthread_mutex_lock(&context->lock);
    reload_if_changed(context);
    SSL *ssl = SSL_new(context->ssl);
    (void)pthread_mutex_unlock(&context->lock);
    if (tls == NULL || bio == NULL || ssl == NULL) {
        (void)BIO_free(bio);
        SSL_free(ssl);
        mem_free(tls);
        return FAIL(diag, NOMEM, "could not allocate a TLS connection");
    }
    BIO_set_data(bio, tls);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl, bio, bio);
    if (is_server)
        SSL_set_accept_state(ssl);
    else
        SSL_set_connect_state(ssl);
    tls->ssl = ssl;
    tls->role = context->role;
    *out = tls;
    return OK;
}

void tls_close(struct tls *tls)
{
    if (tls == NULL)
        return;
    SSL_free(tls->ssl);
    mem_free(tls->in.data);
    mem_free(tls->out.data);
    mem_free(tls);
}

bool tls_feed(struct tls *tls, struct str bytes)
{
    return bytes_add(&tls->in, bytes.data, bytes.size);
}

struct str tls_output(struct tls *tls)
{
    return (struct str){tls->out.data == NULL ? "" : tls->out.data, tls->out.size};
}

void tls_output_clear(struct tls *tls)
{
    bytes_clear(&tls->out);
}

void tls_end(struct tls *tls)
{
    if (SSL_is_init_finished(tls->ssl) == 1 && tls->error[0] == 0 &&
        (SSL_get_shutdown(tls->ssl) & SSL_SENT_SHUTDOWN) == 0)
        (void)SSL_shutdown(tls->ssl);
}

void tls_trim(struct tls *tls)
{
    bytes_trim(&tls->in);
    bytes_trim(&tls->out);
}

const char *tls_error(const struct tls *tls)
{
    return tls->error;
}

/* Explains the usual mistakes to the operator; other errors have OpenSSL's own text. */
static const char *last_failure(enum tls_role role)
{
    switch (ERR_GET_REASON(ERR_peek_last_error())) {
    case SSL_R_WRONG_VERSION_NUMBER:
        return role == TLS_API
                   ? last_error()
                   : "the other side does not use TLS: its node was started without a certificate";
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
        return "the other side does not accept this node's certificate: it uses another authority";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
        return "the other side does not accept this node's certificate: it has expired";
    default: return last_error();
    }
}

static enum tls_result failed(struct tls *tls)
{
    long verified = SSL_get_verify_result(tls->ssl);
    if (verified != X509_V_OK)
        (void)snprintf(tls->error, sizeof(tls->error),
                       "this node's authority does not accept the other side's certificate: %s",
                       X509_verify_cert_error_string(verified));
    else
        (void)snprintf(tls->error, sizeof(tls->error), "%s", last_failure(tls->role));
    return TLS_FAILED;
}

static enum tls_result result_of(struct tls *tls, int returned)
{
    switch (SSL_get_error(tls->ssl, returned)) {
    case SSL_ERROR_NONE: return TLS_DONE;
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE: return TLS_WANT;
    case SSL_ERROR_ZERO_RETURN: return TLS_ENDED;
    default: return failed(tls);
    }
}

enum tls_result tls_handshake(struct tls *tls)
{
    ERR_clear_error();
    return result_of(tls, SSL_do_handshake(tls->ssl));
}

enum tls_result tls_read(struct tls *tls, char *out, size_t capacity, size_t *out_size)
{
    ERR_clear_error();
    return result_of(tls, SSL_read_ex(tls->ssl, out, capacity, out_size));
}

bool tls_write(struct tls *tls, struct str bytes)
{
    size_t written;
    ERR_clear_error();
    return bytes.size == 0 || SSL_write_ex(tls->ssl, bytes.data, bytes.size, &written) == 1;
}

/* --- whose certificate it is --- */

int64_t tls_other_expiry_s(const struct tls *tls)
{
    const X509 *certificate = SSL_get0_peer_certificate(tls->ssl);
    if (certificate == NULL || SSL_get_verify_result(tls->ssl) != X509_V_OK)
        return 0;
    return expiry_of(certificate);
}

/* A name with a zero byte would be read as a shorter one. */
static void copy_name(const ASN1_STRING *name, char out[TLS_NAME_SIZE])
{
    unsigned char *text = NULL;
    int size = ASN1_STRING_to_UTF8(&text, name);
    if (size > 0 && size < TLS_NAME_SIZE && memchr(text, 0, (size_t)size) == NULL) {
        memcpy(out, text, (size_t)size);
        out[size] = '\0';
    }
    OPENSSL_free(text);
}

void tls_other_name(const struct tls *tls, char out[TLS_NAME_SIZE])
{
    const X509 *certificate = SSL_get0_peer_certificate(tls->ssl);
    out[0] = '\0';
    if (tls_other_expiry_s(tls) == 0)
        return;
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && out[0] == '\0'; i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type == GEN_URI)
            copy_name(name->d.uniformResourceIdentifier, out);
        if (!str_starts(str_from(out), STR("spiffe://")))
            out[0] = '\0';
    }
    GENERAL_NAMES_free(names);
    const X509_NAME *subject = X509_get_subject_name(certificate);
    int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (out[0] == '\0' && at >= 0 && X509_NAME_get_index_by_NID(subject, NID_commonName, at) < 0)
        copy_name(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)), out);
    ERR_clear_error();
}

bool tls_other_may_serve(const struct tls *tls)
{
    X509 *certificate = SSL_get0_peer_certificate(tls->ssl);
    return certificate != NULL && X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) == 1;
}

/* NAME of tarn://cluster/CLUSTER/node/NAME; "" when the URI is none of these. */
static struct str node_in_uri(struct str uri)
{
    struct str prefix = STR("tarn://cluster/");
    struct str middle = STR("/node/");
    if (!str_starts(uri, prefix))
        return STR("");
    uri = str_from_pos(uri, prefix.size);
    ptrdiff_t slash = str_find(uri, '/');
    if (slash < 0 || !str_starts(str_from_pos(uri, (size_t)slash), middle))
        return STR("");
    return str_from_pos(uri, (size_t)slash + middle.size);
}

static bool fits_node(X509 *certificate, const char *name, char *out_other, size_t size)
{
    bool fits = false;
    out_other[0] = 0;
    if (certificate == NULL)
        return false;
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && !fits; i++) {
        const GENERAL_NAME *at = sk_GENERAL_NAME_value(names, i);
        if (at->type != GEN_URI)
            continue;
        struct str node = node_in_uri((struct str){(const char *)ASN1_STRING_get0_data(at->d.ia5),
                                                   (size_t)ASN1_STRING_length(at->d.ia5)});
        fits = str_is(node, name);
        if (node.size > 0)
            (void)snprintf(out_other, size, "%.*s", STR_ARG(node));
    }
    GENERAL_NAMES_free(names);
    return fits || out_other[0] == 0;
}

bool tls_fits_node(const struct tls *tls, const char *name, char *out_other, size_t size)
{
    return fits_node(SSL_get0_peer_certificate(tls->ssl), name, out_other, size);
}

/* --- a node's own files --- */

status tls_files_check(const struct tls_files *files, const char *name, struct diag *diag)
{
    struct tls_context *context;
    char other[TLS_NAME_SIZE];
    TRY(tls_context_open(files, TLS_PEER, NULL, diag, &context));
    bool fits = fits_node(SSL_CTX_get0_certificate(context->ssl), name, other, sizeof(other));
    tls_context_close(context);
    if (fits)
        return OK;
    return FAIL(diag, INVALID,
                "cannot use %s: it is the certificate of node %s, and this node's name is %s; "
                "create one with `tarn cert node --name %s`",
                files->cert, other, name, name);
}

status tls_files_verify(const struct tls_files *files, struct diag *diag, int64_t *out_expiry_s)
{
    struct tls_context *context;
    TRY(tls_context_open(files, TLS_PEER, NULL, diag, &context));
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    STACK_OF(X509) *chain = NULL;
    int verified = X509_V_ERR_OUT_OF_MEM;
    (void)SSL_CTX_get0_chain_certs(context->ssl, &chain);
    if (check != NULL && X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(context->ssl),
                                             SSL_CTX_get0_certificate(context->ssl), chain) == 1) {
        (void)X509_verify_cert(check);
        verified = X509_STORE_CTX_get_error(check);
    }
    X509_STORE_CTX_free(check);
    *out_expiry_s = context->expiry_s;
    tls_context_close(context);
    if (verified == X509_V_OK)
        return OK;
    return FAIL(diag, INVALID, "%s is not accepted with the authority %s: %s", files->cert,
                files->ca, X509_verify_cert_error_string(verified));
}

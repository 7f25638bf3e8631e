/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * tls.h - TLS on bytes in memory, without a socket.
 *
 * The caller moves the ciphertext: from the socket to tls_feed, and from tls_output to the socket.
 * When its files change, a context reads them again for new connections.
 */
#include "base/log.h"
#include "base/str.h"

/* In the order of the label TLS_ROLE in metrics.def. */
enum tls_role {
    /* Among nodes: TLS 1.3, and both sides must have a certificate. Host names are not checked: the
     * identity of the node counts (tls_fits_node), not its address. */
    TLS_PEER,
    /* An HTTP server: TLS 1.2 and 1.3, ALPN. With `ca` it asks clients for a certificate. A bad one
     * fails the handshake, a missing one does not (tls_other_expiry_s). */
    TLS_API
};

/* PEM files, and what else is demanded of the other side. */
struct tls_files {
    const char *ca;   /* the authorities of the other side; may be NULL for TLS_API */
    const char *cert; /* this node's, followed by intermediate ones if any */
    const char *key;
    /* These are for TLS_API. */
    const char *revoked; /* revocation lists in PEM, or one in DER; NULL: none. Their signatures
                          * and dates are not checked */
    uint32_t ciphers;    /* of TLS 1.2: a set of tls_cipher; 0: all */
    bool needs_1_3;
};

/* The bit of a cipher suite with IANA's or Go's name; 0: it is none that tarn offers in TLS 1.2. */
uint32_t tls_cipher(struct str name);

struct tls_context; /* any thread */
/* The paths are copied, `log` is kept (NULL: none). INVALID: files that cannot be used; NOMEM. */
status tls_context_open(const struct tls_files *files, enum tls_role role, struct log *log,
                        struct diag *diag, struct tls_context **out);
void tls_context_close(struct tls_context *context);
/* When the certificate of the next connection expires: unix time. */
int64_t tls_context_expiry_s(struct tls_context *context);

struct tls; /* one connection's; one thread at a time */
/* First loads the files again if they have changed. If that fails, the old ones stay in use. */
status tls_open(struct tls_context *context, bool is_server, struct diag *diag, struct tls **out);
void tls_close(struct tls *tls);

enum tls_result {
    TLS_DONE,
    TLS_WANT,  /* nothing yet: more ciphertext is needed */
    TLS_ENDED, /* the other side has closed in order */
    TLS_FAILED /* see tls_error; there may still be output to send: the alert */
};
/* Ciphertext from the other side, copied. False: no memory. */
bool tls_feed(struct tls *tls, struct str bytes);
enum tls_result tls_handshake(struct tls *tls);
/* 1..capacity bytes of plaintext. */
enum tls_result tls_read(struct tls *tls, char *out, size_t capacity, size_t *out_size);
/* All of it; only after the handshake. False: no memory, or the connection has failed. */
bool tls_write(struct tls *tls, struct str bytes);
/* Ciphertext for the other side, valid until the next call; tls_output_clear drops it. */
struct str tls_output(struct tls *tls);
void tls_output_clear(struct tls *tls);
/* Adds close_notify to the output, unless the handshake is unfinished or the connection has
 * failed. */
void tls_end(struct tls *tls);
/* Frees the buffers that are empty. */
void tls_trim(struct tls *tls);
/* After the handshake: when the other side's certificate expires, unix time. 0: it has shown
 * none. */
int64_t tls_other_expiry_s(const struct tls *tls);
/* The reason of the last failure; valid until the next call. */
const char *tls_error(const struct tls *tls);

enum { TLS_NAME_SIZE = 256 };
/* Whom the other side's verified certificate names: its SPIFFE id (a URI spiffe://...), or else its
 * one common name. "": it has neither, or the name is too long. */
void tls_other_name(const struct tls *tls, char out[TLS_NAME_SIZE]);
/* Whether the other side's certificate may be used by a server. That of a client may not. */
bool tls_other_may_serve(const struct tls *tls);
/*
 * False when the other side's certificate names other nodes than `name`, by URIs
 * tarn://cluster/CLUSTER/node/NAME: `out_other` is then one of them. A certificate without such a
 * URI, from an authority that is not tarn's, fits every node.
 */
bool tls_fits_node(const struct tls *tls, const char *name, char *out_other, size_t size);

/* Whether the node `name` can use the files: tls_context_open accepts them, and the certificate is
 * not another node's. */
status tls_files_check(const struct tls_files *files, const char *name, struct diag *diag);
/* Whether the files' own authority accepts the certificate today (INVALID when not), and when it
 * expires: unix time. */
status tls_files_verify(const struct tls_files *files, struct diag *diag, int64_t *out_expiry_s);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * tls_cert.h - making and reading the certificates of nodes and clients. The caller reads and
 * writes the files.
 *
 * Keys are EC P-256. A node's certificate serves both ends of a connection and names the node by a
 * URI, tarn://cluster/CLUSTER/node/NAME, beside the hosts it may be reached at.
 */
#include "base/arena.h"

enum { TLS_CERT_HOSTS_MAX = 32, TLS_CERT_CA_DAYS = 3650, TLS_CERT_NODE_DAYS = 397 };

struct tls_pair {
    struct str cert_pem;
    struct str key_pem; /* a secret: PKCS #8, not encrypted */
};

/* A new authority. `unix_s` is now; valid from an hour earlier, since clocks differ. Texts are in
 * the arena. INVALID, NOMEM, INTERNAL. */
status tls_cert_make_ca(struct arena *arena, const char *common_name, uint64_t unix_s,
                        uint32_t days, struct diag *diag, struct tls_pair *out);

struct tls_cert_node {
    const char *name;
    const char *cluster;      /* NULL or "": any */
    const char *const *hosts; /* names or addresses; may be none */
    size_t host_count;
    uint32_t days; /* at most until the authority expires */
};
/* A node's certificate, signed by `ca`. */
status tls_cert_make_node(struct arena *arena, const struct tls_pair *ca,
                          const struct tls_cert_node *node, uint64_t unix_s, struct diag *diag,
                          struct tls_pair *out);
/* A client's certificate with the common name `name`, signed by `ca`. No server can use it. */
status tls_cert_make_client(struct arena *arena, const struct tls_pair *ca, const char *name,
                            uint32_t days, uint64_t unix_s, struct diag *diag,
                            struct tls_pair *out);

struct tls_cert_facts {
    struct str subject;
    struct str issuer;
    struct str serial;      /* hexadecimal */
    struct str fingerprint; /* SHA-256, hexadecimal */
    struct str key;         /* its kind */
    struct str names;       /* all subject alternative names, separated by ", " */
    int64_t not_before_s;   /* unix time */
    int64_t not_after_s;
    bool is_ca;
    bool may_serve; /* a node's may, a client's may not */
};
/* The index-th certificate of a PEM text. NOT_FOUND: there are fewer. INVALID: it is not a
 * certificate. */
status tls_cert_read(struct arena *arena, struct str pem, size_t index, struct diag *diag,
                     struct tls_cert_facts *out);

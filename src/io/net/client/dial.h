/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * dial.h - a TCP connection to a server, with or without TLS, for one thread that has several.
 *
 * Only the lookup of the name and dial_wait block. Every failure is UNAVAILABLE, and final for the
 * connection. The process must ignore SIGPIPE.
 */
#include "base/status.h"
#include "base/str.h"

/* PEM texts. No authority: the system's. No certificate: the client shows none. */
struct dial_identity {
    struct str ca_certificate, certificate, key;
};
struct dial_tls;
/* INVALID: a text cannot be used. */
status dial_tls_open(const struct dial_identity *identity, struct diag *diag,
                     struct dial_tls **out);
void dial_tls_close(struct dial_tls *tls); /* may be NULL */

struct dial_target {
    const char *host; /* the server's certificate must name it */
    uint16_t port;
    uint32_t attempt;     /* chooses among the addresses of the host, in turn */
    struct dial_tls *tls; /* NULL: none */
};
struct dial;
status dial_open(const struct dial_target *target, struct diag *diag, struct dial **out);
void dial_close(struct dial *dial); /* may be NULL */

/* Both go on with connecting first. *out_size == 0: not now. A write that took nothing must be
 * repeated with at least the same bytes. */
status dial_write(struct dial *dial, struct str bytes, struct diag *diag, size_t *out_size);
status dial_read(struct dial *dial, char *into, size_t capacity, struct diag *diag,
                 size_t *out_size);

enum { DIAL_WAIT_MAX = 1024 };
/* Waits until a read or write that had the result "not now" may go on. */
void dial_wait(struct dial *const *dials, size_t count, uint32_t wait_ms);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * authenticate.h - refuses clients without a certificate, where the operator demands one.
 *
 * TLS has verified the certificate if there is one. A missing one is refused here and not in the
 * handshake. So the client gets an error that names the cause, and probes need no certificate.
 *
 * A request that another node forwards was checked by that node, and does not pass here.
 */
#include "env/env.h"
#include "net/http/http.h"

struct authenticator {
    http_handler handler; /* gets the requests that pass */
    void *context;
    struct env *env;
    bool is_on;
    bool (*is_open)(const struct http_exchange *exchange); /* needs no certificate; may be NULL */
    struct str worker_token; /* a bearer token that counts like a certificate; empty: none */
};

/* An http_handler; `context` is a struct authenticator. */
void authenticate_handle(void *context, struct http_exchange *exchange);

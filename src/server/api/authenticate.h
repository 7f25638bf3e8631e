/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * authenticate.h - finds out who has sent a request, and sets exchange->caller for its handler.
 *
 * Signatures and certificates are verified here. One of tarn's own tokens is only hashed: the
 * request's own state says whether it is valid, so a revocation needs no cache to end.
 *
 * A missing client certificate is refused here and not in the handshake. So the client gets an
 * error that names the cause, and probes need no certificate.
 */
#include "server/api/checking.h"
#include "server/auth/rate_limit.h"

struct authenticator {
    http_handler handler; /* gets the requests that pass */
    void *context;
    struct checking *checking;
    struct rate_limit *rate;        /* NULL: no limit */
    struct rate_limit *tenant_rate; /* likewise */
    bool needs_certificate;
    bool certificates_name_users; /* see access_caller.is_named_user */
    bool is_demanded;             /* access control holds on this node, also if its switch is off */
    bool (*is_probe)(const struct http_exchange *exchange); /* needs nothing; may be NULL */
    bool (*is_login)(const struct http_exchange *exchange); /* needs no identity; may be NULL */
    struct str user;         /* of clients that show nothing; empty: they have none */
    struct str worker_token; /* of the node's own worker, which needs no certificate; empty: none */
};

/* http_handlers; `context` is a struct authenticator. The second one is for requests that another
 * node forwards: it takes the caller from their envelope. */
void authenticate_handle(void *context, struct http_exchange *exchange);
void authenticate_forwarded(void *context, struct http_exchange *exchange);

/* For a login that has a provider's token in its body. Loop thread. */

/* True: `then` is called later on the loop thread, when the keys of the token's issuer were fetched
 * or could not be. False: there is nothing to wait for. `token` is kept until then. */
bool authenticate_waits_for_keys(const struct checking *checking, struct http_exchange *exchange,
                                 struct str token, void (*then)(struct http_exchange *exchange));
/* Makes the holder of the token the exchange's caller. For a token that is not valid it only sets
 * the caller's refusal. UNAVAILABLE: the keys of the issuer could not be fetched. */
status authenticate_show_jwt(const struct checking *checking, struct http_exchange *exchange,
                             struct str token, struct diag *diag);

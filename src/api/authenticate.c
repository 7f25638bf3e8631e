/* SPDX-License-Identifier: Apache-2.0 */
/*
 * authenticate.c - the check of each request's client.
 */
#include "api/authenticate.h"

#include "net/digest.h"
#include "net/http/grpc.h"

static bool has_token(const struct http_exchange *exchange, struct str token)
{
    struct str header = http_header_get(exchange, "authorization");
    struct str scheme = STR("Bearer ");
    return token.size > 0 && str_starts(header, scheme) &&
           digest_secrets_equal(str_from_pos(header, scheme.size), token);
}

static status check(const struct authenticator *self, const struct http_exchange *exchange,
                    struct diag *diag)
{
    int64_t expiry_s = exchange->channel.certificate_expiry_s;
    if ((self->is_open != NULL && self->is_open(exchange)) ||
        has_token(exchange, self->worker_token))
        return OK;
    if (expiry_s == 0)
        return FAIL(diag, UNAUTHENTICATED,
                    "this server needs a client certificate of its authority, and the client has "
                    "shown none");
    /* A connection may live longer than its certificate. */
    if (expiry_s < (int64_t)(self->env->ops->wall_ns(self->env) / 1000000000))
        return FAIL(diag, UNAUTHENTICATED,
                    "the client certificate has expired; connect again with a new one");
    return OK;
}

void authenticate_handle(void *context, struct http_exchange *exchange)
{
    const struct authenticator *self = context;
    if (!self->is_on) {
        self->handler(self->context, exchange);
        return;
    }
    struct diag diag = {.count = 0};
    status checked = check(self, exchange, &diag);
    if (is_ok(checked))
        self->handler(self->context, exchange);
    else if (grpc_is_request(exchange))
        grpc_respond_status(exchange, checked.code, &diag);
    else
        http_respond_status(exchange, checked.code, &diag);
}

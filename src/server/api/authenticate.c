/* SPDX-License-Identifier: Apache-2.0 */
/*
 * authenticate.c - identifies the sender of a request before its handler runs.
 *
 * Credentials that are not valid make a caller without proof, which carries the reason. While
 * access control is off, such a caller is served, because many clients always send some token.
 */
#include "server/api/authenticate.h"

#include "io/net/digest.h"
#include "io/net/http/grpc.h"
#include "server/api/etcd/etcd.h"
#include "server/api/pool_job.h"
#include "server/auth/credentials.h"

static void refuse(const struct authenticator *self, struct http_exchange *exchange, status result,
                   const struct diag *diag)
{
    checking_report_write(self->checking, false, result);
    bool lacks_certificate = self->needs_certificate && exchange->channel.certificate_expiry_s == 0;
    if (!etcd_is_request(exchange) || (lacks_certificate && !grpc_is_request(exchange)))
        http_respond_status(exchange, result.code, diag);
    else if (lacks_certificate)
        grpc_respond_status(exchange, result.code, diag);
    else
        etcd_refuse(exchange, result.code, diag);
}

static bool may_be_enforced(const struct checking *checking, const struct access_caller *caller)
{
    return caller->is_demanded || atomic_load(&checking->is_on);
}

/* For a caller without proof. It asks the state, because checking->is_on lags behind it. */
static bool needs_proof(const struct checking *checking, struct http_exchange *exchange)
{
    struct access_context access;
    ASSERT(exchange->caller->proof == PROOF_NONE);
    return may_be_enforced(checking, exchange->caller) ||
           checking_locally(checking, exchange, RULE_INFO, NULL, &access).code ==
               STATUS_UNAUTHENTICATED;
}

/* --- proofs --- */

/* A connection may live longer than its certificate. */
static status check_certificate(const struct authenticator *self,
                                const struct http_exchange *exchange, struct diag *diag)
{
    int64_t expiry_s = exchange->channel.certificate_expiry_s;
    if (expiry_s == 0 && self->needs_certificate)
        return FAIL(diag, UNAUTHENTICATED,
                    "this server needs a client certificate of its authority, and the client has "
                    "shown none");
    if (expiry_s != 0 && expiry_s < (int64_t)(exchange->caller->now_ms / 1000))
        return FAIL(diag, UNAUTHENTICATED,
                    "the client certificate has expired; connect again with a new one");
    return OK;
}

static status show_certificate(const struct authenticator *self, struct http_exchange *exchange,
                               struct diag *diag)
{
    struct access_caller *caller = exchange->caller;
    struct str name = exchange->channel.certificate_name;
    if (name.size == 0 && etcd_is_request(exchange))
        return OK; /* etcd's clients log in with such a certificate; it is no failed proof */
    if (name.size == 0) {
        caller->refusal = STR("the client certificate has no SPIFFE id and no single common name");
        return OK;
    }
    TRY(TEXT_PRINTF(exchange->arena, caller->user, diag, "cert~%.*s", STR_ARG(name)));
    caller->proof = PROOF_CERTIFICATE;
    caller->is_named_user = self->certificates_name_users;
    caller->expires_ms = (uint64_t)exchange->channel.certificate_expiry_s * 1000;
    return OK;
}

status authenticate_show_jwt(const struct checking *checking, struct http_exchange *exchange,
                             struct str token, struct diag *diag)
{
    struct access_caller *caller = exchange->caller;
    struct oidc_identity identity;
    status result = oidc_verify(checking->oidc, token, exchange->arena, diag, &identity);
    if (!is_ok(result) && result.code != STATUS_UNAUTHENTICATED && needs_proof(checking, exchange))
        return result;
    if (!is_ok(result)) {
        caller->refusal = arena_copy(exchange->arena, str_from(diag_message(diag, result.code)));
        diag_reset(diag);
        return OK;
    }
    caller->proof = PROOF_OIDC;
    caller->user = identity.user;
    caller->groups = identity.groups;
    caller->group_count = identity.group_count;
    caller->unknown_groups = identity.unknown_groups;
    caller->expires_ms = identity.expires_ms;
    return OK;
}

/* A token wins over a certificate, which may be that of a proxy. */
static status identify(const struct authenticator *self, struct http_exchange *exchange,
                       const struct credentials *shown, struct diag *diag)
{
    struct access_caller *caller = exchange->caller;
    if (self->worker_token.size > 0 && digest_secrets_equal(shown->secret, self->worker_token)) {
        caller->proof = PROOF_WORKER;
        caller->user = STR("(worker)");
        return OK;
    }
    TRY(check_certificate(self, exchange, diag));
    enum credentials_form form = credentials_form_of(shown->secret);
    switch (form) {
    case FORM_TOKEN: return credentials_show_token(shown, exchange->arena, diag, caller);
    case FORM_JWT: return authenticate_show_jwt(self->checking, exchange, shown->secret, diag);
    case FORM_BOOTSTRAP:
    case FORM_RECOVERY:
        if (folder_token_accept(&self->checking->folder_token, shown->secret))
            caller->proof = form == FORM_BOOTSTRAP ? PROOF_BOOTSTRAP : PROOF_RECOVERY;
        else
            caller->refusal =
                STR("this is not the token in this node's data folder, or it was used");
        return OK;
    case FORM_OTHER: break;
    }
    if (shown->secret.size > 0)
        caller->refusal = STR("the token is neither one of tarn's nor a JWT; it may be cut off");
    if (self->user.size > 0 && exchange->channel.certificate_expiry_s == 0) {
        caller->proof = PROOF_LISTENER;
        caller->user = self->user;
    }
    bool is_meant = str_starts(shown->secret, STR("tarn_"));
    return exchange->channel.certificate_expiry_s == 0 || is_meant
               ? OK
               : show_certificate(self, exchange, diag);
}

/* --- what is refused at once --- */

/* The handler would refuse it too, but only after it has parsed and forwarded the request. */
static status check_anonymous(const struct authenticator *self, struct http_exchange *exchange,
                              struct diag *diag)
{
    struct access_context access;
    if (exchange->caller->proof != PROOF_NONE ||
        !may_be_enforced(self->checking, exchange->caller) ||
        (self->is_login != NULL && self->is_login(exchange)))
        return OK;
    return checking_locally(self->checking, exchange, RULE_INFO, diag, &access);
}

/* A node without a state can check no token. On a port with probes it says what it waits for,
 * which /readyz tells everybody there anyway. */
static status check_waiting(const struct authenticator *self, struct http_exchange *exchange,
                            struct diag *diag)
{
    if (self->is_probe == NULL || !self->is_demanded)
        return OK;
    struct node_status *node = ARENA_NEW(exchange->arena, struct node_status);
    if (node == NULL)
        return NO_MEMORY(diag);
    node_status(self->checking->node, node);
    if (!node->is_waiting)
        return OK;
    return FAIL(diag, UNAVAILABLE, "this node can check no token before it is in a cluster%s%s",
                node->waits_for[0] != 0 ? "; " : "", node->waits_for);
}

/* All tokens of a user share its rate. Clients without a user share that of their address. */
static status check_rate(const struct authenticator *self, struct http_exchange *exchange,
                         struct diag *diag)
{
    const struct access_caller *caller = exchange->caller;
    struct access_context access = {.is_enforced = false};
    struct str client = caller->proof == PROOF_TOKEN ? STR("") : caller->user;
    if ((self->rate == NULL && self->tenant_rate == NULL) || caller->proof == PROOF_WORKER)
        return OK;
    if (caller->proof == PROOF_TOKEN &&
        is_ok(checking_locally(self->checking, exchange, RULE_INFO, NULL, &access)))
        client = access.user;
    struct str tenant = access_tenant_in(client);
    const char *limit = NULL;
    if (self->rate != NULL &&
        !rate_limit_admits(self->rate, client.size > 0 ? client : caller->address,
                           exchange->start_ns))
        limit = "limits.rate";
    else if (self->tenant_rate != NULL && tenant.size > 0 &&
             !rate_limit_admits(self->tenant_rate, tenant, exchange->start_ns))
        limit = "limits.tenant-rate";
    if (limit == NULL)
        return OK;
    checking_count(self->checking, REFUSAL_RATE);
    return FAIL(diag, EXHAUSTED, "more requests have come than %s allows; try again in a second",
                limit);
}

/* --- the keys of identity providers --- */

struct fetch {
    struct oidc *oidc;
    struct http_exchange *exchange;
    struct str token;
    void (*then)(struct http_exchange *exchange);
    struct pool_job job;
};

static status fetch_keys(struct pool_job *job)
{
    struct fetch *fetch = CONTAINER_OF(job, struct fetch, job);
    oidc_fetch_keys(fetch->oidc, fetch->token, fetch->exchange->arena);
    return OK;
}

/* Without keys the token is refused, with the reason. */
static void fetched(struct pool_job *job, status result)
{
    struct fetch *fetch = CONTAINER_OF(job, struct fetch, job);
    (void)result;
    http_exchange_post(fetch->exchange, fetch->then);
}

bool authenticate_waits_for_keys(const struct checking *checking, struct http_exchange *exchange,
                                 struct str token, void (*then)(struct http_exchange *exchange))
{
    if (credentials_form_of(token) != FORM_JWT)
        return false;
    const char *issuer = oidc_wants_keys(checking->oidc, token, exchange->arena);
    struct fetch *fetch = issuer == NULL ? NULL : ARENA_NEW(exchange->arena, struct fetch);
    if (fetch == NULL)
        return false;
    *fetch = (struct fetch){
        checking->oidc, exchange, token, then, {.work = fetch_keys, .done = fetched}};
    /* The connection may end meanwhile. */
    exchange->channel.certificate_name =
        arena_copy(exchange->arena, exchange->channel.certificate_name);
    /* Each issuer has a queue of its own, so one that hangs does not delay the others. */
    return is_ok(
        pool_job_submit(checking->pool, checking->env, str_hash(str_from(issuer)), &fetch->job));
}

/* --- entry --- */

static void pass(const struct authenticator *self, struct http_exchange *exchange,
                 const struct credentials *shown)
{
    struct diag diag = {.count = 0};
    status result = identify(self, exchange, shown, &diag);
    if (is_ok(result))
        result = check_waiting(self, exchange, &diag);
    if (is_ok(result))
        result = check_rate(self, exchange, &diag);
    if (is_ok(result))
        result = check_anonymous(self, exchange, &diag);
    if (is_ok(result))
        self->handler(self->context, exchange);
    else
        refuse(self, exchange, result, &diag);
}

static void pass_with_keys(struct http_exchange *exchange)
{
    const struct authenticator *self = exchange->user;
    struct credentials shown = credentials_of(exchange);
    exchange->user = NULL;
    pass(self, exchange, &shown);
}

static void describe(const struct authenticator *self, struct http_exchange *exchange)
{
    struct env *env = self->checking->env;
    exchange->caller->is_demanded |= self->is_demanded;
    exchange->caller->address = exchange->client_address;
    exchange->caller->request_id = exchange->request_id;
    exchange->caller->now_ms = env->ops->wall_ns(env) / 1000000;
}

void authenticate_handle(void *context, struct http_exchange *exchange)
{
    const struct authenticator *self = context;
    exchange->caller = ARENA_NEW(exchange->arena, struct access_caller);
    if (exchange->caller == NULL) {
        refuse(self, exchange, (status){STATUS_NOMEM}, &(const struct diag){.count = 0});
        return;
    }
    describe(self, exchange);
    if (self->is_probe != NULL && self->is_probe(exchange)) {
        self->handler(self->context, exchange);
        return;
    }
    struct credentials shown = credentials_of(exchange);
    exchange->user = context;
    if (authenticate_waits_for_keys(self->checking, exchange, shown.secret, pass_with_keys))
        return;
    exchange->user = NULL;
    pass(self, exchange, &shown);
}

void authenticate_forwarded(void *context, struct http_exchange *exchange)
{
    const struct authenticator *self = context;
    struct diag diag = {.count = 0};
    status result = OK;
    exchange->caller = ARENA_NEW(exchange->arena, struct access_caller);
    if (exchange->caller == NULL)
        result = NO_MEMORY(&diag);
    else if (exchange->channel.envelope.size > 0)
        result = access_caller_decode(exchange->channel.envelope, exchange->arena, &diag,
                                      exchange->caller);
    if (!is_ok(result)) {
        refuse(self, exchange, result, &diag);
        return;
    }
    describe(self, exchange);
    self->handler(self->context, exchange);
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_auth.c - Auth.Authenticate: etcd's clients turn a name and a password into a token. The
 * password is one of tarn's own tokens or a token of an identity provider, and the answer is the
 * same token. A provider's token names its user, so the name that comes with it is ignored.
 */
#include "api/authenticate.h"
#include "api/etcd/etcd_call.h"
#include "auth/credentials.h"

struct etcd_login_request {
    struct str name;
    struct str password;
};
struct etcd_login_response {
    struct coord_header header;
    struct str token;
};

#define WIRE_TYPE struct etcd_login_request
static const struct wire_message etcd_login_request =
    WIRE_TABLE("etcdserverpb.AuthenticateRequest", WIRE_FIELD(1, STRING, name, "name"),
               WIRE_FIELD(2, STRING, password, "password"));
#undef WIRE_TYPE

#define WIRE_TYPE struct etcd_login_response
static const struct wire_message etcd_login_response = WIRE_TABLE(
    "etcdserverpb.AuthenticateResponse", WIRE_SUB(1, MESSAGE, header, "header", etcd_header),
    WIRE_FIELD(2, STRING, token, "token"));
#undef WIRE_TYPE

static void read_ready(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    struct etcd_login_response answer = {.token = call->password};
    struct access_context access = {.is_enforced = true};
    call->result = call->read.result;
    if (is_ok(call->result))
        call->result = checking_begin(call->etcd->checking, exchange, call->read.snapshot,
                                      call->method->rule, &call->diag, &access);
    checking_report_read(call->etcd->checking, &access, call->result);
    if (call->result.code == STATUS_UNAUTHENTICATED) {
        grpc_respond_error(exchange, GRPC_INVALID_ARGUMENT,
                           STR("etcdserver: authentication failed, invalid user ID or password"));
    } else if (!is_ok(call->result)) {
        etcd__answer(exchange);
    } else if (!access.is_enforced && exchange->caller->proof == PROOF_NONE) {
        /* A client with a token gets it back, so that it goes on when access control is turned
         * on. */
        grpc_respond_error(exchange, GRPC_FAILED_PRECONDITION,
                           STR("etcdserver: authentication is not enabled"));
    } else {
        etcd__fill_header(call, &answer.header);
        etcd__respond(call, &etcd_login_response, &answer);
    }
}

static void start_read(struct etcd_call *call)
{
    call->read.borrows = true;
    reading_start(call->etcd->node, call->exchange, &call->read, &call->diag, read_ready);
}

static void show_jwt(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    call->result =
        authenticate_show_jwt(call->etcd->checking, exchange, call->password, &call->diag);
    if (is_ok(call->result))
        start_read(call);
    else /* etcd__answer would say "no leader" for a provider that is down */
        grpc_respond_status(exchange, call->result.code, &call->diag);
}

static void authenticate(struct etcd_call *call, struct str body)
{
    struct http_exchange *exchange = call->exchange;
    struct etcd_login_request request;
    exchange->caller->proof = PROOF_NONE;
    call->result = wire_decode(&etcd_login_request, body, exchange->arena, &call->diag, &request);
    if (!is_ok(call->result)) {
        etcd__answer(exchange);
        return;
    }
    enum credentials_form form = credentials_form_of(request.password);
    call->password = request.password;
    if (form == FORM_TOKEN)
        call->result = credentials_show_token(&(struct credentials){request.name, request.password},
                                              exchange->arena, &call->diag, exchange->caller);
    if (!is_ok(call->result))
        etcd__answer(exchange);
    else if (form != FORM_JWT)
        start_read(call);
    else if (!authenticate_waits_for_keys(call->etcd->checking, exchange, call->password, show_jwt))
        show_jwt(exchange);
}

static const struct etcd_method methods[] = {
    {ETCD_PATH("/etcdserverpb.Auth/Authenticate"),
     {"auth/authenticate"},
     RULE_ETCD_AUTHENTICATE,
     &etcd_login_request,
     &etcd_login_response,
     .run = authenticate},
};
const struct etcd_service etcd_auth_service = {methods, COUNTOF(methods)};

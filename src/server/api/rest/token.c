/* SPDX-License-Identifier: Apache-2.0 */
/*
 * token.c - the token endpoint (token.h). Errors have the form of RFC 6749, not Iceberg's.
 *
 * The secret of a client is one of tarn's own tokens, and the answer is the same token. So this
 * route makes no new secret, and a revocation holds at once. While access control is off, every
 * other secret gets a token that means nothing.
 */
#include "server/api/rest/token.h"

#include "server/api/reading.h"
#include "server/api/rest/route.h"
#include "server/auth/credentials.h"

enum { LIFETIME_S = 86400, BODY_MAX = 64 << 10 };

struct token_call {
    const struct checking *checking;
    struct str token;
    struct api_read read;
    struct diag diag;
};

static void answer(struct http_exchange *exchange, int code, struct json_writer *w)
{
    const struct http_header headers[] = {{STR("cache-control"), STR("no-store")},
                                          {STR("www-authenticate"), STR("Bearer")}};
    jw_end(w);
    const struct http_response response = {.status_code = code,
                                           .content_type = STR("application/json"),
                                           .headers = headers,
                                           .header_count = code == 401 ? 2 : 1,
                                           .body = buf_view(w->buf)};
    if (w->buf->failed == STATUS_OK)
        http_respond(exchange, &response);
    else
        http_respond_status(exchange, STATUS_NOMEM, NULL);
}

static void begin(struct http_exchange *exchange, struct buf *body, struct json_writer *w)
{
    buf_init(body, exchange->arena, BODY_MAX);
    json_writer_init(w, body);
    jw_object(w);
}

static void answer_error(struct http_exchange *exchange, int code, const char *error,
                         const char *description)
{
    struct buf body;
    struct json_writer w;
    begin(exchange, &body, &w);
    jw_put_cstr(&w, "error", error);
    jw_put_cstr(&w, "error_description", description);
    answer(exchange, code, &w);
}

static void answer_token(struct http_exchange *exchange, struct str token, uint64_t lifetime_s)
{
    struct buf body;
    struct json_writer w;
    begin(exchange, &body, &w);
    jw_put_str(&w, "access_token", token);
    jw_put_cstr(&w, "token_type", "bearer");
    jw_put_cstr(&w, "issued_token_type", "urn:ietf:params:oauth:token-type:access_token");
    jw_put_u64(&w, "expires_in", lifetime_s);
    answer(exchange, 200, &w);
}

/* The value of a field of the form; empty: none, or unreadable. */
static struct str field(const struct http_exchange *exchange, const char *name)
{
    struct str rest = exchange->body;
    struct str pair;
    while (rest.size > 0 && str_split(&rest, '&', &pair)) {
        struct str key = {"", 0};
        struct str value = {"", 0};
        if (str_split(&pair, '=', &key) && str_is(key, name) && pair.size > 0 &&
            is_ok(api_decode(exchange->arena, pair, NULL, &value)))
            return value;
    }
    return (struct str){"", 0};
}

static struct credentials secret_of(const struct http_exchange *exchange)
{
    struct credentials form = {field(exchange, "client_id"), field(exchange, "client_secret")};
    struct credentials exchanged = {.secret = field(exchange, "subject_token")};
    if (form.secret.size > 0)
        return form;
    if (credentials_form_of(exchanged.secret) == FORM_TOKEN)
        return exchanged;
    struct credentials header = credentials_of(exchange);
    (void)is_ok(api_decode(exchange->arena, header.user, NULL, &header.user));
    return header;
}

static void read_ready(struct http_exchange *exchange)
{
    struct token_call *call = exchange->user;
    struct access_context access = {.is_enforced = true};
    status result = call->read.result;
    if (is_ok(result))
        result = checking_begin(call->checking, exchange, call->read.snapshot, RULE_OAUTH_TOKEN,
                                &call->diag, &access);
    checking_report_read(call->checking, &access, result);
    if (result.code == STATUS_UNAUTHENTICATED)
        answer_error(exchange, 401, "invalid_client", diag_message(&call->diag, result.code));
    else if (!is_ok(result))
        http_respond_status(exchange, result.code, &call->diag);
    else if (!access.is_enforced)
        answer_token(exchange, call->token, LIFETIME_S);
    else
        answer_token(exchange, call->token,
                     u64_min((access.expires_ms - access.now_ms + 999) / 1000, LIFETIME_S));
}

static void start(struct token_call *call, struct http_exchange *exchange)
{
    struct credentials shown = secret_of(exchange);
    call->token = shown.secret;
    call->read.borrows = true;
    if (credentials_form_of(shown.secret) != FORM_TOKEN) {
        call->token = STR("tarn-checks-no-tokens");
        call->read.read.consistency = NODE_STALE;
        exchange->caller->proof = PROOF_NONE;
        exchange->caller->refusal = STR("the client secret must be a token of `tarn token create`; "
                                        "for an identity provider set oauth2-server-uri");
    } else if (!is_ok(credentials_show_token(&shown, exchange->arena, NULL, exchange->caller))) {
        http_respond_status(exchange, STATUS_NOMEM, NULL);
        return;
    }
    exchange->user = call;
    reading_start(call->checking->node, exchange, &call->read, &call->diag, read_ready);
}

bool token_is_request(const struct http_exchange *exchange)
{
    return exchange->method == HTTP_METHOD_POST &&
           str_is(api_below_root(exchange->path), "/v1/oauth/tokens");
}

bool token_handle(const struct checking *checking, struct http_exchange *exchange)
{
    if (!token_is_request(exchange))
        return false;
    exchange->tracing.route_root = "/v1/";
    exchange->tracing.route_rest = "oauth/tokens";
    struct str wanted = field(exchange, "grant_type");
    struct token_call *call = ARENA_NEW(exchange->arena, struct token_call);
    if (!str_is(wanted, "client_credentials") && !str_is(wanted, "refresh_token") &&
        !str_is(wanted, "urn:ietf:params:oauth:grant-type:token-exchange")) {
        answer_error(exchange, 400, "unsupported_grant_type",
                     "grant_type must be client_credentials, refresh_token or token-exchange, in a "
                     "form");
    } else if (call == NULL) {
        http_respond_status(exchange, STATUS_NOMEM, NULL);
    } else {
        call->checking = checking;
        start(call, exchange);
    }
    return true;
}

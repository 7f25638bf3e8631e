/* SPDX-License-Identifier: Apache-2.0 */
/*
 * login.c - logs users in to and out of the console, and handles the session cookie.
 */
#include "server/api/console/login.h"

#include "base/hex.h"
#include "base/percent.h"
#include "io/net/digest.h"
#include "server/api/authenticate.h"
#include "server/api/console/frame.h"
#include "server/auth/credentials.h"

static const char whoami[] = "/management/v1/access/whoami";

/* --- the cookie --- */

/* A browser sends a cookie to all ports of a host. With the port in the name, the consoles of
 * several nodes on one host keep their sessions. */
static struct str cookie_name(struct visit *visit, const char *kind)
{
    struct str host = http_header_get(visit->exchange, "host");
    ptrdiff_t colon = host.data == NULL ? -1 : str_rfind(host, ':');
    uint64_t port = 0;
    if (colon < 0 || !str_to_u64(str_from_pos(host, (size_t)colon + 1), &port))
        return visit_printf(visit, "tarn-%s=", kind);
    return visit_printf(visit, "tarn-%s-%u=", kind, (unsigned)port);
}

/* HTTP/2 may have a header for each cookie. */
static struct str cookie_of(struct visit *visit, const char *kind)
{
    const struct http_exchange *exchange = visit->exchange;
    struct str name = cookie_name(visit, kind);
    for (size_t i = 0; i < exchange->header_count; i++) {
        struct str rest = exchange->headers[i].value;
        if (!str_eq_nocase(exchange->headers[i].name, STR("cookie")))
            continue;
        for (struct str pair; str_split(&rest, ';', &pair);)
            if (str_starts(str_trim(pair), name))
                return str_from_pos(str_trim(pair), name.size);
    }
    return STR("");
}

/* Behind a proxy only a header shows that there is TLS. */
static bool has_tls(const struct http_exchange *exchange)
{
    struct str origin = http_header_get(exchange, "origin");
    return exchange->channel.has_tls ||
           (origin.data != NULL && str_starts(origin, STR("https://"))) ||
           str_is(http_header_get(exchange, "x-forwarded-proto"), "https");
}

/* An empty secret removes the cookie. */
static void set_cookie(struct visit *visit, struct str secret)
{
    struct http_exchange *exchange = visit->exchange;
    struct str name = cookie_name(visit, "console");
    bool is_secure = has_tls(exchange);
    visit->cookie = arena_printf(
        exchange->arena, "%.*s%.*s; Path=/console/; HttpOnly; SameSite=Strict%s%s", STR_ARG(name),
        STR_ARG(secret), is_secure ? "; Secure" : "", secret.size == 0 ? "; Max-Age=0" : "");
}

/* --- the form --- */

/* The page after the login is one of this console, whatever a link has asked for. */
struct str login_next(struct str wanted)
{
    bool is_own = str_starts(wanted, STR("/console/")) && !str_starts(wanted, STR("/console/log"));
    for (size_t i = 0; i < wanted.size && is_own; i++)
        is_own = wanted.data[i] > ' ' && wanted.data[i] < 0x7f && wanted.data[i] != '\\';
    return is_own && wanted.size < 2000 ? wanted : STR("/console/");
}

static void write_providers(struct visit *visit, struct str next)
{
    const struct json *issuers =
        json_get(visit_get(visit, "/management/v1/access/login"), "issuers");
    for (size_t i = 0; i < json_size(issuers); i++) {
        struct str name = html_text_at(json_at(issuers, i), "name");
        html(&visit->body,
             "<p><a class=\"button\" href=\"/console/login/begin?name=%s&amp;next=%s\">Log in at "
             "%.*s</a></p>",
             visit_encoded(visit, name), visit_encoded(visit, next), STR_ARG(name));
    }
}

static void write_form(struct visit *visit, struct str next, struct str problem)
{
    struct buf *out = &visit->body;
    buf_clear(&visit->path);
    buf_clear(&visit->commands);
    buf_clear(out);
    visit->title = STR("Log in");
    frame_command(visit, "whoami", STR(""), STR(""));
    if (problem.size > 0)
        html(out, "<p class=\"alert bad\" role=\"alert\">%.*s</p>", STR_ARG(problem));
    write_providers(visit, login_next(next));
    html(out,
         "<form class=\"login\" method=\"post\" action=\"/console/login\">"
         "<input type=\"hidden\" name=\"next\" value=\"%.*s\"><label for=\"token\">Token</label>"
         "<input id=\"token\" name=\"token\" type=\"password\" autocomplete=\"current-password\" "
         "aria-describedby=\"hint\" required autofocus><p class=\"note\" id=\"hint\">A token of "
         "<code>tarn token create</code>, or one of your identity provider. You can see and do "
         "what it allows.</p><button>Log in</button></form>",
         STR_ARG(login_next(next)));
    /* A browser keeps the cookie back on a link from another site, but not on this one. */
    if (str_is(http_header_get(visit->exchange, "sec-fetch-site"), "cross-site"))
        html(out, "<p>If you are logged in already, <a href=\"%.*s\">go on to the page</a>.</p>",
             STR_ARG(login_next(next)));
}

void login_form(struct visit *visit)
{
    const struct http_exchange *exchange = visit->exchange;
    bool was_refused = visit->code == 401 && exchange->caller->proof != PROOF_NONE;
    write_form(visit,
               visit_printf(visit, "%.*s%s%.*s", STR_ARG(exchange->path),
                            exchange->query.size > 0 ? "?" : "", STR_ARG(exchange->query)),
               was_refused ? visit->refusal : STR(""));
}

/* --- visitors --- */

/* The new caller is checked like the one that the request came with. */
static void become(struct visit *visit, struct access_caller *caller)
{
    const struct access_caller *arrived = visit->exchange->caller;
    caller->is_demanded = arrived->is_demanded;
    caller->address = arrived->address;
    caller->request_id = arrived->request_id;
    caller->now_ms = arrived->now_ms;
    visit->exchange->caller = caller;
}

bool login_identify(struct sessions *sessions, struct visit *visit)
{
    struct str secret = cookie_of(visit, "console");
    struct access_caller *caller = sessions_find(sessions, secret, visit->exchange->arena);
    if (caller != NULL)
        become(visit, caller);
    const struct json *answer = visit_get(visit, whoami);
    visit->user = html_text_at(answer, "user");
    /* After another failure each question of the page says what is wrong. */
    if (answer != NULL || visit->refusal_code != 401) {
        struct access_context access;
        (void)checking_locally(&visit->api->checking, visit->exchange, RULE_INFO, NULL, &access);
        visit->is_controlled = access.is_enforced;
        visit->has_session = caller != NULL;
        visit->proof =
            sessions_proof(sessions, caller != NULL ? secret : STR(""), visit->user, visit->arena);
        return true;
    }
    visit->code = 401;
    if (secret.size > 0) {
        sessions_end(sessions, secret);
        set_cookie(visit, STR(""));
    }
    login_form(visit);
    return false;
}

/* Makes the holder of the token the visitor. */
static status show_token(struct visit *visit, struct diag *diag)
{
    struct http_exchange *exchange = visit->exchange;
    const struct credentials shown = {.user = {"", 0}, .secret = str_trim(visit->query.token)};
    enum credentials_form form = credentials_form_of(shown.secret);
    struct access_caller *caller = ARENA_NEW(exchange->arena, struct access_caller);
    if (caller == NULL)
        return NO_MEMORY(diag);
    become(visit, caller);
    if (form == FORM_TOKEN)
        return credentials_show_token(&shown, exchange->arena, diag, caller);
    if (form != FORM_JWT)
        return FAIL(diag, UNAUTHENTICATED,
                    "this is neither a token of `tarn token create` nor a JWT; it may be cut off");
    TRY(authenticate_show_jwt(&visit->api->checking, exchange, shown.secret, diag));
    if (caller->proof == PROOF_NONE)
        return FAIL(diag, UNAUTHENTICATED, "%.*s", STR_ARG(caller->refusal));
    return OK;
}

static status begin_session(struct sessions *sessions, struct visit *visit, struct diag *diag)
{
    struct str secret;
    status shown = show_token(visit, diag);
    checking_report_write(&visit->api->checking, false, shown);
    TRY(shown);
    const struct json *answer = visit_get(visit, whoami);
    if (answer == NULL && visit->refusal_code == 401)
        return FAIL(diag, UNAUTHENTICATED, "%.*s", STR_ARG(visit->refusal));
    if (answer == NULL)
        return FAIL(diag, UNAVAILABLE, "%.*s", STR_ARG(visit->refusal));
    struct str user = html_text_at(answer, "user");
    sessions_end(sessions, cookie_of(visit, "console"));
    TRY(sessions_begin(sessions, visit->exchange->caller, user, visit->arena, diag, &secret));
    set_cookie(visit, secret);
    LOG(visit->api->log, INFO, "console.login", "a user has logged in to the console",
        TEXT("user", user), TEXT("client", visit->exchange->client_address));
    return OK;
}

void login_submit(struct sessions *sessions, struct visit *visit)
{
    struct diag diag = {.count = 0};
    status result = begin_session(sessions, visit, &diag);
    if (is_ok(result)) {
        visit->location = login_next(visit->query.next);
        return;
    }
    visit->code = status_http(result.code);
    write_form(visit, visit->query.next, str_from(diag_message(&diag, result.code)));
}

void login_end(struct sessions *sessions, struct visit *visit)
{
    sessions_end(sessions, cookie_of(visit, "console"));
    set_cookie(visit, STR(""));
    visit->location = STR("/console/login");
}

/* --- at an identity provider --- */

/*
 * Until the browser is back, only it keeps the login: a cookie has VERIFIER:ISSUER:NEXT. The state
 * is a hash of that cookie. So an answer counts only in the browser that has asked, and strangers
 * cannot fill the node's memory.
 */
static status flow_of(struct visit *visit, struct str kept, struct diag *diag,
                      struct oidc_code_flow *out, struct str *out_next)
{
    struct http_exchange *exchange = visit->exchange;
    unsigned char hash[DIGEST_SHA256_SIZE];
    TRY(digest_sha256(kept, diag, hash));
    out->state = hex_encode(visit->arena, hash, sizeof(hash));
    out->redirect =
        visit_printf(visit, "%s://%.*s/console/login/end", has_tls(exchange) ? "https" : "http",
                     STR_ARG(http_header_get(exchange, "host")));
    if (kept.size == 0 || !str_split(&kept, ':', &out->verifier) ||
        !str_split(&kept, ':', &out->issuer) || kept.data == NULL)
        return FAIL(diag, UNAUTHENTICATED,
                    "this browser has begun no login here, or 10 minutes have passed");
    out->issuer = percent_decode(visit->arena, out->issuer);
    *out_next = percent_decode(exchange->arena, kept);
    if (out->state.data == NULL || out->issuer.data == NULL || out_next->data == NULL)
        return NO_MEMORY(diag);
    return OK;
}

static void fail_login(struct visit *visit, struct str next, status result, const struct diag *diag)
{
    visit->code = status_http(result.code);
    write_form(visit, next, str_from(diag_message(diag, result.code)));
}

void login_leave(struct visit *visit)
{
    struct http_exchange *exchange = visit->exchange;
    struct env *env = visit->api->env;
    struct diag diag = {.count = 0};
    struct oidc_code_flow flow;
    struct str next = login_next(visit->query.next);
    unsigned char random[DIGEST_SHA256_SIZE];
    env->ops->random(env, random, sizeof(random));
    struct str kept =
        visit_printf(visit, "%.*s:%s:%s", STR_ARG(hex_encode(visit->arena, random, sizeof(random))),
                     visit_encoded(visit, visit->query.name),
                     visit_encoded(visit, next.size < 1000 ? next : STR("")));
    status result = flow_of(visit, kept, &diag, &flow, &next);
    if (is_ok(result))
        result = oidc_code_begin(visit->api->checking.oidc, &flow, exchange->arena, &diag,
                                 &visit->location);
    if (!is_ok(result)) {
        fail_login(visit, next, result, &diag);
        return;
    }
    visit->cookie = arena_printf(
        exchange->arena, "%.*s%.*s; Path=/console/login/; HttpOnly; SameSite=Lax; Max-Age=600%s",
        STR_ARG(cookie_name(visit, "login")), STR_ARG(kept), has_tls(exchange) ? "; Secure" : "");
}

static status take_code(struct visit *visit, struct diag *diag, struct str *out_next)
{
    struct oidc *oidc = visit->api->checking.oidc;
    struct oidc_code_flow flow;
    TRY(flow_of(visit, cookie_of(visit, "login"), diag, &flow, out_next));
    if (!digest_secrets_equal(flow.state, visit->query.state))
        return FAIL(diag, UNAUTHENTICATED, "this answer belongs to another login; log in again");
    if (visit->query.code.size == 0)
        return FAIL(diag, UNAUTHENTICATED, "the identity provider has refused the login: %.*s",
                    STR_ARG(str_cut(visit->query.problem, 100)));
    TRY(oidc_code_redeem(oidc, &flow, visit->query.code, visit->arena, diag, &visit->query.token));
    if (oidc_wants_keys(oidc, visit->query.token, visit->arena) != NULL)
        oidc_fetch_keys(oidc, visit->query.token, visit->arena);
    return OK;
}

/* A browser would keep the new cookie back after a redirect, since another site began it. */
void login_return(struct sessions *sessions, struct visit *visit)
{
    struct diag diag = {.count = 0};
    struct str next = STR("");
    status result = take_code(visit, &diag, &next);
    if (is_ok(result))
        result = begin_session(sessions, visit, &diag);
    if (!is_ok(result)) {
        fail_login(visit, next, result, &diag);
        return;
    }
    visit->location = login_next(next);
    visit->goes_on_itself = true;
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * provider.c - discovery, the device code flow, and the refresh of tokens.
 */
#include "cli/access/provider.h"

#include "cli/access/destination.h"
#include "cli/print.h"
#include "io/catalog/name.h"
#include "io/net/http/http_client.h"
#include "server/auth/jwt.h"

enum {
    ANSWER_BYTES_MAX = 1 << 20,
    INTERVAL_S = 5, /* RFC 8628: the default, and what slow_down adds */
    INTERVAL_S_MAX = 300,
    WAIT_S_MAX = 3600,
    LIFETIME_S_MAX = 366 * 86400,
    EARLY_MS_MAX = 30000,
    FAILURES_MAX = 3
};

struct provider {
    struct env *env;
    struct arena *arena;
    struct profile *profile;
    int http;                  /* of the last answer */
    const struct json *answer; /* NULL: it was no JSON */
};

/* NULL when the member is absent or empty. */
static const char *text_of(struct provider *provider, const struct json *object, const char *key)
{
    struct str text = json_text(object, key);
    return text.size == 0 ? NULL : arena_copy(provider->arena, text).data;
}

/* Some providers write numbers as strings. */
static uint64_t number_of(const struct json *object, const char *key, uint64_t otherwise)
{
    struct str text;
    uint64_t number = 0;
    const struct json *value = json_get(object, key);
    if (json_as_u64(value, &number) || (json_as_str(value, &text) && str_to_u64(text, &number)))
        return number;
    return otherwise;
}

static status send_once(struct provider *provider, const char *ca, const char *url, struct str form,
                        struct diag *diag, struct http_client_answer *out)
{
    const struct http_header headers[] = {
        {STR("accept"), STR("application/json")},
        {STR("user-agent"), STR("tarn/" TARN_VERSION)},
        {STR("content-type"), STR("application/x-www-form-urlencoded")}};
    const struct http_client_config config = {.body_bytes_max = ANSWER_BYTES_MAX, .tls.ca = ca};
    const struct http_client_request request = {.method = form.size > 0 ? "POST" : "GET",
                                                .url = url,
                                                .headers = headers,
                                                .header_count = form.size > 0 ? 3 : 2,
                                                .body = form};
    struct http_client *http = NULL;
    TRY(http_client_open(&config, diag, &http));
    status result = http_client_call(http, &request, provider->arena, diag, out);
    http_client_close(http);
    return result;
}

/* `fields` are names and values in turn, and end with a name that is NULL. Without fields the
 * request is a GET. A field whose value is NULL is left out. */
static status ask(struct provider *provider, const char *url, const char *const *fields,
                  struct diag *diag)
{
    struct http_client_answer answer;
    struct diag why = {.count = 0};
    struct buf form;
    if (!destination_is_private(url))
        return FAIL(diag, INVALID, "cannot use %s for a login: it does not use https", url);
    buf_init(&form, provider->arena, ANSWER_BYTES_MAX);
    for (; fields != NULL && fields[0] != NULL; fields += 2) {
        if (fields[1] == NULL)
            continue;
        buf_printf(&form, "%s%s=", form.size > 0 ? "&" : "", fields[0]);
        name_write_encoded(&form, str_from(fields[1]));
    }
    TRY(buf_finish(&form, "a request to the identity provider", diag));
    status sent = send_once(provider, NULL, url, buf_view(&form), &why, &answer);
    if (sent.code == STATUS_UNAVAILABLE && provider->profile->ca_cert != NULL)
        sent = send_once(provider, provider->profile->ca_cert, url, buf_view(&form), NULL, &answer);
    if (!is_ok(sent))
        return FAIL(diag, UNAVAILABLE, "no answer from the identity provider at %s: %s", url,
                    diag_message(&why, sent.code));
    provider->http = answer.status_code;
    if (answer.status_code >= 500)
        return FAIL(diag, UNAVAILABLE, "the identity provider at %s answered HTTP %d", url,
                    answer.status_code);
    if (!is_ok(json_parse_document(provider->arena, answer.body, NULL, &provider->answer)))
        provider->answer = NULL;
    return OK;
}

static status refused(struct provider *provider, const char *what, const char *fix,
                      struct diag *diag)
{
    const char *why = text_of(provider, provider->answer, "error_description");
    if (why == NULL)
        why = text_of(provider, provider->answer, "error");
    status failed = FAIL(diag, DENIED, "the identity provider %s: %s (HTTP %d)", what,
                         why != NULL ? why : "it gave no reason", provider->http);
    (void)FAIL(diag, DENIED, "%s", fix);
    return failed;
}

static bool wants_id_token(const struct profile *profile)
{
    return str_is(str_from(profile->token_type), "id");
}

/* 0: it is not known. expires_in is about the access token; an ID token has its own times. */
static uint64_t lifetime_s(struct provider *provider, const char *token)
{
    uint64_t seconds = number_of(provider->answer, "expires_in", 0);
    struct jwt jwt;
    if (!wants_id_token(provider->profile) ||
        !is_ok(jwt_parse(str_from(token), provider->arena, NULL, &jwt)))
        return seconds;
    uint64_t issued = number_of(jwt.claims, "iat", 0);
    uint64_t expires = number_of(jwt.claims, "exp", 0);
    return issued > 0 && expires > issued ? expires - issued : seconds;
}

/* False: the last answer has no token. A token counts as expired a little before its end. */
static bool take_tokens(struct provider *provider)
{
    struct profile *profile = provider->profile;
    const char *token =
        text_of(provider, provider->answer, wants_id_token(profile) ? "id_token" : "access_token");
    const char *refresh_token = text_of(provider, provider->answer, "refresh_token");
    uint64_t now_ms = provider->env->ops->wall_ns(provider->env) / 1000000;
    if (provider->http != 200 || token == NULL)
        return false;
    uint64_t life_ms = u64_min(lifetime_s(provider, token), LIFETIME_S_MAX) * 1000;
    profile->token = token;
    if (refresh_token != NULL)
        profile->refresh_token = refresh_token;
    profile->renew_ms = life_ms == 0 ? 0 : now_ms + life_ms - u64_min(life_ms / 4, EARLY_MS_MAX);
    return true;
}

status provider_refresh(struct env *env, struct arena *arena, struct profile *profile,
                        struct diag *diag)
{
    struct provider provider = {.env = env, .arena = arena, .profile = profile};
    const char *const fields[] = {
        "grant_type", "refresh_token",    "refresh_token", profile->refresh_token,
        "client_id",  profile->client_id, "client_secret", profile->client_secret,
        NULL};
    ASSERT(profile->refresh_token != NULL && profile->token_endpoint != NULL);
    TRY(ask(&provider, profile->token_endpoint, fields, diag));
    if (take_tokens(&provider))
        return OK;
    return refused(&provider, "does not renew the login", "run `tarn login`", diag);
}

/* --- the device code flow --- */

/* Sets the profile's token endpoint. `named` is the issuer that the document must name. */
static status discover(struct provider *provider, const char *issuer, const char *named,
                       struct diag *diag, const char **out_device_endpoint)
{
    struct str url = arena_printf(provider->arena, "%s%s.well-known/openid-configuration", issuer,
                                  str_ends(str_from(issuer), STR("/")) ? "" : "/");
    if (url.data == NULL)
        return NO_MEMORY(diag);
    TRY(ask(provider, url.data, NULL, diag));
    if (provider->http != 200 ||
        !destination_is_same(text_of(provider, provider->answer, "issuer"), named))
        return FAIL(diag, INVALID, "%s does not describe the issuer %s (HTTP %d)", url.data, issuer,
                    provider->http);
    provider->profile->token_endpoint = text_of(provider, provider->answer, "token_endpoint");
    *out_device_endpoint = text_of(provider, provider->answer, "device_authorization_endpoint");
    if (provider->profile->token_endpoint != NULL && *out_device_endpoint != NULL)
        return OK;
    status failed = FAIL(diag, INVALID, "%s does not offer the device code flow", issuer);
    (void)FAIL(diag, INVALID, "get a token in another way, and run `tarn login --token @FILE`");
    return failed;
}

/* False: the last answer does not say where to log in. */
static bool instruct(struct cli *cli, struct provider *provider)
{
    const char *code = text_of(provider, provider->answer, "user_code");
    const char *url = text_of(provider, provider->answer, "verification_uri_complete");
    if (url == NULL)
        url = text_of(provider, provider->answer, "verification_uri");
    if (url == NULL) /* Google's name */
        url = text_of(provider, provider->answer, "verification_url");
    if (url == NULL || code == NULL)
        return false;
    fputs("Open this address in a browser:  ", cli->err);
    print_safe(cli->err, str_from(url));
    fputs("\nEnter or confirm this code:      ", cli->err);
    print_safe(cli->err, str_from(code));
    fputc('\n', cli->err);
    (void)fflush(cli->err);
    return true;
}

/* A code works once. So the provider may have used it up for an answer that did not arrive. */
static status fail_after_loss(const struct diag *lost, struct diag *diag)
{
    status failed =
        FAIL(diag, UNAVAILABLE, "the code is used up, and the answer with the tokens was lost: %s",
             diag_message(lost, STATUS_UNAVAILABLE));
    (void)FAIL(diag, UNAVAILABLE, "run `tarn login` again");
    return failed;
}

static status wait_for_tokens(struct provider *provider, const char *device_code, struct diag *diag)
{
    const char *const fields[] = {"grant_type",
                                  "urn:ietf:params:oauth:grant-type:device_code",
                                  "device_code",
                                  device_code,
                                  "client_id",
                                  provider->profile->client_id,
                                  "client_secret",
                                  provider->profile->client_secret,
                                  NULL};
    uint64_t interval_s = u64_max(number_of(provider->answer, "interval", INTERVAL_S), 1);
    uint64_t wait_s = u64_min(number_of(provider->answer, "expires_in", WAIT_S_MAX), WAIT_S_MAX);
    struct diag lost = {.count = 0}; /* why the first of the last polls has failed */
    int failures = 0;
    for (uint64_t waited_s = 0; waited_s < wait_s;) {
        interval_s = u64_min(interval_s, INTERVAL_S_MAX);
        http_client_pause((uint32_t)interval_s * 1000);
        waited_s += interval_s;
        bool is_last = ++failures == FAILURES_MAX;
        status asked = ask(provider, provider->profile->token_endpoint, fields, &lost);
        if (!is_ok(asked) && is_last)
            return FAIL(diag, UNAVAILABLE, "no answer from the identity provider at %s",
                        provider->profile->token_endpoint);
        if (!is_ok(asked))
            continue;
        failures = 0;
        if (take_tokens(provider))
            return OK;
        struct str error = str_from(text_of(provider, provider->answer, "error"));
        if (provider->http == 200 && error.size == 0 && wants_id_token(provider->profile))
            return refused(provider, "gave no ID token",
                           "add openid to the scope in the server's --oidc", diag);
        if (str_is(error, "expired_token"))
            break;
        if (str_is(error, "invalid_grant") && lost.count > 0)
            return fail_after_loss(&lost, diag);
        diag_reset(&lost);
        if (str_is(error, "slow_down"))
            interval_s += INTERVAL_S;
        else if (!str_is(error, "authorization_pending"))
            return refused(provider, "refused the login", "run `tarn login` again", diag);
    }
    status failed = FAIL(diag, UNAVAILABLE, "the code expired before anybody confirmed it");
    (void)FAIL(diag, UNAVAILABLE, "run `tarn login` again");
    return failed;
}

status provider_log_in(struct cli *cli, const struct json *issuer, struct profile *profile,
                       struct diag *diag)
{
    struct provider provider = {.env = cli->env, .arena = cli->arena, .profile = profile};
    const char *url = text_of(&provider, issuer, "issuer");
    const char *scope = text_of(&provider, issuer, "scope");
    const char *audience = text_of(&provider, issuer, "audience");
    const char *named = text_of(&provider, issuer, "discovered-issuer");
    const char *device_endpoint = NULL;
    profile->client_secret = text_of(&provider, issuer, "client-secret");
    profile->token_type = text_of(&provider, issuer, "token-type");
    profile->client_id = text_of(&provider, issuer, "client-id");
    if (url == NULL || profile->client_id == NULL) {
        status failed = FAIL(diag, INVALID, "the server gives no client id for this provider");
        (void)FAIL(diag, INVALID, "add one to the server's --oidc, or use `tarn login --token`");
        return failed;
    }
    TRY(discover(&provider, url, named != NULL ? named : url, diag, &device_endpoint));
    /* Without the audience Auth0 gives a token that is no JWT. Others ignore it (RFC 8628, 3.1). */
    const char *const fields[] = {"client_id", profile->client_id, "scope", scope,
                                  "audience",  audience,           NULL};
    TRY(ask(&provider, device_endpoint, fields, diag));
    const char *device_code = text_of(&provider, provider.answer, "device_code");
    if (provider.http != 200 || device_code == NULL || !instruct(cli, &provider))
        return refused(&provider, "does not start a login",
                       "make the client a public one, and allow it the device code flow", diag);
    return wait_for_tokens(&provider, device_code, diag);
}

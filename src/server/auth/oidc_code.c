/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oidc_code.c - the two steps of a browser's login at a provider.
 */
#include "base/base64.h"
#include "base/condition.h"
#include "base/percent.h"
#include "io/net/digest.h"
#include "io/net/http/transport.h"
#include "server/auth/oidc.h"
#include "server/auth/oidc_internal.h"

enum { TEXT_BYTES_MAX = 64 << 10, ANSWER_BYTES_MAX = 1 << 20, DOWN_FOR_S = 900 };

struct step {
    const struct oidc_code_flow *flow;
    const struct oidc_issuer *issuer;
    struct transport *transport;
    const char *url;
    struct buf form;
};

static void add(struct buf *form, const char *key, struct str value)
{
    buf_printf(form, "%s%s=", form->size > 0 ? "&" : "", key);
    percent_encode(form, value, false);
}

/* Close the transport in any case. */
static status step_open(struct step *step, struct oidc *oidc, const char *endpoint,
                        struct arena *arena, struct diag *diag)
{
    struct env *env = NULL;
    struct log *log = NULL;
    step->issuer = oidc__with_login(oidc, step->flow->issuer, &env, &log);
    if (step->issuer == NULL)
        return FAIL(diag, NOT_FOUND, "this node has no such identity provider with a client-id");
    buf_init(&step->form, arena, TEXT_BYTES_MAX);
    add(&step->form, "client_id", str_from(step->issuer->client_id));
    add(&step->form, "redirect_uri", step->flow->redirect);
    TRY(oidc__transport_open(step->issuer, diag, &step->transport));
    const struct condition_note note = {
        .kind = CONDITION_PROVIDER, .subject = step->flow->issuer, .lapse_s = DOWN_FOR_S};
    status found =
        oidc__endpoint(step->issuer, env, step->transport, endpoint, arena, diag, &step->url);
    if (is_ok(found))
        condition_clear(log, note.kind, note.subject);
    else
        condition_raise(log, note, "a login to the console has failed: %s",
                        diag_message(diag, found.code));
    return is_ok(found) ? OK : (status){STATUS_UNAVAILABLE};
}

status oidc_code_begin(struct oidc *oidc, const struct oidc_code_flow *flow, struct arena *arena,
                       struct diag *diag, struct str *out_url)
{
    struct step step = {.flow = flow};
    unsigned char hash[DIGEST_SHA256_SIZE];
    status opened = step_open(&step, oidc, "authorization_endpoint", arena, diag);
    if (step.transport != NULL)
        transport_close(step.transport);
    TRY(opened);
    TRY(digest_sha256(flow->verifier, diag, hash));
    struct str challenge = base64url_encode(arena, hash, sizeof(hash));
    add(&step.form, "response_type", STR("code"));
    add(&step.form, "scope", str_from(step.issuer->scope));
    add(&step.form, "state", flow->state);
    add(&step.form, "code_challenge", challenge);
    add(&step.form, "code_challenge_method", STR("S256"));
    if (step.issuer->rules.kinds != JWT_ID_TOO) /* else Auth0 gives a token that is no JWT */
        add(&step.form, "audience", str_from(step.issuer->rules.audiences.items[0]));
    TRY(buf_finish(&step.form, "the address of a login", diag));
    *out_url = arena_printf(arena, "%s%c%.*s", step.url, strchr(step.url, '?') == NULL ? '?' : '&',
                            STR_ARG(buf_view(&step.form)));
    return out_url->data == NULL || challenge.data == NULL ? NO_MEMORY(diag) : OK;
}

static status redeem(struct step *step, struct str code, struct arena *arena, struct diag *diag,
                     struct str *out_token)
{
    const struct http_header headers[] = {
        {STR("accept"), STR("application/json")},
        {STR("content-type"), STR("application/x-www-form-urlencoded")}};
    const struct json_limits limits = json_limits_request();
    const char *member = step->issuer->rules.kinds == JWT_ID_TOO ? "id_token" : "access_token";
    const struct json *json = NULL;
    struct transport_answer answer;
    enum transport_failure failure;
    struct str error = STR("no reason"), more = STR("");
    add(&step->form, "grant_type", STR("authorization_code"));
    add(&step->form, "code", code);
    add(&step->form, "code_verifier", step->flow->verifier);
    if (step->issuer->client_secret != NULL)
        add(&step->form, "client_secret", str_from(step->issuer->client_secret));
    TRY(buf_finish(&step->form, "a request for a token", diag));
    const struct transport_request request = {.method = "POST",
                                              .url = step->url,
                                              .headers = headers,
                                              .header_count = COUNTOF(headers),
                                              .body = buf_view(&step->form),
                                              .answer_bytes_max = ANSWER_BYTES_MAX,
                                              .is_once = true};
    if (!is_ok(transport_call(step->transport, &request, arena, diag, &answer, &failure)))
        return (status){STATUS_UNAVAILABLE};
    (void)json_parse(arena, answer.body, &limits, NULL, &json);
    if (answer.status_code == 200 && json_as_str(json_get(json, member), out_token))
        return OK;
    (void)json_as_str(json_get(json, "error"), &error);
    (void)json_as_str(json_get(json, "error_description"), &more);
    return FAIL(diag, UNAUTHENTICATED, "the identity provider gave no %s (status %d, %.*s) %.*s",
                member, answer.status_code, STR_ARG(str_cut(error, 64)),
                STR_ARG(str_cut(more, 200)));
}

status oidc_code_redeem(struct oidc *oidc, const struct oidc_code_flow *flow, struct str code,
                        struct arena *arena, struct diag *diag, struct str *out_token)
{
    struct step step = {.flow = flow};
    status result = step_open(&step, oidc, "token_endpoint", arena, diag);
    if (is_ok(result))
        result = redeem(&step, code, arena, diag, out_token);
    if (step.transport != NULL)
        transport_close(step.transport);
    return result;
}

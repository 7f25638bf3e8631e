/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_registry.c - keeps the password in the URL of a schema registry secret.
 */
#include "server/api/manage/manage_registry.h"

#include "base/percent.h"
#include "base/redact.h"

struct login {
    struct str url; /* without the other two */
    struct str user;
    struct str password;
};

static status redacted(struct manage_call *call, struct str text, struct str *out)
{
    char *clean = arena_alloc(call->exchange->arena, redact_capacity(text));
    if (clean == NULL)
        return NO_MEMORY(&call->diag);
    *out = redact_urls(text, clean, redact_capacity(text));
    return OK;
}

/* Leaves *out as it is for a URL without a user and a password. */
static status take_login(struct manage_call *call, struct str url, struct login *out)
{
    struct arena *arena = call->exchange->arena;
    struct str rest = str_from_pos(url, (size_t)str_find(url, ':') + strlen("://"));
    struct str scheme = str_slice(url, 0, url.size - rest.size);
    ptrdiff_t slash = str_find(rest, '/');
    ptrdiff_t at = str_rfind(slash < 0 ? rest : str_slice(rest, 0, (size_t)slash), '@');
    ptrdiff_t colon = str_find(rest, ':');
    if (colon <= 0 || colon + 1 >= at)
        return OK;
    *out = (struct login){arena_printf(arena, "%.*s%.*s", STR_ARG(scheme),
                                       STR_ARG(str_from_pos(rest, (size_t)at + 1))),
                          percent_decode(arena, str_slice(rest, 0, (size_t)colon)),
                          percent_decode(arena, str_slice(rest, (size_t)colon + 1, (size_t)at))};
    if (out->url.data == NULL || out->user.data == NULL || out->password.data == NULL ||
        !str_is_utf8(out->user) || !str_is_utf8(out->password))
        return FAIL(&call->diag, INVALID, "the user or the password in \"registry\" is malformed");
    return OK;
}

/* A user in its own member wins over that of the URL. */
static status rewrite_body(struct manage_call *call, const struct login *login)
{
    static const char *const all[] = {"registry", "registry-user", "secrets", NULL};
    static const char *const url[] = {"registry", NULL};
    static const char *const password[] = {"registry-password", NULL};
    const struct json_limits limits = json_limits_request();
    const struct json *secrets = json_get(call->body, "secrets");
    bool moves = json_is_null(json_get(call->body, "registry-user"));
    struct json_writer w;
    struct buf text;
    buf_init(&text, call->exchange->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    (void)jw_members(&w, call->body, moves ? all : url);
    jw_put_str(&w, "registry", login->url);
    if (moves) {
        jw_put_str(&w, "registry-user", login->user);
        jw_put_object(&w, "secrets");
        if (json_is(secrets, JSON_OBJECT))
            (void)jw_members(&w, secrets, password);
        jw_put_str(&w, password[0], login->password);
        jw_end(&w);
    }
    jw_end(&w);
    TRY(buf_finish(&text, "the definition of a pipeline", &call->diag));
    if (!is_ok(json_parse(call->exchange->arena, buf_view(&text), &limits, NULL, &call->body)))
        return FAIL(&call->diag, INVALID, "the definition of the pipeline is too large");
    return OK;
}

/* A replacement without "secrets" keeps the stored ones. With the password it would have some. */
static bool would_lose_secrets(const struct manage_call *call)
{
    const struct json *body = call->body;
    return call->route->rule == RULE_PIPELINE_REPLACE && json_is_null(json_get(body, "secrets")) &&
           (!json_is_null(json_get(body, "sasl-user")) ||
            !json_is_null(json_get(body, "client-certificate")));
}

status manage__registry_split(struct manage_call *call)
{
    enum access_rule_id rule = call->route->rule;
    struct pipeline_definition definition;
    struct str clean;
    if (rule != RULE_PIPELINE_CREATE && rule != RULE_PIPELINE_REPLACE)
        return OK;
    TRY(pipeline_definition_read(call->body, call->exchange->arena, &call->diag, &definition));
    struct login login = {.url = definition.registry};
    if (definition.registry.size == 0)
        return OK;
    TRY(take_login(call, definition.registry, &login));
    TRY(redacted(call, login.url, &clean));
    if (!str_eq(clean, login.url))
        return FAIL(&call->diag, INVALID,
                    "\"registry\" has a query, or a user without a password, which would not stay "
                    "secret; use \"registry-user\" and the secret \"registry-password\"");
    if (login.user.size == 0)
        return OK;
    if (would_lose_secrets(call))
        return FAIL(&call->diag, INVALID,
                    "the password in \"registry\" would replace all stored secrets of the "
                    "pipeline; give the other secrets too");
    return rewrite_body(call, &login);
}

status manage__registry_redact(struct manage_call *call)
{
    const struct str member = STR("\"registry\":\"");
    const struct access_rule *rule = access_rule(call->route->rule);
    struct str rest = buf_view(&call->answer);
    struct buf answer;
    if (!str_starts(str_from(rule->name), STR("PIPELINE_")) ||
        call->route->rule == RULE_PIPELINE_REPORT || rest.size == 0)
        return OK;
    buf_init(&answer, call->exchange->arena, call->answer.max);
    for (const char *at; (at = memmem(rest.data, rest.size, member.data, member.size)) != NULL;) {
        size_t start = (size_t)(at - rest.data) + member.size;
        ptrdiff_t size = str_find(str_from_pos(rest, start), '"');
        size_t end = size < 0 ? start : start + (size_t)size;
        struct str url;
        TRY(redacted(call, str_slice(rest, start, end), &url));
        buf_str(&answer, str_slice(rest, 0, start));
        buf_str(&answer, url);
        rest = str_from_pos(rest, end);
    }
    buf_str(&answer, rest);
    call->answer = answer;
    return buf_finish(&answer, "the answer", &call->diag);
}

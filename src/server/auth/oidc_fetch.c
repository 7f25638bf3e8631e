/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oidc_fetch.c - gets the keys of an issuer: from a file, from a URL, or from the URL that the
 * issuer's discovery document names (https://openid.net/specs/openid-connect-discovery-1_0.html).
 */
#include "io/net/http/transport.h"
#include "server/auth/oidc_internal.h"

enum { REQUEST_TIMEOUT_MS = 5000, DOCUMENT_BYTES_MAX = 1 << 20, FETCH_BYTES_MAX = 32 << 20 };

struct fetch {
    const struct oidc_issuer *issuer;
    struct env *env;
    struct transport *transport;
    struct arena arena;
};

/* The provider chooses the URL of its keys, so link-local addresses stay forbidden. */
status oidc__transport_open(const struct oidc_issuer *issuer, struct diag *diag,
                            struct transport **out)
{
    const struct transport_config config = {.allow_private = true,
                                            .connections_max = 1,
                                            .connect_timeout_ms = REQUEST_TIMEOUT_MS,
                                            .timeout_ms = REQUEST_TIMEOUT_MS,
                                            .tls = {.ca = issuer->ca},
                                            .proxy = issuer->proxy};
    return transport_open(&config, diag, out);
}

static status read_file(struct fetch *fetch, const char *path, size_t size_max, struct diag *diag,
                        struct str *out)
{
    struct env *env = fetch->env;
    struct env_file *file = NULL;
    size_t size = 0;
    char *data = arena_alloc(&fetch->arena, size_max + 1);
    if (data == NULL)
        return FAIL(diag, NOMEM, "no memory to read %s", path);
    TRY(env->ops->file_open(env, path, 0, diag, &file));
    status result = env->ops->file_read(env, file, 0, data, size_max + 1, diag, &size);
    env->ops->file_close(env, file);
    TRY(result);
    if (size > size_max)
        return FAIL(diag, TOO_LARGE, "%s has more than %zu bytes", path, size_max);
    *out = (struct str){data, size};
    return OK;
}

/* The file is read for each request, because Kubernetes replaces the token in it. */
static status read_bearer(struct fetch *fetch, struct diag *diag, struct str *out)
{
    const char *path = fetch->issuer->token_file;
    struct str token = STR("");
    TRY(read_file(fetch, path, JWT_SIZE_MAX, diag, &token));
    while (token.size > 0 && (unsigned char)token.data[token.size - 1] <= ' ')
        token.size--;
    if (!jwt_is_plain_text(token))
        return FAIL(diag, INVALID, "%s does not have one line with a token", path);
    *out = arena_printf(&fetch->arena, "Bearer %.*s", STR_ARG(token));
    return out->data == NULL ? FAIL(diag, NOMEM, "no memory to read %s", path) : OK;
}

static status read_url(struct fetch *fetch, const char *url, struct diag *diag, struct str *out)
{
    struct http_header headers[] = {
        {STR("accept"), STR("application/json, application/jwk-set+json")},
        {STR("authorization"), STR("")},
    };
    struct transport_request request = {.method = "GET",
                                        .url = url,
                                        .headers = headers,
                                        .header_count = 1,
                                        .answer_bytes_max = DOCUMENT_BYTES_MAX};
    struct transport_answer answer;
    enum transport_failure failure;
    if (fetch->issuer->token_file != NULL)
        TRY(read_bearer(fetch, diag, &headers[request.header_count++].value));
    TRY(transport_call(fetch->transport, &request, &fetch->arena, diag, &answer, &failure));
    if (answer.status_code != 200)
        return FAIL(diag, UNAVAILABLE, "%s answered with status %d", url, answer.status_code);
    *out = answer.body;
    return OK;
}

static status read_document(struct fetch *fetch, const char *url_or_file, struct diag *diag,
                            const struct json **out)
{
    struct json_limits limits = json_limits_request();
    struct str text = STR("");
    if (oidc__is_url(url_or_file))
        TRY(read_url(fetch, url_or_file, diag, &text));
    else
        TRY(read_file(fetch, url_or_file, DOCUMENT_BYTES_MAX, diag, &text));
    if (!is_ok(json_parse(&fetch->arena, text, &limits, NULL, out)))
        return FAIL(diag, INVALID, "could not read %s as JSON", url_or_file);
    return OK;
}

static status discover(struct fetch *fetch, const char *member, struct diag *diag,
                       const char **out_url)
{
    struct str issuer = str_from(fetch->issuer->url);
    struct str base = str_ends(issuer, STR("/")) ? str_slice(issuer, 0, issuer.size - 1) : issuer;
    const char *url =
        arena_printf(&fetch->arena, "%.*s/.well-known/openid-configuration", STR_ARG(base)).data;
    const struct json *document = NULL;
    struct str named;
    struct str keys;
    if (url == NULL)
        return NO_MEMORY(diag);
    TRY(read_document(fetch, url, diag, &document));
    TRY(json_need_str(document, "issuer", url, diag, &named));
    TRY(json_need_str(document, member, url, diag, &keys));
    if (!str_is(named, fetch->issuer->discovered_url))
        return FAIL(diag, INVALID,
                    "%s names the issuer '%.*s'; the setting must have the same text", url,
                    STR_ARG(str_cut(named, 200)));
    bool loses_tls = str_starts(issuer, STR("https:")) && !str_starts(keys, STR("https:"));
    if (!oidc__is_safe_url(keys) || loses_tls)
        return FAIL(diag, INVALID, "the %s of %s is no https:// URL", member, url);
    *out_url = arena_copy(&fetch->arena, keys).data;
    return *out_url == NULL ? NO_MEMORY(diag) : OK;
}

status oidc__fetch(const struct oidc_issuer *issuer, struct env *env, struct transport *transport,
                   struct diag *diag, struct jwks **out)
{
    struct fetch fetch = {.issuer = issuer, .env = env, .transport = transport};
    const char *place = issuer->jwks;
    const struct json *document = NULL;
    status result;
    arena_init(&fetch.arena, allocator_heap(), FETCH_BYTES_MAX);
    if (place == NULL)
        TRY_OUT(result, discover(&fetch, "jwks_uri", diag, &place));
    TRY_OUT(result, read_document(&fetch, place, diag, &document));
    result = jwks_create(document, diag, out);
out:
    arena_deinit(&fetch.arena);
    return result;
}

status oidc__endpoint(const struct oidc_issuer *issuer, struct env *env,
                      struct transport *transport, const char *member, struct arena *arena,
                      struct diag *diag, const char **out)
{
    struct fetch fetch = {.issuer = issuer, .env = env, .transport = transport};
    arena_init(&fetch.arena, allocator_heap(), FETCH_BYTES_MAX);
    status result = discover(&fetch, member, diag, out);
    if (is_ok(result) && (*out = arena_copy(arena, str_from(*out)).data) == NULL)
        result = NO_MEMORY(diag);
    arena_deinit(&fetch.arena);
    return result;
}

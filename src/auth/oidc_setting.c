/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oidc_setting.c - the text of --oidc: NAME=ISSUER_URL,OPTION=VALUE,... for each issuer, with a
 * semicolon between issuers. docs/oidc.md describes the options.
 */
#include "auth/oidc_internal.h"

#include <arpa/inet.h>

enum {
    ISSUER_NAME_MAX = 32,
    TENANT_NAME_MAX = 32,
    VALUE_MAX = 2048,
    LEEWAY_S_DEFAULT = 60,
    LEEWAY_S_MAX = 3600,
    CHECK_BYTES_MAX = 1 << 20
};

static const char form[] = "write NAME=ISSUER_URL,audience=AUDIENCE (docs/oidc.md)";

/* --- URLs --- */

static bool is_loopback(struct str authority)
{
    char text[INET_ADDRSTRLEN] = {0};
    unsigned char address[4];
    uint64_t port = 0;
    struct str host = authority;
    ptrdiff_t colon = str_rfind(authority, ':');
    if (colon >= 0 && str_to_u64(str_from_pos(authority, (size_t)colon + 1), &port))
        host.size = (size_t)colon;
    if (str_is(host, "localhost") || str_is(host, "[::1]"))
        return true;
    if (host.size >= sizeof text)
        return false;
    memcpy(text, host.data, host.size);
    return inet_pton(AF_INET, text, address) == 1 && address[0] == 127;
}

bool oidc__is_safe_url(struct str url)
{
    bool has_tls = str_starts(url, STR("https://"));
    if (!has_tls && !str_starts(url, STR("http://")))
        return false;
    if (url.size > VALUE_MAX || !jwt_is_plain_text(url) || str_find(url, ' ') >= 0)
        return false;
    struct str authority = str_from_pos(url, has_tls ? 8 : 7);
    ptrdiff_t slash = str_find(authority, '/');
    if (slash >= 0)
        authority.size = (size_t)slash;
    return authority.size > 0 && str_find(authority, '@') < 0 &&
           (has_tls || is_loopback(authority));
}

bool oidc__is_url(const char *url_or_file)
{
    return strstr(url_or_file, "://") != NULL;
}

/* --- one issuer --- */

/* The remedy is the second frame of the diag. */
static status with_remedy(status failure, const char *remedy, struct diag *diag)
{
    (void)FAIL(diag, INVALID, "%s", remedy);
    return failure;
}

static bool split_pair(struct str pair, struct str *out_key, struct str *out_value)
{
    ptrdiff_t equals = str_find(pair, '=');
    if (equals < 0)
        return false;
    *out_key = str_trim(str_slice(pair, 0, (size_t)equals));
    *out_value = str_trim(str_from_pos(pair, (size_t)equals + 1));
    return out_value->size <= VALUE_MAX && jwt_is_plain_text(*out_value);
}

static status keep(struct str text, struct arena *arena, struct diag *diag, const char **out)
{
    *out = arena_copy(arena, text).data;
    return *out == NULL ? FAIL(diag, NOMEM, "no memory for the setting oidc") : OK;
}

/* NAME or TENANT/NAME. `cert~` begins the names of the holders of certificates. */
static bool is_issuer_name(const char *name)
{
    const char *letters = "abcdefghijklmnopqrstuvwxyz0123456789-";
    size_t size = strspn(name, letters);
    if (name[size] == '/' && size >= 1 && size <= TENANT_NAME_MAX) {
        name += size + 1;
        size = strspn(name, letters);
    }
    return size >= 1 && size <= ISSUER_NAME_MAX && name[size] == '\0' && strcmp(name, "cert") != 0;
}

static status read_head(struct str pair, struct arena *arena, struct diag *diag,
                        struct oidc_issuer *issuer)
{
    struct str name;
    struct str url;
    if (!split_pair(pair, &name, &url))
        return with_remedy(
            FAIL(diag, INVALID, "oidc: '%.*s' is not NAME=ISSUER_URL", STR_ARG(pair)), form, diag);
    TRY(keep(name, arena, diag, &issuer->rules.name));
    if (!is_issuer_name(issuer->rules.name))
        return with_remedy(
            FAIL(diag, INVALID, "oidc: '%.*s' cannot be the name of an issuer", STR_ARG(name)),
            "write NAME or TENANT/NAME, each with 1 to 32 of a-z, 0-9 and -; the name cert is "
            "reserved",
            diag);
    if (!oidc__is_safe_url(url) || str_find(url, '?') >= 0 || str_find(url, '#') >= 0)
        return with_remedy(FAIL(diag, INVALID, "oidc %.*s: '%.*s' cannot be the URL of an issuer",
                                STR_ARG(name), STR_ARG(url)),
                           "write https://HOST/PATH as in the claim iss of its tokens; http:// is "
                           "only for loopback hosts",
                           diag);
    return keep(url, arena, diag, &issuer->url);
}

static status read_option(struct str pair, struct arena *arena, struct diag *diag,
                          struct oidc_issuer *issuer, const char **leeway)
{
    const struct {
        const char *key;
        const char **value;
    } options[] = {
        {"audience", &issuer->rules.audience},
        {"subject-claim", &issuer->rules.subject_claim},
        {"groups-claim", &issuer->rules.groups_claim},
        {"client-id", &issuer->client_id},
        {"scope", &issuer->scope},
        {"jwks", &issuer->jwks},
        {"ca", &issuer->ca},
        {"token-file", &issuer->token_file},
        {"leeway", leeway},
    };
    const char *name = issuer->rules.name;
    struct str key;
    struct str value;
    if (!split_pair(pair, &key, &value))
        return with_remedy(
            FAIL(diag, INVALID, "oidc %s: '%.*s' is not OPTION=VALUE", name, STR_ARG(pair)),
            "a value has 1 to 2048 bytes, and no comma or semicolon", diag);
    for (size_t i = 0; i < COUNTOF(options); i++) {
        if (!str_is(key, options[i].key))
            continue;
        if (*options[i].value == NULL)
            return keep(value, arena, diag, options[i].value);
        return with_remedy(FAIL(diag, INVALID, "oidc %s: %s is there twice", name, options[i].key),
                           "give each option once", diag);
    }
    return with_remedy(
        FAIL(diag, INVALID, "oidc %s: there is no option '%.*s'", name, STR_ARG(key)),
        "the options are audience, subject-claim, groups-claim, client-id, scope, "
        "jwks, ca, token-file and leeway",
        diag);
}

/* Checks the options and sets the defaults. */
static status complete(struct oidc_issuer *issuer, const char *leeway, struct diag *diag)
{
    const char *name = issuer->rules.name;
    uint64_t leeway_s = LEEWAY_S_DEFAULT;
    if (issuer->rules.audience == NULL)
        return with_remedy(FAIL(diag, INVALID, "oidc %s: the audience is missing", name), form,
                           diag);
    if (leeway != NULL && (!str_to_u64(str_from(leeway), &leeway_s) || leeway_s > LEEWAY_S_MAX))
        return with_remedy(FAIL(diag, INVALID, "oidc %s: '%s' is no leeway", name, leeway),
                           "write a number of seconds from 0 to 3600", diag);
    if (issuer->jwks != NULL && oidc__is_url(issuer->jwks) &&
        !oidc__is_safe_url(str_from(issuer->jwks)))
        return with_remedy(
            FAIL(diag, INVALID, "oidc %s: cannot take keys from '%s'", name, issuer->jwks),
            "give a file or an https:// URL; http:// is only for loopback hosts", diag);
    issuer->rules.leeway_ms = leeway_s * 1000;
    if (issuer->rules.subject_claim == NULL)
        issuer->rules.subject_claim = "sub";
    if (issuer->rules.groups_claim == NULL)
        issuer->rules.groups_claim = "groups";
    if (issuer->scope == NULL)
        issuer->scope = "openid offline_access";
    return OK;
}

static status read_issuer(struct str text, struct arena *arena, struct diag *diag,
                          struct oidc_issuer *issuer)
{
    struct str pair = STR("");
    const char *leeway = NULL;
    (void)str_split(&text, ',', &pair);
    TRY(read_head(pair, arena, diag, issuer));
    while (str_split(&text, ',', &pair))
        TRY(read_option(pair, arena, diag, issuer, &leeway));
    return complete(issuer, leeway, diag);
}

/* --- all issuers --- */

static status add_issuer(struct oidc_setting *setting, const struct oidc_issuer *issuer,
                         struct diag *diag)
{
    for (size_t i = 0; i < setting->count; i++) {
        const struct oidc_issuer *other = &setting->issuers[i];
        if (strcmp(other->rules.name, issuer->rules.name) == 0)
            return with_remedy(
                FAIL(diag, INVALID, "oidc: two issuers have the name %s", issuer->rules.name),
                "give each issuer a name of its own", diag);
        if (strcmp(other->url, issuer->url) == 0)
            return with_remedy(
                FAIL(diag, INVALID, "oidc: two issuers have the URL %s", issuer->url),
                "remove one of them: a token names its issuer only by the URL", diag);
    }
    if (setting->count == OIDC_ISSUERS_MAX)
        return with_remedy(FAIL(diag, INVALID, "oidc: more than %d issuers", OIDC_ISSUERS_MAX),
                           "remove some of them", diag);
    setting->issuers[setting->count++] = *issuer;
    return OK;
}

status oidc__setting_parse(const char *text, struct arena *arena, struct diag *diag,
                           struct oidc_setting *out)
{
    struct oidc_setting setting = {.count = 0};
    struct str rest = str_from(text);
    struct str one;
    while (rest.size > 0 && str_split(&rest, ';', &one)) {
        struct oidc_issuer issuer = {.url = NULL};
        TRY(read_issuer(one, arena, diag, &issuer));
        TRY(add_issuer(&setting, &issuer, diag));
    }
    *out = setting;
    return OK;
}

status oidc_setting_check(const char *setting, struct diag *diag)
{
    struct arena arena;
    struct oidc_setting parsed;
    arena_init(&arena, allocator_heap(), CHECK_BYTES_MAX);
    status result = oidc__setting_parse(setting, &arena, diag, &parsed);
    arena_deinit(&arena);
    return result;
}

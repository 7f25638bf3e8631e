/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oidc_setting.c - the text of --oidc: NAME=ISSUER_URL,OPTION=VALUE,... for each issuer, with a
 * semicolon between issuers. docs/reference/authentication.md describes the options.
 */
#include "server/auth/oidc_internal.h"

#include <arpa/inet.h>

enum {
    ISSUER_NAME_MAX = 32,
    TENANT_NAME_MAX = 32,
    VALUE_MAX = 2048,
    LEEWAY_S_DEFAULT = 60,
    LEEWAY_S_MAX = 3600,
    CHECK_BYTES_MAX = 1 << 20
};

static const char form[] =
    "write NAME=ISSUER_URL,audience=AUDIENCE (docs/reference/authentication.md)";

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

status oidc__with_remedy(status failure, const char *remedy, struct diag *diag)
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
    return *out == NULL ? NO_MEMORY(diag) : OK;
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
        return oidc__with_remedy(
            FAIL(diag, INVALID, "oidc: '%.*s' is not NAME=ISSUER_URL", STR_ARG(pair)), form, diag);
    TRY(keep(name, arena, diag, &issuer->rules.name));
    if (!is_issuer_name(issuer->rules.name))
        return oidc__with_remedy(
            FAIL(diag, INVALID, "oidc: '%.*s' cannot be the name of an issuer", STR_ARG(name)),
            "write NAME or TENANT/NAME, each with 1 to 32 of a-z, 0-9 and -; the name cert is "
            "reserved",
            diag);
    if (!oidc__is_safe_url(url) || str_find(url, '?') >= 0 || str_find(url, '#') >= 0)
        return oidc__with_remedy(
            FAIL(diag, INVALID, "oidc %.*s: '%.*s' cannot be the URL of an issuer", STR_ARG(name),
                 STR_ARG(url)),
            "write https://HOST/PATH as in the claim iss of its tokens; http:// is "
            "only for loopback hosts",
            diag);
    return keep(url, arena, diag, &issuer->url);
}

status oidc__texts_add(struct jwt_texts *texts, const char *text, const char *issuer,
                       const char *option, struct diag *diag)
{
    if (texts->count == JWT_TEXTS_MAX)
        return oidc__with_remedy(FAIL(diag, INVALID, "oidc %s: %s has more than %d values", issuer,
                                      option, JWT_TEXTS_MAX),
                                 "remove some of them", diag);
    texts->items[texts->count++] = text;
    return OK;
}

/* Options whose text is not kept. */
struct words {
    const char *leeway;
    const char *token_type;
    const char *absent_groups;
};

static status read_option(struct str pair, struct arena *arena, struct diag *diag,
                          struct oidc_issuer *issuer, struct words *words)
{
    const struct {
        const char *key;
        const char **value;
        struct jwt_texts *values;
    } options[] = {
        {"audience", .values = &issuer->rules.audiences},
        {"issuer", .values = &issuer->token_urls},
        {"require", .values = &issuer->rules.required},
        {"subject-claim", .values = &issuer->rules.subject_claims},
        {"groups-claim", &issuer->rules.groups_claim},
        {"absent-groups", &words->absent_groups},
        {"token-type", &words->token_type},
        {"client-id", &issuer->client_id},
        {"public-client-secret", &issuer->client_secret},
        {"scope", &issuer->scope},
        {"jwks", &issuer->jwks},
        {"ca", &issuer->ca},
        {"token-file", &issuer->token_file},
        {"proxy", &issuer->proxy},
        {"leeway", &words->leeway},
    };
    const char *name = issuer->rules.name;
    const char *kept = NULL;
    struct str key;
    struct str value;
    if (!split_pair(pair, &key, &value))
        return oidc__with_remedy(
            FAIL(diag, INVALID, "oidc %s: '%.*s' is not OPTION=VALUE", name, STR_ARG(pair)),
            "a value has 1 to 2048 bytes, and no comma or semicolon", diag);
    TRY(keep(value, arena, diag, &kept));
    for (size_t i = 0; i < COUNTOF(options); i++) {
        if (!str_is(key, options[i].key))
            continue;
        if (options[i].values != NULL)
            return oidc__texts_add(options[i].values, kept, name, options[i].key, diag);
        if (*options[i].value != NULL)
            return oidc__with_remedy(
                FAIL(diag, INVALID, "oidc %s: %s is there twice", name, options[i].key),
                "give this option once", diag);
        *options[i].value = kept;
        return OK;
    }
    return oidc__with_remedy(
        FAIL(diag, INVALID, "oidc %s: there is no option '%.*s'", name, STR_ARG(key)),
        "the options are audience, issuer, require, subject-claim, groups-claim, absent-groups, "
        "token-type, client-id, public-client-secret, scope, jwks, ca, token-file, proxy and "
        "leeway",
        diag);
}

static status refuse_value(const struct oidc_issuer *issuer, const char *value, const char *what,
                           const char *remedy, struct diag *diag)
{
    return oidc__with_remedy(
        FAIL(diag, INVALID, "oidc %s: '%s' is no %s", issuer->rules.name, value, what), remedy,
        diag);
}

static status read_words(struct oidc_issuer *issuer, const struct words *words, struct diag *diag)
{
    struct jwt_rules *rules = &issuer->rules;
    struct str type = str_from(words->token_type);
    struct str absent = str_from(words->absent_groups);
    uint64_t leeway_s = LEEWAY_S_DEFAULT;
    if (words->leeway != NULL &&
        (!str_to_u64(str_from(words->leeway), &leeway_s) || leeway_s > LEEWAY_S_MAX))
        return refuse_value(issuer, words->leeway, "leeway",
                            "write a number of seconds from 0 to 3600", diag);
    rules->leeway_ms = leeway_s * 1000;
    rules->kinds = str_is(type, "id")       ? JWT_ID_TOO
                   : str_is(type, "at+jwt") ? JWT_TYPED_ACCESS
                                            : JWT_ACCESS;
    if (rules->kinds == JWT_ACCESS && type.size > 0 && !str_is(type, "access"))
        return refuse_value(issuer, type.data, "token-type", "write access, at+jwt or id", diag);
    rules->always_lists_groups = str_is(absent, "unknown");
    if (!rules->always_lists_groups && absent.size > 0 && !str_is(absent, "none"))
        return refuse_value(issuer, absent.data, "value of absent-groups", "write none or unknown",
                            diag);
    return OK;
}

static status check_options(const struct oidc_issuer *issuer, struct diag *diag)
{
    const char *name = issuer->rules.name;
    struct str proxy = str_from(issuer->proxy);
    if (issuer->rules.audiences.count == 0)
        return oidc__with_remedy(FAIL(diag, INVALID, "oidc %s: the audience is missing", name),
                                 form, diag);
    if (issuer->jwks != NULL && oidc__is_url(issuer->jwks) &&
        !oidc__is_safe_url(str_from(issuer->jwks)))
        return oidc__with_remedy(
            FAIL(diag, INVALID, "oidc %s: cannot take keys from '%s'", name, issuer->jwks),
            "give a file or an https:// URL; http:// is only for loopback hosts", diag);
    if (proxy.size > 0 && !str_starts(proxy, STR("http://")) && !str_starts(proxy, STR("https://")))
        return oidc__with_remedy(FAIL(diag, INVALID, "oidc %s: the proxy is no URL", name),
                                 "write proxy=http://HOST:PORT", diag);
    for (size_t i = 0; i < issuer->rules.required.count; i++) {
        const char *item = issuer->rules.required.items[i];
        struct str value = jwt_required_value(item);
        ptrdiff_t star = str_find(value, '*');
        if (jwt_required_claim(item).size == 0 || value.size == 0 ||
            (star >= 0 && (size_t)star + 1 < value.size))
            return refuse_value(issuer, item, "required claim",
                                "write require=CLAIM=VALUE; a * is only allowed at the end", diag);
    }
    return OK;
}

static status read_issuer(struct str text, struct arena *arena, struct diag *diag,
                          struct oidc_issuer *issuer)
{
    struct str pair = STR("");
    struct words words = {.leeway = NULL};
    (void)str_split(&text, ',', &pair);
    TRY(read_head(pair, arena, diag, issuer));
    while (str_split(&text, ',', &pair))
        TRY(read_option(pair, arena, diag, issuer, &words));
    TRY(check_options(issuer, diag));
    TRY(read_words(issuer, &words, diag));
    TRY(oidc__shared_complete(issuer, arena, diag));
    if (issuer->rules.subject_claims.count == 0)
        issuer->rules.subject_claims = (struct jwt_texts){{"sub"}, 1};
    if (issuer->rules.groups_claim == NULL)
        issuer->rules.groups_claim = "groups";
    if (issuer->scope == NULL)
        issuer->scope = "openid offline_access";
    return OK;
}

/* --- all issuers --- */

/* NULL: they have none. */
static const char *common_url(const struct oidc_issuer *a, const struct oidc_issuer *b)
{
    for (size_t i = 0; i < a->token_urls.count; i++)
        for (size_t k = 0; k < b->token_urls.count; k++)
            if (strcmp(a->token_urls.items[i], b->token_urls.items[k]) == 0)
                return a->token_urls.items[i];
    return NULL;
}

static bool values_meet(struct str a, struct str b)
{
    return str_eq(a, b) || (str_ends(a, STR("*")) && str_starts(b, str_slice(a, 0, a.size - 1))) ||
           (str_ends(b, STR("*")) && str_starts(a, str_slice(b, 0, b.size - 1)));
}

/* Whether both require the claim, and no value is right for both. */
static bool differ_in(const struct jwt_texts *a, const struct jwt_texts *b, struct str claim)
{
    bool is_in_both = false;
    for (size_t i = 0; i < a->count; i++) {
        for (size_t k = 0; k < b->count; k++) {
            if (!str_eq(claim, jwt_required_claim(a->items[i])) ||
                !str_eq(claim, jwt_required_claim(b->items[k])))
                continue;
            if (values_meet(jwt_required_value(a->items[i]), jwt_required_value(b->items[k])))
                return false;
            is_in_both = true;
        }
    }
    return is_in_both;
}

/* Audiences do not count: a user could choose its audience, and so its name and its forbids. */
static bool can_be_told_apart(const struct oidc_issuer *a, const struct oidc_issuer *b)
{
    const struct jwt_texts *required = &a->rules.required;
    for (size_t i = 0; i < required->count; i++)
        if (differ_in(required, &b->rules.required, jwt_required_claim(required->items[i])))
            return true;
    return !str_eq(str_from(a->jwks), str_from(b->jwks));
}

static status add_issuer(struct oidc_setting *setting, const struct oidc_issuer *issuer,
                         struct diag *diag)
{
    for (size_t i = 0; i < setting->count; i++) {
        const struct oidc_issuer *other = &setting->issuers[i];
        if (strcmp(other->rules.name, issuer->rules.name) == 0)
            return oidc__with_remedy(
                FAIL(diag, INVALID, "oidc: two issuers have the name %s", issuer->rules.name),
                "give each issuer a name of its own", diag);
        if (common_url(other, issuer) != NULL && !can_be_told_apart(other, issuer))
            return oidc__with_remedy(
                FAIL(diag, INVALID, "oidc: two issuers have the URL %s", common_url(other, issuer)),
                "give each its own jwks, or its own value of a required claim", diag);
    }
    if (setting->count == OIDC_ISSUERS_MAX)
        return oidc__with_remedy(
            FAIL(diag, INVALID, "oidc: more than %d issuers", OIDC_ISSUERS_MAX),
            "remove some of them", diag);
    setting->issuers[setting->count++] = *issuer;
    return OK;
}

status oidc__setting_parse(const char *text, struct arena *arena, struct diag *diag,
                           struct oidc_setting *out)
{
    struct oidc_setting setting = {ARENA_ARRAY(arena, struct oidc_issuer, OIDC_ISSUERS_MAX), 0};
    struct str rest = str_from(text);
    struct str one;
    if (setting.issuers == NULL)
        return NO_MEMORY(diag);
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

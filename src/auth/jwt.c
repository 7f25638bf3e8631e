/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jwt.c - parses tokens and reads their claims.
 *
 * The table of algorithms has only those with public keys, so `none` and HS256 have no code path.
 * Of the header only alg, kid and crit are read: a token cannot bring its own key (jku, x5u, jwk).
 */
#include "auth/jwt.h"

#include "net/digest.h"

#include <inttypes.h>

enum { KEY_ID_MAX = 512 };
#define TIME_S_MAX ((double)INT64_C(253402300799)) /* the end of the year 9999 */

static const struct jwt_algorithm algorithms[] = {
    {"RS256", {SIGNATURE_RSA, 256, false}},   {"RS384", {SIGNATURE_RSA, 384, false}},
    {"RS512", {SIGNATURE_RSA, 512, false}},   {"PS256", {SIGNATURE_RSA, 256, true}},
    {"PS384", {SIGNATURE_RSA, 384, true}},    {"PS512", {SIGNATURE_RSA, 512, true}},
    {"ES256", {SIGNATURE_P256, 256, false}},  {"ES384", {SIGNATURE_P384, 384, false}},
    {"EdDSA", {SIGNATURE_ED25519, 0, false}},
};

/* --- parts --- */

static bool is_base64url(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_';
}

static bool split(struct str token, struct str out[3])
{
    size_t count = 0;
    size_t from = 0;
    for (size_t i = 0; i < token.size; i++) {
        if (is_base64url(token.data[i]))
            continue;
        if (token.data[i] != '.' || count == 2)
            return false;
        out[count++] = str_slice(token, from, i);
        from = i + 1;
    }
    out[2] = str_from_pos(token, from);
    return count == 2;
}

/* The messages of the decoder and the parser are dropped, because they may quote the token. */
static status malformed(status cause, const char *part, struct diag *diag)
{
    if (cause.code == STATUS_NOMEM)
        return FAIL(diag, NOMEM, "no memory to read a token");
    return FAIL(diag, UNAUTHENTICATED, "the token's %s is malformed", part);
}

static status read_object(struct str text, const char *part, struct arena *arena, struct diag *diag,
                          const struct json **out)
{
    struct json_limits limits = json_limits_request();
    status result = digest_base64_decode(arena, text, NULL, &text);
    if (is_ok(result))
        result = json_parse(arena, text, &limits, NULL, out);
    if (!is_ok(result) || !json_is(*out, JSON_OBJECT))
        return malformed(result, part, diag);
    return OK;
}

static status read_header(const struct json *header, struct diag *diag, struct jwt *jwt)
{
    struct str name = STR("");
    (void)json_as_str(json_get(header, "alg"), &name);
    for (size_t i = 0; i < COUNTOF(algorithms); i++) {
        if (str_is(name, algorithms[i].name))
            jwt->algorithm = &algorithms[i];
    }
    if (jwt->algorithm == NULL)
        return FAIL(diag, UNAUTHENTICATED,
                    "the token's algorithm is not one of RS256, RS384, RS512, PS256, PS384, PS512, "
                    "ES256, ES384 and EdDSA");
    if (json_get(header, "crit") != NULL)
        return FAIL(diag, UNAUTHENTICATED, "the token needs an extension (crit); tarn knows none");
    const struct json *key_id = json_get(header, "kid");
    if (key_id != NULL && (!json_as_str(key_id, &jwt->key_id) || jwt->key_id.size > KEY_ID_MAX))
        return FAIL(diag, UNAUTHENTICATED,
                    "the token's key id (kid) is no text of at most %d bytes", KEY_ID_MAX);
    return OK;
}

status jwt_parse(struct str token, struct arena *arena, struct diag *diag, struct jwt *out)
{
    struct str parts[3];
    struct jwt jwt = {.algorithm = NULL};
    const struct json *header = NULL;
    if (token.size > JWT_SIZE_MAX)
        return FAIL(diag, UNAUTHENTICATED, "the token has more than %d bytes", JWT_SIZE_MAX);
    if (!split(token, parts))
        return FAIL(diag, UNAUTHENTICATED, "the token is neither one of tarn nor a signed JWT");
    TRY(read_object(parts[0], "header", arena, diag, &header));
    TRY(read_header(header, diag, &jwt));
    TRY(read_object(parts[1], "payload", arena, diag, &jwt.claims));
    status decoded = digest_base64_decode(arena, parts[2], NULL, &jwt.signature);
    if (!is_ok(decoded))
        return malformed(decoded, "signature", diag);
    if (!json_as_str(json_get(jwt.claims, "iss"), &jwt.issuer))
        return FAIL(diag, UNAUTHENTICATED, "the token names no issuer (iss)");
    jwt.signed_text = str_slice(token, 0, parts[0].size + 1 + parts[1].size);
    *out = jwt;
    return OK;
}

/* --- audience and times --- */

static bool is_text(const struct json *value, const char *wanted)
{
    struct str text;
    return json_as_str(value, &text) && str_is(text, wanted);
}

static bool has_audience(const struct json *claim, const char *wanted)
{
    const struct json *item = NULL;
    if (!json_is(claim, JSON_ARRAY))
        return is_text(claim, wanted);
    for (struct json_iter iter = json_iter(claim); json_next(&iter, NULL, &item);) {
        if (is_text(item, wanted))
            return true;
    }
    return false;
}

/* A time is a number of seconds, which may have a fraction. */
static bool read_time(const struct json *value, uint64_t *out_ms)
{
    double seconds = 0;
    if (!json_as_double(value, &seconds))
        return false;
    *out_ms = seconds <= 0 ? 0 : (uint64_t)((seconds < TIME_S_MAX ? seconds : TIME_S_MAX) * 1000);
    return true;
}

status jwt_check_claims(const struct jwt *jwt, const struct jwt_rules *rules, uint64_t now_ms,
                        struct diag *diag, uint64_t *out_expires_ms)
{
    uint64_t expires_ms = 0;
    uint64_t begins_ms = 0;
    const struct json *begins = json_get(jwt->claims, "nbf");
    if (!has_audience(json_get(jwt->claims, "aud"), rules->audience))
        return FAIL(diag, UNAUTHENTICATED, "the token's audience (aud) does not include '%s'",
                    rules->audience);
    if (!read_time(json_get(jwt->claims, "exp"), &expires_ms))
        return FAIL(diag, UNAUTHENTICATED, "the token has no time of expiry (exp)");
    if (now_ms >= expires_ms + rules->leeway_ms)
        return FAIL(diag, UNAUTHENTICATED, "the token expired %" PRIu64 " s ago",
                    (now_ms - expires_ms) / 1000);
    if (begins != NULL && !read_time(begins, &begins_ms))
        return FAIL(diag, UNAUTHENTICATED, "the token's start (nbf) is no number");
    if (now_ms + rules->leeway_ms < begins_ms)
        return FAIL(diag, UNAUTHENTICATED, "the token is not valid for another %" PRIu64 " s (nbf)",
                    (begins_ms - now_ms) / 1000);
    *out_expires_ms = expires_ms + rules->leeway_ms;
    return OK;
}

/* --- names --- */

bool jwt_is_plain_text(struct str text)
{
    const unsigned char *bytes = (const unsigned char *)text.data;
    for (size_t i = 0; i < text.size; i++) {
        bool is_c1 = i > 0 && bytes[i - 1] == 0xc2 && bytes[i] < 0xa0; /* U+0080 to U+009F */
        if (bytes[i] < 0x20 || bytes[i] == 0x7f || is_c1)
            return false;
    }
    return text.size > 0 && str_is_utf8(text);
}

/* A dot leads into an object or belongs to a name, as in "kubernetes.io.namespace". At each level
 * the longest name wins. */
static const struct json *find_claim(const struct json *object, struct str path)
{
    struct str name = path;
    while (true) {
        const struct json *value = json_get_str(object, name);
        if (name.size == path.size && value != NULL)
            return value;
        if (json_is(value, JSON_OBJECT)) {
            object = value;
            name = path = str_from_pos(path, name.size + 1);
            continue;
        }
        ptrdiff_t dot = str_rfind(name, '.');
        if (dot < 0)
            return NULL;
        name.size = (size_t)dot;
    }
}

static bool as_name(const struct json *value, const struct jwt_rules *rules, struct str *out)
{
    return json_as_str(value, out) && strlen(rules->name) + 1 + out->size <= JWT_NAME_MAX &&
           jwt_is_plain_text(*out);
}

static status qualify(const struct jwt_rules *rules, struct str name, struct arena *arena,
                      struct diag *diag, struct str *out)
{
    *out = arena_printf(arena, "%s~%.*s", rules->name, STR_ARG(name));
    return out->data == NULL ? FAIL(diag, NOMEM, "no memory for the names in a token") : OK;
}

/* Some providers write a single group as a text instead of a list. */
static status read_groups(const struct json *claim, const struct jwt_rules *rules,
                          struct arena *arena, struct diag *diag, struct oidc_identity *identity)
{
    struct str name;
    const struct json *item = NULL;
    bool is_list = json_is(claim, JSON_ARRAY);
    size_t listed = is_list ? json_size(claim) : 0;
    size_t count = 0;
    if (listed > JWT_GROUPS_MAX)
        return FAIL(diag, UNAUTHENTICATED, "the token lists %zu groups; the limit is %d", listed,
                    JWT_GROUPS_MAX);
    struct str *groups = ARENA_ARRAY(arena, struct str, listed + 1);
    if (groups == NULL)
        return FAIL(diag, NOMEM, "no memory for the groups in a token");
    if (as_name(claim, rules, &name))
        TRY(qualify(rules, name, arena, diag, &groups[count++]));
    for (struct json_iter iter = json_iter(is_list ? claim : NULL);
         json_next(&iter, NULL, &item);) {
        if (as_name(item, rules, &name))
            TRY(qualify(rules, name, arena, diag, &groups[count++]));
    }
    identity->groups = groups;
    identity->group_count = count;
    return OK;
}

status jwt_read_names(const struct jwt *jwt, const struct jwt_rules *rules, struct arena *arena,
                      struct diag *diag, struct oidc_identity *out)
{
    struct str subject;
    struct oidc_identity identity = *out;
    if (!as_name(find_claim(jwt->claims, str_from(rules->subject_claim)), rules, &subject))
        return FAIL(diag, UNAUTHENTICATED,
                    "the token's subject (%s) must be a text of 1 to %zu bytes without control "
                    "characters",
                    rules->subject_claim, JWT_NAME_MAX - 1 - strlen(rules->name));
    TRY(qualify(rules, subject, arena, diag, &identity.user));
    TRY(read_groups(find_claim(jwt->claims, str_from(rules->groups_claim)), rules, arena, diag,
                    &identity));
    *out = identity;
    return OK;
}
